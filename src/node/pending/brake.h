// Keeps clients' costly writes from filling the log faster than it is applied. A reading cannot pass what is in the log,
// so they must wait before they get a number (proposals.h).
//
// *Lag* is how long a committed entry has waited in this node's backlog (engine/backlog.h). Once that exceeds an eighth
// of request-timeout, the node numbers costly writes in *rounds*, in the order in which they came. A round begins when
// the one before has been answered. It has one write at first and after each such lag, and twice as many after a round
// with little lag. That ends when there has been no such lag, and nobody has waited, for request-timeout.
//
// Each node brakes its own clients, since all apply the same entries. Its own writes, the broker's among them, never wait.
#ifndef SK_NODE_PENDING_BRAKE_H
#define SK_NODE_PENDING_BRAKE_H

#include "node/space/space.h"

// In request-timeouts: how long a round may stand still before those that wait are refused, and how long the queue may be for
// a client that has left.
enum { SK_BRAKE_PATIENCE = 15 };

// Starts zeroed.
typedef struct sk_brake {
    uint64_t sampled; // a position that has been in the backlog since `sampled_at`; 0: none
    sk_ns sampled_at;
    sk_ns until;           // it is on before then
    size_t size, admitted; // of the round
    uint64_t last;         // the number that ends the round
    uint64_t answered;     // the last number that was seen answered
    sk_ns advanced_at;     // when that was, or when nothing waited
    bool has_lagged;       // too much for a larger round
    bool holds;            // a write waits for the next round
    sk_ns patient_until;   // none that waits times out before then
} sk_brake;

// Once a turn. `handed`: the last position in the backlog, or 0. `numbered`: the last number that has been given.
void sk_brake_note_backlog(sk_brake *brake, const sk_space *space, uint64_t handed, uint64_t numbered);
// Before each pass through all writes that wait. All numbers up to `answered` are resolved.
void sk_brake_begin_pass(sk_brake *brake, const sk_env *env, uint64_t answered, uint64_t numbered);
// Once a turn, while there is a leader. A refused write would let the rest of its pipeline run without it.
void sk_brake_renew_patience(sk_brake *brake, const sk_env *env);
bool sk_brake_is_costly(const sk_space *space, sk_slice command);
// True: a costly write must wait. Otherwise call sk_brake_admit if it gets a number.
bool sk_brake_holds(sk_brake *brake, const sk_env *env);
void sk_brake_admit(sk_brake *brake, uint64_t number);

static inline bool sk_brake_is_on(const sk_brake *brake, const sk_env *env)
{
    return env->now < brake->until;
}

#endif
