#include "sim/nemesis/trials.h"

#include <inttypes.h>
#include "base/alloc.h"
#include "server/command/runner.h"
#include "server/report/promises.h"
#include "server/report/verdict.h"
#include "sim/host/console.h"
#include "sim/host/network.h"
#include "sim/host/process.h"
#include "sim/invariants/conservation.h"
#include "sim/nemesis/blackouts.h"
#include "sim/world/computer.h"
#include "site/rules/state/alarm.h"

enum { NODES = 3, ONE_RUN_IN = 8, TRIALS_A_RUN = 4, CONSOLE_OWNER = 1, CONSOLE_WRITES = 2, CONSOLE_RUNNER = 3 };

// A node waits 5 s after its start before it judges, tries a failed log again after 5 s, and the rule waits 1 s.
static const sk_ns settling = 9 * SK_S, observed = 5 * SK_S, pause = 500 * SK_MS;

enum trial_condition {
    CALM,
    ONE_OFF,
    ONE_CUT_OFF,
    TWO_OFF,
    TWO_DISKS_FULL,
    TWO_DISKS_HANG,
    POWER_CUT,
    RESTARTS, // of one node after another, each in a moment
    CONNECTOR_MOVES,
    CONNECTOR_NOWHERE,
    ALARM_HOLDS,
    NOTHING_WAIVED,
    CONDITIONS,
};

static const struct {
    const char *name;
    bool is_outage;
    const char *alarm; // of the rule `health`; "node/" gets the victim's number
} conditions[CONDITIONS] = {
    [CALM] = {"calm", false, NULL},
    [ONE_OFF] = {"one node is off", false, "node/"},
    [ONE_CUT_OFF] = {"one node is cut off", false, "node/"},
    [TWO_OFF] = {"two nodes are off", true, NULL},
    [TWO_DISKS_FULL] = {"two disks are full", true, NULL},
    [TWO_DISKS_HANG] = {"two disks hang", true, NULL},
    [POWER_CUT] = {"all power is off", true, NULL},
    [RESTARTS] = {"the nodes restart in turn", false, NULL},
    [CONNECTOR_MOVES] = {"a failing connector moves", false, "connector/job"},
    [CONNECTOR_NOWHERE] = {"a connector runs nowhere", false, "connector/job"},
    [ALARM_HOLDS] = {"an alarm holds", false, NULL},
    [NOTHING_WAIVED] = {"there is no backup and no receiver", false, NULL},
};

static const char *const setup[] = {"SPACE ALTER default OPTION waived backup,delivery",
                                    "CONNECTOR SET job kind uplink", "RULE CREATE health HEALTH FOR 1s TO trials",
                                    "RULE CREATE door EXTERNAL TO trials"};
static const char *const teardown[] = {"RULE DROP door", "RULE DROP health", "CONNECTOR REMOVE job",
                                       "DEL trials trial"};

struct sim_trials {
    sim_world *world;
    sim_blackouts *blackouts; // in place of all the rest, unless it is NULL
    sk_prng prng;
    sk_runner_login login;
    size_t commands_done; // of `setup`, and later of `teardown`
    bool has_asked;
    uint32_t trials_left, tried; // the second has a bit for each condition
    enum trial_condition now, before;
    sk_node_id victim; // with two of them, the one that is spared
    sk_ns since, step_at;
    uint32_t steps; // since the condition began
    uint64_t outages, alarm_id, written;
    sk_ns acknowledged_at[NODES + 1];
};

sim_trials *sim_trials_open(sim_world *world)
{
    const sim_swarm *swarm = &world->swarm;
    bool has_conditions = swarm->seed % ONE_RUN_IN == 2 && swarm->node_count == NODES;
    bool has_blackouts = swarm->seed % ONE_RUN_IN == 5;
    if (!swarm->site.on || swarm->sync_every_ms || !(has_conditions || has_blackouts) ||
        swarm->preset.failure != SIM_FAILURE_DRAWN)
        return NULL;
    sim_trials *self = sk_alloc_zeroed(sizeof *self);
    *self = (sim_trials){.world = world, .trials_left = TRIALS_A_RUN, .victim = 1};
    if (has_blackouts) self->blackouts = sim_blackouts_open(world);
    sk_prng_init(&self->prng, swarm->seed ^ (swarm->vary + 7) << 32);
    return self;
}

