#include "site/series/state/stamps.h"

#include "base/numbers.h"
#include "site/series/state/table.h"
#include "site/series/state/wrong_date.h"

// A series remembers the stamps of SK_STAMP_RESENT_MS, within these bounds. They decide outcomes.
enum { STAMP_SIZE = 6, EARLIER_SIZE_MIN = 4 * STAMP_SIZE, EARLIER_SIZE_MAX = 512 * STAMP_SIZE };

// The number of a STAMP row is the stamp of the last reading. Its bytes are varints: that reading's run and time, then
// the run and the stamp of a message that was passed over (a later run's first, or one of a danger), `renewed_ms`, the
// flags and `earlier`. Zeros at the end are left out.
typedef struct stamp_row {
    sk_batch_stamp last, repeated;
    uint64_t arrival_ms; // when `last` arrived, or the time of the series' newest sample then, if that is later
    uint64_t renewed_ms;
    uint64_t flags;
    sk_slice earlier; // the stamps of the readings before `last`, the latest first; borrowed
} stamp_row;

enum {
    IS_ON = 1,      // `last` has reported a danger
    HAS_GAP = 2,    // since then its value has been unknown for a time
    AWAITS_END = 4, // an early end has come
};

static stamp_row load_row(const sk_keyspace *keyspace, sk_slice key)
{
    sk_value row;
    if (!sk_series_row_get(keyspace, SK_SERIES_ROW_STAMP, key, &row)) return (stamp_row){0};
    sk_reader reader = sk_reader_make(row.bytes);
    stamp_row found = {.last = {.time_ms = row.meta, .run = sk_read_varint(&reader)}};
    if (sk_reader_left(&reader)) found.arrival_ms = sk_read_varint(&reader);
    if (sk_reader_left(&reader)) found.repeated.run = sk_read_varint(&reader);
    if (sk_reader_left(&reader)) found.repeated.time_ms = sk_read_varint(&reader);
    if (sk_reader_left(&reader)) found.renewed_ms = sk_read_varint(&reader);
    if (sk_reader_left(&reader)) found.flags = sk_read_varint(&reader);
    found.earlier = sk_read_bytes(&reader, (size_t)sk_min(sk_reader_left(&reader), EARLIER_SIZE_MAX));
    return found;
}

static void store_row(sk_keyspace *keyspace, sk_slice key, stamp_row row)
{
    enum { FIXED = 6 };
    uint64_t numbers[FIXED] = {row.last.run,         row.arrival_ms, row.repeated.run,
                               row.repeated.time_ms, row.renewed_ms, row.flags};
    size_t count = FIXED;
    uint8_t bytes[FIXED * SK_VARINT_SIZE_MAX + EARLIER_SIZE_MAX], *end = bytes;
    while (!row.earlier.size && count > 1 && !numbers[count - 1]) count--;
    for (size_t i = 0; i < count; i++) end = sk_put_varint(end, numbers[i]);
    end = sk_slice_put(end, row.earlier);
    sk_series_row_put(keyspace, SK_SERIES_ROW_STAMP, key, sk_slice_make(bytes, (size_t)(end - bytes)),
                      row.last.time_ms);
}

sk_batch_stamp sk_stamp_of_series(const sk_keyspace *keyspace, sk_slice key)
{
    return load_row(keyspace, key).last;
}

uint64_t sk_stamp_of_newest(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    stamp_row row = load_row(keyspace, key);
    return series->filled && series->newest.time <= row.arrival_ms ? row.last.time_ms : 0;
}

uint64_t sk_stamp_renewed_ms(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    stamp_row row = load_row(keyspace, key);
    return series->newest.time <= row.arrival_ms || series->newest.value == 1 ? row.renewed_ms : 0;
}

bool sk_stamp_held_at(const sk_keyspace *keyspace, uint64_t index, sk_slice *key)
{
    return sk_series_row_at(keyspace, SK_SERIES_ROW_DOUBTED, index, key, &(sk_value){0});
}

