#include "sim/host/process.h"

#include <inttypes.h>
#include <stdio.h>
#include "base/assert.h"
#include "base/hash.h"
#include "sim/base/stub_signer.h"
#include "sim/clients/clients.h"
#include "sim/clients/greedy.h"
#include "sim/host/circuits.h"
#include "sim/host/console.h"
#include "sim/host/network.h"
#include "sim/host/packing.h"
#include "sim/invariants/checks.h"
#include "sim/invariants/loss.h"
#include "sim/invariants/merging.h"
#include "sim/invariants/mqtt.h"
#include "sim/invariants/standing.h"
#include "sim/invariants/trace_tla.h"
#include "sim/workload/workload.h"
#include "sim/world/recorder.h"

// ---- Turns ----

static void watch_disk(sim_computer *computer)
{
    sk_ns next = sim_disk_next(computer->drive);
    if (next == SK_NEVER || next >= computer->disk_at) return;
    if (next < computer->world->now) next = computer->world->now;
    computer->disk_at = next;
    sim_world_push(computer->world, next, SIM_WORLD_DISK, computer->id, 0, 0, NULL);
}

// Applies timer faults: returns when a timer set for `time` fires.
static sk_ns bend_timer(sim_computer *computer, sk_ns time)
{
    sim_world *world = computer->world;
    const bool *on = world->swarm.fault;
    sk_prng *prng = &computer->prng;
    if (on[SIM_FAULT_TIMER_LATE] && sk_prng_chance(prng, 1, 50)) {
        time += sk_prng_below(prng, sk_prng_chance(prng, 1, 100) ? 5 * SK_S : 300 * SK_MS);
        sim_world_count(world, SIM_FAULT_TIMER_LATE);
    }
    if (on[SIM_FAULT_TIMER_COALESCED] && sk_prng_chance(prng, 1, 4)) { // rounded up to a coarse tick
        sk_ns grain = 20 * SK_MS;
        time = (time / grain + 1) * grain;
        sim_world_count(world, SIM_FAULT_TIMER_COALESCED);
    }
    if (on[SIM_FAULT_TIMER_EARLY] && time > world->now + 1 && sk_prng_chance(prng, 1, 20)) {
        time = world->now + 1 + sk_prng_below(prng, time - world->now);
        sim_world_count(world, SIM_FAULT_TIMER_EARLY);
    }
    return time;
}

// A planted bug: the leader's clock runs 60% slow and the others 60% fast.
static void plant_fast_clocks(sim_computer *computer)
{
    if (computer->world->plant != SIM_PLANT_FAST_CLOCKS || computer->world->healed) return;
    sk_ns here = sim_computer_local(computer);
    bool leads = sk_node_space_facts(computer->node, SK_SPACE_DEFAULT, false).status.role == SK_ROLE_LEADER;
    computer->drift_ppm = leads ? -600000 : 600000;
    computer->boot_offset += here - sim_computer_local(computer);
}

// Charges virtual time for the turn's work, during which the node takes no turn, and checks the bound on it: twice the
// clients' quota, the quota for ordered commands, and the commands that began within those.
static void work_off(sim_computer *computer)
{
    enum { BEGUN_MAX = 8000 };
    sim_world *world = computer->world;
    uint64_t work = sk_node_work(computer->node), done = work > computer->work ? work - computer->work : 0;
    computer->work = work;
    computer->busy_until = world->now + done * world->swarm.unit_cost;
    if (done > 6 * world->swarm.turn_work_max + BEGUN_MAX)
        sim_world_fail(world, SIM_VERDICT_WRONG,
                       "node %" PRIu32 " did %" PRIu64 " units of work in one turn: nobody else is heard meanwhile",
                       computer->id, done);
}

// A node without work sleeps.
static void check_rest(sim_computer *computer, sk_ns wake)
{
    enum { RESTLESS_MAX = 5000 };
    bool worked = computer->busy_until > computer->world->now || !computer->world->swarm.unit_cost;
    computer->restless = wake <= computer->local_last && !worked ? computer->restless + 1 : 0;
    if (computer->restless == RESTLESS_MAX)
        sim_world_fail(computer->world, SIM_VERDICT_STUCK, "node %" PRIu32 " is in a busy loop", computer->id);
}

