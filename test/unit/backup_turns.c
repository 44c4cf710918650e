// A reader that waits for its turn never ends another's backup.
#include "test/support/one_node.h"

static void a_reservation_yields_to_a_backup_that_has_begun(void **state)
{
    world w;
    connection scheduled, manual;
    sk_node_config config;
    world_prepare(&config);
    world_open(&w, &config);
    connect_client(&w, &scheduled, "127.0.0.1:1");
    connect_client(&w, &manual, "127.0.0.1:2");
    assert_string_equal(ask(&w, &manual, "SET k v"), "+OK\r\n");
    assert_string_equal(ask(&w, &scheduled, "BACKUP RESERVE"), ":1\r\n");
    assert_int_equal(ask(&w, &manual, "BACKUP BEGIN")[0], '*');
    assert_non_null(strstr(ask(&w, &scheduled, "BACKUP BEGIN"), "another backup has begun"));
    assert_int_equal(ask(&w, &manual, "BACKUP NEXT")[0], '*');
    disconnect(&w, &manual);
    assert_string_equal(ask(&w, &scheduled, "BACKUP RESERVE"), ":1\r\n");
    for (int i = 0; i < 2; i++) assert_int_equal(ask(&w, &scheduled, "BACKUP BEGIN")[0], '*');
    disconnect(&w, &scheduled);
    world_close(&w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(a_reservation_yields_to_a_backup_that_has_begun)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
