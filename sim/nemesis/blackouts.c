#include "sim/nemesis/blackouts.h"

#include <inttypes.h>
#include <stdlib.h>
#include "base/alloc.h"
#include "node/members/wall.h"
#include "redis/keyspace/site_time.h"
#include "server/command/command.h"
#include "sim/host/console.h"
#include "sim/host/process.h"
#include "sim/world/computer.h"
#include "site/broker/state/publish.h"
#include "site/series/state/series.h"

enum { BLACKOUTS_A_RUN = 2, CONSOLE_OWNER = 1, CONSOLE_SENSOR = 2, HOUR_MS = 3600 * 1000, SLACK_MS = 3000 };

// The steps of one blackout.
enum {
    PUBLISH = 1,
    CUT = 4,
    OLD_DATE = 12,
    LEASE = 14,
    WAIT = 16,
    CORRECT = 22,
    ALL_CORRECT = 28,
    CHECK = 34,
    CLEAR = 35,
    END = 37
};

// The steps of the wrong dates. Each clock changes within SPREAD steps of these.
enum { BEHIND = 5, NOT_BEHIND = 12, AHEAD = 18, NOT_AHEAD = 26, SPREAD = 4 };

enum correction { AFTER_SECONDS, AFTER_HOURS, BY_THE_OWNER, CORRECTIONS };

struct sim_blackouts {
    sim_world *world;
    sk_prng prng;
    uint32_t done, step;
    enum correction correction;
    uint32_t set_at[SK_NODES_MAX + 1]; // the step at which each clock is set
    uint64_t cut_ms, length_ms;
    uint32_t acknowledged, acknowledged_before;
    bool has_asked;
    int64_t behind_ms, ahead_ms;
    uint32_t old_date_at[SK_NODES_MAX + 1]; // the step at which a router serves it a date before the cut; 0: never
};

#define FAIL(format, ...) sim_world_fail(self->world, SIM_VERDICT_WRONG, "blackout: " format, __VA_ARGS__)
#define EACH_COMPUTER(one)                                  \
    for (sim_computer * (one) = self->world->computers + 1; \
         (one) <= self->world->computers + self->world->computer_count; (one)++)

sim_blackouts *sim_blackouts_open(sim_world *world)
{
    sim_blackouts *self = sk_alloc_zeroed(sizeof *self);
    self->world = world;
    sk_prng_init(&self->prng, world->swarm.seed ^ (world->swarm.vary + 11) << 32);
    return self;
}

// ---- Acting ----

// One step after another, until it has been answered. False: not yet.
static bool ask_as_owner(sim_blackouts *self, const char *command)
{
    sim_computer *computer = &self->world->computers[1];
    sim_console *console = &computer->consoles[CONSOLE_OWNER];
    self->has_asked = !(self->has_asked && console->reply.size && console->reply.data[0] != '-');
    if (self->has_asked) sim_console_ask(computer, console, "%s", command);
    return !self->has_asked;
}

static void report(sim_blackouts *self)
{
    sim_computer *computer = &self->world->computers[1 + self->step % self->world->computer_count];
    sim_console *console = &computer->consoles[CONSOLE_SENSOR];
    EACH_COMPUTER(one)
    {
        sk_buffer *reply = &one->consoles[CONSOLE_SENSOR].reply;
        self->acknowledged += reply->size && reply->data[0] == ':';
        sk_buffer_clear(reply);
    }
    if (self->step < CHECK - 2)
        sim_console_ask(computer, console, "TS.ADD blackout * %" PRIu64, sim_world_wall_ms(self->world));
}

static void pass(const sim_blackouts *self, uint64_t ms)
{
    self->world->slept += ms * SK_MS;
    EACH_COMPUTER(one) sim_computer_warp(one, ms * SK_MS, true);
}

