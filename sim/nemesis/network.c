// Faults of the network (see sim/nemesis/nemesis.h).
#include "sim/nemesis/private.h"

#include "base/assert.h"
#include "sim/host/network.h"

void sim_nemesis_unblock(sim_nemesis *nemesis)
{
    sim_world *world = nemesis->world;
    for (sk_node_id a = 1; a <= world->computer_count; a++) {
        for (sk_node_id b = 1; b <= world->computer_count; b++) {
            if (a != b) sim_network_block(world->network, a, b, false);
        }
    }
}

typedef struct cut { // which directions a partition cuts
    sim_nemesis *nemesis;
    bool silent; // connections stay, and their frames wait; else both ends notice
    sk_ns notice;
} cut;

static cut cut_begin(sim_nemesis *nemesis)
{
    sim_nemesis_unblock(nemesis);
    nemesis->partition++;
    nemesis->flaps = 0;
    bool silent = sk_prng_chance(&nemesis->prng, 1, 2);
    return (cut){.nemesis = nemesis,
                 .silent = silent,
                 .notice = sk_prng_below(&nemesis->prng, nemesis->world->swarm.notice_max + 1)};
}

static void cut_one_way(const cut *made, sk_node_id from, sk_node_id to)
{
    sim_network *network = made->nemesis->world->network;
    sim_network_block(network, from, to, true);
    if (!made->silent) sim_network_break(network, from, to, made->notice);
}

static void cut_both(const cut *made, sk_node_id a, sk_node_id b)
{
    cut_one_way(made, a, b);
    cut_one_way(made, b, a);
}

static void isolate(sim_nemesis *nemesis, const cut *made, sk_node_id node)
{
    for (sk_node_id other = 1; other <= nemesis->world->computer_count; other++) {
        if (other != node) cut_both(made, node, other);
    }
}

// Splits the nodes into two sides, by a bit for each id.
static void cut_sides(sim_nemesis *nemesis, const cut *made, uint64_t sides)
{
    for (sk_node_id a = 1; a <= nemesis->world->computer_count; a++) {
        for (sk_node_id b = a + 1; b <= nemesis->world->computer_count; b++) {
            if (((sides >> a) ^ (sides >> b)) & 1) cut_both(made, a, b);
        }
    }
}

void sim_nemesis_cut_off(sim_nemesis *nemesis, uint32_t side, sk_ns hold)
{
    cut made = cut_begin(nemesis);
    made.silent = true;
    cut_sides(nemesis, &made, side);
    sim_nemesis_mend_later(nemesis, SIM_FAULT_NET_HALVES, 0, nemesis->partition, hold);
}

// Two halves that hear each other only through one node.
static void cut_bridge(sim_nemesis *nemesis, const cut *made)
{
    sk_node_id bridge = sim_nemesis_some(nemesis);
    for (sk_node_id a = 1; a <= nemesis->world->computer_count; a++) {
        for (sk_node_id b = a + 1; b <= nemesis->world->computer_count; b++) {
            if (a != bridge && b != bridge && (a + b) % 2 == 1) cut_both(made, a, b);
        }
    }
}

// Everyone hears two neighbours only: every node sees another majority.
static void cut_ring(sim_nemesis *nemesis, const cut *made)
{
    uint32_t count = nemesis->world->computer_count;
    for (sk_node_id a = 1; a <= count; a++) {
        for (sk_node_id b = a + 1; b <= count; b++) {
            bool neighbours = b - a == 1 || b - a == count - 1;
            if (!neighbours || (count == 3 && a == 1 && b == 3)) cut_both(made, a, b);
        }
    }
}

static void cut_random(sim_nemesis *nemesis, const cut *made, bool one_way)
{
    for (sk_node_id a = 1; a <= nemesis->world->computer_count; a++) {
        for (sk_node_id b = 1; b <= nemesis->world->computer_count; b++) {
            if (a == b || !sk_prng_chance(&nemesis->prng, 1, 3)) continue;
            if (one_way) cut_one_way(made, a, b);
            else cut_both(made, a, b);
        }
    }
}

