// What one seed draws before its run begins: a subset of the fault kinds with rates of its own, the shape of
// the cluster, its limits (small, so that windows overflow, segments roll and snapshots happen all the time)
// and the workload. A run never draws all kinds at once: faults hide one another.
#ifndef SIM_CONFIG_SWARM_H
#define SIM_CONFIG_SWARM_H

#include <stdbool.h>
#include <stdio.h>
#include "base/prng.h"
#include "base/time.h"
#include "node/catalogue/kind.h"
#include "protocol/protocol.h"
#include "sim/config/preset.h"

enum { SIM_SWARM_IDLE_LEADERS = 3 }; // leaders killed during the idle stage
enum { SIM_SWARM_PHASES_MAX = 8, SIM_SWARM_CLIENTS_MAX = 64, SIM_WORKLOADS_MAX = 48, SIM_SWARM_CREATE_MAX = 2048 };

// Rows of the table of workloads (sim/workload/workload.h) that a seed's draw refers to.
enum {
    SIM_WORKLOADS_REGISTER = 0,
    SIM_WORKLOADS_APPEND = 3,
    SIM_WORKLOADS_EXPIRY = 5,
    SIM_WORKLOADS_SPACE = 6,
    SIM_WORKLOADS_MERGE_FIRST = 7, // from here to the operator's they need a mergeable space
    SIM_WORKLOADS_SESSION = 12,
    SIM_WORKLOADS_RULE = 13,
    SIM_WORKLOADS_OPERATOR = 14,
    SIM_WORKLOADS_MAILBOX = 15,
    SIM_WORKLOADS_QUEUE = 16,
    SIM_WORKLOADS_SCRIPT = 21,
    SIM_WORKLOADS_TRANSFERS = 26,
    SIM_WORKLOADS_RIVALS = 27,
    SIM_WORKLOADS_ACKS = 28,
    SIM_WORKLOADS_MQTT = 30,
    SIM_WORKLOADS_MERGE_MQTT = 31,
    SIM_WORKLOADS_UPLINK = 32,
    SIM_WORKLOADS_OWN = 33,
    SIM_WORKLOADS_SERIES = 34,
    SIM_WORKLOADS_ALARMS = 37,
    SIM_WORKLOADS_SITE = 40,
    SIM_WORKLOADS_READINGS = 41,
    SIM_WORKLOADS_SITE_READINGS = 42,
    SIM_WORKLOADS_SITE_ROOM = 43,
};

typedef struct sim_swarm_phase {
    sk_ns length;
    bool storm;
} sim_swarm_phase;

// How the disks of an unrecoverable run are destroyed, all at once, while nobody runs.
enum sim_disaster {
    SIM_DISASTER_NONE,
    SIM_DISASTER_WIPE,    // empty directories
    SIM_DISASTER_NO_LOG,  // only the identity is left
    SIM_DISASTER_GARBAGE, // logs and snapshots are overwritten with random bytes
    SIM_DISASTER_HELIX,   // each log batch is corrupt on one node, a different share on each
    SIM_DISASTER_END
};

// Parameters that are given and not drawn.
typedef struct sim_swarm_options {
    uint32_t nodes;       // 0: drawn
    uint32_t workload;    // index + 1; 0: a drawn mixture
    const char *protocol; // of the data; NULL: the default
    uint32_t durability;  // enum sk_durability + 1; 0: drawn
    uint32_t block;       // bytes; 1: a power cut spoils no others; 0: drawn
    sim_preset preset;
} sim_swarm_options;

// What was asked of a primary_backup space.
enum { SIM_SWARM_ALTERS = 4 };
typedef struct sim_swarm_copies {
    uint32_t holders;    // a bit for each node that ever holds a copy
    uint32_t min_copies; // on so many disks is every acknowledged write
    uint64_t max_lag;    // entries that a failover may lose
    bool manual, forces;
    bool own;                          // one node's own space, from beginning to end
    char alters[SIM_SWARM_ALTERS][64]; // options that the workload `space` sets, in place of creating spaces
} sim_swarm_copies;

