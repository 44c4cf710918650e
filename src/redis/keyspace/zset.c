#include "redis/keyspace/zset.h"

#include <endian.h>
#include <math.h>

#include "base/assert.h"
#include "resp/number.h"

enum { SCORE_SIZE = 8 };

// ---- Keys of tree[1] ----

static uint64_t sortable(double score)
{
    uint64_t bits;
    if (score == 0) score = 0; // a bound may be -0
    memcpy(&bits, &score, sizeof bits);
    return bits >> 63 ? ~bits : bits | (uint64_t)1 << 63;
}

static void put_sortable(uint8_t *at, uint64_t bits)
{
    bits = htobe64(bits);
    memcpy(at, &bits, SCORE_SIZE);
}

static sk_slice ranked_key(sk_buffer *buffer, double score, sk_slice member)
{
    sk_buffer_clear(buffer);
    uint8_t *at = sk_buffer_reserve(buffer, SCORE_SIZE + member.size);
    put_sortable(at, sortable(score));
    if (member.size) memcpy(at + SCORE_SIZE, member.data, member.size);
    return sk_slice_make(at, SCORE_SIZE + member.size);
}

double sk_ranked_score(sk_slice key)
{
    uint64_t bits = 0;
    double score;
    SK_ASSERT(key.size >= SCORE_SIZE);
    for (int i = 0; i < SCORE_SIZE; i++) bits = bits << 8 | key.data[i];
    bits = bits >> 63 ? bits & ~((uint64_t)1 << 63) : ~bits;
    memcpy(&score, &bits, sizeof score);
    return score;
}

// ---- The row in elements.c ----

bool sk_zset_valid(uint32_t tree, sk_slice key, const sk_value *value)
{
    double score = sk_score_read(value);
    return sk_name_valid(key) && !value->bytes.size && !value->tag && !isnan(score) && !(score == 0 && signbit(score));
}

void sk_zset_add(sk_branch *set, sk_slice key, const sk_value *value)
{
    sk_buffer buffer = {0};
    sk_tree_put(&set->tree[1], ranked_key(&buffer, sk_score_read(value), sk_name_of(key)), (sk_value){0});
    sk_buffer_deinit(&buffer);
}

// ---- Members ----

bool sk_zset_get(sk_keyspace *keyspace, const sk_branch *set, sk_slice member, double *score)
{
    sk_value value;
    if (!set || !sk_tree_get(&set->tree[0], sk_name_key(&keyspace->name_key, member), &value)) return false;
    *score = sk_score_read(&value);
    return true;
}

void sk_zset_put(sk_keyspace *keyspace, sk_branch *set, sk_slice member, double score)
{
    sk_value old;
    sk_value value = {0};
    SK_ASSERT(!isnan(score));
    if (score == 0) score = 0; // not -0
    sk_slice key = sk_name_key(&keyspace->name_key, member);
    sk_tree_place place;
    if (sk_tree_look(&set->tree[0], key, &place, &old)) {
        sk_tree_remove(&set->tree[1], ranked_key(&keyspace->expiry_key, sk_score_read(&old), member));
        set->content -= sk_element_hash(key, &old);
    }
    memcpy(&value.meta, &score, sizeof score);
    set->content += sk_element_hash(key, &value);
    sk_tree_put_at(&set->tree[0], &place, key, value);
    sk_tree_put(&set->tree[1], ranked_key(&keyspace->expiry_key, score, member), (sk_value){0});
    sk_collection_note(set, SK_TYPE_ZSET, member, member.size);
}

bool sk_zset_remove(sk_keyspace *keyspace, sk_branch *set, sk_slice member)
{
    double score;
    if (!sk_zset_get(keyspace, set, member, &score)) return false;
    sk_tree_remove(&set->tree[1], ranked_key(&keyspace->expiry_key, score, member));
    return sk_collection_remove(set, 0, sk_name_key(&keyspace->name_key, member));
}

uint64_t sk_zset_rank(sk_keyspace *keyspace, const sk_branch *set, sk_slice member, double score)
{
    return sk_tree_rank(&set->tree[1], ranked_key(&keyspace->expiry_key, score, member));
}

sk_slice sk_zset_take(sk_keyspace *keyspace, sk_branch *set, uint64_t index, double *score)
{
    sk_slice key;
    sk_value value;
    bool there = sk_tree_at(&set->tree[1], index, &key, &value);
    SK_ASSERT(there);
    *score = sk_ranked_score(key);
    sk_buffer_clear(&keyspace->scratch);
    sk_buffer_append_slice(&keyspace->scratch, sk_ranked_member(key));
    sk_zset_remove(keyspace, set, sk_buffer_slice(&keyspace->scratch));
    return sk_buffer_slice(&keyspace->scratch);
}

