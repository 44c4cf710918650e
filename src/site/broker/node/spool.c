#include "site/broker/node/spool.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/hash.h"
#include "base/level.h"
#include "mqtt/topic.h"
#include "node/space/other_times.h"
#include "site/broker/node/added_subscriptions.h"
#include "site/broker/node/expiry.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/links.h"
#include "site/broker/node/lone_times.h"
#include "site/broker/node/pace.h"
#include "site/broker/node/received.h"
#include "site/broker/state/ahead.h"
#include "site/broker/state/extension.h"
#include "redis/keyspace/site_time.h"
#include "redis/mergespace/mergespace.h"
#include "site/broker/state/moved.h"
#include "site/broker/state/publish.h"
#include "site/broker/state/waiting.h"

#define SPOOL "#spool/"

enum { DIGITS = 16, ORIGIN_SIZE = sizeof SPOOL - 1 + 8, KEY_SIZE = ORIGIN_SIZE + 2 * (1 + DIGITS) };
// How much of the spool is moved at a time. Each gap in its numbers takes one of the ranges that the log remembers.
enum { MOVED_MAX = 1024, MOVED_BYTES_MAX = 256 * 1024, GAPS_MAX = SK_MQTT_MOVED_RANGES / 4 };
enum { FREE_KEYS_MAX = 64 * 1024 };
// A node that returns gets so many request timeouts to begin. Only it knows the order while its keys are being merged.
enum { STUCK_TIMEOUTS = 15 };

typedef struct moved {
    uint32_t space;
    bool reusable;           // its origin may write the key again
    bool ours;               // and that is this run of this node
    uint64_t guess_began_ms; // of a GUESSED step, which it follows in the value; read_step sets it
    uint8_t key[KEY_SIZE], place[KEY_SIZE];
} moved;

typedef struct move {
    uint64_t bytes;                // that the queues may grow by
    uint64_t run, number, skipped; // of the last message
    size_t gaps;
    bool is_ahead;
} move;

// In ahead.cursors. The move goes on from one entry to the next, so that its numbers make one range.
typedef struct ahead_cursor {
    uint8_t place[KEY_SIZE]; // the last that it has passed
    move all;
} ahead_cursor;

bool sk_mqtt_is_oldest(const sk_broker *broker)
{
    for (size_t i = 0; i < broker->peers.count; i++) {
        if (broker->peers.list[i].attachment < broker->attachment.id) return false;
    }
    return broker->attachment.id && !broker->attachment.leaving;
}

static void spell(char key[KEY_SIZE + 1], sk_node_id node, uint64_t boot, uint64_t count)
{
    snprintf(key, KEY_SIZE + 1, SPOOL "%08" PRIx32 "/%016" PRIx64 "/%016" PRIx64, (uint32_t)node, boot, count);
}

static uint64_t number_at(const uint8_t *digits, size_t count)
{
    uint64_t number = 0;
    for (size_t i = 0; i < count; i++) number = number << 4 | ((digits[i] + (digits[i] > '9' ? 9U : 0U)) & 15);
    return number;
}

static sk_node_id origin_of(const uint8_t *key)
{
    return (sk_node_id)number_at(key + sizeof SPOOL - 1, 8);
}

static sk_mqtt_place place_of(const uint8_t *key)
{
    return (sk_mqtt_place){number_at(key + ORIGIN_SIZE + 1, DIGITS), number_at(key + KEY_SIZE - DIGITS, DIGITS)};
}

static sk_slice with_number(char out[KEY_SIZE + 1], sk_slice key, uint64_t number)
{
    memcpy(out, key.data, KEY_SIZE - DIGITS);
    snprintf(out + KEY_SIZE - DIGITS, DIGITS + 1, "%016" PRIx64, number);
    return sk_slice_make(out, KEY_SIZE);
}

// ---- What is in it ----

