#include "connectors/backup/writer.h"

#include <sys/random.h>

#include "base/alloc.h"
#include "base/numbers.h"
#include "base/words.h"
#include "connectors/backup/chunks.h"

enum { SMALL_PACK_SIZE = 512 * 1024, SMALL_PACKS_MAX = 16 }; // more of them are joined
enum { MOVED_SIZE_MIN = 16 << 20, MOVED_SHARE = 400 };       // a backup moves at most that size and that share of all

typedef struct known_pack {
    sk_backup_pack pack;
    bool is_left;  // its chunks are sent again, so that it can be deleted
    uint32_t slot; // 1 + its index in the new manifest; 0: unused
} known_pack;

typedef struct open_pack {
    uint32_t known; // 0: none is open
    sk_buffer data, rows;
} open_pack;

struct sk_archive_writer {
    sk_archive *archive;
    sk_backup_name name;
    sk_backup_lineage lineage;
    bool is_partial;
    uint64_t without_id;
    uint64_t gear[256];
    sk_backup_index index;
    sk_ring packs; // of known_pack, which are numbered from 1
    uint32_t slots;
    // Most new chunks are the ends of series, and are outdated by the next backup. Those that are moved have lasted.
    open_pack fresh, moved;
    uint32_t chain;
    sk_buffer uncut;
    sk_buffer sections, extents;
    sk_backup_section section; // the last of each, which may still grow
    sk_backup_extent extent;
};

static uint64_t random_id(void)
{
    uint64_t id;
    ssize_t size = getrandom(&id, sizeof id, 0);
    SK_ASSERT(size == sizeof id);
    return id;
}

static known_pack *pack_at(const sk_archive_writer *writer, uint32_t known)
{
    return sk_ring_at(&writer->packs, known - 1);
}

static uint32_t add_known(sk_archive_writer *writer, sk_backup_pack pack, bool is_left)
{
    pack.used = 0;
    *(known_pack *)sk_ring_push(&writer->packs) = (known_pack){.pack = pack, .is_left = is_left};
    return (uint32_t)writer->packs.count;
}

static void place(sk_backup_chunk *chunk, uint32_t known, size_t offset)
{
    chunk->pack = known;
    chunk->offset = offset & INT32_MAX;
}

// ---- What is there ----

// A pack that is damaged is passed over, so its chunks are sent again.
static bool learn_pack(sk_archive_writer *writer, const sk_backup_pack *pack, bool is_left)
{
    sk_buffer plain = {0};
    enum sk_archive_result result = sk_pack_scrub_read(writer->archive, pack, pack->data_size, &plain);
    if (result == SK_ARCHIVE_READ) {
        uint32_t known = add_known(writer, *pack, is_left);
        sk_reader rows = sk_reader_make(sk_buffer_slice(&plain));
        for (size_t offset = 0; sk_reader_left(&rows); offset += sk_read_u16(&rows)) {
            sk_backup_chunk *chunk =
                sk_backup_index_at(&writer->index, sk_read_bytes(&rows, SK_BACKUP_CHUNK_ID_SIZE).data);
            if (!chunk->pack || !is_left) place(chunk, known, offset);
        }
    }
    sk_buffer_deinit(&plain);
    return result != SK_ARCHIVE_FAILED;
}

static bool learn_newest(sk_archive_writer *writer, const sk_pack_scrub *scrub, sk_backup_packs packs)
{
    uint64_t budget = MOVED_SIZE_MIN;
    size_t small = 0;
    for (size_t i = 0; i < packs.count; i++) {
        budget += packs.list[i].used / MOVED_SHARE;
        small += packs.list[i].data_size < SMALL_PACK_SIZE;
    }
    for (size_t i = 0; i < packs.count; i++) {
        const sk_backup_pack *pack = &packs.list[i];
        if (sk_pack_scrub_is_lost(scrub, i)) continue;
        bool wastes =
            pack->used < pack->data_size / 2 || (small > SMALL_PACKS_MAX && pack->data_size < SMALL_PACK_SIZE);
        bool is_left = wastes && pack->used <= budget;
        if (is_left) budget -= pack->used;
        if (!learn_pack(writer, pack, is_left)) return false;
    }
    return true;
}

