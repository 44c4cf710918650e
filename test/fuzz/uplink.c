// What uplinks read from outside. The first byte: even, the rest is a reply of UPLINK NEXT, which the sender puts into
// each of its formats; odd, it is a cursor for AFTER and ACK, without the serial number that nobody could guess.
//
// Beyond not crashing: a record is one line; a cursor that is refused changes nothing; after any cursor the uplink can
// be drained, and a stream's entries are all accounted for.
#include <inttypes.h>
#include <jansson.h>

#include "base/assert.h"
#include "connectors/uplink/formats.h"
#include "connectors/uplink/ingest.h"
#include "site/uplinks/state/source.h"
#include "test/support/driver.h"
#include "test/support/fuzz.h"

enum { ENTRIES = 4, BATCHES_MAX = 20 };

static size_t count_lines(const sk_buffer *text)
{
    size_t count = 0;
    for (size_t i = 0; i < text->size; i++) count += text->data[i] == '\n';
    return count;
}

static void write_json(const sk_uplink_batch *batch, sk_buffer *out)
{
    for (size_t i = 0; i < batch->count; i++) {
        sk_buffer_clear(out);
        sk_uplink_record_json(&batch->records[i], batch->series, out);
        SK_ASSERT(!count_lines(out));
        if (batch->series) continue; // a value is copied as the node spelled it
        json_error_t error;
        json_t *record = json_loadb((const char *)out->data, out->size, JSON_ALLOW_NUL, &error);
        SK_ASSERT(record || json_error_code(&error) == json_error_null_byte_in_key);
        json_decref(record);
    }
}

static void as_batch(sk_slice input)
{
    sk_resp_value reply = {0};
    sk_uplink_batch batch = {.site = input.size % 2 ? "north" : NULL};
    sk_buffer out = {0};
    size_t used, argc;
    if (sk_resp_value_parse(input, &reply, &used) == 1 && sk_uplink_batch_read(&batch, "gw/cloud", &reply)) {
        write_json(&batch, &out);
        sk_buffer_clear(&out);
        if (batch.series) sk_format_influx(batch.records, batch.count, &out);
        sk_uplink_batch_ack(&batch, "gw/cloud", &argc);
        SK_ASSERT(!batch.series || count_lines(&out) + (argc - 4) / 3 == batch.count);
        if (batch.series) sk_format_prometheus(batch.records, batch.count, &out);
        for (size_t i = 0; batch.series && i < batch.count; i++) {
            sk_ingest_write_series(&out, &batch.records[i], "north", SK_INGEST_COPY, true, NULL);
            if (sk_ingest_is_word(&batch.records[i]))
                sk_ingest_write_word(&out, &batch.records[i], NULL, SK_INGEST_DESCRIBED);
        }
    }
    sk_buffer_deinit(&out);
    sk_uplink_batch_deinit(&batch);
    sk_resp_value_deinit(&reply);
}

// False: it was refused.
static bool acknowledge(driver *d, sk_slice cursor)
{
    sk_buffer_clear(&d->reply);
    driver_execute(d, 4, (sk_slice[]){sk_slice_text("UPLINK"), sk_slice_text("ACK"), sk_slice_text("up"), cursor});
    return sk_slice_equal(sk_buffer_slice(&d->reply), sk_slice_text(":1\r\n"));
}

static void drain(driver *d)
{
    for (int left = BATCHES_MAX, more = 1; more; left--) {
        sk_resp_value reply = {0};
        size_t used;
        int parsed = sk_resp_value_parse(sk_slice_text(driver_ask(d, "UPLINK NEXT up COUNT 2")), &reply, &used);
        sk_slice cursor = sk_resp_field(&reply, "cursor")->text;
        more = cursor.size && acknowledge(d, cursor);
        SK_ASSERT(parsed == 1 && left && (more || !cursor.size));
        sk_resp_value_deinit(&reply);
    }
}

static sk_uplink uplink_of(const driver *d)
{
    sk_uplink uplink;
    bool found = sk_uplink_get(sk_keyspace_of(d->machine), sk_slice_text("up"), &uplink);
    SK_ASSERT(found);
    return uplink;
}

static void as_cursor(sk_slice input, bool series)
{
    driver d;
    driver_open(&d, (sk_keyspace_limits){0});
    driver_ask(&d, series ? "UPLINK CREATE up SERIES\r\nTS.ADD a 5 1\r\nTS.ADD b 6 1\r\nTS.MADD a 2 1 a 9 1 b 1 1 a 3 1"
                          : "UPLINK CREATE up STREAM in TRIM\r\nXADD in 1-1 a 1\r\nXADD in 2-1 a 1\r\n"
                            "XADD in 2-2 a 1\r\nXADD in 5-0 a 1");
    sk_buffer cursor = {0};
    sk_buffer_printf(&cursor, "%" PRIu64 ".", uplink_of(&d).serial);
    sk_buffer_append_slice(&cursor, input);
    sk_uplink before = uplink_of(&d);
    driver_execute(&d, 5,
                   (sk_slice[]){sk_slice_text("UPLINK"), sk_slice_text("NEXT"), sk_slice_text("up"),
                                sk_slice_text("AFTER"), sk_buffer_slice(&cursor)});
    bool taken = acknowledge(&d, sk_buffer_slice(&cursor));
    sk_uplink after = uplink_of(&d);
    SK_ASSERT(after.serial == before.serial + taken);
    SK_ASSERT(taken || (after.depth == before.depth && !after.sent && !after.lost && !after.last.ms));
    drain(&d);
    after = uplink_of(&d);
    driver_ask(&d, "DEL a b"); // their rows have stayed
    SK_ASSERT(!after.depth && sk_keyspace_of(d.machine)->metadata.tables[SK_TABLE_UPLINKS].count == 1);
    SK_ASSERT(series || after.sent + after.lost >= ENTRIES);
    sk_buffer_deinit(&cursor);
    driver_close(&d);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (!size) return 0;
    sk_slice input = sk_slice_make(data + 1, size - 1);
    if (data[0] % 2) as_cursor(input, data[0] & 2);
    else as_batch(input);
    return 0;
}
