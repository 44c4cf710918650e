// Which lone guesses of its peers a node goes on from, when its own clock is doubtful, and what a time to live
// counts from when a peer's is. Also what the clocks of peers are worth once their links are lost.
#include "node/members/wall.h"
#include "test/support/group.h"

enum { HOUR_MS = 3600 * 1000 };

typedef struct peer_clock {
    bool linked;
    enum sk_clock_trust trust;
    uint64_t hours; // ahead of the log
} peer_clock;

// Node 1 has just started. It has heard two peers, of which `writer` has written by its own clock.
// Returns by how many hours its guess is ahead of the log.
static uint64_t guessed_hours(peer_clock writer, peer_clock other)
{
    group g;
    group_prepare(&g, 5);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_run(&g, SK_S);
    sk_members *members = group_space(&g, 1)->members;
    uint64_t logged_ms = sk_wall_own_ms(members) + HOUR_MS;
    members->wall = (sk_own_wall){0};
    sk_wall_logged(members, (int64_t)logged_ms);
    sk_wall_start(members);
    for (size_t i = 0; i < members->peer_count; i++) members->peers[i].wall = (sk_peer_wall){0};

    uint64_t written_ms = logged_ms + writer.hours * HOUR_MS;
    sk_wall_heard(members, &members->peers[0], written_ms, 0, writer.trust, written_ms);
    sk_wall_note_mergeable_write(members);
    sk_wall_heard(members, &members->peers[1], logged_ms + other.hours * HOUR_MS, 0, other.trust, 0);
    members->peers[0].linked = writer.linked;
    members->peers[1].linked = other.linked;
    sk_wall wall = sk_wall_look(members);
    sk_wall_note_mergeable_write(members);
    // Both writes must get the note, even if the guess has fallen between them.
    assert_in_range(written_ms, members->wall.lone_from_ms, members->wall.lone_to_ms);
    assert_in_range(wall.now_ms, members->wall.lone_from_ms, members->wall.lone_to_ms);
    members->peers[0].linked = members->peers[1].linked = true;
    group_close(&g);
    assert_true(wall.is_guess);
    return (wall.now_ms - logged_ms) / HOUR_MS;
}

static void a_clock_that_is_ahead_gains_no_say_by_losing_its_link(void **state)
{
    peer_clock right = {.linked = true, .hours = 1};
    assert_int_equal(guessed_hours((peer_clock){.linked = true, .hours = 5}, right), 1);
    assert_int_equal(guessed_hours((peer_clock){.linked = false, .hours = 5}, right), 1);
}

static void a_guess_that_no_sound_clock_contradicts_outlasts_its_link(void **state)
{
    peer_clock saved = {.linked = true, .trust = SK_TRUST_DOUBTFUL, .hours = 1};
    assert_int_equal(guessed_hours((peer_clock){.hours = 5}, saved), 5);
}

static void the_guess_of_a_doubtful_clock_outlasts_its_link(void **state)
{
    peer_clock sound = {.linked = true, .hours = 1};
    assert_int_equal(guessed_hours((peer_clock){.trust = SK_TRUST_DOUBTFUL, .hours = 5}, sound), 5);
}

// The site runs, and its log is an hour behind node 1's clock. One peer's clock is doubtful, and the other has no link.
static bool ttl_counts_from_own_clock(uint64_t absent_behind_ms)
{
    group g;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_run(&g, SK_S);
    sk_members *members = group_space(&g, 1)->members;
    uint64_t own_ms = sk_wall_own_ms(members);
    members->wall = (sk_own_wall){.is_back = true};
    sk_wall_logged(members, (int64_t)(own_ms - HOUR_MS));
    sk_wall_start(members);
    for (size_t i = 0; i < members->peer_count; i++) members->peers[i].wall = (sk_peer_wall){0};

    sk_wall_heard(members, &members->peers[0], own_ms - 5 * HOUR_MS, 0, SK_TRUST_DOUBTFUL, 0);
    sk_wall_heard(members, &members->peers[1], own_ms - absent_behind_ms, 0, 0, 0);
    members->peers[1].linked = false;
    sk_wall wall = sk_wall_look(members);
    members->peers[1].linked = true;
    group_close(&g);
    assert_int_equal(wall.now_ms, own_ms - HOUR_MS);
    return wall.later_ms == own_ms;
}

static void a_log_that_lags_shortens_no_time_to_live(void **state)
{
    assert_true(ttl_counts_from_own_clock(0));
}

static void a_clock_that_is_outvoted_lengthens_no_time_to_live(void **state)
{
    assert_false(ttl_counts_from_own_clock(HOUR_MS));
}

