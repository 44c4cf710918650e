// The hellos that two nodes exchange on a new link. `founding` is the system space's sk_status.founding.
#ifndef SK_NODE_MEMBERS_HANDSHAKE_H
#define SK_NODE_MEMBERS_HANDSHAKE_H

#include "node/members/members.h"

void sk_handshake_hello(const sk_members *members, uint64_t founding, sk_hello *out);
// The member table in a hello. False: there is none, or it is another cluster's.
bool sk_handshake_table(const sk_members *members, uint64_t founding, const sk_hello *hello, sk_member_table *out);
// 0 to accept the link. Else SK_EFOREIGN or SK_EPROTOCOL, with the reason in `why`.
int sk_handshake_judge(const sk_members *members, uint64_t founding, const sk_hello *hello, bool has_seat, char *why,
                       size_t why_size);
// The node that has been refused as an outdated copy, by either end of the link to `peer`; else 0. A refusal travels as text.
sk_node_id sk_handshake_outdated_node(const sk_peer *peer);
sk_node_id sk_handshake_node_with_old_program(const sk_peer *peer); // likewise

#endif
