#include "node/history/files.h"

#include <stdlib.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "base/crc.h"
#include "crypto/sha256.h"
#include "redis/keyspace/data.h"

_Static_assert((int)SK_RUN_ID_SIZE == (int)SK_HISTORY_ID_SIZE && SK_RUN_SIZE_MAX + 256 <= SK_HISTORY_RECORD_MAX,
               "a run fits a record");
_Static_assert(SK_HISTORY_ROWS_MAX - 1 <= UINT16_MAX, "a run has room for its index");

enum { FILE_SIZE_MAX = 8 * 1024 * 1024, HEAD_GUESS = 32 * 1024 };

void sk_history_files_init(sk_history_files *files, sk_space *space)
{
    *files = (sk_history_files){.env = space->env, .space = space, .next_number = 1, .generation = 1};
    sk_list_init(&files->list);
}

static sk_history_file *file_at(const sk_history_files *files, const sk_list *link)
{
    return link == &files->list ? NULL : SK_CONTAINER(link, sk_history_file, link);
}

void sk_history_files_deinit(sk_history_files *files)
{
    for (sk_history_file *file; (file = file_at(files, files->list.next));) {
        sk_list_remove(&file->link);
        sk_free(file);
    }
    SK_ASSERT(!files->flash.holds.size);
    sk_buffer_deinit(&files->flash.holds);
    sk_free(files->buckets);
}

uint64_t sk_history_budget(const sk_history_files *files)
{
    return files->env->config.history_memory_max / (1 + files->rivals);
}

void sk_history_recount(sk_history_files *files)
{
    const sk_spaces *all = files->space->all;
    files->rivals = 0;
    for (size_t i = 0; i < all->count; i++) {
        const sk_space *other = all->list[i];
        const sk_keyspace *keyspace = other == files->space || other->closing ? NULL : sk_keyspace_of(other->machine);
        files->rivals += keyspace && keyspace->limits.history_max &&
                         keyspace->history.resident > files->env->config.history_memory_max / SK_SPACES_MAX;
    }
}

size_t sk_history_file_size(const sk_history_files *files)
{
    uint64_t half = sk_history_budget(files) / 2;
    if (files->room && half > files->room / 16) half = files->room / 16 + 1; // compaction needs room for a copy
    return half < FILE_SIZE_MAX ? (size_t)half : FILE_SIZE_MAX;
}

bool sk_history_is_cramped(const sk_history_files *files)
{
    return files->room && files->bytes > files->room + files->room / 8;
}

void sk_history_submit(sk_history_files *files, sk_disk_request *request)
{
    files->requests++;
    sk_disk_submit(files->env->disk, request);
}

void sk_history_completed(sk_history_files *files)
{
    SK_ASSERT(files->requests);
    files->requests--;
    sk_space_touch(files->space);
}

// ---- The index ----

sk_run_id sk_run_id_of(sk_slice run)
{
    uint8_t digest[SK_SHA256_SIZE];
    sk_run_id id;
    sk_sha256(run, digest);
    memcpy(id.bytes, digest, sizeof id.bytes);
    return id;
}

// Where the pointer to it is, or would be.
static sk_run **slot_of(const sk_history_files *files, const sk_run_id *id)
{
    uint64_t hash = sk_hash_mix(files->env->config.seed, sk_get_u64(id->bytes));
    sk_run **slot = &files->buckets[hash & (files->bucket_count - 1)];
    while (*slot && memcmp(&(*slot)->id, id, sizeof *id) != 0) slot = &(*slot)->next;
    return slot;
}

sk_run *sk_history_find(const sk_history_files *files, const sk_run_id *id)
{
    return files->run_count ? *slot_of(files, id) : NULL;
}

bool sk_history_has(const sk_history_files *files, const sk_run_id *id)
{
    const sk_run *run = sk_history_find(files, id);
    return run && !run->bad;
}

