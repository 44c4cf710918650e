// Packed collections, deadlines of hash fields, and the conditional string commands.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>

#include "base/list.h"
#include "base/prng.h"
#include "redis/keyspace/packed.h"
#include "redis/keyspace/recent.h"
#include "test/support/driver.h"

#define EXPECT(d, request, reply) assert_string_equal(driver_ask(d, request), reply)

static sk_keyspace *keyspace_of(driver *d)
{
    return SK_CONTAINER(d->machine, sk_keyspace, machine);
}

static void write_image(driver *d, sk_buffer *out)
{
    sk_machine_image *image = d->machine->ops->image_open(d->machine);
    while (d->machine->ops->image_next(image, out, 50)) {
    }
    d->machine->ops->image_close(image);
}

// Both have the same image. The first is restored from it.
static void compare_and_restore(driver *d, driver *other)
{
    const sk_machine_ops *ops = d->machine->ops;
    sk_buffer image = {0}, other_image = {0};
    sk_keyspace_check(keyspace_of(d));
    write_image(d, &image);
    write_image(other, &other_image);
    assert_true(sk_slice_equal(sk_buffer_slice(&image), sk_buffer_slice(&other_image)));
    sk_machine_restore *restore = ops->restore_open(d->machine);
    assert_int_equal(ops->restore_add(restore, sk_buffer_slice(&image)), 0);
    assert_int_equal(ops->restore_finish(restore), 0);
    sk_keyspace_check(keyspace_of(d));
    sk_buffer_deinit(&image);
    sk_buffer_deinit(&other_image);
}

static size_t packed_count(driver *d)
{
    size_t count = 0;
    sk_value value;
    for (uint64_t i = 0; sk_tree_at(&keyspace_of(d)->keys, i, NULL, &value); i++) count += sk_is_packed(&value);
    return count;
}

// In a pattern, # is one of three digits, N a number and V a value that is sometimes long.
static void random_request(sk_prng *prng, sk_buffer *out)
{
    static const char *const patterns[] = {"hset h# N V N V",
                                           "hget h# N",
                                           "hdel h# N",
                                           "hgetall h#",
                                           "hincrby h# N N",
                                           "hrandfield h# 2 withvalues",
                                           "hpexpire h# N fields 1 N",
                                           "hpttl h# fields 1 N",
                                           "hgetdel h# fields 2 N N",
                                           "hscan h# 0",
                                           "rename h# h#",
                                           "sadd s# N V",
                                           "srem s# N",
                                           "spop s#",
                                           "smembers s#",
                                           "sismember s# N",
                                           "sunionstore s# s# s#",
                                           "smove s# s# N",
                                           "object encoding s#",
                                           "copy s# s# replace",
                                           "sinter s# s#",
                                           "del s#",
                                           "rpush l# V N",
                                           "lpop l#",
                                           "lrange l# 0 -1",
                                           "lmove l# l# left right",
                                           "lrem l# 0 N",
                                           "ltrim l# # N",
                                           "pexpire l# N",
                                           "memory usage l#",
                                           "copy l# l# replace",
                                           "zadd z# N.N V -N N",
                                           "zrange z# 0 -1 withscores",
                                           "zpopmin z#",
                                           "zinterstore z# 2 z# s#",
                                           "zscan z# 0",
                                           "zrangestore z# z# 0 N",
                                           "zrank z# N",
                                           "lcs l# z#",
                                           "mget h# s#"};
    sk_buffer_clear(out);
    for (const char *at = patterns[sk_prng_below(prng, sizeof patterns / sizeof patterns[0])]; *at; at++) {
        int width = *at == 'V' && sk_prng_below(prng, 4) == 0 ? (int)sk_prng_below(prng, 500) : 1;
        if (strchr("#NV", *at)) sk_buffer_printf(out, "%0*d", width, (int)sk_prng_below(prng, *at == '#' ? 3 : 20));
        else sk_buffer_append_byte(out, (uint8_t)*at);
    }
    sk_buffer_append_byte(out, 0);
}

static void packing_cannot_be_seen(void **state)
{
    enum { ROUNDS = 20000 };
    driver often, never;
    sk_prng prng;
    sk_buffer line = {0};
    size_t packed = 0;
    sk_prng_init(&prng, 1);
    driver_open(&often, (sk_keyspace_limits){0});
    driver_open(&never, (sk_keyspace_limits){0});
    const sk_machine_ops *ops = often.machine->ops;
    for (int i = 1; i <= ROUNDS; i++) {
        random_request(&prng, &line);
        const char *request = i % 1001 ? (const char *)line.data : "flushall";
        keyspace_of(&often)->recent_commands = sk_prng_below(&prng, 16) ? 0 : INT32_MAX;
        keyspace_of(&never)->recent_commands = 0;
        never.context.clock_ms = ++often.context.clock_ms;
        EXPECT(&often, request, driver_ask(&never, request));
        assert_int_equal(ops->digest(often.machine), ops->digest(never.machine));
        assert_int_equal(ops->memory(often.machine), ops->memory(never.machine));
        assert_int_equal(often.machine->work, never.machine->work);
        assert_int_equal(packed_count(&never), 0);
        packed += packed_count(&often);
        if (i % 300 == 0) compare_and_restore(&often, &never);
    }
    assert_true(packed > ROUNDS);
    sk_buffer_deinit(&line);
    driver_close(&often);
    driver_close(&never);
}

static void most_small_collections_are_packed(void **state)
{
    static const char *const commands[] = {"hset", "sadd", "rpush", "zadd"};
    driver d;
    char line[64];
    driver_open(&d, (sk_keyspace_limits){0});
    for (int i = 0; i < 4000; i++) {
        snprintf(line, sizeof line, "%s key%d 1 a 2 b", commands[i % 4], i);
        driver_ask(&d, line);
    }
    assert_true(packed_count(&d) > 3600);
    driver_close(&d);
}

