// redis-py's Lock is taken by SET NX, and extended and released by scripts. In a space that runs no scripts it could
// thus be taken and never released. So from level 6 on, the dispatcher replaces those scripts there by commands that do
// the same, and reply the same.
#ifndef SK_SERVER_COMMAND_LOCK_SCRIPTS_H
#define SK_SERVER_COMMAND_LOCK_SCRIPTS_H

#include "node/client/client.h"

enum { SK_LOCK_COMMAND_WORDS_MAX = 6 };

// A replaced `request` borrows from `room`. Its client needs the right to that command, as for a call in the script.
void sk_lock_script_replace(const sk_client *client, sk_request *request, sk_slice room[SK_LOCK_COMMAND_WORDS_MAX]);

#endif
