// People are told enough and no more, on a node in simulated time: random mixtures of troubles, silences, acknowledgements
// and outages against a model, and a cold store's healthy week.
#include "base/prng.h"
#include "base/words.h"
#include "test/support/phone.h"

#define TICK (5 * MINUTE)

static void pass_until(int64_t ms)
{
    world *w = &site.w;
    for (sk_ns end = (sk_ns)(ms - EPOCH) * SK_MS; w->now < end;) turn_when_due(w, end);
}

// ---- Mixtures. Something is done at the start of each tick. A silence ends a minute into one ----

enum { RULES = 2, SENSORS = 3, TICKS = 200, SEEDS = 6, PATTERNS = 6 };
enum { SHELF, QUIET, KINDS };

static const char *const rule_names[RULES + 1] = {"plain", "query", "*"};
static const struct {
    const char *text;
    unsigned sensors;
} patterns[PATTERNS] = {{"d0", 1},    {"t1", 2}, {"t{device=~\"d1|d2\"}", 6}, {"{place=\"cellar\"}", 3},
                        {"t[02]", 5}, {"*", 7}};

typedef struct model_alarm {
    bool is_exposed;  // its present episode has held outside all silences
    bool is_owed;     // such an episode has not been told
    bool may_be_told; // it has held outside all silences since the last message
    unsigned id;      // of the last message, until that is acknowledged
} model_alarm;

typedef struct model {
    sk_prng prng;
    unsigned seed, tick, told;
    bool holds[SENSORS], is_away, has_restarted;
    int64_t until[KINDS][RULES + 1][PATTERNS];
    model_alarm alarms[RULES][SENSORS];
} model;

static unsigned draw(model *self, unsigned bound)
{
    return (unsigned)sk_prng_below(&self->prng, bound);
}

static bool is_silent(const model *self, unsigned rule, unsigned sensor)
{
    bool is = sensor == 2 && (true_ms() - MINUTE) % (DAY / 4) < 60 * MINUTE;
    for (unsigned i = 0; i < KINDS * PATTERNS; i++) {
        const int64_t(*until)[PATTERNS] = self->until[i / PATTERNS];
        unsigned at = i % PATTERNS;
        is |= (patterns[at].sensors >> sensor & 1) && (until[rule][at] > true_ms() || until[RULES][at] > true_ms());
    }
    return is;
}

static void silence(model *self)
{
    unsigned kind = draw(self, KINDS), rule = draw(self, RULES + 1), at = draw(self, PATTERNS);
    int64_t *until = &self->until[kind][rule][at], ms = draw(self, 12) * TICK + MINUTE;
    if (kind == QUIET && *until > true_ms()) ms = 0;
    MUST("ALARM %s %s '%s' %s%" PRId64, kind == QUIET ? "QUIET" : "SHELVE", rule_names[rule], patterns[at].text,
         kind == QUIET ? "FOR " : "", ms);
    *until = true_ms() + ms;
}

static void act(model *self)
{
    unsigned choice = draw(self, 40), rule = draw(self, RULES), sensor = draw(self, SENSORS);
    model_alarm *alarm = &self->alarms[rule][sensor];
    if (choice < 17) {
        self->holds[sensor] = !self->holds[sensor];
    } else if (choice < 23) {
        silence(self);
    } else if (choice < 35) {
        if (alarm->id) MUST("ALARM ACK %s %u", rule_names[rule], alarm->id);
        alarm->id = 0;
    } else if (choice < 39) {
        self->is_away = !self->is_away;
    } else if (self->seed % 2) {
        site_cut_power(5 * SK_S);
        self->has_restarted = true;
    }
    MUST("TS.MADD t0 * %d t1 * %d t2 * %d", self->holds[0], self->holds[1], self->holds[2]);
}

