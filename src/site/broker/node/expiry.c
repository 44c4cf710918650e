#include "site/broker/node/expiry.h"

#include <stdlib.h>
#include "base/hash.h"
#include "base/level.h"
#include "base/numbers.h"
#include "node/members/wall.h"
#include "redis/keyspace/site_time.h"

enum { WALL_BITS = 44, GUESS_BITS = 19 }; // stored. The longest expiry of MQTT, counted from 2100, fits
enum { EXPIRED = 1, STEP_MIN_MS = 1000 };

static const uint64_t wall_max = ((uint64_t)1 << WALL_BITS) - 1;
static const uint64_t outage_ms_max = (uint64_t)30 * 24 * 60 * 60 * 1000; // stored, in the deadlines of keys

static uint64_t name_of(uint64_t hash)
{
    return hash >> (64 - GUESS_BITS) | 1;
}

static uint64_t name_of_sites(uint64_t outage)
{
    return name_of(sk_hash_mix(1, outage));
}

// 0: the time is sure. A node that has not been attached since its start may not know of the outage, and guesses alone.
static uint64_t present_guess(const sk_broker *broker, const sk_wall *wall)
{
    const sk_identity *identity = &broker->env->identity;
    if (broker->env->level < SK_LEVEL_6) return 0;
    if (broker->attachment.id || broker->attachment.since)
        return wall->is_guess ? name_of_sites(sk_outage_latest(broker->keyspace).number) : 0;
    bool guesses = wall->is_guess || (wall->in_doubt && !wall->true_ms);
    return guesses ? name_of(sk_hash_mix(sk_hash_mix(2, identity->node), identity->boot)) : 0;
}

uint64_t sk_mqtt_expiry_to_send(const sk_broker *broker, uint64_t wall_ms)
{
    if (!wall_ms) return 0;
    sk_wall wall = sk_wall_look(broker->members);
    return present_guess(broker, &wall) << WALL_BITS | sk_min(wall_ms, wall_max);
}

static uint64_t grace_ms(uint64_t sent)
{
    return sent >> WALL_BITS ? outage_ms_max : 0;
}

uint64_t sk_mqtt_expiry_to_key(uint64_t sent)
{
    return (sent & wall_max) + grace_ms(sent);
}

uint64_t sk_mqtt_expiry_from_key(uint64_t sent, uint64_t deadline_ms)
{
    uint64_t wall_ms = deadline_ms > grace_ms(sent) ? deadline_ms - grace_ms(sent) : EXPIRED;
    return (sent & ~wall_max) | sk_min(wall_ms, wall_max);
}

static uint64_t expiry_of(const sk_broker *broker, uint64_t sent, bool has_waited)
{
    if (!sent) return 0;
    sk_wall wall = sk_wall_look(broker->members);
    uint64_t guess = sent >> WALL_BITS, present = present_guess(broker, &wall);
    if (has_waited && present && guess != present) return EXPIRED;
    int64_t left_ms = (int64_t)(sent & wall_max) - (int64_t)wall.now_ms;
    sk_outage latest = guess ? sk_outage_latest(broker->keyspace) : (sk_outage){0};
    if (latest.kind == SK_OUTAGE_CONFIRMED && guess == name_of_sites(latest.number - 1)) left_ms += latest.step_ms;
    return left_ms > 0 ? sk_broker_now_ms(broker) + (uint64_t)left_ms : EXPIRED;
}

uint64_t sk_mqtt_expiry_on_arrival(const sk_broker *broker, uint64_t sent)
{
    return expiry_of(broker, sent, false);
}

uint64_t sk_mqtt_expiry_after_wait(const sk_broker *broker, uint64_t sent)
{
    return expiry_of(broker, sent, true);
}

bool sk_mqtt_expiry_has_changed(const sk_broker *broker, uint64_t *guess, int64_t *offset_ms)
{
    if (broker->env->level < SK_LEVEL_6) return false;
    sk_wall wall = sk_wall_look(broker->members);
    uint64_t present = present_guess(broker, &wall);
    int64_t offset = (int64_t)wall.now_ms - (int64_t)sk_broker_now_ms(broker);
    if (present == *guess && llabs(offset - *offset_ms) < STEP_MIN_MS) return false;
    *guess = present;
    *offset_ms = offset;
    return true;
}
