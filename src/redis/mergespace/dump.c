// DUMP: what is shown at a key, in Redis's format. Counters become strings, and concurrent values are resolved.
#include "rdb/write.h"
#include "redis/keyspace/collection.h"
#include "redis/mergespace/data.h"

static void add(sk_rdb_writer *writer, sk_rdb_item item, uint64_t *bytes)
{
    *bytes += sk_rdb_item_size(&item);
    if (*bytes <= SK_COLLECTION_BYTES_MAX) writer->sink.take(&writer->sink, &item);
}

// False: there are too many.
static bool add_elements(sk_command_call *call, enum sk_values_type type, sk_rdb_writer *writer, uint64_t *bytes)
{
    uint64_t count;
    call->values->find(call, call->argv[1], type, &count);
    if (count > SK_COLLECTION_STEPS_MAX) return false;
    sk_values_cursor cursor = {0};
    sk_rdb_item item = {.kind = type == SK_VALUES_SET ? SK_RDB_MEMBER : SK_RDB_FIELD};
    call->values->seek(&cursor, call, call->argv[1], type, 0);
    while (*bytes <= SK_COLLECTION_BYTES_MAX && call->values->next(&cursor, &item.name, &item.value))
        add(writer, item, bytes);
    call->values->end(&cursor);
    return true;
}

void sk_merge_dump(sk_command_call *call)
{
    sk_mergespace *space = call->mergespace;
    sk_rdb_writer writer;
    sk_rdb_writer_init(&writer);
    sk_rdb_item string = {.kind = SK_RDB_STRING};
    uint64_t bytes = 0;
    bool fits = true;
    enum sk_found found = sk_merge_string(call, call->argv[1], &string.value);
    if (found == SK_FOUND) add(&writer, string, &bytes);
    if (found == SK_WRONG) {
        enum sk_shown shown = sk_merge_find(call, call->argv[1], &(sk_value){0});
        fits = shown != SK_SHOWN_SERIES &&
               add_elements(call, shown == SK_SHOWN_SET ? SK_VALUES_SET : SK_VALUES_MAP, &writer, &bytes);
    }
    sk_merge_charge(space, bytes);
    if (!fits || bytes > SK_COLLECTION_BYTES_MAX) {
        sk_reply_errorf(&call->reply,
                        "ERR in a mergeable space DUMP gives at most %d elements and %d bytes, and no series: 'skein "
                        "export' reads those in parts",
                        SK_COLLECTION_STEPS_MAX, SK_COLLECTION_BYTES_MAX);
    } else if (writer.items) {
        sk_rdb_writer_finish(&writer, &space->text);
        sk_reply_bulk(&call->reply, sk_buffer_slice(&space->text));
    } else {
        sk_reply_null(&call->reply);
    }
    sk_rdb_writer_deinit(&writer);
}
