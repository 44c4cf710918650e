// Messages that lose readings: those with more numbers than a link stores, and broken JSON.
#include "site/broker/state/publish.h"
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
    MUST("MQTT PUBLISH in/other {t:1} QOS 1");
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

static bool tells_of_json(void)
{
    wait_ms(6000);
    return strstr(say("NODE REPORT"), "link_json");
}

static void broken_json_is_told_and_words_are_not(void **state)
{
    MUST("MQTT LINK in/+ SERIES m");
    const char *harmless[] = {"online", "[boot] wifi: up", "{3f2a-77}", "{\1:", "{}", "{\"t\":nan}", "{\"a\":\"b\"}"};
    for (size_t i = 0; i < sizeof harmless / sizeof *harmless; i++) {
        MUST("MQTT PUBLISH in/other '%s' QOS 1", harmless[i]);
        assert_false(tells_of_json());
    }
    const char *broken[] = {"{t:-3}", " {\"t\":-3", "[{\"t\":21,5}]"};
    for (size_t i = 0; i < sizeof broken / sizeof *broken; i++) {
        MUST("MQTT PUBLISH in/fridge '%s' QOS 1", broken[i]);
        MUST("MQTT PUBLISH in/other warm QOS 1");
        assert_true(tells_of_json());
        assert_non_null(strstr(say("MQTT LINKINFO"), "in/fridge"));
        MUST("MQTT PUBLISH in/fridge {} QOS 1");
        assert_false(tells_of_json());
    }
}

static void chatter_does_not_prolong_a_loss(void **state)
{
    MUST("MQTT LINK in/+ SERIES m");
    for (int i = 0; i < 1300; i++) {
        if (i == 50) MUST("MQTT PUBLISH in/fridge {t:-3}");
        if (i == 60) assert_non_null(strstr(say("NODE REPORT"), "link_json"));
        MUST("MQTT PUBLISH in/other warm");
        wait_ms(3000);
    }
    assert_false(tells_of_json());
}

static bool holds_after(const char *topic, const char *payload)
{
    MUST("MQTT PUBLISH %s '%s' QOS 1", topic, payload);
    wait_ms(2000);
    return strstr(say("TS.QUERY '(count(door) or vector(0)) + 770'"), "771");
}

static void an_array_or_an_object_ends_a_held_value(void **state)
{
    MUST("SPACE ALTER default OPTION promql sensors");
    MUST("MQTT LINK in/+/# SERIES '' LEAF DESCRIBE door HOLD change LABELS device topic");
    const char *fields[] = {"{\"door\":[1]}", "{\"door\":{\"open\":1}}", "{\"door\":[],\"battery\":80}"};
    for (size_t i = 0; i < sizeof fields / sizeof *fields; i++) {
        assert_true(holds_after("in/a", "{\"door\":1}"));
        assert_true(holds_after("in/a", "{\"other\":{\"door\":[]}}"));
        assert_false(holds_after("in/a", fields[i]));
    }
    assert_string_equal(say("EXISTS other{device=a} other_door{device=a}"), ":0\r\n");
}

static void a_message_about_something_else_ends_nothing(void **state)
{
    MUST("SPACE ALTER default OPTION promql sensors");
    MUST("MQTT LINK in/+/# SERIES '' LEAF SKIP rssi DESCRIBE door HOLD change LABELS device topic");
    assert_true(holds_after("in/a", "{\"door\":1}"));
    const char *others[] = {"{\"battery\":80}", "{\"model\":\"reed\"}", "{\"rssi\":-60}", "{\"battery\":null}", "[]"};
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) assert_true(holds_after("in/a/door", others[i]));
}

static void an_object_does_not_end_a_number_of_its_name(void **state)
{
    MUST("SPACE ALTER default OPTION promql sensors");
    MUST("MQTT LINK in/+ SERIES '' FIELD old AS door FIELD new AS door DESCRIBE new HOLD change");
    assert_true(holds_after("in/a", "{\"new\":1}"));
    assert_true(holds_after("in/a", "{\"old\":{},\"new\":0}"));
    assert_null(strstr(say("MQTT LINKINFO"), "two of its fields"));
}

// `ending` and `others` end with NULL.
static void must_end_only_by(const char *topic, const char *reading, const char **ending, const char **others)
{
    assert_true(holds_after(topic, reading));
    for (; *others; others++) {
        if (!holds_after(topic, *others)) fail_msg("%s has ended %s", *others, reading);
    }
    for (; *ending; ending++) {
        assert_true(holds_after(topic, reading));
        if (holds_after(topic, *ending)) fail_msg("%s has not ended %s", *ending, reading);
    }
}

#define LIST(...) ((const char *[]){__VA_ARGS__, NULL})

