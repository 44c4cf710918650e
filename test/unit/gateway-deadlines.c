// A device whose "offline" its gateway has dropped becomes lost by the gateway's timeout, and a live one does not.
#include "site/registry/state/entities.h"
#include "site/registry/state/zigbee2mqtt.h"
#include "test/support/mqtt_site.h"

#define SETTINGS                                                                     \
    "{\"config\":{\"advanced\":{\"last_seen\":\"epoch\"},"                           \
    "\"availability\":{\"active\":{\"timeout\":0.1},\"passive\":{\"timeout\":0.1}}," \
    "\"devices\":{\"late\":{\"availability\":{\"timeout\":0.4}}}}}"
#define MAINS "[{\"ieee_address\":\"pinged\",\"interview_completed\":true,\"power_source\":\"DC Source\"}]"

static const char *const names[] = {"repeated", "unheard", "late", "pinged", "alive", "unread", "ahead"};

static void say(site *s, const char *topic_format, const char *name, const char *payload, bool retain)
{
    char topic[80];
    device *gateway = &s->devices[0];
    uint32_t before = gateway->pubacks;
    snprintf(topic, sizeof topic, topic_format, name);
    publish(gateway, (sk_mqtt_publish){sk_slice_text(topic), sk_slice_text(payload), .qos = 1, .retain = retain});
    UNTIL(s, gateway->pubacks > before);
}

// The gateway's clock is decades behind.
static void report(site *s, const char *name, const char *value, unsigned stamp)
{
    char payload[80];
    snprintf(payload, sizeof payload, "{\"value\":%s,\"last_seen\":%u}", value, stamp);
    say(s, "stick/%s", name, payload, false);
}

static void connect_gateway(site *s, sk_node_id node)
{
    join(s, &s->devices[0], node, false, 0);
    say(s, "stick/bridge/%s", "state", "online", true);
}

static void announce(site *s, const char *name)
{
    char payload[300];
    snprintf(payload, sizeof payload,
             "{\"uniq_id\":\"%s\",\"stat_t\":\"stick/%s\",\"val_tpl\":\"{{value_json.value}}\","
             "\"availability\":[{\"topic\":\"stick/bridge/state\"},{\"topic\":\"stick/%s/availability\"}]}",
             name, name, name);
    say(s, "homeassistant/sensor/%s/config", name, payload, true);
    say(s, "stick/%s/availability", name, "online", true);
    report(s, name, "1", 1);
}

// As a wrong date leaves one behind.
static void add_reading_ahead(site *s, const char *name)
{
    sk_slice id = sk_slice_text(name), key = {0};
    sk_entity entity;
    sk_buffer series = {0};
    connection owner;
    char command[120];
    assert_true(sk_entity_after(node_of(s, 1)->broker.keyspace, id, &key, &entity));
    sk_entity_series(&series, id, key, &entity);
    snprintf(command, sizeof command, "TS.ADD %.*s 4000000000000 1", (int)series.size, (const char *)series.data);
    group_connect(&s->g, 1, &owner);
    assert_string_equal(group_ask(&s->g, 1, &owner, command), ":4000000000000\r\n");
    group_disconnect(&s->g, 1, &owner);
    sk_buffer_deinit(&series);
}

// Meanwhile two devices are heard, of which one has no value to store.
static void pass_seconds(site *s, unsigned seconds)
{
    for (sk_ns end = s->g.now + seconds * SK_S; s->g.now < end;) {
        report(s, "alive", "1", (unsigned)(s->g.now / SK_MS));
        report(s, "unread", "null", (unsigned)(s->g.now / SK_MS));
        report(s, "repeated", "1", 1);
        run_site(s, SK_S);
    }
}

static void expect_lost(site *s, const char *lost)
{
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
        sk_presence presence = sk_presence_of(node_of(s, 3)->broker.keyspace, sk_slice_text(names[i]));
        if (presence.state != (strstr(lost, names[i]) ? SK_PRESENCE_LOST : SK_PRESENCE_ONLINE))
            fail_msg("%s is %s", names[i], sk_presence_name(presence.state));
    }
}

static void silent_devices_are_given_up(void **state)
{
    site *s = open_site(2);
    connection owner;
    group_connect(&s->g, 1, &owner);
    assert_string_equal(group_ask(&s->g, 1, &owner, "DEVICE ADOPT HOMEASSISTANT READINGS"), "+OK\r\n");
    group_disconnect(&s->g, 1, &owner);
    connect_gateway(s, 1);
    say(s, "stick/bridge/%s", "info", SETTINGS, true);
    say(s, "stick/bridge/%s", "devices", MAINS, true);
    for (size_t i = 0; i < sizeof names / sizeof *names; i++) announce(s, names[i]);
    assert_int_equal(sk_zigbee_timeout_ms(node_of(s, 1)->broker.keyspace, sk_slice_text("pinged")),
                     (6 + 300 + 25) * 1000);
    add_reading_ahead(s, "ahead");
    add_reading_ahead(s, "alive");

    // An outage that outlasts the timeout of six seconds. The gateway may have heard them all meanwhile.
    drop(s, &s->devices[0]);
    run_site(s, 7 * SK_S);
    connect_gateway(s, 2);
    pass_seconds(s, 2);
    expect_lost(s, "");
    pass_seconds(s, 9);
    expect_lost(s, "repeated unheard"); // the silence of "ahead" counts only from the first look
    pass_seconds(s, 18);
    expect_lost(s, "repeated unheard late ahead");
    say(s, "stick/%s/availability", "unheard", "online", true);
    pass_seconds(s, 2);
    expect_lost(s, "repeated late ahead");
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(silent_devices_are_given_up)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
