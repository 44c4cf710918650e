// A bridge's definition names its session. Below level 6, a bridge whose runner has a certificate logs in as that
// certificate's user (node/client/admission.c), who then holds the session and its queue.
#ifndef SK_SITE_BROKER_NODE_CONNECTOR_SESSION_H
#define SK_SITE_BROKER_NODE_CONNECTOR_SESSION_H

#include "site/broker/node/state.h"

// Whether this is a connector that takes its own session back: from a user who may do everything, or from the user
// whose certificate it shows.
bool sk_mqtt_connector_reclaims(const sk_mqtt_connection *connection, const sk_mqtt_session *held);

#endif
