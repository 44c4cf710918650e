#include "site/rules/node/darkness.h"

#include "base/numbers.h"
#include "site/rules/node/survey.h"
#include "site/rules/state/listening.h"

enum {
    MOVED_MS_MAX = 2 * 60 * 1000, // a longer total is stretched
    EDGE_MS = 10 * 1000,          // by so much the ends of a recorded outage may be off
    VOUCH_MS = 30 * 1000,         // the next cut takes at most this much from a wait
};

// A step in the past need not end a wait, since the present does.
static bool still_waits(const sk_dark_span *span, uint64_t from_ms)
{
    const sk_look *look = span->look;
    if (span->time < look->wall_ms) return true;
    return span->time < span->back_ms + sk_hearing_wait_left_ms(&look->hearing, NULL, from_ms, span->span_ms);
}

static bool find_darkness(const sk_keyspace *keyspace, uint64_t from_ms, uint64_t to_ms, sk_time_period *out)
{
    return sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_DARK, from_ms, out) && out->from_ms < to_ms;
}

// Each record lacks something: the site's the restarts of another space, and both the times in which they were idle.
static void add_record(sk_dark_span *span, const sk_keyspace *keyspace, bool stretches)
{
    sk_time_period dark;
    bool is_within = span->time < span->look->wall_ms && find_darkness(keyspace, span->time, span->time, &dark);
    uint64_t time = is_within ? dark.to_ms : span->time;
    sk_time_period spoiled = sk_listening_spoiled(keyspace, time, span->span_ms);
    if (stretches && spoiled.to_ms)
        span->stretch_ms = sk_rule_later(span->stretch_ms, sk_listening_dark_ms(keyspace, time, span->span_ms));
    span->back_ms = sk_rule_later(span->back_ms, spoiled.to_ms);
    span->whole_ms = sk_rule_later(span->whole_ms, sk_minus(spoiled.from_ms, 1)); // darkness ends the values
}

// When a guess is confirmed, another space moves its readings a little later, and a mergeable one never does.
static void add_confirmation(sk_dark_span *span, const sk_keyspace *site)
{
    sk_outage latest = sk_outage_latest(site);
    if (!latest.moves_readings || latest.now_ms > span->time + SK_PRESENT_SLACK_MS) return;
    if (latest.now_ms + span->span_ms <= span->time || !sk_input_survey_has_other_spaces(span->look->space)) return;
    if (!span->back_ms) span->whole_ms = sk_minus(latest.dark.from_ms, 1);
    span->back_ms = sk_rule_later(span->back_ms, latest.now_ms);
}

sk_dark_span sk_dark_span_of(const sk_look *look, const sk_condition_selector *selector, uint64_t time)
{
    const sk_hearing *hearing = &look->hearing;
    if (!selector->lack || !hearing->is_level_6) return (sk_dark_span){0};
    sk_dark_span span = {look, time, .span_ms = selector->look_back_ms};
    if (!selector->expr->range_ms && !selector->extra_reach_ms) span.span_ms += look->lookback_ms;
    bool stretches = selector->lack == SK_LACK_IN_TOTAL && span.span_ms > MOVED_MS_MAX;
    add_record(&span, hearing->own, stretches);
    if (hearing->registry && hearing->registry != hearing->own) add_record(&span, hearing->registry, stretches);
    if (stretches) return span.stretch_ms ? span : (sk_dark_span){0};
    if (hearing->registry) add_confirmation(&span, hearing->registry);
    bool is_over = !span.back_ms || (selector->lack != SK_LACK_OF_ANY && !still_waits(&span, span.whole_ms));
    return is_over ? (sk_dark_span){0} : span;
}

bool sk_darkness_is_unmeasured(const sk_look *look)
{
    // Like any wait, it lapses if restarts keep coming.
    return look->hearing.is_level_6 && sk_listening_awaits_record(look->hearing.own, look->wall_ms) &&
           sk_hearing_wait_left_ms(&look->hearing, NULL, 0, 1);
}