// Where nobody has told the nodes that they lack batteries, the saved dates are old enough to show it.
static void cut_power(sim_blackouts *self)
{
    bool is_told = sk_prng_chance(&self->prng, 1, 2);
    uint64_t common_ms =
        is_told && sk_prng_chance(&self->prng, 1, 2) ? 0 : sk_prng_between(&self->prng, 60000, HOUR_MS);
    uint64_t spread_ms = sk_prng_chance(&self->prng, 1, 2) ? 1 : HOUR_MS;
    self->correction = (enum correction)sk_prng_below(&self->prng, CORRECTIONS);
    bool has_router = is_told && sk_prng_chance(&self->prng, 2, 3);
    self->cut_ms = sim_world_wall_ms(self->world);
    self->length_ms = sk_prng_between(&self->prng, 4 * HOUR_MS, 9 * HOUR_MS);
    self->acknowledged_before = self->acknowledged;
    SIM_TRACE(&self->world->trace, "blackout of %" PRIu64 " s, correction %d", self->length_ms / 1000,
              (int)self->correction);
    EACH_COMPUTER(one)
    {
        sim_computer_kill(one, true);
        one->lacks_clock_battery = is_told;
        one->wall_error_ms = -(int64_t)(self->length_ms + common_ms + sk_prng_below(&self->prng, spread_ms));
        bool is_set = self->correction != BY_THE_OWNER && (one->id == 1 || sk_prng_chance(&self->prng, 2, 3));
        self->set_at[one->id] = is_set ? (uint32_t)sk_prng_between(&self->prng, CORRECT, ALL_CORRECT) : CLEAR;
        self->old_date_at[one->id] = has_router ? (uint32_t)sk_prng_between(&self->prng, CUT + 1, OLD_DATE) : 0;
        sim_computer_restart_at(one, self->world->now + sk_prng_below(&self->prng, 3 * SK_S));
    }
    pass(self, self->length_ms);
}

static void set_clocks(const sim_blackouts *self)
{
    EACH_COMPUTER(one)
    {
        if (self->step == CLEAR) one->lacks_clock_battery = false;
        if (self->step == self->old_date_at[one->id]) {
            one->wall_error_ms = -(int64_t)(self->length_ms + 24 * HOUR_MS);
            one->has_old_date_served = true;
        }
        if (self->step != self->set_at[one->id]) continue;
        one->wall_error_ms = 0;
        one->wall_set = self->world->now;
        one->has_old_date_served = false;
    }
}

// set_at has each clock's delay.
static void set_wrong_dates(sim_blackouts *self)
{
    const uint64_t least_ms = HOUR_MS / 6, year_ms = (uint64_t)365 * 24 * HOUR_MS;
    if (!self->step) {
        self->behind_ms = (int64_t)sk_prng_between(&self->prng, least_ms, 30 * HOUR_MS);
        self->ahead_ms =
            (int64_t)sk_prng_between(&self->prng, least_ms, sk_prng_chance(&self->prng, 1, 2) ? HOUR_MS : year_ms);
        EACH_COMPUTER(one) self->set_at[one->id] = (uint32_t)sk_prng_below(&self->prng, SPREAD);
    }
    EACH_COMPUTER(one)
    {
        uint32_t step = self->step - self->set_at[one->id];
        if (step != BEHIND && step != NOT_BEHIND && step != AHEAD && step != NOT_AHEAD) continue;
        one->wall_error_ms = step == BEHIND ? -self->behind_ms : step == AHEAD ? self->ahead_ms : 0;
        one->has_old_date_served = one->wall_error_ms && self->behind_ms % 2;
        one->wall_set = self->world->now;
        SIM_TRACE(&self->world->trace, "node %" PRIu32 ": its date is off by %" PRId64 " s", one->id,
                  one->wall_error_ms / 1000);
    }
}

// ---- Checking ----

static void check_nodes(const sim_blackouts *self)
{
    EACH_COMPUTER(one)
    {
        if (!one->node) continue;
        sim_computer_input(one);
        sk_wall wall = sk_wall_look(&one->node->members);
        int64_t error_ms = (int64_t)wall.now_ms - (int64_t)sim_world_wall_ms(self->world);
        if (wall.is_guess ? self->step == CHECK : llabs(error_ms) > SLACK_MS)
            FAIL("node %" PRIu32 " %s, and is wrong by %" PRId64 " ms", one->id,
                 wall.is_guess ? "still guesses" : "is sure", error_ms);
    }
}