// ---- Ranges ----

// As Redis takes it: what strtod reads up to the end or a NUL, so that nothing at all is 0.
static bool parse_score_bound(sk_slice text, double *out, bool *open)
{
    *open = text.size && text.data[0] == '(';
    if (*open) text = sk_slice_make(text.data + 1, text.size - 1);
    return sk_double_parse_loosely(text, out);
}

static bool parse_name_bound(sk_slice text, bool low, sk_slice *out, bool *open, bool *nothing)
{
    *out = (sk_slice){0};
    if (!text.size) return false;
    char first = (char)text.data[0];
    if (first == '-' || first == '+') {
        if ((first == '-') != low) *nothing = true;
        return text.size == 1;
    }
    *open = first == '(';
    *out = sk_slice_make(text.data + 1, text.size - 1);
    return first == '(' || first == '[';
}

bool sk_zset_parse_bounds(sk_command_call *call, enum sk_zset_order order, size_t min, size_t max, sk_zset_bounds *out)
{
    const sk_slice *argv = call->argv;
    *out = (sk_zset_bounds){.order = order};
    if (order == SK_BY_RANK) return sk_call_integer(call, min, &out->first) && sk_call_integer(call, max, &out->last);
    if (order == SK_BY_SCORE) {
        if (parse_score_bound(argv[min], &out->min, &out->min_open) &&
            parse_score_bound(argv[max], &out->max, &out->max_open))
            return true;
        sk_reply_error(&call->reply, "ERR min or max is not a float");
        return false;
    }
    if (parse_name_bound(argv[min], true, &out->low, &out->min_open, &out->nothing) &&
        parse_name_bound(argv[max], false, &out->high, &out->max_open, &out->nothing))
        return true;
    sk_reply_error(&call->reply, "ERR min or max not valid string range item");
    return false;
}

static uint64_t score_rank(const sk_branch *set, double score, bool behind)
{
    uint8_t key[SCORE_SIZE];
    put_sortable(key, sortable(score) + behind);
    return sk_tree_rank(&set->tree[1], sk_slice_make(key, sizeof key));
}

// Names are in order among equal scores; where there are several scores Redis promises nothing either.
static uint64_t name_rank(const sk_branch *set, sk_slice name, bool behind)
{
    uint64_t low = 0, high = set->tree[1].count;
    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        sk_slice key;
        sk_value value;
        sk_tree_at(&set->tree[1], middle, &key, &value);
        int order = sk_slice_compare(sk_ranked_member(key), name);
        if (order < 0 || (order == 0 && behind)) low = middle + 1;
        else high = middle;
    }
    return low;
}

static uint64_t resolve_ranks(uint64_t size, const sk_zset_bounds *bounds, bool back, uint64_t *from)
{
    int64_t count = (int64_t)size, first = bounds->first, last = bounds->last;
    if (first < 0) first += count;
    if (last < 0) last += count;
    if (first < 0) first = 0;
    if (last >= count) last = count - 1;
    if (first > last) return 0;
    *from = (uint64_t)(back ? count - 1 - last : first);
    return (uint64_t)(last - first) + 1;
}

uint64_t sk_zset_resolve(const sk_branch *set, const sk_zset_bounds *bounds, bool back, uint64_t *from)
{
    uint64_t end;
    *from = 0;
    if (!set || bounds->nothing) return 0;
    if (bounds->order == SK_BY_RANK) return resolve_ranks(set->tree[1].count, bounds, back, from);
    if (bounds->order == SK_BY_SCORE) {
        *from = score_rank(set, bounds->min, bounds->min_open);
        end = score_rank(set, bounds->max, !bounds->max_open);
    } else {
        *from = bounds->low.data ? name_rank(set, bounds->low, bounds->min_open) : 0;
        end = bounds->high.data ? name_rank(set, bounds->high, !bounds->max_open) : set->tree[1].count;
    }
    return end > *from ? end - *from : 0;
}

// ---- Replies ----

void sk_give_member(sk_reply *reply, sk_slice key, const sk_value *value)
{
    sk_reply_bulk(reply, sk_ranked_member(key));
}

void sk_give_scored(sk_reply *reply, sk_slice key, const sk_value *value)
{
    if (reply->resp > 2) sk_reply_array(reply, 2);
    sk_reply_bulk(reply, sk_ranked_member(key));
    sk_reply_double(reply, sk_ranked_score(key));
}
