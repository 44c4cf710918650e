// What a link makes of a payload, at each level, and time zones against the C library.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>
#include <cmocka.h>
#include "base/level.h"
#include "base/time_zone.h"
#include "base/words.h"
#include "site/broker/state/readings.h"
#include "site/series/format/batch.h"
#include "site/series/format/text.h"

#define BERLIN "CET-1CEST,M3.5.0,M10.5.0/3"

enum { MINUTE_MS = 60 * 1000 };

static const uint64_t noon_ms = UINT64_C(1719835200000);   // 1 July 2024, 12:00 UTC
static const uint64_t change_ms = UINT64_C(1729990800000); // 27 October 2024, 01:00 UTC: Berlin's 03:00 becomes 02:00

static const char *spell(sk_buffer *row, unsigned level, const char *options)
{
    sk_slice argv[64] = {[2] = sk_slice_text("s/+/+"), sk_slice_text("series"), sk_slice_text("m")};
    size_t argc = 5;
    for (sk_slice words = sk_slice_text(options); sk_text_next_word(&words, &argv[argc]);) argc++;
    return sk_readings_link_spell(row, level, argc, argv, &(uint64_t){0});
}

static sk_readings_link link_of(const sk_buffer *row)
{
    return sk_readings_link_of((sk_mqtt_route_name){SK_MQTT_ROUTE_SERIES, sk_slice_text("s/+/+"), sk_buffer_slice(row)},
                               0);
}

typedef struct outcome {
    char samples[512]; // key=value, between blanks
    uint64_t time_ms;
    enum sk_link_news_kind news;
    bool has_own_time;
} outcome;

static outcome follow(unsigned made_at, unsigned read_at, const char *options, const char *payload, uint64_t now_ms)
{
    sk_buffer row = {0}, text = {0};
    assert_null(spell(&row, made_at, options));
    sk_readings_link link = link_of(&row);
    link.level = read_at;
    sk_readings readings;
    sk_mqtt_message message = {.topic = sk_slice_text("s/1/2"), .payload = sk_slice_text(payload)};
    sk_readings_init(&readings, &link, &message, now_ms);
    outcome out = {.news = readings.news.kind, .has_own_time = readings.has_own_time};
    for (size_t i = 1; i < readings.argc; i += 2) {
        sk_batch batch;
        sk_sample sample = {0};
        assert_true(sk_batch_open(&batch, readings.argv[i + 1]) && sk_batch_next(&batch, &sample));
        sk_buffer_printf(&text, "%s%.*s=%g", i > 1 ? " " : "", (int)readings.argv[i].size, readings.argv[i].data,
                         sample.value);
        out.time_ms = sample.time;
    }
    assert_true(text.size < sizeof out.samples);
    if (text.size) memcpy(out.samples, text.data, text.size);
    sk_readings_deinit(&readings);
    sk_buffer_deinit(&row);
    sk_buffer_deinit(&text);
    return out;
}

static void expect_samples(const char *options, const char *payload, const char *samples, enum sk_link_news_kind news)
{
    outcome found = follow(SK_LEVEL_4, SK_LEVEL_4, options, payload, noon_ms);
    assert_string_equal(found.samples, samples);
    assert_int_equal(found.news, news);
}

