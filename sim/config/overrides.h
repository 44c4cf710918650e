// Options that remove parts of what a seed draws. They are used to shrink a failing run and to replay the result.
#ifndef SIM_CONFIG_OVERRIDES_H
#define SIM_CONFIG_OVERRIDES_H

#include "base/bytes.h"
#include "sim/config/plan.h"
#include "sim/config/swarm.h"

#define SIM_OVERRIDES_OPTIONS(X)  \
    X(WITHOUT, "without")         \
    X(ONLY_FAULTS, "only-faults") \
    X(PHASES, "phases")           \
    X(FEWER_NODES, "fewer-nodes") \
    X(CLIENTS, "clients")         \
    X(OPERATIONS, "operations")   \
    X(KEYS, "keys")               \
    X(UNTIL, "until")             \
    X(VARY, "vary")

enum sim_overrides_option {
    SIM_OVERRIDES_FIRST = 1000, // getopt's values, beyond any letter
#define X(name, text) SIM_OVERRIDES_##name,
    SIM_OVERRIDES_OPTIONS(X)
#undef X
        SIM_OVERRIDES_END
};

#define SIM_OVERRIDES_USAGE                                                                                     \
    "What to leave out of what the seed draws (one seed; `shrink` finds these):\n"                              \
    "  --without F,...   without these kinds of fault (the names of the summary)\n"                             \
    "  --only-faults L   of the faults that struck only these: 3,17..19 or none; a trace shows their numbers\n" \
    "  --phases L        of the drawn phases only these: 1,3..4\n"                                              \
    "  --fewer-nodes N   only N of the drawn nodes\n"                                                           \
    "  --clients N       only N of the drawn clients\n"                                                         \
    "  --operations N    clients stop after N operations in all, until healing\n"                               \
    "  --keys N          only N of the drawn keys of each kind\n"                                               \
    "  --until T         healing begins after T virtual seconds (1.5) of what phases are left\n"                \
    "  --vary N          other delays and choices of clients, everything else alike\n"

typedef struct sim_overrides {
    bool without[SIM_FAULT_END];
    bool chosen;                                 // only the faults of `kept` strike
    uint64_t kept[SIM_PLAN_FAULTS_MAX / 64 + 1]; // bit: the fault of that number
    uint32_t phases;                             // bit i: drawn phase i stays; 0: all do
    uint32_t nodes, clients, operations, keys;   // 0: as drawn
    sk_ns until;                                 // 0: to the end of the phases
    uint64_t vary;
} sim_overrides;

// False: `value` is invalid.
bool sim_overrides_set(sim_overrides *overrides, enum sim_overrides_option option, const char *value);
bool sim_overrides_any(const sim_overrides *overrides);
// As options that sim_overrides_set understands, each with a space before it.
void sim_overrides_print(const sim_overrides *overrides, sk_buffer *out);
// Reduces the swarm, and removes the faults from the plan that can no longer strike.
void sim_overrides_apply(const sim_overrides *overrides, sim_swarm *swarm, sim_plan *plan);

// "12.5": seconds with at most six digits behind the point.
bool sim_overrides_seconds(const char *text, sk_ns *out);

bool sim_overrides_keeps(const sim_overrides *overrides, uint32_t fault_number);
void sim_overrides_keep(sim_overrides *overrides, uint32_t fault_number, bool keep); // and `chosen`

#endif
