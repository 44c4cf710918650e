// A site that is well at level 5 stays so at level 6, and is still told of what goes wrong later.
#include "base/level.h"
#include "test/support/group.h"

#define GIB (UINT64_C(1) << 30)

static group g;
static uint64_t disk_free;

static sk_capacity capacity(sk_node_host *host)
{
    return (sk_capacity){.disk_free = disk_free, .disk_total = 32 * GIB};
}

static void start_all(void)
{
    static sk_node_host_ops ops;
    for (sk_node_id id = 1; id <= g.count; id++) group_stop(&g, id);
    for (sk_node_id id = 1; id <= g.count; id++) {
        group_start(&g, id);
        ops = group_host_ops;
        ops.capacity = capacity;
        g.nodes[id].w.host.ops = &ops;
    }
    group_run(&g, 15 * SK_S);
}

static void order(const char *line, const char *expected)
{
    connection owner = {0};
    group_connect(&g, 1, &owner);
    const char *reply = group_ask(&g, 1, &owner, line);
    const char *news = strstr(reply, "\"news\"");
    if (reply[0] == '-' || !strstr(reply, expected)) fail_msg("%s lacks %s: %s", line, expected, news ? news : reply);
    group_disconnect(&g, 1, &owner);
}

static void expect_report(const char *expected)
{
    group_run(&g, 15 * SK_S);
    order("NODE REPORT", expected);
}

static void open_site(uint16_t level, uint64_t free)
{
    disk_free = free;
    group_prepare(&g, 3);
    g.level = level;
    for (sk_node_id id = 1; id <= g.count; id++) g.nodes[id].config.mqtt.on = true;
    group_open(&g);
    group_run(&g, 3 * SK_S);
    start_all();
    order("SPACE ALTER default OPTION waived backup,delivery", "");
}

static void upgrade_and_stay_well(void)
{
    expect_report("\"well\":true");
    g.level = 0;
    start_all();
    order("NODE LEVEL RAISE", "");
    expect_report("\"well\":true");
    assert_int_equal(g.nodes[1].w.node->env.level, SK_LEVEL);
    start_all();
    expect_report("\"well\":true");
}

static void add_oven(const char *space)
{
    char line[100];
    snprintf(line, sizeof line, "SPACE CREATE %s PREFIX %s: PROTOCOL raft", space, space);
    order(line, "");
    snprintf(line, sizeof line, "TS.ADD %s:oven * 20 LABELS __name__ heat", space);
    order(line, "");
}

static void a_space_that_was_left_out_gets_advice_and_a_later_one_an_alarm(void **state)
{
    open_site(SK_LEVEL_5, 20 * GIB);
    order("RULE CREATE hot WHEN 'heat > 50' UNKNOWN OFF", "");
    order("UPLINK CREATE office SERIES", "");
    add_oven("trial");
    upgrade_and_stay_well();
    add_oven("bakery");
    expect_report("\"unwatched/trial/hot\",\"text\"");
    expect_report("\"unsent/trial/office\",\"text\"");
    expect_report("\"unwatched/bakery/hot\",\"state\":\"broken\",\"alarm\":true");
    expect_report("\"unsent/bakery/office\",\"state\":\"broken\",\"alarm\":true");
    group_close(&g);
}

static void a_gateway_with_the_former_recipe_gets_advice(void **state)
{
    open_site(SK_LEVEL_5, 20 * GIB);
    order("DEVICE ADOPT HOMEASSISTANT READINGS", "");
    order("MQTT PUBLISH homeassistant/sensor/cellar/config "
          "'{\"unique_id\":\"cellar\",\"state_topic\":\"zigbee2mqtt/cellar\","
          "\"availability_topic\":\"zigbee2mqtt/bridge/state\"}' RETAIN",
          "");
    order("MQTT PUBLISH zigbee2mqtt/bridge/info '{\"config\":{\"availability\":{\"enabled\":true}}}' RETAIN", "");
    upgrade_and_stay_well();
    expect_report("\"gateways/qos\",\"text\"");
    group_close(&g);
}

static void a_disk_that_fills_a_little_between_restarts_is_told_of(void **state)
{
    open_site(SK_LEVEL_5, 4 * GIB);
    upgrade_and_stay_well();
    disk_free = 3 * GIB;
    expect_report("node/1/disk_filling");
    start_all();
    expect_report("node/1/disk_filling");
    disk_free = 5 * GIB;
    expect_report("\"well\":true");
    group_close(&g);
}

static void a_roomy_one_at_nine_tenths(void **state)
{
    open_site(SK_LEVEL_5, 20 * GIB);
    upgrade_and_stay_well();
    disk_free = 3 * GIB;
    expect_report("node/1/disk_filling");
    group_close(&g);
}

static void a_new_site_is_told_of_a_tight_disk_at_once(void **state)
{
    open_site(0, 3 * GIB);
    expect_report("node/1/disk_filling");
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_space_that_was_left_out_gets_advice_and_a_later_one_an_alarm),
        cmocka_unit_test(a_gateway_with_the_former_recipe_gets_advice),
        cmocka_unit_test(a_disk_that_fills_a_little_between_restarts_is_told_of),
        cmocka_unit_test(a_roomy_one_at_nine_tenths),
        cmocka_unit_test(a_new_site_is_told_of_a_tight_disk_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
