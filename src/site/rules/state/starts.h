// Whether a rule's word has to wait when its evidence may not be about the present. Only sk_start_waits decides that. The
// sources of such doubt say only for how long it lasts: a backlog (old_reading.h), readings that are owed (lag.h), a
// deletion (revalued.h, node/deletions.h), a step back (mixed.h) and an outage within FOR (outdated.h).
// Only the word waits, and never the alarm. All of this decides outcomes, from level 6 on.
//
//     the word                                  waits
//     stops a device, or is a cut-out           never
//     sounds a siren                            never
//     is the `on` of a critical rule            if the evidence is an hour old
//     starts anything else, or ends a cut-out   always
//
// Nothing tells a critical rule's pump from its siren on a plug. Its latch never waits if its device cannot be looked up.
// A critical `on` whose second word stops nothing counts as such a latch.
#ifndef SK_SITE_RULES_STATE_STARTS_H
#define SK_SITE_RULES_STATE_STARTS_H

#include "site/rules/state/definition.h"

bool sk_rule_releases(const sk_rule *rule); // the word that waits is its second
// Whether the word for that state of the rule's condition waits, if its evidence is in doubt and so old. Owed readings
// have the age 0. Sirens are looked up in `site`.
bool sk_start_waits(const sk_keyspace *site, const sk_rule *rule, bool holds, uint64_t age_ms);

#endif
