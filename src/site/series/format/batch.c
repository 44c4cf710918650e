#include "site/series/format/batch.h"

#include "site/series/format/account.h"
#include "site/series/format/description.h"
#include "site/series/format/progress.h"

enum {
    FLAG_LABELS_IN_KEY = 1,
    FLAG_TIMING = 2,
    FLAG_CHANGED = 4,
    FLAG_DESCRIBED = 8,
    FLAG_WRITER = 0x10,
    FLAG_UNREADABLE = 0x20,
    FLAG_HISTORY = 0x40,
    FLAG_COPY = 0x80,
    FLAGS_NESTING = FLAG_COPY | FLAG_UNREADABLE, // no batch is both
    FLAG_RENAME = FLAG_LABELS_IN_KEY,            // in a copy, whose labels are never in its key
    FLAG_PROGRESS = FLAG_HISTORY                 // in a copy, which has no samples
};
enum { TIMING_STAMPED = 0, TIMING_TWIN = 0x80, TIMING_REPEATABLE = 0x80 }; // the first two have no step
#define STAMP_DANGER ((uint64_t)1 << 63)
enum { PLACES_MAX = 6, NO_DECIMAL = 7, SAMPLE_SIZE_MAX = 2 * SK_VARINT_SIZE_MAX + 8 };

// The quotient of two exact doubles is rounded alike on every processor.
static double decimal_of(uint64_t code)
{
    static const double powers[] = {1, 1e1, 1e2, 1e3, 1e4, 1e5, 1e6, 1e7};
    return (double)(int64_t)sk_unzigzag(code >> 3) / powers[code & 7];
}

// Batches fill the log, in memory and on flash, and most sensors give short decimals.
static uint64_t code_of(double value)
{
    if (!(value > -1e9 && value < 1e9)) return NO_DECIMAL;
    int64_t digits = (int64_t)(value * 1e6 + (value < 0 ? -0.5 : 0.5));
    uint64_t places = PLACES_MAX;
    if (digits % 10000 == 0) {
        digits /= 10000;
        places -= 4;
    }
    for (; places && digits % 10 == 0; places--) digits /= 10;
    uint64_t code = sk_zigzag((uint64_t)digits) << 3 | places;
    return sk_bits_of(decimal_of(code)) == sk_bits_of(value) ? code : NO_DECIMAL;
}

// Nearly all steps and codes have at most three bytes, and a batch is read three times.
static inline uint64_t read_short(sk_reader *reader)
{
    const uint8_t *at = reader->at;
    size_t left = sk_reader_left(reader);
    if (left > 0 && at[0] < 0x80) return *reader->at++;
    if (left > 1 && at[1] < 0x80) {
        reader->at += 2;
        return (at[0] & 0x7fu) | (uint32_t)at[1] << 7;
    }
    if (left > 2 && at[2] < 0x80) {
        reader->at += 3;
        return (at[0] & 0x7fu) | (at[1] & 0x7fu) << 7 | (uint32_t)at[2] << 14;
    }
    sk_reader copy = *reader; // so that the caller's can stay in registers
    uint64_t value = sk_read_varint(&copy);
    *reader = copy;
    return value;
}

static void write_flags(sk_buffer *out, uint8_t flags, const sk_batch_head *head)
{
    sk_batch_timing timing = head->timing;
    sk_batch_stamp stamp = head->stamp;
    sk_batch_twin twin = head->twin;
    sk_write_u8(out, flags | (timing.step_ms || twin.other_ms ? FLAG_TIMING : 0));
    if (head->nesting) sk_write_u8(out, head->nesting);
    if (timing.step_ms && timing.basis) {
        sk_write_u8(out, TIMING_TWIN);
        sk_write_u8(out, timing.basis);
    }
    if (twin.other_ms) {
        sk_write_u8(out, TIMING_TWIN);
        sk_write_varint(out, sk_zigzag((uint64_t)twin.other_ms) << 2 | (twin.is_live ? 2u : 0) | (timing.step_ms != 0));
        if (sk_twin_is_far_ahead(twin)) sk_write_varint(out, twin.repeat_ms);
    }
    if (!timing.step_ms) return;
    if (stamp.time_ms) {
        sk_write_u8(out, TIMING_STAMPED);
        sk_write_varint(out, stamp.time_ms);
        sk_write_varint(out, stamp.run << 1 | stamp.forgets | (stamp.is_danger ? STAMP_DANGER : 0));
    }
    sk_write_u8(out, timing.step_ms | (timing.repeatable ? TIMING_REPEATABLE : 0));
}

static bool read_stamp(sk_reader *reader, sk_batch_stamp *out)
{
    out->time_ms = sk_read_varint(reader);
    uint64_t code = sk_read_varint(reader);
    out->run = (code & ~STAMP_DANGER) >> 1;
    out->is_danger = code & STAMP_DANGER;
    out->forgets = code & 1;
    return out->time_ms != 0;
}

