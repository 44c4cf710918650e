// Several commands as one: what they reply, that nothing comes between them, that no bytes can break a part of them
// off.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "base/error.h"
#include "redis/keyspace/watch.h"
#include "redis/transaction.h"
#include "test/support/driver.h"

enum { WORDS_MAX = 8 };

static void add(sk_buffer *out, const char *line)
{
    sk_slice argv[WORDS_MAX];
    size_t argc = 0;
    for (; *line && argc < WORDS_MAX; argc++) {
        size_t size = strcspn(line, " ");
        argv[argc] = sk_slice_make(line, size);
        line += size + (line[size] == ' ');
    }
    sk_transaction_add(out, argc, argv);
}

static void expect(driver *d, const sk_buffer *bytes, const char *expected)
{
    sk_buffer reply = {0};
    d->machine->ops->apply(d->machine, &d->context, sk_buffer_slice(bytes), &reply);
    sk_buffer_append_byte(&reply, 0);
    if (strcmp((const char *)reply.data, expected) != 0) fail_msg("%s, not %s", (const char *)reply.data, expected);
    sk_buffer_deinit(&reply);
}

static void each_replies(void **state)
{
    driver d;
    sk_buffer bytes = {0};
    driver_open(&d, (sk_keyspace_limits){0});
    sk_transaction_begin(&bytes);
    add(&bytes, "set a x");
    add(&bytes, "incr a");
    add(&bytes, "nonsense");
    add(&bytes, "append a y");
    add(&bytes, "get a");
    sk_transaction_end(&bytes);
    expect(&d, &bytes,
           "*5\r\n+OK\r\n-ERR value is not an integer or out of range\r\n"
           "-ERR unknown command 'nonsense', with args beginning with: \r\n:2\r\n$2\r\nxy\r\n");
    bytes.size = 0;
    sk_transaction_begin(&bytes);
    sk_transaction_end(&bytes);
    expect(&d, &bytes, "*0\r\n");
    sk_buffer_deinit(&bytes);
    driver_close(&d);
}

static void a_given_reply_is_given(void **state)
{
    driver d;
    sk_buffer bytes = {0};
    driver_open(&d, (sk_keyspace_limits){0});
    sk_transaction_begin(&bytes);
    add(&bytes, "set a 5");
    add(&bytes, "incr a");
    sk_transaction_end_given(&bytes, 7, sk_slice_text("+fine\r\n"));
    expect(&d, &bytes, "+fine\r\n");
    assert_string_equal(driver_ask(&d, "get a"), "$1\r\n6\r\n");
    sk_buffer_deinit(&bytes);
    driver_close(&d);
}

static void replies_have_a_bound(void **state)
{
    driver d;
    sk_buffer bytes = {0};
    driver_open(&d, (sk_keyspace_limits){0});
    driver_ask(&d, "setrange a 700000 x");
    sk_transaction_begin(&bytes);
    add(&bytes, "get a");
    add(&bytes, "get a");
    add(&bytes, "strlen a");
    sk_transaction_end(&bytes);
    sk_buffer reply = {0};
    d.machine->ops->apply(d.machine, &d.context, sk_buffer_slice(&bytes), &reply);
    assert_true(reply.size > 700000 && reply.size < 701000);
    static const char end[] = "-ERR its reply is too large for a transaction: ask for it outside of one\r\n:700001\r\n";
    assert_memory_equal(reply.data + reply.size - (sizeof end - 1), end, sizeof end - 1);
    sk_buffer_deinit(&reply);
    sk_buffer_deinit(&bytes);
    driver_close(&d);
}

