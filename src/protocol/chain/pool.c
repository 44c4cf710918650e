// The pool. A member packs its waiting requests into signed bundles and sends them to all. A bundle stays until it is
// applied, so a reorganisation has nothing to put back.
//
// Each bundle names its predecessor (rule 7), so a chain can hold it only once, and only in order. After a restart, a
// bundle of our earlier life may take the place of our first. Once that is final none of ours can ever be mined, and we
// sign them again behind it.
//
// A read is answered once a bundle that was made after it is applied.
#include "protocol/chain/replica.h"

enum { BYTES_KEPT = 4096, WAITING_SIZE_MAX = 8 * SK_BUNDLE_SIZE_MAX };

static sk_chain_pooled *pooled_at(const sk_ring *pool, size_t index)
{
    return sk_ring_at(pool, index);
}

sk_chain_last sk_chain_pool_last(const sk_chain_replica *r, unsigned origin)
{
    const sk_ring *pool = &r->members[origin].pool;
    if (pool->count) return sk_chain_last_of(&pooled_at(pool, pool->count - 1)->bundle);
    return sk_chain_state_at(r, r->applied)->last[origin];
}

const sk_chain_bundle *sk_chain_pool_find(const sk_chain_replica *r, unsigned origin, uint64_t number)
{
    const sk_ring *pool = &r->members[origin].pool;
    uint64_t index = pool->count ? number - pooled_at(pool, 0)->bundle.number : 0;
    return index < pool->count ? &pooled_at(pool, (size_t)index)->bundle : NULL;
}

// Takes the bytes.
static void push(sk_chain_replica *r, unsigned origin, sk_buffer bytes, size_t reads)
{
    sk_chain_pooled *pooled = sk_ring_push(&r->members[origin].pool);
    *pooled = (sk_chain_pooled){.bytes = bytes, .reads = reads};
    sk_reader reader = sk_reader_make(sk_buffer_slice(&bytes));
    bool good = sk_chain_bundle_read(&reader, &pooled->bundle);
    SK_ASSERT(good);
    r->members[origin].pool_size += bytes.size;
    r->miner.fresh = false;
}

static void pop(sk_chain_replica *r, unsigned origin)
{
    sk_chain_member *member = &r->members[origin];
    sk_chain_pooled *first = pooled_at(&member->pool, 0);
    member->pool_size -= first->bytes.size;
    sk_buffer_deinit(&first->bytes);
    sk_ring_pop_front(&member->pool, 1);
    r->miner.fresh = false;
}

void sk_chain_pool_clear(sk_chain_replica *r, unsigned origin)
{
    while (r->members[origin].pool.count) pop(r, origin);
}

void sk_chain_on_bundle(sk_chain_replica *r, sk_slice bytes)
{
    sk_reader reader = sk_reader_make(bytes);
    sk_chain_bundle bundle;
    if (!sk_chain_bundle_read(&reader, &bundle) || !sk_reader_done(&reader) || bundle.origin == r->self) return;
    sk_chain_last last = sk_chain_pool_last(r, bundle.origin);
    if (!sk_chain_follows(&bundle, &last) || r->members[bundle.origin].pool_size >= SK_CHAIN_POOL_SIZE_MAX) return;
    if (!sk_chain_bundle_signed(r->trust, &bundle)) return;
    sk_buffer copy = {0};
    sk_buffer_append_slice(&copy, bytes);
    push(r, bundle.origin, copy, 0);
}

bool sk_chain_is_open(const sk_chain_replica *r)
{
    const sk_chain_state *tip = sk_chain_tip(r), *final = sk_chain_state_at(r, r->final.height);
    for (unsigned i = 0; i < r->trust->count; i++) {
        uint64_t done = final->last[i].number;
        if (tip->last[i].number > done || sk_chain_pool_last(r, i).number > done) return true;
    }
    return false;
}

// ---- Our own ----

static bool refuses(sk_chain_replica *r, uint64_t request, bool full)
{
    if (r->running && !full) return false;
    sk_effect *effect = sk_effects_add(r->out, SK_EFFECT_REFUSE);
    effect->refuse.request = request;
    effect->refuse.why = r->running ? SK_EBUSY : SK_ENOTLEADER;
    return true;
}

void sk_chain_on_submit(sk_chain_replica *r, uint64_t request, sk_slice command)
{
    sk_chain_pending *pending = &r->pending;
    SK_ASSERT(command.size + SK_VARINT_SIZE_MAX <= SK_BUNDLE_SIZE_MAX);
    if (refuses(r, request, pending->count >= r->limits.pending_max || pending->requests.size > WAITING_SIZE_MAX))
        return;
    sk_write_sized(&pending->requests, command);
    pending->count++;
}

