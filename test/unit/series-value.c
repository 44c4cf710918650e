// What ends a value. Each moment is asked of sk_series_value_at and of a query, which must agree.
#include <math.h>
#include <stdlib.h>

#include "test/support/registry.h"

#include "base/hash.h"
#include "base/text.h"
#include "promql/promql.h"
#include "redis/keyspace/site_time.h"
#include "site/registry/state/store.h"
#include "site/series/state/promql_source.h"
#include "site/series/state/removed_devices.h"
#include "site/series/state/table.h"
#include "site/series/state/value.h"

#define MINUTE INT64_C(60000)
#define HOUR   (60 * MINUTE)
#define START  (20000 * 24 * HOUR) // the times of the tests count from here

enum { GAP = 1 << SK_NOTE_GAP, GUESS = 1 << SK_NOTE_GUESS };

static int64_t now_of(const site *in)
{
    return (int64_t)in->context.clock_ms + in->context.wall_offset_ms;
}

static void go_to(site *in, int64_t time)
{
    pass(in, (uint64_t)(START + time - now_of(in)));
}

// False: it was refused.
static bool call(site *in, const char *line)
{
    sk_slice argv[WORDS_MAX];
    size_t argc = 0;
    sk_buffer command = {0};
    for (sk_slice rest = sk_slice_text(line); sk_text_next_word(&rest, &argv[argc]);) argc++;
    sk_command_encode(&command, argc, argv);
    sk_buffer_clear(&in->reply);
    in->machine->ops->apply(in->machine, &in->context, sk_buffer_slice(&command), &in->reply);
    sk_buffer_deinit(&command);
    return in->reply.data[0] != '-';
}

// The device d1 is online, and has said that it draws 2 kW.
static site *heater(void **state)
{
    site *in = *state;
    in->context.level = SK_LEVEL_6;
    in->context.wall_offset_ms = START - (int64_t)in->context.clock_ms;
    set_presence(in, "d1", SK_PRESENCE_ONLINE);
    assert_true(call(in, "TS.ADD power * 2 HOLD change LABELS device d1"));
    return in;
}

static void stay(site *in, const char *id, enum sk_presence_state state, int64_t from, int64_t end)
{
    go_to(in, from);
    set_presence(in, id, state);
    go_to(in, end);
    set_presence(in, id, SK_PRESENCE_ONLINE);
}

static void go_dark(site *in, int64_t from, int64_t end)
{
    go_to(in, end);
    sk_time_period dark = {(uint64_t)(START + from), (uint64_t)(START + end)};
    sk_outage_apply(SK_CONTAINER(in->machine, sk_keyspace, machine),
                    (sk_outage){SK_OUTAGE_MEASURED, dark, in->context.clock_ms, .now_ms = dark.to_ms});
}

// NaN: it has no result.
static double ask(const site *in, const char *text, int64_t time, unsigned *notes)
{
    sk_series_store store = sk_series_store_of(in->keyspace);
    sk_series_source *source = sk_series_source_open();
    sk_source_space space = {.for_sensors = true,
                             .absences = sk_absence_records_of(in->keyspace, in->keyspace, now_of(in))};
    sk_series_source_add(source, &store, &space);
    sk_series_source_add_registry(source, &store);
    sk_slice expression = sk_slice_text(text);
    sk_promql_request request = {.texts = &expression,
                                 .text_count = 1,
                                 .start = START + time,
                                 .end = START + time,
                                 .step_ms = 1,
                                 .memory_max = 1 << 20};
    sk_promql_query *query = sk_promql_open(&request, sk_series_source_for(source, NULL), &(sk_buffer){0});
    double result = NAN;
    sk_promql_piece piece;
    enum sk_promql_state state;
    for (uint64_t work = 0; (state = sk_promql_next(query, &work, work + 1, &piece)) != SK_PROMQL_ENDED;) {
        assert_int_not_equal(state, SK_PROMQL_FAILED);
        if (state == SK_PROMQL_PIECE && piece.count) result = piece.samples[0].value;
    }
    sk_promql_note one;
    *notes = 0;
    for (size_t i = 0; sk_promql_note_at(query, i, &one); i++) *notes |= 1U << one.note.kind;
    sk_promql_close(query);
    sk_series_source_close(source);
    return result;
}

