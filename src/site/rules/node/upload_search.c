#include "site/rules/node/upload_search.h"

#include "base/hash.h"
#include "base/numbers.h"
#include "site/rules/node/backlog.h"
#include "site/rules/node/gather.h"
#include "site/rules/node/passed_over.h"
#include "site/series/format/site_scope.h"

enum { MINUTE_MS = 60 * 1000, EVALUATION_WORK = 64 };
// The present waits while a look searches. This much is a few days' steps of a small group, or 64 reads of the disk.
enum { WORK_OF_LOOK = 512 * SK_LOOK_SLICE_WORK, WAIT_WORK = WORK_OF_LOOK / 64 };

// A period of one input's upload.
typedef struct upload_span {
    uint64_t selector, identity;
    uint64_t from, last; // the times of its readings
    uint64_t to;         // until when those count
    uint64_t next;       // its next reading; SK_RULE_NEVER: there is none
    bool is_in_order;    // so the rule has seen what held at `last`
    uint64_t missed;     // when the first result began that it is behind; 0: there is none
    uint64_t result;     // that one's hash
    bool has_several;    // more have followed
} upload_span;

typedef struct tried_result {
    uint64_t began, seen;
    bool has_fired;
} tried_result;

static upload_span *span_at(const sk_upload_search *self, size_t index)
{
    return index < self->spans.size / sizeof(upload_span) ? (upload_span *)(void *)self->spans.data + index : NULL;
}

static sk_watched_input *input_of(const sk_upload_search *self, const upload_span *one) // NULL: it has gone
{
    sk_watched_input *input;
    sk_ordered_key key = SK_ORDERED_KEY(self->group, one->selector, one->identity);
    return sk_ordered_get(&self->values->inputs->by_group, key, &input, sizeof(sk_watched_input *)) ? input : NULL;
}

static void forget_trial(sk_upload_search *self)
{
    self->is_tried = false;
    sk_ordered_clear(&self->heard);
}

// ---- Beginning and end ----

static void add_spans(sk_upload_search *self, const sk_look *look, const sk_rule *rule, sk_watched_input *input)
{
    sk_series_store room;
    sk_series series;
    sk_upload_periods periods = {0};
    if (sk_look_series(look, input, &room, &series)) {
        const sk_keyspace *keyspace = sk_keyspace_of(sk_spaces_find(look->space->all, input->space)->machine);
        periods = sk_passed_over_periods(&look->hearing, rule, keyspace, input->key, &series, input->upload.kinds);
    }
    input->upload.missed = 0;
    input->upload.is_searched = true;
    if (!periods.count) input->upload.kinds = 0;
    for (const sk_old_period *period = periods.list; period < periods.list + periods.count; period++) {
        upload_span one = {input->selector,
                           input->identity,
                           period->from,
                           period->to,
                           period->to,
                           period->from,
                           .is_in_order = period->passed_by == SK_BACKLOG_IN_ORDER};
        if (!one.is_in_order) {
            if (input->verdict.holds_on && sk_moments_find_next(look, input, &one.to, look->wall_ms)) one.to--;
            one.to += self->values->condition->selectors[input->selector].look_back_ms + rule->for_ms;
        }
        sk_buffer_append(&self->spans, &one, sizeof one);
    }
}

// The time at which the span's next reading is evaluated. A large group takes all but those of its contacts once in each
// period, as it does in the present. Otherwise the work would grow with the square of its size.
static uint64_t next_reading(upload_span *one, const sk_look *look, const sk_rule *rule, const sk_watched_input *input,
                             uint64_t time)
{
    if (one->next <= time) {
        one->next = time;
        if (!sk_moments_find_next(look, input, &one->next, one->last + 1)) return one->next = SK_RULE_NEVER;
        bool is_contact = input->verdict.reading.value == 0 || input->verdict.reading.value == 1;
        if (!is_contact && sk_moments_are_spared(look->inputs, input))
            one->next += rule->every_ms - 1 - (one->next - 1) % rule->every_ms;
    }
    return one->next;
}

// The next time to evaluate. What holds for FOR before a span has had its alarm, so a span is entered that much earlier.
static uint64_t next_time(sk_upload_search *self, sk_look *look, const sk_rule *rule)
{
    uint64_t time = self->time, next = SK_RULE_NEVER;
    upload_span *one;
    for (size_t i = 0; (one = span_at(self, i)); i++, look->work++) {
        uint64_t entered = sk_minus(one->from, rule->for_ms + 1);
        const sk_watched_input *input = input_of(self, one);
        if (!input || time >= one->to) continue;
        uint64_t reading = next_reading(one, look, rule, input, time);
        if (time < entered) next = sk_min(next, entered);
        else next = sk_min(next, sk_min(sk_min(reading, one->to), time + MINUTE_MS));
        if (time < one->from - 1) next = sk_min(next, one->from - 1);
    }
    return next;
}

