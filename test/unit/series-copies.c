// A branch's copy of a series has nothing to do with this site's device of the same name.
#include "base/hash.h"
#include "server/command/command.h"
#include "site/series/format/description.h"
#include "site/series/format/origin.h"
#include "site/series/state/deleted.h"
#include "site/series/state/index.h"
#include "site/series/state/share.h"
#include "site/series/state/table.h"
#include "site/uplinks/state/confirmed.h"
#include "test/support/cut_node.h"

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

// As a claim, or else as what goes ahead of a series' samples.
static void hear_uplink(uint64_t epoch, const char *key)
{
    sk_buffer labels = {0}, told = {0};
    if (key) sk_labels_add(&labels, sk_slice_text("__name__"), sk_slice_text(key));
    sk_labels_add(&labels, sk_slice_text("site"), sk_slice_text("north"));
    if (!key) sk_labels_add(&labels, sk_slice_text(SK_COPY_LABEL), sk_slice_text("token"));
    if (epoch) sk_uplink_progress_write(&told, &(sk_uplink_progress){.name = sk_slice_text("main"), .epoch = epoch});
    sk_batch_head head = {.labels = sk_buffer_slice(&labels), .is_copy = true, .progress = sk_buffer_slice(&told)};
    assert_string_equal(ingest(key ? key : "claim", head, 0, 0, 0, 0, 0), "*1\r\n:0\r\n");
    sk_buffer_deinit(&labels);
    sk_buffer_deinit(&told);
}

static void hear_only(uint64_t epoch, int minutes)
{
    for (; minutes > 0; minutes -= 5, wait_ms(5 * MINUTE)) hear_uplink(epoch, NULL);
}

static bool has_value(const char *key)
{
    return strstr(say("TS.QUERY %s", key), "north");
}

static void send_held(uint64_t epoch, const char *key)
{
    hear_uplink(epoch, key);
    MUST("TS.ADD %s * 0", key);
    MUST("TS.ALTER %s HOLD change", key);
}

static void a_copy_ends_with_the_uplinks_that_send_it(void **state)
{
    MUST("SPACE ALTER default OPTION promql sensors");
    hear_uplink(1, NULL);
    send_held(1, "leak");
    send_held(1, "door");
    MUST("RULE CREATE plain WHEN leak==1");
    MUST("RULE CREATE query WHEN leak+0==1");
    MUST("RULE CREATE kept WHEN door==1");
    hear_only(1, 60);
    hear_uplink(2, "door");
    hear_only(2, 5);
    assert_string_equal(say("EXISTS alarms"), ":0\r\n");
    hear_only(2, 60);
    assert_true(has_value("door"));
    assert_false(has_value("leak"));
    assert_true(last_event_has("firing"));
    assert_string_equal(say("XLEN alarms"), ":2\r\n");

    // The first uplink is back, and either one is enough for the door.
    hear_uplink(1, NULL);
    wait_ms(MINUTE);
    assert_string_equal(say("XLEN alarms"), ":4\r\n");
    hear_only(1, 60);
    assert_true(has_value("door") && has_value("leak") && last_event_has("resolved"));

    // A new uplink selects the leak again. It brings no new sample.
    hear_only(2, 60);
    assert_string_equal(say("XLEN alarms"), ":6\r\n");
    hear_uplink(3, NULL);
    hear_uplink(3, "leak");
    wait_ms(MINUTE);
    assert_true(has_value("leak") && last_event_has("resolved"));
    assert_string_equal(say("XLEN alarms"), ":8\r\n");
}

// The branch, or one of its two uplinks, falls silent under the wrong date or soon after it.
static void a_wrong_date_does_not_put_off_the_end_of_a_copy(void **state)
{
    MUST("SPACE ALTER default OPTION promql sensors");
    site.ops.clock_source = clock_source;
    source = SK_CLOCK_FROM_SERVER;
    hear_uplink(1, NULL);
    send_held(1, "leak");
    MUST("RULE CREATE plain WHEN leak==1");
    for (int way = 0; way < 4; way++) {
        hear_only(1, 30);
        assert_true(!way || last_event_has("resolved"));
        set_wrong_clock(SK_CLOCK_FROM_SERVER, 24 * HOUR);
        hear_only(1, 10);
        set_clock(SK_CLOCK_FROM_SERVER);
        hear_only(1, way & 1 ? 10 : 0);
        assert_true(has_value("leak"));
        if (way & 2) hear_only(2, 30);
        else wait_ms(30 * MINUTE);
        assert_false(has_value("leak"));
        assert_true(last_event_has("firing"));
    }
}

