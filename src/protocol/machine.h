// The replicated state machine of a space: the Redis key space in the product, a register or a list in tests. It is
// deterministic: the same commands in the same order give the same state, replies and digest on every CPU.
//
// Long work (a snapshot, KEYS over a million keys, freeing memory) runs in slices: the caller passes a budget and calls
// again in a later turn of the loop.
//
// Work is counted in units, so that scheduling needs no clock. A unit is one command, one key visited, 256 steps of a
// pattern or one KiB copied, and takes a few tenths of a microsecond.
#ifndef SK_PROTOCOL_MACHINE_H
#define SK_PROTOCOL_MACHINE_H

#include <stdbool.h>
#include "base/bytes.h"
#include "base/level.h"
#include "base/time.h"
#include "clock/vector.h"

typedef struct sk_machine sk_machine;
typedef struct sk_machine_job sk_machine_job;
typedef struct sk_machine_image sk_machine_image;
typedef struct sk_machine_restore sk_machine_restore;

// The inputs of a command that are chosen once, by the node that orders it.
typedef struct sk_command_context {
    uint64_t clock_ms;            // the space's clock after this entry's advance; never less than before
    int64_t wall_offset_ms;       // wall time = clock_ms + wall_offset_ms
    uint64_t seed;                // for commands that choose at random; same on all replicas (queries: the node's own)
    uint32_t lead_ms;             // so far that wall time is ahead of the clocks, by which programs name dates
    uint64_t later_ms;            // of a mergeable space: as in sk_wall
    uint8_t resp;                 // 2 or 3: the form of the reply
    uint8_t level;                // the cluster's when this was ordered: a lower one keeps a command's old meaning
    bool may_be_long;             // the larger bounds hold (redis/keyspace/long_run.h)
    bool is_part;                 // of an entry whose deferred work (see `advance`) has been done
    bool admitted;                // part of a transaction that has begun: a full space does not stop it halfway
    bool within_share;            // its origin has found so, and has promised its writer that it is stored
    size_t grown_max;             // the longest that a string may grow; 0: the machine's own limit
    size_t reply_max;             // a read whose reply would be larger appends none; 0: no bound
    struct sk_audience *audience; // for the reply of PUBLISH; NULL where all replicas must reply the same
    // May that user run this encoded command in the space? NULL where all replicas must reply the same.
    bool (*user_may)(const void *owner, uint32_t user, sk_slice command);
    const void *owner; // of the machine, for that
    // Only where `user_may` is set: the space's prefix, and the default space's machine if this is another and the node has it.
    sk_slice prefix;
    sk_machine *site;
} sk_command_context;

enum { SK_MACHINE_TOGETHER = 8 };

typedef struct sk_machine_ops {
    // Applies one ordered command and appends exactly one reply (but see reply_max). `command` is borrowed and
    // untrusted: a malformed one gets an error reply.
    void (*apply)(sk_machine *machine, const sk_command_context *context, sk_slice command, sk_buffer *reply);
    // Prefetches memory for up to SK_MACHINE_TOGETHER upcoming commands, so that their cache misses overlap. Changes
    // nothing. May be NULL.
    void (*prefetch)(sk_machine *machine, const sk_slice *commands, size_t count);
    // Advances the space's clock without a command. Like apply, it also does a bounded amount of deterministic deferred
    // work, such as removing expired keys.
    void (*advance)(sk_machine *machine, uint64_t clock_ms);
    // Runs a read-only command. Returns NULL if the reply is complete, or a job that completes it in slices on a
    // snapshot of the current state.
    sk_machine_job *(*query)(sk_machine *machine, const sk_command_context *context, sk_slice command,
                             sk_buffer *reply);
    // An independent copy of the machine, in O(1), for trying commands. Close it before this machine is closed or
    // restored. NULL if unsupported.
    sk_machine *(*fork)(sk_machine *machine);
    // The earliest clock_ms at which something expires or deferred work waits; UINT64_MAX: none.
    uint64_t (*next_deadline)(const sk_machine *machine);
    // Equal on replicas that applied the same commands. Cheap enough to log at every snapshot.
    uint64_t (*digest)(const sk_machine *machine);
    size_t (*memory)(const sk_machine *machine); // logical bytes: equal on all replicas

    // Takes a snapshot in O(1). image_next then serializes it in slices of about `budget` bytes.
    sk_machine_image *(*image_open)(sk_machine *machine);
    bool (*image_next)(sk_machine_image *image, sk_buffer *out, size_t budget); // false: it was the last slice
    void (*image_close)(sk_machine_image *image);

    // Builds a new state from an image's bytes, split anywhere. finish swaps it in and returns 0, or returns
    // SK_ECORRUPT and changes nothing. Both finish and abort free the restore.
    sk_machine_restore *(*restore_open)(sk_machine *machine);
    int (*restore_add)(sk_machine_restore *restore, sk_slice bytes); // 0 or SK_ECORRUPT
    int (*restore_finish)(sk_machine_restore *restore);
    void (*restore_abort)(sk_machine_restore *restore);

    // Frees garbage for up to `budget` units. True if more remains.
    bool (*collect)(sk_machine *machine, size_t budget);
    void (*close)(sk_machine *machine);
} sk_machine_ops;