void sk_mqtt_spool_add(sk_broker *broker, sk_mqtt_write_spec spec, sk_slice message)
{
    sk_mqtt_spool *spool = &broker->spool;
    const sk_identity *identity = &broker->env->identity;
    if (!spool->last) {
        // A new directory counts its boots from the start, while keys of the old one may be left.
        spool->last = sk_wall_look(broker->members).now_ms << 20;
        spool->run = sk_hash_mix(sk_hash_mix(sk_prng_next(&broker->env->prng), identity->mark), identity->boot);
    }
    if (!spool->unmoved_since) spool->unmoved_since = broker->env->now;
    sk_mqtt_pace_count(broker, -1);
    uint64_t in_key = ++spool->last;
    sk_mqtt_record record = {SK_MQTT_STEP_MERGED, .heard = broker->totals.sequence, .bytes = message};
    record.kind = sk_mqtt_lone_note(broker, &spool->lone_runs, &spool->offset_ms, spool->last);
    sk_buffer origin = {0}, step = {0};
    if (broker->env->level >= SK_LEVEL_4) {
        sk_mqtt_origin_write(&origin, &(sk_mqtt_origin){identity->node, spool->run, 0, spec.will});
        record.name = sk_buffer_slice(&origin);
        record.number = spool->last;
    }
    if (record.number && spool->free_keys.size) {
        spool->free_keys.size -= sizeof in_key;
        memcpy(&in_key, spool->free_keys.data + spool->free_keys.size, sizeof in_key);
    }
    char key[KEY_SIZE + 1];
    spell(key, identity->node, identity->boot, in_key);
    sk_mqtt_record_write(&step, &record);
    if (record.kind == SK_MQTT_STEP_GUESSED) sk_write_varint(&step, sk_mqtt_guess_began_ms(broker));
    sk_mqtt_write(broker, spec, 3, (sk_slice[]){sk_slice_text("set"), sk_slice_text(key), sk_buffer_slice(&step)});
    sk_buffer_deinit(&step);
    sk_buffer_deinit(&origin);
}

static void forget_key(sk_mqtt_spool *spool, sk_slice key)
{
    char place[KEY_SIZE + 1];
    sk_value number;
    bool reused = sk_tree_get(&spool->reused, key, &number);
    sk_tree_remove(&spool->messages, reused ? with_number(place, key, number.meta) : key);
    if (reused) sk_tree_remove(&spool->reused, key);
}

void sk_mqtt_spool_note(sk_broker *broker, const sk_space *space, sk_slice key, sk_slice value)
{
    sk_mqtt_spool *spool = &broker->spool;
    if (key.size != KEY_SIZE || !sk_text_begins(key, sk_slice_text(SPOOL))) return;
    sk_reader reader = sk_reader_make(value);
    sk_mqtt_record step;
    char spelled[KEY_SIZE + 1];
    sk_value known;
    bool reused = sk_tree_get(&spool->reused, key, &known);
    // A key that was used in one space may be used in another next, and its removal be heard of later.
    if (!value.size && sk_tree_get(&spool->messages, reused ? with_number(spelled, key, known.meta) : key, &known) &&
        known.meta != space->id)
        return;
    forget_key(spool, key);
    if (!value.size) return;
    reused = sk_mqtt_record_next(&reader, &step) && step.number > place_of(key.data).number;
    sk_slice place = reused ? with_number(spelled, key, step.number) : key, origin = {key.data, ORIGIN_SIZE};
    if (reused) sk_tree_put(&spool->reused, key, (sk_value){.meta = step.number});
    sk_tree_put(&spool->messages, place,
                (sk_value){.bytes = {key.data + KEY_SIZE - DIGITS, reused ? DIGITS : 0}, .meta = space->id});
    if (sk_tree_get(&spool->passed, origin, &known) && sk_slice_compare(place, known.bytes) <= 0)
        sk_tree_remove(&spool->passed, origin);
    if (sk_tree_get(&spool->ahead.cursors, origin, &known) && memcmp(place.data, known.bytes.data, KEY_SIZE) <= 0)
        sk_tree_remove(&spool->ahead.cursors, origin);
}

void sk_mqtt_spool_forget(sk_broker *broker)
{
    sk_tree_drop(&broker->spool.messages);
    sk_tree_drop(&broker->spool.reused);
    sk_tree_drop(&broker->spool.passed);
    sk_tree_drop(&broker->spool.ahead.cursors);
}

static moved entry_of(sk_slice place, const sk_value *value)
{
    moved one = {.space = (uint32_t)value->meta};
    memcpy(one.place, place.data, KEY_SIZE);
    memcpy(one.key, place.data, KEY_SIZE);
    if (value->bytes.size) memcpy(one.key + KEY_SIZE - DIGITS, value->bytes.data, DIGITS);
    return one;
}

