#include "site/rules/node/held_results.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "site/rules/state/inherited.h"

sk_ordered_key sk_held_key(uint64_t group, sk_slice name)
{
    return SK_ORDERED_KEY(group, sk_hash64(0, name.data, name.size), 0);
}

sk_held_result *sk_held_from(const sk_rule_results *results, sk_ordered_key *at)
{
    sk_held_result *result;
    return sk_ordered_from(&results->held, at, &result, sizeof(sk_held_result *)) ? result : NULL;
}

sk_held_result *sk_held_add(sk_rule_results *results, uint64_t group, sk_slice name, sk_slice set)
{
    sk_held_result *result = sk_alloc_zeroed(sizeof *result);
    sk_buffer_set(&result->name, name);
    sk_buffer_set(&result->set, set);
    sk_ordered_put(&results->held, sk_held_key(group, name), &result, sizeof(sk_held_result *));
    return result;
}

static void free_result(sk_held_result *result)
{
    sk_buffer_deinit(&result->name);
    sk_buffer_deinit(&result->set);
    sk_free(result);
}

void sk_held_remove(sk_rule_results *results, sk_ordered_key key)
{
    sk_held_result *result;
    if (!sk_ordered_get(&results->held, key, &result, sizeof(sk_held_result *))) return;
    sk_ordered_remove(&results->held, key);
    free_result(result);
}

void sk_rule_results_clear(sk_rule_results *results)
{
    sk_held_result *result;
    for (sk_ordered_key at = {0}; (result = sk_held_from(results, &at)); at = sk_ordered_after(at)) free_result(result);
    sk_ordered_clear(&results->held);
    sk_ordered_clear(&results->filled);
    sk_ordered_clear(&results->fresh);
    sk_ordered_clear(&results->resumed);
    sk_ordered_clear(&results->recent);
    sk_ordered_clear(&results->unvetoed);
    sk_ordered_clear(&results->present);
    sk_ordered_clear(&results->bridged);
    sk_ordered_clear(&results->heard);
    sk_ordered_clear(&results->run_out);
    sk_ordered_clear(&results->levels);
    sk_ordered_clear(&results->unchanged);
    sk_ordered_clear(&results->undeleted);
    sk_ordered_clear(&results->filled_before);
    sk_ordered_clear(&results->departures);
    sk_ordered_clear(&results->ended);
    sk_buffer_deinit(&results->by_last_values);
}

void sk_rule_results_load(sk_rule_results *results, const sk_keyspace *keyspace, uint64_t rule,
                          const sk_label_choice *group, bool start_waits)
{
    sk_buffer set = {0}, spelled = {0};
    sk_slice subject;
    sk_value row;
    sk_rule_results_clear(results);
    results->evaluations++;
    for (uint64_t i = 0; sk_rule_row_at(keyspace, SK_RULE_ROW(CONDITION, .id = rule), i, &subject, &row); i++) {
        sk_buffer_clear(&set);
        for (sk_slice name, value; sk_labels_next(&row.bytes, &name, &value);) sk_label_set_put(&set, name, value);
        sk_finding_name_of(sk_buffer_slice(&set), &spelled);
        bool is_whole = sk_slice_equal(subject, sk_buffer_slice(&spelled)) || (group->keeps && !group->list.count);
        uint64_t its_group = is_whole ? sk_label_choice_hash(group, sk_buffer_slice(&set)) : SK_HELD_LAST_GROUP;
        sk_held_result *result = sk_held_add(results, its_group, subject, sk_buffer_slice(&set));
        // A mark may outlast its reason until the next survey, and must not release a cut-out then.
        if (sk_rule_row_get(keyspace, SK_RULE_ROW(STALE, .id = rule, .name = subject), &row)) {
            result->awaits_upload = start_waits && row.bytes.size;
            result->has_run_out = row.meta;
        }
        if (sk_rule_row_get(keyspace, SK_RULE_ROW(RESTING, .id = rule, .name = subject), &row))
            result->rests_ms = (uint64_t)sk_double_of(row.meta);
        result->is_inherited = sk_alarm_is_inherited(keyspace, rule, subject);
        result->is_late = sk_rule_row_exists(keyspace, SK_RULE_ROW(BEGUN_LATE, .id = rule, .name = subject));
    }
    sk_buffer_deinit(&set);
    sk_buffer_deinit(&spelled);
}

void sk_rule_results_wake(const sk_rule_results *results, sk_ordered *moments)
{
    for (sk_ordered_key at = {0}; sk_held_from(results, &at); at = sk_ordered_after(at))
        sk_moments_add_present(moments, at.first);
}

void sk_rule_results_tell_rests(const sk_rule_results *results, uint64_t group, sk_rule_values *values)
{
    const sk_held_result *result;
    sk_ordered_clear(&values->rests);
    for (sk_ordered_key at = SK_ORDERED_KEY(group, 0, 0);
         values->gaps.switches && (result = sk_held_from(results, &at)) && at.first == group; at = sk_ordered_after(at))
        if (result->rests_ms) sk_rule_values_note_rest(values, sk_buffer_slice(&result->set), result->rests_ms);
}

void sk_rule_results_follow_input(sk_rule_results *results, const sk_rule_gaps *gaps, bool are_known,
                                  const sk_watched_input *before, const sk_watched_input *input)
{
    if (!gaps->switches) return;
    bool had_none = !before->wall_ms || before->is_idle || (before->is_missing && !sk_gaps_can_fill(gaps, before));
    results->has_regained_input |= had_none && !input->is_idle && !input->is_missing;
    if (!are_known) return;
    // A window that is filled for the first time may have held all the while, for this definition of the rule.
    bool looks_back = !gaps->condition->selectors[input->selector].reads_present;
    results->has_gained_input |= !before->wall_ms || (looks_back && input->was_present && !before->was_present);
    results->has_lost_input |= before->wall_ms && sk_deletions_has_lost(before, input);
}
