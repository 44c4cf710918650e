#include "site/rules/state/search.h"

#include "base/assert.h"
#include "base/text.h"
#include "site/rules/state/index.h"
#include "site/series/state/record.h"

static void begin(sk_rule_search *search, const sk_keyspace *keyspace, sk_slice key, enum sk_rules_among among)
{
    search->keyspace = keyspace;
    search->key = key;
    search->among = among;
    search->work = search->at = 0;
    search->takes_all = search->found_listed = false;
}

void sk_rule_search_begin(sk_rule_search *search, const sk_keyspace *keyspace, sk_slice key, bool takes_all)
{
    begin(search, keyspace, key, takes_all ? SK_AMONG_ALL : sk_rules_among(keyspace));
    search->takes_all = takes_all;
    search->handle = NULL;
    search->known = NULL;
}

static void verify_unwatched(const sk_keyspace *keyspace, sk_slice key)
{
#ifdef SK_VERIFY
    const sk_rule_row *group = SK_RULE_ROW(WATCHER, .count = 1, .numbers = {sk_rule_index_hash(key)});
    SK_ASSERT(!sk_rule_row_at(keyspace, group, 0, &(sk_slice){0}, &(sk_value){0}));
#endif
}

void sk_rule_search_begin_by_handle(sk_rule_search *search, sk_keyspace *keyspace, sk_slice key,
                                    sk_series_handle *handle)
{
    sk_rules_known *known = sk_rules_known_of(keyspace);
    bool is_unwatched = known->among == SK_AMONG_WATCHERS && handle->unwatched_in == known->generation;
    if (is_unwatched) verify_unwatched(keyspace, key);
    begin(search, keyspace, key, is_unwatched ? SK_AMONG_NONE : known->among);
    // While rules are listed, a sample may get its series a track, and so a WATCHER row in the middle of the search.
    search->handle = known->among == SK_AMONG_WATCHERS ? handle : NULL;
    search->known = known;
}

static void seek_watcher(sk_rule_search *search, sk_slice group, sk_tree_cursor *cursor)
{
    const sk_tree *table = sk_rule_table(search->keyspace);
    sk_tree_guess guess = search->handle ? sk_guess_of(search->handle->watcher) : (sk_tree_guess){0};
    if (search->at) sk_tree_seek_at(cursor, table, sk_tree_rank(table, group) + search->at);
    else if (search->handle) sk_tree_seek_near(cursor, table, group, &guess);
    else sk_tree_seek(cursor, table, group);
    if (search->handle) search->handle->watcher = sk_guess_keep(guess);
}

// The next WATCHER row with the hash of the key; `rest` is its id and its series. Most series have one rule or none, so a
// look at the row behind it saves a search.
static bool next_watcher(sk_rule_search *search, sk_slice *rest, sk_value *row)
{
    sk_series_handle *handle = search->handle;
    uint8_t bytes[1 + SK_TIME_KEY_SIZE] = {SK_RULE_ROW_WATCHER};
    uint64_t hash = handle ? handle->hash : sk_rule_index_hash(search->key);
    sk_slice group = sk_slice_make(bytes, 1 + sk_time_key(bytes + 1, hash).size), behind;
    sk_tree_cursor cursor;
    seek_watcher(search, group, &cursor);
    bool is_first = !search->at++;
    if (!sk_tree_next(&cursor, rest, row) || !sk_text_begins(*rest, group)) {
        if (handle && is_first && search->known->generation < UINT32_MAX)
            handle->unwatched_in = search->known->generation;
        return false;
    }
    *rest = sk_text_after(*rest, group.size);
    if (!sk_tree_next(&cursor, &behind, NULL) || !sk_text_begins(behind, group)) search->among = SK_AMONG_NONE;
    return true;
}

// The next rule's id and name, which is borrowed from the table. The id is 0 for a row that is to be passed over.
static bool next_candidate(sk_rule_search *search, uint64_t *id, sk_slice *name)
{
    const sk_keyspace *keyspace = search->keyspace;
    sk_value row;
    sk_slice rest;
    if (search->among == SK_AMONG_NONE) return false;
    if (search->among != SK_AMONG_WATCHERS) {
        bool among_all = search->among == SK_AMONG_ALL;
        const sk_rule_row group = {.kind = among_all ? SK_RULE_ROW_RULE : SK_RULE_ROW_LISTED};
        bool found = sk_rule_row_at(keyspace, &group, search->at++, name, &row);
        *id = found ? row.meta : 0;
        search->found_listed |= found;
        if (found || among_all) return found;
        search->among = SK_AMONG_WATCHERS;
        search->at = 0;
    }
    if (!next_watcher(search, &rest, &row)) return false;
    *id = sk_rule_take_number(&rest);
    *name = row.bytes;
    bool has_had_turn = search->found_listed && sk_rule_row_exists(keyspace, SK_RULE_ROW(LISTED, .name = *name));
    if (has_had_turn || !sk_slice_equal(rest, search->key)) *id = 0;
    return true;
}

static void find_track(sk_rule_search *search, uint64_t id)
{
    bool is_kept = search->handle && search->at <= SK_HANDLE_TRACKS;
    sk_kept_guess *kept = is_kept ? &search->handle->tracks[search->at - 1] : NULL;
    search->guess = kept ? &search->track_guess : NULL;
    if (kept) search->track_guess = sk_guess_of(*kept);
    search->has_track = sk_rule_track_get_again(search->keyspace, id, search->key, search->guess, &search->track);
    if (kept) *kept = sk_guess_keep(search->track_guess);
}

static const sk_rule *find_rule(sk_rule_search *search, uint64_t id, sk_slice name)
{
    if (search->known) return sk_rule_recall(search->known, id, name);
    return sk_rule_get(search->keyspace, name, &search->room) && search->room.id == id ? &search->room : NULL;
}

bool sk_rule_search_next(sk_rule_search *search)
{
    const sk_keyspace *keyspace = search->keyspace;
    sk_slice name;
    // Most rules are not about this series, and are not decoded.
    for (uint64_t id; next_candidate(search, &id, &name);) {
        search->work++;
        if (!id) continue;
        find_track(search, id);
        if (!search->has_track && !search->takes_all && !sk_rule_row_exists(keyspace, SK_RULE_ROW(SCAN, .id = id)))
            continue; // R2
        search->rule = find_rule(search, id, name);
        if (search->rule && sk_rule_is_of_series(search->rule)) return true;
    }
    return false;
}
