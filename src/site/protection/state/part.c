// What Redis's commands may do to the site's own keys, and to the room that these need (owned.h).
#include "base/numbers.h"
#include "base/words.h"
#include "redis/arguments.h"
#include "redis/keyspace/admit.h"
#include "redis/keyspace/eviction.h"
#include "redis/keyspace/hash.h"
#include "redis/part.h"
#include "redis/table.h"
#include "site/protection/state/owned.h"
#include "site/protection/state/removed_streams.h"
#include "site/series/state/copies.h"
#include "site/series/state/events.h"
#include "site/series/state/removed_boards.h"
#include "site/series/state/share.h"
#include "site/series/state/tiers.h"

enum { KEYS_PER_UNIT = 16 }; // how many keys a flush looks at in one unit of work

static bool owns(const sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    enum sk_key_type type;
    if (sk_is_site_data(keyspace, key, value, &type)) return true;
    // The site's hashes are locks, whose fields have deadlines.
    return value && sk_is_site_note(key, type) && (type != SK_TYPE_HASH || sk_hash_first_deadline(value));
}

static bool names_site_data(const sk_keyspace *keyspace, sk_slice key, enum sk_key_type *type)
{
    sk_value value;
    return sk_is_site_data(keyspace, key, sk_keyspace_look(keyspace, key, &value) ? &value : NULL, type);
}

// ---- Deleting ----

static void keep(sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    if ((value->tag & SK_TYPE_MASK) == SK_TYPE_ZSET)
        sk_boards_keep(keyspace, sk_deletion_join(keyspace, SK_BY_REMOVAL, SK_ITEM_BOARDS, key), value);
    if ((value->tag & SK_TYPE_MASK) == SK_TYPE_STREAM) sk_stream_keep(keyspace, key, sk_value_branch(value));
    if (!sk_is_series(value)) return;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_tier tiers[SK_DOWNSAMPLINGS_MAX];
    sk_series_view(sk_value_branch(value), &series);
    if (series.settings.is_tier) return; // it is kept with its raw series
    uint64_t id = sk_deletion_join(keyspace, SK_BY_REMOVAL, SK_ITEM_SERIES, key);
    for (size_t i = sk_series_tiers(&store, key, &series, tiers); i--;)
        sk_series_keep(keyspace, id, tiers[i].key, SK_KEEP_COPY, 0);
    sk_series_keep(keyspace, id, key, SK_KEEP_COPY, 0);
}

static bool releases(sk_keyspace *keyspace, sk_slice key, const sk_value *next)
{
    enum sk_key_type type;
    sk_value value;
    if (!names_site_data(keyspace, key, &type)) return true;
    if (next && (next->tag & SK_TYPE_MASK) != type && type != SK_TYPE_SERIES) return false;
    if (sk_tree_get(&keyspace->keys, key, &value) && (value.tag & SK_TYPE_MASK) == type) keep(keyspace, key, &value);
    return true;
}

static void stream_changes(sk_keyspace *keyspace, sk_slice key, const sk_branch *gone, bool stays)
{
    if (!stays) sk_site_stream_disown(keyspace, key);
}

// Rules and uplinks must hear of each series and stream that goes. All other keys are dropped in one step.
static void empty(sk_keyspace *keyspace, bool with_site)
{
    sk_tree kept, told;
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value value;
    sk_tree_init(&kept, keyspace->garbage);
    sk_tree_init(&told, keyspace->garbage);
    if (with_site) sk_deletion_close(keyspace, SK_BY_REMOVAL, (sk_slice){0});
    for (sk_tree_seek_at(&cursor, &keyspace->keys, 0); sk_tree_next(&cursor, &key, &value);) {
        bool is_owned = owns(keyspace, key, &value);
        if (is_owned && with_site) keep(keyspace, key, &value);
        if (is_owned && !with_site) sk_tree_put(&kept, key, value);
        else if (sk_is_series(&value) || (value.tag & SK_TYPE_MASK) == SK_TYPE_STREAM)
            sk_tree_put(&told, key, (sk_value){0});
    }
    if (with_site) sk_deletion_close(keyspace, SK_BY_REMOVAL, (sk_slice){0});
    keyspace->machine.work += keyspace->keys.count / KEYS_PER_UNIT + kept.count + told.count;
    for (sk_tree_seek_at(&cursor, &told, 0); sk_tree_next(&cursor, &key, NULL);) {
        sk_keyspace_remove(keyspace, key);
        keyspace->touched.open = false; // the flush is one event for all keys
    }
    sk_tree_drop(&told);
    sk_keyspace_keep_only(keyspace, kept);
}

