// Whole nodes while seats are first recorded, or change hands.
#include "test/support/group.h"

static const sk_catalogue *catalogue_of(group *g, sk_node_id id)
{
    return &g->nodes[id].w.node->spaces.cache.known;
}

static void create_space_r(group *g)
{
    sk_space_record record = {.name = "r", .protocol = "raft", .phase = SK_PHASE_ACTIVE, .prefix = sk_slice_text("r/")};
    sk_buffer create = {0};
    sk_catalogue_write_create(&create, &record);
    sk_engine *system = sk_engine_of(g->nodes[1].w.node->spaces.list[SK_SPACE_SYSTEM]);
    sk_engine_submit_encoded(system, NULL, 0, 2, sk_buffer_slice(&create));
    sk_buffer_deinit(&create);
}

static const sk_space_record *space_r(group *g)
{
    return sk_catalogue_by_name(catalogue_of(g, 1), sk_slice_text("r"));
}

static void space_r_begins_without(group *g, sk_node_id absent)
{
    connection c;
    group_stop(g, absent);
    GROUP_UNTIL(g, !sk_catalogue_under_way(catalogue_of(g, 1)));
    group_connect(g, 1, &c);
    assert_string_equal(group_ask(g, 1, &c, "SET r/a 1"), "+OK\r\n");
    group_disconnect(g, 1, &c);
}

// Leaves node 3 stopped. `fresh` is its identity as group_prepare made it.
static void replace_disk_of_3(group *g, sk_identity fresh)
{
    group_stop(g, 3);
    sim_disk_close(g->nodes[3].w.disk);
    sk_prng prng;
    sk_prng_init(&prng, 33);
    g->nodes[3].w.disk = sim_disk_open(prng, NULL);
    assert_int_equal(sk_identity_found(sim_disk_face(g->nodes[3].w.disk), &fresh), 0);
    g->nodes[3].config.seed++; // for another mark
}

// The CREATE is ordered before the catalogue has any seats. Without them the space would need every founder's vote.
static void a_space_created_at_the_founding_needs_only_a_majority(void **state)
{
    group g;
    group_prepare(&g, 3);
    group_open(&g);
    create_space_r(&g);
    GROUP_UNTIL(&g, group_facts(&g, 1).applied && space_r(&g));
    space_r_begins_without(&g, 3);
    group_close(&g);
}

static enum post keep_default_space(group *g, const letter *l)
{
    return l->frame.kind == SK_FRAME_PROTOCOL && l->frame.space == SK_SPACE_DEFAULT ? POST_KEEP : POST_DELIVER;
}

// The CREATE waits for its fence in the default space meanwhile.
static void a_space_counts_a_directory_that_got_its_seat_during_the_create(void **state)
{
    group g;
    group_prepare(&g, 3);
    for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].config.seat_timeout = 100 * SK_MS;
    sk_identity fresh = g.nodes[3].identity;
    group_open(&g);
    GROUP_UNTIL(&g, catalogue_of(&g, 1)->seat_count == 3);
    g.post = keep_default_space;
    create_space_r(&g);
    GROUP_UNTIL(&g, space_r(&g));
    replace_disk_of_3(&g, fresh);
    group_start(&g, 3);
    GROUP_UNTIL(&g, sk_catalogue_seat(catalogue_of(&g, 1), 3)->times);
    assert_false(sk_space_record_is_open(space_r(&g)));
    g.post = NULL;
    group_release(&g);
    GROUP_UNTIL(&g, sk_space_record_is_open(space_r(&g)));
    space_r_begins_without(&g, 2);
    group_close(&g);
}

static sk_mark seat_of_3(group *g)
{
    const sk_space *space = group_space(g, 1);
    return space->protocol->peer_status(space->replica, 3).seat;
}

static enum post lose_appends_to_3(group *g, const letter *l)
{
    if (l->to != 3 || l->frame.kind != SK_FRAME_PROTOCOL || l->frame.space != SK_SPACE_DEFAULT) return POST_DELIVER;
    sk_buffer text = {0};
    bool append = group_space(g, 1)->protocol->describe(l->frame.payload, &text).topic == SK_MESSAGE_DATA;
    sk_buffer_deinit(&text);
    return append ? POST_LOSE : POST_DELIVER;
}

// A directory with an empty log does not know that it has no seat. If its request were ordered, it would be numbered as
// one of the previous holder, whose own requests could then be taken for stale or repeated ones.
static void no_request_is_ordered_for_a_vacant_seat(void **state)
{
    group g;
    connection c;
    group_prepare(&g, 3);
    for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].config.seat_timeout = SK_S;
    sk_identity fresh = g.nodes[3].identity;
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_run(&g, SK_S);
    replace_disk_of_3(&g, fresh);
    g.post = lose_appends_to_3;
    group_start(&g, 3);
    GROUP_UNTIL(&g, !seat_of_3(&g));
    group_connect(&g, 3, &c);
    assert_int_equal(group_ask(&g, 3, &c, "INCR n")[0], '-');
    g.post = NULL;
    GROUP_UNTIL(&g, seat_of_3(&g));
    assert_string_equal(group_ask(&g, 3, &c, "INCR n"), ":1\r\n");
    group_disconnect(&g, 3, &c);
    group_close(&g);
}

