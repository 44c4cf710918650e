#include "redis/keyspace/stream.h"

#include "base/assert.h"
#include "redis/keyspace/elements.h"
#include "redis/pack.h"

// ---- Keys and values as bytes ----

enum { NUMBER_SIZE = 8, ID_SIZE = 16, LENGTH_SIZE = 2 };
enum { HEAD_SIZE = 40, GROUP_SIZE = 24, CONSUMER_SIZE = 16, DELIVERY_SIZE = 16 };

typedef struct record {
    size_t size;
    uint8_t data[2 * (LENGTH_SIZE + SK_STREAM_NAME_MAX) + ID_SIZE];
} record;

static sk_slice add_bytes(record *to, sk_slice bytes)
{
    SK_ASSERT(bytes.size <= SK_STREAM_NAME_MAX && bytes.size <= sizeof to->data - to->size);
    if (bytes.size) memcpy(to->data + to->size, bytes.data, bytes.size);
    to->size += bytes.size;
    return sk_slice_make(to->data, to->size);
}

static sk_slice add_number(record *to, uint64_t number)
{
    uint8_t bytes[NUMBER_SIZE];
    for (int i = 0; i < NUMBER_SIZE; i++) bytes[i] = (uint8_t)(number >> (56 - 8 * i));
    return add_bytes(to, sk_slice_make(bytes, sizeof bytes));
}

static sk_slice add_id(record *to, sk_stream_id id)
{
    add_number(to, id.ms);
    return add_number(to, id.sequence);
}

static void add_sized(record *to, sk_slice name)
{
    const uint8_t size[LENGTH_SIZE] = {(uint8_t)(name.size >> 8), (uint8_t)name.size};
    add_bytes(to, sk_slice_make(size, sizeof size));
    add_bytes(to, name);
}

// Starts a record with the names that are not NULL.
static record *begin(record *to, const sk_slice *group, const sk_slice *consumer)
{
    to->size = 0;
    if (group) add_sized(to, *group);
    if (consumer) add_sized(to, *consumer);
    return to;
}

static sk_slice skip(sk_slice bytes, size_t size)
{
    SK_ASSERT(size <= bytes.size);
    return sk_slice_make(bytes.data + size, bytes.size - size);
}

static uint64_t number_at(sk_slice bytes, size_t index)
{
    uint64_t number = 0;
    SK_ASSERT((index + 1) * NUMBER_SIZE <= bytes.size);
    for (size_t i = 0; i < NUMBER_SIZE; i++) number = number << 8 | bytes.data[index * NUMBER_SIZE + i];
    return number;
}

static sk_stream_id id_at(sk_slice bytes, size_t index)
{
    return (sk_stream_id){number_at(bytes, index), number_at(bytes, index + 1)};
}

static sk_slice group_of(sk_slice key)
{
    return sk_slice_make(key.data + LENGTH_SIZE, (size_t)key.data[0] << 8 | key.data[1]);
}

sk_stream_id sk_stream_id_of(sk_slice key)
{
    return id_at(skip(key, key.size - ID_SIZE), 0);
}

// ---- The trees ----

static bool get(const sk_branch *stream, enum sk_stream_tree tree, sk_slice key, sk_slice *out)
{
    sk_value value;
    if (!stream || !sk_tree_get(&stream->tree[tree], key, &value)) return false;
    *out = value.bytes;
    return true;
}

static sk_slice get_at(const sk_branch *stream, enum sk_stream_tree tree, uint64_t index, sk_slice *key)
{
    sk_value value;
    bool there = sk_tree_at(&stream->tree[tree], index, key, &value);
    SK_ASSERT(there);
    return value.bytes;
}

static void put(sk_branch *stream, enum sk_stream_tree tree, sk_slice key, sk_slice bytes)
{
    sk_collection_put(stream, tree, key, (sk_value){.bytes = bytes, .tag = (uint8_t)tree});
}

// From the key `low` to the last key that begins with `high`, which is used up.
static sk_stream_span span_of(const sk_branch *stream, enum sk_stream_tree tree, const record *low, record *high)
{
    const sk_tree *in = &stream->tree[tree];
    while (high->size && ++high->data[high->size - 1] == 0) high->size--;
    uint64_t from = sk_tree_rank(in, sk_slice_make(low->data, low->size));
    uint64_t end = high->size ? sk_tree_rank(in, sk_slice_make(high->data, high->size)) : in->count;
    return (sk_stream_span){tree, from, end > from ? end - from : 0};
}

static void remove_span(sk_branch *stream, sk_stream_span span)
{
    for (uint64_t i = 0; i < span.count; i++) {
        sk_slice key;
        get_at(stream, span.tree, span.from, &key);
        sk_collection_remove(stream, span.tree, key);
    }
}

