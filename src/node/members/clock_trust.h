// Whether this machine's clock can be believed.
//
// A machine without a clock battery starts with the date that it last saved: fake-hwclock does that once an hour. Such
// machines agree with each other, so a majority of them proves nothing. A clock is *doubtful* if its machine has no
// battery, or if it starts before the last entry of the log. It stays so until it is set to a time after that.
#ifndef SK_NODE_MEMBERS_CLOCK_TRUST_H
#define SK_NODE_MEMBERS_CLOCK_TRUST_H

#include "node/env/host.h"

// Peers are told these numbers.
enum sk_clock_trust {
    SK_TRUST_ORDINARY, // nothing speaks for it or against it
    SK_TRUST_DOUBTFUL,
    SK_TRUST_SET,
};

typedef struct sk_clock_watch {
    enum sk_clock_trust trust;
    uint64_t floor_ms; // the log's last time at the start, counted on: a clock before this is wrong
    sk_ns read_at, stepped_at, ask_at;
    int64_t read_ms, steady_ms; // wall clock minus monotonic clock: last time, and when two readings last agreed
    bool is_started, was_steady;
} sk_clock_watch;

// Time servers tell the kernel of their success only after their step, and at most so much later.
#define SK_CLOCK_STEP_SETTLES (5 * SK_S)

void sk_clock_watch_start(sk_clock_watch *watch, sk_node_host *host, sk_ns now, uint64_t wall_ms, uint64_t floor_ms);
void sk_clock_watch_read(sk_clock_watch *watch, sk_node_host *host, sk_ns now, uint64_t wall_ms);

#endif
