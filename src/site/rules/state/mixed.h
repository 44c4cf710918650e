// After a clock has fallen back, its readings lie among its old samples, and a window with both is *mixed*. Nothing stored
// tells the two apart, so such a window's value may be far off. All of this decides outcomes, from level 6 on.
//
// Invariants, for a rule that switches
//   M1  A window that the rule knows to be mixed starts and releases nothing (starts.h), unless the last reading alone
//       would. One reading says nothing of a total or a change.
//   M2  A state that such a window has begun waits likewise, until a clean one or such a reading bears it out.
//   M3  Old writes that go on with the same lag after a recent write in order are a second gateway's. A total or a
//       change does not wait for those, since it would wait for ever.
//   M4  A word waits only under a warning (node/passed_over.h), if the rule gives any. So none waits for a slight step.
#ifndef SK_SITE_RULES_STATE_MIXED_H
#define SK_SITE_RULES_STATE_MIXED_H

#include "site/rules/state/view.h"
#include "site/series/state/events.h"

bool sk_step_is_small(uint64_t step_ms, uint64_t window_ms);
// Whether the last writes lie behind the newest sample, and advance as real time does. The rule need not follow them.
bool sk_old_writes_keep_pace(const sk_rule_track *track);
// Whether a clock that was set back is among old samples, of which `next` gets the next. A backlog that fills a gap is
// not, nor is a clock that has only left a stray far ahead.
bool sk_rule_is_among_old(const sk_rule *rule, const sk_rule_track *track, sk_series_reader *reader, sk_sample *next);

// Keeps the track's `mixed_to`, once it has taken the write. `before` is the track as the write has found it.
void sk_mixed_note(const sk_rule_view *view, const sk_series_event *event, const sk_rule_track *before);
bool sk_mixed_lasts(const sk_rule_view *view, uint64_t end); // into the window with this end
bool sk_mixed_holds_back(const sk_rule_track *track);        // M2
void sk_mixed_expire(const sk_rule_view *view);              // once the rule has judged a clean window

#endif