sk_archive_writer *sk_archive_writer_open(sk_archive *archive, sk_pack_scrub *scrub, const sk_manifest_head *newest,
                                          sk_backup_name name)
{
    sk_archive_writer *writer = sk_alloc_zeroed(sizeof *writer);
    writer->archive = archive;
    writer->name = name;
    sk_ring_init(&writer->packs, sizeof(known_pack));
    sk_backup_gear_init(writer->gear, &archive->key);
    bool good = newest->key_id != sk_backup_key_id(&archive->key) ||
                (sk_pack_scrub_run(scrub, archive, newest, name.number) && learn_newest(writer, scrub, newest->packs));
    for (size_t i = 0; good && i < archive->packs.count; i++) {
        const sk_backup_pack *pack = &archive->packs.list[i];
        if (pack->number > sk_archive_newest_number(archive)) good = learn_pack(writer, pack, false); // A2
    }
    if (!good) sk_archive_writer_close(writer);
    return good ? writer : NULL;
}

void sk_archive_writer_close(sk_archive_writer *writer)
{
    sk_buffer *const buffers[] = {&writer->fresh.data, &writer->fresh.rows, &writer->moved.data, &writer->moved.rows,
                                  &writer->uncut,      &writer->sections,   &writer->extents,    NULL};
    for (size_t i = 0; buffers[i]; i++) sk_buffer_deinit(buffers[i]);
    sk_backup_index_deinit(&writer->index);
    sk_ring_deinit(&writer->packs);
    sk_free(writer);
}

// ---- Chunks ----

// Frees `file`.
static bool put_file(const sk_archive *archive, const char *name, sk_buffer *file)
{
    bool good = sk_store_put(archive->store, name, file);
    sk_buffer_deinit(file);
    return good;
}

static bool send_pack(sk_archive_writer *writer, open_pack *open)
{
    if (!open->known) return true;
    sk_backup_pack *pack = &pack_at(writer, open->known)->pack;
    pack->data_size = (uint32_t)open->data.size;
    pack->chunk_count = (uint32_t)(open->rows.size / SK_BACKUP_ROW_SIZE);
    SK_ASSERT(pack->data_size <= SK_BACKUP_PACK_DATA_MAX && pack->chunk_count <= SK_BACKUP_PACK_CHUNKS_MAX);
    char name[SK_BACKUP_NAME_SIZE];
    sk_backup_pack_name(name, writer->archive->prefix, pack);
    sk_secret key = sk_backup_pack_key(&writer->archive->key, pack);
    sk_buffer file = {0};
    sk_buffer_append_slice(&open->data, sk_buffer_slice(&open->rows));
    sk_secret_encrypt(&key, sk_buffer_slice(&open->data), &file);
    sk_buffer_clear(&open->data);
    sk_buffer_clear(&open->rows);
    open->known = 0;
    return put_file(writer->archive, name, &file);
}

static bool pack_chunk(sk_archive_writer *writer, open_pack *open, sk_backup_chunk *chunk, sk_slice bytes)
{
    if (open->data.size + bytes.size > SK_BACKUP_PACK_DATA_MAX && !send_pack(writer, open)) return false;
    if (!open->known)
        open->known =
            add_known(writer, (sk_backup_pack){.id = random_id(), .number = (uint32_t)writer->name.number}, false);
    place(chunk, open->known, open->data.size);
    sk_buffer_append_slice(&open->data, bytes);
    sk_buffer_append(&open->rows, chunk->id, sizeof chunk->id);
    sk_write_u16(&open->rows, (uint16_t)bytes.size);
    return true;
}

static void use_chunk(sk_archive_writer *writer, sk_backup_chunk *chunk, uint32_t size)
{
    known_pack *known = pack_at(writer, chunk->pack);
    if (!known->slot) known->slot = ++writer->slots;
    if (!chunk->is_used) known->pack.used += size;
    chunk->is_used = true;
    sk_backup_extent *last = &writer->extent, next = {known->slot - 1, chunk->offset, 0};
    if (last->pack != next.pack || last->offset + last->size != next.offset) {
        if (last->size) sk_backup_extent_write(&writer->extents, *last);
        *last = next;
    }
    last->size += size;
}

