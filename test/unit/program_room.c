// A program can fill a protected space by commands that are never refused. The series that exist must go on.
#include "test/support/filling_disks.h"

static const char *add_reading(void)
{
    return say("TS.ADD heat{device=boiler} * 95 LABELS __name__ heat device boiler");
}

static void open_protected_site(void)
{
    open_site((uint64_t[]){20000, 0});
    MUST(say("SPACE ALTER default OPTION protect-site yes"));
    MUST(add_reading());
}

static bool is_beyond_reserve(void)
{
    return sk_keyspace_bytes(keyspace_of(1)) > keyspace_of(1)->limits.memory_max / 4 * 5;
}

static void expect_readings_go_on(void)
{
    assert_true(is_beyond_reserve());
    MUST(add_reading());
    assert_non_null(strstr(say("SET more 1"), "-OOM"));
}

// The keys' names are numbers of 400 digits. Returns how many there are.
static int fill_share(void)
{
    int count = 0;
    while (*say("SET %0400d 1", count) == '+') count++;
    return count;
}

static void readings_go_on_when_all_keys_get_a_deadline(void **state)
{
    open_protected_site();
    for (int i = fill_share(); i--;) MUST(say("EXPIRE %0400d 86400", i));
    expect_readings_go_on();
}

static void readings_go_on_when_keys_get_longer_names(void **state)
{
    open_protected_site();
    for (int i = fill_share(); i-- && !is_beyond_reserve();) MUST(say("RENAME %0400d %03000d", i, i));
    expect_readings_go_on();
}

static void readings_go_on_when_workers_acknowledge_nothing(void **state)
{
    enum { GROUPS = 40, ENTRIES = 100 };
    open_protected_site();
    for (int i = 0; i < GROUPS; i++) MUST(say("XGROUP CREATE jobs %d 0 MKSTREAM", i));
    for (int i = 0; i < ENTRIES; i++) MUST(say("XADD jobs * n %d", i));
    for (int i = 0; i < GROUPS && !is_beyond_reserve(); i++) MUST(say("XREADGROUP GROUP %d w STREAMS jobs >", i));
    expect_readings_go_on();
}

static void readings_go_on_after_a_large_transaction(void **state)
{
    open_protected_site();
    MUST(say("MULTI"));
    for (int i = 0; i < 60; i++) MUST(say("SET k%d %03000d", i, i));
    MUST(say("EXEC"));
    expect_readings_go_on();
}

static void series_still_end_at_their_reserve(void **state)
{
    open_protected_site();
    MUST(say("SET other 1"));
    MUST(say("SPACE ALTER default OPTION memory-max 1mb"));
    pass(2);
    for (int i = 0; i < 400; i++) MUST(say("TS.CREATE %0400d", i));
    MUST(say("SPACE ALTER default OPTION memory-max 128kb"));
    pass(2);
    assert_true(is_beyond_reserve());
    assert_non_null(strstr(add_reading(), "-OOM"));
}

#define TEST(name) cmocka_unit_test_teardown(name, close_site)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(readings_go_on_when_all_keys_get_a_deadline),
        TEST(readings_go_on_when_keys_get_longer_names),
        TEST(readings_go_on_when_workers_acknowledge_nothing),
        TEST(readings_go_on_after_a_large_transaction),
        TEST(series_still_end_at_their_reserve),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
