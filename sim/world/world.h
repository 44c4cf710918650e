// The state of a simulated run: computers with clocks and disks, the network, clients and one event queue, all driven
// by one seed. It hosts src/node as src/host does.
//
//   clients --bytes--> [ computer: sk_node, disk, clock ] <--frames--> other computers
//      |                     ^                ^
//   history              invariants        nemesis
//
// There are no threads or globals, so a process can run many worlds in turn.
#ifndef SIM_WORLD_WORLD_H
#define SIM_WORLD_WORLD_H

#include "server/node.h"
#include "sim/base/property.h"
#include "sim/base/queue.h"
#include "sim/base/sometimes.h"
#include "sim/base/trace.h"
#include "sim/config/fault.h"
#include "sim/config/plan.h"
#include "sim/config/plant.h"
#include "sim/config/swarm.h"
#include "sim/disk/disk.h"
#include "sim/history/history.h"

typedef struct sim_world sim_world;

enum sim_verdict { SIM_VERDICT_OK = 0, SIM_VERDICT_CRASH = 3, SIM_VERDICT_STUCK = 4, SIM_VERDICT_WRONG = 5 };

// Kinds of events in the heap. `a` is a computer's id unless said otherwise; `c` tells stale events from live
// ones.
enum sim_world_event {
    SIM_WORLD_TURN,      // the computer's node turns; c: turn number
    SIM_WORLD_DISK,      // its disk has a completion due
    SIM_WORLD_RESTART,   // c: boots
    SIM_WORLD_RESUME,    // c: pauses
    SIM_WORLD_DELIVER,   // pointer: a message
    SIM_WORLD_DRAIN,     // a, b: from, to: what stalled there flows again
    SIM_WORLD_DIAL,      // a, b
    SIM_WORLD_NOTICE,    // a: who notices that the connection to b is gone; c: its generation
    SIM_WORLD_CLIENT,    // a: the client that acts; c: its wake number
    SIM_WORLD_REQUEST,   // pointer: bytes on their way to a node
    SIM_WORLD_REPLY,     // pointer: bytes on their way to a client
    SIM_WORLD_SLOW_READ, // a: client; it takes more of what waits
    SIM_WORLD_FAULT,     // the nemesis looks for something to break; c: phase
    SIM_WORLD_MEND,      // a: fault, b: its argument; a lasting fault ends
    SIM_WORLD_PHASE,     // the next phase begins
    SIM_WORLD_PROBE,     // checks whether the current stage is done
    SIM_WORLD_CIRCUIT,   // a's end of its circuit to b has work
    SIM_WORLD_EVENT_END,
};

// See sim/host/console.h.
typedef struct sim_console {
    sk_client *client; // NULL: closed
    sk_buffer reply;
    bool unsent; // the latest command was not sent, so any output answers an earlier one
} sim_console;
enum { SIM_CONSOLE_JOIN, SIM_CONSOLES = 4 };

// One simulated computer.
typedef struct sim_computer {
    sk_node_host host; // host operations find the computer through it
    sk_log_sink sink;
    sim_world *world;
    sk_node_id id;
    sk_node *node; // NULL: no process runs
    sk_disk *disk; // what the node sees
    sim_disk *drive;
    uint64_t boots; // processes started here
    uint64_t input_bytes;
    uint64_t packing_saved[SK_NODES_MAX + 1]; // bytes, by peer, as the blocks of this process show
    sk_prng prng;

    bool turning;
    uint64_t turn_number; // of the current turn event; older ones are ignored
    sk_ns turn_at;        // world time of it
    sk_ns disk_at;        // world time of the current disk event; SK_NEVER: none
    uint32_t restless;    // turns in a row after which the node wanted another at once
    bool paused;
    uint64_t pauses;
    sk_ns slow;                       // extra cost of a turn (slow CPU)
    uint64_t work;                    // of its node, as last seen
    sk_ns busy_until;                 // with that
    uint32_t crash_loops;             // remaining crashes soon after start
    uint64_t halt_after;              // the next start's disk dies after so many requests (crash in recovery); 0: not
    bool stopping;                    // a clean stop has begun
    bool gone;                        // it does not start: crash-stop, removed, or not joined yet
    bool destroyed;                   // its disk was destroyed: it must never vote again
    uint32_t omit_send, omit_receive; // frames lost per million
    bool boot_clock_zero;             // a power cut restarts its boot clock

    // local = boot_offset + world time * (1 + drift_ppm / 10^6)
    uint64_t boot_offset;
    int64_t drift_ppm;
    sk_ns local_last;
    int64_t wall_error_ms;  // how far its wall clock is ahead
    int64_t wall_strobe_ms; // added at every other look; 0: none
    bool wall_odd;
    bool lacks_clock_battery; // and its node has been told so
    bool has_old_date_served; // a time server vouches for its wrong clock
    sk_ns wall_set;           // when it was last set right; 0: never

    // For the damage policy: what its log held when its process died, by space; and whether its disk has lost some of
    // it since.
    uint64_t held_last[2], held_epoch[2];
    uint64_t rotted_boot;   // number of the last process under which a bit went bad
    uint64_t shed_for;      // it has shed history for a snapshot of this position, and is not whole again yet
    uint32_t history_harms; // to its files of history, so far
    bool history_harmed;    // and not repaired yet
    uint64_t damaged_boot;  // number of the process during or before which the disk was damaged; 0: it is whole

    bool replaced; // the damage was a change of directory
    bool returned; // its directory had been replaced, and was started again
    bool foreign;  // it runs on a directory of an earlier cluster

    // For the availability check of mergeable spaces: when it last started or resumed, and when its faults end.
    sk_ns steady_since, trouble_until;
    uint32_t amnesia;       // how often its disk lost what was synced
    bool restored;          // an old backup has been put back, or what is like one
    uint64_t restored_boot; // its boot number before the restore, below which peers refuse it; 0: none

    sk_identity identity; // what an empty directory is given
    char address[SK_ADDRESS_SIZE_MAX];
    char dials[SK_NODES_MAX + 1][SK_ADDRESS_SIZE_MAX]; // by id: where its node looks for that peer; empty: nowhere
    sim_console consoles[SIM_CONSOLES];
    bool given_up; // the operator no longer counts on its vote
    bool forced;   // it may be removed without handing over its writes
} sim_computer;

