#include "connectors/backup/archive.h"

#include "base/alloc.h"
#include "base/numbers.h"
#include "crypto/sealed.h"

void sk_archive_deinit(sk_archive *archive)
{
    sk_free(archive->backups);
    sk_free(archive->packs.list);
    archive->backups = NULL;
    archive->count = 0;
    archive->packs = (sk_backup_packs){0};
}

void sk_archive_take_list(sk_archive *archive, sk_slice lines)
{
    sk_archive_deinit(archive);
    archive->backups = sk_backup_names_read(lines, archive->prefix, &archive->count);
    archive->packs = sk_backup_packs_read(lines, archive->prefix);
}

bool sk_archive_list(sk_archive *archive)
{
    sk_buffer lines = {0};
    bool listed = sk_store_list(archive->store, archive->prefix, &lines);
    if (listed) sk_archive_take_list(archive, sk_buffer_slice(&lines));
    else sk_archive_deinit(archive);
    sk_buffer_deinit(&lines);
    return listed;
}

uint64_t sk_archive_newest_number(const sk_archive *archive)
{
    return archive->count ? archive->backups[archive->count - 1].number : 0;
}

// No backup has a lower number than one of its packs, even if somebody has deleted manifests.
uint64_t sk_archive_next_number(const sk_archive *archive)
{
    uint64_t next = sk_archive_newest_number(archive) + 1;
    uint64_t packed = archive->packs.count ? archive->packs.list[archive->packs.count - 1].number : 0;
    return packed > next ? packed : next;
}

bool sk_archive_has_packs(const sk_archive *archive, sk_backup_packs packs)
{
    for (size_t i = 0; i < packs.count; i++) {
        char name[SK_BACKUP_NAME_SIZE];
        if (sk_backup_packs_find(archive->packs, &packs.list[i])) continue;
        sk_backup_pack_name(name, archive->prefix, &packs.list[i]);
        return sk_store_fail(archive->store, false, "%s is missing; a backup needs the .pack files beside it", name);
    }
    return true;
}

static enum sk_archive_result fail_as_damaged(sk_store *store, const char *name)
{
    sk_store_fail(store, false, "%s is damaged or cut short", name);
    return SK_ARCHIVE_DAMAGED;
}

enum sk_archive_result sk_archive_read_head(sk_store *store, const char *name, sk_manifest_head *out)
{
    enum { USUAL_SIZE = 4096 };
    sk_buffer bytes = {0};
    *out = (sk_manifest_head){0};
    bool good = sk_store_get(store, name, 0, USUAL_SIZE, &bytes);
    size_t size = sk_manifest_head_size(sk_buffer_slice(&bytes));
    if (good && size > bytes.size) good = sk_store_get(store, name, bytes.size, size - bytes.size, &bytes);
    sk_slice start = sk_buffer_slice(&bytes);
    enum sk_archive_result result = SK_ARCHIVE_READ;
    if (!good) result = SK_ARCHIVE_FAILED;
    else if (sk_sealed_is(start) || sk_backup_is(start)) result = SK_ARCHIVE_SINGLE_FILE;
    else if (!sk_manifest_head_read(start, out)) result = fail_as_damaged(store, name);
    if (result == SK_ARCHIVE_DAMAGED && !size) sk_store_fail(store, false, "%s is not a whole Skein backup", name);
    sk_buffer_deinit(&bytes);
    return result;
}

bool sk_archive_read_body(sk_store *store, const char *name, const sk_manifest_head *head, const sk_secret *key,
                          sk_buffer *plain, sk_manifest_body *out)
{
    if (head->key_id != sk_backup_key_id(key))
        return sk_store_fail(store, false, "the passphrase is wrong for %s", name);
    sk_buffer bytes = {0};
    bool has_come = sk_store_get(store, name, head->size, (size_t)sk_secret_encrypted_size(head->body_size), &bytes);
    bool good = has_come && sk_manifest_decrypt(head, key, sk_buffer_slice(&bytes), plain) &&
                sk_manifest_body_read(head, sk_buffer_slice(plain), out);
    if (has_come && !good) (void)fail_as_damaged(store, name);
    sk_buffer_deinit(&bytes);
    return good;
}

