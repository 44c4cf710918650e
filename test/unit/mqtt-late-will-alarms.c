// A rule judges a late sample, and only the next one resolves what that has fired. A device says "online" only once. So
// a cut-off node's will must not reach a series of another space behind that word.
#include "test/support/mqtt_site.h"

// The reply lasts until the next one.
static const char *ask_site(site *s, const char *line)
{
    static char reply[4 * KB];
    connection owner = {0};
    group_connect(&s->g, 2, &owner);
    snprintf(reply, sizeof reply, "%s", group_ask(&s->g, 2, &owner, line));
    group_disconnect(&s->g, 2, &owner);
    if (reply[0] == '-') fail_msg("%s: %s", line, reply);
    return reply;
}

static void arrive(site *s, device *one, sk_node_id id)
{
    sk_mqtt_publish will = {sk_slice_text("edge/up/pump"), sk_slice_text("0"), .qos = 1};
    dial(s, one, id, (sk_mqtt_connect){.clean_start = true, .has_will = true, .will = will});
    UNTIL(s, one->accepted);
}

static void say_online(site *s, device *one)
{
    publish(one, (sk_mqtt_publish){sk_slice_text("edge/up/pump"), sk_slice_text("1"), .qos = 1});
    UNTIL(s, one->pubacks);
}

static void die(site *s, device *one)
{
    drop(s, one);
    one->node = 0;
    run_site(s, 10 * SK_S);
}

// The pump takes a new client id for each connection.
static void no_rule_stays_firing_for_a_device_that_is_back(void **state)
{
    site *s = open_site_at(8, 0);
    device *before = &s->devices[0], *during = &s->devices[1], *back = &s->devices[2];
    ask_site(s, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes");
    ask_site(s, "SPACE CREATE other PREFIX other/ PROTOCOL raft");
    ask_site(s, "MQTT LINK edge/up/+ SERIES other/up LABELS id");
    run_site(s, 3 * SK_S);
    ask_site(s, "RULE CREATE other/dead SERIES FILTER id=pump BELOW 0.5 TO other/events");
    join(s, before, 1, false, 0);
    say_online(s, before);
    die(s, before);

    for (sk_node_id id = 1; id < 3; id++) group_unlink(&s->g, id, 3);
    UNTIL(s, !node_of(s, 3)->broker.attachment.id);
    run_site(s, 2 * SK_S);
    arrive(s, during, 3);
    die(s, during);
    arrive(s, back, 1);
    say_online(s, back);
    for (sk_node_id id = 1; id < 3; id++) group_link(&s->g, id, 3);
    run_site(s, 20 * SK_S);
    assert_null(strstr(ask_site(s, "XREVRANGE other/events + - COUNT 1"), "firing"));

    die(s, back);
    assert_non_null(strstr(ask_site(s, "XREVRANGE other/events + - COUNT 1"), "firing"));
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_rule_stays_firing_for_a_device_that_is_back),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