static void observe(model *self, bool has_settled)
{
    for (unsigned i = 0; i < RULES * SENSORS; i++) {
        model_alarm *alarm = &self->alarms[i / SENSORS][i % SENSORS];
        bool holds = self->holds[i % SENSORS], is_exposed = holds && !is_silent(self, i / SENSORS, i % SENSORS);
        alarm->may_be_told |= is_exposed;
        if (!has_settled) continue;
        alarm->is_owed |= is_exposed && !alarm->is_exposed;
        alarm->is_exposed = holds && (is_exposed || alarm->is_exposed);
    }
}

// After a restart the time may be in doubt, and then weekly times silence nothing.
static void hear(model *self)
{
    sk_buffer message = {0};
    (void)phone_take_message("phone", &message);
    for (sk_slice rest = sk_buffer_slice(&message), line, id, rule, event; sk_text_next(&rest, ';', &line);) {
        if (!sk_text_next_word(&line, &id) || !sk_text_next_word(&line, &rule) || !sk_text_next_word(&line, &event))
            break;
        model_alarm *alarm = &self->alarms[rule.data[0] == 'q'][line.data[line.size - 1] - '0'];
        alarm->id = (unsigned)strtoul((const char *)id.data, NULL, 10);
        if (!sk_text_is_among(event, "firing reminder")) continue;
        if (!alarm->may_be_told && !self->has_restarted)
            fail_msg("seed %u, tick %u: alarm %u is told in a silence", self->seed, self->tick, alarm->id);
        self->told += alarm->is_owed;
        alarm->is_owed = false;
    }
    for (unsigned i = 0; i < RULES * SENSORS; i++) {
        model_alarm *alarm = &self->alarms[i / SENSORS][i % SENSORS];
        if (alarm->is_owed)
            fail_msg("seed %u, tick %u: %s is not told for d%u", self->seed, self->tick, rule_names[i / SENSORS],
                     i % SENSORS);
        alarm->may_be_told = false;
    }
    sk_buffer_deinit(&message);
}

static void live_through(model *self)
{
    for (unsigned i = 0; i < SENSORS; i++) {
        MUST("DEVICE ADD d%u PLACE %s", i, i < 2 ? "cellar" : "hall");
        MUST("TS.ADD t%u * 0 LABELS __name__ t device d%u", i, i);
    }
    MUST("RULE CREATE plain WHEN 't > 0' REMIND 32m UNKNOWN off SAY {device}");
    MUST("RULE CREATE query WHEN 't * 2 > 0' EVERY 45s UNKNOWN off SAY {device}");
    MUST("ALARM QUIET * d2 DURING 00:01-01:01,06:01-07:01,12:01-13:01,18:01-19:01 ZONE UTC");
    MUST("RECEIVER SET phone STREAM alarms TO a HOLD 0 DAILY 100000");
    for (self->tick = 1; self->tick <= TICKS; self->tick++) {
        pass_until(EPOCH + self->tick * TICK);
        observe(self, false);
        act(self);
        observe(self, false);
        pass_until(EPOCH + (self->tick + 1) * TICK - MINUTE);
        observe(self, true);
        if (!self->is_away || self->tick == TICKS) hear(self);
    }
    assert_true(self->told > TICKS / 10);
}

static void each_episode_outside_a_silence_is_told(void **state)
{
    for (unsigned seed = 0; seed < SEEDS; seed++) {
        model self = {.seed = seed};
        sk_prng_init(&self.prng, seed);
        site_open(state);
        live_through(&self);
        site_close(state);
    }
}

// ---- A cold store with a greenhouse, set up as the manual says ----

typedef struct cold_store {
    double air;
    bool is_on[2];
    unsigned switchings, messages, escalations;
} cold_store;

enum { HEATER, FAN };
static const char *const plugs[] = {"heater", "fan"};

