#include "store/wal_pack.h"

#include "base/assert.h"
#include "store/wal_private.h"
#include "wire/lz77.h"

enum { RECORD_HEADER_MAX = 16 }; // of a packed record

void sk_wal_allow_packing(sk_wal *wal)
{
    SK_ASSERT(!sk_list_empty(&wal->pending));
    SK_CONTAINER(wal->pending.previous, sk_wal_batch, link)->may_pack = true;
}

uint64_t sk_wal_unpacked_size(const sk_wal *wal, uint64_t from_segment)
{
    uint64_t size = 0;
    for (const sk_list *node = wal->segments.next; node != &wal->segments; node = node->next) {
        const sk_wal_segment *segment = SK_CONTAINER(node, sk_wal_segment, link);
        if (segment->number >= from_segment) size += segment->size + segment->saved;
    }
    return size;
}

// A batch whose write has failed comes here again, perhaps with more records.
static bool may_pack(const sk_wal *wal, const sk_wal_batch *batch)
{
    if (!batch->may_pack || batch->saved || batch->state_count || batch->bytes.size > SK_WAL_UNPACKED_MAX) return false;
    // No snapshot frees the current segment, so it must not hold much of the log (P2).
    return batch->bytes.size > wal->config.block_size && wal->current->saved < wal->config.size_max / 2;
}

void sk_wal_pack(sk_wal *wal, sk_wal_batch *batch)
{
    if (!may_pack(wal, batch)) return;
    batch->may_pack = false;
    size_t before = batch->bytes.size, size = before - SK_WAL_BATCH_HEADER_SIZE;
    sk_buffer packed = {0};
    sk_lz77_pack(&packed, sk_buffer_part(&batch->bytes, SK_WAL_BATCH_HEADER_SIZE, size));
    size_t after = SK_WAL_BATCH_HEADER_SIZE + RECORD_HEADER_MAX + packed.size;
    if (after < before && sk_wal_size_in(wal, wal->current, after) < sk_wal_size_in(wal, wal->current, before)) {
        sk_record record = {(enum sk_record_kind)SK_WAL_RECORD_PACKED, size, .payload = sk_buffer_slice(&packed)};
        batch->bytes.size = SK_WAL_BATCH_HEADER_SIZE;
        sk_wal_record_put(&batch->bytes, SK_WAL_FILLER_SPACE, &record);
        SK_ASSERT(batch->bytes.size <= after);
        batch->records = 1;
        batch->saved = size - packed.size;
        wal->waiting -= before - batch->bytes.size;
    }
    sk_buffer_deinit(&packed);
}
