#include "site/rules/state/search.h"

#include "base/text.h"
#include "site/rules/state/index.h"
#include "site/series/state/record.h"

_Static_assert(SK_RULE_ROW_LISTED == SK_RULE_ROW_STAMP + 1, "the listed rules follow the stamp");

// Mostly no rule is listed. The row behind the stamp shows that, which saves each sample a search.
static void begin_by_index(sk_rule_search *search)
{
    static const uint8_t stamp = SK_RULE_ROW_STAMP;
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value row;
    sk_tree_seek(&cursor, sk_rule_table(search->keyspace), sk_slice_make(&stamp, 1));
    if (!sk_tree_next(&cursor, &key, &row) || key.size != 1 || key.data[0] != stamp || !row.meta) return;
    bool has_listed = sk_tree_next(&cursor, &key, &row) && key.data[0] <= SK_RULE_ROW_LISTED;
    search->among = has_listed ? SK_AMONG_LISTED : SK_AMONG_WATCHERS;
}

void sk_rule_search_begin(sk_rule_search *search, const sk_keyspace *keyspace, sk_slice key, bool takes_all)
{
    search->keyspace = keyspace;
    search->key = key;
    search->takes_all = takes_all;
    search->among = SK_AMONG_ALL;
    if (!takes_all) begin_by_index(search);
    search->work = search->at = 0;
    search->found_listed = false;
}

// The next WATCHER row with the hash of the key; `rest` is its id and its series. Most series have one rule or none, so a
// look at the row behind it saves a search.
static bool next_watcher(sk_rule_search *search, sk_slice *rest, sk_value *row)
{
    const sk_tree *table = sk_rule_table(search->keyspace);
    uint8_t bytes[1 + SK_TIME_KEY_SIZE] = {SK_RULE_ROW_WATCHER};
    sk_slice group = sk_slice_make(bytes, 1 + sk_time_key(bytes + 1, sk_rule_index_hash(search->key)).size), behind;
    sk_tree_cursor cursor;
    if (search->at) sk_tree_seek_at(&cursor, table, sk_tree_rank(table, group) + search->at);
    else sk_tree_seek(&cursor, table, group);
    search->at++;
    if (!sk_tree_next(&cursor, rest, row) || !sk_text_begins(*rest, group)) return false;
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

bool sk_rule_search_next(sk_rule_search *search)
{
    const sk_keyspace *keyspace = search->keyspace;
    sk_slice name;
    // Most rules are not about this series, and are not decoded.
    for (uint64_t id; next_candidate(search, &id, &name);) {
        search->work++;
        if (!id) continue;
        search->has_track = sk_rule_track_get(keyspace, id, search->key, &search->track);
        if (!search->has_track && !search->takes_all && !sk_rule_row_exists(keyspace, SK_RULE_ROW(SCAN, .id = id)))
            continue; // R2
        if (sk_rule_get(keyspace, name, &search->rule) && search->rule.id == id && sk_rule_is_of_series(&search->rule))
            return true;
    }
    return false;
}
