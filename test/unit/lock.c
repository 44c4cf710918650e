// Locks on a key space whose clock the test moves. test/proc/36-locks.py has them on a cluster that fails.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>

#include "test/support/driver.h"
#include "base/list.h"
#include "node/space/lease_orders.h"
#include "redis/keyspace/lock.h"

#define STALE              "-STALE this token does not hold the lock\r\n"
#define NIL                "$-1\r\n"
#define EXPECT(reply, ...) assert_string_equal(ask(&d, __VA_ARGS__), reply)
#define SETUP \
    driver d; \
    driver_open(&d, (sk_keyspace_limits){0})

__attribute__((format(printf, 2, 3))) static const char *ask(driver *d, const char *format, ...)
{
    char line[200];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    return driver_ask(d, line);
}

static long long take(driver *d, const char *line)
{
    const char *reply = driver_ask(d, line);
    if (*reply != ':') fail_msg("%s: %s", line, reply);
    return strtoll(reply + 1, NULL, 10);
}

static void L08_a_former_holder_can_do_nothing(void **state)
{
    SETUP;
    long long first = take(&d, "lock l 100");
    EXPECT(":1\r\n", "iftoken l %lld incr n", first);
    d.context.clock_ms += 101;
    EXPECT(STALE, "iftoken l %lld incr n", first);
    long long second = take(&d, "lock l 100");
    EXPECT(STALE, "iftoken l %lld incr n", first);
    EXPECT(":0\r\n", "renew l %lld 100", first);
    EXPECT(":0\r\n", "unlock l %lld", first);
    EXPECT(":2\r\n", "iftoken l %lld incr n", second);
    EXPECT(":1\r\n", "unlock l %lld", second);
    EXPECT(":0\r\n", "exists l");
    driver_close(&d);
}

static void L03_tokens_only_rise(void **state)
{
    SETUP;
    long long last = 0;
    for (int i = 0; i < 4; i++) {
        long long token = take(&d, "lock l 100");
        assert_true(token > last && token < 1LL << 53);
        last = token;
        driver_ask(&d, i % 2 ? "del l" : "flushdb");
        assert_true(driver_reload(&d));
        d.context.wall_offset_ms -= 288000;
    }
    driver_close(&d);
    driver_open(&d, (sk_keyspace_limits){0}); // all is lost but the time of day
    d.context.clock_ms++;
    assert_true(take(&d, "lock l 100") > last);
    driver_close(&d);
}

static void L06_an_acknowledged_renewal_gives_the_whole_time(void **state)
{
    SETUP;
    long long token = take(&d, "lock l 100");
    d.context.clock_ms += 100;
    EXPECT(":1\r\n", "renew l %lld 50", token);
    EXPECT(":1\r\n", "renew l %lld 1", token);
    d.context.clock_ms += 50;
    EXPECT(NIL, "lock l 100");
    d.context.clock_ms++;
    EXPECT(":0\r\n", "renew l %lld 50", token);
    driver_close(&d);
}

static void L07_the_time_of_day_ends_no_lease(void **state)
{
    SETUP;
    take(&d, "lock l 100");
    for (int i = 0; i < 4; i++) {
        d.context.wall_offset_ms += (i % 3 ? -1 : 1) * 288000;
        EXPECT(NIL, "lock l 100");
    }
    driver_close(&d);
}

static void L09_a_retry_gets_the_same_token(void **state)
{
    SETUP;
    long long token = take(&d, "lock l 100 owner a limit 2");
    assert_true(take(&d, "lock l 100 owner a limit 2") == token);
    assert_true(take(&d, "lock l 100 owner b limit 2") > token);
    assert_true(take(&d, "lock l 100 owner a limit 2") == token);
    EXPECT(NIL, "lock l 100 owner c limit 2");
    driver_close(&d);
}

static void holders_of_a_semaphore_expire_apart(void **state)
{
    SETUP;
    d.context.wall_offset_ms = -1000000; // tokens count from 1
    EXPECT(":1\r\n:2\r\n" NIL, "lock l 10 limit 2\nlock l 100 limit 2 owner b\nlock l 10 limit 2");
    EXPECT("-ERR this lock is held with LIMIT 2\r\n", "lock l 10 limit 3");
    d.context.clock_ms += 11;
    EXPECT(STALE "+OK\r\n", "iftoken l 1\niftoken l 2");
    EXPECT("*1\r\n*3\r\n:2\r\n$1\r\nb\r\n:89\r\n", "holders l");
    EXPECT(":3\r\n:1\r\n+OK\r\n", "lock l 10 limit 2\nunlock l 2\niftoken l 3");
    driver_close(&d);
}