static void a_copy_outlasts_many_other_senders(void **state)
{
    MUST("SPACE ALTER default OPTION promql sensors");
    hear_uplink(1, NULL);
    send_held(1, "leak");
    send_held(2, "door");
    send_held(2, "anonymous");
    hear_uplink(0, "anonymous");
    for (uint64_t epoch = 2; epoch < 300; epoch++, wait_ms(1000)) {
        hear_uplink(1, NULL);
        hear_uplink(epoch, NULL);
        hear_uplink(epoch, "leak");
    }
    hear_only(1, 20);
    assert_true(has_value("leak") && has_value("anonymous") && !has_value("door"));
    MUST("TS.ADD door * 1");
    assert_true(has_value("door"));
    MUST("DEL leak door");
    assert_false(sk_series_row_at(keyspace(), SK_SERIES_ROW_SENDERS, 0, &(sk_slice){0}, &(sk_value){0}));
}

static void an_exception_does_not_crowd_out_buckets(void **state)
{
    const int64_t day = 24 * 60 * MINUTE, then = true_ms() - 100 * day;
    MUST("TS.CREATE t LABELS __name__ t site north " SK_COPY_LABEL " yes");
    for (int64_t time = then; time < true_ms(); time += day) MUST("TS.ADD t %" PRId64 " 7", time);
    MUST("TS.DOWNSAMPLE SET * MATCH t KEEP avg 1w 2w");
    MUST("TS.DOWNSAMPLE SET * RAW forever");
    wait_ms(MINUTE);
    MUST("TS.DOWNSAMPLE SET * RAW 2d KEEP avg 30d 1y");
    wait_ms(MINUTE);
    MUST("TS.ADD t * 7");
    wait_ms(MINUTE);
    assert_non_null(strstr(say("TS.QUERY avg_over_time(t[30d]) AT %" PRId64, then + 40 * day), "north"));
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

static void acknowledge(const char *reply)
{
    char cursor[256];
    assert_int_equal(sscanf(strstr(reply, "cursor"), "cursor $%*d %255s", cursor), 1);
    assert_string_equal(say("UPLINK ACK up %s", cursor), ":1\r\n");
}

static const char *next_batch(void)
{
    return say("UPLINK NEXT up WITH DESCRIPTIONS");
}

static void a_deletion_is_told_until_it_is_confirmed(void **state)
{
    char held[1000];
    for (int i = 1; i <= 9; i++) MUST("TS.ADD a %d0 1", i);
    MUST("UPLINK CREATE up SERIES WITH DESCRIPTIONS");
    acknowledge(next_batch());
    MUST("TS.DEL a 11 19");
    assert_int_equal(field_of("UPLINK INFO up", "depth"), 0);
    MUST("TS.DEL a 15 35");
    snprintf(held, sizeof held, "%s", next_batch());
    assert_non_null(strstr(held, "\n20-30\r"));
    MUST("TS.DEL a 50 50");
    MUST("TS.DEL a 60 60");
    MUST("TS.ADD a 60 2");
    acknowledge(held); // which has not told these
    MUST("RENAME a b");
    assert_non_null(strstr(next_batch(), "\n20-30,50-50\r"));
    acknowledge(next_batch());
    MUST("TS.DEL b - +");
    MUST("TS.ADD b 100 1");
    assert_non_null(strstr(next_batch(), "\n10-90\r"));
    MUST("UPLINK RESEND up 0 1");
    MUST("UPLINK DROP up");
    assert_int_equal(uplink_rows(), 0);
}

// Each case begins with a series that the receiver has, and ends with a new sample under its key.
static void a_series_tells_the_period_of_its_predecessor(void **state)
{
    static const struct {
        const char *told, *commands[4];
    } cases[] = {{NULL, {"TS.REMOVE a", "TS.UNDO 1"}},
                 {"\n0-20\r", {"DEL a"}},
                 {"\n0-20\r", {"TS.REMOVE a", "TRASH EMPTY"}},
                 {"\n0-20\r", {"DEL a", "TS.CREATE a", "DEL a"}},
                 {"\n10-20\r", {"TS.DEL a - +", "DEL a"}},
                 {"\n0-20\r", {"TS.ADD ab 15 1", "COPY ab a REPLACE"}},
                 {"\n0-20,30-30\r", {"TS.ADD ab 30 1", "TS.DEL ab 30 30", "RENAME ab a"}},
                 {"\n0-20\r", {"RENAME a unsent"}},
                 {"\n0-20\r", {"FLUSHDB"}},
                 {"\n0-20\r", {"DEL a", "FLUSHDB", "FLUSHALL"}},
                 {NULL, {"RENAME a ab", "FLUSHDB"}},
                 {NULL, {"RENAME a ab"}},
                 {NULL, {"TS.ALTER a LABELS room hall"}},
                 {NULL, {"PEXPIRE a 100"}}};
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        MUST("UPLINK CREATE up SERIES KEYS a* WITH DESCRIPTIONS");
        MUST("TS.ADD a 10 1");
        MUST("TS.ADD a 20 1");
        acknowledge(next_batch());
        for (const char *const *command = cases[i].commands; *command; command++) MUST("%s", *command);
        wait_ms(1000);
        MUST("TS.ADD a 16 1");
        if (cases[i].told ? !strstr(next_batch(), cases[i].told) : strstr(next_batch(), "deleted") != NULL)
            fail_msg("case %zu: %s", i, next_batch());
        acknowledge(next_batch());
        MUST("TS.ALTER a LABELS room cellar");
        assert_null(strstr(next_batch(), "deleted"));
        MUST("DEL a ab unsent");
        MUST("UPLINK DROP up");
        assert_int_equal(uplink_rows(), 0);
    }
}