static void what_is_cut_is_refused_whole(void **state)
{
    driver d;
    sk_buffer bytes = {0};
    driver_open(&d, (sk_keyspace_limits){0});
    sk_transaction_begin(&bytes);
    add(&bytes, "set a 1");
    add(&bytes, "set b 1");
    sk_transaction_end_given(&bytes, 300, sk_slice_text("+"));
    sk_transaction found;
    for (size_t size = 0; size < bytes.size; size++) {
        assert_int_equal(sk_transaction_read(sk_slice_make(bytes.data, size), &found), SK_EPROTOCOL);
        sk_buffer cut = {0};
        sk_buffer_append(&cut, bytes.data, size);
        expect(&d, &cut, "-ERR malformed command\r\n");
        sk_buffer_deinit(&cut);
    }
    assert_string_equal(driver_ask(&d, "dbsize"), ":0\r\n");
    assert_int_equal(sk_transaction_read(sk_buffer_slice(&bytes), &found), 0);
    assert_int_equal(found.count, 2);
    assert_int_equal(found.seed, 300);
    sk_buffer_deinit(&bytes);
    driver_close(&d);
}

static void a_fork_is_apart(void **state)
{
    driver d;
    driver_open(&d, (sk_keyspace_limits){0});
    driver_ask(&d, "set a 1 px 500");
    driver_ask(&d, "setrange b 5000 x");
    driver_ask(&d, "sadd s 1 2 3");
    for (int i = 0; i < 300; i++) {
        char line[32];
        snprintf(line, sizeof line, "hset h field%d value", i); // a tree of its own
        driver_ask(&d, line);
    }
    uint64_t digest = d.machine->ops->digest(d.machine);
    driver fork = d;
    fork.machine = d.machine->ops->fork(d.machine);
    fork.command = fork.reply = (sk_buffer){0};
    assert_true(fork.machine->ops->digest(fork.machine) == digest);
    driver_ask(&fork, "append b y");
    driver_ask(&fork, "set c 1");
    driver_ask(&fork, "persist a");
    driver_ask(&fork, "srem s 2");
    driver_ask(&fork, "hset h field7 other");
    driver_ask(&fork, "sadd new 1");
    assert_true(d.machine->ops->digest(d.machine) == digest);
    driver_ask(&d, "append b y");
    driver_ask(&d, "set c 1");
    driver_ask(&d, "persist a");
    driver_ask(&d, "srem s 2");
    driver_ask(&d, "hset h field7 other");
    driver_ask(&d, "sadd new 1");
    assert_true(d.machine->ops->digest(d.machine) == fork.machine->ops->digest(fork.machine));
    fork.machine->ops->close(fork.machine);
    sk_buffer_deinit(&fork.command);
    sk_buffer_deinit(&fork.reply);
    assert_string_equal(driver_ask(&d, "strlen b"), ":5002\r\n");
    driver_close(&d);
}

// ---- Watches ----

// Applies and frees it.
static const char *apply(driver *d, sk_buffer *bytes)
{
    sk_buffer_clear(&d->reply);
    d->machine->ops->apply(d->machine, &d->context, sk_buffer_slice(bytes), &d->reply);
    sk_buffer_append_byte(&d->reply, 0);
    sk_buffer_deinit(bytes);
    return (const char *)d->reply.data;
}

static uint64_t watch(driver *d, const char *keys)
{
    sk_buffer bytes = {0};
    sk_transaction_begin(&bytes);
    add(&bytes, keys);
    sk_transaction_end_watch(&bytes);
    return strtoull(apply(d, &bytes) + 1, NULL, 10);
}

static bool commits(driver *d, uint64_t ticket)
{
    sk_buffer bytes = {0};
    sk_transaction_begin(&bytes);
    add(&bytes, "exists k");
    add(&bytes, "set done 1");
    sk_transaction_end(&bytes);
    sk_transaction_add_ticket(&bytes, ticket);
    bool ran = !strcmp(apply(d, &bytes), "*1\r\n+OK\r\n");
    if (!ran) assert_string_equal((const char *)d->reply.data, "*-1\r\n");
    assert_string_equal(driver_ask(d, "del done"), ran ? ":1\r\n" : ":0\r\n");
    return ran;
}