static enum sk_clock_source source;

static enum sk_clock_source clock_source(sk_node_host *host)
{
    return source;
}

typedef struct cut_off {
    enum sk_clock_trust peers[2];
    enum sk_clock_source set_by;
    bool is_back, loses_server;
} cut_off;

typedef struct outcome {
    uint64_t hours; // ahead of the log
    bool is_guess, is_confirmed, own_wrong;
} outcome;

// Node 1 has lost both links. Its peers' clocks were an hour ahead of the log, and its own is now set to five hours ahead.
static outcome after_a_step(cut_off scene)
{
    group g;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_run(&g, SK_S);
    sk_members *members = group_space(&g, 1)->members;
    sk_node_host *host = members->env->host;
    const sk_node_host_ops *before = host->ops;
    sk_node_host_ops ops = *before;
    ops.clock_source = clock_source;
    host->ops = &ops;
    source = scene.set_by;
    uint64_t logged_ms = sk_wall_own_ms(members) - 5 * HOUR_MS;
    members->wall = (sk_own_wall){.is_back = scene.is_back};
    sk_wall_logged(members, (int64_t)logged_ms);
    sk_wall_start(members);
    members->wall.watch.trust = SK_TRUST_SET;
    for (size_t i = 0; i < 2; i++) {
        members->peers[i].wall = (sk_peer_wall){0};
        sk_wall_heard(members, &members->peers[i], logged_ms + HOUR_MS, 0, scene.peers[i], 0);
        members->peers[i].linked = false;
    }
    sk_wall wall = sk_wall_look(members);
    if (scene.loses_server) {
        source = SK_CLOCK_FROM_CARD;
        wall = sk_wall_look(members);
    }
    members->peers[0].linked = members->peers[1].linked = true;
    host->ops = before;
    group_close(&g);
    return (outcome){(wall.now_ms - logged_ms) / HOUR_MS, wall.is_guess, wall.true_ms != 0, wall.own_wrong};
}

static void absent_doubtful_clocks_outvote_no_time_server(void **state)
{
    outcome found = after_a_step((cut_off){{SK_TRUST_DOUBTFUL, SK_TRUST_DOUBTFUL}, .set_by = SK_CLOCK_FROM_SERVER});
    assert_int_equal(found.hours, 5);
    assert_true(found.is_confirmed && !found.is_guess && !found.own_wrong);
}

static void a_time_that_a_server_has_set_outlasts_the_server(void **state)
{
    cut_off scene = {{SK_TRUST_DOUBTFUL, SK_TRUST_DOUBTFUL}, SK_CLOCK_FROM_SERVER, true, .loses_server = true};
    assert_int_equal(after_a_step(scene).hours, 5);
}

static void a_step_against_absent_doubtful_clocks_confirms_nothing(void **state)
{
    cut_off scene = {{SK_TRUST_DOUBTFUL, SK_TRUST_DOUBTFUL}, .set_by = SK_CLOCK_FROM_CARD};
    outcome found = after_a_step(scene);
    assert_int_equal(found.hours, 5);
    assert_true(found.is_guess && !found.is_confirmed);
    scene.is_back = true;
    found = after_a_step(scene);
    assert_int_equal(found.hours, 0);
    assert_false(found.is_guess || found.is_confirmed);
}

static void an_absent_sound_clock_still_outvotes_a_step(void **state)
{
    for (enum sk_clock_trust other = SK_TRUST_ORDINARY; other <= SK_TRUST_SET; other++) {
        outcome found = after_a_step((cut_off){{SK_TRUST_ORDINARY, other}, .set_by = SK_CLOCK_FROM_SERVER});
        assert_int_equal(found.hours, 1);
        assert_true(found.own_wrong);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_clock_that_is_ahead_gains_no_say_by_losing_its_link),
        cmocka_unit_test(a_guess_that_no_sound_clock_contradicts_outlasts_its_link),
        cmocka_unit_test(the_guess_of_a_doubtful_clock_outlasts_its_link),
        cmocka_unit_test(a_log_that_lags_shortens_no_time_to_live),
        cmocka_unit_test(a_clock_that_is_outvoted_lengthens_no_time_to_live),
        cmocka_unit_test(absent_doubtful_clocks_outvote_no_time_server),
        cmocka_unit_test(a_time_that_a_server_has_set_outlasts_the_server),
        cmocka_unit_test(a_step_against_absent_doubtful_clocks_confirms_nothing),
        cmocka_unit_test(an_absent_sound_clock_still_outvotes_a_step),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