static bool is_held(const sk_keyspace *keyspace, sk_slice key)
{
    return sk_series_row_get(keyspace, SK_SERIES_ROW_DOUBTED, key, &(sk_value){0});
}

// ---- What a message is ----

typedef struct stamped {
    sk_batch_stamp stamp;
    sk_sample sample;
    const sk_series *series;
    stamp_row row;
    bool is_held;
    uint64_t lead_ms;   // The sample's time is this far ahead of right clocks, while the site runs slow.
    sk_sample previous; // the reading that has arrived last
} stamped;

static bool says_danger(const stamped *one)
{
    return one->stamp.is_danger && one->sample.value != 0;
}

// D4. A sample has come without a stamp since the last reading.
static bool was_overruled(const stamped *one)
{
    return one->series->filled && one->series->newest.time > one->row.arrival_ms;
}

// After the site's clock has been set back, the last reading need not be the newest sample.
static bool has_danger(const stamped *one)
{
    if (!one->stamp.is_danger || !one->series->filled) return false;
    return was_overruled(one) ? one->series->newest.value != 0 : one->row.flags & IS_ON;
}

static bool is_of_new_run(const stamped *one)
{
    return one->stamp.run != one->row.last.run;
}

static bool is_first_of_run(const stamped *one)
{
    return is_of_new_run(one) && one->stamp.run != one->row.repeated.run;
}

static bool repeats_danger(const stamped *one)
{
    uint64_t stamp_ms = one->stamp.time_ms;
    return says_danger(one) && (one->row.flags & IS_ON) &&
           (stamp_ms == one->row.last.time_ms || stamp_ms == one->row.repeated.time_ms);
}

static bool ends_danger(const stamped *one)
{
    return has_danger(one) && !says_danger(one);
}

// The latest of the earlier stamps that is not after the message's. 0: the series does not remember so far back.
static uint64_t stamp_at_or_before(const stamped *one)
{
    uint64_t found_ms = 0;
    for (sk_reader reader = sk_reader_make(one->row.earlier); !reader.bad && sk_reader_left(&reader);) {
        uint64_t ms = sk_read_varint(&reader);
        if (found_ms < ms && ms <= one->stamp.time_ms) found_ms = ms;
    }
    return found_ms;
}

static bool has_earlier_stamp(const stamped *one)
{
    return stamp_at_or_before(one) == one->stamp.time_ms;
}

// A message that is sent again has been stored, or was the first of its run. A full list may have lost its stamp.
static bool has_never_come(const stamped *one)
{
    if (has_earlier_stamp(one) || one->stamp.time_ms == one->row.repeated.time_ms) return false;
    return one->row.earlier.size + SK_VARINT_SIZE_MAX <= EARLIER_SIZE_MAX || stamp_at_or_before(one);
}

// D5. The message has been stored already, and only its acknowledgement was lost.
static bool is_sent_again(const stamped *one)
{
    return one->stamp.is_danger && !is_of_new_run(one) && one->stamp.time_ms != one->row.last.time_ms &&
           has_earlier_stamp(one);
}

// D2.
static bool is_doubtful_end(const stamped *one)
{
    if (!ends_danger(one) || (one->row.flags & AWAITS_END)) return false;
    bool is_live = one->stamp.forgets && one->stamp.time_ms > one->row.last.time_ms;
    return one->is_held || (is_first_of_run(one) && !is_live);
}

// D3.
static bool may_have_missed_end(const stamped *one)
{
    return one->is_held || (one->row.flags & HAS_GAP) || is_of_new_run(one);
}

