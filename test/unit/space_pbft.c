// Whole nodes with a pbft space: what the node layer must not take a peer's word for. Node 4 is the liar.
#include "test/support/group.h"

#include "node/engine/byzantine.h"
#include "node/space/rights.h"
#include "node/space/untrusted.h"
#include "redis/transaction.h"
#include "sim/base/stub_signer.h"
#include "sim/config/shapes.h"

enum { SEGMENT_SIZE = 64 * 1024 };

static sk_engine *engine_at(group *g, sk_node_id id)
{
    sk_space *space = sk_spaces_find(&g->nodes[id].w.node->spaces, SK_SPACE_FIRST_ID);
    return space ? sk_engine_of(space) : NULL;
}

// The replies to these lines must contain `wanted`.
static void answers(group *g, sk_node_id id, const char *lines, const char *wanted)
{
    connection c;
    group_connect(g, id, &c);
    const char *reply = group_ask(g, id, &c, lines);
    if (!strstr(reply, wanted)) fail_msg("%.60s: %s", lines, reply);
    group_disconnect(g, id, &c);
}

static void create_space(group *g)
{
    group_prepare(g, 4);
    for (sk_node_id id = 1; id <= 4; id++) {
        g->nodes[id].config.signer = sim_stub_signer(id);
        g->nodes[id].config.limits.window_bytes_max = 600;
        g->nodes[id].config.wal.segment_size = SEGMENT_SIZE;
        g->nodes[id].config.wal.size_max = 4 * SEGMENT_SIZE;
    }
    group_open(g);
    answers(g, 1, "SET x 1", "+OK");
    sim_swarm swarm;
    sim_swarm_draw(&swarm, 1, &(sim_swarm_options){.protocol = "pbft", .nodes = 4});
    char line[SIM_SWARM_CREATE_MAX + 64];
    snprintf(line, sizeof line, "SPACE CREATE data PREFIX d PROTOCOL pbft %s", swarm.create);
    answers(g, 1, line, "+OK");
}

static void open_owners(group *g)
{
    create_space(g);
    answers(g, 4, "SET da 1", "+OK");
}

static void order_as_liar(group *g, sk_envelope envelope)
{
    sk_buffer bytes = {0};
    envelope.flags |= SK_ENVELOPE_ORIGIN;
    envelope.number = 1;
    envelope.boot = g->now;
    envelope.clock_ms = (uint64_t)1 << 50;
    sk_envelope_write(&bytes, &envelope);
    uint64_t before = engine_at(g, 1)->space.applied;
    sk_engine_step(engine_at(g, 4),
                   (sk_event){.kind = SK_EVENT_SUBMIT, .submit = {.request = 1, .command = sk_buffer_slice(&bytes)}});
    sk_buffer_deinit(&bytes);
    GROUP_UNTIL(g, engine_at(g, 1)->space.applied > before);
}

static void B22_a_liar_can_do_no_more_than_a_client(void **state)
{
    group g;
    open_owners(&g);
    answers(&g, 1, "EXPIRE da 100", ":1");
    sk_buffer bytes = {0};
    sk_slice words[] = {sk_slice_text("DEL"), sk_slice_text("a")};
    sk_command_encode(&bytes, 2, words);
    order_as_liar(&g, (sk_envelope){.origin = 2, .command = sk_buffer_slice(&bytes)}); // in another's name
    sk_buffer_clear(&bytes);
    sk_transaction_begin(&bytes);
    sk_transaction_add(&bytes, 2, words);
    sk_transaction_end_given(&bytes, 0, sk_slice_text("+OK\r\n"));
    order_as_liar(&g, (sk_envelope){.origin = 4, .command = sk_buffer_slice(&bytes)}); // as a script's result
    sk_buffer_clear(&bytes);
    sk_controls_write_close(&bytes, 99, true);
    order_as_liar(&g, (sk_envelope){.origin = 4, .flags = SK_ENVELOPE_CONTROL, .command = sk_buffer_slice(&bytes)});
    order_as_liar(&g, (sk_envelope){.origin = 4, .flags = SK_ENVELOPE_CONTROL});
    bytes.data[0] = SK_ORDER_CALL;
    order_as_liar(&g, (sk_envelope){.origin = 4, .flags = SK_ENVELOPE_CONTROL, .command = sk_buffer_slice(&bytes)});
    sk_buffer_deinit(&bytes);
    answers(&g, 2, "INCR da", ":2");
    group_close(&g);
}

