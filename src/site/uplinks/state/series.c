// An uplink of series. Each series that has something waiting has a row, with spans of time:
//
//     fresh   from a time on: what has never been sent
//     again   before that: the late samples, in a few spans (spans.h), each of which is sent whole. Below level 4, in one
//
//     'k', epoch, key -> the row's number          'r', epoch, number -> series_row, key
//     'q', epoch, oldest waiting time, number -> nothing                 the order in which rows are served
//     'g', epoch, number -> the spans of `again`, if there are several; the row has their hull
//
// From level 6 on, a row that an ACK empties may stay for the next sample, with a count of 0 and without its place in 'q'.
// A cursor has the oldest time that MAXAGE allowed, and for each row its number, its version, how far `again` and `fresh` were
// read, and the digests.
// A sample that lands in a span after NEXT has read there changes the version and widens `touched`; ACK then makes
// that part wait again. `depth` is the sum of the rows' counts. They count an overwritten sample twice until the row ends.
#include "site/uplinks/state/series.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "base/level.h"
#include "base/numbers.h"
#include "base/text.h"
#include "data/tree_memo.h"
#include "redis/arguments.h"
#include "redis/keyspace/site_time.h"
#include "redis/keyspace/stub.h"
#include "site/series/state/device_labels.h"
#include "site/series/state/index.h"
#include "site/series/format/text.h"
#include "site/uplinks/state/confirmed.h"
#include "site/uplinks/state/departures.h"
#include "site/uplinks/state/marks.h"
#include "site/uplinks/state/meaning.h"
#include "site/uplinks/state/members.h"
#include "site/uplinks/state/row.h"
#include "site/uplinks/state/source.h"
#include "site/uplinks/state/time_heap.h"
#include "wire/codec.h"

enum { BY_KEY = SK_UPLINK_BY_KEY, BY_AGE = 'q', BY_NUMBER = SK_UPLINK_BY_NUMBER, LATE_SPANS = 'g' };
enum { FRESH = SK_SPANS_MAX, SPANS };                  // the spans before FRESH are `again`
enum { DAMAGED_ROWS_MAX = 256, ATTEMPTS_MAX = 16 };    // of one UPLINK NEXT
enum { CUT_SAMPLES_MAX = 64 * 1024 };                  // decoded, perhaps from flash, to choose one batch
enum { CUT_ROWS_MIN = 32, AHEAD_MS = 10 * 60 * 1000 }; // Prometheus takes samples up to an hour behind its newest

typedef sk_time_span time_span;

#define NO_TIME SK_NO_TIME

typedef struct series_row {
    uint64_t number; // 0: it is not stored yet
    uint64_t queued; // its time in BY_AGE
    uint64_t count, version;
    time_span spans[SPANS];
    time_span again; // as it is stored: their hull
    time_span touched;
    uint64_t touched_serial; // it holds while the uplink's is the same
} series_row;

enum { NAME_START = SK_UPLINK_NAME_START, NAME_NUMBERS = 2 * 8 };

// The rows that a batch passes over, since their series cannot be read where they wait.
typedef struct damaged_rows {
    uint64_t numbers[DAMAGED_ROWS_MAX];
    size_t count;
} damaged_rows;

// One row while it is read or changed.
typedef struct row_visit {
    const sk_keyspace *keyspace;
    const sk_uplink *uplink;
    series_row row;
    uint64_t counted; // in the uplink's depth; 0: it is not in BY_AGE
    bool stays;       // when nothing waits
    bool has_spans;   // under LATE_SPANS
    sk_slice key;     // the caller's, or in `read_key`
    sk_buffer read_key, bytes;
    uint8_t name[NAME_START + NAME_NUMBERS];
    sk_tree_guess by_number, by_age; // a batch has neighbours in both
    damaged_rows *damaged;           // NULL but in UPLINK NEXT
    sk_held_rows *held;              // NULL but with AFTER
} row_visit;

static uint64_t count_in(const sk_series *series, time_span span)
{
    return sk_span_is_empty(span) ? 0 : sk_series_count(series, span.from, span.to);
}

// ---- Rows ----

static const sk_tree *table_of(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_UPLINKS];
}

// Good until the next call.
static sk_slice name_in(row_visit *visit, uint8_t index)
{
    uint8_t *at = sk_uplink_name_begin(visit->name, index, visit->uplink->epoch);
    if (index == BY_AGE) at += sk_time_key(at, visit->row.queued).size;
    at += sk_time_key(at, visit->row.number).size;
    return sk_slice_make(visit->name, (size_t)(at - visit->name));
}

static sk_slice name_by_key(row_visit *visit, uint8_t small[static SK_UPLINK_ROOM_SIZE])
{
    uint8_t *first = sk_uplink_room(&visit->bytes, small, NAME_START + visit->key.size);
    sk_slice_put(sk_uplink_name_begin(first, BY_KEY, visit->uplink->epoch), visit->key);
    return sk_slice_make(first, NAME_START + visit->key.size);
}

static void end_visit(row_visit *visit)
{
    sk_buffer_deinit(&visit->read_key);
    sk_buffer_deinit(&visit->bytes);
}

static void read_late_spans(row_visit *visit)
{
    sk_value value;
    sk_spans_clear(visit->row.spans);
    visit->row.spans[0] = visit->row.again;
    visit->has_spans = !sk_span_is_empty(visit->row.again) &&
                       sk_tree_get(table_of(visit->keyspace), name_in(visit, LATE_SPANS), &value);
    if (!visit->has_spans) return;
    sk_reader reader = sk_reader_make(value.bytes);
    sk_spans_read(&reader, visit->row.spans);
}

