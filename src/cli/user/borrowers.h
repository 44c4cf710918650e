// The devices that have a user's rights by their option USER. They cannot log in while that user is missing.
#ifndef SK_CLI_USER_BORROWERS_H
#define SK_CLI_USER_BORROWERS_H

#include "kit/request.h"

// Names them, as in "the devices a, b, c and 7 more". NULL: there are none, or they cannot be listed.
// That is no failure of the server, since this only serves a warning.
const char *sk_user_borrowers(sk_server *server, const char *user, sk_arena *arena);

#endif
