// A gateway has been cut off, and passes its readings on in their order. Only the last says how warm the boiler is.
#include "test/support/site_owner.h"

enum { GATEWAY = 3 };

static void report(site *s, const char *value, int count)
{
    device *sensor = &s->devices[0];
    join(s, sensor, GATEWAY, false, 0);
    for (int i = 0; i < count; i++) {
        uint32_t before = sensor->pubacks;
        publish(sensor, (sk_mqtt_publish){sk_slice_text("edge/t"), sk_slice_text(value), .qos = 1});
        UNTIL(s, sensor->pubacks > before);
    }
    drop(s, sensor);
    run_site(s, SK_S);
}

#define ON  "'{\"switch\":\"on\"}'"
#define OFF "'{\"switch\":\"off\"}'"

// Each rule has a heater of its own, named as it is.
static const char *const rules[][3] = {{"plain", "'t < 40'", ON " " OFF},
                                       {"query", "'max(t) < 40'", ON " " OFF},
                                       {"cutout", "'t > 60' SEVERITY critical", OFF " " ON},
                                       {"maxout", "'max(t) > 60' SEVERITY critical", OFF " " ON}};

static void add_rule(site *s, const char *name, const char *definition, const char *words)
{
    char line[300];
    snprintf(line, sizeof line, "DEVICE ADD %s", name);
    (void)say(s, line);
    snprintf(line, sizeof line, "DEVICE ENTITY %s switch COMMAND cmnd/%s SEND on ON SEND off OFF", name, name);
    (void)say(s, line);
    snprintf(line, sizeof line, "RULE CREATE %s WHEN %s TO events DESIRE %s %s", name, definition, name, words);
    (void)say(s, line);
}

static bool was_sent(site *s, const char *name, const char *payload)
{
    char text[100];
    snprintf(text, sizeof text, "cmnd/%s\r\n$7\r\npayload\r\n$%zu\r\n%s\r\n", name, strlen(payload), payload);
    return strstr(say(s, "XRANGE sent - +"), text);
}

static site *open_boiler(void)
{
    site *s = open_site(8);
    (void)say(s, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes");
    run_site(s, SK_S);
    (void)say(s, "MQTT LINK edge/t SERIES t");
    (void)say(s, "MQTT LINK cmnd/# STREAM sent MAXLEN 1000");
    run_site(s, SK_S);
    report(s, "70", 1);
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) add_rule(s, rules[i][0], rules[i][1], rules[i][2]);
    run_site(s, 2 * SK_S);
    return s;
}

static void cut_off(site *s)
{
    for (sk_node_id id = 1; id < GATEWAY; id++) group_unlink(&s->g, id, GATEWAY);
    run_site(s, 6 * SK_S);
}

static void link_again(site *s, sk_ns seconds)
{
    for (sk_node_id id = 1; id < GATEWAY; id++) group_link(&s->g, id, GATEWAY);
    run_site(s, seconds * SK_S);
}

static void assert_no_heater_has_started(site *s)
{
    assert_non_null(strstr(say(s, "TS.GET t{topic=edge/t}"), "+90\r\n"));
    const char *sent = say(s, "XRANGE sent - +");
    if (strstr(sent, "\r\nON\r\n")) fail_msg("%s", sent);
}

static void a_short_backlog_starts_nothing(void **state)
{
    site *s = open_boiler();
    cut_off(s);
    report(s, "21", 2);
    run_site(s, 10 * SK_S);
    report(s, "90", 1);
    link_again(s, 40);
    assert_no_heater_has_started(s);
    close_site(s);
}

static void a_backlog_of_many_entries_starts_nothing(void **state)
{
    site *s = open_boiler();
    cut_off(s);
    report(s, "21", 2200);
    run_site(s, 70 * SK_S);
    report(s, "90", 1);
    link_again(s, 40);
    assert_no_heater_has_started(s);
    close_site(s);
}

