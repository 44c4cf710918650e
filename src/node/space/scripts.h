// The leader's queue for scripts and the other requests that run before they are ordered (eval/eval.h).
//
//     EVAL --> waits until all that was ordered is applied --> runs on a fork --> its writes and reply, one entry --> applied everywhere
//                |
//                +-- what comes behind it waits with it: requests take effect in the order they came
//
// An entry's position says that the state before it was the one that its script saw: its leader appended it behind
// nothing else, and whoever leads next has the same log or not the entry. A script whose entry is lost with an office
// runs again where its origin sends it next; nobody has seen what it did.
//
// Invariants: what waits was taken in this term of office; it is bounded by what the nodes may have under way
// (proposals.h).
#ifndef SK_NODE_SCRIPTS_H
#define SK_NODE_SCRIPTS_H

#include "base/ring.h"
#include "node/space/envelope.h"
#include "node/space/dedup.h"
#include "node/space/runaways.h"
#include "protocol/machine.h"
#include "protocol/protocol.h"
#include "eval/long_script.h"

typedef struct sk_script_owner {
    const void *space;
    const sk_envelope *envelope;
} sk_script_owner;

typedef struct sk_script_waiting {
    sk_envelope envelope; // its command is owned
    sk_ns spent_before;   // sk_scripts.spent when it came
    bool gives_way;       // it is not to run
} sk_script_waiting;

typedef struct sk_scripts {
    sk_script_engine *engine; // from the first script on
    sk_ring waiting;          // of sk_script_waiting
    bool first_is_long;       // the first that waits needs a second attempt, in slices
    sk_long_script *running;  // that attempt; NULL: not begun
    sk_script_owner owner;    // of `running`
    sk_envelope stamped;      // its envelope, with the clock that it sees
    sk_ns spent;              // on clients' scripts so far, as engine/give_way.h counts it
    sk_runaways runaways;
} sk_scripts;

void sk_scripts_init(sk_scripts *scripts);
void sk_scripts_deinit(sk_scripts *scripts);

// Keeps a copy until the time has come.
void sk_scripts_wait(sk_scripts *scripts, const sk_envelope *envelope);
// Taking the first ends its long attempt.
// The first that waits, if there is one; its command is the caller's to free.
bool sk_scripts_take(sk_scripts *scripts, sk_envelope *out);
bool sk_scripts_take_last(sk_scripts *scripts, sk_envelope *out);

// Requests that run one after the other on one fork, before their entries are applied.
typedef struct sk_script_batch {
    sk_machine *machine; // NULL: not begun
    size_t count;
    struct {
        sk_node_id origin;
        uint64_t boot, number;
    } last[SK_MEMBERS_MAX]; // ordered in it, by origin
} sk_script_batch;

// Requests of former members may still wait, so the number of members is no bound. A full batch must be ended.
static inline bool sk_script_batch_is_full(const sk_script_batch *batch)
{
    return batch->count == SK_MEMBERS_MAX;
}

// Will its session let it be executed when it is applied? If so it counts as ordered.
bool sk_script_batch_takes(sk_script_batch *batch, const sk_dedup *dedup, const sk_envelope *envelope);
void sk_script_batch_end(sk_script_batch *batch);

#endif