static void grow(sk_history_files *files)
{
    sk_run **old = files->buckets;
    size_t old_count = files->bucket_count;
    files->bucket_count = old_count ? 2 * old_count : 64;
    files->buckets = sk_alloc_zeroed(files->bucket_count * sizeof(sk_run *));
    for (size_t i = 0; i < old_count; i++) {
        for (sk_run *run = old[i], *next; run; run = next) {
            next = run->next;
            run->next = NULL;
            *slot_of(files, &run->id) = run;
        }
    }
    sk_free(old);
}

static void index_add(sk_history_files *files, sk_run *run)
{
    if (files->run_count >= 2 * files->bucket_count) grow(files);
    sk_run **slot = slot_of(files, &run->id), *old = *slot;
    *slot = run;
    files->run_count += !old;
    if (!old) return;
    run->next = old->next;
    if (old->mark > run->mark) run->mark = old->mark;
    run->is_unclaimed &= old->is_unclaimed;
    run->is_named = old->is_named;
    old->replaced = true;
}

static void index_remove(sk_history_files *files, sk_run *run)
{
    sk_run **slot = slot_of(files, &run->id);
    SK_ASSERT(*slot == run); // F2
    *slot = run->next;
    files->run_count--;
    run->replaced = true;
}

// `head` is intact, or `count` is 0.
static void add_file(sk_history_files *files, uint32_t number, sk_slice head, uint32_t count, uint32_t mark,
                     bool is_unclaimed)
{
    sk_history_file *file = sk_alloc_zeroed(sizeof *file + count * sizeof(sk_run));
    file->number = number;
    file->count = count;
    file->size = SK_HISTORY_HEADER_SIZE + count * SK_HISTORY_ROW_SIZE;
    for (uint32_t i = 0; i < count; i++) {
        sk_history_row row = sk_history_head_row(head, i);
        sk_run *run = &file->runs[i];
        *run = (sk_run){.index = (uint16_t)i, .offset = file->size, .crc = row.crc, .mark = mark};
        run->is_unclaimed = is_unclaimed;
        memcpy(run->id.bytes, row.id, sizeof row.id);
        file->size += row.size;
        index_add(files, run);
    }
    file->live = file->size;
    sk_list *next = &files->list;
    while (file_at(files, next->previous) && file_at(files, next->previous)->number > number) next = next->previous;
    sk_list_push_back(next, &file->link);
    files->count++;
    files->bytes += file->size;
    files->changed = true;
}

sk_history_file *sk_history_file_from(const sk_history_files *files, uint32_t number)
{
    sk_history_file *file = file_at(files, files->list.next);
    while (file && file->number < number) file = file_at(files, file->link.next);
    return file;
}

sk_history_file *sk_run_file(const sk_run *run)
{
    return SK_CONTAINER(run - run->index, sk_history_file, runs);
}

uint32_t sk_run_size(const sk_run *run)
{
    const sk_history_file *file = sk_run_file(run);
    return (run->index + 1u < file->count ? run[1].offset : file->size) - run->offset;
}

bool sk_run_is_live(const sk_run *run, uint32_t floor)
{
    return !run->replaced && run->mark >= floor;
}

static void log_damage(sk_history_files *files, uint32_t number, int error)
{
    char name[SK_DISK_NAME_MAX];
    sk_history_name(name, files->space->id, number, false);
    files->damaged_count++;
    sk_log(files->env->sink, SK_LOG_ERROR, "msg=\"a file of history cannot be read\" space=%s file=%s error=\"%s\"",
           files->space->name, name, sk_error_text(error));
}

bool sk_run_judge(sk_history_files *files, sk_run *run, int64_t result, sk_slice record)
{
    bool good = result >= 0 && record.size == sk_run_size(run) && sk_crc32c(0, record.data, record.size) == run->crc;
    if (result == SK_EMFILE || result == SK_ENOMEM || run->bad == !good) return good;
    run->bad = !good;
    files->changed = files->suspect = true;
    sk_space_touch(files->space);
    if (!good && !sk_run_file(run)->damaged)
        log_damage(files, sk_run_file(run)->number, result < 0 ? (int)result : SK_ECORRUPT);
    sk_run_file(run)->damaged = true;
    return good;
}

// ---- The start ----

