// Whole nodes against the lines of the pitfalls (section C) that are the node's: what leaves when, retries, forwarding,
// snapshots on their way, who may be a peer. Each test is named after its line.
#include "store/snapshot_format.h"
#include "node/engine/transfer.h"
#include "test/support/group.h"

static bool of_default(const letter *l, enum sk_frame_kind kind)
{
    return l->frame.kind == kind && l->frame.space == SK_SPACE_DEFAULT;
}

// ---- What waits for the disk ----

// Node 2 hears a candidate and its disk stands still: it has promised nothing yet.
static void R01_a_vote_waits_for_the_disk(void **state)
{
    group g;
    group_prepare(&g, 3);
    g.nodes[2].disk_stopped = true;
    group_open(&g);
    group_run(&g, 3 * SK_S);
    assert_true(group_facts(&g, 2).status.epoch > 0);
    assert_int_equal(group_leader(&g), 0);
    g.nodes[2].disk_stopped = false;
    GROUP_UNTIL(&g, group_leader(&g));
    group_close(&g);
}

// Two acknowledgements wait for the disk, which has finished the first record only.
static void R20_what_is_held_leaves_with_its_own_record(void **state)
{
    group g;
    connection c;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_run(&g, SK_S);
    group_stop(&g, 3);
    group_connect(&g, 1, &c);
    g.nodes[2].disk_stopped = true;
    for (int i = 0; i < 2; i++) { // the second while the first is with the disk
        group_send(&g, 1, &c, "INCR n");
        group_run(&g, 20 * SK_MS);
    }
    assert_int_equal(c.output.size, 0);
    sk_space *space = group_space(&g, 2);
    for (uint64_t before = sk_engine_of(space)->durable_number; sk_engine_of(space)->durable_number == before;) {
        assert_true(sim_disk_step(g.nodes[2].w.disk));
    }
    group_run(&g, 20 * SK_MS);
    assert_true(group_heard(&c, ":1\r\n"));
    g.nodes[2].disk_stopped = false;
    group_run(&g, 20 * SK_MS);
    assert_true(group_heard(&c, ":1\r\n:2\r\n"));
    group_disconnect(&g, 1, &c);
    group_close(&g);
}

// ---- Damage ----

static void twenty_counted(group *g, connection *c)
{
    group_prepare(g, 3);
    group_open(g);
    GROUP_UNTIL(g, group_leader(g) == 1);
    group_connect(g, 1, c);
    for (int i = 0; i < 20; i++) group_ask(g, 1, c, "INCR n");
    group_run(g, SK_S);
}

static void damage_node_2(group *g)
{
    group_stop(g, 2);
    assert_true(sim_disk_flip(g->nodes[2].w.disk, "wal/0000000000000001.wal", 1000, 1));
    group_start(g, 2);
    assert_true(group_facts(g, 2).status.recovering);
}

static void D06_who_lost_a_part_of_its_log_has_no_vote(void **state)
{
    group g;
    connection c;
    twenty_counted(&g, &c);
    group_stop(&g, 3);
    damage_node_2(&g);
    sk_buffer_clear(&c.output);
    group_send(&g, 1, &c, "INCR n");
    group_run(&g, 5 * SK_S);
    assert_int_equal(memcmp(c.output.data, "-UNKNOWN", 8), 0); // one whole node of three is no majority
    assert_int_equal(group_leader(&g), 0);
    group_start(&g, 3);
    GROUP_UNTIL(&g, group_leader(&g) && !group_facts(&g, 2).status.recovering);
    assert_string_equal(group_ask(&g, 1, &c, "INCRBY n 0"), ":21\r\n");
    group_disconnect(&g, 1, &c);
    group_close(&g);
}

// The mark of damage cannot be taken away at first. A power cut later node 2 is not asked to stand aside again (seed
// 21374 of causal).
static void D06_a_mark_that_stays_is_taken_away_later(void **state)
{
    group g;
    connection c;
    twenty_counted(&g, &c);
    damage_node_2(&g);
    sim_disk_rule(g.nodes[2].w.disk, SIM_DISK_FAIL, 1u << SK_DISK_UNLINK, 1, 3, SK_EIO);
    GROUP_UNTIL(&g, !group_facts(&g, 2).status.recovering);
    group_run(&g, SK_S);
    assert_non_null(sim_disk_file(g.nodes[2].w.disk, "wal/damaged").data);
    group_run(&g, 60 * SK_S);
    assert_null(sim_disk_file(g.nodes[2].w.disk, "wal/damaged").data);
    group_stop(&g, 2);
    group_start(&g, 2);
    assert_false(group_facts(&g, 2).status.recovering);
    group_disconnect(&g, 1, &c);
    group_close(&g);
}

// ---- Who may be a peer ----

