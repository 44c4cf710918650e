// Local changes. Each is encoded as an operation and applied like a peer's.
#include "base/assert.h"
#include "data/mergeable_overtake.h"
#include "data/mergeable_private.h"

// Loads the key's head into state->head and returns its tag.
static uint8_t load(sk_writer *writer, sk_slice key)
{
    sk_head_load(writer->state, key, &writer->state->head);
    return writer->state->loaded.tag;
}

static sk_dot next_dot(const sk_mergeable *state)
{
    SK_ASSERT(state->self);
    return (sk_dot){state->self, sk_vector_get(&state->seen, state->self) + 1};
}

// The piece is in state->change.
static void commit(sk_writer *writer, uint64_t counters)
{
    sk_mergeable *state = writer->state;
    size_t begin = writer->out->size;
    sk_dot dot = next_dot(state);
    sk_actor_write(dot.actor, writer->out);
    sk_write_varint(writer->out, dot.counter);
    sk_write_varint(writer->out, counters - 1);
    sk_write_sized(writer->out, sk_buffer_slice(&state->change));
    sk_operation operation;
    sk_slice bytes = sk_slice_make(writer->out->data + begin, writer->out->size - begin);
    int status = sk_operation_read(bytes, &operation);
    SK_ASSERT(status == 0 && operation.size == bytes.size);
    status = sk_mergeable_apply(state, &operation, writer->wall_ms);
    SK_ASSERT(status == 0);
}

static sk_sibling sibling_of(sk_writer *writer, sk_dot dot, sk_slice value)
{
    return (sk_sibling){.dot = dot, .stamp = sk_hlc_tick(&writer->state->clock, writer->wall_ms), .value = value};
}

typedef struct expiry {
    uint64_t deadline; // or a special value; 0: none
    uint64_t stamp;
} expiry;

static expiry beginning(const sk_writer *writer)
{
    // No stamp, so that it never overrides a deadline.
    return (expiry){.deadline = SK_BEGAN | (writer->wall_ms & (SK_BEGAN - 1))};
}

// An expiry stamped above all stamps seen at this key, so that it wins regardless of clocks.
static expiry expiry_now(sk_writer *writer, const sk_head *head, uint64_t deadline)
{
    uint64_t stamp = sk_hlc_tick(&writer->state->clock, writer->wall_ms);
    const sk_register *const seen[] = {&head->scalar.reg, &head->expiry};
    for (size_t r = 0; r < 2; r++) {
        for (size_t i = 0; i < seen[r]->count; i++) {
            uint64_t before = seen[r]->list[i].stamp;
            if (before >= stamp) stamp = before < UINT64_MAX ? before + 1 : before;
        }
    }
    return (expiry){deadline, stamp};
}

static void add_expiry(sk_register *reg, sk_dot dot, expiry expiry, uint8_t bytes[8])
{
    for (int i = 0; i < 8; i++) bytes[i] = (uint8_t)(expiry.deadline >> (56 - 8 * i));
    sk_register_add(reg, (sk_sibling){.dot = dot, .stamp = expiry.stamp, .value = sk_slice_make(bytes, 8)});
}

// Everything that was counted here is reset.
static void reset_tallies(sk_counter *counter)
{
    for (size_t i = 0; i < counter->count; i++) {
        sk_tally *one = &counter->list[i];
        one->reset = one->counter;
        one->plus_reset = one->plus;
        one->minus_reset = one->minus;
    }
}

// ---- Changes of the whole key: the operation is its new state ----

static void cover_dot(const sk_mergeable *state, sk_context *context, sk_dot dot)
{
    if (sk_seen_has((sk_seen){context, NULL}, dot)) return;
    if (sk_vector_has(&state->base, dot))
        sk_vector_raise(&context->vector, dot.actor, sk_vector_get(&state->base, dot.actor));
    else sk_dots_add(&context->dots, dot);
}

static void cover(const sk_mergeable *state, sk_context *context, const sk_register *reg)
{
    for (size_t i = 0; i < reg->count; i++) cover_dot(state, context, reg->list[i].dot);
}

