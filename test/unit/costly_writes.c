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
    sk_space *timed;              // whose work takes time; NULL: the default space at `at`
    size_t done[WORKERS], failed; // replies to the workers
} site;

static uint64_t work_of(site *s)
{
    return (s->timed ? s->timed : group_space(&s->g, s->at))->machine->work;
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

// As if so many requests waited that no more are kept for clients that have left.
static void crowd(site *s)
{
    s->g.nodes[s->at].w.node->env.config.origin_pending_max = WORKERS + 4;
}

static void a_write_whose_client_has_left_is_dropped_only_from_a_crowded_queue(void **state)
{
    static site s;
    for (int is_crowded = 0; is_crowded < 2; is_crowded++) {
        site_open(&s, 1, true, 400 * SK_MS);
        work_for(&s, sort, 5 * SK_S);
        pass_first_round(&s, sort);
        if (is_crowded) crowd(&s);
        group_send(&s.g, s.at, &s.probe, "SORT big BY nosort STORE mine");
        group_disconnect(&s.g, s.at, &s.probe);
        work_for(&s, NULL, 10 * SK_S);
        s.probe = (connection){0};
        group_connect(&s.g, s.at, &s.probe);
        assert_string_equal(group_ask(&s.g, s.at, &s.probe, "EXISTS mine"), is_crowded ? ":0\r\n" : ":1\r\n");
        site_close(&s);
    }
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

static const sk_proposals *proposals_of(site *s)
{
    return &sk_engine_of(group_space(&s->g, s->at))->pending.proposals;
}

// The probe sends `lines` behind the workers' writes. Its first write is held.
static void hold(site *s, const char *lines)
{
    sk_buffer_clear(&s->probe.output);
    group_send(&s->g, s->at, &s->probe, lines);
    for (int i = 0; i < 3; i++) work(s, sort);
    const sk_ring *waiting = &proposals_of(s)->waiting;
    for (size_t i = 0; i < waiting->count; i++) {
        const sk_proposal *item = sk_ring_at(waiting, i);
        if (item->task.client == s->probe.client && item->braked) return;
    }
    fail_msg("not held: %s", lines);
}

// The probe's replies. The workers send nothing new, and are answered too.
static const char *finish(site *s)
{
    for (sk_ns end = s->g.now + 6 * SK_S; s->g.now < end;) {
        work(s, NULL);
        if (s->probe.resumed) feed(&s->g.nodes[s->at].w, &s->probe);
    }
    for (size_t i = 0; i < WORKERS; i++) assert_true(sk_client_idle(s->workers[i].client));
    assert_true(sk_client_idle(s->probe.client));
    sk_buffer_append_byte(&s->probe.output, 0);
    return (const char *)s->probe.output.data;
}

static void expect_start(const char *reply, const char *start)
{
    if (strncmp(reply, start, strlen(start))) fail_msg("%s does not begin with %s", reply, start);
}

// The source is too light for the router to run a write that reads it alone.
static void open_with_part(site *s, size_t nodes, bool at_leader)
{
    site_open(s, nodes, at_leader, 150 * SK_MS);
    assert_string_equal(group_ask(&s->g, s->at, &s->probe, "SORT big BY nosort LIMIT 0 150 STORE part"), ":150\r\n");
    pass_first_round(s, sort);
}

static void what_follows_a_held_write_sees_it(void **state)
{
    static const char *const cases[][2] = {
        {"SORT part BY nosort STORE mine\r\nLTRIM mine 1 0\r\nRPUSH mine x\r\nBLMOVE mine other LEFT LEFT 1",
         ":150\r\n+OK\r\n:1\r\n$1\r\nx\r\n"},
        {"SORT part BY nosort STORE mine\r\nMULTI\r\nLLEN mine\r\nDEL mine\r\nEXEC",
         ":150\r\n+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:150\r\n:1\r\n"},
        {"SORT part BY nosort STORE mine\r\nWATCH mine\r\nMULTI\r\nLLEN mine\r\nEXEC",
         ":150\r\n+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n:150\r\n"},
        {"MULTI\r\nEVAL return(1) 0\r\nSORT part BY nosort STORE mine\r\nEXEC\r\nLPUSH mine x",
         "+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:1\r\n:150\r\n:151\r\n"},
    };
    static site s;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        open_with_part(&s, 1, true);
        hold(&s, cases[i][0]);
        assert_string_equal(finish(&s), cases[i][1]);
        site_close(&s);
    }
}

static void a_watch_sees_a_write_that_passed(void **state)
{
    static site s;
    static connection other;
    open_with_part(&s, 1, true);
    group_connect(&s.g, s.at, &other);
    group_send(&s.g, s.at, &s.probe, "WATCH flag");
    while (!sk_client_idle(s.probe.client)) work(&s, sort);
    work(&s, sort);
    hold(&s, "MULTI\r\nSORT part BY nosort STORE mine\r\nEXEC");
    group_send(&s.g, s.at, &other, "SET flag 1");
    assert_string_equal(finish(&s), "+OK\r\n+QUEUED\r\n*-1\r\n");
    group_disconnect(&s.g, s.at, &other);
    site_close(&s);
}

static void a_user_who_loses_the_right_meanwhile_is_refused(void **state)
{
    static site s;
    static connection admin;
    site_open(&s, 1, true, 150 * SK_MS);
    group_connect(&s.g, s.at, &admin);
    assert_string_equal(group_ask(&s.g, s.at, &admin, "ACL SETUSER ann on nopass ~* +@all"), "+OK\r\n");
    assert_string_equal(group_ask(&s.g, s.at, &s.probe, "AUTH ann x"), "+OK\r\n");
    pass_first_round(&s, sort);
    hold(&s, "SORT big BY nosort STORE mine");
    group_send(&s.g, s.at, &admin, "ACL SETUSER ann -sort");
    expect_start(finish(&s), "-NOPERM");
    assert_string_equal(group_ask(&s.g, s.at, &admin, "EXISTS mine"), ":0\r\n");
    group_disconnect(&s.g, s.at, &admin);
    site_close(&s);
}

static void a_call_whose_deadline_passes_meanwhile_never_runs(void **state)
{
    static site s;
    for (int is_late = 0; is_late < 2; is_late++) {
        open_with_part(&s, 1, true);
        char line[100];
        snprintf(line, sizeof line, "ONCE me 1 %lld SORT part BY nosort STORE mine",
                 (long long)group_wall_ms(&s.g) + (is_late ? 1000 : 20000));
        hold(&s, line);
        expect_start(finish(&s), is_late ? "-LATE" : "*2\r\n");
        assert_string_equal(group_ask(&s.g, s.at, &s.probe, "EXISTS mine"), is_late ? ":0\r\n" : ":1\r\n");
        site_close(&s);
    }
}

static void held_writes_outlast_a_failover(void **state)
{
    static site s;
    open_with_part(&s, 3, false);
    hold(&s, "SORT part BY nosort STORE mine\r\nLPUSH mine x");
    group_stop(&s.g, group_leader(&s.g));
    assert_string_equal(finish(&s), ":150\r\n:151\r\n");
    site_close(&s);
}

static void without_a_majority_they_are_refused_and_never_applied(void **state)
{
    static site s;
    for (int at_leader = 0; at_leader < 2; at_leader++) {
        open_with_part(&s, 3, at_leader);
        hold(&s, "SORT part BY nosort STORE mine");
        for (sk_node_id id = 1; id <= 3; id++) {
            if (id != s.at) group_stop(&s.g, id);
        }
        expect_start(finish(&s), "-CLUSTERDOWN");
        group_start(&s.g, s.at % 3 + 1);
        group_run(&s.g, 3 * SK_S);
        assert_string_equal(group_ask(&s.g, s.at, &s.probe, "EXISTS mine"), ":0\r\n");
        site_close(&s);
    }
}

static void a_node_that_stops_answers_them_all(void **state)
{
    static site s;
    site_open(&s, 1, true, 400 * SK_MS);
    work_for(&s, sort, 5 * SK_S);
    pass_first_round(&s, sort);
    hold(&s, "SORT big BY nosort STORE mine");
    sk_ns began = s.g.now;
    while (!sk_node_stopping(s.g.nodes[s.at].w.node)) {
        work(&s, NULL);
        assert_true(s.g.now - began < 4 * SK_S);
    }
    expect_start(finish(&s), "-TRYAGAIN");
    site_close(&s);
}

// Else the source would be deleted although it was never copied. Behind a heavy write, the DEL has not been read yet.
static void what_follows_an_abandoned_write_is_dropped_too(void **state)
{
    static site s;
    for (int is_heavy = 1; is_heavy >= 0; is_heavy--) {
        open_with_part(&s, 1, true);
        s.unit_time *= 3;
        crowd(&s);
        hold(&s, is_heavy ? "SORT big BY nosort STORE mine" : "SORT part BY nosort STORE mine");
        work_for(&s, sort, 400 * SK_MS);
        group_send(&s.g, s.at, &s.probe, is_heavy ? "DEL big" : "DEL part");
        if (is_heavy) sk_node_client_hung_up(s.probe.client);
        else group_disconnect(&s.g, s.at, &s.probe);
        for (sk_ns end = s.g.now + 12 * SK_S; s.g.now < end; work(&s, NULL)) {
            if (s.probe.client && s.probe.resumed) feed(&s.g.nodes[s.at].w, &s.probe);
        }
        if (is_heavy) group_disconnect(&s.g, s.at, &s.probe);
        s.probe = (connection){0};
        group_connect(&s.g, s.at, &s.probe);
        assert_string_equal(group_ask(&s.g, s.at, &s.probe, "EXISTS mine"), ":0\r\n");
        assert_string_equal(group_ask(&s.g, s.at, &s.probe, "EXISTS big part"), ":2\r\n");
        site_close(&s);
    }
}

// The host closes such a connection after a while, so its later commands must not wait unread.
static void a_half_closed_client_is_answered_in_time_and_all_its_writes_run_in_order(void **state)
{
    static site s;
    for (size_t nodes = 1; nodes <= 3; nodes += 2) {
        site_open(&s, nodes, false, 150 * SK_MS);
        pass_first_round(&s, sort);
        hold(&s, "SORT big BY nosort STORE mine\r\nLPUSH mine x\r\nRENAME mine kept");
        sk_node_client_hung_up(s.probe.client);
        expect_start(finish(&s), "-UNKNOWN");
        assert_string_equal(group_ask(&s.g, s.at, &s.probe, "LLEN kept"), ":401\r\n");
        site_close(&s);
    }
}

// A refusal would let the next command of the pipeline delete what was never copied.
static void a_held_write_outwaits_a_slow_round(void **state)
{
    static site s;
    open_with_part(&s, 1, true);
    hold(&s, "SORT big BY nosort STORE mine\r\nDEL part");
    s.g.now += 3 * SK_S;
    assert_string_equal(finish(&s), ":400\r\n:1\r\n");
    site_close(&s);
}

static void reconnect(site *s, connection *one)
{
    group_disconnect(&s->g, s->at, one);
    *one = (connection){0};
    group_connect(&s->g, s->at, one);
}

// The node makes these writes on the client's behalf, so they would not wait behind the copy.
static void nothing_overtakes_the_write_of_a_half_closed_client(void **state)
{
    static const char *const cases[][2] = {
        {"SPACE CREATE m PREFIX m/ PROTOCOL raft", "MULTI\r\nDEL big\r\nSET m/x 1\r\nEXEC"},
        {"PING", "BLMOVE big other LEFT LEFT 1"},
        {"SELECT 2\r\nSET x 1\r\nSELECT 0", "FLUSHALL"},
    };
    static site s;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        site_open(&s, 1, true, 150 * SK_MS);
        group_send(&s.g, s.at, &s.probe, cases[i][0]);
        (void)finish(&s);
        pass_first_round(&s, sort);
        char lines[200];
        snprintf(lines, sizeof lines, "SORT big BY nosort STORE mine\r\n%s\r\nDEL mine", cases[i][1]);
        hold(&s, lines);
        sk_node_client_hung_up(s.probe.client);
        for (sk_ns end = s.g.now + 6 * SK_S; s.g.now < end; work(&s, NULL)) {
            if (s.probe.client && s.probe.resumed) feed(&s.g.nodes[s.at].w, &s.probe);
        }
        reconnect(&s, &s.probe);
        assert_string_equal(group_ask(&s.g, s.at, &s.probe, "LLEN mine"), ":400\r\n");
        assert_string_equal(group_ask(&s.g, s.at, &s.probe, "LLEN big"), ":400\r\n");
        site_close(&s);
    }
}