// ---- Types ----

static bool is_among(const sk_command *command, const char *names)
{
    return sk_text_is_among(sk_slice_text(command->name), names);
}

static bool sets_deadline(const sk_command *command)
{
    return is_among(command, "expire pexpire expireat pexpireat");
}

static bool replaces(const sk_command *command, const sk_key *key)
{
    return (key->use & SK_KEY_HOW) == SK_KEY_REPLACE || command->run == sk_run_set;
}

static bool spares_other_types(const sk_command_call *call)
{
    for (size_t at = 3; call->command->run == sk_run_set && at < call->argc; at++) {
        if (sk_call_is(call, at, "nx") || sk_call_is(call, at, "get")) return true;
    }
    return is_among(call->command, "setnx msetnx");
}

static bool renames_beyond_share(const sk_command_call *call)
{
    if (call->command->run != sk_run_rename && call->command->run != sk_run_renamenx) return false;
    sk_slice from = call->argv[1], to = call->argv[2];
    sk_value replaced; // only a series has its name in the same share already
    if (sk_keyspace_look(call->keyspace, to, &replaced) &&
        (sk_is_series(&replaced) || call->command->run == sk_run_renamenx))
        return false;
    return !sk_series_may_grow(call->keyspace, from, 2 * sk_minus(to.size, from.size)); // the index has the name too
}

// IFTOKEN and scripts ask for each of their commands. The parts replace no key, and a series asks before it is made.
static bool allows(sk_command_call *call)
{
    const sk_command *command = call->command;
    unsigned part = sk_command_part(command);
    if (command->run == sk_run_mqtt_link || command->run == sk_run_mqtt_unlink) sk_site_streams_outdate(call->keyspace);
    if (!(command->flags & SK_COMMAND_WRITE) || (part != SK_PART_NONE && part != SK_PART_ledger)) return true;
    if (command->run == sk_run_iftoken || command->run == sk_run_eval) return true;
    if (renames_beyond_share(call)) return sk_call_fail(call, SK_ERR_KEPT_FOR_SENSORS);
    for (sk_key key = {0}; sk_command_next_key(command, call->argc, call->argv, &key);) {
        enum sk_key_type type;
        if ((key.use & SK_KEY_HOW) == SK_KEY_LOOK || !names_site_data(call->keyspace, call->argv[key.at], &type))
            continue;
        // These ask `releases` themselves, where they need to.
        if (sets_deadline(command) || is_among(command, "del unlink rename renamenx copy restore persist")) continue;
        if (is_among(command, "delex") || (type == SK_TYPE_SERIES && replaces(command, &key))) {
            if (!spares_other_types(call)) (void)releases(call->keyspace, call->argv[key.at], NULL);
        } else if (type == SK_TYPE_SERIES || replaces(command, &key) ||
                   strcmp(command->family, type == SK_TYPE_STREAM ? "stream" : "sorted-set") != 0) {
            return sk_call_fail(call, SK_ERR_SITE_KEY);
        }
    }
    return true;
}

