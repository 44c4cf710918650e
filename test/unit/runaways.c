// A script that keeps being stopped pauses, and nothing else does.
#include "node/space/runaways.h"
#include "redis/command.h"
#include "test/support/one_node.h"

static sk_ns used;
static char argument = 'a';

static sk_cpu_time read_used(sk_node_host *host)
{
    return (sk_cpu_time){.user = used};
}

// Returns whether it ran. `stop` is empty if it succeeds.
static bool runs(sk_runaways *all, sk_env *env, uint32_t user, const char *script, sk_ns cost, const char *stop)
{
    sk_buffer command = {0};
    sk_command_encode(
        &command, 4,
        (sk_slice[]){sk_slice_text("EVAL"), sk_slice_text(script), sk_slice_text("0"), sk_slice_make(&argument, 1)});
    sk_envelope request = {.command = sk_buffer_slice(&command), .caller.user = user};
    bool has_run = !sk_runaways_begin(all, env, &request).size;
    if (has_run) {
        used += cost;
        sk_runaways_end(all, env, &request, sk_slice_text(stop));
    }
    sk_buffer_deinit(&command);
    return has_run;
}

static void only_costly_stops_in_a_row_pause(void **state)
{
    sk_node_host host = {.ops = &(sk_node_host_ops){.cpu_time = read_used}};
    sk_env env = {.host = &host};
    sk_runaways all = {0};
    for (int i = 0; i < 5; i++) {
        assert_true(runs(&all, &env, 1, "cheap", SK_MS, "stopped"));
        assert_true(runs(&all, &env, 1, "sometimes", SK_S, i % 2 ? "" : "stopped"));
    }
    for (int i = 0; i < 4; i++) assert_int_equal(runs(&all, &env, 1, "endless", SK_S, "stopped"), i < 2);
    assert_true(runs(&all, &env, 2, "endless", SK_MS, "") && runs(&all, &env, 1, "other", SK_MS, ""));
    env.now += 10 * SK_S;
    for (int i = 0; i < 2; i++) assert_int_equal(runs(&all, &env, 1, "endless", SK_S, "stopped"), i < 1);
    argument++;
    assert_true(runs(&all, &env, 1, "endless", SK_MS, ""));
    for (int i = 0; i < 14; i++, argument++) assert_int_equal(runs(&all, &env, 1, "dated", SK_S, "stopped"), i < 12);
    sk_runaways_deinit(&all);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(only_costly_stops_in_a_row_pause)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
