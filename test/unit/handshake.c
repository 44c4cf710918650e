// What a node of a founded cluster does with a peer's hello.
#include "test/support/talk.h"

static int judge(talk *t, const sk_hello *hello)
{
    char why[200];
    return sk_node_peer_judge(t->g.nodes[1].w.node, hello, why, sizeof why);
}

static void O02_another_founding_of_the_same_name_is_refused(void **state)
{
    talk *t = *state;
    sk_hello hello;
    sk_node_hello(t->g.nodes[2].w.node, &hello);
    assert_true(hello.founding);
    assert_int_equal(judge(t, &hello), 0);
    hello.founding++;
    assert_int_equal(judge(t, &hello), SK_EFOREIGN);
}

static void O04_a_member_that_joined_meanwhile_is_accepted(void **state)
{
    talk *t = *state;
    sk_hello hello;
    sk_node_hello(t->g.nodes[2].w.node, &hello);
    hello.node = 4;
    assert_int_equal(judge(t, &hello), SK_EFOREIGN);

    sk_member_table table = t->g.nodes[2].w.node->members.table;
    table.roles_version = ++table.version;
    table.founding = hello.founding;
    table.list[table.count++] = (sk_member_record){.id = 4, .role = SK_MEMBER_LEARNER, .since = table.version};
    sk_buffer bytes = {0};
    sk_member_table_write(&table, &bytes);
    memcpy(hello.members, bytes.data, bytes.size);
    hello.members_size = (uint16_t)bytes.size;
    sk_buffer_deinit(&bytes);
    assert_int_equal(judge(t, &hello), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TALK_TEST(O02_another_founding_of_the_same_name_is_refused),
        TALK_TEST(O04_a_member_that_joined_meanwhile_is_accepted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