static void bad_input_is_refused(void **state)
{
    static const char *const bad[] = {"lock x 0",
                                      "lock x 1 wait -1",
                                      "lock x 9223372036854775807",
                                      "lock x 1 limit 257",
                                      "lock x 1 owner",
                                      "lock x 1 owner \"\"",
                                      "renew l 1 0",
                                      "unlock l x",
                                      "lock s 1",
                                      "holders s",
                                      "iftoken s 1",
                                      "iftoken l 1 get k",
                                      "iftoken l 1 set k",
                                      "iftoken l 1 iftoken l 1",
                                      "iftoken l 1 eval x 0"};
    SETUP;
    d.context.wall_offset_ms = -1000000;
    EXPECT(":1\r\n:1\r\n", "lock l 100\nhsetex s px 100 fields 1 1 \"LOCK 257 x\"");
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        if (*driver_ask(&d, bad[i]) != '-') fail_msg("%s", bad[i]);
    }
    sk_keyspace_set_memory_max(d.machine, 1);
    EXPECT("-" SK_ERR_OOM "\r\n:1\r\n:1\r\n", "iftoken l 1 set k v\niftoken l 1 del s\nrenew l 1 100");
    driver_close(&d);
}

static sk_keyspace *keyspace_at(driver *d, uint64_t later_ms)
{
    d->context.clock_ms += later_ms;
    d->machine->ops->advance(d->machine, d->context.clock_ms);
    return SK_CONTAINER(d->machine, sk_keyspace, machine);
}

static void a_standing_lease_ends_by_order_but_not_before_its_entries_say(void **state)
{
    SETUP;
    long long token = take(&d, "lock l 2400");
    sk_lease_stand(keyspace_at(&d, 0), sk_slice_text("l"), (uint64_t)token, 2400);
    keyspace_at(&d, 60000);
    EXPECT(NIL, "lock l 2400");
    assert_non_null(strstr(ask(&d, "holders l"), ":2400\r\n"));

    uint64_t decided_ms = d.context.clock_ms;
    EXPECT(":1\r\n", "renew l %lld 100", token); // it overtakes the order
    sk_lease_lapse(keyspace_at(&d, 0), (uint64_t)token, decided_ms);
    keyspace_at(&d, 101);
    EXPECT(NIL, "lock l 2400");
    sk_lease_lapse(keyspace_at(&d, 0), (uint64_t)token, d.context.clock_ms);
    assert_false(sk_standing_at(&keyspace_at(&d, 1)->metadata, 0, &(sk_standing_lease){0}));
    assert_true(take(&d, "lock l 2400") > token);
    driver_close(&d);
}

static void a_standing_lease_leaves_nothing_behind(void **state)
{
    SETUP;
    long long token = take(&d, "lock l 2400");
    sk_lease_stand(keyspace_at(&d, 0), sk_slice_text("l"), (uint64_t)token, 2400);
    EXPECT(":1\r\n", "unlock l %lld", token);
    assert_false(sk_standing_at(&keyspace_at(&d, 0)->metadata, 0, &(sk_standing_lease){0}));

    token = take(&d, "lock l 2400");
    sk_lease_stand(keyspace_at(&d, 0), sk_slice_text("l"), (uint64_t)token, 2400);
    EXPECT("+OK\r\n", "set l text");
    keyspace_at(&d, 2401);
    sk_lease_lapse(keyspace_at(&d, 0), (uint64_t)token, d.context.clock_ms);
    assert_false(sk_standing_at(&keyspace_at(&d, 1)->metadata, 0, &(sk_standing_lease){0}));
    EXPECT("$4\r\ntext\r\n", "get l");
    driver_close(&d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(L08_a_former_holder_can_do_nothing),
        cmocka_unit_test(L03_tokens_only_rise),
        cmocka_unit_test(L06_an_acknowledged_renewal_gives_the_whole_time),
        cmocka_unit_test(L07_the_time_of_day_ends_no_lease),
        cmocka_unit_test(L09_a_retry_gets_the_same_token),
        cmocka_unit_test(holders_of_a_semaphore_expire_apart),
        cmocka_unit_test(a_standing_lease_ends_by_order_but_not_before_its_entries_say),
        cmocka_unit_test(a_standing_lease_leaves_nothing_behind),
        cmocka_unit_test(bad_input_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
