// One schedule of chain replicas, driven through their row: links with delay and loss, disks that sync late, partitions
// that are noticed late, crashes, lost disks, old backups and snapshots. Work is real SHA-256; signatures are stubs.
//
//   1  nodes apply the same block at each height, once a majority has buried it, and none applies less after a restart
//   2  each request is applied once, in its member's order; the same holds for the best chain, as tentative reads see it
//   3  a read sees whatever any node had applied before it began, and what its own node had been given
//   4  a side without enough power stops mining after two blocks
//   5  after healing, all requests of the running nodes end, and then all is silent
//
// With a cheat, node 1 runs twice, once on each side of a partition, mines eight times as fast and garbles messages.
// Then 1 may fail, but only if every honest node ends up halted. Where blocks are dropped, it may instead report
// a dispute.
#ifndef SIM_CHAIN_SCHEDULE_H
#define SIM_CHAIN_SCHEDULE_H

#include <stdbool.h>
#include <stdint.h>

typedef struct sim_chain_totals {
    uint64_t requests, blocks, reorganisations, partitions, crashes, lost_disks, backups, snapshots, refused, conflicts,
        halts, disputes;
} sim_chain_totals;

// Adds to `totals`. Returns NULL, or the rule that was broken.
const char *sim_chain_schedule(uint64_t seed, bool cheat, sim_chain_totals *totals);

#endif
