#include "site/broker/node/added_subscriptions.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/level.h"
#include "base/words.h"
#include "crypto/sha256.h"
#include "node/members/wall.h"
#include "redis/mergespace/mergespace.h"
#include "site/broker/node/connection.h"
#include "site/broker/node/lanes.h"
#include "site/broker/node/subscriptions.h"
#include "site/broker/node/writes.h"
#include "site/broker/state/addition.h"

// A key is #spool/NODE/added/, a hash of the client's id and login, and a hash of the filter. Release 0.5.0 too lets only an
// administrator write under #spool/, and takes no key of this size for a message.
enum { HASH_SIZE = 12, NODE_SIZE = sizeof "#spool/12345678/added/" - 1 };
enum { CLIENT_SIZE = NODE_SIZE + 2 * HASH_SIZE, KEY_SIZE = CLIENT_SIZE + 2 * HASH_SIZE };
enum { NUMBERS_SIZE = 32 };                            // about what an addition has besides its names
enum { ROUND_MAX = 512, ROUND_BYTES_MAX = 64 * 1024 }; // handed over at a time

static const sk_ns kept_time = 3600 * SK_S; // how long additions are kept after attaching, below level 6

// ---- Keys ----

typedef struct added_key {
    char text[KEY_SIZE + 1];
} added_key;

static added_key key_of_node(const sk_broker *broker)
{
    added_key key;
    snprintf(key.text, sizeof key.text, "#spool/%08" PRIx32 "/added/", (uint32_t)broker->env->identity.node);
    return key;
}

static void spell_hash(char *out, sk_slice bytes)
{
    uint8_t hash[SK_SHA256_SIZE];
    sk_sha256(bytes, hash);
    for (size_t i = 0; i < HASH_SIZE; i++) snprintf(out + 2 * i, 3, "%02x", hash[i]);
}

// Any login may use a free id on a cut-off node, and must not reach the additions of the session's owner.
static added_key key_of(const sk_mqtt_connection *connection, sk_slice filter)
{
    added_key key = key_of_node(connection->broker);
    sk_buffer client = {0};
    sk_write_varint(&client, connection->client->caller.user);
    sk_write_sized(&client, sk_mqtt_caller(connection).name);
    sk_write_sized(&client, connection->id);
    spell_hash(key.text + NODE_SIZE, sk_buffer_slice(&client));
    spell_hash(key.text + CLIENT_SIZE, filter);
    sk_buffer_deinit(&client);
    return key;
}

static sk_slice whole(const added_key *key)
{
    return sk_slice_make(key->text, KEY_SIZE);
}

// ---- In memory ----

// Returns false if the key has no addition.
static bool get(const sk_broker *broker, sk_slice key, sk_mqtt_addition *out)
{
    sk_value value;
    return sk_tree_get(&broker->added.all, key, &value) && sk_mqtt_addition_read(value.bytes, out);
}

// Moves `key` on to the same client's next addition. It begins with `*first` set.
static bool next_of_client(const sk_broker *broker, added_key *key, bool *first, sk_mqtt_addition *out)
{
    sk_tree_cursor cursor;
    sk_slice found;
    sk_tree_seek(&cursor, &broker->added.all, sk_slice_make(key->text, *first ? CLIENT_SIZE : KEY_SIZE + 1));
    *first = false;
    if (!sk_tree_next(&cursor, &found, NULL) || memcmp(found.data, key->text, CLIENT_SIZE) != 0) return false;
    memcpy(key->text, found.data, KEY_SIZE);
    return get(broker, whole(key), out);
}

static void count_filter(sk_broker *broker, const sk_mqtt_addition *addition, bool comes)
{
    sk_mqtt_trie *filters = &broker->added.filters;
    if (!(addition->options & SK_MQTT_OPTION_QOS)) return;
    uintptr_t count = (uintptr_t)sk_mqtt_trie_get(filters, addition->filter);
    count = comes ? count + 1 : count - 1;
    if (count) sk_mqtt_trie_put(filters, addition->filter, (void *)count);
    else sk_mqtt_trie_remove(filters, addition->filter);
}

