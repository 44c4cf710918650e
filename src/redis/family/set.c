// Sets.
#include "base/prng.h"
#include "redis/arguments.h"
#include "redis/table.h"
#include "redis/values.h"

static const enum sk_values_type SET = SK_VALUES_SET;

void sk_run_sadd(sk_command_call *call)
{
    uint64_t count;
    if (!sk_call_values(call, SET, &count)) return;
    int64_t added = 0;
    for (size_t i = 2; i < call->argc; i++)
        added += call->values->put(call, call->argv[1], SET, call->argv[i], (sk_slice){0});
    sk_reply_integer(&call->reply, added);
}

void sk_run_srem(sk_command_call *call)
{
    uint64_t count;
    if (!sk_call_values(call, SET, &count)) return;
    int64_t removed = 0;
    for (size_t i = 2; i < call->argc && count; i++)
        removed += call->values->remove(call, call->argv[1], SET, call->argv[i]);
    sk_reply_integer(&call->reply, removed);
}

void sk_run_scard(sk_command_call *call)
{
    uint64_t count;
    if (sk_call_values(call, SET, &count)) sk_reply_integer(&call->reply, (int64_t)count);
}

void sk_run_sismember(sk_command_call *call)
{
    uint64_t count;
    sk_slice nothing;
    if (!sk_call_values(call, SET, &count)) return;
    sk_reply_integer(&call->reply, count && call->values->get(call, call->argv[1], SET, call->argv[2], &nothing));
}

void sk_run_smismember(sk_command_call *call)
{
    uint64_t count;
    sk_slice nothing;
    if (!sk_call_values(call, SET, &count)) return;
    sk_reply_array(&call->reply, call->argc - 2);
    for (size_t i = 2; i < call->argc; i++)
        sk_reply_integer(&call->reply, count && call->values->get(call, call->argv[1], SET, call->argv[i], &nothing));
}

// `take` members from the index on.
static void reply_members(sk_command_call *call, uint64_t index, uint64_t take)
{
    sk_values_cursor cursor = {0};
    sk_slice name;
    sk_slice nothing;
    call->values->seek_at(&cursor, call, call->argv[1], SET, index);
    while (take-- && !call->reply.over && call->values->next(&cursor, &name, &nothing))
        sk_reply_bulk(&call->reply, name);
    call->values->end(&cursor);
}

void sk_run_smembers(sk_command_call *call)
{
    uint64_t count;
    if (!sk_call_values(call, SET, &count)) return;
    if (count > SK_VALUES_AT_ONCE) call->job = call->values->list(call, call->argv[1], SET, count, true, false);
    if (call->job) return;
    sk_reply_set(&call->reply, (size_t)count);
    if (count) reply_members(call, 0, count);
}

void sk_run_sscan(sk_command_call *call)
{
    sk_call_scan_values(call, SET);
}

void sk_run_srandmember(sk_command_call *call)
{
    sk_draw draw;
    uint64_t count;
    if (!sk_draw_parse(call, NULL, &draw) || !sk_call_values(call, SET, &count)) return;
    uint64_t uses = draw.wanted < 0 ? 0 - (uint64_t)draw.wanted : (uint64_t)draw.wanted;
    if (draw.wanted > 0 && uses > count) uses = count;
    if (!sk_call_key_uses(call, call->argv[1], uses) || !sk_draw_begin(call, &draw, count)) return;
    for (size_t i = 0; i < draw.size && !call->reply.over; i++) {
        reply_members(call, draw.index[i], 1);
        sk_keyspace_pace(call->keyspace, 1);
    }
    sk_draw_end(&draw);
}

// Takes random members out of an ordered space; a mergeable one refuses it, since two nodes would give out the same
// one.
void sk_run_spop(sk_command_call *call)
{
    int64_t wanted = 1;
    uint64_t count;
    if (call->argc > 3) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return;
    }
    if (call->argc == 3 && !sk_call_at_least(call, 2, 0, NULL, &wanted)) return;
    if (!sk_call_values(call, SET, &count)) return;
    sk_prng prng;
    sk_prng_init(&prng, call->context->seed);
    uint64_t size = (uint64_t)wanted < count ? (uint64_t)wanted : count;
    if (!sk_collection_allows(call, size) || !sk_call_key_uses(call, call->argv[1], size)) return;
    // The sizes of random members are not known beforehand: of very large ones it takes fewer than were asked for.
    size_t begin = call->reply.out->size, taken = 0;
    sk_buffer member = {0};
    for (; taken < size && call->reply.out->size - begin < SK_COLLECTION_BYTES_MAX; taken++, count--) {
        sk_keyspace_pace(call->keyspace, 1);
        sk_values_cursor cursor = {0};
        sk_slice name;
        sk_slice nothing;
        call->values->seek_at(&cursor, call, call->argv[1], SET, sk_prng_below(&prng, count));
        if (call->values->next(&cursor, &name, &nothing)) {
            sk_buffer_clear(&member);
            sk_buffer_append_slice(&member, name);
        }
        call->values->end(&cursor);
        sk_reply_bulk(&call->reply, sk_buffer_slice(&member));
        call->values->remove(call, call->argv[1], SET, sk_buffer_slice(&member));
    }
    sk_buffer_deinit(&member);
    if (call->argc == 3) sk_reply_insert_head(&call->reply, begin, sk_reply_set, taken);
    else if (!taken) sk_reply_null(&call->reply);
}