static sk_watched_input *first_waiting(const sk_ordered *inputs, uint64_t group)
{
    sk_watched_input *input;
    sk_ordered_key at = SK_ORDERED_KEY(group, 0, 0);
    while ((input = sk_inputs_next(inputs, &at)) && (!input->upload.kinds || input->is_idle)) continue;
    return input;
}

// The groups take turns. False: no input waits.
static bool begin(sk_upload_search *self, sk_look *look, const sk_rule *rule)
{
    const sk_ordered *inputs = &look->inputs->by_group;
    sk_watched_input *input, *first = first_waiting(inputs, self->group + 1);
    if (!first) first = first_waiting(inputs, 0);
    if (!first) return false;
    self->group = first->group;
    self->time = 0;
    for (sk_ordered_key at = SK_ORDERED_KEY(self->group, 0, 0);
         (input = sk_inputs_next(inputs, &at)) && input->group == self->group;) {
        if (input->upload.kinds && !input->is_idle) add_spans(self, look, rule, input);
    }
    self->time = next_time(self, look, rule);
    return true;
}

// One input warns of each result. One whose upload has changed meanwhile is searched again, but may warn already.
static void choose_warners(sk_upload_search *self, bool has_warned, sk_ordered *told)
{
    const upload_span *one;
    for (size_t i = 0; (one = span_at(self, i)); i++) {
        sk_watched_input *input = input_of(self, one);
        sk_ordered_key result = SK_ORDERED_KEY(one->result, one->missed, 0);
        if (!input || input->warns_of_clock != has_warned || !input->upload.kinds || input->upload.missed ||
            sk_ordered_get(told, result, NULL, 0))
            continue;
        input->upload.missed = (uint32_t)(one->missed / MINUTE_MS);
        sk_ordered_put(told, result, NULL, 0);
    }
}

static void end(sk_upload_search *self, sk_look *look)
{
    const upload_span *one;
    sk_ordered told = {0};
    choose_warners(self, true, &told); // so that a new leader names the same one
    choose_warners(self, false, &told);
    sk_ordered_clear(&told);
    for (size_t i = 0; (one = span_at(self, i)); i++) {
        sk_watched_input *input = input_of(self, one);
        if (input && input->upload.is_searched) input->upload.kinds = 0;
    }
    sk_buffer_deinit(&self->spans);
    sk_ordered_clear(&self->held);
    forget_trial(self);
    sk_look_needs(look, SK_SURVEY_SOON);
}

// ---- One evaluation ----

static bool covers(const upload_span *one, uint64_t time)
{
    return one->from <= time && time <= one->to;
}

// Whether an earlier search has found this result. The uploads of many loggers do not end together.
static bool is_told(const sk_upload_search *self, sk_look *look, sk_slice set, uint64_t began)
{
    const sk_watched_input *input;
    for (sk_ordered_key at = SK_ORDERED_KEY(self->group, 0, 0);
         (input = sk_inputs_next(&look->inputs->by_group, &at)) && input->group == self->group; look->work++) {
        if (input->upload.missed == began / MINUTE_MS && !input->upload.kinds && input->warns_of_clock &&
            sk_backlog_is_behind(self->values->condition, input, set))
            return true;
    }
    return false;
}

static void take_result(sk_upload_search *self, sk_look *look, const sk_rule *rule, sk_slice set, double value)
{
    sk_buffer_set(&self->text, set);
    if (self->values->site.size) sk_label_set_put(&self->text, SK_ORIGIN_LABEL, self->values->site);
    set = sk_buffer_slice(&self->text);
    sk_ordered_key key = SK_ORDERED_KEY(sk_hash64(0, set.data, set.size), 0, 0);
    tried_result result = {.began = self->time};
    bool may_begin = !rule->clears_query || sk_when_holds(self->limits, value);
    if (self->values->trial) {
        if (may_begin) sk_ordered_put(&self->heard, key, NULL, 0);
        return;
    }
    if (self->is_tried && !sk_ordered_get(&self->heard, key, NULL, 0)) may_begin = false;
    if (!sk_ordered_get(&self->held, key, &result, sizeof result) && !may_begin) return;
    bool fires = !result.has_fired && self->time - result.began >= rule->for_ms;
    bool is_news = fires && !is_told(self, look, set, result.began);
    upload_span *one;
    for (size_t i = 0; (one = span_at(self, i)); i++, look->work++) {
        const sk_watched_input *input = is_news && covers(one, self->time) ? input_of(self, one) : NULL;
        if (input && sk_backlog_is_behind(self->values->condition, input, set)) {
            one->has_several = one->missed;
            if (!one->missed) one->result = key.first;
            if (!one->missed) one->missed = result.began;
        }
        if (one->is_in_order && self->time == one->last && one->result == key.first && !one->has_several)
            one->missed = 0;
    }
    result.seen = self->time;
    result.has_fired |= fires;
    sk_ordered_put(&self->held, key, &result, sizeof result);
}

