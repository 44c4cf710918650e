#include "site/rules/node/clock_warning.h"

#include "site/rules/state/stale.h"

sk_clock_warning sk_clock_warning_of(const sk_keyspace *keyspace, const sk_rule *rule, const sk_watched_input *input,
                                     const sk_series *series, sk_stuck_clock stuck, uint64_t wall_ms)
{
    // A stray may be the beginning of an upload.
    uint64_t from_ms = stuck.since_ms + sk_rule_later(rule->unknown_ms, stuck.is_stray ? SK_STALE_SETTLES_MS : 0);
    uint64_t until_ms = stuck.until_ms + rule->unknown_ms;
    bool is_suspect = stuck.until_ms && wall_ms < until_ms;
    bool warns = is_suspect && (from_ms <= wall_ms || input->warns_of_clock);
    if (warns && stuck.is_stray)
        warns = input->verdict.knowledge == SK_KNOWN &&
                sk_stray_is_missed(keyspace, rule, input->key, series, stuck.end - 1, input->verdict.reading.value);
    return (sk_clock_warning){warns, warns ? until_ms : is_suspect && wall_ms < from_ms ? from_ms : SK_RULE_NEVER};
}
