// An owner restarts the next node once the leader says that all is well. Three whole nodes, of which node 1 leads.
#include "server/report/verdict.h"
#include "test/support/group.h"

typedef struct scene {
    group g;
    connection one;
} scene;

static bool verdict_has(scene *s, sk_node_id id, const char *text)
{
    sk_buffer json = {0};
    sk_buffer_append_byte(&json, '{');
    sk_verdict_write_report(s->g.nodes[id].w.node, &json);
    sk_buffer_append_byte(&json, 0);
    bool found = strstr((const char *)json.data, text);
    sk_buffer_deinit(&json);
    return found;
}

static bool is_well(scene *s)
{
    return verdict_has(s, 1, "\"well\":true");
}

static void order(scene *s, const char *line)
{
    assert_int_not_equal(group_ask(&s->g, 1, &s->one, line)[0], '-');
}

static void scene_open(scene *s, bool with_witness)
{
    group_prepare(&s->g, 3);
    s->g.nodes[3].identity.witness = with_witness;
    group_open(&s->g);
    GROUP_UNTIL(&s->g, group_leader(&s->g) == 1);
    group_connect(&s->g, 1, &s->one);
    group_run(&s->g, SK_S);
    order(s, "RULE CREATE health HEALTH");
    order(s, "SPACE ALTER default OPTION waived backup,delivery");
    order(s, "SPACE CREATE other PREFIX other: PROTOCOL raft");
    order(s, "SPACE CREATE merged PREFIX merged: PROTOCOL crdt");
    order(s, "SPACE CREATE local PREFIX local: PROTOCOL primary OPTION nodes 1");
    group_run(&s->g, 2 * SK_S);
    assert_true(is_well(s));
}

static void scene_close(scene *s)
{
    group_run(&s->g, 100 * SK_MS);
    group_disconnect(&s->g, 1, &s->one);
    group_close(&s->g);
}

// `seen[0]` is the space whose frames do not reach node 3.
static enum post starve_3(group *g, const letter *l)
{
    return l->to == 3 && l->frame.kind == SK_FRAME_PROTOCOL && l->frame.space == g->seen[0] ? POST_LOSE : POST_DELIVER;
}

static void check_return_of_3(scene *s, size_t index)
{
    group *g = &s->g;
    const sk_space *ours = g->nodes[1].w.node->spaces.list[index];
    g->seen[0] = ours->id;
    g->post = starve_3;
    for (int i = 0; i < 3000; i++) { // its troubles of the time alone take a while to end
        group_turn(g);
        assert_false(is_well(s));
    }
    assert_true(verdict_has(s, 1, "\"news\":[\"Node 3 is catching up\"]"));
    assert_true(verdict_has(s, 2, "Node 3 is catching up"));
    assert_false(verdict_has(s, 1, "\"alarm\":true"));
    uint64_t goal = ours->applied;
    g->post = NULL;
    GROUP_UNTIL(g, is_well(s));
    assert_true(g->nodes[3].w.node->spaces.list[index]->applied >= goal);
}

static void all_is_well_only_once_a_restarted_node_has_caught_up(void **state)
{
    for (size_t index = SK_SPACE_SYSTEM; index <= SK_SPACE_DEFAULT + 1; index++) {
        scene s;
        scene_open(&s, false);
        group_stop(&s.g, 3);
        order(&s, "INCR missed");
        order(&s, "INCR other:missed");
        group_start(&s.g, 3);
        check_return_of_3(&s, index);
        scene_close(&s);
    }
}

static void or_one_that_was_cut_off(void **state)
{
    scene s;
    scene_open(&s, false);
    for (sk_node_id id = 1; id <= 2; id++) group_unlink(&s.g, id, 3);
    order(&s, "INCR missed");
    group_run(&s.g, 5 * SK_S);
    for (sk_node_id id = 1; id <= 2; id++) group_link(&s.g, id, 3);
    check_return_of_3(&s, SK_SPACE_DEFAULT);
    scene_close(&s);
}

static void a_node_that_trails_under_load_does_not_spoil_it(void **state)
{
    scene s;
    scene_open(&s, false);
    sim_disk_config *disk = sim_disk_knobs(s.g.nodes[3].w.disk);
    disk->sync_min = disk->sync_max = 50 * SK_MS;
    bool has_trailed = false;
    for (int i = 0; i < 300; i++) {
        order(&s, "INCR count");
        has_trailed |= group_space(&s.g, 3)->applied < group_space(&s.g, 1)->applied;
        assert_true(is_well(&s));
    }
    assert_true(has_trailed);
    scene_close(&s);
}

static void nor_does_a_witness_or_a_learner(void **state)
{
    for (int with_witness = 0; with_witness < 2; with_witness++) {
        scene s;
        scene_open(&s, with_witness);
        if (!with_witness) order(&s, "NODE DEMOTE 3");
        for (sk_node_id id = 2; id <= 3; id++) {
            group_run(&s.g, SK_S);
            group_stop(&s.g, id);
            group_start(&s.g, id);
            order(&s, "INCR missed");
            GROUP_UNTIL(&s.g, is_well(&s));
        }
        group_run(&s.g, 5 * SK_S);
        assert_true(is_well(&s));
        scene_close(&s);
    }
}

static void without_a_leader_nobody_is_said_to_catch_up(void **state)
{
    scene s;
    scene_open(&s, false);
    for (sk_node_id id = 2; id <= 3; id++) group_stop(&s.g, id);
    group_run(&s.g, 5 * SK_S);
    assert_false(is_well(&s) || verdict_has(&s, 1, "catching up"));
    scene_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(all_is_well_only_once_a_restarted_node_has_caught_up),
        cmocka_unit_test(or_one_that_was_cut_off),
        cmocka_unit_test(a_node_that_trails_under_load_does_not_spoil_it),
        cmocka_unit_test(nor_does_a_witness_or_a_learner),
        cmocka_unit_test(without_a_leader_nobody_is_said_to_catch_up),
    };
    return cmocka_run_group_tests_name("rolling_restart", tests, NULL, NULL);
}