static void B09_a_liar_cannot_pile_up_replies(void **state)
{
    group g;
    open_owners(&g);
    sk_buffer bytes = {0};
    sk_envelope envelope = {.flags = SK_ENVELOPE_ORIGIN, .origin = 4, .boot = 1};
    const sk_dedup *dedup = &engine_at(&g, 1)->space.dedup;
    while (envelope.number++ < 2 * SK_BUNDLE_COUNT_MAX) {
        sk_buffer_clear(&bytes);
        sk_envelope_write(&bytes, &envelope);
        sk_engine_step(engine_at(&g, 4), (sk_event){.kind = SK_EVENT_SUBMIT,
                                                    .submit = {.request = 1, .command = sk_buffer_slice(&bytes)}});
        // Its replica takes one bundle at a time.
        if (envelope.number % SK_BUNDLE_COUNT_MAX == 0) GROUP_UNTIL(&g, sk_dedup_last(dedup, 4, 1) == envelope.number);
    }
    sk_buffer_deinit(&bytes);
    assert_int_equal(dedup->list[dedup->count - 1].replies.count, SK_BUNDLE_COUNT_MAX);
    group_close(&g);
}

// Node 2 has time for two requests in each turn.
static void B09_a_costly_batch_is_spread_over_turns(void **state)
{
    group g;
    open_owners(&g);
    sk_engine *slow = engine_at(&g, 2);
    slow->env->config.turn_work_max = 1;
    sk_buffer command = {0}, bytes = {0};
    sk_command_encode(&command, 3, (sk_slice[]){sk_slice_text("INCRBY"), sk_slice_text("a"), sk_slice_text("1")});
    sk_envelope envelope = {.flags = SK_ENVELOPE_ORIGIN, .origin = 4, .boot = 9, .command = sk_buffer_slice(&command)};
    while (envelope.number++ < 1000) {
        sk_buffer_clear(&bytes);
        sk_envelope_write(&bytes, &envelope);
        sk_engine_step(engine_at(&g, 4), (sk_event){.kind = SK_EVENT_SUBMIT,
                                                    .submit = {.request = 1, .command = sk_buffer_slice(&bytes)}});
    }
    sk_buffer_deinit(&bytes);
    sk_buffer_deinit(&command);
    GROUP_UNTIL(&g, slow->backlog.partial);
    slow->snapshot_wanted = true;
    answers(&g, 2, "INCR x", ":2"); // another space
    for (int i = 0; i < 20; i++) answers(&g, 1, "INCR db", ":");
    assert_true(slow->backlog.partial && !slow->snapshot.position);
    assert_true(slow->backlog.handed < engine_at(&g, 1)->space.applied);
    answers(&g, 2, "GET da", "1001");
    GROUP_UNTIL(&g, slow->snapshot.position);
    group_stop(&g, 2);
    group_start(&g, 2);
    answers(&g, 2, "GET da", "1001");
    group_close(&g);
}

static void B22_a_peers_answer_is_ignored(void **state)
{
    group g;
    connection c;
    open_owners(&g);
    group_connect(&g, 2, &c);
    group_send(&g, 2, &c, "INCR da");
    sk_engine *victim = engine_at(&g, 2);
    GROUP_UNTIL(&g, victim->pending.proposals.sent.count);
    sk_buffer answer = {0};
    sk_write_varint(&answer, victim->pending.proposals.life);
    sk_buffer_append(&answer, "\1\0\4:7\r\n", 7); // number, no error, reply
    sk_engine_receive(victim, sk_members_peer(victim->members, 4),
                      &(sk_frame){.kind = SK_FRAME_ANSWER, .payload = sk_buffer_slice(&answer)});
    sk_buffer_deinit(&answer);
    GROUP_UNTIL(&g, c.output.size);
    assert_true(group_heard(&c, ":2\r\n"));
    group_disconnect(&g, 2, &c);
    group_close(&g);
}

static enum post only_the_liars_snapshot(group *g, const letter *l)
{
    if (l->from == 2 && l->to == 3) return POST_LOSE;
    return l->frame.kind == SK_FRAME_SNAPSHOT_OFFER && l->from != 4 ? POST_LOSE : POST_DELIVER;
}