void sim_trials_close(sim_trials *trials)
{
    if (trials) sk_free(trials->blackouts);
    sk_free(trials);
}

static sim_computer *computer_of(const sim_trials *self, sk_node_id id)
{
    return &self->world->computers[id];
}

static sk_node_id next_of(sk_node_id id)
{
    return id % NODES + 1;
}

#define FAIL(format, ...)                                                                                        \
    sim_world_fail(self->world, SIM_VERDICT_WRONG, "%s for %" PRIu64 " ms: " format, conditions[self->now].name, \
                   (self->world->now - self->since) / SK_MS, __VA_ARGS__)

// ---- Acting ----

// One after another, each until it is answered. True: all are.
static bool run_commands(sim_trials *self, const char *const *commands, size_t count)
{
    sim_computer *computer = computer_of(self, 1);
    sim_console *console = &computer->consoles[CONSOLE_WRITES];
    if (self->has_asked && console->reply.size && console->reply.data[0] != '-') self->commands_done++;
    self->has_asked = self->commands_done < count;
    if (self->has_asked) sim_console_ask(computer, console, "%s", commands[self->commands_done]);
    return !self->has_asked;
}

static void play_runners(sim_trials *self)
{
    bool moves = self->now == CONNECTOR_MOVES;
    sk_node_id holder = moves ? self->steps / 2 % NODES + 1 : next_of(self->victim);
    for (sk_node_id id = 1; id <= NODES; id++) {
        sim_computer *computer = computer_of(self, id);
        bool is_nowhere = self->now == CONNECTOR_NOWHERE, holds = id == holder && !is_nowhere;
        const char *state = is_nowhere ? "elsewhere" : !holds ? "standby" : !moves ? "sending" : "failing";
        if (!computer->node) continue;
        sk_runner_admit(computer->node, &self->login);
        sim_console_ask(computer, &computer->consoles[CONSOLE_RUNNER],
                        "CONNECTOR SYNC %064d -1 -1 0 - job uplink %s %d %d 0 -1 -", 0,
                        holds && moves && self->steps % 2 == 0 ? "starting" : state, holds, holds && moves);
    }
}

static void write_through_all(sim_trials *self)
{
    for (sk_node_id id = 1; id <= NODES; id++) {
        sim_computer *computer = computer_of(self, id);
        sim_console *console = &computer->consoles[CONSOLE_WRITES];
        if (console->reply.size && console->reply.data[0] != '-') self->acknowledged_at[id] = self->world->now;
        sim_console_ask(computer, console, "%s",
                        self->now == ALARM_HOLDS ? "ALARM SET door front open" : "SET trial 1");
    }
}

static void cut_off(const sim_trials *self, bool cut)
{
    for (sk_node_id other = next_of(self->victim); other != self->victim; other = next_of(other)) {
        sim_network_block(self->world->network, self->victim, other, cut);
        sim_network_block(self->world->network, other, self->victim, cut);
    }
}

static void begin_condition(const sim_trials *self)
{
    enum trial_condition now = self->now;
    if (now == ONE_CUT_OFF) cut_off(self, true);
    for (sk_node_id id = 1; id <= NODES; id++) {
        sim_computer *computer = computer_of(self, id);
        bool is_victim = id == self->victim;
        if (now == POWER_CUT || now == (is_victim ? ONE_OFF : TWO_OFF)) sim_computer_kill(computer, true);
        if (now == TWO_DISKS_FULL && !is_victim)
            sim_disk_rule(computer->drive, SIM_DISK_FAIL, 1u << SK_DISK_WRITE, 1, SIM_DISK_FOREVER, SK_ENOSPC);
        if (now == TWO_DISKS_HANG && !is_victim) sim_disk_stall(computer->drive, SK_NEVER);
    }
}

