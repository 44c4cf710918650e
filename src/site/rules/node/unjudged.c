#include "site/rules/node/unjudged.h"

#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/node/bridges.h"
#include "site/rules/state/late_runs.h"
#include "wire/codec.h"

// The time since the last survey, an election that is too short for an outage (outages.h), and some slack.
enum { REACH_MS = 5 * SK_RULE_QUERY_EVERY_MS / 2 };
enum { NAME_SIZE = 1 + 8 }; // longer than the name of an input's place

static sk_slice name_of(uint64_t group, uint8_t room[NAME_SIZE])
{
    room[0] = 'g';
    sk_put_u64(room + 1, group);
    return sk_slice_make(room, NAME_SIZE);
}

// The last end of a result in the group, or else the rule's beginning.
static uint64_t judged_ms(const sk_look *look, sk_slice name)
{
    return sk_late_place_of(sk_keyspace_of(look->space->machine), look->findings->rule, name, look->wall_ms).run;
}

void sk_unjudged_note_end(sk_look *look, sk_moment moment)
{
    uint8_t room[NAME_SIZE], bytes[SK_LATE_PLACE_SIZE];
    if (!sk_ordered_count(&look->inputs->by_group, moment.group)) return;
    sk_slice name = name_of(moment.group, room);
    sk_late_place place = {.run = sk_min(sk_rule_later(judged_ms(look, name), moment.time), look->wall_ms)};
    sk_findings_change(look->findings,
                       &(sk_finding){true, name, sk_late_place_encode(place, bytes), .kind = SK_FOUND_REPLAYED});
}

sk_unjudged sk_unjudged_after(sk_look *look, bool was_first)
{
    if (!was_first) return (sk_unjudged){0};
    sk_look_needs(look, SK_SURVEY_SOON);
    sk_outage outage = sk_outage_latest(sk_keyspace_of(look->space->machine));
    sk_unjudged unjudged = {look->wall_ms, look->wall_ms};
    if (outage.now_ms + REACH_MS > look->wall_ms) {
        unjudged.from = outage.dark.from_ms;
        // The readings since then have been judged, though under other times.
        if (outage.kind == SK_OUTAGE_CONFIRMED) unjudged.to = sk_min(unjudged.to, outage.dark.to_ms);
    }
    unjudged.from = sk_minus(unjudged.from, REACH_MS);
    // What came before has been judged, though an older level keeps no record of that.
    if (look->raised_ms)
        unjudged.from =
            sk_rule_later(unjudged.from, sk_minus(look->wall_ms, sk_minus(look->clock_ms, look->raised_ms)));
    return unjudged;
}

// An outage begins with its space's last entry, and another space may have gone on for hours. So this goes back from the
// end, and counts a pause between two readings as no longer than an election. False: the span has no reading.
static bool narrow(const sk_look *look, const sk_watched_input *input, sk_unjudged *span)
{
    sk_series_store room;
    sk_series series;
    sk_series_reader reader;
    uint64_t first = span->to + 1, passed_ms = 0;
    if (!sk_look_series(look, input, &room, &series)) return false;
    sk_series_reader_init(&reader, &series);
    for (sk_sample sample; passed_ms < REACH_MS && first > span->from &&
                           sk_series_last_until(&reader, first - 1, &sample) && sample.time >= span->from;
         first = sample.time)
        passed_ms += sk_min(first - sample.time, SK_RULE_QUERY_EVERY_MS);
    span->from = first;
    return first <= span->to;
}

void sk_unjudged_follow(sk_unjudged unjudged, sk_look *look, sk_watched_input *input, bool has_result,
                        sk_ordered *moments)
{
    uint8_t room[NAME_SIZE];
    sk_slice name = name_of(input->group, room);
    (void)sk_findings_keep(look->findings, sk_keyspace_of(look->space->machine), SK_FOUND_REPLAYED, name);
    if (!unjudged.to || has_result || input->is_idle || sk_moments_are_spared(look->inputs, input)) return;
    sk_unjudged own = {sk_input_own_time(input, sk_rule_later(unjudged.from, judged_ms(look, name) + 1)),
                       sk_min(sk_input_own_time(input, unjudged.to), input->verdict.reading.time)};
    if (!narrow(look, input, &own)) return;
    sk_moments_add(moments, input, own.from, own.to, true);
    sk_look_needs(look, SK_SURVEY_NOW); // only a survey takes back the doubt that they may leave
}

// The last time at which the input's readings are known to have been stored. 0: it takes no part in the last step.
static uint64_t last_heard_ms(const sk_look *look, const sk_condition *condition, const sk_watched_input *input,
                              sk_time_period dark)
{
    sk_series_store room;
    sk_series series;
    sk_series_reader reader;
    sk_sample last;
    if (input->is_idle || input->lag_ms || input->backlog_ms) return 0; // a backlog has its own steps
    uint64_t heard_ms = sk_minus(dark.from_ms, 1);
    if (input->space == look->space->id || !sk_look_series(look, input, &room, &series)) return heard_ms;
    sk_series_reader_init(&reader, &series);
    if (!sk_series_last_until(&reader, sk_minus(dark.to_ms, 1), &last) || last.time <= heard_ms) return heard_ms;
    if (input->holes) return 0; // a mergeable space's readings since then are a backlog
    // Another space may have gone on after the last entry of this one. But the outage ends all values at that entry, so
    // a second selector would seem to be missing later.
    return condition->count > 1 ? heard_ms : last.time;
}

bool sk_unjudged_next_step(const sk_look *look, const sk_rule *rule, const sk_rule_gaps *gaps, uint64_t period_ms,
                           sk_last_step *step)
{
    const sk_condition *condition = gaps->condition;
    const sk_ordered *inputs = &look->inputs->by_group;
    sk_outage outage = sk_outage_latest(sk_keyspace_of(look->space->machine));
    uint64_t span_ms = 2 * period_ms; // the findings of the last evaluation may be lost too
    uint8_t room[NAME_SIZE];
    if (outage.now_ms + REACH_MS <= look->wall_ms) return false;
    for (sk_watched_input *input;;) {
        sk_ordered_key first = step->next;
        if (!(input = sk_inputs_next(inputs, &step->next))) return false;
        step->group = input->group;
        step->time = 0;
        bool has_veto = false;
        for (sk_ordered_key at = first; (input = sk_inputs_next(inputs, &at)) && input->group == step->group;) {
            step->time = sk_rule_later(step->time, last_heard_ms(look, condition, input, outage.dark));
            step->next = at;
            has_veto |= input->has_veto && !input->is_idle && sk_gaps_heed_veto(gaps, look, rule, input);
        }
        if (has_veto) continue;
        step->judged_ms = sk_rule_later(sk_minus(step->time, span_ms), judged_ms(look, name_of(step->group, room)));
        if (step->time <= step->judged_ms || step->time >= look->wall_ms) continue;
        for (sk_ordered_key at = first; (input = sk_inputs_next(inputs, &at)) && input->group == step->group;)
            input->is_replayed = last_heard_ms(look, condition, input, outage.dark) + span_ms > step->time;
        return true;
    }
}