static void the_bytes_of_a_client_that_has_left_keep_no_reading_out(void **state)
{
    static site s;
    static char lines[10000];
    open_with_part(&s, 1, true);
    s.unit_time *= 3;
    s.g.nodes[s.at].w.node->env.config.origin_bytes_max = 8000;
    snprintf(lines, sizeof lines, "SORT part BY nosort STORE mine\r\nSET large %09000d\r\nDEL part", 1);
    hold(&s, lines);
    reconnect(&s, &s.probe);
    work_for(&s, NULL, 3 * SK_S);
    assert_true(proposals_of(&s)->brake.holds);
    assert_false(sk_proposals_full(proposals_of(&s)));
    work_for(&s, NULL, 10 * SK_S);
    assert_string_equal(group_ask(&s.g, s.at, &s.probe, "EXISTS part mine large"), ":2\r\n");
    site_close(&s);
}

// They send twice as much as the space can apply.
static void workers_that_give_up_and_try_again_do_not_lengthen_the_queue_for_ever(void **state)
{
    static site s;
    site_open(&s, 1, true, 500 * SK_MS);
    s.g.nodes[s.at].w.node->env.config.clients_max = 10 * WORKERS;
    for (int tries = 0; tries < 40; tries++) {
        work_for(&s, sort, 5 * SK_S);
        for (size_t i = 0; i < WORKERS; i++) reconnect(&s, &s.workers[i]);
    }
    assert_in_range(proposals_of(&s)->waiting.count, 0, 8 * WORKERS);
    site_close(&s);
}

