// Who an MQTT connection is, by the rules of the port that it came in at. At CONNECT:
//
//     if (sk_admission_checks_password(client, connect.user)) sk_login_begin ...; login = its user, 0 if refused
//     else login = SK_USER_ANONYMOUS;
//     user = sk_admission_user(client, login);          0: refuse; else sk_client_log_in
#ifndef SK_NODE_CLIENT_ADMISSION_H
#define SK_NODE_CLIENT_ADMISSION_H

#include "node/client/client.h"

// For the host, before any input. `certified` is the name in a certificate that counts as a login, or empty; it is
// copied. `anonymous` names the user of those without a login, or is empty, and must outlive the client.
void sk_admission_set(sk_client *client, const char *certified, const char *anonymous, bool login_required);

bool sk_admission_checks_password(const sk_client *client, sk_slice name); // empty: none was sent
uint32_t sk_admission_user(const sk_client *client, uint32_t login);
// What %u stands for in the rights of the client, which has a user: nothing if it is anonymous.
sk_slice sk_admission_name(const sk_client *client);

#endif
