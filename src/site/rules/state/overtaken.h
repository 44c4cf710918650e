// A window closes only with a later sample, so its verdict may be of the past. It is *overtaken* if later readings already
// say otherwise. A rule that switches starts nothing and ends nothing by such a window.
//
// The newest sample's window is not whole yet, and a sensor that sends in bursts may begin each with an odd reading. So that
// window counts only if it cannot change its mind, if the closed one was filled late, or once after a pause.
// All of this decides outcomes, from level 6 on.
#ifndef SK_SITE_RULES_STATE_OVERTAKEN_H
#define SK_SITE_RULES_STATE_OVERTAKEN_H

#include "site/rules/state/progress.h"
#include "site/series/state/events.h"

// Before the track is planned again. It sets SK_TRACK_FILLED_LATE, which lasts until the closed windows are judged.
void sk_rule_note_late_fill(const sk_rule_view *view, const sk_series_event *event);

// Whether an open window's turn from `firing` is final. A maximum never falls as its window fills, and a minimum never rises.
bool sk_rule_crosses_for_good(const sk_rule *rule, bool firing);

// `firing` is the verdict of the window that ends at `end`. `flags_before` are the track's from before the windows that
// have closed together with it.
bool sk_rule_is_overtaken(const sk_rule_view *view, uint64_t end, bool firing, uint64_t flags_before, uint64_t *work);

#endif
