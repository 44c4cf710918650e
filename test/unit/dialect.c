// The dialect of test/extend, which the node's sources know nothing of, beside RESP on one node.
#include "test/extend/dialect.h"
#include "server/command/command.h"
#include "test/support/one_node.h"

static void open_with(world *w, tally *room, connection *to, size_t clients_memory_max)
{
    sk_node_config config;
    world_prepare(&config);
    config.clients_memory_max = clients_memory_max;
    world_open(w, &config);
    *room = (tally){.spaces = &w->node->spaces};
    sk_list_init(&room->resolved);
    sk_clients_speak(&w->node->clients, &tally_dialect, room);
    *to = (connection){0};
    to->client = sk_node_client_open_as(w->node, &tally_dialect, to, "10.0.0.9:1");
}

static const char *say(world *w, tally *room, connection *from, const char *text)
{
    sk_buffer_append_text(&from->input, text);
    feed(w, from);
    for (int i = 0; i < 2000; i++) {
        turn(w, SK_MS);
        tally_turn(room);
        if (from->client && from->resumed) feed(w, from);
    }
    sk_buffer_append_byte(&from->output, 0);
    return (const char *)from->output.data;
}

static void it_shares_the_data_with_resp(void **state)
{
    world w;
    tally room;
    connection lines, resp;
    open_with(&w, &room, &lines, 1 << 20);
    connect_client(&w, &resp, "10.0.0.8:1");
    assert_string_equal(ask(&w, &resp, "SET doors 40"), "+OK\r\n");
    assert_string_equal(say(&w, &room, &lines, "doors\nwindows\ndoors\nunfinish"), "41\r\n1\r\n42\r\n");
    assert_string_equal(ask(&w, &resp, "GET doors"), "$2\r\n42\r\n");
    disconnect(&w, &lines);
    disconnect(&w, &resp);
    world_close(&w);
}

static void it_is_closed_for_memory_in_its_own_words(void **state)
{
    world w;
    tally room;
    connection lines;
    open_with(&w, &room, &lines, 4096);
    char endless[8192] = {0};
    memset(endless, 'x', sizeof endless - 1);
    assert_memory_equal(say(&w, &room, &lines, endless), "bye: clients of this node hold more", 35);
    assert_null(lines.client);
    disconnect(&w, &lines);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_shares_the_data_with_resp),
        cmocka_unit_test(it_is_closed_for_memory_in_its_own_words),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
