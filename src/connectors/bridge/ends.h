// A relay's two connections. False: see `problem`, and nothing is open.
#ifndef SK_CONNECTORS_BRIDGE_ENDS_H
#define SK_CONNECTORS_BRIDGE_ENDS_H

#include "connectors/bridge/work.h"

// The cluster queues from now on, even if the other broker has never been reached. Chooses the ids.
bool sk_relay_begin_session(sk_bridging *job);
bool sk_relay_open_local(sk_bridging *job, uint16_t window);
bool sk_relay_open_far(sk_bridging *job, bool is_probe); // tries each address
bool sk_relay_tells(const sk_bridging *job, int side);
void sk_relay_tell(sk_bridging *job, int side, const char *state);
bool sk_relay_hears_retain(const sk_bridging *job, int side); // plain MQTT 3 clears that flag on a live message
bool sk_relay_may_retain(const sk_bridging *job, int side);

enum sk_relay_retained { SK_RELAY_NONE_RETAINED, SK_RELAY_OWN_RETAINED, SK_RELAY_ALL_RETAINED };

// A SUBSCRIBE for each `topic` line that goes from that side. ALL: only for those that go both ways, and without No
// Local, so that also those retained messages come that the bridge has brought. Returns how many.
size_t sk_relay_subscribe(sk_bridging *job, int side, uint8_t qos_max, enum sk_relay_retained retained);
const sk_bridge_topic *sk_relay_subscribed(const sk_bridging *job, uint16_t packet_id); // NULL: it is no such id

#endif