static void store_late_spans(sk_metadata *metadata, row_visit *visit)
{
    bool had_spans = visit->has_spans;
    visit->has_spans = sk_spans_count(visit->row.spans) > 1;
    if (had_spans && !visit->has_spans) sk_metadata_remove(metadata, SK_TABLE_UPLINKS, name_in(visit, LATE_SPANS));
    if (!visit->has_spans) return;
    sk_buffer_clear(&visit->bytes);
    sk_spans_write(&visit->bytes, visit->row.spans);
    sk_metadata_put(metadata, SK_TABLE_UPLINKS, name_in(visit, LATE_SPANS), sk_buffer_slice(&visit->bytes), 0);
}

static void wait_for_none(series_row *row)
{
    sk_spans_clear(row->spans);
    row->spans[FRESH] = NO_TIME;
}

// Leaves `key` borrowed from the table.
static bool read_row(row_visit *visit, sk_slice bytes)
{
    sk_reader reader = sk_reader_make(bytes);
#define X(field) visit->row.field = sk_read_varint(&reader);
    SK_UPLINK_ROW_NUMBERS(X)
#undef X
    if (visit->row.touched_serial != visit->uplink->serial) visit->row.touched = NO_TIME;
    visit->counted = visit->row.count;
    visit->key = sk_read_bytes(&reader, sk_reader_left(&reader));
    read_late_spans(visit);
    if (!visit->counted) visit->row.spans[FRESH] = NO_TIME;
    return !reader.bad;
}

static bool visit_row(row_visit *visit, uint64_t number)
{
    sk_value value;
    visit->row.number = number;
    visit->by_number.at[0]++; // in a table that is too large for a memo, it is mostly the next
    bool found = sk_tree_recall(table_of(visit->keyspace), name_in(visit, BY_NUMBER), &visit->by_number, &value) &&
                 read_row(visit, value.bytes);
    sk_buffer_set(&visit->read_key, found ? visit->key : (sk_slice){0});
    visit->key = sk_buffer_slice(&visit->read_key);
    return found;
}

// False: nothing waits in it.
static bool visit_number(row_visit *visit, uint64_t number)
{
    return visit_row(visit, number) && visit->counted;
}

// False: nothing of it waits, and the visit is of an empty row.
static bool visit_key(row_visit *visit, sk_slice key)
{
    sk_value value;
    uint8_t room[SK_UPLINK_ROOM_SIZE];
    visit->key = key;
    const sk_tree *table = table_of(visit->keyspace);
    bool found = sk_tree_recall(table, name_by_key(visit, room), &(sk_tree_guess){0}, &value);
    visit->row.number = found ? value.meta : 0;
    found = found && sk_tree_recall(table, name_in(visit, BY_NUMBER), &visit->by_number, &value) &&
            read_row(visit, value.bytes);
    visit->key = key;
    if (found) return visit->counted;
    visit->row = (series_row){.touched = NO_TIME};
    wait_for_none(&visit->row);
    visit->counted = 0;
    visit->has_spans = false;
    return false;
}

// The rows in the order of BY_AGE. The table must not be written meanwhile.
static void seek_queue(row_visit *visit, sk_tree_cursor *queue)
{
    sk_tree_seek(queue, table_of(visit->keyspace), sk_slice_make(name_in(visit, BY_AGE).data, NAME_START));
}

static bool is_passed_over(const row_visit *visit, uint64_t number)
{
    for (size_t i = 0; visit->damaged && i < visit->damaged->count; i++) {
        if (visit->damaged->numbers[i] == number) return true;
    }
    const sk_held_row *held = sk_held_rows_find(visit->held, number);
    return held && !held->has_grown;
}

static bool visit_next(row_visit *visit, sk_tree_cursor *queue)
{
    sk_slice name;
    sk_value value;
    do {
        if (!sk_tree_next(queue, &name, &value)) return false;
    } while (is_passed_over(visit, value.meta));
    return name.size > NAME_START && name.data[0] == BY_AGE && sk_time_of_key(name.data + 1) == visit->uplink->epoch &&
           visit_number(visit, value.meta);
}

static bool visit_oldest(row_visit *visit)
{
    sk_tree_cursor queue;
    seek_queue(visit, &queue);
    return visit_next(visit, &queue);
}

// Among all rows, also those in which nothing waits.
static bool visit_first(row_visit *visit)
{
    sk_tree_cursor rows;
    sk_slice name, group = sk_slice_make(name_in(visit, BY_NUMBER).data, NAME_START);
    sk_tree_seek(&rows, table_of(visit->keyspace), group);
    return sk_tree_next(&rows, &name, NULL) && name.size == NAME_START + SK_TIME_KEY_SIZE &&
           sk_text_begins(name, group) && visit_row(visit, sk_time_of_key(name.data + NAME_START));
}