// Anybody who may write the space could have made the key. The message's expiry is by the default space's clock.
static bool read_step(const sk_broker *broker, moved *one, sk_mqtt_record *step, sk_mqtt_message *message)
{
    const sk_space *space = sk_spaces_find(broker->engines->spaces, one->space);
    if (!space) return false;
    sk_reader reader = sk_reader_make(sk_mergespace_register(space->machine, sk_slice_make(one->key, KEY_SIZE)).value);
    if (!sk_mqtt_record_next(&reader, step) || !sk_mqtt_message_read(step->bytes, message) || message->qos > 1 ||
        !sk_mqtt_topic_valid(message->topic) || !sk_text_begins(message->topic, sk_buffer_slice(&space->prefix)))
        return false;
    if (step->kind == SK_MQTT_STEP_GUESSED) one->guess_began_ms = sk_read_varint(&reader);
    message->expires_ms = sk_mqtt_expiry_after_wait(broker, message->expires_ms);
    return true;
}

static bool find_own(const sk_broker *broker, sk_mqtt_place after, sk_mqtt_place end, moved *out)
{
    char from[KEY_SIZE + 1], to[KEY_SIZE + 1];
    spell(from, broker->env->identity.node, after.boot, after.number);
    spell(to, broker->env->identity.node, end.boot, end.number);
    sk_tree_cursor cursor;
    sk_slice place;
    sk_value value;
    sk_tree_seek(&cursor, &broker->spool.messages, sk_slice_make(from, sizeof from));
    if (!sk_tree_next(&cursor, &place, &value) || memcmp(place.data, to, KEY_SIZE) > 0) return false;
    *out = entry_of(place, &value);
    // Somebody may have made up a key with other characters than digits. Such a key must not move the cursor backwards.
    sk_mqtt_place found = place_of(out->place);
    return found.boot != after.boot ? found.boot > after.boot : found.number > after.number;
}

// The time of that node's last message. 0: it has none.
static uint64_t newest_time_of(const sk_broker *broker, sk_node_id node)
{
    char end[KEY_SIZE + 1];
    spell(end, node, UINT64_MAX, UINT64_MAX);
    uint64_t before = sk_tree_rank(&broker->spool.messages, sk_slice_make(end, KEY_SIZE));
    sk_slice place;
    sk_value value;
    if (!before || !sk_tree_at(&broker->spool.messages, before - 1, &place, &value) || origin_of(place.data) != node)
        return 0;
    moved last = entry_of(place, &value);
    sk_mqtt_message message;
    return read_step(broker, &last, &(sk_mqtt_record){0}, &message) ? message.arrived_ms : 0;
}

void sk_mqtt_spool_recall_time(sk_broker *broker)
{
    if (broker->spool.last) return;
    sk_other_times_start_guess(broker->home);
    if (sk_wall_own_ms(broker->members) >= SK_WALL_BEGIN_MS && !sk_wall_look(broker->members).is_guess) return;
    uint64_t newest_ms = newest_time_of(broker, broker->env->identity.node);
    if (!newest_ms) return;
    if (newest_ms < SK_WALL_END_MS && newest_ms >= sk_wall_look(broker->members).now_ms)
        sk_wall_logged(broker->members, (int64_t)newest_ms + 1);
    sk_wall_note_mergeable_write(broker->members);
    (void)sk_mqtt_lone_note(broker, &broker->spool.lone_runs, &broker->spool.offset_ms, 0);
}

bool sk_mqtt_spool_has_passed(const sk_broker *broker, uint64_t number)
{
    return !find_own(broker, (sk_mqtt_place){0}, (sk_mqtt_place){broker->env->identity.boot, number}, &(moved){0});
}

bool sk_mqtt_spool_has_gone_ahead(const sk_broker *broker, uint64_t number)
{
    char own[KEY_SIZE + 1];
    spell(own, broker->env->identity.node, 0, 0);
    sk_value row;
    bool has_cursor = broker->spool.ahead.attachment == broker->attachment.id &&
                      sk_tree_get(&broker->spool.ahead.cursors, sk_slice_make(own, ORIGIN_SIZE), &row);
    sk_mqtt_place after = has_cursor ? place_of(row.bytes.data) : (sk_mqtt_place){0};
    return !find_own(broker, after, (sk_mqtt_place){broker->env->identity.boot, number}, &(moved){0});
}

