// Tracks a mergeable replica's version vector as of its last durable record. It may lag behind peers' writes, and with
// DURABILITY group or volatile behind the replica's own acknowledged writes.
#ifndef SIM_INVARIANTS_SYNCED_H
#define SIM_INVARIANTS_SYNCED_H

#include "base/ring.h"
#include "clock/vector.h"

typedef struct sim_synced {
    sk_vector vector; // surely on disk
    sk_ring pending;  // {record, vector}: what is on disk when that record is, in order
} sim_synced;

void sim_synced_init(sim_synced *synced);
void sim_synced_deinit(sim_synced *synced);
// The replica has `seen` this, all of it in records up to `number`; those up to `durable` are on disk.
void sim_synced_look(sim_synced *synced, uint64_t number, uint64_t durable, const sk_vector *seen);
// The process restarted: pending records are lost.
void sim_synced_restart(sim_synced *synced);
// The disk has lost something.
void sim_synced_lose(sim_synced *synced);

#endif
