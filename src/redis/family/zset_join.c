// Sorted sets made of several: union, intersection and difference. Plain sets may be among them; their members have
// score 1.
//
// All are walked in order of places, so an entry's key is looked up in the others as it is.
#include <math.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "redis/arguments.h"
#include "redis/keyspace/admit.h"
#include "resp/number.h"
#include "redis/table.h"
#include "redis/keyspace/recent.h"
#include "redis/keyspace/zset.h"

enum zset_operation { UNION, INTERSECTION, DIFFERENCE };
enum aggregate { SUM, MIN, MAX };

typedef struct source {
    sk_branch *set; // NULL: empty
    bool scored;
    double weight;
    size_t order; // among the arguments
} source;

typedef struct zset_joining {
    enum zset_operation operation;
    bool store, count_only; // what the command is for
    size_t at;              // argv[at] is the number of keys
    source *sources;
    size_t count;
    enum aggregate aggregate;
    bool scored;
    int64_t limit;
} zset_joining;

static double score_in(const source *source, const sk_value *value)
{
    return source->scored ? sk_score_read(value) : 1;
}

static uint64_t size_of(const source *source)
{
    return source->set ? sk_collection_count(source->set) : 0;
}

// ---- Arguments ----

static bool find_source(sk_command_call *call, sk_slice key, source *out)
{
    sk_value value;
    *out = (source){.weight = 1};
    if (!sk_keyspace_find(call->keyspace, key, &value)) return true;
    enum sk_key_type type = value.tag & SK_TYPE_MASK;
    out->set = sk_recent_branch(call->keyspace, key, &value);
    out->scored = type == SK_TYPE_ZSET;
    if (out->scored || type == SK_TYPE_SET) return true;
    sk_reply_error(&call->reply, SK_ERR_WRONGTYPE);
    return false;
}

static bool parse_keys(sk_command_call *call, zset_joining *out)
{
    int64_t count;
    if (!sk_call_integer(call, out->at, &count)) return false;
    if (count < 1) {
        sk_reply_errorf(&call->reply, "ERR at least 1 input key is needed for '%s' command", call->command->name);
        return false;
    }
    if (count > (int64_t)(call->argc - out->at - 1)) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return false;
    }
    out->count = (size_t)count;
    out->sources = sk_alloc(out->count * sizeof *out->sources);
    for (size_t i = 0; i < out->count; i++) {
        if (!find_source(call, call->argv[out->at + 1 + i], &out->sources[i])) return false;
    }
    return true;
}

static bool parse_aggregate(sk_slice text, enum aggregate *out)
{
    static const char *const names[] = {"sum", "min", "max"};
    for (int i = 0; i < 3; i++) {
        if (!sk_slice_equal_nocase(text, names[i])) continue;
        *out = (enum aggregate)i;
        return true;
    }
    return false;
}

static bool parse_options(sk_command_call *call, zset_joining *out)
{
    bool weighted = out->operation != DIFFERENCE && !out->count_only;
    for (size_t i = out->at + 1 + out->count; i < call->argc; i++) {
        sk_slice option = call->argv[i];
        size_t left = call->argc - i - 1;
        if (weighted && left >= out->count && sk_slice_equal_nocase(option, "weights")) {
            for (size_t k = 0; k < out->count; k++) {
                if (!sk_call_double(call, ++i, "ERR weight value is not a float", &out->sources[k].weight))
                    return false;
            }
        } else if (weighted && left && sk_slice_equal_nocase(option, "aggregate") &&
                   parse_aggregate(call->argv[i + 1], &out->aggregate)) {
            i++;
        } else if (!out->store && !out->count_only && sk_slice_equal_nocase(option, "withscores")) {
            out->scored = true;
        } else if (out->count_only && left && sk_slice_equal_nocase(option, "limit")) {
            if (!sk_call_at_least(call, ++i, 0, "ERR LIMIT can't be negative", &out->limit)) return false;
        } else {
            sk_reply_error(&call->reply, SK_ERR_SYNTAX);
            return false;
        }
    }
    return true;
}

// ---- The result ----

// From the smallest on, as Redis adds: sums of floating point depend on the order.
static int smallest_first(const void *left, const void *right)
{
    const source *a = left, *b = right;
    if (size_of(a) != size_of(b)) return size_of(a) < size_of(b) ? -1 : 1;
    return (a->order > b->order) - (a->order < b->order);
}

static void sort_sources(zset_joining *joining)
{
    for (size_t i = 0; i < joining->count; i++) joining->sources[i].order = i;
    qsort(joining->sources, joining->count, sizeof(source), smallest_first);
}

