#include "site/broker/node/lone_times.h"

#include <stdlib.h>
#include "base/numbers.h"
#include "node/members/wall.h"
#include "redis/keyspace/site_time.h"
#include "site/broker/node/received.h"

enum { RUNS_MAX = 64 }; // later messages keep their times

typedef struct lone_run {
    uint64_t last; // the number of its last message
    int64_t offset_ms;
} lone_run;

static int64_t offset_of(const sk_broker *broker, uint64_t now_ms)
{
    return (int64_t)now_ms - (int64_t)(broker->env->now / SK_MS);
}

void sk_mqtt_lone_note(sk_broker *broker, sk_buffer *runs, uint64_t number)
{
    size_t count = runs->size / sizeof(lone_run);
    // What follows a guess must keep its place behind it, even if its time is right.
    if (count ? broker->members->wall.is_back : !sk_wall_guesses_alone(broker->members)) return;
    lone_run run = {number, offset_of(broker, sk_wall_look(broker->members).now_ms)};
    lone_run *last = count ? (lone_run *)(void *)runs->data + count - 1 : NULL;
    if (last && llabs(run.offset_ms - last->offset_ms) <= SK_WALL_SET_MS) last->last = number;
    else if (count < RUNS_MAX) sk_buffer_append(runs, &run, sizeof run);
}

void sk_mqtt_lone_restamp(sk_broker *broker, const sk_buffer *runs, uint64_t number, sk_mqtt_message *message)
{
    const lone_run *list = (const lone_run *)(const void *)runs->data;
    size_t count = runs->size / sizeof *list, at = 0;
    while (at < count && list[at].last < number) at++;
    if (at == count || !message->arrived_ms) return;
    uint64_t now_ms = sk_wall_look(broker->members).now_ms;
    int64_t time_ms = (int64_t)message->arrived_ms + offset_of(broker, now_ms) - list[at].offset_ms;
    // A site that guesses too may have begun to count later. The message must not land among those from before the cut.
    sk_outage outage = sk_outage_latest(broker->keyspace);
    int64_t least_ms = outage.kind == SK_OUTAGE_GUESSED ? (int64_t)outage.dark.to_ms : 1;
    uint64_t arrived_ms = sk_min((uint64_t)(time_ms > least_ms ? time_ms : least_ms), now_ms);
    sk_mqtt_received_restamp(broker, message, arrived_ms);
    message->arrived_ms = arrived_ms;
}
