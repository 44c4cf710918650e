#include "connectors/backup/stored.h"

#include <unistd.h>

#include "base/alloc.h"
#include "base/calendar.h"
#include "base/list.h"
#include "base/numbers.h"
#include "base/text.h"
#include "connectors/backup/lineage.h"
#include "crypto/box.h"

enum { MIB = 1024 * 1024, WINDOW_SIZE_MAX = 248 * MIB };

// ---- Choosing ----

typedef struct backup_candidate {
    const sk_backup_tip *tip;
    sk_backup_origin origin;
    sk_manifest_head head; // without its packs; zeroed if it has none
    bool is_out;           // another is certainly newer
} backup_candidate;

// A restored or recovered site has a new cluster id, but its connectors keep their salt.
static bool is_same_site(const backup_candidate *a, const backup_candidate *b)
{
    return sk_slice_equal(a->origin.cluster, b->origin.cluster) ||
           (a->head.size && b->head.size && !memcmp(a->head.salt, b->head.salt, sizeof a->head.salt));
}

static bool is_succeeded(const backup_candidate *one, const backup_candidate *all, size_t count)
{
    for (const backup_candidate *other = all; other < all + count; other++) {
        if (other->origin.epoch > one->origin.epoch && (sk_slice_equal(other->origin.cluster, one->origin.cluster) ||
                                                        sk_text_is_among(one->origin.cluster, other->head.ancestors)))
            return true;
    }
    return false;
}

// By another connector of its cluster.
static bool is_overtaken(const backup_candidate *one, const backup_candidate *all, size_t count)
{
    for (const backup_candidate *other = all; one->head.position && other < all + count; other++) {
        if (sk_slice_equal(other->origin.cluster, one->origin.cluster) && other->head.position > one->head.position)
            return true;
    }
    return false;
}

// A site that was restored without --succeed names no parent, but begins to save after that one has ended. An old machine
// that is switched on again, or a clone, saves side by side with the other cluster. Once the first backup has been pruned,
// the position must speak for it too, since a restored site counts on from its parent's.
static bool follows(const backup_candidate *one, const backup_candidate *other)
{
    if (sk_slice_equal(one->origin.cluster, other->origin.cluster)) return true;
    // Below level 6 there is nothing but dates, and the latest backup wins unless its cluster began first.
    if (!one->origin.epoch && !other->origin.epoch) return one->tip->oldest.time_s >= other->tip->oldest.time_s;
    return one->tip->oldest.time_s >= other->tip->parts.time_s &&
           (one->tip->oldest.number == 1 || one->head.position > other->head.position);
}

static void describe(const backup_candidate *one, bool is_past, sk_buffer *lines)
{
    char since[SK_MINUTE_TEXT_SIZE];
    sk_buffer_printf(lines, "    %s (%s %s UTC)\n", one->tip->name,
                     is_past ? "of an earlier epoch; kept since" : "kept since",
                     sk_date_minute_text((uint64_t)one->tip->oldest.time_s * 1000, since));
}

// NULL: the owner must choose, and the store's `why` says so.
static const backup_candidate *choose(sk_store *store, backup_candidate *all, size_t count, sk_buffer *lines)
{
    const backup_candidate *newest = NULL;
    for (backup_candidate *one = all; one < all + count; one++) {
        bool is_past = is_succeeded(one, all, count);
        if (count > 1) describe(one, is_past, lines);
        one->is_out = is_past || is_overtaken(one, all, count);
        if (!one->is_out && (!newest || one->tip->parts.time_s > newest->tip->parts.time_s)) newest = one;
    }
    const char *doubt = newest ? NULL : "none of these is the newest";
    for (const backup_candidate *one = all; newest && one < all + count; one++) {
        if (one->is_out) continue;
        if (!is_same_site(newest, one)) doubt = "these may be of different sites";
        else if (!doubt && !follows(newest, one))
            doubt = "two copies of this site have saved side by side. If an old machine was on again after a restore, "
                    "the latest date has its old data, and you want the cluster that began later";
    }
    if (doubt) (void)sk_store_fail(store, false, "%s. Put the name of one behind the folder's", doubt);
    return doubt ? NULL : newest;
}

typedef struct heir_filter {
    sk_backup_origin of;
    const uint8_t *salt; // every cluster that has it may be an heir; NULL: only a successor is
} heir_filter;

static bool may_be_heir(const backup_candidate *one, const heir_filter *heirs)
{
    return sk_slice_equal(one->origin.connector, heirs->of.connector) &&
           (sk_slice_equal(one->origin.cluster, heirs->of.cluster) ||
            sk_text_is_among(heirs->of.cluster, one->head.ancestors) ||
            (heirs->salt && one->head.size && !memcmp(one->head.salt, heirs->salt, sizeof one->head.salt)));
}

