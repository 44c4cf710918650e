#include "sim/nemesis/wiring.h"

#include <inttypes.h>
#include "base/alloc.h"
#include "server/command/command.h"
#include "sim/host/network.h"
#include "sim/host/process.h"
#include "sim/world/computer.h"

enum shape { STAR, TWO_STARS, LINE, RING, TREE, SHAPES };
enum change { ADD, BREAK, SILENCE, DEAFEN, KILL, FREEZE, CHANGE_KINDS };
enum { CHANGES = 3, FAR = SK_NODES_MAX };

struct sim_wiring {
    sim_world *world;
    sk_prng prng;
    uint32_t first[SK_NODES_MAX + 1]; // world->unwired as it was drawn
    uint32_t deaf[SK_NODES_MAX + 1];  // connections are made, and then pass nothing
    uint32_t changes;
    bool shortest; // paths must become that too, which takes long
    sk_ns changed_at;
};

static void set_wire(sim_world *world, sk_node_id a, sk_node_id b, bool wired)
{
    world->unwired[a] = (world->unwired[a] & ~(1u << b)) | (uint32_t)!wired << b;
    world->unwired[b] = (world->unwired[b] & ~(1u << a)) | (uint32_t)!wired << a;
}

sim_wiring *sim_wiring_open(sim_world *world, sk_prng prng)
{
    uint32_t count = world->computer_count;
    sk_node_id order[SK_NODES_MAX] = {0};
    for (uint32_t i = 0; i < count; i++) {
        size_t other = (size_t)sk_prng_below(&prng, i + 1);
        order[i] = order[other];
        order[other] = i + 1;
        world->unwired[i + 1] = UINT32_MAX;
    }
    enum shape shape = (enum shape)sk_prng_below(&prng, SHAPES);
    for (uint32_t i = 1; i < count; i++) {
        sk_node_id parent = order[shape == TREE ? sk_prng_below(&prng, i) : shape >= LINE ? i - 1 : 0];
        set_wire(world, order[i], parent, true);
        if (shape == TWO_STARS && i > 1) set_wire(world, order[i], order[1], true);
        world->relays |= 1u << parent;
        if (shape == RING || (shape == TWO_STARS && i == 1) || sk_prng_chance(&prng, 1, 4))
            world->relays |= 1u << order[i];
    }
    if (shape == RING && count > 2) set_wire(world, order[0], order[count - 1], true);
    sim_wiring *wiring = sk_alloc_zeroed(sizeof *wiring);
    wiring->world = world;
    wiring->shortest = sk_prng_chance(&prng, 1, 4);
    wiring->prng = prng;
    memcpy(wiring->first, world->unwired, sizeof wiring->first);
    return wiring;
}

// ---- The invariant ----

static bool works(const sim_wiring *wiring, sk_node_id a, sk_node_id b)
{
    const sim_world *world = wiring->world;
    return !((world->unwired[a] | wiring->deaf[a]) >> b & 1) && sim_computer_running(&world->computers[a]) &&
           sim_computer_running(&world->computers[b]);
}

// Floyd and Warshall's algorithm, with relays as the only stops.
static void count_hops(const sim_wiring *wiring, uint32_t hops[SK_NODES_MAX + 1][SK_NODES_MAX + 1])
{
    uint32_t count = wiring->world->computer_count;
    for (sk_node_id a = 1; a <= count; a++) {
        for (sk_node_id b = 1; b <= count; b++) hops[a][b] = works(wiring, a, b) ? 1 : FAR;
    }
    for (sk_node_id stop = 1; stop <= count; stop++) {
        for (sk_node_id a = 1; (wiring->world->relays >> stop & 1) && a <= count; a++) {
            for (sk_node_id b = 1; b <= count; b++) {
                if (hops[a][stop] + hops[stop][b] < hops[a][b]) hops[a][b] = hops[a][stop] + hops[stop][b];
            }
        }
    }
}