// False: it is malformed.
static bool read_timing(sk_reader *reader, sk_batch_head *out)
{
    uint8_t timing = sk_read_u8(reader), basis = SK_ARRIVAL_UNTOLD;
    if (timing == TIMING_TWIN && sk_reader_left(reader) && *reader->at && *reader->at <= SK_ARRIVAL_IN_ORDER) {
        basis = sk_read_u8(reader);
        timing = sk_read_u8(reader);
    }
    if (timing == TIMING_TWIN) {
        uint64_t code = sk_read_varint(reader);
        if (!(code >> 2) || code >> 2 > 2 * SK_TWIN_MAX_MS) return false;
        out->twin = (sk_batch_twin){(int64_t)sk_unzigzag(code >> 2), .is_live = code & 2};
        uint64_t repeat_ms = sk_twin_is_far_ahead(out->twin) ? sk_read_varint(reader) : 0;
        if (repeat_ms > UINT32_MAX) return false;
        out->twin.repeat_ms = (uint32_t)repeat_ms;
        if (!(code & 1)) return !basis;
        timing = sk_read_u8(reader);
    } else if (timing == TIMING_STAMPED && read_stamp(reader, &out->stamp)) {
        timing = sk_read_u8(reader);
    }
    out->timing = (sk_batch_timing){timing & (TIMING_REPEATABLE - 1), timing & TIMING_REPEATABLE, basis};
    return out->timing.step_ms != 0;
}

void sk_batch_begin(sk_buffer *out, const sk_batch_head *head)
{
    uint8_t flags = (head->labels_in_key ? FLAG_LABELS_IN_KEY : 0) | (head->is_history ? FLAG_HISTORY : 0);
    if (head->is_copy) flags |= FLAG_COPY | (head->is_rename ? FLAG_RENAME : 0);
    if (head->progress.size) flags |= FLAG_PROGRESS;
    if (head->is_unreadable) flags |= FLAG_UNREADABLE;
    if (head->nesting) flags |= FLAGS_NESTING;
    if (head->description.size) flags |= FLAG_DESCRIBED;
    if (head->writer.size) flags |= FLAG_WRITER;
    write_flags(out, flags | (head->changed_ms ? FLAG_CHANGED : 0), head);
    sk_write_varint(out, head->retention_ms);
    sk_write_sized(out, head->labels);
    if (head->changed_ms) sk_write_varint(out, head->changed_ms);
    if (head->changed_ms) sk_write_varint(out, head->former_retention_ms);
    if (head->description.size) sk_write_sized(out, head->description);
    if (head->writer.size) sk_write_sized(out, head->writer);
    if (head->progress.size) sk_write_sized(out, head->progress);
    if (head->unread_ms) sk_write_varint(out, head->unread_ms); // in place of the samples
}

void sk_batch_add(sk_buffer *out, uint64_t before, sk_sample sample)
{
    uint64_t code = code_of(sample.value);
    uint8_t *at = sk_buffer_reserve(out, SAMPLE_SIZE_MAX);
    at = sk_put_varint(sk_put_varint(at, sk_zigzag(sample.time - before)), code);
    if (code == NO_DECIMAL) at = sk_put_u64(at, sk_bits_of(sample.value));
    out->size = (size_t)(at - out->data);
}

bool sk_batch_open_head(sk_batch *batch, sk_slice bytes)
{
    *batch = (sk_batch){.rest = sk_reader_make(bytes)};
    uint8_t flags = sk_read_u8(&batch->rest);
    if ((flags & FLAGS_NESTING) == FLAGS_NESTING) {
        batch->head.nesting = sk_read_u8(&batch->rest);
        if (!batch->head.nesting || batch->head.nesting > SK_BATCH_NESTING_MAX) return false;
        flags ^= FLAGS_NESTING;
    }
    batch->head.labels_in_key = flags & FLAG_LABELS_IN_KEY;
    batch->head.is_history = flags & FLAG_HISTORY;
    batch->head.is_unreadable = flags & FLAG_UNREADABLE;
    flags &= (uint8_t)~(FLAG_HISTORY | FLAG_UNREADABLE);
    if (flags & FLAG_TIMING) {
        if (!read_timing(&batch->rest, &batch->head)) return false;
        flags &= (uint8_t)~FLAG_TIMING;
    }
    batch->head.retention_ms = sk_read_varint(&batch->rest);
    batch->head.labels = sk_read_sized(&batch->rest);
    if (flags & FLAG_CHANGED) {
        batch->head.changed_ms = sk_read_varint(&batch->rest);
        batch->head.former_retention_ms = sk_read_varint(&batch->rest);
        if (batch->head.changed_ms) flags ^= FLAG_CHANGED; // else it is malformed
    }
    if (flags & FLAG_DESCRIBED) {
        batch->head.description = sk_read_sized(&batch->rest);
        if (!batch->head.description.size || !sk_description_is_valid(batch->head.description)) return false;
        flags ^= FLAG_DESCRIBED;
    }
    if (flags & FLAG_WRITER) {
        batch->head.writer = sk_read_sized(&batch->rest);
        if (!sk_account_is_valid_maker(batch->head.writer)) return false;
        flags ^= FLAG_WRITER;
    }
    if ((flags & FLAG_COPY) && batch->head.is_history) {
        batch->head.is_history = false;
        batch->head.progress = sk_read_sized(&batch->rest);
        if (!sk_uplink_progress_read(batch->head.progress, &(sk_uplink_progress){0})) return false;
    }
    batch->head.is_copy = (flags & ~FLAG_RENAME) == FLAG_COPY && !sk_reader_left(&batch->rest);
    if (batch->head.is_copy) {
        batch->head.is_rename = flags & FLAG_RENAME;
        batch->head.labels_in_key = false;
        flags = 0;
    }
    return !batch->rest.bad && flags <= FLAG_LABELS_IN_KEY && batch->head.retention_ms <= SK_TIME_MAX;
}