static void a_new_cluster_waits_for_no_timeout(void **state)
{
    group g;
    group_prepare(&g, 3);
    sk_ns began = g.now;
    group_open(&g);
    GROUP_UNTIL(&g, group_facts(&g, 1).applied);
    assert_true(g.now - began < g.nodes[1].config.timing.election_min / 2);
    group_close(&g);
}

static void link_3_from(group *g, const char *address)
{
    group_unlink(g, 1, 3);
    sk_node_peer_seen(g->nodes[1].w.node, 3, address);
    group_link(g, 1, 3);
}

// What `skein member replace 3` and the new machine's join do.
static void redeem_token_for_3(group *g)
{
    sk_node *node = g->nodes[1].w.node;
    sk_member_change change = {.token = {.node = 3, .replaces = 3, .uses = 1, .expires_ms = 1}, .number = 7};
    for (change.verb = SK_CHANGE_TOKEN; change.verb <= SK_CHANGE_JOIN; change.verb++) {
        sk_buffer request = {0};
        change.founding = node->spaces.list[SK_SPACE_SYSTEM]->status.founding;
        sk_catalogue_write_member(&request, &change, &node->members.table);
        sk_engine_submit_encoded(sk_engine_of(node->spaces.list[SK_SPACE_SYSTEM]), NULL, 0, 2,
                                 sk_buffer_slice(&request));
        sk_buffer_deinit(&request);
    }
    GROUP_UNTIL(g, sk_member_joined_with(&node->members.table, change.number) == 3);
}

enum token_use { NO_TOKEN, TOKEN, TOKEN_BUT_HOLDER_RETURNS };

// How long the holder of node 3's seat is protected from a new directory at this address.
static sk_ns holder_keeps_seat_for(const char *address, enum token_use token)
{
    group g;
    group_prepare(&g, 3);
    for (sk_node_id id = 1; id <= 3; id++) g.nodes[id].config.seat_timeout = 2 * SK_S;
    sk_identity fresh = g.nodes[3].identity;
    group_open(&g);
    group_run(&g, 100 * SK_MS);
    link_3_from(&g, "10.0.0.3:7380");
    sk_mark holder = seat_of_3(&g);
    if (token != NO_TOKEN) redeem_token_for_3(&g);
    if (token == TOKEN_BUT_HOLDER_RETURNS) link_3_from(&g, "10.0.0.3:7380");
    replace_disk_of_3(&g, fresh);
    sk_node_peer_seen(g.nodes[1].w.node, 3, address);
    sk_ns began = g.now;
    group_start(&g, 3);
    GROUP_UNTIL(&g, seat_of_3(&g) != holder);
    sk_ns took = g.now - began;
    group_close(&g);
    return took;
}

static void a_seat_moves_sooner_at_the_holders_own_address(void **state)
{
    assert_in_range(holder_keeps_seat_for("10.0.0.3:7380", NO_TOKEN), 200 * SK_MS, 400 * SK_MS);
    assert_true(holder_keeps_seat_for("10.0.0.9:7380", NO_TOKEN) >= 2 * SK_S);
}

static void a_seat_moves_sooner_to_a_machine_that_joins_in_its_holders_place(void **state)
{
    assert_in_range(holder_keeps_seat_for("10.0.0.9:7380", TOKEN), 200 * SK_MS, 400 * SK_MS);
    assert_true(holder_keeps_seat_for("10.0.0.9:7380", TOKEN_BUT_HOLDER_RETURNS) >= 2 * SK_S);
}

static void R18_a_copy_that_links_first_yields_to_the_original(void **state)
{
    group g;
    char why[200];
    sk_hello original;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_run(&g, SK_S);
    sk_node *node = g.nodes[1].w.node;
    sk_node_hello(g.nodes[3].w.node, &original);
    sk_hello copy = original, second_copy = original;
    copy.mark += 1;
    second_copy.mark += 2;
    sk_node_peer_up(node, &copy);
    assert_int_equal(sk_node_peer_judge(node, &second_copy, why, sizeof why), SK_EFOREIGN);
    assert_int_equal(sk_node_peer_judge(node, &original, why, sizeof why), 0);
    sk_node_peer_up(node, &original);
    assert_int_equal(sk_node_peer_judge(node, &copy, why, sizeof why), SK_EFOREIGN);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_space_created_at_the_founding_needs_only_a_majority),
        cmocka_unit_test(a_space_counts_a_directory_that_got_its_seat_during_the_create),
        cmocka_unit_test(no_request_is_ordered_for_a_vacant_seat),
        cmocka_unit_test(a_new_cluster_waits_for_no_timeout),
        cmocka_unit_test(a_seat_moves_sooner_at_the_holders_own_address),
        cmocka_unit_test(a_seat_moves_sooner_to_a_machine_that_joins_in_its_holders_place),
        cmocka_unit_test(R18_a_copy_that_links_first_yields_to_the_original),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
