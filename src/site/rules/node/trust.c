#include "site/rules/node/trust.h"

#include "base/numbers.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/old_reading.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/stale.h"

void sk_trust_follow_staleness(sk_look *look, const sk_rule *rule, sk_watched_input *input,
                               const sk_watched_input *before, const sk_series *series)
{
    sk_sample reading = input->verdict.reading;
    uint64_t heard_ms = input->memory.heard_ms;
    if (!sk_rule_keeps_truth(rule, look->space->env->level)) return;
    if (before->wall_ms && input->memory.newest != before->memory.newest)
        input->is_stale =
            sk_reading_is_stale(sk_minus(heard_ms, reading.time), sk_minus(input->memory.newest, before->memory.newest),
                                before->memory.newest ? sk_minus(heard_ms, before->memory.heard_ms) : 0);
    if (input->is_stale && heard_ms + SK_STALE_SETTLES_MS <= look->wall_ms) {
        sk_rule_readings room;
        sk_series_reader reader;
        sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, series));
        input->is_stale = !sk_stale_reading_settles(rule, &reader, reading, look->wall_ms);
    }
    input->is_stale |= input->guess.is_stale;
    bool is_trusted_again = (before->is_stale && !input->is_stale) ||
                            (before->guess.is_unordered && !input->guess.is_unordered) ||
                            (before->guess.has_stamped && !input->guess.has_stamped);
    if (is_trusted_again && !look->is_survey) sk_look_needs(look, SK_SURVEY_NOW);
}

void sk_trust_follow_stamped(const sk_keyspace *keyspace, const sk_rule *rule, sk_watched_input *input,
                             const sk_series *series)
{
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample live;
    uint64_t time = sk_last_stamped_of(keyspace, input->key, series->newest.time);
    if (!time) return;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, series));
    input->guess.has_stamped = sk_rule_last_valid(&reader, rule, time, &live);
    if (input->guess.has_stamped) input->guess.stamped_value = live.value;
}