void sim_computer_turn(sim_computer *computer)
{
    sim_world *world = computer->world;
    computer->turn_at = SK_NEVER;
    if (!sim_computer_running(computer)) return;
    plant_fast_clocks(computer);
    sim_computer_set_time(computer);
    computer->turning = true;
    sk_ns wake = sk_node_turn(computer->node);
    computer->turning = false;
    sim_trace_mix(&world->trace, SIM_WORLD_TURN, computer->id, wake);
    work_off(computer);
    check_rest(computer, wake);
    sim_clients_check_memory(world->clients, computer);
    watch_disk(computer);
    if (world->recorder) sim_recorder_look(world->recorder, computer);
    sim_checks_turn(world->checks, computer);
    sim_standing_check(computer);
    if (world->mqtt) sim_mqtt_turned(world->mqtt, computer);
    if (world->tla) sim_trace_tla_look(world->tla, computer, false);
    if (wake != SK_NEVER) {
        sk_ns time = sim_computer_world_time(computer, wake);
        if (time <= world->now) time = world->now + 1 + sk_prng_below(&computer->prng, 20 * SK_US);
        if (!world->healed && time != SK_NEVER) time = bend_timer(computer, time);
        if (time != SK_NEVER) sim_computer_turn_by(computer, time + computer->slow);
    }
    bool dead = sim_disk_halted(computer->drive); // a crash planned for recovery came late
    bool stopped = computer->stopping && sk_node_stopping(computer->node);
    if (!dead && sk_node_must_restart(computer->node)) {
        sim_world_reach(world, SIM_SOMETIMES_CONTRADICTED);
        sim_computer_kill(computer, false);
        sim_computer_restart_at(computer, world->now + 100 * SK_MS);
    } else if (dead || stopped) {
        sim_world_reach(world, dead ? SIM_SOMETIMES_DIED_IN_RECOVERY : SIM_SOMETIMES_STOPPED_CLEANLY);
        sim_computer_kill(computer, dead);
        sim_computer_restart_at(computer, world->now + sk_prng_below(&computer->prng, 2 * SK_S));
    }
}

void sim_computer_disk(sim_computer *computer)
{
    computer->disk_at = SK_NEVER;
    if (!sim_computer_running(computer)) return;
    sim_computer_input(computer);
    sim_disk_run_until(computer->drive, computer->world->now);
    watch_disk(computer);
}

void sim_computer_hurry_disk(sim_computer *computer)
{
    sim_disk_hurry(computer->drive, computer->world->now + 10 * SK_MS);
    watch_disk(computer);
}

// ---- Host operations ----

static sim_computer *computer_of(sk_node_host *host)
{
    return SK_CONTAINER(host, sim_computer, host);
}

static void host_peer_added(sk_node_host *host, sk_node_id peer, const char *address, const char *seen)
{
    snprintf(computer_of(host)->dials[peer], SK_ADDRESS_SIZE_MAX, "%s", address);
}

static void host_peer_removed(sk_node_host *host, sk_node_id peer)
{
    sim_computer *computer = computer_of(host);
    computer->dials[peer][0] = 0;
    sim_network_break(computer->world->network, computer->id, peer, 10 * SK_MS);
}

static void host_peer_send(sk_node_host *host, sk_node_id peer, sk_slice frames)
{
    sim_computer *computer = computer_of(host);
    SK_ASSERT(computer->turning);
    sim_packing_sent(computer, peer, frames);
    if (sim_circuits_send(computer->world->circuits, computer->id, peer, frames)) return;
    sim_network_send(computer->world->network, computer->id, peer, frames);
}

static sk_packer *host_open_packer(sk_node_host *host, enum sk_codec codec, sk_buffer *why)
{
    return sim_packing_open(computer_of(host), codec);
}

