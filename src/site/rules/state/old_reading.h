// Whether a rule may start a device, or release a cut-out, by the last valid reading whose time has come. That reading
// is *old* if it came in a backlog, whatever has arrived behind it. Plain rules and queries both ask here.
// A rule with windows goes by the last one that it has judged, which may still be the backlog's when the present has come.
//
// Staleness (stale.h) holds back stops too, so it must end early in doubt. This holds back none, and can be strict.
// All of it decides outcomes, from level 6 on.
#ifndef SK_SITE_RULES_STATE_OLD_READING_H
#define SK_SITE_RULES_STATE_OLD_READING_H

#include "site/rules/state/definition.h"
#include "site/rules/state/view.h"
#include "site/series/state/series.h"

// Whether the series has lost more time since the reading before than a slow clock does. See sk_reading_is_stale.
bool sk_reading_falls_behind(uint64_t age_ms, uint64_t moved_ms, uint64_t passed_ms);

// Whether a stale reading counts once the buffer is empty. A leak that is reported late must still close its valve.
bool sk_stale_reading_settles(const sk_rule *rule, sk_series_reader *reader, sk_sample reading, uint64_t now_ms);

// For a series that has had an old reading, and no write for `quiet_ms`. `reader` is of its readings (readings.h).
// 0: the rule may go by it again. Otherwise, time alone changes nothing for so long, which may be SK_RULE_NEVER.
uint64_t sk_old_reading_wait_ms(const sk_keyspace *site, const sk_rule *rule, sk_series_reader *reader, uint64_t now_ms,
                                uint64_t quiet_ms);

// sk_series_owes_ms, for the last reading that a plain rule has seen.
uint64_t sk_track_owes_ms(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key, const sk_rule_track *track,
                          uint64_t clock_ms);

// Whether a live sensor would not yet have had to report since the old writes began (steadiness.h). Until then they may be
// a replay beside it, however steady they are.
bool sk_old_writes_may_be_replay(const sk_rule_view *view);

// A write has brought readings with times from `from` to `to`.
void sk_old_window_note(const sk_rule_view *view, uint64_t from, uint64_t to, uint64_t now_ms);
// Whether the verdict rests on a backlog, lags further behind the readings than is usual for this rule and series, and
// is not borne out by the last of them. It forgets the backlog once a later reading has been judged, so the next window
// that closes ends the wait.
bool sk_old_window_waits(const sk_rule_view *view, bool (*bears_out)(const sk_rule_view *view, double value));

#endif