static void fields_and_labels(void **state)
{
    static const char nested[] = "{\"data\": {\"a\": {\"volt\": 230}}}";
    static const struct {
        const char *options, *payload, *samples;
    } list[] = {
        {"LABELS z a", "5", "m{z=1,a=2}=5"},
        {"SORTED LABELS z a", "5", "m{a=2,z=1}=5"},
        {"FIELD data", nested, "m_data_a_volt{topic=s/1/2}=230"},
        {"FIELD data.*", nested, "m_a_volt{topic=s/1/2}=230"},
        {"FIELD data.a.volt", nested, "m_volt{topic=s/1/2}=230"},
        {"FIELD data.a.volt AS mains", nested, "m_mains{topic=s/1/2}=230"},
        {"FIELD data.+phase.*", nested, "m_volt{phase=a,topic=s/1/2}=230"},
        {"FIELD p.+phase FIELD *", "{\"x\": 1, \"long\": 2, \"p\": {\"a\": 3}, \"y\": 4}",
         "m_x{topic=s/1/2}=1 m_long{topic=s/1/2}=2 m{phase=a,topic=s/1/2}=3 m_y{topic=s/1/2}=4"},
        {"FIELD data.a.volt AS first FIELD data", nested, "m_first{topic=s/1/2}=230"},
        {"SEPARATOR :", nested, "m:data:a:volt{topic=s/1/2}=230"},
        {"FIELD a.b", "{\"a.b\": 1, \"ab\": 2}", "m_a.b{topic=s/1/2}=1"},
        {"FIELD * SKIP a.1", "{\"a\": [1, 2]}", "m_a_0{topic=s/1/2}=1"},
        {"FIELD v", "{\"v\": 1, \"deep\": [[[[[[[[[1]]]]]]]]]}", "m_v{topic=s/1/2}=1"},
        {"TAG id n.0 TAG no x LABELS z a", "{\"n\": [7], \"v\": 1}", "m_v{a=2,id=7,z=1}=1"},
        {"TAG id n", "{\"n\": \"a\\u002c}\", \"v\": 1}", "m_v{id=a\\,\\},topic=s/1/2}=1"},
        {"", "{\"a\":nan,\"b\":-inf,\"c\":NaN,\"nan\":2,\"d\":\"\\\"nan\"}", "m_nan{topic=s/1/2}=2"},
        {"", "{\"a\":\"26011E23\",\"b\":\"1.5E3\",\"c\":\"007\",\"d\":10E2}",
         "m_b{topic=s/1/2}=1500 m_c{topic=s/1/2}=7 m_d{topic=s/1/2}=1000"},
        {"", "1719835200.5:1.5e+06", "m{topic=s/1/2}=1.5e+06"},
        {"", "", ""},
    };
    for (size_t i = 0; i < sizeof list / sizeof *list; i++)
        expect_samples(list[i].options, list[i].payload, list[i].samples, SK_LINK_NO_NEWS);
    expect_samples("", "warm", "", SK_LINK_UNREAD);
    expect_samples("", "21,5\r\n", "", SK_LINK_COMMAS);
    expect_samples("", "{\"a\":\"-0,5\",\"b\":2}", "m_b{topic=s/1/2}=2", SK_LINK_COMMAS);
    expect_samples("SKIP a", "{\"a\":\"-0,5\",\"b\":2}", "m_b{topic=s/1/2}=2", SK_LINK_NO_NEWS);
    expect_samples("", "{\"at\":\"52.5,13.4\",\"b\":2}", "m_b{topic=s/1/2}=2", SK_LINK_NO_NEWS);
    expect_samples("", "1,2,3", "", SK_LINK_UNREAD);
    expect_samples("", "12:30:00", "", SK_LINK_UNREAD);
    expect_samples("", "nan", "", SK_LINK_UNREAD);
    expect_samples("FIELD v", "5", "", SK_LINK_UNREAD);
    expect_samples("", "{\"a_b\":1,\"a\":{\"b\":2}}", "m_a_b{topic=s/1/2}=1 m_a_b{topic=s/1/2}=2", SK_LINK_UNREAD);
}

