#include "connectors/backup/save.h"

#include <inttypes.h>
#include <sys/random.h>

#include "base/alloc.h"
#include "base/level.h"
#include "base/words.h"
#include "client/passphrase.h"
#include "connectors/backup/writer.h"
#include "crypto/box.h"
#include "crypto/sha256.h"
#include "kit/backup.h"
#include "kit/optional.h"

#define SALT_FIELD "backup-salt"
#define KEY_FIELD  SK_CONNECTOR_SECRET "key"

static const sk_ns turn_pause = 500 * SK_MS;

// ---- Keys ----

bool sk_saver_check(sk_saver *saver, sk_connector *connector)
{
    sk_archive *archive = &saver->archive;
    const char *given = sk_connector_setting(connector, "--passphrase-file");
    saver->keeps_passphrase = given && sk_connector_keeps_file(connector, given);
    if (saver->keeps_passphrase) {
        sk_connector_inherit(connector, SALT_FIELD);
        sk_connector_inherit(connector, KEY_FIELD);
        sk_connector_inherit(connector, SK_BACKUP_RECIPIENT);
        (void)sk_connector_file(connector, given); // so that the next change finds it too
    }
    const char *salt = sk_connector_setting(connector, SALT_FIELD), *key = sk_connector_setting(connector, KEY_FIELD);
    if (!given) return sk_connector_refuse(connector, "--passphrase-file is missing: these backups are encrypted");
    if ((salt && !sk_text_read_hex(sk_slice_text(salt), archive->salt, sizeof archive->salt)) ||
        (key && !sk_text_read_hex(sk_slice_text(key), archive->key.bytes, sizeof archive->key.bytes)))
        return sk_connector_refuse(connector, "its key is malformed: add it again with --replace");
    saver->is_incremental = salt;
    if (salt && key) return true;
    const char *path = sk_connector_file(connector, given);
    if (!path) return false;
    const char *why = sk_passphrase_read(path, &saver->passphrase);
    return !why || sk_connector_refuse(connector, "%s: %s", given, why);
}

static void remember_hex(sk_connector *connector, const char *name, const uint8_t *bytes, size_t size)
{
    sk_buffer text = {0};
    sk_text_append_hex(&text, bytes, size);
    sk_connector_remember(connector, name, sk_connector_keep(connector, sk_buffer_slice(&text)));
    sk_buffer_deinit(&text);
}

// The random id of the site's first cluster. So a connector that is added again with the same passphrase has the same
// keys, and goes on with the same packs. For a user who may not ask for that id, any random bytes do.
static bool find_salt(sk_server *admin, uint8_t salt[SK_BACKUP_SALT_SIZE])
{
    sk_server_send(admin, "CONNECTOR LIST");
    const sk_resp_value *all = sk_server_needed_reply(admin);
    for (size_t i = 0; i < all->count; i++) {
        if (sk_text_read_hex(sk_resp_field(&all->items[i], SALT_FIELD)->text, salt, SK_BACKUP_SALT_SIZE)) return true;
    }
    sk_server_send(admin, "NODE STATUS");
    const sk_resp_value *status = sk_server_optional_reply(admin);
    if (!status) return getrandom(salt, SK_BACKUP_SALT_SIZE, 0) == SK_BACKUP_SALT_SIZE;
    return sk_text_read_hex(sk_resp_field(status, "cluster")->text, salt, SK_BACKUP_SALT_SIZE);
}

static bool warn_of_authority(sk_connector *connector, const char *why)
{
    sk_connector_log(connector, "its backups will lack the certificate authority, since %s", why);
    return true;
}

