// Text as editors save it and people paste it.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "base/error.h"
#include "base/json_write.h"
#include "base/text.h"

#define BYTES(literal) sk_slice_make(literal, sizeof(literal) - 1)

static void expect(sk_slice got, const char *wanted)
{
    assert_int_equal(got.size, strlen(wanted));
    if (got.size) assert_memory_equal(got.data, wanted, got.size);
}

// `wanted` is NULL if the bytes are no text.
static void decodes(sk_slice bytes, const char *wanted)
{
    sk_buffer text = {0};
    sk_buffer_append_slice(&text, bytes);
    assert_int_equal(sk_text_decode(&text) == NULL, wanted != NULL);
    if (wanted) expect(sk_buffer_slice(&text), wanted);
    if (!wanted) assert_true(sk_slice_equal(sk_buffer_slice(&text), bytes));
    sk_buffer_deinit(&text);
}

static void encodings_and_line_ends(void **state)
{
    decodes(BYTES(""), "");
    decodes(BYTES("\ufeff"), "");
    decodes(BYTES("\ufeffx\r\n\ufeffy\r\r\n"), "x\ny\n");
    decodes(BYTES("x\ry\r"), "x\ny\n");
    decodes(BYTES("x\ry\n"), "x\ry\n");
    decodes(BYTES("gr\xfcn\n"), "gr\xfcn\n");
    decodes(BYTES("\xff\xfex\0\xfc\0\r\0\n\0\x3d\xd8\x00\xde"), "x\u00fc\n\U0001f600");
    decodes(BYTES("\xfe\xff\0x\x20\xac"), "x\u20ac");
    decodes(BYTES("x\0y\0"), "xy");
    decodes(BYTES("\0x\0y"), "xy");
    decodes(BYTES("\xff\xfex\0y"), NULL);
    decodes(BYTES("\xff\xfe\x3d\xd8x\0"), NULL);
    decodes(BYTES("\xff\xfe\0\0x\0\0\0"), NULL);
    decodes(BYTES("xyz\0"), NULL);
}

static void lines_fields_and_quotes(void **state)
{
    sk_slice text = BYTES("\u00a0 one\t two \u200b\r\n\n\u00e0"), line, field;
    size_t number = 0;
    assert_true(sk_text_next_line(&text, &line, &number));
    assert_true(sk_text_next_field(&line, &field));
    expect(field, "one");
    expect(line, "two");
    assert_true(sk_text_next_line(&text, &line, &number));
    assert_false(sk_text_next_field(&line, &field));
    assert_true(sk_text_next_line(&text, &line, &number));
    expect(line, "\u00e0"); // ends in the same byte as a no-break space
    assert_false(sk_text_next_line(&text, &line, &number));
    assert_int_equal(number, 3);

    expect(sk_text_unquote(BYTES("' x'")), " x");
    expect(sk_text_unquote(BYTES("\u201cx\u201d")), "x");
    expect(sk_text_unquote(BYTES("\"\"")), "");
    expect(sk_text_unquote(BYTES("\"")), "\"");
    expect(sk_text_unquote(BYTES("'x\"")), "'x\"");
}

static void arguments(void **state)
{
    sk_slice text = BYTES(" a\\n\t\"b \\\"\\x4A\\n\\xg\" 'c\\'\\n' \"\" >\"d e\" ");
    const char *wanted[] = {"a\\n", "b \"J\nxg", "c'\\n", "", ">d e"};
    sk_buffer word = {0};
    for (size_t i = 0; i < sizeof wanted / sizeof *wanted; i++) {
        assert_int_equal(sk_text_next_argument(&text, &word), 1);
        expect(sk_buffer_slice(&word), wanted[i]);
    }
    assert_int_equal(sk_text_next_argument(&text, &word), 0);
    text = BYTES("\"open\\");
    assert_int_equal(sk_text_next_argument(&text, &word), SK_EINVAL);
    text = BYTES("'x'y");
    assert_int_equal(sk_text_next_argument(&text, &word), SK_EINVAL);
    sk_buffer_deinit(&word);
}

static void every_character_comes_back(void **state)
{
    sk_buffer out = {0};
    uint32_t read;
    for (uint32_t point = 0; point <= 0x10ffff; point++) {
        sk_buffer_clear(&out);
        sk_text_append_character(&out, point);
        bool surrogate = point >= 0xd800 && point <= 0xdfff;
        assert_int_equal(sk_text_read_character(sk_buffer_slice(&out), &read), surrogate ? 0 : out.size);
        if (!surrogate) assert_int_equal(read, point);
        assert_int_equal(sk_text_read_character(sk_buffer_part(&out, 0, out.size - 1), &read), 0);
    }
    assert_int_equal(sk_text_read_character(BYTES("\xc0\xaf"), &read), 0);
    sk_buffer_deinit(&out);
}

static void writes(sk_slice text, enum sk_json_style style, const char *wanted)
{
    sk_buffer json = {0};
    sk_json_append_string(&json, text, style);
    expect(sk_buffer_slice(&json), wanted);
    sk_buffer_deinit(&json);
}

// Twins, alarms and scripts store these bytes while an entry is applied.
static void json_strings_keep_their_bytes(void **state)
{
    sk_slice valid = BYTES("a\"\\/\b\f\n\r\t\0\x1f\x7f\xc2\x85\xc3\xbc"), broken = BYTES("\xc3\xbc\xff\xe2\x82");
    writes(valid, SK_JSON_SHORTEST, "\"a\\\"\\\\/\\b\\f\\n\\r\\t\\u0000\\u001f\x7f\xc2\x85\xc3\xbc\"");
    writes(valid, SK_JSON_CJSON, "\"a\\\"\\\\\\/\\b\\f\\n\\r\\t\\u0000\\u001f\\u007f\xc2\x85\xc3\xbc\"");
    writes(valid, SK_JSON_NUMBERED,
           "\"a\\u0022\\u005c/\\u0008\\u000c\\u000a\\u000d\\u0009\\u0000\\u001f\x7f\xc2\x85\xc3\xbc\"");
    writes(valid, SK_JSON_PRINTABLE,
           "\"a\\\"\\\\/\\\\x08\\\\x0c\\\\x0a\\\\x0d\\\\x09\\\\x00\\\\x1f\\\\x7f\\\\xc2\\\\x85\xc3\xbc\"");
    writes(broken, SK_JSON_SHORTEST, "\"\\u00c3\\u00bc\\u00ff\\u00e2\\u0082\"");
    writes(broken, SK_JSON_CJSON, "\"\xc3\xbc\xff\xe2\x82\"");
    writes(broken, SK_JSON_NUMBERED, "\"\xc3\xbc\xff\xe2\x82\"");
    writes(broken, SK_JSON_PRINTABLE, "\"\xc3\xbc\\\\xff\\\\xe2\\\\x82\"");
    writes((sk_slice){0}, SK_JSON_SHORTEST, "\"\"");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(encodings_and_line_ends),
        cmocka_unit_test(lines_fields_and_quotes),
        cmocka_unit_test(arguments),
        cmocka_unit_test(every_character_comes_back),
        cmocka_unit_test(json_strings_keep_their_bytes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
