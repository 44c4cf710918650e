// Readings that are refused because their sender has lost a right (site/broker/state/former_rights.h). The first refusal
// for each series goes to the log, so that it is still known after this node has failed.
#ifndef SK_SITE_BROKER_NODE_REFUSED_READINGS_H
#define SK_SITE_BROKER_NODE_REFUSED_READINGS_H

#include "site/broker/node/state.h"
#include "site/broker/state/former_rights.h"
#include "site/series/state/series.h"

// Call for each message whose topic the connection may not write.
void sk_mqtt_note_refused_readings(sk_mqtt_connection *connection, const sk_mqtt_message *message);
// Whether the series has had no sample since the change, and the right is not back. False without a copy of its space.
bool sk_mqtt_series_is_starved(const sk_broker *broker, const sk_refused_series *refused, const sk_keyspace **copy,
                               sk_series *series);

#endif