static void set_up_cold_store(void)
{
    static const char *const probes[] = {"meat", "fish", "greenhouse"};
    for (size_t i = 0; i < 3; i++) {
        MUST("DEVICE ADD %s KIND %s", probes[i], i < 2 ? "freezer" : "room");
        MUST("TS.ADD %s * %d LABELS __name__ temperature device %s", probes[i], i < 2 ? -20 : 10, probes[i]);
    }
    for (size_t i = 0; i < 2; i++) {
        MUST("DEVICE ADD %s", plugs[i]);
        MUST("DEVICE ENTITY %s switch TYPE state TOPIC stat/%s COMMAND cmnd/%s SEND on ON SEND off OFF", plugs[i],
             plugs[i], plugs[i]);
        MUST("MQTT LINK cmnd/%s STREAM sent-%s MAXLEN 10", plugs[i], plugs[i]);
        MUST("MQTT PUBLISH stat/%s OFF", plugs[i]);
    }
    MUST("TS.ADD door * 0");
    MUST("RULE CREATE lost-devices DEVICES FOR 1m REMIND 4h");
    MUST("RULE CREATE warm WHEN 'temperature{kind=\"freezer\"} > -15' CLEAR -17 FOR 5m SEVERITY critical REMIND 4h");
    MUST("ALARM QUIET warm {kind=freezer} DURING 02:00-02:30,08:00-08:30,14:00-14:30,20:00-20:30 ZONE UTC");
    MUST("RULE CREATE open WHEN 'door == 1' FOR 10m REMIND 4h");
    MUST("ALARM QUIET open * DURING 'mon-fri 07:00-18:00' ZONE UTC");
    const char *switches = "'{\"switch\":\"on\"}' '{\"switch\":\"off\"}' SAFE off SWITCHONLY REMIND 4h";
    MUST("RULE CREATE frost WHEN 'temperature{device=\"greenhouse\"} < 4' CLEAR 6 DESIRE heater %s", switches);
    MUST("RULE CREATE airing WHEN 'temperature{device=\"greenhouse\"} > 28' CLEAR 26 DESIRE fan %s", switches);
    MUST("RECEIVER SET phone STREAM alarms TO a");
    MUST("RECEIVER SET manager STREAM alarms TO a SEVERITY critical REMINDERS 2");
}

static void obey(cold_store *store, size_t plug)
{
    bool is_on = strstr(say("XREVRANGE sent-%s + - COUNT 1", plugs[plug]), "\nON\r");
    if (is_on == store->is_on[plug]) return;
    MUST("MQTT PUBLISH stat/%s %s", plugs[plug], is_on ? "ON" : "OFF");
    store->is_on[plug] = is_on;
    store->switchings++;
}

// Freezers defrost every six hours, and once that takes too long. A delivery keeps the door open each morning, also on
// Saturday. Nobody acknowledges anything.
static void live_tick(cold_store *store, int64_t tick, bool has_failed)
{
    int64_t now_ms = EPOCH + tick * TICK, minute = now_ms % DAY / MINUTE, defrosted = (minute + 240) % 360;
    int64_t day = now_ms / DAY - EPOCH / DAY; // from Friday
    double outside = minute < 6 * 60 ? -2 : minute > 11 * 60 && minute < 16 * 60 ? 38 : 14;
    sk_buffer text = {0};
    store->air += (outside - store->air) / 12 + 1.5 * store->is_on[HEATER] - 2.0 * store->is_on[FAN];
    pass_until(now_ms);
    MUST("TS.MADD meat * %d fish * %d greenhouse * %.1f door * %d", defrosted < 25 || has_failed ? -8 : -20,
         defrosted < (day == 4 && minute < 6 * 60 ? 40 : 25) ? -9 : -21, store->air,
         day != 2 && minute >= 9 * 60 && minute < 9 * 60 + 20);
    pass_until(true_ms() + 500);
    obey(store, HEATER);
    obey(store, FAN);
    store->messages += phone_take_message("phone", &text);
    store->escalations += phone_take_message("manager", &text);
    sk_buffer_deinit(&text);
}

