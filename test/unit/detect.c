// The failure detectors, alone and on a simulated network.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "detect/probe.h"
#include "sim/study/detectors.h"

static const sk_detect_method *const methods[] = {&sk_detect_timeout, &sk_detect_phi, &sk_detect_swim};
enum { METHOD_COUNT = sizeof methods / sizeof methods[0] };

static sk_monitored *seen(sim_mesh *mesh, uint32_t by, uint32_t id)
{
    return sk_detector_peer(&mesh->nodes[by].detector, id);
}

static size_t count_verdicts(sim_mesh *mesh, enum sk_liveness verdict)
{
    size_t count = 0;
    for (uint32_t by = 1; by <= mesh->count; by++) {
        const sk_detector *detector = &mesh->nodes[by].detector;
        for (size_t i = 0; i < detector->peer_count; i++) count += detector->peers[i].verdict == verdict;
    }
    return count;
}

static void assert_all_alive(sim_mesh *mesh)
{
    assert_int_equal(count_verdicts(mesh, SK_ALIVE), mesh->count * (mesh->count - 1));
}

static void give(sk_detector *detector, uint32_t from, sk_probe_message probe)
{
    sk_buffer message = {0};
    sk_probe_write(&message, &probe);
    sk_detector_receive(detector, detector->now, from, sk_buffer_slice(&message));
    sk_buffer_deinit(&message);
}

// Node 1 hears this from node 2.
static void rumour(sim_mesh *mesh, uint32_t about, enum sk_liveness verdict, uint64_t incarnation)
{
    give(&mesh->nodes[1].detector, 2,
         (sk_probe_message){.kind = SK_PROBE_GOSSIP, .rumour_count = 1, .rumours = {{about, 2, verdict, incarnation}}});
}

static void S01_slow_nodes_accuse_a_twentieth_as_often(void **state)
{
    sim_detection plain = sim_detection_measure(&sk_detect_plain_swim, SIM_SLOW, 32, 6, 1);
    sim_detection careful = sim_detection_measure(&sk_detect_swim, SIM_SLOW, 32, 6, 1);
    assert_true(plain.false_deaths > 100 && 20 * careful.false_deaths <= plain.false_deaths);
    assert_int_equal(careful.missed, 0);
}

static void S01_doubt_rises_and_falls(void **state)
{
    sim_mesh mesh;
    sim_mesh_init(&mesh, &sk_detect_swim, 5, 1);
    mesh.nodes[1].slow_until = 10 * SK_S;
    sim_mesh_run(&mesh, 10 * SK_S);
    assert_true(mesh.nodes[1].detector.swim.doubt > 0);
    for (uint32_t id = 2; id <= 5; id++) assert_int_equal(seen(&mesh, 1, id)->verdict, SK_ALIVE);
    sim_mesh_run(&mesh, 60 * SK_S);
    assert_int_equal(mesh.nodes[1].detector.swim.doubt, 0);
    sim_mesh_deinit(&mesh);
}

static void S02_restarted_nodes_overcome_old_rumours(void **state)
{
    sim_mesh mesh;
    sim_mesh_init(&mesh, &sk_detect_swim, 50, 1);
    for (uint32_t id = 3; id <= 50; id++) rumour(&mesh, id, SK_DEAD, 100);
    for (uint32_t id = 3; id <= 50; id++) sim_mesh_restart(&mesh, id);
    assert_int_equal(count_verdicts(&mesh, SK_DEAD), 48);
    sim_mesh_run(&mesh, 30 * SK_S);
    assert_all_alive(&mesh);
    sim_mesh_deinit(&mesh);
}

static void S03_a_late_alive_revives_nobody(void **state)
{
    sim_mesh mesh;
    sim_mesh_init(&mesh, &sk_detect_swim, 3, 1);
    rumour(&mesh, 3, SK_ALIVE, 1);
    rumour(&mesh, 3, SK_DEAD, 1);
    rumour(&mesh, 3, SK_DEAD, 10);
    rumour(&mesh, 3, SK_ALIVE, 2);
    assert_int_equal(seen(&mesh, 1, 3)->verdict, SK_DEAD);
    rumour(&mesh, 3, SK_ALIVE, 11);
    assert_int_equal(seen(&mesh, 1, 3)->verdict, SK_ALIVE);
    sim_mesh_deinit(&mesh);
}