bool sk_mqtt_spool_next(sk_broker *broker, sk_mqtt_place *at, sk_mqtt_place end, sk_mqtt_message *out)
{
    moved one;
    if (!find_own(broker, *at, end, &one)) return false;
    *at = place_of(one.place);
    if (!read_step(broker, &one, &(sk_mqtt_record){0}, out)) *out = (sk_mqtt_message){0};
    return true;
}

bool sk_mqtt_spool_wants(sk_broker *broker, const sk_mqtt_message *message)
{
    sk_mqtt_routes routes = sk_mqtt_routes_of(broker->keyspace, message->topic, &broker->routes, &broker->key);
    bool wanted = sk_mqtt_routes_store(routes, message->qos);
    for (size_t i = 0; i < routes.count; i++) {
        const sk_mqtt_route *route = &routes.list[i];
        bool foreign = sk_link_is_foreign(route->kind);
        wanted |=
            route->kind == SK_MQTT_ROUTE_GROUP || (foreign && message->arrived_ms && route->number > message->heard);
    }
    wanted |= message->qos && sk_mqtt_added_wants(broker, message->topic);
    return wanted || sk_mqtt_bypass_of(broker, message, false) == SK_MQTT_BYPASS_FOUND ||
           sk_mqtt_extension_wants(broker->keyspace, message->topic) ||
           (message->retain && sk_mqtt_get(broker->keyspace, SK_MQTT_NAME(RETAINED, message->topic), &(sk_value){0}));
}

static bool is_wanted_ahead(sk_broker *broker, const sk_mqtt_message *message, uint64_t heard)
{
    sk_mqtt_routes routes = sk_mqtt_routes_of(broker->keyspace, message->topic, &broker->routes, &broker->key);
    for (size_t i = 0; i < routes.count; i++) {
        const sk_mqtt_route *route = &routes.list[i];
        if (sk_link_is_foreign(route->kind) ? route->number > message->heard : sk_link_writes(route->kind)) return true;
    }
    return sk_mqtt_extension_wants(broker->keyspace, message->topic) ||
           sk_mqtt_merged_replaces(broker->keyspace, message, heard);
}

// ---- Moving ----

// Empty: the node has no message here.
static sk_slice first_place_of(const sk_mqtt_spool *spool, sk_node_id node)
{
    char from[KEY_SIZE + 1];
    sk_tree_cursor cursor;
    sk_slice place;
    if (!spool->messages.count) return (sk_slice){0};
    spell(from, node, 0, 0);
    sk_tree_seek(&cursor, &spool->messages, sk_slice_make(from, ORIGIN_SIZE));
    return sk_tree_next(&cursor, &place, NULL) && origin_of(place.data) == node ? place : (sk_slice){0};
}

static sk_ns stuck_at(const sk_broker *broker)
{
    return broker->env->now + STUCK_TIMEOUTS * broker->env->config.request_timeout;
}

// Only their origin knows the ages of lone messages. These may come through a third node just before its own link is up,
// so it gets as long as a stuck one. This row of `passed` says when that time is up.
#define LONE_ROW(node) sk_slice_make((const sk_node_id[]){(node), 0}, 2 * sizeof(sk_node_id))

static bool is_lone(const sk_broker *broker, const moved *one, const sk_mqtt_record *step)
{
    return step->kind == SK_MQTT_STEP_LONE ||
           (step->kind == SK_MQTT_STEP_GUESSED && one->guess_began_ms != sk_mqtt_guess_began_ms(broker));
}

static bool awaits_origin(const sk_broker *broker, sk_node_id node)
{
    sk_value row;
    return sk_tree_get(&broker->spool.passed, LONE_ROW(node), &row) && broker->env->now < row.meta;
}

static bool begins_to_await(sk_broker *broker, moved *one)
{
    sk_node_id node = origin_of(one->key);
    const sk_peer *peer = sk_members_peer(broker->members, node);
    sk_mqtt_record step;
    sk_mqtt_message message;
    if (!peer || peer->linked || sk_tree_get(&broker->spool.passed, LONE_ROW(node), &(sk_value){0})) return false;
    if (!read_step(broker, one, &step, &message) || !is_lone(broker, one, &step)) return false;
    sk_tree_put(&broker->spool.passed, LONE_ROW(node), (sk_value){.meta = stuck_at(broker)});
    return true;
}

