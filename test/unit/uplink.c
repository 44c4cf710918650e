// Uplinks: the commands on three nodes, and U1 of site/uplinks/state/table.h under random commands.
#include <stdio.h>
#include <stdlib.h>

#include "base/level.h"
#include "site/uplinks/state/table.h"
#include "test/support/driver.h"
#include "test/support/talk.h"

// ---- On nodes ----

#define FIGURES(who, name, words) assert_non_null(strstr(talk_ask(t, who, "UPLINK INFO " name), words))

// Of the reply of NEXT.
static const char *acknowledge(talk *t, int who, const char *batch, const char *more)
{
    char line[256];
    assert_non_null(strstr(batch, "cursor "));
    snprintf(line, sizeof line, "UPLINK ACK up %s%s", strstr(batch, "cursor ") + strlen("cursor "), more);
    return talk_ask(t, who, line);
}

static void U02_a_cursor_is_good_once(void **state)
{
    talk *t = *state;
    char batch[256];
    ASK(AT1, "XADD in 1-1 a 1\r\nXADD in 2-1 a 2\r\nUPLINK CREATE up STREAM in", "1-1 2-1 OK");
    snprintf(batch, sizeof batch, "%s", talk_ask(t, AT2, "UPLINK NEXT up COUNT 1"));
    assert_non_null(strstr(batch, "records 1-1 a 1 cursor"));
    assert_string_equal(talk_ask(t, AT3, "UPLINK NEXT up COUNT 1"), batch);
    assert_string_equal(acknowledge(t, AT2, batch, ""), "1");
    assert_string_equal(acknowledge(t, AT3, batch, ""), "0");
    snprintf(batch, sizeof batch, "%s", talk_ask(t, AT2, "UPLINK NEXT up"));
    talk_begins(acknowledge(t, AT2, batch, " REJECTED a b REJECTED c d"), "-ERR more records");
    talk_begins(acknowledge(t, AT2, batch, ".9"), "-ERR this is no cursor");
    ASK(AT1, "UPLINK DROP up\r\nUPLINK CREATE up STREAM in", "1 OK");
    assert_string_equal(acknowledge(t, AT2, batch, ""), "0");
    assert_string_equal(acknowledge(t, AT2, talk_ask(t, AT2, "UPLINK NEXT up"), " REJECTED 2-1 why"), "1");
    FIGURES(AT3, "up", "depth 0 age 0 sent 1 rejected 1 lost 0");
    assert_non_null(strstr(talk_ask(t, AT1, "XRANGE uplink:up:rejected - +"), " id 2-1 why why a 2"));
}

static void next_waits_for_records(void **state)
{
    talk *t = *state;
    ASK(AT1, "UPLINK CREATE up STREAM in\r\nUPLINK CREATE all SERIES\r\nUPLINK NEXT up BLOCK 10", "OK OK nil");
    BLOCKS(AT2, "UPLINK NEXT up BLOCK 0");
    BLOCKS(AT3, "UPLINK NEXT all BLOCK 0");
    ASK(AT1, "XADD other 1-1 a 1\r\nRENAME other in", "1-1 OK");
    assert_non_null(strstr(talk_answer(t, AT2), "records 1-1 a 1 cursor"));
    HEARS(AT3, "");
    ASK(AT1, "TS.ADD s 5 1.5 LABELS a b", "5");
    assert_non_null(strstr(talk_answer(t, AT3), "records s a b 5 1.5 cursor"));
    ASK(AT1, "DEL in", "1");
    BLOCKS(AT2, "UPLINK NEXT up BLOCK 0");
    ASK(AT1, "UPLINK DROP up", "0");
    HEARS(AT2, "-ERR there is no uplink 'up'");
}

static void trim_waits_for_every_uplink(void **state)
{
    talk *t = *state;
    talk_ask(t, AT1, "UPLINK CREATE up STREAM in TRIM\r\nUPLINK CREATE slow STREAM in\r\nXADD in 1-1 a 1");
    acknowledge(t, AT1, talk_ask(t, AT1, "UPLINK NEXT up"), "");
    ASK(AT1, "XLEN in\r\nUPLINK NEXT up\r\nUPLINK DROP slow", "1 nil 1");
    acknowledge(t, AT1, talk_ask(t, AT1, "UPLINK NEXT up"), "");
    ASK(AT1, "XLEN in\r\nUPLINK NEXT up", "0 nil");
}

static void old_records_are_counted(void **state)
{
    talk *t = *state;
    const char *const sources[] = {"UPLINK CREATE up STREAM in MAXAGE 60000\r\nXADD in 1-1 a 1\r\nXADD in * a 2",
                                   "UPLINK CREATE up SERIES MAXAGE 60000\r\nTS.ADD s 1 1\r\nTS.ADD s * 2"};
    for (size_t i = 0; i < 2; i++) {
        talk_ask(t, AT1, sources[i]);
        acknowledge(t, AT1, talk_ask(t, AT1, "UPLINK NEXT up"), "");
        FIGURES(AT2, "up", "depth 0 age 0 sent 1 rejected 0 lost 1");
        ASK(AT1, "UPLINK DROP up", "0");
    }
}

