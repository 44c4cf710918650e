// Lists. LPOS, LREM and LINSERT, which look for elements, are in family/list_search.c.
#include "redis/arguments.h"
#include "redis/keyspace/list.h"
#include "redis/table.h"

static uint64_t length(const sk_branch *list)
{
    return list ? sk_collection_count(list) : 0;
}

// ---- Both ends ----

static void push(sk_command_call *call, bool last, bool only_old)
{
    sk_branch *list;
    enum sk_found found = sk_call_collection(call, call->argv[1], SK_TYPE_LIST, &list);
    if (found == SK_WRONG) return;
    if (found == SK_ABSENT && only_old) {
        sk_reply_integer(&call->reply, 0);
        return;
    }
    list = sk_collection_begin(call->keyspace, call->argv[1], SK_TYPE_LIST);
    for (size_t i = 2; i < call->argc; i++) sk_list_insert(list, last ? length(list) : 0, call->argv[i]);
    sk_reply_integer(&call->reply, (int64_t)length(list));
    sk_collection_end(call->keyspace);
}

void sk_run_lpush(sk_command_call *call)
{
    push(call, false, false);
}

void sk_run_rpush(sk_command_call *call)
{
    push(call, true, false);
}

void sk_run_lpushx(sk_command_call *call)
{
    push(call, false, true);
}

void sk_run_rpushx(sk_command_call *call)
{
    push(call, true, true);
}

static bool may_pop(sk_command_call *call, const sk_branch *list, bool last, uint64_t count)
{
    return sk_collection_allows_range(call, &list->tree[0], last ? length(list) - count : 0, count);
}

// `count` of them, which there are.
static void pop(sk_command_call *call, sk_slice key, bool last, uint64_t count)
{
    sk_branch *list = sk_collection_begin(call->keyspace, key, SK_TYPE_LIST);
    for (; count; count--) {
        sk_slice element;
        uint64_t index = last ? length(list) - 1 : 0;
        sk_list_at(list, index, &element);
        sk_reply_bulk(&call->reply, element);
        sk_list_remove(list, index);
        sk_keyspace_pace(call->keyspace, 1);
    }
    sk_collection_end(call->keyspace);
}

static void pop_end(sk_command_call *call, bool last)
{
    int64_t wanted = 1;
    bool several = call->argc == 3;
    sk_branch *list;
    if (call->argc > 3) {
        sk_command_reply_arity(&call->reply, call->command);
        return;
    }
    if (several && !sk_call_at_least(call, 2, 0, NULL, &wanted)) return;
    if (sk_call_collection(call, call->argv[1], SK_TYPE_LIST, &list) == SK_WRONG) return;
    uint64_t count = (uint64_t)wanted < length(list) ? (uint64_t)wanted : length(list);
    if (!list) {
        if (several) sk_reply_null_array(&call->reply);
        else sk_reply_null(&call->reply);
    } else if (may_pop(call, list, last, count)) {
        if (several) sk_reply_array(&call->reply, (size_t)count);
        if (count) pop(call, call->argv[1], last, count);
    }
}

void sk_run_lpop(sk_command_call *call)
{
    pop_end(call, false);
}

void sk_run_rpop(sk_command_call *call)
{
    pop_end(call, true);
}

void sk_run_lmpop(sk_command_call *call)
{
    sk_many_pop arguments;
    sk_slice key;
    sk_branch *list;
    if (!sk_call_many_pop(call, "left", "right", &arguments) ||
        !sk_call_first_filled(call, &arguments, SK_TYPE_LIST, &key, &list))
        return;
    uint64_t count = (uint64_t)arguments.wanted < length(list) ? (uint64_t)arguments.wanted : length(list);
    if (!may_pop(call, list, arguments.last, count)) return;
    sk_reply_array(&call->reply, 2);
    sk_reply_bulk(&call->reply, key);
    sk_reply_array(&call->reply, (size_t)count);
    pop(call, key, arguments.last, count);
}

static void move(sk_command_call *call, bool from_last, bool to_last)
{
    sk_keyspace *keyspace = call->keyspace;
    sk_branch *list, *other;
    sk_slice element;
    enum sk_found found = sk_call_collection(call, call->argv[1], SK_TYPE_LIST, &list);
    if (found == SK_ABSENT) sk_reply_null(&call->reply);
    if (found != SK_FOUND || sk_call_collection(call, call->argv[2], SK_TYPE_LIST, &other) == SK_WRONG) return;
    list = sk_collection_begin(keyspace, call->argv[1], SK_TYPE_LIST);
    uint64_t index = from_last ? length(list) - 1 : 0;
    sk_list_at(list, index, &element);
    sk_buffer_clear(&keyspace->scratch);
    sk_buffer_append_slice(&keyspace->scratch, element);
    sk_list_remove(list, index);
    bool same = sk_slice_equal(call->argv[1], call->argv[2]);
    if (!same) {
        sk_collection_end(keyspace);
        list = sk_collection_begin(keyspace, call->argv[2], SK_TYPE_LIST);
    }
    sk_list_insert(list, to_last ? length(list) : 0, sk_buffer_slice(&keyspace->scratch));
    sk_collection_end(keyspace);
    sk_reply_bulk(&call->reply, sk_buffer_slice(&keyspace->scratch));
}

