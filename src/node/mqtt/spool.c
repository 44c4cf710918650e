#include "node/mqtt/spool.h"

#include <inttypes.h>
#include <stdio.h>
#include "mqtt/topic.h"
#include "node/mqtt/lanes.h"
#include "redis/mergespace/mergespace.h"

#define SPOOL "#spool/"

enum { KEY_SIZE = sizeof SPOOL - 1 + 8 + 1 + 16 + 1 + 16, ORIGIN_SIZE = sizeof SPOOL - 1 + 8 };
enum { MOVED_MAX = 1024, MOVED_BYTES_MAX = 256 * 1024 }; // at a time

typedef struct moved {
    uint32_t space;
    uint8_t key[KEY_SIZE];
} moved;

bool sk_mqtt_is_eldest(const sk_broker *broker)
{
    for (size_t i = 0; i < broker->peer_count; i++) {
        if (broker->peers[i].life < broker->life) return false;
    }
    return broker->life && !broker->leaving;
}

uint64_t sk_mqtt_merged_expiry(const sk_broker *broker, uint64_t wall_ms)
{
    if (!wall_ms) return 0;
    uint64_t now_ms = sk_wall_look(broker->members).now_ms;
    return wall_ms > now_ms ? sk_broker_now_ms(broker) + (wall_ms - now_ms) : 1;
}

static void spell(char key[KEY_SIZE + 1], sk_node_id node, uint64_t boot, uint64_t count)
{
    snprintf(key, KEY_SIZE + 1, SPOOL "%08" PRIx32 "/%016" PRIx64 "/%016" PRIx64, (uint32_t)node, boot, count);
}

void sk_mqtt_spool_add(sk_broker *broker, sk_mqtt_order order, sk_slice message)
{
    char key[KEY_SIZE + 1];
    // A new directory counts its boots from the start, while keys of the old one may be left.
    if (!broker->merged.spooled) broker->merged.spooled = sk_wall_look(broker->members).now_ms << 20;
    spell(key, broker->env->identity.node, broker->env->identity.boot, ++broker->merged.spooled);
    sk_buffer step = {0};
    sk_mqtt_record_write(&step, &(sk_mqtt_record){SK_MQTT_STEP_MERGED, broker->totals.sequence, .bytes = message});
    sk_mqtt_write(broker, order, 3, (sk_slice[]){sk_slice_text("set"), sk_slice_text(key), sk_buffer_slice(&step)});
    sk_buffer_deinit(&step);
}

void sk_mqtt_spool_note(sk_broker *broker, const sk_space *space, sk_slice key, bool exists)
{
    if (key.size != KEY_SIZE || !sk_prefix_begins(sk_slice_text(SPOOL), key)) return;
    if (exists) sk_tree_put(&broker->merged.spool, key, (sk_value){.meta = space->id});
    else sk_tree_remove(&broker->merged.spool, key);
}

static bool is_away(const sk_broker *broker, sk_node_id node)
{
    for (size_t i = 0; i < broker->peer_count; i++) {
        if (broker->peers[i].node == node) return false;
    }
    return !sk_peer_linked(broker->members, node);
}

static sk_node_id origin_of(sk_slice key)
{
    uint32_t node = 0;
    for (size_t i = sizeof SPOOL - 1; i < ORIGIN_SIZE; i++)
        node = node << 4 | (uint32_t)((key.data[i] + (key.data[i] > '9' ? 9 : 0)) & 15);
    return (sk_node_id)node;
}

// Places the cursor at the first key that this node should move. False: there is none.
static bool seek_ours(const sk_broker *broker, sk_tree_cursor *cursor)
{
    uint8_t from[ORIGIN_SIZE + 1] = {0};
    for (sk_slice key;; from[ORIGIN_SIZE] = UINT8_MAX) {
        sk_tree_seek(cursor, &broker->merged.spool, sk_slice_make(from, sizeof from));
        if (!sk_tree_next(cursor, &key, NULL) || memcmp(key.data, from, ORIGIN_SIZE) == 0) return false;
        memcpy(from, key.data, ORIGIN_SIZE);
        sk_node_id origin = origin_of(key);
        if (origin != broker->env->identity.node && !(sk_mqtt_is_eldest(broker) && is_away(broker, origin))) continue;
        sk_tree_seek(cursor, &broker->merged.spool, sk_slice_make(from, ORIGIN_SIZE));
        return true;
    }
}

