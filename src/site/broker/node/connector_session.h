// Who a bridge is, and which session it may resume.
//
// A bridge shows its runner's certificate only to get through TLS, and must be the same user on every machine. But below
// level 6 it may still move to an older node, so it is the certificate's user, who then holds its session and queue.
#ifndef SK_SITE_BROKER_NODE_CONNECTOR_SESSION_H
#define SK_SITE_BROKER_NODE_CONNECTOR_SESSION_H

#include "site/broker/node/state.h"

// Whether the name in this CONNECT counts in spite of a certificate.
bool sk_mqtt_connector_uses_name(const sk_mqtt_connection *connection, const sk_mqtt_connect *connect);
// Whether this is a bridge that takes back the session which it had as `owner`.
// `is_covered`: the session holds nothing that the client could not have by itself.
bool sk_mqtt_connector_resumes(const sk_mqtt_connection *connection, const sk_user *owner, bool is_covered);

#endif
