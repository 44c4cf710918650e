#include "sim/world/computer.h"

#include "base/assert.h"

// ---- Clock ----

static sk_ns local_at(const sim_computer *computer, sk_ns now)
{
    int64_t drift =
        (int64_t)(now / 1000000) * computer->drift_ppm + (int64_t)(now % 1000000) * computer->drift_ppm / 1000000;
    return (sk_ns)((int64_t)(computer->boot_offset + now) + drift);
}

sk_ns sim_computer_local(const sim_computer *computer)
{
    return local_at(computer, computer->world->now);
}

sk_ns sim_computer_world_time(const sim_computer *computer, sk_ns local)
{
    sk_ns now = computer->world->now, here = local_at(computer, now);
    if (local <= here) return now;
    sk_ns span = local - here;
    if (span > 1000000 * SK_S) return SK_NEVER;
    sk_ns guess = now + (sk_ns)((int64_t)span * 1000 / (1000 + computer->drift_ppm / 1000));
    while (local_at(computer, guess) < local) guess += 1 + (local - local_at(computer, guess)) / 2;
    return guess;
}

uint64_t sim_computer_wall_ms(const sim_computer *computer)
{
    int64_t wall_ms = (int64_t)sim_world_wall_ms(computer->world) + computer->wall_error_ms;
    return wall_ms > 0 ? (uint64_t)wall_ms : 0;
}

void sim_computer_trouble(sim_computer *computer, sk_ns until)
{
    if (until > computer->trouble_until) computer->trouble_until = until;
}

// ---- Input ----

void sim_computer_turn_by(sim_computer *computer, sk_ns time)
{
    if (time < computer->busy_until) time = computer->busy_until;
    if (time >= computer->turn_at) return;
    computer->turn_at = time;
    sim_world_push(computer->world, time, SIM_WORLD_TURN, computer->id, 0, ++computer->turn_number, NULL);
}

void sim_computer_set_time(sim_computer *computer)
{
    sk_ns local = sim_computer_local(computer);
    SK_ASSERT(local >= computer->local_last);
    computer->local_last = local;
    sk_node_time(computer->node, local);
    sim_disk_time(computer->drive, computer->world->now);
}

void sim_computer_input(sim_computer *computer)
{
    SK_ASSERT(computer->node && !computer->turning);
    sim_computer_set_time(computer);
    sk_ns cost = sk_prng_below(&computer->prng, computer->world->swarm.turn_cost_max + 1) + computer->slow;
    sim_computer_turn_by(computer, computer->world->now + cost);
}

bool sim_computer_up(const sim_computer *computer)
{
    return computer->node != NULL;
}

bool sim_computer_running(const sim_computer *computer)
{
    return computer->node && !computer->paused;
}

void sim_computer_warp(sim_computer *computer, sk_ns length, bool wall)
{
    computer->boot_offset += length;
    if (!wall) computer->wall_error_ms -= (int64_t)(length / SK_MS);
    computer->steady_since = computer->world->now;
    if (sim_computer_running(computer)) sim_computer_input(computer);
}
