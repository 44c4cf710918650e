// What a rule makes of other sites' readings (site/series/format/site_scope.h).
//
// Unless its condition names the label `site`, a rule *keeps sites apart*. It then judges each site by itself. All sites
// make its events and alarms, but only this one works its device or calls its function. A rule that chooses its device by
// {device} always keeps them apart. This decides outcomes.
//
// The inputs of such a query have SK_ORIGIN_LABEL, which splits each of its groups (condition.h) and goes into its results.
#ifndef SK_SITE_RULES_STATE_OTHER_SITES_H
#define SK_SITE_RULES_STATE_OTHER_SITES_H

#include "site/rules/state/definition.h"

bool sk_rule_keeps_sites_apart(const sk_rule *rule);
// These take a series' key, or the name of a query's input or result.
bool sk_rule_subject_is_copy(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject);
// Whether the subject must leave the rule's device and function alone.
bool sk_rule_subject_is_foreign(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject);

#endif