static void D22_a_node_of_another_cluster_is_no_peer(void **state)
{
    group g;
    char why[200];
    sk_hello hello;
    group_prepare(&g, 3);
    group_open(&g);
    sk_node_hello(g.nodes[2].w.node, &hello);
    assert_int_equal(sk_node_peer_judge(g.nodes[1].w.node, &hello, why, sizeof why), 0);
    for (size_t i = 0; i < sizeof hello.cluster; i++) {
        sk_hello other = hello;
        other.cluster[i] ^= 1;
        other.founding = 1; // it may hold data: nobody is told to empty it
        assert_int_equal(sk_node_peer_judge(g.nodes[1].w.node, &other, why, sizeof why), SK_EFOREIGN);
        assert_string_equal(why, "it belongs to another cluster");
    }
    hello.boot = UINT64_MAX; // O05: were it kept, the true node would be taken for an earlier life of itself for ever
    assert_int_equal(sk_node_peer_judge(g.nodes[1].w.node, &hello, why, sizeof why), SK_EPROTOCOL);
    hello.boot = 1 << 30;
    hello.node = 1;
    assert_int_equal(sk_node_peer_judge(g.nodes[1].w.node, &hello, why, sizeof why), SK_EFOREIGN);
    hello.node = 4;
    assert_int_equal(sk_node_peer_judge(g.nodes[1].w.node, &hello, why, sizeof why), SK_EFOREIGN);
    group_close(&g);
}

// Its certificate is still valid, so it gets as far as the hello.
static void A04_a_removed_node_cannot_list_itself_again(void **state)
{
    group g;
    char why[200];
    sk_hello hello;
    group_prepare(&g, 3);
    group_open(&g);
    sk_node *judge = g.nodes[1].w.node;
    sk_member_table forged = judge->members.table;
    forged.version = 1000;
    sk_buffer bytes = {0};
    sk_member_table_write(&forged, &bytes);
    sk_node_hello(g.nodes[3].w.node, &hello);
    memcpy(hello.members, bytes.data, bytes.size);
    hello.members_size = (uint16_t)bytes.size;
    judge->members.table.removed[0] |= 1 << 3;
    assert_int_equal(sk_node_peer_judge(judge, &hello, why, sizeof why), SK_EFOREIGN);
    assert_int_not_equal(judge->members.table.version, 1000);
    judge->members.table.removed[0] = 0; // a member is believed
    assert_int_equal(sk_node_peer_judge(judge, &hello, why, sizeof why), 0);
    assert_int_equal(judge->members.table.version, 1000);
    sk_buffer_deinit(&bytes);
    group_close(&g);
}

// A directory that was wiped and founded again, or put back from an old copy, says a boot that has been before.
static void R18_an_older_life_is_no_peer(void **state)
{
    group g;
    char why[200];
    sk_hello first, second;
    group_prepare(&g, 3);
    group_open(&g);
    sk_node_hello(g.nodes[3].w.node, &first);
    group_stop(&g, 3);
    group_start(&g, 3);
    sk_node_hello(g.nodes[3].w.node, &second);
    assert_true(second.boot > first.boot);
    assert_int_equal(sk_node_peer_judge(g.nodes[1].w.node, &second, why, sizeof why), 0);
    assert_int_equal(sk_node_peer_judge(g.nodes[1].w.node, &first, why, sizeof why), SK_EPROTOCOL);
    sk_hello other = first; // another directory beside the one that is there
    other.mark++;
    assert_int_equal(sk_node_peer_judge(g.nodes[1].w.node, &other, why, sizeof why), SK_EFOREIGN);
    group_unlink(&g, 1, 3); // and in its place: whatever boot it says
    assert_int_equal(sk_node_peer_judge(g.nodes[1].w.node, &other, why, sizeof why), 0);
    assert_int_equal(sk_node_peer_judge(g.nodes[1].w.node, &first, why, sizeof why), SK_EPROTOCOL);
    assert_non_null(strstr(why, "an outdated copy"));
    group_close(&g);
}

