// How a client's message reaches the streams and series that its topic is linked to.
//
//     admit --+--> the log follows the link, in the message's entry     site/broker/state/waiting.h, and waiting.h here
//             '--> this node follows it                                 link_queue.h
//
// The log follows links to the default space, except for gathered readings. At QoS 2 of a stored session it follows
// all, because only it can tell a repeat. So it does for messages without a client, and for links that the origin has
// not heard of. On either way the answer to the message waits for its writes.
//
// A message is *admitted* before anything is done with it: this node's copies of the spaces show room and the right
// types. Then it is written even if a space fills meanwhile, so it is refused whole or not at all. To keep that within
// bounds, a node has no more under way than its share of the room that is left. Where it has no copy it cannot know;
// but once a write has failed, the next message goes to that link alone before it goes anywhere else.
//
// A series takes one sample a millisecond (site/series/state/free_time.h). A publisher whose readings have run a second
// ahead of the clock is read more slowly.
#ifndef SK_SITE_BROKER_NODE_LINKS_H
#define SK_SITE_BROKER_NODE_LINKS_H

#include "site/broker/node/writes.h"

void sk_mqtt_links_take(sk_broker *broker); // what is done, for sk_mqtt_writes_next
void sk_mqtt_links_turn(sk_broker *broker);
sk_ns sk_mqtt_links_deadline(const sk_broker *broker);

// For each message, before the others here: decides whether its acknowledgement may wait for gathering.
void sk_mqtt_links_begin(sk_mqtt_connection *connection, const sk_mqtt_message *message);
void sk_mqtt_links_end(sk_mqtt_connection *connection); // when one of QoS 1 or 2 is taken or refused
// Whether all its links to the default space gather the message, or get little from it. Then they need no entry of it.
bool sk_mqtt_links_gather(const sk_mqtt_connection *connection, sk_mqtt_message *message, sk_mqtt_routes routes);
// After that, for a message without an entry: whether its links cost a sync of their own.
bool sk_mqtt_links_write_at_once(const sk_mqtt_connection *connection, const sk_mqtt_message *message,
                                 sk_mqtt_routes routes);
// Until when a message that needs an entry may wait for others; 0: not at all. Readings are gathered in this way while
// sync-every cannot spare the cards by committing from memory.
sk_ns sk_mqtt_links_log_at(const sk_mqtt_connection *connection, const sk_mqtt_message *message);
// The connection's input waits for so long. Returns false, for "not consumed".
bool sk_mqtt_pause(sk_mqtt_connection *connection, sk_ns time);

enum sk_mqtt_way {
    SK_MQTT_WAY_LANE,       // either one
    SK_MQTT_WAY_REMEMBERED, // QoS 2 of a stored session
    SK_MQTT_WAY_MERGED,     // merged.h
};

// The last check before the message is sent, in which it notes its arrival. WRITTEN: go on. LOCKED: offer it again when
// input resumes. REFUSED: go on, but some of its series will find no room (site/series/state/share.h). Else the obstacle
// for which it must be refused; never at QoS 0.
enum sk_link_outcome sk_mqtt_links_admit(sk_mqtt_connection *connection, sk_mqtt_message *message,
                                         enum sk_mqtt_way way);
// Follows the links that are this node's to follow.
void sk_mqtt_append_linked(sk_broker *broker, sk_mqtt_connection *from, const sk_mqtt_message *message,
                           sk_mqtt_routes routes);
// Likewise for one link; `number` is that of its row.
void sk_mqtt_append(sk_broker *broker, sk_mqtt_connection *from, const sk_mqtt_message *message,
                    sk_mqtt_route_name link, uint64_t number);
// After it is logged, or for a repeat: the next answer waits for the links that the log follows.
void sk_mqtt_links_await(sk_mqtt_connection *connection, const sk_mqtt_message *message, enum sk_mqtt_way way);

// Whether the message bypasses a held value (site/broker/state/bypassed.h). If it does, the log must get it.
// `has_begun`: it is the message of sk_mqtt_links_begin.
enum sk_mqtt_bypass { SK_MQTT_BYPASS_NONE, SK_MQTT_BYPASS_POSSIBLE, SK_MQTT_BYPASS_FOUND };
enum sk_mqtt_bypass sk_mqtt_bypass_of(sk_broker *broker, const sk_mqtt_message *message, bool has_begun);

#endif
