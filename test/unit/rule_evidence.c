// One rule, drawn from a small grammar, works a pump by two probes. They pause, fail, come back in any order, and send
// readings ahead of time and late, and the site restarts. The pump's commands are held against what has truly happened.
// In a second history four probes have a poor radio, and the rule must still come to an end.
// rule_switching.c has orders and changes of definition instead.
//
//     test-unit-rule_evidence [FIRST_SEED [COUNT]]
#include "base/prng.h"
#include "server/command/command.h"
#include "test/support/timed_node.h"

enum { PROBES = 2, ROUNDS = 8, HISTORIES = 16, TEXT_SIZE = 300 };
enum { LOW = 30, HIGH = 95, LOOK_BACK_MS = 2 * 60 * 1000, FOR_MS = 40 * 1000, TICK_MS = 5000 };

// What a probe's series gives while it is low or high. A meter counts 100 a minute, or stands.
static const struct term {
    const char *text, *flags; // the second are those of a plain rule
    double low, high;
    enum { LEVEL, METER, AMOUNT } kind; // an amount grows with the number of readings
    bool is_instant;
} terms[] = {
    {"x", "", LOW, HIGH, LEVEL, true},
    {"(2 * x - x)", "", LOW, HIGH, LEVEL, true},
    {"((x + x offset 2m) / 2)", "", LOW, HIGH, LEVEL, false},
    {"avg_over_time(x[2m])", "", LOW, HIGH, LEVEL, false},
    {"max_over_time(x[2m])", "", LOW, HIGH, LEVEL, false},
    {"min_over_time(x[2m])", "", LOW, HIGH, LEVEL, false},
    {"avg_over_time(x[2m:10s])", "", LOW, HIGH, LEVEL, false},
    {"sum_over_time(x[2m])", "", LOW, HIGH, AMOUNT, false},
    {"increase(x[2m])", "", 0, 200, METER, false},
    {"(120 * rate(x[2m]))", "", 0, 200, METER, false},
    {"delta(x[2m])", "", 0, 200, METER, false},
    {"(120 * deriv(x[2m]))", "", 0, 200, METER, false},
    {"(x - x offset 2m)", "", 0, 200, METER, false},
    {"(max_over_time(x[2m]) - min_over_time(x[2m]))", "", 0, 180, METER, false},
    {"x", " CHANGE 2m", 0, 200, METER, false},
    {"x", " WINDOW 120000 AGGREGATION range", 0, 180, METER, false},
    {"x", " WINDOW 120000 EVERY 20000 AGGREGATION avg", LOW, HIGH, LEVEL, false},
    {"x", " WINDOW 120000 EVERY 20000 AGGREGATION max", LOW, HIGH, LEVEL, false},
    {"x", " WINDOW 120000 EVERY 20000 AGGREGATION sum", LOW, HIGH, AMOUNT, false},
};

enum across { EACH, MAX, MIN, AVG, SUM, COUNT, ACROSS };
enum joint { ALONE, AND, OR, UNLESS, JOINTS };

// The last one is the contact of a joint, which is 0 or 100.
typedef struct probe {
    bool is_high, sends_errors;
    double total;
    int64_t next_ms, silent_until;
} probe;

typedef struct history {
    uint64_t seed;
    sk_prng random;
    sk_buffer story;
    char position[64]; // in the stream of commands
    int64_t told_ms;   // the story has come so far

    const struct term *term;
    enum joint joint;
    bool is_below;  // the condition compares with <
    int needed;     // so many probes must be on that side
    bool is_of_any; // one suffices, whatever has become of the other
    bool cuts_out;  // else it starts the pump
    int period_ms, for_ms;
    probe probes[PROBES + 1];
    int64_t stray_ms, late_ms; // the times of the last readings of each kind

    bool runs, has_started;
    bool is_stopped;     // by a person, and nothing has truly changed since
    bool may_be_stopped; // or the change may have been hidden
} history;