// Node 2 runs, and is put back to how it was before that start. It numbers its requests from 1 in both lives: what the
// second asks for is not taken for what the first has asked.
static void R18_a_copy_of_one_start_ago_is_another_life(void **state)
{
    group g;
    connection c;
    char why[200];
    group_prepare(&g, 3);
    g.post = group_reports_no_run;
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_run(&g, SK_S);
    group_stop(&g, 2);
    sk_prng prng;
    sk_prng_init(&prng, 7);
    sim_disk *copy = sim_disk_crash_image(g.nodes[2].w.disk, prng);
    for (uint64_t life = 1; life <= 3; life++) {
        // Each start has entropy of its own. Some numbers are lower than one that has been seen: those lives are
        // refused.
        g.nodes[2].config.seed = life * 100;
        group_start(&g, 2);
        group_connect(&g, 2, &c);
        char want[20];
        snprintf(want, sizeof want, ":%d\r\n", (int)life);
        GROUP_UNTIL(&g, group_facts(&g, 2).status.leader);
        assert_string_equal(group_ask(&g, 2, &c, "INCR n"), want);
        group_disconnect(&g, 2, &c);
        group_stop(&g, 2);
        sim_disk_roll_back(g.nodes[2].w.disk, copy);
    }
    g.nodes[2].config.seed = 50;
    sk_hello hello;
    group_unlink(&g, 1, 2);
    group_node *n = &g.nodes[2];
    char problem[256];
    assert_int_equal(sk_node_open(&n->w.node, &n->config, &n->identity, &n->w.host, sim_disk_face(n->w.disk),
                                  &n->w.sink, g.now, problem, sizeof problem),
                     0);
    sk_node_hello(n->w.node, &hello);
    assert_int_equal(sk_node_peer_judge(g.nodes[1].w.node, &hello, why, sizeof why), SK_EPROTOCOL);
    sim_disk_close(copy);
    group_close(&g);
}

// ---- Retries ----

static enum post node_2_hears_nothing(group *g, const letter *l)
{
    bool lost = l->to == 2 && (of_default(l, SK_FRAME_PROTOCOL) || of_default(l, SK_FRAME_ANSWER));
    return lost ? POST_LOSE : POST_DELIVER;
}

// The leader dies when the write is committed and its answer is not out: who forwarded it sends it to the next leader.
static void R27_a_retry_after_a_failover_applies_once(void **state)
{
    group g;
    connection at_2, at_3;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_run(&g, SK_S);
    group_connect(&g, 2, &at_2);
    group_connect(&g, 3, &at_3);
    g.post = node_2_hears_nothing;
    group_send(&g, 2, &at_2, "INCR n");
    GROUP_UNTIL(&g, group_facts(&g, 1).keys == 1);
    group_stop(&g, 1);
    g.post = NULL;
    GROUP_UNTIL(&g, at_2.output.size);
    assert_true(group_heard(&at_2, ":1\r\n"));
    assert_string_equal(group_ask(&g, 3, &at_3, "INCRBY n 0"), ":1\r\n");
    assert_true(group_space(&g, 3)->repeats > 0);
    group_disconnect(&g, 2, &at_2);
    group_disconnect(&g, 3, &at_3);
    group_close(&g);
}

static enum post leader_hears_nothing(group *g, const letter *l)
{
    return l->to == 1 && of_default(l, SK_FRAME_PROTOCOL) ? POST_LOSE : POST_DELIVER;
}

// What a leader has put into its log may come to life again with the next one; what it never had may not.
static void R27_unknown_is_not_called_failed(void **state)
{
    group g;
    connection early, late;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_run(&g, SK_S);
    group_connect(&g, 1, &early);
    group_connect(&g, 1, &late);
    g.post = leader_hears_nothing;
    group_send(&g, 1, &early, "INCR n");
    group_turn(&g);
    group_unlink(&g, 1, 2);
    group_unlink(&g, 1, 3);
    GROUP_UNTIL(&g, group_facts(&g, 1).status.role != SK_ROLE_LEADER);
    group_send(&g, 1, &late, "INCR n");
    GROUP_UNTIL(&g, early.output.size && late.output.size);
    assert_int_equal(memcmp(early.output.data, "-UNKNOWN ", 9), 0);
    assert_int_equal(memcmp(late.output.data, "-CLUSTERDOWN ", 13), 0);
    g.post = NULL;
    group_link(&g, 1, 2);
    group_link(&g, 1, 3);
    assert_string_equal(group_ask(&g, 1, &late, "INCRBY n 0"), ":1\r\n"); // the followers had it
    group_disconnect(&g, 1, &early);
    group_disconnect(&g, 1, &late);
    group_close(&g);
}

// ---- Forwarding ----

static enum post answers_to_2_are_late(group *g, const letter *l)
{
    if (l->to == 2 && of_default(l, SK_FRAME_ANSWER)) return POST_KEEP;
    return l->to == 2 && of_default(l, SK_FRAME_PROTOCOL) ? POST_LOSE : POST_DELIVER;
}

static enum post requests_of_2_are_lost(group *g, const letter *l)
{
    if (!of_default(l, SK_FRAME_FORWARD)) return POST_DELIVER;
    g->seen[2]++;
    return POST_LOSE;
}

