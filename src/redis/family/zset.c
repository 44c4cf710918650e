// Sorted sets: members and their scores. Ranges are in family/zset_range.c, unions and the like in family/zset_join.c.
#include <math.h>

#include "redis/arguments.h"
#include "resp/number.h"
#include "redis/table.h"
#include "redis/values.h"
#include "redis/keyspace/zset.h"

// ---- ZADD ----

enum {
    IF_NONE = 1 << 0,
    IF_SET = 1 << 1,
    IF_GREATER = 1 << 2,
    IF_LESS = 1 << 3,
    COUNT_CHANGED = 1 << 4,
    INCREMENT = 1 << 5
};

static size_t parse_flags(const sk_command_call *call, uint32_t *flags)
{
    static const struct {
        const char *name;
        uint32_t flag;
    } names[] = {{"nx", IF_NONE}, {"xx", IF_SET},        {"gt", IF_GREATER},
                 {"lt", IF_LESS}, {"ch", COUNT_CHANGED}, {"incr", INCREMENT}};
    size_t at = 2;
    for (; at < call->argc; at++) {
        uint32_t found = 0;
        for (size_t n = 0; n < sizeof names / sizeof names[0]; n++) {
            if (sk_slice_equal_nocase(call->argv[at], names[n].name)) found = names[n].flag;
        }
        if (!found) break;
        *flags |= found;
    }
    return at;
}

static const char *conflict_of(uint32_t flags, size_t pairs)
{
    bool none = flags & IF_NONE, greater = flags & IF_GREATER, less = flags & IF_LESS;
    if (none && (flags & IF_SET)) return "ERR XX and NX options at the same time are not compatible";
    if ((none && (greater || less)) || (greater && less))
        return "ERR GT, LT, and/or NX options at the same time are not compatible";
    if ((flags & INCREMENT) && pairs > 1) return "ERR INCR option supports a single increment-element pair";
    return NULL;
}

typedef struct outcome {
    int64_t added, updated;
    bool done;    // the last one was looked at and not passed over
    double score; // that it has then
} outcome;

// False: the sum is not a number; the error has been replied.
static bool add_one(sk_command_call *call, sk_branch *set, uint32_t flags, sk_slice member, double score, outcome *out)
{
    double old;
    out->done = false;
    if (!sk_zset_get(call->keyspace, set, member, &old)) {
        if (flags & IF_SET) return true;
        sk_zset_put(call->keyspace, set, member, score);
        out->added++;
    } else {
        if (flags & IF_NONE) return true;
        if (flags & INCREMENT) score += old;
        if (isnan(score)) {
            sk_reply_error(&call->reply, "ERR resulting score is not a number (NaN)");
            return false;
        }
        if (((flags & IF_LESS) && score >= old) || ((flags & IF_GREATER) && score <= old)) return true;
        if (score != old) {
            sk_zset_put(call->keyspace, set, member, score);
            out->updated++;
        }
    }
    out->done = true;
    out->score = score;
    return true;
}

// Pairs of score and member from argv[at] on. The flags are good.
static void add_pairs(sk_command_call *call, uint32_t flags, size_t at)
{
    double score;
    outcome out = {0};
    sk_branch *set;
    for (size_t i = at; i < call->argc; i += 2) {
        if (!sk_call_double(call, i, NULL, &score)) return;
    }
    enum sk_found found = sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &set);
    if (found == SK_WRONG) return;
    bool good = true;
    if (found == SK_FOUND || !(flags & IF_SET)) {
        set = sk_collection_begin(call->keyspace, call->argv[1], SK_TYPE_ZSET);
        for (size_t i = at; i < call->argc && good; i += 2) {
            (void)sk_double_parse(call->argv[i], &score);
            good = add_one(call, set, flags, call->argv[i + 1], score, &out);
        }
        sk_collection_end(call->keyspace);
    }
    if (!good) return;
    if (!(flags & INCREMENT)) sk_reply_integer(&call->reply, out.added + (flags & COUNT_CHANGED ? out.updated : 0));
    else if (out.done) sk_reply_double(&call->reply, out.score);
    else sk_reply_null(&call->reply);
}

void sk_run_zadd(sk_command_call *call)
{
    uint32_t flags = 0;
    size_t at = parse_flags(call, &flags), left = call->argc - at;
    const char *problem = left % 2 || !left ? SK_ERR_SYNTAX : conflict_of(flags, left / 2);
    if (problem) sk_reply_error(&call->reply, problem);
    else add_pairs(call, flags, at);
}

void sk_run_zincrby(sk_command_call *call)
{
    add_pairs(call, INCREMENT, 2);
}

void sk_run_zrem(sk_command_call *call)
{
    sk_branch *set;
    int64_t removed = 0;
    enum sk_found found = sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &set);
    if (found == SK_WRONG) return;
    if (found == SK_FOUND) {
        set = sk_collection_begin(call->keyspace, call->argv[1], SK_TYPE_ZSET);
        for (size_t i = 2; i < call->argc; i++) removed += sk_zset_remove(call->keyspace, set, call->argv[i]);
        sk_collection_end(call->keyspace);
    }
    sk_reply_integer(&call->reply, removed);
}

// ---- Looking ----

void sk_run_zcard(sk_command_call *call)
{
    sk_branch *set;
    if (sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &set) == SK_WRONG) return;
    sk_reply_integer(&call->reply, set ? (int64_t)sk_collection_count(set) : 0);
}

