// A full history on a whole node: which samples go, and what the node says about it.
#include "test/support/timed_node.h"

enum { BATCH = 5000, STEP_MS = 1000, BOUND = 1024 * 1024 }; // a batch takes about 19 KB

static int64_t info(const char *key, const char *name)
{
    char request[100];
    snprintf(request, sizeof request, "TS.INFO %s", key);
    return field_of(request, name);
}

static int64_t samples(const char *key)
{
    return info(key, "totalSamples");
}

// Behind its newest sample. Returns how many batches were stored.
static int add(const char *key, int batches)
{
    for (int i = 0; i < batches; i++) {
        int64_t last = strcmp(say("EXISTS %s", key), ":0\r\n") ? info(key, "lastTimestamp") : EPOCH - YEAR;
        const char *reply =
            ingest(key, (sk_batch_head){.labels_in_key = true}, last + STEP_MS, STEP_MS, BATCH, 20.123, 977.7);
        if (reply[0] == '-') return i;
        assert_true(!strncmp(reply, "*1\r\n", 4));
    }
    wait_ms(100);
    return batches;
}

static void bound(int bytes, const char *when_full)
{
    MUST("SPACE ALTER default OPTION history-max %d OPTION history-full %s", bytes, when_full);
    wait_ms(2000);
}

static bool has_trouble(const char *name)
{
    wait_ms(2000);
    return strstr(say("INFO skein"), name) != NULL;
}

static bool is_healthy(void)
{
    return !has_trouble("history_filling") && !has_trouble("history_full") && !has_trouble("history_losing");
}

// The first drop is announced for a week, during which the earlier alert goes on.
static void expect_announcement(void)
{
    assert_true(has_trouble("history_filling") && has_trouble("history_dropping") && !has_trouble("history_losing"));
    wait_ms(7 * DAY);
    MUST("SET a 1");
    assert_true(is_healthy() && !has_trouble("history_dropping"));
}

static void the_largest_lose_their_oldest(void **state)
{
    bound(BOUND, "drop");
    add("small", 8);
    add("large", 40);
    assert_true(is_healthy());
    while (!has_trouble("history_filling")) add("large", 1);
    assert_int_equal(info("large", "firstTimestamp"), EPOCH - YEAR + STEP_MS); // the alert comes first
    assert_false(has_trouble("history_dropping"));
    assert_int_equal(add("large", 100), 100);
    expect_announcement();
    add("large", 20);
    assert_true(is_healthy());
    assert_int_equal(samples("small"), 8 * BATCH);
    assert_in_range(info("large", "memoryUsage") + info("small", "memoryUsage"), BOUND * 3 / 4, BOUND);
    assert_int_equal(samples("large"),
                     (info("large", "lastTimestamp") - info("large", "firstTimestamp")) / STEP_MS + 1);

    assert_int_equal(add("small", 60), 60); // they end up with a half each
    assert_in_range(info("small", "memoryUsage"), BOUND * 3 / 8, BOUND * 5 / 8);
    assert_in_range(info("large", "memoryUsage"), BOUND * 3 / 8, BOUND * 5 / 8);
}

static void or_writes_are_refused(void **state)
{
    bound(BOUND, "refuse");
    int stored = add("s", 200);
    assert_in_range(stored, 50, 100);
    assert_true(has_trouble("history_full"));
    assert_int_equal(samples("s"), stored * BATCH);
    bound(BOUND, "drop");
    assert_int_equal(add("s", 5), 5);
    expect_announcement();
}

static void only_samples_are_refused(void **state)
{
    bound(BOUND, "refuse");
    add("s", 200);
    assert_non_null(strstr(say("TS.ADD t 1 1"), "-OOM the space's history is full: raise its history-max"));
    assert_non_null(strstr(say("COPY s t"), "history-max"));
    MUST("SET a 1");
    MUST("SETRANGE a 100 x");
    MUST("COPY a b");
    MUST("XADD alarms * door open");
    MUST("EVAL return(redis.call([[SET]],[[a]],2)) 0");
    assert_non_null(strstr(say("EVAL redis.call([[SET]],[[a]],3);redis.call([[TS.ADD]],[[t]],1,1) 0"), "history-max"));
    MUST("MULTI");
    MUST("SET a 4");
    assert_string_equal(say("EXEC"), "*1\r\n+OK\r\n");
    MUST("MULTI");
    MUST("SET a 5");
    MUST("TS.ADD t 1 1");
    assert_non_null(strstr(say("EXEC"), "-EXECABORT Transaction discarded because of: OOM the space's history"));
    assert_string_equal(say("MGET a t"), "*2\r\n$1\r\n4\r\n$-1\r\n");
    assert_string_equal(say("EXISTS t"), ":0\r\n");
}

