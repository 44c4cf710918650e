#include "connectors/backup/stored.h"

#include <unistd.h>

#include "base/alloc.h"
#include "base/list.h"
#include "base/numbers.h"
#include "base/text.h"
#include "crypto/box.h"

enum { MIB = 1024 * 1024, WINDOW_SIZE_MAX = 248 * MIB, CLUSTER_PART_SIZE = 9 };

// ---- Choosing ----

// The newest backup with one prefix.
typedef struct backup_candidate {
    char name[SK_BACKUP_NAME_SIZE];
    size_t prefix_size;
    sk_backup_name parts;
} backup_candidate;

static void add_candidate(sk_ring *all, sk_slice line)
{
    backup_candidate next = {0};
    next.prefix_size = sk_backup_name_split(line, &next.parts);
    if (next.prefix_size < CLUSTER_PART_SIZE) return;
    memcpy(next.name, line.data, line.size);
    for (size_t i = 0; i < all->count; i++) {
        backup_candidate *one = sk_ring_at(all, i);
        if (one->prefix_size != next.prefix_size || memcmp(one->name, next.name, next.prefix_size) != 0) continue;
        if (next.parts.number > one->parts.number) *one = next;
        return;
    }
    *(backup_candidate *)sk_ring_push(all) = next;
}

// A restored or recovered site has a new cluster id, but its connectors keep their salt.
static bool is_same_site(sk_store *store, const backup_candidate *a, const backup_candidate *b)
{
    if (!memcmp(a->name + a->prefix_size - CLUSTER_PART_SIZE, b->name + b->prefix_size - CLUSTER_PART_SIZE,
                CLUSTER_PART_SIZE))
        return true;
    sk_manifest_head first = {0}, second = {0};
    bool same = sk_archive_read_head(store, a->name, &first) == SK_ARCHIVE_READ &&
                sk_archive_read_head(store, b->name, &second) == SK_ARCHIVE_READ &&
                !memcmp(first.salt, second.salt, sizeof first.salt);
    sk_free(first.packs.list);
    sk_free(second.packs.list);
    return same;
}

bool sk_stored_backup_find(sk_store *store, char name[SK_BACKUP_NAME_SIZE], sk_buffer *candidates)
{
    sk_buffer lines = {0};
    sk_ring all;
    sk_ring_init(&all, sizeof(backup_candidate));
    bool good = sk_store_list(store, "", &lines);
    for (sk_slice rest = sk_buffer_slice(&lines), line; good && sk_text_next_line(&rest, &line, &(size_t){0});)
        add_candidate(&all, line);
    if (good && !all.count) good = sk_store_fail(store, false, "%s has no scheduled backup", store->path);
    const backup_candidate *newest = NULL;
    for (size_t i = 0; i < all.count; i++) {
        const backup_candidate *one = sk_ring_at(&all, i);
        if (all.count > 1) sk_buffer_printf(candidates, "    %s\n", one->name);
        if (good && newest && !is_same_site(store, newest, one))
            good = sk_store_fail(store, false,
                                 "these may be of different sites, so put the name of one behind the folder's");
        if (!newest || one->parts.time_s > newest->parts.time_s) newest = one;
    }
    if (good && newest) memcpy(name, newest->name, sizeof newest->name);
    sk_ring_deinit(&all);
    sk_buffer_deinit(&lines);
    return good;
}

// ---- Reading ----

static bool has_passphrase(const sk_stored_backup *backup, sk_slice passphrase)
{
    return passphrase.size ||
           sk_store_fail(backup->archive.store, false, "%s is encrypted: give --passphrase-file", backup->name);
}

// It keeps a MiB behind the last read, since a record's checksum is read before the record.
static bool read_file_bytes(sk_backup_source *source, uint64_t offset, size_t size, sk_buffer *out)
{
    sk_stored_backup *backup = SK_CONTAINER(source, sk_stored_backup, file_bytes);
    sk_buffer *fetched = &backup->fetched;
    if (offset < backup->fetched_offset || offset > backup->fetched_offset + fetched->size + MIB) {
        sk_buffer_clear(fetched);
        backup->fetched_offset = offset;
    }
    uint64_t end = backup->fetched_offset + fetched->size;
    if (offset + size > end) {
        size_t behind = (size_t)sk_minus(offset - backup->fetched_offset, MIB);
        sk_buffer_consume(fetched, behind);
        backup->fetched_offset += behind;
        if (!sk_store_get(backup->archive.store, backup->name, end, (size_t)(offset + size - end) + 2 * MIB, fetched))
            return false;
    }
    size_t from = (size_t)sk_min(offset - backup->fetched_offset, fetched->size);
    sk_buffer_append_slice(out, sk_buffer_part(fetched, from, (size_t)sk_min(size, fetched->size - from)));
    *backup->archive.store->why = 0;
    return true;
}

