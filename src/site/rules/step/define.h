// RULE CREATE, which also replaces a rule, and RULE ALTER. Each checks everything before it writes, so one that is
// refused has changed nothing.
#ifndef SK_SITE_RULES_STEP_DEFINE_H
#define SK_SITE_RULES_STEP_DEFINE_H

#include "site/rules/step/step.h"

void sk_rule_run_create(sk_eval_run *run, const sk_request *request, sk_reply *reply);
void sk_rule_run_alter(sk_eval_run *run, const sk_request *request, sk_reply *reply);

// The rule that the request names. False: the error has been replied.
bool sk_rule_find(const sk_eval_run *run, const sk_request *request, sk_rule *out, sk_reply *reply);
bool sk_rule_may_call(const sk_rule_step *step, const sk_rule *rule);   // its function, if it has one
bool sk_rule_may_switch(const sk_rule_step *step, const sk_rule *rule); // whichever device a {label} names
// Stores a rule that was dropped, under a new id. NULL, or the error.
const char *sk_rule_define_again(sk_rule_step *step, sk_rule *rule);

#endif