bool sk_saver_prepare(sk_saver *saver, sk_connector *connector, sk_server *admin)
{
    uint8_t salt[SK_BACKUP_SALT_SIZE], recipient[SK_BOX_KEY_SIZE];
    if (saver->keeps_passphrase) return true;
    if (admin->code || !sk_server_has_level(admin, SK_LEVEL_5))
        return !admin->code &&
               warn_of_authority(connector, "the site is below level 5: add it again after the upgrade");
    if (!find_salt(admin, salt)) return sk_connector_refuse(connector, "the node does not tell its cluster's id");
    remember_hex(connector, SALT_FIELD, salt, sizeof salt);
    if (!sk_connector_withhold_file(connector, sk_connector_setting(connector, "--passphrase-file")))
        return warn_of_authority(connector, "every connector can read a local passphrase");
    sk_backup_keys keys = sk_backup_keys_derive(sk_buffer_slice(&saver->passphrase), salt);
    remember_hex(connector, KEY_FIELD, keys.data.bytes, sizeof keys.data.bytes);
    if (!sk_box_public_key(&keys.authority, recipient))
        return warn_of_authority(connector, "libsodium is not installed");
    remember_hex(connector, SK_BACKUP_RECIPIENT, recipient, sizeof recipient);
    return true;
}

void sk_saver_deinit(sk_saver *saver)
{
    sk_archive_deinit(&saver->archive);
    sk_archive_deinit(&saver->level5);
    sk_pack_scrub_deinit(&saver->scrub);
    sk_buffer_deinit(&saver->passphrase);
    sk_buffer_deinit(&saver->authority);
    sk_free(saver->newest.packs.list);
}

// ---- Looking ----

static bool ask_for_authority(sk_saver *saver)
{
    sk_store *store = saver->archive.store;
    const char *recipient = sk_connector_setting(store->connector, SK_BACKUP_RECIPIENT);
    if (!recipient) return true;
    sk_server node;
    sk_server_init_node(&node, NULL, &store->connector->node, 0);
    (void)sk_server_open(&node);
    sk_server_send(&node, "BACKUP AUTHORITY %s", sk_slice_text(store->connector->name));
    const sk_resp_value *reply = sk_server_needed_reply(&node);
    // A box for another passphrase would make the backup useless.
    if (!node.code && !sk_slice_equal(sk_resp_field(reply, "recipient")->text, sk_slice_text(recipient)))
        sk_server_fail(&node, SK_EXIT_FAILED, sk_slice_text("its node has another definition of it"));
    saver->authority_version = (uint64_t)sk_resp_field(reply, "version")->integer;
    saver->lacks_authority = sk_resp_field(reply, "tls")->integer && !saver->newest.authority_version;
    sk_buffer_set(&saver->authority, sk_resp_field(reply, "box")->text);
    bool good = !node.code || sk_store_fail(store, true, "%s", node.problem);
    sk_server_deinit(&node);
    return good;
}

static bool read_newest(sk_saver *saver)
{
    sk_archive *archive = &saver->archive;
    char name[SK_BACKUP_NAME_SIZE];
    sk_backup_name_write(name, archive->prefix, archive->backups[archive->count - 1]);
    enum sk_archive_result result = sk_archive_read_head(archive->store, name, &saver->newest);
    if (result == SK_ARCHIVE_READ && !sk_archive_has_packs(archive, saver->newest.packs)) result = SK_ARCHIVE_DAMAGED;
    if (result == SK_ARCHIVE_READ)
        result = sk_archive_read_ends(archive, archive->backups[archive->count - 1], &saver->newest);
    if (result == SK_ARCHIVE_FAILED) return false;
    saver->is_whole = result != SK_ARCHIVE_DAMAGED;
    if (!saver->is_whole) sk_connector_log(archive->store->connector, "%s", archive->store->why);
    return true;
}

void sk_saver_name_archive(sk_saver *saver, uint32_t epoch)
{
    sk_archive *archive = &saver->archive;
    const sk_connector *connector = archive->store->connector;
    (void)snprintf(archive->prefix, sizeof archive->prefix, "%.63s-%.8s-e%" PRIu32 "-", connector->name,
                   connector->cluster_id, epoch % (SK_BACKUP_EPOCH_MAX + 1));
}

void sk_saver_derive_key(sk_saver *saver)
{
    if (saver->passphrase.size)
        saver->archive.key = sk_backup_keys_derive(sk_buffer_slice(&saver->passphrase), saver->archive.salt).data;
    sk_buffer_deinit(&saver->passphrase);
}

