// RULE ALTER lays its options over those of the stored rule. The result is the request that would replace the rule, so
// both commands have one parser and the same checks.
#ifndef SK_SITE_RULES_STATE_ALTERATION_H
#define SK_SITE_RULES_STATE_ALTERATION_H

#include "base/arena.h"
#include "site/rules/state/definition.h"

// The one form of level 5, ALTER name UNKNOWN time, after which the rule stays its user's.
bool sk_rule_alters_only_unknown(const sk_request *alter);
// Makes the RULE CREATE, which borrows from the other three. Returns NULL, or the error.
const char *sk_rule_spell_altered(const sk_rule *rule, const sk_request *alter, sk_arena *arena, sk_request *out);

#endif
