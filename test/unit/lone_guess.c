// After a power cut one machine is back long before the others, and takes readings on topics that work while cut off.
#include <inttypes.h>
#include <stdlib.h>
#include "node/members/wall.h"
#include "site/broker/node/spool.h"
#include "test/support/site_owner.h"

enum { FIRST = 3, HOUR_MS = 3600 * 1000 };
static const int64_t to_1970_ms = -1700000000000;

// Returns its true time.
static int64_t report(site *s, sk_node_id node, const char *value)
{
    device *sensor = &s->devices[0];
    join(s, sensor, node, false, 0);
    uint32_t before = sensor->pubacks;
    int64_t now_ms = group_wall_ms(&s->g);
    publish(sensor, (sk_mqtt_publish){sk_slice_text("edge/t"), sk_slice_text(value), .qos = 1});
    UNTIL(s, sensor->pubacks > before);
    run_site(s, SK_S);
    drop(s, sensor);
    return now_ms;
}

// The others start with an error of their clocks, too. Returns the true time of the last lone reading.
static int64_t cut_power(site *s, int64_t others_error_ms, bool is_set_meanwhile)
{
    (void)say(s, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes");
    run_site(s, SK_S);
    (void)say(s, "MQTT LINK edge/t SERIES t");
    (void)say(s, "MQTT LINK edge/t SERIES edge/copy");
    run_site(s, SK_S);
    (void)report(s, 1, "1");
    for (sk_node_id id = 1; id <= NODES; id++) group_stop(&s->g, id);
    s->g.now += 8 * (sk_ns)HOUR_MS * SK_MS;
    s->g.nodes[FIRST].wall_error_ms = -9 * HOUR_MS;
    group_start(&s->g, FIRST);
    connection reader = {0};
    run_site(s, 40 * SK_S);
    group_connect(&s->g, FIRST, &reader);
    assert_non_null(strstr(group_ask(&s->g, FIRST, &reader, "TS.GET edge/copy{topic=edge/t}"), "+1\r\n"));
    group_disconnect(&s->g, FIRST, &reader);
    assert_int_equal(node_of(s, FIRST)->members.wall.lone_to_ms, 0); // a read stamps nothing
    int64_t last_ms = report(s, FIRST, "2");
    if (is_set_meanwhile) {
        s->g.nodes[FIRST].wall_error_ms = 0;
        run_site(s, 3 * SK_S);
        (void)report(s, FIRST, "4");
    }
    for (sk_node_id id = 1; id < FIRST; id++) {
        s->g.nodes[id].wall_error_ms = others_error_ms;
        group_start(&s->g, id);
        group_unlink(&s->g, id, FIRST); // so that another one leads
    }
    run_site(s, 3 * SK_S);
    for (sk_node_id id = 1; id < FIRST; id++) group_link(&s->g, id, FIRST);
    run_site(s, 5 * SK_S);
    return last_ms;
}

static void its_readings_get_the_time_that_the_others_bring(void **state)
{
    site *s = open_site(8);
    int64_t true_ms = cut_power(s, 0, false);
    assert_in_range(strtoll(strchr(say(s, "TS.GET t{topic=edge/t}"), ':') + 1, NULL, 10), true_ms - 1000,
                    true_ms + 1000);
    assert_null(strstr(say(s, "TS.RANGE t{topic=edge/t} - + NOTES"), "not sure of the time"));
    assert_non_null(strstr(say(s, "TS.RANGE edge/copy{topic=edge/t} - + NOTES"), "not sure of the time"));
    close_site(s);
}

static void its_readings_do_not_outlast_later_ones_under_a_guess(void **state)
{
    site *s = open_site(8);
    (void)cut_power(s, -9 * HOUR_MS, false);
    assert_non_null(strstr(say(s, "TS.GET t{topic=edge/t}"), "+2\r\n"));
    (void)report(s, 1, "3");
    assert_non_null(strstr(say(s, "TS.GET t{topic=edge/t}"), "+3\r\n"));
    close_site(s);
}

static void count_message(device *self, const sk_mqtt_publish *message)
{
    self->heard[0]++;
}

static void a_session_gets_no_restamped_message_again(void **state)
{
    site *s = open_site(8);
    device *pump = &s->devices[1];
    pump->hear = count_message;
    (void)say(s, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes");
    join(s, pump, FIRST, true, 0);
    subscribe(s, pump, "edge/t", 1, 0);
    run_site(s, 2 * SK_S);
    drop(s, pump);
    run_site(s, SK_S);
    sk_engine_of(group_space(&s->g, FIRST))->snapshot_wanted = true; // or it would not know the session
    (void)say(s, "SET a b");
    run_site(s, SK_S);
    group_stop(&s->g, FIRST);
    s->g.nodes[FIRST].wall_error_ms = -HOUR_MS;
    run_site(s, 10 * SK_S);
    group_start(&s->g, FIRST);
    for (sk_node_id id = 1; id < FIRST; id++) group_unlink(&s->g, id, FIRST);
    run_site(s, 10 * SK_S);
    join(s, pump, FIRST, true, 0);
    subscribe(s, pump, "edge/t", 1, 0);
    (void)report(s, FIRST, "5");
    assert_int_equal(pump->heard[0], 1);
    for (sk_node_id id = 1; id < FIRST; id++) group_link(&s->g, id, FIRST);
    run_site(s, 5 * SK_S);
    drop(s, pump);
    join(s, pump, FIRST, true, 0);
    run_site(s, 5 * SK_S);
    assert_int_equal(pump->heard[0], 1);
    close_site(s);
}

static void a_time_server_meanwhile_changes_no_order(void **state)
{
    site *s = open_site(8);
    (void)cut_power(s, -9 * HOUR_MS, true);
    assert_non_null(strstr(say(s, "TS.GET t{topic=edge/t}"), "+4\r\n"));
    close_site(s);
}

// ---- A boiler that is cool for minutes, and then hot ----

static void open_boiler(site *s)
{
    (void)say(s, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes");
    run_site(s, SK_S);
    (void)say(s, "MQTT LINK edge/t SERIES t");
    (void)say(s, "MQTT LINK edge/t SERIES edge/copy");
    (void)say(s, "DEVICE ADD heater");
    (void)say(s, "DEVICE ENTITY heater switch COMMAND cmnd/heater SEND on ON SEND off OFF");
    (void)say(s, "MQTT LINK cmnd/heater STREAM sent MAXLEN 1000");
    run_site(s, SK_S);
    (void)report(s, 1, "50");
    (void)say(s,
              "RULE CREATE plain WHEN 't < 40' TO events DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}'");
    (void)say(
        s, "RULE CREATE query WHEN 'max(t) < 40' TO events DESIRE heater '{\"switch\":\"on\"}' '{\"switch\":\"off\"}'");
    (void)say(s, "RULE CREATE hot WHEN 't > 60' SEVERITY critical");
    run_site(s, SK_S);
    for (sk_node_id id = 1; id <= NODES; id++) group_stop(&s->g, id);
    s->g.now += 8 * (sk_ns)HOUR_MS * SK_MS;
    for (sk_node_id id = 1; id <= NODES; id++) s->g.nodes[id].wall_error_ms = -9 * HOUR_MS;
    group_start(&s->g, FIRST);
    run_site(s, 10 * SK_S);
}

// Returns the true time of the first reading.
static int64_t heat_alone(site *s, bool restarts)
{
    int64_t first_ms = report(s, FIRST, "21");
    for (int i = 0; i < 3; i++) (void)report(s, FIRST, "22");
    run_site(s, 70 * SK_S);
    (void)report(s, FIRST, "80");
    if (restarts) {
        group_stop(&s->g, FIRST);
        s->g.nodes[FIRST].wall_error_ms -= HOUR_MS;
        group_start(&s->g, FIRST);
        run_site(s, 10 * SK_S);
    }
    (void)report(s, FIRST, "90");
    return first_ms;
}

static void start_others(site *s, bool hear_first)
{
    for (sk_node_id id = 1; id < FIRST; id++) {
        group_start(&s->g, id);
        if (!hear_first) group_unlink(&s->g, id, FIRST);
    }
    run_site(s, 3 * SK_S);
    for (sk_node_id id = 1; !hear_first && id < FIRST; id++) group_link(&s->g, id, FIRST);
    run_site(s, 5 * SK_S);
}

static void assert_hot(site *s)
{
    assert_non_null(strstr(say(s, "TS.GET t{topic=edge/t}"), "+90\r\n"));
    assert_non_null(strstr(say(s, "ALARM LIST hot"), "hot"));
    assert_null(strstr(say(s, "XRANGE sent - +"), "\r\nON\r\n"));
}

static int64_t time_of_first(site *s)
{
    return strtoll(strchr(say(s, "TS.RANGE t{topic=edge/t} - + FILTER_BY_VALUE 21 21"), ':') + 1, NULL, 10);
}

static bool has_note(site *s, int64_t time_ms)
{
    char line[200];
    snprintf(line, sizeof line, "TS.RANGE t{topic=edge/t} %" PRId64 " %" PRId64 " NOTES", time_ms, time_ms);
    return strstr(say(s, line), "not sure of the time");
}

// Only its clock is heard, so that another one leads.
static enum post without_votes(group *g, const letter *l)
{
    return l->from == FIRST && l->frame.kind != SK_FRAME_CLOCK && l->frame.space == SK_SPACE_DEFAULT ? POST_LOSE
                                                                                                     : POST_DELIVER;
}

static void the_guess_of_the_site_leaves_room_for_its_readings(void **state)
{
    site *s = open_site(8);
    open_boiler(s);
    int64_t true_ms = heat_alone(s, false);
    s->g.post = without_votes;
    start_others(s, true);
    s->g.post = NULL;
    run_site(s, 5 * SK_S);
    assert_int_not_equal(group_leader(&s->g), FIRST);
    assert_hot(s);
    assert_true(has_note(s, time_of_first(s)));
    for (sk_node_id id = 1; id <= NODES; id++) s->g.nodes[id].wall_error_ms = 0;
    run_site(s, 10 * SK_S);
    assert_in_range(time_of_first(s), true_ms - 1000, true_ms + 1000);
    assert_null(strstr(say(s, "TS.RANGE t{topic=edge/t} - + NOTES"), "not sure of the time"));
    assert_hot(s);
    close_site(s);
}

static void old_readings_without_room_do_not_pass_for_the_present(void **state)
{
    for (int restarts = 0; restarts < 2; restarts++) {
        site *s = open_site(8);
        open_boiler(s);
        (void)heat_alone(s, restarts);
        start_others(s, false);
        assert_hot(s);
        for (sk_node_id id = 1; id <= NODES; id++) s->g.nodes[id].wall_error_ms = 0;
        run_site(s, 5 * SK_S);
        assert_true(has_note(s, time_of_first(s)));
        assert_hot(s);
        (void)report(s, 1, "30");
        assert_non_null(strstr(say(s, "XRANGE sent - +"), "\r\nON\r\n"));
        close_site(s);
    }
}

// Its messages reach the oldest node through the third one. Its own link comes soon, or never.
static void another_node_leaves_them_to_their_origin(void **state)
{
    for (int links = 0; links < 2; links++) {
        site *s = open_site(8);
        open_boiler(s);
        int64_t true_ms = heat_alone(s, false);
        for (sk_node_id id = 1; id < FIRST; id++) {
            if (links) s->g.nodes[id].wall_error_ms = 0;
            group_start(&s->g, id);
            group_unlink(&s->g, id, FIRST);
        }
        run_site(s, 3 * SK_S);
        sk_node_id oldest = sk_mqtt_is_oldest(&node_of(s, 1)->broker) ? 1 : 2;
        s->g.post = without_votes;
        group_link(&s->g, FIRST - oldest, FIRST);
        run_site(s, 5 * SK_S);
        assert_true(node_of(s, oldest)->broker.spool.messages.count >= 6);
        if (links) s->g.post = NULL;
        if (links) group_link(&s->g, oldest, FIRST);
        else group_stop(&s->g, FIRST);
        run_site(s, (links ? 5 : 35) * SK_S);
        assert_hot(s);
        if (links) assert_in_range(time_of_first(s), true_ms - 1000, true_ms + 1000);
        assert_int_equal(has_note(s, time_of_first(s)), !links);
        close_site(s);
    }
}

static enum post only_clocks(group *g, const letter *l)
{
    bool is_of_first = (l->from == FIRST || l->to == FIRST) && l->frame.space == SK_SPACE_DEFAULT;
    return is_of_first && l->frame.kind != SK_FRAME_CLOCK ? POST_LOSE : POST_DELIVER;
}

static bool copy_has_note(site *s)
{
    char line[200];
    int64_t time_ms = strtoll(strchr(say(s, "TS.GET edge/copy{topic=edge/t}"), ':') + 1, NULL, 10);
    snprintf(line, sizeof line, "TS.RANGE edge/copy{topic=edge/t} %" PRId64 " + NOTES", time_ms);
    return strstr(say(s, line), "not sure of the time");
}

// It is cut off after the site's return, or hears clocks but no entry from the start.
static void a_node_that_misses_the_confirmation_goes_on_guessing(void **state)
{
    for (int has_returned = 0; has_returned < 2; has_returned++) {
        site *s = open_site(8);
        open_boiler(s);
        if (!has_returned) s->g.post = only_clocks;
        start_others(s, true);
        s->g.post = only_clocks;
        for (sk_node_id id = 1; has_returned && id < FIRST; id++) group_unlink(&s->g, id, FIRST);
        run_site(s, 5 * SK_S);
        char line[100];
        snprintf(line, sizeof line, "NODE SETTIME %" PRId64, group_wall_ms(&s->g));
        (void)say(s, line);
        run_site(s, 65 * SK_S);
        int64_t true_ms = report(s, FIRST, "21");
        s->g.post = NULL;
        for (sk_node_id id = 1; id < FIRST; id++) {
            if (!has_returned) group_unlink(&s->g, id, FIRST);
            group_link(&s->g, id, FIRST);
        }
        run_site(s, 8 * SK_S);
        assert_in_range(time_of_first(s), true_ms - 1000, true_ms + 1000);
        assert_true(copy_has_note(s));
        close_site(s);
    }
}

// It reaches the oldest node only through the third one, which must pass its readings on as they come.
static void a_detached_node_is_not_awaited_under_the_same_guess(void **state)
{
    site *s = open_site(8);
    open_boiler(s);
    s->g.post = only_clocks;
    start_others(s, true);
    s->g.post = NULL;
    run_site(s, 5 * SK_S);
    s->g.post = only_clocks;
    group_unlink(&s->g, sk_mqtt_is_oldest(&node_of(s, 1)->broker) ? 1 : 2, FIRST);
    run_site(s, 20 * SK_S);
    (void)report(s, FIRST, "90");
    run_site(s, 2 * SK_S);
    assert_hot(s);
    assert_in_range(sk_wall_look(&node_of(s, 1)->members).now_ms -
                        strtoull(strchr(say(s, "TS.GET t{topic=edge/t}"), ':') + 1, NULL, 10),
                    0, 5000);
    close_site(s);
}

// Reports at the first machine, and returns the time that its mergeable series has got.
static int64_t stamp_copy(site *s)
{
    (void)report(s, FIRST, "21");
    return strtoll(strchr(say_to(s, FIRST, "TS.GET edge/copy{topic=edge/t}"), ':') + 1, NULL, 10);
}

static void later_writes_do_not_hide_a_missed_confirmation(void **state)
{
    site *s = open_site(8);
    char line[100];
    open_boiler(s);
    start_others(s, true);
    s->g.post = only_clocks;
    for (sk_node_id id = 1; id < FIRST; id++) group_unlink(&s->g, id, FIRST);
    run_site(s, 5 * SK_S);
    snprintf(line, sizeof line, "NODE SETTIME %" PRId64, group_wall_ms(&s->g));
    (void)say(s, line);
    run_site(s, 15 * SK_S);
    int64_t time_ms = stamp_copy(s);
    for (sk_node_id id = 1; id < FIRST; id++) group_link(&s->g, id, FIRST);
    for (int i = 0; i < 200; i++) {
        if (i == 15) s->g.post = NULL;
        (void)say_to(s, FIRST, "SET edge/k v");
        run_site(s, 20 * SK_MS);
    }
    run_site(s, 5 * SK_S);
    snprintf(line, sizeof line, "TS.RANGE edge/copy{topic=edge/t} %" PRId64 " %" PRId64 " NOTES", time_ms, time_ms);
    assert_non_null(strstr(say(s, line), "not sure of the time"));
    close_site(s);
}

static void a_guess_that_was_ahead_keeps_its_note_through_a_restart(void **state)
{
    site *s = open_site(8);
    char line[100];
    (void)say(s, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes");
    run_site(s, SK_S);
    (void)say(s, "MQTT LINK edge/t SERIES t");
    (void)say(s, "MQTT LINK edge/t SERIES edge/copy");
    for (sk_node_id id = 1; id <= NODES; id++) s->g.nodes[id].wall_error_ms = (int64_t)365 * 24 * HOUR_MS;
    run_site(s, 3 * SK_S);
    (void)report(s, 1, "1");
    for (sk_node_id id = 1; id <= NODES; id++) {
        group_stop(&s->g, id);
        s->g.nodes[id].wall_error_ms = 0;
    }
    group_start(&s->g, FIRST);
    run_site(s, 40 * SK_S);
    int64_t time_ms = stamp_copy(s);
    assert_true(time_ms > group_wall_ms(&s->g) + HOUR_MS);
    group_stop(&s->g, FIRST);
    for (sk_node_id id = 1; id < FIRST; id++) group_start(&s->g, id);
    run_site(s, 5 * SK_S);
    snprintf(line, sizeof line, "NODE SETTIME %" PRId64 " FORCE", group_wall_ms(&s->g));
    (void)say(s, line);
    run_site(s, SK_S);
    group_start(&s->g, FIRST);
    run_site(s, 10 * SK_S);
    snprintf(line, sizeof line, "TS.RANGE edge/copy{topic=edge/t} %" PRId64 " %" PRId64 " NOTES", time_ms, time_ms);
    assert_non_null(strstr(say(s, line), "not sure of the time"));
    close_site(s);
}

static enum post withholds_default_space(group *g, const letter *l)
{
    return l->frame.space == SK_SPACE_DEFAULT ? POST_LOSE : POST_DELIVER;
}

// Node 1 gets a new card, and has only the system space's log when the power fails. So many nodes come back, with these
// errors of their clocks. Returns the error of the time by which node 1 then stamps readings.
static int64_t error_of_new_card(sk_node_id back_count, int64_t start_error_ms, int64_t later_error_ms)
{
    site *s = open_site(8);
    group_node *fresh = &s->g.nodes[1];
    (void)say(s, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes");
    run_site(s, SK_S);
    group_stop(&s->g, 1);
    sim_disk_close(fresh->w.disk);
    sk_prng prng;
    sk_prng_init(&prng, 33);
    fresh->w.disk = sim_disk_open(prng, NULL);
    group blank;
    group_prepare(&blank, NODES);
    assert_int_equal(sk_identity_found(sim_disk_face(fresh->w.disk), &blank.nodes[1].identity), 0);
    fresh->config.seed++;
    s->g.post = withholds_default_space;
    group_start(&s->g, 1);
    run_site(s, 20 * SK_S);
    for (sk_node_id id = 1; id <= NODES; id++) group_stop(&s->g, id);
    for (sk_node_id id = 1; id <= back_count; id++) {
        s->g.nodes[id].wall_error_ms = start_error_ms;
        group_start(&s->g, id);
        s->g.nodes[id].wall_error_ms = later_error_ms;
    }
    run_site(s, 5 * SK_S);
    if (back_count > 1) {
        assert_true(node_of(s, 1)->spaces.list[SK_SPACE_SYSTEM]->clock.leading);
        node_of(s, 1)->spaces.list[SK_SPACE_SYSTEM]->clock.entry_wanted = true;
        run_site(s, SK_S);
    }
    (void)report(s, 1, "1");
    sk_wall wall = sk_wall_look(&node_of(s, 1)->members);
    int64_t error_ms = (int64_t)wall.now_ms - group_wall_ms(&s->g);
    close_site(s);
    assert_int_equal(wall.is_guess, later_error_ms != 0);
    return llabs(error_ms);
}

static void a_new_card_that_leads_keeps_the_date_of_the_system_space(void **state)
{
    assert_in_range(error_of_new_card(2, to_1970_ms, to_1970_ms), 0, 30000);
    assert_in_range(error_of_new_card(2, 0, to_1970_ms), 0, 30000);
    assert_int_equal(error_of_new_card(2, 0, 0), 0);
}

static void a_new_card_that_starts_alone_guesses_from_entries_that_it_cannot_apply(void **state)
{
    assert_in_range(error_of_new_card(1, to_1970_ms, to_1970_ms), 0, 30000);
    assert_in_range(error_of_new_card(1, 0, to_1970_ms), 0, 30000);
    assert_int_equal(error_of_new_card(1, 0, 0), 0);
}

static enum sk_clock_source from_card(sk_node_host *host)
{
    return SK_CLOCK_FROM_CARD;
}

static void write_once(group *g, int64_t error_ms)
{
    connection program = {0};
    group_prepare(g, 1);
    g->nodes[1].wall_error_ms = error_ms;
    group_open(g);
    group_run(g, 3 * SK_S);
    group_connect(g, 1, &program);
    assert_string_equal(group_ask(g, 1, &program, "SET k v"), "+OK\r\n");
    group_disconnect(g, 1, &program);
}

static enum sk_clock_source from_card_and_server(sk_node_host *host)
{
    return SK_CLOCK_FROM_CARD | SK_CLOCK_FROM_SERVER;
}

static void set_clock_source(group *g, enum sk_clock_source (*source)(sk_node_host *host))
{
    static sk_node_host_ops ops;
    ops = group_host_ops;
    ops.clock_source = source;
    g->nodes[1].w.host.ops = &ops;
}

static void expect_saved_date_to_count(group *g)
{
    group_stop(g, 1);
    set_clock_source(g, from_card);
    group_start(g, 1);
    group_run(g, 3 * SK_S);
    assert_in_range(llabs((int64_t)sk_wall_look(&g->nodes[1].w.node->members).now_ms - group_wall_ms(g)), 0, 1000);
    group_close(g);
}

static void a_saved_date_counts_after_months_without_a_write(void **state)
{
    enum { DAYS = 60 };
    group g;
    write_once(&g, 0);
    uint64_t applied = group_space(&g, 1)->applied;
    for (int hour = 0; hour < DAYS * 24; hour++) {
        g.now += (sk_ns)HOUR_MS * SK_MS;
        group_run(&g, 20 * SK_MS);
    }
    assert_in_range(group_space(&g, 1)->applied - applied, 0, DAYS / 15);
    expect_saved_date_to_count(&g);
}

static void a_saved_date_counts_after_the_clock_was_set_by_months(void **state)
{
    const int64_t step_ms = (int64_t)60 * 24 * HOUR_MS;
    // The clock at the write, and after it. In the end it is right.
    const int64_t errors_ms[][2] = {{-step_ms, 0}, {0, step_ms}, {0, -step_ms}};
    for (size_t i = 0; i < sizeof errors_ms / sizeof *errors_ms; i++) {
        group g;
        write_once(&g, errors_ms[i][0]);
        set_clock_source(&g, from_card);
        g.nodes[1].wall_error_ms = errors_ms[i][1];
        group_run(&g, 20 * SK_S);
        g.nodes[1].wall_error_ms = 0;
        group_run(&g, 20 * SK_S);
        expect_saved_date_to_count(&g);
    }
}

static void a_wrong_leap_of_an_idle_site_ends_with_a_restart(void **state)
{
    for (int has_battery = 0; has_battery <= 1; has_battery++) {
        group g;
        write_once(&g, 0);
        if (!has_battery) set_clock_source(&g, from_card_and_server);
        group_run(&g, 3 * SK_S);
        g.nodes[1].wall_error_ms = (int64_t)365 * 24 * HOUR_MS;
        group_run(&g, 20 * SK_S);
        g.nodes[1].wall_error_ms = 0;
        expect_saved_date_to_count(&g);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(its_readings_get_the_time_that_the_others_bring),
        cmocka_unit_test(its_readings_do_not_outlast_later_ones_under_a_guess),
        cmocka_unit_test(a_session_gets_no_restamped_message_again),
        cmocka_unit_test(a_time_server_meanwhile_changes_no_order),
        cmocka_unit_test(the_guess_of_the_site_leaves_room_for_its_readings),
        cmocka_unit_test(old_readings_without_room_do_not_pass_for_the_present),
        cmocka_unit_test(another_node_leaves_them_to_their_origin),
        cmocka_unit_test(a_detached_node_is_not_awaited_under_the_same_guess),
        cmocka_unit_test(a_node_that_misses_the_confirmation_goes_on_guessing),
        cmocka_unit_test(later_writes_do_not_hide_a_missed_confirmation),
        cmocka_unit_test(a_guess_that_was_ahead_keeps_its_note_through_a_restart),
        cmocka_unit_test(a_new_card_that_leads_keeps_the_date_of_the_system_space),
        cmocka_unit_test(a_new_card_that_starts_alone_guesses_from_entries_that_it_cannot_apply),
        cmocka_unit_test(a_saved_date_counts_after_months_without_a_write),
        cmocka_unit_test(a_saved_date_counts_after_the_clock_was_set_by_months),
        cmocka_unit_test(a_wrong_leap_of_an_idle_site_ends_with_a_restart)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
