// After a power cut, what a rule knows may be *outdated*. It then starts nothing (U6 of site/registry/state/outputs.h).
//
//   1. The entry of the outage marks each wish, in the registry and in the rule's WISH row, and the rule as a whole.
//   2. The leader's next survey ends the rule's mark. It marks the inputs for which the outage was long and which have
//      not reported since, and the results that a query does not give without them. It also marks an unheard subject
//      whose FOR the outage has interrupted, until the site has been up for the rest of it.
//   3. A wish loses its mark when a subject holds that has none, when no subject has one, or when its condition ends.
//
// Invariant: only an outage marks a wish. So a sensor that never reports delays nothing that another's reading causes.
#ifndef SK_SITE_RULES_STATE_OUTDATED_H
#define SK_SITE_RULES_STATE_OUTDATED_H

#include "redis/keyspace/outage.h"
#include "site/rules/state/unknown.h"

enum { SK_WISH_ROW_OUTDATED = 512 }; // among the bits of step/wishes.c

bool sk_rule_can_be_outdated(const sk_rule *rule);
void sk_rules_outdate(sk_keyspace *keyspace, const sk_outage *outage);
bool sk_rule_is_outdated(const sk_keyspace *keyspace, const sk_rule *rule); // it is marked, or one of its wishes is
bool sk_subject_is_outdated(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject);

// Whether the site has been dark since the reading at `time` for longer than that holds, or for a time that is not known.
// Never for a value that holds for ever, as a set-point's does. It may read the series' files, so it decides nothing at apply.
bool sk_darkness_has_outlasted(const sk_keyspace *keyspace, const sk_rule *rule, const sk_rule_input *input,
                               uint64_t time);
// Whether an outage has interrupted the subject's wait for FOR, and the site has not yet been up for all of it, or for a
// minute in which the sensor may connect. `up` is the time since the last outage.
bool sk_for_awaits_rest(const sk_keyspace *keyspace, uint64_t rule, sk_slice subject, uint64_t for_ms,
                        sk_time_period up);

#endif