static void a_series_that_has_ended_is_not_told_as_deleted(void **state)
{
    MUST("UPLINK CREATE up SERIES WITH DESCRIPTIONS");
    (void)ingest("a", (sk_batch_head){.labels_in_key = true, .retention_ms = MINUTE}, true_ms(), 1, 1, 1, 1);
    acknowledge(next_batch());
    wait_ms(10 * MINUTE);
    assert_string_equal(say("EXISTS a"), ":0\r\n");
    MUST("TS.ADD a * 1");
    assert_null(strstr(next_batch(), "deleted"));
}

static void tombstones_are_bounded(void **state)
{
    MUST("SPACE ALTER default OPTION memory-max 1mb");
    MUST("UPLINK CREATE plain SERIES");
    for (int i = 0; i < 300; i++) {
        if (i <= 10) assert_int_equal(uplink_rows(), 1);
        if (i == 10) MUST("UPLINK CREATE up SERIES WITH DESCRIPTIONS");
        MUST("TS.ADD a%d 1 1", i);
        MUST("DEL a%d", i);
    }
    assert_int_equal(uplink_rows(), 2 + 128);
}

static void tell_deleted(const char *key, const char *periods)
{
    sk_buffer stored = {0};
    sk_description description = {0};
    description.given[SK_FIELD_DELETED][SK_AUTHOR_WRITER] = sk_slice_text(periods);
    sk_description_write(&stored, &description);
    sk_batch_head head = {.description = sk_buffer_slice(&stored), .is_copy = true};
    assert_string_equal(ingest(key, head, 0, 0, 0, 0, 0), "*1\r\n:0\r\n");
    sk_buffer_deinit(&stored);
}

