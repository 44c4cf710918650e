#include "site/broker/node/lone_times.h"

#include <stdlib.h>
#include "base/numbers.h"
#include "node/members/wall.h"
#include "redis/keyspace/site_time.h"
#include "site/broker/node/received.h"

enum { RUNS_MAX = 64 };         // later messages keep their times
enum { SPREAD_MS = 10 * 1000 }; // readings that share a time take the next free milliseconds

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

// The site's time of its arrival, by its age. False: it keeps the time that it has.
static bool find_time(sk_broker *broker, const sk_buffer *runs, uint64_t number, const sk_mqtt_message *message,
                      int64_t *out_ms)
{
    const lone_run *list = (const lone_run *)(const void *)runs->data;
    size_t count = runs->size / sizeof *list, at = 0;
    while (at < count && list[at].last < number) at++;
    if (at == count || !message->arrived_ms) return false;
    // One of an earlier start is at least as old as this start's count says. That matters only beside another guess.
    sk_outage outage = sk_outage_latest(broker->keyspace);
    if (!number && (outage.kind != SK_OUTAGE_GUESSED || message->arrived_ms < outage.dark.from_ms)) return false;
    *out_ms =
        (int64_t)message->arrived_ms + offset_of(broker, sk_wall_look(broker->members).now_ms) - list[at].offset_ms;
    return true;
}

// Under a guess, no message may land among the readings from before the cut.
static int64_t least_ms(const sk_broker *broker)
{
    sk_outage outage = sk_outage_latest(broker->keyspace);
    return outage.kind == SK_OUTAGE_GUESSED ? (int64_t)outage.dark.from_ms : 1;
}

sk_ns sk_mqtt_lone_wait_ends(sk_broker *broker)
{
    if (sk_site_time_is_sure(broker->keyspace)) return 0;
    uint64_t end_ms = sk_outage_latest(broker->keyspace).dark.from_ms + SK_MQTT_LONE_OLD_MS + SPREAD_MS;
    uint64_t left_ms = sk_minus(end_ms, sk_wall_look(broker->members).now_ms);
    return left_ms ? broker->env->now + sk_min(left_ms, SK_MQTT_LONE_OLD_MS + SPREAD_MS) * SK_MS : 0;
}

bool sk_mqtt_lone_waits(sk_broker *broker, const sk_buffer *runs, uint64_t number, const sk_mqtt_message *message)
{
    int64_t time_ms;
    return sk_mqtt_lone_wait_ends(broker) && find_time(broker, runs, number, message, &time_ms) &&
           time_ms < least_ms(broker) && time_ms + SK_MQTT_LONE_OLD_MS < (int64_t)sk_wall_look(broker->members).now_ms;
}

void sk_mqtt_lone_restamp(sk_broker *broker, const sk_buffer *runs, uint64_t number, sk_mqtt_message *message)
{
    int64_t time_ms;
    if (!find_time(broker, runs, number, message, &time_ms)) return;
    if (time_ms < least_ms(broker)) time_ms = least_ms(broker);
    uint64_t arrived_ms = sk_min((uint64_t)time_ms, sk_wall_look(broker->members).now_ms);
    sk_mqtt_received_restamp(broker, message, arrived_ms);
    message->arrived_ms = arrived_ms;
}
