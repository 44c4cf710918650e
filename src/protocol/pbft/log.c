#include "protocol/pbft/log.h"

#include "base/alloc.h"

bool sk_pbft_entry_init(sk_pbft_entry *entry, sk_slice bytes)
{
    *entry = (sk_pbft_entry){0};
    if (!sk_pbft_batch_read(bytes, &entry->batch)) return false;
    uint8_t *copy = memcpy(sk_alloc(bytes.size), bytes.data, bytes.size);
    entry->bytes = sk_slice_make(copy, bytes.size);
    entry->batch.bundles.data = copy + bytes.size - entry->batch.bundles.size;
    entry->point = sk_pbft_batch_point(&entry->batch, bytes);
    return true;
}

void sk_pbft_entry_deinit(sk_pbft_entry *entry)
{
    sk_free((void *)(uintptr_t)entry->bytes.data);
    entry->bytes = (sk_slice){0};
}

sk_pbft_point sk_pbft_entry_parent(const sk_pbft_entry *entry)
{
    sk_pbft_point parent = {.position = entry->point.position - 1};
    parent.history = entry->batch.parent;
    return parent;
}

bool sk_pbft_log_holds(const sk_pbft_log *log, const sk_pbft_point *point)
{
    const sk_pbft_point *held = sk_pbft_log_point(log, point->position);
    return held && sk_digest_equal(&held->history, &point->history);
}

void sk_pbft_log_take(sk_pbft_log *log, sk_pbft_entry *entry)
{
    const sk_pbft_point *tip = sk_pbft_log_tip(log);
    SK_ASSERT(entry->point.position == tip->position + 1 && sk_digest_equal(&entry->batch.parent, &tip->history));
    *(sk_pbft_entry *)sk_ring_push(&log->entries) = *entry;
    log->size += entry->bytes.size;
    entry->bytes = (sk_slice){0};
}

void sk_pbft_log_truncate(sk_pbft_log *log, uint64_t last)
{
    while (log->entries.count && sk_pbft_log_tip(log)->position > last) {
        sk_pbft_entry *entry = sk_ring_at(&log->entries, log->entries.count - 1);
        log->size -= entry->bytes.size;
        sk_pbft_entry_deinit(entry);
        sk_ring_pop_back(&log->entries, 1);
    }
}

void sk_pbft_log_drop_first(sk_pbft_log *log)
{
    sk_pbft_entry *entry = sk_ring_at(&log->entries, 0);
    log->base = entry->point;
    log->size -= entry->bytes.size;
    sk_pbft_entry_deinit(entry);
    sk_ring_pop_front(&log->entries, 1);
}
