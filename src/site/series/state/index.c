#include "site/series/state/index.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "base/pairs.h"
#include "site/series/format/foreign.h"
#include "site/series/state/record.h"

enum { POSTING_SIZE = 16, ALL = 0 };
enum { AHEAD = 8 };                 // keys that are prefetched
enum { FOREIGN_PASSED_MAX = 1024 }; // decides outcomes

// Odd, so that it is never ALL; and never the greatest number, so that its postings have an end.
static uint64_t label_hash(sk_slice name, sk_slice value)
{
    return sk_hash64(sk_hash64(0, name.data, name.size), value.data, value.size) >> 1 | 1;
}

// A foreign series has one more posting, by which the device's own series are told from it.
static uint64_t foreign_hash(sk_slice device)
{
    return sk_hash64(1, device.data, device.size) >> 1 | 1;
}

// 0: it has no such posting.
static uint64_t foreign_hash_of(const sk_branch *branch)
{
    sk_slice labels = sk_series_part(branch, SK_PART_LABELS), device;
    bool is_foreign = sk_series_is_foreign(labels, sk_series_part(branch, SK_PART_MAKER));
    return is_foreign && sk_labels_get(labels, sk_slice_text("device"), &device) ? foreign_hash(device) : 0;
}

static uint64_t key_hash(sk_slice key)
{
    return sk_hash64(0, key.data, key.size) >> 1;
}

static sk_slice posting(uint8_t room[POSTING_SIZE], uint64_t label, uint64_t key)
{
    sk_time_key(room, label);
    sk_time_key(room + 8, key);
    return sk_slice_make(room, POSTING_SIZE);
}

// A posting that is there once has no number, which saves its bytes.
static void count_posting(sk_tree *postings, sk_slice entry, bool add)
{
    sk_tree_place place;
    sk_value old;
    bool had = sk_tree_look(postings, entry, &place, &old);
    if (add) sk_tree_put_at(postings, &place, entry, (sk_value){.meta = had ? old.meta + 1 : 0});
    else if (had && old.meta) sk_tree_put_at(postings, &place, entry, (sk_value){.meta = old.meta - 1});
    else if (had) sk_tree_remove_at(postings, &place);
}

void sk_postings_change(sk_tree *postings, sk_slice key, sk_slice labels, bool add)
{
    uint8_t room[POSTING_SIZE];
    uint64_t hash = key_hash(key);
    sk_buffer entry = {0};
    sk_buffer_append_slice(&entry, posting(room, ALL, hash));
    sk_buffer_append_slice(&entry, key);
    count_posting(postings, sk_buffer_slice(&entry), add);
    sk_buffer_deinit(&entry);
    for (sk_slice name, value; sk_labels_next(&labels, &name, &value);)
        count_posting(postings, posting(room, label_hash(name, value), hash), add);
}

void sk_postings_change_stored(sk_tree *postings, sk_slice key, const sk_branch *branch, bool add)
{
    uint8_t room[POSTING_SIZE];
    sk_postings_change(postings, key, sk_series_part(branch, SK_PART_LABELS), add);
    uint64_t foreign = foreign_hash_of(branch);
    if (foreign) count_posting(postings, posting(room, foreign, key_hash(key)), add);
    sk_slice maker = sk_series_part(branch, SK_PART_MAKER);
    if (maker.size) count_posting(postings, posting(room, label_hash(SK_LABEL_MAKER, maker), key_hash(key)), add);
}

void sk_series_index_add(sk_key_index *index, sk_slice key, const sk_value *value)
{
    const sk_branch *branch = sk_value_branch(value);
    sk_postings_change_stored(&index->postings, key, branch, true);
    if (branch->form & SK_SERIES_DUE) sk_tree_put(&index->due, key, (sk_value){0});
}

void sk_series_index_remove(sk_key_index *index, sk_slice key, const sk_value *value)
{
    sk_postings_change_stored(&index->postings, key, sk_value_branch(value), false);
    sk_tree_remove(&index->due, key);
}

// ---- All at once: put one by one, postings go to random places, and nearly each one misses the caches ----

static const sk_branch *next_series(sk_tree_cursor *cursor, sk_slice *key)
{
    for (sk_value value; sk_tree_next(cursor, key, &value);) {
        if (sk_is_series(&value)) return sk_value_branch(&value);
    }
    return NULL;
}

static void build(sk_tree_builder *builder, sk_slice entry, uint64_t times)
{
    bool ascends = sk_tree_builder_add(builder, entry, (sk_value){.meta = times - 1});
    SK_ASSERT(ascends);
}

