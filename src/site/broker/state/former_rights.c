#include "site/broker/state/former_rights.h"

#include "base/hash.h"
#include "base/level.h"
#include "base/words.h"
#include "site/broker/state/extension.h"
#include "site/broker/state/readers.h"
#include "site/series/format/account.h"

// These decide outcomes.
enum {
    CHANGES_MAX = 8,     // that are remembered of one holder
    SERIES_MAX = 256,    // likewise
    UNDER_WAY_MS = 5000, // for so long after a change, a node that has not heard of it may still take a reading
};

#define FORMER  (SK_MQTT_USER_NAMES + 1)
#define REFUSED (SK_MQTT_USER_NAMES + 2)

static uint64_t hash_of(sk_slice holder)
{
    return sk_hash64(0, holder.data, holder.size) >> 1;
}

// ---- Former rights ----

typedef struct former_right {
    uint64_t since_ms;
    sk_slice user;    // an encoded sk_mqtt_user, or empty
    sk_slice gateway; // that had the topics of the holder, or empty
} former_right;

static sk_reader list_of(const sk_keyspace *keyspace, sk_slice holder)
{
    sk_value row;
    return sk_reader_make(sk_mqtt_get(keyspace, SK_MQTT_NAME1(RIGHTS, FORMER, holder), &row) ? row.bytes
                                                                                             : sk_slice_text(""));
}

static bool read_right(sk_reader *list, former_right *out)
{
    if (!sk_reader_left(list)) return false;
    out->since_ms = sk_read_varint(list);
    out->user = sk_read_sized(list);
    out->gateway = sk_read_sized(list);
    return !list->bad;
}

static void write_right(sk_buffer *out, const former_right *right)
{
    sk_write_varint(out, right->since_ms);
    sk_write_sized(out, right->user);
    sk_write_sized(out, right->gateway);
}

static void remember(sk_mqtt_change *change, sk_slice holder, sk_slice user, sk_slice gateway)
{
    if (change->totals.level < SK_LEVEL_6 || !holder.size || (!user.size && !gateway.size)) return;
    int64_t wall_ms = (int64_t)change->keyspace->clock_ms + change->totals.wall_offset_ms;
    sk_buffer bytes = {0};
    write_right(&bytes, &(former_right){(wall_ms > 0 ? (uint64_t)wall_ms : 0) + UNDER_WAY_MS, user, gateway});
    sk_reader list = list_of(change->keyspace, holder);
    former_right earlier;
    for (size_t count = 1; count < CHANGES_MAX && read_right(&list, &earlier); count++) write_right(&bytes, &earlier);
    sk_mqtt_put(change, SK_MQTT_NAME1(RIGHTS, FORMER, holder), sk_buffer_slice(&bytes), 0);
    sk_buffer_deinit(&bytes);
}

void sk_former_rights_of_user(sk_mqtt_change *change, sk_slice user)
{
    uint8_t room[SK_ACCOUNT_SIZE_MAX];
    remember(change, sk_account_make(room, SK_ACCOUNT_LOGIN, sk_mqtt_user_read(user).name), user, (sk_slice){0});
}

void sk_former_rights_of_device(sk_mqtt_change *change, sk_slice id, sk_slice user, sk_slice gateway)
{
    uint8_t room[SK_ACCOUNT_SIZE_MAX];
    sk_value named, row;
    bool has_lender = user.size &&
                      sk_mqtt_get(change->keyspace, SK_MQTT_NAME1(RIGHTS, SK_MQTT_USER_NAMES, user), &named) &&
                      sk_mqtt_get(change->keyspace, SK_MQTT_KEY1(RIGHTS, named.meta), &row);
    remember(change, sk_account_make(room, SK_ACCOUNT_DEVICE, id), has_lender ? row.bytes : (sk_slice){0}, gateway);
}

