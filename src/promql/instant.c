#include "promql/instant.h"

#include <math.h>

static int64_t earlier(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

// ---- The last samples ----

// The last time at which the last point is still that of `time`, if the cursor shows it; else `otherwise`.
static inline int64_t time_before_next(const sk_sample_cursor *cursor, int64_t time, int64_t otherwise)
{
    if (cursor->at == cursor->block.count) return otherwise;
    const sk_rollup *bucket = sk_sample_cursor_closes(cursor, cursor->at);
    int64_t before = cursor->block.samples[cursor->at].time - 1;
    return bucket && bucket->first.time >= time ? earlier(bucket->first.time, before) : before;
}

static bool takes_two(const sk_instant *self)
{
    return self->setup.function == SK_FN_IRATE || self->setup.function == SK_FN_IDELTA;
}

// Corrects `last` where the cursor is among buckets. Within one, its first sample is the last that is known. Two samples
// are taken from its ends, and `before` gets the time of the first.
static void take_last_of_buckets(sk_instant *self, int64_t time)
{
    const sk_sample_cursor *cursor = self->setup.cursor;
    sk_evaluation *evaluation = cursor->evaluation;
    const sk_rollup *cut = sk_sample_cursor_cut(cursor, time);
    const sk_rollup *bucket = cut ? cut : cursor->at ? cursor->block.closes[cursor->at - 1] : NULL;
    // Prometheus's lookback would drop slow sensors from a downsampled year, which release 0.4.0 drew.
    if (!self->setup.has_window && !self->setup.hold) self->held_ms += cursor->block.bucket_ms;
    if (!bucket) return;
    if (bucket->missing & SK_ROLLUP_TIMES) self->untimed_ms = cursor->block.bucket_ms;

    bool takes_first = cut && !takes_two(self) && sk_rollup_has(bucket, SK_ROLLUP_FIRST);
    unsigned fields = self->setup.function == SK_FN_PRESENT_OVER_TIME ? 0
                      : self->setup.function == SK_FN_TIMESTAMP       ? SK_ROLLUP_TIMES
                      : takes_first                                   ? SK_ROLLUP_FIRST
                                                                      : SK_ROLLUP_LAST;
    if (cut) {
        sk_evaluation_note(evaluation, SK_NOTE_COARSE, cut->first.time, cut->last.time + 1);
        self->last = takes_first ? cut->first : cut->last;
        self->held_ms = cut->last.time + 1 - cut->first.time + self->setup.range_ms;
        self->may_grow = false;
        self->is_in_bucket = true;
    }
    if ((bucket->missing & fields) && !sk_evaluation_uses(evaluation, bucket, fields) && fields != SK_ROLLUP_TIMES)
        self->last.time = INT64_MIN;
    if (!takes_two(self)) return;
    sk_evaluation_note_samples(evaluation, bucket);
    self->before.time = bucket->first.time - (!sk_bucket_opens(bucket) && bucket->first.time == bucket->last.time);
    if (!cut) self->held_ms += bucket->last.time + 1 - bucket->first.time;
}

bool sk_instant_seek(sk_instant *self, int64_t time)
{
    sk_sample_cursor *cursor = self->setup.cursor;
    sk_sample_hold *hold = self->setup.hold;
    SK_RESUME(self->line)
    {
        if (hold && time > cursor->to) SK_AWAIT(self->line, sk_sample_hold_keep_up(hold, cursor, time));
        SK_AWAIT(self->line, sk_sample_cursor_seek_back(cursor, time));
        self->last = sk_sample_cursor_behind(cursor);
        self->before.time = self->until = INT64_MIN;
        self->held_ms = self->setup.range_ms;
        self->sure_ms = INT64_MAX;
        self->may_grow = hold != NULL;
        self->is_in_bucket = false;
        self->untimed_ms = 0;
        self->found_until = time_before_next(cursor, time, INT64_MIN);
        if (cursor->block.closes) take_last_of_buckets(self, time);
        if (takes_two(self) && self->last.time != INT64_MIN) {
            if (self->before.time == INT64_MIN) self->before.time = self->last.time - 1;
            SK_AWAIT(self->line, sk_sample_cursor_seek_back(cursor, self->before.time));
            self->before = sk_sample_cursor_behind(cursor);
        }
        // Without this, each step in a long silence would read the same block again.
        if (self->found_until == INT64_MIN && time < self->setup.end) {
            if (hold) SK_AWAIT(self->line, sk_sample_hold_keep_up(hold, cursor, time + 1));
            SK_AWAIT(self->line, sk_sample_cursor_seek(cursor, time + 1));
            self->found_until = time_before_next(cursor, time, INT64_MAX);
        }
        self->last_until = self->found_until == INT64_MIN ? time : self->found_until;
        self->heard = self->last.time;
    }
    return sk_finished(&self->line);
}

// ---- Whether the last one holds ----

// Returns the end of the silence after the last sample, within the queried range.
static int64_t silence_end(const sk_instant *self)
{
    return earlier(self->last_until, self->setup.end) + 1;
}

// Finds for how long the last sample holds by its pace. May pause.
static bool find_hold(sk_instant *self)
{
    sk_sample_hold *hold = self->setup.hold;
    int64_t time = self->last.time, silence_ms = silence_end(self) - self->heard;
    sk_held held = {silence_ms, silence_ms};
    if (!sk_sample_hold_is_steady(hold, time, silence_ms)) {
        if (sk_sample_hold_must_learn(hold, time, silence_ms) && !sk_sample_hold_learn(hold, self->setup.cursor, time))
            return false;
        held = sk_sample_hold_of(hold, time, silence_ms);
        bool looks_ahead =
            self->last_until < self->setup.end && hold->paced_until == time && time >= hold->steady_until;
        if (looks_ahead && !sk_sample_hold_look_ahead(hold, self->setup.cursor)) return false;
    }
    // Such buckets hide a faster pace, so a whole bucket without a sample may well be an outage.
    if (self->untimed_ms && hold->pace.declared_ms == SK_HOLD_OBSERVED && held.sure_ms > self->untimed_ms)
        held.sure_ms = self->untimed_ms;
    self->held_ms = held.held_ms;
    self->sure_ms = held.sure_ms;
    self->may_grow = false;
    return true;
}

static enum sk_value_state reason_of(const sk_value_span *span, bool is_invalid)
{
    static const enum sk_value_state reasons[SK_ABSENCE_KINDS] = {
        [SK_ABSENCE_NONE] = SK_VALUE_SILENT,     [SK_ABSENCE_LEFT] = SK_VALUE_LEFT,
        [SK_ABSENCE_LOST] = SK_VALUE_LOST,       [SK_ABSENCE_DARK] = SK_VALUE_DARK,
        [SK_ABSENCE_REMOVED] = SK_VALUE_REMOVED, [SK_ABSENCE_UNREAD] = SK_VALUE_INVALID};
    return is_invalid && span->absence != SK_ABSENCE_REMOVED ? SK_VALUE_INVALID : reasons[span->absence];
}

// Notes the rest of the silence, as far as its hold and its reception are known.
static void note_span(const sk_instant *self, const sk_value_span *span, int64_t time)
{
    const sk_sample_hold *hold = self->setup.hold;
    int64_t end = earlier(silence_end(self), self->may_grow ? self->until : hold->presence_end);
    sk_sample_hold_note(hold, span, time, end, false);
    if (hold->reception.is_time_guessed) sk_evaluation_note_guess(hold->evaluation, SK_GUESS_CLOCK, time, end);
}

bool sk_instant_judge(sk_instant *self, int64_t time)
{
    sk_sample_hold *hold = self->setup.hold;
    int64_t next = self->last_until + (self->last_until < INT64_MAX);
    if (self->last.time == INT64_MIN) {
        self->state = SK_VALUE_NONE;
        self->until = next;
        return true;
    }
    bool is_invalid = self->setup.ends_at_nan && isnan(self->last.value);
    if (is_invalid) self->held_ms = 0, self->may_grow = false;
    // Within the lookback the pace does not matter, and learning it would read the series' past.
    bool is_recent = hold->pace.declared_ms == SK_HOLD_OBSERVED && time - self->heard < self->held_ms;
    if (self->may_grow && !is_recent && !find_hold(self)) return false;
    if (!sk_sample_hold_follow_presence(hold, time)) return false;

    self->until = earlier(next, hold->presence_end);
    // At most steps of a query the sample is recent, and no absence concerns it.
    if (self->may_grow && !sk_sample_hold_is_lost(hold, self->heard)) {
        self->state = SK_VALUE_KNOWN;
        if (self->heard < self->until - self->held_ms) self->until = self->heard + self->held_ms;
        return true;
    }
    sk_held held = {earlier(self->sure_ms, self->held_ms), self->held_ms};
    sk_value_span span = sk_sample_hold_span(hold, self->heard, held);
    self->since = span.held_end;
    if (time < span.held_end) {
        self->state = time < span.sure_end && !self->is_in_bucket ? SK_VALUE_KNOWN : SK_VALUE_GUESSED;
        self->until = earlier(self->until, span.held_end);
    } else {
        self->state = reason_of(&span, is_invalid);
    }
    if (span.sure_end < (self->may_grow ? self->until : next) || hold->reception.is_time_guessed)
        note_span(self, &span, time);
    return true;
}
