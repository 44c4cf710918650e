#include "redis/keyspace/feed.h"

#include "redis/notice.h"

enum { ID_SIZE = 16, FIELDS_MAX = 12, NAME_SIZE = sizeof SK_FEED_NAME - 1 };

static const char bytes_max_counter[] = "feed-bytes", restart_counter[] = "feed-restart";

static const sk_tree *table_of(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_FEED];
}

static uint64_t get_counter(const sk_keyspace *keyspace, const char *name)
{
    sk_value value;
    return sk_tree_get(&keyspace->metadata.tables[SK_TABLE_COUNTERS], sk_slice_text(name), &value) ? value.meta : 0;
}

static void set_counter(sk_keyspace *keyspace, const char *name, uint64_t number)
{
    sk_metadata_put(&keyspace->metadata, SK_TABLE_COUNTERS, sk_slice_text(name), (sk_slice){0}, number);
}

// ---- Positions ----

static sk_slice key_of(sk_stream_id id, uint8_t bytes[ID_SIZE])
{
    for (int i = 0; i < 8; i++) {
        bytes[i] = (uint8_t)(id.ms >> (56 - 8 * i));
        bytes[8 + i] = (uint8_t)(id.sequence >> (56 - 8 * i));
    }
    return sk_slice_make(bytes, ID_SIZE);
}

sk_stream_id sk_feed_id_of(sk_slice key)
{
    return key.size == ID_SIZE ? sk_stream_id_of(key) : SK_STREAM_ID_MIN; // an image may hold anything
}

static sk_stream_id id_at(const sk_keyspace *keyspace, uint64_t index)
{
    sk_slice key;
    return sk_tree_at(table_of(keyspace), index, &key, NULL) ? sk_feed_id_of(key) : SK_STREAM_ID_MIN;
}

sk_stream_id sk_feed_oldest(const sk_keyspace *keyspace)
{
    return id_at(keyspace, 0);
}

sk_stream_id sk_feed_newest(const sk_keyspace *keyspace)
{
    return id_at(keyspace, table_of(keyspace)->count - 1);
}

uint64_t sk_feed_bytes_max(const sk_keyspace *keyspace)
{
    return get_counter(keyspace, bytes_max_counter);
}

void sk_feed_seek(const sk_keyspace *keyspace, sk_stream_id id, sk_tree_cursor *cursor)
{
    uint8_t bytes[ID_SIZE + 1] = {0};
    key_of(id, bytes);
    sk_tree_seek(cursor, table_of(keyspace), sk_slice_make(bytes, sizeof bytes));
}

// ---- Writing ----

static void wake_readers(sk_keyspace *keyspace)
{
    sk_notice_add(keyspace->machine.notices, &(sk_notice){.kind = SK_NOTICE_KEY, .name = sk_slice_text(SK_FEED_NAME)});
}

void sk_feed_start(sk_keyspace *keyspace, uint64_t bytes_max)
{
    set_counter(keyspace, bytes_max_counter, bytes_max);
    if (sk_feed_is_on(keyspace)) return;
    uint8_t key[ID_SIZE];
    sk_stream_id first = {.ms = get_counter(keyspace, restart_counter)};
    sk_metadata_put(&keyspace->metadata, SK_TABLE_FEED, key_of(first, key), (sk_slice){0}, 0);
}

// The next start skips a revision, so that positions from before are too old for it.
void sk_feed_stop(sk_keyspace *keyspace)
{
    if (!sk_feed_is_on(keyspace)) return;
    set_counter(keyspace, restart_counter, sk_feed_newest(keyspace).ms + 1);
    set_counter(keyspace, bytes_max_counter, 0);
    sk_metadata_clear(&keyspace->metadata, SK_TABLE_FEED);
    wake_readers(keyspace);
}

void sk_feed_skip(sk_keyspace *keyspace, uint64_t revisions)
{
    if (!sk_feed_is_on(keyspace)) {
        set_counter(keyspace, restart_counter, get_counter(keyspace, restart_counter) + revisions);
        return;
    }
    uint8_t key[ID_SIZE];
    sk_buffer entry = {0};
    sk_command_encode(&entry, 2, (sk_slice[]){sk_slice_text("event"), sk_slice_text("progress")});
    sk_stream_id id = {.ms = sk_feed_newest(keyspace).ms + revisions};
    sk_metadata_put(&keyspace->metadata, SK_TABLE_FEED, key_of(id, key), sk_buffer_slice(&entry), 0);
    sk_buffer_deinit(&entry);
}

