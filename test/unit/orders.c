// An order's life in the registry, with the test as the connector; and what a restore holds back.
#include "base/prng.h"
#include "redis/keyspace/site_time.h"
#include "site/registry/format/wish.h"
#include "site/registry/state/order_rows.h"
#include "site/registry/state/restored.h"
#include "site/registry/state/twin.h"
#include "test/support/registry.h"

#define POINTS                                                                                                        \
    "{\"$orders\":{\"points\":{\"held\":{\"budget\":2,\"low\":\"0\",\"high\":\"9\",\"step\":\"0.5\",\"zero\":\"0\"}," \
    "\"once\":{\"mode\":\"once\",\"within\":5000}}}}"

static site *declared(void **state)
{
    site *in = *state;
    in->context.level = SK_LEVEL_5;
    run(in, "+OK", "SET d1 VIA modbus:line");
    run(in, ":", "REPORT d1 " POINTS);
    return in;
}

static sk_device_order order_of(const site *in, const char *point)
{
    sk_device_order order;
    assert_true(sk_order_get(in->keyspace, sk_slice_text("d1"), sk_slice_text(point), &order));
    return order;
}

static sk_device_order send_event(site *in, const char *point, sk_order_event event)
{
    sk_buffer report = {0};
    sk_order_event_write(&report, point, &event);
    run(in, ":", "REPORT d1 %.*s", (int)report.size, (const char *)report.data);
    sk_buffer_deinit(&report);
    return order_of(in, point);
}

static void tell(site *in, const char *point, enum sk_order_news news, enum sk_order_state then)
{
    sk_order_event event = {.news = news, .revision = order_of(in, point).revision, .ticket = 1};
    assert_int_equal(send_event(in, point, event).state, then);
}

static void expect_alarms(const site *in, uint64_t conflicts, uint64_t failures)
{
    assert_int_equal(sk_orders_alarming(in->keyspace, SK_ORDER_ALARM_CONFLICT), conflicts);
    assert_int_equal(sk_orders_alarming(in->keyspace, SK_ORDER_ALARM_FAILED), failures);
}

static void restore(site *in)
{
    sk_restored_hold(SK_CONTAINER(in->machine, sk_keyspace, machine), false, false, NULL);
    pass(in, 0);
}

static void holding_has_a_budget(void **state)
{
    site *in = declared(state);
    run(in, ":", "DESIRE d1 {\"held\":1}");
    tell(in, "held", SK_ORDER_HOLDS, SK_ORDER_CONFIRMED);
    for (int i = 0; i < 4; i++) {
        tell(in, "held", SK_ORDER_LACKS, SK_ORDER_WRITING);
        tell(in, "held", SK_ORDER_HOLDS, SK_ORDER_CONFIRMED);
        run(in, ":", "DESIRE d1 {\"held\":1.0}");
        expect_alarms(in, 1, 0);
        pass(in, i == 1 ? SK_ORDER_BUDGET_MS : SK_ORDER_CONFLICT_MS);
        expect_alarms(in, 0, 0);
    }
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_OVERRIDDEN);
    pass(in, SK_ORDER_BUDGET_MS);
    run(in, ":", "REPORT d1 " POINTS);
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_OVERRIDDEN);
    expect_alarms(in, 1, 0);
    run(in, ":", "DESIRE d1 {\"held\":1}");
    expect_alarms(in, 0, 0);
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_WRITING);
}

static void orders_fail_and_expire(void **state)
{
    site *in = declared(state);
    run(in, ":", "DESIRE d1 {\"held\":1,\"once\":1}");
    for (int i = 1; i <= SK_ORDER_DELAYS_MAX; i++) {
        tell(in, "held", SK_ORDER_LACKS, SK_ORDER_WRITING);
        tell(in, "held", SK_ORDER_BUSY, i < SK_ORDER_DELAYS_MAX ? SK_ORDER_GIVEN : SK_ORDER_FAILED);
    }
    pass(in, 4999);
    expect_alarms(in, 0, 1);
    pass(in, 1);
    expect_alarms(in, 0, 2);
    tell(in, "once", SK_ORDER_LACKS, SK_ORDER_EXPIRED);
    run(in, "+OK", "SET d1 VIA other");
    expect_alarms(in, 0, 0);
    assert_int_equal(order_of(declared(state), "once").state, SK_ORDER_EXPIRED);
    run(in, ":1", "DEL d1");
    expect_alarms(in, 0, 0);
}

static void overrule(site *in)
{
    for (int i = 0; i <= 2; i++) {
        tell(in, "held", SK_ORDER_HOLDS, SK_ORDER_CONFIRMED);
        tell(in, "held", SK_ORDER_LACKS, i < 2 ? SK_ORDER_WRITING : SK_ORDER_OVERRIDDEN);
    }
}

