// A node that has started without a majority stamps its spooled messages by a lone guess (node/members/wall.h), and marks
// them. Their ages are known all the same, so it passes them on with the site's time of their arrival. It does the same
// under the site's guess, which may be confirmed while it is cut off. Those messages count as lone ones from then on.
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

// The numbers are those of this node's spool, and 0 is any of an earlier start or of another node.
enum sk_mqtt_record_kind sk_mqtt_lone_note(sk_broker *broker, sk_buffer *runs, int64_t *last_offset_ms,
                                           uint64_t number); // returns its mark
// Makes the only run of another node's messages, as if the newest of them had just arrived.
void sk_mqtt_lone_assume(sk_broker *broker, sk_buffer *runs, uint64_t newest_ms);
// The message is known to be at least `age_min` old. False: it keeps its mark.
bool sk_mqtt_lone_restamp(sk_broker *broker, const sk_buffer *runs, uint64_t number, sk_ns age_min,
                          sk_mqtt_message *message);

// A message that is stamped by the site's guess names it by this time. 0: the site's time is sure.
uint64_t sk_mqtt_guess_began_ms(const sk_broker *broker);
// Moves a message as the readings of that guess have moved, which needs no age. False: they have not.
bool sk_mqtt_guess_restamp(sk_broker *broker, uint64_t began_ms, sk_mqtt_message *message);

#endif