// Node 2 comes back and numbers its requests anew: an answer to the first one of its earlier life is on the wire.
static void R29_an_answer_to_an_earlier_life_is_dropped(void **state)
{
    group g;
    connection c;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_run(&g, SK_S);
    group_connect(&g, 2, &c);
    g.post = answers_to_2_are_late;
    group_send(&g, 2, &c, "SET k old");
    GROUP_UNTIL(&g, g.kept.count);
    group_disconnect(&g, 2, &c);
    group_stop(&g, 2);
    group_start(&g, 2);
    g.post = requests_of_2_are_lost;
    group_connect(&g, 2, &c);
    group_send(&g, 2, &c, "INCR n");
    GROUP_UNTIL(&g, g.seen[2]);
    group_release(&g);
    group_run(&g, 10 * SK_MS);
    assert_int_equal(c.output.size, 0);
    g.post = NULL;
    GROUP_UNTIL(&g, c.output.size);
    assert_true(group_heard(&c, ":1\r\n"));
    group_disconnect(&g, 2, &c);
    group_close(&g);
}

static enum post node_2_hears_answers_only(group *g, const letter *l)
{
    return l->to == 2 && of_default(l, SK_FRAME_PROTOCOL) ? POST_LOSE : POST_DELIVER;
}

// The leader executes what node 2 asked for in its earlier life, and has by then a request of the new one with the same
// number.
static void R29_an_earlier_life_is_not_answered(void **state)
{
    group g;
    connection c;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_run(&g, SK_S);
    group_connect(&g, 2, &c);
    g.post = leader_hears_nothing; // so nothing is committed
    uint64_t last = group_facts(&g, 1).status.last;
    group_send(&g, 2, &c, "SET k old");
    GROUP_UNTIL(&g, group_facts(&g, 1).status.last == last + 1);
    group_disconnect(&g, 2, &c);
    group_stop(&g, 2);
    group_start(&g, 2);
    group_connect(&g, 2, &c);
    group_send(&g, 2, &c, "INCR n");
    GROUP_UNTIL(&g, group_facts(&g, 1).status.last == last + 2);
    assert_int_equal(group_leader(&g), 1);
    g.post = node_2_hears_answers_only;
    GROUP_UNTIL(&g, c.output.size);
    assert_true(group_heard(&c, ":1\r\n"));
    group_disconnect(&g, 2, &c);
    group_close(&g);
}

static enum post watch_node_2(group *g, const letter *l)
{
    if (l->from == 2 && of_default(l, SK_FRAME_FORWARD)) g->seen[1]++;
    if (l->from == 2 && l->to == 3 && of_default(l, SK_FRAME_ANSWER)) {
        sk_reader reader = sk_reader_make(l->frame.payload);
        sk_read_varint(&reader); // the life
        assert_int_equal(sk_read_varint(&reader), 1);
        assert_int_equal(sk_read_varint(&reader), -SK_ENOTLEADER);
        g->seen[3]++;
    }
    return POST_DELIVER;
}

// Node 3 takes node 2 for the leader: it is told so, and that is all.
static void R29_nothing_is_forwarded_twice(void **state)
{
    group g;
    connection c;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_run(&g, SK_S);
    group_connect(&g, 2, &c);
    sk_buffer payload = {0}, command = {0};
    sk_slice argv[] = {sk_slice_text("INCR"), sk_slice_text("n")};
    sk_command_encode(&command, 2, argv);
    sk_write_varint(&payload, 1); // its life, for all that node 3 cares
    sk_write_varint(&payload, 0);
    sk_write_varint(&payload, 1);
    sk_write_u8(&payload, 2);
    sk_write_sized(&payload, sk_buffer_slice(&command));
    g.post = watch_node_2;
    group_inject(&g, 3, 2, SK_FRAME_FORWARD, &payload);
    group_run(&g, 50 * SK_MS);
    assert_int_equal(g.seen[1], 0);
    assert_int_equal(g.seen[3], 1);
    g.post = NULL;
    assert_string_equal(group_ask(&g, 2, &c, "INCR n"), ":1\r\n");
    sk_buffer_deinit(&payload);
    sk_buffer_deinit(&command);
    group_disconnect(&g, 2, &c);
    group_close(&g);
}

// Its seat was another directory's for a while: what it had sent before comes late, and bears the number of its first
// request since.
static void R29_a_request_of_an_earlier_life_is_not_ordered(void **state)
{
    group g;
    connection c;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_run(&g, SK_S);
    group_connect(&g, 2, &c);
    sk_buffer payload = {0}, command = {0};
    sk_slice argv[] = {sk_slice_text("INCRBY"), sk_slice_text("n"), sk_slice_text("100")};
    sk_command_encode(&command, 3, argv);
    sk_write_varint(&payload, sk_node_identity(g.nodes[2].w.node)->boot + SK_BOOT_MAX + 1);
    sk_write_varint(&payload, 0);
    sk_write_varint(&payload, 1);
    sk_write_u8(&payload, 2);
    sk_write_sized(&payload, sk_buffer_slice(&command));
    group_inject(&g, 1, 2, SK_FRAME_FORWARD, &payload);
    group_run(&g, 50 * SK_MS);
    assert_string_equal(group_ask(&g, 2, &c, "INCR n"), ":1\r\n");
    sk_buffer_deinit(&payload);
    sk_buffer_deinit(&command);
    group_disconnect(&g, 2, &c);
    group_close(&g);
}

