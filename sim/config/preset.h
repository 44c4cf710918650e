// The models of the theory, by name: what may happen to time, and how a process may fail. A run has one timing model
// and one failure model, or neither (then the seed draws from every kind of fault).
//
//   timing    synchronous             delays and drift have bounds that the nodes know; the network loses nothing
//             partially-synchronous   no bound holds at first; later one does that nobody knew (Dwork, Lynch, Stockmeyer 1988)
//             asynchronous            no bound ever; every message that is not omitted arrives in the end
//   failure   crash-stop              a minority ends, for good
//             crash-recovery          any process ends and starts again with what its disk has synced
//             send-omission           a process loses messages that it sends
//             receive-omission        ... or that it should receive
//             replaced-disks          ... or on another directory: its disk is replaced, a backup put back, a copy started
//             long-values             nothing fails; at the end a value takes seconds over slow lines, and no leader may change for it
//             slow-catch-up           nothing fails; at the end a follower must catch up over a slow link while clients write
//             operator                short runs in which directories, files, clocks and spaces are handled all the time
//             churn                   the same, while members are added, removed, replaced, moved, promoted and demoted
//             byzantine               like `short`, and f nodes lie (sim/nemesis/lies.h)
//             unrecoverable           the disks of a majority or of all are destroyed at once: the cluster must stop safely
//             brief                   crash-recovery with one short, dense storm: many schedules of one workload
//             short                   a still shorter storm, with every class of fault but changes of members
//             relays                  like `brief`, where few computers can dial each other (sim/nemesis/wiring.h)
//
// A timing model alone means that no process fails; a failure model alone goes with partial synchrony.
// The word `packed` may follow them: nodes compress their links (sim/host/packing.h).
#ifndef SIM_CONFIG_PRESET_H
#define SIM_CONFIG_PRESET_H

#include <stdbool.h>
#include "base/bytes.h"
#include "base/prng.h"
#include "sim/config/fault.h"

enum sim_preset_timing {
    SIM_TIMING_DRAWN, // no preset
    SIM_TIMING_SYNCHRONOUS,
    SIM_TIMING_PARTIAL,
    SIM_TIMING_ASYNCHRONOUS,
};

enum sim_preset_failure {
    SIM_FAILURE_DRAWN, // no preset
    SIM_FAILURE_NONE,
    SIM_FAILURE_CRASH_STOP,
    SIM_FAILURE_CRASH_RECOVERY,
    SIM_FAILURE_REPLACED_DISKS,
    SIM_FAILURE_LONG_VALUES,
    SIM_FAILURE_SLOW_CATCH_UP,
    SIM_FAILURE_OPERATOR,
    SIM_FAILURE_CHURN,
    SIM_FAILURE_SEND_OMISSION,
    SIM_FAILURE_RECEIVE_OMISSION,
    SIM_FAILURE_BYZANTINE,
    SIM_FAILURE_UNRECOVERABLE,
    SIM_FAILURE_WITNESS,   // crash-recovery, and the last node is a witness
    SIM_FAILURE_TIE_BREAK, // crash-recovery of two nodes with the tie-break
    SIM_FAILURE_BRIEF,
    SIM_FAILURE_SHORT,
    SIM_FAILURE_RELAYS,
};

typedef struct sim_preset {
    enum sim_preset_timing timing;
    enum sim_preset_failure failure;
    bool packed;
} sim_preset;

struct sim_world;

// A Byzantine node's filter on its outgoing frames: it may alter one, or drop it (false).
typedef bool (*sim_lie)(struct sim_world *world, sk_prng *prng, uint32_t from, uint32_t to, sk_buffer *frame);

// Parses a text such as "synchronous,crash-stop". False: `problem` says what is wrong.
bool sim_preset_parse(const char *text, const char *protocol, sim_preset *out, char *problem, size_t size);
// May this kind of fault happen at all?
bool sim_preset_allows(const sim_preset *preset, enum sim_fault fault);
// Writes a name such as "synchronous,crash-stop", or "drawn" without a preset.
void sim_preset_name(const sim_preset *preset, char *out, size_t size);

#endif
