#include "site/broker/node/deliver.h"

#include "mqtt/topic.h"
#include "site/broker/node/budget.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/passed.h"
#include "site/broker/node/recent.h"
#include "site/broker/node/replay.h"
#include "site/broker/node/subscriptions.h"

enum {
    FEW_MAX = 8,    // subscribers; a message for no more passes the deferred ones, unless that changes their order
    WIDE_FROM = 64, // subscribers; output for so many is written in slices
    OVERTIME = 4,   // budgets that a turn may spend on a full list of deferred messages before it drops QoS 0
};

typedef struct match {
    sk_mqtt_options options;
    uint32_t previous; // of the same connection, plus 1
} match;

typedef struct deferred_message {
    sk_mqtt_copy *message;
    uint64_t number, sequence, steps;
    unsigned receivers;
    // Only for a member of a group.
    sk_mqtt_copy *id;
    uint64_t token;
    sk_mqtt_options options;
} deferred_message;

// ---- To the subscribers ----

static bool stores(const sk_mqtt_connection *connection, const sk_mqtt_outgoing *outgoing, sk_mqtt_options options,
                   unsigned receivers)
{
    return connection->stored && (outgoing->message.qos || (receivers & SK_MQTT_AS_IF_STORED)) &&
           (options & SK_MQTT_OPTION_QOS);
}

// The copies that its session stores go together.
static inline void offer(sk_mqtt_connection *connection, sk_mqtt_outgoing *outgoing, sk_mqtt_options *options,
                         size_t count, unsigned receivers)
{
    if (count > 1) count = sk_mqtt_copies(options, count, outgoing->message.publisher == connection->publisher);
    size_t stored = 0;
    for (size_t i = 0; i < count; i++) {
        if (stores(connection, outgoing, options[i], receivers)) options[stored++] = options[i];
        else if (!(receivers & SK_MQTT_TO_OTHERS)) continue;
        else if (connection->cut_off && connection->reader)
            sk_mqtt_replay_offer(connection->reader, outgoing, options[i]);
        else sk_mqtt_offer(connection, outgoing, &options[i], 1);
    }
    if (stored && (receivers & SK_MQTT_TO_STORING)) sk_mqtt_offer(connection, outgoing, options, stored);
}

static void note_filter(void *context, void *filter)
{
    sk_buffer_append(context, (const void *)&filter, sizeof filter);
}

// Those that match a topic. They are in the broker's scratch.
typedef struct audience {
    sk_mqtt_filter *const *filters;
    size_t count, subscribers;
} audience;

static audience audience_of(sk_broker *broker, sk_slice topic)
{
    sk_buffer_clear(&broker->matched);
    audience found = {.count = sk_mqtt_trie_match(&broker->subscriptions.trie, topic, note_filter, &broker->matched)};
    found.filters = (sk_mqtt_filter *const *)(void *)broker->matched.data;
    for (size_t i = 0; i < found.count; i++) found.subscribers += found.filters[i]->count;
    return found;
}

// Each connection is offered the message once, with all of its filters that match.
static void offer_merged(sk_broker *broker, sk_mqtt_outgoing *outgoing, audience to, unsigned receivers)
{
    sk_buffer_clear(&broker->matches);
    sk_buffer_clear(&broker->targets);
    uint32_t matches = 0;
    broker->match_round++;
    for (size_t i = 0; i < to.count; i++) {
        const sk_mqtt_filter *filter = to.filters[i];
        for (const sk_mqtt_subscriber *one = filter->list; one < filter->list + filter->count; one++) {
            if (one->since > outgoing->number) continue;
            sk_mqtt_connection *connection = one->connection;
            bool first = connection->match_round != broker->match_round;
            if (first) sk_buffer_append(&broker->targets, (const void *)&connection, sizeof(sk_mqtt_connection *));
            sk_buffer_append(&broker->matches, &(match){one->options, first ? 0 : connection->match}, sizeof(match));
            connection->match_round = broker->match_round;
            connection->match = ++matches;
        }
    }
    broker->budget.steps += matches;
    const match *list = (const match *)(const void *)broker->matches.data;
    sk_mqtt_connection *const *targets = (sk_mqtt_connection *const *)(const void *)broker->targets.data;
    sk_buffer_clear(&broker->options);
    sk_mqtt_options *options =
        (sk_mqtt_options *)(void *)sk_buffer_reserve(&broker->options, to.count * sizeof *options);
    for (size_t i = 0; i < broker->targets.size / sizeof(sk_mqtt_connection *); i++) {
        size_t from = to.count;
        for (uint32_t at = targets[i]->match; at; at = list[at - 1].previous) options[--from] = list[at - 1].options;
        offer(targets[i], outgoing, options + from, to.count - from, receivers);
    }
}