static sk_series_value value_at(const site *in, const char *key, int64_t time)
{
    sk_series_store store = sk_series_store_of(in->keyspace);
    sk_series series;
    assert_true(sk_series_get(&store, sk_slice_text(key), &series));
    sk_value_setup setup = {in->keyspace, in->keyspace, sk_slice_text(key), .now_ms = (uint64_t)now_of(in)};
    sk_series_value value = sk_series_value_at(&setup, &series, (uint64_t)(START + time));
    unsigned notes;
    double asked = ask(in, key, time, &notes);
    bool is_plain = value.state == SK_VALUE_KNOWN || value.state == SK_VALUE_NONE || value.state == SK_VALUE_REMOVED;
    assert_true(sk_series_value_holds(&value) ? asked == value.value : isnan(asked));
    assert_int_equal(notes, is_plain ? 0 : value.state == SK_VALUE_GUESSED ? GUESS : GAP);
    assert_true(value.until_ms > (uint64_t)(START + time));
    return value;
}

#define EXPECT(key, time, wanted) assert_int_equal(value_at(in, key, time).state, SK_VALUE_##wanted)

// In the first ten hours.
static void expect_kwh(const site *in, double kwh, unsigned noted)
{
    unsigned notes;
    assert_float_equal(ask(in, "integrate(power[10h]) / 3600", 10 * HOUR, &notes), kwh, 1e-5);
    assert_int_equal(notes & GAP, noted);
}

static void a_loss_outlasts_the_presence_series(void **state)
{
    site *in = heater(state);
    assert_true(call(in, "TS.ADD level * 5 HOLD 12h LABELS device d1"));
    stay(in, "d1", SK_PRESENCE_LOST, HOUR, 9 * HOUR);
    go_to(in, 20 * HOUR);
    assert_true(call(in, "DEL skein_presence{id=d1}"));
    EXPECT("power", -1, NONE);
    EXPECT("power", HOUR - 1, KNOWN);
    EXPECT("power", HOUR, LOST);
    EXPECT("power", 9 * HOUR, GUESSED);
    EXPECT("level", 2 * HOUR, LOST);
    EXPECT("level", 12 * HOUR, SILENT);
    assert_int_equal(value_at(in, "level", 10 * HOUR).until_ms, START + 12 * HOUR);
    expect_kwh(in, 4, GAP);
}

static void a_goodbye_counts_once_the_device_stays_away(void **state)
{
    site *in = heater(state);
    stay(in, "d1", SK_PRESENCE_OFFLINE, MINUTE, HOUR);
    stay(in, "d1", SK_PRESENCE_SLEEPING, HOUR, 3 * HOUR);
    set_presence(in, "d1", SK_PRESENCE_OFFLINE);
    EXPECT("power", 3 * HOUR, KNOWN);
    assert_int_equal(value_at(in, "power", 3 * HOUR).until_ms, START + 4 * HOUR);
    go_to(in, 10 * HOUR);
    EXPECT("power", 3 * HOUR, LEFT);
    expect_kwh(in, 6, GAP);
    set_presence(in, "d1", SK_PRESENCE_ONLINE);
    expect_kwh(in, 6, GAP);
}

static void a_removed_device_is_not_missed(void **state)
{
    site *in = heater(state);
    go_to(in, HOUR);
    run(in, ":1", "DEL d1");
    go_to(in, 10 * HOUR);
    EXPECT("power", HOUR, REMOVED);
    // Only the total in which it ends says that it may be too low.
    expect_kwh(in, 2, GAP);
    unsigned notes;
    ask(in, "integrate(power[8h])", 10 * HOUR, &notes);
    assert_int_equal(notes, 0);
    run(in, "+OK", "ADD d1");
    assert_true(call(in, "TS.ADD power * 1"));
    EXPECT("power", 10 * HOUR, KNOWN);
    expect_kwh(in, 2, GAP);
}

static void darkness_and_a_lost_gateway_overlap(void **state)
{
    site *in = heater(state);
    assert_true(call(in, "TS.ADD tariff * 30 HOLD change"));
    run(in, "+OK", "SET d1 VIA d2");
    go_to(in, HOUR);
    set_presence(in, "d2", SK_PRESENCE_LOST);
    go_dark(in, 2 * HOUR, 5 * HOUR);
    stay(in, "d2", SK_PRESENCE_LOST, 5 * HOUR, 6 * HOUR);
    go_dark(in, 8 * HOUR, 10 * HOUR);
    EXPECT("power", 3 * HOUR, DARK);
    EXPECT("power", 5 * HOUR, LOST);
    EXPECT("power", 6 * HOUR, GUESSED);
    EXPECT("tariff", 3 * HOUR, DARK);
    EXPECT("tariff", 5 * HOUR, KNOWN);
    expect_kwh(in, 6, GAP);
}