// Or removes it, if nothing waits and it does not stay. The caller puts the uplink.
static void store_row(sk_keyspace *keyspace, sk_uplink *uplink, row_visit *visit)
{
    sk_metadata *metadata = &keyspace->metadata;
    series_row *row = &visit->row;
    uint8_t room[SK_UPLINK_ROOM_SIZE];
    row->again = sk_spans_hull(row->spans);
    time_span all = sk_span_hull(row->again, row->spans[FRESH]);
    bool stored = row->number, waits = !sk_span_is_empty(all);
    bool keeps_place = visit->counted && waits && row->queued == all.from;
    row->count = !waits ? 0 : row->count ? row->count : 1;
    uplink->depth = sk_minus(uplink->depth, visit->counted) + row->count;
    if (visit->counted && !keeps_place)
        sk_metadata_remove_near(metadata, SK_TABLE_UPLINKS, &visit->by_age, name_in(visit, BY_AGE));
    if (!stored && waits) row->number = ++uplink->rows;
    store_late_spans(metadata, visit);
    if (!waits && !visit->stays) {
        if (stored) sk_metadata_remove(metadata, SK_TABLE_UPLINKS, name_by_key(visit, room));
        if (stored) sk_metadata_remove_near(metadata, SK_TABLE_UPLINKS, &visit->by_number, name_in(visit, BY_NUMBER));
        return;
    }
    if (waits) row->queued = all.from;
    // That is never read: it keeps the row's size, and so its cell.
    else row->spans[FRESH] = (time_span){row->queued, SK_TIME_MAX};
    row->touched_serial = uplink->serial;
    if (!stored) sk_metadata_put(metadata, SK_TABLE_UPLINKS, name_by_key(visit, room), (sk_slice){0}, row->number);
    if (waits && !keeps_place)
        sk_metadata_put(metadata, SK_TABLE_UPLINKS, name_in(visit, BY_AGE), (sk_slice){0}, row->number);
    uint8_t *first = sk_uplink_room(&visit->bytes, room, SK_UPLINK_ROW_NUMBERS_SIZE_MAX + visit->key.size), *at = first;
#define X(field) at = sk_put_varint(at, row->field);
    SK_UPLINK_ROW_NUMBERS(X)
#undef X
    sk_slice bytes = sk_slice_make(first, (size_t)(sk_slice_put(at, visit->key) - first));
    sk_metadata_put_again(metadata, SK_TABLE_UPLINKS, &visit->by_number, name_in(visit, BY_NUMBER), bytes, 0);
}

// Lets a span begin with its first sample from `time` on.
static void advance(time_span *span, const sk_series *series, uint64_t time)
{
    sk_series_reader reader;
    sk_sample first;
    sk_series_reader_init(&reader, series);
    if (time < span->from) time = span->from;
    bool waits = time <= span->to && sk_series_first_from(&reader, time, &first) && first.time <= span->to;
    *span = waits ? (time_span){first.time, span->to} : NO_TIME;
}

// Makes what is in `span` wait.
static void widen(series_row *row, const sk_series *series, time_span span, unsigned level)
{
    time_span late = sk_span_overlap(span, sk_span_before(row->spans[FRESH].from)), gained[SK_SPANS_MAX + 2];
    if (sk_span_is_empty(late)) return;
    size_t at = sk_spans_add(row->spans, late, level >= SK_LEVEL_4 ? SK_SPANS_MAX : 1, gained);
    for (const time_span *part = gained; !sk_span_is_empty(*part); part++) row->count += count_in(series, *part);
    advance(&row->spans[at], series, 0);
}

static void touch(series_row *row, time_span span)
{
    row->touched = sk_span_hull(row->touched, span);
    row->version++;
}

// ---- Changes of series ----

static void wait_for_all(series_row *row, const sk_series *series)
{
    sk_spans_clear(row->spans);
    row->spans[FRESH] = (time_span){0, SK_TIME_MAX};
    advance(&row->spans[FRESH], series, 0);
    row->count = count_in(series, row->spans[FRESH]);
}

static void on_late(series_row *row, const sk_series_event *event, time_span span, uint64_t count)
{
    uint64_t within = 0;
    for (int i = 0; i < SPANS; i++) within += count_in(event->series, sk_span_overlap(span, row->spans[i]));
    row->count += within < count ? within : count;
    widen(row, event->series, span, event->level);
}

static void on_samples(series_row *row, const sk_series_event *event)
{
    time_span span = {event->from, event->to}, *fresh = &row->spans[FRESH], again = sk_spans_hull(row->spans);
    if (event->kind == SK_SERIES_ADDED && sk_span_is_empty(*fresh) && (sk_span_is_empty(again) || span.from > again.to))
        *fresh = (time_span){span.from, SK_TIME_MAX};
    if (event->kind == SK_SERIES_ADDED && span.from >= fresh->from) {
        row->count += event->count;
        return;
    }
    bool is_listed = event->level >= SK_LEVEL_4 && event->kind == SK_SERIES_LATE && event->listed == event->count &&
                     event->listed <= SK_SERIES_LISTED_MAX;
    for (size_t i = 0; is_listed && i < event->listed; i++)
        on_late(row, event, (time_span){event->list[i].time, event->list[i].time}, 1);
    if (!is_listed) on_late(row, event, span, event->count);
    touch(row, span);
}

// `uplink` loses them, unless it is NULL.
static void on_removing(sk_uplink *uplink, series_row *row, const sk_series *series, time_span going)
{
    // The next sample may then come before what a cursor has read, and still be the newest.
    if (series->filled && going.to >= series->newest.time) touch(row, (time_span){row->queued, SK_TIME_MAX});
    for (time_span *span = row->spans; span < row->spans + SPANS; span++) {
        time_span part = sk_span_overlap(*span, going);
        if (sk_span_is_empty(part)) continue;
        uint64_t count = count_in(series, part);
        if (uplink) sk_uplink_lose(uplink, count);
        row->count = sk_minus(row->count, count);
        if (part.from == span->from) advance(span, series, going.to + 1);
    }
}

