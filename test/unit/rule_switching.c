// Two rules work a pump through random histories of readings, failures, orders and changes of definition. After each
// mishap the commands that the pump has got are held against what the sensors have truly read.
//
//     test-unit-rule_switching [FIRST_SEED [COUNT]]
#include "base/prng.h"
#include "server/command/command.h"
#include "test/support/timed_node.h"

enum { FILL, HOT, RULES, SENSORS = 2, MISHAPS = 24, HISTORIES = 60, CONDITION_SIZE = 100 };
enum spelling { PLAIN, CALCULATED, WINDOW, OF_ALL, BY_PLACE, SPELLINGS };
enum level { CALM, BETWEEN, ALARMING }; // the middle one meets only a rule's wider limit

static const struct {
    const char *name, *metric, *comparison, *aggregation;
    int limits[2], values[3];
} kinds[RULES] = {{"fill", "tank", "<", "min", {20, 40}, {90, 30, 10}},
                  {"hot", "casing", ">", "max", {80, 60}, {30, 70, 95}}};

typedef struct sensor {
    enum level level;         // of its last reading
    bool is_dead, is_ignored; // the second: its labels match no rule
    bool was_seen_holding;    // by this rule, when it was last alive
    int place, offset;
} sensor;

typedef struct rule {
    sensor sensors[SENSORS];
    bool exists, is_paused, is_wide;
    bool has_held;         // since it was created or brought back
    bool tells_nothing;    // UNKNOWN OFF
    const char *safe_word; // or NULL
    int backlogs;          // a further sensor has sent so many. All its readings are calm, and hours old
    enum spelling spelling;
    int deletion; // in the trash; 0: none
} rule;

typedef struct history {
    uint64_t seed;
    sk_prng random;
    sk_buffer story;
    bool is_set_point, is_by_label, is_upgraded, latches, keeps, waits;
    rule rules[RULES];
    int deletions;
    int64_t
        late_ms; // of the last late reading. Times that kept pace with ours would be those of a clock that is behind
    char position[64]; // in the stream of commands

    bool runs;
    bool is_stopped;     // by a person or a hand, and no condition has begun or ended since
    bool is_repaired;    // a person has stopped it for a time
    bool is_forced;      // a person or a hand has started it, and no rule has stopped it since
    bool is_ordered;     // a person's order may stand
    bool may_be_stopped; // a person or a hand has stopped it, and no command has started it since
    bool may_be_latched;
    bool is_latched; // it has stood while a cut-out of one word held, and nobody has asked for it since

    // Of the last mishap.
    bool was_asked; // a person has started it, or handed it back
    bool is_hasty;  // a rule was changed a moment before it, and may have had a cause in between
    bool has_started;
    int begun, ended; // 1 + the rule whose condition a reading has begun or ended
    int lagged;       // or that has got a backlog
    int failed;       // or that was clear, and has lost a sensor
} history;

// ---- The site ----

static void pass(int64_t ms)
{
    run_when_due(&site.w, (sk_ns)ms * SK_MS);
}

__attribute__((format(printf, 2, 3))) static void command(history *self, const char *format, ...)
{
    char line[500];
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    sk_buffer_printf(&self->story, "> %s\n", line);
    MUST("%s", line);
}

static int draw(history *self, int count)
{
    return (int)sk_prng_below(&self->random, (uint64_t)count);
}

static const char *word(const history *self, bool runs)
{
    return self->is_set_point ? runs ? "true" : "false" : runs ? "\"on\"" : "\"off\"";
}

static void report(history *self, bool runs)
{
    self->runs = runs;
    if (self->is_set_point) command(self, "DEVICE REPORT pump '{\"run\":%s}'", word(self, runs));
    else command(self, "MQTT PUBLISH stat/pump %s", runs ? "ON" : "OFF");
}

static void obey(history *self, bool runs)
{
    self->has_started |= runs && !self->runs;
    self->is_forced &= runs;
    self->may_be_stopped &= !runs;
    report(self, runs);
}

