// The next message of a receiver: for whom it is, and which news (news.h) it has in which order.
//
// Critical beginnings come first, then other beginnings, then the rest. Within each of these the rules take turns, and the
// rule that has waited longest begins. So a storm of one rule hides no alarm of another, however small a message is.
// Alarms whose own messages were refused have a message only when there is no other news, and after a pause.
#ifndef SK_SITE_RULES_STATE_NEXT_MESSAGE_H
#define SK_SITE_RULES_STATE_NEXT_MESSAGE_H

#include "site/rules/state/news.h"

enum { SK_MESSAGE_ALARMS_MAX = 1000 };

// Sets of recipients have a bit for each, by its index in sk_recipients.
typedef struct sk_next_message {
    uint32_t to;    // who have the same news, and may be sent it now; 0: nobody has a message
    uint64_t *keys; // owned: of all that news, in order
    size_t count;
    uint64_t due_at; // without a message: when there will be one if nothing happens; SK_RULE_NEVER: never
    uint64_t rows;   // that were looked at
    uint64_t waiting[SK_RECIPIENTS_MAX], refused[SK_RECIPIENTS_MAX]; // alarms that are news, and were refused
} sk_next_message;

// `skipped` get none. Those in `retrying` need no budget if their last message is unconfirmed: it is known not to have
// arrived.
void sk_next_message_plan(sk_news_look *look, uint32_t skipped, uint32_t retrying, sk_next_message *out);
void sk_next_message_deinit(sk_next_message *message);

// Would a critical beginning of this alarm be urgent for the recipient? news.h says when it is.
bool sk_turn_is_urgent(const sk_news_look *look, const sk_recipient *recipient, const sk_news *news);
// A message that named an alarm of the rule has been confirmed.
void sk_turn_take(sk_rule_editor *editor, const sk_news_look *look, const sk_recipient *recipient, sk_slice rule,
                  bool was_critical_beginning);
// As sk_news_sweep, for the turns of rules and recipients that are gone.
void sk_turns_sweep(sk_rule_editor *editor, const sk_news_look *look, uint64_t choice, uint64_t count);

#endif