// A linked peer is *stuck* if its first message stays for long. Its attachment proves nothing, since it can order one
// without being able to apply it. Under the peer's bare id, `passed` has that message's place and when its time is up.
// Below level 4 nobody is stuck: the log would take a message twice if both nodes moved it.
static void watch_peers(sk_broker *broker)
{
    sk_tree *rows = &broker->spool.passed;
    bool watches = broker->env->level >= SK_LEVEL_4 && sk_mqtt_is_oldest(broker);
    for (size_t i = 0; i < broker->members->peer_count; i++) {
        const sk_peer *peer = &broker->members->peers[i];
        sk_slice id = sk_slice_make(&peer->id, sizeof peer->id);
        sk_slice first = watches && peer->linked ? first_place_of(&broker->spool, peer->id) : (sk_slice){0};
        sk_value row;
        if (!first.size) sk_tree_remove(rows, id);
        else if (!sk_tree_get(rows, id, &row) || !sk_slice_equal(row.bytes, first))
            sk_tree_put(rows, id, (sk_value){.bytes = first, .meta = stuck_at(broker)});
        if (peer->linked) sk_tree_remove(rows, LONE_ROW(peer->id));
    }
}

static bool is_away(const sk_broker *broker, sk_node_id node)
{
    sk_value row;
    if (sk_tree_get(&broker->spool.passed, sk_slice_make(&node, sizeof node), &row) && broker->env->now >= row.meta)
        return true;
    for (size_t i = 0; i < broker->peers.count; i++) {
        if (broker->peers.list[i].node == node) return false;
    }
    return !sk_peer_linked(broker->members, node) && !awaits_origin(broker, node);
}

// Whether the message must stay in the spool for the waiting rows' quota. Its origin's later ones keep behind it.
static bool is_held(const sk_broker *broker, moved one)
{
    sk_mqtt_record step;
    sk_mqtt_message message;
    sk_mqtt_origin origin;
    if (!sk_mqtt_waiting_is_full(broker->keyspace, &broker->totals) || !read_step(broker, &one, &step, &message))
        return false;
    if (step.number && sk_mqtt_origin_read(step.name, &origin) &&
        sk_mqtt_links_have_had(broker->keyspace, &origin, step.number))
        return false;
    return sk_mqtt_waiting_holds(broker->keyspace, &broker->totals, &message);
}

// Places the cursor at the first message that this node should move. False: there is none.
// Unless `after` is NULL, only origins behind that place's count.
static bool seek_ours(const sk_broker *broker, const uint8_t *after, sk_tree_cursor *cursor)
{
    const sk_mqtt_spool *spool = &broker->spool;
    uint8_t from[KEY_SIZE + 1] = {0};
    if (after) {
        memcpy(from, after, ORIGIN_SIZE);
        from[ORIGIN_SIZE] = UINT8_MAX;
    }
    for (sk_slice place;; from[ORIGIN_SIZE] = UINT8_MAX) {
        sk_tree_seek(cursor, &spool->messages, sk_slice_make(from, ORIGIN_SIZE + 1));
        if (!sk_tree_next(cursor, &place, NULL) || memcmp(place.data, from, ORIGIN_SIZE) == 0) return false;
        memcpy(from, place.data, KEY_SIZE);
        sk_node_id origin = origin_of(from);
        if (origin != broker->env->identity.node && !(sk_mqtt_is_oldest(broker) && is_away(broker, origin))) continue;
        sk_value last;
        bool passed = sk_members_peer(broker->members, origin) &&
                      sk_tree_get(&spool->passed, sk_slice_make(from, ORIGIN_SIZE), &last);
        if (passed) memcpy(from, last.bytes.data, KEY_SIZE);
        sk_tree_seek(cursor, &spool->messages, sk_slice_make(from, KEY_SIZE + (size_t)passed));
        sk_tree_cursor ahead = *cursor;
        sk_value value;
        if (sk_tree_next(&ahead, &place, &value) && memcmp(place.data, from, ORIGIN_SIZE) == 0 &&
            !is_held(broker, entry_of(place, &value)))
            return true;
    }
}

// False: its true time is not known.
static bool restamp(sk_broker *broker, const moved *one, const sk_mqtt_record *step, sk_mqtt_message *message)
{
    if (origin_of(one->key) == broker->env->identity.node) {
        sk_ns age_min = one->ours ? 0 : broker->env->now - broker->env->started;
        return sk_mqtt_lone_restamp(broker, &broker->spool.lone_runs, one->ours ? step->number : 0, age_min, message);
    }
    sk_buffer runs = {0};
    sk_mqtt_lone_assume(broker, &runs, newest_time_of(broker, origin_of(one->key)));
    (void)sk_mqtt_lone_restamp(broker, &runs, 0, 0, message);
    sk_buffer_deinit(&runs);
    return false;
}