// Logs of level 3 must replay as they were applied.
static void expect_key(const char *filter, const char *topic, const char *payload, const char *key)
{
    sk_slice argv[16] = {[2] = sk_slice_text(filter), sk_slice_text("series"), sk_slice_text("")};
    size_t argc = 5;
    sk_slice words = sk_slice_text(*filter == '#' ? "LEAF" : "LEAF SKIP secret LABELS device topic");
    while (sk_text_next_word(&words, &argv[argc])) argc++;
    sk_buffer row = {0};
    assert_null(sk_readings_link_spell(&row, SK_LEVEL_4, argc, argv, &(uint64_t){0}));
    sk_readings_link link =
        sk_readings_link_of((sk_mqtt_route_name){SK_MQTT_ROUTE_SERIES, argv[2], sk_buffer_slice(&row)}, 0);
    sk_readings readings;
    sk_mqtt_message message = {.topic = sk_slice_text(topic), .payload = sk_slice_text(payload)};
    assert_int_equal(sk_readings_init(&readings, &link, &message, noon_ms), key != NULL);
    if (key) assert_true(readings.argc == 3 && sk_slice_equal(readings.argv[1], sk_slice_text(key)));
    sk_readings_deinit(&readings);
    sk_buffer_deinit(&row);
}

static void last_level_names_a_bare_value(void **state)
{
    static const char *const list[][3] = {
        {"d/x/temp", "21.5", "temp{device=x}"},
        {"d/x/temp", "\"21.5\"", "temp{device=x}"},
        {"d/x/door", "ON", "door{device=x}"},
        {"d/x", "{\"temp\": 21.5}", "temp{device=x}"},
        {"d/x/in/temp", "21.5", "temp{device=x,topic=in}"},
        {"d/x/in", "{\"temp\": 21.5}", "temp{device=x,topic=in}"},
        {"d/x/in", "[7]", "0{device=x,topic=in}"},
        {"d/x", "21.5", "value{device=x}"},
        {"d/x/", "21.5", "value{device=x}"},
        {"d/x/t{device=y}", "1", "t\\{device\\=y\\}{device=x}"},
        {"d/x/secret", "1", NULL},
        {"d/x/status", "online", NULL},
    };
    for (size_t i = 0; i < sizeof list / sizeof *list; i++) expect_key("d/+/#", list[i][0], list[i][1], list[i][2]);
    expect_key("#", "temp", "1", "temp");
    expect_key("#", "a/b/temp", "1", "temp{topic=a/b}");
    sk_buffer row = {0};
    assert_string_equal(spell(&row, SK_LEVEL_4, "LEAF"), "ERR LEAF needs a filter that ends in #");
    sk_buffer_deinit(&row);
}

static void what_is_stored_already_gives_nothing(void **state)
{
    static const char payload[] = SK_READINGS_STORED ",\"v\":2}";
    expect_samples("", payload, "", SK_LINK_NO_NEWS);
    assert_string_equal(follow(SK_LEVEL_3, SK_LEVEL_3, "", payload, noon_ms).samples,
                        "m_$stored{topic=s/1/2}=1 m_v{topic=s/1/2}=2");
}

static void a_number_in_quotes_may_be_padded(void **state)
{
    static const char payload[] = "{\"a\":\" -5.5\",\"b\":\"7  \",\"c\":\" 26011E23\",\"d\":\"  \",\"e\":\"1 2\"}";
    assert_string_equal(follow(SK_LEVEL_6, SK_LEVEL_6, "", payload, noon_ms).samples,
                        "m_a{topic=s/1/2}=-5.5 m_b{topic=s/1/2}=7");
    assert_string_equal(follow(SK_LEVEL_5, SK_LEVEL_5, "", payload, noon_ms).samples, "");
    assert_int_equal(follow(SK_LEVEL_6, SK_LEVEL_6, "", "{\"a\":\" -5,5\"}", noon_ms).news, SK_LINK_COMMAS);
}