// The workloads `mqtt` and `merge-mqtt`.
typedef struct sim_swarm_mqtt {
    bool on;
    bool plain; // no device has a session, a will or a retained message
    bool early; // nodes attach before their first client
    uint16_t id_range, window;
    uint32_t late_batches; // of a million frames of the direct lane
    sk_ns think, progress_interval, save_interval;
} sim_swarm_mqtt;

// Where a reading of the workload `site` can end up. Besides the default space there are `far` (raft) and `edge` (crdt).
enum sim_place {
    SIM_PLACE_STREAM, // or the receiver of its uplink
    SIM_PLACE_FAR_STREAM,
    SIM_PLACE_SERIES,
    SIM_PLACE_FAR_SERIES,
    SIM_PLACE_EDGE_SERIES,
    SIM_PLACE_STAMPED_SERIES, // with the payload's time
    SIM_PLACE_ALARMS,
    SIM_PLACE_FAR_ALARMS,
    SIM_PLACE_TWIN,
    SIM_PLACE_LEDGER,
    SIM_PLACE_LIST, // a transaction appends to both lists
    SIM_PLACE_FAR_LIST,
    SIM_PLACE_FAR_RECEIVER, // of the uplink of far's series. From here on places cannot be read again
    SIM_PLACE_SUBSCRIBER_A,
    SIM_PLACE_SUBSCRIBER_B,
    SIM_PLACE_GROUP,
    SIM_PLACE_PAGER, // the first subscriber, for the published alarms of the default space
    SIM_PLACE_FAR_PAGER,
    SIM_PLACES
};

// A few runs have one lasting trouble in place of a storm, so that it is clear what must go on meanwhile.
enum sim_scene {
    SIM_SCENE_STORM,
    SIM_SCENE_STUCK_DISK,  // one disk takes no writes
    SIM_SCENE_ABSENT_NODE, // while the crdt space is small
    SIM_SCENE_FLOOD,       // the last node is cut off, and its spool grows beyond the queues' bound
    SIM_SCENE_BACKLOG,     // the first subscriber is away, and its backlog grows beyond client-output-max
};

// What the bad device does (sim/clients/rogue.h).
enum sim_rogue {
    SIM_ROGUE_NONE,    // in a scene, which has its one trouble
    SIM_ROGUE_SERIES,  // each message makes a new series
    SIM_ROGUE_RETAINS, // each is retained under a new topic
    SIM_ROGUE_FLOODS,  // the queues of the stored subscribers
    SIM_ROGUE_CRASHES, // after each CONNECT, with a will
};

typedef struct sim_swarm_site {
    bool on;
    enum sim_scene scene;
    enum sim_rogue rogue;
    uint32_t places;  // a bit for each that this run has
    bool edge_topics; // some topics work while cut off
    bool wills;       // and sensors retain their presence there
    bool uplink;      // of the default space's stream, with TRIM
    bool json, retention;
    bool program;          // it publishes by MQTT PUBLISH
    bool fills, fills_far; // that space is full at times
    bool long_range;
    bool has_operator; // of alarms (sim/roles/alarms.c)
    bool has_probes;   // that go blind (sim/roles/probes.c)
    bool has_people;   // who are told of alarms (sim/roles/receiver.c)
    uint32_t padding;
    uint32_t far_memory_max, edge_memory_max;
} sim_swarm_site;

