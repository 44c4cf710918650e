// A rule that is dropped goes to the trash with its silences, from level 6 on. It comes back as a new rule of its former
// user, which judges the present.
#ifndef SK_SITE_RULES_STEP_UNDO_H
#define SK_SITE_RULES_STEP_UNDO_H

#include "eval/run.h"

void sk_rule_keep(sk_eval_run *run, sk_slice name); // Copies the rule to the trash before it is dropped.
void sk_rule_run_undo(sk_eval_run *run, const sk_request *request, sk_reply *reply);

#endif