void sk_chain_on_read(sk_chain_replica *r, uint64_t request)
{
    if (refuses(r, request, r->pending.reads.count >= r->limits.pending_max)) return;
    *(uint64_t *)sk_ring_push(&r->pending.reads) = request;
}

size_t sk_chain_pool_send(sk_chain_replica *r, unsigned to, uint64_t above)
{
    const sk_ring *pool = &r->members[r->self].pool;
    size_t size = 0;
    for (size_t i = 0; i < pool->count; i++) {
        const sk_chain_bundle *bundle = &pooled_at(pool, i)->bundle;
        if (bundle->number <= above) continue;
        sk_chain_send(r, to, &(sk_chain_message){.kind = SK_CHAIN_BUNDLE, .bytes = bundle->bytes});
        size += bundle->bytes.size;
    }
    return size;
}

static void make_own(sk_chain_replica *r, sk_slice requests, size_t reads)
{
    sk_chain_last last = sk_chain_pool_last(r, r->self);
    sk_chain_bundle bundle = {
        .origin = r->self, .number = last.number + 1, .life = r->life, .previous = last.digest, .requests = requests};
    sk_buffer bytes = {0};
    sk_chain_bundle_write(&bytes, r->trust, &bundle);
    push(r, r->self, bytes, reads);
    sk_chain_pool_send(r, SK_CHAIN_ALL, last.number);
}

sk_ns sk_chain_seal_at(const sk_chain_replica *r)
{
    const sk_chain_pending *pending = &r->pending;
    bool wanted = pending->count || pending->reads.count > pending->reads_sealed;
    bool may = !r->recovering && r->members[r->self].pool_size < SK_CHAIN_POOL_SIZE_MAX;
    return wanted && may ? pending->seal_at : SK_NEVER;
}

void sk_chain_seal(sk_chain_replica *r)
{
    sk_chain_pending *pending = &r->pending;
    sk_reader reader = sk_reader_make(sk_buffer_slice(&pending->requests));
    size_t size = 0;
    for (size_t sealed = 0; pending->count && sealed < SK_BUNDLE_COUNT_MAX; sealed++, pending->count--) {
        sk_read_sized(&reader);
        size_t end = pending->requests.size - sk_reader_left(&reader);
        if (end > SK_BUNDLE_SIZE_MAX) break;
        size = end;
    }
    make_own(r, sk_buffer_part(&pending->requests, 0, size), pending->reads.count - pending->reads_sealed);
    pending->reads_sealed = pending->reads.count;
    pending->seal_at = pending->count ? r->now : r->now + sk_chain_beat(r);
    if (pending->count) sk_buffer_consume(&pending->requests, size);
    else sk_buffer_reset(&pending->requests, BYTES_KEPT);
}

static void answer_reads(sk_chain_replica *r, size_t count)
{
    for (; count; count--, r->pending.reads_sealed--) {
        sk_effect *effect = sk_effects_add(r->out, SK_EFFECT_QUERY);
        effect->query.request = *(uint64_t *)sk_ring_at(&r->pending.reads, 0);
        effect->query.position = r->applied;
        sk_ring_pop_front(&r->pending.reads, 1);
    }
}

static void sign_again(sk_chain_replica *r)
{
    sk_chain_member *self = &r->members[r->self];
    sk_ring old = self->pool;
    sk_ring_init(&self->pool, sizeof(sk_chain_pooled));
    self->pool_size = 0;
    for (size_t i = 0; i < old.count; i++) {
        sk_chain_pooled *pooled = pooled_at(&old, i);
        make_own(r, pooled->bundle.requests, pooled->reads);
        sk_buffer_deinit(&pooled->bytes);
    }
    sk_ring_deinit(&old);
}

void sk_chain_pool_settle(sk_chain_replica *r)
{
    for (unsigned i = 0; i < r->trust->count; i++) {
        const sk_chain_last *last = &sk_chain_state_at(r, r->applied)->last[i];
        const sk_ring *pool = &r->members[i].pool;
        bool passed_over = i == r->self && last->life != r->life;
        while (!passed_over && pool->count && pooled_at(pool, 0)->bundle.number <= last->number) {
            answer_reads(r, pooled_at(pool, 0)->reads);
            pop(r, i);
        }
        if (!pool->count || sk_chain_follows(&pooled_at(pool, 0)->bundle, last)) continue;
        if (i == r->self) sign_again(r);
        else sk_chain_pool_clear(r, i);
    }
}
