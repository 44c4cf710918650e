// What is remembered of dropped blocks. A member that is cut off adds no more blocks to our chain, so its history and
// ours part soon after the newest block that it mined here. Each snapshot therefore keeps a *trail* for each member: the
// hashes of that block and of those after it. They follow the state, one sized run for each member.
#include "protocol/chain/replica.h"

enum { TRAIL_BLOCKS = 64, KEPT = 16 }; // the end of a hash is kept, since work fixes its beginning

static uint64_t start_of(const sk_chain_state *state, unsigned member)
{
    return state->mined[member] ? state->mined[member] : 1;
}

static const uint8_t *end_of(const sk_chain_point *point)
{
    return point->hash.bytes + SK_SHA256_SIZE - KEPT;
}

// Of the best chain; NULL if it is not known.
static const uint8_t *hash_at(const sk_chain_replica *r, uint64_t height)
{
    if (height > sk_chain_tip(r)->point.height) return NULL;
    if (height >= r->base.point.height) return end_of(&sk_chain_state_at(r, height)->point);
    sk_reader reader = sk_reader_make(sk_buffer_slice(&r->trails));
    for (unsigned i = 0; i < r->trust->count; i++) {
        sk_slice trail = sk_read_sized(&reader);
        uint64_t index = height - start_of(&r->base, i);
        if (index < trail.size / KEPT) return trail.data + index * KEPT;
    }
    return NULL;
}

void sk_chain_trails_write(const sk_chain_replica *r, const sk_chain_state *state, sk_buffer *out)
{
    for (unsigned i = 0; i < r->trust->count; i++) {
        uint8_t trail[TRAIL_BLOCKS * KEPT];
        size_t size = 0;
        for (uint64_t height = start_of(state, i); height <= state->point.height && size < sizeof trail; height++) {
            const uint8_t *hash = hash_at(r, height);
            if (!hash) break;
            memcpy(trail + size, hash, KEPT);
            size += KEPT;
        }
        sk_write_sized(out, sk_slice_make(trail, size));
    }
}

bool sk_chain_is_ruled_out(const sk_chain_replica *r, const sk_chain_point *point)
{
    const uint8_t *ours = point->height && point->height <= r->final.height ? hash_at(r, point->height) : NULL;
    if (!ours) return false;
    return point->height >= r->base.point.height ? !sk_chain_holds(r, point) : memcmp(ours, end_of(point), KEPT) != 0;
}

// It must not lack a block or bundle that is final here.
static bool could_follow(const sk_chain_replica *r, const sk_chain_state *later)
{
    const sk_chain_state *final = sk_chain_state_at(r, r->final.height);
    for (unsigned i = 0; i < r->trust->count; i++) {
        const sk_chain_last *ours = &final->last[i], *theirs = &later->last[i];
        if (later->mined[i] < final->mined[i] || theirs->number < ours->number) return false;
        if (later->mined[i] <= final->point.height && later->mined[i] != final->mined[i]) return false;
        if (theirs->number == ours->number && !sk_digest_equal(&theirs->digest, &ours->digest)) return false;
    }
    return true;
}

enum sk_chain_descent sk_chain_descent_of(const sk_chain_replica *r, const sk_chain_state *later, sk_slice trails)
{
    if (!could_follow(r, later)) return SK_CHAIN_CONTRADICTS;
    bool continues = !r->final.height;
    sk_reader reader = sk_reader_make(trails);
    for (unsigned i = 0; i < r->trust->count; i++) {
        sk_slice trail = sk_read_sized(&reader);
        for (size_t k = 0; k < trail.size / KEPT && k < TRAIL_BLOCKS; k++) {
            uint64_t height = start_of(later, i) + k;
            const uint8_t *ours = hash_at(r, height);
            if (!ours) continue;
            bool same = memcmp(ours, trail.data + k * KEPT, KEPT) == 0;
            if (!same && height <= r->final.height) return SK_CHAIN_CONTRADICTS;
            continues |= same && height >= r->final.height;
        }
    }
    return continues ? SK_CHAIN_CONTINUES : SK_CHAIN_UNCHECKED;
}