static int read_head(sk_history_files *files, uint32_t number, sk_buffer *head)
{
    sk_disk_request request = {.op = SK_DISK_READ_FILE};
    sk_history_name(request.name, files->space->id, number, false);
    for (size_t size = HEAD_GUESS; size > request.into_size; size = sk_history_head_size(sk_buffer_slice(head))) {
        sk_buffer_clear(head);
        request.into = sk_buffer_reserve(head, size);
        request.into_size = size;
        int64_t result = sk_disk_run(files->env->disk, &request);
        if (result < 0) return (int)result;
        head->size = (size_t)result;
    }
    return sk_history_head_check(sk_buffer_slice(head), files->space->id);
}

static int compare_numbers(const void *left, const void *right)
{
    uint32_t a = *(const uint32_t *)left, b = *(const uint32_t *)right;
    return (a > b) - (a < b);
}

static int load_files(sk_history_files *files, uint32_t *numbers, size_t count)
{
    // A node that was killed may have left names that a power cut would still take back.
    int error = (int)sk_disk_run(files->env->disk, &(sk_disk_request){SK_DISK_SYNC_FOLDER, .name = SK_HISTORY_FOLDER});
    if (!error) error = (int)sk_disk_run(files->env->disk, &(sk_disk_request){SK_DISK_SYNC_FOLDER, .name = "snap"});
    sk_buffer head = {0};
    qsort(numbers, count, sizeof *numbers, compare_numbers);
    for (size_t i = 0; !error && i < count; i++) {
        int rows = read_head(files, numbers[i], &head);
        if (rows == SK_EIO) rows = read_head(files, numbers[i], &head);
        if (rows == SK_EVERSION || rows == SK_EMFILE) error = rows;
        else if (rows < 0) log_damage(files, numbers[i], rows);
        add_file(files, numbers[i], sk_buffer_slice(&head), rows < 0 ? 0 : (uint32_t)rows, 0, false);
        files->next_number = numbers[i] + 1;
    }
    sk_buffer_deinit(&head);
    return error;
}

int sk_history_files_load(sk_history_files *files)
{
    sk_buffer listing = {0}, numbers = {0};
    sk_disk_request request = {.op = SK_DISK_LIST, .name = SK_HISTORY_FOLDER, .listing = &listing};
    int error = (int)sk_disk_run(files->env->disk, &request);
    for (size_t at = 0; !error && at < listing.size; at += strlen((const char *)listing.data + at) + 1) {
        uint32_t space, number;
        bool part;
        if (!sk_history_name_parse((const char *)listing.data + at, &space, &number, &part)) continue;
        if (space != files->space->id) continue;
        request = (sk_disk_request){.op = SK_DISK_UNLINK};
        sk_history_name(request.name, space, number, true);
        if (part) (void)sk_disk_run(files->env->disk, &request);
        else sk_buffer_append(&numbers, &number, sizeof number);
    }
    if (numbers.size) error = load_files(files, (uint32_t *)(void *)numbers.data, numbers.size / sizeof(uint32_t));
    sk_buffer_deinit(&listing);
    sk_buffer_deinit(&numbers);
    return error == SK_ENOENT ? 0 : error;
}

void sk_history_sweep(sk_disk *disk, bool (*is_dropped)(const void *context, uint32_t space), const void *context)
{
    sk_buffer listing = {0};
    (void)sk_disk_run(disk, &(sk_disk_request){.op = SK_DISK_LIST, .name = SK_HISTORY_FOLDER, .listing = &listing});
    for (size_t at = 0; at < listing.size; at += strlen((const char *)listing.data + at) + 1) {
        uint32_t space, number;
        bool part;
        if (!sk_history_name_parse((const char *)listing.data + at, &space, &number, &part)) continue;
        sk_disk_request request = {.op = SK_DISK_UNLINK};
        sk_history_name(request.name, space, number, part);
        if (is_dropped(context, space)) (void)sk_disk_run(disk, &request);
    }
    sk_buffer_deinit(&listing);
}

// ---- Deleting ----