sk_stream_id sk_stream_id_at(const sk_branch *stream, sk_stream_span span, uint64_t index)
{
    sk_slice key;
    SK_ASSERT(index < span.count);
    get_at(stream, span.tree, span.from + index, &key);
    return sk_stream_id_of(key);
}

// ---- Entries ----

sk_stream_head sk_stream_get_head(const sk_branch *stream)
{
    sk_slice bytes;
    if (!get(stream, SK_STREAM_HEAD, sk_slice_text(""), &bytes)) return (sk_stream_head){0};
    return (sk_stream_head){id_at(bytes, 0), id_at(bytes, 2), number_at(bytes, 4)};
}

void sk_stream_put_head(sk_branch *stream, const sk_stream_head *head)
{
    record value;
    add_id(begin(&value, NULL, NULL), head->last);
    add_id(&value, head->deleted_max);
    put(stream, SK_STREAM_HEAD, sk_slice_text(""), add_number(&value, head->added));
}

bool sk_stream_get(const sk_branch *stream, sk_stream_id id, sk_slice *fields)
{
    record key;
    return get(stream, SK_STREAM_ENTRIES, add_id(begin(&key, NULL, NULL), id), fields);
}

void sk_stream_put(sk_branch *stream, sk_stream_id id, sk_slice fields)
{
    record key;
    put(stream, SK_STREAM_ENTRIES, add_id(begin(&key, NULL, NULL), id), fields);
}

bool sk_stream_remove(sk_branch *stream, sk_stream_id id)
{
    record key;
    return sk_collection_remove(stream, SK_STREAM_ENTRIES, add_id(begin(&key, NULL, NULL), id));
}

sk_stream_span sk_stream_entries(const sk_branch *stream, sk_stream_id first, sk_stream_id last)
{
    record low, high;
    add_id(begin(&low, NULL, NULL), first);
    add_id(begin(&high, NULL, NULL), last);
    return span_of(stream, SK_STREAM_ENTRIES, &low, &high);
}

sk_stream_id sk_stream_before_last(const sk_branch *stream)
{
    uint64_t count = stream ? stream->tree[SK_STREAM_ENTRIES].count : 0;
    if (!count) return sk_stream_get_head(stream).last;
    sk_stream_id id = sk_stream_id_at(stream, (sk_stream_span){SK_STREAM_ENTRIES, 0, count}, count - 1);
    sk_stream_id_previous(&id);
    return id;
}

sk_stream_id sk_stream_first_id(const sk_branch *stream)
{
    sk_stream_span all = {SK_STREAM_ENTRIES, 0, sk_collection_count(stream)};
    return all.count ? sk_stream_id_at(stream, all, 0) : SK_STREAM_ID_MIN;
}

void sk_stream_remove_oldest(sk_branch *stream, uint64_t count)
{
    remove_span(stream, (sk_stream_span){SK_STREAM_ENTRIES, 0, count});
}

void sk_stream_keep_newest(sk_branch *stream, uint64_t count)
{
    sk_tree *entries = &stream->tree[SK_STREAM_ENTRIES];
    sk_tree_builder *builder = sk_tree_builder_open(entries->garbage);
    sk_tree_cursor cursor;
    sk_slice key;
    sk_value value;
    SK_ASSERT(count <= entries->count);
    sk_tree_seek_at(&cursor, entries, entries->count - count);
    while (sk_tree_next(&cursor, &key, &value)) sk_tree_builder_add(builder, key, value);
    sk_tree_drop(entries);
    sk_tree_builder_finish(builder, entries);
    stream->content = 0;
    for (int tree = 0; tree < SK_STREAM_OWNED; tree++) {
        sk_tree_seek_at(&cursor, &stream->tree[tree], 0);
        while (sk_tree_next(&cursor, &key, &value)) stream->content += sk_element_hash(key, &value);
    }
}

// ---- Groups ----

static sk_stream_group read_group(sk_slice name, sk_slice bytes)
{
    return (sk_stream_group){name, id_at(bytes, 0), (int64_t)number_at(bytes, 2)};
}

bool sk_stream_get_group(const sk_branch *stream, sk_slice name, sk_stream_group *out)
{
    sk_slice bytes;
    if (!get(stream, SK_STREAM_GROUPS, name, &bytes)) return false;
    *out = read_group(name, bytes);
    return true;
}

sk_stream_group sk_stream_group_at(const sk_branch *stream, uint64_t index)
{
    sk_slice name, bytes = get_at(stream, SK_STREAM_GROUPS, index, &name);
    return read_group(name, bytes);
}

void sk_stream_put_group(sk_branch *stream, const sk_stream_group *group)
{
    record value;
    SK_ASSERT(group->name.size <= SK_STREAM_NAME_MAX);
    add_id(begin(&value, NULL, NULL), group->last);
    put(stream, SK_STREAM_GROUPS, group->name, add_number(&value, (uint64_t)group->read));
}