// Returns the number of their labels.
static size_t build_series(sk_tree_builder *builder, const sk_tree *keys, size_t count, sk_tree *due)
{
    sk_number_pair *pairs = sk_alloc(count * sizeof *pairs); // the hash of a key, and its rank
    sk_slice *names = sk_alloc(count * sizeof *names);
    size_t labels = 0;
    sk_tree_cursor cursor;
    sk_tree_seek_at(&cursor, keys, 0);
    for (size_t i = 0; i < count; i++) {
        const sk_branch *branch = next_series(&cursor, &names[i]);
        SK_ASSERT(branch);
        pairs[i] = (sk_number_pair){key_hash(names[i]), i};
        labels += sk_labels_count(sk_series_part(branch, SK_PART_LABELS));
        labels += sk_series_part(branch, SK_PART_MAKER).size > 0;
        labels += foreign_hash_of(branch) != 0;
        if (branch->form & SK_SERIES_DUE) sk_tree_put(due, names[i], (sk_value){0});
    }
    sk_pairs_sort(pairs, count);
    sk_buffer entry = {0};
    for (size_t i = 0; i < count; i++) {
        uint8_t room[POSTING_SIZE];
        if (i + 2 * AHEAD < count) __builtin_prefetch(&names[pairs[i + 2 * AHEAD].second]);
        if (i + AHEAD < count) __builtin_prefetch(names[pairs[i + AHEAD].second].data);
        sk_buffer_clear(&entry);
        sk_buffer_append_slice(&entry, posting(room, ALL, pairs[i].first));
        sk_buffer_append_slice(&entry, names[pairs[i].second]);
        build(builder, sk_buffer_slice(&entry), 1);
    }
    sk_buffer_deinit(&entry);
    sk_free(names);
    sk_free(pairs);
    return labels;
}

static void build_labels(sk_tree_builder *builder, const sk_tree *keys, size_t count)
{
    sk_number_pair *pairs = sk_alloc(count * sizeof *pairs);
    sk_tree_cursor cursor;
    sk_tree_seek_at(&cursor, keys, 0);
    for (size_t i = 0; i < count;) {
        sk_slice key;
        const sk_branch *branch = next_series(&cursor, &key);
        sk_slice labels = sk_series_part(branch, SK_PART_LABELS), maker = sk_series_part(branch, SK_PART_MAKER);
        uint64_t hash = key_hash(key);
        if (maker.size) pairs[i++] = (sk_number_pair){label_hash(SK_LABEL_MAKER, maker), hash};
        uint64_t foreign = foreign_hash_of(branch);
        if (foreign) pairs[i++] = (sk_number_pair){foreign, hash};
        for (sk_slice name, value; sk_labels_next(&labels, &name, &value);)
            pairs[i++] = (sk_number_pair){label_hash(name, value), hash};
    }
    sk_pairs_sort(pairs, count);
    for (size_t from = 0, end = 0; from < count; from = end) {
        uint8_t room[POSTING_SIZE];
        while (end < count && pairs[end].first == pairs[from].first && pairs[end].second == pairs[from].second) end++;
        build(builder, posting(room, pairs[from].first, pairs[from].second), end - from);
    }
    sk_free(pairs);
}

void sk_series_index_all(sk_key_index *index, const sk_tree *keys, size_t count)
{
    sk_tree_builder *builder = sk_tree_builder_open(index->postings.garbage);
    build_labels(builder, keys, build_series(builder, keys, count, &index->due));
    sk_tree_builder_finish(builder, &index->postings);
}

// ---- Searching ----

static uint64_t count_postings(const sk_tree *postings, uint64_t label)
{
    uint8_t room[POSTING_SIZE];
    uint64_t first = sk_tree_rank(postings, posting(room, label, 0));
    return sk_tree_rank(postings, posting(room, label + 1, 0)) - first;
}

uint64_t sk_series_total(const sk_series_store *store)
{
    return count_postings(&store->postings, ALL);
}

