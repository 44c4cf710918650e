// Whether to send a call again, and what to tell its caller. No I/O, no clock.
//
// Each sending is a *copy*. The call is *in doubt* from when a copy may have run unseen, until ONCE
// (redis/keyspace/once.h) says what became of all copies.
//
// Invariants
//   1. In doubt, a write is sent again only under the ONCE number and deadline that it had, or if it is repeatable.
//   2. In doubt, a write does not end as SKEIN_NOT_APPLIED or SKEIN_REFUSED.
#ifndef SK_LIBRARY_RETRY_H
#define SK_LIBRARY_RETRY_H

#include "library/failover.h"
#include "skein/skein.h"

enum sk_sending {
    SK_SEND_READ,
    SK_SEND_REPEATABLE, // a write that does no more when it runs twice
    SK_SEND_ONCE,       // a write inside ONCE; it becomes PLAIN where that is not to be had
    SK_SEND_PLAIN,
};

// What outlasts a call. Only one call at a time may use it.
typedef struct sk_sender {
    uint64_t number;   // of the last ONCE
    int64_t offset_ms; // the server's time less ours
    uint64_t random;
} sk_sender;

// What became of a copy.
typedef struct sk_copy {
    enum {
        SK_COPY_UNSENT, // with an error if the server has refused the login or the session
        SK_COPY_LOST,   // sent, but no answer
        SK_COPY_ANSWERED,
        SK_COPY_RAN, // ONCE has answered with `time_ms` and the command's own reply
    } fate;
    const char *error; // or NULL
    int64_t time_ms;
} sk_copy;

typedef struct sk_retry {
    // Set by the caller before sk_retry_begin.
    sk_sender *sender;
    enum sk_sending sending;
    bool scripted; // a script may write, and then return an error that looks like the server's
    sk_ns deadline;

    uint64_t until_ms;           // ONCE's deadline; its number is the sender's
    sk_ns again_at;              // of the next copy
    enum sk_service_given given; // by the node that got the last one
    skein_result result;         // if the call ended now
    bool doubt;
    unsigned failures;
    unsigned timeouts; // counted by the caller
} sk_retry;

void sk_retry_begin(sk_retry *retry, sk_ns now);
// True: send another copy at `again_at`, if that is before the deadline.
bool sk_retry_step(sk_retry *retry, const sk_copy *copy, sk_ns now);
// How long to wait for the next node, if the first silent one gets `first`. That doubles with each of two timeouts. But
// in doubt it does not grow beyond half of the time for which the space still knows the call.
sk_ns sk_retry_patience(const sk_retry *retry, sk_ns first, sk_ns now);
// Tells the sender the server's time. Nonsense is ignored.
void sk_sender_set_time(sk_sender *sender, int64_t time_ms, sk_ns now);

#endif