static const char *fault_of_link(const sim_wiring *wiring, const sim_computer *from, sk_node_id to, uint32_t hops)
{
    const sk_peer *peer = sk_members_peer(&from->node->members, to);
    if (!peer->linked) return "no link";
    if (peer->relayed != (hops > 1)) return peer->relayed ? "no direct link" : "a dead direct link";
    sk_ns heard_ago = sim_computer_local(from) - peer->heard_at;
    if (heard_ago + SK_S > wiring->world->now - wiring->changed_at) return "a silent link";
    bool longer = wiring->shortest && sk_relay_facts_of(&from->node->relay, to).via.count + 1u != hops;
    return longer ? "a needlessly long path" : NULL;
}

static bool holds(const sim_wiring *wiring, char *why, size_t size)
{
    const sim_world *world = wiring->world;
    uint32_t hops[SK_NODES_MAX + 1][SK_NODES_MAX + 1];
    count_hops(wiring, hops);
    for (sk_node_id a = 1; a <= world->computer_count; a++) {
        for (sk_node_id b = 1; b <= world->computer_count; b++) {
            const char *fault =
                a != b && hops[a][b] < FAR ? fault_of_link(wiring, &world->computers[a], b, hops[a][b]) : NULL;
            if (!fault) continue;
            snprintf(why, size, "node %" PRIu32 " has %s to node %" PRIu32 ", which is %" PRIu32 " hops away", a, fault,
                     b, hops[a][b]);
            return false;
        }
    }
    return true;
}

// ---- Changes ----

static void change_wire(sim_wiring *wiring, enum change change, sk_node_id a, sk_node_id b)
{
    sim_world *world = wiring->world;
    if (change == DEAFEN) {
        wiring->deaf[a] |= 1u << b;
        wiring->deaf[b] |= 1u << a;
        sim_network_way_of(world->network, a, b)->lost = sim_network_way_of(world->network, b, a)->lost = UINT32_MAX;
        return;
    }
    set_wire(world, a, b, change == ADD);
    sim_network_break(world->network, a, b, change == SILENCE ? SK_NEVER : 10 * SK_MS);
}

static void make_change(sim_wiring *wiring)
{
    static const char *const names[] = {"a new wire",  "a broken wire",  "a silent wire",
                                        "a deaf wire", "a killed relay", "a frozen relay"};
    sim_world *world = wiring->world;
    for (int tries = 0; tries < 100; tries++) {
        enum change change = (enum change)sk_prng_below(&wiring->prng, CHANGE_KINDS);
        sk_node_id a = (sk_node_id)sk_prng_between(&wiring->prng, 1, world->computer_count);
        sk_node_id b = (sk_node_id)sk_prng_between(&wiring->prng, 1, world->computer_count);
        bool fits = change == ADD ? world->unwired[a] >> b & 1 : works(wiring, a, b);
        if (a == b || !fits || (change >= KILL && !(world->relays >> a & 1))) continue;
        SIM_TRACE(&world->trace, "%s: %" PRIu32 ", %" PRIu32, names[change], a, b);
        if (change == KILL) sim_computer_kill(&world->computers[a], false);
        else if (change == FREEZE) sim_computer_pause(&world->computers[a], 10 * world->swarm.heal_max);
        else change_wire(wiring, change, a, b);
        return;
    }
}

static void restore(sim_wiring *wiring)
{
    sim_world *world = wiring->world;
    for (sk_node_id a = 1; a <= world->computer_count; a++) {
        sim_computer_resume(&world->computers[a]);
        if (!world->computers[a].node) sim_computer_restart_at(&world->computers[a], world->now + SK_MS);
        for (sk_node_id b = a + 1; b <= world->computer_count; b++) {
            if (((wiring->first[a] ^ world->unwired[a]) | wiring->deaf[a]) >> b & 1)
                change_wire(wiring, wiring->first[a] >> b & 1 ? BREAK : ADD, a, b);
        }
        wiring->deaf[a] = 0;
    }
    sim_network_heal(world->network);
}

bool sim_wiring_probe(sim_wiring *wiring, char *why, size_t size)
{
    if (!holds(wiring, why, size)) return false;
    if (wiring->changes > CHANGES) return true;
    if (wiring->changes++ < CHANGES) make_change(wiring);
    else restore(wiring);
    wiring->changed_at = wiring->world->now;
    return false;
}
