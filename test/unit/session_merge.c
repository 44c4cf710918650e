// O23: what a session has read at a node that is half way through a peer's differences is part of its token.
#include <stdlib.h>
#include "test/support/group.h"

enum { KEYS = 300, FIRST_PARTS = 2 };

static bool is_part(const letter *l)
{
    return l->frame.space == SK_SPACE_FIRST_ID && l->frame.payload.size > 10000;
}

// The first parts of node 1's state reach node 3, the others are on their way.
static enum post first_parts(group *g, const letter *l)
{
    if (l->from != 1 || l->to != 3 || l->frame.space != SK_SPACE_FIRST_ID) return POST_DELIVER;
    if (is_part(l)) g->seen[3]++;
    return g->seen[3] > FIRST_PARTS ? POST_KEEP : POST_DELIVER;
}

// The text of a bulk reply, copied.
static void text_of(const char *reply, char *out, size_t size)
{
    const char *from = strchr(reply, '\n');
    assert_true(reply[0] == '$' && from);
    size_t length = strcspn(from + 1, "\r");
    assert_true(length < size);
    memcpy(out, from + 1, length);
    out[length] = 0;
}

static int shown_at(group *g, sk_node_id id, connection *c)
{
    for (int i = 0; i < KEYS; i++) {
        char line[40];
        snprintf(line, sizeof line, "GET m/%d", i);
        if (strncmp(group_ask(g, id, c, line), "$-1", 3)) return i;
    }
    return -1;
}

static void O23_a_token_given_half_way(void **state)
{
    group g;
    connection c[4];
    char line[1200], token[700];
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    for (sk_node_id id = 1; id <= 3; id++) group_connect(&g, id, &c[id]);
    assert_string_equal(group_ask(&g, 1, &c[1], "SPACE CREATE m PREFIX m/ PROTOCOL crdt"), "+OK\r\n");
    group_run(&g, SK_S);
    group_unlink(&g, 1, 2);
    group_unlink(&g, 1, 3);
    for (int i = 0; i < KEYS; i++) {
        snprintf(line, sizeof line, "SET m/%d %01000d", i, i);
        assert_string_equal(group_ask(&g, 1, &c[1], line), "+OK\r\n");
    }
    g.post = first_parts;
    group_link(&g, 1, 3);
    int read = -1;
    for (int i = 0; i < 100 && read < 0; i++) {
        group_run(&g, 10 * SK_MS);
        read = shown_at(&g, 3, &c[3]);
    }
    assert_true(read >= 0);
    text_of(group_ask(&g, 3, &c[3], "SESSION TOKEN"), token, sizeof token);
    snprintf(line, sizeof line, "SESSION USE %s WAIT 0", token);
    assert_int_equal(strncmp(group_ask(&g, 2, &c[2], line), "-TRYAGAIN", 9), 0);
    g.post = NULL;
    group_release(&g);
    group_run(&g, 5 * SK_S);
    assert_string_equal(group_ask(&g, 2, &c[2], line), "+OK\r\n");
    snprintf(line, sizeof line, "GET m/%d", read);
    assert_int_equal(strncmp(group_ask(&g, 2, &c[2], line), "$1000", 5), 0);
    for (sk_node_id id = 1; id <= 3; id++) group_disconnect(&g, id, &c[id]);
    group_close(&g);
}

// ---- Half a key ----

enum { FIELDS = 300 };

typedef struct half {
    group g;
    connection c[4];
    char use[800];
} half;

static const char *say(half *h, sk_node_id id, const char *line)
{
    return group_ask(&h->g, id, &h->c[id], line);
}

static long fields_at(half *h, sk_node_id id)
{
    return strtol(say(h, id, "HLEN m/h") + 1, NULL, 10);
}

static void take_token(half *h, sk_node_id id)
{
    char token[700];
    text_of(say(h, id, "SESSION TOKEN"), token, sizeof token);
    snprintf(h->use, sizeof h->use, "SESSION USE %s WAIT 0", token);
}

static bool is_accepted(half *h, sk_node_id id)
{
    const char *reply = say(h, id, h->use);
    assert_true(!strcmp(reply, "+OK\r\n") || !strncmp(reply, "-TRYAGAIN", 9));
    return *reply == '+';
}

// Node 3 gets the first pieces of a hash that only node 1 has. Then node 1 is cut off, and node 2 is alone too.
static void open_half(half *h, uint16_t level)
{
    group *g = &h->g;
    char line[1200];
    group_prepare(g, 3);
    g->level = level;
    group_open(g);
    GROUP_UNTIL(g, group_leader(g) == 1);
    for (sk_node_id id = 1; id <= 3; id++) group_connect(g, id, &h->c[id]);
    assert_string_equal(say(h, 1, "SPACE CREATE m PREFIX m/ PROTOCOL crdt"), "+OK\r\n");
    group_run(g, SK_S);
    if (!level) assert_true(*say(h, 1, "NODE LEVEL RAISE") != '-');
    group_run(g, SK_S);
    for (sk_node_id id = 1; id <= 3; id++) group_unlink(g, id, id % 3 + 1);
    for (int i = 0; i < FIELDS; i++) {
        snprintf(line, sizeof line, "HSET m/h %d %01000d", i, i);
        assert_string_equal(say(h, 1, line), ":1\r\n");
    }
    g->post = first_parts;
    group_link(g, 1, 3);
    GROUP_UNTIL(g, g->seen[3] > FIRST_PARTS);
    group_unlink(g, 1, 3);
    letters_drop(&g->kept);
    g->post = NULL;
    assert_in_range(fields_at(h, 3), 1, FIELDS - 1);
}

static void close_half(half *h)
{
    for (sk_node_id id = 1; id <= 3; id++) group_disconnect(&h->g, id, &h->c[id]);
    group_close(&h->g);
}

static void O23_a_token_covers_half_a_key(void **state)
{
    half h;
    open_half(&h, 0);
    take_token(&h, 3);
    assert_false(is_accepted(&h, 2));
    group_link(&h.g, 1, 2);
    group_run(&h.g, 5 * SK_S);
    assert_true(is_accepted(&h, 2));
    assert_int_equal(fields_at(&h, 2), FIELDS);
    close_half(&h);
}

static void O23_the_node_that_gave_a_token_accepts_it_without_the_sender(void **state)
{
    half h;
    open_half(&h, 0);
    take_token(&h, 3);
    assert_true(is_accepted(&h, 3));
    close_half(&h);
}

// Older releases read only the first version.
static void a_token_names_no_node_below_level_6(void **state)
{
    half h;
    open_half(&h, SK_LEVEL_5);
    take_token(&h, 3);
    assert_int_equal(strncmp(h.use, "SESSION USE 01", 14), 0);
    assert_false(is_accepted(&h, 2));
    close_half(&h);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(O23_a_token_given_half_way),
        cmocka_unit_test(O23_a_token_covers_half_a_key),
        cmocka_unit_test(O23_the_node_that_gave_a_token_accepts_it_without_the_sender),
        cmocka_unit_test(a_token_names_no_node_below_level_6),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
