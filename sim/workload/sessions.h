// Sessions that move between nodes, and what a causal or a crdt space promises them.
//
// A client's operations on one connection are a session. Now and then it asks for a token, leaves, and uses the token
// elsewhere before anything else: if it is accepted its session goes on there, if not (TRYAGAIN, which is honest)
// another one begins. At the end the whole history of the workload's keys, all sessions and nodes together, is judged
// by check/causal: read your writes, monotonic reads, monotonic writes and writes that follow reads are its
// happens-before. In a crdt space the first two are.
#ifndef SIM_WORKLOAD_SESSIONS_H
#define SIM_WORKLOAD_SESSIONS_H

#include "sim/config/swarm.h"
#include "sim/history/keys.h"

typedef struct sim_session {
    uint32_t number; // of the session: what a checker calls a process
    sk_buffer token; // given, and not used yet; empty: none
    bool moves;      // it has been given, and the client has not left yet
    bool asked;      // its use, or another one, is: nothing else must be asked meanwhile
} sim_session;

void sim_session_deinit(sim_session *session);
// A connection has begun: another session, unless there is a token to go on with. `sessions`: how many there have been.
void sim_session_connected(sim_session *session, uint32_t *sessions);
// What the client must do about its session before anything else, or (chance) wants to. False: nothing.
bool sim_session_next(sim_session *session, sk_prng *prng, const sim_keys *keys, sim_operation *out);
// An operation of this session has been answered; true: the session has moved.
bool sim_session_answered(sim_session *session, const sim_operation *op, sk_slice text, uint32_t *sessions);

// A disk has lost what only it had. Its node will close the life that made it, and then knows a token for that no more
// from one that it can honour (docs/causal.md): who has a token begins anew.
void sim_session_lost(sim_session *session, uint32_t *sessions);

// The audit is over. False: `problem` (size bytes) says what is wrong.
bool sim_sessions_check(const sim_history *history, const sim_keys *keys, const sim_swarm *swarm, char *problem,
                        size_t size);

#endif