static void host_peer_cut(sk_node_host *host, sk_node_id peer, const char *why)
{
    sim_computer *computer = computer_of(host);
    SK_ASSERT(computer->turning);
    SIM_TRACE(&computer->world->trace, "node %" PRIu32 " cuts %" PRIu32 ": %s", computer->id, peer, why);
    sim_circuits_cut(computer->world->circuits, computer->id, peer);
    sim_network_break(computer->world->network, computer->id, peer, 10 * SK_MS);
}

static void host_client_output(sk_node_host *host, void *handle, sk_buffer *out)
{
    sim_console *console = sim_console_of(computer_of(host), handle);
    if (console) sim_console_output(computer_of(host), console, out);
    else sim_clients_output(computer_of(host)->world->clients, handle, out);
}

static void host_client_close(sk_node_host *host, void *handle, sk_buffer *out)
{
    sim_console *console = sim_console_of(computer_of(host), handle);
    if (console) {
        console->client = NULL;
        sk_buffer_deinit(out);
        return;
    }
    sim_clients_node_closes(computer_of(host)->world->clients, handle, out);
}

static void host_client_resume(sk_node_host *host, void *handle)
{
    if (!sim_console_of(computer_of(host), handle)) sim_clients_node_resumes(computer_of(host)->world->clients, handle);
}

// Where one machine stays away, a faulty time server sets all clocks back (sim/nemesis/power.c).
static enum sk_clock_source host_clock_source(sk_node_host *host)
{
    const sim_computer *computer = computer_of(host);
    bool is_set_right = computer->wall_set && !computer->wall_error_ms && !computer->wall_strobe_ms;
    bool is_served = is_set_right || computer->has_old_date_served || computer->world->swarm.one_stays_away;
    enum sk_clock_source first = computer->lacks_clock_battery ? SK_CLOCK_FROM_CARD : SK_CLOCK_FROM_BATTERY;
    return is_served ? first | SK_CLOCK_FROM_SERVER : first;
}

static uint64_t host_wall_us(sk_node_host *host)
{
    sim_computer *computer = computer_of(host);
    computer->wall_odd = !computer->wall_odd;
    int64_t strobe = computer->wall_odd ? computer->wall_strobe_ms : 0;
    return 1000 * (uint64_t)(strobe + (int64_t)sim_computer_wall_ms(computer));
}

static size_t host_memory_rss(sk_node_host *host)
{
    return 0;
}

static sk_cpu_time host_cpu_time(sk_node_host *host)
{
    return (sk_cpu_time){0};
}

static sk_capacity host_capacity(sk_node_host *host)
{
    sim_disk *drive = SK_CONTAINER(host, sim_computer, host)->drive;
    if (!sim_disk_size(drive)) return (sk_capacity){0};
    return (sk_capacity){.disk_free = sim_disk_free(drive), .disk_total = sim_disk_size(drive)};
}

// In the other runs a lost file stays unnoticed until something needs it, as one with bad bytes does.
static uint64_t host_folders_stamp(sk_node_host *host)
{
    const sim_computer *computer = SK_CONTAINER(host, sim_computer, host);
    return computer->world->swarm.seed % 5 == 0 ? sim_disk_names_stamp(computer->drive) : 0;
}

static const sk_node_host_ops host_ops = {
    .peer_added = host_peer_added,
    .peer_removed = host_peer_removed,
    .peer_send = host_peer_send,
    .peer_cut = host_peer_cut,
    .open_packer = host_open_packer,
    .circuit_open = sim_circuit_open,
    .circuit_input = sim_circuit_input,
    .circuit_resume = sim_circuit_resume,
    .circuit_close = sim_circuit_close,
    .client_output = host_client_output,
    .client_close = host_client_close,
    .client_resume = host_client_resume,
    .wall_us = host_wall_us,
    .clock_source = host_clock_source,
    .memory_rss = host_memory_rss,
    .cpu_time = host_cpu_time,
    .capacity = host_capacity,
    .folders_stamp = host_folders_stamp,
};

static void sink_write(sk_log_sink *sink, enum sk_log_level level, const char *line)
{
    const sim_computer *computer = SK_CONTAINER(sink, sim_computer, sink);
    SIM_TRACE(&computer->world->trace, "node %" PRIu32 " %s %s", computer->id, sk_log_level_name(level), line);
}