static void fan_out(sk_broker *broker, sk_mqtt_outgoing *outgoing, audience to, unsigned receivers)
{
    broker->budget.wide = to.subscribers >= WIDE_FROM;
    if (to.count > 1) offer_merged(broker, outgoing, to, receivers);
    for (size_t i = 0; to.count == 1 && i < to.subscribers; i++) {
        const sk_mqtt_subscriber *one = &to.filters[0]->list[i];
        if (one->since < outgoing->number)
            offer(one->connection, outgoing, &(sk_mqtt_options){one->options}, 1, receivers);
    }
    broker->budget.wide = false;
    broker->budget.steps += (int64_t)to.subscribers / 2; // also for those that get nothing
    sk_mqtt_outgoing_end(outgoing);
}

// ---- Deferred messages ----

static void take_first(sk_broker *broker, deferred_message *out)
{
    sk_mqtt_deferred *deferred = &broker->deferred;
    *out = *(deferred_message *)sk_ring_at(&deferred->messages, 0);
    sk_ring_pop_front(&deferred->messages, 1);
    deferred->bytes -= sizeof *out + sizeof *out->message + out->message->size + sk_mqtt_copy_bytes(out->id).size;
    deferred->steps -= out->steps;
    deferred->done = out->number;
    if (!deferred->messages.count) sk_ring_deinit(&deferred->messages);
}

static void deliver_first(sk_broker *broker)
{
    deferred_message first;
    take_first(broker, &first);
    sk_mqtt_outgoing outgoing = {
        .sequence = first.sequence, .number = first.number, .shared = first.id != NULL, .copy = first.message};
    bool good = sk_mqtt_message_read(sk_mqtt_copy_bytes(first.message), &outgoing.message);
    SK_ASSERT(good);
    broker->budget.steps += SK_MQTT_STEPS_OF_LOOKUP;
    if (!first.id) {
        fan_out(broker, &outgoing, audience_of(broker, outgoing.message.topic), first.receivers);
        return;
    }
    sk_mqtt_connection *member = sk_mqtt_find(broker, sk_mqtt_copy_bytes(first.id));
    if (member && member->token == first.token) sk_mqtt_offer(member, &outgoing, &first.options, 1);
    sk_mqtt_copy_release(first.id);
    sk_mqtt_outgoing_end(&outgoing);
}

// The origin's budget keeps the list short, so it fills only if other nodes send more than this one can pass on.
// False: the message is dropped.
static bool defer(sk_broker *broker, sk_mqtt_outgoing *outgoing, deferred_message one)
{
    sk_mqtt_deferred *deferred = &broker->deferred;
    while (deferred->bytes > sk_mqtt_deferred_bytes_max(broker)) {
        if (!outgoing->message.qos && broker->budget.steps > (int64_t)OVERTIME * broker->config->steps_max)
            return false;
        deliver_first(broker);
    }
    one.message = sk_mqtt_outgoing_copy(outgoing);
    one.number = outgoing->number;
    one.sequence = outgoing->sequence;
    sk_mqtt_outgoing_end(outgoing);
    if (!deferred->messages.count) sk_ring_init(&deferred->messages, sizeof one);
    *(deferred_message *)sk_ring_push(&deferred->messages) = one;
    deferred->bytes += sizeof one + sizeof *one.message + one.message->size + sk_mqtt_copy_bytes(one.id).size;
    deferred->steps += one.steps;
    broker->budget.last_deferred = one.number;
    return true;
}

static bool must_defer(const sk_broker *broker, audience to)
{
    bool few = to.subscribers <= FEW_MAX && to.subscribers <= broker->config->steps_max / 2;
    if (!few) return broker->deferred.messages.count || sk_mqtt_budget_is_spent(broker);
    for (size_t i = 0; broker->deferred.messages.count && i < to.count; i++) {
        for (size_t at = 0; at < to.filters[i]->count; at++) {
            if (sk_mqtt_has_deferred(to.filters[i]->list[at].connection)) return true;
        }
    }
    return false;
}

void sk_mqtt_deliver_deferred(sk_broker *broker)
{
    if (!broker->deferred.messages.count) return;
    do deliver_first(broker);
    while (broker->deferred.messages.count && !sk_mqtt_budget_is_spent(broker));
}

