// Descriptions: their stored form, the choice among patterns, what links make of words, and what level 4 refuses.
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/level.h"
#include "base/words.h"
#include "redis/keyspace/keyspace.h"
#include "redis/request.h"
#include "site/broker/state/readings.h"
#include "site/series/format/description_pattern.h"

static void assert_text(sk_slice found, const char *wanted)
{
    if (!sk_slice_equal(found, sk_slice_text(wanted)))
        fail_msg("'%.*s', not '%s'", (int)found.size, found.data, wanted);
}

static void edits_agree_with_a_table(void **state)
{
    static const char *const texts[SK_BASIC_FIELDS][3] = {
        {"", "counter", "state"}, {"", "kWh", "°C"}, {"", "Meter", "a \"b\""}, {"", "15m", "change"}};
    unsigned dice = 1, chosen[SK_BASIC_FIELDS][SK_AUTHORS] = {0};
    sk_buffer stored = {0};
    for (int round = 0; round < 500; round++) {
        sk_description_change change = {0};
        enum sk_author author = (enum sk_author)(rand_r(&dice) % SK_AUTHORS);
        for (enum sk_description_field field = 0; field < SK_BASIC_FIELDS; field++) {
            if (rand_r(&dice) % 2) continue;
            chosen[field][author] = (unsigned)rand_r(&dice) % 3;
            assert_null(sk_description_change_put(&change, field, sk_slice_text(texts[field][chosen[field][author]])));
        }
        sk_description_edit(&stored, author, &change);
        assert_true(sk_description_is_valid(sk_buffer_slice(&stored)));
        sk_description description = sk_description_of(sk_buffer_slice(&stored));
        for (enum sk_description_field field = 0; field < SK_BASIC_FIELDS; field++) {
            const unsigned *by = chosen[field];
            assert_text(sk_description_get(&description, field),
                        texts[field][by[SK_AUTHOR_OWNER] ? by[SK_AUTHOR_OWNER] : by[SK_AUTHOR_WRITER]]);
        }
    }
    sk_buffer_deinit(&stored);
}

#define BYTES(text) sk_slice_make(text, sizeof(text) - 1)

static void malformed_descriptions_are_refused(void **state)
{
    assert_true(sk_description_is_valid(BYTES("\2\1W\3\2kW\177\4\1a\1b")));
    const sk_slice bad[] = {BYTES("\3\1W\2\1W"), BYTES("\2\1W\2\1W"),  BYTES("\2\0"),        BYTES("\2\5W"),
                            BYTES("\10\1W"),     BYTES("\0\5meter"),   BYTES("\6\00230"),    BYTES("\177\4\1a\1a"),
                            BYTES("\177\3\2ON"), BYTES("\177\3\1a\0"), BYTES("\177\2\1\377")};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) assert_false(sk_description_is_valid(bad[i]));
}

static void the_most_exact_pattern_gives_each_field(void **state)
{
    static const char *const rows[][3] = {
        {"*", "a", "all"}, {"air*", "b", ""}, {"air?x", "", "x"}, {"ai*x", "c", ""}, {"other", "d", "d"}};
    sk_pattern_choice choice = {0};
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        sk_description given = {0};
        given.given[SK_FIELD_UNIT][SK_AUTHOR_OWNER] = sk_slice_text(rows[i][1]);
        given.given[SK_FIELD_TITLE][SK_AUTHOR_OWNER] = sk_slice_text(rows[i][2]);
        sk_pattern_choice_offer(&choice, sk_slice_text("air_x"), sk_slice_text(rows[i][0]), &given);
    }
    assert_text(choice.fields.texts[SK_FIELD_UNIT], "b");
    assert_text(choice.fields.texts[SK_FIELD_TITLE], "x");
    assert_false(choice.fields.has[SK_FIELD_HOLD]);
}

// ---- Links ----

static size_t split(const char *text, sk_slice *argv)
{
    size_t argc = 0;
    for (sk_slice words = sk_slice_text(text); sk_text_next_word(&words, &argv[argc]);) argc++;
    return argc;
}

// `wanted`: key=word or key=number for each sample, and then the reason of the news behind a bar.
static void expect_link(unsigned level, const char *command, const char *payload, const char *wanted)
{
    sk_slice argv[32];
    sk_buffer row = {0}, text = {0};
    assert_null(sk_readings_link_spell(&row, level, split(command, argv), argv, &(uint64_t){0}));
    sk_readings_link link =
        sk_readings_link_of((sk_mqtt_route_name){SK_MQTT_ROUTE_SERIES, argv[2], sk_buffer_slice(&row)}, 0);
    link.level = level;
    sk_readings readings;
    sk_readings_init(&readings, &link,
                     &(sk_mqtt_message){.topic = sk_slice_text("s/a"), .payload = sk_slice_text(payload)}, 1);
    for (size_t i = 1; i < readings.argc; i += 2) {
        sk_batch batch;
        sk_sample sample = {0};
        assert_true(sk_batch_open(&batch, readings.argv[i + 1]) && sk_batch_next(&batch, &sample));
        sk_slice key = readings.argv[i], name, word, words = sk_description_of(batch.head.description).words;
        sk_text_next(&key, '{', &name);
        sk_buffer_printf(&text, "%.*s=", (int)name.size, name.data);
        if (words.size && sk_state_word(words, sample.value, &word))
            sk_buffer_printf(&text, "%.*s ", (int)word.size, word.data);
        else sk_buffer_printf(&text, "%g ", sample.value);
    }
    sk_buffer_append_byte(&text, '|');
    sk_buffer_append_slice(&text, readings.news.reason);
    assert_text(sk_buffer_slice(&text), wanted);
    sk_readings_deinit(&readings);
    sk_buffer_deinit(&row);
    sk_buffer_deinit(&text);
}

