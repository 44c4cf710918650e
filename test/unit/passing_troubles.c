// A trouble with the disk is reported while it lasts, and ends when its cause does. Three whole nodes on simulated disks.
#include "test/support/group.h"

enum { SEGMENT = 16 * 1024, VALUE = 1000 };

typedef struct scene {
    group g;
    connection one; // to node 1, which leads
} scene;

// Ends when the snapshots that it has caused are written.
static void fill(scene *s, int writes, int keys)
{
    char line[VALUE + 40];
    for (int i = 0; i < writes; i++) {
        snprintf(line, sizeof line, "SET k%d %0*d", i % keys, VALUE, i);
        assert_string_equal(group_ask(&s->g, 1, &s->one, line), "+OK\r\n");
    }
    group_run(&s->g, 200 * SK_MS);
}

static void scene_open(scene *s)
{
    group_prepare(&s->g, 3);
    for (sk_node_id id = 1; id <= 3; id++) {
        sk_node_config *config = &s->g.nodes[id].config;
        config->wal.segment_size = SEGMENT;
        config->wal.size_max = 16 * SEGMENT;
        config->limits.log_entries_max = 60;
        config->limits.window_bytes_max = 4 * VALUE;
    }
    group_open(&s->g);
    GROUP_UNTIL(&s->g, group_leader(&s->g) == 1);
    group_connect(&s->g, 1, &s->one);
    fill(s, 1, 1); // the founding needs all three
}

static void scene_close(scene *s)
{
    group_run(&s->g, 100 * SK_MS); // a file that is being closed is freed when the disk answers
    group_disconnect(&s->g, 1, &s->one);
    group_close(&s->g);
}

static sim_disk *disk_of(scene *s, sk_node_id id)
{
    return s->g.nodes[id].w.disk;
}

static bool says(scene *s, sk_node_id id, const char *text)
{
    connection c;
    group_connect(&s->g, id, &c);
    bool found = strstr(group_ask(&s->g, id, &c, "INFO"), text);
    group_disconnect(&s->g, id, &c);
    return found;
}

// No snapshot can cover the last entry, and nothing is written after its copy.
static void entries_copied_forward_free_a_damaged_segment(void **state)
{
    scene s;
    scene_open(&s);
    fill(&s, 3, 3);
    for (sk_node_id id = 2; id <= 3; id++) group_stop(&s.g, id);
    assert_int_equal(group_ask(&s.g, 1, &s.one, "SET a 2")[0], '-');
    assert_true(sim_disk_flip(disk_of(&s, 1), "wal/0000000000000001.wal", 1000, 1));
    group_ask(&s.g, 1, &s.one, "SCRUB START");
    GROUP_UNTIL(&s.g, sim_disk_file(disk_of(&s, 1), "lost/0000000000000001.wal").size);
    assert_false(says(&s, 1, "file_damaged"));
    scene_close(&s);
}

static bool has_caught_up(scene *s, sk_node_id id)
{
    return group_space(&s->g, id)->applied == group_space(&s->g, 1)->applied;
}

static void spares_give_way_to_a_snapshot_from_a_peer(void **state)
{
    scene s;
    scene_open(&s);
    fill(&s, 300, 1);
    assert_true(sk_wal_stats_of(s.g.nodes[3].w.node->engines.wal).spares >= 1);
    group_stop(&s.g, 3);
    fill(&s, 600, 20);
    group_start(&s.g, 3);
    uint64_t needed = sk_engine_of(group_space(&s.g, 1))->snapshot.size;
    sim_disk_knobs(disk_of(&s, 3))->capacity = sim_disk_used(disk_of(&s, 3)) + needed - SEGMENT / 4;
    GROUP_UNTIL(&s.g, has_caught_up(&s, 3));
    scene_close(&s);
}

static void a_bad_snapshot_that_a_peer_needs_is_replaced(void **state)
{
    for (int harm = 0; harm < 3; harm++) {
        scene s;
        scene_open(&s);
        group_stop(&s.g, 3);
        fill(&s, 600, 20);
        char name[64];
        snprintf(name, sizeof name, "snap/%08x-%016llx.snap", SK_SPACE_DEFAULT,
                 (unsigned long long)group_facts(&s.g, 1).snapshot_position);
        sim_disk *disk = disk_of(&s, 1);
        assert_true(harm == 0   ? sim_disk_lose(disk, name)
                    : harm == 1 ? sim_disk_cut(disk, name, 5000)
                                : sim_disk_flip(disk, name, 5000, 1));
        group_start(&s.g, 3);
        GROUP_UNTIL(&s.g, has_caught_up(&s, 3));
        scene_close(&s);
    }
}