static double combine(enum aggregate aggregate, double one, double other)
{
    if (aggregate == MIN) return other < one ? other : one;
    if (aggregate == MAX) return other > one ? other : one;
    double sum = one + other;
    return isnan(sum) ? 0 : sum; // of both infinities
}

static double weighted(const source *source, const sk_value *value)
{
    double score = source->weight * score_in(source, value);
    return isnan(score) ? 0 : score;
}

// Is this member of the first source in the result, and with which score?
static bool is_wanted(const zset_joining *joining, sk_slice key, const sk_value *first, double *score)
{
    bool difference = joining->operation == DIFFERENCE;
    *score = difference ? score_in(&joining->sources[0], first) : weighted(&joining->sources[0], first);
    for (size_t i = 1; i < joining->count; i++) {
        const source *other = &joining->sources[i];
        sk_value value;
        bool there = other->set && sk_tree_get(&other->set->tree[0], key, &value);
        if (there == difference) return false;
        if (there) *score = combine(joining->aggregate, *score, other->weight * score_in(other, &value));
    }
    return true;
}

static void add_source(sk_keyspace *keyspace, const zset_joining *joining, const source *source, sk_branch *result)
{
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value value;
    double score, before;
    if (!source->set) return;
    sk_tree_seek(&cursor, &source->set->tree[0], (sk_slice){0});
    while (sk_tree_next(&cursor, &key, &value)) {
        sk_keyspace_pace(keyspace, joining->count);
        if (joining->operation == UNION) {
            score = weighted(source, &value);
            if (sk_zset_get(keyspace, result, sk_name_of(key), &before))
                score = combine(joining->aggregate, before, score);
        } else if (!is_wanted(joining, key, &value, &score)) {
            continue;
        }
        sk_zset_put(keyspace, result, sk_name_of(key), score);
        keyspace->working = sk_collection_bytes(result);
        if (joining->limit && sk_collection_count(result) == (uint64_t)joining->limit) return;
    }
}

// A union walks every source; the others look for each member of the first in every source.
static bool may_join(sk_command_call *call, const zset_joining *joining)
{
    uint64_t elements = 0, bytes = 0;
    for (size_t i = 0; i < joining->count; i++) {
        const source *walked = &joining->sources[joining->operation == UNION ? i : 0];
        elements += size_of(walked);
        if (walked->set) bytes += walked->set->tree[0].bytes;
    }
    return sk_collection_allows(call, elements) && sk_collection_allows_bytes(call, bytes);
}

static void reply_result(sk_command_call *call, const zset_joining *joining, sk_branch *result)
{
    uint64_t count = sk_collection_count(result);
    if (joining->store) {
        sk_admit_result(call, call->argv[1], SK_TYPE_ZSET, result);
    } else if (joining->count_only) {
        sk_reply_integer(&call->reply, (int64_t)count);
    } else {
        sk_call_reply_range(call, &(sk_range){.tree = &result->tree[1],
                                              .count = count,
                                              .head = joining->scored ? sk_reply_pairs : sk_reply_array,
                                              .entry = joining->scored ? sk_give_scored : sk_give_member});
    }
    if (!joining->store) sk_branch_release(result);
}

static void join(sk_command_call *call, zset_joining joining)
{
    if (parse_keys(call, &joining) && parse_options(call, &joining)) {
        if (joining.operation != DIFFERENCE) sort_sources(&joining);
        if (may_join(call, &joining)) {
            sk_branch *result = sk_collection_open(call->keyspace, SK_TYPE_ZSET);
            size_t sources = joining.operation == UNION ? joining.count : 1;
            for (size_t i = 0; i < sources; i++) add_source(call->keyspace, &joining, &joining.sources[i], result);
            reply_result(call, &joining, result);
        }
    }
    sk_free(joining.sources);
}

void sk_run_zunion(sk_command_call *call)
{
    join(call, (zset_joining){.operation = UNION, .at = 1});
}

void sk_run_zinter(sk_command_call *call)
{
    join(call, (zset_joining){.operation = INTERSECTION, .at = 1});
}

void sk_run_zdiff(sk_command_call *call)
{
    join(call, (zset_joining){.operation = DIFFERENCE, .at = 1});
}

void sk_run_zunionstore(sk_command_call *call)
{
    join(call, (zset_joining){.operation = UNION, .at = 2, .store = true});
}

void sk_run_zinterstore(sk_command_call *call)
{
    join(call, (zset_joining){.operation = INTERSECTION, .at = 2, .store = true});
}

void sk_run_zdiffstore(sk_command_call *call)
{
    join(call, (zset_joining){.operation = DIFFERENCE, .at = 2, .store = true});
}

void sk_run_zintercard(sk_command_call *call)
{
    join(call, (zset_joining){.operation = INTERSECTION, .at = 1, .count_only = true});
}
