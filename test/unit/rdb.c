// RESTORE of encodings that the installed Redis does not write, and of payloads that no Redis would.
// test/proc/65-import.py has the others.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "rdb/compact.h"
#include "rdb/write.h"
#include "test/support/driver.h"

#define BYTES(text) sk_slice_make(text, sizeof(text) - 1)

// Restores the value as k, in place of a string. Then the reply to `request`, or else to RESTORE, begins with `reply`.
static void expect(uint32_t version, sk_slice value, const char *request, const char *reply)
{
    driver d;
    sk_buffer payload = {0};
    sk_buffer_append_slice(&payload, value);
    sk_rdb_write_footer(&payload, version);
    driver_open(&d, (sk_keyspace_limits){0});
    driver_ask(&d, "set k old");
    sk_buffer_clear(&d.reply);
    driver_execute(&d, 5,
                   (sk_slice[]){BYTES("restore"), BYTES("k"), BYTES("0"), sk_buffer_slice(&payload), BYTES("replace")});
    sk_buffer_append_byte(&d.reply, 0);
    const char *found = request ? driver_ask(&d, request) : (const char *)d.reply.data;
    if (strncmp(found, reply, strlen(reply)) != 0) fail_msg("type %d: %s, not %s", value.data[0], found, reply);
    if (!request) assert_string_equal(driver_ask(&d, "get k"), "$3\r\nold\r\n");
    sk_buffer_deinit(&payload);
    driver_close(&d);
}

static void the_checksum_is_that_of_redis(void **state)
{
    assert_int_equal(sk_rdb_checksum(0, BYTES("123456789")), 0xe9c6d914c4b8d9ca);
}

#define ZIPLIST "\x11\x11\0\0\0\x0d\0\0\0\2\0\0\1x\3\xfe\xfd\xff" // x, -3
#define LATEST  "\xff\xff\xff\xff\xff\x3f\0\0"                    // 2^46 - 1

static void older_and_newer_encodings_are_read(void **state)
{
    const char *pair = "*2\r\n$1\r\nx\r\n$2\r\n-3\r\n", *latest = "*1\r\n:70368744177663\r\n";
    expect(3, BYTES("\3\1\1x\2-3"), "zrange k 0 -1 withscores", pair);
    expect(3, BYTES("\x09\x09\1\1x\2\1-3_\xff"), "hgetall k", pair);
    expect(6, BYTES("\x0a" ZIPLIST), "lrange k 0 -1", pair);
    expect(9, BYTES("\x0c" ZIPLIST), "zrange k 0 -1 withscores", pair);
    expect(9, BYTES("\x0d" ZIPLIST), "hgetall k", pair);
    expect(9, BYTES("\x0e\1" ZIPLIST), "lrange k 0 -1", pair);
    expect(9, BYTES("\x0f\0\0\5\6\1\1g\0\0\0\0"), "xadd k 5-* a b", "$3\r\n5-7");
    expect(9, BYTES("\0\1x\xfa\1n\1v"), "get k", "$1\r\nx");
    expect(11, BYTES("\x14\x0a\x0a\0\0\0\1\0\x81x\2\xff"), "sismember k x", ":1");
    expect(12, BYTES("\x18" LATEST "\1\1\1x\1y"), "hpexpiretime k fields 1 x", latest);
    expect(12, BYTES("\x19" LATEST "\x16\x16\0\0\0\3\0\x81x\2\1\1\xf4" LATEST "\x09\xff"), "hpexpiretime k fields 1 x",
           latest);
    expect(80, BYTES("\x16\1\1x\1y" LATEST), "hpexpiretime k fields 1 x", latest);
    expect(12, BYTES("\x18\1\0\0\0\0\0\0\0\1\1\1x\1y"), "exists k", ":0");
}

static void malformed_values_change_nothing(void **state)
{
    const sk_slice values[] = {
        BYTES("\2\0"),                                   // empty
        BYTES("\2\2\1x\1x"),                             // a member twice
        BYTES("\4\2\1x\1y\1x\1z"),                       // a field twice
        BYTES("\3\1\1x\xfd"),                            // NaN
        BYTES("\1\x81\xff\xff\xff\xff\xff\xff\xff\xff"), // a count without elements
        BYTES("\0\xc3\2\x80\x7f\0\0\0\0x"),              // two bytes that claim to inflate to 2 GB
        BYTES("\0\xc3\2\3\x20\5"),                       // LZF that refers to before its beginning
        BYTES("\x10\x0a\x0a\0\0\0\1\0\x81x\2\xff"),      // a field without a value
        BYTES("\x0f\0\1\5\6\0"),                         // a stream with a wrong length
        BYTES("\0\1xy"),                                 // bytes left over
    };
    for (size_t i = 0; i < sizeof values / sizeof values[0]; i++) expect(11, values[i], NULL, "-ERR Bad data format");
    expect(99, BYTES("\0\1x"), NULL, "-ERR DUMP payload version");
}

static void compression_does_not_get_around_the_bound(void **state)
{
    sk_buffer value = {0};
    sk_buffer_append_slice(&value, BYTES("\0\xc3\x80\0\3\0\2\x80\1\x08\0\1\0x"));
    for (int i = 0; i < 65536; i++) sk_buffer_append_slice(&value, BYTES("\xe0\xff\0")); // 264 bytes each
    expect(11, sk_buffer_slice(&value), NULL, "-ERR RESTORE takes at most");
    sk_buffer_deinit(&value);
}

static void shared_names_do_not_get_around_the_bound(void **state)
{
    enum { ENTRIES = 200 };
    static const uint8_t name[100000];
    sk_buffer node = {0}, value = {0};
    sk_buffer_append_slice(&node, BYTES("size\xff\xff"));
    sk_listpack_add_number(&node, ENTRIES);
    sk_listpack_add_number(&node, 0);
    sk_listpack_add_number(&node, 1);
    sk_listpack_add_text(&node, sk_slice_make(name, sizeof name));
    sk_listpack_add_number(&node, 0);
    for (uint64_t i = 0; i < ENTRIES; i++) {
        const uint64_t entry[] = {2, i, 0, 7, 4};
        for (size_t j = 0; j < 5; j++) sk_listpack_add_number(&node, entry[j]);
    }
    sk_write_u8(&node, 0xff);
    sk_put_u32(node.data, (uint32_t)node.size);
    sk_buffer_append_slice(&value, BYTES("\x0f\1\x10the ID of a node"));
    sk_rdb_write_string(&value, sk_buffer_slice(&node));
    expect(11, sk_buffer_slice(&value), NULL, "-ERR RESTORE takes at most");
    sk_buffer_deinit(&node);
    sk_buffer_deinit(&value);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_checksum_is_that_of_redis),
        cmocka_unit_test(older_and_newer_encodings_are_read),
        cmocka_unit_test(malformed_values_change_nothing),
        cmocka_unit_test(compression_does_not_get_around_the_bound),
        cmocka_unit_test(shared_names_do_not_get_around_the_bound),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
