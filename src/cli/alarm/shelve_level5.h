// Below level 6 a node shelves only an alarm's exact name, so `skein alarm shelve` tries each spelling of it.
#ifndef SK_CLI_ALARM_SHELVE_LEVEL5_H
#define SK_CLI_ALARM_SHELVE_LEVEL5_H

#include "kit/server.h"

// Returns as sk_server_call.
int sk_level5_ask_shelve(sk_server *server, const sk_arguments *arguments, const char *comment, bool is_query);

#endif
