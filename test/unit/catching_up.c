// A follower that has fallen behind, while clients write large values as fast as the other two nodes allow.
// Sizes are a 32nd of the defaults. A read of the disk takes as long as a sync, as it does behind one.
#include "node/engine/transfer.h"
#include "server/report/outage.h"
#include "test/support/group.h"

enum { VALUE = 32 * 1024, INFLIGHT = 4 * VALUE, WINDOW = 16 * VALUE, KEYS = 100, WRITERS_MAX = 8 };

typedef struct site {
    group g;
    connection writers[WRITERS_MAX];
    size_t writer_count;
    unsigned written;
} site;

static void site_open_with(site *s, size_t writers, size_t window_of_3, uint32_t messages)
{
    group *g = &s->g;
    group_prepare(g, 3);
    for (sk_node_id id = 1; id <= 3; id++) {
        sk_limits *limits = &g->nodes[id].config.limits;
        limits->message_bytes_max = VALUE;
        limits->inflight_bytes_max = messages == 1 ? VALUE / 4 : INFLIGHT;
        if (messages) limits->inflight_count_max = messages;
        limits->window_bytes_max = id == 3 ? window_of_3 : WINDOW;
        limits->log_bytes_max = 3 * WINDOW;
    }
    group_open(g);
    GROUP_UNTIL(g, group_leader(g) == 1);
    for (sk_node_id id = 1; id <= 3; id++) {
        sim_disk_config *disk = sim_disk_knobs(g->nodes[id].w.disk);
        disk->read_min = disk->read_max = disk->sync_min = disk->sync_max = 5 * SK_MS;
    }
    s->written = 0;
    s->writer_count = writers;
    for (size_t i = 0; i < writers; i++) {
        group_connect(g, 1, &s->writers[i]);
        sk_buffer_append_text(&s->writers[i].output, "+OK\r\n");
    }
}

static void site_open(site *s, size_t writers)
{
    site_open_with(s, writers, WINDOW, 0);
}

static void site_close(site *s)
{
    group *g = &s->g;
    group_run(g, SK_S);
    assert_int_equal(group_facts(g, 3).digest, group_facts(g, 1).digest);
    for (size_t i = 0; i < s->writer_count; i++) group_disconnect(g, 1, &s->writers[i]);
    group_close(g);
}

// Returns the number of writes.
static unsigned load(site *s, sk_ns time)
{
    unsigned before = s->written;
    for (sk_ns end = s->g.now + time; s->g.now < end; group_turn(&s->g)) {
        for (connection *c = s->writers; c < s->writers + s->writer_count; c++) {
            if (c->resumed) feed(&s->g.nodes[1].w, c);
            if (!c->output.size) continue;
            assert_true(group_heard(c, "+OK\r\n"));
            sk_buffer_clear(&c->output);
            sk_buffer_printf(&c->input, "*3\r\n$3\r\nSET\r\n$2\r\n%02u\r\n$%d\r\n", s->written % KEYS, VALUE);
            memset(sk_buffer_reserve(&c->input, VALUE), (int)('a' + s->written++ % 26), VALUE);
            c->input.size += VALUE;
            group_send(&s->g, 1, c, "");
        }
    }
    return s->written - before;
}

static bool is_near(site *s)
{
    return group_space(&s->g, 3)->applied + s->writer_count >= group_space(&s->g, 1)->applied;
}

static void load_until_near(site *s)
{
    assert_false(is_near(s));
    for (int i = 0; i < 300 && !is_near(s); i++) load(s, 10 * SK_MS);
    assert_true(is_near(s));
}

static bool log_is_kept(site *s)
{
    const sk_status *status = &group_space(&s->g, 1)->status;
    return status->kept < status->first;
}

// `seen` counts the bytes of the protocol's frames.
static enum post count_appends(group *g, const letter *l)
{
    if (l->frame.kind == SK_FRAME_PROTOCOL) g->seen[l->to] += l->frame.payload.size;
    return POST_DELIVER;
}

static void O27_a_follower_gains_on_a_full_load(void **state)
{
    for (size_t writers = 4; writers <= WRITERS_MAX; writers *= 2) {
        site s;
        site_open(&s, writers);
        group *g = &s.g;
        unsigned of_three = load(&s, 300 * SK_MS);
        g->nodes[3].disk_stopped = true;
        assert_true(load(&s, 300 * SK_MS) >= of_three * 9 / 10);
        assert_true(log_is_kept(&s));
        g->nodes[3].disk_stopped = false;
        load_until_near(&s);
        assert_int_equal(group_facts(g, 3).snapshots_installed, 0);
        load(&s, 50 * SK_MS);
        uint64_t fetches = group_facts(g, 1).fetches;
        load(&s, 200 * SK_MS);
        assert_true(fetches && group_facts(g, 1).fetches == fetches && !log_is_kept(&s));
        site_close(&s);
    }
}

