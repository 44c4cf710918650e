// The expiry of a message in a mergeable space (merged.h), where no outage's entry can shorten it.
//
// It is sent as wall time. But a guess goes on from about the moment of the cut, so by a guess no message has aged in the
// outage. From level 6 on, the bits above the time therefore name the guess under which the message was published, if any.
// While a node guesses, a message that has waited counts as expired unless it is of that same guess, as in the default
// space (site/broker/state/unknown_age.h).
#ifndef SK_SITE_BROKER_NODE_EXPIRY_H
#define SK_SITE_BROKER_NODE_EXPIRY_H

#include "site/broker/node/state.h"

// In all of these 0 means never, and stays 0.
uint64_t sk_mqtt_expiry_to_send(const sk_broker *broker, uint64_t wall_ms);

// The deadline of a retained message's key, and back. Under a guess the key lasts a month longer than its message, or the
// step that confirms the time would remove it.
uint64_t sk_mqtt_expiry_to_key(uint64_t sent);
uint64_t sk_mqtt_expiry_from_key(uint64_t sent, uint64_t deadline_ms);

// These convert a sent expiry to the default space's clock.
uint64_t sk_mqtt_expiry_on_arrival(const sk_broker *broker, uint64_t sent); // for a message just published
uint64_t sk_mqtt_expiry_after_wait(const sk_broker *broker, uint64_t sent); // for a stored message

// Whether those conversions have changed since this last returned true. `guess` and `offset_ms` keep its state.
bool sk_mqtt_expiry_has_changed(const sk_broker *broker, uint64_t *guess, int64_t *offset_ms);

#endif