// ---- The site ----

static int draw(history *self, int count)
{
    return (int)sk_prng_below(&self->random, (uint64_t)count);
}

__attribute__((format(printf, 2, 3))) static void command(history *self, const char *format, ...)
{
    char line[2 * TEXT_SIZE];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    if (true_ms() > self->told_ms + 500)
        sk_buffer_printf(&self->story, "wait %" PRId64 "ms\n", true_ms() - self->told_ms);
    if (true_ms() > self->told_ms + 500) self->told_ms = true_ms();
    sk_buffer_printf(&self->story, "> %s\n", line);
    MUST("%s", line);
}

static void take_commands(history *self)
{
    char request[100];
    snprintf(request, sizeof request, "XRANGE sent %s +", self->position);
    sk_resp_value sent = ask_value(&site.w, &site.client, request);
    for (size_t i = 0; i < sent.count; i++) {
        sk_slice id = sk_resp_item(&sent.items[i], 0)->text;
        bool runs = sk_slice_equal_nocase(sk_resp_field(sk_resp_item(&sent.items[i], 1), "payload")->text, "on");
        snprintf(self->position, sizeof self->position, "(%.*s", (int)id.size, (const char *)id.data);
        self->has_started |= runs && !self->runs;
        self->runs = runs;
        command(self, "MQTT PUBLISH stat/pump %s", runs ? "ON" : "OFF");
    }
    sk_resp_value_deinit(&sent);
}

static double value_of(const history *self, int index)
{
    const probe *one = &self->probes[index];
    if (index == PROBES) return one->is_high ? 100 : 0;
    return self->term->kind == METER ? one->total : one->is_high ? HIGH : LOW;
}

static void let_water_flow(history *self, int64_t ms)
{
    for (probe *one = self->probes; one < self->probes + PROBES; one++) one->total += one->is_high * (double)ms / 600;
}

static void pass_time(history *self)
{
    run_when_due(&site.w, TICK_MS * SK_MS);
    let_water_flow(self, TICK_MS);
    take_commands(self);
}

static void tick(history *self)
{
    pass_time(self);
    for (int i = 0; i < PROBES + (self->joint != ALONE); i++) {
        probe *one = &self->probes[i];
        if (one->next_ms > true_ms()) continue;
        one->next_ms = true_ms() + self->period_ms - TICK_MS / 2;
        if (one->silent_until <= true_ms()) command(self, "TS.ADD s%d * %.1f", i, value_of(self, i));
        else if (one->sends_errors) command(self, "TS.ADD s%d * -999", i);
    }
}

static void wait_until(history *self, int64_t ms)
{
    while (true_ms() < ms) tick(self);
}

static bool is_told(void)
{
    const char *trouble = strstr(say("DEVICE ORDERS pump"), "trouble\r\n$");
    return trouble && trouble[strlen("trouble\r\n$")] != '0';
}

// ---- The rule, and the truth ----

static bool holds(const history *self)
{
    int count = 0;
    bool gate = self->probes[PROBES].is_high;
    for (int i = 0; i < PROBES; i++) count += self->probes[i].is_high != self->is_below;
    bool own = count >= self->needed;
    return self->joint == ALONE ? own : self->joint == OR ? own || gate : own && gate == (self->joint == AND);
}

// The limit, as a part of the way from low to high. It is well clear of each steady value.
static double draw_across(history *self, enum across across)
{
    bool is_mean = across == AVG || across == SUM;
    self->needed = is_mean || across == COUNT               ? 1 + draw(self, PROBES)
                   : across == (self->is_below ? MAX : MIN) ? PROBES
                                                            : 1;
    if (!is_mean) return draw(self, 2) ? 0.3 : 0.65;
    return (self->needed == PROBES) != self->is_below ? 0.72 : 0.25;
}