// The calls that a mergeable replica makes to its machine inside step. NULL in a machine whose commands must be
// ordered.
//
//   operations   the output of prepare: one actor's changes, in counter order
//   chunks       the output of a walk: state or differences; may be merged in any order, any number of times
typedef struct sk_machine_walk sk_machine_walk;

// Expiry deadlines, split by who set them. A node may trust its own clock alone only for the deadlines that it set.
typedef struct sk_due {
    uint64_t own_ms, others_ms; // wall time
} sk_due;

typedef struct sk_mergeable_ops {
    // Sets the node's new life, after restore and recovery.
    void (*identify)(sk_machine *machine, uint64_t life);
    // Runs a write command. Appends one reply and the resulting operations, if any. The context's clock plus its offset
    // is this node's wall time. A long command returns a job instead of replying: its runs append to the same
    // `operations`, and the last one replies. No other command may be prepared until it is closed.
    sk_machine_job *(*prepare)(sk_machine *machine, const sk_command_context *context, sk_slice command,
                               sk_buffer *reply, sk_buffer *operations);
    // Clears a bounded number of keys that are due by `until`. next_due returns the next deadlines (UINT64_MAX: none).
    void (*clear_due)(sk_machine *machine, uint64_t wall_ms, sk_due until, sk_buffer *operations);
    sk_due (*next_due)(const sk_machine *machine);
    // Applies operations, skipping duplicates, and sets `*taken` to the bytes consumed. Returns 0, SK_EAGAIN (the next
    // operation's predecessor is missing) or SK_EPROTOCOL.
    int (*apply)(sk_machine *machine, uint64_t wall_ms, sk_slice operations, size_t *taken);
    int (*merge)(sk_machine *machine, uint64_t wall_ms, sk_slice chunk); // 0 or SK_EPROTOCOL
    // The bytes of `operations` before the first one on the key that the latest chunk ended within.
    size_t (*before_cut_key)(const sk_machine *machine, sk_slice operations);
    // seen: per actor, the counter up to which the state has every change. base <= seen: the part that all contexts
    // imply. A peer that has not seen all of base needs a full walk.
    const sk_vector *(*seen)(const sk_machine *machine);
    const sk_vector *(*base)(const sk_machine *machine);
    // Replaces `out` with each actor's last change that is visible anywhere in the state. Exceeds `seen` while a peer's
    // state is partly merged.
    void (*shown)(const sk_machine *machine, sk_vector *out);
    // Declares everything up to `seen` merged. `base` is that of a full walk, else NULL.
    void (*join)(sk_machine *machine, const sk_vector *seen, const sk_vector *base);
    // No peer needs differences below `stable` any more. collect() then drops that metadata in slices.
    void (*settle)(sk_machine *machine, const sk_vector *stable);

    // Walks the changes since a vector, on a snapshot. Walks everything if `since` is NULL or does not cover base.
    sk_machine_walk *(*walk_open)(sk_machine *machine, const sk_vector *since);
    bool (*walk_full)(const sk_machine_walk *walk);
    const sk_vector *(*walk_seen)(const sk_machine_walk *walk); // as of when it was opened
    const sk_vector *(*walk_base)(const sk_machine_walk *walk);
    bool (*walk_next)(sk_machine_walk *walk, sk_buffer *out, size_t budget); // one chunk; false: it was the last
    void (*walk_close)(sk_machine_walk *walk);                               // before closing the machine
} sk_mergeable_ops;

