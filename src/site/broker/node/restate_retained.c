#include "site/broker/node/restate_retained.h"

#include "base/hash.h"
#include "base/level.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/peers.h"
#include "site/broker/node/spool.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/late_will.h"
#include "redis/mergespace/mergespace.h"

enum { LOOKS_A_TURN = 256 };

// In `told`, by topic.
typedef struct told {
    uint64_t payload;  // its hash
    uint64_t sequence; // of the log then
    uint64_t expires;
    uint64_t mover;     // the attachment that has logged it; 0: one of this node's
    uint64_t said_ms;   // when its publisher said it
    uint64_t latest_ms; // the latest such time of all that this node has seen logged for the topic
} told;

// In `mismatches`, by topic: what was told is not what is retained.
typedef struct mismatch {
    sk_ns due;
    uint64_t spooled; // messages up to this one may still put that right
} mismatch;

static sk_ns grace(const sk_broker *broker)
{
    return broker->env->config.request_timeout / 2;
}

static uint64_t hash_of(sk_slice payload)
{
    return payload.size ? sk_hash64(0, payload.data, payload.size) : 0;
}

static void forget(sk_mqtt_restate *restate, sk_slice topic)
{
    sk_tree_remove(&restate->told, topic);
    sk_tree_remove(&restate->mismatches, topic);
}

// All 0 if nothing is known.
static told told_of(const sk_mqtt_restate *restate, sk_slice topic)
{
    sk_value value;
    told last = {0};
    if (sk_tree_get(&restate->told, topic, &value)) memcpy(&last, value.bytes.data, sizeof last);
    return last;
}

// This node's replica may lack what another node has moved, and must not bring back what that has replaced. A message
// that the log has yet to get needs no restating either.
static bool was_overtaken(const told *last, const sk_mqtt_retained *found)
{
    uint64_t said_ms = found->message.arrived_ms;
    return found->stamp.sequence || (said_ms > last->said_ms && said_ms <= last->latest_ms);
}

// True: stored sessions have been told something else than `out`. That has no payload if nothing is retained.
static bool differs(const sk_broker *broker, const sk_mqtt_restate *restate, sk_slice topic, sk_mqtt_message *out)
{
    told last = told_of(restate, topic);
    if (!last.sequence) return false;
    sk_mqtt_retained found;
    if (!sk_mqtt_retained_get(broker->keyspace, &broker->local, topic, &found)) {
        *out = (sk_mqtt_message){.topic = topic, .qos = 1, .retain = true};
        return last.payload && !last.expires && !last.mover;
    }
    *out = found.message;
    if (last.mover && !was_overtaken(&last, &found)) return false;
    // A later will or MQTT PUBLISH has come through the log.
    return found.stamp.sequence <= last.sequence && hash_of(out->payload) != last.payload;
}

static void compare(sk_broker *broker, sk_mqtt_restate *restate, sk_slice topic)
{
    sk_mqtt_message retained = {0};
    if (!differs(broker, restate, topic, &retained)) {
        if (retained.payload.size) sk_tree_remove(&restate->mismatches, topic);
        else forget(restate, topic);
        return;
    }
    mismatch one = {broker->env->now + grace(broker), broker->spool.last};
    if (!restate->mismatches.count) restate->due_at = one.due;
    sk_tree_put(&restate->mismatches, topic, (sk_value){.bytes = sk_slice_make(&one, sizeof one)});
}

static void on_moved(sk_broker *broker, sk_mqtt_restate *restate, const sk_mqtt_record *event, sk_mqtt_message message)
{
    bool is_ours = event->attachment == broker->attachment.id || event->attachment == broker->attachment.given_up;
    if (!is_ours && !message.payload.size) {
        forget(restate, message.topic);
        return;
    }
    sk_mqtt_will_source will;
    told last = {.payload = hash_of(message.payload),
                 .sequence = event->sequence,
                 .expires = message.expires_ms,
                 .mover = is_ours ? 0 : event->attachment,
                 .said_ms = sk_mqtt_will_source_read(event->name, &will) ? will.last_packet_ms : message.arrived_ms,
                 .latest_ms = told_of(restate, message.topic).latest_ms};
    if (last.said_ms > last.latest_ms) last.latest_ms = last.said_ms;
    sk_tree_put(&restate->told, message.topic, (sk_value){.bytes = sk_slice_make(&last, sizeof last)});
    // The write that beats a removal may be yet to arrive.
    if (message.payload.size || differs(broker, restate, message.topic, &(sk_mqtt_message){0}))
        compare(broker, restate, message.topic);
    else sk_tree_remove(&restate->mismatches, message.topic);
}

static void on_retained(sk_broker *broker, sk_mqtt_restate *restate, sk_slice topic, bool heard_by_all)
{
    if (!restate->told.count) return;
    if (heard_by_all) forget(restate, topic);
    else compare(broker, restate, topic);
}

static bool is_kept(sk_broker *broker, sk_slice topic)
{
    sk_mqtt_routes routes = sk_mqtt_routes_of(broker->keyspace, topic, &broker->routes, &broker->key);
    for (size_t i = 0; i < routes.count; i++) {
        if (routes.list[i].kind == SK_MQTT_ROUTE_QUEUE) return true;
    }
    return sk_mqtt_extension_wants(broker->keyspace, topic);
}

