// A gateway's backlog meets a power cut, a guess and its confirmation, in each order. A probe on the gateway reports ever
// greater values, so they show the readings' order. It becomes hot while the gateway is cut off.
#include <inttypes.h>
#include <stdlib.h>
#include "test/support/site_owner.h"

enum { GATEWAY = 3, READINGS_MAX = 256, HOT = 1000, HOUR_MS = 3600 * 1000 };

typedef struct story {
    const char *name;
    const char *events; // see `happen`
    bool may_have_notes;
} story;

static const story stories[] = {
    {"all off, link before the confirmation", "xog_G..O.h.L!C", true},
    {"all off, link just after it", "xog_GO....h....CL", false},
    {"all off, link long after it", "xog_GO.h.C.......L", false},
    {"all off for hours, link just after it", "xog=GO.h.CL", false},
    {"gateway on, link before the confirmation", "xo...h.O..L!..C", false},
    {"gateway on, link with it", "xo...h.O..lC", false},
    {"gateway on, link just after it", "xo...h.O..CL", false},
    {"gateway on, link long after it", "xo...h.O.C.......L", false},
    {"gateway on, hot after the link", "xo....O.L.h!C", false},
    {"gateway on, brief cut", "xo.hOL!C", false},
    {"gateway on for hours, link before the confirmation", "xo.=.h.O.L!..C", false},
    {"gateway on for hours, hot after the link", "xo.=.O.L.h!C", false},
    {"gateway on for hours, link just after it", "xo.=.h.O.CL", false},
    {"gateway on, never confirmed", "xo...h.O.L!.....", true},
    {"gateway on, confirmed late", "xo...h.O.L!~.C", true},
    {"gateway off later, link from the start", "xo...h.g_G.lO!C", false},
    {"gateway off later, link before the confirmation", "xo......h.g_O.G.L!C", false},
    {"gateway off later, hot after the link", "xo.=.g=O.G.L.h!C", false},
    {"gateway off later, link just after it", "xo...h.g_OG.CL", false},
    {"cut off in the guess, link with the confirmation", "og_GO.x....h....lC", false},
    {"cut off in the guess, restarted", "og=GO.x.C.h.gGL", false},
    {"cut off in the guess, second cut of all", "og=GO.x.C.h.og_lGO!C", false},
    {"cut off in the guess, second cut of the others", "og=GO.x.C.o..h.O.L!C", false},
    {"cut off in a guess that a second cut ends", "og=GO.x.h.og_lGO!C", true},
    {"silent probe", "xo...h.O.lwwww?C", false},
    {"silent probe, after hours", "xo.=.h.O.lwwww?C", false},
    {"silent probe, confirmed at once", "xo.=.h.O.lwCwww?", false},
    {"silent probe, long before the link", "xo.=.h.=Owlwwww?C", false},
    {"silent probe, behind the guess", "xo.h.wOwwwwwwwwwwwwlwwww?C", false},
    {"cool only in the backlog", "h.xo.c....h.O..L!.....C", false},
    {"cool only in the backlog, silent probe", "h.xo.c....h.O..lwwwwwwww?C", false},
    {"cool only in the backlog, gateway off later", "h.xo.c......h.g_O.G.L!..C", false},
    {"cool only in the backlog, link with the confirmation", "h.xo.c....h.O..lC", false},
    {"hot only in the backlog", "xo...h.c..O.L....aCh", false},
    {"hot only in the backlog, confirmed at once", "xo...h.c..O.lwC.ah", false},
    {"cool again under the guess", "xo.=.h.O.L!c..+h!C", false},
    {"cool again under the guess, gateway off later", "xo.=.h.g=O.G.L!c..+h!C", false},
    {"one alarm under a lead, short step", "xo.=.g_O.G.L.h!c..+C.1h", false},
    {"one alarm under a lead, long step", "xo.=.g=O.G.L.h!c..+C.1h", false},
    {"one alarm under a lead, which lasts", "xo.=.g=O.G.L.h!C.1", false},
    {"second cut while the backlog is ahead", "xo.=.O.L.og_GO.h!C", true},
    {"roaming probe, cool backlog", "xo.=.Orh..lwCwwwwww?1", true},
    {"roaming probe, cool backlog, renamed", "xo.=.Orh..lwmCwwwwww?", true},
    {"roaming probe, cool backlog of a brief cut", "xo......Orh.lwwwwwwwww?Cwwww?1", true},
    {"roaming probe, cool backlog beyond the guess", "xo=.Orh..lwwwwww?C.1", false},
    {"roaming probe, cool again under the guess", "xo.=.Orh.rLc..+hC", true},
    {"roaming probe, cool again after it", "xo.=.Orh..lwCc..+h", true},
    {"roaming probe, hot backlog", "xo.=.Or.rh.lwwww?C", true},
    {"roaming probe, hot backlog, confirmed at once", "xo.=.Or.rh.lwCwww?", true},
    {"roaming probe, backlog starts no fan", "fxo.=.h.Orc..lwCwwwwwws~sh..S", true},
    {"roaming probe, backlog of a brief cut starts no fan", "fxo.h.....Orc.lwwwwwwwwwsCwwwwsh..S", true},
    {"roaming probe, backlog stops a fan", "fxo.=.Orh..Src.lwCwwwwsh", true},
    {"roaming probe, silent beside a hot one", "fnxo.=.Or.lwCNn~nNn..+h", true},
    {"roaming probe, hot backlog beside a cool one", "fnxo.=.h.Orc..lwCnwwns..+h", true},
};