void sk_series_search_begin(sk_series_search *search, const sk_series_store *store, const sk_filter *filter,
                            const sk_slice *after)
{
    *search = (sk_series_search){.store = store, .filter = filter, .begun = after != NULL};
    if (after) search->key = *after;
    uint64_t least = sk_series_total(store);
    for (size_t i = 0; least && i < filter->count; i++) {
        const sk_matcher *matcher = &filter->matchers[i];
        uint64_t values = 0, candidates = 0;
        if (!sk_matcher_requires_value(matcher)) continue;
        for (sk_slice rest = matcher->values, value; sk_matcher_next(matcher, &rest, &value); values++)
            candidates += count_postings(&store->postings, label_hash(matcher->name, value));
        search->work += values;
        if (candidates * values >= least) continue; // each step looks at every value's postings
        least = candidates * values;
        search->guide = matcher;
    }
}

// The least hash of a key, from `least` on, that the guide allows. UINT64_MAX: none.
static uint64_t next_hash(sk_series_search *search, uint64_t least)
{
    const sk_matcher *guide = search->guide;
    uint64_t found = UINT64_MAX;
    if (!guide) return least;
    for (sk_slice rest = guide->values, value, entry; sk_matcher_next(guide, &rest, &value); search->work++) {
        uint8_t room[POSTING_SIZE];
        sk_tree_cursor cursor;
        sk_tree_seek(&cursor, &search->store->postings, posting(room, label_hash(guide->name, value), least));
        if (!sk_tree_next(&cursor, &entry, NULL) || memcmp(entry.data, room, 8) != 0) continue;
        if (sk_time_of_key(entry.data + 8) < found) found = sk_time_of_key(entry.data + 8);
    }
    return found;
}

// The first series from this hash on. With `twin`, only one that has this hash and a key after that.
static bool next_key(const sk_tree *postings, uint64_t hash, const sk_slice *twin, sk_slice *key)
{
    uint8_t room[POSTING_SIZE];
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, postings, posting(room, ALL, hash));
    for (sk_slice entry; sk_tree_next(&cursor, &entry, NULL) && !memcmp(entry.data, room, twin ? POSTING_SIZE : 8);) {
        *key = sk_slice_make(entry.data + POSTING_SIZE, entry.size - POSTING_SIZE);
        if (!twin || sk_slice_compare(*key, *twin) > 0) return true;
    }
    return false;
}

sk_series_sample sk_series_of_device(const sk_series_store *store, sk_slice id, sk_slice *keys, size_t room)
{
    const sk_tree *postings = &store->postings;
    uint8_t bytes[POSTING_SIZE];
    uint64_t label = label_hash(sk_slice_text("device"), id), all = count_postings(postings, label);
    uint64_t foreign = count_postings(postings, foreign_hash(id)), passed = 0;
    sk_series_sample sample = {.total = sk_minus(all, foreign)};
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, postings, posting(bytes, label, 0));
    for (sk_slice entry; sample.count < sk_min(room, sample.total) && passed < FOREIGN_PASSED_MAX &&
                         sk_tree_next(&cursor, &entry, NULL);) {
        uint64_t hash = sk_time_of_key(entry.data + 8);
        if (foreign && sk_tree_get(postings, posting(bytes, foreign_hash(id), hash), &(sk_value){0})) passed++;
        else sample.count += next_key(postings, hash, NULL, &keys[sample.count]);
    }
    return sample;
}

uint64_t sk_series_with_label(const sk_series_store *store, sk_slice name, sk_slice value, sk_slice *keys, size_t room)
{
    uint8_t first[POSTING_SIZE];
    uint64_t label = label_hash(name, value), count = count_postings(&store->postings, label);
    sk_tree_cursor cursor;
    sk_tree_seek(&cursor, &store->postings, posting(first, label, 0));
    for (size_t i = 0; i < room && i < count; i++) {
        sk_slice entry;
        bool found = sk_tree_next(&cursor, &entry, NULL) &&
                     next_key(&store->postings, sk_time_of_key(entry.data + 8), NULL, &keys[i]);
        SK_ASSERT(found);
    }
    return count;
}

bool sk_series_search_next(sk_series_search *search)
{
    const sk_tree *postings = &search->store->postings;
    uint64_t hash = search->begun ? key_hash(search->key) : 0;
    sk_slice key;
    bool has_twin = search->begun && next_key(postings, hash, &search->key, &key);
    if (!has_twin && !next_key(postings, next_hash(search, hash + search->begun), NULL, &key)) return false;
    search->begun = true;
    search->key = key;
    search->matches = sk_series_get(search->store, key, &search->series) && !sk_series_is_hidden(&search->series) &&
                      sk_filter_matches(search->filter, search->series.labels);
    search->work += 3;
    for (size_t i = 0; i < search->filter->count; i++) search->work += search->filter->matchers[i].values.size / 128;
    return true;
}
