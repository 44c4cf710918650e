// The workload `site` must outlast long waits: 30 s for a leader after a power cut with sync-every, and hours of blackouts.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "base/alloc.h"
#include "sim/invariants/conservation.h"
#include "sim/roles/role.h"

static sim_world *open_healed(void)
{
    char why[240];
    sim_world *world = sk_alloc_zeroed(sizeof *world);
    world->swarm.site.places = 1u << SIM_PLACE_SUBSCRIBER_A;
    world->conservation = sim_conservation_open(world);
    world->now = world->up_at = SK_S;
    world->healed = true;
    sim_conservation_setting_up(world->conservation, NULL);
    assert_true(sim_conservation_begins(world->conservation, why, sizeof why));
    return world;
}

static void close_world(sim_world *world)
{
    sim_conservation_close(world->conservation);
    sk_free(world);
}

static void refused_sensors_have_readings_left_for_the_leader(void **state)
{
    sim_world *world = open_healed();
    while (sim_conservation_add(world->conservation, SIM_READING_PLAIN, 0, 1)) continue;
    world->led_after = 30 * SK_S;
    for (uint32_t i = 0; i < SIM_SENSORS; i++)
        assert_non_null(sim_conservation_add(world->conservation, SIM_READING_PLAIN, i, 1));
    close_world(world);
}

static void a_reading_is_missing_25_s_after_the_election(void **state)
{
    sim_world *world = open_healed();
    sim_role_call auditor = {.state = sk_alloc_zeroed(sim_role_site.state_size), .world = world};
    sim_conservation_acknowledged(world->conservation,
                                  sim_conservation_add(world->conservation, SIM_READING_PLAIN, 0, 1));
    for (unsigned second = 0; second <= 56; second++) {
        assert_string_equal(world->problem, "");
        world->now = world->up_at + second * SK_S;
        if (second == 30) world->led_after = 30 * SK_S;
        sim_role_site.ask(&auditor, &(sk_buffer){0});
    }
    assert_non_null(strstr(world->problem, "missing 1 in subscriber A"));
    sk_free(auditor.state);
    close_world(world);
}

static void a_payload_has_the_time_of_its_reading_after_a_blackout(void **state)
{
    sim_world *world = open_healed();
    sk_buffer payload = {0};
    world->swarm.site.json = true;
    world->slept = SK_S * 3600 * 40 + 7 * SK_MS;
    sim_conservation_payload(world->conservation, sim_conservation_add(world->conservation, SIM_READING_PLAIN, 0, 1),
                             &payload);
    sk_buffer_append_byte(&payload, 0);
    assert_string_equal((const char *)payload.data, "{\"v\":1,\"at\":\"2024-01-02T16:00:01.007Z\"}");
    sk_buffer_deinit(&payload);
    close_world(world);
}

static void find_edge_sample(sim_world *world, bool hot, uint64_t before)
{
    sim_reading *reading = sim_conservation_add(world->conservation, SIM_READING_EDGE, 0, 1);
    reading->hot = hot;
    sim_conservation_sent(world->conservation, reading, 1);
    sim_conservation_sample(world->conservation, SIM_PLACE_SERIES, reading->number + (hot ? SIM_HOT : 0),
                            reading->sent_ms, before);
}

// The cool reading comes late, so the rule sees one excursion.
static void an_alarm_that_stands_serves_only_for_a_last_hot_reading(void **state)
{
    sim_world *world = open_healed();
    world->swarm.site.places = 1u << SIM_PLACE_SERIES | 1u << SIM_PLACE_ALARMS;
    find_edge_sample(world, true, 0);
    find_edge_sample(world, false, SIM_HOT + 1);
    find_edge_sample(world, true, 2);
    assert_non_null(strstr(sim_conservation_missing(world->conservation), "missing 2 in the alarms"));
    sim_conservation_event(world->conservation, SIM_PLACE_ALARMS, SIM_HOT + 1, true);
    assert_null(sim_conservation_missing(world->conservation));
    find_edge_sample(world, false, SIM_HOT + 3);
    assert_non_null(strstr(sim_conservation_missing(world->conservation), "missing 1 in the alarms"));
    assert_string_equal(world->problem, "");
    close_world(world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(refused_sensors_have_readings_left_for_the_leader),
        cmocka_unit_test(a_reading_is_missing_25_s_after_the_election),
        cmocka_unit_test(a_payload_has_the_time_of_its_reading_after_a_blackout),
        cmocka_unit_test(an_alarm_that_stands_serves_only_for_a_last_hot_reading),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
