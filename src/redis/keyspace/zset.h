// Sorted sets, stored in two trees.
//
//     tree[0]   place, member -> score (the bits of the double in `meta`)
//     tree[1]   score in eight bytes that sort as it does, member -> nothing
//
// -0 is stored as 0. A score takes one lookup, and every range, by rank, score or name, is a range of indexes in
// tree[1].
#ifndef SK_REDIS_ZSET_H
#define SK_REDIS_ZSET_H

#include "redis/keyspace/collection.h"

static inline double sk_score_read(const sk_value *value)
{
    double score;
    memcpy(&score, &value->meta, sizeof score);
    return score;
}

// `member` must not point into the set or into any key space buffer except `scratch`. A NULL set is empty.
bool sk_zset_get(sk_keyspace *keyspace, const sk_branch *set, sk_slice member, double *score);
void sk_zset_put(sk_keyspace *keyspace, sk_branch *set, sk_slice member, double score);
bool sk_zset_remove(sk_keyspace *keyspace, sk_branch *set, sk_slice member);
// Of an entry of tree[1].
double sk_ranked_score(sk_slice key);
static inline sk_slice sk_ranked_member(sk_slice key)
{
    return sk_slice_make(key.data + 8, key.size - 8);
}
uint64_t sk_zset_rank(sk_keyspace *keyspace, const sk_branch *set, sk_slice member, double score);
// The index-th is taken out; its member is in keyspace->scratch until that is used again.
sk_slice sk_zset_take(sk_keyspace *keyspace, sk_branch *set, uint64_t index, double *score);

// For the row in elements.c.
bool sk_zset_valid(uint32_t tree, sk_slice key, const sk_value *value);
void sk_zset_add(sk_branch *set, sk_slice key, const sk_value *value);

// ---- Ranges ----

enum sk_zset_order { SK_BY_RANK, SK_BY_SCORE, SK_BY_NAME };

typedef struct sk_zset_bounds {
    enum sk_zset_order order;
    int64_t first, last;     // by rank; negative from the end
    double min, max;         // by score
    sk_slice low, high;      // by name; NULL: without end
    bool min_open, max_open; // the bound is exclusive
    bool nothing;
} sk_zset_bounds;

// False: the error has been replied.
bool sk_zset_parse_bounds(sk_command_call *call, enum sk_zset_order order, size_t min, size_t max, sk_zset_bounds *out);
// Resolves bounds to a range of tree[1]: sets *from and returns the count. Ranks count from the end if `back`.
uint64_t sk_zset_resolve(const sk_branch *set, const sk_zset_bounds *bounds, bool back, uint64_t *from);

// ---- Replies ----

void sk_give_member(sk_reply *reply, sk_slice key, const sk_value *value);
// and its score; a pair of their own in RESP3
void sk_give_scored(sk_reply *reply, sk_slice key, const sk_value *value);

#endif
