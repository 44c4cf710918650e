// Searches of the device registry: the same answers as a look at every device, for work that does not grow with the
// registry. Likewise a wildcard over retained topics. SKEIN_LONG=1: up to 100,000.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>
#include "base/level.h"
#include "base/words.h"
#include "site/registry/state/store.h"

enum { WORDS_MAX = 32 };

typedef struct site {
    sk_machine *machine;
    sk_buffer reply;
    bool may_fail;
} site;

// Returns its work.
__attribute__((format(printf, 2, 3))) static uint64_t run(site *in, const char *format, ...)
{
    char line[512];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    sk_slice argv[WORDS_MAX];
    size_t argc = 0;
    for (sk_slice rest = sk_slice_text(line); sk_text_next_word(&rest, &argv[argc]);) argc++;
    sk_buffer command = {0};
    sk_command_encode(&command, argc, argv);
    sk_command_context context = {.clock_ms = 1, .level = SK_LEVEL_3, .resp = 2};
    uint64_t before = in->machine->work;
    sk_buffer_clear(&in->reply);
    if (sk_slice_equal_nocase(argv[1], "find") || sk_slice_equal_nocase(argv[1], "get"))
        assert_null(in->machine->ops->query(in->machine, &context, sk_buffer_slice(&command), &in->reply));
    else in->machine->ops->apply(in->machine, &context, sk_buffer_slice(&command), &in->reply);
    assert_true(in->may_fail || in->reply.data[0] != '-');
    sk_buffer_append_byte(&in->reply, 0);
    sk_buffer_deinit(&command);
    return in->machine->work - before;
}

// On a grid, 100 to a row.
static sk_geo_point point_of(unsigned i)
{
    unsigned row = i / 100;
    return (sk_geo_point){10 + (i % 100) / 1024.0, 50 + row / 1024.0};
}

static site open_site(unsigned count)
{
    site made = {.machine = sk_keyspace_open(&(sk_keyspace_limits){0})};
    sk_keyspace_set_default(made.machine);
    for (unsigned i = 0; i < count; i++) {
        run(&made, "DEVICE ADD d%06u CAPABILITIES heat%s LABEL third=%u LONGITUDE %.10f LATITUDE %.10f", i,
            i % (count / 10) ? "" : ",rare", i % 3, point_of(i).longitude, point_of(i).latitude);
        run(&made, "MQTT PUBLISH site/%u/%u/t 1 RETAIN", i % 10, i / 10);
    }
    return made;
}

static void close_site(site *made)
{
    made->machine->ops->close(made->machine);
    sk_buffer_deinit(&made->reply);
}

static void work_follows_the_answer(void **state)
{
    static const struct {
        const char *command;
        long answers;
        uint64_t work_max;
    } cases[] = {
        {"DEVICE FIND CAPABILITY rare", 10, 30},
        {"DEVICE FIND CAPABILITY heat PRESENCE unknown CAPABILITY rare", 10, 100},
        {"DEVICE FIND LABEL third=1 CAPABILITY heat COUNT 10", 10, 60},
        {"DEVICE FIND CAPABILITY heat PRESENCE lost", 0, 20},
        {"DEVICE FIND NEAR 10.0498046875 50.0048828125 80", 3, 300},
        {"DEVICE FIND NEAR 10.05 50.005 1000000 COUNT 5 LABEL third=2", 5, 900},
        {"DEVICE FIND NEAR 10.05 50.005 1000000 CAPABILITY rare", 10, 900},
        {"MQTT GET site/+/7/t", 20, 60},
        {"MQTT GET site/3/7/#", 2, 20},
    };
    for (unsigned count = 1000; count <= (getenv("SKEIN_LONG") ? 100000U : 10000U); count *= 10) {
        site made = open_site(count);
        for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
            uint64_t work = run(&made, "%s", cases[i].command);
            print_message("%u devices, %u units: %s\n", count, (unsigned)work, cases[i].command);
            assert_int_equal(strtol((const char *)made.reply.data + 1, NULL, 10), cases[i].answers);
            assert_true(work <= cases[i].work_max);
        }
        close_site(&made);
    }
}

static void nearest_as_by_measuring_all(void **state)
{
    enum { COUNT = 1000, WANTED = 4 };
    site made = open_site(COUNT);
    for (unsigned i = 0; i < COUNT; i += 7) run(&made, "DEVICE DEL d%06u", i);
    for (unsigned i = 1; i < COUNT; i += 7) run(&made, "DEVICE SET d%06u LABEL third=", i);
    sk_devices_check(sk_keyspace_of(made.machine));
    for (unsigned round = 0; round < 40; round++) {
        sk_geo_point centre = {9.97 + round * 0.0041, 49.99 + round * 0.0007};
        double radius_m = round % 2 ? 300 : 50000, last_m = -1;
        run(&made, "DEVICE FIND NEAR %.17g %.17g %f LABEL third=1 COUNT %d", centre.longitude, centre.latitude,
            radius_m, WANTED);
        const char *at = (const char *)made.reply.data;
        for (int found = 0; found < WANTED; found++) {
            unsigned best = COUNT;
            double best_m = radius_m;
            for (unsigned i = 1; i < COUNT; i += 3) {
                double distance_m = sk_geo_distance_m(centre, sk_geo_point_of(sk_geo_score(point_of(i))));
                if (i % 7 < 2 || distance_m <= last_m || distance_m > best_m) continue;
                best = i;
                best_m = distance_m;
            }
            at = strchr(at + 1, 'd');
            assert_int_equal(at ? strtoul(at + 1, NULL, 10) : COUNT, best);
            if (!at) break;
            last_m = best_m;
        }
    }
    close_site(&made);
}

static void a_full_registry_can_still_revoke(void **state)
{
    site made = {.machine = sk_keyspace_open(&(sk_keyspace_limits){.memory_max = 40000}), .may_fail = true};
    sk_keyspace_set_default(made.machine);
    for (unsigned i = 0; i < 1000; i++) run(&made, "DEVICE ADD d%u KIND sensor", i);
    assert_memory_equal(made.reply.data, "-OOM", 4);
    run(&made, "DEVICE DESIRE d1 {\"a\":1}");
    assert_memory_equal(made.reply.data, "-OOM", 4);
    made.may_fail = false;
    run(&made, "DEVICE SET d1 DISABLED yes");
    for (unsigned i = 0; i < 1000; i++) run(&made, "DEVICE DEL d%u", i);
    assert_int_equal(sk_device_table(sk_keyspace_of(made.machine))->count, 0);
    close_site(&made);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(work_follows_the_answer),
        cmocka_unit_test(nearest_as_by_measuring_all),
        cmocka_unit_test(a_full_registry_can_still_revoke),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
