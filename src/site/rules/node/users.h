// Answers what rules ask about the users (eval/eval.h). The owner is an sk_script_owner.
#ifndef SK_SITE_RULES_NODE_USERS_H
#define SK_SITE_RULES_NODE_USERS_H

#include "eval/eval.h"

extern const sk_eval_users sk_rule_users;

#endif
