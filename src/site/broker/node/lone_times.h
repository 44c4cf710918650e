// A node that has started without a majority stamps its spooled messages by a lone guess (node/members/wall.h). Their
// ages are known all the same, so it passes them on with the site's time of their arrival.
//
// Its time may jump before it rejoins, when it hears a peer's clock or a time server. So it remembers *runs* of messages,
// each with the difference between their times and the monotonic clock. They are in memory only.
#ifndef SK_SITE_BROKER_NODE_LONE_TIMES_H
#define SK_SITE_BROKER_NODE_LONE_TIMES_H

#include "site/broker/node/state.h"

// The numbers are those of this node's spool, since its start. The spool owns `runs`.
void sk_mqtt_lone_note(sk_broker *broker, sk_buffer *runs, uint64_t number);
void sk_mqtt_lone_restamp(sk_broker *broker, const sk_buffer *runs, uint64_t number, sk_mqtt_message *message);

#endif
