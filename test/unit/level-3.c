// An entry of level 3 must do and reply what it did in the last release of that level. Every replica keeps the reply
// for repeats, so that is part of the digest too, also for a read in a transaction.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "base/level.h"
#include "base/words.h"
#include "site/broker/state/apply.h"

enum { WORDS_MAX = 8 };

static sk_machine *machine;
static sk_buffer reply;

static int open_machine(void **state)
{
    machine = sk_keyspace_open(&(sk_keyspace_limits){0});
    sk_keyspace_set_default(machine);
    return 0;
}

static int close_machine(void **state)
{
    machine->ops->close(machine);
    sk_buffer_deinit(&reply);
    return 0;
}

// Frees the entry.
static const char *apply(uint8_t level, sk_buffer *entry)
{
    sk_command_context context = {.clock_ms = 1, .wall_offset_ms = 1700000000000, .resp = 2, .level = level};
    sk_buffer_clear(&reply);
    machine->ops->apply(machine, &context, sk_buffer_slice(entry), &reply);
    sk_buffer_append_byte(&reply, 0);
    sk_buffer_deinit(entry);
    return (const char *)reply.data;
}

// `last` is one more word, unless it is empty.
static const char *run_with(uint8_t level, const char *line, sk_slice last)
{
    sk_slice argv[WORDS_MAX];
    size_t argc = 0;
    for (sk_slice rest = sk_slice_text(line); sk_text_next_word(&rest, &argv[argc]);) argc++;
    if (last.size) argv[argc++] = last;
    sk_buffer entry = {0};
    sk_command_encode(&entry, argc, argv);
    return apply(level, &entry);
}

static const char *run(uint8_t level, const char *line)
{
    return run_with(level, line, (sk_slice){0});
}

static void a_client_has_no_user(void **state)
{
    sk_buffer entry = {0}, session = {0};
    sk_mqtt_entry_begin(&entry, 0, 0);
    sk_mqtt_record_write(&entry, &(sk_mqtt_record){SK_MQTT_STEP_ATTACH, .node = 1, .token = 1});
    apply(SK_LEVEL_3, &entry);
    sk_mqtt_session_write(&session, &(sk_mqtt_session){.token = 1, .address = sk_slice_text("there")});
    sk_mqtt_entry_begin(&entry, sk_mqtt_totals_of(sk_keyspace_of(machine)).sequence, 1);
    sk_mqtt_record_write(&entry, &(sk_mqtt_record){SK_MQTT_STEP_CONNECT, .name = sk_slice_text("c"),
                                                   .bytes = sk_buffer_slice(&session)});
    apply(SK_LEVEL_3, &entry);
    sk_buffer_deinit(&session);
    assert_string_equal(run(SK_LEVEL_3, "MQTT CLIENTS"),
                        "*1\r\n*16\r\n$2\r\nid\r\n$1\r\nc\r\n$7\r\naddress\r\n$5\r\nthere\r\n$4\r\nnode\r\n:1\r\n"
                        "$6\r\nexpiry\r\n:0\r\n$4\r\nwill\r\n:0\r\n$13\r\nsubscriptions\r\n:0\r\n"
                        "$7\r\nbacklog\r\n:0\r\n$7\r\ndropped\r\n$-1\r\n");
    assert_non_null(strstr(run(SK_LEVEL_4, "MQTT CLIENTS"), "user"));
}

static void help_has_no_newer_lines(void **state)
{
    enum { RELEASED_SIZE = 1288 };
    assert_int_equal(strlen(run(SK_LEVEL_3, "MQTT HELP")), RELEASED_SIZE);
    assert_non_null(strstr(run(SK_LEVEL_4, "MQTT HELP"), "LINKINFO"));

    enum { RULE_LEVEL_5_SIZE = 1679, ALARM_LEVEL_5_SIZE = 650 };
    assert_int_equal(strlen(run(SK_LEVEL_5, "RULE HELP")), RULE_LEVEL_5_SIZE);
    assert_int_equal(strlen(run(SK_LEVEL_5, "ALARM HELP")), ALARM_LEVEL_5_SIZE);
    assert_non_null(strstr(run(SK_LEVEL_6, "RULE HELP"), "UNDO"));
    assert_non_null(strstr(run(SK_LEVEL_6, "ALARM HELP"), "SILENCES"));
    assert_null(strstr(run(SK_LEVEL_5, "RECEIVER HELP"), "replace others"));
    assert_non_null(strstr(run(SK_LEVEL_6, "RECEIVER HELP"), "replace others"));
}

static void linkinfo_is_unknown(void **state)
{
    assert_string_equal(run(SK_LEVEL_3, "mqtt LinkInfo"), "-ERR unknown subcommand 'LinkInfo'. Try MQTT HELP.\r\n");
    assert_string_equal(run(SK_LEVEL_4, "mqtt LinkInfo"), "*0\r\n");
}

static void a_series_that_spares_samples_is_not_restored(void **state)
{
    run(SK_LEVEL_4, "TS.ADD s 1699999000000 1 RETENTION 1000");
    run(SK_LEVEL_4, "TS.ADD s 1700000000000 1");
    const char *dumped = run(SK_LEVEL_4, "DUMP s"), *from = strchr(dumped, '\n') + 1;
    sk_buffer payload = {0};
    sk_buffer_append(&payload, from, reply.size - (size_t)(from - dumped) - sizeof "\r\n");
    assert_string_equal(run_with(SK_LEVEL_3, "RESTORE t 0", sk_buffer_slice(&payload)), "-ERR Bad data format\r\n");
    assert_string_equal(run_with(SK_LEVEL_4, "RESTORE t 0", sk_buffer_slice(&payload)), "+OK\r\n");
    sk_buffer_deinit(&payload);
}

static void a_full_space_keeps_its_claims(void **state)
{
    machine->ops->close(machine);
    machine = sk_keyspace_open(&(sk_keyspace_limits){.memory_max = 1});
    assert_string_equal(run(SK_LEVEL_3, "SET float:a nobody"), "+OK\r\n");
    const char *const takeover = "SET float:a gw2:7:0123456789abcdef IFEQ nobody";
    assert_string_equal(run(SK_LEVEL_3, takeover), "-" SK_ERR_OOM "\r\n");
    assert_string_equal(run(SK_LEVEL_4, takeover), "+OK\r\n");
    assert_string_equal(run(SK_LEVEL_5, "LOCK service:pump 1000"), "-" SK_ERR_OOM "\r\n");
    assert_int_equal(*run(SK_LEVEL_6, "LOCK service:pump 1000"), ':');
    assert_string_equal(run(SK_LEVEL_6, "LOCK other 1000"), "-" SK_ERR_OOM "\r\n");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, open_machine, close_machine)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_client_has_no_user),
        TEST(help_has_no_newer_lines),
        TEST(linkinfo_is_unknown),
        TEST(a_full_space_keeps_its_claims),
        TEST(a_series_that_spares_samples_is_not_restored),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
