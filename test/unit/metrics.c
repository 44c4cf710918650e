// Histograms and the flash forecast.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "node/client/statistics.h"
#include "node/observe/metric.h"
#include "node/observe/wear.h"

static void buckets_include_their_end_and_add_up(void **state)
{
    sk_durations durations = {0};
    const sk_ns times[] = {0, 65536, 65537, 100 * SK_S};
    for (size_t i = 0; i < 4; i++) sk_durations_add(&durations, times[i]);
    sk_buffer out = {0};
    sk_metric metric = sk_metric_begin_histogram(&out, "a_seconds", "Help.");
    sk_metric_durations(&metric, &durations, "");
    sk_metric_single(&out, "b_seconds", 10 * SK_S, "Help.");
    sk_buffer_append_byte(&out, 0);
    const char *lines[] = {"{le=\"0.000065536\"} 2\n", "{le=\"0.000131072\"} 3\n", "{le=\"8.589934592\"} 3\n",
                           "{le=\"+Inf\"} 4\n",        "_sum 100.000131073\n",     "_count 4\n",
                           "\nb_seconds 10\n"};
    for (size_t i = 0; i < sizeof lines / sizeof lines[0]; i++) assert_non_null(strstr((char *)out.data, lines[i]));
    sk_buffer_deinit(&out);
}

// Otherwise adding them up for /metrics would move calls to a wrong bucket.
static void a_command_bucket_lies_within_one_of_the_metric(void **state)
{
    for (size_t i = 1; i < SK_LATENCY_BUCKETS; i++)
        assert_int_equal(sk_durations_bucket(sk_latency_bucket_end(i - 1) + 2),
                         sk_durations_bucket(sk_latency_bucket_end(i)));
}

static void write_for_days(sk_wear *wear, sk_env *env, int days, uint64_t hourly)
{
    for (int hour = 0; hour < 24 * days; hour++) {
        env->now += 3600 * SK_S;
        env->disk->bytes_written += hourly;
        sk_wear_turn(wear, env);
    }
}

static void the_forecast_follows_the_recent_rate(void **state)
{
    sk_disk disk = {.bytes_written = 1 << 30};
    sk_env env = {.disk = &disk, .config.flash_endurance = 2412000};
    sk_wear wear = {0};
    sk_wear_turn(&wear, &env);
    assert_false(sk_wear_predict(&wear, &env).known);
    write_for_days(&wear, &env, 1, 1000);
    assert_in_range(sk_wear_predict(&wear, &env).daily_bytes, 23999, 24000);
    assert_int_equal(sk_wear_predict(&wear, &env).life / SK_S / 86400, 100);
    write_for_days(&wear, &env, 2, 0);
    assert_int_equal(sk_wear_predict(&wear, &env).daily_bytes, 0);
    assert_int_equal(sk_wear_predict(&wear, &env).life / SK_S / 86400, 36500);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(buckets_include_their_end_and_add_up),
        cmocka_unit_test(a_command_bucket_lies_within_one_of_the_metric),
        cmocka_unit_test(the_forecast_follows_the_recent_rate),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
