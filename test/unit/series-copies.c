// A branch's copy of a series has nothing to do with this site's device of the same name.
#include "server/command/command.h"
#include "site/series/format/origin.h"
#include "site/series/state/index.h"
#include "site/series/state/share.h"
#include "test/support/timed_node.h"

static const sk_keyspace *keyspace(void)
{
    return sk_keyspace_of(site.w.node->spaces.list[SK_SPACE_DEFAULT]->machine);
}

static void copies_do_not_use_the_devices_share(void **state)
{
    sk_slice account = sk_slice_text("dfreezer");
    MUST("SPACE ALTER default OPTION memory-max 1mb");
    MUST("TS.CREATE own LABELS device freezer");
    for (int i = 0; sk_keyspace_bytes(keyspace()) < 900 * 1024; i++)
        MUST("TS.CREATE copy%d LABELS " SK_COPY_LABEL " yes device freezer site s%d", i, i);
    assert_int_equal(sk_series_count_of(keyspace(), account), 1);
    assert_false(sk_series_exceed_share(keyspace(), account, 0));
    MUST("TS.CREATE second LABELS device freezer");
    MUST("TS.ALTER copy0 LABELS device freezer");
    MUST("DEL copy1");
    assert_int_equal(sk_series_count_of(keyspace(), account), 3);

    sk_key_index rebuilt = {0};
    sk_tree_init(&rebuilt.postings, keyspace()->garbage);
    sk_tree_init(&rebuilt.due, keyspace()->garbage);
    sk_series_store store = sk_series_store_of(keyspace());
    sk_series_index_all(&rebuilt, &store.keys, sk_series_total(&store));
    assert_int_equal(rebuilt.postings.count, store.postings.count);
    sk_tree_drop(&rebuilt.postings);
    sk_tree_drop(&rebuilt.due);
}

static void a_copy_of_a_state_outlasts_its_retention(void **state)
{
    static const char *const keys[] = {"own", "copy"};
    for (size_t i = 0; i < 2; i++) {
        sk_batch_head head = {.labels_in_key = true, .retention_ms = MINUTE};
        assert_string_equal(ingest(keys[i], head, true_ms(), 1, 1, 1, 1), "*1\r\n:1\r\n");
        MUST("TS.ALTER %s HOLD change LABELS device door %s", keys[i], i ? SK_COPY_LABEL " yes" : "");
    }
    wait_ms(10 * MINUTE);
    assert_string_equal(say("EXISTS %s", keys[0]), ":0\r\n"); // This site has no such device.
    assert_string_equal(say("EXISTS %s", keys[1]), ":1\r\n");
}

static const char *claim(const char *token)
{
    sk_buffer labels = {0};
    sk_labels_add(&labels, sk_slice_text("site"), sk_slice_text("north"));
    sk_labels_add(&labels, sk_slice_text(SK_COPY_LABEL), sk_slice_text(token));
    const char *reply =
        ingest("claim", (sk_batch_head){.labels = sk_buffer_slice(&labels), .is_copy = true}, 0, 0, 0, 0, 0);
    sk_buffer_deinit(&labels);
    return reply;
}

static bool last_event_has(const char *word)
{
    return strstr(say("XREVRANGE alarms + - COUNT 1"), word);
}

static void copies_end_while_their_site_is_overdue(void **state)
{
    MUST("TS.ADD leak * 0 HOLD change LABELS __name__ leak device pump site north " SK_COPY_LABEL " yes");
    MUST("RULE CREATE plain WHEN leak==1");
    MUST("RULE CREATE query WHEN leak+0==1");
    for (int i = 0; i < 12; i++, wait_ms(5 * MINUTE)) assert_string_equal(claim("first"), "*1\r\n:0\r\n");
    assert_string_equal(say("EXISTS alarms"), ":0\r\n");
    for (int i = 0; i < 3; i++, wait_ms(5 * MINUTE)) assert_non_null(strstr(claim("second"), "OTHERSITE"));
    assert_true(last_event_has("firing"));
    assert_string_equal(claim("first"), "*1\r\n:0\r\n");
    wait_ms(MINUTE);
    assert_true(last_event_has("resolved"));
    assert_string_equal(say("XLEN alarms"), ":4\r\n");
}

static uint64_t uplink_rows(void)
{
    return keyspace()->metadata.tables[SK_TABLE_UPLINKS].count;
}

static void only_an_uplink_with_descriptions_tells_of_changes(void **state)
{
    MUST("TS.ADD a 1 1");
    MUST("UPLINK CREATE plain SERIES");
    MUST("RENAME a b");
    assert_null(strstr(say("UPLINK NEXT plain WITH DESCRIPTIONS"), "formerly"));
    MUST("UPLINK DROP plain");
    MUST("UPLINK CREATE up SERIES KEYS m* WITH DESCRIPTIONS");
    MUST("RENAME b m1");
    assert_null(strstr(say("UPLINK NEXT up WITH DESCRIPTIONS"), "formerly"));
    uint64_t before = uplink_rows();
    for (int i = 1; i < 9; i++) MUST("RENAME m%d m%d", i, i + 1);
    assert_non_null(strstr(say("UPLINK NEXT up WITH DESCRIPTIONS"), "formerly\r\n*2\r\n$2\r\nm1\r\n$2\r\nm8\r\n"));
    assert_int_equal(uplink_rows(), before + 1);
    MUST("UPLINK DROP up");
    assert_int_equal(uplink_rows(), 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(copies_do_not_use_the_devices_share), TEST(a_copy_of_a_state_outlasts_its_retention),
        TEST(copies_end_while_their_site_is_overdue), TEST(only_an_uplink_with_descriptions_tells_of_changes)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
