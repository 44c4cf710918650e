// Faults of disks (see sim/nemesis/nemesis.h).
#include "sim/nemesis/private.h"

#include <inttypes.h>
#include <string.h>
#include "sim/host/process.h"
#include "sim/invariants/checks.h"
#include "sim/invariants/copies.h"
#include "sim/invariants/scrub.h"
#include "sim/nemesis/damage.h"
#include "store/wal_format.h"

// Schedules the end of the fault, which may also restart the node.
static void mend_requests_later(sim_nemesis *nemesis, enum sim_fault fault, const sim_computer *computer)
{
    sim_nemesis_mend_later(nemesis, fault, computer->id, computer->boots, SK_S + sim_nemesis_hold(nemesis));
}

// Another file of the same kind, or the same one when there is no other.
static const char *other_of(sim_nemesis *nemesis, const sim_disk *disk, const char *name)
{
    size_t count = sim_disk_file_count(disk);
    for (int tries = 0; tries < 8; tries++) {
        const char *other = sim_disk_file_name(disk, (size_t)sk_prng_below(&nemesis->prng, count));
        if (!strncmp(name, other, 4) && strcmp(name, other) != 0) return other;
    }
    return name;
}

// A file of that kind from another computer's directory takes the place of this one.
static bool take_from_another(sim_nemesis *nemesis, sim_computer *computer, const char *name)
{
    sk_node_id id = sim_nemesis_some(nemesis);
    if (id == computer->id) return false;
    const sim_disk *from = nemesis->world->computers[id].drive;
    if (sim_disk_file_count(from) == 0) return false;
    const char *other = sim_disk_file(from, name).data ? name : other_of(nemesis, from, name);
    sk_slice bytes = sim_disk_file(from, other);
    if (!bytes.data) return false;
    sim_disk_put(computer->drive, name, bytes);
    return true;
}

// Do the bytes of `file` begin as those of this node's segment `name`?
static bool holds_segment(const sim_computer *computer, const char *file, const char *name)
{
    sk_slice bytes = sim_disk_file(computer->drive, file);
    sk_wal_segment_header header;
    if (bytes.size < SK_WAL_HEADER_SIZE || sk_wal_segment_header_get(bytes.data, &computer->identity, &header))
        return false;
    return header.node == computer->id && !strncmp(name, "wal/", 4) &&
           sk_wal_segment_number(name + 4) == header.segment;
}

// Undoing an earlier swap would put back an older version of a segment. That leaves a log as it once was, which no node
// can notice (docs/reference/limits.md).
static bool swap_files(sim_computer *computer, const char *one, const char *other)
{
    if (strcmp(one, other) != 0 && (holds_segment(computer, one, other) || holds_segment(computer, other, one)))
        return false;
    return sim_disk_swap(computer->drive, one, other);
}

static bool zero_file(sim_computer *computer, const char *name)
{
    size_t size = sim_disk_file(computer->drive, name).size;
    for (uint64_t at = 0; at < size; at += 512) sim_disk_zero_sector(computer->drive, name, at);
    return true;
}

// Faults that remove or replace a whole file. The node must always detect them.
static bool takes_whole_file(enum sim_fault fault)
{
    return fault == SIM_FAULT_DISK_CUT || fault == SIM_FAULT_DISK_SWAP_FILES || fault == SIM_FAULT_DISK_LOSE_FILE ||
           fault == SIM_FAULT_DISK_ZERO_FILE || fault == SIM_FAULT_DISK_FOREIGN_FILE;
}

static bool is_damageable(const char *name, enum sim_fault fault)
{
    if (!strncmp(name, "wal/", 4) || !strncmp(name, "snap/", 5)) return true;
    return takes_whole_file(fault) && (!strcmp(name, "spaces") || !strcmp(name, "boot"));
}