static void wrong_definitions_are_refused(void **state)
{
    talk *t = *state;
    ASK(AT1, "SET text 1\r\nUPLINK CREATE a/up STREAM in\r\nUPLINK CREATE a/up STREAM in TRIM", "OK OK OK");
    const char *const wrong[] = {"a/up STREAM other", "a=b STREAM in",     "b STREAM text",
                                 "b STREAM",          "b STREAM __feed__", "b STREAM in MAXAGE 0",
                                 "b SERIES TRIM",     "b SERIES FILTER",   "b SERIES FILTER a!=b",
                                 "b LIST l"};
    char line[64];
    for (size_t i = 0; i < sizeof wrong / sizeof *wrong; i++) {
        snprintf(line, sizeof line, "UPLINK CREATE %s", wrong[i]);
        talk_begins(talk_ask(t, AT1, line), "-");
    }
    talk_begins(talk_ask(t, AT1, "UPLINK LIST a/"), "name a/up type stream source in trim 1 maxage 0 depth 0");
    talk_begins(talk_ask(t, AT1, "SPACE CREATE a PREFIX a/ PROTOCOL raft"), "-"); // it would hide the uplink
    for (int i = 1; i <= SK_UPLINKS_MAX; i++) {
        snprintf(line, sizeof line, "UPLINK CREATE u%d SERIES", i);
        talk_begins(talk_ask(t, AT1, line), i < SK_UPLINKS_MAX ? "OK" : "-ERR a space has at most");
    }
}

static void series_need_the_right_to_their_space(void **state)
{
    talk *t = *state;
    ASK(AT1, "TS.ADD secret 1 1\r\nACL SETUSER app on >word ~app:* +@read +@write +uplink", "1 OK");
    ASK(AT1, "AUTH app word\r\nUPLINK CREATE app:up STREAM app:in", "OK OK");
    talk_begins(talk_ask(t, AT1, "UPLINK CREATE app:all SERIES"), "-NOPERM");
    talk_begins(talk_ask(t, AT1, "UPLINK CREATE app:other STREAM secret"), "-NOPERM");
    talk_begins(talk_ask(t, AT1, "UPLINK LIST"), "-NOPERM");
    talk_begins(talk_ask(t, AT1, "UPLINK LIST app:"), "name app:up");
}

static void series_follow_their_makers_rights(void **state)
{
    talk *t = *state;
    ASK(AT1, "TS.ADD app:a 1 1 LABELS to app\r\nTS.ADD secret 1 2 LABELS to app", "1 1");
    ASK(AT1, "ACL SETUSER app on >word ~app:* +@read +@write +uplink\r\nAUTH app word", "OK OK");
    talk_begins(talk_ask(t, AT1, "UPLINK CREATE app:up SERIES FILTER to=app KEYS a*"), "-NOPERM");
    talk_begins(talk_ask(t, AT1, "UPLINK CREATE app:up SERIES KEYS app:* KEYS *"), "-ERR");
    talk_begins(talk_ask(t, AT1, "UPLINK CREATE app:up \"series\\x001\" KEYS app:*"), "-ERR");
    ASK(AT1, "UPLINK CREATE app:up SERIES FILTER to=app KEYS app:*", "OK");
    assert_non_null(strstr(talk_ask(t, AT1, "UPLINK NEXT app:up"), "records app:a to app 1 1 cursor"));
    ASK(AT2, "ACL SETUSER app resetkeys ~app:up", "OK");
    talk_begins(talk_ask(t, AT2, "UPLINK NEXT app:up"), "-NOPERM the user who made");
    talk_begins(talk_ask(t, AT2, "UPLINK NEXT app:up BLOCK 10"), "-NOPERM the user who made");
    assert_null(strstr(talk_ask(t, AT2, "MULTI\r\nSET x 1\r\nUPLINK NEXT app:up\r\nEXEC"), "records"));
    ASK(AT2, "UPLINK CREATE app:up SERIES FILTER to=app KEYS app:*\r\nACL DELUSER app", "OK 1");
    assert_non_null(strstr(talk_ask(t, AT2, "UPLINK NEXT app:up"), "records app:a to app 1 1 cursor"));
}

// More series than one step may visit.
static void many_series(void **state)
{
    talk *t = *state;
    sk_buffer lines = {0};
    for (int i = 0; i < 3000; i++) {
        sk_buffer_printf(&lines, "TS.ADD s%d %d 1 LABELS a b\r\n", i, 3000 - i);
        if (i % 500 < 499) continue;
        sk_buffer_append(&lines, "PING", 5);
        talk_ask(t, AT1, (const char *)lines.data);
        sk_buffer_clear(&lines);
    }
    sk_buffer_deinit(&lines);
    ASK(AT2, "UPLINK CREATE up SERIES FILTER a=b", "OK");
    assert_non_null(strstr(talk_ask(t, AT3, "UPLINK NEXT up COUNT 2"), "records s2999 a b 1 1 s2998 a b 2 1 cursor"));
    ASK(AT1, "UPLINK DROP up", "3000");
}

// ---- Random commands ----

enum { KEYS = 3, TIMES = 600, STEPS = 400, CURSOR_MAX = 512, SENDERS = 2 };

