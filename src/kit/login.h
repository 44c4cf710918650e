// The saved login: lines such as SKEIN_USER=admin in ~/.config/skein/login, or else in /etc/skein/login, for where the
// environment does not reach (sudo, cron).
#ifndef SK_KIT_LOGIN_H
#define SK_KIT_LOGIN_H

#include "kit/cli.h"

// Loads it unless the arguments or the environment name a server or a login: a password goes only to the server that
// it was saved for. A verb with the flag --login may name another file, which is always loaded.
// 0, or prints an error and returns SK_EXIT_USAGE.
int sk_login_load(sk_arguments *arguments);
// From the environment, or else from the saved login; NULL if it is empty or not set.
const char *sk_login_variable(const sk_arguments *arguments, const char *name);
const char *sk_login_saved(const sk_arguments *arguments, const char *name); // the same without the environment
void sk_login_advise(const sk_arguments *arguments, int code); // after the verb has ended with that exit code

#endif