static void survey_file(sk_history_file *file, uint32_t floor)
{
    file->live = file->copyable = 0;
    for (const sk_run *run = file->runs; run < file->runs + file->count; run++) {
        if (!sk_run_is_live(run, floor)) continue;
        file->live += sk_run_size(run) + SK_HISTORY_ROW_SIZE;
        file->copyable += run->bad ? 0 : sk_run_size(run) + SK_HISTORY_ROW_SIZE;
    }
}

void sk_history_survey(sk_history_files *files, bool keep_unknown)
{
    uint32_t floor = sk_flash_lowest_floor(&files->flash);
    for (sk_history_file *file = file_at(files, files->list.next); file; file = file_at(files, file->link.next)) {
        survey_file(file, floor);
        if (!file->count) file->live = keep_unknown;
    }
    files->changed = false;
}

void sk_history_settle_unclaimed(sk_history_files *files, bool claimed)
{
    for (sk_history_file *file = file_at(files, files->list.next); file; file = file_at(files, file->link.next)) {
        for (sk_run *run = file->runs; run < file->runs + file->count; run++) {
            if (run->is_unclaimed && !claimed) run->mark = 0;
            run->is_unclaimed = false;
        }
    }
    files->changed |= !claimed;
}

void sk_history_clear_names(sk_history_files *files)
{
    for (sk_history_file *file = file_at(files, files->list.next); file; file = file_at(files, file->link.next)) {
        for (uint32_t i = 0; i < file->count; i++) file->runs[i].is_named = false;
    }
}

size_t sk_history_shed_unnamed(sk_history_files *files)
{
    size_t before = files->run_count;
    for (sk_history_file *file = file_at(files, files->list.next); file; file = file_at(files, file->link.next)) {
        for (sk_run *run = file->runs; run < file->runs + file->count; run++) {
            if (!run->replaced && !run->is_named) index_remove(files, run);
        }
    }
    files->changed = true;
    return before - files->run_count;
}

// A file that stays is found dead again at the next start.
static void on_unlinked(sk_disk_request *request)
{
    sk_history_files *files = request->owner;
    sk_history_completed(files);
    files->unlinking = false;
    sk_history_delete_next(files);
}

void sk_history_delete_next(sk_history_files *files)
{
    if (files->unlinking) return;
    sk_history_file *file = file_at(files, files->list.next);
    for (; file && !files->closing; file = file_at(files, file->link.next)) {
        if (!file->live) survey_file(file, sk_flash_lowest_floor(&files->flash)); // a transfer may have marked it since
        if (!file->live) break;
    }
    if (!file) return;
    for (sk_run *run = file->runs; run < file->runs + file->count; run++) {
        if (!run->replaced) index_remove(files, run);
    }
    files->unlink = (sk_disk_request){.op = SK_DISK_UNLINK, .done = on_unlinked, .owner = files};
    sk_history_name(files->unlink.name, files->space->id, file->number, false);
    files->unlinking = true;
    files->count--;
    files->bytes -= file->size;
    sk_list_remove(&file->link);
    sk_free(file);
    sk_history_submit(files, &files->unlink);
}

// ---- Writing ----

enum { MAKE_FOLDER, SYNC_TOP, CREATE, WRITE_HEAD, WRITE_RECORDS, CLOSE, RENAME, SYNC_FOLDER, UNDO_CLOSE, UNDO_UNLINK };

void sk_history_batch_add(sk_history_batch *batch, const sk_run_id *id, size_t from)
{
    SK_ASSERT(batch->state == SK_BATCH_FILLING && batch->count < SK_HISTORY_ROWS_MAX);
    if (!batch->count++) sk_history_head_begin(&batch->head);
    sk_history_head_add(&batch->head, id->bytes, sk_buffer_part(&batch->records, from, batch->records.size - from));
}

bool sk_history_batch_is_full(const sk_history_files *files, const sk_history_batch *batch)
{
    return batch->records.size >= sk_history_file_size(files) || batch->count >= SK_HISTORY_ROWS_MAX / 2;
}

void sk_history_batch_clear(sk_history_batch *batch)
{
    sk_buffer_deinit(&batch->head);
    sk_buffer_deinit(&batch->records);
    *batch = (sk_history_batch){0};
}