// ---- Snapshots on their way ----

static enum post node_3_is_left_behind(group *g, const letter *l)
{
    return l->to == 3 && of_default(l, SK_FRAME_PROTOCOL) ? POST_LOSE : POST_DELIVER;
}

typedef struct carried { // a snapshot of node 2, offered to node 3 and handed over by hand
    sk_snapshot_info info;
    sk_buffer file;
    uint64_t boot;
} carried;

static void pick_up(group *g, carried *snapshot)
{
    *snapshot = (carried){.info = sk_engine_of(group_space(g, 2))->snapshot,
                          .boot = sk_node_identity(g->nodes[2].w.node)->boot};
    assert_true(snapshot->info.position > group_facts(g, 3).applied);
    char name[SK_DISK_NAME_MAX];
    sk_snapshot_name(name, "snap", SK_SPACE_DEFAULT, snapshot->info.position, "snap");
    sk_buffer_append_slice(&snapshot->file, sim_disk_file(g->nodes[2].w.disk, name));
    assert_int_equal(snapshot->file.size, snapshot->info.size);
}

// Node 2 has a snapshot beyond all that node 3 knows; the leader's log still has everything.
static void left_behind(group *g, connection *c, carried *snapshot)
{
    group_prepare(g, 3);
    g->nodes[2].config.limits.log_entries_max = 20;
    group_open(g);
    GROUP_UNTIL(g, group_leader(g) == 1);
    group_connect(g, 1, c);
    group_ask(g, 1, c, "INCR n");
    group_run(g, SK_S);
    g->post = node_3_is_left_behind;
    for (int i = 0; i < 40; i++) group_ask(g, 1, c, "INCR n");
    group_run(g, 100 * SK_MS);
    pick_up(g, snapshot);
    for (int i = 0; i < 5; i++) group_ask(g, 1, c, "INCR n"); // and more behind it
}

static void hand_offer(group *g, const carried *snapshot)
{
    sk_buffer payload = {0};
    sk_write_varint(&payload, snapshot->info.position);
    sk_write_varint(&payload, snapshot->boot);
    sk_write_varint(&payload, snapshot->info.epoch);
    sk_write_varint(&payload, snapshot->info.size);
    group_inject(g, 2, 3, SK_FRAME_SNAPSHOT_OFFER, &payload);
    sk_buffer_deinit(&payload);
    group_turn(g);
}

static void hand_piece(group *g, const carried *snapshot, size_t offset, size_t size)
{
    if (offset >= snapshot->file.size) return;
    if (size > snapshot->file.size - offset) size = snapshot->file.size - offset;
    sk_buffer payload = {0};
    sk_write_varint(&payload, snapshot->info.position);
    sk_write_varint(&payload, snapshot->boot);
    sk_write_varint(&payload, offset);
    sk_buffer_append_slice(&payload, sk_buffer_part(&snapshot->file, offset, size));
    group_inject(g, 2, 3, SK_FRAME_SNAPSHOT_PIECE, &payload);
    sk_buffer_deinit(&payload);
}

// A link that loses frames breaks: without that nobody sends again what it has sent.
static void let_node_3_hear(group *g)
{
    g->post = NULL;
    group_unlink(g, 1, 3);
    group_link(g, 1, 3);
}

static void in_step_again(group *g, connection *c)
{
    let_node_3_hear(g);
    group_ask(g, 1, c, "INCR n");
    GROUP_UNTIL(g, group_facts(g, 3).applied == group_facts(g, 1).applied);
    assert_true(group_facts(g, 3).digest == group_facts(g, 1).digest);
    group_disconnect(g, 1, c);
    group_run(g, 100 * SK_MS); // files that are being closed come back from the disk
    group_close(g);
}

// Its last byte comes when the log has already brought more.
static void N02_a_snapshot_that_the_log_overtook_changes_nothing(void **state)
{
    group g;
    connection c;
    carried snapshot;
    left_behind(&g, &c, &snapshot);
    hand_offer(&g, &snapshot);
    hand_piece(&g, &snapshot, 0, snapshot.file.size - 1);
    group_run(&g, 20 * SK_MS);
    let_node_3_hear(&g);
    GROUP_UNTIL(&g, group_facts(&g, 3).applied > snapshot.info.position);
    hand_piece(&g, &snapshot, snapshot.file.size - 1, 1);
    group_run(&g, 100 * SK_MS);
    assert_true(sk_list_empty(&sk_engine_of(group_space(&g, 3))->transfers.incoming));
    assert_int_equal(sk_engine_of(group_space(&g, 3))->snapshots_installed, 0);
    assert_true(group_facts(&g, 3).applied > snapshot.info.position);
    in_step_again(&g, &c);
    sk_buffer_deinit(&snapshot.file);
}