static void take_commands(history *self)
{
    char request[100];
    if (self->is_set_point) {
        const char *twin = strstr(say("DEVICE GET pump"), "desired\r\n");
        const char *desired = twin ? strchr(twin, '{') : NULL;
        if (desired && desired[1] == '"' && (desired[strlen("{\"run\":")] == 't') != self->runs)
            obey(self, !self->runs);
        return;
    }
    snprintf(request, sizeof request, "XRANGE sent %s +", self->position);
    sk_resp_value sent = ask_value(&site.w, &site.client, request);
    for (size_t i = 0; i < sent.count; i++) {
        sk_slice id = sk_resp_item(&sent.items[i], 0)->text;
        snprintf(self->position, sizeof self->position, "(%.*s", (int)id.size, (const char *)id.data);
        obey(self, sk_slice_equal_nocase(sk_resp_field(sk_resp_item(&sent.items[i], 1), "payload")->text, "on"));
    }
    sk_resp_value_deinit(&sent);
}

static void wait_for(history *self, int ms)
{
    pass(ms);
    sk_buffer_printf(&self->story, "wait %dms\n", ms);
    take_commands(self);
}

// Longer than a sensor's hold, the rules' grace and FOR together.
static void let_time_pass(history *self)
{
    static const int seconds[] = {1, 6, 20, 8, 70, 15, 8};
    for (size_t i = 0; i < sizeof seconds / sizeof *seconds; i++) wait_for(self, seconds[i] * 1000);
}

static bool is_told(void)
{
    const char *trouble = strstr(say("DEVICE ORDERS pump"), "trouble\r\n$");
    return trouble && trouble[strlen("trouble\r\n$")] != '0';
}

// ---- The truth ----

static bool meets(const rule *one, const sensor *its)
{
    return its->level >= (one->is_wide ? BETWEEN : ALARMING);
}

typedef struct census {
    int holding, clear, dead, dead_holding; // the first two are live
    int known_holding;                      // of the dead ones
    bool lags;
} census;

// All 0 if the rule does not run.
static census census_of(const history *self, int which)
{
    const rule *one = &self->rules[which];
    census count = {0};
    for (const sensor *its = one->sensors; one->exists && !one->is_paused && its < one->sensors + SENSORS; its++) {
        count.lags = one->backlogs;
        if (its->is_ignored) continue;
        if (its->is_dead) count.known_holding += meets(one, its) && its->was_seen_holding;
        if (its->is_dead) count.dead_holding += meets(one, its);
        *(its->is_dead ? &count.dead : meets(one, its) ? &count.holding : &count.clear) += 1;
    }
    return count;
}

static bool is_clear(census count)
{
    return count.clear && !count.holding && !count.dead && !count.lags;
}

static bool may_start_blindly(const history *self)
{
    const rule *one = &self->rules[FILL];
    census fill = census_of(self, FILL);
    if (one->tells_nothing) return fill.dead_holding;
    return one->exists && one->safe_word && !strcmp(one->safe_word, "on") && !is_clear(fill);
}

static bool is_blind(const history *self, int which)
{
    census count = census_of(self, which);
    bool lags = count.lags && self->lagged == 1 + which;
    return (count.dead || lags) && !count.holding && !self->rules[which].tells_nothing;
}

