// A bridge's definition names its session. Below level 6, a bridge whose runner has a certificate logs in as that
// certificate's user (node/client/admission.c), who then holds the session and its queue.
#ifndef SK_SITE_BROKER_NODE_CONNECTOR_SESSION_H
#define SK_SITE_BROKER_NODE_CONNECTOR_SESSION_H

#include "site/broker/node/state.h"

// Whether the client id is a bridge's, and the client is that connector's user or may do everything.
bool sk_mqtt_connector_may_resume(const sk_mqtt_connection *connection);

// Whether this is a bridge whose local_username counts in spite of its certificate, so that its session has the same
// user on every machine. A bridge whose session is the certificate's user's already, or that keeps none, stays that user:
// it may never have had the right password, or enough rights of its own.
bool sk_mqtt_connector_checks_password(const sk_mqtt_connection *connection, const sk_mqtt_connect *connect);

#endif
