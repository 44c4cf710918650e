// Faults of disks (see sim/nemesis.h).
#include "sim/nemesis_private.h"

#include <inttypes.h>
#include <string.h>
#include "sim/atlas.h"
#include "sim/computer.h"

// The trouble passes; whether the node is started again then is drawn there.
static void mend_requests_later(sk_nemesis *nemesis, enum sk_fault fault, const sk_computer *computer)
{
    sk_nemesis_mend_later(nemesis, fault, computer->id, computer->boots, SK_S + sk_nemesis_hold(nemesis));
}

// Another file of the same kind, or the same one when there is no other.
static const char *other_of(sk_nemesis *nemesis, const sim_disk *disk, const char *name)
{
    size_t count = sim_disk_file_count(disk);
    for (int tries = 0; tries < 8; tries++) {
        const char *other = sim_disk_file_name(disk, (size_t)sk_prng_below(&nemesis->prng, count));
        if (!strncmp(name, other, 4) && strcmp(name, other) != 0) return other;
    }
    return name;
}

// A file of that kind from another computer's directory takes the place of this one.
static bool take_from_another(sk_nemesis *nemesis, sk_computer *computer, const char *name)
{
    sk_node_id id = sk_nemesis_some(nemesis);
    if (id == computer->id) return false;
    const sim_disk *from = nemesis->world->computers[id].platter;
    if (sim_disk_file_count(from) == 0) return false;
    const char *other = sim_disk_file(from, name).data ? name : other_of(nemesis, from, name);
    sk_slice bytes = sim_disk_file(from, other);
    if (!bytes.data) return false;
    sim_disk_put(computer->platter, name, bytes);
    return true;
}

static bool zero_file(sk_computer *computer, const char *name)
{
    size_t size = sim_disk_file(computer->platter, name).size;
    for (uint64_t at = 0; at < size; at += 512) sim_disk_zero_sector(computer->platter, name, at);
    return true;
}

// Whole files: damage that leaves nothing in its place, or what belongs elsewhere. The node is to know it, whatever it
// was.
static bool takes_whole_file(enum sk_fault fault)
{
    return fault == SK_FAULT_DISK_CUT || fault == SK_FAULT_DISK_SWAP_FILES || fault == SK_FAULT_DISK_LOSE_FILE ||
           fault == SK_FAULT_DISK_ZERO_FILE || fault == SK_FAULT_DISK_FOREIGN_FILE;
}

static bool is_damageable(const char *name, enum sk_fault fault)
{
    if (!strncmp(name, "wal/", 4) || !strncmp(name, "snap/", 5)) return true;
    return takes_whole_file(fault) && (!strcmp(name, "spaces") || !strcmp(name, "boot"));
}

static bool damage_file(sk_nemesis *nemesis, enum sk_fault fault, sk_computer *computer, const char *name)
{
    sk_slice bytes = sim_disk_file(computer->platter, name);
    size_t used = bytes.size;
    while (used && !bytes.data[used - 1]) used--;
    if (!used || !is_damageable(name, fault)) return false;
    uint64_t at = sk_prng_below(&nemesis->prng, used);
    SK_TRACE(&nemesis->world->trace, "disk %" PRIu32 ": %s, %s at %" PRIu64 " of %zu", computer->id,
             sk_fault_name(fault), name, at, used);
    sk_atlas_damaged(computer);
    switch (fault) {
    case SK_FAULT_DISK_BIT_FLIP:
        return sim_disk_flip(computer->platter, name, at, (uint8_t)(1u << sk_prng_below(&nemesis->prng, 8)));
    case SK_FAULT_DISK_ZERO: return sim_disk_zero_sector(computer->platter, name, at);
    case SK_FAULT_DISK_GARBAGE: return sim_disk_garble_sector(computer->platter, name, at);
    case SK_FAULT_DISK_LOSE_FILE: return sim_disk_lose(computer->platter, name);
    case SK_FAULT_DISK_ZERO_FILE: return zero_file(computer, name);
    case SK_FAULT_DISK_FOREIGN_FILE: return take_from_another(nemesis, computer, name);
    case SK_FAULT_DISK_SWAP_SECTOR:
        return sim_disk_move_sector(computer->platter, name, at, sk_prng_below(&nemesis->prng, used), true);
    case SK_FAULT_DISK_COPY_SECTOR:
        return sim_disk_move_sector(computer->platter, name, at, sk_prng_below(&nemesis->prng, used), false);
    case SK_FAULT_DISK_SWAP_FILES:
        return sim_disk_swap(computer->platter, name, other_of(nemesis, computer->platter, name));
    default: return sim_disk_cut(computer->platter, name, at);
    }
}

// Who holds most besides the damaged one goes away for a while: the damaged one meets first those who had been away
// themselves.
static void send_away_who_knows(sk_nemesis *nemesis, const sk_computer *damaged)
{
    sk_world *world = nemesis->world;
    if (world->merging || sk_prng_chance(&nemesis->prng, 1, 3)) return;
    sk_computer *best = NULL;
    uint64_t most = 0;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        sk_computer *computer = &world->computers[id];
        if (computer == damaged || !computer->node) continue;
        uint64_t last = sk_node_space_facts(computer->node, SK_SPACE_DEFAULT, false).status.last;
        if (last < most) continue;
        best = computer;
        most = last;
    }
    if (!best) return;
    sk_computer_kill(best, true);
    sk_computer_restart_at(best, world->now + sk_prng_between(&nemesis->prng, SK_S, 6 * SK_S));
}