static void create_rule(history *self)
{
    static const char *const names[] = {"", "max", "min", "avg", "sum", "count"};
    static const char *const joints[] = {"", " and on () gate > 50", " or gate > 50", " unless on () gate > 50"};
    const struct term *term = self->term;
    enum across across = *term->flags || !draw(self, 3) ? EACH : (enum across)draw(self, ACROSS);
    self->joint = *term->flags || draw(self, 4) ? ALONE : (enum joint)draw(self, JOINTS);
    self->is_below = !draw(self, 3);
    double part = draw_across(self, across), scale = across == SUM ? PROBES : 1;
    if (term->kind == AMOUNT) scale *= (double)LOOK_BACK_MS / self->period_ms;
    double limit = scale * (term->low + part * (term->high - term->low)),
           margin = scale * (term->high - term->low) / 25;
    char when[TEXT_SIZE], clear[32] = "";
    const char *sign = self->is_below ? "<" : ">";
    if (across == COUNT) snprintf(when, sizeof when, "count(%s %s %g) > %d", term->text, sign, limit, self->needed - 1);
    else if (across) snprintf(when, sizeof when, "%s(%s) %s %g", names[across], term->text, sign, limit);
    else snprintf(when, sizeof when, "%s %s %g", term->text, sign, limit);
    if (across != COUNT && !self->joint && draw(self, 2))
        snprintf(clear, sizeof clear, " CLEAR %g", self->is_below ? limit + margin : limit - margin);
    self->is_of_any = !self->joint && self->needed == 1 && across != AVG && across != SUM;
    self->for_ms = draw(self, 4) ? 0 : FOR_MS;
    command(
        self,
        "RULE CREATE r WHEN '%s%s'%s%s%s%s%s VALID 0 1e9 SEVERITY %s DESIRE pump '{\"run\":\"%s\"}' '{\"run\":\"%s\"}'",
        when, joints[self->joint], term->flags, clear, self->for_ms ? " FOR 40s" : "", draw(self, 4) ? "" : " KEEP",
        draw(self, 5) ? "" : " UNKNOWN OFF", self->cuts_out && draw(self, 2) ? "critical" : "warning",
        self->cuts_out ? "off" : "on", self->cuts_out ? "on" : "off");
}

// A condition follows a change of what its probes measure within this time.
static int64_t reaction_ms(const history *self)
{
    int windows = self->term->is_instant ? 0 : *self->term->flags && !strstr(self->term->flags, "EVERY") ? 2 : 1;
    return windows * (LOOK_BACK_MS + 30000) + 2 * self->period_ms + self->for_ms + 2 * TICK_MS;
}

// And after a mishap within this.
static int64_t recovery_ms(const history *self)
{
    return reaction_ms(self) + 4 * (int64_t)self->period_ms + MINUTE;
}

// ---- Rounds ----

static void change(history *self)
{
    self->probes[draw(self, PROBES + (self->joint != ALONE))].is_high ^= true;
    self->is_stopped = false;
}

// Returns when the last is back.
static int64_t silence_probes(history *self, int64_t from_ms, bool silences_all)
{
    static const int seconds[] = {25, 50, 100, 200, 400, 900};
    int64_t until_ms = from_ms, length_ms = (int64_t)seconds[draw(self, sizeof seconds / sizeof *seconds)] * 1000;
    for (probe *one = self->probes; one <= self->probes + PROBES; one++) {
        if (!silences_all && draw(self, 2)) continue;
        one->silent_until = from_ms + length_ms + (int64_t)draw(self, 12) * TICK_MS;
        one->sends_errors = !draw(self, 4);
        if (one->silent_until > until_ms) until_ms = one->silent_until;
    }
    return until_ms;
}

static void cut_power(history *self)
{
    int64_t ms = draw(self, 2) ? 5000 : (1 + draw(self, 20)) * MINUTE;
    sk_buffer_printf(&self->story, "power-cut %" PRId64 "ms\n", ms);
    site_cut_power((sk_ns)ms * SK_MS);
    let_water_flow(self, ms + 3000);
    self->told_ms = true_ms();
}

