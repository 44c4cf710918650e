// How far an uplink has come, as its claim (connectors/uplink/ingest.h) tells another Skein. Its times are the sender's.
#ifndef SK_SITE_SERIES_FORMAT_PROGRESS_H
#define SK_SITE_SERIES_FORMAT_PROGRESS_H

#include "base/words.h"
#include "site/series/format/deleted_periods.h"
#include "wire/codec.h"

enum { SK_PROGRESS_NAME_MAX = 128 };
// These decide outcomes. A sample is *late* if it is older than SK_LATE_MS when it is confirmed.
enum { SK_LATE_MS = 2 * 3600 * 1000, SK_LATE_BATCHES_MAX = 32 };

// Since any time, no late sample has been confirmed that is earlier than `from` of the first batch after that time.
typedef struct sk_late_batches {
    size_t count;
    struct sk_late_batch {
        uint64_t confirmed_ms, from; // both ascend
    } list[SK_LATE_BATCHES_MAX + 1]; // The last slot is spare room for adding.
} sk_late_batches;

typedef struct sk_uplink_progress {
    sk_slice name;                   // The name includes its space's prefix.
    uint64_t epoch;                  // unlike that of any other uplink, even of the same name; 0: not told
    uint64_t complete_ms;            // no earlier sample waits; 0: it has yet to send its first
    uint64_t resend_ms;              // when its last UPLINK RESEND was said; 0: never
    uint64_t resent_from, resent_to; // the period of that resend, once all of it has arrived; else 0
    sk_deleted_periods guessed;      // In these periods the sender was not sure of the time.
    sk_late_batches late;
} sk_uplink_progress;

// Makes one batch of that one and the next.
static inline void sk_late_batches_join(sk_late_batches *late, size_t at)
{
    late->list[at + 1].from = late->list[at].from;
    memmove(late->list + at, late->list + at + 1, (--late->count - at) * sizeof *late->list);
}

static inline void sk_late_batches_write(sk_buffer *out, const sk_late_batches *late)
{
    for (size_t i = 0; i < late->count; i++) {
        sk_write_varint(out, late->list[i].confirmed_ms);
        sk_write_varint(out, late->list[i].from);
    }
}

// The batches must be the last field of the input.
static inline void sk_late_batches_read(sk_reader *reader, sk_late_batches *out)
{
    for (out->count = 0; out->count < SK_LATE_BATCHES_MAX && !reader->bad && sk_reader_left(reader); out->count++) {
        out->list[out->count].confirmed_ms = sk_read_varint(reader);
        out->list[out->count].from = sk_read_varint(reader);
    }
}

// The receiver's owner is shown the name in a command, so it has nothing that a shell would read.
static inline bool sk_uplink_progress_takes_name(sk_slice name)
{
    return name.size <= SK_PROGRESS_NAME_MAX && sk_text_is_name(name, "-./:_");
}

static inline void sk_uplink_progress_write(sk_buffer *out, const sk_uplink_progress *progress)
{
    sk_write_sized(out, progress->name);
    sk_write_varint(out, progress->complete_ms);
    sk_write_varint(out, progress->resend_ms);
    sk_write_varint(out, progress->resent_from);
    sk_write_varint(out, progress->resent_to);
    sk_buffer guessed = {0};
    sk_deleted_periods_write(&guessed, &progress->guessed);
    sk_write_sized(out, sk_buffer_slice(&guessed));
    sk_buffer_deinit(&guessed);
    sk_late_batches late = progress->late;
    if (progress->epoch) { // It has the form of a late batch that was never confirmed, and takes the room of one.
        sk_write_varint(out, 0);
        sk_write_varint(out, progress->epoch);
        if (late.count == SK_LATE_BATCHES_MAX) sk_late_batches_join(&late, 0);
    }
    sk_late_batches_write(out, &late);
}

// Borrows the bytes. False: they are malformed.
static inline bool sk_uplink_progress_read(sk_slice bytes, sk_uplink_progress *out)
{
    sk_reader reader = sk_reader_make(bytes);
    out->name = sk_read_sized(&reader);
    out->complete_ms = sk_read_varint(&reader);
    out->resend_ms = sk_read_varint(&reader);
    out->resent_from = sk_read_varint(&reader);
    out->resent_to = sk_read_varint(&reader);
    if (!sk_deleted_periods_read(sk_read_sized(&reader), &out->guessed)) return false;
    bool has_epoch = sk_reader_left(&reader) && !*reader.at;
    if (has_epoch) (void)sk_read_u8(&reader);
    out->epoch = has_epoch ? sk_read_varint(&reader) : 0;
    sk_late_batches_read(&reader, &out->late);
    return sk_reader_done(&reader) && sk_uplink_progress_takes_name(out->name);
}

#endif
