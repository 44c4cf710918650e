// Has the nodes of one owner sign the genesis of a pbft or chain space, so that one command creates it.
#ifndef SK_KIT_GENESIS_H
#define SK_KIT_GENESIS_H

#include "kit/request.h"

// Whether this is a SPACE CREATE of such a space that brings neither keys nor signatures.
bool sk_genesis_is_missing(sk_server *server, const sk_word_list *request);
// Adds keys and signatures. The members are the nodes that the option `members` lists by number, or else all voters. Returns
// server->code. From then on `server` talks to a member.
int sk_genesis_gather(sk_server *server, sk_word_list *request);
// The reverse, so that the request also fits another site. It leaves any other request alone, and so one whose keys
// may be owners': no site can stand in for those.
void sk_genesis_withdraw(sk_server *server, sk_word_list *request);
// Whether 1:KEY,2:KEY are the members that a list such as 2,1 names.
bool sk_genesis_has_members(sk_slice keys, sk_slice numbers);

#endif