static void disturb(history *self, bool changes)
{
    int kind = draw(self, 4);
    int64_t until_ms = kind ? silence_probes(self, true_ms(), kind == 1) : true_ms();
    int64_t length_ms = until_ms - true_ms() + LOOK_BACK_MS;
    int64_t cut_ms = !kind || !draw(self, 3) ? true_ms() + draw(self, (int)length_ms) : 0;
    if (changes) change(self);
    if (cut_ms) wait_until(self, cut_ms);
    if (cut_ms) cut_power(self);
    wait_until(self, until_ms);
    wait_until(self, true_ms() + recovery_ms(self));
}

// The first is true when it is sent, and the probe's next reading outranks it. The second was true long ago.
static void send_out_of_time(history *self)
{
    int index = draw(self, PROBES);
    if (draw(self, 3) && self->stray_ms < true_ms()) {
        self->stray_ms = true_ms() + 2 * recovery_ms(self) + draw(self, 5 * MINUTE);
        command(self, "TS.ADD s%d %" PRId64 " %.1f", index, self->stray_ms, value_of(self, index));
        wait_until(self, true_ms() + self->period_ms + TICK_MS);
    } else {
        command(self, "TS.ADD s%d %" PRId64 " %d", index, self->late_ms -= MINUTE, draw(self, 2) ? LOW : HIGH);
    }
}

// While one probe is dead at a harmless value, the other begins and ends the condition. NULL: no promise is broken.
static const char *outlive_probe(history *self)
{
    probe *dead = &self->probes[0], *live = &self->probes[1];
    const char *broken = NULL;
    dead->silent_until = INT64_MAX;
    dead->sends_errors = !draw(self, 4);
    wait_until(self, true_ms() + (int64_t)draw(self, 10) * MINUTE);
    for (int i = 0; i < 4 && !broken; i++) {
        live->is_high ^= true;
        wait_until(self, true_ms() + recovery_ms(self));
        if (self->runs && holds(self) == self->cuts_out) broken = "it runs on beside a dead probe";
        if (!self->runs && holds(self) && !self->cuts_out && !self->may_be_stopped)
            broken = "it stands beside a dead probe";
    }
    return broken;
}

// NULL: no promise is broken.
static const char *play_round(history *self)
{
    bool has_held = holds(self), changes = draw(self, 2), is_disturbed = draw(self, 3);
    if (!draw(self, 4)) {
        command(self, "DEVICE DESIRE pump '{\"run\":\"off\"}'");
        tick(self);
        self->is_stopped = self->may_be_stopped = true;
    }
    self->has_started = false;
    if (!draw(self, 4)) send_out_of_time(self);
    int64_t began_ms = true_ms();
    if (is_disturbed) disturb(self, changes);
    else if (changes) change(self);
    if (!is_disturbed) wait_until(self, true_ms() + reaction_ms(self));
    if (self->stray_ms + recovery_ms(self) > began_ms && self->stray_ms < true_ms()) {
        wait_until(self, self->stray_ms + recovery_ms(self));
        is_disturbed = true;
    }
    bool should_run = holds(self) != self->cuts_out;
    if (self->has_started && self->is_stopped) return "it was started though somebody had stopped it";
    if (self->has_started && self->cuts_out && has_held && holds(self)) return "it was started against the cut-out";
    if (self->runs && !should_run) return "it runs on";
    if (holds(self) && !strstr(say("ALARM LIST"), "\nfiring\r")) return "the alarm is missed";
    if (!is_disturbed && has_held != holds(self)) self->may_be_stopped = false;
    if (self->runs) self->may_be_stopped = false;
    if (should_run && !self->runs && !self->may_be_stopped && !(is_disturbed && is_told())) return "it stands";
    self->may_be_stopped |= should_run && !self->runs;
    return NULL;
}

