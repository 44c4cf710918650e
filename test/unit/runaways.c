// A user whose scripts keep being stopped is throttled, and nobody else is.
#include "node/space/runaways.h"
#include "redis/commit/step.h"
#include "test/support/one_node.h"

static sk_ns used, used_per_look;

static sk_cpu_time read_used(sk_node_host *host)
{
    used += used_per_look;
    return (sk_cpu_time){.user = used};
}

// Returns whether the user is throttled afterwards.
static bool stop(sk_runaways *all, sk_env *env, uint32_t user, sk_ns cost, const char *error)
{
    sk_runaways_begin(all, env);
    used += cost;
    sk_runaways_note_stop(all, env, user, sk_runaways_cost(all, env), sk_slice_text(error));
    return sk_runaways_is_throttled(all, env, user);
}

static void a_user_wastes_ten_seconds_and_then_a_tenth(void **state)
{
    sk_node_host host = {.ops = &(sk_node_host_ops){.cpu_time = read_used}};
    sk_env env = {.host = &host};
    sk_runaways all = {0};
    for (int i = 0; i < 20000; i++) assert_false(stop(&all, &env, 1, SK_MS, "stopped"));
    assert_false(stop(&all, &env, 1, 20 * SK_S, SK_REPLY_LOCKED));
    for (int i = 1; i < 60; i++) assert_int_equal(stop(&all, &env, 2, 200 * SK_MS, "stopped"), i > 50);
    assert_true(stop(&all, &env, 3, 20 * SK_S, "stopped"));
    for (uint32_t user = 4; user < 20; user++) assert_false(stop(&all, &env, user, SK_S, "stopped"));
    env.now += 99 * SK_S;
    assert_true(stop(&all, &env, 3, SK_S, "stopped"));
    env.now += SK_S;
    assert_false(sk_runaways_is_throttled(&all, &env, 3));
}

static void changing_calls_do_not_escape_and_sound_ones_go_on(void **state)
{
    world w;
    connection client;
    sk_node_config config;
    world_prepare(&config);
    world_open(&w, &config);
    sk_node_host_ops ops = host_ops;
    ops.cpu_time = read_used;
    w.host.ops = &ops;
    connect_client(&w, &client, "127.0.0.1:1");
    assert_string_equal(ask(&w, &client, "SETRANGE big 299999 x"), ":300000\r\n");
    used_per_look = 10 * SK_MS;
    for (int i = 0; i < 8; i++) {
        char call[200];
        snprintf(call, sizeof call, "EVAL \"redis.call('GET','big') while ARGV[1]=='0' do end return 1\" 0 %d %d",
                 i % 2, i);
        sk_ns before = used;
        assert_non_null(strstr(ask(&w, &client, call), i % 2 ? ":1" : "the script was stopped"));
        assert_true(i ? used - before < 150 * SK_MS : used - before > 20 * SK_S);
    }
    used_per_look = 0;

    // A long command gets no second run now, so what follows it must not take effect either.
    assert_string_equal(ask(&w, &client, "EVAL \"for i=1,20000 do redis.call('SADD','new',i) end return 1\" 0"),
                        ":1\r\n");
    ask(&w, &client, "MULTI");
    ask(&w, &client, "SCARD new");
    ask(&w, &client, "SORT new STORE archive");
    ask(&w, &client, "DEL new");
    assert_non_null(strstr(ask(&w, &client, "EXEC"), "-EXECABORT"));
    assert_string_equal(ask(&w, &client, "SCARD new"), ":20000\r\n");
    disconnect(&w, &client);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_user_wastes_ten_seconds_and_then_a_tenth),
                                       cmocka_unit_test(changing_calls_do_not_escape_and_sound_ones_go_on)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
