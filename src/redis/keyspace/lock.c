#include "redis/keyspace/lock.h"

#include "base/words.h"
#include "redis/keyspace/hash.h"
#include "resp/number.h"

static const char magic[] = "LOCK ";
enum { MAGIC_SIZE = sizeof magic - 1 };

// Any client can write such a hash, so nothing in it is trusted.
static bool add_holder(sk_lock *lock, sk_slice field, const sk_value *value)
{
    sk_slice text = value->bytes;
    if (text.size < MAGIC_SIZE || memcmp(text.data, magic, MAGIC_SIZE) != 0) return false;
    text = sk_slice_make(text.data + MAGIC_SIZE, text.size - MAGIC_SIZE);
    const uint8_t *blank =
        text.size <= SK_NUMBER_SIZE_MAX + SK_LOCK_OWNER_MAX ? memchr(text.data, ' ', text.size) : NULL;
    size_t digits = blank ? (size_t)(blank - text.data) : 0;
    int64_t token, limit;
    if (!digits || !sk_number_parse(field, &token) || !sk_number_parse(sk_slice_make(text.data, digits), &limit))
        return false;
    if (token < 1 || limit <= (int64_t)lock->count || limit > SK_LOCK_HOLDERS_MAX) return false;
    lock->limit = (uint64_t)limit;
    lock->holders[lock->count++] = (sk_lock_holder){
        .token = (uint64_t)token, .deadline = value->meta, .owner = sk_slice_make(blank + 1, text.size - digits - 1)};
    return true;
}

static bool find(sk_keyspace *keyspace, sk_slice name, sk_lock *out)
{
    sk_value value;
    out->limit = out->count = 0;
    if (!sk_keyspace_look(keyspace, name, &value)) return true;
    const sk_branch *hash = sk_hash_first_deadline(&value) ? sk_value_branch(&value) : NULL;
    if (!hash || hash->tree[1].count != hash->tree[0].count) return false;
    sk_tree_cursor cursor;
    sk_tree_seek_at(&cursor, &hash->tree[1], sk_hash_expired_count(keyspace, hash));
    for (sk_slice key; sk_tree_next(&cursor, &key, NULL); keyspace->machine.work++) {
        sk_slice field = sk_slice_make(key.data + SK_DEADLINE_SIZE, key.size - SK_DEADLINE_SIZE);
        if (!sk_hash_get(keyspace, hash, field, &value) || !add_holder(out, field, &value)) return false;
    }
    return true;
}

bool sk_lock_read(sk_keyspace *keyspace, sk_slice name, sk_lock *out, sk_reply *reply)
{
    if (find(keyspace, name, out)) return true;
    sk_reply_error(reply, "WRONGTYPE Key holds a value that is not a lock");
    return false;
}

uint64_t sk_lock_room(sk_keyspace *keyspace, sk_slice name)
{
    sk_lock lock;
    return find(keyspace, name, &lock) && lock.count ? lock.limit - lock.count : 1;
}

bool sk_lock_is_held(sk_keyspace *keyspace, sk_slice name)
{
    sk_lock lock;
    return keyspace->field_expiries.count && find(keyspace, name, &lock) && lock.count;
}

void sk_lock_put(sk_keyspace *keyspace, sk_slice name, uint64_t limit, const sk_lock_holder *holder)
{
    uint8_t digits[SK_NUMBER_SIZE_MAX];
    sk_slice field = sk_slice_make(digits, sk_number_format(digits, (int64_t)holder->token));
    sk_buffer text = {0};
    sk_buffer_printf(&text, "%s%d ", magic, (int)limit);
    sk_buffer_append_slice(&text, holder->owner);
    sk_branch *hash = sk_collection_begin(keyspace, name, SK_TYPE_HASH);
    if (holder->deadline <= keyspace->clock_ms) sk_hash_remove(keyspace, hash, field);
    else sk_hash_put(keyspace, hash, field, (sk_value){.bytes = sk_buffer_slice(&text), .meta = holder->deadline});
    sk_collection_end(keyspace);
    sk_buffer_deinit(&text);
}

sk_lock_holder *sk_lock_holder_of(sk_lock *lock, int64_t token)
{
    for (size_t i = 0; i < lock->count; i++) {
        if ((int64_t)lock->holders[i].token == token) return &lock->holders[i];
    }
    return NULL;
}

bool sk_lock_check(sk_keyspace *keyspace, sk_slice name, sk_slice token, sk_reply *reply)
{
    int64_t number;
    sk_lock lock;
    if (!sk_number_parse(token, &number)) {
        sk_reply_error(reply, SK_ERR_NOT_INTEGER);
        return false;
    }
    if (!sk_lock_read(keyspace, name, &lock, reply)) return false;
    if (sk_lock_holder_of(&lock, number)) return true;
    sk_reply_error(reply, "STALE this token does not hold the lock");
    return false;
}

// ---- The leases of services ----

enum { LOSABLE_LEASE_MS_MAX = 30 * 1000 }; // it bounds the delay after a gap, and decides outcomes

static const char longest_lease[] = "service-lease", delay_end[] = "service-delay";
static const uint64_t not_begun = UINT64_MAX;

// The agents' other locks have a second colon, or a dot in front of their names.
static bool is_lock_of_service(sk_slice key)
{
    return sk_text_take(&key, "service:") && sk_text_is_name(key, "-_.") && key.data[0] != '.';
}

void sk_lock_note_renewal(sk_keyspace *keyspace, sk_slice lock, uint64_t ttl_ms)
{
    if (!is_lock_of_service(lock) || ttl_ms > LOSABLE_LEASE_MS_MAX) return;
    if (ttl_ms > sk_metadata_counter(&keyspace->metadata, longest_lease).meta)
        (void)sk_metadata_next(&keyspace->metadata, longest_lease, ttl_ms);
}

static void set_delay_end(sk_keyspace *keyspace, uint64_t clock_ms)
{
    sk_metadata_put(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(delay_end), (sk_slice){0}, clock_ms);
}

// The delay begins with the first request, since just after a gap the clock still leaps over the time that was lost.
bool sk_lock_is_delayed(sk_keyspace *keyspace, sk_slice lock)
{
    uint64_t end_ms = is_lock_of_service(lock) ? sk_metadata_counter(&keyspace->metadata, delay_end).meta : 0;
    if (end_ms == not_begun)
        set_delay_end(keyspace, keyspace->clock_ms + sk_metadata_counter(&keyspace->metadata, longest_lease).meta + 1);
    return keyspace->clock_ms < end_ms;
}

uint64_t sk_lock_delay_end(const sk_keyspace *keyspace, sk_slice lock)
{
    uint64_t end_ms = sk_metadata_counter(&keyspace->metadata, delay_end).meta;
    return end_ms != not_begun && is_lock_of_service(lock) ? end_ms : 0;
}

bool sk_lock_renewal_may_be_lost(const sk_keyspace *keyspace, const sk_request *request)
{
    int64_t ttl_ms;
    return !strcmp(request->command->name, "renew") && request->argc == 4 && is_lock_of_service(request->argv[1]) &&
           sk_number_parse(request->argv[3], &ttl_ms) && ttl_ms > 0 &&
           (uint64_t)ttl_ms <= sk_metadata_counter(&keyspace->metadata, longest_lease).meta;
}

void sk_lock_note_gap(sk_keyspace *keyspace)
{
    if (sk_metadata_counter(&keyspace->metadata, longest_lease).meta) set_delay_end(keyspace, not_begun);
}
