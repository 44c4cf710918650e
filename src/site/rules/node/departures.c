#include "site/rules/node/departures.h"

#include "site/rules/state/index.h"
#include "site/rules/state/retired.h"

static sk_ordered_key key_of(const sk_condition *condition, uint64_t group, size_t selector, sk_slice set)
{
    return SK_ORDERED_KEY(group, selector, sk_label_choice_hash(&condition->selectors[selector].shared, set));
}

// The same series in the same selector, under its new labels. NULL: there is none.
static const sk_watched_input *find_anew(const sk_rule_inputs *inputs, const sk_watched_input *lost)
{
    uint64_t hash = sk_rule_index_hash(lost->key);
    const sk_watched_input *input;
    for (sk_ordered_key at = SK_ORDERED_KEY(hash, inputs->rule, 0);
         sk_ordered_from(inputs->readers, &at, &input, sizeof(sk_watched_input *)) && at.first == hash &&
         at.second == inputs->rule;
         at = sk_ordered_after(at)) {
        if (input->survey == inputs->survey && input->space == lost->space && input->selector == lost->selector &&
            sk_slice_equal(input->key, lost->key))
            return input;
    }
    return NULL;
}

static bool has_input(const sk_rule_inputs *inputs, uint64_t group, size_t selector)
{
    sk_ordered_key at = SK_ORDERED_KEY(group, selector, 0);
    for (const sk_watched_input *input;
         (input = sk_inputs_next(&inputs->by_group, &at)) && input->group == group && input->selector == selector;) {
        if (input->survey == inputs->survey) return true;
    }
    return false;
}

// New labels may take an input to a group in which the query has nothing to compare it with.
static bool has_partners(const sk_rule_inputs *inputs, const sk_condition *condition, const sk_watched_input *input)
{
    for (size_t i = 0; i < condition->count; i++) {
        const sk_condition_selector *other = &condition->selectors[i];
        if (i != input->selector && other->is_input && other->is_required && !has_input(inputs, input->group, i))
            return false;
    }
    return true;
}

static enum sk_departure departure_of(const sk_look *look, const sk_condition *condition, const sk_watched_input *input)
{
    sk_series_store room;
    sk_series series;
    if (!sk_look_series(look, input, &room, &series)) return SK_DEPARTURE_NONE;
    const sk_keyspace *keyspace = sk_keyspace_of(sk_spaces_find(look->space->all, input->space)->machine);
    if (keyspace && sk_series_retired_since(keyspace, input->key, &series)) return SK_DEPARTURE_HARMLESS;
    const sk_watched_input *anew = find_anew(look->inputs, input);
    return anew && has_partners(look->inputs, condition, anew) ? SK_DEPARTURE_HARMLESS : SK_DEPARTURE_BY_EDIT;
}

void sk_departures_note(sk_ordered *departures, const sk_look *look, const sk_condition *condition)
{
    const sk_rule_inputs *inputs = look->inputs;
    if (look->space->env->level < SK_LEVEL_6 || inputs->by_group.tree.count <= inputs->found) return;
    sk_ordered_key at = {0};
    for (const sk_watched_input *input; (input = sk_inputs_next(&inputs->by_group, &at));) {
        if (input->survey == inputs->survey || input->is_idle) continue;
        sk_ordered_key key = key_of(condition, input->group, input->selector, input->labels);
        enum sk_departure departure = departure_of(look, condition, input), other;
        if (!sk_ordered_get(departures, key, &other, sizeof other) || departure > other)
            sk_ordered_put(departures, key, &departure, sizeof departure);
    }
}

enum sk_departure sk_departure_behind(const sk_ordered *departures, const sk_condition *condition, uint64_t group,
                                      sk_slice set)
{
    enum sk_departure all = SK_DEPARTURE_NONE, one;
    for (size_t i = 0; departures->tree.count && i < condition->count; i++) {
        if (sk_condition_may_give(&condition->selectors[i], set) &&
            sk_ordered_get(departures, key_of(condition, group, i, set), &one, sizeof one) && one > all)
            all = one;
    }
    return all;
}
