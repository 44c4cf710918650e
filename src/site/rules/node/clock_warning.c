#include "site/rules/node/clock_warning.h"

#include "site/rules/state/stale.h"

uint64_t sk_look_at_clock(sk_look *look, const sk_rule *rule, sk_watched_input *input, const sk_series *series,
                          sk_stuck_clock stuck)
{
    const sk_keyspace *keyspace = sk_keyspace_of(look->space->machine);
    // A stray may be the beginning of an upload.
    uint64_t from_ms = stuck.since_ms + sk_rule_later(rule->unknown_ms, stuck.is_stray ? SK_STALE_SETTLES_MS : 0);
    uint64_t until_ms = stuck.until_ms + rule->unknown_ms;
    bool is_suspect = stuck.until_ms && look->wall_ms < until_ms;
    bool warns = is_suspect && (from_ms <= look->wall_ms || input->warns_of_clock);
    if (warns && stuck.is_stray)
        warns = input->verdict.knowledge == SK_KNOWN &&
                sk_stray_is_missed(keyspace, rule, input->key, series, stuck.end - 1, input->verdict.reading.value);
    if (warns && look->is_survey) {
        sk_buffer_set(&look->text, sk_slice_text(SK_SUBJECT_CLOCK));
        sk_buffer_append_slice(&look->text, input->key);
        sk_look_complain(look, rule, sk_buffer_slice(&look->text), sk_stuck_clock_complaint(stuck), input->key);
    }
    if (warns != input->warns_of_clock && !look->is_survey) sk_look_needs(look, SK_SURVEY_NOW);
    input->warns_of_clock = warns;
    return warns ? until_ms : is_suspect && look->wall_ms < from_ms ? from_ms : SK_RULE_NEVER;
}