static void links_store_or_tell_of_words(void **state)
{
    const char *plain = "mqtt link s/# series m", *described = "mqtt link s/# series m describe s type state";
    const char *lock = "{\"s\": \"LOCK\", \"b\": 64}";
    expect_link(SK_LEVEL_4, plain, lock, "m_b=64 |");
    expect_link(SK_LEVEL_5, plain, lock, "m_b=64 |\"s\": \"LOCK\"");
    expect_link(SK_LEVEL_5, "mqtt link s/# series m skip s", lock, "m_b=64 |");
    expect_link(SK_LEVEL_5, plain, "{\"at\":\"2024-07-01\",\"id\":\"a1\",\"b\":1}", "m_b=1 |");
    expect_link(SK_LEVEL_5, plain, "{\"s\":\"LOCK\",\"t\":nan,\"b\":1}", "m_b=1 |a word");
    expect_link(SK_LEVEL_5, described, lock, "m_s=LOCK m_b=64 |");
    expect_link(SK_LEVEL_5, described, "{\"s\":[\"ge\\u00f6ffnet\",\"OFF\",7,null,\"\"]}",
                "m_s_0=geöffnet m_s_1=0 m_s_2=7 |");
    expect_link(SK_LEVEL_5, described, "{\"s\":\"a\\nb\",\"b\":1}",
                "m_b=1 |a state's word is one line of at most 64 bytes");
    expect_link(SK_LEVEL_5, described, "LOCK", "|it is neither a number nor JSON");
    expect_link(SK_LEVEL_5, "mqtt link s/# series m describe * type state", " not ready\r\n", "m=not ready |");
    expect_link(SK_LEVEL_5, "mqtt link s/# series m describe * type state",
                "{\"cut\":", "|it is neither a number nor JSON");
    expect_link(SK_LEVEL_5, "mqtt link s/# series m leaf describe a type state", "LOCK", "m_a=LOCK |");
}

// ---- Levels ----

static sk_slice apply(sk_machine *machine, unsigned level, size_t argc, const sk_slice *argv, sk_buffer *reply)
{
    sk_buffer command = {0};
    sk_command_encode(&command, argc, argv);
    sk_buffer_clear(reply);
    machine->ops->apply(machine, &(sk_command_context){.resp = 2, .level = (uint8_t)level}, sk_buffer_slice(&command),
                        reply);
    sk_buffer_deinit(&command);
    return sk_buffer_slice(reply);
}

static void level_4_stores_no_description(void **state)
{
    sk_machine *machine = sk_keyspace_open(&(sk_keyspace_limits){0});
    sk_buffer reply = {0}, dump = {0}, batch = {0}, row = {0};
    sk_slice argv[16], head;
    assert_text(apply(machine, SK_LEVEL_4, split("ts.create a unit W", argv), argv, &reply),
                "-ERR TSDB: wrong arguments\r\n");
    assert_text(apply(machine, SK_LEVEL_5, split("ts.create a unit W", argv), argv, &reply), "+OK\r\n");
    sk_slice payload = apply(machine, SK_LEVEL_5, split("dump a", argv), argv, &dump);
    sk_text_next(&payload, '\n', &head);
    argv[split("restore b 0", argv)] = sk_slice_make(payload.data, payload.size - 2);
    assert_int_equal(apply(machine, SK_LEVEL_4, 4, argv, &reply).data[0], '-');
    assert_text(apply(machine, SK_LEVEL_5, 4, argv, &reply), "+OK\r\n");
    sk_batch_begin(&batch, &(sk_batch_head){.description = BYTES("\2\1W")});
    argv[split("ts.ingest c", argv)] = sk_buffer_slice(&batch);
    assert_text(apply(machine, SK_LEVEL_4, 3, argv, &reply), "-ERR TSDB: malformed batch\r\n");
    assert_text(apply(machine, SK_LEVEL_5, 3, argv, &reply), "*1\r\n:0\r\n");
    size_t argc = split("mqtt link s series m describe a unit W", argv);
    assert_non_null(sk_readings_link_spell(&row, SK_LEVEL_4, argc, argv, &(uint64_t){0}));
    sk_buffer_deinit(&reply);
    sk_buffer_deinit(&dump);
    sk_buffer_deinit(&batch);
    machine->ops->close(machine);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(edits_agree_with_a_table),
        cmocka_unit_test(malformed_descriptions_are_refused),
        cmocka_unit_test(the_most_exact_pattern_gives_each_field),
        cmocka_unit_test(links_store_or_tell_of_words),
        cmocka_unit_test(level_4_stores_no_description),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
