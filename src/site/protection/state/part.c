// What Redis's commands may do to the site's own keys, and to the room that these need (owned.h).
#include "base/words.h"
#include "redis/arguments.h"
#include "redis/keyspace/eviction.h"
#include "redis/keyspace/hash.h"
#include "redis/part.h"
#include "redis/table.h"
#include "site/protection/state/owned.h"
#include "site/series/state/copies.h"
#include "site/series/state/removed_boards.h"
#include "site/series/state/tiers.h"

enum { KEYS_PER_UNIT = 16 }; // that a flush looks at in one unit of work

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

// ---- Types ----

static bool keeps_type(const sk_command *command, const sk_key *key, enum sk_key_type type)
{
    // Those of these that store a value ask `releases`.
    if (sk_text_is_among(sk_slice_text(command->name), "del unlink rename renamenx copy restore persist")) return true;
    // A program may mean a key of its own by `alarms`, but not by a series' name.
    if (type == SK_TYPE_SERIES)
        return sk_text_is_among(sk_slice_text(command->name), "expire pexpire expireat pexpireat");
    if ((key->use & SK_KEY_HOW) == SK_KEY_REPLACE) return false;
    return !strcmp(command->family, type == SK_TYPE_STREAM ? "stream" : "sorted-set");
}

// IFTOKEN and scripts ask for each of their commands. The parts replace no key, and a series asks before it is made.
static bool allows(sk_command_call *call)
{
    const sk_command *command = call->command;
    unsigned part = sk_command_part(command);
    if (!(command->flags & SK_COMMAND_WRITE) || (part != SK_PART_NONE && part != SK_PART_ledger)) return true;
    if (command->run == sk_run_iftoken || command->run == sk_run_eval) return true;
    for (sk_key key = {0}; sk_command_next_key(command, call->argc, call->argv, &key);) {
        enum sk_key_type type;
        if ((key.use & SK_KEY_HOW) == SK_KEY_LOOK || !names_site_data(call->keyspace, call->argv[key.at], &type))
            continue;
        if (!keeps_type(command, &key, type)) return sk_call_fail(call, SK_ERR_SITE_KEY);
    }
    return true;
}

// ---- Deleting ----

// A stream is not kept: if it came back, its rules and uplinks would act on all its entries again.
static void keep(sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    if ((value->tag & SK_TYPE_MASK) == SK_TYPE_ZSET)
        sk_boards_keep(keyspace, sk_deletion_join(keyspace, SK_BY_REMOVAL, SK_ITEM_BOARDS, key), value);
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
    if (next && ((next->tag & SK_TYPE_MASK) != type || (next->meta && type != SK_TYPE_SERIES))) return false;
    if (sk_keyspace_look(keyspace, key, &value)) keep(keyspace, key, &value);
    return true;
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

// ---- Room ----

static bool writes_for_site(const sk_keyspace *keyspace, const sk_request *request)
{
    const sk_command *command = request->command;
    sk_slice key = request->argv[command->keys[0].first];
    if (command->run == sk_run_lock) return sk_is_site_note(key, SK_TYPE_HASH);
    if (command->run == sk_run_set) return sk_is_site_note(key, SK_TYPE_STRING);
    if (command->run == sk_run_xadd && sk_is_site_note(key, SK_TYPE_STREAM)) return true;
    return sk_request_uses_history(request) || names_site_data(keyspace, key, &(enum sk_key_type){0});
}

static const char *rations(const sk_keyspace *keyspace, const sk_request *request)
{
    if (sk_command_part(request->command) != SK_PART_NONE || !request->command->keys[0].first) return NULL;
    // Eviction makes room at the next entry, and may be a few entries behind.
    bool evicts = sk_eviction_is_on(keyspace);
    if (evicts && sk_keyspace_bytes(keyspace) <= keyspace->limits.memory_max / 8 * 7) return NULL;
    if (!sk_keyspace_is_crowded(keyspace, evicts ? 0 : sk_request_size(request)) || writes_for_site(keyspace, request))
        return NULL;
    return SK_ERR_OOM " The rest of this space is kept for sensors: delete keys, or raise its memory-max";
}

static void advance(sk_keyspace *keyspace, size_t budget)
{
    sk_site_streams_refresh(keyspace);
}

const sk_part sk_part_protection = {.site_bytes = sk_site_streams_bytes,
                                    .advance = advance,
                                    .allows = allows,
                                    .owns = owns,
                                    .releases = releases,
                                    .empty = empty,
                                    .rations = rations};