static void a_loss_while_the_time_was_guessed_moves_with_the_readings(void **state)
{
    site *in = heater(state);
    go_to(in, HOUR + 2 * MINUTE);
    set_presence(in, "d1", SK_PRESENCE_LOST);
    go_dark(in, HOUR, 9 * HOUR);
    go_to(in, 9 * HOUR + MINUTE);
    assert_true(call(in, "TS.ADD power * 2"));
    go_to(in, 10 * HOUR);
    EXPECT("power", 9 * HOUR + 2 * MINUTE, LOST);
    set_presence(in, "d1", SK_PRESENCE_ONLINE);
    EXPECT("power", 9 * HOUR + 2 * MINUTE, LOST);
}

static void a_device_that_is_lost_between_its_reports_keeps_its_pace(void **state)
{
    site *in = heater(state);
    for (int64_t hour = 0; hour < 4; hour++) {
        assert_true(call(in, "TS.ADD temp * 21 LABELS device d1"));
        stay(in, "d1", SK_PRESENCE_LOST, hour * HOUR + MINUTE, (hour + 1) * HOUR);
    }
    go_to(in, 10 * HOUR);
    EXPECT("temp", HOUR / 2, LOST);
    EXPECT("temp", 4 * HOUR - 1, KNOWN);
    EXPECT("temp", 6 * HOUR, SILENT);
}

static void a_bucket_leaves_out_an_outage_within_it(void **state)
{
    site *in = heater(state);
    assert_true(call(in, "TS.DOWNSAMPLE SET power RAW 2h KEEP avg 1h forever"));
    stay(in, "d1", SK_PRESENCE_LOST, 5 * MINUTE, 20 * MINUTE);
    go_dark(in, 25 * MINUTE, 40 * MINUTE);
    for (int64_t time = 45 * MINUTE; time < 72 * HOUR; time += 10 * MINUTE) {
        go_to(in, time);
        assert_true(call(in, "TS.ADD power * 2"));
    }
    unsigned notes;
    (void)ask(in, "power", 2 * MINUTE, &notes);
    assert_true(notes & 1U << SK_NOTE_COARSE);
    expect_kwh(in, 19, GAP);
}

static void a_flapping_device_keeps_its_long_outages(void **state)
{
    site *in = heater(state);
    stay(in, "d1", SK_PRESENCE_LOST, HOUR, 9 * HOUR);
    sk_keyspace *keyspace = SK_CONTAINER(in->machine, sk_keyspace, machine);
    uint64_t bytes = 0;
    for (int64_t i = 0; i < SK_ABSENCES_MAX + 50; i++) {
        int64_t from = START + 10 * HOUR + i * MINUTE;
        bytes = sk_series_table(keyspace)->bytes;
        sk_absence_record(keyspace, sk_slice_text("d1"), (sk_absence){SK_ABSENCE_LOST, from, from + 1000});
    }
    assert_int_equal(sk_series_table(keyspace)->bytes, bytes);
    sk_absence_record(keyspace, sk_slice_text("d1"), (sk_absence){SK_ABSENCE_LOST, 1, 2}); // by a clock of 1970
    go_to(in, 10 * HOUR + 2000);
    assert_true(call(in, "DEL skein_presence{id=d1}") && call(in, "TS.ADD power * 2"));
    expect_kwh(in, 4, GAP);
    EXPECT("power", 10 * HOUR + MINUTE, GUESSED);
}

static void a_patchy_absence_counts_half(void **state)
{
    sk_keyspace *keyspace = SK_CONTAINER(heater(state)->machine, sk_keyspace, machine);
    sk_slice id = sk_slice_text("d1");
    sk_absence_record(keyspace, id, (sk_absence){SK_ABSENCE_PATCHY, START + HOUR, START + 5 * HOUR});
    sk_absence_record(keyspace, id, (sk_absence){SK_ABSENCE_LOST, START + 6 * HOUR, START + 7 * HOUR});
    assert_int_equal(sk_absence_ms_within(keyspace, id, (sk_time_period){START, START + 8 * HOUR}), 3 * HOUR);
    assert_int_equal(sk_absence_ms_within(keyspace, id, (sk_time_period){START, START + 3 * HOUR}), HOUR);
}