typedef struct boiler {
    site *s;
    bool is_off[NODES + 1], is_cut, is_hot;
    bool is_away, has_roamed; // the probe, to another node
    size_t count;
    int64_t true_ms[READINGS_MAX];
} boiler;

static void report(boiler *b, int count)
{
    for (device *probe = &b->s->devices[0]; count--; run_site(b->s, 5 * SK_S)) {
        if (b->is_off[GATEWAY]) continue;
        char value[24];
        snprintf(value, sizeof value, "%zu", b->count + (b->is_hot ? HOT : 0));
        join(b->s, probe, b->is_away ? 1 : GATEWAY, false, 0);
        uint32_t before = probe->pubacks;
        assert_true(b->count < READINGS_MAX);
        b->true_ms[b->count++] = group_wall_ms(&b->s->g);
        publish(probe, (sk_mqtt_publish){sk_slice_text("edge/t"), sk_slice_text(value), .qos = 1});
        UNTIL(b->s, probe->pubacks > before);
        drop(b->s, probe);
    }
}

static void set_link(boiler *b, bool is_up)
{
    b->is_cut = !is_up;
    for (sk_node_id id = 1; id < GATEWAY; id++) {
        if (!b->is_off[id] && !b->is_off[GATEWAY]) (is_up ? group_link : group_unlink)(&b->s->g, id, GATEWAY);
    }
}

static void set_power(boiler *b, sk_node_id first, sk_node_id last, bool is_on)
{
    for (sk_node_id id = first; id <= last; id++) {
        b->is_off[id] = !is_on;
        b->s->g.nodes[id].wall_error_ms = -24 * HOUR_MS;
        if (is_on) group_start(&b->s->g, id);
        else group_stop(&b->s->g, id);
    }
    if (b->is_cut) set_link(b, false);
    if (is_on) run_site(b->s, 4 * SK_S);
}

static void confirm(site *s)
{
    assert_true(node_of(s, 1)->members.wall.is_guess);
    s->g.nodes[1].wall_error_ms = s->g.nodes[2].wall_error_ms = 0;
    UNTIL(s, !node_of(s, 1)->members.wall.is_guess);
}

static void assert_tripped(site *s)
{
    assert_non_null(strstr(say(s, "ALARM LIST plain"), "plain"));
    assert_non_null(strstr(say(s, "ALARM LIST query"), "query"));
    for (int i = 0; i < 2; i++) {
        const char *off = strstr(say(s, i ? "XRANGE sent2 - +" : "XRANGE sent1 - +"), "\r\nOFF\r\n");
        if (!off || strstr(off, "\r\nON\r\n"))
            fail_msg("heater %d is %s", i + 1, off ? "started again" : "not stopped");
    }
}