static void partition(sim_nemesis *nemesis, enum sim_fault fault)
{
    cut made = cut_begin(nemesis);
    switch (fault) {
    case SIM_FAULT_NET_ISOLATE: isolate(nemesis, &made, sim_nemesis_some(nemesis)); break;
    case SIM_FAULT_NET_LEADER: isolate(nemesis, &made, sim_nemesis_leader_or_some(nemesis)); break;
    case SIM_FAULT_NET_HALVES: cut_sides(nemesis, &made, sk_prng_next(&nemesis->prng)); break;
    case SIM_FAULT_NET_BRIDGE: cut_bridge(nemesis, &made); break;
    case SIM_FAULT_NET_RING: cut_ring(nemesis, &made); break;
    case SIM_FAULT_NET_RANDOM: cut_random(nemesis, &made, false); break;
    case SIM_FAULT_NET_ONE_WAY:
        made.silent = true; // the other direction works on
        cut_random(nemesis, &made, true);
        break;
    case SIM_FAULT_NET_FLAP:
        nemesis->flapping = sim_nemesis_leader_or_some(nemesis);
        nemesis->flaps = (uint32_t)sk_prng_between(&nemesis->prng, 2, 20);
        isolate(nemesis, &made, nemesis->flapping);
        sim_nemesis_mend_later(nemesis, fault, 0, nemesis->partition,
                               sk_prng_between(&nemesis->prng, 10 * SK_MS, SK_S));
        return;
    default: SK_UNREACHABLE();
    }
    sim_nemesis_mend_later(nemesis, fault, 0, nemesis->partition, sim_nemesis_hold(nemesis));
}

void sim_nemesis_flap(sim_nemesis *nemesis)
{
    uint32_t left = nemesis->flaps ? nemesis->flaps - 1 : 0;
    if (!left) {
        sim_nemesis_unblock(nemesis);
        return;
    }
    cut made = cut_begin(nemesis);
    nemesis->flaps = left;
    if (left % 2) isolate(nemesis, &made, nemesis->flapping);
    sim_nemesis_mend_later(nemesis, SIM_FAULT_NET_FLAP, 0, nemesis->partition,
                           sk_prng_between(&nemesis->prng, 10 * SK_MS, SK_S));
}

static void clog_one(sim_nemesis *nemesis, sk_node_id from, sk_node_id to, sk_ns length)
{
    sim_network_clog(nemesis->world->network, from, to, true);
    sim_nemesis_mend_later(nemesis, SIM_FAULT_NET_CLOG, from * 256 + to, 0, length);
}

static void swizzle(sim_nemesis *nemesis)
{
    uint64_t chosen = sk_prng_next(&nemesis->prng);
    for (sk_node_id to = 1; to <= nemesis->world->computer_count; to++) {
        if (!((chosen >> to) & 1)) continue;
        sk_ns length = sim_nemesis_hold(nemesis);
        for (sk_node_id from = 1; from <= nemesis->world->computer_count; from++) {
            if (from != to) clog_one(nemesis, from, to, length);
        }
    }
}

// ---- Directions that get worse ----

static bool worsen(sim_nemesis *nemesis, enum sim_fault fault, sk_node_id from, sk_node_id to)
{
    static const uint32_t bandwidths[] = {1000, 10000, 100000, 1000000}, sizes[] = {64, 256, 1400};
    sk_prng *prng = &nemesis->prng;
    sim_network_way *way = sim_network_way_of(nemesis->world->network, from, to);
    switch (fault) {
    case SIM_FAULT_NET_SLOW_LINK: way->extra = sk_prng_between(prng, 5 * SK_MS, 500 * SK_MS); break;
    case SIM_FAULT_NET_BANDWIDTH: way->bandwidth = bandwidths[sk_prng_below(prng, 4)]; break;
    case SIM_FAULT_NET_CAPACITY: way->capacity = (uint32_t)sk_prng_between(prng, 2, 20); break;
    case SIM_FAULT_NET_MTU: way->mtu = sizes[sk_prng_below(prng, 3)]; break;
    default: SK_UNREACHABLE();
    }
    sim_nemesis_mend_later(nemesis, fault, from * 256 + to, 0, sim_nemesis_hold(nemesis));
    return true;
}

// Frames of one kind are lost between one node and the others, or between all. Forwarded requests and snapshots only in
// runs where they may suffer at all.
static bool lose_kind(sim_nemesis *nemesis)
{
    sim_world *world = nemesis->world;
    uint32_t protocols = SIM_NETWORK_KINDS - SIM_FRAME_KINDS;
    uint64_t kind = SIM_FRAME_KINDS + 1 + sk_prng_below(&nemesis->prng, protocols < 10 ? protocols : 10);
    if (world->swarm.hostile_frames && sk_prng_chance(&nemesis->prng, 1, 2))
        kind = sk_prng_between(&nemesis->prng, SK_FRAME_FORWARD, SIM_FRAME_KINDS - 1);
    sk_node_id only = sk_prng_chance(&nemesis->prng, 1, 2) ? sim_nemesis_leader_or_some(nemesis) : 0;
    sk_ns length = sim_nemesis_hold(nemesis);
    for (sk_node_id from = 1; from <= world->computer_count; from++) {
        for (sk_node_id to = 1; to <= world->computer_count; to++) {
            if (from == to || (only && from != only && to != only)) continue;
            sim_network_way_of(world->network, from, to)->lost = 1u << kind;
            sim_nemesis_mend_later(nemesis, SIM_FAULT_NET_BY_KIND, from * 256 + to, 0, length);
        }
    }
    return true;
}