// NULL: none is broken.
static const char *broken_promise(const history *self)
{
    census fill = census_of(self, FILL), hot = census_of(self, HOT);
    bool is_cut_out = self->rules[HOT].exists && (!is_clear(hot) || self->may_be_latched);
    if (self->has_started && !self->was_asked && !self->is_forced) {
        if (!fill.holding && (self->latches || !(hot.clear || hot.lags)) && !self->is_hasty && !may_start_blindly(self))
            return "it was started without a live cause";
        if (hot.holding && !self->is_hasty) return "it was started against the cut-out";
        if (hot.known_holding && !self->is_hasty) return "the cut-out has ended without a reading";
        if (self->is_latched) return "it was started against a latch";
        if (self->is_repaired) return "it was started during a repair";
        if (self->is_stopped) return "it was started though somebody had stopped it";
    }
    if (self->runs && self->begun == 1 + HOT) return "the cut-out has not gone out";
    if (self->runs && hot.holding && !self->is_forced) return "it runs while the cut-out holds";
    if (self->runs && self->ended == 1 + FILL && !fill.holding && !fill.dead_holding && !self->is_forced &&
        !may_start_blindly(self))
        return "a full tank has not stopped it";
    if (!self->runs && self->begun == 1 + FILL && !self->is_hasty && !is_cut_out && !self->may_be_latched &&
        !self->is_repaired)
        return "an empty tank has not started it";
    if (self->runs && self->failed == 1 + HOT && self->rules[HOT].safe_word) return "the safe word has not stopped it";
    // No connector answers for the set-point, so its orders stay under way.
    if (self->is_set_point || is_told()) return NULL;
    if (self->runs && hot.holding) return "nobody is told that it runs against the cut-out";
    if (is_blind(self, FILL) || is_blind(self, HOT)) return "nobody is told that a rule is blind";
    if (self->is_ordered || self->is_repaired) return NULL;
    // A label names its device only once the rule has held.
    if (self->runs && is_clear(fill) && !self->is_by_label) return "nobody is told that it runs on";
    // A cut-out goes on by a dead sensor's last reading, and UNKNOWN OFF asks not to be told of that death.
    bool is_held_off = hot.holding || (hot.dead_holding && self->rules[HOT].tells_nothing);
    return !self->runs && fill.holding && !is_held_off ? "nobody is told that it stands" : NULL;
}

// ---- Mishaps ----

static void draw_condition(history *self, int which, char out[CONDITION_SIZE])
{
    static const char *const around[SPELLINGS][2] = {
        {"", ""}, {"", " + 0"}, {"avg_over_time(", "[20s])"}, {"(", ")"}, {" by (place) (", ")"}};
    rule *one = &self->rules[which];
    one->spelling = self->is_by_label ? PLAIN : (enum spelling)draw(self, SPELLINGS);
    one->is_wide = !draw(self, 3);
    snprintf(out, CONDITION_SIZE, "%s%s%s{used=\"yes\"}%s %s %d",
             one->spelling >= OF_ALL ? kinds[which].aggregation : "", around[one->spelling][0], kinds[which].metric,
             around[one->spelling][1], kinds[which].comparison, kinds[which].limits[one->is_wide]);
}

static void create(history *self, int which)
{
    rule *one = &self->rules[which];
    char when[CONDITION_SIZE], second[32] = "{}";
    draw_condition(self, which, when);
    if (which == FILL || !self->latches) snprintf(second, sizeof second, "{\"run\":%s}", word(self, which == HOT));
    command(self, "RULE CREATE %s WHEN '%s'%s UNKNOWN %s SEVERITY %s DESIRE %s '{\"run\":%s}' '%s' %s%s%s%s%s%s",
            kinds[which].name, when, self->is_upgraded ? "" : " VALID 0 200", one->tells_nothing ? "OFF" : "30s",
            which == HOT ? "critical" : "warning", self->is_by_label ? "{plug}" : "pump", word(self, which == FILL),
            second, self->is_upgraded ? "TO events" : "SWITCHONLY", self->waits ? " FOR 20s" : "",
            one->safe_word ? " SAFE " : "", one->safe_word ? one->safe_word : "",
            self->keeps && which == FILL ? " KEEP" : "", one->exists ? " REPLACE" : "");
    if (!one->exists) self->is_stopped = one->is_paused = false;
    one->exists = true;
}

static void label(history *self, int which, int index)
{
    const sensor *its = &self->rules[which].sensors[index];
    command(self, "TS.ALTER %s%d LABELS __name__ %s place p%d%d plug pump used %s", kinds[which].metric, index,
            kinds[which].metric, index, its->place, its->is_ignored ? "no" : "yes");
}