static sk_mqtt_key key_in(uint64_t holder_hash, sk_slice name)
{
    return (sk_mqtt_key){SK_MQTT_ROW_RIGHTS, 2, {REFUSED, holder_hash}, name};
}

static void remove_series(sk_mqtt_change *change, uint64_t holder_hash, sk_slice borrowed_name)
{
    sk_buffer name = {0};
    sk_buffer_set(&name, borrowed_name);
    sk_mqtt_key key = key_in(holder_hash, sk_buffer_slice(&name));
    sk_mqtt_remove(change, &key);
    sk_buffer_deinit(&name);
}

void sk_former_rights_forget(sk_mqtt_change *change, sk_slice holder)
{
    if (change->totals.level < SK_LEVEL_6) return;
    sk_mqtt_remove(change, SK_MQTT_NAME1(RIGHTS, FORMER, holder));
    for (sk_mqtt_scan row; sk_mqtt_first(&row, change->keyspace, SK_MQTT_KEY2(RIGHTS, REFUSED, hash_of(holder)), 2);)
        remove_series(change, hash_of(holder), row.name);
}

static uint64_t allowed_until(const sk_keyspace *keyspace, sk_slice holder, const sk_refused_series *refused)
{
    former_right right;
    for (sk_reader list = list_of(keyspace, holder); read_right(&list, &right);) {
        sk_mqtt_user user = sk_mqtt_user_read(right.user);
        sk_mqtt_rights rights = {user.rules, user.unrestricted, refused->name, refused->client_id};
        if (sk_mqtt_rights_allow(&rights, SK_TOPIC_WRITE, refused->topic)) return right.since_ms;
    }
    return 0;
}

// Which level of a topic names its device is for the registry to say.
static uint64_t gateway_until(const sk_keyspace *keyspace, const sk_refused_series *refused)
{
    enum { LEVELS_MAX = 3 }; // as in $skein/device/ID
    uint8_t room[SK_ACCOUNT_SIZE_MAX];
    sk_slice rest = refused->topic, id;
    former_right right;
    for (int i = 0; i < LEVELS_MAX && sk_text_next(&rest, '/', &id); i++) {
        for (sk_reader list = list_of(keyspace, sk_account_make(room, SK_ACCOUNT_DEVICE, id));
             read_right(&list, &right);) {
            if (sk_slice_equal(right.gateway, refused->client_id) &&
                sk_mqtt_extension_in(NULL)->owns(keyspace, id, true, refused->topic))
                return right.since_ms;
        }
    }
    return 0;
}