static void hear(sk_keyspace *keyspace, sk_uplink *uplink, row_visit *visit, const sk_series_event *event)
{
    series_row *row = &visit->row;
    bool waits = visit_key(visit, event->key);
    if (event->kind == SK_SERIES_ASKING) {
        if (waits && row->queued < *event->unsent) *event->unsent = row->queued;
        return;
    }
    if (event->kind == SK_SERIES_APPEARED) sk_uplink_judge_member(keyspace, uplink, event->key, event->series);
    if (event->kind == SK_SERIES_DROPPING) sk_uplink_judge_member(keyspace, uplink, event->key, NULL);
    if (event->kind == SK_SERIES_DROPPING && !waits) store_row(keyspace, uplink, visit); // a row that has stayed
    bool removes = event->kind == SK_SERIES_REMOVING || event->kind == SK_SERIES_DROPPING;
    time_span span =
        event->kind == SK_SERIES_REMOVING ? (time_span){event->from, event->to} : (time_span){0, SK_TIME_MAX};
    if (removes && (!waits || span.to < row->queued)) return;
    if (event->kind != SK_SERIES_ADDED) sk_uplink_check_carrier(keyspace, uplink, event);
    bool is_known = waits && event->kind != SK_SERIES_APPEARED && !uplink->has_members;
    bool selected = removes || is_known || sk_uplink_selects(keyspace, uplink, event->key, event->series);
    if (!selected && (!waits || event->kind != SK_SERIES_APPEARED)) return;
    if (removes || !selected) {
        on_removing(event->step_ms ? NULL : uplink, row, event->series, span);
    } else if (event->kind == SK_SERIES_APPEARED) { // with other labels it is another series to the receiver
        wait_for_all(row, event->series);
        touch(row, span);
    } else {
        on_samples(row, event);
    }
    store_row(keyspace, uplink, visit);
    sk_uplink_put(keyspace, uplink);
    if (!removes) sk_uplink_announce(keyspace, uplink);
}

void sk_uplink_series_hear(sk_keyspace *keyspace, size_t index, const sk_series_event *event)
{
    sk_uplink uplink;
    // Which of them it had sent is forgotten, so if it has lost any, they all wait like late ones.
    if (!sk_uplink_at(keyspace, index, &uplink) || (event->kind == SK_SERIES_RETURNED && !uplink.lost)) return;
    row_visit visit = {.keyspace = keyspace, .uplink = &uplink};
    hear(keyspace, &uplink, &visit, event);
    end_visit(&visit);
}

// A series that joins is sent from its beginning. One that leaves still sends what it has so far, since a device may be
// moved or removed while the line is down.
void sk_uplinks_reselect(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms)
{
    sk_uplink uplink;
    row_visit visit = {.keyspace = keyspace, .uplink = &uplink};
    for (size_t i = 0; sk_uplink_at(keyspace, i, &uplink); i++) {
        if (!sk_uplink_rejudge_member(keyspace, &uplink, key, series)) continue;
        bool is_member = sk_uplink_selects(keyspace, &uplink, key, series);
        sk_departure_note(keyspace, &uplink, series, !is_member, wall_ms);
        if (is_member) {
            hear(keyspace, &uplink, &visit,
                 &(sk_series_event){.kind = SK_SERIES_APPEARED, .key = key, .series = series});
        } else if (visit_key(&visit, key) && !sk_span_is_empty(visit.row.spans[FRESH])) {
            visit.row.spans[FRESH].to = series->newest.time;
            store_row(keyspace, &uplink, &visit);
            sk_uplink_put(keyspace, &uplink);
        }
    }
    end_visit(&visit);
}

void sk_uplink_series_again(sk_keyspace *keyspace, sk_uplink *uplink, sk_slice key, const sk_series *series,
                            const sk_time_span *spans)
{
    row_visit visit = {.keyspace = keyspace, .uplink = uplink};
    visit_key(&visit, key);
    for (size_t i = 0; i < SK_SPANS_MAX; i++) widen(&visit.row, series, spans[i], SK_LEVEL_4);
    touch(&visit.row, sk_spans_hull(spans));
    store_row(keyspace, uplink, &visit);
    end_visit(&visit);
}

// ---- Beginning and ending ----

static void begin(sk_command_call *call, sk_uplink *uplink)
{
    sk_series_store store = sk_series_store_of(call->keyspace);
    sk_filter filter;
    sk_series_search search;
    row_visit visit = {.keyspace = call->keyspace, .uplink = uplink};
    sk_uplink_filter(uplink, &filter);
    if (uplink->has_members) sk_filter_without_device_labels(&filter, &filter);
    for (sk_series_search_begin(&search, &store, &filter, NULL); sk_series_search_next(&search);) {
        sk_keyspace_pace(call->keyspace, 8);
        if (!search.matches) continue;
        sk_uplink_judge_member(call->keyspace, uplink, search.key, &search.series);
        if (!sk_uplink_selects(call->keyspace, uplink, search.key, &search.series)) continue;
        visit_key(&visit, search.key);
        wait_for_all(&visit.row, &search.series);
        store_row(call->keyspace, uplink, &visit);
        sk_keyspace_pace(call->keyspace, visit.row.count / SK_CHUNK_SAMPLES_MAX);
    }
    sk_collection_charge(call, search.work, 0);
    end_visit(&visit);
}