static void a_held_write_is_refused_at_last_when_the_disks_hang(void **state)
{
    static site s;
    for (size_t nodes = 1; nodes <= 3; nodes += 2) {
        open_with_part(&s, nodes, false);
        hold(&s, "SORT part BY nosort STORE mine");
        for (sk_node_id id = 1; id <= nodes; id++) s.g.nodes[id].disk_stopped = true;
        work_for(&s, NULL, 30 * SK_S);
        expect_start(finish(&s), "-TRYAGAIN");
        for (sk_node_id id = 1; id <= nodes; id++) s.g.nodes[id].disk_stopped = false;
        site_close(&s);
    }
}

static void a_dropped_space_answers_them_all(void **state)
{
    static site s;
    site_open(&s, 1, true, 150 * SK_MS);
    assert_string_equal(group_ask(&s.g, s.at, &s.probe, "SPACE CREATE m PREFIX m/ PROTOCOL raft"), "+OK\r\n");
    char line[ELEMENT_SIZE + 20];
    for (int i = 0; i < ELEMENTS; i++) {
        snprintf(line, sizeof line, "RPUSH m/big %0*d", ELEMENT_SIZE, i);
        assert_int_equal(group_ask(&s.g, s.at, &s.probe, line)[0], ':');
    }
    const sk_spaces *spaces = &s.g.nodes[s.at].w.node->spaces;
    s.timed = spaces->list[spaces->count - 1];
    pass_first_round(&s, "SORT m/big BY nosort STORE m/out");
    assert_true(sk_engine_of(s.timed)->pending.proposals.waiting.count > WORKERS / 2);
    s.timed = NULL;
    sk_buffer_clear(&s.probe.output);
    group_send(&s.g, s.at, &s.probe, "SPACE DROP m FORCE");
    expect_start(finish(&s), "+OK");
    site_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(readings_pass_and_every_worker_gets_its_turn),
        cmocka_unit_test(a_connection_keeps_its_order),
        cmocka_unit_test(a_write_whose_client_has_left_is_dropped_only_from_a_crowded_queue),
        cmocka_unit_test(rounds_grow_when_the_writes_turn_out_cheap),
        cmocka_unit_test(what_follows_a_held_write_sees_it),
        cmocka_unit_test(a_watch_sees_a_write_that_passed),
        cmocka_unit_test(a_user_who_loses_the_right_meanwhile_is_refused),
        cmocka_unit_test(a_call_whose_deadline_passes_meanwhile_never_runs),
        cmocka_unit_test(held_writes_outlast_a_failover),
        cmocka_unit_test(without_a_majority_they_are_refused_and_never_applied),
        cmocka_unit_test(a_node_that_stops_answers_them_all),
        cmocka_unit_test(what_follows_an_abandoned_write_is_dropped_too),
        cmocka_unit_test(a_half_closed_client_is_answered_in_time_and_all_its_writes_run_in_order),
        cmocka_unit_test(a_held_write_outwaits_a_slow_round),
        cmocka_unit_test(nothing_overtakes_the_write_of_a_half_closed_client),
        cmocka_unit_test(the_bytes_of_a_client_that_has_left_keep_no_reading_out),
        cmocka_unit_test(workers_that_give_up_and_try_again_do_not_lengthen_the_queue_for_ever),
        cmocka_unit_test(a_held_write_is_refused_at_last_when_the_disks_hang),
        cmocka_unit_test(a_dropped_space_answers_them_all)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