enum sk_archive_result sk_archive_read_pack(const sk_archive *archive, const sk_backup_pack *pack, size_t from,
                                            size_t to, sk_buffer *out)
{
    enum { BLOCK = SK_SECRET_BLOCK_SIZE };
    SK_ASSERT(from < to && to <= sk_backup_pack_size(pack));
    uint64_t begin = sk_secret_encrypted_size(from - from % BLOCK);
    uint64_t end = sk_secret_encrypted_size(sk_min((to + BLOCK - 1) / BLOCK * BLOCK, sk_backup_pack_size(pack)));
    char name[SK_BACKUP_NAME_SIZE];
    sk_backup_pack_name(name, archive->prefix, pack);
    sk_secret key = sk_backup_pack_key(&archive->key, pack);
    sk_buffer blocks = {0};
    sk_buffer_clear(out);
    bool has_come = sk_store_get(archive->store, name, begin, (size_t)(end - begin), &blocks);
    bool good = blocks.size == end - begin && sk_secret_decrypt(&key, from / BLOCK, sk_buffer_slice(&blocks), out);
    sk_buffer_deinit(&blocks);
    if (!good) return has_come ? fail_as_damaged(archive->store, name) : SK_ARCHIVE_FAILED;
    sk_buffer_consume(out, from % BLOCK);
    out->size = to - from;
    return SK_ARCHIVE_READ;
}

enum sk_archive_result sk_archive_read_ends(const sk_archive *archive, sk_backup_name backup,
                                            const sk_manifest_head *head)
{
    enum { PACKS_MAX = 8 };
    char name[SK_BACKUP_NAME_SIZE];
    sk_backup_name_write(name, archive->prefix, backup);
    sk_buffer bytes = {0};
    enum sk_archive_result result = SK_ARCHIVE_FAILED;
    uint64_t end = head->size + sk_secret_encrypted_size(head->body_size);
    if (sk_store_get(archive->store, name, end - SK_SECRET_TAG_SIZE, SK_SECRET_TAG_SIZE, &bytes))
        result = bytes.size == SK_SECRET_TAG_SIZE ? SK_ARCHIVE_READ : fail_as_damaged(archive->store, name);
    size_t left = head->key_id == sk_backup_key_id(&archive->key) ? PACKS_MAX : 0;
    for (size_t i = head->packs.count; result == SK_ARCHIVE_READ && left && i; i--) {
        const sk_backup_pack *pack = &head->packs.list[i - 1];
        if (pack->number != backup.number) continue;
        size_t size = sk_backup_pack_size(pack);
        result = sk_archive_read_pack(archive, pack, size - 1, size, &bytes);
        left--;
    }
    sk_buffer_deinit(&bytes);
    return result;
}

// A manifest that looks damaged may be read well another time, so it keeps every pack that it could name.
static bool mark_needed(sk_archive *archive, sk_backup_name backup)
{
    char name[SK_BACKUP_NAME_SIZE];
    sk_manifest_head head;
    sk_backup_name_write(name, archive->prefix, backup);
    enum sk_archive_result result = sk_archive_read_head(archive->store, name, &head);
    for (size_t i = 0; i < head.packs.count; i++) {
        sk_backup_pack *pack = sk_backup_packs_find(archive->packs, &head.packs.list[i]);
        if (pack) pack->used = 1;
    }
    for (size_t i = 0; result == SK_ARCHIVE_DAMAGED && i < archive->packs.count; i++)
        archive->packs.list[i].used |= archive->packs.list[i].number <= backup.number;
    sk_free(head.packs.list);
    return result != SK_ARCHIVE_FAILED;
}

bool sk_archive_prune(sk_archive *archive, size_t keep)
{
    char name[SK_BACKUP_NAME_SIZE];
    size_t first_kept = (size_t)sk_minus(archive->count, keep);
    for (size_t i = 0; i < first_kept; i++) { // A1
        sk_backup_name_write(name, archive->prefix, archive->backups[i]);
        if (!sk_store_remove(archive->store, name)) return false;
    }
    for (size_t i = first_kept; archive->packs.count && i < archive->count; i++) {
        if (!mark_needed(archive, archive->backups[i])) return false;
    }
    for (size_t i = 0; i < archive->packs.count; i++) {
        const sk_backup_pack *pack = &archive->packs.list[i];
        if (pack->used || (keep && pack->number >= sk_archive_newest_number(archive))) continue; // A3
        sk_backup_pack_name(name, archive->prefix, pack);
        if (!sk_store_remove(archive->store, name)) return false;
    }
    return true;
}
