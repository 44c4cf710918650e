// A clock that starts before the log's last entry shows an outage, in whatever order things happen around the cut.
#include "test/support/cut_node.h"

enum { RUNS = 20 };

static int64_t draw(sk_prng *prng, int64_t most)
{
    return (int64_t)sk_prng_below(prng, (uint64_t)most + 1);
}

static bool is_known_to_have_been_dark(int64_t time_ms)
{
    sk_time_period dark;
    return sk_time_period_after(sk_time_record(site.w.node->broker.keyspace), SK_PERIOD_DARK, (uint64_t)time_ms,
                                &dark) &&
           dark.from_ms <= (uint64_t)time_ms;
}

// The disk's speed orders the elections of the spaces, and decides whether a snapshot is done at the cut.
static void cut_at_random(sk_prng *prng)
{
    sim_disk_config *disk = sim_disk_knobs(site.w.disk);
    site.ops.clock_source = clock_source;
    source = SK_CLOCK_FROM_SERVER;
    MUST("DEVICE ADD freezer");
    if (draw(prng, 1)) MUST("SPACE CREATE far PREFIX far: PROTOCOL raft");
    if (draw(prng, 1)) set_wrong_clock(source, -draw(prng, 3000)); // the site may run slow
    if (draw(prng, 1)) MUST("BGSAVE");
    wait_ms(draw(prng, 20));
    disk->sync_max = disk->sync_min + (sk_ns)draw(prng, 200) * SK_MS;
    for (int64_t cuts = 1 + draw(prng, 1); cuts--;) {
        cut_power(8 * HOUR, 10000 + draw(prng, 2 * MINUTE), SK_CLOCK_FROM_BATTERY);
        wait_ms(2000);
    }
}

static void the_site_guesses(void **state)
{
    for (uint64_t seed = 0; seed < RUNS; seed++) {
        sk_prng prng;
        sk_prng_init(&prng, seed);
        site_open(state);
        cut_at_random(&prng);
        wait_ms(3 * MINUTE); // the clock passes the last entry's time meanwhile
        if (!guesses()) fail_msg("seed %" PRIu64 ": the site is sure of its time", seed);
        site_close(state);
    }
}

// A step looks like a person's setting, whatever has made it.
static void a_wrong_step_hides_the_outage_until_a_time_server_speaks(void **state)
{
    MUST("DEVICE ADD freezer");
    cut_power(8 * HOUR, MINUTE, SK_CLOCK_FROM_BATTERY);
    wait_ms(15000);
    assert_true(guesses());
    set_wrong_clock(SK_CLOCK_FROM_BATTERY, site.error_ms + 43000);
    wait_ms(2 * MINUTE);
    assert_false(guesses());
    set_clock(SK_CLOCK_FROM_SERVER);
    assert_true(is_known_to_have_been_dark(true_ms() - 4 * HOUR));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_site_guesses),
        cmocka_unit_test_setup_teardown(a_wrong_step_hides_the_outage_until_a_time_server_speaks, site_open,
                                        site_close)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
