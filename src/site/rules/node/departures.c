#include "site/rules/node/departures.h"

#include "base/hash.h"
#include "base/words.h"
#include "site/rules/state/index.h"
#include "site/rules/state/retired.h"
#include "site/series/state/removed_devices.h"
#include "site/series/state/selection.h"
#include "wire/codec.h"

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

// A user's removal retires only the series of the default space. Another has left by it if the last labels choose it.
static bool left_by_removal(const sk_space *space, const sk_expr *selector, sk_slice key, const sk_series *series)
{
    sk_selector_scope scope = {sk_slice_text(space->name), sk_buffer_slice(&space->prefix),
                               sk_device_labels_of(sk_keyspace_of(space->all->list[SK_SPACE_DEFAULT]->machine))};
    sk_slice device;
    return space->id != SK_SPACE_DEFAULT && sk_labels_get(series->labels, sk_slice_text("device"), &device) &&
           sk_device_was_removed_by_user(&scope.devices.removed, device) &&
           sk_selector_matches(selector, &scope, key, series, NULL);
}

static enum sk_departure departure_of(const sk_look *look, const sk_condition *condition, const sk_watched_input *input)
{
    sk_series_store room;
    sk_series series;
    if (!sk_look_series(look, input, &room, &series)) return SK_DEPARTURE_NONE;
    const sk_space *space = sk_spaces_find(look->space->all, input->space);
    const sk_keyspace *keyspace = sk_keyspace_of(space->machine);
    if (keyspace && sk_series_retired_since(keyspace, input->key, &series)) return SK_DEPARTURE_HARMLESS;
    if (left_by_removal(space, condition->selectors[input->selector].expr, input->key, &series))
        return SK_DEPARTURE_HARMLESS;
    const sk_watched_input *anew = find_anew(look->inputs, input);
    return anew && has_partners(look->inputs, condition, anew) ? SK_DEPARTURE_HARMLESS : SK_DEPARTURE_BY_EDIT;
}

static void note(sk_ordered *departures, sk_ordered_key key, enum sk_departure departure)
{
    enum sk_departure other;
    if (!sk_ordered_get(departures, key, &other, sizeof other) || departure > other)
        sk_ordered_put(departures, key, &departure, sizeof departure);
}

void sk_departures_note(sk_ordered *departures, const sk_look *look, const sk_condition *condition)
{
    const sk_rule_inputs *inputs = look->inputs;
    if (look->space->env->level < SK_LEVEL_6 || inputs->by_group.tree.count <= inputs->found) return;
    sk_ordered_key at = {0};
    for (const sk_watched_input *input; (input = sk_inputs_next(&inputs->by_group, &at));) {
        if (input->survey == inputs->survey || input->is_idle) continue;
        note(departures, key_of(condition, input->group, input->selector, input->labels),
             departure_of(look, condition, input));
    }
}

uint64_t sk_departures_selection(const sk_rule *rule, unsigned level)
{
    if (!sk_rule_keeps_truth(rule, level) || !sk_rule_cuts_out(rule)) return 0;
    return sk_hash64(rule->user, rule->when.data, rule->when.size) | 1;
}

void sk_departures_remember(sk_look *look, const sk_condition *condition, uint64_t selection,
                            const sk_watched_input *input)
{
    sk_buffer name = {0};
    if (!selection) return;
    sk_write_u64(&name, selection);
    sk_write_u64(&name, input->identity);
    sk_write_u64(&name, input->group);
    sk_write_u64(&name, sk_label_choice_hash(&condition->selectors[input->selector].shared, input->labels));
    sk_write_varint(&name, input->space);
    sk_write_varint(&name, input->selector);
    sk_buffer_append_slice(&name, input->key);
    (void)sk_findings_add(look->findings, sk_keyspace_of(look->space->machine),
                          &(sk_finding){true, sk_buffer_slice(&name), .kind = SK_FOUND_SENSOR});
    sk_buffer_deinit(&name);
}

static bool is_found(const sk_rule_inputs *inputs, const sk_watched_input *former)
{
    const sk_watched_input *input;
    sk_ordered_key key = SK_ORDERED_KEY(sk_rule_index_hash(former->key), inputs->rule, former->identity);
    return sk_ordered_get(inputs->readers, key, &input, sizeof(sk_watched_input *)) && input->survey == inputs->survey;
}

void sk_departures_recall(sk_ordered *departures, const sk_look *look, const sk_condition *condition,
                          uint64_t selection)
{
    const sk_keyspace *keyspace = sk_keyspace_of(look->space->machine);
    const sk_rule_row *rows = SK_RULE_ROW(SENSOR, .id = look->inputs->rule);
    sk_slice name;
    for (uint64_t i = 0; selection && sk_rule_row_at(keyspace, rows, i, &name, &(sk_value){0}); i++) {
        sk_reader reader = sk_reader_make(name);
        sk_watched_input former = {0};
        if (sk_read_u64(&reader) != selection) continue;
        former.identity = sk_read_u64(&reader);
        former.group = sk_read_u64(&reader);
        uint64_t shared = sk_read_u64(&reader);
        former.space = (uint32_t)sk_read_varint(&reader);
        former.selector = (uint32_t)sk_read_varint(&reader);
        former.key = sk_text_after(name, name.size - sk_reader_left(&reader));
        if (!reader.bad && former.selector < condition->count && !is_found(look->inputs, &former))
            note(departures, SK_ORDERED_KEY(former.group, former.selector, shared),
                 departure_of(look, condition, &former));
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
