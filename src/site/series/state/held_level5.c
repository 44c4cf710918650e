#include "site/series/state/held_level5.h"

#include <math.h>

#include "base/numbers.h"
#include "promql/promql.h"
#include "site/series/format/description.h"
#include "site/series/state/presence.h"

void sk_held_reader_open(sk_held_reader *reader, sk_timeline *timeline, const sk_series_store *store, uint64_t wall_ms)
{
    const sk_series *series = &timeline->series;
    sk_description description = sk_description_of(series->description);
    int64_t hold_ms = sk_description_hold_ms(&description);
    reader->timeline = timeline;
    reader->present = sk_min(series->newest.time > wall_ms ? series->newest.time : wall_ms, SK_TIME_MAX);
    reader->paced_at = -1;
    sk_pace_init(&reader->pace, hold_ms, SK_PROMQL_LOOKBACK_MS);
    reader->has_presence = hold_ms == SK_HOLD_CHANGE && sk_presence_find(store, series->labels, &reader->presence);
    sk_series_reader_init(&reader->presence_reader, &reader->presence);
}

static void note(sk_notes *notes, enum sk_note_kind kind, unsigned fields, uint64_t from, uint64_t end)
{
    if (notes && from < end)
        sk_notes_add(notes, (sk_note){.kind = kind, fields, (int64_t)from, (int64_t)sk_min(end, SK_TIME_MAX)});
}

// ---- Holds ----

// A bucket that knows no times counts as one sample at its end.
static int64_t arrival_of(const sk_rollup *piece)
{
    return piece->missing & SK_ROLLUP_TIMES ? piece->last.time : piece->first.time;
}

static void learn_pace(sk_held_reader *reader, const sk_rollup *piece)
{
    int64_t intervals_ms[SK_PACE_INTERVALS], later = piece->first.time, arrival = arrival_of(piece);
    size_t count = 0;
    sk_pieces pieces;
    while (count < SK_PACE_INTERVALS &&
           sk_timeline_read(reader->timeline, later - 1, true, false, &pieces) == SK_PROMQL_READ && pieces.count) {
        for (size_t at = sk_pieces_find(&pieces, (uint64_t)later); at && count < SK_PACE_INTERVALS; at--) {
            sk_rollup earlier = sk_pieces_at(&pieces, at - 1);
            intervals_ms[count++] = arrival - earlier.last.time;
            arrival = arrival_of(&earlier);
            later = earlier.first.time;
        }
    }
    reader->timeline->work += count;
    sk_pace_init(&reader->pace, reader->pace.declared_ms, reader->pace.least_ms);
    while (count) sk_pace_add(&reader->pace, intervals_ms[--count]);
    reader->paced_at = piece->last.time;
}

// Whether asking for the hold would read the timeline, which ends the block that it gave last.
static bool must_learn(const sk_held_reader *reader, const sk_rollup *piece, uint64_t silence_ms)
{
    return reader->paced_at != piece->last.time &&
           sk_pace_needs_intervals(&reader->pace, (int64_t)sk_min(silence_ms, SK_TIME_MAX));
}

static sk_held hold_of(sk_held_reader *reader, const sk_rollup *piece, uint64_t silence_ms)
{
    if (must_learn(reader, piece, silence_ms)) learn_pace(reader, piece);
    return sk_pace_held(&reader->pace, (int64_t)sk_min(silence_ms, SK_TIME_MAX));
}

// Up to where its last value holds, if no piece follows before `end`.
static uint64_t held_until(sk_held_reader *reader, const sk_rollup *piece, uint64_t end, uint64_t *sure_until)
{
    uint64_t last = (uint64_t)piece->last.time;
    bool has_value = piece->count && sk_rollup_has(piece, SK_ROLLUP_LAST);
    sk_held held = has_value && end > last ? hold_of(reader, piece, end - last) : (sk_held){0};
    // A bucket without times hides a faster pace, so a whole one without a sample may well be an outage.
    int64_t length_ms = piece->last.time - piece->first.time + 1;
    if ((piece->missing & SK_ROLLUP_TIMES) && reader->pace.declared_ms == SK_HOLD_OBSERVED && held.sure_ms > length_ms)
        held.sure_ms = length_ms;
    *sure_until = last + (uint64_t)held.sure_ms;
    return last + (uint64_t)held.held_ms;
}

