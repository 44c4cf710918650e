#include "redis/keyspace/lock.h"

#include "redis/number.h"
#include "redis/pack.h"

static const uint8_t magic[4] = {'L', 'O', 'C', 'K'};

static bool take_holder(sk_slice *bytes, sk_lock_holder *out)
{
    uint64_t size;
    if (sk_unpack(bytes, &out->token) != 1 || sk_unpack(bytes, &out->deadline) != 1) return false;
    if (sk_unpack(bytes, &size) != 1 || size > bytes->size || size > SK_LOCK_OWNER_MAX) return false;
    out->owner = sk_slice_make(bytes->data, (size_t)size);
    *bytes = sk_slice_make(bytes->data + size, bytes->size - (size_t)size);
    return out->token <= INT64_MAX && out->deadline <= INT64_MAX / 2;
}

// Any client can SET such a string, so nothing in it is trusted.
static bool parse(sk_slice bytes, uint64_t clock_ms, sk_lock *out)
{
    if (bytes.size < sizeof magic || memcmp(bytes.data, magic, sizeof magic) != 0) return false;
    bytes = sk_slice_make(bytes.data + sizeof magic, bytes.size - sizeof magic);
    if (sk_unpack(&bytes, &out->limit) != 1 || out->limit > SK_LOCK_HOLDERS_MAX || !bytes.size) return false;
    for (size_t i = 0; i < out->limit && bytes.size; i++) {
        sk_lock_holder *holder = &out->holders[out->count];
        if (!take_holder(&bytes, holder)) return false;
        out->count += holder->deadline > clock_ms;
    }
    return !bytes.size;
}

bool sk_lock_read(const sk_keyspace *keyspace, sk_slice name, sk_lock *out, sk_reply *reply)
{
    sk_value value;
    out->limit = out->count = 0;
    if (!sk_keyspace_look(keyspace, name, &value)) return true;
    if ((value.tag & SK_TYPE_MASK) == SK_TYPE_STRING && parse(value.bytes, keyspace->clock_ms, out)) return true;
    sk_reply_error(reply, "WRONGTYPE Key holds a value that is not a lock");
    return false;
}

void sk_lock_write(sk_keyspace *keyspace, sk_slice name, const sk_lock *lock)
{
    if (!lock->count) {
        sk_keyspace_remove(keyspace, name);
        return;
    }
    sk_buffer *bytes = &keyspace->scratch;
    uint64_t latest = 0;
    sk_buffer_clear(bytes);
    sk_buffer_append(bytes, magic, sizeof magic);
    sk_pack_append(bytes, lock->limit);
    for (const sk_lock_holder *holder = lock->holders; holder < lock->holders + lock->count; holder++) {
        sk_pack_append(bytes, holder->token);
        sk_pack_append(bytes, holder->deadline);
        sk_pack_append(bytes, holder->owner.size);
        sk_buffer_append_slice(bytes, holder->owner);
        if (holder->deadline > latest) latest = holder->deadline;
    }
    sk_keyspace_put(keyspace, name, (sk_value){.bytes = sk_buffer_slice(bytes), .meta = latest, .tag = SK_FORM_RAW});
}

sk_lock_holder *sk_lock_holder_of(sk_lock *lock, int64_t token)
{
    for (size_t i = 0; i < lock->count; i++) {
        if ((int64_t)lock->holders[i].token == token) return &lock->holders[i];
    }
    return NULL;
}

bool sk_lock_check(const sk_keyspace *keyspace, sk_slice name, sk_slice token, sk_reply *reply)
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
