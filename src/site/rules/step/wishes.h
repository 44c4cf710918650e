// Tells the registry what a rule wants of its devices (site/registry/state/outputs.h), from level 6 on. A wish follows the
// rule's truth (state/truth.h). The rule remembers in WISH rows what it has told, so only a difference is sent.
#ifndef SK_SITE_RULES_STEP_WISHES_H
#define SK_SITE_RULES_STEP_WISHES_H

#include "site/rules/step/step.h"

// They need a step. So they do after each change of the users, since a wish lasts and its user's right to it may not.
bool sk_wishes_are_due(const sk_keyspace *keyspace, const sk_rule *rule, unsigned level, uint64_t users_version);

// Before a step's inputs. A rule that has never wished tells what it holds already, and that switches nothing.
void sk_wishes_inherit(sk_rule_step *step);
// Each event of the step. A leak that is over within the step must still close its valve.
void sk_wishes_follow_event(sk_rule_step *step, const sk_rule_event *event);
// Before the events of subjects that may take the place of others, as when a series in a query has got other labels.
void sk_wishes_hand_over(sk_rule_step *step);
void sk_wishes_update(sk_rule_step *step); // after its inputs, and when it is paused

// Outside of a step. `rule` is NULL if it is dropped, and `old` if it is new.
void sk_wishes_follow_definition(sk_rule_step *step, const sk_rule *rule, const sk_rule *old);

#endif
