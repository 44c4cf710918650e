// However many costly scripts one user has queued, other users' writes wait only briefly, and each script takes effect
// once or not at all. Here a look at the processor's clock is what takes time.
#include "eval/eval.h"
#include "test/support/group.h"

enum { WORKERS = 20 };

static const char endless[] = "EVAL \"while true do end\" 0";
static const char costly[] = "EVAL \"for i=1,40000 do end return redis.call('INCR','n')\" 0";

typedef struct site {
    group g;
    sk_node_host_ops ops;
    sk_node_id at; // where all are connected
    connection workers[WORKERS], probe;
    size_t done, failed; // replies to the workers
    sk_ns slowest;       // of the probe's writes
} site;

static sk_ns used, used_per_look, turn_began;
static unsigned slowdown; // of the node, by other processes

static sk_cpu_time read_used(sk_node_host *host)
{
    used += used_per_look;
    return (sk_cpu_time){.user = used};
}

static uint64_t read_wall_us(sk_node_host *host)
{
    return group_node_wall_us(host) + (used - turn_began) * slowdown / SK_US;
}

static void site_open(site *s, size_t nodes, bool at_leader)
{
    *s = (site){.ops = group_host_ops};
    s->ops.cpu_time = read_used;
    s->ops.wall_us = read_wall_us;
    used_per_look = 0;
    turn_began = used;
    slowdown = 1;
    group *g = &s->g;
    group_prepare(g, nodes);
    for (sk_node_id id = 1; id <= nodes; id++) {
        g->nodes[id].config.clients_max = 2 * WORKERS;
        g->nodes[id].config.password_rounds = 1;
    }
    group_open(g);
    for (sk_node_id id = 1; id <= nodes; id++) g->nodes[id].w.host.ops = &s->ops;
    GROUP_UNTIL(g, group_leader(g));
    group_run(g, SK_S);
    s->at = at_leader ? group_leader(g) : (sk_node_id)(group_leader(g) % nodes + 1);
    group_connect(g, s->at, &s->probe);
    assert_string_equal(group_ask(g, s->at, &s->probe, "ACL SETUSER program on >secret ~* +@all"), "+OK\r\n");
    for (size_t i = 0; i < WORKERS; i++) {
        group_connect(g, s->at, &s->workers[i]);
        assert_string_equal(group_ask(g, s->at, &s->workers[i], "AUTH program secret"), "+OK\r\n");
        sk_buffer_clear(&s->workers[i].output);
    }
    used_per_look = 10 * SK_MS;
}

static void site_close(site *s)
{
    for (size_t i = 0; i < WORKERS; i++) group_disconnect(&s->g, s->at, &s->workers[i]);
    group_disconnect(&s->g, s->at, &s->probe);
    group_close(&s->g);
}

// Time passes by what the turn has used. Each worker that has its replies sends `line`, unless that is NULL.
static void work(site *s, const char *line)
{
    group_turn(&s->g);
    sk_ns took = (used - turn_began) * slowdown;
    assert_true(took < s->g.nodes[1].config.timing.election_min);
    s->g.now += took;
    turn_began = used;
    for (size_t i = 0; i < WORKERS; i++) {
        connection *worker = &s->workers[i];
        if (worker->resumed) feed(&s->g.nodes[s->at].w, worker);
        if (worker->input.size || !sk_client_idle(worker->client)) continue;
        for (size_t at = 0; at < worker->output.size; at++) {
            if (at && worker->output.data[at - 1] != '\n') continue;
            s->done += worker->output.data[at] == ':';
            s->failed += worker->output.data[at] == '-';
        }
        sk_buffer_clear(&worker->output);
        if (line) group_send(&s->g, s->at, worker, line);
    }
}

static void write_beside(site *s, const char *line)
{
    for (int i = 0; i < 8; i++) {
        work(s, line);
        sk_ns began = s->g.now;
        sk_buffer_clear(&s->probe.output);
        group_send(&s->g, s->at, &s->probe, "SET reading 1");
        while (!s->probe.output.size) work(s, line);
        assert_true(group_heard(&s->probe, "+OK\r\n"));
        if (s->g.now - began > s->slowest) s->slowest = s->g.now - began;
    }
    for (sk_ns end = s->g.now + 5 * SK_S; s->g.now < end;) work(s, NULL);
}

static void endless_loops_let_others_through(void **state)
{
    static site s;
    for (int way = 0; way < 3; way++) {
        site_open(&s, way ? 3 : 1, way < 2);
        write_beside(&s, way == 1 ? "MULTI\r\nEVAL \"while true do end\" 0\r\nEXEC" : endless);
        assert_true(s.slowest < SK_S);
        site_close(&s);
    }
}