static void add_pump(history *self)
{
    if (draw(self, 2)) command(self, "SPACE ALTER default OPTION promql sensors");
    command(self, "MQTT LINK cmnd/pump STREAM sent MAXLEN 1000");
    command(self, "DEVICE ADD pump");
    command(self, "DEVICE ENTITY pump run TYPE state TOPIC stat/pump COMMAND cmnd/pump SEND on ON SEND off OFF");
    command(self, "MQTT PUBLISH stat/pump OFF");
}

static void prepare(history *self)
{
    self->term = &terms[draw(self, sizeof terms / sizeof *terms)];
    self->cuts_out = draw(self, 2);
    self->period_ms = 10000 * (1 + draw(self, 3));
    add_pump(self);
    for (int i = 0; i <= PROBES; i++) {
        command(self, "TS.CREATE s%d DUPLICATE_POLICY LAST LABELS __name__ %s place p%d", i, i < PROBES ? "x" : "gate",
                i);
        self->probes[i] = (probe){.is_high = draw(self, 2), .total = 1000, .next_ms = true_ms() + draw(self, 20000)};
    }
    self->joint = AND; // so that the gate reports too
    wait_until(self, true_ms() + 2 * LOOK_BACK_MS);
    create_rule(self);
    wait_until(self, true_ms() + recovery_ms(self));
    self->may_be_stopped = !self->runs;
}

static void conclude(history *self, const char *broken)
{
    // As a case of test/script/alarms.
    if (broken) fprintf(stderr, "%.*s", (int)self->story.size, (const char *)self->story.data);
    sk_buffer_deinit(&self->story);
    if (broken) fail_msg("seed %" PRIu64 ": %s", self->seed, broken);
}

static void promises_are_kept(void **state)
{
    history *self = *state;
    const char *broken = NULL;
    self->told_ms = true_ms();
    prepare(self);
    for (int i = 0; !broken && i < ROUNDS; i++) {
        sk_buffer_printf(&self->story, "# Round %d. The condition %s.\n", i, holds(self) ? "holds" : "does not hold");
        broken = play_round(self);
    }
    if (!broken && self->is_of_any && !holds(self) && self->stray_ms < true_ms() && !self->is_below)
        broken = outlive_probe(self);
    conclude(self, broken);
}

// ---- Poor radios ----

enum { RADIOS = 4, LONG_LOOK_BACK_MS = 15 * 60 * 1000 };

// Each holds while its probes are high, and is false once they have been low for the look-back.
static const struct long_term {
    const char *when;
    bool is_meter, is_level;
} long_terms[] = {
    {"'avg(avg_over_time(x[15m])) > 60'", false, true},
    {"'max(max_over_time(x[15m])) > 60'", false, true},
    {"'x > 60' WINDOW 900000 EVERY 60000 AGGREGATION avg", false, true},
    {"'max(increase(x[15m])) > 300'", true, false},
    {"'x > 300' CHANGE 15m", true, false},
};

typedef struct radios {
    const struct long_term *term;
    enum radio_kind { LOSES, BURSTS, IS_IRREGULAR, DIES, RADIO_KINDS } kind;
    int loss; // in percent
    probe probes[RADIOS];
    int sent[RADIOS];
} radios;

static int next_interval_ms(history *self, const radios *all, int index)
{
    if (all->kind == BURSTS) return all->sent[index] % 5 ? TICK_MS : 280000;
    return all->kind == IS_IRREGULAR ? 10000 + draw(self, 1 + draw(self, 290000)) : 60000;
}

static void tick_radios(history *self, radios *all)
{
    pass_time(self);
    for (int i = 0; i < RADIOS; i++) {
        probe *one = &all->probes[i];
        one->total += one->is_high * (double)TICK_MS / 600;
        if (one->next_ms > true_ms() || one->silent_until) continue;
        all->sent[i]++;
        one->next_ms = true_ms() + next_interval_ms(self, all, i) - TICK_MS / 2;
        double value = all->term->is_meter ? one->total : one->is_high ? HIGH : LOW;
        if (draw(self, 100) >= all->loss) command(self, "TS.ADD s%d * %.1f", i, value);
    }
}