static void cover_parts(sk_mergeable *state, sk_slice key, sk_context *context)
{
    sk_part_cursor cursor = {0};
    sk_slice name;
    sk_value value;
    sk_part_seek(&cursor, state, key, SK_SLOT_SET, 0);
    while (sk_part_next(&cursor, &name, &value)) {
        sk_reader reader = sk_reader_make(value.bytes);
        sk_dots_read(&state->dots, &reader);
        for (size_t i = 0; i < state->dots.count; i++) cover_dot(state, context, state->dots.list[i]);
    }
    sk_part_deinit(&cursor);
    sk_part_seek(&cursor, state, key, SK_SLOT_MAP, 0);
    while (sk_part_next(&cursor, &name, &value)) {
        sk_reader reader = sk_reader_make(value.bytes);
        sk_scalar_read(&state->scalar, &reader);
        cover(state, context, &state->scalar.reg);
    }
    sk_part_deinit(&cursor);
}

// The operation's context must cover everything it removes. The head's context lacks what base covers. It also lacks
// dots from a partly merged walk, whose base and contexts arrive last; those are added one by one.
static void cover_removed(sk_mergeable *state, sk_slice key, sk_head *head)
{
    if (head->parts || sk_may_overtake(state, &head->context)) sk_vector_join(&head->context.vector, &state->base);
    if (head->parts) cover_parts(state, key, &head->context);
    cover(state, &head->context, &head->scalar.reg);
    cover(state, &head->context, &head->expiry);
}

// Counter fields remain as dead tallies, which record the reset.
static uint64_t write_dead_fields(sk_mergeable *state, sk_slice key, sk_buffer *out)
{
    uint64_t count = 0;
    sk_part_cursor cursor = {0};
    sk_slice name;
    sk_value value;
    sk_part_seek(&cursor, state, key, SK_SLOT_MAP, 0);
    while (sk_part_next(&cursor, &name, &value)) {
        sk_reader reader = sk_reader_make(value.bytes);
        sk_scalar_read(&state->scalar, &reader);
        if (state->scalar.counter.count == 0) continue;
        sk_register_clear(&state->scalar.reg);
        reset_tallies(&state->scalar.counter);
        sk_buffer_clear(&state->part);
        sk_scalar_write(&state->scalar, true, &state->part);
        sk_piece_write_part(out, (sk_part_name){SK_SLOT_MAP, name}, sk_buffer_slice(&state->part));
        count++;
    }
    sk_part_deinit(&cursor);
    return count;
}

// May a peer still have a deadline that we have dropped, and that would apply to a write made now?
static bool is_before_dropped(const sk_writer *writer)
{
    return writer->wall_ms < writer->state->dropped_ms && writer->state->base.count;
}

// The head as loaded, emptied; with `value` or without.
static void replace(sk_writer *writer, sk_slice key, const sk_slice *value, expiry expiry)
{
    sk_mergeable *state = writer->state;
    sk_head *head = &state->head;
    sk_dot dot = next_dot(state);
    uint8_t bytes[8];
    uint64_t counters = 0;
    sk_buffer parts = {0};
    if (!state->loaded.tag && is_before_dropped(writer)) sk_vector_join(&head->context.vector, &state->base);
    cover_removed(state, key, head);
    uint64_t count = head->fields || head->parts > head->members ? write_dead_fields(state, key, &parts) : 0;
    sk_register_clear(&head->scalar.reg);
    sk_register_clear(&head->expiry);
    reset_tallies(&head->scalar.counter);
    if (value) {
        sk_sibling set = sibling_of(writer, (sk_dot){dot.actor, dot.counter + counters++}, *value);
        sk_register_add(&head->scalar.reg, set);
        if (expiry.stamp <= set.stamp) expiry.stamp = set.stamp + 1; // the deadline must win over its own value
    }
    if (expiry.deadline) add_expiry(&head->expiry, (sk_dot){dot.actor, dot.counter + counters++}, expiry, bytes);
    sk_buffer *out = &state->change;
    sk_buffer_clear(out);
    sk_piece_write_begin(out, SK_PIECE_FLAGS_END - 1, key, (sk_slice){0}, &head->context);
    sk_scalar_write(&head->scalar, true, out);
    sk_register_write(&head->expiry, out);
    sk_write_varint(out, count);
    sk_buffer_append_slice(out, sk_buffer_slice(&parts));
    sk_buffer_deinit(&parts);
    commit(writer, counters ? counters : 1);
}

