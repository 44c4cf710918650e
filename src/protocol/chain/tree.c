// The best chain, which is also the log on disk, and the side branches above the final block, which are only in memory.
#include "base/alloc.h"
#include "protocol/chain/replica.h"

// Beyond these, all side branches but the newest are forgotten. One that matters is fetched again.
enum { SIDE_COUNT_MAX = 2 * SK_CHAIN_WINDOW, SIDE_SIZE_MAX = 32 * 1024 * 1024 };

sk_chain_block *sk_chain_block_copy(const sk_chain_header *header, sk_slice bytes)
{
    SK_ASSERT(bytes.size >= SK_CHAIN_HEADER_SIZE);
    sk_chain_block *block = sk_alloc(sizeof *block + bytes.size);
    block->header = *header;
    block->size = bytes.size;
    memcpy(block->bytes, bytes.data, bytes.size);
    return block;
}

static void push(sk_ring *blocks, sk_chain_block *block)
{
    *(sk_chain_block **)sk_ring_push(blocks) = block;
}

// The others keep their order.
sk_chain_block *sk_chain_blocks_take(sk_ring *blocks, size_t index)
{
    sk_chain_block *block = sk_chain_block_at(blocks, index);
    for (; index; index--) *(sk_chain_block **)sk_ring_at(blocks, index) = sk_chain_block_at(blocks, index - 1);
    sk_ring_pop_front(blocks, 1);
    return block;
}

void sk_chain_blocks_clear(sk_ring *blocks)
{
    while (blocks->count) sk_free(sk_chain_blocks_take(blocks, 0));
}

// `side.count` if it is not there.
static size_t side_index(const sk_chain_replica *r, const sk_chain_point *point)
{
    size_t index = 0;
    while (index < r->side.count && !sk_chain_same(&sk_chain_block_at(&r->side, index)->header.point, point)) index++;
    return index;
}

const sk_chain_state *sk_chain_find(const sk_chain_replica *r, const sk_chain_point *point)
{
    if (sk_chain_holds(r, point)) return sk_chain_state_at(r, point->height);
    size_t index = side_index(r, point);
    return index < r->side.count ? &sk_chain_block_at(&r->side, index)->state : NULL;
}

// ---- The log ----

static void log_push(sk_chain_replica *r, sk_chain_block *block)
{
    SK_ASSERT(sk_chain_same(&block->header.parent, &sk_chain_tip(r)->point));
    push(&r->log, block);
    r->log_size += sizeof *block + block->size;
}

static sk_chain_block *log_pop(sk_chain_replica *r)
{
    sk_chain_block *block = sk_chain_block_at(&r->log, r->log.count - 1);
    sk_ring_pop_back(&r->log, 1);
    r->log_size -= sizeof *block + block->size;
    return block;
}

void sk_chain_tree_shorten(sk_chain_replica *r, uint64_t height_max, size_t size_max)
{
    uint64_t height = r->base.point.height;
    while (height < height_max && r->log_size > size_max)
        r->log_size -= sizeof(sk_chain_block) + sk_chain_logged(r, ++height)->size;
    sk_buffer trails = {0};
    sk_chain_trails_write(r, sk_chain_state_at(r, height), &trails);
    sk_buffer_deinit(&r->trails);
    r->trails = trails;
    while (r->base.point.height < height) {
        sk_chain_block *block = sk_chain_blocks_take(&r->log, 0);
        r->base = block->state;
        sk_free(block);
    }
}

void sk_chain_tree_reset(sk_chain_replica *r, const sk_chain_state *base, sk_slice trails)
{
    sk_chain_blocks_clear(&r->log);
    sk_chain_blocks_clear(&r->side);
    r->log_size = 0;
    r->base = *base;
    sk_buffer_set(&r->trails, trails);
}

// TRUNCATE needs no handling: a block at its height follows it. One that does not continue the log belongs to a chain
// that a snapshot has replaced.
void sk_chain_recover_block(sk_chain_replica *r, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    sk_chain_header header;
    if (!sk_chain_header_read(&reader, &header)) return;
    while (r->log.count && sk_chain_tip(r)->point.height >= header.point.height) sk_free(log_pop(r));
    if (!sk_chain_holds(r, &header.parent)) return;
    sk_chain_block *block = sk_chain_block_copy(&header, payload);
    block->state = *sk_chain_tip(r);
    if (sk_chain_state_advance(&block->state, &header, sk_chain_body(block))) sk_free(block);
    else log_push(r, block);
}

