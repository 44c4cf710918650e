// Has the nodes of one owner sign the genesis of a pbft or chain space, so that one command creates it.
#ifndef SK_KIT_GENESIS_H
#define SK_KIT_GENESIS_H

#include "kit/request.h"

// Whether this is a SPACE CREATE of such a space that brings neither keys nor signatures.
bool sk_genesis_is_missing(sk_server *server, const sk_word_list *request);
// Adds both to it. The members are the nodes that its option `members` lists by number, or else all voters. Returns
// server->code.
int sk_genesis_gather(sk_server *server, sk_word_list *request);

#endif