static void take_snapshot(group *g, sk_node_id id)
{
    sk_engine *engine = engine_at(g, id);
    engine->snapshot_wanted = engine->snapshot_damaged = true;
    sk_space_touch(&engine->space);
    GROUP_UNTIL(g, !engine->snapshot_damaged);
    group_turn(g);
}

// The liar signs the true digest, and sends a well-formed file of the same size with another state.
static void B08_a_false_snapshot_replaces_nothing(void **state)
{
    group g;
    open_owners(&g);
    group_stop(&g, 3);
    for (int i = 0; i < 8; i++) answers(&g, 1, "INCR da", ":");
    group_run(&g, 200 * SK_MS);
    for (sk_node_id id = 1; id <= 4; id *= 2) take_snapshot(&g, id);
    engine_at(&g, 4)->space.clock.applied_ms += 1000 * 1000;
    take_snapshot(&g, 4);
    g.post = only_the_liars_snapshot;
    group_start(&g, 3);
    sk_engine *victim = engine_at(&g, 3);
    for (int i = 0; i < 300 && !victim->transfers.failures && !victim->snapshot.position; i++) group_run(&g, SK_S / 10);
    assert_int_equal(victim->transfers.failures, 1);
    assert_int_equal(victim->snapshot.position, 0);
    g.post = NULL;
    GROUP_UNTIL(&g, victim->snapshots_installed);
    answers(&g, 3, "GET da", "$1\r\n9");
    group_close(&g);
}

// A write to node 3's log fails before the space's first record is on disk. The other three commit without it.
static void B15_no_snapshot_is_taken_before_the_first_record(void **state)
{
    group g;
    create_space(&g);
    GROUP_UNTIL(&g, engine_at(&g, 3));
    sk_engine *engine = engine_at(&g, 3);
    sim_disk_rule(g.nodes[3].w.disk, SIM_DISK_FAIL, 1u << SK_DISK_WRITE, 1, 1, SK_EIO);
    answers(&g, 4, "SET da 1", "+OK");
    GROUP_UNTIL(&g, engine->space.applied && sk_wal_is_resting(engine->all->wal));
    engine->snapshot_wanted = true;
    sk_space_touch(&engine->space);
    for (int i = 0; i < 20; i++) group_turn(&g);
    assert_int_equal(engine->durable_number, 0);
    group_stop(&g, 3);
    group_stop(&g, 2);
    group_start(&g, 3);
    GROUP_UNTIL(&g, engine_at(&g, 3));
    assert_false(engine_at(&g, 3)->space.status.recovering);
    answers(&g, 1, "INCR da", ":2");
    group_close(&g);
}

// Node 3 votes for a write, and is stopped. Returns its disk.
static sim_disk *stop_a_voter(group *g)
{
    open_owners(g);
    group_run(g, SK_S);
    group_stop(g, 3);
    return g->nodes[3].w.disk;
}

// Node 3's disk fails one kind of request for a while. It must say that it is healing for as long as its next start
// would cost it the vote, because the owner takes the next node away on its word.
static void heal_despite(group *g, unsigned ops)
{
    sim_disk *disk = g->nodes[3].w.disk;
    group_start(g, 3);
    sim_disk_rule(disk, SIM_DISK_FAIL, ops, 1, SIM_DISK_FOREVER, SK_EIO);
    GROUP_UNTIL(g, engine_at(g, 3) && !engine_at(g, 3)->space.status.recovering);
    group_run(g, 5 * SK_S);
    assert_true(g->nodes[3].w.node->engines.healing);
    sim_disk_rules_clear(disk);
    GROUP_UNTIL(g, !g->nodes[3].w.node->engines.healing);
    group_stop(g, 3);
    group_stop(g, 2);
    group_start(g, 3);
    assert_false(engine_at(g, 3)->space.status.recovering);
    answers(g, 1, "INCR da", ":2");
    group_close(g);
}

static void B15_a_node_is_healing_until_the_mark_of_damage_is_gone(void **state)
{
    group g;
    assert_true(sim_disk_flip(stop_a_voter(&g), "wal/0000000000000001.wal", 1000, 1));
    heal_despite(&g, 1u << SK_DISK_UNLINK);
}

static void B15_a_node_is_healing_until_its_list_of_spaces_is_written(void **state)
{
    group g;
    assert_true(sim_disk_flip(stop_a_voter(&g), "spaces", 20, 1));
    heal_despite(&g, 1u << SK_DISK_RENAME);
}