static void a_watch_sees_every_change(void **state)
{
    static const struct {
        const char *before, *between;
        bool commits;
    } cases[] = {
        {"set k 1", "get k\nset other 1\nsetnx k 2", true},
        {"", "del k\nflushdb", true},
        {"sadd k a", "sadd k a\nsrem k b", true},
        {"zadd k 1 a", "zadd k 1 a\nzremrangebyscore k 5 6", true},
        {"set k 1", "set k 1", false},
        {"set k 1", "del k", false},
        {"rpush k the-first-32-bytes-are-the-same:1 the-first-32-bytes-are-the-same:2", "rpoplpush k k", false},
        {"rpush k a", "lrem k 0 b\nltrim k 0 -1\nlpop k 0\nlinsert k before b c", true},
        {"set k 1", "flushdb", false},
        {"set k 1", "flushdb\nset k 1", false},
        {"set k 1", "expire k 100", false},
        {"set k 1 px 5", "", false},
        {"set k 1", "rename k j\nrename j k", false},
        {"", "set k 1\ndel k", false},
        {"", "set k 1 px 5", false},
        {"", "rpush k a\nlpop k", false},
        {"rpush k a", "rpush k b\nrpop k", false},
        {"hset k f 1", "hincrby k f 1", false},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        driver d;
        driver_open(&d, (sk_keyspace_limits){0});
        driver_ask(&d, cases[i].before);
        uint64_t ticket = watch(&d, "exists k");
        assert_true(driver_reload(&d));
        driver_ask(&d, cases[i].between);
        d.context.clock_ms += 10;
        if (commits(&d, ticket) != cases[i].commits) fail_msg("%s, then %s", cases[i].before, cases[i].between);
        assert_true(commits(&d, watch(&d, "exists k"))); // and another client's watch changes nothing for the first
        assert_int_equal(commits(&d, ticket), cases[i].commits);
        driver_close(&d);
    }
}

static void a_watch_lasts_one_generation_and_not_two(void **state)
{
    driver d;
    driver_open(&d, (sk_keyspace_limits){0});
    uint64_t ticket = watch(&d, "exists k");
    for (int i = 0; i < 2 * SK_WATCH_GENERATION; i++) {
        char line[32];
        snprintf(line, sizeof line, "exists %d", i);
        watch(&d, line);
        if (i != SK_WATCH_GENERATION) continue;
        assert_true(commits(&d, ticket));
        driver fork = {.machine = d.machine->ops->fork(d.machine), .context = d.context};
        sk_resp_parser_init(&fork.parser, &d.parser.limits);
        driver_ask(&fork, "set k 1\ndel k");
        assert_false(commits(&fork, ticket));
        driver_close(&fork);
    }
    assert_false(commits(&d, ticket));
    driver_close(&d);
}

static void a_full_space_takes_all_or_nothing(void **state)
{
    driver d;
    sk_buffer bytes = {0};
    driver_open(&d, (sk_keyspace_limits){.memory_max = 10});
    sk_transaction_begin(&bytes);
    add(&bytes, "del a");
    add(&bytes, "incr a");
    add(&bytes, "incr b");
    sk_transaction_end(&bytes);
    expect(&d, &bytes, "*3\r\n:0\r\n:1\r\n:1\r\n");
    expect(&d, &bytes, "-EXECABORT Transaction discarded because of: " SK_ERR_OOM "\r\n");
    assert_string_equal(driver_ask(&d, "dbsize"), ":2\r\n");
    sk_buffer_deinit(&bytes);
    driver_close(&d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_replies),
        cmocka_unit_test(a_given_reply_is_given),
        cmocka_unit_test(replies_have_a_bound),
        cmocka_unit_test(what_is_cut_is_refused_whole),
        cmocka_unit_test(a_fork_is_apart),
        cmocka_unit_test(a_watch_sees_every_change),
        cmocka_unit_test(a_watch_lasts_one_generation_and_not_two),
        cmocka_unit_test(a_full_space_takes_all_or_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
