// SPACE TRUST and SPACE CALL: the node's side of a client that believes no single member (client/signed.h).
#include "server/command/family.h"

#include "base/words.h"
#include "node/engine/byzantine.h"
#include "node/space/rights.h"
#include "node/space/untrusted.h"

// NULL: the error has been replied.
static sk_engine *named_engine(sk_node_call *call)
{
    const sk_space_record *record = sk_catalogue_by_name(&call->node->spaces.cache.known, call->argv[2]);
    sk_space *space = record ? sk_spaces_find(&call->node->spaces, record->id) : NULL;
    if (!space || space->closing || !sk_engine_of(space)->byzantine) {
        sk_reply_errorf(&call->reply, "ERR there is no space '%.*s' with a signed genesis",
                        SK_CALL_TEXT(call->argv[2]));
        return NULL;
    }
    if (space->protocol->mining) {
        sk_reply_errorf(&call->reply, "ERR a %s space signs no replies: keep a ledger in it for evidence",
                        space->protocol->name);
        return NULL;
    }
    if (space->status.leader) return sk_engine_of(space);
    sk_reply_errorf(&call->reply, "ERR %s", space->status.why);
    return NULL;
}

// "NAME DOMAIN MEMBERS"
void sk_node_run_space_trust(sk_node_call *call)
{
    const sk_engine *engine = named_engine(call);
    if (!engine) return;
    const sk_trust *trust = &engine->byzantine->trust;
    sk_buffer text = {0};
    sk_buffer_printf(&text, "%s ", engine->space.name);
    sk_text_append_hex(&text, trust->domain.bytes, sizeof trust->domain);
    for (unsigned i = 0; i < trust->count; i++) {
        sk_buffer_printf(&text, "%c%u:", i ? ',' : ' ', trust->nodes[i]);
        sk_text_append_hex(&text, trust->keys[i].bytes, sizeof trust->keys[i]);
    }
    sk_reply_bulk(&call->reply, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
}

// SPACE CALL name nonce deadline command [argument ...]
void sk_node_run_space_call(sk_node_call *call)
{
    sk_engine *engine = named_engine(call);
    if (!engine) return;
    sk_request request = {.argc = call->argc - 5, .argv = call->argv + 5};
    request.command = sk_command_select(request.argc, request.argv, &call->reply);
    if (!request.command || !sk_space_allows_request(&engine->space, call->client->caller, &request, &call->reply))
        return;
    if (engine->space.env->level < sk_command_level(request.command)) {
        sk_reply_errorf(&call->reply, "ERR '%s' needs cluster level %u: see NODE LEVEL RAISE", request.command->name,
                        sk_command_level(request.command));
        return;
    }
    if (sk_proposals_full(&engine->pending.proposals)) {
        sk_reply_error(&call->reply, "BUSY too many requests wait for this space");
        return;
    }
    sk_buffer order = {0};
    sk_write_u8(&order, SK_ORDER_CALL);
    sk_command_encode(&order, call->argc - 3, call->argv + 3);
    sk_task task = {.client = call->client, .slot = call->slot, .command = sk_buffer_slice(&order), .resp = 2};
    call->deferred = true;
    sk_proposals_add(&engine->pending.proposals, &(sk_proposal){.task = task, .control = true}, NULL);
    sk_buffer_deinit(&order);
}
