// MQTT RESTORE: another broker's retained messages and sessions, given as packets of MQTT 5. Nobody hears of them, and
// what exists stays, so it can be repeated.
#ifndef SK_SITE_BROKER_STATE_RESTORE_H
#define SK_SITE_BROKER_STATE_RESTORE_H

#include "site/broker/state/session.h"

// NULL, or the error to reply. A session has SUBSCRIBE packets, and PUBLISH packets of QoS 1 and 2 for its queue.
// Otherwise there is one PUBLISH, with a payload.
const char *sk_mqtt_restore_refused(const sk_keyspace *keyspace, sk_slice packets, bool is_session);

// The packets have passed that check. False: there is one already.
bool sk_mqtt_restore_retained(sk_mqtt_change *change, sk_slice packets);
bool sk_mqtt_restore_session(sk_mqtt_change *change, sk_slice packets, sk_slice id, uint32_t expiry_s);

#endif