// For a stamp that is older than the last.
static bool shows_clock_set_back(const stamped *one)
{
    sk_batch_stamp stamp = one->stamp, last = one->row.last, first = one->row.repeated;
    uint64_t future_ms = one->sample.time + SK_STAMP_AHEAD_MS - one->lead_ms;
    if (last.time_ms > future_ms && stamp.time_ms <= future_ms) return true;
    // A saved state may have the stamp of a message that was lost.
    if (is_of_new_run(one)) return stamp.forgets || (stamp.run == first.run && stamp.time_ms != first.time_ms);
    if (last.time_ms - stamp.time_ms > SK_STAMP_RESENT_MS) return !ends_danger(one);
    return !stamp.is_danger && has_never_come(one);
}

static bool is_measured(const stamped *one)
{
    const sk_series *series = one->series;
    uint64_t stamp_ms = one->stamp.time_ms, last_ms = one->row.last.time_ms;
    bool differs = !series->filled || one->sample.value != one->previous.value;
    // Before a series' first stamp, only the time of its last reading can show a repetition.
    if (!last_ms) return differs || stamp_ms > series->newest.time;
    return stamp_ms > last_ms || (stamp_ms == last_ms ? differs : shows_clock_set_back(one));
}

static bool is_reading(const stamped *one)
{
    if (ends_danger(one) && (one->row.flags & AWAITS_END)) return true; // D6
    if (!says_danger(one)) return is_measured(one);
    if (!has_danger(one)) return !repeats_danger(one) || !was_overruled(one); // D1
    if (repeats_danger(one)) return one->is_held;
    return (one->row.last.time_ms && may_have_missed_end(one)) || is_measured(one);
}

// ---- What the series remembers of it ----

// A renewal that lies ahead is from before the site's clock was set back. Each later reading would look like it.
static uint64_t renewal_after(const stamped *one)
{
    if (!has_danger(one) || !says_danger(one)) return 0;
    if (may_have_missed_end(one)) return one->sample.time;
    return one->row.renewed_ms < one->sample.time ? one->row.renewed_ms : 0;
}

// Takes the last varint off the list. Only a varint's last byte has no high bit.
static uint64_t take_oldest(sk_slice *list)
{
    size_t end = list->size--;
    while (list->size && (list->data[list->size - 1] & 0x80)) list->size--;
    sk_reader reader = sk_reader_make(sk_slice_make(list->data + list->size, end - list->size));
    return sk_read_varint(&reader);
}

// The stamps before this reading's, as far as they may come again. Each reading asks, so only the list's end is decoded.
static sk_slice list_stamps(const stamped *one, uint8_t room[EARLIER_SIZE_MAX])
{
    if (!one->row.last.time_ms) return (sk_slice){0};
    uint8_t *end = sk_put_varint(room, one->row.last.time_ms);
    size_t size = (size_t)(end - room);
    sk_slice kept = one->row.earlier;
    for (sk_slice rest = kept; rest.size; kept = rest) {
        bool is_old = take_oldest(&rest) + SK_STAMP_RESENT_MS < one->stamp.time_ms;
        if (size + kept.size <= EARLIER_SIZE_MAX && (!is_old || size + rest.size < EARLIER_SIZE_MIN)) break;
    }
    return sk_slice_make(room, (size_t)(sk_slice_put(end, kept) - room));
}

static stamp_row row_after_reading(const stamped *one, uint8_t room[EARLIER_SIZE_MAX])
{
    const sk_series *series = one->series;
    stamp_row next = {.last = one->stamp, .renewed_ms = renewal_after(one), .flags = says_danger(one) ? IS_ON : 0};
    next.arrival_ms = series->filled && series->newest.time > one->sample.time ? series->newest.time : one->sample.time;
    // The run's first message was passed over, and may be sent again too.
    if (!one->stamp.is_danger && one->stamp.run == one->row.repeated.run) next.repeated = one->row.repeated;
    next.earlier = list_stamps(one, room);
    return next;
}

