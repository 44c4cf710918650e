// A value that holds until it changes is not trusted in silence after an outage, in whichever space it lies.
#include <inttypes.h>
#include "test/support/site_owner.h"

enum { SURVIVOR = 1 }; // it leads all spaces

static void pass(site *s, sk_ns length)
{
    for (sk_ns end = s->g.now + length; s->g.now < end; s->g.now += 9 * SK_MS) group_turn(&s->g);
}

static site *open_with_door(const char *protocol)
{
    char line[100];
    site *s = open_site(8);
    snprintf(line, sizeof line, "SPACE CREATE far PREFIX far/ PROTOCOL %s OPTION promql sensors", protocol);
    say(s, line);
    pass(s, 3 * SK_S);
    say(s, "TS.CREATE far/door HOLD CHANGE LABELS __name__ door device door");
    pass(s, 12 * SK_S);
    say(s, "TS.ADD own * 1");
    return s;
}

static void report(site *s, int64_t ahead_ms)
{
    char line[100];
    snprintf(line, sizeof line, "TS.ADD far/door %" PRId64 " 1", group_wall_ms(&s->g) + ahead_ms);
    say(s, line);
    pass(s, 300 * SK_MS);
}

static void lose_majority(site *s, int64_t wall_error_ms)
{
    for (sk_node_id id = SURVIVOR + 1; id <= NODES; id++) group_stop(&s->g, id);
    pass(s, 100 * SK_S);
    for (sk_node_id id = SURVIVOR + 1; id <= NODES; id++) {
        s->g.nodes[id].wall_error_ms = wall_error_ms;
        group_start(&s->g, id);
    }
    pass(s, 30 * SK_S);
}

static void assert_doubted(site *s)
{
    assert_non_null(strstr(say(s, "TS.QUERY 'integrate(door[10s])' NOTES"), "not been reported again"));
    report(s, 0);
    pass(s, 11 * SK_S);
    assert_null(strstr(say(s, "TS.QUERY 'integrate(door[10s])' NOTES"), "not been reported again"));
}

static void assert_ended(site *s)
{
    assert_null(strstr(say(s, "TS.QUERY 'integrate(door[50s] offset 50s)'"), "door"));
}

static void its_leader_survives(void **state)
{
    site *s = open_with_door("raft");
    report(s, 3000);
    lose_majority(s, 0);
    assert_ended(s);
    assert_doubted(s);
    close_site(s);
}

static void its_clock_is_far_ahead(void **state)
{
    site *s = open_with_door("raft");
    report(s, 20 * 1000);
    lose_majority(s, 0);
    assert_ended(s);
    assert_doubted(s);
    close_site(s);
}

static void add_own_door(site *s, const char *key, int64_t time)
{
    char line[100];
    snprintf(line, sizeof line, "TS.ADD %s %" PRId64 " 1 HOLD CHANGE LABELS __name__ %s device %s", key, time, key,
             key);
    say(s, line);
}

// The outage is entered after the first writes that follow it. Only what was stored before it has been through it.
static void others_write_before_the_outage_is_entered(void **state)
{
    site *s = open_with_door("raft");
    int64_t cut_ms = group_wall_ms(&s->g);
    add_own_door(s, "gate", cut_ms + 20 * 1000);
    add_own_door(s, "lid", cut_ms + 20 * 1000);
    for (sk_node_id id = SURVIVOR + 1; id <= NODES; id++) group_stop(&s->g, id);
    pass(s, 100 * SK_S);
    for (sk_node_id id = SURVIVOR + 1; id <= NODES; id++) group_start(&s->g, id);
    add_own_door(s, "hatch", cut_ms + 20 * 1000);
    add_own_door(s, "lid", group_wall_ms(&s->g) + 20 * 1000);
    pass(s, 40 * SK_S);
    assert_null(strstr(say(s, "TS.QUERY 'integrate(gate[50s] offset 55s)'"), "gate"));
    assert_null(strstr(say(s, "TS.QUERY 'integrate(lid[50s] offset 55s)'"), "lid"));
    assert_non_null(strstr(say(s, "TS.QUERY 'integrate(hatch[50s] offset 55s)'"), "hatch"));
    assert_non_null(strstr(say(s, "TS.QUERY 'integrate(gate[10s])' NOTES"), "not been reported again"));
    assert_null(strstr(say(s, "TS.QUERY 'integrate(hatch[10s]) or integrate(lid[10s])' NOTES"), "not been reported"));
    close_site(s);
}

// A tariff is written in two batches, and the first ends within the outage.
static void a_forecast_goes_on(void **state)
{
    site *s = open_with_door("raft");
    char line[100];
    int64_t cut_ms = group_wall_ms(&s->g);
    say(s, "TS.ADD price * 1 HOLD CHANGE LABELS __name__ price");
    snprintf(line, sizeof line, "TS.ADD price %" PRId64 " 2", cut_ms + 20 * 1000);
    say(s, line);
    snprintf(line, sizeof line, "TS.MADD price %" PRId64 " 3 price %" PRId64 " 4", cut_ms + 40 * 1000,
             cut_ms + 7 * 24 * 3600 * 1000);
    say(s, line);
    lose_majority(s, 0);
    assert_non_null(strstr(say(s, "TS.QUERY 'integrate(price[30s] offset 50s)'"), "+90\r"));
    assert_non_null(strstr(say(s, "TS.QUERY 'integrate(price[10s])'"), "+30\r"));
    assert_null(strstr(say(s, "TS.QUERY 'integrate(price[10s])' NOTES"), "not been reported"));
    close_site(s);
}

// The default space has been idle, so the darkness begins well before the reading.
static void it_is_mergeable(void **state)
{
    site *s = open_with_door("crdt");
    pass(s, 20 * SK_S);
    report(s, 0);
    for (sk_node_id id = 1; id <= NODES; id++) group_stop(&s->g, id);
    s->g.now += 3600 * SK_S;
    for (sk_node_id id = 1; id <= NODES; id++) group_start(&s->g, id);
    pass(s, 30 * SK_S);
    assert_doubted(s);
    close_site(s);
}

// By their own guess, they have been off only for the time between the two spaces' last writes.
static void the_others_return_with_an_old_date(void **state)
{
    site *s = open_with_door("raft");
    pass(s, 17 * SK_S);
    report(s, 0);
    lose_majority(s, -9 * 3600 * 1000);
    assert_ended(s);
    assert_doubted(s);
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(its_leader_survives),
        cmocka_unit_test(its_clock_is_far_ahead),
        cmocka_unit_test(others_write_before_the_outage_is_entered),
        cmocka_unit_test(a_forecast_goes_on),
        cmocka_unit_test(it_is_mergeable),
        cmocka_unit_test(the_others_return_with_an_old_date),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
