// Mining: a few hashes in each tick, at the rate that the genesis gives this member.
#include "protocol/chain/replica.h"

enum { BYTES_KEPT = 4096, BEHIND_MAX = 1 };

unsigned sk_chain_reachable(const sk_chain_replica *r)
{
    unsigned members = r->recovering ? 0 : 1u << r->self;
    for (unsigned i = 0; i < r->trust->count; i++) {
        if (r->members[i].reported && !r->members[i].recovering) members |= 1u << i;
    }
    return members;
}

bool sk_chain_has_power(const sk_chain_replica *r, unsigned members)
{
    const sk_terms *terms = &r->trust->terms;
    return 100 * sk_chain_power_of(r, members) >= terms->power_min * terms->power_total;
}

// Rule 5. It needs no timeout: a side that is cut off stops after two blocks, however late its links notice.
static bool is_followed(const sk_chain_replica *r)
{
    unsigned members = sk_chain_reachable(r);
    for (unsigned i = 0; i < r->trust->count; i++) {
        const sk_chain_point *tip = &r->members[i].tip;
        bool close = sk_chain_holds(r, tip) && tip->height + BEHIND_MAX >= sk_chain_tip(r)->point.height;
        if (i != r->self && !close) members &= ~(1u << i);
    }
    return sk_chain_has_power(r, members);
}

bool sk_chain_should_mine(const sk_chain_replica *r)
{
    return r->running && !r->recovering && sk_chain_is_open(r) && is_followed(r) &&
           sk_chain_may_mine(&r->trust->terms, sk_chain_tip(r), r->self);
}

// Members take turns, a bundle at a time. The first turn moves on with the height.
static void fill_body(sk_chain_replica *r)
{
    sk_chain_state state = *sk_chain_tip(r);
    sk_buffer *body = &r->miner.body;
    sk_buffer_reset(body, BYTES_KEPT);
    unsigned count = r->trust->count;
    for (unsigned origin = (unsigned)(state.point.height % count), passed = 0; passed < count;
         origin = (origin + 1) % count) {
        const sk_chain_bundle *bundle = sk_chain_pool_find(r, origin, state.last[origin].number + 1);
        passed++;
        if (!bundle || !sk_chain_follows(bundle, &state.last[origin])) continue;
        if (body->size + bundle->bytes.size > SK_CHAIN_BODY_SIZE_MAX) continue;
        sk_buffer_append_slice(body, bundle->bytes);
        state.last[origin] = sk_chain_last_of(bundle);
        passed = 0;
    }
    r->miner.digest = sk_digest_of(sk_buffer_slice(body));
    r->miner.fresh = true;
}

static void publish(sk_chain_replica *r, sk_chain_header *header)
{
    sk_buffer block = {0}, blocks = {0};
    sk_chain_point point;
    sk_chain_header_sign(r->trust, header);
    sk_chain_header_write(&block, header);
    sk_buffer_append_slice(&block, sk_buffer_slice(&r->miner.body));
    sk_buffer_reset(&r->miner.body, BYTES_KEPT);
    r->miner.fresh = false;
    bool good = sk_chain_accept(r, r->self, sk_buffer_slice(&block), &point);
    SK_ASSERT(good);
    r->counts.mined++;
    sk_write_sized(&blocks, sk_buffer_slice(&block));
    sk_chain_send(r, SK_CHAIN_ALL, &(sk_chain_message){.kind = SK_CHAIN_BLOCKS, .bytes = sk_buffer_slice(&blocks)});
    sk_buffer_deinit(&block);
    sk_buffer_deinit(&blocks);
}

// A late tick makes up for a block's time at most.
static uint64_t take_attempts(sk_chain_replica *r)
{
    sk_ns each = SK_S / ((sk_ns)SK_CHAIN_HASHES_A_SECOND * r->trust->terms.power[r->self]);
    if (r->now - r->miner.since > sk_chain_block_time(r)) r->miner.since = r->now - sk_chain_block_time(r);
    uint64_t attempts = (r->now - r->miner.since + each - 1) / each;
    r->miner.since += attempts * each;
    return attempts;
}

void sk_chain_mine(sk_chain_replica *r)
{
    SK_ASSERT(r->miner.since < r->now);
    if (!r->miner.fresh) fill_body(r);
    const sk_chain_state *tip = sk_chain_tip(r);
    sk_chain_header header = {.point.height = tip->point.height + 1,
                              .parent = tip->point,
                              .time_ms = r->wall_ms > tip->time_ms ? r->wall_ms : tip->time_ms,
                              .nonce = r->miner.nonce,
                              .miner = r->self,
                              .body = r->miner.digest};
    bool found = sk_chain_try(&header, sk_chain_target(&r->trust->terms), take_attempts(r));
    r->miner.nonce = header.nonce;
    if (found) publish(r, &header);
}
