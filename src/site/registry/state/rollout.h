// A rollout gives a patch of desired state to its devices, so many at a time (docs/manual/fleet.md). It is rows of the
// registry's table and tasks on the broker's agenda, so every replica runs it alike and no node is needed for it.
//
//     away <-> waiting -> under way -> done | failed | timed out | lost
//       '-> superseded
//
// From level 5 on, a device that reports the patch gets an UPDATED row. It stays under way for the *trial*. If it falls
// back then, or later while the rollout is unfinished, it has failed.
//
// Invariants (sk_rollouts_check): at most `parallel` devices are under way; a device has a PENDING row exactly while it
// is away, waiting or under way, so it is in one unfinished rollout at most.
#ifndef SK_SITE_REGISTRY_STATE_ROLLOUT_H
#define SK_SITE_REGISTRY_STATE_ROLLOUT_H

#include "site/registry/state/store.h"

// These numbers are stored.
enum sk_rollout_state { SK_ROLLOUT_RUNNING, SK_ROLLOUT_PAUSED, SK_ROLLOUT_STOPPED, SK_ROLLOUT_DONE };

enum sk_rollout_stage {
    SK_STAGE_WAITING,
    SK_STAGE_AWAY,
    SK_STAGE_UNDER_WAY, // its row has the deadline, and the patch that restores its desired state
    SK_STAGE_DONE,
    SK_STAGE_FAILED, // its row has the reason
    SK_STAGE_TIMED_OUT,
    SK_STAGE_LOST,
    SK_STAGE_SUPERSEDED, // it was away, and a later rollout has taken it; level 5
    SK_STAGES
};

typedef struct sk_rollout {
    enum sk_rollout_state state;
    uint64_t parallel, timeout_s, trial_s;
    uint64_t failures_max; // it stops at so many,
    uint64_t forgiven;     // besides those that it had when it was last resumed after a stop
    uint64_t started_ms;   // wall time
    sk_slice patch;        // in normal form
} sk_rollout;

// The patch is borrowed from the table.
bool sk_rollout_get(const sk_keyspace *keyspace, sk_slice name, sk_rollout *out);
uint64_t sk_rollout_count(const sk_keyspace *keyspace, sk_slice name, enum sk_rollout_stage stage);
uint64_t sk_rollout_failures(const sk_keyspace *keyspace, sk_slice name);
// Moves `id` on to the next device in that stage. `row` may be NULL.
bool sk_rollout_next(const sk_keyspace *keyspace, sk_slice name, enum sk_rollout_stage stage, sk_slice *id,
                     sk_value *row);
uint64_t sk_rollouts_in(const sk_keyspace *keyspace, enum sk_rollout_state state);

// Names and ids are words, and are not borrowed from the table.
void sk_rollout_save(sk_mqtt_change *change, sk_slice name, const sk_rollout *rollout); // and lets it go on
// The device has no PENDING row, or is away.
void sk_rollout_add(sk_mqtt_change *change, sk_slice name, sk_slice id);
// For a restore: those under way lose the patch, and wait again. True: it was running, and is now paused.
bool sk_rollout_suspend(sk_mqtt_change *change, sk_slice name);
void sk_rollout_remove(sk_mqtt_change *change, sk_slice name); // takes the patch back from those under way
bool sk_rollout_run_task(sk_mqtt_change *change, sk_slice task, int64_t *budget); // false: it is unfinished

void sk_rollouts_check(const sk_keyspace *keyspace); // aborts

#endif