// Together they take longer than the probe waits, and less than request-timeout.
static void scripts_that_give_way_run_once_and_see_no_error(void **state)
{
    static site s;
    for (int way = 0; way < 2; way++) {
        site_open(&s, 3, way);
        write_beside(&s, costly);
        assert_true(s.slowest < SK_S);
        assert_int_equal(s.failed, 0);
        assert_true(s.done > 2 * WORKERS);
        char expected[32];
        snprintf(expected, sizeof expected, ":%zu\r\n", s.done);
        assert_string_equal(group_ask(&s.g, s.at, &s.probe, "INCRBY n 0"), expected);
        site_close(&s);
    }
}

static void a_busy_machine_does_not_lengthen_the_wait(void **state)
{
    static site s;
    site_open(&s, 1, true);
    used_per_look = 4 * SK_MS;
    slowdown = 4;
    write_beside(&s, costly);
    assert_true(s.slowest < SK_S);
    site_close(&s);
}

// Together they take longer than request-timeout, so the probe's write would fail.
static void short_scripts_give_way_before_others_time_out(void **state)
{
    static site s;
    site_open(&s, 1, true);
    used_per_look = SK_MS;
    slowdown = 20;
    write_beside(&s, "EVAL \"for i=1,70000 do end return redis.call('INCR','n')\" 0");
    site_close(&s);
}

// As a queue library's workers do. Each script that gave way would fail, and the write behind it would not.
static void pipelined_scripts_keep_their_place_while_others_are_in_time(void **state)
{
    static site s;
    char line[200];
    snprintf(line, sizeof line, "%s\r\n%s\r\nSET own 1", costly, costly);
    for (int way = 0; way < 3; way++) {
        site_open(&s, 3, way);
        used_per_look = (sk_ns[]){3, 1, 6}[way] * SK_MS;
        slowdown = way == 1 ? 5 : 1;
        write_beside(&s, line);
        assert_int_equal(s.failed, 0);
        assert_true(s.slowest > s.g.nodes[1].config.request_timeout / 4);
        site_close(&s);
    }
}

// Each stop costs a commit, however quickly it comes.
static void few_stopped_scripts_go_before_others(void **state)
{
    static site s;
    site_open(&s, 1, true);
    used_per_look = 0;
    work(&s, endless);
    group_send(&s.g, s.at, &s.probe, "SET reading 1");
    sk_buffer_clear(&s.probe.output);
    while (!s.probe.output.size) work(&s, NULL);
    assert_true(s.failed < WORKERS / 2);
    while (s.failed < WORKERS) work(&s, NULL);
    site_close(&s);
}

// A script that gave way could not come before the write behind it any more.
static void a_user_does_not_give_way_to_itself(void **state)
{
    static site s;
    char line[200];
    snprintf(line, sizeof line, "%s\r\nSET own 1", costly);
    site_open(&s, 1, true);
    while (s.done + s.failed < 2 * WORKERS) work(&s, line);
    assert_int_equal(s.failed, 0);
    site_close(&s);
}

static void a_script_that_has_written_cannot_ask_for_another_run(void **state)
{
    static site s;
    site_open(&s, 1, true);
    char line[300];
    snprintf(line, sizeof line, "EVAL \"redis.call('INCR','n') return {err=[[%.*s]]}\" 0",
             (int)strlen(SK_REPLY_GAVE_WAY) - 3, &SK_REPLY_GAVE_WAY[1]);
    assert_non_null(strstr(group_ask(&s.g, s.at, &s.probe, line), "-ERR the script ran"));
    assert_string_equal(group_ask(&s.g, s.at, &s.probe, "INCRBY n 0"), ":1\r\n");
    site_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(endless_loops_let_others_through),
                                       cmocka_unit_test(scripts_that_give_way_run_once_and_see_no_error),
                                       cmocka_unit_test(a_busy_machine_does_not_lengthen_the_wait),
                                       cmocka_unit_test(short_scripts_give_way_before_others_time_out),
                                       cmocka_unit_test(pipelined_scripts_keep_their_place_while_others_are_in_time),
                                       cmocka_unit_test(few_stopped_scripts_go_before_others),
                                       cmocka_unit_test(a_user_does_not_give_way_to_itself),
                                       cmocka_unit_test(a_script_that_has_written_cannot_ask_for_another_run)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
