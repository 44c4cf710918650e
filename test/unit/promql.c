// PromQL's parts against plain second versions, and what a query may cost. test/proc/promql-random.py checks its results.
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/alloc.h"
#include "promql/regex.h"
#include "test/support/promql_series.h"

#define DAY INT64_C(86400000)

static sk_buffer result;

static query_outcome ask(made_series *source, const char *text, int64_t start, int64_t end, int64_t step_ms)
{
    sk_slice query = sk_slice_text(text);
    sk_promql_request request = {
        .texts = &query, .text_count = 1, .start = start, .end = end, .step_ms = step_ms, .memory_max = 4 << 20};
    sk_buffer_clear(&result);
    source->reads = 0;
    query_outcome outcome = run_query(&request, source, 4096, UINT64_MAX, &result);
    sk_buffer_append_byte(&result, 0);
    return outcome;
}

static void expect_refusal(const char *text, const char *part)
{
    made_series source = made_series_of(2000, 10, 1000);
    assert_int_equal(ask(&source, text, 0, 10000, 1).state, SK_PROMQL_FAILED);
    if (!strstr((const char *)result.data, part)) fail_msg("%.60s: %s", text, (const char *)result.data);
}

static void numbers_have_the_fewest_digits(void **state)
{
    char ours[SK_PROMQL_NUMBER_SIZE], theirs[40];
    for (uint64_t i = 0; i < 30000; i++) {
        uint64_t bits = sk_hash_mix(1, i);
        double value = i % 3 == 0   ? (double)(bits % 1000000) / pow(10, (double)(bits >> 60))
                       : i % 3 == 1 ? ldexp((double)(bits >> 11), (int)(bits % 130) - 100)
                                    : ldexp((double)(1 + bits % 3), (int)(bits >> 40) % 120 - 50);
        ours[sk_promql_format(ours, value, false)] = 0;
        assert_true(strtod(ours, NULL) == value);
        int places = 0;
        do snprintf(theirs, sizeof theirs, "%.*e", places++, value);
        while (strtod(theirs, NULL) != value);
        // At a power of two there may be a shorter text than the rounded one.
        int exponent;
        if (frexp(value, &exponent) != 0.5 && strtold(ours, NULL) != strtold(theirs, NULL))
            fail_msg("%s, not %s", ours, theirs);
    }
    made_series source = made_series_of(0, 0, 1);
    const char *const texts[] = {"1e+21", "1.5e-07", "0.000001", "100000000000000000000",
                                 "-0",    "5e-324",  "NaN",      "-Inf"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        ask(&source, texts[i], 0, 0, 0);
        assert_string_equal((const char *)result.data + strlen("{} "), texts[i]);
    }
    ours[sk_promql_format_seconds(ours, -50)] = 0;
    assert_string_equal(ours, "-0.050");
    for (int64_t seconds = 9; seconds < INT64_C(1000000000000); seconds = seconds * 10 + 9) {
        for (int64_t near = seconds; near <= seconds + 2; near++) {
            ours[sk_promql_format_seconds(ours, near * 1000)] = 0;
            snprintf(theirs, sizeof theirs, "%lld", (long long)near);
            assert_string_equal(ours, theirs);
        }
    }
}

// What `form` becomes; "no" if the text does not match, or why the pattern is refused.
static const char *replace(const char *pattern, const char *text, const char *form)
{
    sk_arena arena = {0};
    sk_regex_matcher matcher = {0};
    const char *why;
    const sk_regex *regex = sk_regex_compile(&arena, sk_slice_text(pattern), &(size_t){32768}, &why);
    enum sk_regex_result found =
        regex ? sk_regex_match(regex, sk_slice_text(text), &matcher, &(uint64_t){0}) : SK_REGEX_DIFFERS;
    sk_buffer_clear(&result);
    if (found == SK_REGEX_MATCHES)
        sk_regex_expand(regex, sk_slice_text(text), &matcher, sk_slice_text(form), 100, &result);
    else sk_buffer_append_text(&result, why ? why : found == SK_REGEX_DIFFERS ? "no" : "too costly");
    sk_buffer_append_byte(&result, 0);
    sk_regex_matcher_deinit(&matcher);
    sk_arena_deinit(&arena);
    return (const char *)result.data;
}

