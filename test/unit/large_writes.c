// What large values cost the disk: whole pages that can bypass the cache, and no snapshot more than is due.
#include "store/pages.h"
#include "test/support/group.h"

typedef struct watched_disk {
    sk_disk face;
    sk_disk *real;
    uint64_t all, direct; // bytes written
} watched_disk;

static void watch_submit(sk_disk *face, sk_disk_request *request)
{
    watched_disk *disk = SK_CONTAINER(face, watched_disk, face);
    bool whole = ((uintptr_t)request->bytes.data | request->bytes.size | request->offset) % SK_PAGE_SIZE == 0;
    if (request->op == SK_DISK_WRITE) disk->all += request->bytes.size;
    if (request->op == SK_DISK_WRITE && request->uncached && whole) disk->direct += request->bytes.size;
    sk_disk_submit(disk->real, request);
}

static int64_t watch_run(sk_disk *face, sk_disk_request *request)
{
    return sk_disk_run(SK_CONTAINER(face, watched_disk, face)->real, request);
}

static void set(group *g, connection *from, int key, size_t size)
{
    sk_buffer_printf(&from->input, "*3\r\n$3\r\nSET\r\n$2\r\n%02d\r\n$%zu\r\n", key, size);
    memset(sk_buffer_reserve(&from->input, size), 'a' + key, size);
    from->input.size += size;
    assert_string_equal(group_ask(g, 1, from, ""), "+OK\r\n");
}

static sk_engine *engine_of(group *g, sk_node_id id)
{
    return sk_engine_of(group_space(g, id));
}

static void log_and_snapshot_are_written_in_pages(void **state)
{
    enum { SIZE = 700001, KEYS = 9 };
    static const sk_disk_ops ops = {.submit = watch_submit, .run = watch_run};
    group g;
    connection c;
    char problem[256];
    group_prepare(&g, 1);
    group_open(&g);
    group_stop(&g, 1);
    group_node *n = &g.nodes[1];
    watched_disk disk = {.face.ops = &ops, .real = sim_disk_face(n->w.disk)};
    assert_int_equal(sk_identity_load(disk.real, &n->identity), 0);
    assert_int_equal(sk_node_open(&n->w.node, &n->config, &n->identity, &n->w.host, &disk.face, &n->w.sink, g.now,
                                  problem, sizeof problem),
                     0);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_connect(&g, 1, &c);
    for (size_t size = 1; size < 9000; size += 250) {
        disk.direct = 0;
        set(&g, &c, 0, size);
        assert_true(disk.direct > size);
    }
    for (int key = 0; key < KEYS; key++) set(&g, &c, key, SIZE);
    assert_true(disk.direct > KEYS * SIZE);

    disk.all = disk.direct = 0;
    engine_of(&g, 1)->snapshot_wanted = true;
    sk_space_touch(group_space(&g, 1));
    GROUP_UNTIL(&g, engine_of(&g, 1)->snapshots_taken == 1);
    assert_true(disk.all > KEYS * SIZE && disk.direct > disk.all * 3 / 4);
    group_disconnect(&g, 1, &c);

    group_stop(&g, 1);
    group_start(&g, 1);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    assert_true(engine_of(&g, 1)->snapshot.size > KEYS * SIZE);
    group_connect(&g, 1, &c);
    assert_string_equal(group_ask(&g, 1, &c, "GETRANGE 08 700000 -1"), "$1\r\ni\r\n");
    group_disconnect(&g, 1, &c);
    group_close(&g);
}

static void a_log_that_gets_long_during_a_snapshot_needs_no_other(void **state)
{
    group g;
    connection c;
    group_prepare(&g, 3);
    g.nodes[3].config.limits.log_bytes_max = 10000;
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_connect(&g, 1, &c);
    set(&g, &c, 0, 9000);
    group_run(&g, 200 * SK_MS);
    sk_engine *engine = engine_of(&g, 3);
    g.nodes[3].disk_stopped = engine->snapshot_wanted = true;
    sk_space_touch(&engine->space);
    GROUP_UNTIL(&g, engine->job.writer);
    set(&g, &c, 1, 2000);
    GROUP_UNTIL(&g, engine->space.applied == group_space(&g, 1)->applied);
    g.nodes[3].disk_stopped = false;
    group_run(&g, SK_S);
    assert_int_equal(engine->snapshots_taken, 1);
    set(&g, &c, 2, 9000);
    GROUP_UNTIL(&g, engine->snapshots_taken == 2);
    group_disconnect(&g, 1, &c);
    group_close(&g);
}

static sk_engine *last_engine_of(group *g, sk_node_id id)
{
    const sk_spaces *spaces = &g->nodes[id].w.node->spaces;
    return sk_engine_of(spaces->list[spaces->count - 1]);
}

// A primary replica asks only once for each beginning of its log.
static void a_snapshot_that_was_overtaken_answers_no_request(void **state)
{
    group g;
    connection c;
    group_prepare(&g, 3);
    g.nodes[3].config.limits.log_bytes_max = 10000;
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_connect(&g, 1, &c);
    const char *create = "SPACE CREATE p PREFIX 0 PROTOCOL primary OPTION nodes 1,2,3";
    assert_string_equal(group_ask(&g, 1, &c, create), "+OK\r\n");
    group_run(&g, 3 * SK_S);
    set(&g, &c, 0, 10);
    group_run(&g, 200 * SK_MS);
    sk_engine *slow = last_engine_of(&g, 3);
    assert_false(sk_space_leads(&slow->space));
    slow->snapshot_wanted = true;
    slow->job.after = UINT64_MAX; // holds the snapshot up
    sk_space_touch(&slow->space);
    GROUP_UNTIL(&g, slow->job.writer);

    for (sk_node_id id = 1; id <= 2; id++) group_unlink(&g, id, 3);
    group_run(&g, 3 * SK_S);
    for (int i = 0; i < 20; i++) set(&g, &c, 1, 1 << 20); // more than the primary keeps in memory
    group_run(&g, 200 * SK_MS);
    for (sk_node_id id = 1; id <= 2; id++) {
        last_engine_of(&g, id)->snapshot_wanted = true;
        sk_space_touch(&last_engine_of(&g, id)->space);
    }
    group_run(&g, SK_S);
    for (sk_node_id id = 1; id <= 2; id++) group_link(&g, id, 3);
    GROUP_UNTIL(&g, slow->snapshots_installed);

    set(&g, &c, 2, 11000);
    uint64_t too_long = last_engine_of(&g, 1)->space.applied;
    GROUP_UNTIL(&g, slow->space.applied >= too_long);
    slow->job.after = 0;
    GROUP_UNTIL(&g, slow->snapshots_taken);
    set(&g, &c, 3, 10);
    GROUP_UNTIL(&g, slow->snapshot.position >= too_long);
    group_disconnect(&g, 1, &c);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(log_and_snapshot_are_written_in_pages),
        cmocka_unit_test(a_log_that_gets_long_during_a_snapshot_needs_no_other),
        cmocka_unit_test(a_snapshot_that_was_overtaken_answers_no_request),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
