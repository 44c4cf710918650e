// The samples of one series as an argument of `TS.INGEST key batch [key batch ...]`, which writes many samples of many
// series in one entry and parses no text. Absent series are created. A sample overwrites one with the same time,
// unless Skein has chosen its time (free_time.h).
//
//     flags; its nesting and its timing, each in a byte if it has one; retention in a varint; the sized labels; a change of
//     retention in two varints, a description, a writer and a progress with their sizes, if it has them;
//     then for each sample: its time less the one before, zigzagged in a varint; a varint of 8 * its digits, zigzagged, + its decimal places.
//     A value that is no such decimal has 7 there, and then its eight bytes. A stamp comes before the timing: a zero
//     byte, its time in a varint, and a varint of 2 * its run, + 1 if it forgets, + 2^63 for a danger. In its
//     place may be the byte 0x80 and a varint of 4 * `other_ms`, zigzagged, + 2 if it is live, + 1 if a timing follows.
//     If that is far ahead, `repeat_ms` follows in a varint.
//     Before all these may be the byte 0x80 and a byte with the timing's basis, which is less than any such varint
//
// The reply is an array: the number of samples that were stored, then for each batch that was not stored whole its
// index, how many of its samples were refused, and the first error as a string.
#ifndef SK_SITE_SERIES_FORMAT_BATCH_H
#define SK_SITE_SERIES_FORMAT_BATCH_H

#include "site/series/format/samples.h"
#include "wire/codec.h"

enum { SK_INGEST_SAMPLES = 5000 }; // a command with more runs in slices (redis/keyspace/long_run.h), which costs more

enum { SK_BATCH_STEP_MAX = 127 };

// What the node that has stamped an arrival knows of that time (site/series/state/restamp.h). The numbers are stored.
enum sk_arrival_basis {
    SK_ARRIVAL_UNTOLD,
    SK_ARRIVAL_SURE,
    SK_ARRIVAL_GUESSED,
    SK_ARRIVAL_IN_ORDER, // sure, and stamped by the log that passes it on, so it is newer than all before it
};

// From level 4 on. Zeroed: the samples have brought their times.
typedef struct sk_batch_timing {
    uint8_t step_ms; // they are those of arrival, and move on by such steps where they are taken
    bool repeatable; // in a mergeable space: a sample that is there already, with its time and value, is a repeat
    uint8_t basis;   // an sk_arrival_basis, from level 6 on
} sk_batch_timing;

// From level 6 on, and only with a timing: what a gateway says of its samples' age (site/series/state/stamps.h).
typedef struct sk_batch_stamp {
    uint64_t time_ms; // when it last heard their device, by its own clock; 0: there is no stamp
    uint64_t run;     // rises when the gateway connects; 0: not known
    bool forgets;     // the gateway is known to keep no states between its runs
    bool is_danger;   // the samples are the states of a danger, such as a leak
} sk_batch_stamp;

// From level 6 on, and not with a stamp: the samples have brought local times that come twice. An ordered space chooses
// between the two (site/series/state/repeated_hour.h). A mergeable one takes the samples' times with their timing.
// Or they have brought a time so far ahead that only a declared forecast takes it in place of their arrival.
typedef struct sk_batch_twin {
    int64_t other_ms;   // from a sample's time to the other that it may mean; 0: there is none
    bool is_live;       // the samples have arrived at about the later of the two
    uint32_t repeat_ms; // a time far ahead comes again so much later; 0: it does not
} sk_batch_twin;

#define SK_FAR_AHEAD_MS (INT64_C(48) * 3600 * 1000) // tomorrow's prices are no mistake, even if undeclared
#define SK_TWIN_MAX_MS  (INT64_C(360) * 24 * 3600 * 1000)

static inline bool sk_twin_is_far_ahead(sk_batch_twin twin)
{
    return twin.other_ms > SK_FAR_AHEAD_MS;
}

enum { SK_BATCH_NESTING_MAX = 127 };

typedef struct sk_batch_head {
    sk_batch_timing timing;
    sk_batch_stamp stamp;
    sk_batch_twin twin;
    uint8_t nesting; // from level 6 on, and not in a copy or if it is unreadable: see sk_series
    // What a series gets if it is new.
    uint64_t retention_ms;
    sk_slice labels;    // see labels.h
    bool labels_in_key; // before these, those of sk_labels_of_key: they cost no room in the log

    // Not for new series only, and from level 4 on.
    bool is_history;                          // the samples are an import, of which rules make no events
    uint64_t changed_ms, former_retention_ms; // when the retention of the batch's link was changed, and from what

    // From level 5 on: the writer's fields (description.h), which replace those that it gave before. If there are words
    // too, the samples' values are numbers of those, and the series stores its own numbers for them.
    sk_slice description;

    // From level 5 on: it has no samples, since a reading has come that is no number. With `is_history` and `unread_ms`,
    // an import brings a gap that began then (site/series/state/gap_transfer.h).
    bool is_unreadable;
    uint64_t unread_ms; // from level 6 on, and only with that: the time that the reading has brought; 0: none

    // From level 5 on, and only in a command's first batch: the account (account.h) that has sent all of them.
    sk_slice writer;

    // From level 6 on, and only without samples: the series is a copy of another site's, so one that exists follows
    // `labels` (site/series/state/original.h).
    bool is_copy;
    // Only with that: the batch writes nothing. A command of two such batches says that the original has left the first
    // key for the second.
    bool is_rename;
    sk_slice progress; // likewise only with that: what it says of its uplink (progress.h)
} sk_batch_head;

// Whether a series that exists takes the batch's retention. It does so once, and not if it was given one of its own.
static inline bool sk_batch_changes_retention(const sk_batch_head *head, uint64_t retention_ms, uint64_t newest_ms)
{
    return newest_ms < head->changed_ms && retention_ms == head->former_retention_ms;
}

void sk_batch_begin(sk_buffer *out, const sk_batch_head *head);
// `before`: the time of the batch's previous sample; 0 for the first.
void sk_batch_add(sk_buffer *out, uint64_t before, sk_sample sample);

typedef struct sk_batch {
    sk_batch_head head;
    size_t count;
    sk_reader rest;
    uint64_t time;
} sk_batch;

bool sk_batch_open(sk_batch *batch, sk_slice bytes);                        // false: some part of it is malformed
bool sk_batch_open_head(sk_batch *batch, sk_slice bytes);                   // the same without a look at its samples
void sk_batch_with_writer(sk_buffer *out, sk_slice bytes, sk_slice writer); // appends a copy of a valid batch
bool sk_batch_next(sk_batch *batch, sk_sample *out);
bool sk_batches_are_long(size_t argc, const sk_slice *argv); // has this TS.INGEST over SK_INGEST_SAMPLES samples?

// The batches of one TS.INGEST, one after another. Those of a message mostly have the same head, which is read once.
typedef struct sk_batch_list {
    sk_slice head; // of `batch`, as it was spelt; begin with an empty one
    sk_batch batch;
    bool has_new_head;
} sk_batch_list;

// As sk_batch_open, into list->batch. What the caller changes in its head may stay for the next.
bool sk_batch_list_open(sk_batch_list *list, sk_slice bytes);

#endif
