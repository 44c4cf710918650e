// What the arrival of samples tells a rule beyond their times, from level 4 on: that the series is not silent, and
// that the clock which gives it its times is wrong or was set. That may be a device's clock, or the nodes'.
//
// A sample that is far from where the series should be is a *stray*. The rule follows the stray's clock if
//
//   - it is the present, and the rule has come further than that: a wrong clock has been corrected, or ours set back;
//   - it keeps pace with the write before it, which an upload of stored samples does not. Behind the newest sample that
//     may be chance, so there it has to be steady (steadiness.h); or
//   - the rule has no WINDOW, and the time is absurd: 1970, or more than a month ahead.
//
// Ahead of ours, the track notes by how much. After a step back, windows begin again at the stray. A rule without
// WINDOW keeps its place instead, since old and new samples now lie among each other and none may count twice. Samples
// behind that place wait for the leader in the rule's *queue*, if they can make an event. So do merely late ones,
// and one that replaces the present value.
//
// A delayed reading that is late only because the rule has followed a clock into the future may be older or newer than
// those samples. It raises an alarm as any late one does, and also trips a cut-out in doubt (W7 of step/wishes.h).
// Windows begin again at it, if that may raise an alarm and the rule starts nothing. Otherwise they only raise theirs.
#ifndef SK_SITE_RULES_STATE_ARRIVALS_H
#define SK_SITE_RULES_STATE_ARRIVALS_H

#include "site/rules/state/arrival_effects.h"
#include "site/series/state/events.h"

// For SK_SERIES_ADDED and SK_SERIES_LATE. The caller plans and stores the track afterwards.
void sk_rule_arrive(sk_rule_editor *editor, const sk_rule_view *view, const sk_series_event *event);

// Under a guess (device_clock.h). Before a step looks at the series, it takes the present that a settled burst has given.
// True: the track has changed.
bool sk_rule_follow_settling(sk_rule_editor *editor, sk_slice key, const sk_rule_view *view);
// After it has planned: the track is stale if it is doubted or the device's clock is stale, and has a timer for the end of a burst.
void sk_rule_await_settling(const sk_keyspace *keyspace, sk_slice key, const sk_rule_view *view);

// Samples are about to get their true times. Each rule's place moves with them, so that none counts twice. A
// rule without WINDOW stays beyond those that it has judged and that do not move, and queues what lands behind it unjudged.
void sk_rules_follow_move(sk_rule_editor *editor, const sk_series_event *event);
// Cut-outs that the last stamped reading has held (last_stamped.h) judge the series' newest sample again, if that still has this time.
void sk_rules_judge_again(sk_rule_editor *editor, sk_slice key, uint64_t newest);

// The oldest in the rule's queue. `key` is borrowed from the table.
bool sk_rule_arrival_first(const sk_keyspace *keyspace, uint64_t id, sk_slice *key, sk_rule_arrival *out);
void sk_rule_arrival_remove_first(sk_rule_editor *editor, uint64_t id);

#endif
