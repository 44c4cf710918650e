// Judges the inputs and devices of a rule in a look, and finds what it does not know (site/rules/state/unknown.h).
//
// An alarm for the unknown begins only when its subject is overdue and the site could have heard it. It ends only when
// the subject is known again, or is no longer watched: an outage or a new leader never ends one.
#ifndef SK_SITE_RULES_NODE_LOOK_FOR_UNKNOWN_H
#define SK_SITE_RULES_NODE_LOOK_FOR_UNKNOWN_H

#include "site/rules/node/look.h"

// A slice of a plain rule's series or devices. True: none are left.
bool sk_look_slice(sk_look *look, const sk_rule *rule);
void sk_look_end(sk_look *look, const sk_rule *rule); // ends the alarms that a survey has not found

// ---- For queries (query.h) ----

// Judges an input, and plans when to do so again. Of `how` the caller sets the series and what a query reaches. `name` is
// the subject of its alarm, or empty if it has none. `heard_ms` is the arrival of its newest sample, or 0 if only the
// looks can tell that.
void sk_look_at_input(sk_look *look, const sk_rule *rule, sk_watched_input *input, sk_slice name, uint64_t heard_ms,
                      sk_rule_input how);
// After `is_stale` is set. A rule that gets nothing but old readings of an input is blind after its grace.
void sk_look_at_staleness(sk_look *look, const sk_rule *rule, sk_watched_input *input, sk_slice name);
// Also call this after `is_stale` is set. `is_unjudged`: the newest reading does not count yet, whenever it came.
void sk_look_at_outdating(sk_look *look, const sk_rule *rule, sk_watched_input *input, sk_slice name,
                          const sk_series *series, bool is_unjudged);
// After sk_look_at_input, with the same name, if the rule judges what the input has counted (zeros.h).
void sk_look_at_zeros(sk_look *look, const sk_rule *rule, sk_watched_input *input, sk_slice name,
                      const sk_series *series);
void sk_look_past_input(sk_look *look, sk_watched_input *input); // makes it idle
// The input's series as it is now, in whatever space. It may borrow `room`. False: it has gone, or its space cannot be read.
bool sk_look_series(const sk_look *look, const sk_watched_input *input, sk_series_store *room, sk_series *out);
sk_sample sk_look_last_valid(const sk_look *look, const sk_watched_input *input, uint64_t until); // {0, NaN}: none
// The reading of an input that counted at `time`. False: its value was not known then.
bool sk_look_back(sk_look *look, const sk_rule *rule, const sk_watched_input *input, uint64_t time, sk_sample *out);
bool sk_look_is_barred(const sk_look *look, const sk_watched_input *input); // the rule's user may no longer read it
// For those about inputs. The rows of many broad queries would fill the space, which would then refuse readings.
bool sk_look_has_room_for_rows(const sk_look *look, const sk_rule *rule);
// In a survey, these raise and end the alarm that says so.
void sk_look_note_barred(sk_look *look, const sk_rule *rule, sk_slice key);
void sk_look_note_readable(sk_look *look, sk_slice key);

// Whether the subject's start waits for the rest of a FOR that an outage has interrupted. Surveys then go on.
static inline bool sk_look_awaits_for(sk_look *look, sk_slice subject)
{
    bool awaits =
        look->start_for_ms && sk_for_awaits_rest(sk_keyspace_of(look->space->machine), look->findings->rule, subject,
                                                 look->start_for_ms, (sk_time_period){look->back_ms, look->wall_ms});
    if (awaits) sk_look_needs(look, SK_SURVEY_SOON);
    return awaits;
}

#endif