static void run_radios(history *self, radios *all, int64_t ms)
{
    for (int64_t until_ms = true_ms() + ms; true_ms() < until_ms;) tick_radios(self, all);
}

// The condition is false at the latest when each probe has been low for the look-back, and has reported. A stop, and the
// end of a level, are due within ten minutes of that. For any other end somebody may be told. NULL: no promise is broken.
static const char *await_end(history *self, radios *all)
{
    const int64_t margin_ms = 10 * MINUTE;
    bool may_wait = self->cuts_out && (!all->term->is_level || all->kind == DIES), was_told = false;
    for (probe *one = all->probes; one < all->probes + RADIOS; one++) one->is_high = false;
    run_radios(self, all, LONG_LOOK_BACK_MS + 5 * MINUTE);
    for (int64_t until_ms = true_ms() + margin_ms; self->runs != self->cuts_out && true_ms() < until_ms;) {
        tick_radios(self, all);
        was_told = is_told();
    }
    if (self->runs == self->cuts_out) return NULL;
    if (!may_wait) return self->runs ? "it runs on" : "it stands";
    return was_told ? NULL : "it stands, and nobody is told";
}

static void waits_are_bounded_or_told(void **state)
{
    history *self = *state;
    radios all = {&long_terms[draw(self, sizeof long_terms / sizeof *long_terms)],
                  .kind = (enum radio_kind)draw(self, RADIO_KINDS)};
    bool is_plain = all.term->when[1] == 'x'; // and then a dead probe's last window stays
    self->told_ms = true_ms();
    self->cuts_out = draw(self, 2) || all.kind == DIES;
    if (all.kind == DIES && is_plain) all.kind = LOSES;
    if (all.kind == LOSES) all.loss = 10 + draw(self, 11);
    add_pump(self);
    for (int i = 0; i < RADIOS; i++) {
        command(self, "TS.CREATE s%d%s LABELS __name__ x place p%d", i, all.kind == DIES ? " HOLD 6h" : "", i);
        all.probes[i] = (probe){.is_high = true, .total = 1000, .next_ms = true_ms() + draw(self, 60000)};
    }
    all.probes[0].is_high = all.kind != DIES; // or its hold would rightly keep the condition true
    run_radios(self, &all, 2 * LONG_LOOK_BACK_MS);
    command(self, "RULE CREATE r WHEN %s%s SEVERITY %s DESIRE pump '{\"run\":\"%s\"}' '{\"run\":\"%s\"}'",
            all.term->when, draw(self, 3) ? "" : " UNKNOWN OFF", draw(self, 2) ? "critical" : "warning",
            self->cuts_out ? "off" : "on", self->cuts_out ? "on" : "off");
    run_radios(self, &all, 10 * MINUTE);
    all.probes[0].silent_until = all.kind == DIES ? INT64_MAX : 0;
    conclude(self, self->runs == self->cuts_out ? "it has not followed its first word" : await_end(self, &all));
}

int main(int argc, char **argv)
{
    uint64_t first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    uint64_t count = argc > 2 ? strtoull(argv[2], NULL, 10) : argc > 1 ? 1 : HISTORIES;
    int failed = 0;
    for (uint64_t seed = first; seed < first + count; seed++) {
        history one = {.seed = seed, .late_ms = EPOCH - DAY / 4, .position = "-"};
        sk_prng_init(&one.random, seed);
        history other = one;
        const struct CMUnitTest tests[] = {
            {"promises_are_kept", promises_are_kept, site_open, site_close, &one},
            {"waits_are_bounded_or_told", waits_are_bounded_or_told, site_open, site_close, &other}};
        failed += cmocka_run_group_tests(tests, NULL, NULL);
    }
    return failed != 0;
}
