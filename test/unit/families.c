// Streams, bitmaps, HyperLogLog, geo and SORT where Redis cannot be the reference: clocks, bounds, exact bits.
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "base/prng.h"
#include "redis/family/geohash.h"
#include "redis/keyspace/collection.h"
#include "test/support/driver.h"

static int open_driver(void **state)
{
    *state = malloc(sizeof(driver));
    driver_open(*state, (sk_keyspace_limits){0});
    return 0;
}

static int close_driver(void **state)
{
    driver *d = *state;
    sk_keyspace_check((const sk_keyspace *)d->machine);
    driver_close(d);
    free(d);
    return 0;
}

static void expect(driver *d, const char *request, const char *part)
{
    const char *reply = driver_ask(d, request);
    if (!strstr(reply, part)) fail_msg("%s: no %s in %.200s", request, part, reply);
}

static void expect_refused(driver *d, const char *request)
{
    uint64_t before = d->machine->ops->digest(d->machine);
    expect(d, request, "do it in parts");
    assert_true(d->machine->ops->digest(d->machine) == before);
}

static void streams_follow_the_clock(void **state)
{
    driver *d = *state;
    expect(d, "xadd s * a 1", "1700000001000-0");
    expect(d, "xadd s * a 2", "1700000001000-1");
    d->context.wall_offset_ms -= 500;
    expect(d, "xadd s * a 3", "1700000001000-2");
    expect(d, "xgroup create s g 0", "+OK");
    expect(d, "xreadgroup group g ann count 1 block 0 streams s >", "1700000001000-0");
    d->context.clock_ms += 70; // and nothing is applied
    expect(d, "xpending s g idle 70 - + 9", "ann\r\n:70\r\n:1\r\n");
    expect(d, "xclaim s g bob 71 1700000001000-0", "*0\r\n");
    expect(d, "xclaim s g bob 70 1700000001000-0", "1700000001000-0");
    expect(d, "xpending s g - + 9", "bob\r\n:0\r\n:2\r\n");
    expect(d, "xadd s 18446744073709551615-18446744073709551615 a 4", "$41");
    expect(d, "xadd s * a 5", "exhausted");
}

// Redis 7.0 goes on counting entries that were trimmed before they were read.
static void lag_leaves_out_what_was_trimmed(void **state)
{
    driver *d = *state;
    for (int i = 0; i < 9; i++) driver_ask(d, "xadd s 0-* a 1");
    driver_ask(d, "xgroup create s g 0");
    driver_ask(d, "xreadgroup group g c count 2 streams s >");
    expect(d, "xinfo groups s", "read\r\n:2\r\n$3\r\nlag\r\n:7\r\n");
    driver_ask(d, "xtrim s maxlen 4");
    expect(d, "xinfo groups s", "read\r\n:2\r\n$3\r\nlag\r\n:4\r\n");
    driver_ask(d, "xreadgroup group g c count 1 streams s >");
    expect(d, "xinfo groups s", "read\r\n:6\r\n$3\r\nlag\r\n:3\r\n");
    driver_ask(d, "xdel s 0-8");
    expect(d, "xinfo groups s", "lag\r\n$-1\r\n");
}

static void work_on_a_long_stream_is_bounded(void **state)
{
    driver *d = *state;
    for (int i = 0; i < 40000; i++) driver_ask(d, "xadd s 0-* a 1");
    expect_refused(d, "xtrim s maxlen 20000");
    expect_refused(d, "xadd s maxlen 20000 * a 1");
    expect_refused(d, "xinfo stream s full count 0");
    expect(d, "xrange s - +", "*40000\r\n");
    driver_ask(d, "xgroup create s g 0");
    driver_ask(d, "copy s t");
    expect(d, "xtrim t maxlen 3", ":39997\r\n");
    expect(d, "xreadgroup group g c streams s >", "s\r\n*16384\r\n");
    expect(d, "xreadgroup group g c count 1 streams s >", "0-16385");
    expect_refused(d, "xgroup destroy s g");
    expect_refused(d, "xgroup delconsumer s g c");
    expect_refused(d, "xpending s g idle 5 - + 1");
    expect(d, "xautoclaim s g other 5 0 count 99999", "0-16385\r\n*0\r\n");
    expect(d, "xtrim s maxlen ~ 39901", ":0\r\n");
    expect(d, "xtrim s maxlen ~ 39850", ":100\r\n");
    expect(d, "xtrim s maxlen ~ 0", ":10000\r\n");
    expect(d, "xtrim s maxlen ~ 0 limit 0", ":16384\r\n");
}

// Runs the request `count` times, each with another last argument of `size` bytes.
static void add_large(driver *d, const char *request, int count, size_t size)
{
    uint8_t *bytes = calloc(1, size);
    sk_slice argv[8];
    size_t argc = 0;
    for (; *request; request += *request == ' ') {
        argv[argc] = sk_slice_make(request, strcspn(request, " "));
        request += argv[argc++].size;
    }
    argv[argc++] = sk_slice_make(bytes, size);
    for (; count--; bytes[0]++) driver_execute(d, argc, argv);
    free(bytes);
}

