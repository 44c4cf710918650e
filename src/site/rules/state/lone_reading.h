// A sensor that reports only changes may send one change by a wrong clock, and then nothing for months. No second write
// shows that clock (arrivals.h). From level 6 on, a sample that makes its series suspect (stuck_clock.h) is a *lone reading*
// if no other write has come in the five seconds before it, and none comes in the half minute after it. A backlog fails
// that test, even if it comes reading by reading. A write that only changes the value of the one before counts from that one.
//
// A rule without WINDOW then takes it as a late sample, however old it is. If it *may be present*, it also trips a cut-out in
// doubt (W7 of step/wishes.h). That is so if a link has brought it, or the rule has followed a clock beyond it into the
// future. What a client writes otherwise may be a person's entry, which raises an alarm only if its time has come.
//
// Invariants
//   N1  It ends no alarm, and a rule that may start a device by it does not take it.
//   N2  Samples that it has found lying ahead do not release the cut-out that it holds.
//
// All of this decides outcomes.
#ifndef SK_SITE_RULES_STATE_LONE_READING_H
#define SK_SITE_RULES_STATE_LONE_READING_H

#include "site/rules/state/arrival_effects.h"

// Sets or clears SK_TRACK_LONE, once the rule has taken the write. `before` is the track as the write has found it.
void sk_lone_reading_note(const sk_rule_view *view, const sk_series_event *event, const sk_rule_track *before);
// Ends a wait that has run out. True: the caller queues `out`. If it has raised the alarm already, it only trips.
bool sk_lone_reading_take(const sk_rule_view *view, sk_rule_arrival *out);
bool sk_lone_reading_outranks(const sk_rule_view *view, uint64_t time); // N2, for the sample with this time
// A second gateway may bring a change that the first has told already, dated by its own clock.
bool sk_sample_has_twin(sk_series_reader *reader, sk_sample sample);

#endif
