// Whether a rule's word has to wait when its evidence may not be about the present. Each source of such doubt asks here:
// a backlog (old_reading.h), a deletion (revalued.h, node/deletions.h) and an outage within FOR (outdated.h).
// Only the word waits, and never the alarm. All of this decides outcomes, from level 6 on.
//
//     the word                                  waits
//     stops a device, or is a cut-out           never
//     sounds a siren                            never
//     is the `on` of a critical latch           if the evidence is an hour old
//     starts anything else, or ends a cut-out   always
//
// A critical latch may be that of a siren on a plug, and cannot say so with UNTILACK. It never waits if its device cannot
// be looked up. A critical `on` whose second word stops nothing counts as such a latch.
#ifndef SK_SITE_RULES_STATE_STARTS_H
#define SK_SITE_RULES_STATE_STARTS_H

#include "site/rules/state/definition.h"

// Whether the rule's word for that state of its condition starts or releases something, by its definition alone.
bool sk_rule_starts_when(const sk_rule *rule, bool holds);
// Whether that word waits, if its evidence is in doubt and so old. Sirens are looked up in `site`.
bool sk_start_waits(const sk_keyspace *site, const sk_rule *rule, bool holds, uint64_t age_ms);

#endif