// NULL: it has none, and the status finds none.
static void expect_deleted(const char *key, const char *periods)
{
    sk_series_store store = sk_series_store_of(keyspace());
    sk_series series;
    sk_deleted_periods found;
    sk_buffer text = {0};
    assert_true(sk_series_get(&store, sk_slice_text(key), &series));
    sk_deleted_of(series.description, &found);
    sk_deleted_periods_write(&text, &found);
    sk_buffer_append_byte(&text, 0);
    assert_string_equal((const char *)text.data, periods ? periods : "");
    sk_buffer_deinit(&text);
    sk_slice name;
    assert_int_equal(sk_series_row_at(keyspace(), SK_SERIES_ROW_DELETED, 0, &name, &(sk_value){0}), periods != NULL);
    assert_true(!periods || sk_slice_equal(name, sk_slice_text(key)));
}

static void a_copy_keeps_the_periods_that_it_has_readings_of(void **state)
{
    for (int i = 1; i <= 9; i++) MUST("TS.ADD a %d0 1", i);
    tell_deleted("a", "11-19");
    expect_deleted("a", NULL);
    tell_deleted("a", "15-55");
    tell_deleted("a", "70-70");
    tell_deleted("a", "");
    MUST("TS.DEL a 30 30");
    MUST("RENAME a b");
    expect_deleted("b", "20-20,40-50,70-70");
    MUST("TS.ADD b 70 2 ON_DUPLICATE LAST");
    MUST("TS.ADD b 40 2 ON_DUPLICATE LAST");
    expect_deleted("b", "20-20,40-50");
    MUST("UPLINK CREATE up SERIES WITH DESCRIPTIONS");
    assert_null(strstr(next_batch(), "deleted")); // A third site has them until this one deletes them.
    MUST("TS.ALTER b DELETED 0");
    expect_deleted("b", NULL);
    tell_deleted("b", "80-80");
    expect_deleted("b", "80-80");
    MUST("TS.ALTER b DELETED ignore");
    tell_deleted("b", "90-90");
    expect_deleted("b", NULL);
    static const char *const wrong[] = {"5", "5-4", "-1-4", "1-2,2-3", "1-2,,4-5", "never"};
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++)
        assert_int_equal(*say("TS.ALTER b DELETED %s", wrong[i]), '-');
}

static void deleted_periods_never_cover_too_little(void **state)
{
    enum { TIMES = 300 };
    bool is_deleted[TIMES] = {0};
    sk_deleted_periods periods = {0};
    for (uint64_t step = 0; step < 5000; step++) {
        uint64_t random = sk_hash_mix(1, step), from = random % (TIMES - 8);
        sk_deleted_period one = {from, from + (random >> 20) % 8};
        bool adds = random >> 40 & 1;
        (adds ? sk_deleted_periods_add : sk_deleted_periods_remove)(&periods, one);
        for (uint64_t time = one.from; time <= one.to; time++) is_deleted[time] = adds;
        sk_buffer text = {0};
        sk_deleted_periods_write(&text, &periods);
        assert_true(sk_deleted_periods_read(sk_buffer_slice(&text), &periods));
        sk_buffer_deinit(&text);
        for (size_t time = 0, at = 0; time < TIMES; time++) {
            while (at < periods.count && periods.list[at].to < time) at++;
            assert_true(!is_deleted[time] || (at < periods.count && periods.list[at].from <= time));
        }
    }
}

static void a_period_is_sent_again(void **state)
{
    int64_t now_ms = true_ms();
    MUST("UPLINK CREATE up SERIES KEYS m* MAXAGE 3600000 WITH DESCRIPTIONS");
    for (int age = 90; age > 0; age -= 20) MUST("TS.ADD m %lld 1", (long long)(now_ms - age * MINUTE));
    MUST("TS.ADD other * 1");
    assert_int_equal(field_of("UPLINK INFO up", "complete"), 0);
    acknowledge(next_batch());
    assert_true(field_of("UPLINK INFO up", "complete") >= now_ms);
    int64_t to = now_ms - 20 * MINUTE;
    const char *reply = say("UPLINK RESEND up 0 %lld", (long long)to);
    assert_non_null(strstr(reply, "samples\r\n:2\r\n")); // Two are beyond MAXAGE.
    assert_int_equal(field_of("UPLINK INFO up", "complete"), now_ms - 50 * MINUTE);
    acknowledge(say("UPLINK NEXT up COUNT 1"));
    assert_int_equal(field_of("UPLINK INFO up", "resent-to"), 0);
    acknowledge(next_batch());
    assert_int_equal(field_of("UPLINK INFO up", "resent-to"), to);
    assert_int_equal(field_of("UPLINK INFO up", "resent-from"), now_ms - 70 * MINUTE + 1);
    assert_non_null(strstr(say("UPLINK RESEND up 2 1"), "the earlier first"));
    MUST("UPLINK CREATE entries STREAM s");
    assert_non_null(strstr(say("UPLINK RESEND entries 0 1"), "only an uplink of series"));
}

