// A step of the clocks may belong to any of several outages, or to none. Then no repair and no session ends early.
#include "server/command/command.h"
#include "site/registry/state/output_rows.h"
#include "test/support/cut_node.h"

static void begin_two_hours(const char *name)
{
    MUST("DEVICE ADD %s", name);
    MUST("DEVICE ENTITY %s switch TYPE state TOPIC stat/%s COMMAND cmnd/%s SEND on ON SEND off OFF", name, name, name);
    MUST("DEVICE DESIRE %s '{\"switch\":\"off\"}' FOR 2h", name);
    MUST("MQTT RESTORE \"\" SESSION client-%s 7200", name);
    wait_ms(20000);
    MUST("TS.ADD s * 1");
}

static void assert_lasts(const char *name, bool lasts)
{
    const sk_keyspace *keyspace = site.w.node->broker.keyspace;
    sk_device_output output;
    (void)sk_output_get(keyspace, sk_slice_text(name), sk_slice_text("switch"), &output);
    assert_int_equal(output.person_ends_ms > keyspace->clock_ms + HOUR, lasts);
    assert_int_equal(strstr(say("MQTT CLIENTS *"), name) != NULL, lasts);
}

static void cut_twice(enum sk_clock_source kind)
{
    begin_two_hours("before");
    cut_power(8 * HOUR, -2 * MINUTE, kind);
    begin_two_hours("between");
    cut_power(1000, 0, kind);
    wait_ms(5000);
    set_clock(kind | SK_CLOCK_FROM_SERVER);
    wait_ms(10000);
    assert_lasts("before", false);
    assert_lasts("between", true);

    cut_power(8 * HOUR, -2 * MINUTE, kind);
    wait_ms(5000);
    set_clock(kind | SK_CLOCK_FROM_SERVER);
    wait_ms(10000);
    assert_lasts("between", false);
}

static void two_cuts_under_one_guess(void **state)
{
    cut_twice(SK_CLOCK_FROM_CARD);
}

static void two_cuts_with_a_clock_that_seems_right(void **state)
{
    cut_twice(SK_CLOCK_FROM_BATTERY);
}

static void a_time_server_slips(void **state)
{
    site.ops.clock_source = clock_source;
    source = SK_CLOCK_FROM_SERVER;
    begin_two_hours("pump");
    set_wrong_clock(source, 5 * HOUR);
    wait_ms(10000);
    assert_lasts("pump", true);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)
    const struct CMUnitTest tests[] = {TEST(two_cuts_under_one_guess), TEST(two_cuts_with_a_clock_that_seems_right),
                                       TEST(a_time_server_slips)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