static bool damage_file(sim_nemesis *nemesis, enum sim_fault fault, sim_computer *computer, const char *name)
{
    sk_slice bytes = sim_disk_file(computer->drive, name);
    size_t used = bytes.size;
    while (used && !bytes.data[used - 1]) used--;
    if (!used || !is_damageable(name, fault)) return false;
    uint64_t at = sk_prng_below(&nemesis->prng, used);
    SIM_TRACE(&nemesis->world->trace, "disk %" PRIu32 ": %s, %s at %" PRIu64 " of %zu", computer->id,
              sim_fault_name(fault), name, at, used);
    sim_damage_note(computer);
    switch (fault) {
    case SIM_FAULT_DISK_BIT_FLIP:
        return sim_disk_flip(computer->drive, name, at, (uint8_t)(1u << sk_prng_below(&nemesis->prng, 8)));
    case SIM_FAULT_DISK_ZERO: return sim_disk_zero_sector(computer->drive, name, at);
    case SIM_FAULT_DISK_GARBAGE: return sim_disk_garble_sector(computer->drive, name, at);
    case SIM_FAULT_DISK_LOSE_FILE: return sim_disk_lose(computer->drive, name);
    case SIM_FAULT_DISK_ZERO_FILE: return zero_file(computer, name);
    case SIM_FAULT_DISK_FOREIGN_FILE: return take_from_another(nemesis, computer, name);
    case SIM_FAULT_DISK_SWAP_SECTOR:
        return sim_disk_move_sector(computer->drive, name, at, sk_prng_below(&nemesis->prng, used), true);
    case SIM_FAULT_DISK_COPY_SECTOR:
        return sim_disk_move_sector(computer->drive, name, at, sk_prng_below(&nemesis->prng, used), false);
    case SIM_FAULT_DISK_SWAP_FILES: return swap_files(computer, name, other_of(nemesis, computer->drive, name));
    default: return sim_disk_cut(computer->drive, name, at);
    }
}

// Takes the most up-to-date other node away for a while, so that the damaged one meets the lagging nodes first.
static void send_away_who_knows(sim_nemesis *nemesis, const sim_computer *damaged)
{
    sim_world *world = nemesis->world;
    if (world->merging || sk_prng_chance(&nemesis->prng, 1, 3)) return;
    sim_computer *best = NULL;
    uint64_t most = 0;
    for (sk_node_id id = 1; id <= world->computer_count; id++) {
        sim_computer *computer = &world->computers[id];
        if (computer == damaged || !computer->node) continue;
        uint64_t last = sk_node_space_facts(computer->node, SK_SPACE_DEFAULT, false).status.last;
        if (last < most) continue;
        best = computer;
        most = last;
    }
    if (!best) return;
    sim_computer_kill(best, true);
    sim_computer_restart_at(best, world->now + sk_prng_between(&nemesis->prng, SK_S, 6 * SK_S));
}

static bool damage_files(sim_nemesis *nemesis, enum sim_fault fault, sim_computer *computer)
{
    bool was_whole = !computer->damaged_boot;
    if (computer->node) sim_computer_note_held(computer);
    if (!sim_damage_allowed(nemesis->world, computer, takes_whole_file(fault))) return false;
    sim_nemesis_kill(nemesis, computer, sk_prng_chance(&nemesis->prng, 1, 2));
    for (int tries = 0; tries < 8; tries++) {
        size_t count = sim_disk_file_count(computer->drive);
        char name[SK_DISK_NAME_MAX];
        if (!count) return false;
        strcpy(name, sim_disk_file_name(computer->drive, (size_t)sk_prng_below(&nemesis->prng, count)));
        if (!damage_file(nemesis, fault, computer, name)) continue;
        if (takes_whole_file(fault) && was_whole) sim_checks_expect_detection(nemesis->world->checks, computer->id);
        if (takes_whole_file(fault)) send_away_who_knows(nemesis, computer);
        return true;
    }
    return false;
}

// Only the scrub can find this. The offset is a multiple of 8, so that it is never in a batch's padding.
static bool rot(sim_nemesis *nemesis, sim_computer *computer)
{
    if (!computer->node || sim_scrub_has_bad_file(computer)) return false;
    // Entries that are not applied yet cannot be rewritten from memory.
    const sim_world *world = nemesis->world;
    if (!sim_copies_can_spare(world, computer, false) && !sim_copies_counted(world, computer, world->swarm.data_space))
        return false;
    char name[SK_DISK_NAME_MAX];
    size_t count = 0;
    while (sim_scrub_needed_file(computer, count, name)) count++;
    if (!count) return false;
    uint64_t size = sim_scrub_needed_file(computer, (size_t)sk_prng_below(&nemesis->prng, count), name);
    SIM_TRACE(&nemesis->world->trace, "disk %" PRIu32 ": a bit of %s goes bad", computer->id, name);
    computer->rotted_boot = computer->boots;
    return sim_disk_rot(computer->drive, name, sk_prng_below(&nemesis->prng, size) / 8 * 8);
}

