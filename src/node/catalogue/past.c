#include "node/catalogue/past.h"

// ---- Replaced directories ----

static uint32_t index_of(const sk_replaced *all, sk_mark mark)
{
    uint32_t i = 0;
    while (i < all->count && all->marks[i] != mark) i++;
    return i;
}

void sk_replaced_add(sk_replaced *all, sk_mark mark)
{
    if (index_of(all, mark) < all->count) return;
    if (all->count == SK_REPLACED_MAX) {
        all->count--;
        memmove(all->marks, all->marks + 1, all->count * sizeof *all->marks);
        memmove(all->is_over, all->is_over + 1, all->count * sizeof *all->is_over);
    }
    all->marks[all->count] = mark;
    all->is_over[all->count++] = false;
}

void sk_replaced_note_unseated(sk_replaced *all, sk_mark mark)
{
    uint32_t i = index_of(all, mark);
    if (i < all->count) all->is_over[i] = true;
}

bool sk_replaced_is_over(const sk_replaced *all, sk_mark mark)
{
    uint32_t i = index_of(all, mark);
    return i < all->count && all->is_over[i];
}

void sk_replaced_write(const sk_replaced *all, sk_buffer *out)
{
    sk_write_u8(out, (uint8_t)all->count);
    for (uint32_t i = 0; i < all->count; i++) {
        sk_write_u64(out, all->marks[i]);
        sk_write_u8(out, all->is_over[i]);
    }
}

bool sk_replaced_read(sk_replaced *all, sk_reader *reader)
{
    uint32_t count = sk_read_u8(reader);
    if (count > SK_REPLACED_MAX) return false;
    for (all->count = 0; all->count < count; all->count++) {
        all->marks[all->count] = sk_read_u64(reader);
        all->is_over[all->count] = sk_read_u8(reader) != 0;
    }
    return !reader->bad;
}

// ---- The whole past ----

static void add_former(sk_past *past, const char address[SK_ADDRESS_SIZE_MAX])
{
    for (uint32_t i = 0; i < past->former_count; i++) {
        if (!strcmp(past->formers[i], address)) return;
    }
    past->former_count += past->former_count < SK_FORMER_MEMBERS_MAX;
    memmove(past->formers + 1, past->formers, (SK_FORMER_MEMBERS_MAX - 1) * sizeof *past->formers);
    memcpy(past->formers[0], address, SK_ADDRESS_SIZE_MAX);
}

void sk_past_add_formers(sk_past *past, const sk_member_table *members, sk_node_id survivor)
{
    if (members->count == 1) return; // a site of one has no peer port
    for (const sk_member_record *one = members->list; one < members->list + members->count; one++) {
        if (one->id != survivor) add_former(past, *one->seen ? one->seen : one->address);
    }
}

void sk_past_write(const sk_past *past, sk_buffer *out)
{
    sk_ancestry_write(&past->ancestry, out);
    sk_replaced_write(&past->replaced, out);
    sk_write_u8(out, (uint8_t)past->former_count);
    for (uint32_t i = 0; i < past->former_count; i++) sk_write_sized(out, sk_slice_text(past->formers[i]));
}

bool sk_past_read(sk_past *past, sk_reader *reader)
{
    if (!sk_ancestry_read(&past->ancestry, reader) || !sk_replaced_read(&past->replaced, reader)) return false;
    uint32_t count = sk_read_u8(reader);
    if (count > SK_FORMER_MEMBERS_MAX) return false;
    for (past->former_count = 0; past->former_count < count; past->former_count++) {
        if (!sk_member_address_set(past->formers[past->former_count], sk_read_sized(reader))) return false;
    }
    return !reader->bad;
}