static void end(sk_command_call *call, sk_uplink *uplink)
{
    row_visit visit = {.keyspace = call->keyspace, .uplink = uplink};
    sk_uplink_forget_members(call->keyspace, uplink);
    while (visit_first(&visit)) {
        wait_for_none(&visit.row);
        store_row(call->keyspace, uplink, &visit);
        sk_keyspace_pace(call->keyspace, 4);
        sk_collection_charge(call, 1, 0);
    }
    end_visit(&visit);
}

// ---- Batches ----

static sk_uplink_backlog backlog(const sk_keyspace *keyspace, const sk_uplink *uplink)
{
    row_visit visit = {.keyspace = keyspace, .uplink = uplink};
    sk_uplink_backlog backlog = {uplink->depth, visit_oldest(&visit) ? visit.row.queued : 0};
    end_visit(&visit);
    return backlog;
}

// The part of a row's span that a batch with these ends has.
static time_span part_read(const series_row *row, int span, const uint64_t *ends)
{
    return sk_span_overlap(row->spans[span],
                           sk_span_before(ends[span == FRESH ? SK_MARK_FRESH_END : SK_MARK_AGAIN_END]));
}

typedef struct row_digests {
    uint32_t whole, tail;
    uint64_t count; // of samples
} row_digests;

// Of what the row has before `ends`, but of at most *left samples.
static row_digests digest(const row_visit *visit, sk_series_reader *reader, const uint64_t *ends, uint64_t since_ms,
                          uint64_t *left)
{
    uint64_t named = sk_hash64(0, visit->key.data, visit->key.size), whole = named, tail = named, wanted = *left;
    for (int i = 0; i < SPANS; i++) {
        time_span part = sk_span_overlap(part_read(&visit->row, i, ends), (time_span){since_ms, SK_TIME_MAX});
        const sk_sample *run;
        for (size_t count;
             *left && !sk_span_is_empty(part) && (count = sk_series_read(reader, part.from, part.to, &run));) {
            for (size_t k = 0; k < count && *left; k++, --*left) {
                uint64_t bits;
                memcpy(&bits, &run[k].value, sizeof bits);
                tail = sk_hash_mix(sk_hash_mix(named, run[k].time), bits);
                whole = sk_hash_mix(whole, tail);
                part.from = run[k].time + 1;
            }
        }
    }
    return (row_digests){(uint32_t)whole, (uint32_t)tail, wanted - *left};
}

// A batch has the oldest samples of all series, since a store such as Prometheus refuses what is far behind its newest
// sample of any: those of the first `rows` rows that are before `time`, and the first `ties` that are at it.
typedef struct batch_cut {
    uint64_t time, ties, rows;
    uint64_t since_ms, left;
    const char *error; // of a sample that could not be read, which must not be passed over
    char room[SK_FLASH_ERROR_SIZE];
} batch_cut;

static void note_damage(const row_visit *visit, const sk_series_reader *reader)
{
    damaged_rows *damaged = visit->damaged;
    if (damaged && reader->failures.count && damaged->count < DAMAGED_ROWS_MAX)
        damaged->numbers[damaged->count++] = visit->row.number;
}

// What waits of a span, and the sender does not hold.
static time_span unread(const series_row *row, const sk_held_row *held, int span)
{
    if (!held) return row->spans[span];
    return span == FRESH ? (time_span){held->grown_at, row->spans[FRESH].to} : NO_TIME;
}

static void offer_row(sk_time_heap *heap, sk_series_reader *reader, const row_visit *visit, uint64_t since_ms)
{
    const sk_held_row *held = sk_held_rows_find(visit->held, visit->row.number);
    for (int i = 0; i < SPANS; i++) {
        time_span part = sk_span_overlap(unread(&visit->row, held, i), (time_span){since_ms, SK_TIME_MAX});
        const sk_sample *run;
        for (size_t count; !sk_span_is_empty(part) && (count = sk_series_read(reader, part.from, part.to, &run));) {
            for (size_t k = 0; k < count; k++) {
                if (!sk_time_heap_offer(heap, run[k].time)) return;
            }
            part.from = run[count - 1].time + 1;
        }
    }
}

