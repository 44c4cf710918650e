// What people are to be told: the difference between the present state of each alarm, and what each recipient of a
// receiver (receiver.h) was last told of it. A receiver has one row for each alarm that it hears of.
//
//   news_rows.h           the rows
//   news_events.h         how the events of rules change them
//   next_message.h        which news goes into the next message
//   message_commands.c    RECEIVER, by which a connector fetches messages and confirms them
//
// An alarm *counts as firing* while its condition holds. An unacknowledged one that has returned within the receiver's
// `hold_ms` is *flapping*, and counts as firing until it has stayed away for that long. An *episode* begins whenever an
// alarm starts to count as firing, and when a flapping one has held for SK_NEWS_LASTING_MS.
// Each return of a critical alarm begins one too, since it may be a new call for help. Messages about those come out of
// the alarm's *ration*, a token bucket. While that is empty, the return waits until it has lasted or there is a token.
// The beginning of a critical alarm is *urgent* if the recipient has been told of none
// of its rule for as long as the budget takes to gain a message.
// A return is urgent only while half of the reserve is left. From level 6 on, that of an alarm that is not flapping is also urgent
// after a tenth of that time, while three quarters are left. So an alarm that hovers delays no other of its rule for long, and
// a storm of one rule leaves something to the others.
//
// Invariants
//   W1  What a recipient was told changes only when a message that named the alarm is confirmed.
//   W2  From the moment a message is noted, its alarms are in doubt, and so are news until one is confirmed.
//   W3  A row is removed only when the alarm is over, and no recipient believes otherwise or has news of it.
#ifndef SK_SITE_RULES_STATE_NEWS_H
#define SK_SITE_RULES_STATE_NEWS_H

#include "site/rules/state/alarm.h"
#include "site/rules/state/news_rows.h"

enum { SK_NEWS_LASTING_MS = 10 * 60 * 1000 }; // longer than a door is open, and shorter than food takes to thaw
// With the default hold-down, one alarm's ration is less than the common budget, so it delays no other alarm.
enum { SK_NEWS_RATION_SIZE = 5, SK_NEWS_RATION_GAIN = 4 }; // the gain is for each hold-down

// In the order in which they are told.
enum sk_news_class { SK_NEWS_CRITICAL_BEGINNING, SK_NEWS_BEGINNING, SK_NEWS_CHANGE, SK_NEWS_NONE };

// One look at a receiver's rows, at one time.
typedef struct sk_news_look {
    const sk_keyspace *keyspace;
    const sk_alarm_receiver *receiver;
    uint64_t clock_ms;
    sk_recipients recipients;
    bool is_level_6; // whoever asks what is urgent sets this
    bool has_rule;   // `rule` is that of the last row, which most often is that of the next
    sk_rule rule;
} sk_news_look;

// An alarm now, which is the same for all recipients.
typedef struct sk_news_present {
    sk_news_view view;
    bool is_heard;          // those who know nothing of it are to be told
    bool is_silent;         // only a beginning that is owed is told, and an end
    bool is_dropped;        // it has not ended by itself
    uint64_t held_till;     // it counts as firing until then, though its condition is over; 0: it is not so
    uint64_t rationed_till; // its return waits until then for those who believe it to be firing; 0: it does not wait
} sk_news_present;

void sk_news_look_init(sk_news_look *look, const sk_keyspace *keyspace, const sk_alarm_receiver *receiver,
                       uint64_t clock_ms);
bool sk_news_is_held(const sk_alarm_receiver *receiver, const sk_news *news, uint64_t clock_ms); // as `held_till`
sk_news_present sk_news_present_of(sk_news_look *look, const sk_news *news);
enum sk_news_class sk_news_class_of(const sk_news *news, const sk_news_present *present, const sk_recipient *recipient);
// Call it before a recipient is known to have been told of this episode. The first pays for all.
void sk_news_spend_ration(const sk_news_look *look, sk_news *news, uint64_t episode);
// Is somebody to be told of the alarm's present episode, and has nobody been told yet?
bool sk_news_is_on_its_way(const sk_keyspace *keyspace, uint64_t alarm, uint64_t clock_ms);
// Removes what is no longer needed among so many rows, from a place that `choice` picks. Nothing else removes rows, so
// that an idle site writes nothing.
void sk_news_sweep(sk_rule_editor *editor, sk_news_look *look, uint64_t choice, uint64_t count);

#endif
