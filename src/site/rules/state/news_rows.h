// A receiver's row for one alarm: its last event, and what each recipient was told of it. news.h defines the words.
#ifndef SK_SITE_RULES_STATE_NEWS_ROWS_H
#define SK_SITE_RULES_STATE_NEWS_ROWS_H

#include "site/rules/state/receiver.h"

// The numbers of these two are stored.
enum sk_news_state { SK_NEWS_RESOLVED, SK_NEWS_FIRING, SK_NEWS_ACKNOWLEDGED, SK_NEWS_STATES };
enum {
    SK_NEWS_IS_ACTIVE = 1,
    SK_NEWS_IS_ACKNOWLEDGED = 2,
    SK_NEWS_IS_SHELVED = 4,
    SK_NEWS_IS_FLAPPING = 8,
    SK_NEWS_IS_DROPPED = 16,
    SK_NEWS_IS_ABSENCE = 32,
    // From level 6 on:
    SK_NEWS_IS_OWED = 64,       // its episode was announced before the silence that it is in
    SK_NEWS_IS_EXCUSED = 128,   // its last return has begun no episode, since it is flapping
    SK_NEWS_IS_LASTING = 256,   // that return has lasted, and has begun one after all
    SK_NEWS_IS_OVERTAKEN = 512, // it has returned, and was acknowledged before anybody was told of that
    SK_NEWS_IS_RATIONED = 1024, // its episode is the return of a critical alarm that is flapping
};

// What a message says of an alarm.
typedef struct sk_news_view {
    uint64_t episode; // the clock at its beginning, or a little later, so that no two are the same; 0: none
    uint64_t state;   // enum sk_news_state
    uint64_t reminder;
} sk_news_view;

typedef struct sk_news_told {
    uint64_t recipient; // its number
    sk_news_view view;
    uint64_t is_in_doubt;
    uint64_t refused_at; // when a message was refused that had this alarm alone; 0: none was
} sk_news_told;

// Its texts are borrowed from the table, or from an event.
typedef struct sk_news {
    uint64_t key; // the alarm's id, or a hash with the highest bit set if it has none
    uint64_t flags, severity, episode;
    uint64_t reminders, reminder; // as the alarm counts them; and a number for the last, which never repeats
    uint64_t changed_at;          // by the space's clock: when the condition last began or ended
    uint64_t ration_full_at;      // by the same clock; 0: it was never used. From level 6 on
    uint64_t began, time;         // times of day: of the episode's first event, and of the last event
    double alarming_value, value; // of the last event while the condition held, and of the last of all
    sk_slice rule, subject, text, user, comment;
    size_t told_count;
    sk_news_told told[SK_RECIPIENTS_MAX];
} sk_news;

static inline uint64_t sk_news_alarm_id(const sk_news *news)
{
    return news->key >> 63 ? 0 : news->key;
}

bool sk_news_get(const sk_keyspace *keyspace, const sk_alarm_receiver *receiver, uint64_t key, sk_news *out);
bool sk_news_at(const sk_keyspace *keyspace, const sk_alarm_receiver *receiver, uint64_t index, sk_news *out);
void sk_news_put(sk_rule_editor *editor, const sk_alarm_receiver *receiver, const sk_news *news);
sk_news_told sk_news_told_to(const sk_news *news, const sk_recipient *recipient); // zeros, if it was told nothing
// `told` is of one of the recipients.
void sk_news_set_told(sk_news *news, const sk_recipients *recipients, const sk_news_told *told);

#endif
