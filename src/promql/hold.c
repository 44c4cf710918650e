#include "promql/hold.h"

#include "base/assert.h"

enum { UNUSUAL_SILENCE_WORK = 64, RECEPTION_WORK = 8 };
enum { SHORT_INTERVAL_MS = 250 }; // as when a device empties its buffer

void sk_sample_hold_open(sk_sample_hold *hold, sk_evaluation *evaluation, int64_t declared_ms, int64_t least_ms,
                         bool has_presence)
{
    SK_ASSERT(!hold->learns && !hold->line);
    hold->evaluation = evaluation;
    hold->paced_until = hold->time = hold->presence_from = INT64_MIN;
    hold->steady_from = INT64_MAX;
    hold->steady_until = INT64_MIN;
    hold->presence_end = least_ms ? INT64_MIN : INT64_MAX;
    hold->reception = sk_reception_clear();
    hold->scale = 1;
    hold->short_count_max = 0;
    hold->unheard_ms = NULL;
    hold->has_presence = has_presence;
    if (has_presence) sk_sample_cursor_open(&hold->presence, evaluation, SK_TRACK_PRESENCE);
    sk_pace_init(&hold->pace, declared_ms, least_ms);
}

// Whether the interval that begins at `time` is left out of the lesson.
static bool passes_over(sk_sample_hold *hold, int64_t time)
{
    int64_t end = hold->lesson.later.time;
    if (end == INT64_MIN || end - time >= SHORT_INTERVAL_MS) return false;
    hold->short_count++;
    return hold->short_count > SK_PACE_INTERVALS / 2 && hold->short_count <= hold->short_count_max;
}

// Takes the intervals of the cursor's block, backwards. True: the pace has the rest.
static bool collect_intervals(sk_sample_hold *hold, const sk_sample_cursor *cursor)
{
    const sk_points *block = &cursor->block;
    for (size_t at = cursor->at; at-- && hold->lesson.count < SK_PACE_INTERVALS;) {
        const sk_rollup *bucket = block->closes ? block->closes[at] : NULL;
        int64_t time = block->samples[at].time, start = bucket ? bucket->first.time : time;
        if (hold->short_count_max && passes_over(hold, time)) hold->lesson.later.time = INT64_MIN;
        if (hold->unheard_ms && hold->lesson.later.time > time)
            hold->lesson.later.time -= hold->unheard_ms(hold->evaluation->source, time, hold->lesson.later.time);
        sk_pace_lesson_add(&hold->lesson, block->samples[at], bucket);
        if (time == hold->paced_until) return true;
        hold->back_at = start - 1;
    }
    return false;
}

bool sk_sample_hold_learn(sk_sample_hold *hold, sk_sample_cursor *cursor, int64_t time)
{
    if (!hold->learns) {
        hold->back_at = time;
        hold->short_count = 0;
        sk_pace_lesson_begin(&hold->lesson);
    }
    // Damage in old samples must not fail a question about newer ones.
    hold->learns = cursor->is_optional = true;
    bool joins = false;
    do {
        if (!sk_sample_cursor_seek_back(cursor, hold->back_at)) return false;
        joins = collect_intervals(hold, cursor);
    } while (!joins && cursor->at && hold->lesson.count < SK_PACE_INTERVALS);
    hold->learns = cursor->is_optional = false;

    sk_pace_learn(&hold->pace, &hold->lesson, joins);
    hold->evaluation->work += 1 + hold->lesson.count / 2;
    hold->paced_until = time;
    return true;
}

sk_held sk_sample_hold_of(sk_sample_hold *hold, int64_t time, int64_t silence_ms)
{
    SK_ASSERT(!sk_sample_hold_must_learn(hold, time, silence_ms));
    if (time == hold->time && silence_ms == hold->silence_ms) return hold->held;
    hold->time = time;
    hold->silence_ms = silence_ms;
    hold->held = sk_pace_held(&hold->pace, silence_ms);
    if (hold->held.sure_ms < silence_ms) hold->evaluation->work += UNUSUAL_SILENCE_WORK;
    return hold->held;
}