// ---- Life ----

void sim_computer_init(sim_computer *computer, sim_world *world, sk_node_id id)
{
    computer->host.ops = &host_ops;
    computer->sink.write = sink_write;
    computer->sink.level = world->trace.lines ? SK_LOG_DEBUG : SK_LOG_ERROR;
    computer->world = world;
    computer->id = id;
    sim_disk_config config;
    sim_disk_config_default(&config);
    config.write_min = config.read_min = world->swarm.disk_mean / 4;
    config.write_max = config.read_max = world->swarm.disk_mean;
    config.sync_min = world->swarm.disk_mean / 2;
    config.sync_max = world->swarm.disk_mean * 2;
    config.block_size = world->swarm.block_size;
    computer->drive = sim_disk_open(sk_prng_split(&computer->prng), &config);
    static const uint64_t quarters[] = {4, 5, 16}; // of the smallest disk
    sim_disk_set_size(computer->drive, world->swarm.history.disk_size / 4 * quarters[(world->swarm.seed + id) % 3]);
    computer->disk = sim_disk_face(computer->drive);
    computer->turn_at = computer->disk_at = SK_NEVER;
    computer->boot_offset = sk_prng_below(&computer->prng, 1000 * SK_S);
    if (world->swarm.drift_ppm_max) {
        uint64_t span = world->swarm.drift_ppm_max;
        computer->drift_ppm = (int64_t)sk_prng_below(&computer->prng, 2 * span + 1) - (int64_t)span;
        sim_world_count(world, SIM_FAULT_CLOCK_DRIFT);
    }
    snprintf(computer->address, sizeof computer->address, "10.0.0.%" PRIu32 ":7379", id);
    computer->identity = world->founding;
    computer->identity.node = id;
    computer->identity.witness = sim_swarm_is_witness(&world->swarm, id);
    int error = sk_identity_found(computer->disk, &computer->identity);
    SK_ASSERT(error == 0);
    if (world->plant == SIM_PLANT_LYING_FSYNC) sim_disk_lie(computer->drive, true);
}

void sim_computer_deinit(sim_computer *computer)
{
    if (computer->node) {
        sim_disk_kill(computer->drive);
        sk_node_close(computer->node);
        computer->node = NULL;
    }
    sim_consoles_clear(computer);
    sim_disk_close(computer->drive);
}

void sim_computer_gather(sim_computer *computer)
{
    sim_disk_counts counts = sim_disk_counts_of(computer->drive);
    computer->world->faults[SIM_FAULT_DISK_POWER] += counts.writes_lost + counts.names_lost;
    computer->world->faults[SIM_FAULT_DISK_TORN] += counts.writes_torn + counts.blocks_spoilt;
    computer->world->faults[SIM_FAULT_DISK_SHORT] += counts.short_then_error;
}

// What an operator may change between two starts: how much is kept in memory and sent at once, the size of new
// segments.
static void change_configuration(sim_computer *computer, sk_node_config *config)
{
    static const uint32_t windows[] = {600, 4000, 65536}, messages[] = {300, 2000, 65536},
                          segments[] = {4096, 16384, 65536};
    sim_world *world = computer->world;
    sk_prng *prng = &computer->prng;
    if (world->healed || !world->swarm.fault[SIM_FAULT_CONFIG] || !computer->boots) return;
    config->limits.window_bytes_max = windows[sk_prng_below(prng, 3)];
    config->limits.message_bytes_max = messages[sk_prng_below(prng, 3)];
    config->limits.inflight_bytes_max = config->limits.message_bytes_max * sk_prng_between(prng, 1, 8);
    config->limits.log_entries_max = sk_prng_between(prng, 8, 1000);
    config->wal.segment_size = segments[sk_prng_below(prng, 3)];
    config->wal.size_max = config->wal.segment_size * sk_prng_between(prng, 3, 8);
    sim_world_count(world, SIM_FAULT_CONFIG);
}

