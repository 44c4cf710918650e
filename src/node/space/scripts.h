// Scripts of an ordered space. One runs once, where the space is led, on a copy of the state that has all that was
// ordered before it. What is ordered then is what it wrote and what it replies (redis/transaction.h), which every
// replica applies as one.
//
//     EVAL --> waits until all that was ordered is applied --> runs on a fork --> its writes and reply, one entry --> applied everywhere
//                |
//                +-- what comes behind it waits with it: requests take effect in the order they came
//
// An entry's position says that the state before it was the one that its script saw: its leader appended it behind
// nothing else, and whoever leads next has the same log or not the entry. A script whose entry is lost with an office
// runs again where its origin sends it next; nobody has seen what it did.
//
// Texts. Those of SCRIPT LOAD are a part of the space's state and stay until SCRIPT FLUSH. Those of EVAL are known
// where they have run, to EVALSHA and SCRIPT EXISTS, until there are too many or another node leads: clients that send
// EVAL have them.
//
// Invariants: what waits was taken in this term of office; it is bounded by what the nodes may have under way
// (proposals.h).
#ifndef SK_NODE_SCRIPTS_H
#define SK_NODE_SCRIPTS_H

#include "base/log.h"
#include "base/ring.h"
#include "data/tree.h"
#include "node/space/envelope.h"
#include "node/space/controls.h"
#include "node/space/dedup.h"
#include "protocol/machine.h"
#include "script/script.h"
#include "store/identity.h"

enum {
    SK_SCRIPT_STEPS_MAX = 20 * 1000 * 1000,
    SK_SCRIPT_MEMORY_MAX = 32 * 1024 * 1024,
    SK_SCRIPT_REPLY_MAX = 4 * 1024 * 1024,
    SK_SCRIPT_CPU_MAX_MS = 200,              // less than what followers wait for their leader
    SK_SCRIPT_WRITES_MAX = 16 * 1024 * 1024, // bytes of one's writes: an entry has to travel
    SK_SCRIPTS_LOADED_MAX = 4 * 1024 * 1024, // bytes of texts; part of the state: never changes
    SK_SCRIPTS_SEEN_MAX = 8 * 1024 * 1024,
};

typedef struct sk_scripts {
    sk_script_engine *engine; // from the first script on
    sk_tree loaded, seen;     // name -> text
    sk_tree_garbage garbage;
    sk_ring waiting; // of sk_envelope, their commands owned
} sk_scripts;

// Where one runs.
typedef struct sk_script_place {
    sk_machine *machine; // a fork
    const sk_controls *controls;
    sk_command_context context; // of the entry that it will be
    sk_log_sink *sink;
    uint64_t (*cpu_ms)(void *of); // that the process has used; its own time beside steps and memory
    void *of;
} sk_script_place;

void sk_scripts_init(sk_scripts *scripts);
void sk_scripts_deinit(sk_scripts *scripts);

// Is this one that runs before it is ordered (EVAL and its like, SCRIPT EXISTS)?
bool sk_scripts_is_run(sk_slice command);
// Keeps a copy until the time has come.
void sk_scripts_wait(sk_scripts *scripts, const sk_envelope *envelope);
// The first that waits, if there is one; its command is the caller's to free.
bool sk_scripts_take(sk_scripts *scripts, sk_envelope *out);
bool sk_scripts_take_last(sk_scripts *scripts, sk_envelope *out);
// Runs it. What is to be ordered in its place replaces `out`.
void sk_scripts_run(sk_scripts *scripts, const sk_script_place *place, sk_slice command, sk_buffer *out);

// Scripts that run one behind the other on one fork, before their entries are applied.
typedef struct sk_script_batch {
    sk_machine *machine; // NULL: not begun
    size_t count;
    struct {
        sk_node_id origin;
        uint64_t boot, number;
    } last[SK_FOUNDERS_MAX]; // ordered in it, by origin
} sk_script_batch;

// Will its session let it be executed when it is applied? If so it counts as ordered.
bool sk_script_batch_takes(sk_script_batch *batch, const sk_dedup *dedup, const sk_envelope *envelope);
void sk_script_batch_end(sk_script_batch *batch);

// ---- Applied on every replica ----

// SCRIPT LOAD and SCRIPT FLUSH: appends the reply. False: it is another command.
bool sk_scripts_apply(sk_scripts *scripts, sk_slice command, sk_buffer *reply);
void sk_scripts_write(const sk_scripts *scripts, sk_buffer *out); // nothing when none are loaded
int sk_scripts_read(sk_scripts *scripts, sk_slice bytes);         // replaces; 0 or SK_ECORRUPT (then unchanged)
uint64_t sk_scripts_digest(const sk_scripts *scripts);

// Does this text compile here? Else the error is replied.
bool sk_scripts_check(sk_scripts *scripts, sk_slice text, sk_buffer *reply);

#endif