// The peer gets a snapshot instead, but the file would cost this node its vote at the next start.
static void a_bad_segment_that_a_peer_needs_is_replaced(void **state)
{
    scene s;
    scene_open(&s);
    group_stop(&s.g, 3);
    fill(&s, 40, 20);
    assert_true(sim_disk_flip(disk_of(&s, 1), "wal/0000000000000002.wal", 5000, 1));
    group_start(&s.g, 3);
    GROUP_UNTIL(&s.g, has_caught_up(&s, 3) && sim_disk_file(disk_of(&s, 1), "lost/0000000000000002.wal").size);
    scene_close(&s);
}

// Each pass finds the files bad and has them written again, and the peer's next request raises the next alarm.
static void repairs_that_do_not_help_are_not_repeated_at_once(void **state)
{
    scene s;
    scene_open(&s);
    group_stop(&s.g, 3);
    fill(&s, 600, 20);
    sim_disk_rule(disk_of(&s, 1), SIM_DISK_FAIL, 1u << SK_DISK_READ, 1, SIM_DISK_FOREVER, SK_EIO);
    group_start(&s.g, 3);
    group_run(&s.g, 120 * SK_S);
    assert_in_range(s.g.nodes[1].w.node->scrub.counts.passes, 1, 3);
    sim_disk_rules_clear(disk_of(&s, 1));
    GROUP_UNTIL(&s.g, has_caught_up(&s, 3));
    scene_close(&s);
}

static void snapshots_that_fail_are_a_trouble(void **state)
{
    for (int received = 0; received < 2; received++) {
        scene s;
        scene_open(&s);
        if (received) {
            group_stop(&s.g, 3);
            fill(&s, 600, 20);
            group_start(&s.g, 3);
        }
        sim_disk_rule(disk_of(&s, 3), SIM_DISK_FAIL, 1u << SK_DISK_MAKE_FOLDER, 1, 1000, SK_EIO); // spares the log
        if (!received) fill(&s, 100, 20);
        GROUP_UNTIL(&s.g, says(&s, 3, "troubles:snapshot_failing\r"));
        assert_true(says(&s, 3, "rdb_last_bgsave_status:err"));
        sim_disk_rules_clear(disk_of(&s, 3));
        GROUP_UNTIL(&s.g, says(&s, 3, "troubles:\r"));
        assert_true(says(&s, 3, "rdb_last_bgsave_status:ok"));
        scene_close(&s);
    }
}

static void a_lack_of_descriptors_is_not_blamed_on_the_disk(void **state)
{
    scene s;
    scene_open(&s);
    sim_disk_rule(disk_of(&s, 3), SIM_DISK_FAIL, 1u << SK_DISK_CREATE, 1, 1000, SK_EMFILE);
    fill(&s, 30, 20);
    GROUP_UNTIL(&s.g, says(&s, 3, "troubles:no_descriptors\r"));
    sim_disk_rules_clear(disk_of(&s, 3));
    GROUP_UNTIL(&s.g, says(&s, 3, "troubles:\r"));
    scene_close(&s);
}

static void a_node_starts_on_a_full_disk(void **state)
{
    scene s;
    scene_open(&s);
    for (sk_node_id id = 2; id <= 3; id++) group_stop(&s.g, id);
    static const uint8_t zeros[SEGMENT]; // the reserve is never synced, so the simulated power cut has taken it
    sim_disk_put(disk_of(&s, 3), "wal/reserve", sk_slice_make(zeros, sizeof zeros));
    sim_disk_knobs(disk_of(&s, 3))->capacity = sim_disk_used(disk_of(&s, 3));
    group_start(&s.g, 3);
    GROUP_UNTIL(&s.g, group_ask(&s.g, 1, &s.one, "SET a 2")[0] == '+');
    scene_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(entries_copied_forward_free_a_damaged_segment),
        cmocka_unit_test(spares_give_way_to_a_snapshot_from_a_peer),
        cmocka_unit_test(a_bad_snapshot_that_a_peer_needs_is_replaced),
        cmocka_unit_test(a_bad_segment_that_a_peer_needs_is_replaced),
        cmocka_unit_test(repairs_that_do_not_help_are_not_repeated_at_once),
        cmocka_unit_test(snapshots_that_fail_are_a_trouble),
        cmocka_unit_test(a_lack_of_descriptors_is_not_blamed_on_the_disk),
        cmocka_unit_test(a_node_starts_on_a_full_disk),
    };
    return cmocka_run_group_tests_name("passing_troubles", tests, NULL, NULL);
}