// The store's own reason is the better one.
static bool fail_for_file(const sk_stored_backup *backup, const char *why)
{
    sk_store *store = backup->archive.store;
    return !*store->why && sk_store_fail(store, false, "%s: %s", backup->name, why);
}

static bool open_single_file(sk_stored_backup *backup, sk_slice passphrase)
{
    backup->file_bytes.read = read_file_bytes;
    backup->records = &backup->file.source;
    if (sk_backup_file_init_from(&backup->file, &backup->file_bytes)) return false;
    if (!backup->file.encrypted) return true;
    if (!has_passphrase(backup, passphrase)) return false;
    const char *why = sk_backup_file_unlock(&backup->file, passphrase);
    return !why || fail_for_file(backup, why);
}

static bool open_manifest(sk_stored_backup *backup, sk_slice passphrase)
{
    sk_archive *archive = &backup->archive;
    if (!has_passphrase(backup, passphrase)) return false;
    sk_backup_keys keys = sk_backup_keys_derive(passphrase, backup->head.salt);
    archive->key = keys.data;
    memcpy(archive->prefix, backup->head.prefix, sizeof archive->prefix);
    backup->records = &backup->reader.source;
    uint64_t memory = (uint64_t)sysconf(_SC_PHYS_PAGES) * (uint64_t)sysconf(_SC_PAGESIZE);
    size_t window_size = (size_t)sk_min(memory / 16 + MIB, WINDOW_SIZE_MAX);
    if (!sk_archive_list(archive) ||
        !sk_archive_reader_init(&backup->reader, archive, backup->name, &backup->head, window_size))
        return false;
    sk_slice box = backup->reader.body.authority;
    return !box.size || sk_box_open(&keys.authority, box, &backup->authority) ||
           sk_store_fail(archive->store, false, "its certificate authority cannot be opened: is libsodium installed?");
}

static bool read_served(sk_backup_source *source, uint64_t offset, size_t size, sk_buffer *out)
{
    sk_stored_backup *backup = SK_CONTAINER(source, sk_stored_backup, source);
    size_t part = (size_t)sk_min(size, sk_minus(backup->authority.size, offset));
    if (part) sk_buffer_append(out, backup->authority.data + offset, part);
    if (part == size ||
        backup->records->read(backup->records, offset + part - backup->authority.size, size - part, out))
        return true;
    return backup->file.why && fail_for_file(backup, backup->file.why);
}

bool sk_stored_backup_init(sk_stored_backup *backup, sk_store *store, const char *name, sk_slice passphrase)
{
    *backup = (sk_stored_backup){.source.read = read_served, .archive.store = store, .name = name};
    enum sk_archive_result result = sk_archive_read_head(store, name, &backup->head);
    store->persists = true;
    bool good = result == SK_ARCHIVE_READ ? open_manifest(backup, passphrase)
                                          : result == SK_ARCHIVE_SINGLE_FILE && open_single_file(backup, passphrase);
    if (good && !backup->authority.size) {
        sk_sealed_put_field(&backup->authority, sk_buffer_slice(&backup->file.authorities));
        sk_sealed_put_field(&backup->authority, sk_buffer_slice(&backup->file.authority_key));
    }
    return good;
}

void sk_stored_backup_deinit(sk_stored_backup *backup)
{
    if (backup->authority.size) explicit_bzero(backup->authority.data, backup->authority.size);
    sk_buffer_deinit(&backup->authority);
    sk_buffer_deinit(&backup->fetched);
    sk_backup_file_deinit(&backup->file);
    sk_archive_reader_deinit(&backup->reader);
    sk_free(backup->head.packs.list);
    sk_archive_deinit(&backup->archive);
}