// Then no disk has lost anything that was synced. A node that thinks otherwise gives up its vote for nothing, and a
// majority of them ends the cluster.
static bool has_only_lost_power(const sim_world *world)
{
    for (int i = 0; i < SIM_FAULT_END; i++) {
        enum sim_fault_class class = sim_fault_class_of((enum sim_fault)i);
        bool harms = class == SIM_CLASS_STORAGE || class == SIM_CLASS_LOSS || class == SIM_CLASS_OPERATOR ||
                     class == SIM_CLASS_MEMBERS;
        if (harms && (world->swarm.fault[i] || world->faults[i])) return false;
    }
    return !world->plant && !world->swarm.disaster;
}

static void configure(const sim_computer *computer, sk_node_config *config, uint64_t seed)
{
    const sim_swarm *swarm = &computer->world->swarm;
    sk_node_config_default(config);
    config->protocol = swarm->ordered;
    config->timing = swarm->timing;
    config->password_rounds = 2;
    config->lease = swarm->lease;
    config->tie_break = swarm->preset.failure == SIM_FAILURE_TIE_BREAK;
    config->relay = computer->world->relays >> computer->id & 1;
    config->limits = swarm->limits;
    if (swarm->seed % 3 == 1) config->log_cache_max = swarm->limits.window_bytes_max / (4 * computer->id);
    config->wal.segment_size = swarm->segment_size;
    config->wal.size_max = swarm->wal_size_max;
    config->wal.block_size = swarm->block_size;
    if (!swarm->block_size) config->gather_from = SK_NEVER; // half of the runs have the plainest log
    config->request_timeout = swarm->request_timeout;
    config->seat_timeout = swarm->seat_timeout;
    config->scrub_interval = swarm->fault[SIM_FAULT_DISK_ROT] ? 2 * SK_S : 0;
    if (swarm->history.harmed && swarm->seed % 8 < 4) config->scrub_interval = 2 * SK_S;
    if (swarm->history.on && computer->id != swarm->history.unlimited)
        config->history_memory_max = swarm->history.memory_max / computer->id; // so that nodes cut other pieces
    config->space_memory_max = swarm->space_memory_max;
    config->client_pending_max = swarm->client_pending_max;
    config->origin_pending_max = swarm->origin_pending_max;
    config->origin_bytes_max = swarm->origin_bytes_max;
    config->snapshot_inflight_max = swarm->snapshot_inflight_max;
    config->send_chunk = swarm->seed % 8 < 4 ? 600 : 4000;
    bool costly = swarm->voters_min || swarm->preset.failure == SIM_FAILURE_BYZANTINE;
    if (costly && swarm->seed % 16) config->send_chunk = SK_SEND_CHUNK; // small chunks cost much time
    // With them a value takes dozens of round trips, which at such delays outlast any request, or pbft's timer.
    if (swarm->delay_bound * 100 > swarm->request_timeout || swarm->delay_bound * 20 > swarm->client_timeout ||
        (swarm->delay_bound && swarm->protocol->byzantine))
        config->send_chunk = SK_SEND_CHUNK;
    config->turn_work_max = swarm->turn_work_max;
    config->clients_memory_max = SIM_GREEDY_MEMORY_MAX;
    config->reply_size_max = 2 << 20;
    // Some stages of other presets demand that the leader stays.
    config->leadership.dwell = swarm->voters_min ? SK_S : 0;
    if (swarm->voters_min) config->leadership.voters_min = swarm->voters_min;
    if (swarm->mqtt.on) {
        config->mqtt.on = swarm->mqtt.early;
        config->mqtt.id_range = swarm->mqtt.id_range;
        config->mqtt.window = swarm->mqtt.window;
        if (swarm->turn_work_max < 1000) config->mqtt.steps_max = 2; // so that six devices are many
        config->mqtt.progress_interval = swarm->mqtt.progress_interval;
        config->mqtt.save_interval = swarm->mqtt.save_interval;
    }
    if (swarm->site.scene == SIM_SCENE_BACKLOG) config->client_output_max = 4096;
    config->seed = seed;
    config->signer = sim_stub_signer(computer->id);
    config->process_id = computer->id;
    snprintf(config->labels, sizeof config->labels, "%s",
             computer->id % 2 && computer->world->swarm.weights[sim_workload_find("queries")] ? "odd" : "");
    snprintf(config->client_address, sizeof config->client_address, "10.0.0.%" PRIu32 ":6379", computer->id);
    memcpy(config->peer_address, computer->address, sizeof config->peer_address);
    config->resp_port = 6379;
}

