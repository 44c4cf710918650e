#include "connectors/backup/endings.h"

#include <inttypes.h>
#include <stdlib.h>
#include <sys/random.h>

#include "base/level.h"
#include "base/numbers.h"
#include "base/text.h"
#include "base/words.h"
#include "connectors/backup/now.h"
#include "kit/optional.h"
#include "resp/number.h"

#define SUFFIX ".logins"

enum { KEY_PART_SIZE = 9, NUMBER_DIGITS = 9, TAIL_SIZE = NUMBER_DIGITS + sizeof SUFFIX - 1 };
enum { PIECE_SIZE = 1024 * 1024, IDS_A_SECOND = 20000 };

static const sk_ns look_pause = 2 * SK_S, node_patience = 10 * SK_S;

// ---- The files in a store ----

typedef struct endings_name {
    char stem[SK_BACKUP_PREFIX_SIZE + 16]; // the same for one connector, cluster and passphrase
    uint32_t number;
} endings_name;

static const char *spell(const endings_name *name, char out[SK_BACKUP_NAME_SIZE])
{
    (void)snprintf(out, SK_BACKUP_NAME_SIZE, "%s%0*u" SUFFIX, name->stem, NUMBER_DIGITS, name->number);
    return out;
}

static endings_name own_name(const sk_archive *archive)
{
    endings_name name = {0};
    (void)snprintf(name.stem, sizeof name.stem, "%s%08x-", archive->prefix, (uint32_t)sk_backup_key_id(&archive->key));
    return name;
}

static bool read_name(sk_slice line, endings_name *out)
{
    *out = (endings_name){0};
    if (line.size <= TAIL_SIZE || line.size - TAIL_SIZE >= sizeof out->stem || !sk_text_is_name(line, ".-_"))
        return false;
    memcpy(out->stem, line.data, line.size - TAIL_SIZE);
    sk_slice tail = sk_text_after(line, line.size - TAIL_SIZE);
    out->number = (uint32_t)sk_migrate_take_number(&tail);
    return sk_slice_equal(line, sk_slice_text(spell(out, (char[SK_BACKUP_NAME_SIZE]){0})));
}

static int compare_names(const void *first, const void *second)
{
    const endings_name *a = first, *b = second;
    int order = strcmp(a->stem, b->stem);
    return order ? order : (a->number < b->number) - (a->number > b->number);
}

// Fills `names` with an array: by stem, and the newest first.
static bool list_names(sk_store *store, const char *prefix, sk_buffer *names)
{
    sk_buffer lines = {0};
    endings_name name;
    bool good = sk_store_list(store, prefix, &lines);
    for (sk_slice rest = sk_buffer_slice(&lines), line; good && sk_text_next_line(&rest, &line, &(size_t){0});) {
        if (sk_text_begins(line, sk_slice_text(prefix)) && read_name(line, &name))
            sk_buffer_append(names, &name, sizeof name);
    }
    if (names->size) qsort(names->data, names->size / sizeof name, sizeof name, compare_names);
    sk_buffer_deinit(&lines);
    return good;
}

// Returns NULL past the last name.
static const endings_name *name_at(const sk_buffer *names, size_t index)
{
    return index < names->size / sizeof(endings_name) ? (const endings_name *)(const void *)names->data + index : NULL;
}