// The store is asked before the node, so that the node knows of every backup that a sound site has put there (L1).
bool sk_saver_list(sk_saver *saver)
{
    sk_archive *archive = &saver->archive;
    sk_store *store = archive->store;
    sk_buffer lines = {0};
    bool good = sk_store_list(store, store->connector->name, &lines) &&
                sk_backup_lineage_judge(&saver->lineage, store, sk_buffer_slice(&lines));
    if (good && saver->lineage.epoch) {
        sk_saver_name_archive(saver, saver->lineage.epoch);
        sk_archive_take_list(&saver->level5, sk_buffer_slice(&lines));
    }
    if (good) sk_archive_take_list(archive, sk_buffer_slice(&lines));
    sk_buffer_deinit(&lines);
    return good;
}

static uint64_t without_id(const sk_saver *saver)
{
    uint8_t hash[SK_SHA256_SIZE];
    if (!saver->choice.without.size) return 0;
    sk_sha256(saver->choice.without, hash);
    return sk_get_u64(hash) | 1;
}

bool sk_saver_look(sk_saver *saver)
{
    sk_archive *archive = &saver->archive;
    if (!sk_saver_list(saver)) return false;
    saver->is_whole = archive->count;
    if (!saver->is_incremental) return true;
    sk_saver_derive_key(saver);
    sk_free(saver->newest.packs.list);
    saver->newest = (sk_manifest_head){0};
    if ((archive->count && !read_newest(saver)) || !ask_for_authority(saver)) return false;
    saver->is_outdated = saver->newest.key_id != sk_backup_key_id(&archive->key) ||
                         (saver->newest.without_id && saver->newest.without_id != without_id(saver)) ||
                         (saver->authority_version && saver->authority_version != saver->newest.authority_version);
    return true;
}

// Numbers never go back, even in another store: there they would pass for the past of an old image.
uint64_t sk_saver_next_number(const sk_saver *saver)
{
    uint64_t next =
        sk_archive_next_number(saver->archive.count || saver->archive.packs.count ? &saver->archive : &saver->level5);
    return next > saver->lineage.adopted ? next : saver->lineage.adopted;
}

bool sk_saver_may_lack(const sk_saver *saver)
{
    return saver->is_incremental && saver->lineage.epoch;
}

bool sk_saver_could_complete(sk_saver *saver)
{
    sk_store *store = saver->archive.store;
    sk_server node;
    sk_server_init_node(&node, NULL, &store->connector->node, 0);
    sk_backup_fetcher fetcher = {.node = &node, .choice = saver->choice, .may_lack = sk_saver_may_lack(saver)};
    if (!sk_server_open(&node)) sk_backup_foresee(&fetcher);
    sk_server_deinit(&node);
    if (node.code) return sk_store_fail(store, true, "%s", node.problem);
    return !*fetcher.lack || sk_store_fail(store, false, "it saves all but %s", fetcher.lack);
}

// ---- Pruning ----

// The last complete backups may be all that is left of a space or a period, so partial ones displace only their like.
bool sk_saver_prune(sk_saver *saver, size_t keep)
{
    sk_archive *archive = &saver->archive;
    SK_ASSERT(keep && archive->count && !saver->lineage.is_behind);
    if (saver->lineage.is_contested) return true;
    size_t complete = 0, partial = 0, at = archive->count;
    while (at && complete < keep) {
        char name[SK_BACKUP_NAME_SIZE];
        sk_manifest_head head = {0};
        sk_backup_name_write(name, archive->prefix, archive->backups[--at]);
        if (saver->is_incremental && sk_archive_read_head(archive->store, name, &head) == SK_ARCHIVE_FAILED)
            return false;
        sk_free(head.packs.list);
        complete += !head.is_partial;
        if (!head.is_partial || ++partial <= keep) continue;
        if (!sk_store_remove(archive->store, name)) return false;
        memmove(&archive->backups[at], &archive->backups[at + 1], (--archive->count - at) * sizeof *archive->backups);
    }
    return sk_archive_prune(&saver->level5, keep - complete) && sk_archive_prune(archive, archive->count - at);
}

// ---- Saving ----

