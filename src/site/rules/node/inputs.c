#include "site/rules/node/inputs.h"

#include "base/alloc.h"
#include "site/rules/state/index.h"

static sk_ordered_key reader_key(const sk_rule_inputs *inputs, const sk_watched_input *input)
{
    return SK_ORDERED_KEY(sk_rule_index_hash(input->key), inputs->rule, input->identity);
}

static sk_ordered_key group_key(const sk_watched_input *input)
{
    return SK_ORDERED_KEY(input->group, input->selector, input->identity);
}

static void list(sk_ordered *map, sk_ordered_key key, sk_watched_input *input)
{
    sk_ordered_put(map, key, &input, sizeof(sk_watched_input *));
}

static sk_slice copy_to(uint8_t *room, sk_slice text)
{
    if (text.size) memcpy(room, text.data, text.size);
    return sk_slice_make(room, text.size);
}

sk_watched_input *sk_inputs_take(sk_rule_inputs *inputs, const sk_watched_input *wanted)
{
    sk_watched_input *input;
    if (!sk_ordered_get(inputs->readers, reader_key(inputs, wanted), &input, sizeof(sk_watched_input *))) {
        input = sk_alloc(sizeof *input + wanted->key.size + wanted->labels.size);
        *input = *wanted;
        input->key = copy_to((uint8_t *)(input + 1), wanted->key);
        input->labels = copy_to((uint8_t *)(input + 1) + wanted->key.size, wanted->labels);
        input->due = SK_NEVER;
        list(inputs->readers, reader_key(inputs, input), input);
        list(&inputs->by_group, group_key(input), input);
    }
    inputs->found += input->survey != inputs->survey;
    input->survey = inputs->survey;
    return input;
}

void sk_inputs_remove_unfound(sk_rule_inputs *inputs, void (*note)(sk_ordered *groups, uint64_t group),
                              sk_ordered *groups)
{
    sk_ordered_key at = {0};
    for (sk_watched_input *input;
         inputs->by_group.tree.count > inputs->found && (input = sk_inputs_next(&inputs->by_group, &at));) {
        if (input->survey == inputs->survey) continue;
        if (note) note(groups, input->group);
        sk_inputs_plan(inputs, input, SK_NEVER);
        sk_ordered_remove(inputs->readers, reader_key(inputs, input));
        sk_ordered_remove(&inputs->by_group, group_key(input));
        sk_free(input);
    }
}

void sk_inputs_clear(sk_rule_inputs *inputs)
{
    sk_ordered_key at = {0};
    for (sk_watched_input *input; (input = sk_inputs_next(&inputs->by_group, &at));) {
        sk_ordered_remove(inputs->readers, reader_key(inputs, input));
        sk_free(input);
    }
    sk_ordered_clear(&inputs->by_group);
    sk_ordered_clear(&inputs->by_due);
    inputs->survey = 0;
}

sk_watched_input *sk_inputs_next(const sk_ordered *map, sk_ordered_key *at)
{
    sk_watched_input *input;
    if (!sk_ordered_from(map, at, &input, sizeof(sk_watched_input *))) return NULL;
    *at = sk_ordered_after(*at);
    return input;
}

void sk_inputs_plan(sk_rule_inputs *inputs, sk_watched_input *input, sk_ns due)
{
    if (input->due == due) return;
    if (due != SK_NEVER) list(&inputs->by_due, SK_ORDERED_KEY(due, input->identity, 0), input);
    if (input->due != SK_NEVER) sk_ordered_remove(&inputs->by_due, SK_ORDERED_KEY(input->due, input->identity, 0));
    input->due = due;
}

sk_watched_input *sk_inputs_earliest(const sk_rule_inputs *inputs)
{
    return sk_inputs_next(&inputs->by_due, &(sk_ordered_key){0});
}