// Revisions follow each other without a gap, except where some were skipped.
bool sk_feed_was_skipped(const sk_keyspace *keyspace, sk_stream_id id, sk_stream_id *next)
{
    uint8_t bytes[ID_SIZE];
    sk_tree_cursor cursor;
    sk_slice key;
    sk_tree_seek(&cursor, table_of(keyspace), key_of((sk_stream_id){.ms = id.ms}, bytes));
    if (!sk_tree_next(&cursor, &key, NULL)) return false;
    *next = sk_feed_id_of(key);
    return next->ms > id.ms;
}

static void append(sk_keyspace *keyspace, size_t count, const sk_slice *fields)
{
    sk_stream_id id = sk_feed_newest(keyspace);
    if (keyspace->touched.in_revision) {
        id.sequence++;
    } else {
        id = (sk_stream_id){.ms = id.ms + 1};
        keyspace->touched.in_revision = true;
        wake_readers(keyspace);
    }
    uint8_t key[ID_SIZE];
    sk_buffer entry = {0};
    sk_command_encode(&entry, count, fields);
    sk_metadata_put(&keyspace->metadata, SK_TABLE_FEED, key_of(id, key), sk_buffer_slice(&entry), 0);
    keyspace->machine.work += 2 + entry.size / SK_WORK_BYTES;
    // More may go than came, but not all at once: a feed whose size was lowered shrinks step by step.
    const sk_tree *table = table_of(keyspace);
    uint64_t bytes_max = sk_feed_bytes_max(keyspace);
    for (size_t left = 4 + entry.size / ID_SIZE; left && table->bytes > bytes_max && table->count > 2; left--)
        sk_metadata_remove(&keyspace->metadata, SK_TABLE_FEED, key_of(sk_feed_oldest(keyspace), key));
    sk_buffer_deinit(&entry);
}

static sk_slice *add_field(sk_slice *at, const char *name, sk_slice value)
{
    at[0] = sk_slice_text(name);
    at[1] = value;
    return at + 2;
}

void sk_feed_add(sk_keyspace *keyspace, const char *event, sk_slice key, const sk_key_state *before,
                 const sk_key_state *after)
{
    if (!sk_feed_is_on(keyspace)) return;
    sk_slice fields[FIELDS_MAX], *at = fields;
    at = add_field(at, "event", sk_slice_text(event));
    at = add_field(at, "key", key);
    at = add_field(at, "change", sk_slice_text(!before->exists ? "created" : after->exists ? "updated" : "deleted"));
    at = add_field(at, "type", sk_slice_text(sk_type_of(after->exists ? after->type : before->type)->name));
    if (after->has_value) at = add_field(at, "value", after->value);
    if (before->has_value) at = add_field(at, "previous", before->value);
    append(keyspace, (size_t)(at - fields), fields);
}

void sk_feed_add_flush(sk_keyspace *keyspace)
{
    if (sk_feed_is_on(keyspace)) append(keyspace, 2, (sk_slice[]){sk_slice_text("event"), sk_slice_text("flushdb")});
}

// ---- Names ----

bool sk_feed_is_name(sk_slice name)
{
    return name.size >= NAME_SIZE && !memcmp(name.data, SK_FEED_NAME, NAME_SIZE) &&
           (name.size == NAME_SIZE || name.data[NAME_SIZE] == ':');
}

bool sk_feed_selects(sk_slice name, sk_slice entry)
{
    sk_slice fields[FIELDS_MAX];
    int count = sk_command_decode(entry, fields, FIELDS_MAX);
    if (count < 0) return false;
    if (name.size <= NAME_SIZE + 1 || count < 4) return true; // a flush concerns all
    size_t size = name.size - NAME_SIZE - 1;
    return fields[3].size >= size && !memcmp(fields[3].data, name.data + NAME_SIZE + 1, size);
}
