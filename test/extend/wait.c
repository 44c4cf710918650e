// A new kind of waiting. ZZAWAIT space ms: answers 1 as soon as this node knows the space, or 0 after the timeout.
#include "base/alloc.h"
#include "node/client/wait.h"
#include "server/command/family.h"
#include "resp/number.h"

typedef struct await {
    sk_wait wait;
    const sk_node *node;
    char name[SK_SPACE_NAME_MAX + 1];
} await;

static enum sk_wait_result poll_await(sk_wait *wait, sk_reply *reply, bool late)
{
    const await *self = SK_CONTAINER(wait, await, wait);
    bool known = sk_catalogue_by_name(&self->node->spaces.cache.known, sk_slice_text(self->name)) != NULL;
    if (!known && !late) return SK_WAIT_ON;
    sk_reply_integer(reply, known);
    return SK_WAIT_DONE;
}

static void close_await(sk_wait *wait)
{
    sk_free(SK_CONTAINER(wait, await, wait));
}

void sk_node_run_zzawait(sk_node_call *call)
{
    static const sk_wait_ops ops = {.poll = poll_await, .close = close_await};
    int64_t ms;
    if (!sk_number_parse(call->argv[2], &ms) || ms < 0 || ms > INT32_MAX) {
        sk_reply_error(&call->reply, "ERR timeout is out of range");
        return;
    }
    await *self = sk_alloc_zeroed(sizeof *self);
    self->node = call->node;
    sk_call_set_text(self->name, sizeof self->name, call->argv[1]);
    sk_wait_init(&self->wait, &ops, SK_WAIT_TURNS, call->node->env.now + (sk_ns)ms * SK_MS);
    sk_wait_begin(&self->wait, call->client, call->slot);
}
