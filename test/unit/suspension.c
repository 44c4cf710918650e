// Three machines that are suspended together, and whose clocks count that time.
#include "test/support/small_disks.h"

// The sensor reports once a minute, and never again after the suspension.
static void suspend(void)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    MUST(say("TS.ADD casing * 20 LABELS __name__ casing"));
    MUST(say("RULE CREATE plain SERIES FILTER __name__=casing ABOVE 50 SEVERITY critical TO events"));
    MUST(say("RULE CREATE query WHEN 'avg(casing) > 50' SEVERITY critical TO events"));
    MUST(say("RULE CREATE idle SERIES FILTER __name__=casing ABOVE 50 IDLE 180000 SEVERITY critical TO events"));
    for (int i = 0; i < 10; i++) {
        sim_site_run(&site, 60 * SK_S);
        MUST(say("TS.ADD casing * 20"));
    }
    sim_site_run(&site, 5 * SK_S);
    sim_site_skip(&site, 5 * 3600 * SK_S);
}

static void expect_silence_to_count_anew(void)
{
    sim_site_run(&site, 60 * SK_S);
    assert_string_equal(say("XRANGE events - +"), "*0\r\n");
    sim_site_run(&site, 1200 * SK_S);
    assert_string_equal(say("XLEN events"), ":3\r\n");
}

static void a_suspension_is_no_sensors_silence(void **state)
{
    suspend();
    expect_silence_to_count_anew();
}

static void also_if_the_leader_is_cut_off_meanwhile(void **state)
{
    suspend();
    sim_gateway *leader = sim_site_leader(&site);
    sim_gateway_power_off(leader);
    sim_site_run(&site, 5 * SK_S);
    sim_gateway_start(leader);
    expect_silence_to_count_anew();
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(a_suspension_is_no_sensors_silence, close_site),
        cmocka_unit_test_teardown(also_if_the_leader_is_cut_off_meanwhile, close_site),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
