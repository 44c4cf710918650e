// When a rule does not know a series' value, and whose fault that is. Nothing here writes.
//
//     the last valid reading                  its hold ends        the rule's delay has passed
//       |------------- KNOWN ---------------------|------ WAITS ------|------ UNKNOWN, or BEHIND ------
//
// A reading passes a *route*: its device, that one's gateways, and the space. While a gateway is down or the space is
// full, an overdue series is BEHIND that link, and raises no alarm of its own. When the route is whole again, the series
// WAITS for another hold. Further breaks only pause that wait, or a gateway that restarts each night would hide a sensor.
#ifndef SK_SITE_RULES_STATE_UNKNOWN_H
#define SK_SITE_RULES_STATE_UNKNOWN_H

#include "base/words.h"
#include "site/registry/state/table.h"
#include "site/rules/state/hearing.h"
#include "site/rules/state/input.h"
#include "site/rules/state/listening.h"
#include "site/rules/state/track.h"
#include "site/series/state/value.h"

// The subjects of alarms that are about no series and no device.
#define SK_SUBJECT_RULE      sk_slice_text("(rule)")
#define SK_SUBJECT_SPACE     sk_slice_text("(space)")
#define SK_SUBJECT_BARRED    "(barred) "              // and the key of an input that the rule's user may no longer read
#define SK_SUBJECT_UNITS     sk_slice_text("(units)") // see node/units.h
#define SK_SUBJECT_ZEROS     "(zeros) "               // and the key of a counter; see node/zeros.h
#define SK_SUBJECT_CLOCK     "(clock) "               // and the key of a series; see node/passed_over.h
#define SK_SUBJECT_LEFT      "(left) "                // and the id of a device; see left.h
#define SK_SUBJECT_PART      sk_slice_text("(part)")  // see remarks.h for this and the next
#define SK_SUBJECT_RETENTION sk_slice_text("(retention)")
#define SK_SUBJECT_UNHEARD   sk_slice_text("(unheard)") // the unheard devices that have no room for an alarm

// One complaint of SK_SUBJECT_CLOCK begins so. A new leader learns from it which clocks the last one has followed.
#define SK_FOLLOWS_CLOCK "follows a series as a clock that is ahead"

static inline bool sk_subject_is_remark(sk_slice subject)
{
    return sk_slice_equal(subject, SK_SUBJECT_PART) || sk_slice_equal(subject, SK_SUBJECT_RETENTION);
}

static inline bool sk_subject_only_warns(sk_slice subject)
{
    return sk_subject_is_remark(subject) || sk_slice_equal(subject, SK_SUBJECT_UNITS) ||
           sk_text_begins(subject, sk_slice_text(SK_SUBJECT_ZEROS)) ||
           sk_text_begins(subject, sk_slice_text(SK_SUBJECT_CLOCK)) ||
           sk_text_begins(subject, sk_slice_text(SK_SUBJECT_LEFT));
}

enum { SK_AWAY_MS = 60 * 60 * 1000 }; // a device that has said goodbye may stay offline for so long

// As sk_series_pace_ms, but a rule with a safe word or REFRESH waits for at most five intervals of a regular sensor.
uint64_t sk_rule_pace_ms(const sk_keyspace *site, const sk_rule *rule, const sk_series *series, uint64_t time,
                         uint64_t least_ms);

enum { SK_ROUTE_GATEWAYS_MAX = 4 };

typedef struct sk_reading_route {
    sk_slice device; // empty: it is not registered
    sk_presence presence;
    bool is_disabled;
    uint64_t enabled_ms; // when it last stopped being so; 0: never
    sk_slice broken;     // the link nearest to the site that is down: a gateway, or SK_SUBJECT_SPACE. Empty: none
    sk_presence of_broken;
    sk_slice dead_end;                         // a gateway that is removed or disabled. Empty: none
    const char *how_dead;                      // which of the two
    uint64_t since_ms;                         // it has been whole since then
    sk_slice links[1 + SK_ROUTE_GATEWAYS_MAX]; // the device and its gateways
    size_t link_count;
} sk_reading_route;

