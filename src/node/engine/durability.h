// A space's records in the shared log: when they are synced, and what may be answered before that.
//
//   always            an answer waits until its record is on disk
//   group, volatile   (mergeable spaces only) an answer leaves at once. The log is synced when the oldest record has waited
//                     for half the `window`. If the disk needs more than the other half, answers wait as with `always`
//
// So a power cut loses at most one window of answered writes, and unsynced data is bounded. Such a loss must not make
// this node give two changes the same number: the first record of a life is synced before its answer, and recovery
// begins a life greater than that of any record. Messages that report what is on disk always wait for the disk.
#ifndef SK_NODE_ENGINE_DURABILITY_H
#define SK_NODE_ENGINE_DURABILITY_H

#include "node/engine/engine.h"

enum { SK_RECORD_COST = 64 }; // roughly the headers of a record that has a batch to itself

void sk_engine_durability_init(sk_engine *engine);
void sk_engine_set_durability(sk_engine *engine, enum sk_durability durability, uint32_t group_ms);
void sk_engine_persist(sk_engine *engine, const sk_effect *effect);
// The log is on disk up to `sequence`. Returns this space's last record that has become durable by that; 0: none.
uint64_t sk_engine_synced(sk_engine *engine, uint64_t sequence);
bool sk_engine_is_durable(const sk_engine *engine, uint64_t number); // all records up to `number`
bool sk_engine_answers_early(const sk_engine *engine); // may an answer leave before its record is durable?
// Somebody waits for the records so far: sync them as soon as a new entry would be.
void sk_engine_ask_sync(sk_engine *engine);
// The sync must not wait, because a snapshot must never be ahead of the log.
bool sk_engine_wants_sync(const sk_engine *engine);
void sk_engine_release_log(sk_engine *engine);
bool sk_engine_keeps_log(const sk_engine *engine); // for a slow peer, so a snapshot would free nothing

#endif
