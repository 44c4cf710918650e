// A rule has its creator's rights, and other users do not choose what it does with them.
#include "test/support/timed_node.h"

#define LIBRARY(name, text)                                                                                       \
    "\"#!lua name=" name "\\nredis.register_function('note', function() return redis.call('SET', 'noted', '" text \
    "') end)\""
#define REFUSED(...) \
    if (!strstr(say(__VA_ARGS__), "NOPERM")) fail_msg("the reply is %s", site.client.output.data)

static void be(const char *user)
{
    const char *reply = say("AUTH %s a-long-secret", user);
    assert_string_equal(reply, "+OK\r\n");
}

static int with_users(void **state)
{
    site_open(state);
    MUST("ACL SETUSER boss on >a-long-secret +@all ~* &*");
    MUST("ACL SETUSER ann on >a-long-secret +@read +@write +@connection +@transaction +@scripting -@dangerous ~ann/*");
    MUST("ACL SETUSER bob on >a-long-secret +@read +@write +@connection -@dangerous ~bob/*");
    MUST("DEVICE ADD fan-ann");
    MUST("DEVICE ADD fan-bob");
    return 0;
}

static void expect_noted(const char *wanted)
{
    MUST("XADD in * n 1");
    wait_ms(1);
    assert_non_null(strstr(say("GET noted"), wanted));
}

static void a_rules_function_is_not_swapped(void **state)
{
    MUST("FUNCTION LOAD " LIBRARY("site", "first"));
    MUST("RULE CREATE r STREAM in CALL note");
    be("ann");
    REFUSED("FUNCTION LOAD REPLACE " LIBRARY("site", "hers"));
    REFUSED("FUNCTION DELETE site");
    REFUSED("FUNCTION FLUSH");
    MUST("MULTI");
    MUST("FUNCTION DELETE site");
    MUST("FUNCTION LOAD " LIBRARY("hers", "hers"));
    REFUSED("EXEC");
    MUST("FUNCTION LOAD REPLACE " LIBRARY("site", "first")); // it changes nothing
    MUST("FUNCTION LOAD \"#!lua name=own\\nredis.register_function('own', function() return 1 end)\"");
    be("boss");
    expect_noted("first");
    MUST("FUNCTION LOAD REPLACE " LIBRARY("site", "second"));
    expect_noted("second");

    // Nor is a missing one supplied.
    MUST("FUNCTION DELETE site");
    be("ann");
    REFUSED("FUNCTION LOAD " LIBRARY("hers", "hers"));
}

// A database calls the default space's functions.
static void nor_from_another_database(void **state)
{
    MUST("SELECT 5");
    MUST("FUNCTION LOAD " LIBRARY("site", "first"));
    MUST("RULE CREATE r STREAM in CALL note");
    MUST("SELECT 0");
    be("ann");
    REFUSED("FUNCTION LOAD REPLACE " LIBRARY("site", "hers"));
    be("boss");
    MUST("SELECT 5");
    expect_noted("first");
}

#define COOL                                                                                                     \
    "RULE CREATE cool SERIES FILTER kind=temp ABOVE 30 PUBLISH alarms/{room} DESIRE fan-{room} '{\"on\":true}' " \
    "'{\"on\":false}'"

static void reading(const char *user, const char *key, const char *room, int value)
{
    be(user);
    MUST("TS.ADD %s * %d LABELS kind temp room %s", key, value, room);
    be("boss");
    wait_ms(1);
}

static bool runs(const char *fan)
{
    return strstr(say("DEVICE GET %s", fan), "\"on\":true");
}

static void labels_give_no_hold_on_anothers_device(void **state)
{
    reading("bob", "bob/temp", "bob", 20);
    MUST(COOL);
    reading("ann", "ann/temp", "ann", 20);
    reading("ann", "ann/spoof", "bob", 40);
    reading("bob", "bob/spoof", "ann", 40);
    assert_false(runs("fan-bob") || runs("fan-ann"));
    assert_int_equal(field_of("RULE INFO cool", "failed"), 4);

    // Her own two, and one that only an administrator writes.
    MUST("TS.ALTER ann/temp LABELS kind temp room ann floor 1");
    reading("ann", "ann/second", "ann", 40);
    reading("boss", "hall", "bob", 40);
    assert_true(runs("fan-bob") && runs("fan-ann"));
    reading("bob", "bob/spoof", "ann", 20);
    assert_true(runs("fan-ann"));
}

static void keys_tie_labels_to_their_owner(void **state)
{
    reading("ann", "ann/early", "bob", 40);
    MUST(COOL " KEYS {room}/*");
    reading("ann", "ann/spoof", "bob", 40);
    reading("ann", "ann/star", "*", 40);
    assert_false(runs("fan-bob"));
    assert_int_equal(field_of("RULE INFO cool", "series"), 0);
    assert_string_equal(say("RULE TEST cool - +"), "*0\r\n");
    reading("bob", "bob/temp", "bob", 40);
    assert_true(runs("fan-bob"));
    MUST(COOL " KEYS {room}/*");
    assert_non_null(strstr(say(COOL), "another rule"));
    MUST("RULE CREATE linked SERIES FILTER kind=temp KEYS temp{room={room}}");
    reading("boss", "temp{room=hall}", "hall", 1);
    assert_int_equal(field_of("RULE INFO linked", "series"), 1);
}

static void a_label_reaches_no_topic_of_the_broker(void **state)
{
    MUST("RULE CREATE r SERIES FILTER kind=temp ABOVE 30 PUBLISH {room}/alarm");
    reading("ann", "ann/temp", "$skein/device/fan-bob", 40);
    assert_non_null(strstr(say("RULE INFO r"), "must not make a topic begin"));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, with_users, site_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_rules_function_is_not_swapped),        TEST(nor_from_another_database),
        TEST(labels_give_no_hold_on_anothers_device), TEST(keys_tie_labels_to_their_owner),
        TEST(a_label_reaches_no_topic_of_the_broker),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
