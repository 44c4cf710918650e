// OBJECT and MEMORY USAGE in a mergeable key space: what Redis would say of a value that is shown so.
#include "redis/mergespace/data.h"
#include "resp/number.h"
#include "redis/part.h"

enum { EMBEDDED_SIZE_MAX = 44, SHARED_INTEGER_MAX = 9999 }; // of strings
// of maps and sets
enum { PACKED_SIZE_MAX = 64, PACKED_FIELDS_MAX = 512, PACKED_MEMBERS_MAX = 128, INTEGERS_MAX = 512 };

static enum sk_shown find_object(sk_command_call *call)
{
    sk_value value;
    enum sk_shown shown = sk_merge_find(call, call->argv[2], &value);
    if (shown == SK_SHOWN_NOTHING) sk_reply_null(&call->reply);
    return shown;
}

static const char *string_encoding(sk_slice text)
{
    int64_t number;
    if (sk_number_parse(text, &number)) return "int";
    return text.size > EMBEDDED_SIZE_MAX ? "raw" : "embstr";
}

static const char *values_encoding(sk_command_call *call, enum sk_values_type type)
{
    uint64_t count;
    int64_t number;
    bool small = true, integers = type == SK_VALUES_SET;
    call->values->find(call, call->argv[2], type, &count);
    if (count > PACKED_FIELDS_MAX) return "hashtable";
    sk_values_cursor cursor = {0};
    sk_slice name, value;
    call->values->seek(&cursor, call, call->argv[2], type, 0);
    while (small && call->values->next(&cursor, &name, &value)) {
        integers = integers && sk_number_parse(name, &number);
        small = name.size <= PACKED_SIZE_MAX && value.size <= PACKED_SIZE_MAX;
    }
    call->values->end(&cursor);
    if (integers && small && count <= INTEGERS_MAX) return "intset";
    return small && (type == SK_VALUES_MAP || count <= PACKED_MEMBERS_MAX) ? "listpack" : "hashtable";
}

void sk_merge_object_encoding(sk_command_call *call)
{
    sk_slice text;
    enum sk_shown shown = find_object(call);
    if (shown == SK_SHOWN_NOTHING) return;
    if (shown == SK_SHOWN_STRING) sk_merge_string(call, call->argv[2], &text);
    if (shown == SK_SHOWN_SERIES || call->mergespace->failure.size) { // this command can do without the value
        sk_buffer_clear(&call->mergespace->failure);
        sk_reply_text(&call->reply, "raw");
        return;
    }
    sk_reply_text(&call->reply, shown == SK_SHOWN_STRING
                                    ? string_encoding(text)
                                    : values_encoding(call, shown == SK_SHOWN_SET ? SK_VALUES_SET : SK_VALUES_MAP));
}

void sk_merge_object_refcount(sk_command_call *call)
{
    sk_slice text;
    int64_t number;
    enum sk_shown shown = find_object(call);
    if (shown == SK_SHOWN_NOTHING) return;
    bool shared = shown == SK_SHOWN_STRING && sk_merge_string(call, call->argv[2], &text) == SK_FOUND &&
                  sk_number_parse(text, &number) && number >= 0 && number <= SHARED_INTEGER_MAX;
    sk_reply_integer(&call->reply, shared ? INT32_MAX : 1);
}

void sk_merge_object_idletime(sk_command_call *call)
{
    if (find_object(call) != SK_SHOWN_NOTHING) sk_reply_integer(&call->reply, 0);
}

void sk_merge_object_freq(sk_command_call *call)
{
    if (find_object(call) != SK_SHOWN_NOTHING) sk_reply_error(&call->reply, SK_ERR_NO_FREQUENCY);
}

// ---- MEMORY USAGE ----

// Of members or fields: the first of them are weighed, the others taken to be like them.
static uint64_t parts_bytes(sk_command_call *call, enum sk_slot slot, uint64_t count, uint64_t samples)
{
    enum { PART_OVERHEAD = 48 };
    sk_part_cursor cursor = {0};
    sk_slice name;
    sk_value part;
    uint64_t looked = 0, bytes = 0;
    sk_part_seek(&cursor, &call->mergespace->state, call->argv[2], slot, 0);
    for (; looked < samples && sk_part_next(&cursor, &name, &part); looked++)
        bytes += call->argv[2].size + name.size + part.bytes.size + PART_OVERHEAD;
    sk_part_deinit(&cursor);
    call->steps += (size_t)looked * SK_WORK_STEPS / 4;
    return looked ? bytes * count / looked : 0;
}

void sk_merge_memory_usage(sk_command_call *call)
{
    enum { KEY_OVERHEAD = 96 };
    sk_value value;
    uint8_t tag;
    uint64_t samples;
    if (!sk_memory_samples(call, &samples)) return;
    if (sk_merge_find(call, call->argv[2], &value) == SK_SHOWN_NOTHING) {
        sk_reply_null(&call->reply);
        return;
    }
    sk_mergespace *space = call->mergespace;
    uint64_t bytes = call->argv[2].size + value.bytes.size + KEY_OVERHEAD;
    SK_EACH_PART (part, NULL, merge_bytes) bytes += part->merge_bytes(call, call->argv[2]);
    sk_mergeable_head(&space->state, call->argv[2], &space->head, &tag);
    uint64_t members = space->head.members, fields = space->head.fields;
    if (members) bytes += parts_bytes(call, SK_SLOT_SET, members, samples);
    if (fields) bytes += parts_bytes(call, SK_SLOT_MAP, fields, samples);
    sk_reply_integer(&call->reply, (int64_t)bytes);
}