// The log brings exactly as much as the snapshot has, and the space stays idle.
static void N02_an_unused_snapshot_does_not_pin_the_log(void **state)
{
    group g;
    connection c;
    carried snapshot;
    left_behind(&g, &c, &snapshot);
    GROUP_UNTIL(&g, group_facts(&g, 2).applied == group_facts(&g, 1).applied);
    sk_engine_of(group_space(&g, 2))->snapshot_wanted = true;
    group_run(&g, SK_S);
    sk_buffer_deinit(&snapshot.file);
    pick_up(&g, &snapshot);
    hand_offer(&g, &snapshot);
    let_node_3_hear(&g);
    GROUP_UNTIL(&g, group_facts(&g, 3).applied == snapshot.info.position);
    hand_piece(&g, &snapshot, 0, snapshot.file.size);
    GROUP_UNTIL(&g, sk_engine_of(group_space(&g, 3))->snapshot.position == snapshot.info.position);
    sk_wal *wal = g.nodes[3].w.node->engines.wal;
    assert_true(sk_wal_condemn(wal, sk_wal_current_segment(wal)));
    GROUP_UNTIL(&g, !sk_wal_has_condemned(wal));
    in_step_again(&g, &c);
    sk_buffer_deinit(&snapshot.file);
}

// A replica that has halted takes nothing: its machine must not jump ahead of it (simulator, seed 1020426).
static void N02_a_halted_replica_takes_no_snapshot(void **state)
{
    group g;
    connection c;
    carried snapshot;
    left_behind(&g, &c, &snapshot);
    sk_space *space = group_space(&g, 3);
    enum sk_role role = space->status.role;
    space->status.role = SK_ROLE_HALTED;
    hand_offer(&g, &snapshot);
    assert_true(sk_list_empty(&sk_engine_of(space)->transfers.incoming));
    space->status.role = role;
    in_step_again(&g, &c);
    sk_buffer_deinit(&snapshot.file);
}

// Each piece comes after the one behind it, and twice.
static void N02_pieces_repeated_and_in_the_wrong_order(void **state)
{
    group g;
    connection c;
    carried snapshot;
    left_behind(&g, &c, &snapshot);
    hand_offer(&g, &snapshot);
    for (size_t at = 0; at < snapshot.file.size; at += 64) {
        hand_piece(&g, &snapshot, at + 64, 64);
        hand_piece(&g, &snapshot, at, 64);
        hand_piece(&g, &snapshot, at, 64);
        group_turn(&g);
    }
    group_run(&g, 100 * SK_MS);
    assert_int_equal(sk_engine_of(group_space(&g, 3))->snapshots_installed, 1);
    assert_int_equal(group_facts(&g, 3).applied, snapshot.info.position);
    in_step_again(&g, &c);
    sk_buffer_deinit(&snapshot.file);
}

// A sender that waits for no accept, while the disk takes nothing: what is held in memory for it has a bound.
static void N02_pieces_that_nobody_asked_for_are_not_held(void **state)
{
    group g;
    connection c;
    carried snapshot;
    left_behind(&g, &c, &snapshot);
    snapshot.info.size = 200 * 1024 * 1024;
    hand_offer(&g, &snapshot);
    group_run(&g, 20 * SK_MS);
    sk_buffer_clear(&snapshot.file);
    memset(sk_buffer_reserve(&snapshot.file, 1024 * 1024), 'x', 1024 * 1024);
    g.nodes[3].disk_stopped = true;
    sk_space *space = group_space(&g, 3);
    for (int i = 0; i < 100; i++) {
        sk_buffer payload = {0};
        sk_write_varint(&payload, snapshot.info.position);
        sk_write_varint(&payload, snapshot.boot);
        sk_write_varint(&payload, (uint64_t)i * 1024 * 1024);
        sk_buffer_append(&payload, snapshot.file.data, 1024 * 1024);
        group_inject(&g, 2, 3, SK_FRAME_SNAPSHOT_PIECE, &payload);
        sk_buffer_deinit(&payload);
        group_turn(&g);
    }
    assert_true(sk_transfer_held(sk_engine_of(space)) > 1024 * 1024);
    assert_true(sk_transfer_held(sk_engine_of(space)) < 20 * 1024 * 1024);
    g.nodes[3].disk_stopped = false;
    in_step_again(&g, &c);
    sk_buffer_deinit(&snapshot.file);
}

static uint64_t piece_offset(const letter *l)
{
    sk_reader reader = sk_reader_make(l->frame.payload);
    sk_read_varint(&reader); // position
    sk_read_varint(&reader); // boot
    return sk_read_varint(&reader);
}

