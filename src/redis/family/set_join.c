// Sets made of several: union, intersection, difference; and SMOVE.
#include "base/alloc.h"
#include "redis/arguments.h"
#include "redis/keyspace/admit.h"
#include "resp/number.h"
#include "redis/table.h"
#include "redis/values.h"

static const enum sk_values_type SET = SK_VALUES_SET;

enum set_operation { UNION, INTERSECTION, DIFFERENCE };

typedef struct set_joining {
    enum set_operation operation;
    const sk_slice *keys;
    size_t count;
    uint64_t *sizes;
    size_t smallest;
    uint64_t limit;    // of the result; 0: none
    sk_branch *result; // of STORE; else members go to `body`
    sk_reply *body;
    uint64_t found;
    uint64_t bytes; // of the members, once for each set that they are looked for in
} set_joining;

// How large they are. False: one is no set; replied.
static bool find_sets(sk_command_call *call, set_joining *joining)
{
    joining->sizes = sk_alloc(joining->count * sizeof *joining->sizes);
    for (size_t i = 0; i < joining->count; i++) {
        if (call->values->find(call, joining->keys[i], SET, &joining->sizes[i]) == SK_WRONG) {
            sk_reply_error(&call->reply, SK_ERR_WRONGTYPE);
            return false;
        }
        if (joining->sizes[i] < joining->sizes[joining->smallest]) joining->smallest = i;
    }
    return true;
}

static bool has(sk_command_call *call, const set_joining *joining, size_t set, sk_slice name)
{
    return joining->sizes[set] && call->values->get(call, joining->keys[set], SET, name, NULL);
}

// Does a member of set `from` belong to the result? Of a union: where it is met first.
static bool is_wanted(sk_command_call *call, const set_joining *joining, size_t from, sk_slice name)
{
    size_t others = joining->operation == UNION ? from : joining->count;
    bool all = joining->operation == INTERSECTION;
    for (size_t i = 0; i < others; i++) {
        if (i != from && has(call, joining, i, name) != all) return false;
    }
    return true;
}

static void add_from(sk_command_call *call, set_joining *joining, size_t from)
{
    sk_values_cursor cursor = {0};
    sk_slice name;
    if (!joining->sizes[from]) return;
    call->values->seek_at(&cursor, call, joining->keys[from], SET, 0);
    while (!(joining->limit && joining->found == joining->limit) && call->values->next(&cursor, &name, NULL)) {
        joining->bytes += (uint64_t)name.size * (joining->operation == UNION ? from + 1 : joining->count);
        if (joining->bytes > sk_call_bytes_max(call)) break;
        sk_keyspace_pace(call->keyspace, joining->count);
        if (!is_wanted(call, joining, from, name)) continue;
        joining->found++;
        if (joining->body) sk_reply_bulk(joining->body, name);
        if (joining->body && call->keyspace) call->keyspace->working = joining->body->out->size;
        if (!joining->result) continue;
        sk_collection_put(joining->result, 0, sk_name_key(&call->keyspace->name_key, name), (sk_value){0});
        sk_collection_note(joining->result, SK_TYPE_SET, name, name.size);
    }
    call->values->end(&cursor);
}

// False: replied.
static bool join(sk_command_call *call, set_joining *joining)
{
    if (!find_sets(call, joining)) return false;
    size_t first = joining->operation == INTERSECTION ? joining->smallest : 0;
    size_t end = joining->operation == UNION ? joining->count : first + 1;
    uint64_t looks = 0;
    for (size_t i = first; i < end; i++)
        looks += joining->sizes[i] * (joining->operation == UNION ? i + 1 : joining->count);
    sk_slice longest = {0};
    for (size_t i = 0; i < joining->count; i++) {
        if (joining->keys[i].size > longest.size) longest = joining->keys[i];
    }
    if (!sk_collection_allows(call, looks) || !sk_call_key_uses(call, longest, looks)) return false;
    for (size_t i = first; i < end; i++) add_from(call, joining, i);
    return sk_collection_allows_bytes(call, joining->bytes);
}

static void reply_join(sk_command_call *call, enum set_operation operation)
{
    sk_buffer found = {0};
    sk_reply body = {.out = &found, .resp = call->reply.resp, .end = call->context->reply_max};
    set_joining joining = {.operation = operation, .keys = call->argv + 1, .count = call->argc - 1, .body = &body};
    if (join(call, &joining)) {
        sk_reply_set(&call->reply, (size_t)joining.found);
        sk_reply_ready(&call->reply, sk_buffer_slice(&found));
        call->reply.over |= body.over;
    }
    sk_free(joining.sizes);
    sk_buffer_deinit(&found);
}

void sk_run_sunion(sk_command_call *call)
{
    reply_join(call, UNION);
}

void sk_run_sinter(sk_command_call *call)
{
    reply_join(call, INTERSECTION);
}

void sk_run_sdiff(sk_command_call *call)
{
    reply_join(call, DIFFERENCE);
}

static void store_join(sk_command_call *call, enum set_operation operation)
{
    set_joining joining = {.operation = operation, .keys = call->argv + 2, .count = call->argc - 2};
    joining.result = sk_collection_open(call->keyspace, SK_TYPE_SET);
    if (join(call, &joining)) sk_admit_result(call, call->argv[1], SK_TYPE_SET, joining.result);
    else sk_branch_release(joining.result);
    sk_free(joining.sizes);
}

void sk_run_sunionstore(sk_command_call *call)
{
    store_join(call, UNION);
}

void sk_run_sinterstore(sk_command_call *call)
{
    store_join(call, INTERSECTION);
}

void sk_run_sdiffstore(sk_command_call *call)
{
    store_join(call, DIFFERENCE);
}

void sk_run_sintercard(sk_command_call *call)
{
    int64_t count, limit = 0;
    if (!sk_call_at_least(call, 1, 1, "ERR numkeys should be greater than 0", &count)) return;
    if (count > (int64_t)call->argc - 2) {
        sk_reply_error(&call->reply, "ERR Number of keys can't be greater than number of args");
        return;
    }
    for (size_t i = 2 + (size_t)count; i < call->argc; i += 2) {
        if (i + 1 == call->argc || !sk_slice_equal_nocase(call->argv[i], "limit")) {
            sk_reply_error(&call->reply, SK_ERR_SYNTAX);
            return;
        }
        if (!sk_call_at_least(call, i + 1, 0, "ERR LIMIT can't be negative", &limit)) return;
    }
    set_joining joining = {
        .operation = INTERSECTION, .keys = call->argv + 2, .count = (size_t)count, .limit = (uint64_t)limit};
    if (join(call, &joining)) sk_reply_integer(&call->reply, (int64_t)joining.found);
    sk_free(joining.sizes);
}

void sk_run_smove(sk_command_call *call)
{
    uint64_t from, to;
    sk_slice member = call->argv[3];
    enum sk_found found = call->values->find(call, call->argv[1], SET, &from);
    if (found != SK_ABSENT && (found == SK_WRONG || call->values->find(call, call->argv[2], SET, &to) == SK_WRONG)) {
        sk_reply_error(&call->reply, SK_ERR_WRONGTYPE);
        return;
    }
    bool there = from && call->values->get(call, call->argv[1], SET, member, NULL);
    if (there && !sk_slice_equal(call->argv[1], call->argv[2])) {
        call->values->remove(call, call->argv[1], SET, member);
        call->values->put(call, call->argv[2], SET, member, (sk_slice){0});
    }
    sk_reply_integer(&call->reply, there);
}
