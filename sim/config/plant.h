// Bugs planted in the simulated world, not in src. Each must make some run fail, which shows that the checks work.
#ifndef SIM_CONFIG_PLANT_H
#define SIM_CONFIG_PLANT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include "base/prng.h"
#include "protocol/protocol.h"
#include "sim/config/swarm.h"

#define SIM_PLANTS(X)                                                                                                \
    X(NONE, "none", "no planted bug")                                                                                \
    X(LYING_FSYNC, "lying-fsync", "a sync says it is done and is not: a power cut loses what was promised")          \
    X(FORGET_DISK, "forget-disk", "a restarted computer finds the files it had some seconds before")                 \
    X(SPOOF_SENDER, "spoof-sender", "some frames arrive under another sender's name: votes count twice")             \
    X(SILENT_DAMAGE, "silent-damage", "frames are altered with a right checksum")                                    \
    X(PHANTOM_ACK, "phantom-ack", "a client is told OK for a write that was refused")                                \
    X(BLIND_RETRY, "blind-retry", "a client repeats an append of unknown outcome: it may count twice")               \
    X(STALE_READ, "stale-read", "a client's read is answered with what it read before")                              \
    X(FAST_CLOCKS, "fast-clocks", "leases, and clocks that differ by far more than the bound that leases allow for") \
    X(FORGED_VALUE, "forged-value", "all replicas store another value than the client has proposed")                 \
    X(STRAY_WRITE, "stray-write", "one replica applies a write that is not in the log")                              \
    X(DEAF, "deaf", "after healing one computer never hears the others again")

enum sim_plant {
#define X(name, text, help) SIM_PLANT_##name,
    SIM_PLANTS(X)
#undef X
        SIM_PLANT_END
};

const char *sim_plant_name(enum sim_plant plant);
const char *sim_plant_help(enum sim_plant plant);
enum sim_plant sim_plant_find(const char *name); // SIM_PLANT_END: there is none

// Adjusts the drawn parameters so that the bug can show.
void sim_plant_swarm(enum sim_plant plant, sim_swarm *swarm);
#endif