static void patterns_are_those_of_re2(void **state)
{
    static const char *const cases[][4] = {
        {"a|ab", "ab", "$0", "ab"},
        {"b", "abc", "", "no"},
        {"(a*)(a+)", "aaa", "$1-$2", "aa-a"},
        {"(a*?)(a{1,2})", "aaaa", "${1}x$2x$$", "aax$"},
        {"(?U)(a+)(a+?)", "aaa", "$1", "a"},
        {"(?:(a)|b)*", "ab", "$1", "a"},
        {"(a*)*b?", "aa", "$0", "aa"},
        {"a{2}b{0}c{,1}d{2,}", "aac{,1}ddd", "ok", "ok"},
        {"(?i)büro Ж", "BÜRO ж", "ok", "ok"},
        {"(?i:a)b", "AB", "", "no"},
        {"a.b[^\\d\\s][]x-z-]\\x41\\101", "a\nbä-AA", "ok", "ok"},
        {"(?-s).", "\n", "", "no"},
        {"(?m)a$\n^(?P<rest>[[:^upper:]]+)\\b.", "a\nbc!", "$rest", "bc"},
        {"\\Qa.b\\E+", "a.bb", "ok", "ok"},
        {"(a)\\1", "", "", "back-references are not supported"},
        {"(?<!a)b", "", "", "look-around is not supported"},
        {"a**", "", "", "a repetition repeats nothing"},
        {"(a{1000}){1000}", "", "", "the query's patterns are too large"},
        {"(a+)+(a|aa)*b", "aaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaaa", "", "no"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_string_equal(replace(cases[i][0], cases[i][1], cases[i][2]), cases[i][3]);
    static char long_text[4000];
    memset(long_text, 'a', sizeof long_text - 1);
    assert_string_equal(replace("(.*a){500}b", long_text, ""), "too costly");
}

static int compare_values(const void *a, const void *b)
{
    return (*(const double *)a > *(const double *)b) - (*(const double *)a < *(const double *)b);
}

static void quantiles_of_many_samples_are_exact(void **state)
{
    enum { COUNT = 200000 };
    made_series source = made_series_of(1, COUNT, 1000);
    double *values = sk_alloc(COUNT * sizeof *values);
    for (int64_t i = 0; i < COUNT; i++) values[i] = made_value(0, i);
    qsort(values, COUNT, sizeof *values, compare_values);
    for (int eighths = 0; eighths <= 8; eighths++) {
        char text[80];
        snprintf(text, sizeof text, "quantile_over_time(%d / 8, x[1y])", eighths);
        query_outcome outcome = ask(&source, text, 0, 3 * DAY, 0);
        size_t rank = (COUNT - 1) * (size_t)eighths / 8;
        double weight = (COUNT - 1) * eighths % 8 / 8.0;
        assert_true(outcome.last == values[rank] * (1 - weight) + values[rank + (weight > 0)] * weight);
        assert_true(outcome.memory_max < 64 * 1024 && source.reads < 5 * COUNT / 256);
    }
    sk_free(values);
    ask(&source, "quantile_over_time(0.5, (x > bool 0)[1d:2s])", 0, 2 * DAY, 0); // too many that are equal
    assert_string_equal((const char *)result.data, "{le=\"0\", n=\"0\", odd=\"0\"} 1");
}

static void the_last_value_costs_one_read(void **state)
{
    made_series source = made_series_of(1, 1000000, 1000);
    assert_true(ask(&source, "last_over_time(x[10y])", 0, 3000 * DAY, 0).last == made_value(0, 999999));
    assert_int_equal(source.reads, 1);
    assert_int_equal(ask(&source, "last_over_time(x[10y])", 100 * DAY, 3000 * DAY, DAY).points, 2901);
    assert_int_equal(source.reads, 2);
}

static void overlapping_windows_read_each_sample_once(void **state)
{
    made_series source = made_series_of(1, 256 * 1000, 1000);
    query_outcome outcome = ask(&source, "sum_over_time(x[1d1s])", 0, 2 * DAY, 60000);
    double sum = 0;
    for (int64_t i = 86400; i <= 2 * 86400; i++) sum += made_value(0, i);
    assert_true(outcome.last == sum);
    assert_int_equal(source.reads, 2 * 86400 / 256 + 1);
}

static void memory_and_slices_do_not_grow_with_samples(void **state)
{
    static const char *const queries[] = {"sum by (odd) (rate(x[1h]))", "avg(x / on (odd) group_left max by (odd) (y))",
                                          "stddev_over_time(x[1y])", "x[1y]",
                                          "sort(count_values('v', x) or topk(3, y))"};
    for (size_t i = 0; i < sizeof queries / sizeof *queries; i++) {
        bool of_range = i < 3;
        made_series few = made_series_of(i == 4 ? 20000 : 20, 100, 100000), many = few;
        if (i != 4) many = made_series_of(20, 10000, 1000);
        query_outcome small = ask(&few, queries[i], 0, 10000000, of_range ? 100000 : 0), large = small;
        if (i != 4) large = ask(&many, queries[i], 0, 10000000, of_range ? 100000 : 0);
        assert_true(i == 4 || (large.state == SK_PROMQL_ENDED && large.memory_max <= small.memory_max + 8192));
        assert_in_range(large.slice_max, 1, i == 4 ? 10 * 4096 : 2 * 4096);
    }
}

static void names_are_dropped_late(void **state)
{
    static const char *const cases[][2] = {
        {"count(abs(count_over_time({n='0'}[1m])) * 2 > 0)", "{} 2"},
        {"max by (was) (label_join(count_over_time({n='0'}[1m]), 'was', '', '__name__')) and on (was) "
         "label_replace(vector(1), 'was', 'y', '', '')",
         "{was=\"y\"} 10"},
        {"count by (__name__) (count_over_time(x[1m]) or y)", "{} 1"},
        {"count by (__unit__) (-label_replace(x, '__unit__', 'volts', '', ''))", "{} 1"},
        {"count by (__unit__) (label_replace(x, '__unit__', 'volts', '', '') > -1e9)", "{__unit__=\"volts\"} 1"},
    };
    made_series source = made_series_of(2, 10, 1000);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        ask(&source, cases[i][0], 0, 10000, 0);
        assert_string_equal((const char *)result.data, cases[i][1]);
    }
    expect_refusal("count_over_time({n='0'}[1m]) unless vector(1)", "same labelset");
}

static void limits_are_named(void **state)
{
    static char text[SK_PROMQL_TEXT_MAX + 2];
    memset(text, 'x', SK_PROMQL_TEXT_MAX + 1);
    expect_refusal(text, "at most 16 KiB");
    memset(text, '(', SK_PROMQL_TEXT_MAX + 1);
    expect_refusal(text + 1, "1:66: parse error: the query is nested more than 64 levels deep");
    for (size_t i = 0; i < SK_PROMQL_TEXT_MAX; i++) text[i] = i % 2 ? '+' : 'x';
    expect_refusal(text + 2, "more than 256 operators");
    text[0] = '{';
    for (size_t i = 0; i < 65; i++) memcpy(text + 1 + 6 * i, "a='b',", 7);
    expect_refusal(text, "at most 64 matchers");
    expect_refusal("max_over_time(x[30d:1s])", "a subquery would have 2592010 steps");
    expect_refusal("quantile(0.5, x)", "more than 4096 KiB of memory");
    expect_refusal("topk(1e9, x)", "more than 4096 KiB of memory");
    expect_refusal("x\n  + limitk by (n) (1, x)", "2:5: parse error: function \"limitk\" is experimental");
    expect_refusal("histogram_count(x)", "native histograms");
    expect_refusal("rate(x[5m * 2])", "arithmetic in durations");
    expect_refusal("{n=~'.*'}", "at least one non-empty matcher");
}

static int clean_up(void **state)
{
    sk_buffer_deinit(&result);
    return 0;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(numbers_have_the_fewest_digits),
        cmocka_unit_test(patterns_are_those_of_re2),
        cmocka_unit_test(quantiles_of_many_samples_are_exact),
        cmocka_unit_test(the_last_value_costs_one_read),
        cmocka_unit_test(overlapping_windows_read_each_sample_once),
        cmocka_unit_test(memory_and_slices_do_not_grow_with_samples),
        cmocka_unit_test(names_are_dropped_late),
        cmocka_unit_test(limits_are_named),
    };
    return cmocka_run_group_tests(tests, NULL, clean_up);
}