// Nothing of the space is left on node 3, so only the mark of damage tells that it has ever voted. The power fails
// again when the list of spaces is back, but the space has no record yet.
static void forget_the_space(bool list_is_gone, bool has_key)
{
    group g;
    sim_disk *disk = stop_a_voter(&g);
    assert_true(list_is_gone ? sim_disk_lose(disk, "spaces") : sim_disk_flip(disk, "spaces", 20, 1));
    for (size_t i = sim_disk_file_count(disk); i-- > 0;) {
        if (strstr(sim_disk_file_name(disk, i), ".wal")) sim_disk_lose(disk, sim_disk_file_name(disk, i));
    }
    if (!has_key) g.nodes[3].config.signer = sim_stub_signer(5);
    group_start(&g, 3);
    assert_null(engine_at(&g, 3));
    GROUP_UNTIL(&g, engine_at(&g, 3));
    sim_disk_rule(disk, SIM_DISK_FAIL, 1u << SK_DISK_WRITE, 1, SIM_DISK_FOREVER, SK_EIO);
    group_run(&g, SK_S);
    assert_int_equal(engine_at(&g, 3)->durable_number, 0);
    group_stop(&g, 3);
    sim_disk_rules_clear(disk);
    g.nodes[3].config.signer = sim_stub_signer(3);
    group_start(&g, 3);
    assert_true(engine_at(&g, 3)->space.status.recovering);
    GROUP_UNTIL(&g, !g.nodes[3].w.node->engines.healing);
    answers(&g, 3, "INCR da", ":2");
    group_close(&g);
}

static void B15_a_space_that_is_lost_with_the_list_does_not_vote_as_new(void **state)
{
    forget_the_space(false, true);
    forget_the_space(true, true);
    forget_the_space(false, false); // a halted replica does not call itself recovering
}

// Returns once node 3 has applied it, which needs no disk of its own.
static void order_large_request(group *g)
{
    char line[SEGMENT_SIZE / 4];
    snprintf(line, sizeof line, "DEL d%0*d", (int)sizeof line - 8, 0);
    answers(g, 1, line, ":0");
    GROUP_UNTIL(g, engine_at(g, 3)->space.applied == engine_at(g, 1)->space.applied);
}

// If a power cut left the snapshot without those COMMITs, node 3 could bring no other member to its position.
static void B06_a_snapshot_waits_for_its_commits_while_the_log_is_slow(void **state)
{
    group g;
    open_owners(&g);
    group_run(&g, SK_S);
    sk_engine *engine = engine_at(&g, 3);
    g.nodes[3].disk_stopped = true;
    while (!sk_wal_is_behind(engine->all->wal)) order_large_request(&g);
    engine->snapshot_wanted = true;
    sk_space_touch(&engine->space);
    group_run(&g, 20 * SK_MS);
    assert_non_null(engine->job.image);
    g.nodes[3].disk_stopped = false;
    GROUP_UNTIL(&g, engine->snapshot.position == engine->space.applied);
    group_close(&g);
}

// The log has no room for the COMMITs, and may need the snapshot to make some.
static void B06_a_full_log_does_not_hold_up_its_snapshot(void **state)
{
    group g;
    open_owners(&g);
    sk_engine *engine = engine_at(&g, 3);
    sk_wal *wal = engine->all->wal;
    sim_disk *disk = g.nodes[3].w.disk;
    group_run(&g, SK_S);
    sim_disk_rule(disk, SIM_DISK_FAIL, 1u << SK_DISK_CREATE, 1, SIM_DISK_FOREVER, SK_ENOSPC);
    while (sk_wal_bytes_left(wal)) order_large_request(&g);
    group_run(&g, SK_S);
    sim_disk_rules_clear(disk);
    sim_disk_knobs(disk)->capacity = sim_disk_used(disk) + SEGMENT_SIZE / 2;
    engine->snapshot_wanted = true;
    sk_space_touch(&engine->space);
    GROUP_UNTIL(&g, engine->snapshot.position == engine->space.applied);
    assert_true(engine->durable_number < engine->job.after);
    group_close(&g);
}

