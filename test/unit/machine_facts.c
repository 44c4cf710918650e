// What a node reads of its machine: cgroups and batteries from made-up folders, names, and its own loop.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include <ftw.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>
#include "host/lookup.h"
#include "host/loop.h"
#include "host/memory.h"
#include "host/sensors.h"

static void put(const char *path, const char *text)
{
    char folder[256];
    for (const char *at = path; (at = strchr(at + 1, '/'));) {
        snprintf(folder, sizeof folder, "%.*s", (int)(at - path), path);
        (void)mkdir(folder, 0700);
    }
    FILE *file = fopen(path, "w");
    if (!file) abort();
    fprintf(file, "%s\n", text);
    fclose(file);
}

static void cgroup_limits(void **state)
{
    put("list", "0::/pod.slice:runtime:abc/node");
    put("fs/pod.slice:runtime:abc/node/memory.max", "max");
    assert_true(sk_host_cgroup_memory("list", "fs") == UINT64_MAX);
    put("fs/pod.slice:runtime:abc/memory.max", "300");
    assert_int_equal(sk_host_cgroup_memory("list", "fs"), 300);
    put("fs/pod.slice:runtime:abc/node/memory.high", "200");
    assert_int_equal(sk_host_cgroup_memory("list", "fs"), 200);
    put("list", "5:cpu:/x:memory:y\n4:blkio,memory:/a:b"); // version 1 may mount controllers together
    put("fs/memory/x:memory:y/memory.limit_in_bytes", "1");
    put("fs/memory/a:b/memory.limit_in_bytes", "100");
    assert_int_equal(sk_host_cgroup_memory("list", "fs"), 100);
}

static uint64_t free_memory(void)
{
    return sk_host_memory_free("proc", "groups");
}

static void free_memory_has_cache_and_swap(void **state)
{
    assert_true(free_memory() == UINT64_MAX);
    put("proc/meminfo", "MemTotal: 900 kB\nMemFree: 1 kB\nMemAvailable:   100 kB\nSwapFree:  0 kB");
    assert_int_equal(free_memory(), 100 * 1024);
    put("proc/self/cgroup", "0::/a/b");
    put("groups/a/memory.max", "5000");
    assert_int_equal(free_memory(), 100 * 1024); // its use is unknown
    put("groups/a/memory.current", "4900");
    put("groups/a/memory.stat", "file 9999\nshmem 500\ninactive_file 300\nactive_file 20\nslab_reclaimable 1");
    assert_int_equal(free_memory(), 421);
    put("proc/meminfo", "MemAvailable: 100 kB\nSwapFree: 2 kB");
    assert_int_equal(free_memory(), 421 + 2048);
    put("groups/a/b/memory.swap.max", "1000");
    put("groups/a/b/memory.swap.current", "400");
    assert_int_equal(free_memory(), 421 + 600);

    put("proc/self/cgroup", "4:memory:/c");
    put("groups/memory/c/memory.limit_in_bytes", "5000");
    put("groups/memory/c/memory.usage_in_bytes", "4900");
    put("groups/memory/c/memory.stat", "active_file 1\ntotal_inactive_file 300\ntotal_active_file 20");
    assert_int_equal(free_memory(), 420 + 2048);
    put("groups/memory/c/memory.memsw.limit_in_bytes", "6000");
    put("groups/memory/c/memory.memsw.usage_in_bytes", "5500");
    assert_int_equal(free_memory(), 820);
}

static sk_profile power(void)
{
    return sk_sensors_read(&(sk_sensors){0}, "power");
}

static void batteries_that_say_little(void **state)
{
    put("power/gauge/type", "Battery");
    put("power/gauge/capacity_level", "Critical");
    assert_true(power().has_battery && !power().charging);
    assert_int_equal(power().battery, 50);
    put("power/ac/type", "Mains");
    put("power/ac/online", "0");
    assert_false(power().charging);
    put("power/ac/online", "1");
    assert_true(power().charging);
    put("power/gauge/status", "Discharging"); // the supply is too weak
    assert_false(power().charging);
}

static void only_a_board_lacks_a_clock_battery(void **state)
{
    assert_false(sk_sensors_lack_clock_battery("sys")); // a PC, or a container
    put("sys/firmware/devicetree/base/model", "Raspberry Pi");
    assert_true(sk_sensors_lack_clock_battery("sys"));
    put("sys/class/rtc/rtc0/name", "rpi-rtc");
    assert_true(sk_sensors_lack_clock_battery("sys"));
    put("sys/class/rtc/rtc0/battery_voltage", "4000");
    assert_true(sk_sensors_lack_clock_battery("sys"));
    put("sys/class/rtc/rtc0/battery_voltage", "2900000");
    assert_false(sk_sensors_lack_clock_battery("sys"));
    put("sys/devices/i2c-1/rtc0/name", "rtc-ds1307");
    assert_false(rename("sys/class/rtc/rtc0", "sys/class/rtc/rtc1"));
    assert_false(symlink("../../devices/i2c-1/rtc0", "sys/class/rtc/rtc0"));
    assert_false(sk_sensors_lack_clock_battery("sys"));
}

static int release_slow[2];

// Stands in for the resolver: "slow" answers only when it is told to.
int getaddrinfo(const char *name, const char *service, const struct addrinfo *hints, struct addrinfo **out)
{
    char byte;
    return !strcmp(name, "slow") && read(release_slow[0], &byte, 1) != 1 ? EAI_FAIL : EAI_NONAME;
}

static void on_done(void *owner, const struct addrinfo *list, const char *why)
{
    ++*(int *)owner;
}

static void slow_names_hold_up_nothing(void **state)
{
    enum { SLOW = 8 };
    uv_loop_t loop;
    sk_lookup *slow[SLOW];
    int slow_done = 0, quick_done = 0;
    assert_false(pipe(release_slow) || sk_loop_init(&loop));
    for (int i = 0; i < SLOW; i++) slow[i] = sk_lookup_start(&loop, &(sk_address){.host = "slow"}, on_done, &slow_done);
    assert_non_null(sk_lookup_start(&loop, &(sk_address){.host = "quick"}, on_done, &quick_done));
    while (!quick_done) uv_run(&loop, UV_RUN_ONCE);
    for (int i = 0; i < SLOW; i++) sk_lookup_cancel(slow[i]);
    uv_run(&loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&loop), 0);
    assert_int_equal(slow_done, 0);
    close(release_slow[1]);
}

static void a_loop_has_no_ring(void **state)
{
    uv_loop_t loop;
    assert_int_equal(sk_loop_init(&loop), 0);
    for (int fd = 0; fd < 256; fd++) {
        char path[32], target[256] = "";
        snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
        if (readlink(path, target, sizeof target - 1) > 0) assert_null(strstr(target, "io_uring"));
    }
    assert_int_equal(uv_loop_close(&loop), 0);
}

static int remove_one(const char *path, const struct stat *facts, int kind, struct FTW *walk)
{
    return remove(path);
}

int main(void)
{
    char folder[] = "/tmp/skein-facts-XXXXXX";
    if (!mkdtemp(folder) || chdir(folder)) return 1;
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(cgroup_limits),
        cmocka_unit_test(free_memory_has_cache_and_swap),
        cmocka_unit_test(batteries_that_say_little),
        cmocka_unit_test(only_a_board_lacks_a_clock_battery),
        cmocka_unit_test(slow_names_hold_up_nothing),
        cmocka_unit_test(a_loop_has_no_ring),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    return nftw(folder, remove_one, 8, FTW_DEPTH | FTW_PHYS) || failed;
}