typedef struct sim_network sim_network;
typedef struct sim_circuits sim_circuits;
typedef struct sim_wiring sim_wiring;
typedef struct sim_clients sim_clients;
typedef struct sim_checks sim_checks;
typedef struct sim_nemesis sim_nemesis;
typedef struct sim_copies sim_copies;
typedef struct sim_risk sim_risk;
typedef struct sim_merging sim_merging;
typedef struct sim_mqtt sim_mqtt;
typedef struct sim_conservation sim_conservation;
typedef struct sim_trials sim_trials;
typedef struct sim_trace_tla sim_trace_tla;
typedef struct sim_recorder sim_recorder;

struct sim_world {
    sim_swarm swarm;
    sk_ns now;
    sim_queue queue;
    sim_trace trace;
    uint64_t events, events_max;
    uint64_t faults[SIM_FAULT_END];
    bool sometimes[SIM_SOMETIMES_END];        // reached
    sk_ns disaster_at;                        // when the disks were destroyed; 0: not
    sk_ns outage_until;                       // all computers are off until then
    sk_ns up_at;                              // healed, and all run since then; 0: not yet
    sk_ns led_after;                          // and a leader had committed so long after that
    uint64_t checked;                         // positions whose digests were compared between nodes
    sim_computer computers[SK_NODES_MAX + 1]; // by id; 0 unused
    uint32_t computer_count, computer_max;    // the count grows when machines join
    sk_member_table members;                  // the newest that any node has had
    sk_identity founding;
    uint32_t unwired[SK_NODES_MAX + 1]; // by id: a bit for each computer that it cannot dial
    uint32_t relays;                    // a bit for each that has the setting

    sim_history *history; // what the clients asked and got; they own it
    sim_network *network;
    sim_clients *clients;
    sim_checks *checks;
    sim_nemesis *nemesis;
    sim_circuits *circuits;         // NULL without the preset `relays`,
    sim_wiring *wiring;             // as is this
    sim_copies *copies;             // NULL unless the data's protocol is primary_backup. See sim/invariants/copies.h
    sim_risk *risk;                 // NULL without the option sync-every. See sim/invariants/risk.h
    sim_merging *merging;           // NULL: the data's protocol is not mergeable. See sim/invariants/merging.h
    sim_mqtt *mqtt;                 // NULL: there are no devices. See sim/invariants/mqtt.h
    sim_conservation *conservation; // NULL without the workload `site`. See sim/invariants/conservation.h
    sim_trials *trials;             // NULL: there are none, or they are over. See sim/nemesis/trials.h
    sk_ns slept;                    // total of the jumps by which all clocks were advanced
    sim_trace_tla *tla;             // NULL: not wanted. See sim/invariants/trace_tla.h
    sim_recorder *recorder;         // NULL: not wanted. See sim/world/recorder.h
    const sim_plan *plan;           // NULL: the nemesis draws faults. See sim/config/plan.h
    FILE *plan_notes;               // where it notes what it drew; NULL: nowhere
    enum sim_plant plant;
    sim_lie lie; // byzantine runs: what the first `liars` computers do to what they send; NULL: nobody lies
    uint32_t liars;
    sk_buffer overheard; // a message that a liar keeps for later
    bool healed;         // the last phase: no more faults
    bool over;

    enum sim_verdict verdict;
    char problem[400];
    sim_finding findings[SIM_PROPERTIES];
};

// The first failure of a run counts; it ends the run. One that is STUCK violates termination.
void sim_world_fail(sim_world *world, enum sim_verdict verdict, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
// Fails the run as WRONG, for a reason that violates this property.
void sim_world_violate(sim_world *world, enum sim_property property, const char *format, ...)
    __attribute__((format(printf, 3, 4)));
void sim_world_push(sim_world *world, sk_ns time, enum sim_world_event kind, uint32_t a, uint32_t b, uint64_t c,
                    void *pointer);
void sim_world_count(sim_world *world, enum sim_fault fault);
uint64_t sim_world_wall_ms(const sim_world *world); // the true time of day
void sim_world_reach(sim_world *world, enum sim_sometimes what);

#endif
