#include "node/history/compact.h"

#include "base/numbers.h"

enum { SMALL_FILES_MAX = 16, RUNS_A_SLICE = 64 };
static const sk_ns retry_pause = 60 * SK_S;

static sk_history_file *next_file(const sk_history_files *files, const sk_history_file *file)
{
    const sk_list *link = file ? file->link.next : files->list.next;
    return link == &files->list ? NULL : SK_CONTAINER(link, sk_history_file, link);
}

static bool is_worth_copying(const sk_history_files *files, const sk_history_file *file)
{
    uint32_t dead_min = file->size / (sk_history_is_cramped(files) ? 8 : 2);
    return file->copyable && file->live + SK_HISTORY_HEADER_SIZE < file->size - dead_min;
}

static bool is_worth_a_pass(const sk_history_files *files, uint64_t dead)
{
    return dead >= sk_history_file_size(files) || dead >= files->bytes / 4;
}

uint64_t sk_compactor_room_after_shedding(const sk_history_files *files, uint64_t room)
{
    uint64_t dead = 0, copies = 0, largest = 0; // of the files that would be copied
    for (const sk_history_file *file = NULL; (file = next_file(files, file));) {
        uint64_t named = 0;
        for (const sk_run *run = file->runs; run < file->runs + file->count; run++)
            named += run->is_named && !run->replaced ? sk_run_size(run) + SK_HISTORY_ROW_SIZE : 0;
        if (!named) room += file->size;
        if (!named || named + SK_HISTORY_HEADER_SIZE >= file->size / 2) continue;
        dead += file->size - named;
        copies += named + SK_HISTORY_HEADER_SIZE;
        if (named > largest) largest = named;
    }
    // A file goes only when its last run is copied, and that may be a batch later than its first.
    bool can_copy = room >= sk_min(copies, sk_history_file_size(files) + largest);
    return can_copy && is_worth_a_pass(files, dead) ? room + dead : room;
}

// Only when it pays: a byte that is copied frees another, many files become one, or the disk is filling.
void sk_compactor_choose(sk_compactor *compactor)
{
    sk_history_files *files = compactor->files;
    if (compactor->active || files->env->now < compactor->retry_at) return;
    uint64_t dead = 0, small = 0, small_size = sk_history_file_size(files) / 8;
    for (const sk_history_file *file = NULL; (file = next_file(files, file));) {
        dead += is_worth_copying(files, file) ? file->size - file->live : 0;
        small += file->copyable && file->size < small_size;
    }
    bool frees = is_worth_a_pass(files, dead);
    for (sk_history_file *file = NULL; (file = next_file(files, file));) {
        file->moving = file->copyable && (file->damaged || (frees && is_worth_copying(files, file)) ||
                                          (small > SMALL_FILES_MAX && file->size < small_size));
        compactor->active |= file->moving;
    }
    compactor->number = compactor->index = 0;
}

// The file of the next run; NULL: all have been copied.
static sk_history_file *current_file(sk_compactor *compactor)
{
    sk_history_file *file = sk_history_file_from(compactor->files, compactor->number);
    if (file && file->number == compactor->number && compactor->index == file->count)
        file = next_file(compactor->files, file);
    while (file && !file->moving) file = next_file(compactor->files, file);
    if (!file || file->number == compactor->number) return file;
    compactor->number = file->number;
    compactor->index = 0;
    compactor->asked = false;
    return file;
}

// False: it waits for the disk.
static bool copy_some(sk_compactor *compactor, const sk_history_file *file)
{
    uint32_t floor = sk_flash_lowest_floor(&compactor->files->flash), end = compactor->index;
    size_t bytes = 0, count = 0;
    bool coming = false;
    for (; end < file->count && count < RUNS_A_SLICE && bytes <= sk_history_cache_size(compactor->cache) / 8; end++) {
        const sk_run *run = &file->runs[end];
        if (!sk_run_is_live(run, floor) || run->bad) continue;
        coming |= sk_history_cache_is_coming(compactor->cache, &run->id, !compactor->asked);
        bytes += sk_run_size(run);
        count++;
    }
    compactor->asked = coming;
    if (coming) return false;
    for (; compactor->index < end; compactor->index++) {
        const sk_run *run = &file->runs[compactor->index];
        if (!sk_run_is_live(run, floor) || run->bad) continue;
        size_t from = compactor->batch.records.size;
        sk_buffer_append_slice(&compactor->batch.records, sk_history_cache_read(compactor->cache, &run->id));
        if (compactor->batch.records.size > from) sk_history_batch_add(&compactor->batch, &run->id, from);
        else if (!run->bad) compactor->retry_at = compactor->files->env->now + retry_pause; // no descriptor was left
    }
    return true;
}

bool sk_compactor_work(sk_compactor *compactor)
{
    sk_history_batch *batch = &compactor->batch;
    if (!compactor->active || batch->state == SK_BATCH_WRITING) return false;
    bool failed = batch->state == SK_BATCH_FAILED;
    if (batch->state != SK_BATCH_FILLING) sk_history_batch_clear(batch);
    if (failed) compactor->retry_at = compactor->files->env->now + retry_pause;
    const sk_history_file *file = failed || compactor->files->env->stopping ? NULL : current_file(compactor);
    if (file && !sk_history_batch_is_full(compactor->files, batch)) return copy_some(compactor, file);
    batch->copies = true;
    if (batch->count) sk_history_batch_write(compactor->files, batch);
    else compactor->active = false;
    return false;
}