// seen[1]: pieces sent; seen[2]: the offset of the last one; seen[3]: the position offered.
static enum post watch_pieces(group *g, const letter *l)
{
    if (l->to == 3 && of_default(l, SK_FRAME_SNAPSHOT_PIECE)) {
        g->seen[1]++;
        g->seen[2] = piece_offset(l);
        return POST_LOSE;
    }
    if (l->to == 3 && of_default(l, SK_FRAME_SNAPSHOT_OFFER)) {
        sk_reader reader = sk_reader_make(l->frame.payload);
        g->seen[3] = sk_read_varint(&reader);
        return POST_LOSE;
    }
    return POST_DELIVER;
}

static void hand_accept(group *g, uint64_t offset)
{
    sk_buffer payload = {0};
    sk_write_varint(&payload, g->seen[3]);
    sk_write_varint(&payload, sk_node_identity(g->nodes[1].w.node)->boot);
    sk_write_u8(&payload, 0);
    sk_write_varint(&payload, offset);
    group_inject(g, 3, 1, SK_FRAME_SNAPSHOT_ACCEPT, &payload);
    sk_buffer_deinit(&payload);
    group_run(g, 20 * SK_MS);
}

// Node 3 was away while node 1 wrote more than its log keeps; `post` sees what happens when it is back.
static void away_for_long(group *g, connection *c, enum post (*post)(group *g, const letter *l))
{
    char line[60 * 1024];
    group_prepare(g, 3);
    for (sk_node_id id = 1; id <= 3; id++) {
        g->nodes[id].config.limits.log_entries_max = 20;
        g->nodes[id].config.limits.window_bytes_max = 256 * 1024;
    }
    g->nodes[1].config.snapshot_inflight_max = SK_TRANSFER_PIECE_SIZE;
    group_open(g);
    GROUP_UNTIL(g, group_leader(g) == 1 && g->nodes[1].w.node->users.known); // founding needs all three
    group_stop(g, 3);
    group_connect(g, 1, c);
    for (int i = 0; i < 60; i++) {
        memset(line, 'x', sizeof line);
        line[snprintf(line, sizeof line, "SET key%d ", i % 10)] = 'x';
        line[sizeof line - 1] = 0;
        group_ask(g, 1, c, line);
    }
    group_run(g, SK_S);
    g->post = post;
    group_start(g, 3);
}

// A receiver had to begin anew: it says an offset below what it had accepted before, and gets all from there.
static void N04_a_receiver_that_lost_pieces_gets_them_again(void **state)
{
    group g;
    connection c;
    away_for_long(&g, &c, watch_pieces);
    GROUP_UNTIL(&g, g.seen[3]);
    for (uint64_t i = 0; i < 4; i++) {
        hand_accept(&g, i * SK_TRANSFER_PIECE_SIZE);
        assert_int_equal(g.seen[1], i + 1);
        assert_int_equal(g.seen[2], i * SK_TRANSFER_PIECE_SIZE);
    }
    hand_accept(&g, SK_TRANSFER_PIECE_SIZE);
    assert_int_equal(g.seen[1], 5);
    assert_int_equal(g.seen[2], SK_TRANSFER_PIECE_SIZE);
    in_step_again(&g, &c);
}

// seen[1]: offers; seen[2]: accepts, of which the first is lost.
static enum post lose_first_accept(group *g, const letter *l)
{
    if (l->to == 3 && of_default(l, SK_FRAME_SNAPSHOT_OFFER)) g->seen[1]++;
    if (l->to == 1 && of_default(l, SK_FRAME_SNAPSHOT_ACCEPT) && g->seen[2]++ == 0) return POST_LOSE;
    return POST_DELIVER;
}

static void N04_an_offer_without_an_answer_is_repeated(void **state)
{
    group g;
    connection c;
    away_for_long(&g, &c, lose_first_accept);
    GROUP_UNTIL(&g, g.seen[2] == 1);
    group_run(&g, SK_TRANSFER_REPEAT / 2);
    assert_int_equal(g.seen[1], 1);
    group_run(&g, SK_TRANSFER_REPEAT);
    assert_int_equal(g.seen[1], 2);
    assert_int_equal(group_facts(&g, 3).applied, group_facts(&g, 1).applied);
    in_step_again(&g, &c);
}

// seen[1]: pieces, of which the second is lost; seen[2]: accepts that say DONE, of which the first is lost.
static enum post lose_piece_and_done(group *g, const letter *l)
{
    if (l->to == 3 && of_default(l, SK_FRAME_SNAPSHOT_PIECE) && ++g->seen[1] == 2) return POST_LOSE;
    if (!of_default(l, SK_FRAME_SNAPSHOT_ACCEPT)) return POST_DELIVER;
    return sk_engine_of(group_space(g, 3))->snapshots_installed && !g->seen[2]++ ? POST_LOSE : POST_DELIVER;
}