// One key's value while commands run on it.
typedef struct sk_register_value {
    sk_buffer bytes;      // empty: nothing is left of the key
    uint64_t deadline_ms; // the first in it, by the context's clock; 0: none
    bool deadline_set;    // a command has set a deadline, perhaps the same again
    bool behind;          // `bytes` and `deadline_ms` are outdated until a run without a reply, which must follow
} sk_register_value;

// The calls of a replica that orders each key by itself. Such a machine has no apply and no advance, and its queries
// only list keys.
typedef struct sk_register_ops {
    // Finds a command's one key, borrowed from it. Returns NULL, or the error reply that refuses the command.
    const char *(*admit)(const sk_machine *machine, sk_slice command, sk_slice *key, bool *writes);
    // Removes what has expired from `value`. Then, unless `reply` is NULL, runs the command and appends its reply.
    void (*run)(sk_machine *machine, const sk_command_context *context, sk_slice key, sk_slice command,
                sk_register_value *value, sk_buffer *reply);

    // An ordered map from keys to the replica's own bytes. Results are borrowed until the next change.
    bool (*get)(const sk_machine *machine, sk_slice key, sk_slice *bytes);
    bool (*next)(const sk_machine *machine, sk_slice from, sk_slice *key, sk_slice *bytes); // the first key >= from
    void (*put)(sk_machine *machine, sk_slice key, sk_slice bytes, sk_slice value); // `value` decides if it is listed
    void (*remove)(sk_machine *machine, sk_slice key);
    void (*clear)(sk_machine *machine);
} sk_register_ops;

// What a command means to a cache.
typedef struct sk_cache_command {
    enum { SK_CACHE_ONE_KEY, SK_CACHE_SEVERAL_KEYS, SK_CACHE_ALL_KEYS } scope; // all: it empties the space
    sk_slice key;                                                              // the one, borrowed from the command
    bool writes;
} sk_cache_command;

// The calls of a replica that holds some of the keys, and may forget any. Such a machine has no apply, and its images
// are empty. The context's clock is the node's own.
typedef struct sk_cache_ops {
    // Returns NULL, or the error reply that refuses the command.
    const char *(*admit)(const sk_machine *machine, sk_slice command, sk_cache_command *out);
    // Appends a command of several keys as varint-sized commands of one key each, and returns their number. join makes
    // its reply of theirs.
    size_t (*split)(sk_slice command, sk_buffer *parts);
    void (*join)(sk_slice command, const sk_buffer *replies, sk_buffer *reply);

    // Both append one reply, of at most 4 MiB, which a peer can be sent. miss runs a read as if its key were absent.
    void (*run)(sk_machine *machine, const sk_command_context *context, const sk_cache_command *what, sk_slice command,
                sk_buffer *reply);
    void (*miss)(sk_machine *machine, const sk_command_context *context, sk_slice command, sk_buffer *reply);
    bool (*has)(sk_machine *machine, const sk_command_context *context, sk_slice key);

    // A key's value and time to live as bytes; none if it is absent. Whatever unpack cannot store removes the key.
    void (*pack)(sk_machine *machine, const sk_command_context *context, sk_slice key, sk_buffer *out);
    void (*unpack)(sk_machine *machine, const sk_command_context *context, sk_slice key, sk_slice bytes);
    bool (*next)(const sk_machine *machine, sk_slice from, sk_slice *key); // the first key >= from, borrowed
    void (*clear)(sk_machine *machine);
} sk_cache_ops;

struct sk_machine {
    const sk_machine_ops *ops;
    const sk_mergeable_ops *mergeable;
    const sk_register_ops *registers;
    const sk_cache_ops *cache;
    sk_buffer *notices; // set by the owner: where apply and advance report changes and messages; NULL: nowhere
    // Statistics; not replicated.
    uint64_t work;         // units used by all commands and jobs
    uint64_t hits, misses; // keys that reads looked for and found, or did not find
    uint64_t expired;      // keys removed because their deadline had passed
    uint64_t evicted;      // keys removed to make room
    uint64_t stored;       // changes that clients and devices have made, as opposed to the site's own work
};

typedef struct sk_machine_job_ops {
    // Up to about `budget` units; appends to reply. True: there is more.
    bool (*run)(sk_machine_job *job, sk_buffer *reply, size_t budget);
    void (*close)(sk_machine_job *job); // at any time
} sk_machine_job_ops;

struct sk_machine_job {
    const sk_machine_job_ops *ops;
    size_t memory; // bytes that it holds for its reply, as of the last run
};

#endif
