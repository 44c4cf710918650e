// SPACE CHAIN: tip, forks and pool of a space that orders by mining, as this node sees them.
#include "server/command/family.h"

#include "base/words.h"
#include "protocol/mining.h"

static void pair_hex(sk_reply *reply, const char *name, const void *bytes, size_t size)
{
    sk_buffer text = {0};
    sk_text_append_hex(&text, bytes, size);
    sk_reply_text(reply, name);
    sk_reply_bulk(reply, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
}

static void reply_blocks(sk_reply *reply, const sk_mining_facts *facts)
{
    sk_reply_text(reply, "blocks");
    sk_reply_array(reply, facts->block_count);
    for (const sk_block_facts *block = facts->blocks; block < facts->blocks + facts->block_count; block++) {
        sk_reply_map(reply, 5);
        sk_pair_integer(reply, "height", block->height);
        pair_hex(reply, "hash", &block->hash, sizeof block->hash);
        sk_pair_integer(reply, "miner", block->miner);
        sk_pair_integer(reply, "bundles", block->bundles);
        sk_pair_text(reply, "state", block->side ? "side" : block->height > facts->final ? "tentative" : "final");
    }
}

void sk_node_run_space_chain(sk_node_call *call)
{
    const sk_space_record *record = sk_catalogue_by_name(&call->node->spaces.cache.known, call->argv[2]);
    const sk_space *space = record ? sk_spaces_find(&call->node->spaces, record->id) : NULL;
    sk_reply *reply = &call->reply;
    if (!space || space->closing || !space->protocol->mining) {
        sk_reply_errorf(reply, "ERR there is no chain space '%.*s'", SK_CALL_TEXT(call->argv[2]));
        return;
    }
    sk_mining_facts facts;
    space->protocol->mining->facts(space->replica, &facts);
    const char *why = space->protocol->status(space->replica).why;
    sk_reply_map(reply, 23);
    sk_pair_integer(reply, "tip", facts.tip);
    pair_hex(reply, "tip_hash", &facts.tip_hash, sizeof facts.tip_hash);
    sk_pair_integer(reply, "final", facts.final);
    pair_hex(reply, "final_hash", &facts.final_hash, sizeof facts.final_hash);
    sk_pair_integer(reply, "mining", facts.mining);
    sk_pair_text(reply, "why", why ? why : "");
    sk_pair_integer(reply, "power", facts.power);
    sk_pair_integer(reply, "power_reachable", facts.power_reachable);
    sk_pair_integer(reply, "side_blocks", facts.side_blocks);
    sk_pair_integer(reply, "orphans", facts.orphans);
    sk_pair_integer(reply, "pool_bundles", facts.pool_bundles);
    sk_pair_integer(reply, "pool_bytes", facts.pool_bytes);
    sk_pair_integer(reply, "mined", facts.mined);
    sk_pair_integer(reply, "reorganisations", facts.reorganisations);
    sk_pair_integer(reply, "deepest_reorganisation", facts.deepest_reorganisation);
    sk_pair_integer(reply, "refused", facts.refused);
    sk_pair_integer(reply, "refused_from", facts.refused_from);
    sk_pair_text(reply, "refused_why", facts.refused_why ? facts.refused_why : "");
    sk_pair_integer(reply, "disputed_by", facts.disputed_by);
    sk_pair_integer(reply, "unchecked", facts.unchecked);
    pair_hex(reply, "evidence", facts.evidence[0].data, facts.evidence[0].size);
    pair_hex(reply, "counter_evidence", facts.evidence[1].data, facts.evidence[1].size);
    reply_blocks(reply, &facts);
}
