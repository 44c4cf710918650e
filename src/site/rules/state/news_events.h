// How the events of rules change the rows of receivers (news.h).
#ifndef SK_SITE_RULES_STATE_NEWS_EVENTS_H
#define SK_SITE_RULES_STATE_NEWS_EVENTS_H

#include "site/rules/state/alarm.h"
#include "site/rules/state/receiver.h"

typedef struct sk_news_event {
    const sk_rule *rule;
    const char *kind;
    sk_slice subject;
    uint64_t time;
    double value;
    const sk_alarm *alarm; // as the event leaves it; NULL if the rule has no SEVERITY
} sk_news_event;

void sk_news_follow(sk_rule_editor *editor, const sk_news_event *event, uint64_t clock_ms); // for all receivers
// An alarm that has returned has held for SK_NEWS_LASTING_MS. Those who were spared its return are told now.
void sk_news_follow_lasting(sk_rule_editor *editor, const sk_alarm *alarm, uint64_t clock_ms);
// A firing alarm's rule has been replaced, so that other receivers may hear of it now.
void sk_news_follow_rule(sk_rule_editor *editor, const sk_rule *rule, const sk_alarm *alarm, uint64_t clock_ms);
// Makes the rows that are missing for alarms that are firing. Returns how many alarms it has looked at.
uint64_t sk_news_catch_up(sk_rule_editor *editor, const sk_alarm_receiver *receiver, uint64_t clock_ms);

#endif