// Machines do not come back at the same moment.
static void end_condition(sim_trials *self)
{
    if (self->now == ONE_CUT_OFF) cut_off(self, false);
    for (sk_node_id id = 1; id <= NODES; id++) {
        sim_computer *computer = computer_of(self, id);
        if (!computer->node) sim_computer_restart_at(computer, self->world->now + sk_prng_below(&self->prng, 4 * SK_S));
        if (self->now == TWO_DISKS_FULL) sim_disk_rules_clear(computer->drive);
        if (self->now == TWO_DISKS_HANG) sim_computer_hurry_disk(computer);
    }
    self->outages += conditions[self->now].is_outage;
}

// A moment into the condition, when the last writes of the one before have arrived.
static void act_as_owner(const sim_trials *self)
{
    sim_computer *computer = computer_of(self, 1);
    const char *command = self->now == NOTHING_WAIVED      ? "SPACE ALTER default OPTION waived none"
                          : self->before == NOTHING_WAIVED ? setup[0]
                          : self->before == ALARM_HOLDS    ? "ALARM SET door"
                                                           : NULL;
    if (command) sim_console_ask(computer, &computer->consoles[CONSOLE_OWNER], "%s", command);
}

static void restart_one(const sim_trials *self)
{
    if (self->steps % 3 != 0 || self->steps >= 3 * NODES) return;
    sim_computer *computer = computer_of(self, (self->victim + self->steps / 3) % NODES + 1);
    sim_computer_kill(computer, false);
    sim_computer_restart_at(computer, self->world->now + 10 * SK_MS);
}

// ---- Checking ----

static bool is_calm(const sim_trials *self)
{
    return self->now == CALM || self->now == RESTARTS;
}

static void check_node(sim_trials *self, sim_computer *computer)
{
    bool stores = !conditions[self->now].is_outage && !(self->now == ONE_CUT_OFF && computer->id == self->victim);
    sk_promises list;
    sk_buffer report = {0};
    sim_computer_input(computer);
    sk_promises_judge(computer->node, 0, &list);
    sk_buffer_append_byte(&report, '{');
    sk_verdict_write_report(computer->node, &report);
    sk_slice said = sk_buffer_slice(&report);
    if (!is_calm(self) && stores != (self->acknowledged_at[computer->id] + 4 * pause > self->world->now))
        FAIL("writes through node %" PRIu32 " are %s", computer->id, stores ? "not acknowledged" : "acknowledged");
    else if (stores != !list.no_writes) FAIL("node %" PRIu32 " says: %s", computer->id, sk_promises_at(&list, 0)->text);
    else if (is_calm(self) != sim_text_has(said, "\"well\":true"))
        FAIL("node %" PRIu32 " says: %.*s", computer->id, (int)said.size, (const char *)said.data);
    sk_buffer_deinit(&report);
    sk_promises_deinit(&list);
}

static uint64_t count_told_outages(const sk_keyspace *keyspace, const sk_rule *rule)
{
    uint64_t count = 0;
    for (uint64_t i = 0; i < sk_alarm_count(keyspace, rule, SK_ALARM_RESOLVED); i++) {
        sk_alarm alarm;
        count += sk_alarm_at(keyspace, rule->id, SK_ALARM_RESOLVED, i, &alarm) &&
                 sim_text_has(sk_buffer_slice(&alarm.subject), SK_ALARM_DARK);
        sk_alarm_deinit(&alarm);
    }
    return count;
}