// Rows come by their oldest sample. So if a bound stops it, the batch ends where the next row begins, or a little ahead
// of the oldest: else a backlog of many series would go a sample of each at a time, for a read of a file each.
static batch_cut find_cut(sk_command_call *call, row_visit *visit, const sk_series_store *store, uint64_t count,
                          uint64_t since_ms)
{
    batch_cut cut = {.time = SK_TIME_MAX, .ties = count, .rows = count, .since_ms = since_ms, .left = count};
    if (sk_uplink_answers_as_level_3(call)) return cut;
    sk_outage outage = sk_outage_latest(call->keyspace);
    bool may_move = sk_outage_may_move_readings(&outage, call->context->clock_ms);
    // A trickle goes whole, so it need not be read twice. In an entry that would change what the command is charged.
    uint64_t waiting = sk_minus(visit->uplink->depth, visit->held ? visit->held->records : 0);
    if (waiting < sk_min(count, CUT_ROWS_MIN) && !may_move && call->context->user_may) {
        cut.rows = CUT_ROWS_MIN;
        return cut;
    }
    sk_time_heap heap = {sk_alloc((size_t)count * sizeof *heap.times), 0, (size_t)count};
    uint64_t decoded = 0, bytes = 0, ahead = 0, rows_max = count;
    sk_tree_cursor queue;
    for (cut.rows = 0, seek_queue(visit, &queue); visit_next(visit, &queue); cut.rows++) {
        if (!cut.rows) ahead = sk_min(visit->row.queued + AHEAD_MS, SK_TIME_MAX);
        if (heap.count == count && visit->row.queued >= heap.times[0]) break;
        bool has_enough = cut.rows >= CUT_ROWS_MIN && heap.count == count && heap.times[0] <= ahead;
        if (has_enough || cut.rows == rows_max || bytes > SK_UPLINK_BATCH_BYTES || decoded > CUT_SAMPLES_MAX) {
            cut.time = visit->row.queued > ahead ? visit->row.queued : ahead;
            break;
        }
        rows_max += sk_held_rows_find(visit->held, visit->row.number) != NULL; // its place is that of an older sample
        sk_series series;
        sk_series_reader reader;
        if (!sk_series_get(store, visit->key, &series)) continue;
        sk_series_reader_init(&reader, &series);
        offer_row(&heap, &reader, visit, since_ms);
        note_damage(visit, &reader);
        decoded += reader.work;
        bytes += visit->key.size + series.labels.size;
    }
    if (heap.count == count && heap.times[0] < cut.time) cut.time = heap.times[0];
    if (since_ms && cut.time < since_ms) cut.time = since_ms - 1; // all that is too old is passed at once
    if (may_move) cut.time = sk_min(cut.time, outage.dark.from_ms - 1);
    for (size_t i = 0; i < heap.count; i++) cut.ties -= heap.times[i] < cut.time;
    sk_collection_charge(call, cut.rows + decoded / SK_SERIES_WORK_SAMPLES, 0);
    sk_free(heap.times);
    return cut;
}

static time_span within_cut(const batch_cut *cut, time_span span)
{
    return sk_span_overlap(span, sk_span_before(cut->time + (cut->ties > 0)));
}

// Returns the time behind what it has passed, or 0 for nothing.
static uint64_t reply_span(sk_reply *reply, sk_series_reader *reader, time_span span, batch_cut *cut)
{
    span = within_cut(cut, span);
    if (sk_span_is_empty(span) || !cut->left) return 0;
    const sk_sample *run;
    uint64_t from = span.from > cut->since_ms ? span.from : cut->since_ms;
    for (size_t count; cut->left && from <= span.to && (count = sk_series_read(reader, from, span.to, &run));) {
        for (size_t i = 0; i < count && cut->left; i++, cut->left--) {
            char text[SK_SAMPLE_TEXT_MAX];
            sk_reply_array(reply, 2);
            sk_reply_integer(reply, (int64_t)run[i].time);
            sk_reply_bulk(reply, sk_slice_make(text, sk_sample_format(text, run[i].value)));
            from = run[i].time + 1;
            cut->ties -= run[i].time == cut->time;
        }
    }
    const sk_flash *flash = reader->series->branch->flash;
    if (from == span.from && flash && flash->skips_lost) from++; // a span begins with a sample, so that one is lost
    return from <= span.to ? from : span.to + 1;
}

// [key, [label, value, ...], [[time, value], ...]], and perhaps its meaning
static void reply_row(sk_command_call *call, const row_visit *visit, const sk_series *series, batch_cut *cut,
                      sk_buffer *cursor)
{
    sk_reply *reply = &call->reply;
    sk_series_reader reader;
    sk_series_reader_init(&reader, series);
    bool has_meaning = sk_uplink_wants_meaning(call);
    sk_reply_array(reply, has_meaning ? 4 : 3);
    sk_reply_bulk(reply, visit->key);
    sk_uplink_reply_labels(reply, series);
    size_t start = reply->out->size;
    uint64_t wanted = cut->left;
    sk_held_row *held = sk_held_rows_find(visit->held, visit->row.number);
    sk_row_mark mark = held ? held->mark : (sk_row_mark){.number = visit->row.number, .version = visit->row.version};
    if (held) held->is_replaced = true;
    for (int i = 0; i < SPANS; i++) {
        uint64_t end = reply_span(reply, &reader, unread(&visit->row, held, i), cut);
        if (end) mark.ends[i == FRESH ? SK_MARK_FRESH_END : SK_MARK_AGAIN_END] = end;
    }
    row_digests digests =
        digest(visit, &reader, mark.ends, cut->since_ms, &(uint64_t){held ? SK_UPLINK_COUNT_MAX : wanted});
    note_damage(visit, &reader);
    if (!cut->error) cut->error = sk_series_reader_error(&reader, cut->room);
    mark.whole = digests.whole;
    mark.tail = digests.tail;
    sk_row_mark_add(cursor, &mark);
    sk_reply_insert_head(reply, start, sk_reply_array, (size_t)(wanted - cut->left));
    if (has_meaning)
        sk_uplink_reply_meaning(call, visit->uplink, visit->key, series, unread(&visit->row, NULL, FRESH).from);
    sk_collection_charge(call, 1 + wanted - cut->left + reader.work / SK_SERIES_WORK_SAMPLES, 0);
}

