// A gateway's own space takes readings while it is cut off, whoever has lost power. They are checked against true times.
#include <inttypes.h>
#include <stdlib.h>
#include "test/support/site_owner.h"

enum { GATEWAY = 3, HOUR_MS = 3600 * 1000, READINGS_MAX = 16 };

static const int64_t day_ms = (int64_t)24 * HOUR_MS, year_ms = (int64_t)365 * 24 * HOUR_MS;

// A story has a letter for each event:
//
//     g, o   the gateway, or the others, lose power        G, O   they start with an old date
//     x, X   the gateway's link fails, or returns          T, U   a time server sets the gateway, or the others
//     w, W   20 seconds pass, or an hour                   H      the owner confirms the time
//     =      a reading that must end at its true time      ?      one that may have the note instead
//     !      a rule must raise its alarm                   ~      one at its true time, even if it has the note
//     m      as =, but the others take it by MQTT    A      the gateway starts with a clock that is ahead
//     s      the gateway stores something else       n      as ?, but the others take it by MQTT
//     d      as n, but from a device                 P, R   the gateway starts half an hour behind, or right
//     f      as ?, but stamped by a node whose guess is three seconds ahead of the space's
//     Y      all clocks leap a year ahead            B, D   the gateway, or the others, start with such a clock
//     F      the owner forces the true time          C      the gateway starts ten minutes ahead
//     z, Z   the gateway hears the others' clocks but not the site's log, or both again
//     q      as z, but the others go on without it   e      the others store something else
//     c      a device reports a change to the gateway               Q      the others start with a right clock
//     y      all clocks leap a day ahead             b, j   the gateway, or the others, start with such a clock
//     v, V   the site tells that its clocks are behind, or it does not
//     k      its value has been known ever since                    l      an outage has ended it
static const char *const stories[][2] = {
    {"all return together", "= goW GO =!= TU =!"},
    {"the link returns after the confirmation", "= goWx GO =!= U = X = T =!"},
    {"the link returns after the owner's word", "= goWx GO = H = X =!"},
    {"the link returns before the confirmation", "= goWx GO = X =! TU ="},
    {"the gateway is back first", "= goW G =w= O =! H ="},
    {"the site's guess is behind the gateway's", "= goWx G ?w? O X ?!w= H =!"},
    {"a stamp is ahead of its entry when a lower guess comes", "= goWx G ?ww O f X H ="},
    {"the site's guess is ahead of the gateway's", "= goWx Ow G ? X =! H ="},
    {"only the gateway loses power", "= gxww G =!= X =!"},
    {"only the gateway loses power, without a time server", "= goW GOH = gxww G = X =!"},
    {"the others keep readings for it", "= gx mwmwm G m=wm X m="},
    {"the gateway has a time server of its own", "= goWx G = T = O X =!"},
    {"the gateway loses power twice", "= goWx G ? gW G = OU X ="},
    {"the gateway is off at the confirmation", "= goW GO ? g Uw G ="},
    {"the gateway is cut off at the confirmation", "= goW GO = x H = X ="},
    {"the confirmation is late", "= goWx G ?W? OU X =!"},
    {"nobody confirms", "= goWx GO ? X ?!"},
    {"the first reading comes under the guess", "goWx G ? = OU X ="},
    {"the gateway has stored later times than the site", "= w=w= goW GO =!= H ="},
    {"the gateway keeps its power and its time server", "= goW GOTU = ox ==w=w= O = X =!= U ="},
    {"the gateway keeps its power and the owner's time", "= goW GOH = ox ======w= O = X ==!= H ="},
    {"the gateway keeps its power, and is idle", "= goW GOH ~ oxww O X =! H ="},
    {"the gateway's own clock confirms nothing", "= gx Awwwwwws n owws O X ? H ~"},
    {"guessed readings wait through the confirmation", "= goW GO x mwmwmwmwm U Xw m"},
    {"guessed readings reach a gateway that is sure", "= oxwwwws O nwn Xw m U m"},
    {"the gateway restarts under the guess", "=m goW GO ?n g w G =m H =m"},
    {"a device's guessed reading reaches such a gateway", "= oxwwwws Ows d Xw U m"},
    {"a plausible date is corrected while the gateway is alone", "= gxW P ?w? T w= X =!"},
    {"the others refute a plausible date", "= gxW P ?w? Xw =!"},
    {"the gateway starts alone with a right clock", "= gxW R =w= Xw =!"},
    {"a leap is undone while the gateway is cut off", "= Y m= x = TU =w= Xw =!"},
    {"a leap is undone while the gateway awaits the site's log", "= Y m= go Dw z B = TU =w= Zw =!"},
    {"the gateway hears late of both a leap and its step back", "= q Y e= TU w = Zww =!"},
    {"a leap is undone after the site has had no leader", "= Y n? goz DB ? TU ?w? Zw =!"},
    {"the gateway misses the step back, and hears of a later outage", "= Y n? x ? TU ?w? owwOU w Xw =!"},
    {"the gateway awaits the step back, and hears of a later outage", "= Y n? go Dw z B ? TU ?w? x Zw owwOU w Xw =!"},
    {"the gateway awaits the step back, and restarts", "= Y n? go Dw z B ? TU ?w? gw R ? Zw =!"},
    {"the gateway awaits the step back, and all lose power", "= Y n? go Dw z B ? TU ?w? go Zww GO ? TU w F w =!"},
    {"a day's leap is undone while the gateway is cut off", "= y m= x = TU =w= Xw =!"},
    {"the gateway misses a day's step back, and hears of a later outage", "= y n? x ? TU ?w? owwOU w Xw =!"},
    {"the gateway's first series comes after a leap, and it misses the step back", "Y ew ? x TU ww owwOU w Xww =w="},
    {"the gateway leaps alone, and is set right while it is off", "= ow y ? gw b w ? gw TU w R Q ww =!"},
    {"a leap is undone while the others are off, and the owner is asked", "= Y n? ow ? TU w ? Q ww v? F w V=!"},
    {"a day's leap is undone after the others have restarted", "= y ew ow Q ww T ww v gw R ww v F w V=!"},
    {"the others restart with an old date, and nothing has leapt", "= ew ow O ww V="},
    {"the gateway starts alone a year ahead", "= gxW B ?w? Xw =!"},
    {"the gateway starts alone a year ahead, and is set right", "= gxW B ?w? T w Xw =!"},
    {"the gateway starts alone a little ahead, after a long outage", "= gxW C ? Xw = ?W ="},
    {"a change is heard while the others are off", "= ow c w Q w k"},
    {"a change is heard before the others are back", "= goW R c w Q w k"},
    {"a change is heard before all lose power, and the gateway is back first", "= w c goW R w Q w l"},
};