void sim_computer_restart_at(sim_computer *computer, sk_ns time)
{
    sim_world_push(computer->world, time, SIM_WORLD_RESTART, computer->id, 0, computer->boots, NULL);
}

void sim_computer_start(sim_computer *computer)
{
    sim_world *world = computer->world;
    SK_ASSERT(!computer->node);
    sk_identity identity;
    sk_node_config config;
    char problem[240] = "";
    configure(computer, &config, sk_prng_next(&computer->prng));
    change_configuration(computer, &config);
    sim_packing_configure(computer, &config);
    sim_disk_time(computer->drive, world->now);
    if (computer->halt_after) {
        sim_disk_halt_after(computer->drive, computer->halt_after);
        sim_world_count(world, SIM_FAULT_CRASH_RECOVERY);
        computer->halt_after = 0;
    }
    computer->boots++;
    computer->local_last = 0;
    int error = sk_identity_load(computer->disk, &identity);
    if (!error)
        error = sk_node_open(&computer->node, &config, &identity, &computer->host, computer->disk, &computer->sink,
                             sim_computer_local(computer), problem, sizeof problem);
    sim_trace_mix(&world->trace, SIM_WORLD_RESTART, computer->id, (uint64_t)(int64_t)error);
    if (error) {
        SIM_TRACE(&world->trace, "node %" PRIu32 " cannot start: %s %s", computer->id, sk_error_name(error), problem);
        if (world->recorder)
            sim_recorder_node(world->recorder, computer->id, SIM_TOPIC_DEATH, "cannot start: %s %s",
                              sk_error_name(error), problem);
        computer->node = NULL;
        if (sim_disk_halted(computer->drive)) sim_disk_crash(computer->drive);
        else sim_disk_kill(computer->drive);
        sim_computer_restart_at(computer, world->now + 10 * SK_MS + sk_prng_below(&computer->prng, 500 * SK_MS));
        return;
    }
    SIM_TRACE(&world->trace, "node %" PRIu32 " starts, boot %" PRIu64, computer->id,
              sk_node_identity(computer->node)->boot);
    if (world->tla) sim_trace_tla_look(world->tla, computer, true);
    if (world->recorder) {
        sim_recorder_node(world->recorder, computer->id, SIM_TOPIC_LIFE, "starts, boot %" PRIu64,
                          sk_node_identity(computer->node)->boot);
        sim_recorder_look(world->recorder, computer);
    }
    if (sk_node_is_marked(computer->node) && has_only_lost_power(world))
        sim_world_fail(world, SIM_VERDICT_WRONG, "node %" PRIu32 " takes a power cut for damage to its files",
                       computer->id);
    uint64_t boot = sk_node_identity(computer->node)->boot;
    // Peers refuse an old boot number, so the operator restarts the node until it has caught up.
    if (boot < computer->restored_boot) {
        sim_computer_kill(computer, false);
        sim_computer_restart_at(computer, world->now + SK_MS);
        return;
    }
    if (computer->restored_boot) sim_world_reach(world, SIM_SOMETIMES_RESTORED);
    computer->restored_boot = 0;
    computer->paused = computer->stopping = false;
    computer->steady_since = world->now;
    computer->turn_at = computer->disk_at = SK_NEVER;
    computer->work = sk_node_work(computer->node);
    computer->busy_until = 0;
    sim_computer_turn_by(computer, world->now + sim_disk_run_cost(computer->drive));
    watch_disk(computer);
    sim_network_started(world->network, computer->id);
    if (sim_disk_halted(computer->drive)) { // it died while it recovered; nobody noticed yet
        sim_world_reach(world, SIM_SOMETIMES_DIED_IN_RECOVERY);
        sim_computer_kill(computer, true);
        sim_computer_restart_at(computer, world->now + sk_prng_below(&computer->prng, 500 * SK_MS));
    }
}

