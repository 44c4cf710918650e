// What passes a large value on a slow link, and what must wait for it.
#include <stdlib.h>
#include "test/support/group.h"

enum { LARGE = 1024 * 1024 };

// A sender may have a window in flight, so late echoes make the link slow. `seen` counts the bytes that nodes get.
static enum post keep_echoes(group *g, const letter *l)
{
    g->seen[l->to] += l->bytes.size;
    return l->frame.kind == SK_FRAME_MARKED ? POST_KEEP : POST_DELIVER;
}

static void run_slowly(group *g, connection *waiting, const char *reply)
{
    for (int i = 0; i < 1000 && waiting->output.size < strlen(reply); i++) {
        group_run(g, 50 * SK_MS);
        group_release(g);
        for (sk_node_id id = 1; waiting->resumed && id <= g->count; id++) {
            if (g->nodes[id].w.node && waiting->client->env == &g->nodes[id].w.node->env)
                feed(&g->nodes[id].w, waiting);
        }
    }
    assert_true(group_heard(waiting, reply));
    sk_buffer_clear(&waiting->output);
}

static void send_large_as(group *g, sk_node_id id, connection *from, const char *key)
{
    sk_buffer_printf(&from->input, "*3\r\n$3\r\nSET\r\n$%zu\r\n%s\r\n$%d\r\n", strlen(key), key, LARGE);
    for (size_t i = 0; i < LARGE; i++) sk_buffer_append_byte(&from->input, (uint8_t)('a' + i * i / 7 % 26));
    group_send(g, id, from, "");
    group_run(g, 10 * SK_MS);
}

static void send_large(group *g, sk_node_id id, connection *from)
{
    send_large_as(g, id, from, "large");
}

typedef struct site {
    group g;
    sk_node_id through;
    connection large, small;
} site;

static void site_open(site *s, size_t nodes, sk_node_id through, sk_ns request_timeout)
{
    group *g = &s->g;
    group_prepare(g, nodes);
    for (sk_node_id id = 1; id <= nodes; id++) {
        g->nodes[id].config.send_chunk = SK_SEND_CHUNK;
        g->nodes[id].config.request_timeout = request_timeout;
        g->nodes[id].config.origin_bytes_max = LARGE;
    }
    group_open(g);
    GROUP_UNTIL(g, group_leader(g) == 1);
    s->through = through;
    group_connect(g, through, &s->large);
    group_connect(g, through, &s->small);
    assert_string_equal(group_ask(g, through, &s->small, "SET small 1"), "+OK\r\n");
    sk_buffer_clear(&s->small.output);
    g->post = keep_echoes;
}

// All replicas come to the same state, and no node keeps bytes that went ahead.
static void site_close(site *s)
{
    group *g = &s->g;
    g->post = NULL;
    group_release(g);
    group_run(g, 2 * SK_S);
    sk_space *first = NULL;
    for (sk_node_id id = 1; id <= g->count; id++) {
        if (!g->nodes[id].w.node) continue;
        sk_space *space = group_space(g, id);
        if (!first) first = space;
        GROUP_UNTIL(g, space->applied == first->applied);
        assert_int_equal(space->machine->ops->digest(space->machine), first->machine->ops->digest(first->machine));
        for (int i = 0; i < 30 && sk_ahead_is_busy(&sk_engine_of(space)->pending.proposals.ahead); i++)
            group_run(g, SK_S);
        assert_false(sk_ahead_is_busy(&sk_engine_of(space)->pending.proposals.ahead));
    }
    group_disconnect(g, s->through, &s->large);
    group_disconnect(g, s->through, &s->small);
    group_close(g);
}

static void ask_slowly(site *s, const char *request, const char *reply)
{
    group_send(&s->g, s->through, &s->small, request);
    run_slowly(&s->g, &s->small, reply);
}

