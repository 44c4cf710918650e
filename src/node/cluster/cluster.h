// Makes this node follow what the system space has decided, and on its leader takes those decisions step by step.
//
//   recovery.c       start: boot number, snapshots, log replay
//   unlisted.c       start: spaces that have data here but are missing from the cached catalogue
//   lost_snapshot.c  keeps a site that has lost data away from its backups
//   spaces.c         opens, alters and closes spaces as the catalogue says
//   driver.c         the leader's next step of a SPACE CREATE or SPACE DROP
//   membership.c     the steps by which members join, rest, move and leave
//   seats.c          which data directory stands for which node id
//   drop_reports.c   what each node reports when a mergeable space is dropped
//   outcomes.c       answers the clients that wait for a CREATE or DROP
//   turn.c           runs these once a turn
#ifndef SK_NODE_CLUSTER_CLUSTER_H
#define SK_NODE_CLUSTER_CLUSTER_H

#include "node/engine/engine.h"
#include "node/lineage/lineage.h"

typedef struct sk_drop_report {
    uint64_t heard;        // the catalogue version on the node's disk
    uint64_t drop;         // the version of the last DROP for which it closed a space; 0: none
    uint64_t keys, digest; // of that space on that node
} sk_drop_report;

// The reports of all members about one DROP.
typedef struct sk_drop_reports {
    sk_node_id missing; // the first member that has not closed the space; 0: all have
    uint64_t keys;      // the most that any of them holds
    bool alike;         // all reports have the same digest
} sk_drop_reports;

typedef struct sk_cluster {
    sk_env *env;
    sk_members *members;
    sk_clients *clients;
    sk_spaces *spaces;
    sk_parking *parking;
    sk_engines *engines;
    sk_lineage lineage;

    unsigned level_seen;           // env->level, when we last looked
    bool announced;                // this boot has been proposed to the system space
    uint64_t catalogue_changes;    // the system machine's change counter, when we last looked
    uint64_t opened_version;       // the catalogue version on disk, when we last looked
    bool spaces_look, driver_look; // spaces.c and driver.c may have something to do
    sk_list unlinking;             // disk requests that remove the files of dropped spaces

    sk_ns driver_at;         // when the driver tries again
    uint64_t seats_hash;     // of the term and the seats in the system space's log,
    uint64_t seats_position; // and where the log ended when they were first seen
    uint64_t waiting;        // the version of the CREATE or DROP for which the driver waits,
    sk_ns waiting_since;     // and since when
    sk_drop_report report;   // the last one that this node proposed
    sk_ns reported_at, report_again_at;
    sk_ns disown_at; // lost_snapshot.c proposes nothing before this

    bool resting; // sk_cluster_rest
    uint32_t voters_min;
    enum sk_member_verb own_step; // the last change that this node proposed for itself,
    sk_ns own_step_at;            // and when it may repeat that; SK_NEVER: at any time
    sk_ns had_successor_at;       // the last turn in which it had no reason to take its own removal back
} sk_cluster;

void sk_cluster_init(sk_cluster *cluster, sk_engines *engines, sk_clients *clients);
void sk_cluster_deinit(sk_cluster *cluster); // the disk must be gone or idle
// Opens every space from the disk, synchronously. 0, or the store's error with an explanation in `problem`.
int sk_cluster_recover(sk_cluster *cluster, char *problem, size_t problem_size);
void sk_cluster_turn(sk_cluster *cluster); // before the engines' turn
void sk_cluster_answer_waiters(sk_cluster *cluster);
sk_ns sk_cluster_deadline(const sk_cluster *cluster);
bool sk_cluster_is_idle(const sk_cluster *cluster); // it has no request at the disk

// Proposes a change of the members. The reply arrives in the slot; `client` may be NULL.
void sk_cluster_change_members(sk_cluster *cluster, sk_client *client, uint64_t slot, sk_member_change change);
const char *sk_cluster_members_frozen(const sk_cluster *cluster); // the error if none may be proposed now, else NULL
const sk_member_table *sk_cluster_member_table(const sk_cluster *cluster); // the newest in a catalogue here
bool sk_cluster_has_mergeable(const sk_cluster *cluster);
// While `resting`, this node asks to be a learner, provided that `voters_min` active voters with data remain.
// Afterwards it asks for its vote back. May be called at any time.
void sk_cluster_rest(sk_cluster *cluster, bool resting, uint32_t voters_min);

sk_drop_reports sk_drop_reports_of(const sk_cluster *cluster, uint64_t drop);
// Lists the members whose disks have an older catalogue than `version`, and returns their count.
size_t sk_drop_reports_unheard(const sk_cluster *cluster, uint64_t version, sk_node_id ids[SK_NODES_MAX]);
// Says which nodes an unheard space waits for, and what follows. The text lives in `out`, which must be empty.
const char *sk_drop_reports_explain(const sk_cluster *cluster, const sk_space_record *record, sk_buffer *out);
// To a node that is cut off, a dropped space looks like one that has been kept. Only a person can stop it.
#define SK_DROP_WARNING \
    "A node that runs cut off accepts writes for the space and loses them, even after a second FORCE: switch it off"

// ---- Between the files of this room ----

void sk_cluster_open_cached(sk_cluster *cluster); // the system and default spaces, and those of the cached catalogue
// caches a newer catalogue, applies its settings, frees dropped spaces
void sk_cluster_follow_catalogue(sk_cluster *cluster);
void sk_cluster_open_and_close(sk_cluster *cluster);

// A replayed record of a space that is not open. Opens the space, or returns NULL if it was dropped or cannot be
// opened.
sk_space *sk_unlisted_in_log(sk_cluster *cluster, uint32_t id, const sk_record *record);
// Call for every replayed record of the system space.
void sk_unlisted_system_record(sk_cluster *cluster, const sk_record *record);
void sk_unlisted_forget_dropped(sk_cluster *cluster); // after the log is replayed
// Removes the snapshots of dropped spaces and opens the spaces of the others. Call before and after the log is
// replayed.
void sk_unlisted_in_snapshots(sk_cluster *cluster, bool replayed);

void sk_membership_turn(sk_cluster *cluster);
bool sk_membership_drive(sk_cluster *cluster, const sk_catalogue *catalogue); // true: somebody is joining or leaving
void sk_driver_turn(sk_cluster *cluster);
sk_mark sk_seats_holder(const sk_cluster *cluster, sk_node_id id); // by the system space's log; 0: none yet
sk_ns sk_seats_drive(sk_cluster *cluster); // returns when to call it again; SK_NEVER: when something changes
void sk_drop_reports_turn(sk_cluster *cluster);
void sk_lost_snapshot_turn(sk_cluster *cluster);

#endif
