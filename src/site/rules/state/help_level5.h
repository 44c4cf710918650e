// HELP of RULE, ALARM and RECEIVER as release 0.5.0 has them. Every replica keeps the replies of a transaction that writes, so within an
// entry below level 6 these decide the digest. Never change them.
#ifndef SK_SITE_RULES_STATE_HELP_LEVEL5_H
#define SK_SITE_RULES_STATE_HELP_LEVEL5_H

#include "base/level.h"
#include "redis/arguments.h"

static inline bool sk_answers_as_level_5(const sk_command_call *call)
{
    return !call->keyspace->querying && call->context->level < SK_LEVEL_6;
}

void sk_level5_rule_help(sk_command_call *call);
void sk_level5_alarm_help(sk_command_call *call);
void sk_level5_receiver_help(sk_command_call *call);

#endif