static bool add_chunk(sk_archive_writer *writer, sk_slice bytes)
{
    sk_secret id = sk_secret_derive(&writer->archive->key, "chunk", bytes);
    sk_backup_chunk *chunk = sk_backup_index_at(&writer->index, id.bytes);
    bool is_stored = chunk->pack && !pack_at(writer, chunk->pack)->is_left;
    if (!is_stored && !pack_chunk(writer, chunk->pack ? &writer->moved : &writer->fresh, chunk, bytes)) return false;
    use_chunk(writer, chunk, (uint32_t)bytes.size);
    return true;
}

// The framing is left out, since where a node ends an IMAGE record differs from one backup to the next.
bool sk_archive_writer_add(sk_archive_writer *writer, sk_slice record)
{
    enum sk_backup_kind kind = sk_backup_unwrap(&record, &writer->chain);
    if (!kind) return sk_store_fail(writer->archive->store, true, "the node's backup does not match its checksums");
    if (kind != SK_BACKUP_IMAGE || writer->section.kind != kind) {
        if (writer->section.kind) sk_backup_section_write(&writer->sections, writer->section);
        writer->section = (sk_backup_section){.kind = kind};
    }
    writer->section.size += record.size;
    sk_buffer_append_slice(&writer->uncut, record);
    sk_slice rest = sk_buffer_slice(&writer->uncut);
    while (rest.size > (kind == SK_BACKUP_END ? 0 : SK_BACKUP_CHUNK_MAX)) {
        size_t size = sk_backup_cut(writer->gear, rest);
        if (!add_chunk(writer, sk_slice_make(rest.data, size))) return false;
        rest = sk_text_after(rest, size);
    }
    sk_buffer_consume(&writer->uncut, writer->uncut.size - rest.size);
    return true;
}

// ---- The manifest ----

// Hours may have passed since the archive was listed.
static bool is_still_next(sk_archive_writer *writer, sk_backup_packs packs)
{
    sk_archive *archive = writer->archive;
    if (!sk_archive_list(archive) || !sk_archive_has_packs(archive, packs)) return false;
    return sk_archive_newest_number(archive) < writer->name.number ||
           sk_store_fail(archive->store, false, "another machine has made this backup meanwhile");
}

void sk_archive_writer_describe(sk_archive_writer *writer, const sk_backup_lineage *lineage, bool is_partial,
                                uint64_t without_id)
{
    writer->lineage = *lineage;
    writer->is_partial = is_partial;
    writer->without_id = without_id;
}

bool sk_archive_writer_finish(sk_archive_writer *writer, sk_slice authority, uint64_t authority_version)
{
    const sk_archive *archive = writer->archive;
    if (writer->section.kind != SK_BACKUP_END)
        return sk_store_fail(archive->store, true, "the node's backup is cut short");
    if (!send_pack(writer, &writer->moved) || !send_pack(writer, &writer->fresh)) return false; // A1
    sk_backup_section_write(&writer->sections, writer->section);
    sk_backup_extent_write(&writer->extents, writer->extent);

    sk_manifest_head head = {.id = random_id(),
                             .key_id = sk_backup_key_id(&archive->key),
                             .authority_version = authority_version,
                             .packs = {sk_alloc(writer->slots * sizeof(sk_backup_pack)), writer->slots}};
    memcpy(head.salt, archive->salt, sizeof head.salt);
    memcpy(head.prefix, archive->prefix, sizeof head.prefix);
    head.is_partial = writer->is_partial;
    head.without_id = writer->without_id;
    head.position = writer->lineage.position;
    memcpy(head.ancestors, writer->lineage.ancestors, sizeof head.ancestors);
    for (uint32_t i = 1; i <= writer->packs.count; i++) {
        const known_pack *known = pack_at(writer, i);
        if (known->slot) head.packs.list[known->slot - 1] = known->pack;
    }
    bool good = is_still_next(writer, head.packs);
    if (good) {
        char name[SK_BACKUP_NAME_SIZE];
        sk_buffer file = {0};
        sk_manifest_body body = {authority, sk_buffer_slice(&writer->sections), sk_buffer_slice(&writer->extents)};
        sk_manifest_write(&head, &body, &archive->key, &file);
        sk_backup_name_write(name, archive->prefix, writer->name);
        good = put_file(archive, name, &file);
    }
    sk_free(head.packs.list);
    return good;
}
