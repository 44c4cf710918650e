// However many connections repeat a costly write, a reading waits for one round of them at most, and then only briefly.
// Here the work that the machine counts is what takes time.
#include "test/support/group.h"

enum { WORKERS = 20, ELEMENTS = 400, ELEMENT_SIZE = 200 };

static const char sort[] = "SORT big BY nosort STORE out";

typedef struct site {
    group g;
    sk_node_id at; // where all are connected
    connection workers[WORKERS], probe;
    sk_ns unit_time;
    size_t done[WORKERS], failed; // replies to the workers
} site;

static uint64_t work_of(site *s)
{
    return group_space(&s->g, group_leader(&s->g))->machine->work;
}

// One `sort` takes `cost`.
static void site_open(site *s, size_t nodes, bool at_leader, sk_ns cost)
{
    *s = (site){0};
    group *g = &s->g;
    group_prepare(g, nodes);
    for (sk_node_id id = 1; id <= nodes; id++) {
        g->nodes[id].config.clients_max = 2 * WORKERS;
        g->nodes[id].config.turn_work_max = 16;
    }
    group_open(g);
    GROUP_UNTIL(g, group_leader(g));
    group_run(g, SK_S);
    s->at = at_leader ? group_leader(g) : (sk_node_id)(group_leader(g) % nodes + 1);
    group_connect(g, s->at, &s->probe);
    for (size_t i = 0; i < WORKERS; i++) group_connect(g, s->at, &s->workers[i]);
    char line[ELEMENT_SIZE + 20];
    for (int i = 0; i < ELEMENTS; i++) {
        snprintf(line, sizeof line, "RPUSH big %0*d", ELEMENT_SIZE, i);
        assert_int_equal(group_ask(g, s->at, &s->probe, line)[0], ':');
    }
    uint64_t before = work_of(s);
    assert_string_equal(group_ask(g, s->at, &s->probe, sort), ":400\r\n");
    group_run(g, SK_S);
    s->unit_time = cost / (work_of(s) - before);
}

static void site_close(site *s)
{
    for (size_t i = 0; i < WORKERS; i++) group_disconnect(&s->g, s->at, &s->workers[i]);
    group_disconnect(&s->g, s->at, &s->probe);
    group_close(&s->g);
}

// Each worker that has its replies sends `line`, unless that is NULL.
static void work(site *s, const char *line)
{
    uint64_t before = work_of(s);
    group_turn(&s->g);
    s->g.now += (work_of(s) - before) * s->unit_time;
    for (size_t i = 0; i < WORKERS; i++) {
        connection *worker = &s->workers[i];
        if (worker->resumed) feed(&s->g.nodes[s->at].w, worker);
        if (worker->input.size || !sk_client_idle(worker->client) || worker->client->out.size) continue;
        if (worker->output.size && memchr(worker->output.data, '-', worker->output.size)) s->failed++;
        else if (worker->output.size) s->done[i]++;
        sk_buffer_clear(&worker->output);
        if (line) group_send(&s->g, s->at, worker, line);
    }
}

static void work_for(site *s, const char *line, sk_ns time)
{
    for (sk_ns end = s->g.now + time; s->g.now < end;) work(s, line);
}

static void pass_first_round(site *s, const char *line)
{
    work_for(s, line, 5 * SK_S);
    memset(s->done, 0, sizeof s->done);
    s->failed = 0;
}

static void expect_prompt_readings(site *s, const char *line, sk_ns time)
{
    for (sk_ns end = s->g.now + time; s->g.now < end;) {
        sk_ns began = s->g.now;
        sk_buffer_clear(&s->probe.output);
        group_send(&s->g, s->at, &s->probe, "SET reading 1");
        while (!s->probe.output.size) work(s, line);
        assert_true(group_heard(&s->probe, "+OK\r\n"));
        assert_true(s->g.now - began < SK_S);
        work_for(s, line, 50 * SK_MS);
    }
}

// A round of all workers takes longer than request-timeout.
static void readings_pass_and_every_worker_gets_its_turn(void **state)
{
    static site s;
    for (int way = 0; way < 4; way++) {
        const char *line = way == 3 ? "MULTI\r\nSORT big BY nosort STORE out\r\nEXEC" : sort;
        site_open(&s, way ? 3 : 1, way != 2, 150 * SK_MS);
        pass_first_round(&s, line);
        expect_prompt_readings(&s, line, 8 * SK_S);
        assert_int_equal(s.failed, 0);
        for (size_t i = 0; i < WORKERS; i++) assert_true(s.done[i] >= 2);
        site_close(&s);
    }
}

// The source is too light for the router to run this write alone.
static void a_connection_keeps_its_order(void **state)
{
    static site s;
    site_open(&s, 1, true, 150 * SK_MS);
    assert_string_equal(group_ask(&s.g, s.at, &s.probe, "SORT big BY nosort LIMIT 0 150 STORE part"), ":150\r\n");
    pass_first_round(&s, sort);
    sk_buffer_clear(&s.probe.output);
    group_send(&s.g, s.at, &s.probe, "SORT part BY nosort STORE mine\r\nLPUSH mine x\r\nLLEN mine");
    while (!sk_client_idle(s.probe.client)) work(&s, sort);
    work(&s, sort);
    assert_true(group_heard(&s.probe, ":150\r\n:151\r\n:151\r\n"));
    site_close(&s);
}

static void a_write_whose_client_has_left_does_not_stay_queued(void **state)
{
    static site s;
    site_open(&s, 1, true, 150 * SK_MS);
    pass_first_round(&s, sort);
    group_send(&s.g, s.at, &s.probe, "SORT big BY nosort STORE mine");
    group_disconnect(&s.g, s.at, &s.probe);
    work_for(&s, NULL, 5 * SK_S);
    s.probe = (connection){0};
    group_connect(&s.g, s.at, &s.probe);
    assert_string_equal(group_ask(&s.g, s.at, &s.probe, "EXISTS mine"), ":0\r\n");
    site_close(&s);
}

static void rounds_grow_when_the_writes_turn_out_cheap(void **state)
{
    static site s;
    site_open(&s, 1, true, 150 * SK_MS);
    pass_first_round(&s, sort);
    const sk_brake *brake = &sk_engine_of(group_space(&s.g, s.at))->pending.proposals.brake;
    assert_true(brake->holds);
    s.unit_time = 0;
    work_for(&s, sort, 200 * SK_MS);
    assert_true(brake->size >= WORKERS);
    assert_int_equal(s.failed, 0);
    site_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(readings_pass_and_every_worker_gets_its_turn),
                                       cmocka_unit_test(a_connection_keeps_its_order),
                                       cmocka_unit_test(a_write_whose_client_has_left_does_not_stay_queued),
                                       cmocka_unit_test(rounds_grow_when_the_writes_turn_out_cheap)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
