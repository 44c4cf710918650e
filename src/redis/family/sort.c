// SORT and SORT_RO. ALPHA compares bytes, in no locale, and ties go by the elements: the order is the same everywhere.
#include <stdlib.h>

#include "base/alloc.h"
#include "base/arena.h"
#include "redis/arguments.h"
#include "redis/keyspace/admit.h"
#include "redis/keyspace/list.h"
#include "redis/keyspace/zset.h"
#include "resp/number.h"
#include "redis/table.h"
#include "redis/values.h"

typedef struct sort_item {
    sk_slice element;
    double number; // compared first; with ALPHA: 1 if BY found a text
    sk_slice text; // what BY found, with ALPHA
} sort_item;

typedef struct sort_state {
    bool descending, alpha, unsorted;
    int64_t offset, limit;
    const sk_slice *by, *destination; // NULL: not given
    sk_slice *gets;
    size_t get_count;
    sort_item *items;
    size_t count;
    sk_arena copies; // of elements and of what patterns found, since the next lookup may move them
    uint64_t bytes;  // that were handled so far
} sort_state;

static const uint8_t *star_in(sk_slice pattern)
{
    return pattern.size ? memchr(pattern.data, '*', pattern.size) : NULL;
}

static bool parse_options(sk_command_call *call, sort_state *sort)
{
    sort->gets = sk_alloc(call->argc / 2 * sizeof *sort->gets);
    for (size_t at = 2; at < call->argc; at++) {
        if (sk_call_is(call, at, "asc") || sk_call_is(call, at, "desc")) {
            sort->descending = sk_call_is(call, at, "desc");
        } else if (sk_call_is(call, at, "alpha")) {
            sort->alpha = true;
        } else if (sk_call_option(call, at, "limit", 2)) {
            if (!sk_call_integer(call, ++at, &sort->offset) || !sk_call_integer(call, ++at, &sort->limit)) return false;
        } else if (sk_call_option(call, at, "store", 1) && (call->command->flags & SK_COMMAND_WRITE)) {
            sort->destination = &call->argv[++at];
        } else if (sk_call_option(call, at, "by", 1)) {
            sort->by = &call->argv[++at];
            sort->unsorted |= !star_in(*sort->by);
        } else if (sk_call_option(call, at, "get", 1)) {
            sort->gets[sort->get_count++] = call->argv[++at];
        } else {
            return sk_call_fail(call, SK_ERR_SYNTAX);
        }
    }
    if (!sort->get_count) sort->gets[sort->get_count++] = sk_slice_text("#");
    return true;
}

// How many of `count` elements LIMIT leaves, from *first on.
static uint64_t limited(const sort_state *sort, uint64_t count, uint64_t *first)
{
    *first = sort->offset < 0 ? 0 : (uint64_t)sort->offset < count ? (uint64_t)sort->offset : count;
    return sort->limit >= 0 && (uint64_t)sort->limit < count - *first ? (uint64_t)sort->limit : count - *first;
}

// False: the command has handled too many bytes; replied.
static bool spend(sk_command_call *call, sort_state *sort, size_t bytes)
{
    sort->bytes += bytes;
    sk_keyspace_pace(call->keyspace, 1);
    return sort->bytes <= sk_call_bytes_max(call) || sk_collection_allows_bytes(call, sort->bytes);
}

// Replaces borrowed bytes by a copy, whose address is never NULL.
static bool keep(sk_command_call *call, sort_state *sort, sk_slice *bytes)
{
    if (!spend(call, sort, bytes->size)) return false;
    call->keyspace->working += bytes->size;
    *bytes = bytes->size ? sk_arena_copy(&sort->copies, *bytes) : sk_slice_text("");
    return true;
}

// What a pattern names for an element: "#" the element, "a*b" a string, "a*b->c" a hash's field. out->data is NULL if
// there is no such thing. False: replied.
static bool look_up(sk_command_call *call, sort_state *sort, sk_slice pattern, sk_slice element, sk_slice *out)
{
    if (!spend(call, sort, pattern.size + element.size)) return false;
    const uint8_t *star = star_in(pattern);
    *out = sk_slice_equal_nocase(pattern, "#") ? element : (sk_slice){0};
    if (!star) return true;
    const uint8_t *end = pattern.data + pattern.size, *arrow = memmem(star, (size_t)(end - star) - 1, "->", 2);
    sk_buffer *name = &call->keyspace->scratch;
    sk_buffer_clear(name);
    sk_buffer_append(name, pattern.data, (size_t)(star - pattern.data));
    sk_buffer_append_slice(name, element);
    sk_buffer_append(name, star + 1, (size_t)((arrow ? arrow : end) - star) - 1);
    sk_slice key = sk_buffer_slice(name);
    sk_value value;
    if (!sk_keyspace_find(call->keyspace, key, &value)) return true;
    if ((value.tag & SK_TYPE_MASK) != (arrow ? SK_TYPE_HASH : SK_TYPE_STRING)) return true;
    if (arrow) {
        sk_slice field = sk_slice_make(arrow + 2, (size_t)(end - arrow) - 2);
        if (!call->values->get(call, key, SK_VALUES_MAP, field, &value.bytes)) return true;
    }
    *out = value.bytes;
    return keep(call, sort, out);
}

