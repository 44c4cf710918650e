// A spool that has grown during a cut or a stall can hold more than the queues of stored sessions. Moved at once, it
// would push its own messages out of them. So while the queues are more than half full, such a backlog is moved in
// rounds, and a round begins when every connected session has finished with the last but one.
//
// All nodes may begin a round at once, so they share a quarter of the queues' bound, and none takes more than an eighth.
// The first round waits for nobody, so for that they share at most half of the room that is free.
//
// Sessions that are away, or that have acknowledged nothing for a while, are not waited for: the queues' bound is their
// limit as for any other message. But those that are away get a moment to return when a backlog begins to move,
// and during that moment the rounds begin at a quarter.
//
// From level 6 on only subscribers wait: links and the registry get the messages ahead of them (spool.h). Below that
// level new readings wait too, and their alarms with them.
//
// A session that is slower than its topics would make the spool grow until its space refuses publishers. So once the
// backlog has grown by more than the slowest session has caught up, nobody is waited for.
#ifndef SK_SITE_BROKER_NODE_PACE_H
#define SK_SITE_BROKER_NODE_PACE_H

#include "site/broker/node/state.h"

// How many bytes may be queued now. 0: ask again at broker->pace.again_at.
uint64_t sk_mqtt_pace_room(sk_broker *broker);
void sk_mqtt_pace_spend(sk_broker *broker, uint64_t bytes);
void sk_mqtt_pace_count(sk_broker *broker, int64_t moved); // messages; one that joins the spool counts as -1
void sk_mqtt_pace_end(sk_broker *broker);                  // the backlog is gone; frees its memory

#endif