static enum sk_archive_result fetch(const sk_archive *archive, const endings_name *name, sk_endings_file *file)
{
    char text[SK_BACKUP_NAME_SIZE];
    sk_buffer bytes = {0};
    bool fetched = true;
    for (size_t at = 0; fetched && bytes.size == at && at < SK_ENDINGS_FILE_SIZE_MAX; at += PIECE_SIZE)
        fetched = sk_store_get(archive->store, spell(name, text), at, PIECE_SIZE, &bytes);
    if (fetched) sk_endings_file_deinit(file);
    bool whole = fetched && sk_endings_file_read(file, &archive->key, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
    return whole ? SK_ARCHIVE_READ : fetched ? SK_ARCHIVE_DAMAGED : SK_ARCHIVE_FAILED;
}

// ---- Writing ----

// NULL: nothing has changed, or the node cannot tell now. Else the reply, until the next call.
static const sk_resp_value *ask_for_logins(sk_endings *endings)
{
    char stamp[SK_NUMBER_TEXT_SIZE];
    (void)snprintf(stamp, sizeof stamp, "%" PRIu64, endings->stamp);
    endings->has_level = endings->has_level || sk_server_has_level(&endings->node, SK_LEVEL_6);
    if (!endings->has_level || sk_server_ask(&endings->node, (const char *const[]){"BACKUP", "LOGINS", stamp, NULL}))
        return NULL;
    return endings->node.reply->count ? endings->node.reply : NULL;
}

// The file that follows `stored`, by the node's reply.
static sk_endings_file successor_of(const sk_endings_file *stored, const sk_resp_value *logins)
{
    sk_endings_file next = {.since_s = stored->since_s,
                            .place.users_version = (uint64_t)sk_resp_field(logins, "users")->integer,
                            .place.term = (uint64_t)sk_resp_field(logins, "term")->integer,
                            .place.position = (uint64_t)sk_resp_field(logins, "position")->integer,
                            .generation = (uint64_t)sk_resp_field(logins, "generation")->integer};
    sk_slice live = sk_resp_field(logins, "ids")->text;
    sk_buffer_set(&next.live, live);
    uint64_t damage_boot = (uint64_t)sk_resp_field(logins, "damage")->integer;
    next.damage_boot = damage_boot ? damage_boot : stored->damage_boot; // a machine that has joined since knows of none
    sk_buffer given = {0}, valid = {0};
    if (next.damage_boot == stored->damage_boot) sk_login_set_subtract(live, sk_buffer_slice(&stored->live), &given);
    sk_login_set_subtract(sk_buffer_slice(&stored->ended), sk_buffer_slice(&given), &next.ended);
    sk_login_set_subtract(sk_buffer_slice(&stored->live), sk_buffer_slice(&stored->ended), &valid);
    sk_login_set_subtract(sk_buffer_slice(&valid), live, &next.ended);
    sk_buffer_deinit(&given);
    sk_buffer_deinit(&valid);
    sk_login_set_sort(&next.ended);
    return next;
}

static bool put(const sk_archive *archive, const endings_name *name, sk_endings_file *file)
{
    if (file->ended.size > SK_LOGIN_SET_SIZE_MAX)
        return sk_store_fail(archive->store, false, "too many logins have ended: delete the files %s*" SUFFIX,
                             name->stem);
    if (getrandom(&file->nonce, sizeof file->nonce, 0) != sizeof file->nonce)
        return sk_store_fail(archive->store, true, "this machine gives no random bytes");
    memcpy(file->salt, archive->salt, sizeof file->salt);
    file->time_s = (uint64_t)sk_backup_now_s(archive->store->connector);
    if (!file->since_s) file->since_s = file->time_s;
    sk_buffer bytes = {0};
    sk_endings_file_write(file, &archive->key, &bytes);
    bool stored = sk_store_put(archive->store, spell(name, (char[SK_BACKUP_NAME_SIZE]){0}), &bytes);
    sk_buffer_deinit(&bytes);
    return stored;
}

// Reads the newest whole file, since another machine may have written it. `at` gets its index.
static bool load(sk_endings *endings, const sk_buffer *names, size_t *at)
{
    for (*at = 0; name_at(names, *at); ++*at) {
        enum sk_archive_result result = fetch(endings->archive, name_at(names, *at), &endings->stored);
        if (result != SK_ARCHIVE_DAMAGED) return result == SK_ARCHIVE_READ;
        sk_connector_log(endings->archive->store->connector, "%s is damaged",
                         spell(name_at(names, *at), (char[SK_BACKUP_NAME_SIZE]){0}));
    }
    sk_endings_file_deinit(&endings->stored);
    return true;
}

// A store may forbid deleting, and old files do no harm.
static void remove_from(sk_store *store, const sk_buffer *names, size_t at)
{
    char text[SK_BACKUP_NAME_SIZE];
    while (name_at(names, at) && store->kind->remove(store, spell(name_at(names, at), text))) at++;
}

static bool is_behind(const sk_endings_file *next, const sk_endings_file *stored)
{
    return next->place.users_version < stored->place.users_version || next->place.position < stored->place.position;
}

// A new login is in no backup yet, and so can wait for the next.
static bool is_urgent(const sk_endings_file *next, const sk_endings_file *stored)
{
    sk_buffer gone = {0};
    sk_login_set_subtract(sk_buffer_slice(&stored->live), sk_buffer_slice(&next->live), &gone);
    bool changes = gone.size || !sk_slice_equal(sk_buffer_slice(&next->ended), sk_buffer_slice(&stored->ended));
    sk_buffer_deinit(&gone);
    return changes || next->generation > stored->generation || next->damage_boot != stored->damage_boot;
}

static bool update(sk_endings *endings, const sk_resp_value *logins)
{
    sk_store *store = endings->archive->store;
    endings_name name = own_name(endings->archive);
    sk_buffer names = {0};
    size_t at = 0;
    bool good = list_names(store, name.stem, &names) && load(endings, &names, &at);
    sk_endings_file next = successor_of(&endings->stored, logins);
    bool differs = at || is_urgent(&next, &endings->stored) ||
                   !sk_slice_equal(sk_buffer_slice(&next.live), sk_buffer_slice(&endings->stored.live));
    bool writes = good && differs && !is_behind(&next, &endings->stored);
    name.number = names.size ? name_at(&names, 0)->number + 1 : 1;
    if (writes) good = put(endings->archive, &name, &next);
    if (writes && good) {
        sk_endings_file_deinit(&endings->stored);
        endings->stored = next;
        remove_from(store, &names, at + 1);
    } else {
        sk_endings_file_deinit(&next);
    }
    sk_buffer_deinit(&names);
    return good;
}

bool sk_endings_save(sk_endings *endings, const sk_archive *archive)
{
    if (!endings->archive) sk_server_init_node(&endings->node, NULL, &archive->store->connector->node, node_patience);
    endings->archive = archive;
    endings->stamp = 0;
    const sk_resp_value *logins = ask_for_logins(endings);
    return !logins || update(endings, logins);
}

static bool look(sk_endings *endings)
{
    const sk_resp_value *logins = ask_for_logins(endings);
    if (!logins) return true;
    const sk_endings_file *stored = &endings->stored;
    sk_endings_file next = successor_of(stored, logins);
    bool is_due = !stored->live.size || is_urgent(&next, stored);
    bool good = !is_due || is_behind(&next, stored) || update(endings, logins);
    if (good && !is_behind(&next, stored)) endings->stamp = (uint64_t)sk_resp_field(logins, "stamp")->integer;
    sk_store_hang_up(endings->archive->store);
    sk_endings_file_deinit(&next);
    return good;
}

bool sk_endings_watch(sk_endings *endings, sk_ns deadline)
{
    for (sk_ns now; (now = sk_client_now()) < deadline;) {
        sk_ns pause = look_pause + endings->stored.live.size / SK_LOGIN_ID_SIZE / IDS_A_SECOND * SK_S;
        sk_client_sleep(sk_earlier(pause, deadline - now));
        if (endings->archive && !look(endings)) return false;
    }
    return true;
}

void sk_endings_deinit(sk_endings *endings)
{
    if (endings->archive) sk_server_deinit(&endings->node);
    sk_endings_file_deinit(&endings->stored);
}

// ---- Restoring ----

static bool is_of_cluster(const endings_name *name, const sk_archive *archive)
{
    sk_backup_origin its, own;
    sk_slice prefix = sk_slice_make(name->stem, (size_t)sk_minus(strlen(name->stem), KEY_PART_SIZE));
    return sk_backup_origin_read(prefix, &its) && sk_backup_origin_read(sk_slice_text(archive->prefix), &own) &&
           sk_slice_equal(its.cluster, own.cluster);
}

// A leader that was cut off may have a longer log than the others, but not their later term.
static bool has_reached(const sk_endings_place *data, const sk_endings_place *list)
{
    return data->users_version >= list->users_version && data->term >= list->term && data->position >= list->position;
}

// Another's file from before the backup does not count: if the backup has a login that had ended, the owner revived it.
bool sk_endings_find(const sk_archive *archive, uint64_t backup_time_s, const sk_endings_place *data,
                     sk_found_endings *out)
{
    const endings_name own = own_name(archive), *name, *done = NULL;
    sk_buffer names = {0};
    sk_endings_file file = {0};
    bool good = list_names(archive->store, "", &names);
    for (size_t i = 0; good && (name = name_at(&names, i)); i++) {
        if (done && !strcmp(done->stem, name->stem)) continue;
        enum sk_archive_result result = fetch(archive, name, &file);
        bool is_own = !strcmp(name->stem, own.stem);
        bool counts = is_own || (!memcmp(file.salt, archive->salt, sizeof file.salt) && file.time_s >= backup_time_s);
        if (result == SK_ARCHIVE_READ) {
            done = name;
            out->has_own |= is_own && file.since_s <= backup_time_s;
            bool is_past = data && is_of_cluster(name, archive) && has_reached(data, &file.place);
            if (counts && !is_past) sk_buffer_append_slice(&out->set, sk_buffer_slice(&file.ended));
            uint64_t ended_s = file.generation / 1000 > file.time_s ? file.generation / 1000 : file.time_s;
            if (counts && ended_s >= out->time_s) out->time_s = ended_s + 1;
        } else if (result == SK_ARCHIVE_FAILED && is_own) {
            good = false;
        } else if (result == SK_ARCHIVE_FAILED || counts) {
            sk_buffer_printf(&out->unread, "    %s\n", spell(name, (char[SK_BACKUP_NAME_SIZE]){0}));
        }
    }
    sk_login_set_sort(&out->set);
    sk_endings_file_deinit(&file);
    sk_buffer_deinit(&names);
    return good;
}
