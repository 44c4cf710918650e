// Shared by the files of the nemesis. nemesis.c draws faults and ends them; the others inject them.
#ifndef SIM_NEMESIS_PRIVATE_H
#define SIM_NEMESIS_PRIVATE_H

#include "sim/nemesis/nemesis.h"

// A copy of a computer's disk, as a backup would have it, and how the quorum spaces stood.
typedef struct sim_nemesis_backup {
    sim_disk *disk; // NULL: none
    sk_node_id of;
    sk_ns taken;
    uint64_t last[2], epoch[2], further;
} sim_nemesis_backup;

// Directories that are not in use.
typedef struct sim_nemesis_shelf {
    sim_disk *backup; // of some time ago; NULL: none
    sk_node_id backup_of;
    sim_disk *other; // a second directory with a node's number, as it was when it last ran; NULL: none
    sk_node_id other_of;
} sim_nemesis_shelf;

// The machine that is asking to join.
typedef struct sim_join {
    sk_node_id id; // 0: none
    sk_node_id replaces, via;
    bool learner, witness, has_token;
    uint32_t secret, tries;
    sk_ns asked;
} sim_join;

struct sim_nemesis {
    sim_world *world;
    sk_prng prng;
    uint64_t phase; // FAULT events of other phases are ignored
    sk_ns phase_began;
    uint32_t looks;     // attempts to inject a fault so far
    uint64_t partition; // the newest; its MEND ends it
    sk_node_id behind;  // lone_copy: the node that misses writes until a directory is changed
    uint32_t flaps;     // left of a flapping partition
    sk_node_id flapping;
    sim_disk_config knobs; // as drawn, to come back to
    uint32_t stopped;      // crash-stop: ended for good
    bool storm;
    uint32_t asleep; // bits by id: nodes that are away for weeks
    sim_nemesis_backup backup;
    sim_nemesis_shelf shelf;
    sim_disk *older; // planted bug: what a computer's disk held some time ago
    sk_node_id older_of;
    sim_join join;
    sk_node_id mover; // the computer whose address changes; 0: none yet
    uint32_t orders;
    sk_node_id via;                    // the node that got the last order,
    sk_ns ordered_at;                  // and when
    uint64_t voters[SK_NODES_MAX + 1]; // by id: its table's version and its default space's voters, as last seen
    uint32_t ambushed;                 // the bit of the leader that was last cut off alone
};

sk_node_id sim_nemesis_some(sim_nemesis *nemesis);
sk_node_id sim_nemesis_leader_or_some(sim_nemesis *nemesis);
sk_ns sim_nemesis_hold(sim_nemesis *nemesis); // how long a lasting fault lasts
void sim_nemesis_mend_later(sim_nemesis *nemesis, enum sim_fault fault, uint32_t argument, uint64_t token, sk_ns wait);

// Each injects one fault. False: it is not possible now.
bool sim_nemesis_strike_network(sim_nemesis *nemesis, enum sim_fault fault);
bool sim_nemesis_strike_disk(sim_nemesis *nemesis, enum sim_fault fault);
bool sim_nemesis_cut_power(sim_nemesis *nemesis);                                   // power.c
void sim_nemesis_ambush_commit(sim_nemesis *nemesis, const sim_computer *computer); // after its turn
void sim_nemesis_ambush_start(sim_nemesis *nemesis, sim_computer *computer);
bool sim_nemesis_stop(sim_nemesis *nemesis, sim_computer *computer); // cleanly
bool sim_nemesis_strike_process(sim_nemesis *nemesis, enum sim_fault fault);

void sim_nemesis_unblock(sim_nemesis *nemesis);                            // the newest partition ends
void sim_nemesis_cut_off(sim_nemesis *nemesis, uint32_t side, sk_ns hold); // silently; `side` has a bit for each id
// The data space's frames to and from this node are lost. It ends an earlier such cut. `hold` may be SK_NEVER.
void sim_nemesis_cut_data(sim_nemesis *nemesis, sk_node_id node, sk_ns hold);
void sim_nemesis_mend_way(sim_nemesis *nemesis, enum sim_fault fault, sk_node_id from, sk_node_id to);
void sim_nemesis_flap(sim_nemesis *nemesis); // the flapping one goes on
// The process dies, by power or not, and starts again later (not in a crash-stop run, where at most a minority dies).
// False: it does not run, or may not die.
bool sim_nemesis_kill(sim_nemesis *nemesis, sim_computer *computer, bool power);
bool sim_nemesis_is_founded(const sim_world *world);
// its wall clock may become wrong
bool sim_nemesis_may_mislead(const sim_nemesis *nemesis, const sim_computer *computer);
void sim_nemesis_forget_disk(sim_nemesis *nemesis); // a planted bug

// operator.c: actions on a node's directory.
bool sim_nemesis_strike_operator(sim_nemesis *nemesis, enum sim_fault fault); // schedules one
void sim_nemesis_operate(sim_nemesis *nemesis, enum sim_fault fault, sk_node_id id, uint64_t seed);
bool sim_nemesis_may_touch(const sim_world *world, const sim_computer *computer); // may its directory be lost?
void sim_nemesis_wipe(sim_nemesis *nemesis, sim_computer *computer);
void sim_nemesis_harm_history(sim_nemesis *nemesis); // flash.c
void sim_nemesis_keep_backup(sim_nemesis *nemesis);
// A rolling restart: one of the nodes in `left` (a bit for each id) now, the others later.
void sim_nemesis_roll(sim_nemesis *nemesis, uint32_t left);

// members.c, join.c: changes of the members.
bool sim_nemesis_strike_members(sim_nemesis *nemesis, enum sim_fault fault);
void sim_nemesis_mend_members(sim_nemesis *nemesis, enum sim_fault fault, sk_node_id id);
void sim_join_begin(sim_nemesis *nemesis, sk_node_id id, sk_node_id replaces); // id 0: a new computer
void sim_join_poll(sim_nemesis *nemesis);

// site.c: the faults that take another form in the workload `site`.
bool sim_nemesis_is_for_site(const sim_world *world, enum sim_fault fault);
bool sim_nemesis_strike_site(sim_nemesis *nemesis, enum sim_fault fault);
bool sim_nemesis_site_can_spare(const sim_computer *computer); // its disk has no write that no other has

// loss.c: faults for mergeable spaces only.
bool sim_nemesis_strike_loss(sim_nemesis *nemesis, enum sim_fault fault);
void sim_nemesis_back_up(sim_nemesis *nemesis); // takes a backup, if it is time for one
void sim_nemesis_awake(sim_nemesis *nemesis, sk_node_id id);

#endif
