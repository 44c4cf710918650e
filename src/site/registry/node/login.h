// A device logs in with its id as the user name and its secret as the password, or with a certificate that names its id.
// Its id then is its client id. Secrets are random and long, so one SHA-256 protects them and guesses need no back-off.
//
// A device that is not registered yet may log in with TOKEN:RANDOM, where TOKEN is an invitation's. An entry registers
// it, with that whole password as its secret. So it learns nothing from us, and a lost CONNACK does no harm.
#ifndef SK_SITE_REGISTRY_NODE_LOGIN_H
#define SK_SITE_REGISTRY_NODE_LOGIN_H

#include "site/registry/node/state.h"

enum sk_mqtt_verdict sk_device_log_in(sk_devices *devices, sk_mqtt_connection *connection,
                                      const sk_mqtt_connect *connect, uint32_t *user);
enum sk_mqtt_verdict sk_device_check_id(sk_devices *devices, sk_mqtt_connection *connection, uint32_t *user);
// Closes the connection with this id if it could not log in now.
void sk_device_check_login(sk_devices *devices, sk_slice id);
// Whether the topic is the device's own, or that of one for which it is the gateway. `owner` says whose.
bool sk_device_owns(const sk_devices *devices, const sk_mqtt_connection *connection, bool writes, sk_slice topic,
                    sk_slice *owner);

// Whether its certificate is one that was issued for a device. That logs in as the device, or not at all.
bool sk_device_shows_issued(const sk_client *client);

#endif