static void a_dip_releases_no_cut_out_that_waits(void **state)
{
    site *s = open_boiler();
    add_rule(s, "waits", "'t > 60' FOR 15s SEVERITY critical", OFF " " ON);
    run_site(s, 20 * SK_S);
    assert_true(was_sent(s, "waits", "OFF"));
    cut_off(s);
    report(s, "50", 1);
    run_site(s, 5 * SK_S);
    report(s, "90", 1);
    run_site(s, 15 * SK_S);
    report(s, "90", 1);
    link_again(s, 20);
    assert_false(was_sent(s, "waits", "ON"));
    close_site(s);
}

static void a_danger_that_is_over_still_latches(void **state)
{
    for (int age_s = 15; age_s < 100; age_s += 70) {
        site *s = open_boiler();
        add_rule(s, "latch", "'t > 80' SEVERITY critical", OFF " '{}'");
        add_rule(s, "maxlatch", "'max(t) > 80' SEVERITY critical", OFF " '{}'");
        cut_off(s);
        report(s, "90", 1);
        report(s, "70", 1);
        run_site(s, (sk_ns)age_s * SK_S);
        link_again(s, 5);
        assert_true(was_sent(s, "latch", "OFF") && was_sent(s, "maxlatch", "OFF"));
        close_site(s);
    }
}

static void a_stop_does_not_wait(void **state)
{
    site *s = open_boiler();
    report(s, "21", 1);
    assert_true(was_sent(s, "plain", "ON"));
    (void)say(s, "XTRIM sent MAXLEN 0");
    cut_off(s);
    report(s, "90", 1);
    run_site(s, 15 * SK_S);
    link_again(s, 5);
    for (size_t i = 0; i < sizeof rules / sizeof *rules; i++) assert_true(was_sent(s, rules[i][0], "OFF"));
    close_site(s);
}

static void its_last_reading_counts(void **state)
{
    for (int age_s = 10; age_s < 100; age_s += 60) {
        site *s = open_boiler();
        cut_off(s);
        report(s, "21", 2);
        run_site(s, (sk_ns)age_s * SK_S);
        link_again(s, 40);
        int count = 0;
        for (const char *at = say(s, "XRANGE sent - +"); (at = strstr(at, "\r\nON\r\n")); at++) count++;
        assert_int_equal(count, sizeof rules / sizeof *rules);
        close_site(s);
    }
}

// The boiler was cold for most of the cut. A logger takes a message in four seconds, so the rounds are far apart.
static void a_paced_backlog_starts_nothing(void **state)
{
    static const uint8_t padding[2 * KB];
    site *s = open_boiler();
    device *logger = &s->devices[1], *other = &s->devices[2];
    for (sk_node_id id = 1; id <= NODES; id++) node_of(s, id)->env.config.mqtt.progress_interval = 3 * SK_S;
    join(s, logger, 2, true, 1);
    subscribe(s, logger, "edge/log", 1, 0);
    run_site(s, SK_S);
    cut_off(s);
    report(s, "21", 2);
    join(s, other, GATEWAY, false, 0);
    for (uint32_t i = 0; i < QUOTA / sizeof padding; i++) {
        publish(other, (sk_mqtt_publish){sk_slice_text("edge/log"), sk_slice_make(padding, sizeof padding), .qos = 1});
        UNTIL(s, other->pubacks > i);
    }
    drop(s, other);
    run_site(s, 70 * SK_S);
    report(s, "90", 1);
    link_again(s, 0);
    for (int i = 0; i < 12; i++) {
        serve(s, logger);
        for (sk_ns next = s->g.now + 4 * SK_S; s->g.now < next; s->g.now += 24 * SK_MS) group_turn(&s->g);
    }
    assert_true(node_of(s, GATEWAY)->broker.spool.messages.count);
    assert_false(was_sent(s, "plain", "ON"));
    assert_no_heater_has_started(s);
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_short_backlog_starts_nothing),
                                       cmocka_unit_test(a_backlog_of_many_entries_starts_nothing),
                                       cmocka_unit_test(a_dip_releases_no_cut_out_that_waits),
                                       cmocka_unit_test(a_danger_that_is_over_still_latches),
                                       cmocka_unit_test(a_stop_does_not_wait),
                                       cmocka_unit_test(its_last_reading_counts),
                                       cmocka_unit_test(a_paced_backlog_starts_nothing)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
