#include "site/rules/node/inputs.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "site/rules/node/holes.h"
#include "site/rules/node/delta_coder.h"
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

static void add(sk_rule_inputs *inputs, sk_watched_input *input, sk_ns due)
{
    input->due = SK_NEVER;
    list(inputs->readers, reader_key(inputs, input), input);
    list(&inputs->by_group, group_key(input), input);
    sk_inputs_plan(inputs, input, due);
}

static void free_input(sk_watched_input *input)
{
    sk_free(input->holes);
    sk_free(input);
}

sk_watched_input *sk_inputs_take(sk_rule_inputs *inputs, const sk_watched_input *wanted)
{
    sk_watched_input *input;
    if (!sk_ordered_get(inputs->readers, reader_key(inputs, wanted), &input, sizeof(sk_watched_input *))) {
        SK_ASSERT(!inputs->packed.size);
        input = sk_alloc(sizeof *input);
        *input = *wanted;
        input->key.data = sk_input_texts_hold(inputs->texts, wanted->key, wanted->labels);
        input->labels.data = input->key.data + input->key.size;
        add(inputs, input, SK_NEVER);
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
        sk_input_texts_release(inputs->texts, input->key.data);
        free_input(input);
    }
}

typedef struct flat_input {
    sk_watched_input input;
    sk_holes holes;
    uint64_t has_holes;
} flat_input;
_Static_assert(sizeof(flat_input) <= SK_DELTA_CODER_SIZE_MAX, "an input can be packed");

static void pack_input(sk_delta_coder *last, const sk_watched_input *input, sk_buffer *out)
{
    flat_input flat = {*input, .has_holes = input->holes != NULL};
    if (input->holes) flat.holes = *input->holes;
    // Unpacking finds these again.
    flat.input.place = 0;
    flat.input.labels.data = NULL;
    flat.input.holes = NULL;
    sk_delta_coder_write(last, &flat, sizeof flat, out);
}

static sk_watched_input *unpack_input(sk_delta_coder *last, sk_reader *reader)
{
    flat_input flat;
    sk_delta_coder_read(last, reader, &flat, sizeof flat);
    sk_watched_input *input = sk_alloc(sizeof *input);
    *input = flat.input;
    input->labels.data = input->key.data + input->key.size;
    if (flat.has_holes) input->holes = memcpy(sk_alloc(sizeof flat.holes), &flat.holes, sizeof flat.holes);
    return input;
}

// Packed inputs go on holding their texts.
static void remove_all(sk_rule_inputs *inputs, bool packs)
{
    sk_delta_coder last = {0};
    sk_tree_cursor cursor;
    sk_ordered_seek(&inputs->by_group, (sk_ordered_key){0}, &cursor);
    for (sk_watched_input *input; sk_ordered_step(&cursor, NULL, &input, sizeof(sk_watched_input *));) {
        sk_ordered_remove(inputs->readers, reader_key(inputs, input));
        if (packs) pack_input(&last, input, &inputs->packed);
        else sk_input_texts_release(inputs->texts, input->key.data);
        free_input(input);
    }
    sk_ordered_clear(&inputs->by_group);
    sk_buffer_deinit(&inputs->by_due);
}

void sk_inputs_clear(sk_rule_inputs *inputs)
{
    sk_delta_coder last = {0};
    for (sk_reader reader = sk_reader_make(sk_buffer_slice(&inputs->packed)); sk_reader_left(&reader);) {
        sk_watched_input *input = unpack_input(&last, &reader);
        sk_input_texts_release(inputs->texts, input->key.data);
        free_input(input);
    }
    sk_buffer_deinit(&inputs->packed);
    remove_all(inputs, false);
    inputs->survey = 0;
    inputs->polled_ms = 0;
}

uint64_t sk_inputs_bytes(const sk_rule_inputs *inputs)
{
    enum { ENTRIES_BYTES = 128 }; // in the maps and the heap
    return inputs->by_group.tree.count * (sizeof(sk_watched_input) + ENTRIES_BYTES);
}

void sk_inputs_pack(sk_rule_inputs *inputs)
{
    sk_buffer *packed = &inputs->packed;
    SK_ASSERT(!packed->size && inputs->by_group.tree.count);
    remove_all(inputs, true);
    // Shrinking it in place would leave a hole in the heap behind each rule.
    uint8_t *fitted = memcpy(sk_alloc(packed->size), packed->data, packed->size);
    sk_free(packed->data);
    packed->data = fitted;
    packed->capacity = packed->size;
}

void sk_inputs_unpack(sk_rule_inputs *inputs)
{
    sk_delta_coder last = {0};
    for (sk_reader reader = sk_reader_make(sk_buffer_slice(&inputs->packed)); sk_reader_left(&reader);) {
        sk_watched_input *input = unpack_input(&last, &reader);
        add(inputs, input, input->due);
    }
    sk_buffer_deinit(&inputs->packed);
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