// Gives the message its best time. Returns the kind of step that tells the log what that time is worth.
static enum sk_mqtt_record_kind settle_time(sk_broker *broker, const moved *one, const sk_mqtt_record *step,
                                            sk_mqtt_message *message)
{
    if (broker->env->level < SK_LEVEL_6) return SK_MQTT_STEP_MERGED;
    if (!is_lone(broker, one, step)) return step->kind == SK_MQTT_STEP_GUESSED ? step->kind : SK_MQTT_STEP_MERGED;
    bool is_sure = sk_site_time_is_sure(broker->keyspace);
    if (!(is_sure && one->ours) && sk_mqtt_guess_restamp(broker, one->guess_began_ms, message))
        return SK_MQTT_STEP_MERGED;
    if (!restamp(broker, one, step, message)) return SK_MQTT_STEP_LONE;
    return is_sure ? SK_MQTT_STEP_MERGED : SK_MQTT_STEP_GUESSED;
}

// Only a step with its last number makes the log forget a range, so that one is logged even if nobody wants it any more.
static bool ends_range_ahead(const sk_broker *broker, uint64_t run, uint64_t number)
{
    return sk_mqtt_ahead_has(broker->keyspace, run, number) && !sk_mqtt_ahead_has(broker->keyspace, run, number + 1);
}

// What was spooled without knowing who wants it is left out here.
// False: it cannot go ahead, since it was spooled below level 4 and has no number.
static bool log_step(sk_broker *broker, moved *one, move *all)
{
    sk_mqtt_record step;
    sk_mqtt_message message;
    sk_mqtt_origin origin = {0};
    if (!read_step(broker, one, &step, &message)) return true;
    one->reusable = step.number && sk_mqtt_origin_read(step.name, &origin);
    if (all->is_ahead && !one->reusable) return false;
    one->ours = one->reusable && origin.run == broker->spool.run && origin_of(one->key) == broker->env->identity.node &&
                place_of(one->key).boot == broker->env->identity.boot;
    bool follows = origin.run == all->run && step.number == all->number + 1;
    all->gaps += one->reusable && !follows;
    origin.skipped = follows ? all->skipped : 0;
    all->run = origin.run;
    all->number = step.number;
    all->skipped = origin.skipped + 1;
    bool is_wanted = all->is_ahead
                         ? is_wanted_ahead(broker, &message, step.heard) &&
                               !sk_mqtt_links_have_had(broker->keyspace, &origin, step.number)
                         : sk_mqtt_spool_wants(broker, &message) || ends_range_ahead(broker, origin.run, step.number);
    if (!is_wanted) return true;
    all->skipped = 0;
    sk_mqtt_message spooled = message;
    enum sk_mqtt_record_kind kind = settle_time(broker, one, &step, &message);
    sk_buffer *bytes = &broker->encoded;
    sk_buffer_clear(bytes);
    sk_mqtt_message_write(bytes, &message);
    if (origin.will.size && broker->env->level >= SK_LEVEL_6) sk_mqtt_message_mark_will(bytes);
    size_t size = bytes->size;
    if (all->is_ahead) {
        sk_write_u8(bytes, (uint8_t)kind);
        kind = SK_MQTT_STEP_AHEAD;
    } else if (message.arrived_ms != spooled.arrived_ms) {
        sk_mqtt_received_restamp(broker, &spooled, message.arrived_ms);
    }
    if (one->reusable) sk_mqtt_origin_write(bytes, &origin);
    sk_mqtt_log_add(broker, &(sk_mqtt_record){kind, .heard = step.heard, .number = one->reusable ? step.number : 0,
                                              .name = sk_buffer_part(bytes, size, bytes->size - size),
                                              .bytes = sk_buffer_part(bytes, 0, size)});
    broker->counts.logged += !all->is_ahead;
    all->bytes += bytes->size + (uint64_t)2 * SK_MQTT_ROW_BYTES;
    return true;
}