static void level_3_is_unchanged(void **state)
{
    static const struct {
        const char *options, *payload, *samples;
    } list[] = {
        {"", "{\"a\":\"26011E23\"}", "m_a{topic=s/1/2}=2.6011e+27"},
        {"", "{\"a\":nan,\"b\":1}", ""},
        {"", "1719835200:1", ""},
        {"TIME p.ts", "{\"p\":{\"ts\":1719835200,\"v\":1}}", ""},
        {"TIME t", "{\"v\":1}", ""},
        {"TIME t", "1", ""},
    };
    for (size_t i = 0; i < sizeof list / sizeof *list; i++) {
        outcome found = follow(SK_LEVEL_3, SK_LEVEL_3, list[i].options, list[i].payload, noon_ms);
        assert_string_equal(found.samples, list[i].samples);
    }
    assert_int_equal(follow(SK_LEVEL_3, SK_LEVEL_3, "TIME t", "{\"t\":\"1970-01-01T00:00:09\",\"v\":1}", 1).time_ms,
                     9000);
    sk_buffer row = {0};
    assert_string_equal(spell(&row, SK_LEVEL_3, "GATHER 0"), SK_ERR_SYNTAX);
    assert_null(spell(&row, SK_LEVEL_3, "TIME t LABELS a b"));
    assert_int_equal(row.size, 8);
    assert_memory_equal(row.data, "m\0t\0a\0b", 8);
    assert_int_equal(link_of(&row).gather_ms, 0);
    sk_buffer_deinit(&row);
}

static void options_are_checked(void **state)
{
    static const char *const wrong[] = {"GATHER -1",   "GATHER 5001",       "GATHER 1 GATHER 2",
                                        "ZONE UTC",    "TIME t ZONE UTC+2", "TIME t ZONE Mars",
                                        "FIELD",       "FIELD a..b",        "FIELD a*",
                                        "FIELD a.",    "FIELD a AS",        "FIELD +a.+a",
                                        "TAG topic x", "TAG __name__ x",    "TAG a x LABELS a b",
                                        "TAG a",       "SEPARATOR {",       "SKIP 1.2.3.4.5.6.7.8.9",
                                        "LABELS",      "TAG a x TAG a y",   "FIELD +a LABELS a b",
                                        "TAG a{ x"};
    sk_buffer row = {0};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        if (!spell(&row, SK_LEVEL_4, wrong[i]) || row.size) fail_msg("%s", wrong[i]);
    }
    assert_null(spell(&row, SK_LEVEL_4, ""));
    assert_int_equal(link_of(&row).gather_ms, 500);
    sk_buffer_clear(&row);
    assert_null(spell(&row, SK_LEVEL_4, "gather 0 FIELD +a.x FIELD +a.y"));
    assert_int_equal(link_of(&row).gather_ms, 0);
    sk_buffer_deinit(&row);
}

static void expect_time(unsigned made_at, const char *options, const char *time, uint64_t now_ms, uint64_t wanted_ms,
                        enum sk_link_news_kind news)
{
    sk_buffer payload = {0};
    sk_buffer_printf(&payload, "{\"p\": {\"t\": %s}, \"v\": 1}%c", time, 0);
    outcome found = follow(made_at, SK_LEVEL_4, options, (const char *)payload.data, now_ms);
    assert_string_equal(found.samples, "m_v{topic=s/1/2}=1");
    assert_int_equal(found.time_ms, wanted_ms);
    assert_int_equal(found.news, news);
    assert_int_equal(found.has_own_time, news == SK_LINK_NO_NEWS || (made_at == 3 && wanted_ms != now_ms));
    sk_buffer_deinit(&payload);
}

