// Whether this machine's clock can be believed.
//
// A machine without a clock battery starts with the date that it last saved: fake-hwclock does that once an hour. Such
// machines agree with each other, so a majority of them proves nothing. A clock is *doubtful* if its machine has no
// battery, or if it starts before the last entry of the log. It stays so until a time server or a person sets it.
//
// Whoever has set it, a clock has *fallen* if it lies before the site's time, and either has been further or has never been
// believed. A clock that the site's time has merely run away from has not: the leader's count may be what is wrong.
#ifndef SK_NODE_MEMBERS_CLOCK_TRUST_H
#define SK_NODE_MEMBERS_CLOCK_TRUST_H

#include "node/env/host.h"

// Peers are told these numbers.
enum sk_clock_trust {
    SK_TRUST_ORDINARY, // nothing speaks for or against the clock
    SK_TRUST_DOUBTFUL,
    SK_TRUST_SET,
    SK_TRUST_FALLEN = 4, // a bit that is added to any of these
};

enum { SK_CLOCK_FALL_MS = 60 * 1000 }; // a smaller step back is a time server's answer to drift

typedef struct sk_clock_watch {
    enum sk_clock_trust trust;
    uint64_t floor_ms; // the log's last time at the start: a step to before this does not set the clock
    sk_ns read_at, stepped_at, ask_at;
    int64_t read_ms, steady_ms; // wall clock minus monotonic clock: last time, and when two readings last agreed
    int64_t peak_ms;            // the time that a fall is measured from, also minus the monotonic clock
    bool is_started, was_steady, has_fallen;
} sk_clock_watch;

// Time servers tell the kernel of their success only after their step, and at most so much later.
#define SK_CLOCK_STEP_SETTLES (5 * SK_S)

void sk_clock_watch_start(sk_clock_watch *watch, sk_node_host *host, sk_ns now, uint64_t wall_ms, uint64_t floor_ms);
void sk_clock_watch_read(sk_clock_watch *watch, sk_node_host *host, sk_ns now, uint64_t wall_ms);
// Call it before each reading. Both times have the monotonic clock subtracted.
void sk_clock_watch_compare(sk_clock_watch *watch, int64_t own_ms, int64_t site_ms);

static inline enum sk_clock_trust sk_clock_watch_verdict(const sk_clock_watch *watch)
{
    return watch->has_fallen ? watch->trust | SK_TRUST_FALLEN : watch->trust;
}

#endif