// Removes the key if `bytes` is not a valid addition.
static void set(sk_broker *broker, sk_slice key, sk_slice bytes)
{
    sk_mqtt_addition old, new;
    if (get(broker, key, &old)) count_filter(broker, &old, false);
    if (sk_mqtt_addition_read(bytes, &new)) {
        count_filter(broker, &new, true);
        sk_tree_put(&broker->added.all, key, (sk_value){.bytes = bytes});
    } else {
        sk_tree_remove(&broker->added.all, key);
    }
}

void sk_mqtt_added_note(sk_broker *broker, sk_slice key, sk_slice value)
{
    if (key.size == KEY_SIZE && !memcmp(key.data, key_of_node(broker).text, NODE_SIZE)) set(broker, key, value);
}

bool sk_mqtt_added_wants(const sk_broker *broker, sk_slice topic)
{
    return broker->added.filters.count && broker->env->level >= SK_LEVEL_6 &&
           sk_mqtt_trie_match(&broker->added.filters, topic, NULL, NULL);
}

// ---- On disk ----

// Returns an empty slice if no space has the key.
static sk_slice on_disk(const sk_broker *broker, sk_slice key)
{
    const sk_buffer *ids = &broker->merged.spaces;
    sk_slice bytes = {0};
    for (size_t at = 0; at < ids->size && !bytes.size; at += sizeof(uint32_t)) {
        uint32_t id;
        memcpy(&id, ids->data + at, sizeof id);
        const sk_space *space = sk_spaces_find(broker->engines->spaces, id);
        if (space) bytes = sk_mergespace_register(space->machine, key).value;
    }
    return bytes;
}

// Sets the key in the first space with topics, and removes it from any that was the first earlier. No bytes: from all.
static void change(sk_broker *broker, sk_mqtt_write_spec spec, sk_slice key, sk_slice bytes)
{
    set(broker, key, bytes);
    spec.subscribes = true;
    const sk_buffer *ids = &broker->merged.spaces;
    for (size_t at = 0; at < ids->size; at += sizeof(uint32_t)) {
        uint32_t id;
        memcpy(&id, ids->data + at, sizeof id);
        spec.space = sk_spaces_find(broker->engines->spaces, id);
        if (!spec.space || (at && !sk_mergespace_register(spec.space->machine, key).value.size)) continue;
        bool sets = !at && bytes.size;
        sk_mqtt_write(broker, spec, sets ? 3 : 2, (sk_slice[]){sk_slice_text(sets ? "set" : "del"), key, bytes});
    }
}

// ---- While it is cut off ----

static bool is_stored(const sk_mqtt_connection *connection)
{
    return connection->cut_off && connection->expiry_s;
}

static bool has_room(const sk_mqtt_connection *connection, sk_slice filter, size_t *taken)
{
    const sk_broker *broker = connection->broker;
    added_key key = key_of(connection, filter);
    if (sk_tree_get(&broker->added.all, whole(&key), &(sk_value){0})) return true;
    size_t size = KEY_SIZE + NUMBERS_SIZE + sk_mqtt_caller(connection).name.size + connection->id.size + filter.size;
    if (broker->added.all.bytes + *taken + size > sk_mqtt_bytes_max(broker->keyspace) / 4) return false;
    *taken += size;
    return true;
}

bool sk_mqtt_added_takes_room(const sk_mqtt_connection *connection, sk_slice filter, size_t *taken)
{
    const sk_broker *broker = connection->broker;
    if (!is_stored(connection)) return true;
    // The rows for an addition take up to twice its size. Only devices may use the sessions' reserve (quotas.h).
    uint64_t used = sk_mqtt_session_bytes(broker->keyspace, &broker->totals) + 2 * (broker->added.all.bytes + *taken);
    uint64_t bound = sk_mqtt_bytes_max(broker->keyspace);
    return used <= (connection->credential ? bound / 4 * 5 : bound) && has_room(connection, filter, taken);
}

// A node that has started in the cut may count its time on from where it stopped.
static uint64_t sure_time_ms(sk_broker *broker)
{
    sk_wall wall = sk_wall_look(broker->members);
    bool may_lag = wall.is_guess || wall.now_ms < SK_WALL_BEGIN_MS || (wall.is_counted && !broker->attachment.since);
    return may_lag ? 0 : wall.now_ms;
}