// Anybody who may write the space could have made the key. Returns the bytes logged.
static size_t log_step(sk_broker *broker, const sk_space *space, sk_slice key)
{
    sk_reader reader = sk_reader_make(sk_mergespace_register(space->machine, key).value);
    sk_mqtt_record step;
    sk_mqtt_message message;
    if (!sk_mqtt_record_next(&reader, &step) || !sk_mqtt_message_read(step.bytes, &message) || message.qos > 1 ||
        !sk_mqtt_topic_valid(message.topic) || !sk_prefix_begins(sk_buffer_slice(&space->prefix), message.topic))
        return 0;
    message.expires_ms = sk_mqtt_merged_expiry(broker, message.expires_ms);
    sk_buffer_clear(&broker->encoded);
    sk_mqtt_message_write(&broker->encoded, &message);
    sk_mqtt_log_add(broker,
                    &(sk_mqtt_record){SK_MQTT_STEP_MERGED, step.first, .bytes = sk_buffer_slice(&broker->encoded)});
    broker->counts.logged++;
    return broker->encoded.size;
}

static void begin_move(sk_broker *broker, sk_tree_cursor *cursor)
{
    sk_buffer *moving = &broker->merged.moving;
    sk_slice key;
    sk_value value;
    for (size_t count = 0, bytes = 0;
         count < MOVED_MAX && bytes < MOVED_BYTES_MAX && sk_tree_next(cursor, &key, &value); count++) {
        if (count && memcmp(key.data, ((const moved *)(const void *)moving->data)->key, ORIGIN_SIZE) != 0) break;
        moved one = {.space = (uint32_t)value.meta};
        memcpy(one.key, key.data, KEY_SIZE);
        sk_buffer_append(moving, &one, sizeof one);
        const sk_space *space = sk_spaces_find(broker->engines->spaces, one.space);
        if (space) bytes += log_step(broker, space, key);
    }
    broker->merged.moving_life = broker->life;
    broker->merged.moving_batch = broker->log.last;
}

static void end_move(sk_broker *broker)
{
    const moved *list = (const moved *)(const void *)broker->merged.moving.data;
    size_t count = broker->merged.moving.size / sizeof *list;
    sk_buffer words = {0};
    sk_slice *argv = (sk_slice *)(void *)sk_buffer_reserve(&words, (count + 1) * sizeof *argv);
    argv[0] = sk_slice_text("del");
    for (size_t i = 0, argc = 1; i < count; i++) {
        argv[argc++] = sk_slice_make(list[i].key, KEY_SIZE);
        sk_tree_remove(&broker->merged.spool, argv[argc - 1]);
        if (i + 1 < count && list[i + 1].space == list[i].space) continue;
        sk_space *space = sk_spaces_find(broker->engines->spaces, list[i].space);
        if (space) sk_mqtt_write(broker, (sk_mqtt_order){.space = space, .removes = true}, argc, argv);
        argc = 1;
    }
    sk_buffer_deinit(&words);
}

static bool move_is_over(const sk_broker *broker)
{
    return broker->merged.moving_life != broker->life || broker->merged.moving_batch <= broker->log.completed;
}

static bool may_begin(const sk_broker *broker, sk_tree_cursor *cursor)
{
    return broker->merged.spool.count && broker->life && !broker->leaving &&
           !sk_mqtt_lane_is_full(broker, &broker->log) && seek_ours(broker, cursor);
}

// A key that stayed would be moved again after a restart, however much later.
void sk_mqtt_spool_turn(sk_broker *broker)
{
    sk_mqtt_merged *merged = &broker->merged;
    if (merged->moving.size && !merged->remove_at && move_is_over(broker))
        merged->remove_at = merged->moving_life == broker->life ? 1 : SK_NEVER;
    if (merged->remove_at && broker->env->now >= merged->remove_at && !merged->removing) {
        merged->remove_at = SK_NEVER;
        end_move(broker);
    }
    if (merged->moving.size && (merged->remove_at != SK_NEVER || merged->removing)) return;
    sk_buffer_deinit(&merged->moving);
    merged->remove_at = 0;
    sk_tree_cursor cursor;
    if (may_begin(broker, &cursor)) begin_move(broker, &cursor);
}

sk_ns sk_mqtt_spool_deadline(const sk_broker *broker)
{
    const sk_mqtt_merged *merged = &broker->merged;
    sk_tree_cursor cursor;
    if (!merged->spaces.size || merged->removing) return SK_NEVER;
    if (merged->remove_at) return merged->remove_at == SK_NEVER ? 0 : merged->remove_at;
    return (merged->moving.size ? move_is_over(broker) : may_begin(broker, &cursor)) ? 0 : SK_NEVER;
}