// All elements; or, if nothing is to be sorted, only those that LIMIT leaves.
static bool load(sk_command_call *call, sort_state *sort)
{
    sk_value value;
    sk_branch *branch;
    if (!sk_keyspace_look(call->keyspace, call->argv[1], &value)) return true;
    enum sk_key_type type = value.tag & SK_TYPE_MASK;
    if (type != SK_TYPE_SET && type != SK_TYPE_ZSET) type = SK_TYPE_LIST;
    if (sk_call_collection(call, call->argv[1], type, &branch) == SK_WRONG) return false;
    if (sort->unsorted && type == SK_TYPE_SET) { // it has no order of its own to keep
        sort->unsorted = false;
        sort->alpha = true;
        sort->by = NULL;
    }
    const sk_tree *tree = &branch->tree[type == SK_TYPE_ZSET];
    uint64_t first = 0, count = tree->count;
    if (sort->unsorted) {
        count = limited(sort, count, &first);
        if (sort->descending) first = tree->count - first - count;
        sort->offset = 0;
    }
    if (!sk_collection_allows(call, count)) return false;
    sort->items = sk_alloc_zeroed(((size_t)count + 1) * sizeof *sort->items);
    call->keyspace->working = count * sizeof *sort->items;
    sk_tree_cursor cursor;
    sk_tree_seek_at(&cursor, tree, first);
    for (sk_slice key; sort->count < count && sk_tree_next(&cursor, &key, &value);) {
        sk_slice *element = &sort->items[sort->count++].element;
        *element = type == SK_TYPE_LIST ? value.bytes : type == SK_TYPE_SET ? sk_name_of(key) : sk_ranked_member(key);
        if (!keep(call, sort, element)) return false;
    }
    return true;
}

static int compare_items(const void *left, const void *right, void *keyspace)
{
    sk_keyspace_pace(keyspace, 1);
    const sort_item *a = left, *b = right;
    if (a->number != b->number) return a->number < b->number ? -1 : 1;
    int order = sk_slice_compare(a->text, b->text);
    return order ? order : sk_slice_compare(a->element, b->element);
}

static bool sort_ascending(sk_command_call *call, sort_state *sort)
{
    for (size_t i = 0; i < sort->count; i++) {
        sort_item *item = &sort->items[i];
        sk_keyspace_pace(call->keyspace, 1);
        sk_slice weight = item->element;
        if (sort->by && !look_up(call, sort, *sort->by, item->element, &weight)) return false;
        if (sort->alpha) {
            item->number = weight.data != NULL;
            item->text = weight;
        } else if (!sk_double_parse_weight(weight, &item->number)) {
            return sk_call_fail(call, "ERR One or more scores can't be converted into double");
        }
    }
    if (sort->count) qsort_r(sort->items, sort->count, sizeof *sort->items, compare_items, call->keyspace);
    return true;
}

static void reply_results(sk_reply *reply, const sk_slice *results, size_t count)
{
    sk_reply_array(reply, count);
    for (size_t i = 0; i < count; i++) {
        if (results[i].data) sk_reply_bulk(reply, results[i]);
        else sk_reply_null(reply);
    }
}

static void store_results(sk_command_call *call, sk_slice key, const sk_slice *results, size_t count)
{
    sk_branch *list = sk_collection_open(call->keyspace, SK_TYPE_LIST);
    for (size_t i = 0; i < count; i++) {
        sk_list_insert(list, i, results[i]);
        sk_keyspace_pace(call->keyspace, 1);
    }
    sk_admit_result(call, key, SK_TYPE_LIST, list);
}

static void give_results(sk_command_call *call, sort_state *sort)
{
    uint64_t first, count = limited(sort, sort->count, &first) * sort->get_count;
    if (!sk_collection_allows(call, count)) return;
    sk_slice *results = sk_arena_take(&sort->copies, ((size_t)count + 1) * sizeof *results);
    for (size_t i = 0; i < count; i++) {
        size_t rank = (size_t)first + i / sort->get_count;
        const sort_item *item = &sort->items[sort->descending ? sort->count - 1 - rank : rank];
        if (!look_up(call, sort, sort->gets[i % sort->get_count], item->element, &results[i])) return;
    }
    if (sort->destination) store_results(call, *sort->destination, results, (size_t)count);
    else reply_results(&call->reply, results, (size_t)count);
}

void sk_run_sort(sk_command_call *call)
{
    sort_state sort = {.limit = -1};
    if (parse_options(call, &sort) && load(call, &sort) && (sort.unsorted || sort_ascending(call, &sort)))
        give_results(call, &sort);
    sk_collection_charge(call, 0, sort.bytes);
    sk_arena_deinit(&sort.copies);
    sk_free(sort.items);
    sk_free(sort.gets);
}
