// Reading series. The other headers of this folder:
//
//     labels.h      labels and filters          index.h     finds series by a filter
//     aggregate.h   windows and buckets         write.h     adds and deletes samples
//     batch.h       many samples in one entry   events.h    tells other parts of the state what happened to samples
//     text.h        values as text              record.h    how a series is stored
//
// A series maps times to values. Samples before its *horizon* are beyond retention: no read shows them. The horizon
// moves only when the series is written, and back only if a wrong clock has moved it (retention.h).
#ifndef SK_SITE_SERIES_STATE_SERIES_H
#define SK_SITE_SERIES_STATE_SERIES_H

#include "site/series/format/samples.h"
#include "data/tree.h"
#include "redis/keyspace/flash.h"

// What a sample does to one with the same time. The numbers are stored.
enum sk_duplicates {
    SK_DUPLICATES_BLOCK,
    SK_DUPLICATES_FIRST,
    SK_DUPLICATES_LAST,
    SK_DUPLICATES_MIN,
    SK_DUPLICATES_MAX,
    SK_DUPLICATES_SUM,
    SK_DUPLICATES_KINDS,
};

// All zero: the defaults.
typedef struct sk_series_settings {
    uint64_t retention_ms; // 0: for ever
    uint64_t chunk_size;   // only reported
    enum sk_duplicates duplicates;
    bool uncompressed;
    bool is_tier;       // see tiers.h
    uint64_t ignore_ms; // IGNORE: with DUPLICATES_LAST, a sample this close to the newest is dropped
    double ignore_difference;
} sk_series_settings;

// A view of one series, borrowed from its store.
typedef struct sk_series sk_series;
typedef struct sk_series_store sk_series_store;
struct sk_series {
    sk_series_settings settings;
    sk_slice labels;      // see labels.h
    sk_slice description; // for sk_description_of (description.h)
    uint64_t horizon;
    bool filled; // it has a sample at or after the horizon
    // Where a link last found its value in a message (sk_reading_nesting). 0: unknown, as always below level 6.
    uint8_t nesting;
    bool had_other_nesting; // Without a nesting: its newest sample is from RESTORE, so a link may have made it.
    sk_sample newest;

    // The rest is for this folder.
    // Consecutive samples among which is the first at or after `time` (`back`: the last at or before it). 0: none.
    // Adds to `work` the samples that it decoded besides.
    size_t (*load)(const sk_series *series, uint64_t time, bool back, sk_sample *block, uint64_t *work);
    const sk_branch *branch;
    uint64_t stored;                  // samples, those before the horizon too
    uint64_t spared_ms, spared_until; // samples so far before the horizon stay, until it has come to that time
    uint64_t written_ms;              // see ending.h; 0: it never ends
    uint64_t sealed_end;              // chunks are before this time, the tail is not
    sk_slice tail, rules, source, resolutions;
    struct {
        uint64_t bucket_ms; // 0: it is no view (views.h)
        uint8_t lane, aggregator;
    } view;
    const sk_series_store *store; // in a mergeable space, which also borrows the key
    sk_slice key;
};

// Searches, rules and uplinks pass a tier by, unless the user has given it labels.
static inline bool sk_series_is_hidden(const sk_series *series)
{
    return series->settings.is_tier && !series->labels.size;
}

// The series of one space, borrowed until the space is written. For mergeable spaces see slices.h.
struct sk_series_store {
    bool (*get)(const sk_series_store *store, sk_slice key, sk_series *out);
    sk_tree keys, postings, slices;
    uint64_t clock_ms;
    sk_flash *flash;
    uint32_t floor;
};

typedef struct sk_keyspace sk_keyspace;
sk_series_store sk_series_store_of(const sk_keyspace *keyspace);
// Makes it a snapshot, in O(1), that outlasts writes. Views that it gave stay valid if it is not moved. Release it before its space closes.
void sk_series_store_hold(sk_series_store *store);
void sk_series_store_release(sk_series_store *store);

// False: the key is absent or no series.
static inline bool sk_series_get(const sk_series_store *store, sk_slice key, sk_series *out)
{
    return store->get(store, key, out);
}

// Reads a series in any order, and keeps the block that it decoded last.
//
//     for (size_t count; (count = sk_series_read(&reader, from, to, &run)); from = run[count - 1].time + 1) ...
typedef struct sk_series_reader {
    const sk_series *series;
    uint64_t work; // samples decoded so far
    size_t count, at;
    sk_flash_failures failures;
    // Who sets these wants no samples outside them, so a file that has only such is not read, and cannot fail. `work`
    // then depends on where chunks lie.
    uint64_t wanted_from, wanted_to;
    uint64_t fetched, round; // for sk_series_fetch
    sk_sample block[SK_CHUNK_SAMPLES_MAX];
} sk_series_reader;

enum { SK_SERIES_WORK_SAMPLES = 32 }; // decoded in one unit of work (protocol/machine.h)

void sk_series_reader_init(sk_series_reader *reader, const sk_series *series);
// The first samples from `from` to `to`, both included; valid until the reader's next use. 0: there are none.
size_t sk_series_read(sk_series_reader *reader, uint64_t from, uint64_t to, const sk_sample **run);
bool sk_series_first_from(sk_series_reader *reader, uint64_t time, sk_sample *out); // the first at or after it
bool sk_series_last_until(sk_series_reader *reader, uint64_t time, sk_sample *out); // the last at or before it

// Any read may meet a chunk that is in a file, and then holds up the node until the disk has answered. So who works in
// slices calls this before reading about `samples` more of those from `from` to `to` (`back`: from the end). False: the
// disk has been asked; end the slice, and call it again in the next. The node lets the slices rest meanwhile.
bool sk_series_fetch(sk_series_reader *reader, uint64_t from, uint64_t to, bool back, uint64_t samples);
// A reader skips what it cannot read. NULL if it has skipped nothing, else the error reply without its "-".
const char *sk_series_reader_error(const sk_series_reader *reader, char room[SK_FLASH_ERROR_SIZE]);

// The samples from `from` to `to`. Takes a step for each chunk between them, and decodes at most two.
uint64_t sk_series_count(const sk_series *series, uint64_t from, uint64_t to);

// In an ordered space: the times of the first and the last visible sample from `from` to `to`; false: there is none. Reads no run that lies
// wholly between them, so a damaged one can be deleted.
bool sk_series_bounds(const sk_series *series, uint64_t *from, uint64_t *to);

#endif
