// A deletion is not a reading. If it takes a series' last reading and leaves an older one with another value, that one is
// *uncovered* until the next reading. A plain rule judges each reading once, and never goes back to it. A query reads what
// is stored, so one that switches takes such a series for unknown (unknown.h).
//
// The series' row holds the time of its newest sample, so a newer one or an undo ends it without any work, as in retired.h.
#ifndef SK_SITE_RULES_STATE_UNCOVERED_H
#define SK_SITE_RULES_STATE_UNCOVERED_H

#include "site/rules/state/table.h"
#include "site/series/state/events.h"

// These two decide outcomes, from level 6 on.
void sk_uncovered_follow_removal(sk_keyspace *keyspace, const sk_series_event *removing);
void sk_uncovered_follow_late(sk_rule_editor *editor, const sk_series_event *late);
bool sk_series_is_uncovered(const sk_keyspace *keyspace, sk_slice key, const sk_series *series);

#endif