static void a_resend_reports_only_what_it_has_brought(void **state)
{
    char cursor[256];
    for (int i = 1; i <= 9; i++) MUST("TS.ADD a %d0 1", i);
    MUST("UPLINK CREATE up SERIES WITH DESCRIPTIONS");
    acknowledge(next_batch());
    MUST("UPLINK RESEND up 5 100");
    assert_int_equal(sscanf(strstr(next_batch(), "cursor"), "cursor $%*d %255s", cursor), 1);
    MUST("UPLINK ACK up %s REJECTED a@10=1 old", cursor);
    MUST("UPLINK FORGET up");
    assert_int_equal(field_of("UPLINK INFO up", "resent-to"), 0);
    MUST("TS.ALTER a RETENTION 45");
    assert_int_equal(field_of("UPLINK RESEND up 5 100", "whole-from"), 45);
    acknowledge(next_batch());
    assert_int_equal(field_of("UPLINK INFO up", "resent-from"), 45);
    assert_int_equal(field_of("UPLINK INFO up", "resent-to"), 100);
}

static void a_resend_tells_renames_and_deletions_again(void **state)
{
    for (int i = 1; i <= 9; i++) MUST("TS.ADD a %d0 1", i);
    MUST("UPLINK CREATE up SERIES WITH DESCRIPTIONS");
    acknowledge(next_batch());
    MUST("TS.DEL a 20 30");
    acknowledge(next_batch());
    for (int key = 'a'; key < 'c'; key++) {
        MUST("RENAME %c %c", key, key + 1);
        acknowledge(next_batch());
    }
    long long now_ms = true_ms();
    for (int i = 0; i < 2; i++) MUST("UPLINK RESEND up %lld %lld", now_ms - MINUTE, now_ms); // which has no samples
    assert_non_null(strstr(next_batch(), "formerly\r\n*2\r\n$1\r\na\r\n$1\r\nb\r\n"));
    assert_non_null(strstr(next_batch(), "\n20-30\r"));
    assert_int_equal(field_of("UPLINK INFO up", "resent-to"), 0);
    acknowledge(next_batch());
    MUST("TS.ADD a 100 1"); // The copy at this key must stay.
    acknowledge(next_batch());
    MUST("UPLINK RESEND up %lld %lld", now_ms - MINUTE, now_ms);
    assert_non_null(strstr(next_batch(), "formerly\r\n*1\r\n$1\r\nb\r\n"));
    assert_non_null(strstr(next_batch(), "\n0-99\r"));
    acknowledge(next_batch());
    wait_ms(10 * MINUTE);
    MUST("UPLINK RESEND up %lld %lld", now_ms + 5 * MINUTE, now_ms + 10 * MINUTE);
    assert_int_equal(field_of("UPLINK INFO up", "depth"), 0);
    MUST("UPLINK DROP up");
    assert_int_equal(uplink_rows(), 0);
}

static void only_an_unchanged_sample_is_repeated(void **state)
{
    static const char *const changes[] = {"TS.ADD a 90 2 ON_DUPLICATE LAST", "UPLINK RESEND up 90 90", "RENAME a b"};
    for (int i = 1; i <= 9; i++) MUST("TS.ADD a %d0 1", i);
    MUST("UPLINK CREATE up SERIES WITH DESCRIPTIONS");
    MUST("TS.DEL a 80 80");
    for (int i = 0; i < 3; i++) {
        assert_null(strstr(next_batch(), "repeated"));
        acknowledge(next_batch());
        MUST("TS.DEL a %d0 %d0", 2 * i + 1, 2 * i + 1);
        MUST("TS.DEL a %d0 %d0", 2 * i + 2, 2 * i + 2);
        assert_non_null(strstr(next_batch(), "repeated\r\n:90\r"));
        MUST("%s", changes[i]);
    }
    assert_null(strstr(next_batch(), "repeated"));
}