static void N04_a_lost_piece_or_last_answer_is_repeated(void **state)
{
    group g;
    connection c;
    away_for_long(&g, &c, lose_piece_and_done);
    GROUP_UNTIL(&g, g.seen[1] == 2);
    group_run(&g, 3 * SK_TRANSFER_REPEAT);
    assert_true(g.seen[2] > 1 && sk_transfers_quiet(sk_engine_of(group_space(&g, 1))));
    in_step_again(&g, &c);
}

// seen[1], seen[2]: pieces from that node. They wait until the test releases them.
static enum post keep_pieces(group *g, const letter *l)
{
    return l->to == 3 && of_default(l, SK_FRAME_SNAPSHOT_PIECE) && ++g->seen[l->from] ? POST_KEEP : POST_DELIVER;
}

// The lead moves during a transfer that takes seconds. The former leader's offers must not start it again and again.
static void N04_two_senders_do_not_displace_each_other_for_ever(void **state)
{
    group g;
    connection c;
    away_for_long(&g, &c, keep_pieces);
    g.nodes[2].w.node->env.config.snapshot_inflight_max = SK_TRANSFER_PIECE_SIZE;
    GROUP_UNTIL(&g, g.seen[1]);
    assert_string_equal(group_ask(&g, 1, &c, "NODE TRANSFER 2 default"), ":1\r\n");
    for (int i = 0; i < 100 && !sk_engine_of(group_space(&g, 3))->snapshots_installed; i++) {
        group_run(&g, SK_TRANSFER_REPEAT / 4);
        group_release(&g);
    }
    assert_true(g.seen[2] > 0 && group_leader(&g) == 2);
    assert_int_equal(sk_engine_of(group_space(&g, 3))->snapshots_installed, 1);
    in_step_again(&g, &c);
}

// Node 3's disk has no room for what it is sent: each try costs the flash as much as there is room for.
static void O25_a_snapshot_that_does_not_fit_is_taken_ever_more_seldom(void **state)
{
    group g;
    connection c;
    away_for_long(&g, &c, NULL);
    sim_disk *disk = g.nodes[3].w.disk;
    sim_disk_knobs(disk)->capacity = sim_disk_used(disk) + 200000;
    group_run(&g, 120 * SK_S);
    const sk_transfers *transfers = &sk_engine_of(group_space(&g, 3))->transfers;
    print_message("figure: a snapshot that does not fit was taken %u times in 120 s\n", transfers->failures);
    assert_in_range(transfers->failures, 2, 15);
    sim_disk_knobs(disk)->capacity = 0;
    group_run(&g, 40 * SK_S);
    in_step_again(&g, &c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(R01_a_vote_waits_for_the_disk),
        cmocka_unit_test(R20_what_is_held_leaves_with_its_own_record),
        cmocka_unit_test(D06_who_lost_a_part_of_its_log_has_no_vote),
        cmocka_unit_test(D06_a_mark_that_stays_is_taken_away_later),
        cmocka_unit_test(D22_a_node_of_another_cluster_is_no_peer),
        cmocka_unit_test(A04_a_removed_node_cannot_list_itself_again),
        cmocka_unit_test(R18_an_older_life_is_no_peer),
        cmocka_unit_test(R18_a_copy_of_one_start_ago_is_another_life),
        cmocka_unit_test(R27_a_retry_after_a_failover_applies_once),
        cmocka_unit_test(R27_unknown_is_not_called_failed),
        cmocka_unit_test(R29_an_answer_to_an_earlier_life_is_dropped),
        cmocka_unit_test(R29_an_earlier_life_is_not_answered),
        cmocka_unit_test(R29_nothing_is_forwarded_twice),
        cmocka_unit_test(R29_a_request_of_an_earlier_life_is_not_ordered),
        cmocka_unit_test(N02_a_snapshot_that_the_log_overtook_changes_nothing),
        cmocka_unit_test(N02_an_unused_snapshot_does_not_pin_the_log),
        cmocka_unit_test(N02_a_halted_replica_takes_no_snapshot),
        cmocka_unit_test(N02_pieces_repeated_and_in_the_wrong_order),
        cmocka_unit_test(N02_pieces_that_nobody_asked_for_are_not_held),
        cmocka_unit_test(N04_a_receiver_that_lost_pieces_gets_them_again),
        cmocka_unit_test(N04_an_offer_without_an_answer_is_repeated),
        cmocka_unit_test(N04_a_lost_piece_or_last_answer_is_repeated),
        cmocka_unit_test(N04_two_senders_do_not_displace_each_other_for_ever),
        cmocka_unit_test(O25_a_snapshot_that_does_not_fit_is_taken_ever_more_seldom),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