// Without `heirs`, all backups count.
static bool find_newest(sk_store *store, const heir_filter *heirs, char name[SK_BACKUP_NAME_SIZE],
                        sk_buffer *candidates)
{
    sk_buffer lines = {0};
    sk_ring tips;
    bool good = sk_store_list(store, "", &lines);
    sk_backup_tips_read(sk_buffer_slice(&lines), &tips);
    if (good && !tips.count) good = sk_store_fail(store, false, "%s has no scheduled backup", store->path);
    backup_candidate *all = sk_alloc_zeroed((tips.count + 1) * sizeof *all);
    size_t count = 0;
    for (size_t i = 0; good && i < tips.count; i++) {
        backup_candidate one = {.tip = sk_ring_at(&tips, i)};
        one.origin = sk_backup_tip_origin(one.tip);
        if (tips.count > 1) (void)sk_archive_read_head(store, one.tip->name, &one.head);
        sk_free(one.head.packs.list);
        if (!heirs || may_be_heir(&one, heirs)) all[count++] = one;
    }
    const backup_candidate *newest = good ? choose(store, all, count, candidates) : NULL;
    if (newest) memcpy(name, newest->tip->name, sizeof newest->tip->name);
    good = newest;
    sk_free(all);
    sk_ring_deinit(&tips);
    sk_buffer_deinit(&lines);
    return good;
}

bool sk_stored_backup_find(sk_store *store, char name[SK_BACKUP_NAME_SIZE], sk_buffer *candidates)
{
    return find_newest(store, NULL, name, candidates);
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

static bool open_authority(sk_store *store, const sk_backup_keys *keys, sk_slice box, sk_buffer *out)
{
    return !box.size || sk_box_open(&keys->authority, box, out) ||
           sk_store_fail(store, false, "its certificate authority cannot be opened: is libsodium installed?");
}

static void erase_authority(sk_buffer *authority)
{
    if (authority->size) explicit_bzero(authority->data, authority->size);
    sk_buffer_deinit(authority);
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
    return open_authority(archive->store, &keys, backup->reader.body.authority, &backup->authority);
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

// It needs none of that backup's packs, whose damage may be why an older one is restored.
static bool read_authority(sk_store *store, const char *name, const sk_manifest_head *head, sk_slice passphrase,
                           sk_buffer *out)
{
    sk_backup_keys keys = sk_backup_keys_derive(passphrase, head->salt);
    sk_buffer plain = {0};
    sk_manifest_body body = {0};
    bool good = sk_archive_read_body(store, name, head, &keys.data, &plain, &body) &&
                open_authority(store, &keys, body.authority, out);
    sk_buffer_deinit(&plain);
    return good;
}

bool sk_stored_backup_renew_authority(sk_stored_backup *backup, sk_slice passphrase, bool *is_renewed)
{
    sk_store *store = backup->archive.store;
    heir_filter heirs = {.salt = backup->head.salt};
    *is_renewed = false;
    if (!sk_backup_origin_read(sk_slice_text(backup->head.prefix), &heirs.of)) return true; // a single file
    char name[SK_BACKUP_NAME_SIZE];
    sk_manifest_head head = {0};
    sk_buffer candidates = {0}, authority = {0};
    bool is_sure = find_newest(store, &heirs, name, &candidates);
    heirs.salt = NULL; // in doubt, the other cluster may be a clone with a CA of its own
    bool good = (is_sure || find_newest(store, &heirs, name, &candidates)) &&
                sk_archive_read_head(store, name, &head) == SK_ARCHIVE_READ;
    if (good && head.authority_version && head.authority_version != backup->head.authority_version)
        good = read_authority(store, name, &head, passphrase, &authority);
    *is_renewed =
        good && authority.size && !sk_slice_equal(sk_buffer_slice(&authority), sk_buffer_slice(&backup->authority));
    erase_authority(*is_renewed ? &backup->authority : &authority);
    if (*is_renewed) backup->authority = authority;
    sk_free(head.packs.list);
    sk_buffer_deinit(&candidates);
    return good && (is_sure || sk_store_fail(store, false, "two copies of the site have saved there side by side"));
}

void sk_stored_backup_deinit(sk_stored_backup *backup)
{
    erase_authority(&backup->authority);
    sk_buffer_deinit(&backup->fetched);
    sk_backup_file_deinit(&backup->file);
    sk_archive_reader_deinit(&backup->reader);
    sk_free(backup->head.packs.list);
    sk_archive_deinit(&backup->archive);
}