static void a_lower_bound_is_reached(void **state)
{
    bound(8 * BOUND, "drop");
    add("a", 150);
    add("b", 150);
    bound(BOUND, "drop");
    assert_in_range(info("a", "memoryUsage"), BOUND * 3 / 8, BOUND * 5 / 8);
    assert_in_range(info("a", "memoryUsage") + info("b", "memoryUsage"), BOUND * 3 / 4, BOUND);
}

static void unsent_and_downsampled_samples_go_last(void **state)
{
    bound(2 * BOUND, "drop");
    MUST("UPLINK CREATE up SERIES FILTER __name__=unsent");
    MUST("TS.DOWNSAMPLE SET plain KEEP first 9s forever");
    add("unsent", 45);
    add("plain", 120);
    assert_in_range(samples("plain"), BATCH, 60 * BATCH);
    assert_int_equal(samples("unsent"), 45 * BATCH);
    expect_announcement();
    assert_int_equal(samples("plain@first:9s"), 120 * BATCH / 9);

    add("unsent", 80);
    assert_true(has_trouble("history_losing"));
    assert_int_equal(field_of("UPLINK INFO up", "lost"), 125 * BATCH - samples("unsent"));
    assert_int_equal(field_of("UPLINK INFO up", "depth"), samples("unsent"));
    assert_int_equal(samples("plain@first:9s"), 120 * BATCH / 9);

    bound(BOUND / 2, "drop");
    assert_in_range(samples("plain@first:9s"), 1, 120 * BATCH / 9 - 1);
    wait_ms(25 * 60 * MINUTE);
    MUST("SET a 1");
    assert_false(has_trouble("history_losing"));
}

static void a_backlog_is_spared_only_up_to_half(void **state)
{
    static const char *const keys[] = {"unsent{n=1}", "unsent{n=2}", "unsent{n=3}", "unsent{n=4}"};
    bound(BOUND, "drop");
    MUST("UPLINK CREATE up SERIES FILTER __name__=unsent");
    add("plain", 18); // more than any one of the others gets
    for (int i = 0; i < 80; i++) assert_int_equal(add(keys[i % 4], 1), 1);
    assert_int_equal(samples("plain"), 18 * BATCH);
    assert_true(has_trouble("history_losing"));
}

static void a_small_series_does_not_pay_for_one_that_is_being_downsampled(void **state)
{
    bound(8 * BOUND, "drop");
    add("large", 100);
    add("small", 8);
    int64_t bytes = info("large", "memoryUsage") + info("small", "memoryUsage");
    MUST("TS.DOWNSAMPLE SET large KEEP avg,min,max,sum,count,first,last 2d forever");
    bound((int)(bytes + bytes / 64), "drop");
    wait_ms(10000);
    assert_int_equal(samples("small"), 8 * BATCH);
    assert_in_range(samples("large"), BATCH, 100 * BATCH - 1);
    assert_non_null(strstr(say("TS.GET large@count:2d"), "+172800\r\n"));
}

static void Y43_many_small_series_of_one_device_push_out_no_other(void **state)
{
    char key[40];
    bound(BOUND, "drop");
    add("cold{device=freezer}", 10); // far more than any one of the gateway's gets
    assert_true(info("cold{device=freezer}", "memoryUsage") > BOUND / 8);
    for (int i = 0; i < 120; i++) {
        snprintf(key, sizeof key, "rssi{device=gateway,n=%d}", i);
        assert_int_equal(add(key, 1), 1);
    }
    assert_int_equal(samples("cold{device=freezer}"), 10 * BATCH);
    assert_true(has_trouble("over_share"));
    assert_non_null(strstr(say("NODE COSTS COUNT 1"), "gateway"));
    assert_non_null(strstr(say("NODE COSTS COUNT 1"), "over\r\n$7\r\nhistory"));

    wait_ms(2 * DAY);
    add("shake{device=pump}", 30); // nor does the gateway give a chatty series any of its half
    assert_in_range(info("shake{device=pump}", "memoryUsage"), 1, BOUND / 3);
    assert_false(has_trouble("over_share"));
}

