// A transaction split into parts, one for each participant. A participant is a space or, where a space has no common
// log, one of its keys. Parts are sorted by space id and key, which is the order in which their locks are taken.
#ifndef SK_NODE_COMMIT_PLAN_H
#define SK_NODE_COMMIT_PLAN_H

#include "node/client/future.h"
#include "node/space/space.h"
#include "redis/request.h"

// Every replica runs a part's commands, reads included, and no leader tries them first. Hence the limits.
enum {
    SK_PLAN_PARTS_MAX = 64,
    SK_PLAN_KEYS_MAX = 1024,
    SK_PLAN_BYTES_MAX = 1024 * 1024,
    SK_PART_COMMANDS_MAX = 32, // as for an ordinary transaction that is not tried first
};

typedef struct sk_commit_part {
    uint32_t space;
    uint8_t number; // in the order of first use
    bool one_key;
    sk_buffer key;
    uint64_t routing; // the catalogue version that it was routed by
    sk_buffer commands, tickets;
    size_t command_count;
    sk_future future; // of the step that was sent last
} sk_commit_part;

// Zeroed is empty.
typedef struct sk_plan {
    sk_commit_part *parts;
    size_t count;
    sk_buffer order; // for each command, the number of its part
    sk_buffer keys;  // for each key, a u64 hash of it and its space
    size_t bytes;
    bool writes;
} sk_plan;

void sk_plan_deinit(sk_plan *plan);
// Adds a routed command or, with a ticket, a watch. Watches come first. False: the error has been replied.
bool sk_plan_add(sk_plan *plan, const sk_space *space, const sk_request *request, const uint64_t *ticket,
                 sk_reply *refusal);
// Finds or adds a part; `key` is NULL for a whole space. Valid until the next is added. NULL: there are too many.
sk_commit_part *sk_plan_part(sk_plan *plan, uint32_t space, const sk_slice *key);

// The participants without their commands, as a decision names them.
void sk_plan_write(const sk_plan *plan, sk_buffer *out);
bool sk_plan_read(sk_plan *plan, sk_slice bytes);

// Makes EXEC's reply from the parts' replies to COMMIT. False: one of them is missing.
bool sk_plan_merge_replies(const sk_plan *plan, sk_buffer *out);

// Where this node sees the prepared parts of a space. NULL: nowhere.
const sk_keyspace *sk_votes_of(const sk_space *space);

#endif
