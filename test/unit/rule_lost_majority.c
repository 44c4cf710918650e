// A site without a majority hears nothing, even if one machine runs on. So its rules are outdated as after a power cut.
#include "node/members/wall.h"
#include "redis/keyspace/site_time.h"
#include "test/support/group.h"

static enum sk_clock_source from_server(sk_node_host *host)
{
    return SK_CLOCK_FROM_SERVER;
}

static void set_clock(group *g, sk_node_id id)
{
    static sk_node_host_ops ops;
    ops = group_host_ops;
    ops.clock_source = from_server;
    g->nodes[id].w.host.ops = &ops;
    g->nodes[id].w.node->members.wall.watch.trust = SK_TRUST_SET;
}

// False: the reply is the number 0.
static bool call(group *g, const char *line)
{
    connection client;
    group_connect(g, 1, &client);
    const char *reply = group_ask(g, 1, &client, line);
    if (reply[0] == '-') fail_msg("%s: %s", line, reply);
    bool is_zero = !strncmp(reply, ":0", 2);
    group_disconnect(g, 1, &client);
    return !is_zero;
}

static void heat(group *g)
{
    group_prepare(g, 3);
    g->level = SK_LEVEL_6;
    group_open(g);
    for (sk_node_id id = 1; id <= 3; id++) set_clock(g, id);
    GROUP_UNTIL(g, group_leader(g) == 1);
    group_run(g, 5 * SK_S);
    call(g, "DEVICE ADD heater");
    call(g, "DEVICE ENTITY heater switch TYPE state TOPIC stat COMMAND cmnd SEND on ON SEND off OFF");
    call(g, "MQTT LINK cmnd STREAM sent MAXLEN 100");
    call(g, "TS.ADD air * 2 HOLD 1m LABELS __name__ air");
    call(g,
         "RULE CREATE frost WHEN 'air < 4' DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}' KEEP SWITCHONLY");
    group_run(g, 5 * SK_S);
    call(g, "MQTT PUBLISH stat ON");
    group_run(g, 5 * SK_S);
    assert_true(call(g, "XTRIM sent MAXLEN 0"));
}

// The heater's plug comes back switched off.
static void lose_majority(group *g, sk_ns length)
{
    for (sk_node_id id = 2; id <= 3; id++) group_stop(g, id);
    group_run(g, length);
    for (sk_node_id id = 2; id <= 3; id++) {
        group_start(g, id);
        set_clock(g, id);
    }
    GROUP_UNTIL(g, group_leader(g));
    group_run(g, 15 * SK_S);
    assert_int_equal(sk_outage_latest(sk_keyspace_of(group_space(g, 1)->machine)).lost_ms, 0); // it was no power cut
    call(g, "MQTT PUBLISH stat OFF");
    group_run(g, 10 * SK_S);
}

static void an_old_frost_starts_nothing(void **state)
{
    group g;
    heat(&g);
    lose_majority(&g, 80 * SK_S);
    assert_false(call(&g, "XLEN sent"));
    call(&g, "TS.ADD air * 2");
    group_run(&g, 15 * SK_S);
    assert_true(call(&g, "XLEN sent"));
    group_close(&g);
}

static void a_brief_loss_changes_nothing(void **state)
{
    group g;
    heat(&g);
    lose_majority(&g, 10 * SK_S);
    assert_true(call(&g, "XLEN sent"));
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_old_frost_starts_nothing),
        cmocka_unit_test(a_brief_loss_changes_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
