// What the workers of a connector `notify` share: their node, and the connector's state. A worker may be killed at any time.
//
//   news_sender.h    for people, from level 5 on: the present state of alarms, within a budget
//   queue_sender.h   for programs, and for people below level 5: each event of the stream
//   alertmanager.h   all alarms that hold, again and again
//
// The connector is `ready` only while the far side has answered within a day, and has refused nothing since.
#ifndef SK_CONNECTORS_NOTIFY_WORKER_H
#define SK_CONNECTORS_NOTIFY_WORKER_H

#include "connectors/notify/receiver.h"

enum { SK_NOTIFY_BLOCK_MS = 10000 }; // the longest that a worker waits in one request

// What a connector has in the cluster. All names begin with `prefix`, which is the space's.
typedef struct sk_notify_names {
    const char *prefix, *stream;
    const char *queue; // its uplink, or its RECEIVER
    const char *summary_key, *missed_key;
    const char *older; // the stream's last entry when the uplink was made
} sk_notify_names;

typedef struct sk_notify_worker {
    sk_notify_receiver *receiver;
    sk_connector *connector;
    const sk_notify_names *names;
    sk_server node;
    sk_arena arena; // of one round

    // private
    sk_ns node_failing_since;
    sk_ns answered_until; // the far side needs no probe before
    enum { SK_NOTIFY_NO_FAILURE, SK_NOTIFY_FAILS_TO_REACH, SK_NOTIFY_FAILS_PROBE, SK_NOTIFY_FAILS_MESSAGE } failure;
    char words[SK_NOTIFY_WORDS_SIZE]; // of that
} sk_notify_worker;

void sk_notify_worker_init(sk_notify_worker *worker, sk_notify_receiver *receiver, const sk_notify_names *names);
void sk_notify_worker_begin_round(sk_notify_worker *worker);        // empties the arena
void sk_notify_worker_sleep(sk_notify_worker *worker, sk_ns pause); // however long, without becoming overdue
const char *sk_notify_worker_number(sk_notify_worker *worker, uint64_t number); // as a text in the arena

// These return false after a pause. An election is no failure of the connector yet.
bool sk_notify_worker_ask(sk_notify_worker *worker, const char *const *words);
bool sk_notify_worker_node_answered(sk_notify_worker *worker, bool answered); // for a request that another has made
// Repeats the request until the node has answered it. False: with an error.
bool sk_notify_worker_insist(sk_notify_worker *worker, const char *const *words);
// Ask just before a message goes. A worker whose machine has stalled may have a successor, and not be killed yet.
// True, after a pause: it has. If the node cannot tell, the message goes.
bool sk_notify_worker_is_replaced(sk_notify_worker *worker);

// Probes the far side unless it has answered lately. False, after a pause: it does not answer, or refuses the login.
bool sk_notify_worker_probe(sk_notify_worker *worker);
// Somebody has taken a message, which makes up for a test that has failed.
void sk_notify_worker_succeeded(sk_notify_worker *worker);
// Of an attempt with a message, whose words the receiver has. A failure lasts until a message is taken whole.
void sk_notify_worker_attempted(sk_notify_worker *worker, enum sk_notify_result result);
// As a failed attempt, for a failure that outlasts a message which others have taken. It does not replace one to reach
// the far side.
void sk_notify_worker_fails(sk_notify_worker *worker, const char *words);
void sk_notify_worker_report(sk_notify_worker *worker); // sets the connector's state, once the node has answered

#endif
