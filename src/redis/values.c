#include "redis/values.h"

#include "redis/keyspace/collection.h"
#include "resp/number.h"
#include "redis/scan.h"

bool sk_call_key_uses(sk_command_call *call, sk_slice key, uint64_t uses)
{
    enum { FREE_USES = 8, FREE_SIZE = 1024 };
    if (uses > SK_COLLECTION_BYTES_MAX) uses = SK_COLLECTION_BYTES_MAX; // keeps the product from overflowing
    return key.size <= FREE_SIZE || uses <= FREE_USES || sk_collection_allows_bytes(call, key.size * uses);
}

bool sk_call_values(sk_command_call *call, enum sk_values_type type, uint64_t *count)
{
    *count = 0;
    if (!sk_call_key_uses(call, call->argv[1], call->argc)) return false;
    if (call->values->find(call, call->argv[1], type, count) != SK_WRONG) return true;
    sk_reply_error(&call->reply, SK_ERR_WRONGTYPE);
    return false;
}

enum sk_values_sum sk_values_add(sk_slice number, sk_slice more, bool whole, sk_buffer *sum)
{
    int64_t before;
    int64_t step;
    uint8_t text[SK_NUMBER_SIZE_MAX];
    if (!whole) {
        enum sk_decimal_sum added = sk_decimal_add(number, more, sum);
        return added == SK_DECIMAL_OK         ? SK_VALUES_OK
               : added == SK_DECIMAL_INFINITE ? SK_VALUES_OVERFLOW
                                              : SK_VALUES_NO_NUMBER;
    }
    if (!sk_number_parse(number, &before) || !sk_number_parse(more, &step)) return SK_VALUES_NO_NUMBER;
    if (__builtin_add_overflow(before, step, &before)) return SK_VALUES_OVERFLOW;
    sk_buffer_append(sum, text, sk_number_format(text, before));
    return SK_VALUES_OK;
}

// A cursor is the place to go on from. What stands at one place is given together, so nothing is missed, and nothing
// twice that stays.
void sk_call_scan_values(sk_command_call *call, enum sk_values_type type)
{
    sk_scan scan;
    uint64_t count;
    if (!sk_scan_parse_cursor(call, 2, &scan) || !sk_call_values(call, type, &count)) return;
    if (count && !sk_scan_parse_options(call, 3, false, &scan)) return;
    if (scan.no_values && type != SK_VALUES_MAP) {
        sk_reply_error(&call->reply, "ERR NOVALUES option can only be used in HSCAN");
        return;
    }
    if (scan.no_scores && type != SK_VALUES_SCORES) {
        sk_reply_error(&call->reply, "ERR NOSCORES option can only be used in ZSCAN");
        return;
    }
    sk_buffer found = {0};
    sk_reply body = {.out = &found, .resp = call->reply.resp};
    bool values = type != SK_VALUES_SET && !scan.no_values && !scan.no_scores;
    size_t given = 0;
    uint64_t looked = 0;
    uint64_t next = 0;
    uint64_t last = 0;
    sk_values_cursor cursor = {0};
    sk_slice name;
    sk_slice value;
    if (count && scan.cursor < (uint64_t)1 << SK_PLACE_BITS) {
        call->values->seek(&cursor, call, call->argv[1], type, scan.cursor);
        while (call->values->next(&cursor, &name, &value)) {
            uint64_t place = cursor.place;
            if ((looked >= scan.count || call->steps >= SK_SCAN_STEPS_MAX) && place != last) {
                next = place;
                break;
            }
            looked++;
            last = place;
            if (cursor.expired || !sk_scan_matches(&scan, name, &call->steps)) continue;
            sk_reply_bulk(&body, name);
            if (values) sk_reply_bulk(&body, value);
            call->steps += value.size / (SK_WORK_BYTES / SK_WORK_STEPS);
            given += values ? 2 : 1;
        }
        call->values->end(&cursor);
    }
    uint8_t text[SK_NUMBER_SIZE_MAX];
    sk_reply_array(&call->reply, 2);
    sk_reply_bulk(&call->reply, sk_slice_make(text, sk_number_format(text, (int64_t)next)));
    sk_reply_array(&call->reply, given);
    sk_reply_ready(&call->reply, sk_buffer_slice(&found));
    sk_buffer_deinit(&found);
}