static void times(void **state)
{
    static const char plain[] = "TIME p.t", zoned[] = "TIME p.t ZONE " BERLIN, twice[] = "\"2024-10-27 02:30:00\"";
    const uint64_t now_ms = noon_ms + 777, early_ms = change_ms - 30 * MINUTE_MS, late_ms = change_ms + 30 * MINUTE_MS;
    expect_time(4, plain, "1719835200.25", now_ms, noon_ms + 250, SK_LINK_NO_NEWS);
    expect_time(4, plain, "1719835200", 5000, noon_ms, SK_LINK_NO_NEWS); // it is our clock that is wrong
    expect_time(4, zoned, "\"2024-07-01T13:00:00+01:00\"", now_ms, noon_ms, SK_LINK_NO_NEWS);
    expect_time(4, zoned, "\"2024-07-01T14:00:00\"", now_ms, noon_ms, SK_LINK_NO_NEWS);
    expect_time(4, "TIME p.t ZONE -03:30", "\"2024-07-01T08:30:00\"", now_ms, noon_ms, SK_LINK_NO_NEWS);
    expect_time(4, plain, "\"2024-07-01T14:00:00\"", now_ms, now_ms, SK_LINK_ZONELESS);
    expect_time(3, plain, "\"2024-07-01T12:00:00\"", now_ms, noon_ms, SK_LINK_UNTIMED);
    static const char *const absurd[] = {"null",      "12",        "\"soon\"", "\"1970-01-01T00:00:09\"",
                                         "946684800", "1751371200"};
    for (size_t i = 0; i < 2 * (sizeof absurd / sizeof *absurd); i++)
        expect_time(i % 2 ? 3 : 4, plain, absurd[i / 2], now_ms, now_ms, SK_LINK_UNTIMED);
    expect_time(4, zoned, twice, early_ms + 900, early_ms, SK_LINK_NO_NEWS);
    expect_time(4, zoned, twice, late_ms - 900, late_ms, SK_LINK_NO_NEWS);
    expect_time(4, zoned, twice, late_ms + 31 * MINUTE_MS, late_ms, SK_LINK_UNTIMED);
    expect_samples(plain, "5", "m{topic=s/1/2}=5", SK_LINK_UNTIMED);
}

// Every half hour of some years, north and south, with changes at odd hours and a summer time that goes back.
static void zones_agree_with_libc(void **state)
{
    static const char *const rules[] = {BERLIN,
                                        "EST5EDT,M3.2.0,M11.1.0",
                                        "IST-1GMT0,M10.5.0,M3.5.0/1",
                                        "<-02>2<-01>,M3.5.0/-1,M10.5.0/0",
                                        "<-04>4<-03>,M9.1.6/24,M4.1.6/24",
                                        "<+1030>-10:30<+11>-11,M10.1.0,M4.1.0"};
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) {
        sk_tz zone;
        size_t repeated = 0;
        assert_true(sk_tz_read(sk_slice_text(rules[i]), &zone));
        setenv("TZ", rules[i], 1);
        tzset();
        for (time_t at = 1704067200; at < 1830297600; at += 1800) { // 2024 to 2027
            struct tm parts;
            int64_t ms = (int64_t)at * 1000, local_ms = ms + (int64_t)localtime_r(&at, &parts)->tm_gmtoff * 1000;
            sk_tz_times found = sk_tz_to_utc(&zone, local_ms);
            assert_true(found.early_ms == ms || found.late_ms == ms);
            repeated += found.early_ms < found.late_ms;
        }
        assert_int_equal(repeated, 4 * 2 * abs(zone.summer_s - zone.standard_s) / 1800);
    }
}

static void replies_give_reasons(void **state)
{
    static const struct {
        const char *reply, *reason;
    } list[] = {{"$3\r\n1-0\r\n", NULL},
                {"*1\r\n:2\r\n", NULL},
                {"-OOM full\r\n", "OOM full"},
                {"*4\r\n:0\r\n:0\r\n:1\r\n$11\r\nWRONGTYPE x\r\n", "WRONGTYPE x"}};
    for (size_t i = 0; i < sizeof list / sizeof *list; i++) {
        sk_link_news news = sk_link_news_of_reply((sk_slice){0}, sk_slice_text(list[i].reply));
        assert_int_equal(news.kind, list[i].reason ? SK_LINK_FAILED : SK_LINK_STORED);
        assert_true(!list[i].reason || sk_slice_equal(news.reason, sk_slice_text(list[i].reason)));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(fields_and_labels),
                                       cmocka_unit_test(a_number_in_quotes_may_be_padded),
                                       cmocka_unit_test(level_3_is_unchanged),
                                       cmocka_unit_test(options_are_checked),
                                       cmocka_unit_test(times),
                                       cmocka_unit_test(zones_agree_with_libc),
                                       cmocka_unit_test(replies_give_reasons),
                                       cmocka_unit_test(last_level_names_a_bare_value),
                                       cmocka_unit_test(what_is_stored_already_gives_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