typedef struct story {
    site *s;
    bool is_cut;
    size_t count;
    int64_t true_ms[READINGS_MAX];
    char kinds[READINGS_MAX];
} story;

static void set_link(story *self, bool is_cut)
{
    self->is_cut = is_cut;
    for (sk_node_id id = 1; id < GATEWAY; id++) (is_cut ? group_unlink : group_link)(&self->s->g, id, GATEWAY);
}

static enum post withhold_log(group *g, const letter *l)
{
    bool is_log = l->frame.space == SK_SPACE_DEFAULT && l->frame.kind != SK_FRAME_CLOCK;
    return is_log ? POST_LOSE : POST_DELIVER;
}

static enum post withhold_log_from_gateway(group *g, const letter *l)
{
    return l->from == GATEWAY || l->to == GATEWAY ? withhold_log(g, l) : POST_DELIVER;
}

static void befall(story *self, sk_node_id id, char event)
{
    group *g = &self->s->g;
    bool is_gateway = id == GATEWAY;
    if (event == (is_gateway ? 'g' : 'o')) group_stop(g, id);
    if (event == (is_gateway ? 'T' : 'U')) g->nodes[id].wall_error_ms = 0;
    if (event == 'Y') g->nodes[id].wall_error_ms = year_ms;
    if (event == 'y') g->nodes[id].wall_error_ms = day_ms;
    if (!strchr(is_gateway ? "GAPRBCb" : "ODQj", event)) return;
    g->nodes[id].wall_error_ms = event == 'A'          ? 60 * 1000
                                 : event == 'C'        ? HOUR_MS / 6
                                 : event == 'P'        ? -HOUR_MS / 2
                                 : strchr("RQ", event) ? 0
                                 : strchr("BD", event) ? year_ms
                                 : strchr("bj", event) ? day_ms
                                                       : -9 * HOUR_MS;
    group_start(g, id);
    if (self->is_cut) set_link(self, true);
}

static void assert_alarms(site *s)
{
    for (int is_hot = 1; is_hot >= 0; is_hot--) {
        (void)say_to(s, GATEWAY, is_hot ? "TS.ADD gw/boiler * 90" : "TS.ADD gw/boiler * 20");
        group_run(&s->g, 2 * SK_S);
        assert_int_equal(strstr(say_to(s, GATEWAY, "ALARM LIST gw/hot"), "firing") != NULL, is_hot);
    }
}

static void send_from_device(story *self)
{
    char value[24];
    device *probe = &self->s->devices[0];
    join(self->s, probe, 1, false, 0);
    self->true_ms[self->count] = group_wall_ms(&self->s->g);
    self->kinds[self->count] = 'n';
    snprintf(value, sizeof value, "%zu", self->count++);
    publish(probe, (sk_mqtt_publish){sk_slice_text("far"), sk_slice_text(value), .qos = 1});
    step(self->s);
}

static void add_ahead(story *self)
{
    char line[100];
    long long stamp_ms = strtoll(say_to(self->s, GATEWAY, "TS.ADD gw/other * 1") + 1, NULL, 10) + 3000;
    self->true_ms[self->count] = group_wall_ms(&self->s->g);
    self->kinds[self->count] = '?';
    snprintf(line, sizeof line, "TS.ADD gw/t %lld %zu", stamp_ms, self->count++);
    (void)say_to(self->s, GATEWAY, line);
}

