// Whose a client id is. All users share one name space of ids, and taking an id closes its connection and may end its
// session. So an id that is in use belongs to its *login*: a user, and the name that %u stands for.
//
//   it is held by                              the newcomer
//   the same login; or it is a device's own    resumes the session
//   a guest                                    resumes it if it may read all that it subscribes to, and write its will
//   nobody: anonymous, or imported             resumes it if it may read some of that or its oldest queued message, or if
//                                              it is away with nothing queued
//   a deleted user                             gets a fresh one
//   any other                                  gets a fresh one if it may do everything. Else only if the session is away,
//                                              nothing is queued, and it may read all that the session subscribes to
//
// Every other newcomer is refused. But a bridge may take back the session that it had as another user (connector_session.h).
#ifndef SK_SITE_BROKER_NODE_OWNER_H
#define SK_SITE_BROKER_NODE_OWNER_H

#include "site/broker/node/state.h"

enum sk_mqtt_succession { SK_MQTT_ID_REFUSED, SK_MQTT_STARTS_ANEW, SK_MQTT_INHERITS };

// For a connection that has logged in: by its id's session, and by this node's other connection with that id.
enum sk_mqtt_succession sk_mqtt_succession_of(const sk_mqtt_connection *connection);
void sk_mqtt_refuse_id(sk_mqtt_connection *connection);          // closes it
bool sk_mqtt_id_is_in_use(const sk_broker *broker, sk_slice id); // by a user, or for messages that are queued

// A connection without a session is known to its own node only, so elsewhere another login gets the id too. Then both
// stay: they share nothing. `by` has the other's user and name.
bool sk_mqtt_gives_way(const sk_mqtt_connection *connection, const sk_mqtt_session *by);
sk_mqtt_session sk_mqtt_session_for(const sk_mqtt_connection *connection); // its token, address and login
// The bytes of a claim: the address, and from level 4 on a zero, the user as a varint, and the name.
void sk_mqtt_claim_write(sk_buffer *out, const sk_mqtt_connection *connection);
sk_mqtt_session sk_mqtt_claim_read(sk_slice bytes);

// Before a CONNECT is refused by this node's copy of the default space. True, once: it waits for a read, and is then
// looked at again.
bool sk_mqtt_awaits_read(sk_mqtt_connection *connection);
// After a change of the users, and before anything is delivered by it. Closes the connections that have no user any
// more, since a client cannot log in a second time, and those that may have been dealt what they must not read.
void sk_mqtt_follow_users(sk_broker *broker);

#endif
