#include "node/space/lease_orders.h"

#include "redis/request.h"
#include "redis/keyspace/changes.h"
#include "redis/keyspace/lock.h"

void sk_lease_order_write(sk_buffer *out, uint64_t epoch, const sk_lease_order *order)
{
    sk_write_u8(out, SK_CONTROL_LEASE);
    sk_write_varint(out, epoch);
    sk_write_varint(out, order->token);
    sk_write_varint(out, order->ttl_ms);
    sk_write_varint(out, order->lapse_ms);
    sk_buffer_append_slice(out, order->lock);
}

static sk_lock_holder *holder_of(sk_keyspace *keyspace, sk_slice name, uint64_t token, sk_lock *lock)
{
    return sk_lock_find(keyspace, name, lock) ? sk_lock_holder_of(lock, (int64_t)token) : NULL;
}

void sk_lease_stand(sk_keyspace *keyspace, sk_slice lock, uint64_t token, uint64_t ttl_ms)
{
    sk_lock holders;
    sk_lock_holder *holder = holder_of(keyspace, lock, token, &holders);
    if (!holder || ttl_ms > SK_STANDING_TTL_MS_MAX || sk_keyspace_is_locked(keyspace, lock)) return;
    sk_standing_lease lease;
    if (!sk_standing_find(&keyspace->metadata, token, &lease))
        lease = (sk_standing_lease){.token = token, .logged_ms = holder->deadline, .lock = lock};
    if (ttl_ms > lease.ttl_ms) lease.ttl_ms = ttl_ms;
    if (!sk_slice_equal(lease.lock, lock) || !sk_standing_put(&keyspace->metadata, &lease)) return;
    if (holder->deadline < keyspace->clock_ms + SK_STANDING_MS) holder->deadline = keyspace->clock_ms + SK_STANDING_MS;
    const sk_command_call renewal = {.command = sk_command_find(sk_slice_text("renew"))}; // names the key's event
    sk_keyspace_report(keyspace, &renewal);
    sk_lock_put(keyspace, lock, holders.limit, holder);
    sk_keyspace_report(keyspace, NULL);
}

// A change outside a command is told as an expiry, to all who wait or watch.
void sk_lease_lapse(sk_keyspace *keyspace, uint64_t token, uint64_t by_ms)
{
    sk_standing_lease lease;
    if (!sk_standing_find(&keyspace->metadata, token, &lease) || lease.logged_ms > by_ms) return;
    if (sk_keyspace_is_locked(keyspace, lease.lock)) return;
    sk_buffer name = {0};
    sk_buffer_append_slice(&name, lease.lock);
    sk_standing_remove(&keyspace->metadata, token);
    sk_lock holders;
    sk_lock_holder *holder = holder_of(keyspace, sk_buffer_slice(&name), token, &holders);
    if (holder) {
        holder->deadline = 0;
        sk_lock_put(keyspace, sk_buffer_slice(&name), holders.limit, holder);
        sk_keyspace_report(keyspace, NULL);
    }
    sk_buffer_deinit(&name);
}

void sk_lease_order_apply(sk_space *space, sk_slice order)
{
    sk_reader reader = sk_reader_make(order);
    if (sk_read_u8(&reader) != SK_CONTROL_LEASE || !sk_keyspace_of(space->machine)) return;
    uint64_t epoch = sk_read_varint(&reader), token = sk_read_varint(&reader);
    uint64_t ttl_ms = sk_read_varint(&reader), lapse_ms = sk_read_varint(&reader);
    sk_slice lock = sk_read_bytes(&reader, sk_reader_left(&reader));
    if (reader.bad || epoch != space->applied_epoch) return;
    sk_keyspace *keyspace = SK_CONTAINER(space->machine, sk_keyspace, machine);
    if (ttl_ms) sk_lease_stand(keyspace, lock, token, ttl_ms);
    else sk_lease_lapse(keyspace, token, lapse_ms);
}