static void S04_S13_forged_and_replayed_deaths_do_not_last(void **state)
{
    const uint64_t incarnations[] = {7, UINT64_MAX - 1, UINT64_MAX};
    sim_mesh mesh;
    sim_mesh_init(&mesh, &sk_detect_swim, 5, 1);
    for (size_t i = 0; i < 3; i++) {
        rumour(&mesh, 1, SK_DEAD, incarnations[i]);
        rumour(&mesh, 3, SK_DEAD, incarnations[i]);
        assert_int_equal(seen(&mesh, 1, 3)->verdict, SK_DEAD);
        sim_mesh_run(&mesh, 30 * SK_S);
        rumour(&mesh, 3, SK_DEAD, 7);
        assert_all_alive(&mesh);
    }
    sim_mesh_deinit(&mesh);
}

static void fail_on_change(sim_mesh *mesh, uint32_t observer, uint32_t about, enum sk_liveness verdict)
{
    fail_msg("%u calls %u %s", observer, about, sk_liveness_name(verdict));
}

static void S06_a_one_way_cut_is_seen_and_accuses_nobody(void **state)
{
    for (uint32_t pair = 0; pair < 25; pair++) {
        uint32_t from = pair / 5 + 1, to = pair % 5 + 1;
        if (from == to) continue;
        sim_mesh mesh;
        sim_mesh_init(&mesh, &sk_detect_swim, 5, pair);
        mesh.changed = fail_on_change;
        mesh.nodes[to].deaf_to = from;
        sim_mesh_run(&mesh, 120 * SK_S);
        assert_false(seen(&mesh, to, from)->link.heard);
        assert_true(seen(&mesh, from, to)->link.heard && seen(&mesh, from, to)->link.loss_ppm > 500000);
        sim_mesh_deinit(&mesh);
    }
}

static void S06_flaps_are_damped(void **state)
{
    sk_link_quality link = {0};
    for (int flap = 1; flap <= 20; flap++) {
        sk_link_quality_connect(&link, true);
        sk_link_quality_connect(&link, false);
        for (int i = 0; i < 5; i++) sk_link_quality_tick(&link);
        assert_int_equal(link.flapping, flap >= 3);
    }
    for (int i = 0; i < 90; i++) sk_link_quality_tick(&link);
    assert_false(link.flapping);
}

static void S07_small_clusters_see_a_crash(void **state)
{
    for (uint32_t i = 0; i < 2 * METHOD_COUNT; i++) {
        sim_mesh mesh;
        sim_mesh_init(&mesh, methods[i / 2], 2 + i % 2, i);
        sim_mesh_run(&mesh, 60 * SK_S);
        assert_all_alive(&mesh);
        assert_in_range(seen(&mesh, 1, 2)->link.round_trip, 2 * SK_MS, 20 * SK_MS);
        mesh.nodes[2].down = true;
        sim_mesh_run(&mesh, 15 * SK_S);
        assert_int_equal(count_verdicts(&mesh, SK_DEAD), mesh.count - 1);
        sim_mesh_deinit(&mesh);
    }
}

static void S08_only_the_caller_changes_the_peers(void **state)
{
    sim_mesh mesh;
    sim_mesh_init(&mesh, &sk_detect_swim, 3, 1);
    sk_detector *detector = &mesh.nodes[1].detector;
    sk_detector_remove(detector, 3);
    rumour(&mesh, 3, SK_ALIVE, 5);
    sim_mesh_run(&mesh, 30 * SK_S);
    assert_null(seen(&mesh, 1, 3));
    sk_detector_add(detector, 3);
    sk_detector_connect(detector, mesh.now, 3, true);
    sim_mesh_run(&mesh, 30 * SK_S);
    assert_all_alive(&mesh);
    sim_mesh_deinit(&mesh);
}

static void S09_islands_merge_after_an_hour(void **state)
{
    for (size_t i = 0; i < METHOD_COUNT; i++) {
        sim_mesh mesh;
        sim_mesh_init(&mesh, methods[i], 4, 1);
        mesh.nodes[1].side = 1;
        mesh.nodes[2].side = 2;
        sim_mesh_run(&mesh, 3600 * SK_S);
        assert_int_equal(count_verdicts(&mesh, SK_DEAD), 10);
        mesh.nodes[1].side = mesh.nodes[2].side = 0;
        sim_mesh_run(&mesh, 30 * SK_S);
        assert_all_alive(&mesh);
        sim_mesh_deinit(&mesh);
    }
}

static void S10_S11_gossip_is_bounded_in_a_large_flapping_cluster(void **state)
{
    enum { NODES = 200, SECONDS = 40 };
    sim_mesh mesh;
    sim_mesh_init(&mesh, &sk_detect_swim, NODES, 1);
    sim_mesh_run(&mesh, SK_S);
    mesh.messages = 0;
    mesh.nodes[NODES].down = true;
    for (uint32_t second = 0; second < SECONDS; second++) {
        for (uint32_t id = 1; id <= NODES / 20; id++) mesh.nodes[id].side = (second + id) / 5 % 2 ? id : 0;
        sim_mesh_run(&mesh, SK_S);
    }
    assert_true(mesh.messages <= 5 * NODES * SECONDS && mesh.message_size_max <= 100);
    assert_int_equal(seen(&mesh, 150, NODES)->verdict, SK_DEAD);
    sim_mesh_deinit(&mesh);
}