static uint64_t reply_batch(sk_command_call *call, const sk_uplink *uplink, uint64_t count, uint64_t since_ms,
                            sk_buffer *cursor, damaged_rows *damaged, sk_held_rows *held)
{
    sk_series_store store = sk_series_store_of(call->keyspace);
    store.clock_ms = 0; // an expired series waits until it is removed, which is when its samples are lost
    row_visit visit = {.keyspace = call->keyspace, .uplink = uplink, .damaged = damaged, .held = held};
    size_t start = call->reply.out->size, rows = 0;
    batch_cut cut = find_cut(call, &visit, &store, count, since_ms);
    sk_tree_cursor queue;
    seek_queue(&visit, &queue);
    for (uint64_t place = 0; cut.left && place < cut.rows && visit_next(&visit, &queue); place++) {
        if (sk_uplink_answers_as_level_3(call) && call->reply.out->size - start >= SK_UPLINK_BATCH_BYTES) break;
        if (sk_span_is_empty(within_cut(&cut, (time_span){visit.row.queued, SK_TIME_MAX}))) break;
        sk_series series;
        if (!sk_series_get(&store, visit.key, &series)) continue;
        if (!rows++) sk_uplink_cursor_add(cursor, since_ms);
        reply_row(call, &visit, &series, &cut, cursor);
    }
    sk_reply_insert_head(&call->reply, start, sk_reply_array, rows);
    if (held) sk_held_rows_carry(held, cursor);
    end_visit(&visit);
    if (cut.error) sk_buffer_set(cursor, sk_slice_text(cut.error));
    return cut.error ? SK_UPLINK_FAILED : count - cut.left;
}

// A series that cannot be read waits, and holds up no other: the batch is made again without it. Its error is the reply
// only when nothing else waits. In an entry all replicas must reply alike, so nothing is passed over there.
// A period that no holder can read is not waited for. The ACK meets it too, and counts it as lost.
static uint64_t reply_readable(sk_command_call *call, const sk_uplink *uplink, uint64_t count, uint64_t since_ms,
                               sk_buffer *cursor, sk_held_rows *held)
{
    sk_flash *flash = call->keyspace->flash;
    if (!flash || !call->context->user_may) return reply_batch(call, uplink, count, since_ms, cursor, NULL, held);
    damaged_rows damaged = {0};
    sk_flash_failures earlier = flash->failures;
    size_t reply_size = call->reply.out->size;
    sk_buffer first = {0};
    sk_buffer_set(&first, sk_buffer_slice(cursor));
    uint64_t result = SK_UPLINK_FAILED;
    for (int attempt = 0; attempt < ATTEMPTS_MAX && result == SK_UPLINK_FAILED; attempt++) {
        uint64_t failures = flash->failures.count;
        call->reply.out->size = reply_size;
        sk_buffer_set(cursor, sk_buffer_slice(&first));
        flash->skips_lost = true;
        result = reply_batch(call, uplink, count, since_ms, cursor, &damaged, held);
        flash->skips_lost = false;
        if (failures != flash->failures.count) result = SK_UPLINK_FAILED;
    }
    sk_buffer_deinit(&first);
    if (result == SK_UPLINK_FAILED || (!result && damaged.count)) {
        sk_buffer_set(cursor, sk_slice_text(sk_flash_error(&flash->failures, flash->error)));
        return SK_UPLINK_FAILED;
    }
    flash->failures = earlier;
    return result;
}

static uint64_t next(sk_command_call *call, const sk_uplink *uplink, uint64_t count, uint64_t since_ms,
                     sk_buffer *cursor)
{
    return reply_readable(call, uplink, count, since_ms, cursor, NULL);
}

// False: it has changed otherwise, so that only the mark that the sender has can tell what has arrived.
static bool find_growth(sk_command_call *call, row_visit *visit, sk_held_row *held, uint64_t since_ms)
{
    sk_series_store store = sk_series_store_of(call->keyspace);
    store.clock_ms = 0;
    sk_series series;
    const sk_row_mark *mark = &held->mark;
    if (!visit_number(visit, mark->number) || !sk_series_get(&store, visit->key, &series)) return false;
    time_span again = visit->row.again, fresh = visit->row.spans[FRESH];
    if (visit->row.version != mark->version) return false;
    if (!sk_span_is_empty(again) && again.to >= mark->ends[SK_MARK_AGAIN_END]) return false;
    if (series.newest.time < mark->ends[SK_MARK_FRESH_END]) return true;
    advance(&fresh, &series, mark->ends[SK_MARK_FRESH_END]);
    held->has_grown = !sk_span_is_empty(fresh);
    held->grown_at = fresh.from;
    sk_series_reader reader;
    sk_series_reader_init(&reader, &series);
    return digest(visit, &reader, mark->ends, since_ms, &(uint64_t){SK_UPLINK_COUNT_MAX}).whole == mark->whole;
}

// MAXAGE stays where the first batch had it. Mostly all that is new is in other rows, and no held one is looked at.
static uint64_t after(sk_command_call *call, const sk_uplink *uplink, uint64_t count, uint64_t since_ms, uint64_t known,
                      sk_slice marks, sk_buffer *cursor)
{
    sk_held_rows held = {0};
    row_visit visit = {.keyspace = call->keyspace, .uplink = uplink, .held = &held};
    bool good = sk_uplink_cursor_take(&marks, &since_ms) && sk_held_rows_read(&held, marks);
    sk_held_rows_index(&held);
    held.records = known;
    count = sk_min(count, SK_UPLINK_COUNT_MAX - held.count); // A row may have a mark and no record.
    uint64_t others = 0;
    sk_tree_cursor queue;
    for (seek_queue(&visit, &queue); good && others < count && visit_next(&visit, &queue);) others += visit.row.count;
    for (size_t i = 0; good && known + others < uplink->depth && i < held.count; i++)
        good = find_growth(call, &visit, &held.rows[i], since_ms);
    end_visit(&visit);
    sk_collection_charge(call, held.count + sk_min(others, count), 0);
    count = good && count ? reply_readable(call, uplink, count, since_ms, cursor, &held) : 0;
    sk_held_rows_deinit(&held);
    return count;
}