static bool damage_files(sk_nemesis *nemesis, enum sk_fault fault, sk_computer *computer)
{
    if (computer->node) sk_computer_note_held(computer);
    if (!sk_atlas_may_damage(nemesis->world, computer, takes_whole_file(fault))) return false;
    sk_nemesis_kill(nemesis, computer, sk_prng_chance(&nemesis->prng, 1, 2));
    for (int tries = 0; tries < 8; tries++) {
        size_t count = sim_disk_file_count(computer->platter);
        char name[SK_DISK_NAME_MAX];
        if (!count) return false;
        strcpy(name, sim_disk_file_name(computer->platter, (size_t)sk_prng_below(&nemesis->prng, count)));
        if (!damage_file(nemesis, fault, computer, name)) continue;
        if (takes_whole_file(fault)) send_away_who_knows(nemesis, computer);
        return true;
    }
    return false;
}

#define BIT(op) (1u << SK_DISK_##op)

// One of the next requests of these kinds fails: it alone, a few, or all from there on.
static bool fail_requests(sk_nemesis *nemesis, enum sk_fault fault, sk_computer *computer, unsigned ops, int error)
{
    uint32_t nth = (uint32_t)sk_prng_between(&nemesis->prng, 1, 20);
    uint32_t times[] = {1, (uint32_t)sk_prng_between(&nemesis->prng, 2, 8), SIM_DISK_FOREVER};
    sim_disk_rule(computer->platter, SIM_DISK_FAIL, ops, nth, times[sk_prng_below(&nemesis->prng, 3)], error);
    mend_requests_later(nemesis, fault, computer);
    return true;
}

bool sk_nemesis_strike_disk(sk_nemesis *nemesis, enum sk_fault fault)
{
    sk_world *world = nemesis->world;
    sk_computer *computer = &world->computers[sk_nemesis_some(nemesis)];
    sim_disk_config *knobs = sim_disk_knobs(computer->platter);
    switch (fault) {
    case SK_FAULT_DISK_SLOW:
        knobs->write_max = 10 * SK_MS + knobs->write_min + sk_prng_below(&nemesis->prng, 500 * SK_MS);
        knobs->sync_max = knobs->sync_min + sk_prng_below(&nemesis->prng, 500 * SK_MS);
        sk_nemesis_mend_later(nemesis, fault, computer->id, 0, sk_nemesis_hold(nemesis));
        return true;
    case SK_FAULT_DISK_SYNC_STALL: // everything else is as quick as ever
        knobs->sync_min = knobs->sync_max = sk_prng_between(&nemesis->prng, 100 * SK_MS, 10 * SK_S);
        sk_nemesis_mend_later(nemesis, fault, computer->id, 0, sk_nemesis_hold(nemesis));
        return true;
    case SK_FAULT_DISK_STALL: {
        sk_ns until = world->now + 100 * SK_MS + sk_nemesis_hold(nemesis);
        sim_disk_stall(computer->platter, until);
        sk_computer_trouble(computer, until + 2 * SK_S);
        return true;
    }
    case SK_FAULT_DISK_WRITE_ERROR: return fail_requests(nemesis, fault, computer, BIT(WRITE), SK_EIO);
    case SK_FAULT_DISK_SYNC_ERROR: return fail_requests(nemesis, fault, computer, BIT(SYNC) | BIT(SYNC_FOLDER), SK_EIO);
    case SK_FAULT_DISK_OPEN_ERROR: // no file descriptors left; at a start it is damage, as a failed read is
        if (!computer->node) return false;
        return fail_requests(nemesis, fault, computer, BIT(CREATE) | BIT(OPEN) | BIT(SYNC_FOLDER), SK_EMFILE);
    case SK_FAULT_DISK_NAME_ERROR:
        return fail_requests(nemesis, fault, computer, BIT(RENAME) | BIT(UNLINK) | BIT(SYNC_FOLDER) | BIT(MAKE_FOLDER),
                             SK_EIO);
    case SK_FAULT_DISK_QUOTA: // no room for this one, though there is room
        return fail_requests(nemesis, fault, computer, BIT(WRITE) | BIT(CREATE) | BIT(TRUNCATE), SK_ENOSPC);
    case SK_FAULT_DISK_READ_ERROR: // a read that fails at start is damage: that is the atlas's to allow
        if (!computer->node) return false;
        return fail_requests(nemesis, fault, computer, BIT(READ), SK_EIO);
    case SK_FAULT_DISK_READ_ONLY: // remounted by a kernel that has seen enough
        sim_disk_rule(computer->platter, SIM_DISK_FAIL,
                      BIT(WRITE) | BIT(SYNC) | BIT(CREATE) | BIT(TRUNCATE) | BIT(RENAME) | BIT(UNLINK) |
                          BIT(SYNC_FOLDER),
                      1, SIM_DISK_FOREVER, SK_EIO);
        mend_requests_later(nemesis, fault, computer);
        return true;
    case SK_FAULT_DISK_FULL:
        knobs->capacity = sim_disk_used(computer->platter) + sk_prng_below(&nemesis->prng, 20000);
        mend_requests_later(nemesis, fault, computer);
        return true;
    default: return damage_files(nemesis, fault, computer);
    }
}