static void read_sensor(history *self, int which, int index, enum level level)
{
    rule *one = &self->rules[which];
    sensor *its = &one->sensors[index];
    census before = census_of(self, which);
    bool has_met = meets(one, its), was_alive = !its->is_dead;
    command(self, "TS.ADD %s%d * %d", kinds[which].metric, index, kinds[which].values[level] - its->offset);
    // A longer hold also fills the gap with the old value, so the gap must first have left the window.
    if (its->is_dead && one->spelling == WINDOW) wait_for(self, 21000);
    if (its->is_dead) command(self, "TS.ALTER %s%d HOLD 10d", kinds[which].metric, index);
    its->level = level;
    its->is_dead = false;
    if (has_met == meets(one, its) || its->is_ignored) return;
    self->is_stopped = false;
    if (!one->exists || one->is_paused) return;
    // A rule that is new to a sensor need not know that it has held.
    bool knows = was_alive ? !self->is_hasty : its->was_seen_holding && !self->is_hasty;
    if (has_met && (knows || (!census_of(self, which).dead && !before.lags && !(self->is_hasty && self->is_by_label))))
        self->ended = 1 + which;
    // A condition that begins while it looks back on a gap ends nobody's stop.
    if (which == FILL && !was_alive && one->spelling == WINDOW && self->may_be_stopped) return;
    if (!has_met && !before.holding && !before.dead_holding) self->begun = 1 + which;
}

static void fail_sensor(history *self, int which, int index)
{
    if (is_clear(census_of(self, which)) && !self->rules[which].sensors[index].is_ignored && !self->is_hasty &&
        !self->is_by_label)
        self->failed = 1 + which;
    command(self, "TS.ALTER %s%d HOLD 1m", kinds[which].metric, index);
    if (!self->is_upgraded && !draw(self, 3)) command(self, "TS.ADD %s%d * -999", kinds[which].metric, index);
    self->rules[which].sensors[index].is_dead = true;
}

static void correct_sensor(history *self, int which, int index)
{
    sensor *its = &self->rules[which].sensors[index];
    enum level level = (enum level)draw(self, 3);
    if (its->is_dead) return;
    its->offset += kinds[which].values[level] - kinds[which].values[its->level];
    command(self, "TS.ALTER %s%d OFFSET %d", kinds[which].metric, index, its->offset);
    its->level = level;
    wait_for(self, 15000);
    read_sensor(self, which, index, level);
}

static void send_backlog(history *self, int which)
{
    const char *metric = kinds[which].metric;
    for (int i = 0; i < 2; i++) {
        command(self, "TS.ADD %sx %" PRId64 " %d HOLD 10d LABELS __name__ %s place px plug pump used yes", metric,
                EPOCH - DAY + self->rules[which].backlogs++ * 10 * MINUTE, kinds[which].values[CALM], metric);
        wait_for(self, 11000);
    }
    self->lagged = 1 + which;
}

static void disturb_sensor(history *self, int which)
{
    int index = draw(self, SENSORS), kind = draw(self, 14);
    sensor *its = &self->rules[which].sensors[index];
    if (kind < 6) {
        // The casing is mostly cool, or the pump would seldom run.
        read_sensor(self, which, index, which == HOT && draw(self, 2) ? CALM : (enum level)draw(self, 3));
    } else if (kind < 9 && its->is_dead) {
        read_sensor(self, which, index, its->level);
    } else if (kind < 9) {
        fail_sensor(self, which, index);
    } else if (kind == 12) {
        send_backlog(self, which);
    } else if (kind == 13) {
        correct_sensor(self, which, index);
    } else if (kind == 9) {
        command(self, "TS.ADD %s%d %" PRId64 " %d", kinds[which].metric, index, self->late_ms -= MINUTE,
                kinds[which].values[its->level ? CALM : ALARMING]);
    } else {
        bool has_held = self->rules[which].exists && !its->is_ignored && meets(&self->rules[which], its);
        if (draw(self, 2)) its->is_ignored = !its->is_ignored;
        else its->place++;
        // Even a cut-out of two words latches if an edit takes away the sensor by which it holds.
        self->may_be_latched |= which == HOT && has_held && its->is_ignored;
        its->was_seen_holding = false;
        label(self, which, index);
    }
}