static void orders_outlast_their_connector_and_the_trash(void **state)
{
    site *in = declared(state);
    run(in, ":", "DESIRE d1 {\"held\":1,\"once\":1}");
    tell(in, "once", SK_ORDER_HOLDS, SK_ORDER_CONFIRMED);
    overrule(in);
    run(in, "+OK", "SET d1 VIA other");
    expect_alarms(in, 0, 0);
    expect_alarms(declared(state), 1, 0);
    run(in, ":1", "DEL d1");
    expect_alarms(in, 0, 0);
    run(in, "*", "UNDO 1");
    expect_alarms(in, 1, 0);
    tell(declared(state), "held", SK_ORDER_LACKS, SK_ORDER_OVERRIDDEN);
    tell(in, "once", SK_ORDER_LACKS, SK_ORDER_OVERRIDDEN);
}

static void a_release_brings_nothing_back_against_a_rule(void **state)
{
    site *in = declared(state);
    in->context.level = SK_LEVEL_6;
    run(in, ":", "DESIRE d1 {\"held\":5}");
    tell(in, "held", SK_ORDER_HOLDS, SK_ORDER_CONFIRMED);
    restore(in);
    run(in, "+OK", "WISH cut d1 {\"first\":{\"held\":0},\"second\":{\"held\":5},\"holds\":1}");
    expect_desired(in, "d1", "{}");
    assert_true(order_of(in, "held").is_waiting);
    uint64_t version = sk_twin_of(in->keyspace, sk_slice_text("d1")).version[SK_TWIN_DESIRED];
    run(in, ":0", "RELEASE");
    pass(in, 0);
    expect_desired(in, "d1", "{\"held\":0}");
    assert_int_equal(sk_twin_of(in->keyspace, sk_slice_text("d1")).version[SK_TWIN_DESIRED], version + 1);
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_WRITING);
}

static void a_latch_stops_before_the_release(void **state)
{
    site *in = declared(state);
    in->context.level = SK_LEVEL_6;
    run(in, ":", "DESIRE d1 {\"held\":5}");
    tell(in, "held", SK_ORDER_HOLDS, SK_ORDER_CONFIRMED);
    restore(in);
    run(in, "+OK", "WISH cut d1 {\"first\":{\"held\":0},\"holds\":1}");
    expect_desired(in, "d1", "{\"held\":0}");
    run(in, ":0", "RELEASE");
    pass(in, 0);
    expect_desired(in, "d1", "{\"held\":0}");
}

static void a_rollout_takes_nothing_back_from_the_panel(void **state)
{
    site *in = declared(state);
    run(in, ":", "DESIRE d1 {\"held\":1}");
    run(in, ":1", "ROLLOUT r START {\"held\":2} TIMEOUT 1 ID d1");
    overrule(in);
    pass(in, 2000);
    expect_desired(in, "d1", "{\"held\":1}");
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_OVERRIDDEN);
    run(in, ":", "DESIRE d1 {\"held\":1}");
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_WRITING);
}

static void declare_at(site *in, const char *mode, int target)
{
    run(in, ":", "REPORT d1 {\"$orders\":{\"points\":{\"held\":{\"mode\":\"%s\",\"budget\":9,\"target\":%d}}}}", mode,
        target);
}

static void hold(site *in, int value)
{
    run(in, ":", "DESIRE d1 {\"held\":%d}", value);
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_WRITING);
    tell(in, "held", SK_ORDER_HOLDS, SK_ORDER_CONFIRMED);
}

static void a_moved_point_starts_nothing(void **state)
{
    site *in = declared(state);
    declare_at(in, "hold", 1);
    assert_int_equal(order_of(in, "held").terms.target, 0);
    hold(in, 1);
    in->context.level = SK_LEVEL_6; // the first target is no move
    declare_at(in, "hold", 1);
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_WRITING);
    tell(in, "held", SK_ORDER_HOLDS, SK_ORDER_CONFIRMED);
    declare_at(in, "hold", 2); // the same device, elsewhere
    tell(in, "held", SK_ORDER_HOLDS, SK_ORDER_CONFIRMED);
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_WRITING);
    declare_at(in, "hold", 3); // another device, while the old worker still reads the first
    uint64_t revision = order_of(in, "held").revision;
    send_event(in, "held", (sk_order_event){.news = SK_ORDER_HOLDS, .revision = revision, .ticket = 1, .target = 2});
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_FAILED);
    expect_alarms(in, 0, 1);
    hold(in, 1);
    declare_at(in, "refresh", 4);
    tell(in, "held", SK_ORDER_DUE, SK_ORDER_FAILED);
    hold(in, 1);
    declare_at(in, "hold", 5);
    hold(in, 1); // desired anew before a reading
    run(in, "+OK", "SET d1 VIA other");
    run(in, "+OK", "SET d1 VIA modbus:line");
    declare_at(in, "hold", 6);
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_FAILED);
    declare_at(in, "once", 6);
    run(in, ":", "DESIRE d1 {\"held\":1}");
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_WRITING);
    tell(in, "held", SK_ORDER_TAKEN, SK_ORDER_DELIVERED);
    declare_at(in, "hold", 6);
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_FAILED);
}

