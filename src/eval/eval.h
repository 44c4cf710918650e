// Requests that the leader runs once, before they are ordered: scripts, functions, and transactions that read or are
// long. They run on a fork of the key space. What is ordered in their place is what they wrote and what they reply
// (redis/transaction.h), so replicas need no Lua, repeat no reads, and pay a bounded amount for each entry.
//
//     request --> eval.c (commands, transactions) --> scripts.c, functions.c --> run.c --> the fork, and the entry
//
// The texts of scripts and libraries are part of the key space's state (redis/keyspace/metadata.h).
#ifndef SK_EVAL_EVAL_H
#define SK_EVAL_EVAL_H

#include "base/log.h"
#include "redis/maker.h"
#include "redis/request.h"
#include "eval/lua/script.h"

// A request that goes beyond one of these is stopped and changes nothing.
enum {
    SK_EVAL_WORK_MAX = 500 * 1000,        // units (protocol/machine.h)
    SK_EVAL_BYTES_MAX = 16 * 1024 * 1024, // of its reply, and of its writes beyond the request's own size
    SK_EVAL_ENTRY_MAX = 72 * 1024 * 1024, // of its writes and its reply together
    SK_SCRIPT_STEPS_MAX = 20 * 1000 * 1000,
    SK_SCRIPT_MEMORY_MAX = 32 * 1024 * 1024,
    SK_SCRIPT_CPU_MAX_MS = 200, // less than followers wait for their leader
    SK_SCRIPT_THROTTLED_MS = 20,
};

// For a request that the leader has not run, and that its node is to send again (node/engine/give_way.h).
#define SK_REPLY_GAVE_WAY \
    "-TRYAGAIN this user's scripts take so long that others had to go first: certainly not applied, try again\r\n"

typedef struct sk_eval_limits {
    uint64_t work_max, request_ms_max, script_ms_max;
    sk_script_limits script; // its reply_max also bounds the writes
} sk_eval_limits;

typedef struct sk_eval_setup {
    sk_script_engine **engine; // opened at the first script; the caller closes it
    sk_machine *fork;          // of a key space, with everything that was ordered before
    const sk_keyspace *shared; // if that is a database: the default space, whose scripts and functions it can call
    sk_slice prefix;           // of the space
    uint32_t database;
    uint32_t user;              // the request's
    sk_maker maker;             // that user, for what ends with its login
    uint32_t sender;            // that user, for its messages
    sk_command_context context; // of the entry that it will be
    sk_eval_limits limits;      // zeros: those above
    uint64_t turn_work_max;     // the node's quota, for work that can be split over entries. 0: none
    const bool *abandoned;      // stops it, and from then on `owner` is not used. May be NULL
    bool *too_large;            // set if the size of its data stopped it: see long_script.h. May be NULL
    uint64_t growth_max;        // what its commands may make beyond their own size; 0: anything
    sk_log_sink *sink;
    void *owner;
    uint64_t (*cpu_ms)(void *owner);                   // used by the process so far
    bool (*is_foreign)(void *owner, sk_slice command); // has it a key of another space?
    bool (*may_build)(void *owner, uint64_t size);     // is there memory for so long a string? NULL: there is
    bool (*knows_time)(void *owner); // do most members' clocks agree on the time of day? NULL: they do
    // May the script's user run this? If not, the error is replied unless `refusal` is NULL. NULL: everything.
    bool (*allows)(void *owner, const sk_request *call, sk_reply *refusal);
    const void *users; // for parts: sk_spaces.eval_users, or NULL if there are none
    bool may_lose;     // the space may lose acknowledged writes
    bool has_ceiling;  // the space has one that binds the user (redis/keyspace/ceiling.h)
    bool is_charged;   // or one above which the user's account is charged
    bool is_throttled; // its user has wasted too much time (node/space/runaways.h)
} sk_eval_setup;

// Must this request (as it travels) go through sk_eval? Any other may; an empty one only moves the clock.
bool sk_eval_is_needed(sk_slice request);
bool sk_eval_is_needed_for(const sk_command *row); // the same for one command whose row is known
bool sk_eval_is_scripting(const sk_command *row);
// Runs it, and replaces `entry` by what is to be ordered. False: the fork now differs from what that entry leads to,
// and must not be used again.
bool sk_eval(const sk_eval_setup *setup, sk_slice request, sk_buffer *entry);

#endif
