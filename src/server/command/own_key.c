#include "server/command/own_key.h"

#include "base/words.h"
#include "node/engine/byzantine.h"
#include "node/env/operator.h"

// NULL: the error has been replied. A key that is in use stays, since spaces have checked their genesis against it.
static const sk_signer *own_signer(sk_node_call *call)
{
    sk_node *node = call->node;
    sk_operator *outside = node->env.config.outside;
    sk_signer stored = {0}, *used = &node->env.config.signer;
    const char *problem = NULL;
    if (!outside || !outside->ops->own_key) problem = "it has no place for one";
    else if (!outside->ops->own_key(outside, &stored)) problem = outside->problem;
    else if (!used->scheme) *used = stored;
    else if (memcmp(&used->pair, &stored.pair, sizeof stored.pair) != 0)
        problem = "signing.key has changed since its start";
    explicit_bzero(&stored, sizeof stored);
    if (problem) sk_reply_errorf(&call->reply, "ERR this node cannot use a key of its own: %s", problem);
    return problem ? NULL : used;
}

void sk_node_run_space_key(sk_node_call *call)
{
    const sk_signer *signer = own_signer(call);
    if (!signer) return;
    sk_buffer text = {0};
    sk_buffer_printf(&text, "%u:", call->node->env.identity.node);
    sk_text_append_hex(&text, signer->pair.public_key.bytes, SK_PUBLIC_KEY_SIZE);
    sk_reply_bulk(&call->reply, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
}

void sk_reply_own_signature(sk_node_call *call, const sk_space_record *record)
{
    const sk_signer *signer = own_signer(call);
    if (!signer) return;
    sk_genesis genesis = sk_byzantine_genesis(record);
    sk_signature signature;
    const char *problem = sk_genesis_sign(&genesis, signer, &signature);
    if (problem) {
        sk_reply_errorf(&call->reply, "ERR %s", problem);
        return;
    }
    sk_buffer text = {0};
    sk_text_append_hex(&text, signature.bytes, sizeof signature);
    sk_reply_bulk(&call->reply, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
}
