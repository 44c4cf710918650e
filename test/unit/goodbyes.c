// A device's presence follows the end of its last connection, however short that was and whatever its node does next.
#include "base/level.h"
#include "site/registry/state/table.h"
#include "test/support/mqtt_site.h"

static site *open_with_device(uint16_t level)
{
    site *s = open_site_at(8, level);
    connection owner = {0};
    group_connect(&s->g, 1, &owner);
    assert_string_equal(group_ask(&s->g, 1, &owner, "DEVICE ADD device0"), "+OK\r\n");
    group_disconnect(&s->g, 1, &owner);
    run_site(s, SK_S);
    return s;
}

static void expect_presence(site *s, const char *word)
{
    run_site(s, 15 * SK_S);
    sk_presence presence = sk_presence_of(node_of(s, 1)->broker.keyspace, sk_slice_text("device0"));
    assert_string_equal(sk_presence_name(presence.state), word);
}

static void say_goodbye(device *one)
{
    sk_mqtt_put_disconnect(&one->c.input, SK_MQTT_5, SK_MQTT_SUCCESS, (sk_slice){0});
}

// Its connection at node 2 stays behind.
static device *leave_a_connection(site *s)
{
    join(s, &s->devices[0], 2, false, 0);
    expect_presence(s, "online");
    memcpy(s->devices[1].id, s->devices[0].id, sizeof s->devices[1].id);
    return &s->devices[1];
}

static void a_short_visit_to_another_node_ends_offline(void **state)
{
    for (int level = SK_LEVEL_5; level <= SK_LEVEL_6; level++) {
        site *s = open_with_device((uint16_t)level);
        device *moved = leave_a_connection(s);
        dial(s, moved, 3, (sk_mqtt_connect){.clean_start = true});
        say_goodbye(moved);
        expect_presence(s, "offline");
        close_site(s);
    }
}

static void a_goodbye_counts_while_the_log_is_slow(void **state)
{
    site *s = open_with_device(0);
    device *moved = leave_a_connection(s);
    for (sk_node_id id = 1; id <= NODES; id++) s->g.nodes[id].disk_stopped = true;
    join(s, moved, 3, false, 0);
    run_site(s, 10 * SK_MS);
    say_goodbye(moved);
    run_site(s, (SK_PRESENCE_GRACE_MS + 200) * SK_MS);
    for (sk_node_id id = 1; id <= NODES; id++) s->g.nodes[id].disk_stopped = false;
    expect_presence(s, "offline");
    close_site(s);
}

static void a_short_connection_that_breaks_ends_lost(void **state)
{
    site *s = open_with_device(0);
    device *one = &s->devices[0];
    join(s, one, 2, false, 0);
    say_goodbye(one);
    expect_presence(s, "offline");
    dial(s, one, 2, (sk_mqtt_connect){.clean_start = true});
    sk_mqtt_put_connect(&one->c.input, &(sk_mqtt_connect){.version = SK_MQTT_5}); // a second one ends the connection
    expect_presence(s, "lost");
    close_site(s);
}

static void stop_node_after(bool goodbye, const char *presence)
{
    site *s = open_with_device(0);
    device *one = &s->devices[0];
    join(s, one, 3, false, 0);
    expect_presence(s, "online");
    if (goodbye) say_goodbye(one);
    run_site(s, SK_S);
    UNTIL(s, sk_node_stopping(node_of(s, 3)));
    drop(s, one);
    one->node = 0;
    group_stop(&s->g, 3);
    expect_presence(s, presence);
    close_site(s);
}

static void a_node_that_stops_loses_only_connected_devices(void **state)
{
    stop_node_after(true, "offline");
    stop_node_after(false, "lost");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_short_visit_to_another_node_ends_offline),
        cmocka_unit_test(a_goodbye_counts_while_the_log_is_slow),
        cmocka_unit_test(a_short_connection_that_breaks_ends_lost),
        cmocka_unit_test(a_node_that_stops_loses_only_connected_devices),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
