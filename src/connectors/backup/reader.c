#include "connectors/backup/reader.h"

#include <stdlib.h>

#include "base/list.h"
#include "base/numbers.h"

enum { IMAGE_RECORD_SIZE = 128 * 1024 };
enum { GAP_MAX = 64 * 1024 }; // fetching so much in vain costs less than another request

typedef struct wanted_extent {
    sk_backup_extent extent;
    size_t at; // in the window
} wanted_extent;

static int compare_wanted(const void *left, const void *right)
{
    const sk_backup_extent *a = &((const wanted_extent *)left)->extent, *b = &((const wanted_extent *)right)->extent;
    if (a->pack != b->pack) return a->pack < b->pack ? -1 : 1;
    return (a->offset > b->offset) - (a->offset < b->offset);
}

// Fetches the first of the sorted extents, and those that lie near it. Returns their number; 0 after a failure.
static size_t fetch_neighbours(sk_archive_reader *reader, const wanted_extent *wanted, size_t count)
{
    uint32_t pack = wanted->extent.pack;
    size_t from = wanted->extent.offset, to = from, taken = 0;
    for (; taken < count && wanted[taken].extent.pack == pack && wanted[taken].extent.offset <= to + GAP_MAX; taken++) {
        size_t end = wanted[taken].extent.offset + wanted[taken].extent.size;
        if (end > to) to = end;
    }
    sk_buffer plain = {0};
    if (sk_archive_read_pack(reader->archive, &reader->head->packs.list[pack], from, to, &plain) != SK_ARCHIVE_READ)
        taken = 0;
    for (const wanted_extent *one = wanted; one < wanted + taken; one++)
        memcpy(reader->window.data + one->at, plain.data + (one->extent.offset - from), one->extent.size);
    sk_buffer_deinit(&plain);
    return taken;
}

static bool fill_window(sk_archive_reader *reader)
{
    sk_ring all;
    sk_ring_init(&all, sizeof(wanted_extent));
    size_t size = 0;
    while (size < reader->window_size && sk_reader_left(&reader->extents)) {
        wanted_extent *one = sk_ring_push(&all);
        *one = (wanted_extent){sk_backup_extent_read(&reader->extents), size};
        size += one->extent.size;
    }
    wanted_extent *wanted = sk_ring_at(&all, 0); // the extents fill the sections, so there is one
    qsort(wanted, all.count, sizeof *wanted, compare_wanted);
    sk_buffer_clear(&reader->window);
    (void)sk_buffer_reserve(&reader->window, size);
    reader->window.size = size;
    reader->window_at = 0;
    reader->window_count++;
    size_t taken = 1;
    for (size_t i = 0; taken && i < all.count; i += taken) taken = fetch_neighbours(reader, wanted + i, all.count - i);
    sk_ring_deinit(&all);
    return taken;
}

static bool take_bytes(sk_archive_reader *reader, size_t size, sk_buffer *out)
{
    while (out->size < size) {
        if (reader->window_at == reader->window.size && !fill_window(reader)) return false;
        size_t part = (size_t)sk_min(size - out->size, reader->window.size - reader->window_at);
        sk_buffer_append(out, reader->window.data + reader->window_at, part);
        reader->window_at += part;
    }
    return true;
}

static bool next_record(sk_archive_reader *reader)
{
    sk_backup_section *section = &reader->section;
    if (!section->size) *section = sk_backup_section_read(&reader->sections);
    size_t size = (size_t)(section->kind == SK_BACKUP_IMAGE ? sk_min(section->size, IMAGE_RECORD_SIZE) : section->size);
    section->size -= size;
    reader->record_offset += reader->record.size;
    sk_buffer_clear(&reader->record);
    sk_buffer bytes = {0};
    bool good = take_bytes(reader, size, &bytes);
    if (good) sk_backup_append(&reader->record, &reader->chain, section->kind, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
    return good;
}

// A backup that fits into one window is not fetched again.
static void go_to_start(sk_archive_reader *reader)
{
    if (reader->window_count != 1) {
        reader->extents = sk_reader_make(reader->body.extents);
        reader->window_count = reader->window.size = 0;
    }
    reader->sections = sk_reader_make(reader->body.sections);
    reader->section.size = reader->record_offset = 0;
    reader->window_at = reader->record.size = 0;
    reader->chain = 0;
}

static bool read_backup(sk_backup_source *source, uint64_t offset, size_t size, sk_buffer *out)
{
    sk_archive_reader *reader = SK_CONTAINER(source, sk_archive_reader, source);
    if (offset < reader->record_offset) go_to_start(reader);
    while (size) {
        size_t part = (size_t)sk_min(size, sk_minus(reader->record_offset + reader->record.size, offset));
        if (part) sk_buffer_append(out, reader->record.data + (offset - reader->record_offset), part);
        else if (!reader->section.size && !sk_reader_left(&reader->sections)) break;
        else if (!next_record(reader)) return false;
        offset += part;
        size -= part;
    }
    return true;
}

bool sk_archive_reader_init(sk_archive_reader *reader, const sk_archive *archive, const char *name,
                            const sk_manifest_head *head, size_t window_size)
{
    *reader =
        (sk_archive_reader){.source.read = read_backup, .archive = archive, .head = head, .window_size = window_size};
    bool good = sk_archive_read_body(archive->store, name, head, &archive->key, &reader->plain, &reader->body) &&
                sk_archive_has_packs(archive, head->packs);
    if (good) go_to_start(reader);
    return good;
}

void sk_archive_reader_deinit(sk_archive_reader *reader)
{
    sk_buffer_deinit(&reader->plain);
    sk_buffer_deinit(&reader->window);
    sk_buffer_deinit(&reader->record);
}
