#include "node/history/check.h"

#include "base/assert.h"

enum { PIECE_SIZE = 64 * 1024 };

static void judge_runs(sk_history_check *check, sk_history_file *file, int64_t result)
{
    uint64_t end = check->request.offset + check->request.into_size;
    for (; check->index < file->count && file->runs[check->index].offset < end; check->index++) {
        sk_run *run = &file->runs[check->index];
        size_t at = (size_t)(run->offset - check->request.offset);
        bool whole = result >= (int64_t)(at + sk_run_size(run));
        if (!run->replaced)
            (void)sk_run_judge(check->files, run, result,
                               sk_buffer_part(&check->piece, at, whole ? sk_run_size(run) : 0));
    }
}

static void on_read(sk_disk_request *request)
{
    sk_history_check *check = request->owner;
    sk_history_files *files = check->files;
    sk_history_completed(files);
    check->reading = false;
    check->piece.size = request->result > 0 ? (size_t)request->result : 0;
    check->bytes += check->piece.size;
    sk_history_file *file = sk_history_file_from(files, check->number);
    if (!file || file->number != check->number) return; // it has been deleted
    bool was_damaged = file->damaged;
    if (check->head_seen) {
        judge_runs(check, file, request->result);
    } else if (request->result != SK_EMFILE &&
               sk_history_head_check(sk_buffer_slice(&check->piece), files->space->id) != (int)file->count) {
        file->damaged = files->changed = true; // memory has the directory, so the runs can still move
    }
    check->head_seen = true;
    check->damaged += file->damaged && !was_damaged;
}

bool sk_history_check_step(sk_history_check *check)
{
    SK_ASSERT(!check->reading);
    sk_history_file *file = sk_history_file_from(check->files, check->number);
    while (file && (!file->count || (file->number == check->number && check->index == file->count)))
        file = sk_history_file_from(check->files, file->number + 1);
    if (!file || file->number != check->number) {
        check->number = file ? file->number : 0;
        check->index = 0;
        check->head_seen = false;
    }
    sk_buffer_reset(&check->piece, file ? SIZE_MAX : 0);
    if (!file) return false;
    uint32_t from = check->head_seen ? file->runs[check->index].offset : 0,
             size = file->runs[check->index].offset - from;
    for (uint32_t i = check->index; check->head_seen && i < file->count && size < PIECE_SIZE; i++)
        size += sk_run_size(&file->runs[i]);
    check->request = (sk_disk_request){.op = SK_DISK_READ_FILE,
                                       .offset = from,
                                       .into = sk_buffer_reserve(&check->piece, size),
                                       .into_size = size,
                                       .uncached = !check->head_seen,
                                       .done = on_read,
                                       .owner = check};
    sk_history_name(check->request.name, check->files->space->id, file->number, false);
    check->reading = true;
    sk_history_submit(check->files, &check->request);
    return true;
}
