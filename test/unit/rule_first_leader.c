// The first leader after a power cut may fail at any moment. No sensor is called silent for the time without power.
#include "test/support/group.h"

enum { MOMENTS = 16 }; // in ms; a leader has told the rules of the outage by then

typedef struct site {
    group g;
    uint32_t space; // of the rule
} site;

static sk_node_id leader_by(site *s, sk_node_id id)
{
    const sk_space *space = sk_spaces_find(&s->g.nodes[id].w.node->spaces, s->space);
    return space ? space->status.leader : 0;
}

// False: the reply is the number 0.
static bool call(site *s, sk_node_id id, const char *line)
{
    connection client;
    group_connect(&s->g, id, &client);
    const char *reply = group_ask(&s->g, id, &client, line);
    if (reply[0] == '-') fail_msg("%s: %s", line, reply);
    bool is_zero = !strncmp(reply, ":0", 2);
    group_disconnect(&s->g, id, &client);
    return !is_zero;
}

static void watch_sensor(site *s, bool is_far)
{
    group *g = &s->g;
    s->space = SK_SPACE_DEFAULT;
    group_prepare(g, 3);
    g->level = SK_LEVEL_6;
    group_open(g);
    GROUP_UNTIL(g, leader_by(s, 1) == 1);
    call(s, 1, "DEVICE ADD sensor");
    if (is_far) call(s, 1, "SPACE CREATE far PREFIX far/ PROTOCOL raft");
    s->space += is_far;
    GROUP_UNTIL(g, leader_by(s, 1) == 1);
    call(s, 1, "TS.ADD far/air * 9 HOLD 20s LABELS __name__ air");
    call(s, 1, "RULE CREATE far/frost WHEN 'air < 4' UNKNOWN 1s TO far/events");
    group_run(g, SK_S);
}

static void cut_power(site *s)
{
    for (sk_node_id id = 1; id <= 3; id++) group_stop(&s->g, id);
    s->g.now += 3600 * SK_S;
}

// The sensor has died in the outage, so it is reported once it has had its hold again.
static void expect_whole_hold(site *s, int moment)
{
    group_run(&s->g, 10 * SK_S);
    if (call(s, 2, "XLEN far/events")) fail_msg("a false alarm, if the leader fails after %d ms", moment);
    group_run(&s->g, 20 * SK_S);
    assert_true(call(s, 2, "XLEN far/events"));
    group_close(&s->g);
}

static void fail_at_each_moment(bool is_far)
{
    for (int moment = 0; moment < MOMENTS; moment++) {
        site s;
        watch_sensor(&s, is_far);
        cut_power(&s);
        for (sk_node_id id = 1; id <= 3; id++) group_start(&s.g, id);
        GROUP_UNTIL(&s.g, leader_by(&s, 1) == 1);
        group_run(&s.g, (sk_ns)moment * SK_MS);
        group_stop(&s.g, 1);
        expect_whole_hold(&s, moment);
    }
}

static void a_voter_tells_of_the_outage(void **state)
{
    fail_at_each_moment(false);
}

static void a_voter_tells_another_space(void **state)
{
    fail_at_each_moment(true);
}

static enum post let_second_come_late(group *g, const letter *l)
{
    bool is_elected = leader_by(SK_CONTAINER(g, site, g), 1) == 1;
    return l->from == 2 || l->to == (is_elected ? 3 : 2) ? POST_LOSE : POST_DELIVER;
}

// The next leader has not seen the election.
static void a_leader_that_commits_nothing_ends_no_outage(void **state)
{
    site s;
    watch_sensor(&s, false);
    cut_power(&s);
    s.g.post = let_second_come_late;
    for (sk_node_id id = 1; id <= 3; id++) group_start(&s.g, id);
    GROUP_UNTIL(&s.g, leader_by(&s, 2) == 1);
    group_stop(&s.g, 1);
    s.g.post = NULL;
    GROUP_UNTIL(&s.g, leader_by(&s, 2) == 2);
    expect_whole_hold(&s, 0);
}

static void a_restart_and_a_failover_delay_no_alarm(void **state)
{
    site s;
    watch_sensor(&s, false);
    group_run(&s.g, 12 * SK_S);
    group_stop(&s.g, 2);
    group_start(&s.g, 2);
    group_run(&s.g, SK_S);
    group_stop(&s.g, 1);
    GROUP_UNTIL(&s.g, leader_by(&s, 2) == 2);
    group_run(&s.g, 12 * SK_S);
    assert_true(call(&s, 2, "XLEN far/events"));
    group_close(&s.g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_voter_tells_of_the_outage),
        cmocka_unit_test(a_voter_tells_another_space),
        cmocka_unit_test(a_leader_that_commits_nothing_ends_no_outage),
        cmocka_unit_test(a_restart_and_a_failover_delay_no_alarm),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