// Nobody can say that it would not have fired.
static void take_failure(sk_upload_search *self)
{
    upload_span *one;
    for (size_t i = 0; (one = span_at(self, i)); i++) {
        if (covers(one, self->time) && !one->missed) one->missed = self->time;
    }
}

static void close_evaluation(sk_upload_search *self)
{
    if (self->promql) sk_promql_close(self->promql);
    self->promql = NULL;
    sk_buffer_deinit(&self->clashes);
    sk_buffer_deinit(&self->text);
}

// A result may complete its FOR between two steps.
static void move_on(sk_upload_search *self, sk_look *look, const sk_rule *rule)
{
    uint64_t next = next_time(self, look, rule);
    tried_result result;
    close_evaluation(self);
    forget_trial(self);
    for (sk_ordered_key at = {0}; sk_ordered_from(&self->held, &at, &result, sizeof result);
         at = sk_ordered_after(at)) {
        if (result.seen != self->time) sk_ordered_remove(&self->held, at);
        else if (!result.has_fired && next != SK_RULE_NEVER) next = sk_min(next, result.began + rule->for_ms);
    }
    if (next > self->time + MINUTE_MS) sk_ordered_clear(&self->held); // the next span begins afresh
    self->time = next;
}

static void evaluate(sk_upload_search *self, sk_look *look, const sk_rule *rule, sk_input_survey *survey)
{
    sk_rule_values *values = self->values;
    sk_moment moment = {self->group, .time = self->time};
    values->replays = true;
    values->trial = SK_TRIAL_NONE;
    sk_rule_values_gather(values, look, rule, moment, survey);
    if (!self->is_tried && (values->trials & SK_TRIAL_OUTAGE)) {
        values->trial = SK_TRIAL_OUTAGE;
        sk_rule_values_gather(values, look, rule, moment, survey);
    }
    sk_promql_request request = {.texts = &rule->when,
                                 .text_count = 1,
                                 .start = (int64_t)self->time,
                                 .end = (int64_t)self->time,
                                 .clashes = &self->clashes,
                                 .memory_max = look->space->env->config.reply_size_max};
    look->work += EVALUATION_WORK;
    self->promql = sk_promql_open_parsed(&request, values->condition->expr, &values->base, &self->text);
}

static enum sk_upload_step take_step(sk_upload_search *self, sk_look *look, const sk_rule *rule,
                                     sk_input_survey *survey)
{
    sk_promql_piece piece;
    if (!self->promql) evaluate(self, look, rule, survey);
    enum sk_promql_state state =
        self->promql ? sk_promql_next(self->promql, &look->work, SK_LOOK_SLICE_WORK, &piece) : SK_PROMQL_FAILED;
    if (state == SK_PROMQL_PIECE) take_result(self, look, rule, piece.text, piece.samples[0].value);
    if (state == SK_PROMQL_PAUSED) look->work = sk_rule_later(look->work, SK_LOOK_SLICE_WORK);
    if (state == SK_PROMQL_WAITING) self->work += WAIT_WORK;
    if (state == SK_PROMQL_FAILED) take_failure(self);
    if (state == SK_PROMQL_ENDED && self->values->trial) {
        self->is_tried = true;
        close_evaluation(self);
    } else if (state == SK_PROMQL_FAILED || state == SK_PROMQL_ENDED) {
        move_on(self, look, rule);
    }
    return state == SK_PROMQL_WAITING ? SK_UPLOAD_WAITS : SK_UPLOAD_GOES_ON;
}

enum sk_upload_step sk_upload_search_step(sk_upload_search *self, sk_look *look, const sk_rule *rule,
                                          sk_input_survey *survey)
{
    uint64_t work = look->work;
    enum sk_upload_step step = SK_UPLOAD_GOES_ON;
    if (!look->is_survey || (!self->promql && self->work >= WORK_OF_LOOK)) return SK_UPLOAD_RESTS;
    if (!self->spans.size && !begin(self, look, rule)) return SK_UPLOAD_RESTS;
    if (self->time >= look->wall_ms && !self->promql) end(self, look);
    else step = take_step(self, look, rule, survey);
    self->work += look->work - work;
    return step;
}

void sk_upload_search_rest(sk_upload_search *self)
{
    close_evaluation(self);
    self->work = 0;
}

void sk_upload_search_clear(sk_upload_search *self)
{
    sk_upload_search_rest(self);
    forget_trial(self);
    sk_buffer_deinit(&self->spans);
    sk_ordered_clear(&self->held);
}
