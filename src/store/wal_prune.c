#include "store/wal_prune.h"

#include "base/assert.h"
#include "store/wal_private.h"

// False: the batch has no such entries. A run that loses all of them replaces nothing on disk, and so not in the index.
static bool shorten_runs(sk_wal_batch *batch, const sk_wal_space *space)
{
    bool any = false;
    for (size_t i = 0; i < batch->run_count; i++) {
        sk_wal_run *run = &batch->runs[i];
        if (run->void_run || run->space != space->id || run->last < run->first || run->first >= space->released)
            continue;
        if (run->last < space->released) run->void_run = true;
        else run->first = space->released;
        any = true;
    }
    return any;
}

static void remove_entries(sk_wal *wal, sk_wal_batch *batch, const sk_wal_space *space)
{
    size_t kept = SK_WAL_BATCH_HEADER_SIZE;
    for (size_t at = kept, size; at < batch->bytes.size; at += size) {
        sk_slice rest = sk_buffer_part(&batch->bytes, at, batch->bytes.size - at);
        uint32_t id;
        sk_record record;
        bool parsed = sk_wal_record_take(&rest, &id, &record);
        SK_ASSERT(parsed);
        size = batch->bytes.size - at - rest.size;
        if (id == space->id && sk_record_is_entry(record.kind) && record.position < space->released) {
            batch->records--;
            continue;
        }
        for (size_t i = 0; record.kind == SK_RECORD_STATE && i < batch->state_count; i++) {
            if (batch->states[i] == at) batch->states[i] = kept;
        }
        memmove(batch->bytes.data + kept, batch->bytes.data + at, size);
        kept += size;
    }
    wal->waiting -= batch->bytes.size - kept;
    batch->bytes.size = kept;
}

void sk_wal_prune(sk_wal *wal, uint32_t space)
{
    const sk_wal_space *found = sk_wal_space_find(wal, space);
    uint64_t before = wal->waiting;
    for (sk_list *link = wal->pending.next; found && link != &wal->pending; link = link->next) {
        sk_wal_batch *batch = SK_CONTAINER(link, sk_wal_batch, link);
        if (!batch->saved && !batch->optional && shorten_runs(batch, found)) remove_entries(wal, batch, found);
    }
    if (wal->waiting < before) sk_wal_write_next(wal);
}
