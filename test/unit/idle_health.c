// A node without peers or clients that talk still raises the alarms of its rule on health, and hardly wakes for that.
#include "test/support/group.h"

static void a_waiting_reader_hears_of_a_trouble(void **state)
{
    static const char *const lines[] = {"RULE CREATE health HEALTH", "MQTT LINK a STREAM log MAXLEN 9", "SET log x",
                                        "MQTT PUBLISH a 1"};
    static group g;
    connection reader = {0};
    group_prepare(&g, 1);
    group_open(&g);
    group_connect(&g, 1, &reader);
    for (size_t i = 0; i < sizeof lines / sizeof *lines; i++)
        assert_string_equal(group_ask(&g, 1, &reader, lines[i]), "+OK\r\n");
    sk_buffer_clear(&reader.output);
    group_send(&g, 1, &reader, "XREAD BLOCK 0 STREAMS alarms 0");
    group_run(&g, 180 * SK_S);
    assert_true(reader.output.size &&
                memmem(reader.output.data, reader.output.size, "link_failing", strlen("link_failing")));

    unsigned turns = 0;
    for (sk_ns end = g.now + 600 * SK_S; g.now < end; group_sleep(&g, end), turns++) group_turn(&g);
    assert_in_range(turns, 1, 30);
    group_disconnect(&g, 1, &reader);
    group_close(&g);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_waiting_reader_hears_of_a_trouble)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
