// The two spellings of a series, times in flags, and the codes of errors, as `skein` reads them.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "kit/advice.h"
#include "kit/duration.h"
#include "kit/spelling.h"
#include "resp/error_codes.h"
#include "site/series/format/batcher.h"
#include "site/series/format/selector.h"
#include "site/series/format/text.h"
#include "site/series/state/options.h"

static void expect(sk_buffer *got, const char *wanted)
{
    sk_buffer_append_byte(got, 0);
    assert_string_equal((const char *)got->data, wanted);
    sk_buffer_deinit(got);
}

static void bare_values_get_quotes(void **state)
{
    static const char *const cases[][2] = {
        {"t{device=x}", "t{device=\"x\"}"},
        {"sum(t{a=1, b != two words }) == 5", "sum(t{a=\"1\", b !=\"two words\"}) == 5"},
        {"t{a=~x\\d.*,b!~y}", "t{a=~\"x\\\\d.*\",b!~\"y\"}"},
        {"t{a=x\\,y\\}\"}", "t{a=\"x,y}\\\"\"}"},
        {"t{a=\"{b=c}\",d=e}", "t{a=\"{b=c}\",d=\"e\"}"},
    };
    static const char *const unchanged[] = {"t{a= 'x\\'',b=`\\`} >= bool 1",
                                            "label_replace(t, \"a\", \"{b=c}\", \"\", \"\")",
                                            "t # {a=b}\n== 1",
                                            "t{a= # why\n\"b\"}",
                                            "t{a=}",
                                            "t{a=\"b",
                                            ""};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        sk_buffer out = {0};
        sk_selector_quote(&out, sk_slice_text(cases[i][0]));
        expect(&out, cases[i][1]);
    }
    for (size_t i = 0; i < sizeof unchanged / sizeof *unchanged; i++) {
        sk_buffer out = {0};
        sk_selector_quote(&out, sk_slice_text(unchanged[i]));
        expect(&out, unchanged[i]);
    }
}

static void selectors_become_keys(void **state)
{
    static const char *const others[] = {"t",           "t{}",         "t{a=b}",    "t{a=\"b\",c=d}",
                                         "t{a!=\"b\"}", "t{a=~\"b\"}", "t{a=\"b\"", "t{a=\"b}"};
    sk_buffer out = {0};
    assert_true(sk_spelling_key(&out, sk_slice_text("t{ b = 'x,y', a=\"\\\"\", }@avg:1h"), false));
    expect(&out, "t{b=x\\,y,a=\"}@avg:1h");
    out = (sk_buffer){0};
    assert_true(sk_spelling_key(&out, sk_slice_text("t{b=\"1\",a=\"2\"}"), true));
    expect(&out, "t{a=2,b=1}");
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        out = (sk_buffer){0};
        assert_false(sk_spelling_key(&out, sk_slice_text(others[i]), true));
        assert_int_equal(out.size, 0);
    }
}

// Each value of three such bytes, behind a letter, comes back from its selector as the key that it was.
static void keys_come_back(void **state)
{
    static const char bytes[] = "a\"'`\\{},=~#!";
    enum { COUNT = sizeof bytes - 1 };
    for (size_t i = 0; i < (size_t)COUNT * COUNT * COUNT; i++) {
        const char value[] = {'v', bytes[i % COUNT], bytes[i / COUNT % COUNT], bytes[i / COUNT / COUNT], 0};
        sk_buffer key = {0}, selector = {0}, again = {0};
        sk_buffer_append_text(&key, "t{a=");
        sk_key_append_word(&key, sk_slice_text(value));
        sk_buffer_append_text(&key, ",b=c}");
        sk_selector_quote(&selector, sk_buffer_slice(&key));
        assert_true(sk_spelling_key(&again, sk_buffer_slice(&selector), true));
        assert_true(sk_slice_equal(sk_buffer_slice(&again), sk_buffer_slice(&key)));
        sk_buffer_deinit(&key);
        sk_buffer_deinit(&selector);
        sk_buffer_deinit(&again);
    }
}

static void times_need_a_unit(void **state)
{
    static const char *const refused[] = {"", "90", "1.5h", "5M", "-1s", "s", "3w", "999999999999999999y"};
    uint64_t ms = 7;
    assert_true(sk_duration_read(NULL, 0, 1, &ms) && ms == 7);
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++)
        assert_true(!sk_duration_read(refused[i], 0, 14 * SK_DAY_MS, &ms) && ms == 7);
    assert_true(sk_duration_read("2w", 0, 14 * SK_DAY_MS, &ms) && ms == 14 * SK_DAY_MS);
    assert_true(sk_duration_read("0", 0, 1, &ms) && ms == 0);
    assert_false(sk_duration_read("0", 1, 2, &ms));
}

static void errors_have_codes(void **state)
{
    assert_true(sk_error_is(sk_slice_text(SK_ERR_NO_SERIES), SK_ERROR_NO_SERIES));
    assert_true(sk_error_is(sk_slice_text(SK_ERR_SERIES_EXISTS), SK_ERROR_SERIES_EXISTS));
    assert_true(sk_error_is(sk_slice_text(SK_ERR_TOO_OLD), SK_ERROR_BEYOND_RETENTION));
    assert_true(sk_error_is(sk_slice_text(SK_ERR_TOO_OLD), SK_ERROR_OF_SERIES));
    assert_true(sk_error_is(sk_slice_text("TSDB: key already exists"), SK_ERROR_SERIES_EXISTS));
    assert_false(sk_error_is(sk_slice_text("TSDB: key already exists"), SK_ERROR_GENERAL));
    // A name that an error repeats cannot make it another.
    assert_false(sk_error_is(sk_slice_text("ERR there is no space '" SK_ERR_NO_SERIES "'"), SK_ERROR_NO_SERIES));
}

static void advice_is_for_what_is_advised(void **state)
{
    assert_string_equal(sk_advice_for("ERR rules need cluster level 3: see NODE LEVEL RAISE"),
                        "sudo skein-setup --upgrade (without the package: skein call NODE LEVEL RAISE)");
    assert_non_null(
        sk_advice_for("ERR an alarm needs a condition: a comparison, ABOVE, BELOW, OUTSIDE, STILL or IDLE"));
    assert_null(sk_advice_for("ERR SPACE CREATE has failed"));
    assert_null(sk_advice_for("ERR too low: see skein call NODE LEVEL"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(bare_values_get_quotes), cmocka_unit_test(selectors_become_keys),
        cmocka_unit_test(keys_come_back),         cmocka_unit_test(times_need_a_unit),
        cmocka_unit_test(errors_have_codes),      cmocka_unit_test(advice_is_for_what_is_advised),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
