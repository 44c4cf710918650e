#include "node/notify/adverts.h"

#include "node/catalogue/catalogue.h"

enum { ENTRY_OVERHEAD = 24, CHANGES_KEPT = 16 * 1024, BYTES_MAX = 16 * 1024 * 1024 };

void sk_adverts_init(sk_adverts *adverts, sk_members *members)
{
    *adverts = (sk_adverts){.members = members};
    for (size_t i = 0; i < SK_NODES_MAX; i++) sk_tree_init(&adverts->tables[i], &adverts->garbage);
}

void sk_adverts_deinit(sk_adverts *adverts)
{
    for (size_t i = 0; i < SK_NODES_MAX; i++) sk_tree_drop(&adverts->tables[i]);
    sk_tree_garbage_deinit(&adverts->garbage);
    sk_buffer_deinit(&adverts->changes);
}

static uint64_t weight_of(const sk_tree *table)
{
    return table->bytes + table->count * ENTRY_OVERHEAD;
}

static sk_tree *table_of(sk_adverts *adverts, const sk_peer *peer)
{
    return &adverts->tables[peer->slot];
}

static void store(sk_tree *table, sk_slice name, uint64_t number)
{
    if (number) sk_tree_put(table, name, (sk_value){.meta = number});
    else sk_tree_remove(table, name);
}

uint64_t sk_adverts_get(const sk_adverts *adverts, size_t table, sk_slice name)
{
    sk_value value;
    return sk_tree_get(&adverts->tables[table], name, &value) ? value.meta : 0;
}

void sk_adverts_set(sk_adverts *adverts, sk_slice name, uint64_t number)
{
    if (sk_adverts_get(adverts, 0, name) == number) return;
    store(&adverts->tables[0], name, number);
    sk_write_sized(&adverts->changes, name);
    sk_write_varint(&adverts->changes, number);
    if (adverts->changes.size >= CHANGES_KEPT) sk_adverts_flush(adverts);
}

size_t sk_adverts_bytes_max(const sk_adverts *adverts)
{
    size_t of_link = adverts->members->env->config.peer_output_max / 4;
    return of_link < BYTES_MAX ? of_link : BYTES_MAX;
}

bool sk_adverts_have_room(const sk_adverts *adverts, size_t count, size_t bytes)
{
    uint64_t weight = weight_of(&adverts->tables[0]) + count * ENTRY_OVERHEAD + bytes;
    return weight <= sk_adverts_bytes_max(adverts);
}

bool sk_adverts_next(sk_tree_cursor *cursor, sk_slice prefix, sk_slice *name, uint64_t *number)
{
    sk_value value;
    if (!sk_tree_next(cursor, name, &value) || !sk_text_begins(*name, prefix)) return false;
    if (number) *number = value.meta;
    return true;
}

void sk_adverts_link(sk_adverts *adverts, const sk_peer *peer)
{
    sk_tree_drop(table_of(adverts, peer));
    sk_tree_collect(&adverts->garbage, SIZE_MAX);
    if (!peer->linked || !adverts->tables[0].count) return;
    sk_buffer frame = {0};
    sk_tree_cursor cursor;
    sk_slice name;
    sk_value value;
    sk_tree_seek(&cursor, &adverts->tables[0], (sk_slice){0});
    while (sk_tree_next(&cursor, &name, &value)) {
        sk_write_sized(&frame, name);
        sk_write_varint(&frame, value.meta);
    }
    sk_peer_queue(adverts->members, peer->id, SK_FRAME_ADVERTS, SK_SPACE_SYSTEM, sk_buffer_slice(&frame), false);
    sk_buffer_deinit(&frame);
}

bool sk_adverts_receive(sk_adverts *adverts, const sk_peer *peer, sk_reader *frame, sk_slice *name, uint64_t *number)
{
    *name = sk_read_sized(frame);
    *number = sk_read_varint(frame);
    if (frame->bad || !name->size || *number > SK_COUNTER_MAX) return false;
    sk_tree *table = table_of(adverts, peer);
    if (!*number || weight_of(table) < 2 * BYTES_MAX) store(table, *name, *number);
    return true;
}

void sk_adverts_flush(sk_adverts *adverts)
{
    sk_members *members = adverts->members;
    if (adverts->garbage.count) sk_tree_collect(&adverts->garbage, SIZE_MAX);
    if (!adverts->changes.size) return;
    for (size_t i = 0; i < members->peer_count; i++)
        sk_peer_queue(members, members->peers[i].id, SK_FRAME_ADVERTS, SK_SPACE_SYSTEM,
                      sk_buffer_slice(&adverts->changes), false);
    sk_buffer_reset(&adverts->changes, CHANGES_KEPT);
}
