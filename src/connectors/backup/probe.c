#include "connectors/backup/probe.h"

#include "base/alloc.h"
#include "connectors/backup/reader.h"

enum { OFFSET = SK_SECRET_BLOCK_SIZE + 1 }; // a restore begins to read in the middle of files

static const char text[] = "A test by skein connector test.";
static const sk_backup_pack pack = {.data_size = 3 * SK_SECRET_BLOCK_SIZE, .chunk_count = 1};

static bool put_pack(const sk_archive *archive, const char *name)
{
    uint8_t *plain = sk_alloc_zeroed(sk_backup_pack_size(&pack));
    memcpy(plain + OFFSET, text, sizeof text);
    sk_secret key = sk_backup_pack_key(&archive->key, &pack);
    sk_buffer file = {0};
    sk_secret_encrypt(&key, sk_slice_make(plain, sk_backup_pack_size(&pack)), &file);
    bool good = sk_store_put(archive->store, name, &file);
    sk_buffer_deinit(&file);
    sk_free(plain);
    return good;
}

static bool put_manifest(const sk_archive *archive, const char *name)
{
    sk_backup_pack only = pack;
    sk_manifest_head head = {.key_id = sk_backup_key_id(&archive->key), .packs = {&only, 1}};
    memcpy(head.prefix, archive->prefix, sizeof head.prefix);
    sk_buffer sections = {0}, extents = {0}, file = {0};
    sk_backup_section_write(&sections, (sk_backup_section){SK_BACKUP_IMAGE, sizeof text});
    sk_backup_extent_write(&extents, (sk_backup_extent){0, OFFSET, sizeof text});
    sk_manifest_body body = {.sections = sk_buffer_slice(&sections), .extents = sk_buffer_slice(&extents)};
    sk_manifest_write(&head, &body, &archive->key, &file);
    bool good = sk_store_put(archive->store, name, &file);
    sk_buffer_deinit(&sections);
    sk_buffer_deinit(&extents);
    sk_buffer_deinit(&file);
    return good;
}

// The reader authenticates every byte that it hands out.
static bool restore(sk_archive *archive, const char *name)
{
    sk_manifest_head head;
    sk_archive_reader reader = {0};
    sk_buffer record = {0};
    bool good = sk_archive_read_head(archive->store, name, &head) == SK_ARCHIVE_READ && sk_archive_list(archive) &&
                sk_archive_reader_init(&reader, archive, name, &head, pack.data_size) &&
                reader.source.read(&reader.source, 0, pack.data_size, &record);
    sk_buffer_deinit(&record);
    sk_archive_reader_deinit(&reader);
    sk_free(head.packs.list);
    return good;
}

// The reason of an earlier failure stays.
static bool clean_up(sk_store *store, const char *name, bool good, bool must_delete)
{
    char why[sizeof store->why];
    memcpy(why, store->why, sizeof why);
    bool is_gone = sk_store_remove(store, name);
    if (!good) memcpy(store->why, why, sizeof why);
    return good && (is_gone || !must_delete);
}

bool sk_store_probe(sk_store *store, const char *prefix, bool must_delete)
{
    sk_archive archive = {.store = store};
    char manifest_name[SK_BACKUP_NAME_SIZE], pack_name[SK_BACKUP_NAME_SIZE];
    (void)snprintf(archive.prefix, sizeof archive.prefix, "%.73stest-", prefix);
    (void)snprintf(manifest_name, sizeof manifest_name, "%.73stest", prefix);
    sk_backup_pack_name(pack_name, archive.prefix, &pack);
    if (!put_pack(&archive, pack_name)) return false;
    bool good = put_manifest(&archive, manifest_name) &&
                clean_up(store, manifest_name, restore(&archive, manifest_name), must_delete);
    sk_archive_deinit(&archive);
    return clean_up(store, pack_name, good, must_delete);
}