static void assert_change(site *s, bool is_known)
{
    const char *reply = say_to(s, GATEWAY, "TS.QUERY 'integrate(door[2h])' NOTES");
    assert_non_null(strstr(reply, "door"));
    assert_int_equal(!strstr(reply, "+gap"), is_known);
}

static void play(story *self, const char *event)
{
    group *g = &self->s->g;
    char line[100];
    for (sk_node_id id = 1; id <= NODES; id++) befall(self, id, *event);
    if (*event == 'x' || *event == 'X') set_link(self, *event == 'x');
    if (*event == 'z' || *event == 'Z') g->post = *event == 'z' ? withhold_log : NULL;
    if (*event == 'q') g->post = withhold_log_from_gateway;
    if (*event == 'e') (void)say_to(self->s, 1, "TS.ADD t * 1");
    if (*event == 'w') group_run(g, 20 * SK_S);
    if (*event == 'W') g->now += (sk_ns)HOUR_MS * SK_MS;
    if (*event == 's') (void)say_to(self->s, GATEWAY, "TS.ADD gw/other * 1");
    if (*event == 'd') send_from_device(self);
    if (*event == 'f') add_ahead(self);
    if (*event == 'c') (void)say_to(self->s, GATEWAY, "TS.ADD gw/door * 2");
    if (strchr("kl", *event)) assert_change(self->s, *event == 'k');
    if (strchr("vV", *event))
        assert_int_equal(!strstr(say_to(self->s, 1, "NODE REPORT"), "clock_behind"), *event == 'V');
    if (*event == '!') assert_alarms(self->s);
    if (strchr("HF", *event)) {
        snprintf(line, sizeof line, "NODE SETTIME %" PRId64 "%s", group_wall_ms(g), *event == 'F' ? " FORCE" : "");
        (void)say_to(self->s, 1, line);
    }
    if (strchr("=?~mn", *event)) {
        self->true_ms[self->count] = group_wall_ms(g);
        self->kinds[self->count] = *event;
        snprintf(line, sizeof line, "%s %zu", strchr("mn", *event) ? "MQTT PUBLISH far" : "TS.ADD gw/t *",
                 self->count++);
        (void)say_to(self->s, strchr("mn", *event) ? 1 : GATEWAY, line);
    }
    if (strchr("GPRBCbjYyOQXTUWH=?~mnc", *event) && event[1] != 'O') group_run(g, 3 * SK_S);
}

static void check_reading(const story *self, size_t index)
{
    char line[100], kind = self->kinds[index];
    const char *key = strchr("mn", kind) ? "gw/far{topic=far}" : "gw/t";
    snprintf(line, sizeof line, "TS.RANGE %s - + FILTER_BY_VALUE %zu %zu", key, index, index);
    const char *reply = say_to(self->s, GATEWAY, line);
    assert_memory_equal(reply, "*1\r", 3);
    int64_t time_ms = strtoll(strchr(reply, ':') + 1, NULL, 10), error_ms = time_ms - self->true_ms[index];
    snprintf(line, sizeof line, "TS.RANGE %s %" PRId64 " %" PRId64 " NOTES", key, time_ms, time_ms);
    bool has_note = strstr(say_to(self->s, GATEWAY, line), "not sure of the time");
    if (has_note && strchr("?n", kind)) return;
    if (llabs(error_ms) > 1000 || (has_note && kind != '~'))
        fail_msg("reading %zu is off by %" PRId64 " ms, %s the note", index, error_ms, has_note ? "with" : "without");
}

static void tell(void **state)
{
    const char *events = *state;
    story self = {.s = open_site(8)};
    (void)say_to(self.s, 1,
                 "SPACE CREATE gw PREFIX gw/ PROTOCOL primary OPTION nodes 3 failover manual promql sensors");
    group_run(&self.s->g, 3 * SK_S);
    (void)say_to(self.s, 1, "TS.ADD t * 1");
    (void)say_to(self.s, 1, "MQTT LINK far SERIES gw/far");
    if (strchr(events, '!')) {
        (void)say_to(self.s, GATEWAY, "TS.ADD gw/boiler * 20 LABELS __name__ boiler");
        (void)say_to(self.s, GATEWAY, "RULE CREATE gw/hot WHEN 'boiler > 60'");
    }
    if (strchr(events, 'c'))
        (void)say_to(self.s, GATEWAY, "TS.CREATE gw/door HOLD CHANGE LABELS __name__ door device door");
    (void)say_to(self.s, GATEWAY, "SET gw/lock me EX 1800");
    for (const char *event = events; *event; event++) play(&self, event);
    for (size_t i = 0; i < self.count; i++) check_reading(&self, i);
    // No step of the time ends it, only an hour in which the gateway runs.
    if (!strstr(events, "?W")) assert_string_equal(say_to(self.s, GATEWAY, "EXISTS gw/lock"), ":1\r\n");
    close_site(self.s);
}

int main(void)
{
    struct CMUnitTest tests[sizeof stories / sizeof *stories];
    for (size_t i = 0; i < sizeof tests / sizeof *tests; i++)
        tests[i] = (struct CMUnitTest){stories[i][0], tell, .initial_state = (void *)stories[i][1]};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
