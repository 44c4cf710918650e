// Operations as RESP requests.
#ifndef SIM_HISTORY_REQUEST_H
#define SIM_HISTORY_REQUEST_H

#include "sim/history/keys.h"

// How values are padded: value V of the run with this seed always has the same bytes, so that a compare-and-set can
// name them.
typedef struct sim_request_padding {
    uint64_t seed;
    uint32_t size_max;
    size_t more; // to every value
} sim_request_padding;

size_t sim_request_padding_of(const sim_request_padding *padding, uint64_t value);
// FOUND: `key` is the protocol's name; SESSION_USE: the token.
void sim_request_write(const sim_operation *operation, const char *key, const sim_request_padding *padding,
                       sk_buffer *out);
bool sim_request_reads(enum sim_operation_kind kind);
bool sim_request_merges(enum sim_operation_kind kind);      // in a mergeable space
bool sim_request_changes(enum sim_operation_kind kind);     // a write that changes a mergeable space, whatever it finds
bool sim_request_moves(enum sim_operation_kind kind);       // a session
bool sim_request_repeats(enum sim_operation_kind kind);     // may be retried after an unknown outcome
bool sim_request_appends(enum sim_operation_kind kind);     // a token
const char *sim_request_verb(enum sim_operation_kind kind); // for people

#endif
