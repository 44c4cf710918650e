// Ranges of sorted sets: by rank, by score, by name.
#include "redis/arguments.h"
#include "redis/keyspace/admit.h"
#include "redis/table.h"
#include "redis/keyspace/zset.h"

// ---- ZRANGE and its older forms ----

typedef struct range_request {
    sk_zset_bounds bounds;
    enum sk_zset_order order;
    bool order_fixed, back_fixed; // by the command's name
    bool back, scored, store;
    int64_t offset, limit;
    size_t at; // argv[at] is the key, the bounds follow
} range_request;

static bool parse_options(sk_command_call *call, range_request *out)
{
    out->limit = -1;
    for (size_t i = out->at + 3; i < call->argc; i++) {
        sk_slice option = call->argv[i];
        if (!out->store && sk_slice_equal_nocase(option, "withscores")) {
            out->scored = true;
        } else if (i + 2 < call->argc && sk_slice_equal_nocase(option, "limit")) {
            if (!sk_call_integer(call, i + 1, &out->offset) || !sk_call_integer(call, i + 2, &out->limit)) return false;
            i += 2;
        } else if (!out->back_fixed && sk_slice_equal_nocase(option, "rev")) {
            out->back = out->back_fixed = true;
        } else if (!out->order_fixed &&
                   (sk_slice_equal_nocase(option, "bylex") || sk_slice_equal_nocase(option, "byscore"))) {
            out->order = sk_slice_equal_nocase(option, "bylex") ? SK_BY_NAME : SK_BY_SCORE;
            out->order_fixed = true;
        } else {
            sk_reply_error(&call->reply, SK_ERR_SYNTAX);
            return false;
        }
    }
    const char *problem = NULL;
    if (out->limit != -1 && out->order == SK_BY_RANK)
        problem = "ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX";
    else if (out->scored && out->order == SK_BY_NAME)
        problem = "ERR syntax error, WITHSCORES not supported in combination with BYLEX";
    if (problem) sk_reply_error(&call->reply, problem);
    return !problem;
}

// What LIMIT leaves of `count` from *from on. Counted from the end that is given first.
static uint64_t limited(const range_request *request, uint64_t count, uint64_t *from)
{
    if (request->order == SK_BY_RANK) return count;
    if (request->offset < 0 || (uint64_t)request->offset >= count) return 0;
    uint64_t left = count - (uint64_t)request->offset;
    uint64_t given = request->limit >= 0 && (uint64_t)request->limit < left ? (uint64_t)request->limit : left;
    *from += request->back ? left - given : (uint64_t)request->offset;
    return given;
}

static void store_range(sk_command_call *call, const range_request *request, sk_branch *set, uint64_t from,
                        uint64_t count)
{
    sk_keyspace *keyspace = call->keyspace;
    if (count && !sk_collection_allows_range(call, &set->tree[1], from, count)) return;
    sk_branch *result = sk_collection_open(keyspace, SK_TYPE_ZSET);
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value value;
    if (count) sk_tree_seek_at(&cursor, &set->tree[1], from);
    for (uint64_t i = 0; i < count && sk_tree_next(&cursor, &key, &value); i++) {
        sk_zset_put(keyspace, result, sk_ranked_member(key), sk_ranked_score(key));
        sk_keyspace_pace(call->keyspace, 1);
    }
    sk_admit_result(call, call->argv[1], SK_TYPE_ZSET, result);
}

