// Checks a block and adds it to the tree. One whose parent is unknown is an orphan, and waits for it. That only saves a
// round trip: catching up never depends on orphans (sync.c).
#include "base/alloc.h"
#include "protocol/chain/replica.h"

enum { ORPHANS_MAX = 64, ORPHANS_SIZE_MAX = 4 * 1024 * 1024 }; // of each miner

static bool refuse(sk_chain_replica *r, unsigned from, const char *why)
{
    r->counts.refused++;
    r->counts.refused_why = why;
    r->counts.refused_from = r->trust->nodes[from];
    return false;
}

static bool are_signed(const sk_chain_replica *r, sk_slice body)
{
    sk_reader reader = sk_reader_make(body);
    for (sk_chain_bundle bundle; sk_chain_bundle_read(&reader, &bundle);) {
        const sk_chain_bundle *checked = sk_chain_pool_find(r, bundle.origin, bundle.number);
        if (checked && sk_slice_equal(checked->bytes, bundle.bytes)) continue;
        if (!sk_chain_bundle_signed(r->trust, &bundle)) return false;
    }
    return true;
}

// What can be told only with its parent. Sets its state.
static const char *child_refused(const sk_chain_replica *r, sk_chain_block *block, const sk_chain_state *parent)
{
    const sk_chain_header *header = &block->header;
    if (header->time_ms > parent->time_ms && header->time_ms > r->wall_ms + SK_CHAIN_SKEW_MS)
        return "its time is more than 2 s ahead of this node's clock"; // we ask for it again
    if (!sk_chain_may_mine(&r->trust->terms, parent, header->miner))
        return "its miner is too far ahead of the majority";
    block->state = *parent;
    const char *why = sk_chain_state_advance(&block->state, header, sk_chain_body(block));
    if (why) return why;
    return are_signed(r, sk_chain_body(block)) ? NULL : "one of its bundles is not signed by its origin";
}

// Takes the block.
static bool attach(sk_chain_replica *r, unsigned from, sk_chain_block *block, const sk_chain_state *parent)
{
    const char *why = child_refused(r, block, parent);
    if (why) {
        sk_free(block);
        return refuse(r, from, why);
    }
    sk_chain_tree_add(r, block);
    sk_chain_finalise_under(r, &block->state);
    sk_chain_tree_choose(r);
    return true;
}

// Takes the block. Its miner's oldest make room.
static void keep_orphan(sk_chain_replica *r, sk_chain_block *block)
{
    size_t count = 1, size = block->size;
    for (size_t i = r->orphans.count; i; i--) {
        const sk_chain_block *other = sk_chain_block_at(&r->orphans, i - 1);
        if (other->header.miner != block->header.miner) continue;
        size += other->size;
        if (sk_chain_same(&other->header.point, &block->header.point) || ++count > ORPHANS_MAX ||
            size > ORPHANS_SIZE_MAX)
            sk_free(sk_chain_blocks_take(&r->orphans, i - 1));
    }
    *(sk_chain_block **)sk_ring_push(&r->orphans) = block;
}

static bool is_wanted(const sk_chain_replica *r, const sk_chain_point *point)
{
    return point->height > r->final.height && !sk_chain_find(r, point);
}

static void adopt_orphans(sk_chain_replica *r)
{
    for (size_t i = 0; i < r->orphans.count;) {
        const sk_chain_header *header = &sk_chain_block_at(&r->orphans, i)->header;
        const sk_chain_state *parent = sk_chain_find(r, &header->parent);
        if (!is_wanted(r, &header->point)) {
            sk_free(sk_chain_blocks_take(&r->orphans, i));
        } else if (parent) {
            attach(r, header->miner, sk_chain_blocks_take(&r->orphans, i), parent);
            i = 0;
        } else {
            i++;
        }
    }
}

bool sk_chain_accept(sk_chain_replica *r, unsigned from, sk_slice bytes, sk_chain_point *point)
{
    sk_reader reader = sk_reader_make(bytes);
    sk_chain_header header;
    if (!sk_chain_header_read(&reader, &header)) return refuse(r, from, "its header is malformed");
    *point = header.point;
    if (!is_wanted(r, point)) return true;
    sk_slice body = sk_read_bytes(&reader, sk_reader_left(&reader));
    if (body.size > SK_CHAIN_BODY_SIZE_MAX) return refuse(r, from, "it is too large");
    const char *why = sk_chain_header_refused(r->trust, &header);
    if (why) return refuse(r, from, why);
    sk_digest digest = sk_digest_of(body);
    if (!sk_digest_equal(&digest, &header.body))
        return refuse(r, from, "its bundles are not those that its header names");
    sk_chain_block *block = sk_chain_block_copy(&header, bytes);
    const sk_chain_state *parent = sk_chain_find(r, &header.parent);
    if (!parent) keep_orphan(r, block);
    else if (attach(r, from, block, parent)) adopt_orphans(r);
    else return false;
    return true;
}
