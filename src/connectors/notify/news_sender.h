// The worker that tells people the present state of alarms. The node decides what is news for whom, in which order, and
// when the budget allows a message (site/rules/state/news.h). The worker only finds out how much of it fits, and sends it.
//
// Invariants
//   P1  A message is noted before it is sent, and confirmed only for those who have taken it.
//   P2  Both name exactly the alarms that its text names.
//   P3  A retry is free only if the attempt before it has certainly not arrived.
//   P4  A recipient who fails has pauses of their own, and shares no message with those who do not.
#ifndef SK_CONNECTORS_NOTIFY_NEWS_SENDER_H
#define SK_CONNECTORS_NOTIFY_NEWS_SENDER_H

#include "connectors/notify/worker.h"

#define SK_NOTIFY_HOOK_SETTING "notify-hook" // the name of a web hook that has replaced another

// The recipients of the connector's RECEIVER: the addresses of mail, or one that stands for the web hook.
size_t sk_notify_recipient_count(const sk_notify_receiver *receiver);
const char *sk_notify_recipient_name(const sk_notify_receiver *receiver, size_t index);

void sk_notify_run_news_sender(sk_notify_worker *worker); // never returns

#endif
