// Which node to ask, for libskein and for the verbs of `skein`. No I/O, no clock.
//
// Everybody asks the current node until it fails, and then the next. Each node has a circuit breaker:
//
//     closed --5 transport failures in a row--> open: one trial every 500 ms --any answer--> closed
//
// A trial renews the pause when it begins, so there is no half-open state to stay in if nobody reports its end.
//
// A refused connection costs nothing, but a timeout costs much of a call's time. So after one timeout the caller can
// have the node avoided for a while. It is then asked only if all the others have failed since their last answer.
#ifndef SK_LIBRARY_FAILOVER_H
#define SK_LIBRARY_FAILOVER_H

#include <stddef.h>
#include "base/time.h"
#include "resp/errors.h"

enum { SK_FAILOVER_NODES_MAX = 32, SK_BREAKER_FAILURES = 5 };
#define SK_BREAKER_PAUSE (500 * SK_MS)

// How a node has done.
enum sk_service_given {
    SK_NODE_SERVED,
    SK_NODE_DECLINED, // it answered that it cannot serve now
    SK_NODE_SILENT,   // no connection, or no answer
};

typedef struct sk_breaker {
    unsigned failures;
    sk_ns trial_at, avoided_until;
} sk_breaker;

typedef struct sk_failover {
    size_t count, current;
    sk_breaker breakers[SK_FAILOVER_NODES_MAX];
} sk_failover;

enum sk_refusal_kind sk_failover_judge(const char *error);
// Makes `current` the node to ask, and returns `now`. If all breakers are open, it returns when to choose again, and
// `current` is the node whose trial is next.
sk_ns sk_failover_choose(sk_failover *failover, sk_ns now);
void sk_failover_report(sk_failover *failover, size_t node, enum sk_service_given given, sk_ns now);
void sk_failover_avoid(sk_failover *failover, size_t node, sk_ns until); // an answer ends it

#endif