uint64_t sk_dark_span_lag_ms(const sk_dark_span *span, const sk_condition_selector *selector, uint64_t newest_ms)
{
    if (!span->back_ms || span->stretch_ms) return 0;
    if (selector->lack != SK_LACK_OF_ANY) return sk_minus(span->time, span->whole_ms);
    // One sample is enough here, so each series has its own wait, unless it was absent before the outage.
    bool is_cut_off = newest_ms < span->back_ms && newest_ms + span->span_ms > span->whole_ms;
    if (!is_cut_off || !still_waits(span, newest_ms)) return 0;
    return sk_minus(span->time, newest_ms);
}

static const sk_expr *multiplied(sk_arena *arena, const sk_expr *expr, double factor)
{
    sk_expr *made = sk_arena_take(arena, 2 * sizeof *made);
    const sk_expr **sides = sk_arena_take(arena, 2 * sizeof(const sk_expr *));
    made[0] =
        (sk_expr){SK_EXPR_BINARY, expr->type, .arguments = sides, .argument_count = 2, .binary = SK_BINARY_MULTIPLY};
    made[1] = (sk_expr){SK_EXPR_NUMBER, SK_PROMQL_SCALAR, .number = factor};
    sides[0] = expr;
    sides[1] = &made[1];
    return made;
}

// NOLINTNEXTLINE(misc-no-recursion): the parser bounds the depth
static const sk_expr *stretch(sk_arena *arena, const sk_condition *condition, const sk_dark_span *spans,
                              const sk_expr *expr)
{
    sk_expr *copy = sk_arena_take(arena, sizeof *copy);
    const sk_expr **arguments = sk_arena_take(arena, (expr->argument_count + 1) * sizeof(const sk_expr *));
    *copy = *expr;
    copy->arguments = arguments;
    for (size_t i = 0; i < expr->argument_count; i++)
        arguments[i] = stretch(arena, condition, spans, expr->arguments[i]);
    for (size_t i = 0; i < condition->count; i++) {
        if (condition->selectors[i].expr == expr) copy->range_ms += (int64_t)spans[i].stretch_ms;
    }
    if (expr->kind != SK_EXPR_CALL || expr->function->code != SK_FN_RATE) return copy;
    // A rate is spread over the time in which the site has listened.
    int64_t range_ms = expr->arguments[0]->range_ms, stretched_ms = arguments[0]->range_ms;
    return stretched_ms == range_ms ? copy : multiplied(arena, copy, (double)stretched_ms / (double)range_ms);
}

const sk_expr *sk_darkness_stretch(sk_arena *arena, const sk_condition *condition, const sk_dark_span *spans)
{
    return stretch(arena, condition, spans, condition->expr);
}

bool sk_darkness_is_filled(const sk_look *look, const sk_condition_selector *selector, const sk_watched_input *input,
                           uint64_t time)
{
    sk_series_store room;
    sk_series series;
    sk_series_reader reader;
    sk_time_period dark;
    sk_sample sample;
    uint64_t start_ms = sk_minus(time, selector->look_back_ms);
    if (!find_darkness(look->hearing.own, start_ms, time, &dark) || !sk_look_series(look, input, &room, &series))
        return false;
    // Another space may have gone on for long after the last entry of this one, so early samples prove nothing.
    uint64_t from_ms = sk_rule_later(dark.from_ms + EDGE_MS, time < dark.to_ms ? time : start_ms);
    uint64_t to_ms = sk_minus(dark.to_ms, EDGE_MS);
    sk_series_reader_init(&reader, &series);
    return sk_series_first_from(&reader, sk_input_own_time(input, from_ms), &sample) &&
           sample.time < sk_input_own_time(input, to_ms);
}

void sk_darkness_vouch(const sk_look *look)
{
    sk_space *space = sk_spaces_find(look->space->all, look->space->id);
    if (look->hearing.own->clock_ms + VOUCH_MS > look->clock_ms) return;
    space->clock.entry_wanted = true;
    sk_space_touch(space);
}
