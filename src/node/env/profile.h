// How the machine is doing for energy and processor time. Zeros: on mains, and idle.
#ifndef SK_NODE_ENV_PROFILE_H
#define SK_NODE_ENV_PROFILE_H

#include <stdbool.h>
#include <stdint.h>

enum { SK_PROFILE_FULL = 1000, SK_PROFILE_DRAIN_MAX = 60 * SK_PROFILE_FULL };

// All numbers are thousandths.
typedef struct sk_profile {
    bool has_battery;
    bool charging;      // or full, on external power
    uint32_t battery;   // of a full charge
    uint32_t drain;     // of a full charge, per hour
    uint32_t processor; // of all cores' time, used by other programs
} sk_profile;

// In bytes. A total of 0: not known.
typedef struct sk_capacity {
    uint64_t disk_free, disk_total;     // where the node's directory is
    uint64_t memory_free, memory_total; // of the machine
    uint64_t inodes_free, inodes_total; // of that disk; these are counts
} sk_capacity;

#endif