// The period around a time in which the device's presence does not change. True: it is lost then.
static bool is_lost(sk_held_reader *reader, uint64_t time, sk_window *period)
{
    sk_sample before = {.value = 1}, after = {.time = SK_TIME_END};
    if (reader->has_presence) {
        sk_series_last_until(&reader->presence_reader, time, &before);
        sk_series_first_from(&reader->presence_reader, time + 1, &after);
        if (reader->presence_reader.failures.count) reader->timeline->failures = reader->presence_reader.failures;
        reader->timeline->work += SK_SERIES_WORK_SAMPLES;
    }
    *period = (sk_window){before.time, after.time};
    return before.value == 0;
}

// Notes the losses as gaps.
static uint64_t lost_ms(sk_held_reader *reader, uint64_t from, uint64_t end, sk_notes *notes)
{
    uint64_t total = 0;
    for (sk_window period; reader->has_presence && from < end; from = period.end) {
        if (!is_lost(reader, from, &period)) continue;
        total += sk_min(period.end, end) - from;
        note(notes, SK_NOTE_GAP, 0, from, sk_min(period.end, end));
    }
    return total;
}

// ---- Following ----

typedef struct following {
    sk_held_reader *reader;
    sk_held_sum *sum;
    sk_notes *notes;
    bool wants_area;
} following;

// From a bucket's first sample to its last. A window that cuts it gets its share of the area.
static void follow_bucket(const following *job, const sk_rollup *bucket)
{
    sk_held_sum *sum = job->sum;
    uint64_t from = sum->rest.from, end = sk_min((uint64_t)bucket->last.time, sum->rest.end);
    uint64_t span_ms = (uint64_t)(bucket->last.time - bucket->first.time);
    if (from >= end) return;
    sum->rest.from = end;
    sk_held held = hold_of(job->reader, bucket, (uint64_t)bucket->pause_ms);
    if (!bucket->count || held.held_ms < bucket->pause_ms) note(job->notes, SK_NOTE_GAP, 0, from, end);
    if (held.sure_ms < held.held_ms) note(job->notes, SK_NOTE_GUESS, SK_ROLLUP_LAST, from, end);
    (void)lost_ms(job->reader, from, end, job->notes);
    if (!job->wants_area || !bucket->count) return;
    if (bucket->missing & SK_ROLLUP_AREA) note(job->notes, SK_NOTE_MISSING, SK_ROLLUP_AREA, from, end + 1);
    if (end - from < span_ms) note(job->notes, SK_NOTE_COARSE, 0, from, end);
    if (!sk_rollup_has(bucket, SK_ROLLUP_AREA)) return;
    sum->area += end - from < span_ms ? bucket->area * ((double)(end - from) / (double)span_ms) : bucket->area;
    sum->known_ms += end - from;
}

// From a piece's last sample up to `end`. Before the first piece, `piece` is empty.
static void follow_silence(const following *job, const sk_rollup *piece, uint64_t end)
{
    sk_held_sum *sum = job->sum;
    uint64_t from = sum->rest.from, sure_until, until = held_until(job->reader, piece, end, &sure_until);
    if (from >= end) return;
    sum->rest.from = end;
    if (piece->count && !sk_rollup_has(piece, SK_ROLLUP_LAST)) from++; // a migrated bucket ends at its last millisecond
    note(job->notes, SK_NOTE_GAP, 0, until > from ? until : from, end);
    note(job->notes, SK_NOTE_GUESS, SK_ROLLUP_LAST, sure_until > from ? sure_until : from, until);
    if (until <= from) return;
    uint64_t known_ms = until - from - lost_ms(job->reader, from, until, job->notes);
    if (known_ms) sum->area += piece->last.value * (double)known_ms;
    sum->known_ms += known_ms;
}

