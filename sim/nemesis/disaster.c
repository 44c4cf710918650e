#include "sim/nemesis/disaster.h"

#include <inttypes.h>
#include <string.h>
#include "base/assert.h"
#include "sim/host/process.h"
#include "sim/nemesis/nemesis.h"
#include "store/wal_format.h"

static bool is_data(const char *name)
{
    return !strncmp(name, "wal/", 4) || !strncmp(name, "snap/", 5);
}

static void garble_all(sim_computer *computer)
{
    size_t count = sim_disk_file_count(computer->drive);
    for (size_t i = 0; i < count; i++) {
        const char *name = sim_disk_file_name(computer->drive, i);
        if (!is_data(name)) continue;
        size_t size = sim_disk_file(computer->drive, name).size;
        for (uint64_t at = 0; at < size; at += 512) sim_disk_garble_sector(computer->drive, name, at);
    }
}

static void lose_all(sim_computer *computer)
{
    for (size_t i = sim_disk_file_count(computer->drive); i-- > 0;) {
        const char *name = sim_disk_file_name(computer->drive, i);
        if (is_data(name)) sim_disk_lose(computer->drive, name);
    }
}

// A pass over the log's batches. With `damage`, it corrupts this node's share of those known to be synced, and counts
// them.
typedef struct walk {
    sim_computer *computer;
    uint64_t synced, oldest; // greatest that any header says
    uint32_t share, shares;
    bool damage;
    size_t hit;
} walk;

static void walk_segment(walk *walk, const char *name)
{
    sim_computer *computer = walk->computer;
    uint64_t number = sk_wal_segment_number(name + 4);
    sk_identity identity = computer->world->founding;
    identity.node = computer->id;
    uint32_t seed = sk_wal_seed(&identity, number);
    sk_slice bytes = sim_disk_file(computer->drive, name);
    for (uint64_t at = SK_WAL_HEADER_SIZE; at + SK_WAL_BATCH_HEADER_SIZE <= bytes.size;) {
        sk_wal_batch_header header;
        if (!sk_wal_batch_header_get(bytes.data + at, seed, &header) || header.size < SK_WAL_BATCH_HEADER_SIZE) break;
        if (header.synced > walk->synced) walk->synced = header.synced;
        if (header.oldest > walk->oldest) walk->oldest = header.oldest;
        bool mine = header.number % walk->shares == walk->share && header.number <= walk->synced;
        if (walk->damage && mine && number >= walk->oldest) {
            // Flip one bit, not a sector: later headers must survive to prove that this batch was durable.
            uint64_t inside = at + sk_prng_below(&computer->prng, header.size);
            sim_disk_flip(computer->drive, name, inside, (uint8_t)(1u << sk_prng_below(&computer->prng, 8)));
            bytes = sim_disk_file(computer->drive, name);
            walk->hit++;
        }
        at += sk_wal_aligned(header.size);
    }
}

static void walk_log(walk *walk)
{
    size_t count = sim_disk_file_count(walk->computer->drive);
    for (size_t i = 0; i < count; i++) {
        const char *name = sim_disk_file_name(walk->computer->drive, i);
        if (!strncmp(name, "wal/", 4) && sk_wal_segment_number(name + 4)) walk_segment(walk, name);
    }
}

// Corrupts each synced batch on one node. A node with no batch in its share loses everything.
static void helix(sim_computer *computer)
{
    walk look = {.computer = computer, .share = computer->id - 1, .shares = computer->world->computer_count};
    walk_log(&look);
    look.damage = true;
    walk_log(&look);
    SIM_TRACE(&computer->world->trace, "disaster: node %" PRIu32 " lost %zu batches up to %" PRIu64, computer->id,
              look.hit, look.synced);
    if (!look.hit) garble_all(computer);
}

void sim_disaster_strike(sim_world *world)
{
    static const char *const names[] = {"none", "wipe", "no-log", "garbage", "helix"};
    world->disaster_at = world->now;
    sim_world_count(world, SIM_FAULT_DISK_DISASTER);
    sim_nemesis_power_all(world->nemesis, 10 * SK_MS);
    for (sk_node_id id = 1; id <= world->swarm.destroyed; id++) {
        sim_computer *computer = &world->computers[id];
        computer->destroyed = true;
        SIM_TRACE(&world->trace, "disaster: %s at node %" PRIu32, names[world->swarm.disaster], id);
        switch (world->swarm.disaster) {
        case SIM_DISASTER_WIPE: sim_disk_wipe(computer->drive); break;
        case SIM_DISASTER_NO_LOG: lose_all(computer); break;
        case SIM_DISASTER_GARBAGE: garble_all(computer); break;
        case SIM_DISASTER_HELIX: helix(computer); break;
        case SIM_DISASTER_NONE:
        case SIM_DISASTER_END: SK_UNREACHABLE();
        }
    }
}
