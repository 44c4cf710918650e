// A message with more numbers than a link stores.
#include "test/support/timed_node.h"

static bool is_told(void)
{
    return strstr(say("NODE REPORT"), "link_overflow");
}

static void lost_readings_break_a_promise(void **state)
{
    char numbers[2 * 256 + 1] = "";
    for (size_t i = 0; i < sizeof numbers - 1; i++) numbers[i] = i % 2 ? ',' : '1';
    MUST("MQTT LINK in/+ SERIES m");
    MUST("MQTT PUBLISH in/full [%s1] QOS 1", numbers + 2);
    MUST("MQTT PUBLISH in/other warm QOS 1");
    wait_ms(6000);
    assert_false(is_told());
    MUST("MQTT PUBLISH in/inverter [%s1] QOS 1", numbers);
    MUST("MQTT PUBLISH in/other warm QOS 1");
    wait_ms(50 * MINUTE);
    MUST("MQTT PUBLISH in/other warm QOS 1");
    wait_ms(6000);
    assert_true(is_told());
    assert_non_null(strstr(say("MQTT LINKINFO"), "in/inverter"));
    assert_non_null(strstr(say("MQTT LINKINFO"), "count\r\n:4\r\n"));
    wait_ms(10 * MINUTE);
    assert_false(is_told());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(lost_readings_break_a_promise, site_open, site_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
