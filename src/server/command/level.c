// NODE LEVEL [RAISE]: the cluster's level (members/level.h), and the highest that each member's program has.
#include "server/command/family.h"

#include "base/alloc.h"
#include "node/client/wait.h"
#include "node/members/level.h"

typedef struct raising {
    sk_wait wait;
    sk_members *members;
} raising;

static enum sk_wait_result poll_raising(sk_wait *wait, sk_reply *reply, bool late)
{
    sk_members *members = SK_CONTAINER(wait, raising, wait)->members;
    char why[SK_LEVEL_WHY_MAX];
    enum sk_level_answer answer = sk_level_need(members, SK_LEVEL, why, sizeof why);
    if (answer == SK_LEVEL_WAIT) {
        wait->deadline = members->pledge.until;
        return SK_WAIT_ON;
    }
    if (answer == SK_LEVEL_REACHED) sk_reply_simple(reply, "OK");
    else sk_reply_error(reply, why);
    return SK_WAIT_DONE;
}

static void close_raising(sk_wait *wait)
{
    sk_free(SK_CONTAINER(wait, raising, wait));
}

static void reply_levels(sk_reply *reply, sk_members *members)
{
    sk_reply_map(reply, 2);
    sk_pair_integer(reply, "level", members->env->level);
    sk_reply_text(reply, "programs");
    sk_reply_array(reply, members->count);
    for (uint32_t i = 0; i < members->count; i++) {
        const sk_peer *peer = sk_members_peer(members, members->list[i].id);
        sk_reply_map(reply, 2);
        sk_pair_integer(reply, "id", members->list[i].id);
        sk_pair_integer(reply, "level", peer ? peer->feature_level : SK_LEVEL); // 0: not met since our start
    }
}

void sk_node_run_node_level(sk_node_call *call)
{
    static const sk_wait_ops ops = {.poll = poll_raising, .close = close_raising};
    if (call->argc == 2) {
        reply_levels(&call->reply, &call->node->members);
    } else if (call->argc == 3 && sk_slice_equal_nocase(call->argv[2], "raise")) {
        raising *self = sk_alloc_zeroed(sizeof *self);
        self->members = &call->node->members;
        sk_wait_init(&self->wait, &ops, SK_WAIT_TURNS, call->node->env.now + call->node->env.config.request_timeout);
        sk_wait_begin(&self->wait, call->client, call->slot);
    } else {
        sk_reply_error(&call->reply, "ERR syntax error");
    }
}