static void an_error_code_ends_a_calibrated_value(void **state)
{
    site *in = heater(state);
    assert_true(call(in, "TS.ALTER power VALID 0,10 SCALE 2 OFFSET 1"));
    for (int64_t i = 0; i < 2 * SK_CHUNK_SAMPLES_MAX; i++) {
        go_to(in, HOUR + i * 1000);
        assert_true(call(in, "TS.ADD power * -127"));
    }
    go_to(in, 10 * HOUR);
    assert_true(value_at(in, "power", MINUTE).value == 5);
    EXPECT("power", HOUR, INVALID);
    assert_true(ask(in, "last_over_time(power[1d])", 10 * HOUR, &(unsigned){0}) == 5);
    expect_kwh(in, 5, GAP);
    assert_false(call(in, "TS.ALTER power VALID 3,1") || call(in, "TS.ALTER power SCALE 0") ||
                 call(in, "TS.ALTER power OFFSET 0,5"));
}

static void level_5_stores_nothing_new(void **state)
{
    site *in = *state;
    in->context.level = SK_LEVEL_5;
    in->context.wall_offset_ms = START - (int64_t)in->context.clock_ms;
    assert_true(call(in, "TS.ADD power * 2 HOLD change LABELS device d1"));
    stay(in, "d1", SK_PRESENCE_LOST, HOUR, 9 * HOUR);
    go_to(in, 10 * HOUR);
    assert_false(call(in, "TS.ALTER power SCALE 2") || call(in, "TS.DESCRIBE SET * VALID 0,1"));
    assert_false(sk_series_row_get(in->keyspace, SK_SERIES_ROW_ABSENCES, sk_slice_text("d1"), &(sk_value){0}));
    EXPECT("power", HOUR, LOST);
    EXPECT("power", 9 * HOUR, KNOWN);
    expect_kwh(in, 4, GAP);
}

static void withdraw(site *in, const char *id)
{
    sk_mqtt_change change;
    sk_mqtt_change_begin_in(&change, SK_CONTAINER(in->machine, sk_keyspace, machine), &in->context);
    sk_device_withdraw(&change, sk_slice_text(id));
    sk_mqtt_finish(&change);
}

// Its series may lie in any space.
static bool is_remembered(const site *in, const char *id)
{
    sk_slice labels[SK_DEVICE_LABEL_COUNT];
    sk_device_labels devices = sk_device_labels_of(in->keyspace);
    return sk_device_labels_find(&devices, sk_slice_text(id), labels) &&
           sk_slice_equal(labels[2], sk_slice_text("barn")) &&
           sk_series_row_get(in->keyspace, SK_SERIES_ROW_ABSENCES, sk_slice_text(id), &(sk_value){0});
}

static void removed_devices_are_remembered_and_withdrawn_ones_give_way(void **state)
{
    enum { ROOM = 4096, REMOVED = 1500 };
    site *in = heater(state);
    SK_CONTAINER(in->machine, sk_keyspace, machine)->limits.memory_max = (uint64_t)ROOM * 1024;
    run(in, "+OK", "SET d1 PLACE barn");
    withdraw(in, "d1");
    char id[16];
    for (int i = 0; i < REMOVED + ROOM; i++) {
        snprintf(id, sizeof id, "r%d", i);
        run(in, "+OK", "ADD %s PLACE barn", id);
        if (i < REMOVED) run(in, ":1", "DEL %s", id);
        else withdraw(in, id);
    }
    for (int i = 0; i < REMOVED; i++) {
        snprintf(id, sizeof id, "r%d", i);
        assert_true(is_remembered(in, id));
    }
    assert_true(is_remembered(in, "d1"));
    assert_in_range(sk_removed_devices_count(sk_series_table(in->keyspace)), ROOM / 2, ROOM * 3 / 4);
    SK_CONTAINER(in->machine, sk_keyspace, machine)->limits.memory_max = (uint64_t)REMOVED * 1024;
    run(in, "-OOM", "ADD more");
}

// ---- Seeded histories ----

enum { SEEDS = 60, EVENTS = 120, QUESTIONS = 150 };

