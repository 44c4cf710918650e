#include "site/broker/node/pace.h"

#include "base/numbers.h"

enum { LOOKS_A_TURN = 1024 }; // sessions and their subscriptions
enum { TRIAL_PATIENCES = 3 }; // for so long a backlog may grow

static bool lists(const sk_keyspace *keyspace, uint64_t queue, uint64_t after, uint64_t through)
{
    sk_mqtt_scan first;
    return after < through && sk_mqtt_first(&first, keyspace, SK_MQTT_KEY2(LISTED, queue, after + 1), 1) &&
           first.number <= through;
}

// Whether a message above its floor and up to `through` waits for the session.
static bool is_behind(const sk_keyspace *keyspace, uint64_t session, uint64_t floor, uint64_t through, size_t *looks)
{
    if (lists(keyspace, session, floor, through)) return true;
    sk_value holder;
    for (sk_mqtt_scan scan = sk_mqtt_filters_of(keyspace, session); sk_mqtt_scan_next(&scan); ++*looks) {
        if (sk_mqtt_get(keyspace, SK_MQTT_KEY2(HOLDER, scan.value.meta, session), &holder) &&
            lists(keyspace, scan.value.meta, holder.meta > floor ? holder.meta : floor, through))
            return true;
    }
    return false;
}

// Its node logs its progress only so often.
static sk_ns patience(const sk_broker *broker)
{
    return 2 * broker->config->progress_interval + 2 * broker->env->config.request_timeout;
}

static bool must_wait_for(sk_broker *broker, sk_slice id, size_t *looks)
{
    sk_mqtt_pace *pace = &broker->pace;
    sk_mqtt_session session;
    sk_value progress, known;
    if (!sk_mqtt_session_get(broker->keyspace, id, &session) ||
        !sk_mqtt_get(broker->keyspace, SK_MQTT_KEY1(PROGRESS, session.number), &progress) ||
        !is_behind(broker->keyspace, session.number, progress.meta, pace->began, looks))
        return false;
    uint64_t seen[2] = {0}; // its floor, and since when
    if (sk_tree_get(&pace->floors, id, &known)) memcpy(seen, known.bytes.data, sizeof seen);
    if (seen[0] == progress.meta && broker->env->now >= seen[1] + patience(broker)) return false;
    uint64_t behind = sk_mqtt_rank(broker->keyspace, SK_MQTT_KEY1(MESSAGE, pace->began + 1)) -
                      sk_mqtt_rank(broker->keyspace, SK_MQTT_KEY1(MESSAGE, progress.meta + 1));
    if (behind > pace->behind) pace->behind = behind;
    if (seen[0] == progress.meta) return true;
    seen[0] = progress.meta;
    seen[1] = broker->env->now;
    sk_tree_put(&pace->floors, id, (sk_value){.bytes = sk_slice_make(seen, sizeof seen)});
    return true;
}

// Goes through the connected sessions in slices. True: none must be waited for.
static bool all_have_caught_up(sk_broker *broker)
{
    sk_mqtt_pace *pace = &broker->pace;
    sk_mqtt_scan scan = sk_mqtt_rows(broker->keyspace, SK_MQTT_NAME(OWNED, sk_buffer_slice(&pace->next)), 0);
    size_t looks = 0;
    while (sk_mqtt_scan_next(&scan)) {
        if (scan.name.size <= 8) continue;
        if (++looks < LOOKS_A_TURN) {
            pace->waits |= must_wait_for(broker, sk_slice_make(scan.name.data + 8, scan.name.size - 8), &looks);
            continue;
        }
        sk_buffer_set(&pace->next, scan.name);
        return false;
    }
    // The end of a cut closes the connections that were made during it, and their clients need a moment to return.
    bool waits = pace->waits || (pace->began && broker->env->now < pace->since + patience(broker));
    sk_buffer_clear(&pace->next);
    pace->waits = false;
    if (pace->behind > pace->most_behind) pace->most_behind = pace->behind;
    if (pace->most_behind - pace->behind > pace->caught_up) pace->caught_up = pace->most_behind - pace->behind;
    pace->behind = 0;
    if (waits) pace->again_at = broker->env->now + broker->env->config.request_timeout / 16;
    return !waits;
}

uint64_t sk_mqtt_pace_room(sk_broker *broker)
{
    sk_mqtt_pace *pace = &broker->pace;
    uint64_t bound = sk_mqtt_bytes_max(broker->keyspace);
    // An earlier backlog's round says nothing about what has been queued since.
    if (pace->asked_at < broker->attachment.since || broker->env->now > pace->asked_at + patience(broker))
        sk_mqtt_pace_end(broker);
    pace->asked_at = broker->env->now;
    if (!pace->since) pace->since = broker->env->now;
    // The spool also grows while a fast session works through what was queued before it.
    bool has_grown = pace->gain + (int64_t)pace->caught_up < 0;
    pace->has_given_up |= has_grown && broker->env->now > pace->since + TRIAL_PATIENCES * patience(broker);
    if (pace->room) return pace->room;
    if (broker->env->now < pace->again_at) return 0;
    // Until the subscribers are back nothing drains, and rounds that are under way grow by the alarms that they raise.
    uint64_t unpaced = broker->env->now < pace->since + patience(broker) ? bound / 4 : bound / 2;
    if (broker->totals.queued_bytes > unpaced && !pace->has_given_up && !all_have_caught_up(broker)) return 0;
    uint64_t for_all = bound / 4, unused = sk_minus(bound, broker->totals.queued_bytes);
    if (!pace->began) for_all = sk_min(for_all, unused / 2);
    pace->room = 1 + sk_min(bound / 8, for_all / (broker->members->peer_count + 1));
    pace->began = broker->totals.sequence;
    return pace->room;
}

void sk_mqtt_pace_spend(sk_broker *broker, uint64_t bytes)
{
    sk_mqtt_pace *pace = &broker->pace;
    pace->room -= bytes < pace->room ? bytes : pace->room;
}

void sk_mqtt_pace_count(sk_broker *broker, int64_t moved)
{
    broker->pace.gain += moved;
}

void sk_mqtt_pace_end(sk_broker *broker)
{
    sk_mqtt_pace *pace = &broker->pace;
    sk_tree_drop(&pace->floors);
    sk_buffer_deinit(&pace->next);
    *pace = (sk_mqtt_pace){.floors = pace->floors};
}