static bool read_unread_time(sk_batch *batch)
{
    bool has_time = sk_reader_left(&batch->rest);
    uint64_t time = batch->head.unread_ms = has_time ? sk_read_varint(&batch->rest) : 0;
    return sk_reader_done(&batch->rest) && time <= SK_TIME_MAX && (time || !has_time);
}

static bool count_samples(sk_batch *batch)
{
    if (batch->head.is_unreadable) return read_unread_time(batch);
    sk_reader all = batch->rest;
    for (uint64_t time = 0; sk_reader_left(&all); batch->count++) {
        time += sk_unzigzag(read_short(&all));
        size_t bits = read_short(&all) == NO_DECIMAL ? sizeof(double) : 0;
        if (time > SK_TIME_MAX || all.bad || sk_reader_left(&all) < bits) return false;
        all.at += bits;
    }
    return sk_reader_done(&all);
}

bool sk_batch_open(sk_batch *batch, sk_slice bytes)
{
    return sk_batch_open_head(batch, bytes) && count_samples(batch);
}

bool sk_batch_list_open(sk_batch_list *list, sk_slice bytes)
{
    sk_batch *batch = &list->batch;
    size_t size = list->head.size;
    list->has_new_head = !size || size > bytes.size || memcmp(list->head.data, bytes.data, size) != 0;
    if (list->has_new_head) {
        list->head.size = 0;
        if (!sk_batch_open_head(batch, bytes)) return false;
        if (!batch->head.is_copy) // which also depends on what follows
            list->head = sk_slice_make(bytes.data, bytes.size - sk_reader_left(&batch->rest));
    } else {
        batch->rest = sk_reader_make(sk_slice_make(bytes.data + size, bytes.size - size));
        batch->count = 0;
        batch->time = 0;
    }
    return count_samples(batch);
}

void sk_batch_with_writer(sk_buffer *out, sk_slice bytes, sk_slice writer)
{
    sk_batch batch;
    sk_batch_open(&batch, bytes);
    batch.head.writer = writer;
    sk_batch_begin(out, &batch.head);
    sk_buffer_append(out, batch.rest.at, sk_reader_left(&batch.rest));
}

bool sk_batch_next(sk_batch *batch, sk_sample *out)
{
    if (!sk_reader_left(&batch->rest)) return false;
    out->time = batch->time += sk_unzigzag(read_short(&batch->rest));
    uint64_t code = read_short(&batch->rest);
    out->value = code == NO_DECIMAL ? sk_double_of(sk_read_u64(&batch->rest)) : decimal_of(code);
    if (out->time > SK_TIME_MAX) batch->rest.bad = true;
    return !batch->rest.bad;
}

bool sk_batches_are_long(size_t argc, const sk_slice *argv)
{
    enum { HEAD_SIZE_MIN = 3, SAMPLE_SIZE_MIN = 2 };
    size_t most = 0, count = 0;
    for (size_t i = 2; i < argc; i += 2)
        most += argv[i].size > HEAD_SIZE_MIN + SAMPLE_SIZE_MIN ? (argv[i].size - HEAD_SIZE_MIN) / SAMPLE_SIZE_MIN : 1;
    if (most <= SK_INGEST_SAMPLES) return false; // their sizes tell, so none is read
    for (size_t i = 2; i < argc && count <= SK_INGEST_SAMPLES; i += 2) {
        sk_batch batch = {.count = argv[i].size / SAMPLE_SIZE_MAX};
        if (batch.count <= SK_INGEST_SAMPLES) sk_batch_open(&batch, argv[i]);
        count += batch.count ? batch.count : 1;
    }
    return count > SK_INGEST_SAMPLES;
}