// It borrows from `device` and from the registry.
sk_reading_route sk_reading_route_of_device(const sk_hearing *hearing, sk_slice device);
sk_reading_route sk_reading_route_of_series(const sk_hearing *hearing, const sk_series *series);
uint64_t sk_series_online_since(const sk_hearing *hearing, const sk_series *series); // 0: its device is not known to be
// What was left, at the last return, of a wait for something that has been missing since `from_ms`. The time between
// outages has counted, unless a link of `route` was away. That may be NULL. It reads only replicated state.
uint64_t sk_hearing_wait_left_ms(const sk_hearing *hearing, const sk_reading_route *route, uint64_t from_ms,
                                 uint64_t wait_ms);

// ---- One series ----

enum sk_knowledge { SK_KNOWN, SK_WAITS, SK_UNKNOWN, SK_BEHIND };

typedef struct sk_input_verdict {
    enum sk_knowledge knowledge;
    enum { SK_IS_SILENT, SK_IS_INVALID, SK_IS_AHEAD, SK_IS_LAGGING } reason; // why it is, or will be, unknown
    bool holds_on;                                                           // its value has no hold that ends
    bool is_stranded;                                                        // it is ahead because the site's date was
    bool spans_breaks; // its wait has ended, though its route has not been whole for a hold
    bool is_bygone;    // its last reading is from before its device was enabled again, so it stands in for no other
    uint64_t since_ms; // of its last valid reading; never 0
    uint64_t ended_ms; // when its value stopped being known; the present, if it has not
    uint64_t next_ms;  // time alone does not change the verdict before then

    sk_sample reading; // the last, calibrated; NaN if it is not valid
    bool holds;        // a query is to calculate with it
    uint64_t until_ms; // time alone does not change these two before then
} sk_input_verdict;

// With the rule's VALID and IDLE.
sk_series_value sk_rule_value_at(const sk_hearing *hearing, const sk_rule *rule, const sk_rule_input *input,
                                 uint64_t at_ms);
sk_input_verdict sk_rule_judge_input(const sk_hearing *hearing, const sk_rule *rule, const sk_rule_input *input,
                                     const sk_reading_route *route);
// A sentence without its subject, such as " sends no valid readings".
void sk_input_verdict_explain(const sk_input_verdict *verdict, const sk_reading_route *route, sk_buffer *out);
// Each return of its route gives a missing device time anew, which must not hide it for good. So the wait ends by this
// time, at which the device has been within reach for an hour more than `wait_ms` in all.
uint64_t sk_device_wait_ends_by(const sk_hearing *hearing, const sk_reading_route *route, uint64_t from_ms,
                                uint64_t wait_ms);
// When a device that is offline counts as away: IDLE after its last sign of life, or else an hour and its series' pace.
uint64_t sk_device_away_at(const sk_hearing *hearing, const sk_rule *rule, const sk_reading_route *route,
                           uint64_t *work);

// When an unheard device (site/registry/state/unheard.h) should have spoken. `clock_ms` is the space's clock now.
uint64_t sk_device_unheard_at(const sk_hearing *hearing, const sk_rule *rule, const sk_reading_route *route,
                              uint64_t clock_ms);
// The same for a device that may be in a boot loop. SK_RULE_NEVER for any other.
uint64_t sk_device_loops_at(const sk_hearing *hearing, const sk_rule *rule, const sk_reading_route *route,
                            uint64_t clock_ms);
// A fleet may be added long before it is installed, and must not keep the alarms of lost devices waiting. `begun` counts
// the rule's UNKNOWN rows that are on their way.
bool sk_rule_has_room_for_unheard(const sk_hearing *hearing, const sk_rule *rule, sk_slice id, size_t begun);
// Replaces `out` with why a device is missed, as a sentence without its subject.
void sk_device_explain_absence(const sk_hearing *hearing, const sk_reading_route *route, bool loops, sk_buffer *out);

// The rule's subjects that are unknown and not shelved. It stops counting at a thousand.
uint64_t sk_rule_unknown_count(const sk_keyspace *keyspace, const sk_rule *rule);

#endif
