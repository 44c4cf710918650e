// A receiver of alarms that people read (docs/manual/notifications.md): which alarms it hears of, and the budget of each of
// its recipients. news.h has what they were told.
//
// A budget is two token buckets. The common one pays for any message. The reserve pays only for an urgent one (news.h),
// once the common one is empty. Times are by the space's clock.
//
// Invariants
//   B1  In any 24 hours a recipient is noted at most `burst` + `daily` * 212 / 222 messages, apart from retries.
//   B2  A recipient's number is never used again by its receiver.
#ifndef SK_SITE_RULES_STATE_RECEIVER_H
#define SK_SITE_RULES_STATE_RECEIVER_H

#include "site/rules/state/table.h"

// These decide outcomes.
enum { SK_RECEIVERS_MAX = 16, SK_RECIPIENTS_MAX = 32, SK_RECEIVER_TEXT_MAX = 256 };
enum { SK_RECEIVER_DAILY_DEFAULT = 222, SK_RECEIVER_DAILY_MIN = 24, SK_RECEIVER_DAILY_MAX = 10000000 };

// A copy that outlasts writes to the table. Its slices point into itself, so it must not be moved.
typedef struct sk_alarm_receiver {
    sk_slice name;
    uint64_t id;   // of its rows, from the same numbers as the ids of rules
    uint64_t seed; // makes the keys of its messages unlike those of any other
    uint64_t last_recipient;

    sk_slice stream;        // it hears of the rules that have this as TO,
    sk_slice prefix, rules; // and whose names, behind this prefix, match this pattern
    uint64_t least_severity, least_reminders;

    uint64_t burst, daily;
    uint64_t hold_ms;   // for which an alarm that has returned must stay away
    uint64_t gather_ms; // the longest pause between two messages that the budget allows

    uint8_t bytes[5 * SK_RECEIVER_TEXT_MAX];
} sk_alarm_receiver;

typedef struct sk_recipient {
    uint64_t number, added_at;
    uint64_t common_full_at, reserve_full_at; // when each bucket will be full again
    uint64_t noted_at, pause_ms;              // of the last message that was paid for, and the pause behind it
    uint64_t noted_key;                       // of the last message
    uint64_t is_unconfirmed;                  // that message is
} sk_recipient;

typedef struct sk_recipients {
    size_t count;
    sk_recipient list[SK_RECIPIENTS_MAX]; // by name
} sk_recipients;

bool sk_receiver_get(const sk_keyspace *keyspace, sk_slice name, sk_alarm_receiver *out);
bool sk_receiver_at(const sk_keyspace *keyspace, size_t index,
                    sk_alarm_receiver *out); // by name; false: there are no more
void sk_receiver_put(sk_rule_editor *editor, const sk_alarm_receiver *receiver);
bool sk_receiver_hears(const sk_alarm_receiver *receiver, sk_slice rule, uint64_t severity);

bool sk_recipient_get(const sk_keyspace *keyspace, const sk_alarm_receiver *receiver, sk_slice name, sk_recipient *out);
void sk_recipients_get(const sk_keyspace *keyspace, const sk_alarm_receiver *receiver, sk_recipients *out);
// Of the one with this index in sk_recipients. It is borrowed until the table changes.
sk_slice sk_recipient_name(const sk_keyspace *keyspace, const sk_alarm_receiver *receiver, size_t index);
void sk_recipient_put(sk_rule_editor *editor, const sk_alarm_receiver *receiver, sk_slice name,
                      const sk_recipient *recipient);

// ---- The budget ----

uint64_t sk_budget_burst_default(uint64_t daily);
uint64_t sk_budget_refill_ms(const sk_alarm_receiver *receiver); // in which the common bucket gains one message
// The earliest time for the recipient's next message.
uint64_t sk_budget_due(const sk_alarm_receiver *receiver, const sk_recipient *recipient, bool is_urgent);
// From when an urgent message leaves so many quarters of the reserve.
uint64_t sk_budget_spare_from(const sk_alarm_receiver *receiver, const sk_recipient *recipient, unsigned quarters);
void sk_budget_spend(const sk_alarm_receiver *receiver, sk_recipient *recipient,
                     uint64_t clock_ms); // on one that is due
// How many messages each bucket holds.
uint64_t sk_budget_common(const sk_alarm_receiver *receiver, const sk_recipient *recipient, uint64_t clock_ms);
uint64_t sk_budget_reserve(const sk_alarm_receiver *receiver, const sk_recipient *recipient, uint64_t clock_ms);

#endif
