// Three nodes on small disks, with a memory-max of 128 KiB, take ten years of readings. Every month a device is
// replaced by one with another name, and a meter whose samples never expire fills the disks twice over. After the policy,
// nobody gives any command. Memory, files and what a start must read level off.
#include "base/numbers.h"
#include "server/report/memory_use.h"
#include "test/support/small_disks.h"

enum { DEVICES = 6, MONTHS = 120, READINGS = 60, METER_READINGS = 4000 }; // readings in a month
static const uint64_t month_ms = UINT64_C(731) * 3600 * 1000;

enum { SERIES, MEMORY, FILES, DISK, START, FIGURES };
static const char *const names[] = {"series", "bytes of memory", "files", "bytes on disk", "bytes of snapshot and log"};

static void note_peaks(uint64_t *peaks)
{
    for (sk_node_id id = 2; id <= 3; id++) {
        const sk_engine *engine = engine_of(id);
        sk_memory_use use = sk_memory_use_of(site.gateways[id].node);
        const uint64_t now[FIGURES] = {keyspace_of(id)->keys.count, use.data + use.history + use.tables,
                                       engine->history->files.count, sim_disk_used(site.gateways[id].disk),
                                       engine->snapshot.size + sk_wal_stats_of(engine->all->wal).size};
        for (int i = 0; i < FIGURES; i++) peaks[i] += sk_minus(now[i], peaks[i]);
        assert_false(HAS_TROUBLE(id, disk_full) || HAS_TROUBLE(id, space_full) || HAS_TROUBLE(id, history_losing));
    }
}

static void live_a_month(unsigned month)
{
    sk_node_host *host = &site.gateways[1].host;
    uint64_t first = host->ops->wall_us(host) / 1000;
    sim_site_skip(&site, month_ms * SK_MS);
    sim_site_run(&site, 3 * SK_S);
    for (unsigned device = month; device < month + DEVICES; device++) {
        char key[40];
        snprintf(key, sizeof key, "air{device=d%u}", device);
        MUST(ingest(key, first, month_ms / READINGS, READINGS));
    }
    MUST(ingest("meter", first, month_ms / METER_READINGS, METER_READINGS));
    if (month % 6 == 5) {
        sim_gateway *victim = &site.gateways[1 + month / 6 % 3];
        sim_gateway_power_off(victim);
        sim_gateway_start(victim);
        sim_site_run(&site, 5 * SK_S);
    }
    sim_site_run(&site, 2 * SK_S);
}

static void all_levels_off(void **state)
{
    uint64_t peaks[3][FIGURES] = {{0}}; // of the years 1 to 4, 5 to 7, and 8 to 10
    open_site((uint64_t[]){4000, 1900, 1900, 0});
    MUST(say("TS.DOWNSAMPLE SET air* RAW 60d KEEP avg 1d 1y"));
    for (unsigned month = 0; month < MONTHS; month++) {
        live_a_month(month);
        note_peaks(peaks[month < 48 ? 0 : month < 84 ? 1 : 2]);
    }
    for (int i = 0; i < FIGURES; i++)
        printf("figure: %s: at most %" PRIu64 " in the years 5 to 7, and %" PRIu64 " in 8 to 10\n", names[i],
               peaks[1][i], peaks[2][i]);
    // Steady growth would add three sevenths.
    for (int i = 0; i < FIGURES; i++) assert_in_range(peaks[2][i], 1, peaks[1][i] + peaks[1][i] / 4);
    assert_in_range(peaks[2][SERIES], DEVICES + 12, DEVICES + 18);
    const char *count = say("TS.RANGE air{device=d%d} - + AGGREGATION count 8640000000000", MONTHS - DEVICES);
    assert_non_null(strstr(count, "360\r\n")); // all of its six months
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test_teardown(all_levels_off, close_site)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