void sk_mqtt_deferred_deinit(sk_broker *broker)
{
    for (deferred_message first; broker->deferred.messages.count;) {
        take_first(broker, &first);
        sk_mqtt_copy_release(first.message);
        sk_mqtt_copy_release(first.id);
    }
}

// ---- New messages ----

static bool is_linked(sk_broker *broker, sk_slice topic)
{
    sk_mqtt_routes routes = sk_mqtt_routes_of(broker->keyspace, topic, &broker->routes, &broker->key);
    for (size_t i = 0; i < routes.count; i++) {
        if (routes.list[i].kind == SK_MQTT_ROUTE_CHANNELS) return true;
    }
    return false;
}

void sk_mqtt_deliver(sk_broker *broker, const sk_mqtt_message *message, uint64_t sequence, unsigned receivers)
{
    if (broker->recent.until != SK_NEVER && (receivers & SK_MQTT_TO_CHANNELS)) sk_mqtt_recent_note(broker, message);
    if (broker->engines->spaces->overheard && (receivers & SK_MQTT_TO_CHANNELS) && is_linked(broker, message->topic))
        sk_subscribers_deliver(broker->channels,
                               &(sk_notice){SK_NOTICE_MESSAGE, .name = message->topic, .text = message->payload});
    audience to = audience_of(broker, message->topic);
    if (!to.count) return;
    sk_mqtt_outgoing outgoing = {.message = *message, .sequence = sequence, .number = ++broker->numbered};
    uint64_t steps = to.subscribers * sk_mqtt_steps_of(sk_mqtt_message_size(message));
    broker->budget.incurred += steps;
    if (!must_defer(broker, to)) {
        fan_out(broker, &outgoing, to, receivers);
        return;
    }
    for (size_t i = 0; i < to.count; i++) to.filters[i]->deferred = outgoing.number;
    if (!defer(broker, &outgoing, (deferred_message){.steps = steps, .receivers = receivers}))
        broker->counts.dropped += to.subscribers;
}

void sk_mqtt_deliver_merged(sk_broker *broker, const sk_mqtt_message *message)
{
    sk_buffer stops = {0};
    (void)sk_mqtt_find_stops(broker, message, 0, &stops);
    sk_mqtt_deliver(broker, message, 0, SK_MQTT_TO_OTHERS | SK_MQTT_TO_CHANNELS);
    for (sk_reader rest = sk_reader_make(sk_buffer_slice(&stops)); sk_reader_left(&rest);) {
        sk_mqtt_message stop = sk_mqtt_next_stop(&rest, message);
        sk_mqtt_deliver(broker, &stop, 0, SK_MQTT_TO_OTHERS | SK_MQTT_TO_CHANNELS);
    }
    sk_buffer_deinit(&stops);
}

void sk_mqtt_deliver_share(sk_broker *broker, sk_slice id, sk_mqtt_options options, uint64_t sequence, sk_slice message)
{
    sk_mqtt_connection *connection = sk_mqtt_find(broker, id);
    sk_mqtt_outgoing outgoing = {.sequence = sequence, .number = ++broker->numbered, .shared = true};
    if (!connection || !connection->generation || !sk_mqtt_message_read(message, &outgoing.message)) return;
    uint64_t steps = sk_mqtt_steps_of(message.size);
    broker->budget.incurred += steps;
    if (sk_mqtt_has_deferred(connection)) {
        deferred_message one = {
            .steps = steps, .id = sk_mqtt_copy_of(id), .token = connection->token, .options = options};
        connection->share_deferred = outgoing.number;
        if (defer(broker, &outgoing, one)) return;
        sk_mqtt_copy_release(one.id);
        broker->counts.dropped++;
        return;
    }
    sk_mqtt_offer(connection, &outgoing, &options, 1);
    sk_mqtt_outgoing_end(&outgoing);
}

void sk_mqtt_deliver_channels(sk_broker *broker)
{
    for (size_t i = 0; broker->engines->spaces->overheard && i < broker->engines->active_count; i++) {
        sk_slice rest = sk_buffer_slice(&broker->engines->active[i]->notices);
        for (sk_notice notice; sk_notice_take(&rest, &notice);) {
            if (notice.kind != SK_NOTICE_MESSAGE || notice.text.size > broker->config->packet_size_max) continue;
            if (sk_mqtt_topic_valid(notice.name) && is_linked(broker, notice.name))
                sk_mqtt_deliver(broker, &(sk_mqtt_message){.topic = notice.name, .payload = notice.text}, 0,
                                SK_MQTT_TO_OTHERS);
        }
    }
}