static void reply_score(sk_command_call *call, const sk_branch *set, sk_slice member)
{
    double score;
    if (sk_zset_get(call->keyspace, set, member, &score)) sk_reply_double(&call->reply, score);
    else sk_reply_null(&call->reply);
}

void sk_run_zscore(sk_command_call *call)
{
    sk_branch *set;
    if (sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &set) != SK_WRONG) reply_score(call, set, call->argv[2]);
}

void sk_run_zmscore(sk_command_call *call)
{
    sk_branch *set;
    if (sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &set) == SK_WRONG) return;
    sk_reply_array(&call->reply, call->argc - 2);
    for (size_t i = 2; i < call->argc; i++) reply_score(call, set, call->argv[i]);
}

static void rank(sk_command_call *call, bool back)
{
    sk_branch *set;
    double score;
    bool scored = call->argc == 4 && sk_slice_equal_nocase(call->argv[3], "withscore");
    if (call->argc > 3 && !scored) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return;
    }
    if (sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &set) == SK_WRONG) return;
    if (!sk_zset_get(call->keyspace, set, call->argv[2], &score)) {
        if (scored) sk_reply_null_array(&call->reply);
        else sk_reply_null(&call->reply);
        return;
    }
    uint64_t index = sk_zset_rank(call->keyspace, set, call->argv[2], score);
    if (scored) sk_reply_array(&call->reply, 2);
    sk_reply_integer(&call->reply, (int64_t)(back ? sk_collection_count(set) - 1 - index : index));
    if (scored) sk_reply_double(&call->reply, score);
}

void sk_run_zrank(sk_command_call *call)
{
    rank(call, false);
}

void sk_run_zrevrank(sk_command_call *call)
{
    rank(call, true);
}

void sk_run_zscan(sk_command_call *call)
{
    sk_call_scan_values(call, SK_VALUES_SCORES);
}

void sk_run_zrandmember(sk_command_call *call)
{
    sk_branch *set;
    sk_draw draw;
    if (!sk_draw_parse(call, "withscores", &draw) ||
        sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &set) == SK_WRONG)
        return;
    if (!sk_draw_begin(call, &draw, set ? sk_collection_count(set) : 0)) return;
    for (size_t i = 0; i < draw.size && !call->reply.over; i++) {
        sk_slice key;
        sk_value value;
        sk_tree_at(&set->tree[1], draw.index[i], &key, &value);
        sk_keyspace_pace(call->keyspace, 1);
        (draw.pairs ? sk_give_scored : sk_give_member)(&call->reply, key, &value);
    }
    sk_draw_end(&draw);
}

// ---- Taking the first or the last ----

enum zset_form { FLAT, PAIRS };

// `count` of them, which there are. Their number has been replied.
static void pop(sk_command_call *call, sk_slice key, bool last, uint64_t count, enum zset_form form)
{
    sk_branch *set = sk_collection_begin(call->keyspace, key, SK_TYPE_ZSET);
    for (; count; count--) {
        double score;
        sk_slice member = sk_zset_take(call->keyspace, set, last ? sk_collection_count(set) - 1 : 0, &score);
        if (form == PAIRS) sk_reply_array(&call->reply, 2);
        sk_reply_bulk(&call->reply, member);
        sk_reply_double(&call->reply, score);
        sk_keyspace_pace(call->keyspace, 1);
    }
    sk_collection_end(call->keyspace);
}

static void pop_end(sk_command_call *call, bool last)
{
    int64_t wanted = 1;
    sk_branch *set;
    if (call->argc > 3) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return;
    }
    if (call->argc == 3 && !sk_call_at_least(call, 2, 0, NULL, &wanted)) return;
    if (sk_call_collection(call, call->argv[1], SK_TYPE_ZSET, &set) == SK_WRONG) return;
    uint64_t size = set ? sk_collection_count(set) : 0;
    uint64_t count = (uint64_t)wanted < size ? (uint64_t)wanted : size;
    if (count && !sk_collection_allows_range(call, &set->tree[1], last ? size - count : 0, count)) return;
    enum zset_form form = call->reply.resp > 2 && call->argc == 3 ? PAIRS : FLAT;
    sk_reply_array(&call->reply, form == PAIRS ? (size_t)count : (size_t)count * 2);
    if (count) pop(call, call->argv[1], last, count, form);
}

void sk_run_zpopmin(sk_command_call *call)
{
    pop_end(call, false);
}

void sk_run_zpopmax(sk_command_call *call)
{
    pop_end(call, true);
}

void sk_run_zmpop(sk_command_call *call)
{
    sk_many_pop arguments;
    sk_slice key;
    sk_branch *set;
    if (!sk_call_many_pop(call, "min", "max", &arguments) ||
        !sk_call_first_filled(call, &arguments, SK_TYPE_ZSET, &key, &set))
        return;
    uint64_t size = sk_collection_count(set),
             count = (uint64_t)arguments.wanted < size ? (uint64_t)arguments.wanted : size;
    if (!sk_collection_allows_range(call, &set->tree[1], arguments.last ? size - count : 0, count)) return;
    sk_reply_array(&call->reply, 2);
    sk_reply_bulk(&call->reply, key);
    sk_reply_array(&call->reply, (size_t)count);
    pop(call, key, arguments.last, count, PAIRS);
}