static void late_batches_never_cover_too_little(void **state)
{
    enum { BATCHES = 200 };
    uint64_t from[BATCHES], mark[BATCHES] = {0};
    sk_uplink uplink;
    sk_late_batches late = {0};
    MUST("UPLINK CREATE up SERIES WITH DESCRIPTIONS");
    assert_true(sk_uplink_get(keyspace(), sk_slice_text("up"), &uplink));
    for (size_t i = 0; i < BATCHES; i++) {
        if (late.count) mark[i] = late.list[late.count - 1].confirmed_ms;
        from[i] = (uint64_t)true_ms() - (BATCHES + 5 - i) * 60 * MINUTE + sk_hash_mix(2, i) % 150 * MINUTE;
        MUST("TS.ADD a%zu %llu 1", i, (unsigned long long)from[i]);
        acknowledge(next_batch());
        sk_uplink_late_batches(keyspace(), &uplink, &late);
    }
    assert_true(late.count > SK_LATE_BATCHES_MAX / 2);
    for (size_t i = 0, at = 0; i < BATCHES; i++) {
        while (at < late.count && late.list[at].confirmed_ms <= mark[i]) at++;
        assert_true(at < late.count && late.list[at].from <= from[i]);
        assert_true(i < BATCHES / 2 || late.list[at].from > from[BATCHES / 4]);
    }
}

// A receiver that knows no epoch reads it as a late batch, and refuses a claim with too many of those.
static void an_epoch_leaves_a_claim_readable(void **state)
{
    sk_uplink_progress full = {.name = sk_slice_text("up"), .epoch = 7, .late.count = SK_LATE_BATCHES_MAX}, read;
    for (size_t i = 0; i < full.late.count; i++) full.late.list[i] = (struct sk_late_batch){100 + i, 1 + i};
    sk_buffer told = {0};
    sk_uplink_progress_write(&told, &full);
    assert_true(sk_uplink_progress_read(sk_buffer_slice(&told), &read));
    assert_int_equal(read.epoch, 7);
    assert_int_equal(read.late.count, SK_LATE_BATCHES_MAX - 1);
    assert_int_equal(read.late.list[0].from, 1);
    assert_memory_equal(read.late.list + 1, full.late.list + 2, (read.late.count - 1) * sizeof *read.late.list);
    sk_buffer_deinit(&told);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, site_open, site_close)

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(copies_do_not_use_the_devices_share),
                                       TEST(a_copy_of_a_state_outlasts_its_retention),
                                       TEST(copies_end_while_their_site_is_overdue),
                                       TEST(a_copy_ends_with_the_uplinks_that_send_it),
                                       TEST(a_wrong_date_does_not_put_off_the_end_of_a_copy),
                                       TEST(a_copy_outlasts_many_other_senders),
                                       TEST(an_exception_does_not_crowd_out_buckets),
                                       TEST(only_an_uplink_with_descriptions_tells_of_changes),
                                       TEST(a_deletion_is_told_until_it_is_confirmed),
                                       TEST(a_copy_keeps_the_periods_that_it_has_readings_of),
                                       TEST(deleted_periods_never_cover_too_little),
                                       TEST(a_period_is_sent_again),
                                       TEST(a_resend_reports_only_what_it_has_brought),
                                       TEST(a_resend_tells_renames_and_deletions_again),
                                       TEST(only_an_unchanged_sample_is_repeated),
                                       TEST(late_batches_never_cover_too_little),
                                       TEST(an_epoch_leaves_a_claim_readable),
                                       TEST(a_series_tells_the_period_of_its_predecessor),
                                       TEST(a_series_that_has_ended_is_not_told_as_deleted),
                                       TEST(tombstones_are_bounded)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
