// For random histories, all spellings of one condition have the same episodes. No crowd of other series changes them,
// and neither does the space in which the series lie.
#include "base/prng.h"
#include "server/command/command.h"
#include "test/support/timed_node.h"

enum { DEVICES = 3, MISHAPS = 120, SPELLINGS = 3 };
static const char *const spellings[SPELLINGS] = {"x > 5", "x + 0 > 5", "max by (device) (x) > 5"};
static const char *const spellings_of_twins[SPELLINGS - 1] = {"y + 0 > 5", "max by (device) (y) > 5"};

typedef struct history {
    uint64_t seed;
    const char *options;
    const char *protocol; // of a space that has twins of the series, which the queries read; NULL: there is none
} history;

static void pass(int64_t ms)
{
    run_when_due(&site.w, (sk_ns)ms * SK_MS);
}

static int draw(sk_prng *random, int count)
{
    return (int)sk_prng_below(random, (uint64_t)count);
}

static int draw_value(sk_prng *random)
{
    return draw(random, 12) ? 2 + draw(random, 8) : 85;
}

static void write_mishap(const char *key, int kind, int64_t now_ms, int value, int other)
{
    if (kind == 0) (void)ingest(key, (sk_batch_head){0}, now_ms - 11 * MINUTE, 2 * MINUTE, 5, value, other);
    else if (kind == 1) (void)ingest(key, (sk_batch_head){0}, now_ms - 10, 1, 6, value, other);
    else if (kind == 2) MUST("TS.ADD %s %" PRId64 " nan", key, now_ms);
    else MUST("TS.ADD %s %" PRId64 " %d", key, now_ms, value);
}

static void make_history(sk_prng *random, bool has_twins)
{
    for (int i = 0; i < MISHAPS; i++) {
        char twin[] = "far:d0", *key = twin + strlen("far:");
        key[1] = (char)('0' + draw(random, DEVICES));
        int kind = draw(random, 10), value = draw_value(random), other = draw_value(random);
        pass(kind == 0 ? 12 * MINUTE : 1000 + 7000 * draw(random, 3));
        int64_t now_ms = true_ms();
        write_mishap(key, kind, now_ms, value, other);
        if (has_twins) write_mishap(twin, kind, now_ms, value, other);
        // In another space nothing shows that a reading has come a moment behind a newer one.
        if (kind != 3 || has_twins) continue;
        pass(100);
        MUST("TS.ADD %s %" PRId64 " %d", key, true_ms() - 500, other);
    }
    pass(MINUTE);
}

// A line for each beginning and end, with its time.
static void list_episodes(int rule, int device, sk_buffer *out)
{
    char request[64], name[] = {'d', (char)('0' + device)};
    snprintf(request, sizeof request, "XRANGE events%d - +", rule);
    sk_resp_value events = ask_value(&site.w, &site.client, request);
    sk_buffer_clear(out);
    for (size_t i = 0; i < events.count; i++) {
        const sk_resp_value *event = sk_resp_item(&events.items[i], 1);
        sk_slice kind = sk_resp_field(event, "event")->text, subject = sk_resp_field(event, "series")->text;
        sk_slice time = sk_resp_field(event, "time")->text;
        if (!memmem(subject.data, subject.size, name, sizeof name)) continue;
        if (sk_slice_equal_nocase(kind, "absent") || sk_slice_equal_nocase(kind, "present")) continue;
        sk_buffer_printf(out, "%.*s %.*s\n", (int)kind.size, kind.data, (int)time.size, time.data);
    }
    sk_buffer_append_byte(out, 0);
    sk_resp_value_deinit(&events);
}

static void spellings_agree(void **state)
{
    const history *wanted = *state;
    sk_prng random;
    sk_buffer plain = {0}, other = {0};
    sk_prng_init(&random, wanted->seed);
    for (int i = 0; i < DEVICES; i++) MUST("TS.ADD d%d * 2 LABELS __name__ x device d%d topic state", i, i);
    if (wanted->protocol) {
        MUST("SPACE CREATE far PREFIX far: PROTOCOL %s", wanted->protocol);
        pass(5000);
        for (int i = 0; i < DEVICES; i++) MUST("TS.ADD far:d%d * 2 LABELS __name__ y device d%d topic state", i, i);
    }
    for (int i = 0; i < SPELLINGS; i++) {
        const char *when = i && wanted->protocol ? spellings_of_twins[i - 1] : spellings[i];
        MUST("RULE CREATE r%d WHEN '%s' TO events%d %s", i, when, i, wanted->options);
    }
    make_history(&random, wanted->protocol != NULL);
    for (int device = 0; device < DEVICES; device++) {
        list_episodes(0, device, &plain);
        assert_non_null(strstr((const char *)plain.data, "resolved"));
        for (int rule = 1; rule < SPELLINGS; rule++) {
            list_episodes(rule, device, &other);
            assert_string_equal((char *)plain.data, (char *)other.data);
        }
    }
    sk_buffer_deinit(&plain);
    sk_buffer_deinit(&other);
}

static void many_silent_sensors_hide_no_other(void **state)
{
    enum { SILENT = 500 };
    for (int i = 0; i <= SILENT; i++) MUST("TS.ADD d%d * 9 HOLD 20s LABELS __name__ x device d%03d", i, i);
    MUST("RULE CREATE r WHEN 'avg_over_time(x[15s]) > 5' UNKNOWN 1h");
    for (int i = 0; i < 8; i++) {
        MUST("TS.ADD d%d * %d", SILENT, i < 3 ? 9 : 0);
        pass(8000);
    }
    assert_int_equal(field_of("RULE INFO r", "alarms"), SILENT);
}

// The argument is the first seed.
int main(int argc, char **argv)
{
    static const char *const options[] = {"", "CLEAR 3", "VALID 0 50", "FOR 25500", "CLEAR 4 VALID 0 50 UNKNOWN 5s"};
    const struct CMUnitTest crowd[] = {
        cmocka_unit_test_setup_teardown(many_silent_sensors_hide_no_other, site_open, site_close)};
    int failed = argc > 1 ? 0 : cmocka_run_group_tests(crowd, NULL, NULL);
    for (size_t i = 0; i < sizeof options / sizeof *options; i++) {
        history one = {(argc > 1 ? strtoull(argv[1], NULL, 10) : 1) + i, options[i], NULL};
        // Another space is read every ten seconds, so there FOR is no more exact than that.
        history twins = {one.seed, strstr(options[i], "FOR") ? "" : options[i], one.seed % 2 ? "raft" : "crdt"};
        const struct CMUnitTest tests[] = {{spellings[0], spellings_agree, site_open, site_close, &one},
                                           {twins.protocol, spellings_agree, site_open, site_close, &twins}};
        failed += cmocka_run_group_tests(tests, NULL, NULL);
    }
    return failed != 0;
}
