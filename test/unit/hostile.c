// Small requests that would cost every replica a lot.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>

#include "eval/eval.h"
#include "redis/transaction.h"
#include "test/support/driver.h"

typedef struct fixture {
    driver d;
    sk_buffer line, request, entry;
    uint64_t cpu_ms, cpu_step_ms;
} fixture;

static int set_up(void **state)
{
    fixture *f = *state = test_calloc(1, sizeof *f);
    driver_open(&f->d, (sk_keyspace_limits){0});
    return 0;
}

static int tear_down(void **state)
{
    fixture *f = *state;
    driver_close(&f->d);
    sk_buffer_deinit(&f->line);
    sk_buffer_deinit(&f->request);
    sk_buffer_deinit(&f->entry);
    test_free(f);
    return 0;
}

static const char *text_of(sk_buffer *buffer)
{
    sk_buffer_append_byte(buffer, 0);
    return (const char *)buffer->data;
}

#define ASK(f, ...) \
    (sk_buffer_clear(&(f)->line), sk_buffer_printf(&(f)->line, __VA_ARGS__), driver_ask(&(f)->d, text_of(&(f)->line)))

enum { WORDS_MAX = 8 };

static size_t split(const char *line, sk_slice argv[WORDS_MAX])
{
    size_t argc = 0;
    while (*line) {
        size_t size = strcspn(line, " ");
        argv[argc++] = sk_slice_make(line, size);
        line += size + (line[size] == ' ');
    }
    return argc;
}

// A transaction that has one command so many times.
static void repeat(fixture *f, int times, const char *line)
{
    sk_slice argv[WORDS_MAX];
    size_t argc = split(line, argv);
    sk_buffer_clear(&f->request);
    sk_transaction_begin(&f->request);
    while (times--) sk_transaction_add(&f->request, argc, argv);
    sk_transaction_end(&f->request);
}

static const char *apply(fixture *f, const sk_buffer *entry)
{
    sk_buffer_clear(&f->d.reply);
    f->d.machine->ops->apply(f->d.machine, &f->d.context, sk_buffer_slice(entry), &f->d.reply);
    return text_of(&f->d.reply);
}

static uint64_t cpu_ms(void *owner)
{
    fixture *f = owner;
    return f->cpu_ms += f->cpu_step_ms;
}

// Runs the transaction on a fork, as the leader does, and applies the resulting entry.
static const char *evaluate(fixture *f, int times, const char *line)
{
    sk_machine *fork = f->d.machine->ops->fork(f->d.machine);
    sk_eval_setup setup = {.fork = fork, .context = f->d.context, .owner = f, .cpu_ms = cpu_ms};
    repeat(f, times, line);
    sk_eval(&setup, sk_buffer_slice(&f->request), &f->entry);
    fork->ops->close(fork);
    return apply(f, &f->entry);
}

static void a_long_key_counts_for_each_member(void **state)
{
    fixture *f = *state;
    char members[1001] = {0};
    for (int i = 0; i < 500; i++) {
        memcpy(members + 2 * i, " m", 2);
        assert_string_equal(ASK(f, "sadd %050000d %d\nsadd s %d", 0, i, i), ":1\r\n:1\r\n");
    }
    assert_non_null(strstr(ASK(f, "sadd %050000d%s", 0, members), "in parts"));
    assert_non_null(strstr(ASK(f, "hset %050000d%s", 1, members), "in parts"));
    assert_non_null(strstr(ASK(f, "sdiffstore d s %050000d", 0), "in parts"));
    assert_non_null(strstr(ASK(f, "srandmember %050000d -500", 0), "in parts"));
    assert_non_null(strstr(ASK(f, "spop %050000d 500", 0), "in parts"));
}

static void large_elements_count_as_work(void **state)
{
    fixture *f = *state;
    ASK(f, "hset h f %050000d\nrpush l %050000d", 0, 0);
    uint64_t work = f->d.machine->work;
    ASK(f, "hexpire h 100 fields 1 f");
    assert_true(f->d.machine->work - work > 40);
    work = f->d.machine->work;
    ASK(f, "lpos l %050000d", 1);
    assert_true(f->d.machine->work - work > 5);
}

static void a_slow_transaction_changes_nothing(void **state)
{
    fixture *f = *state;
    f->cpu_step_ms = 400;
    assert_non_null(strstr(evaluate(f, 1000, "incr n"), "-EXECABORT"));
    assert_string_equal(ASK(f, "exists n"), ":0\r\n");
}

static void replies_of_writes_have_a_bound(void **state)
{
    fixture *f = *state;
    ASK(f, "setrange s 4000000 x");
    repeat(f, 20, "getex s");
    apply(f, &f->request);
    assert_true(f->d.reply.size < 70000000);
}

static void pending_entries_have_a_bound(void **state)
{
    fixture *f = *state;
    ASK(f, "xadd s 1 f v\nxadd s 2 f v\nxgroup create s g 0");
    sk_keyspace_set_memory_max(f->d.machine, 1);
    assert_int_equal(ASK(f, "xreadgroup group g c count 1 streams s >")[0], '*');
    sk_keyspace_set_memory_max(f->d.machine, 0);
    ASK(f, "setrange ballast 17000000 x");
    sk_keyspace_set_memory_max(f->d.machine, 1);
    assert_non_null(strstr(ASK(f, "xreadgroup group g c streams s >"), "-OOM"));
    assert_non_null(strstr(ASK(f, "xclaim s g c 0 2 force"), "-OOM"));
    assert_non_null(strstr(ASK(f, "xautoclaim s g other 0 0"), "-OOM"));
    assert_string_equal(ASK(f, "xack s g 1"), ":1\r\n");
}

static uint64_t weight(fixture *f, const char *line)
{
    sk_slice argv[WORDS_MAX];
    size_t argc = split(line, argv);
    return sk_keyspace_weight(f->d.machine, sk_command_find(argv[0]), argc, argv, 0);
}

// Heavy writes are not pipelined.
static void O11_a_write_weighs_what_it_reads(void **state)
{
    fixture *f = *state;
    for (int i = 0; i < 100; i++) {
        ASK(f, "zadd z 1 %0100d", i);
        ASK(f, "rpush l %0100d", i);
    }
    assert_true(weight(f, "zunionstore d 1 z") >= 10000);
    assert_true(weight(f, "sort l store d") >= 10000);
    assert_true(weight(f, "lrem l 0 x") >= 10000);
    assert_true(weight(f, "zadd z 1 x") < 100);
    assert_true(weight(f, "iftoken lock 1 zunionstore d 1 z") >= 10000);
    assert_true(weight(f, "iftoken lock 1 setrange k 10000 x") >= 10000);
    assert_true(weight(f, "iftoken lock 1 set k x") < 100);
    assert_true(weight(f, "sort none get w* store d") >= 10000);
    assert_true(weight(f, "bitfield k set u8 80000 1") >= 10000);
    assert_true(weight(f, "bitfield k overflow sat incrby i64 #1250 1") >= 10000);
    assert_true(weight(f, "bitfield k set u32 0 80000") < 100);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_long_key_counts_for_each_member),  TEST(large_elements_count_as_work),
        TEST(a_slow_transaction_changes_nothing), TEST(replies_of_writes_have_a_bound),
        TEST(pending_entries_have_a_bound),       TEST(O11_a_write_weighs_what_it_reads),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
