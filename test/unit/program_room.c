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
    MUST(ingest("heat{device=cellar}", 1000, 1000, 1));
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

// Returns how many series there are.
static int fill_share_of_series(void)
{
    int count = 0;
    while (*say("TS.CREATE s%d", count) == '+') count++;
    return count;
}

static void expect_room_for_sensors(void)
{
    MUST(add_reading());
    MUST(ingest("heat{device=attic}", 1000, 1000, 1));
}

static void series_get_no_longer_names_beyond_their_share(void **state)
{
    open_protected_site();
    int count = fill_share_of_series();
    for (int i = 1; i < count; i++) say("RENAME s%d %0900d", i, i);
    expect_room_for_sensors();
    assert_non_null(strstr(say("RENAMENX s0 %0900d", 0), "-OOM"));
    MUST(say("RENAME s0 t0"));
    MUST(say("RENAME heat{device=cellar} heat{device=cellar,floor=0}"));
}

// The longer name is first made as another key, in the other share.
static void series_take_over_no_longer_names_beyond_their_share(void **state)
{
    open_protected_site();
    int count = fill_share_of_series();
    for (int i = 1; i < count; i++) {
        say("SET %0900d x", i);
        say("RENAME s%d %0900d", i, i);
    }
    expect_room_for_sensors();
}

static void series_get_no_more_labels_beyond_their_share(void **state)
{
    open_protected_site();
    MUST(say("TS.CREATE first LABELS a 1"));
    int count = fill_share_of_series();
    MUST(say("MULTI"));
    for (int i = 0; i < count; i++) MUST(say("TS.ALTER s%d LABELS a %0200d b %0200d c %0200d", i, i, i, i));
    say("EXEC");
    expect_room_for_sensors();
    assert_non_null(strstr(say("TS.ALTER first LABELS a 1 b 2"), "-OOM"));
    assert_non_null(strstr(say("TS.ALTER first TITLE longer"), "-OOM"));
    MUST(say("TS.ALTER first RETENTION 1000 LABELS a 2"));
}

// The share is estimated from a few series, which may all be small.
static void a_few_large_series_leave_room(void **state)
{
    open_protected_site();
    for (int i = 0; i < 300; i++) MUST(say("TS.CREATE s%d", i));
    MUST(say("RENAME s0 %03000d", 0));
    for (int i = 1; i < 40; i++) say("RENAME s%d %03000d", i, i);
    expect_room_for_sensors();
}

static void scripts_still_load_when_a_program_has_loaded_too_many(void **state)
{
    enum { SIZE = 3000, COUNT = 4 * 1024 * 1024 / SIZE + 1 };
    char first[41] = {0}, last[41] = {0};
    open_protected_site();
    for (int i = 0; i <= COUNT; i++) {
        const char *reply = say("SCRIPT LOAD return(%0*d)", SIZE, i);
        MUST(reply);
        memcpy(i ? last : first, reply + strlen("$40\r\n"), 40);
    }
    assert_string_equal(say("EVALSHA %s 0", first), ":0\r\n");
    MUST(say("EVALSHA %s 0", last));
    MUST(say("SPACE ALTER default OPTION protect-site no"));
    pass(2);
    assert_non_null(strstr(say("SCRIPT LOAD return(%0*d)", SIZE, COUNT + 1), "bytes of scripts"));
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
        TEST(series_get_no_longer_names_beyond_their_share),
        TEST(series_take_over_no_longer_names_beyond_their_share),
        TEST(series_get_no_more_labels_beyond_their_share),
        TEST(a_few_large_series_leave_room),
        TEST(scripts_still_load_when_a_program_has_loaded_too_many),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
