// A space learns of the true time later than the site's log, which meanwhile passes readings on to it.
#include "test/support/site_owner.h"

enum { LATE_NODE = 2, HOUR_MS = 3600 * 1000 };

static enum post withhold_time(group *, const letter *l)
{
    bool tells_time = l->frame.kind == SK_FRAME_CLOCK || l->frame.space == SK_SPACE_DEFAULT;
    return l->to == LATE_NODE && tells_time ? POST_LOSE : POST_DELIVER;
}

static void lead(site *s, sk_node_id leader, const char *space)
{
    char line[64];
    snprintf(line, sizeof line, "NODE TRANSFER %u %s", (unsigned)leader, space);
    connection owner = {0};
    for (sk_node_id id = 1; id <= NODES; id++) {
        group_connect(&s->g, id, &owner);
        (void)group_ask(&s->g, id, &owner, line); // only the present leader accepts it
        group_disconnect(&s->g, id, &owner);
        owner = (connection){0};
    }
    run_site(s, SK_S);
}

static void report(site *s, bool is_hot)
{
    (void)say(s, is_hot ? "MQTT PUBLISH boiler 90 QOS 1" : "MQTT PUBLISH boiler 20 QOS 1");
    run_site(s, 100 * SK_MS);
}

static void each_reading_counts(void **)
{
    site *s = open_site(8);
    (void)say(s, "SPACE CREATE far PREFIX far/ PROTOCOL raft");
    run_site(s, SK_S);
    (void)say(s, "MQTT LINK boiler SERIES far/t");
    (void)say(s, "RULE CREATE far/hot SERIES FILTER __name__=t ABOVE 80 TO far/events");
    report(s, false);
    for (sk_node_id id = 1; id <= NODES; id++) group_stop(&s->g, id);
    s->g.now += 40 * SK_S;
    for (sk_node_id id = 1; id <= NODES; id++) {
        s->g.nodes[id].wall_error_ms = -24 * HOUR_MS;
        group_start(&s->g, id);
    }
    run_site(s, 4 * SK_S);
    lead(s, 1, "default");
    lead(s, LATE_NODE, "far");
    report(s, true);

    s->g.post = withhold_time;
    s->g.nodes[1].wall_error_ms = s->g.nodes[3].wall_error_ms = 0;
    UNTIL(s, !node_of(s, 1)->members.wall.is_guess);
    run_site(s, SK_S);
    assert_true(node_of(s, LATE_NODE)->members.wall.is_guess);
    for (int i = 0; i < 4; i++) report(s, i % 2);

    s->g.post = NULL;
    UNTIL(s, !node_of(s, LATE_NODE)->members.wall.is_guess);
    run_site(s, SK_S);
    assert_string_equal(say(s, "XLEN far/events"), ":5\r\n"); // Three alarms have begun, and two have ended.
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(each_reading_counts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