typedef struct trial {
    driver d;
    sk_prng prng;
    sk_resp_value reply;
    char cursors[SENDERS][CURSOR_MAX];
    int64_t accepted, numbers;
    bool arrived[STEPS + 1];       // a stream's entries, by their number
    int64_t received[KEYS][TIMES]; // the last value; 0: none
    bool written[KEYS][TIMES];
} trial;

static const sk_resp_value *__attribute__((format(printf, 2, 3))) say(trial *run, const char *format, ...)
{
    char line[CURSOR_MAX + 64];
    size_t used;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    sk_resp_value_deinit(&run->reply);
    assert_int_equal(sk_resp_value_parse(sk_slice_text(driver_ask(&run->d, line)), &run->reply, &used), 1);
    return &run->reply;
}

static int below(trial *run, int bound)
{
    return (int)sk_prng_below(&run->prng, (uint64_t)bound);
}

static int64_t number_of(const sk_resp_value *text)
{
    return strtoll((const char *)text->text.data, NULL, 10);
}

static int64_t figure(trial *run, const char *name)
{
    return sk_resp_field(say(run, "UPLINK INFO up"), name)->integer;
}

static bool may_all(const void *owner, uint32_t user, sk_slice command)
{
    return true;
}

// A plain read takes a trickle in one pass, and must give the batch that an entry gives.
static const sk_resp_value *ask_next(trial *run, unsigned count, const char *after)
{
    sk_buffer of_read = {0};
    for (bool is_read = run->d.context.level >= SK_LEVEL_6;; is_read = false) {
        run->d.context.user_may = is_read ? may_all : NULL;
        const sk_resp_value *batch = say(run, "UPLINK NEXT up COUNT %u %s %s", count, *after ? "AFTER" : "", after);
        sk_slice cursor = sk_resp_field(batch, "cursor")->text;
        if (is_read) {
            sk_buffer_set(&of_read, cursor);
            continue;
        }
        assert_true(run->d.context.level < SK_LEVEL_6 || sk_slice_equal(cursor, sk_buffer_slice(&of_read)));
        sk_buffer_deinit(&of_read);
        return batch;
    }
}

// False: nothing is waiting. With `continues`, it asks for what has come after `cursor`.
static bool take_batch(trial *run, char *cursor, bool continues)
{
    const sk_resp_value *batch = ask_next(run, 1 + (unsigned)below(run, 12), continues ? cursor : "");
    assert_int_not_equal(batch->type, SK_RESP_FAILURE);
    if (continues && batch->type == SK_RESP_NULL) return false;
    const sk_resp_value *list = sk_resp_field(batch, "records");
    sk_slice text = sk_resp_field(batch, "cursor")->text;
    snprintf(cursor, CURSOR_MAX, "%.*s", (int)text.size, text.size ? (const char *)text.data : "");
    for (size_t i = 0; i < list->count; i++) {
        const sk_resp_value *item = list->items[i].items, *samples = sk_resp_item(&list->items[i], 2);
        if (list->items[i].count == 2) run->arrived[number_of(&item[1].items[1])] = true;
        for (size_t k = 0; k < samples->count; k++)
            run->received[item->text.data[1] - '0'][samples->items[k].items->integer] =
                number_of(&samples->items[k].items[1]);
    }
    return text.size;
}

static void send_step(trial *run)
{
    char *cursor = run->cursors[below(run, SENDERS)];
    bool continues =
        cursor[0] && strlen(cursor) < CURSOR_MAX / 2 && run->d.context.level >= SK_LEVEL_6 && below(run, 3);
    if (continues || !cursor[0] || !below(run, 4)) {
        take_batch(run, cursor, continues);
        return;
    }
    assert_int_equal(say(run, "UPLINK ACK up %s", cursor)->type, SK_RESP_INTEGER);
    cursor[0] = 0;
}

static void drain(trial *run)
{
    assert_true(driver_reload(&run->d));
    for (int left = 10 * TIMES; take_batch(run, run->cursors[0], false); left--) {
        assert_true(left > 0);
        assert_int_equal(say(run, "UPLINK ACK up %s", run->cursors[0])->type, SK_RESP_INTEGER);
    }
    assert_int_equal(figure(run, "depth"), 0);
    const sk_keyspace *keyspace = sk_keyspace_of(run->d.machine);
    uint64_t staying = run->d.context.level >= SK_LEVEL_6 ? 2 * keyspace->keys.count : 0;
    assert_in_range(keyspace->metadata.tables[SK_TABLE_UPLINKS].count, 1, 1 + staying);
}

static void change_stream(trial *run, bool removes)
{
    int what = removes ? below(run, 40) : 39, id = below(run, 60);
    if (what == 0) say(run, below(run, 2) ? "DEL in" : "FLUSHDB");
    else if (what == 1) say(run, "PEXPIRE in 3");
    else if (what == 2) say(run, below(run, 2) ? "RENAME in away" : "RENAME in in");
    else if (what == 3) say(run, "XTRIM in MAXLEN %d", below(run, 3));
    else if (what == 4) say(run, "XSETID in 1-%d", id);
    else if (what < 10) say(run, "XDEL in 1-%d 1-%d", id, id + 2);
    else
        run->accepted +=
            say(run, "XADD in MAXLEN %d 1-* n %d", what < 12 ? below(run, 4) : STEPS, (int)++run->numbers)->type ==
            SK_RESP_BULK;
}

