// Server commands: time, roles, WAIT.
#include "server/command/family.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/alloc.h"
#include "node/client/wait.h"
#include "server/command/acks.h"
#include "node/members/wall.h"
#include "resp/number.h"
#include "resp/pairs.h"

// ---- Time ----

// Programs compute deadlines from it. So while the site goes by no clock, it tells the time by which those end.
void sk_node_run_time(sk_node_call *call)
{
    sk_wall wall = sk_wall_look(&call->node->members);
    uint64_t us = wall.is_counted ? (wall.now_ms - wall.lead_ms) * 1000
                                  : call->node->env.host->ops->wall_us(call->node->env.host);
    char text[24];
    sk_reply_array(&call->reply, 2);
    snprintf(text, sizeof text, "%" PRIu64, us / 1000000);
    sk_reply_text(&call->reply, text);
    snprintf(text, sizeof text, "%" PRIu64, us % 1000000);
    sk_reply_text(&call->reply, text);
}

void sk_node_run_lastsave(sk_node_call *call)
{
    sk_reply_integer(&call->reply, (int64_t)(sk_wall_own_ms(&call->node->members) / 1000));
}

typedef struct replicas_wait {
    sk_wait wait;
    sk_acks *acks;
} replicas_wait;

static enum sk_wait_result poll_replicas(sk_wait *wait, sk_reply *reply, bool late)
{
    const sk_acks *acks = SK_CONTAINER(wait, replicas_wait, wait)->acks;
    int64_t count = sk_acks_count(acks);
    if (count < acks->wanted && !late) return SK_WAIT_ON;
    sk_acks_answered(acks, wait->client, count);
    sk_reply_integer(reply, count);
    return SK_WAIT_DONE;
}

static void close_replicas(sk_wait *wait)
{
    replicas_wait *waits = SK_CONTAINER(wait, replicas_wait, wait);
    sk_free(waits->acks);
    sk_free(waits);
}

// As in Redis, but never longer than request-timeout.
void sk_node_run_wait(sk_node_call *call)
{
    int64_t replicas, timeout_ms;
    if (!sk_number_parse(call->argv[1], &replicas)) {
        sk_reply_error(&call->reply, SK_ERR_NOT_INTEGER);
    } else if (!sk_number_parse(call->argv[2], &timeout_ms)) {
        sk_reply_error(&call->reply, "ERR timeout is not an integer or out of range");
    } else if (timeout_ms < 0) {
        sk_reply_error(&call->reply, "ERR timeout is negative");
    } else if (timeout_ms > INT64_MAX / 2) { // Redis adds its clock to it
        sk_reply_error(&call->reply, "ERR timeout is out of range");
    } else {
        sk_acks *acks = sk_acks_begin(call->node, call->client, replicas);
        int64_t count = sk_acks_count(acks);
        if (count >= replicas) {
            sk_acks_answered(acks, call->client, count);
            sk_free(acks);
            sk_reply_integer(&call->reply, count);
            return;
        }
        sk_ns most = call->node->env.config.request_timeout;
        bool bounded = timeout_ms > 0 && (uint64_t)timeout_ms < most / SK_MS;
        static const sk_wait_ops ops = {.poll = poll_replicas, .close = close_replicas};
        replicas_wait *waits = sk_alloc_zeroed(sizeof *waits);
        waits->acks = acks;
        sk_wait_init(&waits->wait, &ops, SK_WAIT_TURNS,
                     call->node->env.now + (bounded ? (sk_ns)timeout_ms * SK_MS : most));
        sk_wait_begin(&waits->wait, call->client, call->slot);
    }
}

// ---- What is not kept ----

void sk_node_run_debug(sk_node_call *call)
{
    sk_reply_error(&call->reply, "ERR DEBUG command not allowed.");
}

void sk_node_run_module_list(sk_node_call *call)
{
    sk_reply_array(&call->reply, 0);
}