static void assert_running(site *s)
{
    assert_non_null(strstr(say(s, "XREVRANGE sent1 + - COUNT 1"), "\r\nON\r\n"));
    assert_non_null(strstr(say(s, "XREVRANGE sent2 + - COUNT 1"), "\r\nON\r\n"));
    (void)say(s, "DEL sent1 sent2");
}

static void assert_fired_once(site *s)
{
    static const char *const events[] = {"plain\r\n$5\r\nevent\r\n$6\r\nfiring",
                                         "query\r\n$5\r\nevent\r\n$6\r\nfiring"};
    for (size_t i = 0; i < 2; i++) {
        const char *first = strstr(say(s, "XRANGE events - +"), events[i]);
        assert_non_null(first);
        if (strstr(first + 1, events[i])) fail_msg("%.5s has fired again", first);
    }
}

static void add_fans(site *s)
{
    static const char *const setup[] = {
        "DEVICE ADD fan1",
        "DEVICE ADD fan2",
        "DEVICE ENTITY fan1 switch COMMAND cmnd/fan1 SEND on ON SEND off OFF",
        "DEVICE ENTITY fan2 switch COMMAND cmnd/fan2 SEND on ON SEND off OFF",
        "MQTT LINK cmnd/fan1 STREAM fan1 MAXLEN 1000",
        "MQTT LINK cmnd/fan2 STREAM fan2 MAXLEN 1000",
        "RULE CREATE fan1 WHEN 't > 999' TO fans DESIRE fan1 '{\"switch\":\"on\"}' '{\"switch\":\"off\"}'",
        "RULE CREATE fan2 WHEN 'max(t) > 999' TO fans DESIRE fan2 '{\"switch\":\"on\"}' '{\"switch\":\"off\"}'"};
    for (size_t i = 0; i < sizeof setup / sizeof *setup; i++) (void)say(s, setup[i]);
    run_site(s, SK_S);
}

static void assert_fans(site *s, bool are_on)
{
    for (int i = 0; i < 2; i++) {
        bool is_on = strstr(say(s, i ? "XREVRANGE fan2 + - COUNT 1" : "XREVRANGE fan1 + - COUNT 1"), "\r\nON\r\n");
        if (is_on != are_on) fail_msg("fan %d is %s", i + 1, is_on ? "on" : "off");
    }
}

// A second probe, which alone decides about the query's fan.
static void report_neighbour(site *s, bool is_hot)
{
    for (int i = 0; i < 3; i++, run_site(s, 5 * SK_S))
        (void)say(s, is_hot ? "TS.ADD other * 2000" : "TS.ADD other * 1 LABELS __name__ t");
    assert_int_equal(strstr(say(s, "XREVRANGE fan2 + - COUNT 1"), "\r\nON\r\n") != NULL, is_hot);
}

static void happen(boiler *b, char event)
{
    switch (event) {
    case 'o':
    case 'O': set_power(b, 1, 2, event == 'O'); break;
    case 'g':
    case 'G': set_power(b, GATEWAY, GATEWAY, event == 'G'); break;
    case 'x':
        set_link(b, false);
        run_site(b->s, 12 * SK_S); // until it takes connections again
        break;
    case 'l': set_link(b, true); break;
    case 'L':
        set_link(b, true);
        report(b, 1);
        break;
    case 'C': confirm(b->s); break;
    case 'r':
        b->is_away = !b->is_away;
        b->has_roamed = true;
        break;
    case 'm':
        (void)say(b->s, "RENAME t{topic=edge/t} away");
        (void)say(b->s, "RENAME away t{topic=edge/t}");
        break;
    case 'f': add_fans(b->s); break;
    case 'n':
    case 'N': report_neighbour(b->s, event == 'N'); break;
    case 's':
    case 'S': assert_fans(b->s, event == 'S'); break;
    case 'h': b->is_hot = true; break;
    case 'c': b->is_hot = false; break;
    case 'w': run_site(b->s, 10 * SK_S); break;
    case '?': assert_tripped(b->s); break;
    case 'a':
        assert_non_null(strstr(say(b->s, "XRANGE events - +"), "plain"));
        assert_non_null(strstr(say(b->s, "XRANGE events - +"), "query"));
        (void)say(b->s, "DEL sent1 sent2");
        break;
    case '1': assert_fired_once(b->s); break;
    case '+': assert_running(b->s); break;
    case '.': report(b, 2); break;
    case '_': b->s->g.now += 40 * SK_S; break;
    case '~': run_site(b->s, 610 * SK_S); break;
    case '=': b->s->g.now += 8 * (sk_ns)HOUR_MS * SK_MS; break;
    default: report(b, 3); assert_tripped(b->s);
    }
}