static void check_alarms(sim_trials *self)
{
    const sk_keyspace *keyspace = computer_of(self, next_of(self->victim))->node->broker.keyspace;
    const char *start = conditions[self->now].alarm;
    char name[32] = "";
    sk_rule rule;
    sk_alarm alarm;
    if (start) snprintf(name, sizeof name, strcmp(start, "node/") ? "%s" : "%s%" PRIu32, start, self->victim);
    if (!sk_rule_get(keyspace, sk_slice_text("health"), &rule)) {
        FAIL("%s", "the rule health is gone");
        return;
    }
    uint64_t firing = sk_alarm_count(keyspace, &rule, SK_ALARM_FIRING), told = count_told_outages(keyspace, &rule);
    (void)sk_alarm_at(keyspace, rule.id, SK_ALARM_FIRING, 0, &alarm);
    sk_slice first = alarm.subject.size ? sk_buffer_slice(&alarm.subject) : sk_slice_text("");
    if (firing != (start != NULL) || !sk_slice_equal(first, sk_slice_text(name)))
        FAIL("%" PRIu64 " health alarms fire, first '%.*s', and '%s' should", firing, (int)first.size,
             (const char *)first.data, name);
    else if (start && self->alarm_id && self->alarm_id != alarm.id + alarm.since) FAIL("%s has fired anew", name);
    else if (told != self->outages) FAIL("%" PRIu64 " outages were told, and there were %" PRIu64, told, self->outages);
    self->alarm_id = alarm.id + alarm.since;
    sk_alarm_deinit(&alarm);
}

static void check_quiet(sim_trials *self)
{
    uint64_t written = 1;
    for (sk_node_id id = 1; id <= NODES; id++) written += computer_of(self, id)->disk->bytes_written;
    if (self->written && written != self->written) FAIL("%" PRIu64 " bytes were written", written - self->written);
    self->written = written;
}

static void check(sim_trials *self)
{
    for (sk_node_id id = 1; id <= NODES; id++) {
        if (computer_of(self, id)->node) check_node(self, computer_of(self, id));
    }
    if (!conditions[self->now].is_outage) check_alarms(self);
    if (is_calm(self)) check_quiet(self);
}

// ---- The course ----

static void change(sim_trials *self)
{
    end_condition(self);
    self->before = self->now;
    if (self->now != CALM) {
        self->now = CALM;
    } else if (self->trials_left) {
        while (self->now == CALM || self->tried >> self->now & 1)
            self->now = (enum trial_condition)sk_prng_below(&self->prng, CONDITIONS);
        self->tried |= 1u << self->now;
        self->victim = 1 + (sk_node_id)sk_prng_below(&self->prng, NODES);
        self->trials_left--;
    } else {
        self->now = CONDITIONS;
        self->commands_done = 0;
        return;
    }
    SIM_TRACE(&self->world->trace, "trial: %s (node %" PRIu32 ")", conditions[self->now].name, self->victim);
    self->since = self->world->now;
    self->alarm_id = self->written = self->steps = 0;
    begin_condition(self);
}

bool sim_trials_step(sim_trials *self, char *why, size_t size)
{
    sk_ns now = self->world->now;
    snprintf(why, size, "the trials of the site's promises do not end");
    if (now < self->step_at) return false;
    self->step_at = now + pause;
    if (self->blackouts) return sim_blackouts_step(self->blackouts);
    if (self->now == CONDITIONS) return run_commands(self, teardown, sizeof teardown / sizeof *teardown);
    play_runners(self);
    if (!self->since) {
        if (run_commands(self, setup, sizeof setup / sizeof *setup)) self->since = now;
        return false;
    }
    if (self->now == RESTARTS) restart_one(self);
    if (!is_calm(self)) write_through_all(self);
    if (self->steps == 1) act_as_owner(self);
    self->steps++;
    // The last machine may start four seconds into the calm.
    sk_ns settled = self->since + settling + (is_calm(self) ? 4 * SK_S : 0);
    if (now >= settled) check(self);
    if (now >= settled + observed) change(self);
    return false;
}