static void settle(sk_broker *broker, sk_mqtt_restate *restate, sk_slice topic)
{
    const sk_space_record *owner = sk_catalogue_owner(&broker->engines->spaces->cache.known, topic);
    const sk_space *space = owner ? sk_spaces_find(broker->engines->spaces, owner->id) : NULL;
    if (space && !sk_mergespace_takes_topics(space->machine)) space = NULL;
    if (space && sk_space_is_loading(space)) return;
    sk_mqtt_message message;
    bool is_ahead = restate == &broker->restate_ahead;
    if (space && differs(broker, restate, topic, &message) &&
        (is_ahead ? sk_mqtt_extension_wants(broker->keyspace, topic) : is_kept(broker, topic))) {
        if (sk_mqtt_peer_find(broker, told_of(restate, topic).mover)) return;
        if (message.qos > 1) message.qos = 1;
        sk_slice bytes = sk_broker_encode(broker, &message), kind = {(const uint8_t[]){SK_MQTT_STEP_RESTATE}, 1};
        sk_mqtt_log_add(broker, is_ahead ? SK_MQTT_RECORD(STEP_AHEAD, .name = kind, .bytes = bytes)
                                         : SK_MQTT_RECORD(STEP_RESTATE, .bytes = bytes));
        // Its event ends the mismatch. If the entry is lost, so is this attachment, and the next one looks again.
        mismatch again = {broker->env->now + grace(broker), broker->spool.last};
        sk_tree_put(&restate->mismatches, topic, (sk_value){.bytes = sk_slice_make(&again, sizeof again)});
        restate->attachment = broker->attachment.id;
        restate->batch = broker->log.last;
    } else {
        forget(restate, topic);
    }
}

static bool has_passed(const sk_broker *broker, const sk_mqtt_restate *restate, uint64_t number)
{
    return restate == &broker->restate_ahead ? sk_mqtt_spool_has_gone_ahead(broker, number)
                                             : sk_mqtt_spool_has_passed(broker, number);
}

// The loser was moved before the spool had to wait. The registry need not wait with the sessions for the winner.
static void pass_ahead(sk_broker *broker, sk_slice topic, uint64_t spooled)
{
    if (told_of(&broker->restate_ahead, topic).sequence || !sk_mqtt_spool_has_gone_ahead(broker, spooled) ||
        !sk_mqtt_extension_wants(broker->keyspace, topic))
        return;
    told last = told_of(&broker->restate, topic);
    sk_tree_put(&broker->restate_ahead.told, topic, (sk_value){.bytes = sk_slice_make(&last, sizeof last)});
    compare(broker, &broker->restate_ahead, topic);
}

static sk_ns deadline(const sk_broker *broker, const sk_mqtt_restate *restate)
{
    bool under_way = restate->attachment == broker->attachment.id && restate->batch > broker->log.completed;
    if (!restate->mismatches.count || !broker->attachment.id || broker->attachment.leaving || under_way ||
        sk_mqtt_lane_is_full(broker, &broker->log))
        return SK_NEVER;
    return restate->due_at;
}

static void turn(sk_broker *broker, sk_mqtt_restate *restate)
{
    if (broker->env->now < deadline(broker, restate)) return;
    sk_buffer topic = {0};
    for (size_t i = 0; i < LOOKS_A_TURN && !sk_mqtt_lane_is_full(broker, &broker->log); i++) {
        sk_slice key;
        sk_value value;
        mismatch one;
        if (!sk_tree_at(&restate->mismatches, restate->next, &key, &value)) {
            restate->next = 0;
            restate->due_at = broker->env->now + grace(broker) / 2;
            break;
        }
        memcpy(&one, value.bytes.data, sizeof one);
        sk_buffer_set(&topic, key);
        uint64_t count = restate->mismatches.count;
        if (broker->env->now >= one.due && has_passed(broker, restate, one.spooled))
            settle(broker, restate, sk_buffer_slice(&topic));
        else if (broker->env->now >= one.due && restate == &broker->restate)
            pass_ahead(broker, sk_buffer_slice(&topic), one.spooled);
        restate->next += restate->mismatches.count == count;
    }
    sk_buffer_deinit(&topic);
}

void sk_mqtt_restate_on_moved(sk_broker *broker, const sk_mqtt_record *event)
{
    sk_mqtt_message message;
    if (broker->env->level < SK_LEVEL_4 || !sk_mqtt_message_read(event->bytes, &message)) return;
    bool is_ahead = event->kind == SK_MQTT_EVENT_MOVED_AHEAD;
    if (!is_ahead) on_moved(broker, &broker->restate, event, message);
    if (is_ahead || (event->kind == SK_MQTT_EVENT_MOVED && told_of(&broker->restate_ahead, message.topic).sequence))
        on_moved(broker, &broker->restate_ahead, event, message);
}

void sk_mqtt_restate_on_retained(sk_broker *broker, sk_slice topic, bool heard_by_all)
{
    on_retained(broker, &broker->restate, topic, heard_by_all);
    on_retained(broker, &broker->restate_ahead, topic, heard_by_all);
}

void sk_mqtt_restate_turn(sk_broker *broker)
{
    turn(broker, &broker->restate);
    turn(broker, &broker->restate_ahead);
}

sk_ns sk_mqtt_restate_deadline(const sk_broker *broker)
{
    return sk_earlier(deadline(broker, &broker->restate), deadline(broker, &broker->restate_ahead));
}