static void play_stream(trial *run, bool removes)
{
    say(run, "UPLINK CREATE up STREAM in %s", below(run, 2) ? "TRIM" : "");
    for (int step = 0; step < STEPS; step++, run->d.context.clock_ms++) {
        if (below(run, 2)) change_stream(run, removes);
        else send_step(run);
        assert_int_equal(figure(run, "depth") + figure(run, "sent") + figure(run, "lost"), run->accepted);
    }
    drain(run);
    int64_t missing = 0;
    for (int64_t number = 1; number <= run->numbers; number++) missing += !run->arrived[number];
    assert_in_range(figure(run, "lost"), missing, removes ? STEPS : 0);
}

static void change_series(trial *run, int step, bool removes)
{
    int what = removes ? below(run, 60) : 59, key = below(run, KEYS);
    int time = 100 + step - (below(run, 3) ? 0 : below(run, below(run, 4) ? 8 : 100));
    if (what == 0) say(run, below(run, 4) ? "DEL s%d" : "PEXPIRE s%d 3", key);
    else if (what == 1 && !below(run, 4)) say(run, "FLUSHDB");
    else if (what == 2) say(run, "TS.ALTER s%d RETENTION %d", key, 5 + below(run, 50));
    else if (what == 3) say(run, "TS.ALTER s%d LABELS up %d", key, 1 + below(run, 2));
    else if (what < 10) say(run, "TS.DEL s%d %d %d", key, time - 4, time + below(run, 6));
    else
        run->written[key][time] |=
            say(run, "TS.ADD s%d %d %d ON_DUPLICATE LAST LABELS up 1", key, time, step + 1)->type == SK_RESP_INTEGER;
}

static void play_series(trial *run, bool removes)
{
    for (int step = 0; step < STEPS; step++, run->d.context.clock_ms++) {
        if (step == 20) say(run, "UPLINK CREATE up SERIES FILTER up=(1,2)");
        if (step <= 20 || below(run, step < 150 ? 10 : 2)) change_series(run, step, removes && step > 20);
        else send_step(run);
    }
    drain(run);
    int64_t missing = 0;
    for (int key = 0; key < KEYS; key++) {
        const sk_resp_value *samples = say(run, "TS.RANGE s%d - +", key);
        for (size_t i = 0; i < samples->count; i++)
            assert_int_equal(run->received[key][samples->items[i].items->integer],
                             number_of(&samples->items[i].items[1]));
        for (int time = 0; time < TIMES; time++) missing += run->written[key][time] && !run->received[key][time];
    }
    assert_in_range(figure(run, "lost"), missing, removes ? 10 * STEPS : 0);
}

static void U01_every_record_arrives_or_is_counted(void **state)
{
    for (uint64_t seed = 0; seed < (getenv("SKEIN_LONG") ? 20000 : 300); seed++) {
        trial *run = sk_alloc_zeroed(sizeof *run);
        driver_open(&run->d, (sk_keyspace_limits){0});
        sk_prng_init(&run->prng, seed);
        run->d.context.level = (const uint8_t[]){SK_LEVEL_3, SK_LEVEL_4, SK_LEVEL_5, SK_LEVEL_6, SK_LEVEL_6}[seed % 5];
        (seed % 3 ? play_series : play_stream)(run, seed % 4);
        sk_resp_value_deinit(&run->reply);
        driver_close(&run->d);
        sk_free(run);
    }
}

