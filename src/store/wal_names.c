// Whoever needs room deletes *.log, so from level 6 segments are called N.wal. Older programs know only N.log.
//
// A running log renames its segments one by one, the oldest first, and a start finishes that. So a segment's name
// follows from its number, and no segment has two files.
#include "store/wal_private.h"

#include "base/assert.h"
#include "base/error.h"
#include "base/level.h"

const char *sk_wal_ending(const sk_wal *wal, uint64_t number)
{
    return number < wal->old_names_from || wal->old_names_from == UINT64_MAX ? SK_WAL_ENDING : SK_WAL_ENDING_LEVEL5;
}

void sk_wal_segment_name(const sk_wal *wal, char out[SK_DISK_NAME_MAX], const char *folder, uint64_t number)
{
    sk_wal_file_name(out, folder, number, sk_wal_ending(wal, number));
}

static sk_disk_request rename_of(uint64_t number)
{
    sk_disk_request request = {.op = SK_DISK_RENAME};
    sk_wal_file_name(request.name, "wal", number, SK_WAL_ENDING_LEVEL5);
    sk_wal_file_name(request.name_new, "wal", number, SK_WAL_ENDING);
    return request;
}

// ---- At start ----

// The next segment in the listing that has this ending; 0: none.
static uint64_t next_listed(sk_slice listing, size_t *at, const char *ending)
{
    while (*at < listing.size) {
        const char *name = (const char *)listing.data + *at;
        *at += strlen(name) + 1;
        if (sk_wal_segment_number(name) && strstr(name, ending)) return sk_wal_segment_number(name);
    }
    return 0;
}

int sk_wal_names_at_start(sk_wal *wal, sk_slice listing)
{
    // An identity that was mended from its copy may have an earlier level than the log.
    if (wal->identity.level < SK_LEVEL_6 && !next_listed(listing, &(size_t){0}, SK_WAL_ENDING)) return 0;
    wal->old_names_from = UINT64_MAX;
    int count = 0, error = 0;
    size_t at = 0;
    for (uint64_t number; !error && (number = next_listed(listing, &at, SK_WAL_ENDING_LEVEL5)); count++) {
        sk_disk_request request = rename_of(number);
        error = (int)sk_disk_run(wal->disk, &request);
    }
    if (count && !error) error = (int)sk_disk_run(wal->disk, &(sk_disk_request){SK_DISK_SYNC_FOLDER, .name = "wal"});
    return error ? error : count;
}

// ---- While it runs ----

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
    wal->rename_request = rename_of(wal->old_names_from);
    sk_wal_submit(wal, &wal->rename_request, on_step, wal);
}

bool sk_wal_is_renaming(const sk_wal *wal)
{
    return wal->renaming;
}
