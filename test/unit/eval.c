// What the leader has run on a fork must come out the same when its entry is applied.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>

#include "base/prng.h"
#include "eval/eval.h"
#include "redis/transaction.h"
#include "test/support/driver.h"
#include "wire/frame.h"

static const char *const commands[][6] = {
    {"sadd", "s", "1", "2", "3"},
    {"spop", "s"},
    {"incr", "s"},
    {"smembers", "s"},
    {"setnx", "l", "1"},
    {"del", "l"},
    {"lock", "l", "3"},
    {"psetex", "t", "2", "1"},
    {"eval", "return redis.call('spop', 's')", "0"},
    {"eval", "redis.call('incr', 'n') error('late')", "0"},
    {"eval", "for i = 1, 100 do redis.call('psetex', i, 1, 1) end", "0"},
    {"eval", "if redis.call('exists', 't') ~= redis.call('del', 't') then return 'torn' end", "0"},
    {"script", "load", "return 1"},
    {"script", "flush"},
    {"feed", "start"},
    {"feed", "stop"},
    {"function", "load", "replace",
     "#!lua name=a\nredis.register_function('f', function() redis.call('incr', 'n') end)"},
    {"function", "delete", "a"},
    {"fcall", "f", "0"},
};

static uint64_t no_time(void *owner)
{
    return 0;
}

static bool never_foreign(void *owner, sk_slice command)
{
    return false;
}

// Nothing, a command, or a transaction.
static void draw_request(sk_prng *random, sk_buffer *out)
{
    uint64_t count = sk_prng_next(random) % 5;
    sk_buffer_clear(out);
    if (count > 1) sk_transaction_begin(out);
    for (uint64_t i = 0; i < count; i++) {
        const char *const *words = commands[sk_prng_next(random) % (sizeof commands / sizeof *commands)];
        sk_slice argv[6];
        size_t argc = 0;
        for (; words[argc]; argc++) argv[argc] = sk_slice_text(words[argc]);
        (count > 1 ? sk_transaction_add : sk_command_encode)(out, argc, argv);
    }
    if (count > 1) sk_transaction_end(out);
}

static void a_replica_follows_the_fork(void **state)
{
    driver d;
    sk_prng random;
    sk_script_engine *engine = NULL;
    sk_buffer request = {0}, entry = {0};
    driver_open(&d, (sk_keyspace_limits){0});
    sk_prng_init(&random, 1);
    const sk_machine_ops *ops = d.machine->ops;
    for (int batch = 0; batch < 100; batch++) {
        sk_eval_setup setup = {
            .engine = &engine, .fork = ops->fork(d.machine), .cpu_ms = no_time, .is_foreign = never_foreign};
        for (int i = 0; i < 20; i++) {
            d.context.clock_ms++;
            setup.context = d.context;
            setup.context.seed = sk_prng_next(&random);
            draw_request(&random, &request);
            assert_true(sk_eval(&setup, sk_buffer_slice(&request), &entry));
            sk_buffer_clear(&d.reply);
            if (entry.size) ops->apply(d.machine, &d.context, sk_buffer_slice(&entry), &d.reply);
            else ops->advance(d.machine, d.context.clock_ms);
            sk_buffer_append_byte(&d.reply, 0);
            assert_null(strstr((const char *)d.reply.data, "torn"));
            assert_true(ops->digest(d.machine) == ops->digest(setup.fork));
        }
        ops->close(setup.fork);
        assert_true(driver_reload(&d));
    }
    assert_string_equal(driver_ask(&d, "exists n"), ":1\r\n"); // the scripts did run
    sk_script_engine_close(engine);
    sk_buffer_deinit(&request);
    sk_buffer_deinit(&entry);
    driver_close(&d);
}

// The request, the writes that it adds and its reply are each within their limit.
static void an_entry_fits_in_a_frame(void **state)
{
    enum { MIB = 1024 * 1024 };
    static uint8_t large[MIB];
    static const char script[] = "local v = redis.call('get', 'k') for i = 1, 4 do redis.call('set', 'k', v) end";
    const sk_slice key = sk_slice_text("k"), value = sk_slice_make(large, sizeof large);
    driver d;
    sk_script_engine *engine = NULL;
    sk_buffer request = {0}, entry = {0};
    driver_open(&d, (sk_keyspace_limits){0});
    sk_transaction_begin(&request);
    for (int i = 0; i < 63; i++) sk_transaction_add(&request, 3, (sk_slice[]){sk_slice_text("set"), key, value});
    sk_transaction_add(&request, 3, (sk_slice[]){sk_slice_text("eval"), sk_slice_text(script), sk_slice_text("0")});
    for (int i = 0; i < 15; i++) sk_transaction_add(&request, 2, (sk_slice[]){sk_slice_text("get"), key});
    sk_transaction_end(&request);
    sk_eval_setup setup = {
        .engine = &engine, .fork = d.machine, .context = d.context, .cpu_ms = no_time, .is_foreign = never_foreign};
    assert_false(sk_eval(&setup, sk_buffer_slice(&request), &entry));
    assert_in_range(entry.size, 1, SK_FRAME_SIZE_MAX);
    sk_script_engine_close(engine);
    sk_buffer_deinit(&request);
    sk_buffer_deinit(&entry);
    driver_close(&d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_replica_follows_the_fork),
                                       cmocka_unit_test(an_entry_fits_in_a_frame)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