typedef struct history {
    uint64_t dice;
    bool is_declared;
    size_t count, numbers;
    int64_t times[EVENTS]; // of its readings
    int64_t unpaced_until; // that of its second number
} history;

static int64_t below(history *made, int64_t end)
{
    made->dice = sk_hash_mix(made->dice, 1);
    return (int64_t)(made->dice % (uint64_t)end);
}

static void add_reading(site *in, history *made, bool has_range)
{
    char line[64];
    int64_t dice = below(made, 16), time = now_of(in) - START;
    if (dice == 0) snprintf(line, sizeof line, "TS.ADD x * %s", has_range ? "-127" : "nan");
    else snprintf(line, sizeof line, "TS.ADD x * %d", (int)(2 + dice));
    assert_true(call(in, line));
    made->times[made->count++] = time;
    if (made->numbers < 2) made->unpaced_until = time;
    made->numbers += dice != 0;
}

// A sensor of some pace, with silences, error codes and absences of every kind. Returns its end.
static int64_t live(site *in, history *made)
{
    static const char *const kinds[] = {"", "", "HOLD change", "HOLD 40m", "VALID 0,50 SCALE 2", "HOLD 3h VALID 0,50"};
    static const enum sk_presence_state states[] = {SK_PRESENCE_LOST, SK_PRESENCE_OFFLINE, SK_PRESENCE_SLEEPING,
                                                    SK_PRESENCE_ONLINE, SK_PRESENCE_ONLINE};
    const char *kind = kinds[below(made, in->context.level < SK_LEVEL_6 ? 4 : 6)];
    char line[96];
    snprintf(line, sizeof line, "TS.CREATE x %s LABELS device d1", kind);
    assert_true(call(in, line));
    made->is_declared = strstr(kind, "HOLD");
    if (below(made, 2)) assert_true(call(in, "TS.DOWNSAMPLE SET x RAW 2h KEEP avg 1h forever"));
    run(in, "+OK", "SET d1 VIA d2");
    int64_t time = 0, pace = (1 + below(made, 30)) * MINUTE;
    for (int64_t i = 0, count = 1 + below(made, EVENTS); i < count; i++) {
        int64_t dice = below(made, 20), from = time;
        time += pace + below(made, dice < 2 ? 12 * pace : MINUTE);
        if (dice == 2 && in->context.level >= SK_LEVEL_6) go_dark(in, from + 1, time);
        else go_to(in, time);
        if (dice > 2 && dice < 7) set_presence(in, below(made, 3) ? "d1" : "d2", states[below(made, 5)]);
        else if (dice != 2) add_reading(in, made, strstr(kind, "VALID"));
    }
    go_to(in, time + MINUTE);
    if (!below(made, 4)) run(in, ":1", "DEL d1");
    go_to(in, time + 4 * HOUR);
    return time + 4 * HOUR;
}

// Returns the rule's answer.
static enum sk_value_state compare(const site *in, const history *made, int64_t time)
{
    sk_series_store store = sk_series_store_of(in->keyspace);
    sk_series series;
    assert_true(sk_series_get(&store, sk_slice_text("x"), &series));
    sk_value_setup setup = {in->keyspace, in->keyspace, sk_slice_text("x"), .now_ms = (uint64_t)now_of(in)};
    sk_series_value value = sk_series_value_at(&setup, &series, (uint64_t)(START + time));
    unsigned notes;
    double asked = ask(in, "x", time, &notes);
    bool holds = sk_series_value_holds(&value), may_lack_pace = (int64_t)value.time <= START + made->unpaced_until;
    // Only a rule keeps the value of a series that has shown no pace. The query then says that it has none.
    if (!made->is_declared && may_lack_pace && holds && isnan(asked)) {
        assert_true(value.state == SK_VALUE_GUESSED && notes & GAP);
        return value.state;
    }
    assert_true(holds ? asked == value.value : isnan(asked));
    if (value.state == SK_VALUE_KNOWN) assert_int_equal(notes, 0);
    if (value.state == SK_VALUE_GUESSED) assert_true(notes && !(notes & GAP));
    if (value.state == SK_VALUE_SILENT || (value.state > SK_VALUE_INVALID && value.state < SK_VALUE_REMOVED))
        assert_true(notes & GAP);