typedef struct running_backup {
    sk_server node;
    sk_store *store;
    sk_archive_writer *writer;
    bool writer_failed;
    uint64_t size;
} running_backup;

static void on_wait(void *context)
{
    sk_backup_keep_alive(context);
}

static void on_record(sk_server *node, void *context, sk_slice record)
{
    running_backup *backup = context;
    backup->size += record.size;
    backup->writer_failed = !sk_archive_writer_add(backup->writer, record);
    if (backup->writer_failed) sk_server_fail(node, SK_EXIT_FAILED, sk_slice_text(backup->store->why));
}

// Else this backup would end one that is running. A node below level 6 cannot tell.
static void await_turn(const sk_saver *saver, sk_server *node)
{
    const char *const words[] = {"BACKUP", "RESERVE", NULL};
    for (bool has_said = false; saver->lineage.epoch && !sk_server_ask(node, words) && !node->reply->integer;
         has_said = true) {
        if (!has_said) sk_connector_log(saver->archive.store->connector, "it waits for another backup to end");
        sk_client_sleep(turn_pause);
    }
}

static bool save_increment(sk_saver *saver, running_backup *backup, sk_backup_name name)
{
    sk_store *store = backup->store;
    backup->writer = sk_archive_writer_open(&saver->archive, &saver->scrub, &saver->newest, name);
    if (!backup->writer) return false;
    sk_backup_fetcher fetcher = {.node = &backup->node, .choice = saver->choice, .may_lack = sk_saver_may_lack(saver)};
    store->on_wait = on_wait;
    store->context = &fetcher;
    if (!sk_server_open(&backup->node)) await_turn(saver, &backup->node);
    if (!backup->node.code) sk_backup_fetch(&fetcher, on_record, backup);
    store->on_wait = NULL;
    store->context = NULL;
    if (backup->node.code && !backup->writer_failed) sk_store_fail(store, true, "%s", backup->node.problem);
    sk_archive_writer_describe(backup->writer, &saver->lineage, *fetcher.lack, without_id(saver));
    if (*fetcher.lack) sk_connector_log(store->connector, "this backup lacks %s", fetcher.lack);
    bool saved = !backup->node.code &&
                 sk_archive_writer_finish(backup->writer, sk_buffer_slice(&saver->authority), saver->authority_version);
    sk_archive_writer_close(backup->writer);
    return saved;
}

static bool save_single_file(sk_saver *saver, running_backup *backup, const char *name)
{
    sk_store *store = backup->store;
    sk_server *node = &backup->node;
    FILE *file = sk_store_begin(store, name);
    if (!file) return false;
    if (!sk_server_open(node))
        backup->size = sk_backup_write(node, saver->choice, sk_buffer_slice(&saver->passphrase), file);
    // Another node may have a space, or room on its disk, that this one lacks.
    if (node->code && sk_store_has_room(store, file)) sk_store_fail(store, true, "%s", node->problem);
    return sk_store_finish(store, file, name, !node->code);
}

bool sk_saver_save(sk_saver *saver, sk_backup_name name)
{
    sk_store *store = saver->archive.store;
    char text[SK_BACKUP_NAME_SIZE], traffic[96] = "";
    sk_backup_name_write(text, saver->archive.prefix, name);
    if (!sk_backup_lineage_adopt(&saver->lineage, store, name.number)) return false; // L1
    if (store->kind->sweep) store->kind->sweep(store, saver->level5.prefix);         // the other prefix begins with it
    running_backup backup = {.store = store};
    sk_server_init_node(&backup.node, NULL, &store->connector->node, 0);
    store->sent = store->fetched = 0;
    bool saved = saver->is_incremental ? save_increment(saver, &backup, name) : save_single_file(saver, &backup, text);
    sk_server_deinit(&backup.node);
    if (saver->is_incremental)
        (void)snprintf(traffic, sizeof traffic, "; sent %" PRIu64 ", fetched %" PRIu64, store->sent, store->fetched);
    if (saved)
        sk_connector_log(store->connector, "saved %s: %" PRIu64 " bytes, read back and verified%s", text, backup.size,
                         traffic);
    return saved;
}
