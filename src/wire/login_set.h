// A set of logins, as bytes: the ids of their credentials, each of 8 bytes, in the order of memcmp. An id is a hash of
// the credential and its owner (site/registry/node/login_list.h), so it lets nobody in.
#ifndef SK_WIRE_LOGIN_SET_H
#define SK_WIRE_LOGIN_SET_H

#include "base/bytes.h"

enum { SK_LOGIN_ID_SIZE = 8, SK_LOGIN_SET_SIZE_MAX = 16 * 1024 * 1024 };

void sk_login_set_sort(sk_buffer *ids); // makes a set of ids that were appended in any order
bool sk_login_set_has(sk_slice set, uint64_t id);
void sk_login_set_subtract(sk_slice set, sk_slice without, sk_buffer *out); // appends the ids that are left

#endif