    assert_true(value.until_ms > (uint64_t)(START + time));
    uint64_t last = value.until_ms < (uint64_t)now_of(in) ? value.until_ms - 1 : (uint64_t)now_of(in);
    sk_series_value later = sk_series_value_at(&setup, &series, last);
    if (sk_series_value_holds(&later) != holds)
        fail_msg("state %d at %lld, of a reading at %lld, but %d at %lld, of one at %lld", (int)value.state,
                 (long long)time, (long long)value.time - START, (int)later.state, (long long)last - START,
                 (long long)later.time - START);
    return value.state;
}

static void a_rule_and_a_query_agree(void **unused)
{
    unsigned seen = 0;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        void *state;
        open_site(&state);
        site *in = state;
        in->context.level = seed % 4 ? SK_LEVEL_6 : SK_LEVEL_5;
        in->context.wall_offset_ms = START - (int64_t)in->context.clock_ms;
        history made = {.dice = seed};
        int64_t end = live(in, &made);
        for (int i = 0; i < QUESTIONS; i++) {
            bool is_near = made.count && i % 3 == 0;
            int64_t time =
                is_near ? made.times[below(&made, (int64_t)made.count)] + below(&made, 3) - 1 : below(&made, end);
            seen |= 1U << compare(in, &made, time);
        }
        close_site(&state);
    }
    assert_int_equal(seen, (2U << SK_VALUE_REMOVED) - 1);
}

// The times of UPLINK NEXT ABSENCES, for d1 alone, in hours.
static void expect_absences(site *in, const char *uplink, const char *wanted)
{
    char line[64];
    (void)snprintf(line, sizeof line, "UPLINK NEXT %s ABSENCES a", uplink);
    assert_true(call(in, line));
    sk_buffer hours = {0};
    for (sk_slice rest = sk_buffer_slice(&in->reply), one; sk_text_next_line(&rest, &one, &(size_t){0});) {
        if (one.size && one.data[0] == ':')
            sk_buffer_printf(&hours, "%d ", (int)((strtoll((const char *)one.data + 1, NULL, 10) - START) / HOUR));
    }
    sk_buffer_append_byte(&hours, 0);
    assert_string_equal((char *)hours.data, wanted);
    sk_buffer_deinit(&hours);
}

static void an_uplink_tells_what_has_ended_its_values(void **state)
{
    site *in = heater(state);
    assert_true(call(in, "UPLINK CREATE all SERIES") && call(in, "UPLINK CREATE other SERIES FILTER device=d2"));
    for (int i = 0; i < 3; i++) {
        go_to(in, i * MINUTE);
        assert_true(call(in, "TS.ADD paced * 20 LABELS device d2"));
    }
    set_presence(in, "d2", SK_PRESENCE_ONLINE);
    stay(in, "d1", SK_PRESENCE_OFFLINE, HOUR, HOUR + MINUTE);
    expect_absences(in, "all", "");
    stay(in, "d1", SK_PRESENCE_OFFLINE, 2 * HOUR, 4 * HOUR);
    go_dark(in, 4 * HOUR, 5 * HOUR);
    go_dark(in, 7 * HOUR, 8 * HOUR);
    go_to(in, 9 * HOUR);
    set_presence(in, "d1", SK_PRESENCE_OFFLINE);
    go_to(in, 10 * HOUR - 1);
    expect_absences(in, "all", "2 5 7 8 ");
    go_to(in, 11 * HOUR);
    expect_absences(in, "all", "2 5 7 8 9 ");
    expect_absences(in, "other", "");
    assert_true(call(in, "UPLINK CREATE third SERIES FILTER device=d3") &&
                call(in, "TS.ADD leak 1 0 LABELS device d3"));
    set_presence(in, "d3", SK_PRESENCE_ONLINE);
    expect_absences(in, "third", "4 5 7 8 "); // It has shown no pace, so a rule holds its value.
}