static void pass_over(sk_keyspace *keyspace, sk_slice key, const stamped *one)
{
    uint8_t room[EARLIER_SIZE_MAX];
    stamp_row next = one->row;
    if (!next.last.time_ms) {
        next = row_after_reading(one, room);
        next.renewed_ms = 0;
    } else if (is_of_new_run(one) && repeats_danger(one) && one->stamp.forgets) {
        next.last.run = one->stamp.run; // it has been running all the while, and has heard no end
    } else if (is_first_of_run(one) || (says_danger(one) && !repeats_danger(one))) {
        next.repeated = one->stamp;
    }
    if (next.flags == IS_ON && !says_danger(one)) next.flags |= HAS_GAP; // its clock may have been set back
    if (is_of_new_run(one) || one->stamp.is_danger) store_row(keyspace, key, next);
}

bool sk_stamp_admit(sk_series_writer *writer, sk_batch_stamp stamp, sk_sample sample)
{
    sk_keyspace *keyspace = writer->keyspace;
    sk_slice key = writer->key;
    bool is_early = stamp.run & SK_STAMP_EARLY;
    stamp.run &= ~SK_STAMP_EARLY;
    stamped one = {stamp,
                   sample,
                   &writer->series,
                   load_row(keyspace, key),
                   stamp.is_danger && is_held(keyspace, key),
                   .lead_ms = sk_min(keyspace->lead_ms, sample.time)};
    sk_wrong_date_last(keyspace, key, one.series, writer->wall_ms, &one.previous);
    if (is_sent_again(&one)) return false;
    if (is_doubtful_end(&one)) {
        if (!one.is_held) sk_series_row_put(keyspace, SK_SERIES_ROW_DOUBTED, key, (sk_slice){0}, 0);
        return false;
    }
    if (one.is_held) {
        sk_series_row_remove(keyspace, SK_SERIES_ROW_DOUBTED, key);
        one.row = load_row(keyspace, key); // it borrows from the table
    }
    if (!is_reading(&one)) {
        pass_over(keyspace, key, &one);
        return false;
    }
    if (is_early && ends_danger(&one)) {
        one.row.flags |= HAS_GAP | AWAITS_END;
        store_row(keyspace, key, one.row);
        return false;
    }
    uint8_t room[EARLIER_SIZE_MAX];
    store_row(keyspace, key, row_after_reading(&one, room));
    return true;
}

void sk_stamp_note_gap(sk_keyspace *keyspace, sk_slice key)
{
    stamp_row row = load_row(keyspace, key);
    if (row.flags != IS_ON) return;
    row.flags |= HAS_GAP;
    store_row(keyspace, key, row);
}

void sk_stamp_stop_awaiting(sk_keyspace *keyspace, sk_slice key)
{
    stamp_row row = load_row(keyspace, key);
    if (!(row.flags & AWAITS_END)) return;
    row.flags ^= AWAITS_END;
    store_row(keyspace, key, row);
}

// What the gateway has said in its present run is no longer in doubt, even if it may be a saved state.
bool sk_stamp_is_doubted(const sk_keyspace *keyspace, sk_slice key, uint64_t run)
{
    stamped one = {.stamp.run = run, .row = load_row(keyspace, key), .is_held = is_held(keyspace, key)};
    if (!one.row.last.time_ms || run == one.row.repeated.run) one.stamp.run = one.row.last.run;
    return may_have_missed_end(&one);
}

void sk_stamp_forget(sk_keyspace *keyspace, sk_slice key)
{
    static const enum sk_series_row_kind kinds[] = {
        SK_SERIES_ROW_STAMP,  SK_SERIES_ROW_DOUBTED,      SK_SERIES_ROW_UNORDERED, SK_SERIES_ROW_BEHIND,
        SK_SERIES_ROW_UNREAD, SK_SERIES_ROW_LAST_DELETED, SK_SERIES_ROW_AHEAD};
    for (size_t i = 0; sk_series_table(keyspace)->count && i < sizeof kinds / sizeof *kinds; i++) {
        if (sk_series_row_get(keyspace, kinds[i], key, &(sk_value){0})) sk_series_row_remove(keyspace, kinds[i], key);
    }
}