static void change_rule(history *self, int which)
{
    rule *one = &self->rules[which];
    const char *name = kinds[which].name;
    char when[CONDITION_SIZE];
    int kind = draw(self, 8);
    if (!one->exists && kind < 5) {
        command(self, "RULE UNDO %s %d", name, one->deletion);
        one->exists = true;
        self->may_be_stopped |= !self->runs; // nobody knows what was done while the rule was away
    } else if (!one->exists || kind == 0) {
        create(self, which);
    } else if (kind < 4) {
        draw_condition(self, which, when);
        command(self, "RULE ALTER %s WHEN '%s'", name, when);
    } else if (kind < 6 || one->is_paused) {
        one->is_paused = !one->is_paused;
        command(self, "RULE %s %s", one->is_paused ? "PAUSE" : "RESUME", name);
    } else {
        command(self, "RULE DROP %s", name);
        one->deletion = ++self->deletions;
        one->exists = false;
        one->has_held = false;
        // Only a rule that stops may begin by a dead sensor's last value, so only that knows what its namesake saw.
        for (int i = 0; which == FILL && i < SENSORS; i++) one->sensors[i].was_seen_holding = false;
        // A latch goes with the last rule that names the pump.
        const rule *other = &self->rules[which == FILL ? HOT : FILL];
        self->is_latched &= other->exists && (other->has_held || !self->is_by_label);
    }
}

static void give_order(history *self)
{
    int kind = draw(self, 6);
    if (kind >= 4 && !strstr(say("DEVICE ORDERS pump"), "wishes")) return;
    if (kind < 4 && self->is_repaired) { // neither ends the repair
        (void)say("DEVICE DESIRE pump '{\"run\":%s}'", word(self, kind == 3));
        take_commands(self);
        return;
    }
    if (kind == 5) command(self, "DEVICE DESIRE pump '{\"run\":null}' FOR 0");
    else command(self, "DEVICE DESIRE pump '{\"run\":%s}'%s", word(self, kind == 3), kind == 4 ? " FOR 9h" : "");
    self->is_stopped = kind < 3;
    self->may_be_stopped = kind < 3;
    self->is_repaired = kind == 4;
    self->is_ordered = kind != 5;
    self->was_asked = kind == 3 || kind == 5;
    // A paused query latches for an edit only when it is resumed.
    self->may_be_latched &= kind != 5 || self->latches || self->rules[HOT].is_paused;
    take_commands(self);
    self->is_forced = kind == 3 || (self->is_forced && self->runs);
}

// A plug that restarts looks the same as a hand that stops it.
static void switch_at_device(history *self)
{
    bool has_run = self->runs;
    if (self->is_set_point) return;
    self->is_stopped = has_run && !self->keeps && !self->is_forced && census_of(self, FILL).holding;
    self->is_forced = !has_run;
    self->may_be_stopped |= has_run;
    report(self, !has_run);
}

static void note_latch(history *self)
{
    census hot = census_of(self, HOT);
    self->may_be_latched |= self->latches && (hot.holding || hot.dead_holding);
}

static void note_holding(history *self)
{
    for (rule *one = self->rules; one < self->rules + RULES; one++) {
        for (sensor *its = one->sensors; its < one->sensors + SENSORS; its++) {
            bool holds = one->exists && !its->is_ignored && meets(one, its);
            its->was_seen_holding = holds && (its->is_dead ? its->was_seen_holding : !one->is_paused);
            one->has_held |= its->was_seen_holding;
        }
    }
}

static void make_mishap(history *self)
{
    int kind = draw(self, 40), which = draw(self, 3) ? FILL : HOT;
    self->was_asked = self->has_started = false;
    self->begun = self->ended = self->lagged = self->failed = 0;
    self->is_hasty = kind < 32 && !draw(self, 5);
    if (self->is_hasty) {
        change_rule(self, which);
        note_latch(self);
        wait_for(self, draw(self, 2) ? 1 + draw(self, 200) : 10000);
    }
    if (kind < 19) disturb_sensor(self, which);
    else if (kind < 32) change_rule(self, which);
    else if (kind < 37) give_order(self);
    else if (kind < 39) switch_at_device(self);
    else {
        sk_buffer_append_text(&self->story, "power-cut 1m\n");
        site_cut_power(60 * SK_S);
    }
    note_latch(self);
}

// ---- A history ----