static void B11_a_call_runs_once_whoever_orders_it(void **state)
{
    group g;
    char line[100];
    open_owners(&g);
    snprintf(line, sizeof line, "SPACE CALL data nonce %lld INCR a", (long long)group_wall_ms(&g) + 2000);
    answers(&g, 1, line, "*3\r\n:1\r\n$4\r\n:2\r\n");
    group_run(&g, 200 * SK_MS);
    take_snapshot(&g, 3);
    group_stop(&g, 3);
    group_start(&g, 3);
    answers(&g, 3, line, "*3\r\n:3\r\n$4\r\n:2\r\n");
    group_run(&g, 2 * SK_S);
    answers(&g, 2, line, "deadline has passed");
    assert_int_equal(engine_at(&g, 2)->byzantine->calls.kept.count, 0);
    answers(&g, 2, "GET da", "$1\r\n2");
    group_close(&g);
}

static void a_call_is_refused_while_the_users_are_unknown(void **state)
{
    group g;
    open_owners(&g);
    sk_space *space = &engine_at(&g, 2)->space;
    sk_buffer refusal = {0};
    sk_reply reply = {.out = &refusal, .resp = 2};
    sk_slice words[] = {sk_slice_text("GET"), sk_slice_text("a")};
    sk_request request = {sk_command_select(2, words, &reply), 2, words};
    assert_true(sk_space_allows_request(space, (sk_caller){.user = SK_USER_ANONYMOUS}, &request, &reply));
    space->all->users->known = false;
    assert_false(sk_space_allows_request(space, (sk_caller){.user = SK_USER_ANONYMOUS}, &request, &reply));
    sk_buffer_deinit(&refusal);
    group_close(&g);
}

static void B21_one_wrong_clock_expires_nothing(void **state)
{
    group g;
    open_owners(&g);
    answers(&g, 2, "EXPIRE da 5", ":1");
    g.nodes[1].wall_error_ms = 3600 * 1000;
    answers(&g, 2, "EXISTS da", ":1");
    answers(&g, 1, "EXISTS da", ":1");
    const sk_space *space = &engine_at(&g, 3)->space;
    GROUP_UNTIL(&g, space->kind->facts(space->machine).keys == 0); // without a request
    group_close(&g);
}

static void transactions_run_and_scripts_are_refused(void **state)
{
    group g;
    open_owners(&g);
    answers(&g, 2, "WATCH da\r\nMULTI\r\nINCR da\r\nGET da\r\nEXEC", "*2\r\n:2\r\n$1\r\n2");
    answers(&g, 2, "MULTI\r\nINCR da\r\nSMEMBERS ds\r\nEXEC", "only writes and @fast reads");
    answers(&g, 2, "MULTI\r\nINCR da\r\nINCR x\r\nEXEC", "CROSSSPACE");
    answers(&g, 1, "SELECT 2\r\nEVAL \"return 1\" 0", "trusts no single node");
    answers(&g, 2, "MULTI\r\nSPACE CALL data nonce 1 INCR a\r\nEXEC", "EXECABORT");
    answers(&g, 3, "PUBLISH dnews hello", ":0");
    answers(&g, 3, "GET da", "$1\r\n2");
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(B22_a_liar_can_do_no_more_than_a_client),
        cmocka_unit_test(B09_a_liar_cannot_pile_up_replies),
        cmocka_unit_test(B09_a_costly_batch_is_spread_over_turns),
        cmocka_unit_test(B22_a_peers_answer_is_ignored),
        cmocka_unit_test(B08_a_false_snapshot_replaces_nothing),
        cmocka_unit_test(B15_no_snapshot_is_taken_before_the_first_record),
        cmocka_unit_test(B15_a_node_is_healing_until_the_mark_of_damage_is_gone),
        cmocka_unit_test(B15_a_node_is_healing_until_its_list_of_spaces_is_written),
        cmocka_unit_test(B15_a_space_that_is_lost_with_the_list_does_not_vote_as_new),
        cmocka_unit_test(B06_a_snapshot_waits_for_its_commits_while_the_log_is_slow),
        cmocka_unit_test(B06_a_full_log_does_not_hold_up_its_snapshot),
        cmocka_unit_test(B11_a_call_runs_once_whoever_orders_it),
        cmocka_unit_test(a_call_is_refused_while_the_users_are_unknown),
        cmocka_unit_test(B21_one_wrong_clock_expires_nothing),
        cmocka_unit_test(transactions_run_and_scripts_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