static void assert_times(boiler *b, bool may_have_notes)
{
    int64_t last_ms = 0;
    bool is_found[READINGS_MAX] = {0};
    for (size_t i = 0; i < b->count; i++) {
        char line[100];
        snprintf(line, sizeof line, "TS.RANGE t{topic=edge/t} %" PRId64 " + COUNT 1", last_ms + 1);
        const char *sample = strchr(say(b->s, line), ':');
        assert_non_null(sample);
        size_t n = strtoul(strchr(sample, '+') + 1, NULL, 10) % HOT;
        if (!b->has_roamed || !may_have_notes) assert_int_equal(n, i);
        assert_true(n < b->count && !is_found[n]);
        is_found[n] = true;
        last_ms = strtoll(sample + 1, NULL, 10);
        if (llabs(last_ms - b->true_ms[n]) < 2000) continue;
        snprintf(line, sizeof line, "TS.RANGE t{topic=edge/t} %" PRId64 " %" PRId64 " NOTES", last_ms, last_ms);
        if (!may_have_notes || !strstr(say(b->s, line), "not sure of the time"))
            fail_msg("reading %zu is off by %" PRId64 " ms", n, last_ms - b->true_ms[n]);
    }
}

static void play(void **state)
{
    const story *one = *state;
    boiler b = {.s = open_site(8)};
    (void)say(b.s, "SPACE CREATE edge PREFIX edge/ PROTOCOL crdt OPTION mqtt yes");
    run_site(b.s, SK_S);
    static const char *const setup[] = {
        "MQTT LINK edge/t SERIES t",
        "DEVICE ADD one",
        "DEVICE ADD two",
        "DEVICE ENTITY one switch COMMAND cmnd/one SEND on ON SEND off OFF",
        "DEVICE ENTITY two switch COMMAND cmnd/two SEND on ON SEND off OFF",
        "MQTT LINK cmnd/one STREAM sent1 MAXLEN 1000",
        "MQTT LINK cmnd/two STREAM sent2 MAXLEN 1000",
        "RULE CREATE plain WHEN 't > 999' TO events SEVERITY critical DESIRE one '{\"switch\":\"off\"}' "
        "'{\"switch\":\"on\"}'",
        "RULE CREATE query WHEN 'max(t) > 999' TO events SEVERITY critical DESIRE two '{\"switch\":\"off\"}' "
        "'{\"switch\":\"on\"}'"};
    for (size_t i = 0; i < sizeof setup / sizeof *setup; i++) (void)say(b.s, setup[i]);
    run_site(b.s, SK_S);
    report(&b, 2);
    for (const char *event = one->events; *event; event++) happen(&b, *event);
    report(&b, 3);
    assert_times(&b, one->may_have_notes);
    assert_tripped(b.s);
    b.is_hot = false;
    report(&b, 4);
    assert_running(b.s);
    close_site(b.s);
}

int main(int argc, char **argv)
{
    if (argc > 1) cmocka_set_test_filter(argv[1]);
    struct CMUnitTest tests[sizeof stories / sizeof *stories];
    for (size_t i = 0; i < sizeof tests / sizeof *tests; i++)
        tests[i] = (struct CMUnitTest){stories[i].name, play, .initial_state = (void *)(uintptr_t)&stories[i]};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
