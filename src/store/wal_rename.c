// Whoever needs room deletes *.log, so from level 6 segments are called N.wal. Older programs know only N.log.
//
// A running log renames its segments one by one, the oldest first, and a start finishes that. So a segment's name
// follows from its number, and no segment has two files.
#include "store/wal_private.h"

#include "base/assert.h"
#include "base/error.h"

static void on_step(sk_disk_request *request)
{
    sk_wal *wal = request->owner;
    SK_ASSERT(wal->renaming && wal->preparing != SK_WAL_PREPARING);
    sk_wal_request_done(wal);
    if (request->op == SK_DISK_RENAME) {
        // The segment after the current one may have a file, if only from a preparation that failed.
        if (request->result < 0 && request->result != SK_ENOENT) wal->rename_after = wal->synced + 1;
        else if (wal->old_names_from++ > wal->current->number) wal->old_names_from = UINT64_MAX;
        if (request->result >= 0) {
            *request = (sk_disk_request){.op = SK_DISK_SYNC_FOLDER, .name = "wal"};
            sk_wal_submit(wal, request, on_step, wal);
            return;
        }
    }
    wal->renaming = false;
    sk_wal_free_segments(wal);
    sk_wal_prepare_early(wal);
    sk_wal_write_next(wal);
}

void sk_wal_rename_next(sk_wal *wal)
{
    if (wal->old_names_from == UINT64_MAX || wal->renaming) return;
    if (wal->preparing == SK_WAL_PREPARING || wal->synced < wal->rename_after) return;
    uint64_t oldest = SK_CONTAINER(wal->segments.next, sk_wal_segment, link)->number;
    if (wal->old_names_from < oldest) wal->old_names_from = oldest;
    wal->renaming = true;
    wal->rename_request = sk_wal_rename_of(wal->old_names_from);
    sk_wal_submit(wal, &wal->rename_request, on_step, wal);
}

bool sk_wal_is_renaming(const sk_wal *wal)
{
    return wal->renaming;
}
