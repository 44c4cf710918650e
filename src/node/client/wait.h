// What reaches a client later than its request was taken: replies that have to wait, and messages that it did not ask
// for now.
//
// WAITS. A command that has no reply yet (WAIT, SESSION USE, a long KEYS; likewise BLPOP, XREAD BLOCK, a lock) begins a
// wait, and returns:
//
//     typedef struct pop { sk_wait wait; ... } pop;             what it has to remember; freed by its `close`
//     sk_interests_add(&node->interests, &pop->wait, topic);    what must change before it is worth asking again
//     sk_wait_begin(&pop->wait, call->client, call->slot);
//
//                        +--------- ON: a topic of it has changed, or its deadline has come ---------+
//                        v                                                                           |
//     begin --(end of the turn)--> poll: is it there? --+--------------------------------------------+
//                                                       +--> DONE: the reply has been appended, and leaves
//                                                       +--> HANDED: somebody else answers the slot (a space it was submitted to)
//
// Its client runs nothing else meanwhile, however much it sends. When the connection ends, or CLIENT KILL ends it,
// `close` is all that is heard.
//
// PUSHES. sk_client_push gives a client a message of its own: what it subscribed to, a key that it had read and that
// has changed. It never lands inside a reply: it leaves at once when none is being written, else behind that one. Who
// does not read is closed, as with replies, once more than client-output-max waits for it.
#ifndef SK_NODE_CLIENT_WAIT_H
#define SK_NODE_CLIENT_WAIT_H

#include "node/client/interest.h"

// ---- Waits ----

// Zeroed before; ops, deadline and when set. Interests may be added before or later.
void sk_wait_init(sk_wait *wait, const sk_wait_ops *ops, enum sk_wait_when when, sk_ns deadline);
void sk_wait_begin(sk_wait *wait, sk_client *client, uint64_t slot);
void sk_wait_look(sk_wait *wait);     // it is asked at the end of this turn
void sk_wait_poll(sk_client *client); // asks the client's own
// A topic has changed: every wait for it is polled at the end of this turn.
void sk_waits_told(const sk_interests *interests, const sk_topic *topic);

// Of all clients: those whose deadline has come are asked in this turn.
void sk_waits_due(sk_clients *clients);

// ---- Pushes ----

// One whole value (redis/resp.h, sk_reply_push), in the client's version of RESP.
void sk_client_push(sk_client *client, sk_slice message);

#endif
