// The alarms of a rule that has a SEVERITY (docs/manual/alarms.md): one row for each subject and cause. A subject is a
// series, a device, or a name that ALARM SET or a finding has given. Only the leader's steps and commands change them.
//
//     none --begins--> waiting --FOR--> firing --ACK--> acknowledged --ends--> none
//                                        |  ^
//                                   ends v  | begins, and FOR
//                                       resolved --ACK--> none
//
// Invariants
//   A1  An open alarm is listed under its state, by its id, and nowhere else. An id is never used again.
//   A2  A row has an ALARM_TIMER row exactly if it has something to do, at the earliest such time.
//   A3  A row exists only while it is open, active, waiting, shelved or has something untold.
#ifndef SK_SITE_RULES_STATE_ALARM_H
#define SK_SITE_RULES_STATE_ALARM_H

#include "site/rules/state/track.h"

// These decide outcomes.
enum { SK_ALARM_TEXT_MAX = 512, SK_ALARM_COMMENT_MAX = 256, SK_ALARM_USER_MAX = 128, SK_ALARM_RESOLVED_MAX = 10000 };

// The numbers of these two are stored.
enum sk_alarm_cause { SK_ALARM_VALUE, SK_ALARM_ABSENCE, SK_ALARM_CAUSES };
enum {
    SK_ALARM_ACTIVE = 1,
    SK_ALARM_WAITING = 2, // its condition holds, but has not for as long as FOR
    SK_ALARM_ACKNOWLEDGED = 4,
    // An operator has acted, and the rule has not made the event yet. It does so with its own rights.
    SK_ALARM_UNTOLD_ACK = 8,
    SK_ALARM_UNTOLD_SHELF = 16,
    SK_ALARM_COVERED = 32, // `shelved_until` is the last answer of coverage.h, and no shelf from below level 6
    SK_ALARM_ROUTINE = 64, // it has been in a quiet time since it opened, and so closes when it ends
    // From level 6 on, of its last episode (site/rules/step/silencing.h):
    SK_ALARM_UNANNOUNCED = 128,
    SK_ALARM_POSTPONED = 256,  // it was shelved after its acknowledgement
    SK_ALARM_RETURNED = 512,   // an earlier one has had the same id, and any acknowledgement may mean that one
    SK_ALARM_INHERITED = 1024, // it is from a backup, and no reading has borne it out (inherited.h)
    SK_ALARM_UNDESIRED = 2048, // it has fired so, and its patch for the twin waits for that reading
};

// In the order of their urgency.
enum sk_alarm_state { SK_ALARM_FIRING, SK_ALARM_SEEN, SK_ALARM_RESOLVED, SK_ALARM_SHELVED, SK_ALARM_CLOSED };

// A copy that outlasts writes to the table.
typedef struct sk_alarm {
    enum sk_alarm_cause cause;
    uint64_t id; // 0: it has not fired
    uint64_t flags, reminders;
    uint64_t since, began, acted; // times of day: of its firing, of the condition that waits, of the operator's act
    uint64_t due, shelved_until;  // by the space's clock; `due` ends FOR, or is the next reminder's. 0: none
    uint64_t remind_at;           // the next reminder's time, which it keeps while it is resolved or waiting
    uint64_t lag;                 // while it waits: 1 + how old its first sample was when the rule saw it. 0: not known
    // From level 6 on, by the space's clock: when it last fired or ended, and when it is looked at again. 0: never
    uint64_t changed_at, check_at;
    double value;
    sk_buffer subject, text, user, comment;
} sk_alarm;

// Of a rule that watches no series.
static inline enum sk_alarm_cause sk_alarm_cause_of_subjects(const sk_rule *rule)
{
    return rule->watches == SK_RULE_DEVICES ? SK_ALARM_ABSENCE : SK_ALARM_VALUE;
}

// Subjects of a rule on HEALTH. The first is critical, also with a slash and more behind it. The second tells of
// something that is over, so its alarm fires without waiting, and ends in the same step.
#define SK_ALARM_STORE "store"
#define SK_ALARM_DARK  "dark/"
// A switching against a critical rule is critical itself, and fires without waiting.
#define SK_ALARM_AGAINST "outputs/against"
// An old site that runs beside its successor is critical too.
#define SK_ALARM_REPLACED "replaced"
// So is a site whose devices reach another site.
#define SK_ALARM_ADDRESS_TAKEN "address_taken"

enum sk_severity sk_alarm_severity(const sk_rule *rule, sk_slice subject);
bool sk_alarm_has_cause(const sk_rule *rule, enum sk_alarm_cause cause);
// Since when the rule has had no data for the subject of an alarm on a value, as a wall time. 0: it has.
uint64_t sk_alarm_unknown_since(const sk_keyspace *keyspace, uint64_t rule, sk_slice subject);
const char *sk_alarm_state_name(enum sk_alarm_state state);
enum sk_alarm_state sk_alarm_state_of(const sk_alarm *alarm);

// All of these fill `out`, which must be deinitialised whatever they return.
bool sk_alarm_get(const sk_keyspace *keyspace, uint64_t rule, enum sk_alarm_cause cause, sk_slice subject,
                  sk_alarm *out);
bool sk_alarm_find(const sk_keyspace *keyspace, uint64_t rule, uint64_t id, sk_alarm *out); // among the open ones
bool sk_alarm_at(const sk_keyspace *keyspace, uint64_t rule, enum sk_alarm_state state, uint64_t index, sk_alarm *out);
bool sk_alarm_first_due(const sk_keyspace *keyspace, uint64_t rule, uint64_t clock_ms, sk_alarm *out);
bool sk_alarm_is_acknowledged(const sk_keyspace *keyspace, uint64_t rule, enum sk_alarm_cause cause, sk_slice subject);
void sk_alarm_deinit(sk_alarm *alarm);

void sk_alarm_note_act(sk_alarm *alarm, uint64_t now_ms, sk_slice user, sk_slice comment); // it ends the reminders
void sk_alarm_put(sk_rule_editor *editor, uint64_t rule, const sk_alarm *alarm);
uint64_t sk_alarm_timer_first(const sk_keyspace *keyspace, uint64_t rule); // SK_RULE_NEVER: none
// For a rule without SEVERITY, its firing and absent series count as firing.
uint64_t sk_alarm_count(const sk_keyspace *keyspace, const sk_rule *rule, enum sk_alarm_state state);

#endif
