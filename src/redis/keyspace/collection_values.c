// Sets and maps of an ordered space, as their families need them (values.h).
#include "redis/keyspace/hash.h"
#include "redis/keyspace/packed.h"
#include "redis/keyspace/recent.h"
#include "redis/scan.h"
#include "resp/number.h"
#include "redis/values.h"
#include "redis/keyspace/zset.h"

static enum sk_key_type type_of(enum sk_values_type type)
{
    return type == SK_VALUES_SET ? SK_TYPE_SET : type == SK_VALUES_MAP ? SK_TYPE_HASH : SK_TYPE_ZSET;
}

static sk_branch *branch_at(sk_command_call *call, sk_slice key)
{
    sk_value value;
    return sk_keyspace_look(call->keyspace, key, &value) ? sk_recent_branch(call->keyspace, key, &value) : NULL;
}

static enum sk_found find(sk_command_call *call, sk_slice key, enum sk_values_type type, uint64_t *count)
{
    sk_value value;
    *count = 0;
    if (!sk_keyspace_find(call->keyspace, key, &value)) return SK_ABSENT;
    if ((value.tag & SK_TYPE_MASK) != type_of(type)) return SK_WRONG;
    sk_summary collection = {0};
    sk_value_summary(&value, &collection);
    *count = collection.count;
    if (type == SK_VALUES_MAP) *count -= sk_hash_expired_count(call->keyspace, sk_value_branch(&value));
    return SK_FOUND;
}

// A packed collection is searched as it is.
static bool get_element(sk_keyspace *keyspace, sk_slice key, enum sk_values_type type, sk_slice name, sk_value *out)
{
    sk_value value;
    if (!sk_keyspace_look(keyspace, key, &value)) return false;
    if (sk_is_packed(&value)) return sk_packed_get(&value, name, out);
    if (type == SK_VALUES_MAP) return sk_hash_get(keyspace, sk_value_branch(&value), name, out);
    return sk_tree_get(&sk_value_branch(&value)->tree[0], sk_name_key(&keyspace->name_key, name), out);
}

static bool get(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name, sk_slice *value)
{
    sk_value found;
    bool there = get_element(call->keyspace, key, type, name, &found);
    if (value) *value = there ? found.bytes : (sk_slice){0};
    return there;
}

static bool put_field(sk_keyspace *keyspace, sk_slice key, sk_slice field, sk_value value)
{
    bool new = sk_hash_put(keyspace, sk_collection_begin(keyspace, key, SK_TYPE_HASH), field, value);
    sk_collection_end(keyspace);
    return new;
}

static bool put(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name, sk_slice value)
{
    sk_keyspace *keyspace = call->keyspace;
    if (type == SK_VALUES_MAP) return put_field(keyspace, key, name, (sk_value){.bytes = value});
    sk_branch *set = sk_collection_begin(keyspace, key, SK_TYPE_SET);
    bool new = sk_collection_put(set, 0, sk_name_key(&keyspace->name_key, name), (sk_value){0});
    sk_collection_note(set, SK_TYPE_SET, name, name.size);
    sk_collection_end(keyspace);
    return new;
}

static bool remove_name(sk_command_call *call, sk_slice key, enum sk_values_type type, sk_slice name)
{
    sk_keyspace *keyspace = call->keyspace;
    if (!get(call, key, type, name, NULL)) return false;
    sk_branch *branch = sk_collection_begin(keyspace, key, type_of(type));
    if (type == SK_VALUES_MAP) sk_hash_remove(keyspace, branch, name);
    else sk_collection_remove(branch, 0, sk_name_key(&keyspace->name_key, name));
    sk_collection_end(keyspace);
    return true;
}

// The field keeps its deadline.
static enum sk_values_sum count(sk_command_call *call, sk_slice key, sk_slice field, sk_slice more, bool whole,
                                sk_buffer *sum)
{
    sk_value old;
    if (!get_element(call->keyspace, key, SK_VALUES_MAP, field, &old)) old = (sk_value){.bytes = sk_slice_text("0")};
    enum sk_values_sum result = sk_values_add(old.bytes, more, whole, sum);
    if (result == SK_VALUES_OK)
        put_field(call->keyspace, key, field, (sk_value){.bytes = sk_buffer_slice(sum), .meta = old.meta});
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
    cursor->expired = cursor->type == SK_VALUES_MAP && sk_expired(found.meta, cursor->call->keyspace->clock_ms);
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
    if (range.tree->count <= SK_VALUES_AT_ONCE) return NULL;
    if (type == SK_VALUES_MAP) range.clock_ms = call->keyspace->clock_ms;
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