static void other_clients_pass(void **state)
{
    for (uint32_t i = 0; i < 4; i++) {
        site s;
        site_open(&s, i / 2 ? 5 : 3, 1 + i % 2, 30 * SK_S);
        group *g = &s.g;
        ask_slowly(&s, "SPACE CREATE other PREFIX other: PROTOCOL raft", "+OK\r\n");
        ask_slowly(&s, "SET other:key 1", "+OK\r\n");
        send_large(g, s.through, &s.large);
        ask_slowly(&s, "INCR other:key", ":2\r\n");
        ask_slowly(&s, "GET small", "$1\r\n1\r\n");
        ask_slowly(&s, "INCR small", ":2\r\n");
        ask_slowly(&s, "SET large small", "+OK\r\n");
        assert_int_equal(s.large.output.size, 0);
        run_slowly(g, &s.large, "+OK\r\n");
        ask_slowly(&s, "STRLEN large", ":1048576\r\n");
        for (sk_node_id id = 1; id <= g->count; id++) // no link carries it twice
            assert_in_range(g->seen[id], 0, id == s.through ? LARGE / 10 : LARGE * 11 / 10);
        site_close(&s);
    }
}

static void O28_its_own_connection_stays_behind(void **state)
{
    for (sk_node_id through = 1; through <= 2; through++) {
        site s;
        site_open(&s, 3, through, 30 * SK_S);
        group_send(&s.g, through, &s.large, "SET large before");
        send_large(&s.g, through, &s.large);
        group_send(&s.g, through, &s.large, "STRLEN large\r\nSET large after");
        ask_slowly(&s, "INCR small", ":2\r\n");
        ask_slowly(&s, "GET large", "$6\r\nbefore\r\n");
        run_slowly(&s.g, &s.large, "+OK\r\n+OK\r\n:1048576\r\n+OK\r\n");
        ask_slowly(&s, "GET large", "$5\r\nafter\r\n");
        site_close(&s);
    }
}

static enum post lose_a_piece(group *g, const letter *l)
{
    bool lost = l->frame.kind == SK_FRAME_AHEAD && g->seen[l->to] > LARGE / 4 && !(g->seen[0] >> l->to & 1);
    g->seen[0] |= (uint64_t)lost << l->to;
    return lost ? POST_LOSE : keep_echoes(g, l);
}

static void O28_it_goes_whole_if_a_piece_is_lost(void **state)
{
    for (sk_node_id through = 1; through <= 2; through++) {
        site s;
        site_open(&s, 3, through, 30 * SK_S);
        s.g.post = lose_a_piece;
        send_large(&s.g, through, &s.large);
        for (int i = 0; i < 1000 && !s.large.output.size; i++) {
            group_run(&s.g, 50 * SK_MS);
            group_release(&s.g);
        }
        assert_true(s.g.seen[0] && group_heard(&s.large, "+OK\r\n"));
        ask_slowly(&s, "STRLEN large", ":1048576\r\n");
        site_close(&s);
    }
}

static void it_is_not_forwarded_again_while_it_awaits_its_commit(void **state)
{
    site s;
    site_open(&s, 3, 2, 30 * SK_S);
    s.g.nodes[2].disk_stopped = s.g.nodes[3].disk_stopped = true;
    const sk_space *space = s.g.nodes[1].w.node->spaces.list[SK_SPACE_DEFAULT];
    uint64_t before = space->status.last;
    send_large(&s.g, 2, &s.large);
    for (int i = 0; i < 400; i++) {
        group_run(&s.g, 50 * SK_MS);
        group_release(&s.g);
    }
    assert_int_equal(s.large.output.size, 0);
    assert_int_equal(space->status.last, before + 2); // the write, and one probe
    s.g.nodes[2].disk_stopped = s.g.nodes[3].disk_stopped = false;
    run_slowly(&s.g, &s.large, "+OK\r\n");
    assert_in_range(s.g.seen[1], LARGE, LARGE * 11 / 10);
    site_close(&s);
}