static void on_step(sk_disk_request *request);

static void submit_step(sk_history_batch *batch, int step)
{
    static const enum sk_disk_op ops[] = {SK_DISK_MAKE_FOLDER, SK_DISK_SYNC_FOLDER, SK_DISK_CREATE, SK_DISK_WRITE,
                                          SK_DISK_WRITE,       SK_DISK_CLOSE,       SK_DISK_RENAME, SK_DISK_SYNC_FOLDER,
                                          SK_DISK_CLOSE,       SK_DISK_UNLINK};
    sk_disk_request *request = &batch->request;
    uint32_t space = batch->files->space->id;
    bool renamed = batch->step == SYNC_FOLDER;
    batch->step = step;
    *request = (sk_disk_request){.op = ops[step], .file = batch->handle, .done = on_step, .owner = batch};
    if (step == MAKE_FOLDER || step == SYNC_FOLDER) memcpy(request->name, SK_HISTORY_FOLDER, sizeof SK_HISTORY_FOLDER);
    else if (step != SYNC_TOP) sk_history_name(request->name, space, batch->number, !renamed);
    if (step == RENAME) sk_history_name(request->name_new, space, batch->number, false);
    if (step == WRITE_HEAD) request->bytes = sk_buffer_slice(&batch->head);
    if (step == WRITE_RECORDS) {
        request->bytes = sk_buffer_slice(&batch->records);
        request->offset = batch->head.size;
        request->sync = true;
    }
    sk_history_submit(batch->files, request);
}

static void on_step(sk_disk_request *request)
{
    sk_history_batch *batch = request->owner;
    sk_history_files *files = batch->files;
    sk_history_completed(files);
    if (request->op == SK_DISK_CLOSE) batch->handle = 0;
    if (request->op == SK_DISK_CREATE && request->result >= 0) batch->handle = request->file;
    if (batch->step == UNDO_UNLINK) {
        batch->state = SK_BATCH_FAILED;
        files->has_folder = false;
        files->wants_room |= batch->error == SK_ENOSPC;
        sk_log(files->env->sink, SK_LOG_WARN, "msg=\"a file of history cannot be written\" space=%s error=\"%s\"",
               files->space->name, sk_error_text(batch->error));
    } else if (batch->error || request->result < 0) {
        if (!batch->error) batch->error = (int)request->result;
        submit_step(batch, batch->handle ? UNDO_CLOSE : UNDO_UNLINK);
    } else if (batch->step < SYNC_FOLDER) {
        submit_step(batch, batch->step + 1);
    } else {
        batch->state = SK_BATCH_WRITTEN;
        files->has_folder = true;
        files->written_bytes += batch->head.size + batch->records.size;
        add_file(files, batch->number, sk_buffer_slice(&batch->head), batch->count,
                 batch->copies ? 0 : files->generation, batch->copies || batch->is_unclaimed); // F1
        sk_buffer_deinit(&batch->records);
        if (files->closing) sk_history_delete_next(files);
    }
}

// Freeing any file takes an entry and a snapshot, so their room is never given to new runs.
static bool has_room_for(const sk_history_files *files, const sk_history_batch *batch)
{
    sk_node_host *host = files->env->host;
    if (!files->room || batch->copies) return true;
    sk_capacity has = host->ops->capacity(host);
    uint64_t reserved = batch->is_for_snapshot ? files->env->config.wal.segment_size : files->reserved;
    return !has.disk_total || has.disk_free >= reserved + batch->head.size + batch->records.size;
}

void sk_history_batch_write(sk_history_files *files, sk_history_batch *batch)
{
    SK_ASSERT(batch->state == SK_BATCH_FILLING && batch->count);
    sk_history_head_end(&batch->head, files->space->id);
    batch->state = SK_BATCH_WRITING;
    batch->files = files;
    batch->number = files->next_number++;
    if (!has_room_for(files, batch)) batch->error = SK_ENOSPC;
    submit_step(batch, batch->error ? UNDO_UNLINK : files->has_folder ? CREATE : MAKE_FOLDER);
}