static void S12_random_bytes_do_no_lasting_harm(void **state)
{
    sim_mesh mesh;
    sim_mesh_init(&mesh, &sk_detect_swim, 3, 1);
    for (int i = 0; i < 20000; i++) {
        uint8_t bytes[48];
        size_t size = (size_t)sk_prng_below(&mesh.prng, sizeof bytes);
        for (size_t k = 0; k < size; k++)
            bytes[k] = (uint8_t)sk_prng_below(&mesh.prng, i % 4 ? 3 + (uint64_t)i % 2 : 256);
        sk_detector_receive(&mesh.nodes[1].detector, mesh.now, 2, sk_slice_make(bytes, size));
    }
    sim_mesh_run(&mesh, 120 * SK_S);
    assert_all_alive(&mesh);
    sim_mesh_deinit(&mesh);
}

static void S15_own_suspension_accuses_nobody(void **state)
{
    for (size_t i = 0; i < METHOD_COUNT; i++) {
        sim_detection result = sim_detection_measure(methods[i], SIM_PAUSED, 5, 9, 1);
        assert_int_equal(result.false_suspicions + result.false_deaths, 0);
    }
}

// Node 2 answers after this many seconds. Returns for how many of them it was not dead.
static int answer_after(sk_detector *detector, int seconds)
{
    int patient = 0;
    for (int i = 0; i < seconds; i++) {
        patient += detector->peers[0].verdict != SK_DEAD;
        sk_detector_tick(detector, detector->now + SK_S);
    }
    give(detector, 2, (sk_probe_message){.kind = SK_PROBE_ACK, .origin = 1, .target = 2});
    return patient;
}

static void S15_S16_phi_adapts_within_limits(void **state)
{
    sk_detector detector;
    sk_detector_init(&detector, &sk_detect_phi, 1, SK_S, 1, 0);
    sk_detector_add(&detector, 2);
    assert_int_equal(answer_after(&detector, 100), 7); // no history: 2 s + 7.03 * 0.6 s
    for (int i = 0; i < 100; i++) answer_after(&detector, 2);
    assert_int_equal(answer_after(&detector, 1000), 7); // no variance
    assert_int_equal(answer_after(&detector, 100), 7);  // the outage was no sample
    for (int i = 0; i < 100; i++) answer_after(&detector, 2 + i % 2 * 2);
    assert_in_range(answer_after(&detector, 100), 10, 11); // 3 s + 7.03 * 1 s
    for (int i = 40; i < 2000; i += 1 + i / 200) assert_true(answer_after(&detector, i / 10) <= 21);
    sk_detector_deinit(&detector);
}

static void methods_can_be_mixed(void **state)
{
    sim_mesh mesh;
    sim_mesh_init(&mesh, &sk_detect_swim, 3, 1);
    mesh.nodes[2].down = mesh.nodes[3].down = true;
    sim_mesh_run(&mesh, 120 * SK_S);
    assert_int_equal(count_verdicts(&mesh, SK_DEAD), 2);
    for (uint32_t id = 2; id <= 3; id++) {
        mesh.method = methods[id - 2];
        sim_mesh_restart(&mesh, id);
    }
    sim_mesh_run(&mesh, 10 * SK_S);
    assert_all_alive(&mesh);
    sim_mesh_deinit(&mesh);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(S01_slow_nodes_accuse_a_twentieth_as_often),
        cmocka_unit_test(S01_doubt_rises_and_falls),
        cmocka_unit_test(S02_restarted_nodes_overcome_old_rumours),
        cmocka_unit_test(S03_a_late_alive_revives_nobody),
        cmocka_unit_test(S04_S13_forged_and_replayed_deaths_do_not_last),
        cmocka_unit_test(S06_a_one_way_cut_is_seen_and_accuses_nobody),
        cmocka_unit_test(S06_flaps_are_damped),
        cmocka_unit_test(S07_small_clusters_see_a_crash),
        cmocka_unit_test(S08_only_the_caller_changes_the_peers),
        cmocka_unit_test(S09_islands_merge_after_an_hour),
        cmocka_unit_test(S10_S11_gossip_is_bounded_in_a_large_flapping_cluster),
        cmocka_unit_test(S12_random_bytes_do_no_lasting_harm),
        cmocka_unit_test(S15_own_suspension_accuses_nobody),
        cmocka_unit_test(S15_S16_phi_adapts_within_limits),
        cmocka_unit_test(methods_can_be_mixed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