// `first` is the place of an origin's next ordinary move. True: more of its messages could go ahead.
static bool go_ahead_of(sk_broker *broker, sk_slice first)
{
    sk_mqtt_spool *spool = &broker->spool;
    sk_slice origin = {first.data, ORIGIN_SIZE}, place;
    ahead_cursor at = {.all.is_ahead = true};
    sk_value value;
    if (sk_tree_get(&spool->ahead.cursors, origin, &value)) memcpy(&at, value.bytes.data, sizeof at);
    uint8_t next[KEY_SIZE + 1] = {0};
    memcpy(next, at.place, KEY_SIZE);
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, &spool->messages,
                 memcmp(next, first.data, KEY_SIZE) < 0 ? first : sk_slice_make(next, sizeof next));
    size_t count = 0;
    bool is_full = false;
    at.all.bytes = 0;
    while (!is_full && sk_tree_next(&cursor, &place, &value) && sk_text_begins(place, origin)) {
        moved one = entry_of(place, &value);
        if (is_held(broker, one) || begins_to_await(broker, &one) || !log_step(broker, &one, &at.all)) break;
        memcpy(at.place, one.place, KEY_SIZE);
        is_full = ++count == MOVED_MAX || at.all.bytes >= MOVED_BYTES_MAX;
    }
    if (count) sk_tree_put(&spool->ahead.cursors, origin, (sk_value){.bytes = sk_slice_make(&at, sizeof at)});
    if (at.all.bytes) spool->ahead.batch = broker->log.last;
    return is_full;
}

// The last steps must have been applied, so that the waiting rows' quota counts them. The log's level may lag this node's.
static bool may_go_ahead(const sk_broker *broker)
{
    return broker->totals.level >= SK_LEVEL_6 && (broker->spool.ahead.attachment != broker->attachment.id ||
                                                  broker->spool.ahead.batch <= broker->log.completed);
}

static void go_ahead(sk_broker *broker, sk_tree_cursor *cursor)
{
    sk_mqtt_spool *spool = &broker->spool;
    if (spool->ahead.attachment != broker->attachment.id) sk_tree_drop(&spool->ahead.cursors);
    spool->ahead.attachment = broker->attachment.id;
    spool->ahead.batch = 0;
    for (sk_slice first; sk_tree_next(cursor, &first, NULL);) {
        spool->ahead.has_more = go_ahead_of(broker, first);
        if (spool->ahead.has_more || !seek_ours(broker, first.data, cursor)) break;
    }
}

static bool is_at_own(const sk_broker *broker, sk_tree_cursor cursor)
{
    sk_slice place;
    return sk_tree_next(&cursor, &place, NULL) && origin_of(place.data) == broker->env->identity.node;
}

// Another node's messages are always a backlog. They arrive in pieces and take turns with this node's own, so the end
// of a move need not be theirs: the pace is remembered for as long as the queues are more than half full.
static void begin_move(sk_broker *broker, sk_tree_cursor *cursor)
{
    sk_mqtt_spool *spool = &broker->spool;
    // A log that stands still lets the spool grow as a cut does, though the node stays attached.
    spool->backlog |=
        spool->unmoved_since && broker->env->now > spool->unmoved_since + broker->env->config.request_timeout;
    bool own = is_at_own(broker, *cursor), paced = !own || spool->backlog;
    uint64_t room = paced ? sk_mqtt_pace_room(broker) : MOVED_BYTES_MAX;
    if (!room && may_go_ahead(broker)) go_ahead(broker, cursor);
    if (!room) return;
    move all = {0};
    bool ended = false;
    for (size_t count = 0; count < MOVED_MAX && all.bytes < MOVED_BYTES_MAX && all.bytes < room && all.gaps < GAPS_MAX;
         count++) {
        sk_slice place;
        sk_value value;
        ended = !sk_tree_next(cursor, &place, &value) ||
                (count && memcmp(place.data, ((const moved *)(const void *)spool->moving.data)->key, ORIGIN_SIZE) != 0);
        if (ended) break;
        moved one = entry_of(place, &value);
        if (is_held(broker, one) || (!own && begins_to_await(broker, &one))) break;
        (void)log_step(broker, &one, &all);
        sk_buffer_append(&spool->moving, &one, sizeof one);
    }
    spool->moving_attachment = broker->attachment.id;
    spool->moving_batch = broker->log.last;
    if (own) spool->unmoved_since = 0;
    if (own && ended) spool->backlog = false;
    sk_mqtt_pace_count(broker, (int64_t)(spool->moving.size / sizeof(moved)));
    if (paced) sk_mqtt_pace_spend(broker, all.bytes);
    if (ended && broker->totals.queued_bytes <= sk_mqtt_bytes_max(broker->keyspace) / 2) sk_mqtt_pace_end(broker);
}