static void a_healthy_week_sends_at_most_ten_messages(void **state)
{
    cold_store store = {.air = 10};
    int64_t tick = 1;
    set_up_cold_store();
    while (tick <= 7 * DAY / TICK) live_tick(&store, tick++, false);
    print_message("%u messages for %u switchings\n", store.messages, store.switchings);
    assert_in_range(store.messages, 4, 10);
    assert_int_equal(store.escalations, 0);
    assert_true(store.switchings > 80);

    // The week ends in a defrosting, after which one compressor does not start.
    store.messages = 0;
    for (int64_t i = 0; i < 35 * MINUTE / TICK; i++) live_tick(&store, tick++, true);
    assert_int_equal(store.messages, 1);
    for (int64_t i = 0; i < DAY / 3 / TICK; i++) live_tick(&store, tick++, true);
    assert_int_equal(store.escalations, 1);
}

// ---- A critical alarm that comes and goes ----

static unsigned press_and_wait(int64_t ms)
{
    sk_buffer text = {0};
    MUST("TS.ADD button * 1");
    pass_until(true_ms() + 100);
    MUST("TS.ADD button * 0");
    pass_until(true_ms() + 900);
    unsigned messages = phone_take_message("phone", &text);
    pass_until(true_ms() + ms - 1000);
    sk_buffer_deinit(&text);
    return messages;
}

static void each_call_for_help_is_told_within_a_ration(void **state)
{
    sk_buffer text = {0};
    MUST("TS.ADD button * 0");
    MUST("RULE CREATE sos WHEN 'button == 1' SEVERITY critical UNKNOWN off");
    MUST("RECEIVER SET phone STREAM alarms TO a");
    pass_until(true_ms() + MINUTE);
    for (int i = 0; i < 2 + 5; i++) assert_int_equal(press_and_wait(MINUTE), 1);

    // The next one waits, but is not forgotten.
    assert_int_equal(press_and_wait(8 * MINUTE), 0);
    assert_false(phone_take_message("phone", &text));
    pass_until(true_ms() + 3 * MINUTE);
    assert_true(phone_take_message("phone", &text));
    sk_buffer_deinit(&text);

    unsigned messages = 0;
    for (int i = 0; i < 4 * 60; i++) messages += press_and_wait(MINUTE);
    assert_in_range(messages, 15, 17);

    // Another sensor's alarm finds the budget unspent.
    MUST("TS.ADD other * 1 LABELS __name__ button");
    assert_int_equal(press_and_wait(50 * MINUTE), 1);
    assert_int_equal(press_and_wait(MINUTE), 1);
}

// Each rule's returns come at another time, so together they would need more than the budget gains.
static void returns_leave_the_reserve_to_a_first_alarm(void **state)
{
    enum { HOVERING = 5 };
    sk_buffer text = {0};
    MUST("RECEIVER SET phone STREAM alarms TO a");
    for (int i = 0; i <= HOVERING; i++) MUST("RULE CREATE r%d EXTERNAL SEVERITY critical", i);
    for (int tick = 0; tick < 3 * 60; tick++) {
        MUST("ALARM SET r%d x t", tick / 3 % HOVERING);
        pass_until(true_ms() + MINUTE);
        MUST("ALARM SET r%d", tick / 3 % HOVERING);
        pass_until(true_ms() + MINUTE);
        (void)phone_take_message("phone", &text);
    }
    assert_non_null(strstr(say("RECEIVER INFO phone"), "reserve\r\n:10"));

    MUST("ALARM SET r0 x t");
    MUST("ALARM SET r%d x sos", HOVERING);
    pass_until(true_ms() + 10000);
    assert_true(phone_take_message("phone", &text));
    assert_non_null(memmem(text.data, text.size, "sos", 3));
    sk_buffer_deinit(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_episode_outside_a_silence_is_told),
        cmocka_unit_test_setup_teardown(a_healthy_week_sends_at_most_ten_messages, site_open, site_close),
        cmocka_unit_test_setup_teardown(each_call_for_help_is_told_within_a_ration, site_open, site_close),
        cmocka_unit_test_setup_teardown(returns_leave_the_reserve_to_a_first_alarm, site_open, site_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