// A new leader does not know which number comes next, and sees the gap only when it applies the probe.
static void it_is_forwarded_again_if_a_new_leader_misses_it(void **state)
{
    site s;
    site_open(&s, 3, 3, 30 * SK_S);
    group_stop(&s.g, 1);
    GROUP_UNTIL(&s.g, group_leader(&s.g) == 2);
    group_run(&s.g, SK_S);
    s.g.post = lose_a_piece;
    send_large(&s.g, 3, &s.large);
    run_slowly(&s.g, &s.large, "+OK\r\n");
    assert_true(s.g.seen[0]);
    site_close(&s);
}

static void it_outlives_its_leader(void **state)
{
    site s;
    site_open(&s, 3, 3, 30 * SK_S);
    send_large(&s.g, 3, &s.large);
    ask_slowly(&s, "INCR small", ":2\r\n");
    group_stop(&s.g, 1);
    ask_slowly(&s, "INCR small", ":3\r\n");
    assert_int_equal(s.large.output.size, 0);
    run_slowly(&s.g, &s.large, "+OK\r\n");
    site_close(&s);
}

// Writes with later deadlines have lower numbers then.
static void it_times_out_when_it_is_due(void **state)
{
    site s;
    site_open(&s, 3, 1, 2 * SK_S);
    send_large(&s.g, 1, &s.large);
    group_run(&s.g, SK_S);
    group_send(&s.g, 1, &s.small, "INCR small");
    group_run(&s.g, 950 * SK_MS);
    assert_int_equal(s.large.output.size, 0);
    group_run(&s.g, 100 * SK_MS);
    assert_true(s.large.output.size > 8 && !memcmp(s.large.output.data, "-UNKNOWN", 8));
    assert_int_equal(s.small.output.size, 0);
    run_slowly(&s.g, &s.small, ":2\r\n");
    site_close(&s);
}

// The rest of it takes many times request-timeout.
static void it_is_applied_after_its_timeout(void **state)
{
    for (sk_node_id through = 1; through <= 2; through++) {
        site s;
        site_open(&s, 3, through, 200 * SK_MS);
        send_large(&s.g, through, &s.large);
        for (int i = 0; i < 200; i++) {
            group_run(&s.g, 50 * SK_MS);
            group_release(&s.g);
        }
        assert_true(s.large.output.size > 8 && !memcmp(s.large.output.data, "-UNKNOWN", 8));
        assert_in_range(s.g.seen[3], LARGE, LARGE * 11 / 10);
        ask_slowly(&s, "STRLEN large", ":1048576\r\n");
        site_close(&s);
    }
}

static void on_a_site_it_gives_way_instead(void **state)
{
    for (sk_node_id through = 1; through <= 2; through++) {
        site s;
        site_open(&s, 3, through, 400 * SK_MS);
        ask_slowly(&s, "SPACE ALTER default OPTION protect-site yes", "+OK\r\n");
        ask_slowly(&s, "SET small 1", "+OK\r\n");
        send_large(&s.g, through, &s.large);
        for (int i = 0; i < 20; i++) ask_slowly(&s, "SET small 1", "+OK\r\n");
        assert_true(s.large.output.size && memmem(s.large.output.data, s.large.output.size, "too slow", 8));
        ask_slowly(&s, "STRLEN large", ":0\r\n");
        site_close(&s);
    }
}

static enum post count_ahead(group *g, const letter *l)
{
    g->seen[0] += l->frame.kind == SK_FRAME_AHEAD;
    return keep_echoes(g, l);
}

static void nothing_goes_ahead_below_level_3(void **state)
{
    site s;
    site_open(&s, 3, 1, 30 * SK_S);
    s.g.post = count_ahead;
    s.g.nodes[1].w.node->env.level = SK_LEVEL_FIRST;
    send_large(&s.g, 1, &s.large);
    s.g.nodes[1].w.node->env.level = SK_LEVEL_3;
    run_slowly(&s.g, &s.large, "+OK\r\n");
    assert_int_equal(s.g.seen[0], 0);
    site_close(&s);
}

