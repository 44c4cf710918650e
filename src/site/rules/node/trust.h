// Whether a query that switches may go by an input's newest reading.
#ifndef SK_SITE_RULES_NODE_TRUST_H
#define SK_SITE_RULES_NODE_TRUST_H

#include "site/rules/node/look_for_unknown.h"

// See state/stale.h. `before` is the input as the last look has left it.
void sk_trust_follow_staleness(sk_look *look, const sk_rule *rule, sk_watched_input *input,
                               const sk_watched_input *before, const sk_series *series);
// See state/last_stamped.h. `keyspace` has the series.
void sk_trust_follow_stamped(const sk_keyspace *keyspace, const sk_rule *rule, sk_watched_input *input,
                             const sk_series *series);

#endif
