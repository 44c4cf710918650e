#include "site/broker/node/cursor.h"

#include "base/alloc.h"

typedef struct head {
    uint64_t sequence, queue;
    sk_mqtt_options options;
    bool own; // each row of a session's own queue has its options
} head;

static head *heads_of(const sk_mqtt_cursor *cursor)
{
    return (head *)(void *)cursor->heads.data;
}

static void sift_down(sk_mqtt_cursor *cursor, size_t at)
{
    head *heads = heads_of(cursor);
    for (size_t count = cursor->heads.size / sizeof(head), child; (child = 2 * at + 1) < count; at = child) {
        child += child + 1 < count && heads[child + 1].sequence < heads[child].sequence;
        if (heads[at].sequence <= heads[child].sequence) return;
        head parent = heads[at];
        heads[at] = heads[child];
        heads[child] = parent;
    }
}

// False: the queue has no more.
static bool seek(const sk_mqtt_cursor *cursor, const sk_keyspace *keyspace, head *one, uint64_t after)
{
    sk_mqtt_scan row;
    if (after >= cursor->until || !sk_mqtt_first(&row, keyspace, SK_MQTT_KEY2(LISTED, one->queue, after + 1), 1))
        return false;
    one->sequence = row.number;
    if (one->own) one->options = sk_mqtt_value_number(&row.value);
    return row.number <= cursor->until;
}

static void advance_least(sk_mqtt_cursor *cursor, const sk_keyspace *keyspace, uint64_t after)
{
    head *heads = heads_of(cursor);
    if (!seek(cursor, keyspace, heads, after)) {
        cursor->heads.size -= sizeof(head);
        heads[0] = heads[cursor->heads.size / sizeof(head)];
    }
    sift_down(cursor, 0);
}

static void take_next(sk_mqtt_cursor *cursor, const sk_keyspace *keyspace, uint64_t after)
{
    const head *least = heads_of(cursor);
    while (cursor->heads.size && least->sequence <= after) advance_least(cursor, keyspace, after);
    cursor->sequence = cursor->heads.size ? least->sequence : 0;
    sk_buffer_clear(&cursor->options);
    while (cursor->heads.size && least->sequence == cursor->sequence) {
        sk_buffer_append(&cursor->options, &least->options, sizeof least->options);
        advance_least(cursor, keyspace, cursor->sequence);
    }
}

static void add_queue(sk_mqtt_cursor *cursor, const sk_keyspace *keyspace, head one, uint64_t after)
{
    if (seek(cursor, keyspace, &one, after)) sk_buffer_append(&cursor->heads, &one, sizeof one);
}

sk_mqtt_cursor *sk_mqtt_cursor_open(const sk_keyspace *keyspace, uint64_t session, uint64_t after, uint64_t until)
{
    sk_mqtt_cursor *cursor = sk_alloc(sizeof *cursor);
    *cursor = (sk_mqtt_cursor){.until = until};
    add_queue(cursor, keyspace, (head){.queue = session, .own = true}, after);
    sk_value holder;
    for (sk_mqtt_scan scan = sk_mqtt_filters_of(keyspace, session); sk_mqtt_scan_next(&scan);) {
        if (sk_mqtt_get(keyspace, SK_MQTT_KEY2(HOLDER, scan.value.meta, session), &holder))
            add_queue(cursor, keyspace, (head){.queue = scan.value.meta, .options = sk_mqtt_value_number(&scan.value)},
                      holder.meta > after ? holder.meta : after);
    }
    for (size_t at = cursor->heads.size / sizeof(head) / 2; at-- > 0;) sift_down(cursor, at);
    take_next(cursor, keyspace, after);
    return cursor;
}

void sk_mqtt_cursor_pass(sk_mqtt_cursor *cursor, const sk_keyspace *keyspace, uint64_t after)
{
    if (cursor->sequence && cursor->sequence <= after) take_next(cursor, keyspace, after);
}

void sk_mqtt_cursor_close(sk_mqtt_cursor *cursor)
{
    if (!cursor) return;
    sk_buffer_deinit(&cursor->options);
    sk_buffer_deinit(&cursor->heads);
    sk_free(cursor);
}