static void malformed_frames_change_nothing(void **state)
{
    site s;
    site_open(&s, 3, 1, 2 * SK_S);
    sk_prng prng;
    sk_prng_init(&prng, 1);
    sk_buffer payload = {0};
    for (int i = 0; i < 5000; i++) {
        sk_buffer_clear(&payload);
        sk_write_u8(&payload, (uint8_t)sk_prng_below(&prng, SK_AHEAD_REFUSE + 1));
        sk_write_u64(&payload, sk_prng_below(&prng, 9));
        for (int field = 0; field < 6; field++)
            sk_write_varint(&payload, sk_prng_chance(&prng, 1, 8) ? sk_prng_next(&prng) : sk_prng_below(&prng, 6));
        payload.size -= sk_prng_chance(&prng, 1, 2) ? (size_t)sk_prng_below(&prng, 15) : 0;
        group_inject(&s.g, 3, 2, SK_FRAME_AHEAD, &payload);
    }
    sk_buffer_deinit(&payload);
    ask_slowly(&s, "INCR small", ":2\r\n");
    group_unlink(&s.g, 2, 3);
    site_close(&s);
}

static size_t memory_ahead(group *g, sk_node_id id)
{
    connection c;
    group_connect(g, id, &c);
    const char *field = strstr(group_ask(g, id, &c, "INFO memory"), "mem_sent_ahead:");
    assert_non_null(field);
    size_t bytes = strtoul(strchr(field, ':') + 1, NULL, 10);
    group_disconnect(g, id, &c);
    return bytes;
}

static void O28_info_shows_what_went_ahead_until_it_is_used(void **state)
{
    site s;
    site_open(&s, 3, 1, 30 * SK_S);
    send_large(&s.g, 1, &s.large);
    assert_in_range(memory_ahead(&s.g, 1), LARGE, LARGE + 100);
    assert_in_range(memory_ahead(&s.g, 2), 1, LARGE / 2);
    run_slowly(&s.g, &s.large, "+OK\r\n");
    ask_slowly(&s, "INCR small", ":2\r\n");
    for (sk_node_id id = 1; id <= 3; id++) assert_int_equal(memory_ahead(&s.g, id), 0);
    site_close(&s);
}

static void inject_piece(group *g, uint64_t parcel, size_t size, size_t offset, const char *bytes)
{
    sk_buffer payload = {0};
    sk_write_u8(&payload, SK_AHEAD_PIECE);
    sk_write_u64(&payload, parcel);
    sk_write_varint(&payload, size);
    sk_write_varint(&payload, offset);
    sk_buffer_append_text(&payload, bytes);
    group_inject(g, 1, 2, SK_FRAME_AHEAD, &payload);
    sk_buffer_deinit(&payload);
}

static void O28_a_node_holds_two_parcels_a_member(void **state)
{
    site s;
    site_open(&s, 3, 1, 2 * SK_S);
    for (uint64_t parcel = 1; parcel <= 20; parcel++) {
        inject_piece(&s.g, parcel, 15, 0, "0123456789");
        inject_piece(&s.g, parcel, 15, 10, "too long");
    }
    assert_int_equal(memory_ahead(&s.g, 2), 2 * 3 * 10);
    group_unlink(&s.g, 1, 2);
    assert_int_equal(memory_ahead(&s.g, 2), 0);
    group_link(&s.g, 1, 2);
    site_close(&s);
}