static void O27_it_gains_where_few_values_fill_the_window(void **state)
{
    for (uint32_t messages = 1; messages <= 2; messages++) {
        site s;
        site_open_with(&s, 4, WINDOW, messages);
        load(&s, 300 * SK_MS);
        s.g.nodes[3].disk_stopped = true;
        load(&s, 300 * SK_MS);
        s.g.nodes[3].disk_stopped = false;
        load_until_near(&s);
        site_close(&s);
    }
}

static void O27_a_slow_follower_gets_two_windows_at_most(void **state)
{
    site s;
    site_open(&s, 4);
    group *g = &s.g;
    unsigned of_three = load(&s, 300 * SK_MS);
    sim_disk_config *disk = sim_disk_knobs(g->nodes[3].w.disk), fast = *disk;
    disk->sync_min = disk->sync_max = 100 * SK_MS;
    load(&s, 200 * SK_MS);
    g->post = count_appends;
    unsigned written = 0;
    for (int i = 0; i < 6; i++) {
        g->seen[3] = 0;
        written += load(&s, 50 * SK_MS);
        assert_in_range(g->seen[3], 0, 2 * INFLIGHT + VALUE);
    }
    assert_true(written >= of_three * 9 / 10 && group_facts(g, 1).fetches);
    *disk = fast;
    site_close(&s);
}

// Node 3 has room for one value, so it takes nothing of the second append. No third follows that it could reject.
static void O27_what_found_no_room_is_sent_again_at_once(void **state)
{
    site s;
    site_open_with(&s, 2, VALUE, 0);
    group *g = &s.g;
    group_run(g, SK_S);
    assert_int_equal(load(&s, 1), 2);
    group_run(g, g->nodes[1].config.timing.heartbeat_active);
    assert_int_equal(group_space(g, 3)->status.last, group_space(g, 1)->status.last);
    site_close(&s);
}

static void O27_a_small_window_takes_a_whole_message_for_each_sync(void **state)
{
    site s;
    site_open_with(&s, 1, 500, 0);
    group *g = &s.g;
    for (sk_node_id id = 1; id <= 2; id++) group_unlink(g, id, 3);
    for (int i = 0; i < 200; i++) assert_string_equal(group_ask(g, 1, s.writers, "SET k v"), "+OK\r\n");
    uint64_t last = group_space(g, 3)->status.last;
    for (sk_node_id id = 1; id <= 2; id++) group_link(g, id, 3);
    GROUP_UNTIL(g, group_space(g, 3)->status.last > last);
    group_run(g, 50 * SK_MS);
    assert_true(is_near(&s));
    site_close(&s);
}

static enum post silence_3(group *g, const letter *l)
{
    return l->from == 3 || l->to == 3 ? POST_LOSE : POST_DELIVER;
}

static void O27_no_log_is_kept_for_a_silent_follower(void **state)
{
    site s;
    site_open(&s, 4);
    group *g = &s.g;
    load(&s, 50 * SK_MS);
    g->post = silence_3;
    load(&s, 300 * SK_MS);
    assert_true(log_is_kept(&s));
    GROUP_UNTIL(g, !log_is_kept(&s));
    assert_true(sk_peer_linked(&g->nodes[1].w.node->members, 3));
    g->post = NULL;
    GROUP_UNTIL(g, is_near(&s));
    site_close(&s);
}

static enum post count_pieces(group *g, const letter *l)
{
    if (l->frame.kind != SK_FRAME_SNAPSHOT_PIECE) return POST_DELIVER;
    assert_in_range(l->frame.payload.size, 1, SK_TRANSFER_PIECE_SIZE + 30);
    g->seen[l->to] += l->frame.payload.size;
    return POST_DELIVER;
}

static void O27_a_snapshot_travels_faster_than_the_log_grows(void **state)
{
    site s;
    site_open(&s, 4);
    group *g = &s.g;
    load(&s, 50 * SK_MS);
    for (sk_node_id id = 1; id <= 2; id++) group_unlink(g, id, 3);
    load(&s, 500 * SK_MS);
    assert_false(log_is_kept(&s));
    g->post = count_pieces;
    for (sk_node_id id = 1; id <= 2; id++) group_link(g, id, 3);
    unsigned meanwhile = 0;
    for (int i = 0; i < 1000 && g->seen[3] < KEYS * VALUE; i++) meanwhile += load(&s, SK_MS);
    assert_in_range(meanwhile, 1, KEYS / 2);
    load_until_near(&s);
    assert_int_equal(group_facts(g, 3).snapshots_installed, 1);
    site_close(&s);
}

static void never_cut(sk_node_host *host, sk_node_id peer, const char *why)
{
    fail_msg("the link to node %u is cut: %s", peer, why);
}

static void limit_links(site *s)
{
    static sk_node_host_ops ops;
    ops = group_host_ops;
    ops.peer_cut = never_cut;
    s->g.nodes[1].w.host.ops = &ops;
    s->g.nodes[1].w.node->env.config.peer_output_max = 64 * VALUE;
}