typedef struct sim_swarm {
    uint64_t seed;
    const sk_protocol *protocol; // of the data
    const sk_protocol *ordered;  // of the system and the default space: the same, unless `own_space`
    bool mergeable;
    bool own_space;      // the data is in a space that is created first: mergeable and created_only protocols
    uint32_t data_space; // the id of the space whose leader the nemesis aims at
    char create[SIM_SWARM_CREATE_MAX]; // created_only: the end of its SPACE CREATE, as an inline command
    const char *second_protocol;       // of the space that the workload `transfers` adds; NULL: the default
    sim_swarm_copies copies;
    sim_swarm_mqtt mqtt;
    sim_swarm_site site;
    sim_preset preset;
    enum sim_disaster disaster;
    uint32_t destroyed;        // nodes 1 to this one; at least a majority
    uint32_t node_count;       // founders
    uint32_t crowd;            // machines join before the work begins, until there are so many; 0: none do
    bool fault[SIM_FAULT_END]; // may fire in this run

    sim_swarm_phase phases[SIM_SWARM_PHASES_MAX];
    uint32_t phase_count;
    sk_ns lead_max;   // time allowed for electing a leader after healing
    sk_ns idle;       // length of the idle stage; 0: none
    sk_ns space_cut;  // a partition by kind takes all frames of one space instead, for so long; 0: it does not
    bool lone_copy;   // some writes are left on one node, and that is cut off, when another's directory is changed
    sk_ns outage;     // length of the final power outage
    sk_ns heal_max;   // time allowed for each stage after healing
    sk_ns fault_mean; // between two faults of a storm
    sk_ns fault_hold; // mean length of a fault that lasts

    sk_ns delay_min, delay_mean;                              // of a frame
    sk_ns delay_bound;                                        // never longer; 0: no bound
    uint32_t loss, duplicate, replay, reorder, corrupt, tail; // of a million frames
    bool hostile_frames;   // loss and reordering hit forwarded requests and snapshots too, not the protocol's
                           // messages alone
    sk_ns straggle;        // a minority gets each request of the data space late by up to this; 0: none does
    uint8_t straggle_kind; // the first byte of those messages
    sk_ns notice_max;      // until a side notices that its connection is gone
    sk_ns redial_max;

    sk_ns disk_mean;     // of one request
    sk_ns turn_cost_max; // between an input and its turn
    sk_ns unit_cost;     // of a unit of work (protocol/machine.h)
    size_t turn_work_max;
    uint32_t drift_ppm_max;

    sk_timing timing;
    sk_lease lease;
    sk_limits limits;
    sk_ns request_timeout, seat_timeout;
    uint64_t segment_size, wal_size_max;
    uint64_t block_size; // that a power cut may spoil, as the nodes know; 0: writes harm only their own bytes
    uint64_t space_memory_max;
    struct {
        bool on, harmed;      // in the default space; its files get damaged
        bool refuses;         // when it is full, rather than drop its oldest samples
        sk_node_id unlimited; // this node keeps all chunks in memory
        uint64_t memory_max;  // the others so much
        uint64_t disk_size;   // of the smallest disk; 0: disks have no size, and nodes cannot measure them
    } history;
    enum sk_durability durability; // of the mergeable space
    uint32_t group_ms;
    uint32_t sync_every_ms; // the option of the raft spaces; 0: off
    bool one_stays_away;    // after the run's one power cut
    size_t snapshot_inflight_max;
    size_t origin_pending_max, origin_bytes_max, client_pending_max;

    uint32_t client_count, pipeline_max;
    sk_ns think_mean, client_timeout;
    uint32_t operations_max;             // after this many, clients slow down
    uint32_t keys;                       // of each kind
    uint32_t value_size_max;             // bytes
    uint32_t weights[SIM_WORKLOADS_MAX]; // of the table of workloads
    uint32_t reads;                      // percent
    bool operator_forces;                // some spaces are dropped with FORCE

    // Never drawn: set by sim_overrides_apply.
    bool operations_end; // after operations_max no more operations, until healing
    uint64_t vary;       // other delays and clients' choices
    uint32_t voters_min; // that the operator keeps: 1, or 3 where directories get lost. 0: the members never change
} sim_swarm;

static inline bool sim_swarm_is_witness(const sim_swarm *swarm, sk_node_id id)
{
    return swarm->preset.failure == SIM_FAILURE_WITNESS && id > 1 && id == swarm->node_count;
}

static inline bool sim_swarm_has_place(const sim_swarm *swarm, enum sim_place place)
{
    return swarm->site.places >> place & 1;
}

void sim_swarm_draw(sim_swarm *swarm, uint64_t seed, const sim_swarm_options *given);
// The durability as a number: 0 for always, -1 for volatile, else the group's milliseconds.
int64_t sim_swarm_window(const sim_swarm *swarm);
// Roughly exponential with this mean. Uses only integers, so that all platforms agree.
sk_ns sim_swarm_around(sk_prng *prng, sk_ns mean);

#endif
