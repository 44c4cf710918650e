// Sessions that move between nodes of a mergeable space.
//
// A session is a client's operations on one connection. Sometimes the client gets a token, reconnects and presents it.
// The session continues if the token is accepted; after TRYAGAIN a new one starts. check/causal.h judges the history:
// causal consistency if the protocol has causal_order, else read-your-writes and monotonic reads.
#ifndef SIM_WORKLOAD_SESSIONS_H
#define SIM_WORKLOAD_SESSIONS_H

#include "sim/config/swarm.h"
#include "sim/history/keys.h"

typedef struct sim_session {
    uint32_t number; // of the session: what a checker calls a process
    sk_buffer token; // given, and not used yet; empty: none
    bool moves;      // it has a token and has not reconnected yet
    bool asked;      // a SESSION command is in flight; nothing else may be sent
} sim_session;

void sim_session_deinit(sim_session *session);
// A connection has begun: another session, unless there is a token to go on with. `sessions`: how many there have been.
void sim_session_connected(sim_session *session, uint32_t *sessions);
// The SESSION command to send next, required or drawn. False: none.
bool sim_session_next(sim_session *session, sk_prng *prng, const sim_keys *keys, sim_operation *out);
// An operation of this session has been answered; true: the session has moved.
bool sim_session_answered(sim_session *session, const sim_operation *op, sk_slice text, uint32_t *sessions);

// A disk lost the only copy of some writes. Tokens that cover them are no longer recognised (docs/programming/crdt-and-causal.md), so a
// client with a token starts a new session.
void sim_session_lost(sim_session *session, uint32_t *sessions);

// The audit is over. False: `problem` (size bytes) says what is wrong.
bool sim_sessions_check(const sim_history *history, const sim_keys *keys, const sim_swarm *swarm, char *problem,
                        size_t size);

#endif
