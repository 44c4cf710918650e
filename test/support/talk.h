// Three nodes (group.h) and a few connections, whose replies are compared as words: "q a" for an array of two strings,
// "nil", "-CODE text". Node 1 leads. Connection i goes to node 1 + i % 3.
#ifndef SK_TEST_SUPPORT_TALK_H
#define SK_TEST_SUPPORT_TALK_H

#include "base/alloc.h"
#include "test/support/group.h"

enum { AT1, AT2, AT3, ALSO1, ALSO2, ALSO3, TALKERS };

typedef struct talk {
    group g;
    connection list[TALKERS];
    sk_buffer words;
} talk;

static inline sk_node_id talk_node(int who)
{
    return 1 + (sk_node_id)who % 3;
}

static inline void talk_turn(talk *t)
{
    group_turn(&t->g);
    for (int i = 0; i < TALKERS; i++) {
        if (!t->list[i].client || !t->list[i].resumed) continue;
        feed(&t->g.nodes[talk_node(i)].w, &t->list[i]);
        t->g.nodes[talk_node(i)].due = 0;
    }
}

static inline void talk_run(talk *t, int ms)
{
    for (sk_ns end = t->g.now + (sk_ns)ms * SK_MS; t->g.now < end; group_sleep(&t->g, end)) talk_turn(t);
}

static inline void talk_flatten(const sk_resp_value *value, sk_buffer *out)
{
    for (size_t i = 0; i < value->count; i++) talk_flatten(&value->items[i], out);
    if (value->type >= SK_RESP_ARRAY) return;
    if (out->size) sk_buffer_append_byte(out, ' ');
    if (value->type == SK_RESP_FAILURE) sk_buffer_append_byte(out, '-');
    if (value->type == SK_RESP_NULL) sk_buffer_append_text(out, "nil");
    else if (value->type == SK_RESP_INTEGER) sk_buffer_printf(out, "%lld", (long long)value->integer);
    else sk_buffer_append_slice(out, value->text);
}

// All that has come since the last call.
static inline const char *talk_heard(talk *t, int who)
{
    sk_buffer *output = &t->list[who].output;
    sk_buffer_clear(&t->words);
    for (size_t used; output->size; sk_buffer_consume(output, used)) {
        sk_resp_value value;
        assert_int_equal(sk_resp_value_parse(sk_buffer_slice(output), &value, &used), 1);
        talk_flatten(&value, &t->words);
        sk_resp_value_deinit(&value);
    }
    sk_buffer_append_byte(&t->words, 0);
    return (const char *)t->words.data;
}

// The same, once its requests are answered.
static inline const char *talk_answer(talk *t, int who)
{
    const connection *c = &t->list[who];
    for (int ms = 0; ms < 10000 && (c->input.size || !sk_client_idle(c->client)); ms++) talk_turn(t);
    talk_turn(t);
    return talk_heard(t, who);
}

static inline void talk_send(talk *t, int who, const char *lines)
{
    group_send(&t->g, talk_node(who), &t->list[who], lines);
}

static inline const char *talk_ask(talk *t, int who, const char *lines)
{
    talk_send(t, who, lines);
    return talk_answer(t, who);
}

static inline void talk_hang_up(talk *t, int who)
{
    group_disconnect(&t->g, talk_node(who), &t->list[who]);
    t->list[who] = (connection){0};
}

static inline void talk_stop(talk *t, sk_node_id id)
{
    for (int who = (int)id - 1; who < TALKERS; who += 3) talk_hang_up(t, who);
    group_stop(&t->g, id);
}

static inline void talk_connect(talk *t, sk_node_id id)
{
    for (int who = (int)id - 1; who < TALKERS; who += 3) group_connect(&t->g, id, &t->list[who]);
}

static inline void talk_begins(const char *heard, const char *beginning)
{
    if (strncmp(heard, beginning, strlen(beginning)) != 0)
        fail_msg("\"%s\" does not begin with \"%s\"", heard, beginning);
}

// These expect a `talk *t`. HEARS waits 20 ms, much less than a heartbeat.
#define ASK(who, lines, words) assert_string_equal(talk_ask(t, who, lines), words)
#define HEARS(who, words)      assert_string_equal((talk_run(t, 20), talk_heard(t, who)), words)
#define BLOCKS(who, line)      assert_string_equal((talk_send(t, who, line), talk_run(t, 20), talk_heard(t, who)), "")
#define COUNTS(who, line)      assert_non_null(strstr(talk_ask(t, who, "INFO stats"), line "\r\n"))

static inline int talk_open(void **state)
{
    talk *t = *state = sk_alloc_zeroed(sizeof *t);
    group_prepare(&t->g, 3);
    for (sk_node_id id = 1; id <= 3; id++) {
        t->g.nodes[id].config.limits.log_entries_max = 100;
        t->g.nodes[id].config.limits.window_bytes_max = 4096;
        t->g.nodes[id].config.client_output_max = 64 * 1024;
    }
    group_open(&t->g);
    GROUP_UNTIL(&t->g, group_leader(&t->g) == 1);
    for (sk_node_id id = 1; id <= 3; id++) talk_connect(t, id);
    ASK(AT2, "DEL nothing", "0");
    talk_run(t, 500);
    return 0;
}

static inline int talk_close(void **state)
{
    talk *t = *state;
    for (int who = 0; who < TALKERS; who++) talk_hang_up(t, who);
    group_close(&t->g);
    sk_buffer_deinit(&t->words);
    sk_free(t);
    return 0;
}

#define TALK_TEST(name) cmocka_unit_test_setup_teardown(name, talk_open, talk_close)

#endif
