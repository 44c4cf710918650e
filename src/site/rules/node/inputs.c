#include "site/rules/node/inputs.h"

#include "base/alloc.h"
#include "base/assert.h"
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
        sk_free(input->holes);
        sk_free(input);
    }
}

void sk_inputs_clear(sk_rule_inputs *inputs)
{
    sk_ordered_key at = {0};
    for (sk_watched_input *input; (input = sk_inputs_next(&inputs->by_group, &at));) {
        sk_ordered_remove(inputs->readers, reader_key(inputs, input));
        sk_free(input->holes);
        sk_free(input);
    }
    sk_ordered_clear(&inputs->by_group);
    sk_buffer_deinit(&inputs->by_due);
    inputs->survey = 0;
}

sk_watched_input *sk_inputs_next(const sk_ordered *map, sk_ordered_key *at)
{
    sk_watched_input *input;
    if (!sk_ordered_from(map, at, &input, sizeof(sk_watched_input *))) return NULL;
    *at = sk_ordered_after(*at);
    return input;
}

// ---- Deadlines ----

static sk_watched_input **heap_of(const sk_rule_inputs *inputs)
{
    return (sk_watched_input **)(void *)inputs->by_due.data;
}

static bool is_before(const sk_watched_input *one, const sk_watched_input *other)
{
    return one->due != other->due ? one->due < other->due : one->identity < other->identity;
}

// Puts the input into the heap, where the place `at` is vacant.
static void settle(sk_rule_inputs *inputs, sk_watched_input *input, size_t at)
{
    sk_watched_input **heap = heap_of(inputs);
    size_t count = inputs->by_due.size / sizeof(sk_watched_input *);
    for (; at && is_before(input, heap[(at - 1) / 2]); at = (at - 1) / 2) {
        heap[at] = heap[(at - 1) / 2];
        heap[at]->place = at;
    }
    for (size_t child; (child = 2 * at + 1) < count; at = child) {
        child += child + 1 < count && is_before(heap[child + 1], heap[child]);
        if (!is_before(heap[child], input)) break;
        heap[at] = heap[child];
        heap[at]->place = at;
    }
    heap[at] = input;
    input->place = at;
}

void sk_inputs_plan(sk_rule_inputs *inputs, sk_watched_input *input, sk_ns due)
{
    if (input->due == due) return;
    if (input->due == SK_NEVER) {
        input->place = inputs->by_due.size / sizeof(sk_watched_input *);
        sk_buffer_append(&inputs->by_due, &input, sizeof(sk_watched_input *));
    }
    SK_ASSERT(heap_of(inputs)[input->place] == input);
    input->due = due;
    sk_watched_input *moved = input;
    if (due == SK_NEVER) {
        inputs->by_due.size -= sizeof(sk_watched_input *);
        moved = heap_of(inputs)[inputs->by_due.size / sizeof(sk_watched_input *)];
        if (moved == input) return;
    }
    settle(inputs, moved, input->place);
}

sk_watched_input *sk_inputs_earliest(const sk_rule_inputs *inputs)
{
    return inputs->by_due.size ? heap_of(inputs)[0] : NULL;
}