static void an_uplink_tells_of_a_device_that_has_left_it(void **state)
{
    site *in = heater(state);
    assert_true(call(in, "DEVICE SET d1 PLACE cellar") && call(in, "UPLINK CREATE cellar SERIES FILTER place=cellar"));
    assert_true(call(in, "UPLINK CREATE attic SERIES FILTER place=attic"));
    assert_true(call(in, "UPLINK CREATE shed SERIES FILTER place=shed"));
    expect_absences(in, "cellar", "");
    go_to(in, HOUR);
    assert_true(call(in, "DEVICE SET d1 PLACE attic"));
    go_to(in, 2 * HOUR);
    expect_absences(in, "cellar", "1 ");
    expect_absences(in, "attic", "1 1 "); // Its receiver may be the same.
    expect_absences(in, "shed", "");

    // The registry's own word of a return may reach the receiver too, and must not be the last.
    stay(in, "d1", SK_PRESENCE_LOST, 3 * HOUR, 4 * HOUR);
    go_to(in, 5 * HOUR);
    expect_absences(in, "cellar", "4 ");
    expect_absences(in, "attic", "3 4 4 4 ");

    assert_true(call(in, "DEVICE SET d1 PLACE cellar"));
    go_to(in, 6 * HOUR);
    expect_absences(in, "cellar", "3 4 5 5 ");
    expect_absences(in, "attic", "5 ");
    assert_true(call(in, "UPLINK DROP attic") && call(in, "UPLINK CREATE attic SERIES FILTER device=d1"));
    expect_absences(in, "attic", "3 4 5 5 ");
}

// A stored label wins, so the series `leak` stays.
static void an_uplink_that_still_sends_a_held_value_tells_no_departure(void **state)
{
    site *in = heater(state);
    assert_true(call(in, "DEVICE SET d1 PLACE cellar") && call(in, "UPLINK CREATE cellar SERIES FILTER place=cellar"));
    assert_true(call(in, "TS.ADD leak * 0 HOLD change LABELS device d1 place cellar"));
    go_to(in, HOUR);
    assert_true(call(in, "DEVICE SET d1 PLACE attic"));
    go_to(in, 2 * HOUR);
    expect_absences(in, "cellar", "1 1 ");
    set_presence(in, "d1", SK_PRESENCE_OFFLINE);
    go_to(in, 4 * HOUR);
    expect_absences(in, "cellar", "1 1 2 ");
}

// Or the receiver would take the device for absent for ever.
static void an_uplink_ends_the_absences_that_it_has_told_of_a_paced_device(void **state)
{
    site *in = heater(state);
    set_presence(in, "d2", SK_PRESENCE_ONLINE);
    assert_true(call(in, "DEVICE SET d2 PLACE cellar") && call(in, "UPLINK CREATE cellar SERIES FILTER place=cellar"));
    assert_true(call(in, "TS.ADD warmth * 20 LABELS device d2"));
    go_to(in, HOUR);
    assert_true(call(in, "TS.ADD warmth * 21"));
    stay(in, "d2", SK_PRESENCE_OFFLINE, HOUR, 3 * HOUR);
    expect_absences(in, "cellar", "1 3 ");
    assert_true(call(in, "TS.ADD warmth * 22"));
    stay(in, "d2", SK_PRESENCE_OFFLINE, 4 * HOUR, 6 * HOUR);
    expect_absences(in, "cellar", "1 3 ");

    go_to(in, 7 * HOUR);
    assert_true(call(in, "DEVICE SET d2 PLACE attic"));
    expect_absences(in, "cellar", "7 ");
    go_to(in, 8 * HOUR);
    assert_true(call(in, "DEVICE SET d2 PLACE cellar"));
    go_to(in, 9 * HOUR);
    expect_absences(in, "cellar", "1 3 8 8 ");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_loss_outlasts_the_presence_series),
        TEST(a_goodbye_counts_once_the_device_stays_away),
        TEST(a_removed_device_is_not_missed),
        TEST(darkness_and_a_lost_gateway_overlap),
        TEST(a_loss_while_the_time_was_guessed_moves_with_the_readings),
        TEST(a_device_that_is_lost_between_its_reports_keeps_its_pace),
        TEST(a_bucket_leaves_out_an_outage_within_it),
        TEST(a_flapping_device_keeps_its_long_outages),
        TEST(a_patchy_absence_counts_half),
        TEST(an_error_code_ends_a_calibrated_value),
        TEST(an_uplink_tells_what_has_ended_its_values),
        TEST(an_uplink_tells_of_a_device_that_has_left_it),
        TEST(an_uplink_that_still_sends_a_held_value_tells_no_departure),
        TEST(an_uplink_ends_the_absences_that_it_has_told_of_a_paced_device),
        TEST(level_5_stores_nothing_new),
        TEST(removed_devices_are_remembered_and_withdrawn_ones_give_way),
        cmocka_unit_test(a_rule_and_a_query_agree),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