// ---- The overlay. Behind a stamp it has the origin's attachment, and the number of the arrival ----

static bool is_after(const sk_value *entry, sk_mqtt_stamp stamp)
{
    return sk_mqtt_stamp_after((sk_mqtt_stamp){sk_get_u64(entry->bytes.data), sk_get_u64(entry->bytes.data + 8)},
                               stamp);
}

// An entry's `meta` has the weight of its row, and below that what the entry adds to it.
static uint64_t weigh(sk_broker *broker, sk_slice bytes, uint64_t old_meta, bool row_is_known)
{
    sk_mqtt_message message;
    if (!sk_mqtt_message_read(bytes, &message)) return old_meta;
    uint64_t weight = sk_mqtt_retained_weight(&message), row = old_meta >> 32;
    sk_mqtt_retained found;
    if (!row_is_known)
        row = sk_mqtt_retained_get(broker->keyspace, NULL, message.topic, &found)
                  ? sk_mqtt_retained_weight(&found.message)
                  : 0;
    uint64_t growth = weight > row ? weight - row : 0;
    broker->overlay.growth += growth - (uint32_t)old_meta;
    return row << 32 | growth;
}

void sk_mqtt_overlay_put(sk_broker *broker, uint64_t attachment, sk_mqtt_stamp stamp, sk_slice topic, sk_slice message)
{
    sk_value old;
    bool had = sk_tree_get(&broker->local.overlay, topic, &old);
    if (had && is_after(&old, stamp)) return;
    // If the log has overtaken it, its origin has forgotten it, and no save would ever remove it here.
    sk_mqtt_retained row;
    if (!had && (!sk_mqtt_retained_get(broker->keyspace, NULL, topic, &row) || !sk_mqtt_stamp_after(stamp, row.stamp)))
        return;
    uint64_t meta = weigh(broker, message, had ? old.meta : 0, had);
    sk_buffer *value = &broker->env->scratch;
    sk_buffer_clear(value);
    sk_write_u64(value, stamp.sequence);
    sk_write_u64(value, stamp.tick);
    sk_write_u64(value, attachment);
    sk_write_u64(value, ++broker->overlay.arrivals);
    sk_buffer_append_slice(value, message);
    sk_tree_put(&broker->local.overlay, topic, (sk_value){.bytes = sk_buffer_slice(value), .meta = meta});
    if (attachment == broker->attachment.id)
        broker->overlay.save_at = sk_earlier(broker->overlay.save_at, broker->env->now + broker->config->save_interval);
}

void sk_mqtt_overlay_logged(sk_broker *broker, sk_mqtt_stamp stamp, sk_slice topic)
{
    sk_value old;
    if (!broker->local.overlay.count || !sk_tree_get(&broker->local.overlay, topic, &old)) return;
    if (is_after(&old, stamp)) {
        sk_slice message = {old.bytes.data + SK_MQTT_OVERLAY_HEAD, old.bytes.size - SK_MQTT_OVERLAY_HEAD};
        sk_tree_set_meta(&broker->local.overlay, topic, weigh(broker, message, old.meta, false));
        return;
    }
    broker->overlay.growth -= (uint32_t)old.meta;
    sk_tree_remove(&broker->local.overlay, topic);
}

void sk_mqtt_overlay_save(sk_broker *broker, bool even_if_empty)
{
    broker->overlay.save_at = SK_NEVER;
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, &broker->local.overlay, (sk_slice){0});
    for (sk_value value; sk_tree_next(&cursor, NULL, &value);) {
        const uint8_t *at = value.bytes.data;
        bool foreign = false;
        for (size_t i = 0; i < broker->peers.count; i++)
            foreign |= broker->peers.list[i].attachment == sk_get_u64(at + 16);
        if (foreign) continue;
        sk_mqtt_log_add(broker,
                        SK_MQTT_RECORD(STEP_SAVE, .stamp = {sk_get_u64(at), sk_get_u64(at + 8)},
                                       .bytes = {at + SK_MQTT_OVERLAY_HEAD, value.bytes.size - SK_MQTT_OVERLAY_HEAD}));
    }
    if (even_if_empty) sk_mqtt_log_add(broker, &(sk_mqtt_record){.kind = SK_MQTT_STEP_SAVED});
}
