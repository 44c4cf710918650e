// The windows that a series leaves open when it falls silent. All of this decides outcomes, from level 6 on.
//
// The sensor may be dead, or may report only changes, so its last reading must raise its alarm without another. But it
// may also be a logger that will send the rest of the window later.
//
// Invariants
//   L1  Silence closes windows only to begin an alarm, or to let an owed word go. Any other stays open, and is
//       judged once, when it is whole.
//   L2  The readings so far must prove that alarm. A mean or a sum proves nothing while samples may be missing. None are
//       if the series holds until it changes. Its last reading is then also the level of the first window without samples.
//       That second part ends with the value, as by a null.
//   L3  Silence starts no device, since it would not stop that device again. A critical rule's siren sounds.
//   L4  A word, or an alarm with FOR, needs the last reading to be beyond the limit too. Silence would never end what a
//       peak that is over has begun. So a range or a total switches only if a deletion has opened its window again.
//   L5  If the word has to wait, the alarm comes as a late one. The window stays open, and switches when it is whole.
//   L6  A rule without a severity goes on waiting unless it switches at once, since programs read the values of its events.
#ifndef SK_SITE_RULES_STATE_LAST_WINDOW_H
#define SK_SITE_RULES_STATE_LAST_WINDOW_H

#include "site/rules/state/view.h"

// The reading after which the series is silent. It is the newest sample, unless the series' clock was set back.
sk_sample sk_last_window_reading(const sk_rule_view *view);
bool sk_last_window_only_alarms(const sk_rule_view *view); // L5
// Whether the open windows from `end` on are of a kind that silence can close.
bool sk_last_window_may_close(const sk_rule_view *view, uint64_t end);
bool sk_last_window_proves(const sk_rule_view *view, double value); // L2, by an open window's value so far
// Whether the window that a deletion has opened again counts as late. Merely holding its word back would not do: any new
// reading ends that wait before its own window closes, so even a dry one would latch a pump.
bool sk_last_window_is_late(const sk_rule_view *view);
// The end of the first window after the last reading, if the value that holds would begin an alarm there. Else 0. The
// windows up to it close one by one.
uint64_t sk_last_window_held_end(const sk_rule_view *view);
// The window with which the one at `end` closes. Unless a value holds, it is the first with the last reading.
uint64_t sk_last_window_end(const sk_rule_view *view, uint64_t end);
uint64_t sk_last_window_silent_at(const sk_rule_view *view, uint64_t end); // by the space's clock: then it may close

#endif