// Empty if there is none.
static sk_rollup piece_until(sk_timeline *timeline, uint64_t time)
{
    sk_pieces pieces;
    if (sk_timeline_read(timeline, (int64_t)time, true, false, &pieces) != SK_PROMQL_READ || !pieces.count)
        return (sk_rollup){0};
    size_t at = sk_min(sk_pieces_find(&pieces, time), pieces.count - 1);
    sk_rollup piece = sk_pieces_at(&pieces, at);
    return (uint64_t)piece.first.time <= time ? piece : sk_pieces_at(&pieces, at - 1);
}

// The pieces from *at on in the block follow that one. Reads another block if it has none.
static bool next_piece(sk_timeline *timeline, const sk_rollup *piece, uint64_t time, sk_pieces *pieces, size_t *at,
                       sk_rollup *out)
{
    if (!sk_rollup_is_empty(piece)) time = (uint64_t)piece->last.time + 1;
    if (*at >= pieces->count) {
        if (time > SK_TIME_MAX || sk_timeline_read(timeline, (int64_t)time, false, false, pieces) != SK_PROMQL_READ)
            return false;
        *at = sk_pieces_find(pieces, time);
    }
    if (*at < pieces->count) *out = sk_pieces_at(pieces, *at);
    return (*at)++ < pieces->count;
}

bool sk_held_follow(sk_held_reader *reader, sk_held_sum *sum, uint64_t work_max, sk_notes *notes, bool wants_area)
{
    enum { PIECE_WORK = 4 }; // in samples
    following job = {reader, sum, notes, wants_area};
    sk_timeline *timeline = reader->timeline;
    sk_pieces pieces = {0};
    size_t at = 0;
    sum->rest.end = sk_min(sum->rest.end, reader->present);
    if (sk_window_is_empty(sum->rest)) return true;
    for (sk_rollup piece = piece_until(timeline, sum->rest.from), next;; piece = next) {
        if (must_learn(reader, &piece, (uint64_t)piece.pause_ms)) pieces.count = 0;
        follow_bucket(&job, &piece);
        bool has_next =
            !sk_window_is_empty(sum->rest) && next_piece(timeline, &piece, sum->rest.from, &pieces, &at, &next);
        uint64_t end = has_next ? sk_min((uint64_t)next.first.time, sum->rest.end) : sum->rest.end;
        if (must_learn(reader, &piece, sk_minus(end, (uint64_t)piece.last.time))) pieces.count = 0;
        follow_silence(&job, &piece, end);
        if (has_next && reader->paced_at == piece.last.time && !sk_rollup_is_empty(&piece) &&
            end == (uint64_t)next.first.time) {
            sk_pace_add(&reader->pace, arrival_of(&next) - piece.last.time);
            reader->paced_at = next.last.time;
        }
        timeline->work += PIECE_WORK;
        if (sk_window_is_empty(sum->rest) || timeline->failures.count) return true;
        if (timeline->work >= work_max) return false;
    }
}

bool sk_held_first(sk_held_reader *reader, sk_window window, bool back, uint64_t *out)
{
    window.end = sk_min(window.end, reader->present);
    if (sk_window_is_empty(window)) return false;
    uint64_t time = back ? window.end - 1 : window.from;
    sk_rollup piece = piece_until(reader->timeline, time), next;
    uint64_t until = held_until(reader, &piece, time + 1, &(uint64_t){0});
    if (!sk_rollup_has(&piece, SK_ROLLUP_AREA) || !piece.count) until = (uint64_t)piece.first.time;
    sk_window period;
    if (back) {
        *out = sk_min(time, until - 1);
        if (is_lost(reader, *out, &period)) *out = period.from - 1;
        return until > window.from && *out >= window.from && *out <= time;
    }
    if (until > time) *out = is_lost(reader, time, &period) ? period.end : time;
    else if (next_piece(reader->timeline, &piece, time, &(sk_pieces){0}, &(size_t){0}, &next))
        *out = (uint64_t)next.first.time;
    else return false;
    return *out < window.end;
}