static bool may_store_series(const sk_keyspace *keyspace, const sk_request *request, size_t skipped)
{
    sk_value source;
    if (!is_among(request->command, "rename renamenx copy")) return sk_request_uses_history(request);
    return request->argv[1].size < skipped ||
           !sk_keyspace_look(keyspace, sk_text_after(request->argv[1], skipped), &source) || sk_is_series(&source);
}

static bool guards(const sk_keyspace *keyspace, const sk_request *request, const sk_key *key, size_t skipped)
{
    const sk_command *command = request->command;
    if ((key->use & SK_KEY_HOW) == SK_KEY_LOOK || command->run == sk_run_eval) return false;
    sk_slice name = sk_text_after(request->argv[key->at], skipped);
    sk_value value;
    enum sk_key_type type;
    bool exists = sk_keyspace_look(keyspace, name, &value);
    bool is_data = sk_is_site_data(keyspace, name, exists ? &value : NULL, &type);
    // A program may mean a key of its own by `alarms`, but not by a series' name.
    if (is_data && type != SK_TYPE_SERIES) return sets_deadline(command);
    if (!is_data && (exists || !sk_is_name_of_series(keyspace, name))) return false;
    return (replaces(command, key) || (command->flags & SK_COMMAND_DENY_OOM)) &&
           !may_store_series(keyspace, request, skipped);
}

// ---- Room ----

static bool is_plain_write(const sk_request *request)
{
    return sk_command_part(request->command) == SK_PART_NONE && request->command->keys[0].first;
}

static bool writes_for_site(const sk_keyspace *keyspace, const sk_request *request)
{
    const sk_command *command = request->command;
    sk_slice key = request->argv[command->keys[0].first];
    if (command->run == sk_run_lock) return sk_is_site_note(key, SK_TYPE_HASH);
    if (command->run == sk_run_set) return sk_is_site_note(key, SK_TYPE_STRING);
    if (command->run == sk_run_xadd && sk_is_site_note(key, SK_TYPE_STREAM)) return true;
    return sk_request_uses_history(request) || names_site_data(keyspace, key, &(enum sk_key_type){0});
}

static bool is_rationed(const sk_keyspace *keyspace, const sk_request *request)
{
    return is_plain_write(request) && !writes_for_site(keyspace, request);
}

// The only way to a new series that does not ask for its share.
static bool copies_beyond_share(const sk_keyspace *keyspace, const sk_request *request)
{
    sk_value source;
    return is_among(request->command, "copy") && sk_keyspace_look(keyspace, request->argv[1], &source) &&
           sk_is_series(&source) && sk_series_exceed_share(keyspace, sk_series_programs_account(keyspace), 0);
}

static const char *rations(const sk_keyspace *keyspace, const sk_request *request)
{
    if (!is_plain_write(request)) return NULL;
    if (copies_beyond_share(keyspace, request)) return SK_ERR_OVER_SHARE;
    // Eviction makes room at the next entry, and may be a few entries behind.
    bool evicts = sk_eviction_is_on(keyspace);
    if (evicts && sk_keyspace_bytes(keyspace) <= keyspace->limits.memory_max / 8 * 7) return NULL;
    if (!sk_keyspace_is_crowded(keyspace, evicts ? 0 : sk_request_size(request)) || writes_for_site(keyspace, request))
        return NULL;
    return SK_ERR_KEPT_FOR_SENSORS;
}

static void advance(sk_keyspace *keyspace, size_t budget)
{
    sk_site_streams_refresh(keyspace);
}

const sk_part sk_part_protection = {.hooks[SK_PART_series] = &(const sk_series_hooks){.undo = sk_streams_bring_back},
                                    .stream_changes = stream_changes,
                                    .guards = guards,
                                    .adopt = sk_site_stream_adopt,
                                    .site_bytes = sk_site_streams_bytes,
                                    .advance = advance,
                                    .allows = allows,
                                    .owns = owns,
                                    .releases = releases,
                                    .empty = empty,
                                    .is_rationed = is_rationed,
                                    .rations = rations};
