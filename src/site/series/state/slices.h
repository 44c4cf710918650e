// Series in a mergeable space. A walk sends a changed key whole, so a series is many small keys, all registers whose
// values begin with SK_MARK (data/mergeable.h):
//
//     the series' own key                            mark, version, settings (record.h) with their size, labels
//     mark, that key with its size, actor, number    mark, a chunk of samples: a *slice*, which clients do not see
//
// From level 5 on, a description without words may follow the settings, within their size.
//
// Only its actor writes a slice, so slices need no rule for merging. Number 0 is the actor's *tail*, rewritten with each
// sample; when it has grown, its samples move to a slice of up to 256. A series shows the samples of all its slices,
// and the greater value where times are equal. Of concurrent settings the highest version counts.
//
// Two trees are derived from these keys:
//
//     POSTINGS   as in index.h
//     SLICES     series, level, first time, actor, number -> last time, count; meta: the slice's deadline
//                series, ROOMY, actor, number -> nothing          slices that can take another tail
//
// A slice of level n spans less than 2^n, so those that hold a time are found with one seek for each level.
#ifndef SK_SITE_SERIES_STATE_SLICES_H
#define SK_SITE_SERIES_STATE_SLICES_H

#include "data/mergeable.h"
#include "redis/command.h"
#include "site/series/state/series.h"

enum { SK_DERIVED_POSTINGS, SK_DERIVED_SLICES };
enum { SK_SLICE_ID_SIZE = 16 };

void sk_slices_derive(sk_mergeable *state, sk_slice key, const sk_value *entry, bool add); // for sk_mergeable.derive
// False: the command names a slice, or would change a series as if it were none. The error has been replied.
bool sk_merge_guard_series(sk_command_call *call);
bool sk_merge_clear_slices(sk_command_call *call); // of a DEL's keys. False: some are left; the error has been replied
uint64_t sk_merge_slices_bytes(sk_command_call *call, sk_slice key);
sk_series_store sk_slices_store(const sk_mergeable *state, uint64_t wall_ms);
// Gives `out`, which has its settings, the samples of the slices with this name. It borrows the store and the name.
void sk_slices_open(const sk_series_store *store, sk_slice name, sk_series *out);
// Whether those slices have a sample at `time` or later. It decodes none.
bool sk_slices_reach(const sk_series_store *store, sk_slice name, uint64_t time);
// The series of an ordered or a mergeable space, as a query with this context sees them. False: its kind has none.
bool sk_machine_series(const sk_machine *machine, const sk_command_context *context, sk_series_store *out);

// What a series' own key holds. `series` has its settings, its labels, and the least horizon.
typedef struct sk_series_card {
    uint64_t version;
    sk_series series;
} sk_series_card;

void sk_series_card_read(const sk_value *entry, sk_series_card *out); // borrows from the entry in `keys`
void sk_series_card_write(sk_buffer *out, const sk_series_card *card);

typedef struct sk_slice_entry {
    uint8_t id[SK_SLICE_ID_SIZE]; // actor and number, most significant byte first
    sk_chunk_head head;
    uint64_t deadline;
} sk_slice_entry;

sk_slice sk_slice_key(sk_buffer *buffer, sk_slice series, const uint8_t id[SK_SLICE_ID_SIZE]);
// Its samples; 0 if it is absent or has expired.
size_t sk_slice_read(const sk_series_store *store, sk_slice key, sk_sample out[SK_CHUNK_SAMPLES_MAX]);
// The actor's newest slice that can take another tail. False: it has none.
bool sk_slices_roomy(const sk_series_store *store, sk_slice series, sk_actor actor, uint8_t id[SK_SLICE_ID_SIZE]);

// All slices of a series, expired ones too, in no useful order.
typedef struct sk_slices_cursor {
    const sk_tree *tree;
    sk_tree_cursor cursor;
    sk_buffer key;
    size_t prefix_size;
    unsigned level; // of the last entry
} sk_slices_cursor;

void sk_slices_begin(sk_slices_cursor *cursor, const sk_tree *slices, sk_slice series);
bool sk_slices_next(sk_slices_cursor *cursor, sk_slice_entry *out);
void sk_slices_end(sk_slices_cursor *cursor);

// Merges two sorted runs into `out`, which has room for both. Returns the count.
size_t sk_samples_merge(const sk_sample *a, size_t a_count, const sk_sample *b, size_t b_count, sk_sample *out);
// The horizon of a series with this newest time.
uint64_t sk_slices_horizon(const sk_series *series, uint64_t newest, uint64_t wall_ms);

#endif