static void work_on_large_elements_is_bounded(void **state)
{
    enum { SIZE = SK_COLLECTION_BYTES_MAX / 2 + 1 };
    static const char *const refused[] = {"lpop l 2",
                                          "rpop l 2",
                                          "lmpop 1 l left count 2",
                                          "ltrim l 2 4",
                                          "ltrim l 0 1",
                                          "sort l alpha",
                                          "zpopmin z 2",
                                          "zmpop 1 z max count 2",
                                          "zremrangebyrank z 0 1",
                                          "zrangestore to z 0 1",
                                          "zunionstore to 1 z",
                                          "zinterstore to 2 s s",
                                          "sunionstore to s",
                                          "xclaim x g c 0 0-1 0-1 0-1 force",
                                          "bitop or to b b"};
    driver *d = *state;
    add_large(d, "rpush l", 5, SIZE);
    add_large(d, "zadd z 1", 3, SIZE);
    add_large(d, "sadd s", 3, SIZE);
    add_large(d, "xadd x 0-* a", 2, SIZE);
    add_large(d, "set b", 1, SIZE);
    driver_ask(d, "xgroup create x g 0");
    for (size_t i = 0; i < sizeof refused / sizeof refused[0]; i++) expect_refused(d, refused[i]);
    expect(d, "lpop l 1", "*1\r\n");
    expect(d, "spop s 3", "*2\r\n");
    expect(d, "xreadgroup group g c streams x >", "x\r\n*1\r\n");
    add_large(d, "xgroup createconsumer x g", 1, 1001);
    add_large(d, "xgroup createconsumer x g", 1, 1000);
    expect(d, "xinfo groups x", "consumers\r\n:2\r\n");
    d->context.grown_max = 100;
    expect(d, "setbit bits 799 1", ":0\r\n");
    expect(d, "setbit bits 800 1", "at most 100 bytes");
    expect(d, "bitfield bits set u8 #100 1", "at most 100 bytes");
}

// Only so many expired keys are removed at a time; the others are still in the tree.
static void expired_strings_leave_nothing_behind(void **state)
{
    driver *d = *state;
    char request[64];
    for (int i = 100; i < 400; i++) {
        snprintf(request, sizeof request, "set k%d 7 px 5", i);
        driver_ask(d, request);
    }
    d->context.clock_ms += 10;
    expect(d, "incr k399", ":1\r\n");
    expect(d, "get k399", "$1\r\n1\r\n");
    expect(d, "strlen k398", ":0\r\n");
    expect(d, "setbit k398 7 1", ":0\r\n");
    expect(d, "pfadd k397 a", ":1\r\n");
}

static void damaged_hyperloglogs_get_an_error(void **state)
{
    driver *d = *state;
    driver_ask(d, "pfadd p");
    driver_ask(d, "append p @"); // half of a long run
    expect(d, "pfcount p", "-INVALIDOBJ");
    driver_ask(d, "setrange p 18 \"\\xff\""); // values beyond the last register
    expect(d, "pfadd p a", "-INVALIDOBJ");
    driver_ask(d, "setbit p 39 0"); // dense, and too short
    expect(d, "pfmerge q p", "-WRONGTYPE");
}

// From -max to max, and often one of the two.
static double random_degrees(sk_prng *prng, double max)
{
    return fmax(-1, fmin(1, (double)sk_prng_below(prng, 2200000) / 1e6 - 1.1)) * max;
}

static sk_geo_point random_point(sk_prng *prng)
{
    double longitude = random_degrees(prng, 180);
    return (sk_geo_point){longitude, random_degrees(prng, 85.05112878)};
}

static void a_cover_holds_the_edge_of_its_area(void **state)
{
    sk_prng prng;
    sk_prng_init(&prng, 1);
    for (int i = 0; i < 20000; i++) {
        sk_geo_point point = random_point(&prng), other = random_point(&prng);
        double score = sk_geo_score(point), near = ldexp(1, -(i % 27)), distance_m;
        point = sk_geo_point_of(score);
        sk_geo_area area = {.box = i % 2};
        area.centre.longitude = remainder(point.longitude + other.longitude * near, 360);
        area.centre.latitude = point.latitude + (other.latitude - point.latitude) * near;
        sk_geo_point corner = {area.centre.longitude, point.latitude};
        area.east_m = sk_geo_distance_m(area.box ? corner : area.centre, point);
        area.north_m = area.box ? sk_geo_distance_m(corner, area.centre) : area.east_m;
        assert_true(sk_geo_contains(&area, point, &distance_m));
        sk_geo_cover cover;
        sk_geo_cover_area(&area, &cover);
        int holding = 0;
        for (size_t k = 0; k < cover.count; k++)
            holding += cover.ranges[k].from <= score && score < cover.ranges[k].end;
        assert_int_equal(holding, 1);
    }
}

// Logs hold commands that store distances: these bits may never change, on any processor.
static void distances_are_the_same_bits_everywhere(void **state)
{
    sk_prng prng;
    uint64_t sum = 0, bits;
    sk_prng_init(&prng, 2);
    for (int i = 0; i < 10000; i++) {
        sk_geo_point a = random_point(&prng), b = sk_geo_point_of(sk_geo_score(random_point(&prng)));
        double distance_m = sk_geo_distance_m(a, b);
        memcpy(&bits, &distance_m, sizeof bits);
        sum = sum * 31 + bits;
    }
    assert_int_equal(sum, 0x75346bfade164dd6);
}

#define WITH_DRIVER(test) cmocka_unit_test_setup_teardown(test, open_driver, close_driver)

int main(void)
{
    const struct CMUnitTest tests[] = {
        WITH_DRIVER(streams_follow_the_clock),
        WITH_DRIVER(lag_leaves_out_what_was_trimmed),
        WITH_DRIVER(work_on_a_long_stream_is_bounded),
        WITH_DRIVER(work_on_large_elements_is_bounded),
        WITH_DRIVER(expired_strings_leave_nothing_behind),
        WITH_DRIVER(damaged_hyperloglogs_get_an_error),
        cmocka_unit_test(a_cover_holds_the_edge_of_its_area),
        cmocka_unit_test(distances_are_the_same_bits_everywhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