static void end_move(sk_broker *broker)
{
    sk_mqtt_spool *spool = &broker->spool;
    const moved *list = (const moved *)(const void *)spool->moving.data;
    size_t count = spool->moving.size / sizeof *list;
    sk_node_id origin = origin_of(list->key);
    bool of_a_member = origin != broker->env->identity.node && sk_members_peer(broker->members, origin);
    if (of_a_member)
        sk_tree_put(&spool->passed, sk_slice_make(list->key, ORIGIN_SIZE),
                    (sk_value){.bytes = sk_slice_make(list[count - 1].place, KEY_SIZE)});
    sk_buffer words = {0};
    sk_slice *argv = (sk_slice *)(void *)sk_buffer_reserve(&words, (count + 1) * sizeof *argv);
    argv[0] = sk_slice_text("del");
    for (size_t i = 0, argc = 1; i < count; i++) {
        if (!of_a_member || !list[i].reusable) {
            argv[argc++] = sk_slice_make(list[i].key, KEY_SIZE);
            forget_key(spool, argv[argc - 1]);
        }
        if (i + 1 < count && list[i + 1].space == list[i].space) continue;
        sk_space *space = sk_spaces_find(broker->engines->spaces, list[i].space);
        if (space && argc > 1) sk_mqtt_write(broker, (sk_mqtt_write_spec){.space = space, .removes = true}, argc, argv);
        argc = 1;
    }
    sk_buffer_deinit(&words);
    spool->removed = true;
}

static void free_keys(sk_mqtt_spool *spool)
{
    const moved *list = (const moved *)(const void *)spool->moving.data;
    for (size_t i = 0; i < spool->moving.size / sizeof *list; i++) {
        uint64_t number = place_of(list[i].key).number;
        if (list[i].ours && spool->free_keys.size < FREE_KEYS_MAX * sizeof number)
            sk_buffer_append(&spool->free_keys, &number, sizeof number);
    }
}

static bool move_is_over(const sk_broker *broker)
{
    return broker->spool.moving_attachment != broker->attachment.id ||
           broker->spool.moving_batch <= broker->log.completed;
}

static bool may_begin(const sk_broker *broker, sk_tree_cursor *cursor)
{
    // Our time follows a confirmation as soon as that is logged, and would be passed on as a guess until it is applied.
    if (broker->home->clock.is_guess && broker->home->clock.offsets.count) return false;
    return broker->spool.messages.count && broker->attachment.id && !broker->attachment.leaving &&
           !sk_mqtt_lane_is_full(broker, &broker->log) && !sk_mqtt_added_is_due(broker) &&
           seek_ours(broker, NULL, cursor);
}

// A key that stayed would be moved again after a restart, however much later.
void sk_mqtt_spool_turn(sk_broker *broker)
{
    sk_mqtt_spool *spool = &broker->spool;
    watch_peers(broker);
    if (spool->moving.size && !spool->remove_at && move_is_over(broker))
        spool->remove_at = spool->moving_attachment == broker->attachment.id ? 1 : SK_NEVER;
    if (spool->remove_at && broker->env->now >= spool->remove_at && !spool->removing) {
        spool->remove_at = SK_NEVER;
        end_move(broker);
    }
    if (spool->moving.size && (spool->remove_at != SK_NEVER || spool->removing)) return;
    if (spool->removed) free_keys(spool);
    spool->removed = false;
    spool->backlog |= !broker->attachment.id;
    sk_buffer_deinit(&spool->moving);
    spool->remove_at = 0;
    sk_tree_cursor cursor;
    if (may_begin(broker, &cursor)) begin_move(broker, &cursor);
}

sk_ns sk_mqtt_spool_deadline(const sk_broker *broker)
{
    const sk_mqtt_spool *spool = &broker->spool;
    sk_tree_cursor cursor;
    if (!broker->merged.spaces.size || spool->removing) return SK_NEVER;
    if (spool->remove_at) return spool->remove_at == SK_NEVER ? 0 : spool->remove_at;
    if (spool->moving.size) return move_is_over(broker) ? 0 : SK_NEVER;
    if (!may_begin(broker, &cursor)) return SK_NEVER;
    return spool->ahead.has_more && may_go_ahead(broker) ? 0 : broker->pace.again_at;
}
