// Steps that fill the disks of small_disks.h.
#ifndef SK_TEST_SUPPORT_FILLING_DISKS_H
#define SK_TEST_SUPPORT_FILLING_DISKS_H

#include "test/support/small_disks.h"

enum { BATCH = 2000, STEP_MS = 1000 }; // a batch takes about 15 KiB

// A node without peers has no turns of its own.
static inline void pass(int seconds)
{
    while (seconds--) {
        sim_site_run(&site, SK_S);
        MUST(say("PING"));
    }
}

static inline bool is_told(const char *promise, const char *remedy)
{
    const char *row = strstr(say("NODE REPORT"), promise);
    return row && strstr(row, remedy);
}

static inline const char *add_batch(uint64_t number)
{
    sim_site_run(&site, 200 * SK_MS);
    return ingest("s", number * BATCH * STEP_MS, STEP_MS, BATCH);
}

static inline void add(uint64_t from, uint64_t end)
{
    for (uint64_t i = from; i < end; i++) MUST(add_batch(i));
}

static inline void fill_up(sk_node_id id)
{
    leave_room(id, sim_disk_used(site.gateways[id].disk));
}

static inline void expect_caught_up(void)
{
    pass(40);
    assert_int_equal(sk_space_digest(&engine_of(3)->space), sk_space_digest(&engine_of(1)->space));
    assert_false(HAS_TROUBLE(3, history_damaged) || HAS_TROUBLE(3, disk_full) || HAS_TROUBLE(3, disk_small));
    sim_gateway_power_off(&site.gateways[3]);
    sim_gateway_start(&site.gateways[3]); // a start looks for every run
    assert_false(sk_history_is_damaged(engine_of(3)->history));
}

static inline void link_all(sk_node_id id, bool up)
{
    for (sk_node_id peer = 1; peer <= site.count; peer++) {
        if (peer != id) sim_site_link(&site, id, peer, up);
    }
}

// Node 3 is off, and node 1 leads. Each snapshot takes 600 KiB.
static inline void open_site_of_two(void)
{
    open_site((uint64_t[]){20000, 20000, 20000, 0});
    MUST(say("SPACE ALTER default OPTION memory-max 100mb"));
    sim_gateway_power_off(&site.gateways[3]);
    sim_site_link(&site, 1, 2, false);
    say("SET k 0"); // node 1 has the longer log, and so leads again
    for (sk_node_id id = 1; id <= 2; id++) {
        sim_gateway_power_off(&site.gateways[id]);
        site.gateways[id].config.limits.window_bytes_max = 1024 * KIB;
        sim_gateway_start(&site.gateways[id]);
    }
    pass(10);
    assert_ptr_equal(sim_site_leader(&site), &site.gateways[1]);
    for (int i = 0; i < 400; i++) MUST(say("SET k%d %03000d", i % 200, i));
}

static inline void send_burst(int count)
{
    sk_buffer writes = {0};
    for (int i = 0; i < count; i++) sk_buffer_printf(&writes, "SET k%d %03000d\n", i, i);
    request(sk_buffer_slice(&writes));
    sk_buffer_deinit(&writes);
}

#endif