static void a_stop_or_cut_out_follows_its_point(void **state)
{
    site *in = declared(state);
    in->context.level = SK_LEVEL_6;
    declare_at(in, "hold", 1);
    hold(in, 0);
    declare_at(in, "hold", 2);
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_WRITING);
    run(in, ":", "DESIRE d1 {\"held\":null}");
    run(in, "+OK", "WISH cut d1 {\"first\":{\"held\":5},\"severity\":%d,\"holds\":1}", SK_WISH_CRITICAL);
    tell(in, "held", SK_ORDER_HOLDS, SK_ORDER_CONFIRMED);
    declare_at(in, "hold", 3);
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_WRITING);
}

static void a_patch_is_checked(void **state)
{
    site *in = declared(state);
    run(in, "*0", "CHECK d1 {\"held\":1.5,\"other\":null}");
    run(in, "*0", "CHECK d2 {\"other\":1}");
    run(in, "*2\r\n$24\r\nheld: 10 is outside 0..9", "CHECK d1 {\"held\":10,\"other\":1}");
    run(in, "*1", "CHECK d1 {\"held\":1.2}");
    run(in, "*1", "CHECK d1 {\"held\":\"1\"}");
    run(in, "-ERR", "CHECK d1 [");
}

// Three machines send any event, for the revision that each saw last.
static void no_events_repeat_or_revive_an_order(void **state)
{
    site *in = declared(state);
    sk_prng prng;
    sk_prng_init(&prng, 1);
    unsigned permits = 0;
    for (int value = 0; value < 200; value++) {
        uint64_t seen[3] = {0};
        bool may_have_arrived = false;
        run(in, ":", "DESIRE d1 {\"once\":%d}", value);
        for (int i = 0; i < 12; i++) {
            sk_device_order old = order_of(in, "once");
            uint64_t machine = sk_prng_below(&prng, 3);
            if (sk_prng_chance(&prng, 2, 3)) seen[machine] = old.revision;
            enum sk_order_news news =
                i % 2 ? (enum sk_order_news)sk_prng_below(&prng, SK_ORDER_NEWS_COUNT) : SK_ORDER_LACKS;
            sk_device_order now = send_event(
                in, "once", (sk_order_event){.news = news, .revision = seen[machine], .ticket = machine + 1});
            if (now.revision == old.revision) continue;
            assert_true(old.state < SK_ORDER_OVERRIDDEN && seen[machine] == old.revision);
            assert_false(now.ticket && may_have_arrived);
            permits += now.ticket != 0;
            may_have_arrived = news != SK_ORDER_BUSY || old.ticket != machine + 1;
        }
    }
    assert_true(permits > 150);
}

static void a_release_gives_what_is_not_superseded(void **state)
{
    site *in = declared(state);
    run(in, ":", "DESIRE d1 {\"held\":1,\"once\":1}");
    run(in, ":", "DESIRE d2 {\"a\":{\"x\":1,\"y\":1},\"b\":1,\"c\":1,\"d\":1,\"e\":1}");
    run(in, ":2", "ROLLOUT r START {\"v\":2} PARALLEL 1 TIMEOUT 1 ID d[34]");
    restore(in);
    pass(in, 2000);
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_GIVEN);
    run(in, ":", "DESIRE d2 {\"c\":2,\"d\":null} AUTOMATIC");
    run(in, ":", "DESIRE d2 {\"e\":2} AUTOMATIC");
    run(in, ":", "DESIRE d2 {\"a\":{\"x\":3},\"b\":null,\"e\":3}");
    expect_desired(in, "d2", "{\"a\":{\"x\":3},\"e\":3}");
    expect_desired(in, "d3", "{}");
    restore(in);
    run(in, ":0", "RELEASE");
    expect_desired(in, "d2", "{\"a\":{\"x\":3,\"y\":1},\"c\":2,\"e\":3}");
    expect_desired(in, "d3", "{\"v\":2}");
    expect_desired(in, "d4", "{}");
    tell(in, "held", SK_ORDER_LACKS, SK_ORDER_WRITING);
    tell(in, "once", SK_ORDER_LACKS, SK_ORDER_FAILED);
}