static void links_and_templates_agree_on_what_ends_a_field(void **state)
{
    const char *readers[] = {
        "MQTT LINK in/a SERIES '' FIELD a.door DESCRIBE * HOLD change",
        "MQTT LINK in/a SERIES '' FIELD +part.door DESCRIBE *.door HOLD change",
        "MQTT LINK in/a SERIES '' FIELD a.* DESCRIBE a.door HOLD change",
        "DEVICE ENTITY d door HOLD change TOPIC in/a TEMPLATE '{{ value_json.a.door }}'",
        "DEVICE ENTITY d door HOLD change TOPIC in/a TEMPLATE '{{ value_json.a.door | float(0) }}'",
        "DEVICE ENTITY d door HOLD change TOPIC in/a TEMPLATE '{{ value_json.a.door if value_json.k != 2 }}'",
        "DEVICE ENTITY d door HOLD change TOPIC in/a TEMPLATE '{{ value_json.a.door | default(value_json.c) }}'",
    };
    for (size_t i = 0; i < sizeof readers / sizeof *readers; i++) {
        if (i) assert_int_equal(site_close(state) || site_open(state), 0);
        MUST("SPACE ALTER default OPTION promql sensors");
        MUST("DEVICE ADD d");
        MUST("%s", readers[i]);
        must_end_only_by("in/a", "{\"a\":{\"door\":1},\"k\":1}",
                         LIST("{\"a\":{\"door\":[1]}}", "{\"a\":{\"door\":{}}}", "{\"a\":null,\"k\":1}",
                              "{\"a\":5,\"k\":1}", "{\"a\":\"ERR\",\"k\":1}", "{\"a\":[],\"k\":1}"),
                         LIST("{}", "[]", "{\"a\":{}}", "{\"a\":{\"rssi\":null}}", "{\"b\":null}"));
    }
}

static void a_heartbeat_does_not_end_a_bare_value(void **state)
{
    MUST("SPACE ALTER default OPTION promql sensors");
    MUST("MQTT LINK in/+ SERIES door DESCRIBE * HOLD change");
    must_end_only_by("in/a", "1", LIST("null"), LIST("{\"status\":\"alive\"}", "{\"battery\":null}", "{}"));
}

static void a_second_template_may_read_the_other_shape(void **state)
{
    MUST("SPACE ALTER default OPTION promql sensors");
    MUST("DEVICE ADD d");
    MUST("DEVICE ENTITY d door HOLD change TOPIC in/a TEMPLATE '{{ value_json.a.door }}' "
         "TOPIC in/a TEMPLATE '{{ value_json.a }}'");
    must_end_only_by("in/a", "{\"a\":{\"door\":1}}", LIST("{\"a\":[]}"), LIST("{\"a\":0}", "{}"));
}

static uint64_t bypassed_rows(void)
{
    return sk_mqtt_count(site.w.node->broker.keyspace, SK_MQTT_KEY(BYPASSED));
}

static void a_bypassed_value_leaves_nothing_behind(void **state)
{
    MUST("MQTT LINK in/+ SERIES '' DESCRIBE door HOLD change DESCRIBE t HOLD 1h LABELS device");
    uint64_t tasks = sk_mqtt_count(site.w.node->broker.keyspace, SK_MQTT_KEY(AGENDA));
    for (int i = 0; i < 9; i++) {
        MUST("MQTT PUBLISH in/%d '{\"door\":0,\"t\":5}' QOS 1", i % 3);
        wait_ms(6000);
        MUST("MQTT PUBLISH in/%d '{\"door\":1,\"t\":}' QOS 1", i % 3);
        wait_ms(6000);
    }
    assert_int_equal(bypassed_rows(), 3);
    MUST("MQTT PUBLISH in/0 '{\"door\":0}' QOS 1");
    MUST("DEL door{device=1}");
    wait_ms(DAY + MINUTE);
    assert_int_equal(bypassed_rows(), 1);
    MUST("MQTT PUBLISH in/2 '{\"door\":0}' QOS 1");
    wait_ms(DAY + MINUTE);
    assert_int_equal(bypassed_rows(), 0);
    assert_int_equal(sk_mqtt_count(site.w.node->broker.keyspace, SK_MQTT_KEY(AGENDA)), tasks);
}

static uint64_t former_ways(void)
{
    return sk_mqtt_count(site.w.node->broker.keyspace, SK_MQTT_KEY(FORMER));
}