static void remove_pending(sk_branch *stream, sk_slice group, const sk_slice *consumer)
{
    for (sk_stream_span span = sk_stream_all_pending(stream, group, consumer); span.count; span.count--)
        sk_stream_remove_delivery(stream, group, sk_stream_id_at(stream, span, 0));
}

void sk_stream_remove_group(sk_branch *stream, sk_slice name)
{
    remove_pending(stream, name, NULL);
    remove_span(stream, sk_stream_consumers(stream, name));
    sk_collection_remove(stream, SK_STREAM_GROUPS, name);
}

// Is the group's count still right? Not if entries that it has not read may have been trimmed or deleted.
static bool count_holds(const sk_branch *stream, const sk_stream_head *head, const sk_stream_group *group)
{
    return group->read != SK_STREAM_UNKNOWN && !sk_stream_id_less(group->last, sk_stream_first_id(stream)) &&
           sk_stream_id_less(head->deleted_max, group->last);
}

// How many entries were ever added up to this ID. As in Redis, that is known only at the two ends of the stream.
static int64_t added_until(const sk_branch *stream, const sk_stream_head *head, sk_stream_id id)
{
    uint64_t length = sk_collection_count(stream);
    sk_stream_id first = sk_stream_first_id(stream);
    SK_ASSERT(length > 0);
    if (sk_stream_id_equal(id, head->last)) return (int64_t)head->added;
    if (!sk_stream_id_less(head->deleted_max, first) || sk_stream_id_less(first, id)) return SK_STREAM_UNKNOWN;
    return (int64_t)(head->added - length + sk_stream_id_equal(id, first));
}

void sk_stream_advance(const sk_branch *stream, sk_stream_group *group, sk_stream_id id)
{
    sk_stream_head head = sk_stream_get_head(stream);
    group->read =
        count_holds(stream, &head, group) ? (int64_t)((uint64_t)group->read + 1) : added_until(stream, &head, id);
    group->last = id;
}

bool sk_stream_lag(const sk_branch *stream, const sk_stream_group *group, int64_t *out)
{
    sk_stream_head head = sk_stream_get_head(stream);
    *out = 0;
    if (!sk_collection_count(stream)) return true;
    int64_t read = count_holds(stream, &head, group) ? group->read : added_until(stream, &head, group->last);
    *out = (int64_t)(head.added - (uint64_t)read);
    return read != SK_STREAM_UNKNOWN;
}

// ---- Consumers ----

static sk_stream_consumer read_consumer(sk_slice name, sk_slice bytes)
{
    return (sk_stream_consumer){name, (int64_t)number_at(bytes, 0), (int64_t)number_at(bytes, 1)};
}

bool sk_stream_get_consumer(const sk_branch *stream, sk_slice group, sk_slice name, sk_stream_consumer *out)
{
    record key;
    sk_slice bytes;
    if (name.size > SK_STREAM_NAME_MAX) return false;
    if (!get(stream, SK_STREAM_CONSUMERS, add_bytes(begin(&key, &group, NULL), name), &bytes)) return false;
    *out = read_consumer(name, bytes);
    return true;
}

sk_stream_span sk_stream_consumers(const sk_branch *stream, sk_slice group)
{
    record low, high;
    return span_of(stream, SK_STREAM_CONSUMERS, begin(&low, &group, NULL), begin(&high, &group, NULL));
}

sk_stream_consumer sk_stream_consumer_at(const sk_branch *stream, sk_stream_span span, uint64_t index)
{
    sk_slice key, bytes = get_at(stream, SK_STREAM_CONSUMERS, span.from + index, &key);
    return read_consumer(skip(key, LENGTH_SIZE + group_of(key).size), bytes);
}

void sk_stream_put_consumer(sk_branch *stream, sk_slice group, const sk_stream_consumer *consumer)
{
    record key, value;
    add_number(begin(&value, NULL, NULL), (uint64_t)consumer->seen_ms);
    put(stream, SK_STREAM_CONSUMERS, add_bytes(begin(&key, &group, NULL), consumer->name),
        add_number(&value, (uint64_t)consumer->active_ms));
}

void sk_stream_remove_consumer(sk_branch *stream, sk_slice group, sk_slice name)
{
    record key;
    remove_pending(stream, group, &name);
    sk_collection_remove(stream, SK_STREAM_CONSUMERS, add_bytes(begin(&key, &group, NULL), name));
}

// ---- Pending entries ----

bool sk_stream_get_delivery(const sk_branch *stream, sk_slice group, sk_stream_id id, sk_stream_delivery *out)
{
    record key;
    sk_slice bytes;
    if (!get(stream, SK_STREAM_PENDING, add_id(begin(&key, &group, NULL), id), &bytes)) return false;
    *out = (sk_stream_delivery){id, skip(bytes, DELIVERY_SIZE), (int64_t)number_at(bytes, 0), number_at(bytes, 1)};
    return true;
}

