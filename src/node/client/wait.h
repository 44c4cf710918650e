// Replies that come later, and messages that the client did not ask for.
//
// WAITS. A command that cannot reply yet embeds an sk_wait (client.h) in its own state, begins it, and returns:
//
//     sk_wait_init(&mine->wait, &ops, SK_WAIT_TOLD, deadline);
//     sk_interests_add_wait(&node->clients.interests, &mine->wait, &topic);
//     sk_wait_begin(&mine->wait, call->client, call->slot);
//
// It is polled at the end of that turn, whenever a topic changes, and at its deadline. The poll returns
//
//     ON       keep waiting
//     DONE     the reply has been appended
//     HANDED   somebody else will answer the slot, such as a space
//
// The client runs nothing else meanwhile. If its connection ends, only `close` is called.
//
// PUSHES. A pushed message never lands inside a reply: if one is being written, the message follows it. Pushes count
// towards client-output-max.
#ifndef SK_NODE_CLIENT_WAIT_H
#define SK_NODE_CLIENT_WAIT_H

#include "node/client/interest.h"

// ---- Waits ----

// The wait must be zeroed. Interests may be added before or after it begins.
void sk_wait_init(sk_wait *wait, const sk_wait_ops *ops, enum sk_wait_when when, sk_ns deadline);
void sk_wait_begin(sk_wait *wait, sk_client *client, uint64_t slot);
void sk_wait_look(sk_wait *wait);     // polls it at the end of this turn
void sk_wait_poll(sk_client *client); // polls the client's wait
// A topic has changed: every wait for it is polled at the end of this turn.
void sk_waits_told(const sk_interests *interests, const sk_topic *topic);

// Schedules a poll for every wait whose deadline has come.
void sk_waits_due(sk_clients *clients);

// ---- Pushes ----

// One whole value (resp/resp.h, sk_reply_push), in the client's version of RESP.
void sk_client_push(sk_client *client, sk_slice message);

#endif