static void prepare(history *self)
{
    self->is_set_point = !draw(self, 4);
    self->is_by_label = !draw(self, 4);
    self->latches = draw(self, 2);
    self->is_upgraded = !draw(self, 5);
    self->keeps = !self->is_upgraded && !draw(self, 4);
    self->waits = !draw(self, 3);
    command(self, "SPACE ALTER default OPTION promql sensors");
    command(self, "MQTT LINK cmnd/pump STREAM sent MAXLEN 1000");
    command(self, "DEVICE ADD pump%s", self->is_set_point ? " VIA modbus:line" : "");
    if (self->is_set_point)
        command(self,
                "DEVICE REPORT pump '{\"$orders\":{\"points\":{\"run\":{\"bit\":1,\"low\":\"0\",\"high\":\"1\"}}}}'");
    else command(self, "DEVICE ENTITY pump run TYPE state TOPIC stat/pump COMMAND cmnd/pump SEND on ON SEND off OFF");
    report(self, false);
    for (int which = 0; which < RULES; which++) {
        for (int i = 0; i < SENSORS; i++) {
            command(self, "TS.CREATE %s%d HOLD 10d", kinds[which].metric, i);
            label(self, which, i);
            read_sensor(self, which, i, which == FILL && !i ? ALARMING : CALM);
        }
        rule *one = &self->rules[which];
        if (!self->is_upgraded && !draw(self, 3)) one->safe_word = which == FILL && draw(self, 2) ? "on" : "off";
        else one->tells_nothing = !draw(self, 4);
        if (!self->is_upgraded && !draw(self, 4)) fail_sensor(self, which, draw(self, SENSORS));
    }
    self->begun = 0;
    wait_for(self, 90000);
}

static void add_rules(history *self)
{
    create(self, FILL);
    create(self, HOT);
}

static void set_level(history *self, uint8_t level)
{
    site.w.node->env.level = site.w.node->spaces.cache.known.level = level;
    sk_buffer_printf(&self->story, "level %d\n", level);
}

// The rules are from the last release, under which somebody has stopped the pump.
static void upgrade(history *self)
{
    set_level(self, 5);
    add_rules(self);
    let_time_pass(self);
    command(self, "DEVICE DESIRE pump '{\"run\":%s}'", word(self, false));
    let_time_pass(self);
    self->is_stopped = self->may_be_stopped = self->is_ordered = true;
    self->has_started = false;
    set_level(self, 6);
}

static void promises_are_kept(void **state)
{
    history *self = *state;
    const char *broken = NULL;
    prepare(self);
    (self->is_upgraded ? upgrade : add_rules)(self);
    for (int i = 0; !broken && i <= MISHAPS; i++) {
        if (i) make_mishap(self);
        let_time_pass(self);
        broken = broken_promise(self);
        note_holding(self);
        self->is_latched &= !self->was_asked;
        self->is_latched |= self->latches && census_of(self, HOT).holding && !self->runs;
    }
    // As a case of test/script/alarms.
    if (broken) fprintf(stderr, "%.*s", (int)self->story.size, (const char *)self->story.data);
    sk_buffer_deinit(&self->story);
    if (broken) fail_msg("seed %" PRIu64 ": %s", self->seed, broken);
}

static int run_history(uint64_t seed)
{
    history one = {.seed = seed, .late_ms = EPOCH - DAY / 4, .position = "-"};
    sk_prng_init(&one.random, seed);
    const struct CMUnitTest tests[] = {{"promises_are_kept", promises_are_kept, site_open, site_close, &one}};
    return cmocka_run_group_tests(tests, NULL, NULL);
}

int main(int argc, char **argv)
{
    static const uint64_t once_failed[] = {2493,  4173,  4478,  5529,  6397,  8050,  8294,  9191,  9697,   10019, 23761,
                                           25590, 29974, 30387, 46758, 57558, 66889, 72344, 67929, 107067, 82091};
    uint64_t first = argc > 1 ? strtoull(argv[1], NULL, 10) : 1;
    uint64_t count = argc > 2 ? strtoull(argv[2], NULL, 10) : argc > 1 ? 1 : HISTORIES;
    int failed = 0;
    for (uint64_t seed = first; seed < first + count; seed++) failed += run_history(seed);
    for (size_t i = 0; argc == 1 && i < sizeof once_failed / sizeof *once_failed; i++)
        failed += run_history(once_failed[i]);
    return failed != 0;
}
