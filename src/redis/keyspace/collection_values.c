// Sets and maps of an ordered space, as their families need them (values.h).
#include "redis/keyspace/collection.h"
#include "redis/scan.h"
#include "redis/number.h"
#include "redis/values.h"
#include "redis/keyspace/zset.h"

static enum sk_key_type type_of(enum sk_values_type type)
{
    return type == SK_VALUES_SET ? SK_TYPE_SET : type == SK_VALUES_MAP ? SK_TYPE_HASH : SK_TYPE_ZSET;
}

static sk_branch *branch_at(sk_command_call *call, sk_slice key)
{
    sk_value value;
    return sk_keyspace_look(call->keyspace, key, &value) ? sk_value_branch(&value) : NULL;
}

static enum sk_found find(sk_command_call *call, sk_slice key, enum sk_values_type type, uint64_t *count)
{
    sk_value value;
    *count = 0;
    if (!sk_keyspace_find(call->keyspace, key, &value)) return SK_ABSENT;
    if ((value.tag & SK_TYPE_MASK) != type_of(type)) return SK_WRONG;
    *count = sk_collection_count(sk_value_branch(&value));
    return SK_FOUND;
}

static bool get(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name, sk_slice *value)
{
    sk_value found = {0};
    const sk_branch *branch = branch_at(call, key);
    bool there = branch && sk_tree_get(&branch->tree[0], sk_name_key(&call->keyspace->name_key, name), &found);
    if (value) *value = found.bytes;
    return there;
}

static bool put(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name, sk_slice value)
{
    sk_keyspace *keyspace = call->keyspace;
    sk_branch *branch = sk_collection_begin(keyspace, key, type_of(type));
    bool new = sk_collection_put(branch, 0, sk_name_key(&keyspace->name_key, name), (sk_value){.bytes = value});
    sk_collection_note(branch, type_of(type), name, name.size > value.size ? name.size : value.size);
    sk_collection_end(keyspace);
    return new;
}

static bool remove_name(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name)
{
    sk_keyspace *keyspace = call->keyspace;
    if (!get(call, key, type, name, NULL)) return false;
    sk_branch *branch = sk_collection_begin(keyspace, key, type_of(type));
    sk_collection_remove(branch, 0, sk_name_key(&keyspace->name_key, name));
    sk_collection_end(keyspace);
    return true;
}

static enum sk_values_sum count(sk_command_call *call, sk_slice key, sk_slice field, sk_slice more, bool whole,
                                sk_buffer *sum)
{
    sk_slice value;
    bool there = get(call, key, SK_VALUES_MAP, field, &value);
    enum sk_values_sum result = sk_values_add(there ? value : sk_slice_text("0"), more, whole, sum);
    if (result == SK_VALUES_OK) put(call, key, SK_VALUES_MAP, field, sk_buffer_slice(sum));
    return result;
}

// ---- Cursors ----

static void seek(sk_values_cursor *cursor, sk_command_call *call, sk_slice key, enum sk_values_type type,
                 uint64_t place)
{
    const sk_branch *branch = branch_at(call, key);
    uint8_t from[SK_NAME_PLACE_SIZE];
    for (int i = 0; i < SK_NAME_PLACE_SIZE; i++) from[i] = (uint8_t)(place >> (24 - 8 * i));
    cursor->call = call;
    cursor->type = type;
    sk_tree_seek(&cursor->tree, &branch->tree[0],
                 place > UINT32_MAX ? (sk_slice){0} : sk_slice_make(from, sizeof from));
}

static void seek_at(sk_values_cursor *cursor, sk_command_call *call, sk_slice key, enum sk_values_type type,
                    uint64_t index)
{
    cursor->call = call;
    cursor->type = type;
    sk_tree_seek_at(&cursor->tree, &branch_at(call, key)->tree[0], index);
}

static bool next(sk_values_cursor *cursor, sk_slice *name, sk_slice *value)
{
    sk_slice key;
    sk_value found;
    cursor->call->steps += SK_WORK_STEPS / SK_SCAN_UNIT;
    if (!sk_tree_next(&cursor->tree, &key, &found)) return false;
    cursor->place = sk_name_place(key);
    *name = sk_name_of(key);
    if (value) *value = found.bytes;
    if (value && cursor->type == SK_VALUES_SCORES) {
        sk_double_format(cursor->text, sk_score_read(&found));
        *value = sk_slice_text(cursor->text);
    }
    return true;
}

static void end(sk_values_cursor *cursor)
{
    (void)cursor;
}

// ---- All of a large one ----

static void give_name(sk_reply *reply, sk_slice key, const sk_value *value)
{
    sk_reply_bulk(reply, sk_name_of(key));
}

static void give_value(sk_reply *reply, sk_slice key, const sk_value *value)
{
    sk_reply_bulk(reply, value->bytes);
}

static void give_both(sk_reply *reply, sk_slice key, const sk_value *value)
{
    give_name(reply, key, value);
    give_value(reply, key, value);
}

static sk_machine_job *list(sk_command_call *call, sk_slice key, enum sk_values_type type, uint64_t count, bool names,
                            bool values)
{
    sk_range range = {.tree = &branch_at(call, key)->tree[0], .count = count};
    range.head = type == SK_VALUES_SET ? sk_reply_set : names && values ? sk_reply_map : sk_reply_array;
    range.entry = names && values ? give_both : names ? give_name : give_value;
    sk_call_reply_range(call, &range);
    return call->job;
}

const sk_values_ops sk_ordered_values = {.find = find,
                                         .get = get,
                                         .put = put,
                                         .remove = remove_name,
                                         .count = count,
                                         .seek = seek,
                                         .seek_at = seek_at,
                                         .next = next,
                                         .end = end,
                                         .list = list};