static uint64_t later(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

uint64_t sk_former_right_since(const sk_keyspace *keyspace, const sk_refused_series *refused, sk_slice user_name)
{
    uint8_t room[SK_ACCOUNT_SIZE_MAX];
    uint64_t by_user = allowed_until(keyspace, sk_account_make(room, SK_ACCOUNT_LOGIN, user_name), refused);
    if (!sk_account_is(refused->holder, SK_ACCOUNT_DEVICE)) return by_user;
    return later(by_user, later(allowed_until(keyspace, refused->holder, refused), gateway_until(keyspace, refused)));
}

// ---- Refused series ----

static void write_series(sk_buffer *out, const sk_refused_series *refused)
{
    sk_write_sized(out, refused->holder);
    sk_write_sized(out, refused->client_id);
    sk_write_sized(out, refused->name);
    sk_write_varint(out, refused->user);
    sk_write_sized(out, refused->topic);
    sk_write_varint(out, refused->since_ms);
    sk_write_varint(out, refused->space);
    sk_write_sized(out, refused->key);
}

static bool read_series(sk_slice bytes, sk_refused_series *out)
{
    sk_reader in = sk_reader_make(bytes);
    out->holder = sk_read_sized(&in);
    out->client_id = sk_read_sized(&in);
    out->name = sk_read_sized(&in);
    out->user = (uint32_t)sk_read_varint(&in);
    out->topic = sk_read_sized(&in);
    out->since_ms = sk_read_varint(&in);
    out->space = (uint32_t)sk_read_varint(&in);
    out->key = sk_read_sized(&in);
    return !in.bad && sk_account_is_valid(out->holder) && out->topic.size;
}

static sk_mqtt_key key_of(const sk_refused_series *refused, sk_buffer *name)
{
    sk_write_varint(name, refused->space);
    sk_buffer_append_slice(name, refused->key);
    return key_in(hash_of(refused->holder), sk_buffer_slice(name));
}

// A holder that has its fill of rows gives up one of an earlier change, whose name is then in `displaced`.
static bool finds_place(const sk_keyspace *keyspace, const sk_refused_series *refused, sk_slice *displaced)
{
    sk_buffer name = {0};
    sk_mqtt_key key = key_of(refused, &name);
    sk_value row;
    bool exists = sk_mqtt_get(keyspace, &key, &row);
    sk_buffer_deinit(&name);
    *displaced = (sk_slice){0};
    if (exists) return row.meta != refused->since_ms;
    key.name = (sk_slice){0};
    if (sk_mqtt_count(keyspace, &key) < SERIES_MAX) return true;
    uint64_t oldest_ms = refused->since_ms;
    for (sk_mqtt_scan scan = sk_mqtt_rows(keyspace, &key, 2); sk_mqtt_scan_next(&scan);) {
        if (scan.value.meta >= oldest_ms) continue;
        oldest_ms = scan.value.meta;
        *displaced = scan.name;
    }
    return displaced->size;
}

bool sk_refused_series_is_news(const sk_keyspace *keyspace, const sk_refused_series *refused)
{
    return finds_place(keyspace, refused, &(sk_slice){0});
}

sk_mqtt_record sk_refused_series_step(const sk_refused_series *refused, sk_buffer *room)
{
    sk_buffer_clear(room);
    write_series(room, refused);
    return (sk_mqtt_record){SK_MQTT_STEP_LINK_NEWS, .news_kind = SK_LINK_NEWS_OF_REFUSAL,
                            .bytes = sk_buffer_slice(room)};
}

static bool holder_exists(const sk_keyspace *keyspace, const sk_refused_series *refused)
{
    return sk_account_is(refused->holder, SK_ACCOUNT_DEVICE)
               ? sk_mqtt_extension_in(NULL)->has_login(keyspace, refused->client_id, &(sk_slice){0})
               : !sk_mqtt_user_is_gone(keyspace, refused->user);
}

void sk_refused_series_take_step(sk_mqtt_change *change, const sk_mqtt_record *step)
{
    sk_refused_series refused;
    sk_slice displaced;
    if (change->totals.level < SK_LEVEL_6 || !read_series(step->bytes, &refused) ||
        !holder_exists(change->keyspace, &refused) || !finds_place(change->keyspace, &refused, &displaced))
        return;
    if (displaced.size) remove_series(change, hash_of(refused.holder), displaced);
    sk_buffer name = {0};
    sk_mqtt_key key = key_of(&refused, &name);
    sk_mqtt_put(change, &key, step->bytes, refused.since_ms);
    sk_buffer_deinit(&name);
}

sk_mqtt_scan sk_refused_series_rows(const sk_keyspace *keyspace)
{
    return sk_mqtt_rows(keyspace, SK_MQTT_KEY1(RIGHTS, REFUSED), 1);
}

bool sk_refused_series_next(sk_mqtt_scan *scan, sk_refused_series *out)
{
    return sk_mqtt_scan_next(scan) && read_series(scan->value.bytes, out);
}

bool sk_refused_series_is_allowed_again(const sk_keyspace *keyspace, const sk_refused_series *refused)
{
    sk_mqtt_session session = {.user = refused->user, .has_name = true, .name = refused->name};
    return sk_mqtt_session_may(keyspace, refused->client_id, &session, SK_TOPIC_WRITE, refused->topic);
}