static uint64_t applied_in_all(group *g, sk_node_id id)
{
    const sk_spaces *spaces = &g->nodes[id].w.node->spaces;
    uint64_t sum = 0;
    for (size_t i = 0; i < spaces->count; i++) sum += spaces->list[i]->applied;
    return sum;
}

static void O27_many_spaces_do_not_overflow_a_link(void **state)
{
    enum { SPACES = 20, VALUES = 10 };
    site s;
    site_open(&s, 1);
    group *g = &s.g;
    limit_links(&s);
    sk_buffer line = {0};
    for (int i = 0; i < SPACES; i++) {
        sk_buffer_clear(&line);
        sk_buffer_printf(&line, "SPACE CREATE s%d PREFIX s%d: PROTOCOL raft%c", i, i, 0);
        assert_string_equal(group_ask(g, 1, s.writers, (const char *)line.data), "+OK\r\n");
    }
    group_run(g, 2 * SK_S);
    for (sk_node_id id = 1; id <= 2; id++) group_unlink(g, id, 3);
    for (int i = 0; i < SPACES * VALUES; i++) {
        sk_buffer_clear(&line);
        sk_buffer_printf(&line, "*3\r\n$3\r\nSET\r\n$%d\r\ns%d:\r\n$%d\r\n%0*d%c", i % SPACES < 10 ? 3 : 4, i % SPACES,
                         VALUE, VALUE, i, 0);
        assert_string_equal(group_ask(g, 1, s.writers, (const char *)line.data), "+OK\r\n");
    }
    sk_buffer_deinit(&line);
    for (sk_node_id id = 1; id <= 2; id++) group_link(g, id, 3);
    GROUP_UNTIL(g, applied_in_all(g, 3) == applied_in_all(g, 1));
    site_close(&s);
}

// Without the echoes of its marks, a link carries next to nothing.
static enum post keep_echoes_of_3(group *g, const letter *l)
{
    if (l->frame.kind == SK_FRAME_SNAPSHOT_OFFER) g->seen[l->to]++;
    return g->seen[3] && l->from == 3 && l->frame.kind == SK_FRAME_MARKED ? POST_KEEP : POST_DELIVER;
}

static void O27_nor_does_a_large_window_for_snapshots(void **state)
{
    site s;
    site_open(&s, 4);
    group *g = &s.g;
    limit_links(&s);
    g->nodes[1].w.node->env.config.snapshot_inflight_max = 2 * KEYS * VALUE;
    sk_members_peer(&g->nodes[1].w.node->members, 3)->queue.chunk = VALUE;
    for (sk_node_id id = 1; id <= 2; id++) group_unlink(g, id, 3);
    load(&s, 500 * SK_MS);
    g->post = keep_echoes_of_3;
    for (sk_node_id id = 1; id <= 2; id++) group_link(g, id, 3);
    GROUP_UNTIL(g, g->seen[3]);
    group_run(g, 300 * SK_MS);
    g->post = NULL;
    group_release(g);
    GROUP_UNTIL(g, is_near(&s));
    assert_int_equal(group_facts(g, 3).snapshots_installed, 1);
    site_close(&s);
}

static enum post keep_pieces(group *g, const letter *l)
{
    return l->frame.kind == SK_FRAME_SNAPSHOT_PIECE ? POST_KEEP : POST_DELIVER;
}

// The leader stores readings meanwhile, so that time must not become a part of a later outage.
static void a_follower_that_is_behind_knows_that_the_site_stores(void **state)
{
    site s;
    site_open(&s, 4);
    group *g = &s.g;
    for (sk_node_id id = 1; id <= 2; id++) group_unlink(g, id, 3);
    load(&s, 500 * SK_MS);
    assert_false(sk_space_stores(g->nodes[3].w.node, SK_SPACE_DEFAULT, NULL));
    g->post = keep_pieces;
    for (sk_node_id id = 1; id <= 2; id++) group_link(g, id, 3);
    GROUP_UNTIL(g, group_facts(g, 3).only_behind);
    assert_true(sk_space_stores(g->nodes[3].w.node, SK_SPACE_DEFAULT, NULL));
    g->post = NULL;
    group_release(g);
    GROUP_UNTIL(g, is_near(&s));
    site_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(O27_a_follower_gains_on_a_full_load),
        cmocka_unit_test(O27_it_gains_where_few_values_fill_the_window),
        cmocka_unit_test(O27_a_slow_follower_gets_two_windows_at_most),
        cmocka_unit_test(O27_what_found_no_room_is_sent_again_at_once),
        cmocka_unit_test(O27_a_small_window_takes_a_whole_message_for_each_sync),
        cmocka_unit_test(O27_no_log_is_kept_for_a_silent_follower),
        cmocka_unit_test(O27_a_snapshot_travels_faster_than_the_log_grows),
        cmocka_unit_test(O27_many_spaces_do_not_overflow_a_link),
        cmocka_unit_test(O27_nor_does_a_large_window_for_snapshots),
        cmocka_unit_test(a_follower_that_is_behind_knows_that_the_site_stores),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