void sk_change_set(sk_writer *writer, sk_slice key, sk_slice value, uint64_t deadline)
{
    load(writer, key);
    replace(writer, key, &value, deadline ? expiry_now(writer, &writer->state->head, deadline) : (expiry){0});
}

bool sk_change_clear(sk_writer *writer, sk_slice key)
{
    if (!load(writer, key)) return false;
    replace(writer, key, NULL, (expiry){0});
    return true;
}

void sk_change_clear_emptied(sk_writer *writer, sk_slice key)
{
    if (!load(writer, key) && sk_head_deadline(&writer->state->head)) replace(writer, key, NULL, (expiry){0});
}

void sk_change_begin(sk_writer *writer, sk_slice key)
{
    sk_value value;
    sk_slice entry = sk_key_entry(&writer->state->entry, key);
    bool found = sk_tree_get(&writer->state->keys, entry, &value);
    writer->begins = !found || !value.tag;
    bool expired = !writer->begins && value.meta && value.meta <= writer->wall_ms;
    if (found ? !expired : !is_before_dropped(writer)) return;
    writer->begins = false;
    load(writer, key);
    replace(writer, key, NULL, beginning(writer));
}

// The deadline keeps its old stamp, so that a later change of expiry wins and an earlier write still expires.
static void clear_expired(sk_writer *writer, sk_slice key)
{
    load(writer, key);
    const sk_head *head = &writer->state->head;
    replace(writer, key, NULL, (expiry){sk_head_deadline(head), sk_register_winner(&head->expiry)->stamp});
}

void sk_change_clear_due(sk_writer *writer, bool own, uint64_t until_ms, size_t budget)
{
    sk_mergeable *state = writer->state;
    sk_buffer key = {0};
    sk_slice first;
    while (budget-- && sk_mergeable_first_due(state, own, &first) <= until_ms) {
        sk_buffer_clear(&key);
        sk_buffer_append_slice(&key, first);
        clear_expired(writer, sk_buffer_slice(&key));
    }
    sk_buffer_deinit(&key);
}

// ---- Changes of one part: the operation has what it adds and names what it removes ----

// Removed dots are in state->dots. name NULL: no part.
static void write_partial(sk_writer *writer, sk_slice key, const sk_scalar *scalar, const sk_register *expiry,
                          const sk_part_name *name, sk_slice body)
{
    sk_mergeable *state = writer->state;
    sk_register began = {0};
    uint8_t bytes[8];
    if (writer->begins) {
        sk_dot dot = next_dot(state);
        add_expiry(&began, (sk_dot){dot.actor, dot.counter + 1}, beginning(writer), bytes);
        expiry = &began;
    }
    sk_context context = {.dots = state->dots};
    sk_buffer *out = &state->change;
    sk_buffer_clear(out);
    sk_piece_write_begin(out, 0, key, (sk_slice){0}, &context);
    sk_scalar_write(scalar, true, out);
    sk_register_write(expiry, out);
    sk_write_varint(out, name != NULL);
    if (name) sk_piece_write_part(out, *name, body);
    commit(writer, writer->begins ? 2 : 1);
    writer->begins = false;
    sk_register_deinit(&began);
}

static const sk_scalar no_scalar;
static const sk_register no_register;

static void remove_siblings(sk_mergeable *state, const sk_register *reg)
{
    sk_dots_clear(&state->dots);
    for (size_t i = 0; i < reg->count; i++) sk_dots_add(&state->dots, reg->list[i].dot);
}

bool sk_change_expire(sk_writer *writer, sk_slice key, uint64_t deadline)
{
    sk_mergeable *state = writer->state;
    uint8_t tag = load(writer, key);
    if (!tag || (!deadline && state->head.expiry.count == 0)) return false;
    uint8_t bytes[8];
    sk_register said = {0};
    remove_siblings(state, &state->head.expiry);
    add_expiry(&said, next_dot(state), expiry_now(writer, &state->head, deadline ? deadline : SK_NO_DEADLINE), bytes);
    write_partial(writer, key, &no_scalar, &said, NULL, (sk_slice){0});
    sk_register_deinit(&said);
    return true;
}

