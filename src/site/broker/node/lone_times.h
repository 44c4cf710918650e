// A node that has started without a majority stamps its spooled messages by a lone guess (node/members/wall.h), and marks
// them. Their ages are known all the same, so it passes them on with the site's time of their arrival. It does the same
// under the site's guess, which may be confirmed while it is cut off, but marks those messages only when it is detached.
//
// Its time may jump before it rejoins, when it hears a peer's clock or a time server. So it remembers *runs* of messages,
// each with the difference between their times and the monotonic clock. They are in memory only.
//
// A message keeps its mark, and answers about it get a note, in two cases. Its age is lost, since the node has restarted or
// another one passes it on. Or the site has returned without hearing of the lone guess, and counts from too early a time.
// It then stays behind the readings from before the cut, unless its own time says otherwise.
#ifndef SK_SITE_BROKER_NODE_LONE_TIMES_H
#define SK_SITE_BROKER_NODE_LONE_TIMES_H

#include "site/broker/node/state.h"

// The numbers are those of this node's spool, and 0 is any of an earlier start. Another node's messages have no `runs`.
bool sk_mqtt_lone_note(sk_broker *broker, sk_buffer *runs, uint64_t number); // true: the message is to be marked
bool sk_mqtt_lone_has(const sk_buffer *runs, uint64_t number);               // marked or not
// False: it keeps its mark.
bool sk_mqtt_lone_restamp(sk_broker *broker, const sk_buffer *runs, uint64_t number, sk_mqtt_message *message);

#endif