// ---- Branches ----

// Moves the side blocks from `point` down to `branch`, highest first. Returns the height at which they join the log.
static uint64_t take_branch(sk_chain_replica *r, sk_chain_point point, sk_ring *branch)
{
    sk_ring_init(branch, sizeof(sk_chain_block *));
    while (!sk_chain_holds(r, &point)) {
        sk_chain_block *block = sk_chain_blocks_take(&r->side, side_index(r, &point));
        push(branch, block);
        point = block->header.parent;
    }
    return point.height;
}

void sk_chain_tree_add(sk_chain_replica *r, sk_chain_block *block)
{
    SK_ASSERT(block->header.point.height > r->final.height);
    push(&r->side, block);
    size_t size = 0;
    for (size_t i = 0; i < r->side.count; i++) size += sk_chain_block_at(&r->side, i)->size;
    if (r->side.count <= SIDE_COUNT_MAX && size <= SIDE_SIZE_MAX) return;
    sk_ring branch;
    take_branch(r, block->header.point, &branch);
    sk_chain_blocks_clear(&r->side);
    for (size_t i = branch.count; i; i--) push(&r->side, sk_chain_block_at(&branch, i - 1));
    sk_ring_deinit(&branch);
}

// Appends the headers of the branch that ends in `to`, from the height `from` up.
void sk_chain_tree_headers(const sk_chain_replica *r, uint64_t from, const sk_chain_point *to, sk_buffer *out)
{
    SK_ASSERT(from > r->base.point.height && from <= to->height);
    sk_ring branch;
    sk_ring_init(&branch, sizeof(sk_chain_block *));
    for (const sk_chain_point *point = to; point->height >= from;) {
        sk_chain_block *block = sk_chain_holds(r, point) ? sk_chain_logged(r, point->height)
                                                         : sk_chain_block_at(&r->side, side_index(r, point));
        push(&branch, block);
        point = &block->header.parent;
    }
    for (size_t i = branch.count; i; i--)
        sk_buffer_append(out, sk_chain_block_at(&branch, i - 1)->bytes, SK_CHAIN_HEADER_SIZE);
    sk_ring_deinit(&branch);
}

static void switch_to(sk_chain_replica *r, sk_chain_point point)
{
    sk_ring branch;
    uint64_t fork = take_branch(r, point, &branch), depth = sk_chain_tip(r)->point.height - fork;
    SK_ASSERT(fork >= r->applied && branch.count);
    for (uint64_t i = 1; i <= depth; i++) push(&r->side, sk_chain_logged(r, fork + i));
    for (uint64_t i = 1; i <= depth; i++) log_pop(r);
    if (depth) sk_chain_persist(r, SK_RECORD_TRUNCATE, fork + 1, (sk_slice){0});
    r->counts.reorganisations += depth > 0;
    if (depth > r->counts.deepest) r->counts.deepest = depth;
    for (size_t i = branch.count; i; i--) {
        sk_chain_block *block = sk_chain_block_at(&branch, i - 1);
        log_push(r, block);
        sk_chain_persist(r, SK_RECORD_ENTRY, block->header.point.height, sk_slice_make(block->bytes, block->size));
    }
    sk_ring_deinit(&branch);
    r->miner.fresh = false;
    r->news = true;
}

// Drops the side blocks that do not descend from the final one.
static void prune(sk_chain_replica *r)
{
    for (size_t before = 0; before != r->side.count;) {
        before = r->side.count;
        for (size_t i = 0; i < r->side.count;) {
            const sk_chain_header *header = &sk_chain_block_at(&r->side, i)->header;
            if (header->point.height > r->final.height && sk_chain_find(r, &header->parent)) i++;
            else sk_free(sk_chain_blocks_take(&r->side, i));
        }
    }
}

void sk_chain_tree_choose(sk_chain_replica *r)
{
    if (!sk_chain_holds(r, &r->final)) switch_to(r, r->final);
    prune(r);
    const sk_chain_point *best = &sk_chain_tip(r)->point;
    for (size_t i = 0; i < r->side.count; i++) {
        const sk_chain_point *point = &sk_chain_block_at(&r->side, i)->header.point;
        if (sk_chain_better(point, best)) best = point;
    }
    if (!sk_chain_holds(r, best)) switch_to(r, *best);
}
