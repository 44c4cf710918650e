// A node that has started without a majority stamps its spooled messages by a lone guess (node/members/wall.h). Their
// ages are known all the same, so it passes them on with the site's time of their arrival.
//
// Its time may jump before it rejoins, when it hears a peer's clock or a time server. So it remembers *runs* of messages,
// each with the difference between their times and the monotonic clock. They are in memory only.
//
// A site that has returned without hearing of the lone guess may count from too early a time. Messages that find no room
// between the cut and that return get the time of the cut. Old ones *wait* until no rule takes that time for the present.
#ifndef SK_SITE_BROKER_NODE_LONE_TIMES_H
#define SK_SITE_BROKER_NODE_LONE_TIMES_H

#include "site/broker/node/state.h"

enum { SK_MQTT_LONE_OLD_MS = 60 * 1000 }; // no rule takes an older reading for the present

// The numbers are those of this node's spool, and 0 stands for any of an earlier start. The spool owns `runs`.
void sk_mqtt_lone_note(sk_broker *broker, sk_buffer *runs, uint64_t number);
void sk_mqtt_lone_restamp(sk_broker *broker, const sk_buffer *runs, uint64_t number, sk_mqtt_message *message);
bool sk_mqtt_lone_waits(sk_broker *broker, const sk_buffer *runs, uint64_t number, const sk_mqtt_message *message);
sk_ns sk_mqtt_lone_wait_ends(sk_broker *broker); // for the messages of any node; 0: none can be waiting

#endif
