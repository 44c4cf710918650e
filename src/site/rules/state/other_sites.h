// What a rule that works a device makes of another site's readings (site/series/format/origin.h).
//
// It makes their events and alarms. But sites give their sensors equal names, so those readings work the device only if
// the condition names the label `site`, and never if they would choose it by {device}. This decides outcomes.
#ifndef SK_SITE_RULES_STATE_OTHER_SITES_H
#define SK_SITE_RULES_STATE_OTHER_SITES_H

#include "site/rules/state/definition.h"

// Whether the rule works a device, and only for this site's own series.
bool sk_rule_works_for_own_site(const sk_rule *rule);
// Whether a series' key, or the name of a query's result, must leave the rule's device alone for that reason.
bool sk_rule_subject_is_foreign(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject);

#endif
