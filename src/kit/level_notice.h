// A command that needs a level up to SK_LEVEL_AUTOMATIC_MAX raises an older cluster to it, which ends the way back. The
// node's reply cannot say so, since replies never change. So a subcommand compares the level before and after its work.
#ifndef SK_KIT_LEVEL_NOTICE_H
#define SK_KIT_LEVEL_NOTICE_H

#include "kit/server.h"

void sk_level_notice_begin(sk_server *server); // on a new connection; only its loss is a failure
void sk_level_notice_end(sk_server *server);   // tells standard error if the level has risen

#endif
