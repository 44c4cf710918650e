// PUBLISH and SPUBLISH in a log entry: each replica hands the message to its node. Most messages take a way without
// the log (docs/programming/messages.md).
#include "redis/keyspace/data.h"
#include "redis/notice.h"
#include "redis/table.h"

static void publish(sk_command_call *call, enum sk_notice_kind kind)
{
    sk_notice message = {.kind = kind, .name = call->argv[1], .text = call->argv[2]};
    sk_notice_add(call->keyspace->machine.notices, &message);
    sk_audience *audience = call->context->audience;
    uint64_t steps = audience ? audience->steps : 0;
    sk_reply_integer(&call->reply, audience ? (int64_t)audience->count(audience, &message) : 0);
    if (audience) call->keyspace->machine.work += (audience->steps - steps) / SK_AUDIENCE_STEPS_OF_UNIT;
}

void sk_run_publish(sk_command_call *call)
{
    publish(call, SK_NOTICE_MESSAGE);
}

void sk_run_spublish(sk_command_call *call)
{
    publish(call, SK_NOTICE_SHARD_MESSAGE);
}

// In these spaces the node sends messages itself. One comes here only if it had to wait for the space to open.
void sk_merge_publish(sk_command_call *call)
{
    sk_reply_error(&call->reply, "TRYAGAIN the space was not open on this node yet: not published, try again");
}