// All frames of one created space are lost, so it is sick for long while the nodes and the other spaces work.
static bool cut_space(sim_nemesis *nemesis)
{
    sim_world *world = nemesis->world;
    if (sim_network_way_of(world->network, 1, 2)->cut_space) return false;
    uint32_t space = SK_SPACE_FIRST_ID + (uint32_t)sk_prng_below(&nemesis->prng, 2);
    for (sk_node_id from = 1; from <= world->computer_count; from++) {
        for (sk_node_id to = 1; to <= world->computer_count; to++) {
            if (from == to) continue;
            sim_network_way_of(world->network, from, to)->cut_space = space;
            sim_nemesis_mend_later(nemesis, SIM_FAULT_NET_BY_KIND, from * 256 + to, 0, world->swarm.space_cut);
        }
    }
    return true;
}

void sim_nemesis_cut_data(sim_nemesis *nemesis, sk_node_id node, sk_ns hold)
{
    sim_world *world = nemesis->world;
    for (sk_node_id from = 1; from <= world->computer_count; from++) {
        for (sk_node_id to = 1; to <= world->computer_count; to++) {
            if (from == to) continue;
            bool cuts = from == node || to == node;
            sim_network_way_of(world->network, from, to)->cut_space = cuts ? world->swarm.data_space : 0;
            if (cuts && hold != SK_NEVER)
                sim_nemesis_mend_later(nemesis, SIM_FAULT_NET_BY_KIND, from * 256 + to, 0, hold);
        }
    }
}

void sim_nemesis_mend_way(sim_nemesis *nemesis, enum sim_fault fault, sk_node_id from, sk_node_id to)
{
    sim_network_way *way = sim_network_way_of(nemesis->world->network, from, to);
    if (fault == SIM_FAULT_NET_SLOW_LINK) way->extra = 0;
    if (fault == SIM_FAULT_NET_BANDWIDTH) way->bandwidth = 0;
    if (fault == SIM_FAULT_NET_CAPACITY) way->capacity = 0;
    if (fault == SIM_FAULT_NET_MTU) way->mtu = 0;
    if (fault == SIM_FAULT_NET_BY_KIND) way->cut_space = 0;
    // Healing has ended this loss already, and a later stage may have made the wire deaf (wiring.c).
    if (fault == SIM_FAULT_NET_BY_KIND && !nemesis->world->healed) way->lost = 0;
    sim_network_way_mended(nemesis->world->network, from, to);
}

bool sim_nemesis_strike_network(sim_nemesis *nemesis, enum sim_fault fault)
{
    sim_world *world = nemesis->world;
    if (world->computer_count < 2) return false;
    sk_node_id a = sim_nemesis_some(nemesis), b = sim_nemesis_some(nemesis);
    if (a == b) b = b % world->computer_count + 1;
    switch (fault) {
    case SIM_FAULT_NET_CLOG: clog_one(nemesis, a, b, sim_nemesis_hold(nemesis)); return true;
    case SIM_FAULT_NET_SWIZZLE: swizzle(nemesis); return true;
    case SIM_FAULT_NET_SLOW_LINK:
    case SIM_FAULT_NET_BANDWIDTH:
    case SIM_FAULT_NET_CAPACITY:
    case SIM_FAULT_NET_MTU: return worsen(nemesis, fault, a, b);
    case SIM_FAULT_NET_BY_KIND: return world->swarm.space_cut ? cut_space(nemesis) : lose_kind(nemesis);
    case SIM_FAULT_NET_RESET: sim_network_break(world->network, a, b, world->swarm.notice_max); return true;
    case SIM_FAULT_NET_HALF_OPEN:
        sim_network_refuse(world->network, a, b, world->now + sim_nemesis_hold(nemesis));
        sim_network_break(world->network, a, b, SK_NEVER);
        return true;
    case SIM_FAULT_NET_REFUSED:
        sim_network_refuse(world->network, a, b, world->now + sim_nemesis_hold(nemesis));
        sim_network_break(world->network, a, b, world->swarm.notice_max);
        return true;
    default: partition(nemesis, fault); return true;
    }
}
