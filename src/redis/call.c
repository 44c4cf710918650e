// What all families need of a call.
#include <inttypes.h>

#include "base/assert.h"
#include "base/level.h"
#include "redis/keyspace/admit.h"
#include "redis/part.h"
#include "resp/number.h"
#include "redis/table.h"

void sk_call_run(sk_command_call *call, sk_machine *machine, sk_command_run *run)
{
    const sk_buffer *out = call->reply.out;
    size_t before = out->size;
    if ((call->command->flags & SK_COMMAND_READ) && call->context->reply_max)
        call->reply.end = before + call->context->reply_max;
    uint64_t hits = machine->hits, misses = machine->misses;
    run(call);
    if (!(call->command->flags & SK_COMMAND_READ)) {
        machine->hits = hits;
        machine->misses = misses;
    }
    machine->work += call->argc + (out->size - before) / SK_WORK_BYTES + call->steps / SK_WORK_STEPS;
    if (call->reply.over) call->reply.out->size = before;
}

static int64_t offset_of_dates(const sk_command_call *call)
{
    return (int64_t)((uint64_t)call->context->wall_offset_ms - call->context->lead_ms);
}

uint64_t sk_call_deadline(const sk_command_call *call, int64_t wall_ms)
{
    int64_t deadline;
    call->keyspace->deadline_given = true;
    if (__builtin_sub_overflow(wall_ms, offset_of_dates(call), &deadline)) {
        deadline = wall_ms < 0 ? 1 : INT64_MAX;
    }
    return deadline < 1 ? 1 : (uint64_t)deadline;
}

int64_t sk_call_wall_of(const sk_command_call *call, uint64_t deadline)
{
    int64_t wall;
    return __builtin_add_overflow((int64_t)deadline, offset_of_dates(call), &wall) ? INT64_MAX : wall;
}

int64_t sk_call_left_ms(const sk_command_call *call, uint64_t deadline)
{
    uint64_t now = call->context->clock_ms;
    if (now < call->keyspace->clock_ms) now = call->keyspace->clock_ms;
    return deadline > now ? (int64_t)(deadline - now) : 0;
}

enum sk_found sk_call_string(sk_command_call *call, sk_slice key, sk_value *out)
{
    if (!sk_keyspace_find(call->keyspace, key, out)) {
        *out = (sk_value){0}; // not the value of a key that has expired and is still there
        return SK_ABSENT;
    }
    if ((out->tag & SK_TYPE_MASK) == SK_TYPE_STRING) return SK_FOUND;
    sk_reply_error(&call->reply, SK_ERR_WRONGTYPE);
    return SK_WRONG;
}

bool sk_call_may_run(sk_command_call *call)
{
    SK_EACH_PART (part, call->keyspace, allows)
        if (!part->allows(call)) return false;
    if (!(call->command->flags & SK_COMMAND_DENY_OOM) || call->context->admitted) return true;
    if (!sk_keyspace_is_full(call->keyspace, 0) && !sk_keyspace_is_protected(call->keyspace)) return true;
    sk_request request = {call->command, call->argc, call->argv};
    const char *refusal = sk_keyspace_refusal(call->keyspace, sk_request_uses_history(&request), 0);
    if (!refusal) refusal = sk_site_rations(call->keyspace, &request);
    if (!refusal) return true;
    SK_EACH_PART (part, NULL, makes_room)
        if (part->makes_room(call->keyspace, call->context, &request)) return true;
    sk_reply_error(&call->reply, refusal);
    return false;
}

// What Redis refuses too keeps its words. So do old entries, since replicas remember and compare replies.
static void refuse_size(sk_command_call *call, uint64_t size, uint64_t more)
{
    static const char too_long[] = "ERR string exceeds maximum allowed size (proto-max-bulk-len)";
    const uint64_t redis_max = (uint64_t)512 * 1024 * 1024;
    if (call->context->level < SK_LEVEL_3 || size > redis_max || more > redis_max - size)
        sk_reply_error(&call->reply, too_long);
    else
        sk_reply_errorf(&call->reply,
                        "%s: in this space %s makes at most %" PRIu64 " bytes, whatever the settings: use several keys",
                        too_long, call->command->name, call->keyspace->limits.value_size_max);
}

bool sk_call_may_grow(sk_command_call *call, uint64_t size, uint64_t more, uint64_t claimed)
{
    uint64_t max = call->keyspace->limits.value_size_max, grown = call->context->grown_max;
    if (size > max || more > max - size) {
        refuse_size(call, size, more);
        return false;
    }
    if (grown && (size > grown || more > grown - size)) {
        sk_reply_errorf(&call->reply,
                        "ERR %s makes strings of at most %" PRIu64
                        " bytes, since every node copies them: SET it anew, or use several keys",
                        call->command->name, grown);
        return false;
    }
    if (claimed && sk_keyspace_refusal(call->keyspace, false, claimed)) {
        sk_reply_error(&call->reply, SK_ERR_OOM);
        return false;
    }
    return !claimed || sk_admit_bytes(call, claimed);
}

bool sk_call_integer(sk_command_call *call, size_t index, int64_t *out)
{
    if (sk_number_parse(call->argv[index], out)) return true;
    sk_reply_error(&call->reply, SK_ERR_NOT_INTEGER);
    return false;
}

void sk_run_container(sk_command_call *call)
{
    (void)call;
    SK_UNREACHABLE(); // its subcommands run
}