// Our tally in `counter` with `more` on top, alone in `out`.
static bool raise_tally(const sk_mergeable *state, const sk_counter *counter, sk_total more, sk_counter *out)
{
    sk_dot dot = next_dot(state);
    const sk_tally *old = sk_counter_find(counter, dot.actor);
    sk_tally tally = old && sk_tally_live(old) ? *old : (sk_tally){.actor = dot.actor, .birth = dot.counter};
    tally.counter = dot.counter;
    if (!sk_amount_add(more.negative ? &tally.minus : &tally.plus, more.amount)) return false;
    sk_counter_add(out, tally);
    return true;
}

bool sk_change_count(sk_writer *writer, sk_slice key, sk_total more)
{
    sk_mergeable *state = writer->state;
    load(writer, key);
    sk_scalar scalar = {0};
    bool fits = raise_tally(state, &state->head.scalar.counter, more, &scalar.counter);
    sk_dots_clear(&state->dots);
    if (fits) write_partial(writer, key, &scalar, &no_register, NULL, (sk_slice){0});
    sk_scalar_deinit(&scalar);
    return fits;
}

static void write_member(sk_writer *writer, sk_slice key, sk_slice member, bool add)
{
    sk_mergeable *state = writer->state;
    sk_dots dots = {0};
    if (add) sk_dots_add(&dots, next_dot(state));
    sk_buffer_clear(&state->part);
    sk_dots_write(&dots, &state->part);
    sk_dots_deinit(&dots);
    sk_part_name name = {SK_SLOT_SET, member};
    write_partial(writer, key, &no_scalar, &no_register, &name, sk_buffer_slice(&state->part));
}

bool sk_change_add_member(sk_writer *writer, sk_slice key, sk_slice member)
{
    bool was = sk_mergeable_has_member(writer->state, key, member); // its dots are in state->dots
    write_member(writer, key, member, true);
    return !was;
}

bool sk_change_remove_member(sk_writer *writer, sk_slice key, sk_slice member)
{
    bool was = sk_mergeable_has_member(writer->state, key, member);
    if (was) write_member(writer, key, member, false);
    return was;
}

static void write_field(sk_writer *writer, sk_slice key, sk_slice field, const sk_scalar *scalar)
{
    sk_mergeable *state = writer->state;
    sk_buffer_clear(&state->part);
    sk_scalar_write(scalar, true, &state->part);
    sk_part_name name = {SK_SLOT_MAP, field};
    write_partial(writer, key, &no_scalar, &no_register, &name, sk_buffer_slice(&state->part));
}

bool sk_change_set_field(sk_writer *writer, sk_slice key, sk_slice field, sk_slice value)
{
    sk_mergeable *state = writer->state;
    bool was = sk_mergeable_field(state, key, field, &state->scalar);
    remove_siblings(state, &state->scalar.reg);
    sk_register_clear(&state->scalar.reg);
    reset_tallies(&state->scalar.counter);
    sk_register_add(&state->scalar.reg, sibling_of(writer, next_dot(state), value));
    write_field(writer, key, field, &state->scalar);
    return !was;
}

bool sk_change_count_field(sk_writer *writer, sk_slice key, sk_slice field, sk_total more)
{
    sk_mergeable *state = writer->state;
    sk_mergeable_field(state, key, field, &state->scalar);
    sk_scalar scalar = {0};
    bool fits = raise_tally(state, &state->scalar.counter, more, &scalar.counter);
    sk_dots_clear(&state->dots);
    if (fits) write_field(writer, key, field, &scalar);
    sk_scalar_deinit(&scalar);
    return fits;
}

bool sk_change_remove_field(sk_writer *writer, sk_slice key, sk_slice field)
{
    sk_mergeable *state = writer->state;
    if (!sk_mergeable_field(state, key, field, &state->scalar)) return false;
    remove_siblings(state, &state->scalar.reg);
    sk_register_clear(&state->scalar.reg);
    reset_tallies(&state->scalar.counter);
    write_field(writer, key, field, &state->scalar);
    return true;
}