// Is this the row that NEXT has read, or what has become of it since?
static bool is_marked(sk_command_call *call, const row_visit *visit, const sk_series *series, const sk_row_mark *mark,
                      uint64_t since_ms, bool thinned, uint64_t *left)
{
    sk_series_reader reader;
    sk_series_reader_init(&reader, series);
    row_digests found = digest(visit, &reader, mark->ends, since_ms, left);
    sk_collection_charge(call, found.count + reader.work / SK_SERIES_WORK_SAMPLES, 0);
    if (found.whole == mark->whole) return true;
    bool touched = visit->row.version != mark->version && !sk_span_is_empty(visit->row.touched);
    if (!*left || (!touched && !thinned)) return false;
    uint64_t end = mark->ends[SK_MARK_FRESH_END] ? mark->ends[SK_MARK_FRESH_END] : mark->ends[SK_MARK_AGAIN_END];
    return !found.count || found.tail == mark->tail || (touched && visit->row.touched.to + 1 >= end);
}

// Returns how many of the batch's samples are still there.
static uint64_t pass_row(sk_uplink *uplink, series_row *row, const sk_series *series, const sk_row_mark *mark,
                         uint64_t since_ms, unsigned level)
{
    uint64_t present = 0;
    time_span passed[SPANS];
    size_t parts = 0;
    for (int i = 0; i < SPANS; i++) {
        time_span part = part_read(row, i, mark->ends);
        if (sk_span_is_empty(part)) continue;
        uint64_t all = count_in(series, part), old = count_in(series, sk_span_overlap(part, sk_span_before(since_ms)));
        sk_uplink_lose(uplink, old);
        present += all - old;
        row->count = sk_minus(row->count, all);
        if (level < SK_LEVEL_4 && parts) passed[0] = sk_span_hull(passed[0], part);
        else passed[parts++] = part;
        advance(&row->spans[i], series, part.to + 1);
    }
    for (size_t i = 0; i < parts && row->version != mark->version; i++)
        widen(row, series, sk_span_overlap(row->touched, passed[i]), level);
    row->touched = NO_TIME;
    return present;
}

// After a batch that has passed over unreadable samples. Returns how many the row had counted beyond what waits now.
static uint64_t recount_row(series_row *row, const sk_series *series)
{
    uint64_t counted = row->count;
    row->count = 0;
    for (int i = 0; i < SPANS; i++) row->count += count_in(series, row->spans[i]);
    return sk_minus(counted, row->count);
}

static bool has_met_damage(const sk_command_call *call, uint64_t failures)
{
    return call->context->level >= SK_LEVEL_6 && failures != sk_flash_failure_count(call->keyspace->flash);
}

static enum sk_uplink_passed pass(sk_command_call *call, sk_uplink *uplink, sk_slice cursor, uint64_t count,
                                  bool thinned)
{
    sk_held_rows held = {0};
    uint64_t since_ms, present = 0;
    if (!sk_uplink_cursor_take(&cursor, &since_ms) || !sk_held_rows_read(&held, cursor)) {
        sk_held_rows_deinit(&held);
        return SK_UPLINK_MALFORMED;
    }
    sk_series_store store = sk_series_store_of(call->keyspace);
    store.clock_ms = 0;
    row_visit visit = {.keyspace = call->keyspace, .uplink = uplink};
    sk_series series;
    bool same = true;
    uint64_t failures = sk_flash_failure_count(call->keyspace->flash), space_bytes = sk_keyspace_bytes(call->keyspace);
    uint64_t left = 2 * (uint64_t)SK_UPLINK_COUNT_MAX; // with room for late samples
    for (const sk_held_row *row = held.rows; same && row < held.rows + held.count; row++) {
        bool found = visit_number(&visit, row->mark.number) && sk_series_get(&store, visit.key, &series);
        same = found ? is_marked(call, &visit, &series, &row->mark, since_ms, thinned, &left) : thinned;
    }
    for (const sk_held_row *row = held.rows; same && row < held.rows + held.count; row++) {
        if (!visit_number(&visit, row->mark.number) || !sk_series_get(&store, visit.key, &series)) continue;
        uint64_t arrived = pass_row(uplink, &visit.row, &series, &row->mark, since_ms, call->context->level);
        bool is_unchanged = visit.row.version == row->mark.version;
        if (arrived) sk_uplink_pass_news(call, uplink, visit.key, is_unchanged, sk_spans_hull(visit.row.spans));
        present += arrived;
        if (has_met_damage(call, failures)) present += recount_row(&visit.row, &series);
        visit.stays = call->context->level >= SK_LEVEL_6 && sk_uplink_rows_may_stay(call->keyspace, space_bytes);
        store_row(call->keyspace, uplink, &visit);
    }
    if (has_met_damage(call, failures)) sk_uplink_lose(uplink, sk_minus(present, count));
    if (same) sk_uplink_recount(uplink, present, count);
    sk_collection_charge(call, 8 * held.count, 0);
    sk_held_rows_deinit(&held);
    end_visit(&visit);
    return same ? SK_UPLINK_PASSED : SK_UPLINK_STALE;
}

const sk_uplink_source_ops sk_uplink_series = {"series", backlog, next, after, pass, begin, end};