static const char *field(const char *device, int number, int index)
{
    static char key[60];
    snprintf(key, sizeof key, "f%d{device=%s%d}", index, device, number);
    return key;
}

static void add_to_each(const char *device, int devices, int fields)
{
    for (int i = 0; i < devices * fields; i++) assert_int_equal(add(field(device, i % devices, i / devices), 1), 1);
}

static void expect_room_beside(int gateways)
{
    bound(gateways * BOUND, "drop");
    add("cold{device=freezer}", 16);
    for (int i = 0; i < 4; i++) add_to_each("gateway", gateways, 40);
    assert_int_equal(samples("cold{device=freezer}"), 16 * BATCH);
    add("shake{device=pump}", 60); // a chatty series is not spared at their cost
    assert_in_range(info("shake{device=pump}", "memoryUsage"), BOUND / 4, BOUND * 2 / 3);
    bound(gateways * BOUND / 8, "drop");
    assert_false(has_trouble("history_full"));
}

static void nor_do_those_of_two_devices(void **state)
{
    expect_room_beside(2);
}

static void nor_do_those_of_twelve(void **state)
{
    expect_room_beside(12);
}

static void ordinary_devices_keep_as_much_of_each_field(void **state)
{
    bound(8 * BOUND, "drop");
    for (int i = 0; i < 30; i++) {
        add_to_each("meter", 3, 12);
        add_to_each("probe", 4, 1);
    }
    for (int i = 0; i < 12; i++) assert_in_range(samples(field("meter", 0, i)), 10 * BATCH, 20 * BATCH);
    assert_in_range(samples(field("probe", 0, 0)), 10 * BATCH, 20 * BATCH);
}

static void series_of_one_run_lose_their_oldest_too(void **state)
{
    enum { SERIES = 8, EACH = 256, ROUNDS = 30 }; // whole chunks, so that no sample is in a tail
    bound(BOUND / 32, "drop");
    for (int64_t i = 0; i < SERIES * ROUNDS; i++) {
        const char key[] = {(char)('a' + i % SERIES), 0};
        int64_t first = EPOCH - YEAR + i / SERIES * EACH * STEP_MS;
        assert_string_equal(ingest(key, (sk_batch_head){0}, first, STEP_MS, EACH, 20.123, 977.7), "*1\r\n:256\r\n");
        wait_ms(100);
        assert_int_equal(info(key, "lastTimestamp"), first + (EACH - 1) * STEP_MS);
        assert_in_range(samples(key), EACH, 16 * EACH);
    }
    assert_false(has_trouble("history_full"));
}

// Retention frees whole runs only, so each of these series stores about as much as it shows once more.
static void expired_samples_go_before_visible_ones(void **state)
{
    enum { SERIES = 40, KEPT = 2 * BATCH };
    bound(8 * BOUND, "drop");
    for (int i = 0; i < SERIES; i++) {
        const char *key = field("probe", i, 0);
        MUST("TS.CREATE %s RETENTION %d", key, KEPT * STEP_MS);
        assert_int_equal(ingest(key, (sk_batch_head){0}, EPOCH - YEAR + i, STEP_MS, 6 * BATCH, 20.123, 977.7)[0], '*');
    }
    add("for-ever", 4);
    int64_t bytes = field_of("SPACE INFO default", "history_bytes");
    bound((int)(bytes + bytes / 2), "drop"); // a half full history learns the level
    bound((int)(bytes - bytes / 8), "drop");
    assert_in_range(field_of("SPACE INFO default", "history_bytes"), 1, bytes - bytes / 8);
    assert_int_equal(samples("for-ever"), 4 * BATCH);
    for (int i = 0; i < SERIES; i++) assert_int_equal(samples(field("probe", i, 0)), KEPT + 1);
    assert_false(has_trouble("history_dropping"));
}

