#include "site/broker/node/lone_times.h"

#include <stdlib.h>
#include "base/numbers.h"
#include "node/members/wall.h"
#include "redis/keyspace/site_time.h"

enum { RUNS_MAX = 64 }; // later messages keep their times

typedef struct lone_run {
    uint64_t last; // the number of its last message
    int64_t offset_ms;
} lone_run;

static int64_t offset_of(const sk_broker *broker, uint64_t now_ms)
{
    return (int64_t)now_ms - (int64_t)(broker->env->now / SK_MS);
}

// A node counts by a new leader's time a moment before it applies the entry that says whether that is a guess.
static bool has_unexplained_time(sk_broker *broker, int64_t *last_offset_ms)
{
    const sk_space *home = broker->home;
    sk_wall wall = sk_wall_look(broker->members);
    int64_t offset_ms = offset_of(broker, wall.now_ms);
    bool is_behind = home->clock.offsets.count || home->clock.heard_epoch > home->applied_epoch;
    if (wall.is_counted && is_behind && llabs(offset_ms - *last_offset_ms) >= SK_STEP_MIN_MS) return true;
    *last_offset_ms = offset_ms;
    return false;
}

enum sk_mqtt_record_kind sk_mqtt_lone_note(sk_broker *broker, sk_buffer *runs, int64_t *last_offset_ms, uint64_t number)
{
    size_t count = runs->size / sizeof(lone_run);
    // What follows a guess must keep its place behind it, even if its time is right.
    const sk_own_wall *own = &broker->members->wall;
    bool is_lone =
        own->is_back ? has_unexplained_time(broker, last_offset_ms) : count || sk_wall_guesses_alone(broker->members);
    if (!is_lone && !(own->is_back && own->is_guess)) return SK_MQTT_STEP_MERGED;
    lone_run run = {number, offset_of(broker, sk_wall_look(broker->members).now_ms)};
    lone_run *last = count ? (lone_run *)(void *)runs->data + count - 1 : NULL;
    if (last && llabs(run.offset_ms - last->offset_ms) <= SK_WALL_SET_MS) last->last = number;
    else if (count < RUNS_MAX) sk_buffer_append(runs, &run, sizeof run);
    return is_lone ? SK_MQTT_STEP_LONE : SK_MQTT_STEP_GUESSED;
}

uint64_t sk_mqtt_guess_began_ms(const sk_broker *broker)
{
    return sk_site_time_is_sure(broker->keyspace) ? 0 : sk_outage_latest(broker->keyspace).dark.to_ms;
}

// A confirmation that moves the readings makes the dark period longer by its step.
bool sk_mqtt_guess_restamp(sk_broker *broker, uint64_t began_ms, sk_mqtt_message *message)
{
    sk_time_period dark;
    if (!sk_time_period_after(sk_time_record(broker->keyspace), SK_PERIOD_DARK, began_ms, &dark) ||
        dark.from_ms >= began_ms)
        return false;
    message->arrived_ms += dark.to_ms - began_ms;
    return true;
}

void sk_mqtt_lone_assume(sk_broker *broker, sk_buffer *runs, uint64_t newest_ms)
{
    if (newest_ms < SK_WALL_END_MS)
        sk_buffer_append(runs, &(lone_run){0, offset_of(broker, newest_ms)}, sizeof(lone_run));
}

// Returns the site's time of a message's arrival, from its age, or 0 if unknown. For number 0 it is an upper bound.
static uint64_t time_by_age(sk_broker *broker, const sk_buffer *runs, uint64_t number, uint64_t lone_ms)
{
    const lone_run *list = (const lone_run *)(const void *)runs->data;
    size_t count = runs->size / sizeof *list, at = 0;
    while (at < count && list[at].last < number) at++;
    if (at == count) return 0;
    int64_t step_ms = offset_of(broker, sk_wall_look(broker->members).now_ms) - list[at].offset_ms;
    int64_t time_ms = (int64_t)lone_ms + (llabs(step_ms) > SK_WALL_SET_MS ? step_ms : 0);
    return time_ms > 0 ? (uint64_t)time_ms : 1;
}

bool sk_mqtt_lone_restamp(sk_broker *broker, const sk_buffer *runs, uint64_t number, sk_ns age_min,
                          sk_mqtt_message *message)
{
    if (!message->arrived_ms) return true;
    uint64_t lone_ms = message->arrived_ms, aged_ms = time_by_age(broker, runs, number, lone_ms);
    bool is_exact = aged_ms && number;
    uint64_t time_ms = is_exact ? aged_ms : aged_ms ? sk_min(aged_ms, lone_ms) : lone_ms;
    sk_outage outage = sk_outage_latest(broker->keyspace);
    if (outage.kind == SK_OUTAGE_GUESSED && time_ms < outage.dark.from_ms && time_ms < lone_ms)
        time_ms = sk_min(lone_ms, outage.dark.from_ms);
    // A guess may leave no room for its age.
    uint64_t age_ms = outage.kind == SK_OUTAGE_GUESSED ? 0 : age_min / SK_MS;
    time_ms = sk_min(time_ms, sk_minus(sk_wall_look(broker->members).now_ms, age_ms));
    message->arrived_ms = time_ms;
    // Its copies in mergeable series keep the old time, and a restart may have made their node forget that guess.
    if (!number && lone_ms > time_ms + SK_STEP_MIN_MS) sk_wall_note_lone_stamp(broker->members, lone_ms);
    if (outage.kind == SK_OUTAGE_GUESSED && time_ms < outage.dark.from_ms) return false; // no confirmation will move it
    return is_exact && time_ms <= aged_ms + SK_STEP_MIN_MS;
}