static void range(sk_command_call *call, range_request request)
{
    sk_branch *set;
    uint64_t from;
    if (!parse_options(call, &request)) return;
    bool turned = request.back && request.order != SK_BY_RANK; // given as maximum, minimum
    if (!sk_zset_parse_bounds(call, request.order, request.at + 1 + turned, request.at + 2 - turned, &request.bounds))
        return;
    if (sk_call_collection(call, call->argv[request.at], SK_TYPE_ZSET, &set) == SK_WRONG) return;
    uint64_t count = sk_zset_resolve(set, &request.bounds, request.back, &from);
    count = limited(&request, count, &from);
    if (request.store) {
        store_range(call, &request, set, from, count);
        return;
    }
    if (!count) {
        sk_reply_array(&call->reply, 0);
        return;
    }
    sk_call_reply_range(call, &(sk_range){.tree = &set->tree[1],
                                          .index = request.back ? from + count - 1 : from,
                                          .count = count,
                                          .back = request.back,
                                          .head = request.scored ? sk_reply_pairs : sk_reply_array,
                                          .entry = request.scored ? sk_give_scored : sk_give_member});
}

void sk_run_zrange(sk_command_call *call)
{
    range(call, (range_request){.at = 1});
}

void sk_run_zrangestore(sk_command_call *call)
{
    range(call, (range_request){.at = 2, .store = true});
}

void sk_run_zrevrange(sk_command_call *call)
{
    range(call, (range_request){.at = 1, .order_fixed = true, .back_fixed = true, .back = true});
}

void sk_run_zrangebyscore(sk_command_call *call)
{
    range(call, (range_request){.at = 1, .order = SK_BY_SCORE, .order_fixed = true, .back_fixed = true});
}

void sk_run_zrevrangebyscore(sk_command_call *call)
{
    range(call, (range_request){.at = 1, .order = SK_BY_SCORE, .order_fixed = true, .back_fixed = true, .back = true});
}

void sk_run_zrangebylex(sk_command_call *call)
{
    range(call, (range_request){.at = 1, .order = SK_BY_NAME, .order_fixed = true, .back_fixed = true});
}

void sk_run_zrevrangebylex(sk_command_call *call)
{
    range(call, (range_request){.at = 1, .order = SK_BY_NAME, .order_fixed = true, .back_fixed = true, .back = true});
}

// ---- Counting and removing ----

static void count_range(sk_command_call *call, enum sk_zset_order order)
{
    sk_zset_bounds bounds;
    sk_branch *set;
    uint64_t from;
    if (!sk_zset_parse_bounds(call, order, 2, 3, &bounds)) return;
    if (sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &set) == SK_WRONG) return;
    sk_reply_integer(&call->reply, (int64_t)sk_zset_resolve(set, &bounds, false, &from));
}

void sk_run_zcount(sk_command_call *call)
{
    count_range(call, SK_BY_SCORE);
}

void sk_run_zlexcount(sk_command_call *call)
{
    count_range(call, SK_BY_NAME);
}

static void remove_range(sk_command_call *call, enum sk_zset_order order)
{
    sk_zset_bounds bounds;
    sk_branch *set;
    uint64_t from;
    if (!sk_zset_parse_bounds(call, order, 2, 3, &bounds)) return;
    if (sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &set) == SK_WRONG) return;
    uint64_t count = sk_zset_resolve(set, &bounds, false, &from);
    if (count && count == sk_collection_count(set)) {
        sk_keyspace_remove(call->keyspace, call->argv[1]);
    } else if (count) {
        double score;
        if (!sk_collection_allows_range(call, &set->tree[1], from, count)) return;
        set = sk_collection_begin(call->keyspace, call->argv[1], SK_TYPE_ZSET);
        for (uint64_t i = 0; i < count; i++) {
            sk_zset_take(call->keyspace, set, from, &score);
            sk_keyspace_pace(call->keyspace, 1);
        }
        sk_collection_end(call->keyspace);
    }
    sk_reply_integer(&call->reply, (int64_t)count);
}

void sk_run_zremrangebyrank(sk_command_call *call)
{
    remove_range(call, SK_BY_RANK);
}

void sk_run_zremrangebyscore(sk_command_call *call)
{
    remove_range(call, SK_BY_SCORE);
}

void sk_run_zremrangebylex(sk_command_call *call)
{
    remove_range(call, SK_BY_NAME);
}