// A failing disk or a full space must not send away a client that only repeats what its session has.
static bool is_news(const sk_broker *broker, const sk_mqtt_addition *addition)
{
    sk_mqtt_session known;
    return !addition->session || !sk_mqtt_session_get(broker->keyspace, addition->id, &known) ||
           sk_mqtt_addition_is_news(broker->keyspace, addition, known.number, known.generation);
}

void sk_mqtt_added_put(sk_mqtt_connection *connection, sk_slice filter, sk_mqtt_options options)
{
    sk_broker *broker = connection->broker;
    // A new filter has taken its room. One that the session has is granted without.
    bool is_new = !sk_mqtt_subscriber_find(connection, filter);
    if (!is_stored(connection) || (!is_new && !has_room(connection, filter, &(size_t){0}))) return;
    sk_mqtt_addition addition = {.id = connection->id,
                                 .filter = filter,
                                 .options = options,
                                 .granted_ms = sure_time_ms(broker),
                                 .heard = broker->totals.sequence,
                                 .expiry_s = connection->expiry_s,
                                 .user = connection->client->caller.user,
                                 .name = sk_mqtt_caller(connection).name,
                                 .is_device = connection->credential != 0};
    sk_mqtt_session known;
    if (sk_mqtt_session_get(broker->keyspace, connection->id, &known) && known.expiry_s)
        addition.session = known.number;
    sk_buffer bytes = {0};
    sk_mqtt_addition_write(&bytes, &addition);
    added_key key = key_of(connection, filter);
    change(broker, (sk_mqtt_write_spec){.from = connection, .needs_ack = is_news(broker, &addition)}, whole(&key),
           sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
}

bool sk_mqtt_added_is_unkept(const sk_mqtt_connection *connection, sk_slice filter)
{
    const sk_broker *broker = connection->broker;
    if (!is_stored(connection)) return false;
    added_key key = key_of(connection, filter);
    sk_mqtt_addition asked, kept;
    return get(broker, whole(&key), &asked) && is_news(broker, &asked) &&
           !(sk_mqtt_addition_read(on_disk(broker, whole(&key)), &kept) && kept.options == asked.options);
}

void sk_mqtt_added_undo(const sk_mqtt_connection *connection, sk_slice filter)
{
    if (!sk_mqtt_added_is_unkept(connection, filter)) return;
    added_key key = key_of(connection, filter);
    set(connection->broker, whole(&key), on_disk(connection->broker, whole(&key)));
}

void sk_mqtt_added_remove(sk_mqtt_connection *connection, sk_slice filter)
{
    added_key key = key_of(connection, filter);
    if (get(connection->broker, whole(&key), &(sk_mqtt_addition){0}))
        change(connection->broker, (sk_mqtt_write_spec){.from = connection}, whole(&key), (sk_slice){0});
}

void sk_mqtt_added_remove_all(const sk_mqtt_connection *connection)
{
    sk_broker *broker = connection->broker;
    if (!broker->added.all.count) return;
    added_key key = key_of(connection, (sk_slice){0});
    for (bool first = true; next_of_client(broker, &key, &first, &(sk_mqtt_addition){0});)
        change(broker, (sk_mqtt_write_spec){0}, whole(&key), (sk_slice){0});
}

// ---- Handing over ----

uint64_t sk_mqtt_added_dating(const sk_mqtt_connection *connection)
{
    const sk_broker *broker = connection->broker;
    return connection->stored && broker->merged.spaces.size && broker->env->level >= SK_LEVEL_6 ? SK_MQTT_DATED : 0;
}

// Uses the table's level, since the leader may hear of a new level later than this node.
static bool log_takes_additions(const sk_broker *broker)
{
    return broker->totals.level >= SK_LEVEL_6;
}

// The addition is forgotten once everything now in the log lane is applied.
static void mark_handed(sk_broker *broker, sk_slice key)
{
    sk_mqtt_added *added = &broker->added;
    if (added->attachment != broker->attachment.id) sk_buffer_clear(&added->handed);
    sk_buffer_append_slice(&added->handed, key);
    added->attachment = broker->attachment.id;
    added->batch = broker->log.last;
}

// Each cut could add as many filters again to a session that has all that it may.
static bool is_excess(const sk_broker *broker, const sk_mqtt_addition *addition)
{
    sk_mqtt_session session;
    return sk_mqtt_session_get(broker->keyspace, addition->id, &session) &&
           sk_mqtt_count(broker->keyspace, SK_MQTT_KEY1(SUBSCRIPTION, session.number)) / 2 >=
               broker->config->subscriptions_max;
}

static void resume_below_level_6(sk_mqtt_connection *connection, const sk_mqtt_session *session,
                                 const sk_mqtt_addition *addition)
{
    sk_broker *broker = connection->broker;
    if (!session->resumed || (addition->session && addition->session != session->number) ||
        is_excess(broker, addition) ||
        !sk_mqtt_addition_is_news(broker->keyspace, addition, session->number, connection->contended))
        return;
    sk_mqtt_subscriber_put(connection, addition->filter, addition->options);
    sk_mqtt_log_as(broker, connection,
                   SK_MQTT_RECORD(STEP_SUBSCRIBE, .options = addition->options, .name = addition->filter));
}

void sk_mqtt_added_resume(sk_mqtt_connection *connection, const sk_mqtt_session *session)
{
    sk_broker *broker = connection->broker;
    if (!broker->added.all.count || (session && log_takes_additions(broker))) return;
    added_key key = key_of(connection, (sk_slice){0});
    sk_mqtt_addition addition;
    for (bool first = true; next_of_client(broker, &key, &first, &addition);) {
        if (!session) {
            sk_mqtt_subscriber_put(connection, addition.filter, addition.options);
            continue;
        }
        resume_below_level_6(connection, session, &addition);
        mark_handed(broker, whole(&key));
    }
}

// Below level 6 the additions have expired by now, and are only forgotten.
static void begin_round(sk_broker *broker)
{
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value value;
    sk_tree_seek(&cursor, &broker->added.all, (sk_slice){0});
    for (size_t count = 0, bytes = 0;
         count < ROUND_MAX && bytes < ROUND_BYTES_MAX && sk_tree_next(&cursor, &key, &value);
         count++, bytes += value.bytes.size) {
        sk_mqtt_addition addition;
        if (log_takes_additions(broker) && sk_mqtt_addition_read(value.bytes, &addition) &&
            !is_excess(broker, &addition))
            sk_mqtt_log_add(broker, SK_MQTT_RECORD(STEP_ADDITION, .bytes = value.bytes));
        mark_handed(broker, key);
    }
}

// An entry of an earlier attachment may not have counted. Its additions are handed over again, which does no harm.
static void end_round(sk_broker *broker)
{
    sk_mqtt_added *added = &broker->added;
    for (size_t at = 0; added->attachment == broker->attachment.id && at < added->handed.size; at += KEY_SIZE)
        change(broker, (sk_mqtt_write_spec){0}, sk_buffer_part(&added->handed, at, KEY_SIZE), (sk_slice){0});
    sk_buffer_deinit(&added->handed);
}

bool sk_mqtt_added_is_due(const sk_broker *broker)
{
    return broker->added.all.count && log_takes_additions(broker);
}

sk_ns sk_mqtt_added_deadline(const sk_broker *broker)
{
    const sk_mqtt_added *added = &broker->added;
    if (added->handed.size)
        return added->attachment != broker->attachment.id || added->batch <= broker->log.completed ? 0 : SK_NEVER;
    if (!added->all.count || !broker->attachment.id || broker->attachment.leaving) return SK_NEVER;
    return sk_mqtt_added_is_due(broker) ? 0 : broker->attachment.since + kept_time;
}

void sk_mqtt_added_turn(sk_broker *broker)
{
    if (broker->added.handed.size && broker->env->now >= sk_mqtt_added_deadline(broker)) end_round(broker);
    if (!broker->added.handed.size && broker->env->now >= sk_mqtt_added_deadline(broker)) begin_round(broker);
}