// Else each round would read and write a run of every series, for one chunk of each.
static void a_long_run_is_not_written_again_for_one_expired_chunk(void **state)
{
    enum { SERIES = 20, CHUNK = 256, STORED = 40 * CHUNK };
    int64_t sizes[SERIES], untouched = 0;
    bound(8 * BOUND, "drop");
    for (int i = 0; i < SERIES; i++) {
        const char *key = field("probe", i, 0);
        MUST("TS.CREATE %s RETENTION %d", key, (STORED - CHUNK - 10) * STEP_MS);
        assert_int_equal(ingest(key, (sk_batch_head){0}, EPOCH - YEAR + i, STEP_MS, STORED, 20.123, 977.7)[0], '*');
        sizes[i] = info(key, "memoryUsage");
    }
    add("for-ever", 60);
    int64_t bytes = field_of("SPACE INFO default", "history_bytes");
    bound((int)(bytes + bytes / 2), "drop");
    bound((int)(bytes - bytes / 8), "drop");
    assert_true(has_trouble("history_dropping"));
    for (int i = 0; i < SERIES; i++) untouched += info(field("probe", i, 0), "memoryUsage") == sizes[i];
    assert_in_range(untouched, SERIES / 2, SERIES); // some begin with a short run
}

// After a leap of the clock they are hidden, but show again when it is set right.
static void spared_samples_are_not_expired(void **state)
{
    bound(8 * BOUND, "drop");
    MUST("TS.CREATE probe RETENTION %d", 2 * BATCH * STEP_MS);
    ingest("probe", (sk_batch_head){0}, true_ms() - 3 * BATCH * STEP_MS, STEP_MS, 3 * BATCH, 20.123, 977.7);
    add("for-ever", 60);
    site_step_time(YEAR);
    MUST("TS.ADD probe %" PRId64 " 1", true_ms() + YEAR);
    assert_int_equal(samples("probe"), 1);
    int64_t bytes = field_of("SPACE INFO default", "history_bytes");
    bound((int)(bytes + bytes / 2), "drop");
    bound((int)(bytes - bytes / 8), "drop");
    assert_true(has_trouble("history_dropping"));
    site_step_time(-YEAR);
    wait_ms(2000);
    MUST("TS.ADD probe %" PRId64 " 1", true_ms());
    assert_in_range(samples("probe"), 2 * BATCH - 100, 2 * BATCH + 2);
}

static void with_nothing_to_drop_it_refuses_and_rests(void **state)
{
    bound(BOUND / 4, "drop");
    MUST("TS.DOWNSAMPLE SET s KEEP avg 100y forever"); // its bucket never closes
    int stored = add("s", 100);
    assert_in_range(stored, 10, 30);
    assert_true(has_trouble("history_full"));
    int64_t applied = field_of("SPACE INFO default", "applied");
    wait_ms(10 * MINUTE);
    assert_int_equal(field_of("SPACE INFO default", "applied"), applied);
    MUST("DEL s");
    assert_int_equal(add("t", 100), 100);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_largest_lose_their_oldest),
        TEST(or_writes_are_refused),
        TEST(only_samples_are_refused),
        TEST(a_lower_bound_is_reached),
        TEST(unsent_and_downsampled_samples_go_last),
        TEST(a_backlog_is_spared_only_up_to_half),
        TEST(a_small_series_does_not_pay_for_one_that_is_being_downsampled),
        TEST(Y43_many_small_series_of_one_device_push_out_no_other),
        TEST(nor_do_those_of_two_devices),
        TEST(nor_do_those_of_twelve),
        TEST(ordinary_devices_keep_as_much_of_each_field),
        TEST(series_of_one_run_lose_their_oldest_too),
        TEST(expired_samples_go_before_visible_ones),
        TEST(a_long_run_is_not_written_again_for_one_expired_chunk),
        TEST(spared_samples_are_not_expired),
        TEST(with_nothing_to_drop_it_refuses_and_rests),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
