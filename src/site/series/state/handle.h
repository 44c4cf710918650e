// A series' *handle* says where its rows were found last: its own, its rules' tracks, and its row in an uplink. So a
// sample hashes its key once, and searches for nothing.
//
// Handles are no part of the state, and a zeroed one gives the same results as any other:
//   H1  A place is only a guess. Whoever follows it compares the key there, and searches if it is another.
//   H2  That no rule watches the series is remembered with the rules' generation, which ends when a series gains or
//       loses a rule, or a snapshot is installed (site/rules/state/known.h).
//   H3  Handles go by a hash of the key, so two series may share one. H2 depends on nothing but that hash.
//
// A space has them from its first sample on, at most SK_HANDLES_MAX.
#ifndef SK_SITE_SERIES_STATE_HANDLE_H
#define SK_SITE_SERIES_STATE_HANDLE_H

#include "redis/keyspace/data.h"

enum { SK_HANDLES_MAX = 32 * 1024, SK_HANDLE_TRACKS = 2 };

// An index beyond a byte only makes a wrong guess.
typedef struct sk_kept_guess {
    uint8_t at[SK_TREE_GUESSED];
} sk_kept_guess;

static inline sk_tree_guess sk_guess_of(sk_kept_guess kept)
{
    return (sk_tree_guess){{kept.at[0], kept.at[1], kept.at[2], kept.at[3]}};
}

static inline sk_kept_guess sk_guess_keep(sk_tree_guess guess)
{
    return (sk_kept_guess){{(uint8_t)guess.at[0], (uint8_t)guess.at[1], (uint8_t)guess.at[2], (uint8_t)guess.at[3]}};
}

typedef struct sk_series_handle {
    uint64_t hash; // of the key, with the seed 0
    sk_kept_guess row;

    uint32_t unwatched_in; // No rule watched the series in this generation (H2). 0: not known.
    sk_kept_guess watcher, tracks[SK_HANDLE_TRACKS];

    uint32_t uplink_number; // the number of the series' row in the first uplink of series; 0: not known
    sk_kept_guess uplink_row;
} sk_series_handle;

// Good until the next search, or the next write to a key.
typedef struct sk_series_found {
    sk_series_handle *handle;
    sk_tree_place place;
    sk_value value;
} sk_series_found;

// `out` is set only for SK_FOUND. No collection may be open for writing.
enum sk_found sk_series_find(sk_keyspace *keyspace, sk_slice key, sk_series_found *out);

#endif
