// Whether a login still counts. It is asked when a client logs in, and of every connection when the users or the
// members have changed.
//
//   a login by                  ends when
//   anything                    its user is removed, or is off and gets the rule `disconnect`
//   a password                  its user gets the rule `disconnect`
//   a user's certificate        a user of that name is removed or gets `resetcerts`, after it was issued (acl/generation.h)
//   a machine's certificate     that machine is removed, or another has joined in its place
//   a device's own credential   its record no longer has it (site/registry/node/login.h)
//
// Without `disconnect`, a connection outlives its password, as in Redis.
#ifndef SK_NODE_CLIENT_CREDENTIAL_H
#define SK_NODE_CLIENT_CREDENTIAL_H

#include "node/client/client.h"
#include "node/members/members.h"

// OTHER: a guest or a device, which only borrows a user's rights.
enum sk_credential_kind { SK_CREDENTIAL_OTHER, SK_CREDENTIAL_PASSWORD, SK_CREDENTIAL_CERTIFICATE };

// Names a machine for as long as it is this member. It is never 0, and no secret.
uint64_t sk_machine_tag(const sk_member_record *member);

// The time for sk_generation_end. One clock that is behind must not spare the newest certificates that go by their date.
uint64_t sk_certificates_end_ms(sk_members *members);

// These return why the login has ended, or NULL if it counts.
const char *sk_certificate_ending(const sk_client *client, const sk_user *user); // as a login for that user
const char *sk_credential_ending(const sk_client *client);

// Takes its user's rights from the connection, also for its will, and writes the audit record. The caller closes it, in
// its dialect's way.
void sk_credential_end(sk_client *client, const char *why);

#endif
