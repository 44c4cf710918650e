// Lists: elements that are looked for. Nothing tells where they are, so a list is walked, up to a bound.
#include "base/alloc.h"
#include "redis/arguments.h"
#include "redis/keyspace/list.h"
#include "resp/number.h"
#include "redis/table.h"

enum { LOOKS_PER_STEP = 32 };   // a look costs about a thirtieth of a change
enum { COMPARED_PER_BYTE = 8 }; // most comparisons end at their first bytes
enum { COMPARED_BYTES_PER_STEP = 8 * SK_WORK_BYTES / SK_WORK_STEPS };

typedef struct list_search {
    const sk_branch *list;
    sk_slice element;
    bool back;
    uint64_t skip;   // matches before the first that counts
    uint64_t wanted; // 0: all
    uint64_t far;    // elements to look at; 0: all
    uint64_t *found; // indexes, in the order they were met
    size_t count, capacity;
} list_search;

static void note(list_search *search, uint64_t index)
{
    if (search->count == search->capacity) {
        search->capacity = search->capacity ? search->capacity * 2 : 16;
        search->found = sk_realloc(search->found, search->capacity * sizeof *search->found);
    }
    search->found[search->count++] = index;
}

// False: it would take too long; the error has been replied.
static bool find(sk_command_call *call, list_search *search)
{
    uint64_t size = sk_collection_count(search->list), looked = 0, compared = 0;
    uint64_t far = search->far && search->far < size ? search->far : size;
    sk_tree_cursor cursor;
    sk_value value;
    sk_tree_seek_at(&cursor, &search->list->tree[0], search->back ? size : 0);
    uint64_t found_max = sk_call_steps_max(call), looked_max = LOOKS_PER_STEP * found_max;
    uint64_t compared_max = COMPARED_PER_BYTE * sk_call_bytes_max(call);
    for (; looked < far && looked < looked_max && search->count < found_max; looked++) {
        if (looked % LOOKS_PER_STEP == 0) sk_keyspace_pace(call->keyspace, 1);
        (search->back ? sk_tree_previous : sk_tree_next)(&cursor, NULL, &value);
        if (compared > compared_max) return sk_collection_allows_bytes(call, compared); // refuses
        if (value.bytes.size == search->element.size) {
            compared += value.bytes.size;
            call->steps += value.bytes.size / COMPARED_BYTES_PER_STEP;
        }
        if (!sk_slice_equal(value.bytes, search->element)) continue;
        if (search->skip) {
            search->skip--;
            continue;
        }
        note(search, search->back ? size - 1 - looked : looked);
        if (search->count == search->wanted) far = 0;
    }
    call->steps += (size_t)looked * (SK_WORK_STEPS / 32);
    if (looked >= far) return true;
    sk_reply_errorf(&call->reply, "ERR '%s' looks at %d elements at most, and finds up to %d", call->command->name,
                    (int)looked_max, (int)found_max);
    call->keyspace->outgrew = true;
    return false;
}

// ---- LPOS ----

static bool parse_lpos(sk_command_call *call, list_search *out, bool *several)
{
    int64_t number;
    *several = false;
    out->wanted = 1;
    for (size_t i = 3; i < call->argc; i += 2) {
        bool paired = i + 1 < call->argc;
        if (paired && sk_slice_equal_nocase(call->argv[i], "rank")) {
            const char *problem = NULL;
            if (!sk_number_parse(call->argv[i + 1], &number)) problem = SK_ERR_NOT_INTEGER;
            else if (number == INT64_MIN)
                problem = "ERR value is out of range, value must between -9223372036854775807 and 9223372036854775807";
            else if (number == 0)
                problem = "ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use "
                          "negative to start from the "
                          "end of the list";
            if (problem) {
                sk_reply_error(&call->reply, problem);
                return false;
            }
            out->back = number < 0;
            out->skip = (uint64_t)(number < 0 ? -number : number) - 1;
        } else if (paired && sk_slice_equal_nocase(call->argv[i], "count")) {
            if (!sk_call_at_least(call, i + 1, 0, "ERR COUNT can't be negative", &number)) return false;
            out->wanted = (uint64_t)number;
            *several = true;
        } else if (paired && sk_slice_equal_nocase(call->argv[i], "maxlen")) {
            if (!sk_call_at_least(call, i + 1, 0, "ERR MAXLEN can't be negative", &number)) return false;
            out->far = (uint64_t)number;
        } else {
            sk_reply_error(&call->reply, SK_ERR_SYNTAX);
            return false;
        }
    }
    return true;
}

void sk_run_lpos(sk_command_call *call)
{
    list_search search = {.element = call->argv[2]};
    bool several;
    sk_branch *list;
    if (!parse_lpos(call, &search, &several) ||
        sk_call_collection(call, call->argv[1], SK_TYPE_LIST, &list) == SK_WRONG)
        return;
    search.list = list;
    if (!list || find(call, &search)) {
        if (several) sk_reply_array(&call->reply, search.count);
        else if (!search.count) sk_reply_null(&call->reply);
        for (size_t i = 0; i < search.count; i++) sk_reply_integer(&call->reply, (int64_t)search.found[i]);
    }
    sk_free(search.found);
}

// ---- LREM, LINSERT ----

void sk_run_lrem(sk_command_call *call)
{
    int64_t wanted;
    sk_branch *list;
    if (!sk_call_integer(call, 2, &wanted) || sk_call_collection(call, call->argv[1], SK_TYPE_LIST, &list) == SK_WRONG)
        return;
    list_search search = {.list = list,
                          .element = call->argv[3],
                          .back = wanted < 0,
                          .wanted = wanted < 0 ? 0 - (uint64_t)wanted : (uint64_t)wanted};
    if (!list || find(call, &search)) {
        if (search.count) list = sk_collection_begin(call->keyspace, call->argv[1], SK_TYPE_LIST);
        // Each removal moves those behind it: the last ones go first.
        for (size_t i = 0; i < search.count; i++) {
            sk_list_remove(list, search.found[search.back ? i : search.count - 1 - i]);
            sk_keyspace_pace(call->keyspace, 1);
        }
        if (search.count) sk_collection_end(call->keyspace);
        sk_reply_integer(&call->reply, (int64_t)search.count);
    }
    sk_free(search.found);
}

void sk_run_linsert(sk_command_call *call)
{
    sk_branch *list;
    bool behind = sk_slice_equal_nocase(call->argv[2], "after");
    if (!behind && !sk_slice_equal_nocase(call->argv[2], "before")) {
        sk_reply_error(&call->reply, SK_ERR_SYNTAX);
        return;
    }
    enum sk_found found = sk_call_collection(call, call->argv[1], SK_TYPE_LIST, &list);
    if (found == SK_ABSENT) sk_reply_integer(&call->reply, 0);
    if (found != SK_FOUND) return;
    list_search search = {.list = list, .element = call->argv[3], .wanted = 1};
    if (find(call, &search)) {
        if (search.count) {
            list = sk_collection_begin(call->keyspace, call->argv[1], SK_TYPE_LIST);
            sk_list_insert(list, search.found[0] + behind, call->argv[4]);
            sk_collection_end(call->keyspace);
        }
        sk_reply_integer(&call->reply, search.count ? (int64_t)sk_collection_count(list) : -1);
    }
    sk_free(search.found);
}
