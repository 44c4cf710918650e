// Whole nodes: requests that have timed out must not hold up later ones.
#include "test/support/group.h"

#include "node/engine/mend.h"
#include "sim/base/stub_signer.h"
#include "sim/config/shapes.h"

static enum post loses_forwards(group *g, const letter *l)
{
    return l->frame.kind == SK_FRAME_FORWARD ? POST_LOSE : POST_DELIVER;
}

static enum post cuts_node_2_off(group *g, const letter *l)
{
    return l->to == 2 && l->frame.space == SK_SPACE_DEFAULT ? POST_LOSE : POST_DELIVER;
}

static void take_snapshot(group *g, sk_node_id id)
{
    sk_engine *engine = sk_engine_of(group_space(g, id));
    engine->snapshot_wanted = true;
    GROUP_UNTIL(g, engine->snapshot.position == engine->space.applied);
}

// Node 2's first request is lost, so its second is ordered behind a gap. The leader has met damaged history, and like
// node 2 gets that entry only within a snapshot. Node 2 has no room for a further request, which would show the gap.
static void a_gap_within_a_snapshot_stops_no_origin(void **state)
{
    group g;
    connection writer, first, second;
    group_prepare(&g, 3);
    g.nodes[2].config.origin_pending_max = 2;
    for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].config.limits.log_entries_max = 8;
    group_open(&g);
    group_connect(&g, 1, &writer);
    group_connect(&g, 2, &first);
    group_connect(&g, 2, &second);
    assert_string_equal(group_ask(&g, 1, &writer, "SET x 1"), "+OK\r\n");
    group_run(&g, 100 * SK_MS);

    g.post = loses_forwards;
    group_send(&g, 2, &first, "SET a 1");
    group_run(&g, 5 * SK_MS);
    g.post = cuts_node_2_off;
    sk_engine *leader = sk_engine_of(group_space(&g, 1));
    sk_mend_entry_failed(leader, NULL);
    uint64_t before = group_space(&g, 3)->applied;
    group_send(&g, 2, &second, "SET b 1");
    GROUP_UNTIL(&g, group_space(&g, 3)->applied > before);
    take_snapshot(&g, 3);
    GROUP_UNTIL(&g, !leader->space.diverged);
    for (int i = 0; i < 20; i++) assert_string_equal(group_ask(&g, 1, &writer, "SET x 2"), "+OK\r\n");
    take_snapshot(&g, 1);

    g.post = NULL;
    GROUP_UNTIL(&g, !sk_engine_of(group_space(&g, 2))->pending.proposals.sent.count);
    group_run(&g, 10 * SK_MS);
    assert_string_equal(group_ask(&g, 2, &first, "SET c 1"), "+OK\r\n");
    group_disconnect(&g, 1, &writer);
    group_disconnect(&g, 2, &first);
    group_disconnect(&g, 2, &second);
    group_close(&g);
}

static enum post loses_the_pbft_space(group *g, const letter *l)
{
    return l->frame.space == SK_SPACE_FIRST_ID ? POST_LOSE : POST_DELIVER;
}

static void what_a_full_replica_never_took_does_not_pass_through_the_log(void **state)
{
    enum { WRITES = 400 };
    group g;
    connection c;
    group_prepare(&g, 4);
    for (sk_node_id id = 1; id <= 4; id++) {
        g.nodes[id].config.signer = sim_stub_signer(id);
        g.nodes[id].config.limits.pending_max = 4;
    }
    group_open(&g);
    group_connect(&g, 1, &c);
    assert_string_equal(group_ask(&g, 1, &c, "SET x 1"), "+OK\r\n");
    sim_swarm swarm;
    sim_swarm_draw(&swarm, 1, &(sim_swarm_options){.protocol = "pbft", .nodes = 4});
    char line[SIM_SWARM_CREATE_MAX + 64];
    (void)snprintf(line, sizeof line, "SPACE CREATE data PREFIX d PROTOCOL pbft %s", swarm.create);
    assert_string_equal(group_ask(&g, 1, &c, line), "+OK\r\n");
    assert_string_equal(group_ask(&g, 1, &c, "INCR da"), ":1\r\n");

    sk_engine *engine = sk_engine_of(sk_spaces_find(&g.nodes[1].w.node->spaces, SK_SPACE_FIRST_ID));
    const sk_proposals *proposals = &engine->pending.proposals;
    g.post = loses_the_pbft_space;
    for (int i = 0; i < WRITES; i++) group_send(&g, 1, &c, "INCR db");
    GROUP_UNTIL(&g, proposals->sent.count == WRITES);
    GROUP_UNTIL(&g, sk_client_idle(c.client));
    g.post = NULL;
    GROUP_UNTIL(&g, !proposals->sent.count);
    assert_string_equal(group_ask(&g, 1, &c, "INCR da"), ":2\r\n");
    assert_in_range(proposals->answered_to, 3, WRITES / 10);
    group_disconnect(&g, 1, &c);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_gap_within_a_snapshot_stops_no_origin),
        cmocka_unit_test(what_a_full_replica_never_took_does_not_pass_through_the_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