static void discarding_takes_several_parts(void **state)
{
    site *in = declared(state);
    restore(in);
    assert_false(sk_restored_is_held(in->keyspace));
    for (int i = 1; i <= 6; i++) run(in, ":", "DESIRE d%d {\"held\":1}", i);
    run(in, ":1", "ROLLOUT r START {\"v\":2} ID d3");
    restore(in);
    for (uint64_t i = 0; i < 1500; i++) { // as devices leave them that are removed below level 5
        char digits[SK_DEVICE_DIGITS];
        sk_device_row_put(SK_CONTAINER(in->machine, sk_keyspace, machine),
                          SK_DEVICE_KEY(RESTORED, sk_device_digits(digits, i)), sk_slice_text("{\"a\":1}"), 0);
    }
    run(in, ":1", "RELEASE DISCARD");
    run(in, ":0", "RELEASE DISCARD");
    run(in, "*0", "FIND SYNCED no");
    assert_int_equal(order_of(in, "held").state, SK_ORDER_NONE);
    assert_int_equal(sk_rollouts_in(in->keyspace, SK_ROLLOUT_PAUSED), 1);
}

static void level_4_applies_as_it_did(void **state)
{
    site *in = *state;
    run(in, "+OK", "SET d1 VIA modbus:line");
    run(in, ":1", "REPORT d1 " POINTS);
    run(in, "-ERR syntax", "DESIRE d1 {} AUTOMATIC");
    run(in, "-ERR", "ROLLOUT r START {\"v\":2} TRIAL 5 ID *");
    run(in, "-ERR", "RELEASE");
}

static void no_restore_or_connector_inherits_a_command(void **state)
{
    site *in = *state;
    sk_slice id = sk_slice_text("d1");
    in->context.level = SK_LEVEL_5;
    run(in, "+OK", "ENTITY d1 relay TOPIC stat COMMAND cmnd SEND on 1 SEND off 0");
    run(in, ":", "DESIRE d1 {\"relay\":true,\"other\":1}");
    assert_int_equal(order_of(in, "relay").writes, 1);
    restore(in);
    run(in, ":", "DESIRE d1 {\"relay\":false} AUTOMATIC");
    pass(in, 60000);
    assert_false(sk_orders_are_of_switches(in->keyspace, id));
    run(in, ":0", "RELEASE");
    sk_device_order order = order_of(in, "relay");
    assert_string_equal(order.value, "off");
    pass(in, 200000);
    expect_alarms(in, 0, 1);
    run(in, "+OK", "SET d1 VIA modbus:line");
    expect_alarms(in, 0, 0);
    assert_false(sk_orders_are_of_switches(in->keyspace, id));
}

static void an_outage_of_unknown_length_ends_what_had_a_deadline(void **state)
{
    site *in = declared(state);
    sk_device_order order;
    in->context.level = SK_LEVEL_6;
    run(in, ":", "DESIRE d1 {\"held\":1,\"once\":1}");
    run(in, "+OK", "ADD plug");
    run(in, "", "ENTITY plug switch COMMAND cmnd/plug SEND on ON SEND off OFF");
    run(in, "+OK", "WISH frost plug {\"second\":{\"switch\":\"off\"},\"rests\":1}");
    run(in, ":", "DESIRE plug {\"switch\":\"on\"} FOR 1h");
    pass(in, 100);
    sk_outage_apply(
        SK_CONTAINER(in->machine, sk_keyspace, machine),
        (sk_outage){.kind = SK_OUTAGE_GUESSED, .dark = {1, 2}, .back_clock_ms = in->keyspace->clock_ms, .now_ms = 2});
    pass(in, 1);
    assert_int_equal(order_of(in, "once").state, SK_ORDER_EXPIRED);
    assert_int_equal(order_of(in, "held").state, SK_ORDER_GIVEN);
    expect_alarms(in, 0, 1);
    assert_true(sk_order_get(in->keyspace, sk_slice_text("plug"), sk_slice_text("switch"), &order));
    assert_string_equal(order.value, "off");
}

int main(void)
{
    const struct CMUnitTest tests[] = {TEST(holding_has_a_budget),
                                       TEST(orders_fail_and_expire),
                                       TEST(a_release_brings_nothing_back_against_a_rule),
                                       TEST(a_latch_stops_before_the_release),
                                       TEST(orders_outlast_their_connector_and_the_trash),
                                       TEST(a_rollout_takes_nothing_back_from_the_panel),
                                       TEST(a_moved_point_starts_nothing),
                                       TEST(a_stop_or_cut_out_follows_its_point),
                                       TEST(a_patch_is_checked),
                                       TEST(no_restore_or_connector_inherits_a_command),
                                       TEST(no_events_repeat_or_revive_an_order),
                                       TEST(a_release_gives_what_is_not_superseded),
                                       TEST(discarding_takes_several_parts),
                                       TEST(an_outage_of_unknown_length_ends_what_had_a_deadline),
                                       TEST(level_4_applies_as_it_did)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
