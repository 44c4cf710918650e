// CLIENT CAPA redirect names only addresses that the client is likely to reach.
#include "test/support/group.h"

static void a_client_is_sent_only_where_it_can_go(void **state)
{
    static const struct {
        const char *client, *leader;
        bool relayed;
        const char *reply;
    } cases[] = {
        {"10.0.0.9:50000", "10.0.0.1:7379", false, "-REDIRECT 10.0.0.1:7379\r\n"},
        {"10.0.0.9:50000", "0.0.0.0:7379", false, "-REDIRECT 10.0.0.1:7379\r\n"},
        {"10.0.0.9:50000", "10.0.0.1:7379", true, "+OK\r\n"},
        {"10.0.0.9:50000", "127.0.0.1:7379", false, "+OK\r\n"},
        {"127.0.0.1:50000", "127.0.0.1:7379", false, "+OK\r\n"}, // of another machine
        {"127.0.0.1:50000", "10.0.0.1:7379", false, "+OK\r\n"},
        {"[::1]:50000", "10.0.0.1:7379", false, "+OK\r\n"},
        {"[::ffff:127.0.0.1]:50000", "10.0.0.1:7379", false, "+OK\r\n"},
    };
    group g;
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_space(&g, 2)->status.leader == 1);
    sk_peer *leader = sk_members_peer(&g.nodes[2].w.node->members, 1);
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        connection c;
        snprintf(leader->client_address, sizeof leader->client_address, "%s", cases[i].leader);
        leader->relayed = cases[i].relayed;
        connect_client(&g.nodes[2].w, &c, cases[i].client);
        assert_string_equal(group_ask(&g, 2, &c, "CLIENT CAPA redirect"), "+OK\r\n");
        assert_string_equal(group_ask(&g, 2, &c, "SET a b"), cases[i].reply);
        group_disconnect(&g, 2, &c);
    }
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_client_is_sent_only_where_it_can_go)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