// The cursor is on the first point after `steady_until`.
static void extend_steady(sk_sample_hold *hold, const sk_sample_cursor *cursor)
{
    const sk_points *block = &cursor->block;
    int64_t time = hold->steady_until, least_ms = hold->steady_ms_min;
    size_t at = cursor->at;
    for (; !block->closes && at < block->count && block->samples[at].time - time >= least_ms; at++)
        time = block->samples[at].time;
    for (; block->closes && at < block->count; at++) {
        const sk_rollup *bucket = block->closes[at];
        if (bucket ? !sk_bucket_opens(bucket) : block->samples[at].time - time < least_ms) break;
        time = block->samples[at].time;
    }
    hold->steady_until = time;
    hold->evaluation->work += (at - cursor->at) / 8;
}

bool sk_sample_hold_look_ahead(sk_sample_hold *hold, sk_sample_cursor *cursor)
{
    int64_t least_ms = 0, sure_ms = 0;
    sk_pace_usual(&hold->pace, &least_ms, &sure_ms);
    if (!sure_ms) return true;
    if (!sk_sample_cursor_seek(cursor, hold->paced_until + 1)) return false;
    hold->steady_from = hold->steady_until = hold->paced_until;
    hold->steady_ms_min = least_ms;
    hold->steady_ms_max = sure_ms;
    extend_steady(hold, cursor);
    return true;
}

bool sk_sample_hold_keep_up(sk_sample_hold *hold, sk_sample_cursor *cursor, int64_t time)
{
    const sk_points *block = &cursor->block;
    int64_t until = hold->steady_until;
    if (!hold->keeps_up) {
        if (!block->count || block->samples[block->count - 1].time != until || time <= until) return true;
        if (time - until > until - block->samples[0].time) return true;
    }
    hold->keeps_up = !sk_sample_cursor_seek(cursor, until + 1);
    if (!hold->keeps_up) extend_steady(hold, cursor);
    return !hold->keeps_up;
}

bool sk_sample_hold_find_presence(sk_sample_hold *hold, int64_t time)
{
    sk_sample_cursor *cursor = &hold->presence;
    sk_promql_source *source = hold->evaluation->source;
    SK_RESUME(hold->line)
    {
        hold->presence_end = INT64_MIN;
        hold->reception = source->reception(source, time, &hold->scale);
        hold->evaluation->work += RECEPTION_WORK;
        if (hold->has_presence) {
            SK_AWAIT(hold->line, sk_sample_cursor_seek_back(cursor, time));
            sk_promql_sample last = sk_sample_cursor_behind(cursor);
            if (last.value == 0) sk_reception_add(&hold->reception, SK_ABSENCE_LOST, last.time, true);
            SK_AWAIT(hold->line, sk_sample_cursor_seek(cursor, time + 1));
            sk_reception_limit(&hold->reception, sk_sample_cursor_ahead(cursor).time);
        }
        hold->presence_from = time;
        hold->presence_end = hold->reception.end;
    }
    return sk_finished(&hold->line);
}

void sk_sample_hold_note(const sk_sample_hold *hold, const sk_value_span *span, int64_t from, int64_t end,
                         bool gaps_only)
{
    int64_t held_end = span->held_end < end ? span->held_end : end;
    if (!gaps_only && from < held_end) {
        if (span->is_resumed)
            sk_evaluation_note_guess(hold->evaluation, SK_GUESS_RESUMED, hold->presence_from, held_end);
        else if (span->sure_end < held_end)
            sk_evaluation_note(hold->evaluation, SK_NOTE_GUESS, span->sure_end, held_end);
    }
    if (from < end && held_end < end && span->absence != SK_ABSENCE_REMOVED)
        sk_evaluation_note(hold->evaluation, SK_NOTE_GAP, held_end, end);
}
