// Which alarms the silences (silence.h) cover. This is the only place that decides it.
//
// A *sensor* is a series or a device. A pattern matches one by its device's id, by a glob over its key, or as a selector
// with braces. An alarm is silent while all the sensors that it concerns (concerns.h) are, even by different silences. It
// is also silent while a pattern matches its own name. A gateway's alarm has the name of something else than what it is
// about, so only that exact name or a single * matches it.
//
// Below level 6 a pattern is only a glob over names of alarms.
#ifndef SK_SITE_RULES_STATE_COVERAGE_H
#define SK_SITE_RULES_STATE_COVERAGE_H

#include "site/rules/state/concerns.h"
#include "site/rules/state/silence.h"

typedef struct sk_coverage {
    uint64_t until_ms;  // by the space's clock; 0: the alarm is not silent
    sk_silence silence; // the silence that ends then; a named shelf comes without its name
    bool may_change;    // coverage may change while the silences do not, as when a device is moved
    uint64_t work;
} sk_coverage;

sk_coverage sk_coverage_of(const sk_keyspace *keyspace, const sk_rule *rule, const sk_alarm *alarm,
                           sk_silence_moment moment, unsigned level);

// Visits the rule's sensors that a pattern matches, and returns how many different ones they are. Without a rule it looks at
// all of the space. `visit` may be NULL, and its result is ignored.
uint64_t sk_coverage_visit(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice pattern,
                           sk_concern_visitor *visit, void *context);
// Whether a shelf covers one of the rule's sensors that a pattern matches, with or without an alarm.
bool sk_coverage_has_shelf(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice pattern, uint64_t clock_ms);
uint64_t sk_coverage_count_named(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice pattern); // open alarms

#endif
