// A peer needs a snapshot from a node that keeps replacing its snapshots, because a client writes without a pause.
#include "node/engine/engine.h"
#include "test/support/group.h"

enum { LOG_ENTRIES = 8, TURNS_MAX = 5000 };

typedef struct site {
    group g;
    connection writer;
} site;

static sk_engine *engine_of(site *s, sk_node_id id)
{
    return sk_engine_of(s->g.nodes[id].w.node->spaces.list[SK_SPACE_FIRST_ID]);
}

static void turn_with_writes(site *s)
{
    if (s->writer.resumed) feed(&s->g.nodes[1].w, &s->writer);
    if (sk_client_idle(s->writer.client)) group_send(&s->g, 1, &s->writer, "INCR s:n");
    group_turn(&s->g);
}

static void write_until_snapshots(site *s, uint64_t more)
{
    uint64_t count = engine_of(s, 1)->snapshots_taken + more;
    for (int i = 0; i < TURNS_MAX && engine_of(s, 1)->snapshots_taken < count; i++) turn_with_writes(s);
    assert_int_equal(engine_of(s, 1)->snapshots_taken, count);
}

// Node 3 is cut off, and behind the log of node 1.
static void site_open(site *s, const char *create)
{
    group *g = &s->g;
    group_prepare(g, 3);
    for (sk_node_id id = 1; id <= 3; id++) {
        g->nodes[id].config.limits.log_entries_max = LOG_ENTRIES;
        g->nodes[id].config.limits.window_bytes_max = 1024;
    }
    group_open(g);
    GROUP_UNTIL(g, group_leader(g) == 1);
    group_connect(g, 1, &s->writer);
    assert_string_equal(group_ask(g, 1, &s->writer, create), "+OK\r\n");
    assert_string_equal(group_ask(g, 1, &s->writer, "INCR s:n"), ":1\r\n");
    GROUP_UNTIL(g, g->nodes[3].w.node->spaces.count > SK_SPACE_FIRST_ID);
    GROUP_UNTIL(g, engine_of(s, 3)->space.applied == engine_of(s, 1)->space.applied);
    assert_true(sk_space_leads(&engine_of(s, 1)->space));
    sim_disk_config *disk = sim_disk_knobs(g->nodes[1].w.disk);
    disk->sync_min = disk->sync_max = 3 * SK_MS;
    for (sk_node_id id = 1; id <= 2; id++) group_unlink(g, id, 3);
    write_until_snapshots(s, 4);
}

static void site_close(site *s)
{
    GROUP_UNTIL(&s->g, sk_client_idle(s->writer.client));
    GROUP_UNTIL(&s->g, engine_of(s, 3)->space.applied == engine_of(s, 1)->space.applied);
    assert_int_equal(sk_space_digest(&engine_of(s, 3)->space), sk_space_digest(&engine_of(s, 1)->space));
    group_disconnect(&s->g, 1, &s->writer);
    group_close(&s->g);
}

// `seen` counts the offers.
static enum post keep_accepts(group *g, const letter *l)
{
    if (l->frame.space != SK_SPACE_FIRST_ID) return POST_DELIVER;
    g->seen[l->to] += l->frame.kind == SK_FRAME_SNAPSHOT_OFFER;
    return l->frame.kind == SK_FRAME_SNAPSHOT_ACCEPT ? POST_KEEP : POST_DELIVER;
}

// Node 3 returns `delay` turns after a snapshot, and each of its answers takes until there is a newer one.
static void return_after(const char *create, int delay)
{
    site s;
    site_open(&s, create);
    group *g = &s.g;
    for (int i = 0; i < delay; i++) turn_with_writes(&s);
    g->post = keep_accepts;
    for (sk_node_id id = 1; id <= 2; id++) group_link(g, id, 3);
    for (int i = 0; i < 10 && !engine_of(&s, 3)->snapshots_installed; i++) {
        group_release(g);
        write_until_snapshots(&s, 2);
    }
    assert_int_equal(engine_of(&s, 3)->snapshots_installed, 1);
    assert_int_equal(g->seen[3], 1);
    g->post = NULL;
    group_release(g);
    site_close(&s);
}

// The delays cover every step of writing a snapshot, such as the one between removing the last and being done.
static void return_at_any_time(const char *create)
{
    for (int delay = 0; delay < 8 * LOG_ENTRIES; delay++) return_after(create, delay);
}

static void N09_a_follower_gets_the_snapshot_that_it_was_offered(void **state)
{
    return_at_any_time("SPACE CREATE s PREFIX s: PROTOCOL raft");
}

static void N09_and_so_does_a_backup(void **state)
{
    return_at_any_time("SPACE CREATE s PREFIX s: PROTOCOL primary OPTION nodes 1,3 min-copies 1");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(N09_a_follower_gets_the_snapshot_that_it_was_offered),
        cmocka_unit_test(N09_and_so_does_a_backup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