// Two machines with one past stand for the old primary and the new.
static void U02_a_cursor_of_a_lost_history_is_out_of_date(void **state)
{
    static const char *const cases[][3] = {
        // shared, lost, written instead
        {"UPLINK CREATE up STREAM in", "XADD in 5-1 n 1", "EXISTS in"},
        {"UPLINK CREATE up STREAM in", "XADD in 5-1 n 1", "XADD in 4-1 n 2\r\nXADD in 6-1 n 3"},
        {"UPLINK CREATE up STREAM in", "XADD in 1 n 1\r\nXADD in 2 n 2", "XADD in 1 n 3\r\nXADD in 2 n 2"},
        {"UPLINK CREATE up SERIES", "TS.ADD s0 5 1", "EXISTS s0"},
        {"UPLINK CREATE up SERIES", "TS.ADD s0 5 1", "TS.ADD s1 5 1"},
        {"UPLINK CREATE up SERIES", "TS.ADD s0 5 1", "TS.ADD s0 5 2"},
        {"UPLINK CREATE up SERIES\r\nTS.ADD s0 1 1", "TS.ADD s0 5 1", "TS.ADD s0 4 1\r\nTS.ADD s0 6 1"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        trial *runs = sk_alloc_zeroed(2 * sizeof *runs);
        for (int k = 0; k < 2; k++) {
            driver_open(&runs[k].d, (sk_keyspace_limits){0});
            driver_ask(&runs[k].d, cases[i][0]);
            driver_ask(&runs[k].d, cases[i][1 + k]);
        }
        sk_slice cursor = sk_resp_field(say(runs, "UPLINK NEXT up"), "cursor")->text;
        char line[CURSOR_MAX];
        snprintf(line, sizeof line, "UPLINK ACK up %.*s", (int)cursor.size, (const char *)cursor.data);
        assert_int_equal(sk_resp_field(say(runs + 1, "UPLINK INFO up"), "lost")->integer, 0);
        assert_string_equal(driver_ask(&runs[1].d, line), ":0\r\n");
        assert_string_equal(driver_ask(&runs[0].d, line), ":1\r\n");
        for (int k = 0; k < 2; k++) {
            sk_resp_value_deinit(&runs[k].reply);
            driver_close(&runs[k].d);
        }
        sk_free(runs);
    }
}

// Else a sender would never catch up with a source that is at its bound.
static void a_batch_that_changes_on_its_way_is_confirmed(void **state)
{
    talk *t = *state;
    static const char *const cases[][2] = {
        {"UPLINK CREATE up STREAM in\r\nXADD in 1 n 1\r\nXADD in 2 n 2", "XADD in MAXLEN 2 3 n 3"},
        {"UPLINK CREATE up SERIES\r\nTS.ADD s 1 1 RETENTION 10\r\nTS.ADD s 9 1", "TS.ADD s 15 1"},
        {"UPLINK CREATE up SERIES", "TS.ADD s 15 2 ON_DUPLICATE SUM"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char batch[256];
        talk_ask(t, AT1, cases[i][0]);
        snprintf(batch, sizeof batch, "%s", talk_ask(t, AT1, "UPLINK NEXT up"));
        talk_ask(t, AT1, cases[i][1]);
        assert_string_equal(acknowledge(t, AT1, batch, ""), "1");
        talk_ask(t, AT1, "UPLINK DROP up");
    }
}

// ---- The order of time, late samples, and what is set aside ----

static trial *open_trial(unsigned level, const char *commands)
{
    trial *run = sk_alloc_zeroed(sizeof *run);
    driver_open(&run->d, (sk_keyspace_limits){0});
    run->d.context.level = (uint8_t)level;
    driver_ask(&run->d, commands);
    return run;
}

static void close_trial(trial *run)
{
    sk_resp_value_deinit(&run->reply);
    driver_close(&run->d);
    sk_free(run);
}

// Returns its records as text: key@time, or an entry's ID.
static const char *read_batch(const sk_resp_value *batch, char *cursor)
{
    static char text[4096];
    const sk_resp_value *list = sk_resp_field(batch, "records");
    sk_buffer seen = {0};
    for (const sk_resp_value *one = list->items; one && one < list->items + list->count; one++) {
        sk_slice name = one->items->text;
        if (one->count == 2) sk_buffer_printf(&seen, "%.*s ", (int)name.size, name.data);
        for (size_t k = 0; one->count == 3 && k < one->items[2].count; k++)
            sk_buffer_printf(&seen, "%.*s@%d ", (int)name.size, name.data, (int)one->items[2].items[k].items->integer);
    }
    snprintf(text, sizeof text, "%.*s", seen.size ? (int)seen.size - 1 : 0, seen.size ? (const char *)seen.data : "");
    sk_buffer_deinit(&seen);
    sk_slice given = sk_resp_field(batch, "cursor")->text;
    snprintf(cursor, CURSOR_MAX, "%.*s", (int)given.size, given.size ? (const char *)given.data : "");
    return text;
}

// Takes a batch and acknowledges it with these further words.
static const char *pass_batch(trial *run, int count, const char *more)
{
    char cursor[CURSOR_MAX];
    const char *text = read_batch(say(run, "UPLINK NEXT up COUNT %d", count), cursor);
    if (*cursor) assert_int_equal(say(run, "UPLINK ACK up %s %s", cursor, more)->integer, 1);
    return text;
}

static void a_backlog_goes_in_the_order_of_time(void **state)
{
    for (uint64_t seed = 0; seed < 40; seed++) {
        trial *run = open_trial(SK_LEVEL_4, "UPLINK CREATE up SERIES");
        sk_prng_init(&run->prng, seed);
        int total = 0, newest = 0;
        for (int key = 0; key < 6; key++) {
            for (int time = 1 + below(run, 200), step = 1 + below(run, 30); time < TIMES; time += 1 + below(run, step))
                total += say(run, "TS.ADD s%d %d 1", key, time)->type == SK_RESP_INTEGER;
        }
        for (const char *text; *(text = pass_batch(run, 1 + below(run, 40), ""));) {
            int before = newest;
            for (const char *at = text; (at = strchr(at, '@')); total--) {
                int time = (int)strtol(++at, NULL, 10);
                assert_true(time >= before);
                if (time > newest) newest = time;
            }
        }
        assert_int_equal(total, 0);
        close_trial(run);
    }
}

static void late_samples_do_not_bring_the_whole_series(void **state)
{
    static const char *const ways[] = {"TS.ADD s 1 1\r\nTS.ADD s 35 1", "TS.MADD s 1 1 s 35 1"};
    for (size_t i = 0; i < 4; i++) {
        trial *run = open_trial(i < 2 ? SK_LEVEL_4 : SK_LEVEL_3,
                                "UPLINK CREATE up SERIES\r\nTS.ADD s 10 1\r\nTS.MADD s 20 1 s 30 1 s 40 1");
        pass_batch(run, 9, "");
        driver_ask(&run->d, ways[i % 2]);
        assert_true(driver_reload(&run->d));
        assert_int_equal(figure(run, "depth"), i < 2 ? 2 : 5);
        assert_string_equal(pass_batch(run, 9, ""), i < 2 ? "s@1 s@35" : "s@1 s@10 s@20 s@30 s@35");
        assert_int_equal(sk_keyspace_of(run->d.machine)->metadata.tables[SK_TABLE_UPLINKS].count, 1);
        close_trial(run);
    }
}

static uint64_t count_rows(const trial *run)
{
    return sk_keyspace_of(run->d.machine)->metadata.tables[SK_TABLE_UPLINKS].count;
}

static void a_row_stays_until_its_series_or_its_uplink_goes(void **state)
{
    for (int level = SK_LEVEL_5; level <= SK_LEVEL_6; level++) {
        uint64_t each = level == SK_LEVEL_6 ? 2 : 0;
        trial *run =
            open_trial((uint8_t)level, "UPLINK CREATE up SERIES\r\nTS.ADD a 1 1\r\nTS.ADD b 2 1\r\nTS.ADD c 3 1");
        assert_string_equal(pass_batch(run, 9, ""), "a@1 b@2 c@3");
        assert_int_equal(count_rows(run), 1 + 3 * each);
        say(run, "TS.MADD b 5 1 a 7 1 b 8 1 c 2 1");
        assert_int_equal(figure(run, "depth"), 4);
        assert_string_equal(pass_batch(run, 9, ""), "c@2 b@5 b@8 a@7");
        assert_true(driver_reload(&run->d));
        assert_int_equal(count_rows(run), 1 + 3 * each);
        say(run, "DEL a");
        say(run, "TS.DEL b - +");
        assert_int_equal(count_rows(run), 1 + 2 * each);
        assert_int_equal(figure(run, "depth") + figure(run, "lost"), 0);
        say(run, "TS.ADD b 4 1");
        assert_int_equal(say(run, "UPLINK DROP up")->integer, 1);
        assert_int_equal(count_rows(run), 0);
        close_trial(run);
    }
}

static void rows_stay_only_while_they_are_few(void **state)
{
    enum { SERIES = 3000, BATCH = 500 };
    trial *run = open_trial(SK_LEVEL_6, "UPLINK CREATE up SERIES");
    sk_buffer line = {0};
    for (int time = 1; time <= 2; time++) {
        for (int i = 0; i < SERIES; i++) say(run, "TS.ADD temperature{device=sensor-%d} %d 1", i, time);
        for (int batch = 0; batch < SERIES / BATCH; batch++) {
            sk_slice cursor = sk_resp_field(say(run, "UPLINK NEXT up COUNT %d", BATCH), "cursor")->text;
            sk_buffer_clear(&line);
            sk_buffer_printf(&line, "UPLINK ACK up %.*s%c", (int)cursor.size, (const char *)cursor.data, 0);
            driver_ask(&run->d, (const char *)line.data);
        }
        assert_int_equal(figure(run, "sent"), time * SERIES);
        assert_int_equal(figure(run, "depth"), 0);
        assert_in_range(sk_keyspace_of(run->d.machine)->metadata.tables[SK_TABLE_UPLINKS].bytes, 100 * 1024,
                        160 * 1024);
    }
    sk_buffer_deinit(&line);
    close_trial(run);
}

static bool take_cursor(trial *run)
{
    sk_slice text = sk_resp_field(say(run, "UPLINK NEXT up COUNT 8"), "cursor")->text;
    snprintf(run->cursors[0], CURSOR_MAX, "%.*s", (int)text.size, text.size ? (const char *)text.data : "");
    return text.size;
}

// Each reload forgets the memos. The long key takes the way that decodes its row.
static void cold_and_warm_machines_reach_one_digest(void **state)
{
    enum { SERIES = 150, ROUNDS = 8 };
    trial *runs[2];
    char line[512];
    for (int k = 0; k < 2; k++) {
        runs[k] = open_trial(SK_LEVEL_6, "UPLINK CREATE up SERIES\r\nUPLINK CREATE behind SERIES");
        for (int i = 0; i < SERIES * ROUNDS; i++) {
            int number = i * 7 % SERIES;
            snprintf(line, sizeof line, "TS.ADD sensor-%0*d %d 1 RETENTION 700", number ? 20 : 400, number, 1 + i);
            driver_ask(&runs[k]->d, line);
            if (i % 10 == 9 && take_cursor(runs[k]))
                assert_int_equal(say(runs[k], "UPLINK ACK up %s", runs[k]->cursors[0])->integer, 1);
            if (k && i % 23 == 0) assert_true(driver_reload(&runs[k]->d));
        }
        assert_int_equal(figure(runs[k], "depth") + figure(runs[k], "sent") + figure(runs[k], "lost"), SERIES * ROUNDS);
    }
    sk_machine *warm = runs[0]->d.machine, *cold = runs[1]->d.machine;
    assert_int_equal(warm->ops->digest(warm), cold->ops->digest(cold));
    for (int k = 0; k < 2; k++) close_trial(runs[k]);
}

static void rejected_samples_can_be_sent_again(void **state)
{
    trial *run = open_trial(SK_LEVEL_4, "UPLINK CREATE up SERIES KEYS [ab]\r\nTS.ADD a 1 1\r\nTS.ADD b 2 1\r\n"
                                        "TS.ADD secret 1 1\r\nTS.MADD a 3 1 a 5 1 a 7 1");
    assert_string_equal(pass_batch(run, 9,
                                   "REJECTED gw/a@1=1 old REJECTED gw/a@7=1 new REJECTED gw/b@2=1 bad "
                                   "REJECTED gw/secret@1=1 mine"),
                        "a@1 a@3 a@5 a@7 b@2");
    const sk_resp_value *list = say(run, "UPLINK REJECTED up");
    assert_int_equal(list->count, 2);
    assert_int_equal(sk_resp_field(list->items, "count")->integer, 2);
    assert_int_equal(sk_resp_field(list->items, "to")->integer, 7);
    assert_true(sk_slice_equal_nocase(sk_resp_field(list->items, "why")->text, "new"));
    say(run, "DEL b");
    assert_true(driver_reload(&run->d));
    assert_int_equal(say(run, "UPLINK RETRY up")->integer, 2);
    assert_int_equal(say(run, "UPLINK REJECTED up")->count, 0);
    assert_string_equal(pass_batch(run, 9, "REJECTED a@7=1 still"), "a@1 a@7");
    assert_int_equal(say(run, "UPLINK FORGET up")->integer, 1);
    assert_int_equal(say(run, "UPLINK RETRY up")->integer, 0);
    assert_int_equal(sk_keyspace_of(run->d.machine)->metadata.tables[SK_TABLE_UPLINKS].count, 1);
    close_trial(run);
}

static void rejected_entries_can_be_sent_again(void **state)
{
    for (int trims = 0; trims < 2; trims++) {
        trial *run = open_trial(SK_LEVEL_4, "XADD in 1-1 a 1\r\nXADD in 2-1 a 2\r\nXADD in 3-1 a 3\r\nXADD in 4-1 a 4");
        say(run, "UPLINK CREATE up STREAM in %s", trims ? "TRIM" : "");
        pass_batch(run, 3, "REJECTED 1-1 no REJECTED 2-1 no REJECTED 4-1 early");
        assert_int_equal(say(run, "UPLINK REJECTED up")->count, 2);
        say(run, "XDEL in 1-1"); // a trimmed stream's has a copy
        assert_int_equal(say(run, "UPLINK RETRY up")->integer, 2);
        assert_true(driver_reload(&run->d));
        assert_int_equal(figure(run, "depth"), 3);
        assert_string_equal(pass_batch(run, 9, "REJECTED 2-1 again"), trims ? "1-1 2-1" : "2-1");
        assert_int_equal(figure(run, "lost"), !trims);
        assert_string_equal(pass_batch(run, 9, ""), "4-1");
        assert_int_equal(say(run, "UPLINK RETRY up")->integer, 1);
        const sk_resp_value *entry = sk_resp_field(say(run, "UPLINK NEXT up"), "records")->items;
        assert_int_equal(number_of(&entry->items[1].items[1]), 2);
        say(run, "DEL in");
        assert_int_equal(figure(run, "depth"), 0);
        assert_int_equal(figure(run, "lost"), 1 + !trims);
        assert_int_equal(sk_keyspace_of(run->d.machine)->metadata.tables[SK_TABLE_UPLINKS].count, 1);
        close_trial(run);
    }
}

static void what_is_set_aside_is_bounded(void **state)
{
    trial *run = open_trial(SK_LEVEL_4, "UPLINK CREATE up STREAM in TRIM");
    for (int i = 1; i <= 1010; i++) {
        char more[64];
        say(run, "XADD in %d-1 a 1", i);
        snprintf(more, sizeof more, "REJECTED %d-1 no", i);
        pass_batch(run, 1, more);
    }
    assert_int_equal(say(run, "UPLINK RETRY up")->integer, 1000);
    assert_string_equal(pass_batch(run, 1, ""), "11-1");
    assert_int_equal(say(run, "UPLINK DROP up")->integer, 999);
    assert_int_equal(sk_keyspace_of(run->d.machine)->metadata.tables[SK_TABLE_UPLINKS].count, 0);
    close_trial(run);
}

// ---- AFTER ----

static void after_gives_each_record_once(void **state)
{
    static const char *const cases[][7] = {
        {"UPLINK CREATE up STREAM in\r\nXADD in 1 n 1", "XADD in 2 n 2", "2-0", "XADD in 3 n 3\r\nXADD in 4 n 4", "3-0",
         "4-0"},
        {"UPLINK CREATE up SERIES\r\nTS.ADD a 1 1", "TS.ADD b 2 1", "b@2", "TS.ADD a 4 1\r\nTS.ADD c 3 1", "c@3",
         "a@4"},
        {"UPLINK CREATE up SERIES\r\nTS.ADD a 1 1", "TS.ADD a 2 1", "a@2", "TS.ADD a 3 1\r\nTS.ADD a 4 1", "a@3",
         "a@4"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char cursor[CURSOR_MAX];
        trial *run = open_trial(SK_LEVEL_6, cases[i][0]);
        read_batch(say(run, "UPLINK NEXT up"), cursor);
        driver_ask(&run->d, cases[i][1]);
        assert_string_equal(read_batch(say(run, "UPLINK NEXT up AFTER %s", cursor), cursor), cases[i][2]);
        driver_ask(&run->d, cases[i][3]);
        assert_string_equal(read_batch(say(run, "UPLINK NEXT up COUNT 1 AFTER %s", cursor), cursor), cases[i][4]);
        assert_string_equal(read_batch(say(run, "UPLINK NEXT up COUNT 10000 AFTER %s", cursor), cursor), cases[i][5]);
        assert_int_equal(say(run, "UPLINK NEXT up AFTER %s", cursor)->type, SK_RESP_NULL);
        assert_int_equal(say(run, "UPLINK ACK up %s", cursor)->integer, 1);
        assert_int_equal(figure(run, "sent"), 4);
        assert_int_equal(figure(run, "depth") + figure(run, "lost"), 0);
        close_trial(run);
    }
}

// The second machine has the first one's past, and then a history of its own.
static void after_does_not_vouch_for_what_has_changed(void **state)
{
    static const char *const cases[][2] = {
        {"UPLINK CREATE up STREAM in\r\nXADD in 1 n 1", "UPLINK CREATE up STREAM in\r\nXADD in 1 n 7\r\nXADD in 2 n 2"},
        {"UPLINK CREATE up STREAM in\r\nXADD in 1 n 1",
         "UPLINK CREATE up STREAM in\r\nXADD in 1 n 1\r\nXADD in MAXLEN 1 2 n 2"},
        {"UPLINK CREATE up SERIES\r\nTS.ADD a 5 1", "UPLINK CREATE up SERIES\r\nTS.ADD a 5 7\r\nTS.ADD a 6 1"},
        {"UPLINK CREATE up SERIES\r\nTS.ADD a 5 1", "UPLINK CREATE up SERIES\r\nTS.ADD a 5 1\r\nTS.MADD a 2 1 a 6 1"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        char held[CURSOR_MAX], cursor[CURSOR_MAX];
        trial *first = open_trial(SK_LEVEL_6, cases[i][0]), *second = open_trial(SK_LEVEL_6, cases[i][1]);
        read_batch(say(first, "UPLINK NEXT up"), held);
        assert_string_equal(read_batch(say(second, "UPLINK NEXT up AFTER %s", held), cursor), "");
        assert_string_equal(cursor, held);
        second->d.context.level = SK_LEVEL_5; // as in an entry, which older replicas apply too
        assert_int_equal(say(second, "UPLINK NEXT up AFTER %s", held)->type, SK_RESP_FAILURE);
        close_trial(first);
        close_trial(second);
    }
}

static void after_waits_for_newer_records(void **state)
{
    talk *t = *state;
    char line[256];
    ASK(AT1, "UPLINK CREATE up SERIES\r\nTS.ADD s 5 1", "OK 5");
    snprintf(line, sizeof line, "UPLINK NEXT up BLOCK 0 AFTER %s",
             strstr(talk_ask(t, AT2, "UPLINK NEXT up"), "cursor ") + strlen("cursor "));
    BLOCKS(AT2, line);
    ASK(AT1, "TS.ADD s 6 2", "6");
    assert_non_null(strstr(talk_answer(t, AT2), " 6 2 cursor"));
    talk_begins(talk_ask(t, AT2, "UPLINK NEXT up AFTER 1.x"), "-ERR this is no cursor");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        TALK_TEST(U02_a_cursor_is_good_once),
        TALK_TEST(next_waits_for_records),
        TALK_TEST(trim_waits_for_every_uplink),
        TALK_TEST(old_records_are_counted),
        TALK_TEST(wrong_definitions_are_refused),
        TALK_TEST(series_need_the_right_to_their_space),
        TALK_TEST(series_follow_their_makers_rights),
        TALK_TEST(many_series),
        TALK_TEST(after_waits_for_newer_records),
        cmocka_unit_test(after_gives_each_record_once),
        cmocka_unit_test(after_does_not_vouch_for_what_has_changed),
        TALK_TEST(a_batch_that_changes_on_its_way_is_confirmed),
        cmocka_unit_test(a_backlog_goes_in_the_order_of_time),
        cmocka_unit_test(late_samples_do_not_bring_the_whole_series),
        cmocka_unit_test(a_row_stays_until_its_series_or_its_uplink_goes),
        cmocka_unit_test(rows_stay_only_while_they_are_few),
        cmocka_unit_test(cold_and_warm_machines_reach_one_digest),
        cmocka_unit_test(rejected_samples_can_be_sent_again),
        cmocka_unit_test(rejected_entries_can_be_sent_again),
        cmocka_unit_test(what_is_set_aside_is_bounded),
        cmocka_unit_test(U02_a_cursor_of_a_lost_history_is_out_of_date),
        cmocka_unit_test(U01_every_record_arrives_or_is_counted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
