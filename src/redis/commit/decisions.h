// The outcomes of two-phase commits, in the metadata of the system space. The first of DECIDE and RESOLVE wins.
//
//     DECIDED   id -> participants    committed. Stays until FORGET, however long that takes
//     ABORTED   coordinator -> id     none of its transactions up to this one can be committed any more
//
// Aborts are presumed: they leave one entry per coordinator, which never has to be removed. A forgotten transaction
// looks aborted, which is harmless because none of its parts is prepared any more.
#ifndef SK_REDIS_COMMIT_DECISIONS_H
#define SK_REDIS_COMMIT_DECISIONS_H

#include "redis/commit/step.h"
#include "redis/keyspace/data.h"

// Applies DECIDE, RESOLVE, FORGET or HOLD, and appends one reply. False: it is another command, and nothing was done.
bool sk_decisions_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice bytes, sk_buffer *out);

static inline uint64_t sk_decisions_count(const sk_keyspace *keyspace)
{
    return keyspace->metadata.tables[SK_TABLE_DECIDED].count;
}

uint64_t sk_decisions_changes(const sk_keyspace *keyspace); // how often DECIDED has changed
bool sk_decisions_has(const sk_keyspace *keyspace, const sk_commit_id *id);
// The decision with this index; borrowed until the next change. False: there are not so many.
bool sk_decisions_at(const sk_keyspace *keyspace, uint64_t index, sk_commit_id *id, sk_slice *participants);

#endif
