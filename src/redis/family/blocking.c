// The blocking pops as a key space runs them: the timeout is checked, and nothing waits (redis/blocking.h).
#include "redis/blocking.h"
#include "redis/arguments.h"
#include "redis/keyspace/list.h"
#include "redis/keyspace/zset.h"
#include "redis/table.h"

// Begins to change the first key that exists, and replies the head of an array with its name. NULL: all is replied.
static sk_branch *begin_pop(sk_command_call *call, enum sk_key_type type, size_t reply_count)
{
    if (!sk_call_timeout(call, call->argc - 1)) return NULL;
    for (size_t i = 1; i + 1 < call->argc; i++) {
        sk_branch *branch;
        if (sk_call_collection(call, call->argv[i], type, &branch) == SK_WRONG) return NULL;
        if (!branch) continue;
        sk_reply_array(&call->reply, reply_count);
        sk_reply_bulk(&call->reply, call->argv[i]);
        return sk_collection_begin(call->keyspace, call->argv[i], type);
    }
    sk_reply_null_array(&call->reply);
    return NULL;
}

static void pop_element(sk_command_call *call, bool last)
{
    sk_branch *list = begin_pop(call, SK_TYPE_LIST, 2);
    if (!list) return;
    sk_slice element;
    uint64_t index = last ? sk_collection_count(list) - 1 : 0;
    sk_list_at(list, index, &element);
    sk_reply_bulk(&call->reply, element);
    sk_list_remove(list, index);
    sk_collection_end(call->keyspace);
}

static void pop_member(sk_command_call *call, bool last)
{
    sk_branch *set = begin_pop(call, SK_TYPE_ZSET, 3);
    if (!set) return;
    double score;
    sk_reply_bulk(&call->reply, sk_zset_take(call->keyspace, set, last ? sk_collection_count(set) - 1 : 0, &score));
    sk_reply_double(&call->reply, score);
    sk_collection_end(call->keyspace);
}

// Behind the timeout these have the arguments of LMPOP and ZMPOP, whose errors come first.
static void pop_many(sk_command_call *call, const char *first, const char *last, sk_command_run *run)
{
    sk_many_pop ignored;
    call->argv++;
    call->argc--;
    if (sk_call_many_pop(call, first, last, &ignored) && sk_call_timeout(call, 0)) run(call);
    call->argv--;
    call->argc++;
}

void sk_run_blpop(sk_command_call *call)
{
    pop_element(call, false);
}

void sk_run_brpop(sk_command_call *call)
{
    pop_element(call, true);
}

void sk_run_bzpopmin(sk_command_call *call)
{
    pop_member(call, false);
}

void sk_run_bzpopmax(sk_command_call *call)
{
    pop_member(call, true);
}

void sk_run_blmpop(sk_command_call *call)
{
    pop_many(call, "left", "right", sk_run_lmpop);
}

void sk_run_bzmpop(sk_command_call *call)
{
    pop_many(call, "min", "max", sk_run_zmpop);
}

void sk_run_blmove(sk_command_call *call)
{
    if (sk_call_timeout(call, 5)) sk_run_lmove(call);
}

void sk_run_brpoplpush(sk_command_call *call)
{
    if (sk_call_timeout(call, 3)) sk_run_rpoplpush(call);
}
