// A command that needs a level up to SK_LEVEL_AUTOMATIC_MAX raises an older cluster to it, which ends the way back. The
// node's reply cannot say so, since replies never change. So a subcommand compares the level before and after its work.
#ifndef SK_KIT_LEVEL_NOTICE_H
#define SK_KIT_LEVEL_NOTICE_H

#include "kit/cli.h"

// Sets `*before` if this verb may raise the level, and the node tells it. Returns 0, or the error of sk_remote_call.
int sk_level_notice_begin(const sk_verb *verb, sk_remote *remote, sk_ns deadline, int *before);
// Tells standard error if the level has risen. It does nothing if `before` is 0.
void sk_level_notice_end(const sk_verb *verb, const sk_endpoint *node, int before);

#endif
