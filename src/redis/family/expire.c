// Deadlines. Clients speak of wall time; the key space keeps times of the space's own clock.
#include "base/level.h"
#include "redis/arguments.h"
#include "redis/family/generic.h"
#include "redis/part.h"
#include "redis/table.h"

// What the holder of a lock needs to renew it in one step. Only the relative forms take it, from level 6 on.
typedef struct renewal {
    const sk_slice *expected; // IFEQ: the key must hold this string
    bool adds;                // ADD: the time counts from the present deadline
} renewal;

static bool parse_renewal(const sk_command_call *call, size_t *at, renewal *out)
{
    if (!out || call->context->level < SK_LEVEL_6) return false;
    if (sk_call_is(call, *at, "add")) out->adds = true;
    else if (sk_call_is(call, *at, "ifeq") && *at + 1 < call->argc) out->expected = &call->argv[++*at];
    else return false;
    return true;
}

static bool parse_conditions(sk_command_call *call, uint32_t *out, renewal *renew)
{
    *out = 0;
    for (size_t i = 3; i < call->argc; i++) {
        if (parse_renewal(call, &i, renew)) continue;
        uint32_t found = sk_expiry_condition_of(call->argv[i]);
        if (!found) {
            sk_slice option = call->argv[i];
            int size = option.size < INT32_MAX ? (int)option.size : INT32_MAX;
            sk_reply_errorf(&call->reply, "ERR Unsupported option %.*s", size, (const char *)option.data);
            return false;
        }
        *out |= found;
    }
    if (renew && renew->adds) *out |= SK_IF_SET;
    const char *problem = NULL;
    if ((*out & SK_IF_NONE) && (*out & (SK_IF_SET | SK_IF_LATER | SK_IF_EARLIER))) {
        problem = "ERR NX and XX, GT or LT options at the same time are not compatible";
    } else if ((*out & SK_IF_LATER) && (*out & SK_IF_EARLIER)) {
        problem = "ERR GT and LT options at the same time are not compatible";
    }
    if (problem) sk_reply_error(&call->reply, problem);
    return !problem;
}

static void expire(sk_command_call *call, int64_t unit_ms, bool relative)
{
    uint32_t conditions;
    int64_t time;
    renewal renew = {0};
    sk_value value;
    if (!parse_conditions(call, &conditions, relative ? &renew : NULL) || !sk_call_integer(call, 2, &time)) return;
    if (renew.expected && sk_call_string(call, call->argv[1], &value) == SK_WRONG) return;
    bool overflow = __builtin_mul_overflow(time, unit_ms, &time);
    if (!overflow && renew.adds && sk_keyspace_find(call->keyspace, call->argv[1], &value))
        overflow = __builtin_add_overflow(time, sk_call_left_ms(call, value.meta), &time);
    if (!overflow && relative) overflow = __builtin_add_overflow(time, sk_call_date_ms(call), &time);
    if (overflow) {
        sk_reply_errorf(&call->reply, "ERR invalid expire time in '%s' command", call->command->name);
        return;
    }
    uint64_t deadline = sk_call_deadline(call, time);
    bool set = sk_keyspace_find(call->keyspace, call->argv[1], &value) &&
               (!renew.expected || sk_slice_equal(value.bytes, *renew.expected)) &&
               sk_expiry_conditions_hold(conditions, value.meta, deadline);
    if (set && deadline <= call->keyspace->clock_ms) (void)sk_site_releases(call, call->argv[1], NULL); // as DEL does
    if (set) sk_keyspace_set_deadline(call->keyspace, call->argv[1], deadline);
    sk_reply_integer(&call->reply, set);
}

void sk_run_expire(sk_command_call *call)
{
    expire(call, 1000, true);
}

void sk_run_pexpire(sk_command_call *call)
{
    expire(call, 1, true);
}

void sk_run_expireat(sk_command_call *call)
{
    expire(call, 1000, false);
}

void sk_run_pexpireat(sk_command_call *call)
{
    expire(call, 1, false);
}

void sk_run_persist(sk_command_call *call)
{
    sk_value value;
    bool had = sk_keyspace_find(call->keyspace, call->argv[1], &value) && value.meta;
    if (had) sk_keyspace_set_deadline(call->keyspace, call->argv[1], 0);
    sk_reply_integer(&call->reply, had);
}

enum { NO_KEY = -2, NO_DEADLINE = -1 };

// Rounded to the nearest, as Redis does.
static int64_t in_unit(int64_t ms, int64_t unit_ms)
{
    return ms / unit_ms + (2 * (ms % unit_ms) >= unit_ms);
}

static void reply_left(sk_command_call *call, int64_t unit_ms)
{
    sk_value value;
    if (!sk_generic_find(call->keyspace, call->argv[1], &value)) {
        sk_reply_integer(&call->reply, NO_KEY);
        return;
    }
    int64_t left = sk_call_left_ms(call, value.meta);
    sk_reply_integer(&call->reply, value.meta ? in_unit(left, unit_ms) : NO_DEADLINE);
}

static void reply_wall(sk_command_call *call, int64_t unit_ms)
{
    sk_value value;
    if (!sk_generic_find(call->keyspace, call->argv[1], &value)) {
        sk_reply_integer(&call->reply, NO_KEY);
        return;
    }
    int64_t wall = sk_call_wall_of(call, value.meta);
    sk_reply_integer(&call->reply, value.meta ? in_unit(wall, unit_ms) : NO_DEADLINE);
}

void sk_run_ttl(sk_command_call *call)
{
    reply_left(call, 1000);
}

void sk_run_pttl(sk_command_call *call)
{
    reply_left(call, 1);
}

void sk_run_expiretime(sk_command_call *call)
{
    reply_wall(call, 1000);
}

void sk_run_pexpiretime(sk_command_call *call)
{
    reply_wall(call, 1);
}