void sk_run_rpoplpush(sk_command_call *call)
{
    move(call, true, false);
}

static bool parse_end(sk_command_call *call, size_t index, bool *last)
{
    *last = sk_slice_equal_nocase(call->argv[index], "right");
    if (*last || sk_slice_equal_nocase(call->argv[index], "left")) return true;
    sk_reply_error(&call->reply, SK_ERR_SYNTAX);
    return false;
}

void sk_run_lmove(sk_command_call *call)
{
    bool from_last, to_last;
    if (parse_end(call, 3, &from_last) && parse_end(call, 4, &to_last)) move(call, from_last, to_last);
}

// ---- By index ----

void sk_run_llen(sk_command_call *call)
{
    sk_branch *list;
    if (sk_call_collection(call, call->argv[1], SK_TYPE_LIST, &list) != SK_WRONG)
        sk_reply_integer(&call->reply, (int64_t)length(list));
}

// From 0, or from the end if negative. False: there is none.
static bool resolve(const sk_branch *list, int64_t *index)
{
    int64_t size = (int64_t)length(list);
    if (*index < 0) *index += size;
    return *index >= 0 && *index < size;
}

void sk_run_lindex(sk_command_call *call)
{
    sk_branch *list;
    sk_slice element;
    int64_t index;
    enum sk_found found = sk_call_collection(call, call->argv[1], SK_TYPE_LIST, &list);
    if (found == SK_WRONG || (found == SK_FOUND && !sk_call_integer(call, 2, &index))) return;
    if (found == SK_FOUND && resolve(list, &index) && sk_list_at(list, (uint64_t)index, &element))
        sk_reply_bulk(&call->reply, element);
    else sk_reply_null(&call->reply);
}

void sk_run_lset(sk_command_call *call)
{
    sk_branch *list;
    int64_t index;
    enum sk_found found = sk_call_collection(call, call->argv[1], SK_TYPE_LIST, &list);
    if (found == SK_ABSENT) sk_reply_error(&call->reply, SK_ERR_NO_KEY);
    if (found != SK_FOUND || !sk_call_integer(call, 2, &index)) return;
    if (!resolve(list, &index)) {
        sk_reply_error(&call->reply, "ERR index out of range");
        return;
    }
    sk_list_set(sk_collection_begin(call->keyspace, call->argv[1], SK_TYPE_LIST), (uint64_t)index, call->argv[3]);
    sk_collection_end(call->keyspace);
    sk_reply_simple(&call->reply, "OK");
}

// The range in argv[2] and argv[3]. False: replied.
static bool parse_range(sk_command_call *call, sk_branch **list, uint64_t *from, uint64_t *count)
{
    int64_t first, last;
    if (!sk_call_integer(call, 2, &first) || !sk_call_integer(call, 3, &last)) return false;
    if (sk_call_collection(call, call->argv[1], SK_TYPE_LIST, list) == SK_WRONG) return false;
    int64_t size = (int64_t)length(*list);
    if (first < 0) first += size;
    if (last < 0) last += size;
    if (first < 0) first = 0;
    if (last >= size) last = size - 1;
    *from = first > last ? 0 : (uint64_t)first;
    *count = first > last ? 0 : (uint64_t)(last - first) + 1;
    return true;
}

static void give_element(sk_reply *reply, sk_slice key, const sk_value *value)
{
    sk_reply_bulk(reply, value->bytes);
}

void sk_run_lrange(sk_command_call *call)
{
    sk_branch *list;
    sk_range range = {.head = sk_reply_array, .entry = give_element};
    if (!parse_range(call, &list, &range.index, &range.count)) return;
    if (!range.count) {
        sk_reply_array(&call->reply, 0);
        return;
    }
    range.tree = &list->tree[0];
    sk_call_reply_range(call, &range);
}

// The work is with the kept elements or with the removed ones, whichever are fewer (sk_list_keep).
static bool may_trim(sk_command_call *call, const sk_tree *tree, uint64_t from, uint64_t count)
{
    uint64_t removed = tree->count - count;
    if (count < removed) return sk_collection_allows_range(call, tree, from, count);
    return sk_collection_allows_range(call, tree, 0, from) &&
           sk_collection_allows_range(call, tree, from + count, removed - from);
}

void sk_run_ltrim(sk_command_call *call)
{
    sk_branch *list;
    uint64_t from, count;
    if (!parse_range(call, &list, &from, &count)) return;
    uint64_t removed = length(list) - count;
    if (removed) {
        if (!may_trim(call, &list->tree[0], from, count)) return;
        sk_list_keep(call->keyspace, sk_collection_begin(call->keyspace, call->argv[1], SK_TYPE_LIST), from, count);
        sk_collection_end(call->keyspace);
    }
    sk_reply_simple(&call->reply, "OK");
}
