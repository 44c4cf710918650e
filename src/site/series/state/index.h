// Finds series by their labels. The index is derived from the keys, and rebuilt from images.
//
//     postings   0, hash of the key, key -> nothing                  every series
//                hash of a label, hash of the key -> how many        never 0; hashes have eight bytes
//     due        key -> nothing                                      series with deferred work (write.h)
//
// Hashes keep the index small whatever the keys' lengths. Every candidate is compared with the filter, so collisions
// only cost time.
#ifndef SK_SITE_SERIES_STATE_INDEX_H
#define SK_SITE_SERIES_STATE_INDEX_H

#include "redis/keyspace/elements.h"
#include "site/series/format/labels.h"
#include "site/series/state/series.h"

// A series is stored at a key, or leaves it.
void sk_series_index_add(sk_key_index *index, sk_slice key, const sk_value *value);
void sk_series_index_remove(sk_key_index *index, sk_slice key, const sk_value *value);
// For an empty index: all `count` series among `keys`. Meanwhile it takes 16 bytes a label, or 32 a series.
void sk_series_index_all(sk_key_index *index, const sk_tree *keys, size_t count);
void sk_postings_change(sk_tree *postings, sk_slice key, sk_slice labels, bool add);
void sk_postings_change_stored(sk_tree *postings, sk_slice key, const sk_branch *branch, bool add); // also its payers'
uint64_t sk_series_total(const sk_series_store *store);                                             // O(log n)

// A series' maker (share.h) is indexed as a label with this name, which no real label can have.
#define SK_LABEL_MAKER sk_slice_text("")
// Returns how many series have this label, and the keys of the first `room` of them, borrowed from the store.
uint64_t sk_series_with_label(const sk_series_store *store, sk_slice name, sk_slice value, sk_slice *keys, size_t room);

// The same for a device of this site, without foreign series (foreign.h). Among very many of those it may find fewer keys.
typedef struct sk_series_sample {
    uint64_t total;
    size_t count; // of keys
} sk_series_sample;

sk_series_sample sk_series_of_device(const sk_series_store *store, sk_slice id, sk_slice *keys, size_t room);

// Visits the series that may match a filter, in an order that depends only on their keys, but is not alphabetical.
//
//     while (sk_series_search_next(&search)) if (search.matches) use(search.key, &search.series);
typedef struct sk_series_search {
    const sk_series_store *store;
    const sk_filter *filter;
    const sk_matcher *guide; // whose postings are followed; NULL: all series are visited
    uint64_t work;           // units so far
    bool begun;
    bool matches;
    sk_slice key; // borrowed from the store
    sk_series series;
} sk_series_search;

// `after`: NULL, or a key behind which to go on; it need not exist any more, and is borrowed until the first step.
void sk_series_search_begin(sk_series_search *search, const sk_series_store *store, const sk_filter *filter,
                            const sk_slice *after);
bool sk_series_search_next(sk_series_search *search); // one candidate; false: there are no more

#endif
