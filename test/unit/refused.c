// The table of refusals: its bounds, and how often it asks for a line in the logs.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <cmocka.h>
#include "node/users/refused.h"

static uint64_t add(sk_refused_table **table, sk_ns now, const char *user, unsigned topic)
{
    char object[32], address[32];
    snprintf(object, sizeof object, "t/%u", topic);
    snprintf(address, sizeof address, "10.0.0.1:%u", (unsigned)(now % 50000));
    return sk_refused_add(table, now,
                          &(sk_refused){.action = "publish",
                                        .user = sk_slice_text(user),
                                        .object = sk_slice_text(object),
                                        .address = address,
                                        .why = "no"});
}

static void repeats_are_counted_and_rarely_logged(void **state)
{
    sk_refused_table *table = NULL;
    for (uint64_t count = 1; count < 5000; count++) {
        bool due = count == 1 || count == 10 || count == 100 || count == 1000;
        assert_int_equal(add(&table, count, "plug", 0), due ? count : 0);
    }
    assert_int_equal(add(&table, 3601 * SK_S, "plug", 0), 5000);
    const sk_refused_row *rows[SK_REFUSED_ROWS_MAX];
    assert_int_equal(sk_refused_rows(table, rows), 1);
    assert_int_equal(rows[0]->first, 1);
    sk_refused_close(table);
}

static void a_day_of_new_topics_hides_nobody(void **state)
{
    sk_refused_table *table = NULL;
    add(&table, 0, "early", 0);
    unsigned logged = 0, day_s = 86400;
    for (unsigned s = 0; s < day_s; s++) logged += add(&table, s * SK_S, "flood", s) != 0;
    assert_in_range(logged, 1440, 1440 + 50);
    assert_int_equal(add(&table, day_s * SK_S, "late", 0), 1);
    const sk_refused_row *rows[SK_REFUSED_ROWS_MAX];
    assert_int_equal(sk_refused_rows(table, rows), SK_REFUSED_ROWS_MAX);
    assert_memory_equal(rows[0]->user, "late", 4);
    assert_memory_equal(rows[SK_REFUSED_ROWS_MAX - 1]->user, "early", 5);
    sk_refused_close(table);
}

static void among_many_sources_the_stalest_goes(void **state)
{
    sk_refused_table *table = NULL;
    for (unsigned i = 0; i < 1000; i++) {
        char user[16];
        snprintf(user, sizeof user, "d%u", i);
        add(&table, i, user, 0);
    }
    const sk_refused_row *rows[SK_REFUSED_ROWS_MAX];
    assert_int_equal(sk_refused_rows(table, rows), SK_REFUSED_ROWS_MAX);
    for (unsigned i = 0; i < SK_REFUSED_ROWS_MAX; i++) assert_int_equal(rows[i]->last, 999 - i);
    sk_refused_close(table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(repeats_are_counted_and_rarely_logged),
                                       cmocka_unit_test(a_day_of_new_topics_hides_nobody),
                                       cmocka_unit_test(among_many_sources_the_stalest_goes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