sk_stream_span sk_stream_pending(const sk_branch *stream, sk_slice group, const sk_slice *consumer, sk_stream_id first,
                                 sk_stream_id last)
{
    record low, high;
    if (consumer && consumer->size > SK_STREAM_NAME_MAX) return (sk_stream_span){.tree = SK_STREAM_OWNED};
    add_id(begin(&low, &group, consumer), first);
    add_id(begin(&high, &group, consumer), last);
    return span_of(stream, consumer ? SK_STREAM_OWNED : SK_STREAM_PENDING, &low, &high);
}

sk_stream_span sk_stream_all_pending(const sk_branch *stream, sk_slice group, const sk_slice *consumer)
{
    return sk_stream_pending(stream, group, consumer, SK_STREAM_ID_MIN, SK_STREAM_ID_MAX);
}

sk_stream_delivery sk_stream_delivery_at(const sk_branch *stream, sk_slice group, sk_stream_span span, uint64_t index)
{
    sk_stream_delivery delivery;
    bool there = sk_stream_get_delivery(stream, group, sk_stream_id_at(stream, span, index), &delivery);
    SK_ASSERT(there);
    return delivery;
}

static void add_owner(sk_branch *stream, sk_slice group, sk_slice consumer, sk_stream_id id)
{
    record key;
    sk_tree_put(&stream->tree[SK_STREAM_OWNED], add_id(begin(&key, &group, &consumer), id), (sk_value){0});
}

// False: the entry is not pending.
static bool remove_owner(sk_branch *stream, sk_slice group, sk_stream_id id)
{
    record key;
    sk_stream_delivery old;
    if (!sk_stream_get_delivery(stream, group, id, &old)) return false;
    bool owned = sk_tree_remove(&stream->tree[SK_STREAM_OWNED], add_id(begin(&key, &group, &old.consumer), id));
    SK_ASSERT(owned);
    return true;
}

void sk_stream_put_delivery(sk_branch *stream, sk_slice group, const sk_stream_delivery *delivery)
{
    record key, value;
    remove_owner(stream, group, delivery->id);
    add_owner(stream, group, delivery->consumer, delivery->id);
    add_number(begin(&value, NULL, NULL), (uint64_t)delivery->time_ms);
    add_number(&value, delivery->count);
    put(stream, SK_STREAM_PENDING, add_id(begin(&key, &group, NULL), delivery->id),
        add_bytes(&value, delivery->consumer));
}

bool sk_stream_remove_delivery(sk_branch *stream, sk_slice group, sk_stream_id id)
{
    record key;
    return remove_owner(stream, group, id) &&
           sk_collection_remove(stream, SK_STREAM_PENDING, add_id(begin(&key, &group, NULL), id));
}

// ---- Images ----

static bool valid_fields(sk_slice bytes)
{
    uint64_t count, size;
    if (sk_unpack(&bytes, &count) != 1 || count % 2) return false;
    for (; count; count--) {
        if (sk_unpack(&bytes, &size) != 1 || size > bytes.size) return false;
        bytes = skip(bytes, (size_t)size);
    }
    return bytes.size == 0;
}

// SIZE_MAX if the key does not begin with a sized name.
static size_t size_after_group(sk_slice key)
{
    if (key.size < LENGTH_SIZE) return SIZE_MAX;
    size_t name = group_of(key).size, rest = key.size - LENGTH_SIZE;
    return name <= SK_STREAM_NAME_MAX && name <= rest ? rest - name : SIZE_MAX;
}

bool sk_stream_valid(uint32_t tree, sk_slice key, const sk_value *value)
{
    size_t size = value->bytes.size;
    if (value->meta || value->tag != tree) return false;
    switch (tree) {
    case SK_STREAM_ENTRIES: return key.size == ID_SIZE && valid_fields(value->bytes);
    case SK_STREAM_HEAD: return key.size == 0 && size == HEAD_SIZE;
    case SK_STREAM_GROUPS: return key.size <= SK_STREAM_NAME_MAX && size == GROUP_SIZE;
    case SK_STREAM_CONSUMERS: return size_after_group(key) <= SK_STREAM_NAME_MAX && size == CONSUMER_SIZE;
    default:
        return size_after_group(key) == ID_SIZE && size >= DELIVERY_SIZE && size - DELIVERY_SIZE <= SK_STREAM_NAME_MAX;
    }
}

void sk_stream_index(sk_branch *stream, sk_slice key, const sk_value *value)
{
    if (value->tag == SK_STREAM_PENDING)
        add_owner(stream, group_of(key), skip(value->bytes, DELIVERY_SIZE), sk_stream_id_of(key));
}
