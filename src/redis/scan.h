// Code shared by SCAN, SSCAN, HSCAN and KEYS.
#ifndef SK_REDIS_SCAN_H
#define SK_REDIS_SCAN_H

#include "data/tree.h"
#include "redis/command.h"

typedef struct sk_scan {
    uint64_t cursor;
    uint64_t count;
    sk_slice pattern;
    sk_slice type;
    bool has_pattern, has_type, no_values, no_scores;
} sk_scan;

// Cursor at argv[index], then COUNT, MATCH and, for SCAN, TYPE. False: the error has been replied. Of a value, Redis
// looks at the cursor first, then at the key, then at the options.
bool sk_scan_parse(sk_command_call *call, size_t index, bool of_space, sk_scan *out);
bool sk_scan_parse_cursor(sk_command_call *call, size_t index, sk_scan *out);
bool sk_scan_parse_options(sk_command_call *call, size_t index, bool of_space, sk_scan *out); // from argv[index] on
enum { SK_SCAN_STEPS_MAX = 1 << 20 }; // what the patterns and the names of one call may cost
enum { SK_SCAN_UNIT = 4 };            // entries passed in one unit of work
bool sk_scan_matches(const sk_scan *scan, sk_slice name, size_t *steps); // adds what it cost

// A KEYS job over a snapshot of `keys`. Each entry has `skip` bytes before the key. Entries are left out if they
// expired by clock_ms or, with `tagged`, have tag 0. The pattern and the reply's bound come from the call.
sk_machine_job *sk_keys_job_open(const sk_command_call *call, sk_machine *machine, sk_tree *keys, size_t skip,
                                 bool tagged, uint64_t clock_ms);

#endif
