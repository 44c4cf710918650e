// Changes the samples of one series (record.h), and notes which buckets, of its own or of its rules, that makes stale. No other key may
// be written while a writer is open.
//
// Samples newer than all chunks gather in the tail. A full tail becomes a small chunk, and small chunks become one when
// they fill it, so a sample is encoded twice. A late sample goes into its chunk, which stays decoded for the next.
#ifndef SK_SITE_SERIES_STATE_WRITER_H
#define SK_SITE_SERIES_STATE_WRITER_H

#include "site/series/state/events.h"
#include "site/series/state/record.h"
#include "site/series/state/sealing.h"

typedef struct sk_series_writer {
    sk_keyspace *keyspace;
    sk_slice key;
    sk_branch *branch;
    struct sk_series_handle *handle; // for its events; NULL after opening
    sk_series series;                // its settings may be changed
    uint64_t wall_ms;
    unsigned level;                     // of the entry; 0 after opening
    bool is_history, has_arrival_times; // see batch.h
    bool is_linked;                     // see events.h
    int64_t step_ms;                    // see events.h
    bool splits_runs;                   // it frees single chunks also with history on, which may read a file
    bool spares;                        // see retention.h
    uint64_t returned_end;              // the horizon was here, and has moved back
    sk_series_event added, late;        // not told yet
    sk_series_event hidden;             // imported before the horizon, for buckets that are not sealed yet; never told
    sk_buffer listed;                   // samples of `late`; below level 6 at most SK_SERIES_LISTED_MAX
    sk_buffer backfill;                 // for sealed buckets (backfill.h)
    uint64_t history_bytes;             // the most since the opening
    uint64_t front;                     // of its buckets, at the opening
    uint64_t retention_ms, kept_ms;     // of its samples, and sk_retention_longest_ms, at the opening
    size_t tail_count, chunk_count, rule_count;
    uint64_t chunk_key;
    bool chunk_is_stored, chunk_changed;
    sk_buffer rules_read; // what `rules` borrow from
    sk_downsampling rules[SK_DOWNSAMPLINGS_MAX];
    sk_downsampled downsampled;
    sk_sample tail[2 * SK_CHUNK_SAMPLES_MAX], chunk[SK_CHUNK_SAMPLES_MAX];
} sk_series_writer;

// The key must hold a series. A `wall_ms` of 0 leaves the horizon where it is.
void sk_series_writer_open(sk_series_writer *writer, sk_keyspace *keyspace, sk_slice key, uint64_t wall_ms);
// The same for a series that its caller has begun to change (redis/keyspace/collection.h).
void sk_series_writer_take(sk_series_writer *writer, sk_keyspace *keyspace, uint64_t wall_ms);
// NULL, or the error.
const char *sk_series_writer_put(sk_series_writer *writer, sk_sample sample, enum sk_duplicates duplicates);
// After a batch of history: merges the samples that only sealed buckets can take. Returns how many of them were refused
// although they were put; then *error is the reason.
size_t sk_series_writer_backfill(sk_series_writer *writer, const char **error);
bool sk_series_writer_get(sk_series_writer *writer, uint64_t time, sk_sample *out);
// The sample at or before that time. This stores the open chunk, so it is too dear for each sample of a batch.
bool sk_series_writer_last_until(sk_series_writer *writer, uint64_t time, sk_sample *out);
// The times must be those of the first and the last sample to go, or enclose them. Returns how many were visible.
uint64_t sk_series_writer_delete(sk_series_writer *writer, uint64_t from, uint64_t to);
// Afterwards, for a series with buckets: what they and the samples before the horizon have of these times goes too.
// Returns the number of those samples and of the sealed buckets.
uint64_t sk_series_writer_delete_older(sk_series_writer *writer, uint64_t from, uint64_t to);
// The samples of this period are back from the trash: for uplinks, and for the buckets of its rules.
void sk_series_writer_note_return(sk_series_writer *writer, uint64_t from, uint64_t to);
// Removes the samples, and changes no bucket. Returns their number.
uint64_t sk_series_writer_give_up(sk_series_writer *writer, uint64_t from, uint64_t to);
void sk_series_writer_set_labels(sk_series_writer *writer, sk_slice labels);
void sk_series_writer_set_description(sk_series_writer *writer, sk_slice description);
// Applies retention. True: there are stale buckets, or more chunks to free; the series is then marked as due.
bool sk_series_writer_close(sk_series_writer *writer);
void sk_series_writer_leave(sk_series_writer *writer); // in its place, if nothing was changed

// Does IGNORE drop this sample?
bool sk_series_ignores(const sk_series *series, sk_sample sample);

#endif