static void O28_all_spaces_together_hold_two_requests(void **state)
{
    site s;
    site_open(&s, 3, 1, 30 * SK_S);
    group *g = &s.g;
    g->nodes[1].w.node->env.config.request_size_max = LARGE + 100;
    ask_slowly(&s, "SPACE CREATE other PREFIX other: PROTOCOL raft", "+OK\r\n");
    ask_slowly(&s, "SET other:key 1", "+OK\r\n");
    const char *keys[] = {"large", "other:large", "other:larger"};
    connection from[3];
    for (sk_node_id id = 1; id <= 3; id++) {
        group_connect(g, id, &from[id - 1]);
        send_large_as(g, id, &from[id - 1], keys[id - 1]);
    }
    size_t most = 0;
    for (int i = 0; i < 1000 && !(from[0].output.size && from[1].output.size && from[2].output.size); i++) {
        group_run(g, 50 * SK_MS);
        group_release(g);
        size_t held = memory_ahead(g, 1);
        if (held > most) most = held;
        assert_in_range(g->nodes[1].w.node->env.ahead_size, held, 2 * (LARGE + 100));
    }
    assert_in_range(most, LARGE + 100, 2 * (LARGE + 100));
    for (sk_node_id id = 1; id <= 3; id++) {
        assert_true(group_heard(&from[id - 1], "+OK\r\n"));
        group_disconnect(g, id, &from[id - 1]);
    }
    site_close(&s);
}

// Whether the origin, the leader or another follower lacks the room. Below level 4 it cannot say so.
static void O28_what_finds_no_room_goes_whole(void **state)
{
    for (unsigned i = 0; i < 12; i++) {
        site s;
        site_open(&s, 3, 1 + i % 2, 30 * SK_S);
        group *g = &s.g;
        sk_node_id full = 1 + i / 2 % 3;
        unsigned level = i < 6 ? SK_LEVEL_4 : SK_LEVEL_3;
        sk_env *env = &g->nodes[full].w.node->env;
        size_t taken = 2 * env->config.request_size_max - LARGE / 2;
        env->ahead_size += taken;
        env->level = level;
        send_large(g, s.through, &s.large);
        for (int k = 0; k < 1000 && !s.large.output.size; k++) {
            assert_int_equal(memory_ahead(g, full), 0);
            group_run(g, 50 * SK_MS);
            group_release(g);
        }
        assert_true(group_heard(&s.large, "+OK\r\n"));
        ask_slowly(&s, "STRLEN large", ":1048576\r\n");
        for (sk_node_id id = 1; level == SK_LEVEL_4 && id <= 3; id++) assert_in_range(g->seen[id], 0, LARGE * 3 / 2);
        env->ahead_size -= taken;
        site_close(&s);
    }
}

// With a piece lost and one repeated, the parcel would have the right length and the wrong bytes.
static void O28_only_the_next_piece_is_taken(void **state)
{
    site s;
    site_open(&s, 3, 1, 2 * SK_S);
    inject_piece(&s.g, 1, 12, 0, "0123");
    inject_piece(&s.g, 1, 12, 0, "0123");
    inject_piece(&s.g, 1, 12, 8, "89ab");
    assert_int_equal(memory_ahead(&s.g, 2), 4);
    group_unlink(&s.g, 1, 2);
    group_link(&s.g, 1, 2);
    site_close(&s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(other_clients_pass),
        cmocka_unit_test(O28_its_own_connection_stays_behind),
        cmocka_unit_test(O28_it_goes_whole_if_a_piece_is_lost),
        cmocka_unit_test(it_is_not_forwarded_again_while_it_awaits_its_commit),
        cmocka_unit_test(it_is_forwarded_again_if_a_new_leader_misses_it),
        cmocka_unit_test(it_outlives_its_leader),
        cmocka_unit_test(it_times_out_when_it_is_due),
        cmocka_unit_test(it_is_applied_after_its_timeout),
        cmocka_unit_test(on_a_site_it_gives_way_instead),
        cmocka_unit_test(nothing_goes_ahead_below_level_3),
        cmocka_unit_test(malformed_frames_change_nothing),
        cmocka_unit_test(O28_info_shows_what_went_ahead_until_it_is_used),
        cmocka_unit_test(O28_a_node_holds_two_parcels_a_member),
        cmocka_unit_test(O28_all_spaces_together_hold_two_requests),
        cmocka_unit_test(O28_what_finds_no_room_goes_whole),
        cmocka_unit_test(O28_only_the_next_piece_is_taken),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
