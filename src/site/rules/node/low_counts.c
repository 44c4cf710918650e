#include "site/rules/node/low_counts.h"

// What some input of a selector is, among those that have the same shared labels.
enum { IS_LIVE = 1, IS_DEAD = 2, IS_MISSING = 4, IS_BARRED = 8 };

static bool is_low_count(const sk_condition *condition, const sk_condition_selector *selector)
{
    if (!selector->is_input || !selector->counts || selector->lack != SK_LACK_IN_AMOUNT) return false;
    for (size_t i = 0; i < condition->count; i++) {
        const sk_condition_selector *other = &condition->selectors[i];
        if (other->may_be_missing && sk_selectors_may_be_namesakes(selector->expr, other->expr)) return false;
    }
    return true;
}

static sk_ordered_key key_of(const sk_condition *condition, size_t selector, sk_slice set)
{
    return SK_ORDERED_KEY(selector, sk_label_choice_hash(&condition->selectors[selector].shared, set), 0);
}

static void fill_index(sk_ordered *index, const sk_rule_values *values, sk_look *look, uint64_t group)
{
    sk_tree_cursor cursor;
    sk_ordered_seek(&values->inputs->by_group, SK_ORDERED_KEY(group, 0, 0), &cursor);
    for (const sk_watched_input *input;
         sk_ordered_step(&cursor, NULL, &input, sizeof(sk_watched_input *)) && input->group == group; look->work++) {
        sk_ordered_key key = key_of(values->condition, input->selector, input->labels);
        unsigned states = 0;
        (void)sk_ordered_get(index, key, &states, sizeof states);
        if (!input->is_idle) states |= input->is_unknown ? IS_DEAD : IS_LIVE;
        if (!input->is_idle && input->is_missing) states |= sk_look_is_barred(look, input) ? IS_BARRED : IS_MISSING;
        sk_ordered_put(index, key, &states, sizeof states);
    }
}

sk_low_counts sk_low_counts_behind(sk_ordered *index, const sk_rule_values *values, sk_look *look, uint64_t group,
                                   sk_slice set)
{
    const sk_condition *condition = values->condition;
    sk_low_counts counts = {0};
    bool has_low_count = false, has_dead = false, has_live = false, lacks_count = false, lacks_other = false;
    for (size_t i = 0; i < condition->count; i++) has_low_count |= is_low_count(condition, &condition->selectors[i]);
    if (!has_low_count || !values->gaps.switches || values->replays) return counts;
    if (!index->tree.count) fill_index(index, values, look, group);
    for (size_t i = 0; i < condition->count; i++) {
        const sk_condition_selector *selector = &condition->selectors[i];
        unsigned states;
        if (!sk_condition_may_give(selector, set) ||
            !sk_ordered_get(index, key_of(condition, i, set), &states, sizeof states))
            continue;
        bool is_low = is_low_count(condition, selector) && !(states & IS_BARRED);
        has_live |= states & IS_LIVE;
        if (is_low && (states & IS_DEAD)) {
            has_dead = true;
            counts.need_the_dead |= selector->is_required && !(states & IS_LIVE);
        }
        // A subquery may have lost the labels of its result, and an arm of `or` may hide the other's.
        bool is_tried = is_low && selector->is_counted && selector->is_required && !selector->extra_reach_ms;
        if (is_tried) lacks_count |= states & IS_MISSING;
        else lacks_other |= states & (IS_MISSING | IS_BARRED);
    }
    counts.need_the_dead |= has_dead && !has_live;
    counts.alone_are_missing = lacks_count && !lacks_other;
    return counts;
}