void sim_computer_note_held(sim_computer *computer)
{
    if (computer->world->merging) sim_merging_note_held(computer->world->merging, computer->id);
    size_t count = sk_node_space_count(computer->node);
    for (size_t i = 0; i < count; i++) {
        sk_space_facts facts = sk_node_space_facts(computer->node, i, false);
        if (facts.id > SK_SPACE_DEFAULT) continue;
        computer->held_last[facts.id] = facts.status.last;
        computer->held_epoch[facts.id] = facts.status.epoch;
    }
}

void sim_computer_kill(sim_computer *computer, bool power)
{
    sim_world *world = computer->world;
    if (!computer->node) return;
    SK_ASSERT(!computer->turning);
    SIM_TRACE(&world->trace, "node %" PRIu32 " %s", computer->id, power ? "loses power" : "is killed");
    if (world->recorder)
        sim_recorder_node(world->recorder, computer->id, SIM_TOPIC_DEATH, power ? "loses power" : "is killed");
    sim_trace_mix(&world->trace, SIM_WORLD_RESTART, computer->id, power);
    if (world->merging) {
        sim_merging_look(world->merging, computer);
        bool early = world->swarm.durability != SK_DURABILITY_ALWAYS;
        if (early && sim_loss_cut(world, world->history, computer->id)) sim_clients_tokens_lost(world->clients);
    }
    sim_computer_note_held(computer);
    if (power) sim_disk_crash(computer->drive);
    else sim_disk_kill(computer->drive);
    // a read that fails at start is damage (see sim/nemesis/damage.h), not an error
    sim_disk_rules_clear(computer->drive);
    sim_network_stopped(world->network, computer->id);
    sim_circuits_stopped(world->circuits, computer->id);
    sim_clients_stopped(world->clients, computer->id);
    sim_checks_stopped(world->checks, computer->id);
    sk_node_close(computer->node);
    sim_disk_kill(computer->drive); // drops requests submitted while closing
    sim_consoles_clear(computer);
    memset(computer->dials, 0, sizeof computer->dials);
    computer->node = NULL;
    computer->paused = computer->stopping = false;
    computer->turn_at = computer->disk_at = SK_NEVER;
    computer->turn_number++;
    computer->slow = 0;
    bool any = false;
    for (sk_node_id id = 1; id <= world->computer_count; id++) any |= world->computers[id].node != NULL;
    if (!any && world->computer_count > 1) sim_world_reach(world, SIM_SOMETIMES_ALL_DOWN);
    if (power && computer->boot_clock_zero) { // the boot clock begins near 0
        computer->boot_offset = 0 - sim_computer_local(computer) + computer->boot_offset;
        computer->boot_clock_zero = false;
        sim_world_count(world, SIM_FAULT_CLOCK_BOOT_ZERO);
    }
}

void sim_computer_pause(sim_computer *computer, sk_ns length)
{
    if (!sim_computer_running(computer)) return;
    computer->paused = true;
    computer->pauses++;
    SIM_TRACE(&computer->world->trace, "node %" PRIu32 " is paused for %" PRIu64 " ms", computer->id, length / SK_MS);
    if (computer->world->recorder)
        sim_recorder_node(computer->world->recorder, computer->id, SIM_TOPIC_DEATH, "is paused for %" PRIu64 " ms",
                          length / SK_MS);
    sim_world_push(computer->world, computer->world->now + length, SIM_WORLD_RESUME, computer->id, 0, computer->pauses,
                   NULL);
}

void sim_computer_resume(sim_computer *computer)
{
    if (!computer->node || !computer->paused) return;
    computer->paused = false;
    computer->steady_since = computer->world->now;
    SIM_TRACE(&computer->world->trace, "node %" PRIu32 " runs again", computer->id);
    if (computer->world->recorder)
        sim_recorder_node(computer->world->recorder, computer->id, SIM_TOPIC_LIFE, "runs again");
    sim_computer_input(computer);
    computer->disk_at = SK_NEVER;
    watch_disk(computer);
    sim_network_resumed(computer->world->network, computer->id);
    sim_clients_resumed(computer->world->clients, computer->id);
}
