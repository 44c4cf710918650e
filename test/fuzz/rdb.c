// RESTORE payloads and RDB files. The first byte is the RDB version and the rest a value; the checksum is added here.
// The same bytes are also read as the body of a file.
//
// Beyond not crashing: a refused payload leaves no key, and an accepted one survives DUMP and RESTORE.
#include "base/assert.h"
#include "base/list.h"
#include "rdb/file.h"
#include "rdb/write.h"
#include "redis/keyspace/data.h"
#include "test/support/driver.h"
#include "test/support/fuzz.h"

static bool restore(driver *d, sk_slice payload)
{
    const sk_slice argv[] = {sk_slice_text("restore"), sk_slice_text("k"), sk_slice_text("0"), payload};
    driver_open(d, (sk_keyspace_limits){0});
    driver_execute(d, 4, argv);
    sk_keyspace_check(SK_CONTAINER(d->machine, sk_keyspace, machine));
    return d->reply.data[0] == '+';
}

static void try_payload(sk_slice payload)
{
    driver d, again;
    sk_resp_value dumped;
    size_t used;
    bool accepted = restore(&d, payload);
    driver_ask(&d, "dump k");
    int parsed = sk_resp_value_parse(sk_buffer_slice(&d.reply), &dumped, &used);
    SK_ASSERT(parsed == 1);
    if (dumped.type != SK_RESP_NULL) {
        bool accepted_again = restore(&again, dumped.text);
        SK_ASSERT(accepted && accepted_again);
        driver_ask(&again, "dump k");
        SK_ASSERT(sk_slice_equal(sk_buffer_slice(&d.reply), sk_buffer_slice(&again.reply)));
        driver_ask(&again, "xinfo stream k full\r\nxreadgroup group g c streams k >\r\nxautoclaim k g d 0 0\r\n"
                           "xinfo consumers k g\r\nxadd k * a b\r\nxgroup destroy k g\r\nhttl k fields 1 a");
        driver_close(&again);
    }
    sk_resp_value_deinit(&dumped);
    driver_close(&d);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    if (size == 0) return 0;
    sk_buffer bytes = {0};
    sk_buffer_append(&bytes, data + 1, size - 1);
    sk_rdb_write_footer(&bytes, data[0]);
    try_payload(sk_buffer_slice(&bytes));

    sk_rdb_file file;
    sk_buffer_clear(&bytes);
    sk_rdb_file_write_header(&bytes, data[0]);
    sk_buffer_append(&bytes, data + 1, size - 1);
    sk_rdb_file_write_end(&bytes, sk_rdb_checksum(0, sk_buffer_slice(&bytes)));
    SK_ASSERT(sk_rdb_file_measure(sk_buffer_slice(&bytes)) <= bytes.size);
    if (sk_rdb_file_init(&file, sk_buffer_slice(&bytes)) == SK_RDB_OK) {
        while (sk_rdb_file_next(&file)) try_payload(sk_buffer_slice(&file.payload));
    }
    sk_rdb_file_deinit(&file);
    sk_buffer_deinit(&bytes);
    return 0;
}
