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

static void new_fields_displace_no_old_one(void **state)
{
    char numbers[2 * 300 + 1] = "";
    for (size_t i = 0; i < sizeof numbers - 1; i++) numbers[i] = i % 2 ? ',' : '1';
    MUST("MQTT LINK in/+ SERIES m");
    MUST("MQTT PUBLISH in/a '{\"temp\":20}' QOS 1");
    wait_ms(1000);
    MUST("MQTT PUBLISH in/a '{\"cell\":[%s1],\"temp\":95}' QOS 1", numbers);
    wait_ms(6000);
    assert_non_null(strstr(say("TS.GET m_temp{topic=in/a}"), "95\r\n"));
    assert_string_equal(say("EXISTS m_cell_255{topic=in/a} m_cell_256{topic=in/a}"), ":1\r\n");
    assert_true(is_told());
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(lost_readings_break_a_promise, site_open, site_close),
        cmocka_unit_test_setup_teardown(new_fields_displace_no_old_one, site_open, site_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