static void check_readings(const sim_blackouts *self, const sk_keyspace *keyspace)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_series_reader reader;
    sk_time_period guessed;
    uint32_t count = 0;
    uint64_t last_ms = 0;
    bool exists = sk_series_get(&store, sk_slice_text("blackout"), &series);
    if (exists) sk_series_reader_init(&reader, &series);
    for (sk_sample one = {0}; exists && sk_series_first_from(&reader, one.time + 1, &one); count++) {
        uint64_t true_ms = (uint64_t)one.value;
        bool is_marked = sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_GUESSED, one.time, &guessed) &&
                         guessed.from_ms <= one.time;
        bool is_right = llabs((int64_t)one.time - (int64_t)true_ms) <= SLACK_MS;
        if (true_ms + SLACK_MS < last_ms || is_right == is_marked || (is_marked && self->correction != AFTER_HOURS))
            FAIL("the reading of %" PRIu64 " has the time %" PRIu64 "%s", true_ms, one.time,
                 is_marked ? ", as a guess" : "");
        last_ms = true_ms;
    }
    if (count < self->acknowledged) FAIL("%" PRIu32 " of %" PRIu32 " readings are left", count, self->acknowledged);
}

static void check_state(const sim_blackouts *self, const sk_keyspace *keyspace)
{
    uint64_t dark_ms = 0;
    for (sk_time_period one = {0, self->cut_ms - SLACK_MS};
         sk_time_period_after(sk_time_record(keyspace), SK_PERIOD_DARK, one.to_ms, &one);)
        dark_ms += one.to_ms - one.from_ms;
    // The hours before a late correction pass in a moment, as if all nodes were frozen.
    uint64_t most_ms = self->length_ms + 3 * SLACK_MS + (self->correction == AFTER_HOURS ? 2 * HOUR_MS : 0);
    if (dark_ms + SLACK_MS < self->length_ms || dark_ms > most_ms)
        FAIL("%" PRIu64 " ms are recorded as dark, and %" PRIu64 " were", dark_ms, self->length_ms);
    if (sk_mqtt_retained_get(keyspace, NULL, sk_slice_text("blackout"), &(sk_mqtt_retained){0}))
        FAIL("%s", "a message has outlived its expiry");
    if (!sk_keyspace_look(keyspace, sk_slice_text("blackout-lease"), &(sk_value){0}))
        FAIL("%s", "a lease has ended early");
    check_readings(self, keyspace);
}

// ---- The course ----

// False: the step must be taken again.
static bool take_step(sim_blackouts *self)
{
    char command[64];
    switch (self->step) {
    case PUBLISH: return ask_as_owner(self, "MQTT PUBLISH blackout on QOS 1 RETAIN EX 10800");
    case CUT: cut_power(self); return true;
    case LEASE: return ask_as_owner(self, "SET blackout-lease mine EX 10800");
    case WAIT:
        if (self->acknowledged == self->acknowledged_before) FAIL("%s", "no reading is stored while the site guesses");
        if (self->correction == AFTER_HOURS) pass(self, 2 * HOUR_MS);
        return true;
    case CORRECT:
        snprintf(command, sizeof command, "NODE SETTIME %" PRIu64, sim_world_wall_ms(self->world));
        return self->correction != BY_THE_OWNER || ask_as_owner(self, command);
    case CHECK: EACH_COMPUTER(one) check_state(self, one->node->broker.keyspace); return true;
    case CLEAR: return ask_as_owner(self, "DEL blackout blackout-lease");
    default: return true;
    }
}

static bool take_step_of_wrong_dates(sim_blackouts *self)
{
    if ((self->step >= BEHIND && self->step <= AHEAD) || self->step == CHECK) check_nodes(self);
    set_wrong_dates(self);
    if (self->step == CHECK) EACH_COMPUTER(one) check_readings(self, one->node->broker.keyspace);
    return self->step != CLEAR || ask_as_owner(self, "DEL blackout");
}

bool sim_blackouts_step(sim_blackouts *self)
{
    bool is_blackout = self->done > 0;
    if (is_blackout && self->step >= LEASE) check_nodes(self);
    if (is_blackout && self->step > CUT) set_clocks(self);
    if (!(is_blackout ? take_step(self) : take_step_of_wrong_dates(self))) return false;
    report(self);
    if (++self->step < END) return false;
    self->step = self->acknowledged = 0;
    return ++self->done > BLACKOUTS_A_RUN;
}