#define BIT(op) (1u << SK_DISK_##op)

// One of the next requests of these kinds fails: it alone, a few, or all from there on.
static bool fail_requests(sim_nemesis *nemesis, enum sim_fault fault, sim_computer *computer, unsigned ops, int error)
{
    uint32_t nth = (uint32_t)sk_prng_between(&nemesis->prng, 1, 20);
    uint32_t times[] = {1, (uint32_t)sk_prng_between(&nemesis->prng, 2, 8), SIM_DISK_FOREVER};
    sim_disk_rule(computer->drive, SIM_DISK_FAIL, ops, nth, times[sk_prng_below(&nemesis->prng, 3)], error);
    mend_requests_later(nemesis, fault, computer);
    return true;
}

bool sim_nemesis_strike_disk(sim_nemesis *nemesis, enum sim_fault fault)
{
    sim_world *world = nemesis->world;
    sim_computer *computer = &world->computers[sim_nemesis_some(nemesis)];
    sim_disk_config *knobs = sim_disk_knobs(computer->drive);
    switch (fault) {
    case SIM_FAULT_DISK_SLOW:
        knobs->write_max = 10 * SK_MS + knobs->write_min + sk_prng_below(&nemesis->prng, 500 * SK_MS);
        knobs->sync_max = knobs->sync_min + sk_prng_below(&nemesis->prng, 500 * SK_MS);
        sim_nemesis_mend_later(nemesis, fault, computer->id, 0, sim_nemesis_hold(nemesis));
        return true;
    case SIM_FAULT_DISK_SYNC_STALL: // everything else is as quick as ever
        knobs->sync_min = knobs->sync_max = sk_prng_between(&nemesis->prng, 100 * SK_MS, 10 * SK_S);
        sim_nemesis_mend_later(nemesis, fault, computer->id, 0, sim_nemesis_hold(nemesis));
        return true;
    case SIM_FAULT_DISK_STALL: {
        sk_ns until = world->now + 100 * SK_MS + sim_nemesis_hold(nemesis);
        sim_disk_stall(computer->drive, until);
        sim_computer_trouble(computer, until + 2 * SK_S);
        return true;
    }
    case SIM_FAULT_DISK_WRITE_ERROR: return fail_requests(nemesis, fault, computer, BIT(WRITE), SK_EIO);
    case SIM_FAULT_DISK_SYNC_ERROR:
        return fail_requests(nemesis, fault, computer, BIT(SYNC) | BIT(SYNC_FOLDER), SK_EIO);
    case SIM_FAULT_DISK_OPEN_ERROR: // no file descriptors left; at a start it is damage, as a failed read is
        if (!computer->node) return false;
        return fail_requests(nemesis, fault, computer, BIT(CREATE) | BIT(OPEN) | BIT(SYNC_FOLDER), SK_EMFILE);
    case SIM_FAULT_DISK_NAME_ERROR:
        return fail_requests(nemesis, fault, computer, BIT(RENAME) | BIT(UNLINK) | BIT(SYNC_FOLDER) | BIT(MAKE_FOLDER),
                             SK_EIO);
    case SIM_FAULT_DISK_QUOTA: // writes fail although the disk has room
        return fail_requests(nemesis, fault, computer, BIT(WRITE) | BIT(CREATE) | BIT(TRUNCATE), SK_ENOSPC);
    case SIM_FAULT_DISK_READ_ERROR: // at startup this is damage, which the damage policy must allow
        if (!computer->node) return false;
        return fail_requests(nemesis, fault, computer, BIT(READ), SK_EIO);
    case SIM_FAULT_DISK_READ_ONLY: // as after a remount by the kernel
        sim_disk_rule(computer->drive, SIM_DISK_FAIL,
                      BIT(WRITE) | BIT(SYNC) | BIT(CREATE) | BIT(TRUNCATE) | BIT(RENAME) | BIT(UNLINK) |
                          BIT(SYNC_FOLDER),
                      1, SIM_DISK_FOREVER, SK_EIO);
        mend_requests_later(nemesis, fault, computer);
        return true;
    case SIM_FAULT_DISK_FULL:
        knobs->capacity = sim_disk_used(computer->drive) + sk_prng_below(&nemesis->prng, 20000);
        mend_requests_later(nemesis, fault, computer);
        return true;
    case SIM_FAULT_DISK_ROT: return rot(nemesis, computer);
    default: return damage_files(nemesis, fault, computer);
    }
}