static void a_former_link_is_kept_only_while_a_series_may_miss_it(void **state)
{
    MUST("MQTT LINK in/+ SERIES '' DESCRIBE * HOLD change LABELS device");
    MUST("MQTT PUBLISH in/a '{\"water_leak\":0}' QOS 1");
    uint64_t tasks = sk_mqtt_count(site.w.node->broker.keyspace, SK_MQTT_KEY(AGENDA));
    MUST("MQTT LINK in/+ SERIES '' SKIP rssi DESCRIBE * HOLD change LABELS device");
    assert_int_equal(former_ways(), 1);
    wait_ms(MINUTE);
    assert_int_equal(former_ways(), 0);
    MUST("MQTT LINK in/+ SERIES '' SKIP water DESCRIBE * HOLD change LABELS device");
    for (int days = 0; days < 31; days++) wait_ms(DAY);
    assert_int_equal(former_ways(), 1);
    MUST("DEL water_leak{device=a}");
    for (int days = 0; days < 31; days++) wait_ms(DAY);
    assert_int_equal(former_ways(), 0);
    assert_int_equal(sk_mqtt_count(site.w.node->broker.keyspace, SK_MQTT_KEY(AGENDA)), tasks);
}

// Its origin has found that it concerns no held value, when the routes had this version.
static uint64_t rows_after_cleared_leak(uint64_t routes_version)
{
    sk_keyspace *fork = sk_keyspace_fork(site.w.node->broker.keyspace, NULL);
    sk_buffer bytes = {0};
    sk_mqtt_change change;
    sk_mqtt_message_write(&bytes, &(sk_mqtt_message){.topic = sk_slice_text("in/a"), .payload = sk_slice_text("1")});
    sk_mqtt_change_begin(&change, fork);
    sk_mqtt_publish_step(&change,
                         SK_MQTT_RECORD(STEP_PUBLISH, .base = routes_version, .bytes = sk_buffer_slice(&bytes)));
    sk_mqtt_change_end(&change);
    uint64_t rows = sk_mqtt_count(fork, SK_MQTT_KEY(BYPASSED));
    fork->machine.ops->close(&fork->machine);
    sk_buffer_deinit(&bytes);
    return rows;
}

static void a_message_that_an_edit_overtakes_is_asked_about_again(void **state)
{
    MUST("MQTT LINK in/+ SERIES leak DESCRIBE * HOLD change LABELS device");
    MUST("MQTT PUBLISH in/a 0 QOS 1");
    wait_ms(MINUTE);
    uint64_t before = sk_mqtt_totals_of(site.w.node->broker.keyspace).routes_version;
    MUST("MQTT UNLINK in/+ SERIES leak");
    assert_int_equal(rows_after_cleared_leak(before), 1);
    assert_int_equal(rows_after_cleared_leak(sk_mqtt_totals_of(site.w.node->broker.keyspace).routes_version), 0);
}

static void bypass_many(int topics)
{
    char numbers[2 * 256] = "";
    for (size_t i = 0; i < sizeof numbers - 1; i++) numbers[i] = i % 2 ? ',' : '1';
    MUST("MQTT LINK in/+ SERIES m LABELS device");
    for (int i = 0; i < topics; i++) MUST("MQTT PUBLISH in/%d [%s] QOS 1", i, numbers);
    wait_ms(6000);
    for (int i = 0; i < topics; i++) MUST("MQTT PUBLISH in/%d {t:} QOS 1", i);
    wait_ms(6 * MINUTE);
}

static void it_is_told_when_no_further_value_can_be_marked(void **state)
{
    bypass_many(16);
    assert_non_null(strstr(say("NODE REPORT"), "bypassed_full"));
    MUST("DEL m_0{device=0}");
    wait_ms(DAY + MINUTE);
    assert_null(strstr(say("NODE REPORT"), "bypassed_full"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(lost_readings_break_a_promise, site_open, site_close),
        cmocka_unit_test_setup_teardown(new_fields_displace_no_old_one, site_open, site_close),
        cmocka_unit_test_setup_teardown(broken_json_is_told_and_words_are_not, site_open, site_close),
        cmocka_unit_test_setup_teardown(chatter_does_not_prolong_a_loss, site_open, site_close),
        cmocka_unit_test_setup_teardown(an_array_or_an_object_ends_a_held_value, site_open, site_close),
        cmocka_unit_test_setup_teardown(a_message_about_something_else_ends_nothing, site_open, site_close),
        cmocka_unit_test_setup_teardown(an_object_does_not_end_a_number_of_its_name, site_open, site_close),
        cmocka_unit_test_setup_teardown(links_and_templates_agree_on_what_ends_a_field, site_open, site_close),
        cmocka_unit_test_setup_teardown(a_heartbeat_does_not_end_a_bare_value, site_open, site_close),
        cmocka_unit_test_setup_teardown(a_second_template_may_read_the_other_shape, site_open, site_close),
        cmocka_unit_test_setup_teardown(a_bypassed_value_leaves_nothing_behind, site_open, site_close),
        cmocka_unit_test_setup_teardown(a_former_link_is_kept_only_while_a_series_may_miss_it, site_open, site_close),
        cmocka_unit_test_setup_teardown(a_message_that_an_edit_overtakes_is_asked_about_again, site_open, site_close),
        cmocka_unit_test_setup_teardown(it_is_told_when_no_further_value_can_be_marked, site_open, site_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