static void a_few_hundred_busy_collections_stay_unpacked(void **state)
{
    driver d;
    char line[64];
    driver_open(&d, (sk_keyspace_limits){0});
    for (int i = 0; i < 1000; i++) {
        snprintf(line, sizeof line, "hincrby key%d field 1", i % 200);
        driver_ask(&d, line);
    }
    assert_int_equal(packed_count(&d), 0);
    driver_close(&d);
}

static void advance(driver *d, uint64_t ms)
{
    d->machine->ops->advance(d->machine, d->context.clock_ms += ms);
    sk_keyspace_check(keyspace_of(d));
}

static void fields_expire_by_the_clock_of_the_space(void **state)
{
    driver d;
    driver_open(&d, (sk_keyspace_limits){0});
    EXPECT(&d, "hsetex h px 100 fields 3 a 1 b 2 c 3", ":1\r\n");
    EXPECT(&d, "hsetex h fnx fields 2 a 1 d 4", ":0\r\n");
    EXPECT(&d, "hincrby h a 1", ":2\r\n");
    EXPECT(&d, "hset h b 5", ":0\r\n");
    EXPECT(&d, "hpexpire h 200 gt fields 3 b c d", "*3\r\n:0\r\n:1\r\n:-2\r\n");
    EXPECT(&d, "hpttl h fields 4 a b c d", "*4\r\n:100\r\n:-1\r\n:200\r\n:-2\r\n");
    EXPECT(&d, "hexpiretime h fields 1 a", "*1\r\n:1700000002\r\n");
    EXPECT(&d, "rename h g", "+OK\r\n");
    compare_and_restore(&d, &d);
    assert_int_equal(d.machine->ops->next_deadline(d.machine), 1100);
    advance(&d, 99);
    EXPECT(&d, "hlen g", ":3\r\n");
    advance(&d, 1);
    EXPECT(&d, "hgetex g px 0 fields 2 a b", "*2\r\n$-1\r\n$1\r\n5\r\n");
    EXPECT(&d, "hkeys g", "*1\r\n$1\r\nc\r\n");
    advance(&d, 100);
    EXPECT(&d, "exists g", ":0\r\n");
    assert_int_equal(d.machine->ops->next_deadline(d.machine), UINT64_MAX);
    assert_int_equal(d.machine->ops->memory(d.machine), 0);
    driver_close(&d);
}

static void expired_fields_are_absent_before_they_are_removed(void **state)
{
    driver d;
    char line[64];
    driver_open(&d, (sk_keyspace_limits){0});
    driver_ask(&d, "hset h a 1");
    for (int i = 1000; i < 4000; i++) {
        snprintf(line, sizeof line, "hsetex h px 10 fields 1 %d 7", i);
        driver_ask(&d, line);
    }
    for (int round = 0; round < 2; round++) { // with more and with fewer than one reply takes at once
        advance(&d, 10);
        assert_int_equal(d.machine->ops->next_deadline(d.machine), d.context.clock_ms);
        EXPECT(&d, "hlen h", ":1\r\n");
        EXPECT(&d, "hget h 3999", "$-1\r\n");
        EXPECT(&d, "hgetall h", "*2\r\n$1\r\na\r\n$1\r\n1\r\n");
        EXPECT(&d, "hrandfield h -2", "*2\r\n$1\r\na\r\n$1\r\na\r\n");
    }
    EXPECT(&d, "hscan h 0 novalues count 1000", "*2\r\n$1\r\n0\r\n*1\r\n$1\r\na\r\n");
    EXPECT(&d, "hpersist h fields 1 3999", "*1\r\n:-2\r\n");
    EXPECT(&d, "hset h 3999 x", ":1\r\n");
    EXPECT(&d, "hincrby h 3998 1", ":1\r\n");
    advance(&d, 0);
    EXPECT(&d, "hlen h", ":3\r\n");
    assert_int_equal(d.machine->ops->next_deadline(d.machine), UINT64_MAX);
    driver_close(&d);
}

static void strings_are_set_and_deleted_by_their_value(void **state)
{
    driver d;
    driver_open(&d, (sk_keyspace_limits){0});
    EXPECT(&d, "set a 1 ifne 1", "+OK\r\n");
    EXPECT(&d, "set a 2 ifne 1", "$-1\r\n");
    EXPECT(&d, "msetex 2 a 3 b 3 nx", ":0\r\n");
    EXPECT(&d, "msetex 2 a 4 b 4 px 50", ":1\r\n");
    EXPECT(&d, "msetex 1 b 5 xx keepttl", ":1\r\n");
    EXPECT(&d, "pttl b", ":50\r\n");
    EXPECT(&d, "delex a ifne 4", ":0\r\n");
    EXPECT(&d, "delex a ifeq 4", ":1\r\n");
    EXPECT(&d, "delifeq b 4", ":0\r\n");
    EXPECT(&d, "delifeq b 5", ":1\r\n");
    EXPECT(&d, "dbsize", ":0\r\n");
    driver_close(&d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(packing_cannot_be_seen),
        cmocka_unit_test(most_small_collections_are_packed),
        cmocka_unit_test(a_few_hundred_busy_collections_stay_unpacked),
        cmocka_unit_test(fields_expire_by_the_clock_of_the_space),
        cmocka_unit_test(expired_fields_are_absent_before_they_are_removed),
        cmocka_unit_test(strings_are_set_and_deleted_by_their_value),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
