// Who an MQTT connection is, by the rules of the port that it came in at. At CONNECT:
//
//     if (sk_admission_checks_password(client, connect.user, false)) sk_login_begin ...; login = its user, 0 if refused
//     else login = SK_USER_ANONYMOUS;
//     user = sk_admission_user(client, login);          0: refuse; else sk_client_log_in
#ifndef SK_NODE_CLIENT_ADMISSION_H
#define SK_NODE_CLIENT_ADMISSION_H

#include "node/client/client.h"

// The texts must outlive the client.
typedef struct sk_admission_rules {
    const char *anonymous; // names the user of those without a login, or is empty
    const char *users;     // glob patterns between blanks: the users and devices that this port knows. Empty: all
    bool login_required;
    // Certificates are not the cluster's. Their names stand for an administrator only if `users` spells that one out.
    bool foreign_authority;
    const char *fingerprint; // of this client's certificate; it is copied
} sk_admission_rules;

// For the host, before any input. `certified` is the name in a certificate that counts as a login, or empty; it is
// copied.
void sk_admission_set(sk_client *client, const char *certified, const sk_admission_rules *rules);

sk_slice sk_admission_fingerprint(const sk_client *client); // only if it is `certified`
// The user as whom the client could log in by a certificate of the cluster's authority, or 0.
uint32_t sk_admission_certified(const sk_client *client);

bool sk_admission_knows(const sk_client *client, sk_slice name); // of a user or a device
// `name` is empty if none was sent.
bool sk_admission_checks_password(const sk_client *client, sk_slice name, bool ignores_certificate);
uint32_t sk_admission_user(sk_client *client, uint32_t login); // notes the kind of its credential
// What %u stands for in the rights of the client, which has a user: nothing if it is anonymous.
sk_slice sk_admission_name(const sk_client *client);
// The name that it would have after logging in as the user with this id.
sk_slice sk_admission_name_as(const sk_client *client, const sk_user *user, uint32_t id);

#endif
