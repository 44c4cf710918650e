// The log entries of two-phase commit (docs/internals/commit.md). Each is a transaction (redis/transaction.h) with the answer
// SK_ANSWER_STEP, so fences and rights see its keys. Its header is
//
//     kind u8, one_key u8, part u8, id, age varint, lease varint, data (the rest)
//
//   to a participant (prepared.h)                            replies
//     PREPARE   lock the commands' keys, keep the commands   YES, LOCKED, or why EXEC would not run
//     COMMIT    run them and unlock                          their replies, or DONE if the part is not prepared
//     ABORT     unlock                                       DONE
//     CLAIM     keep younger PREPAREs off the commands' keys DONE
//   to the system space (decisions.h)
//     DECIDE    commit, unless it has been aborted           COMMITTED, ABORTED, or LOCKED during a HOLD
//     RESOLVE   abort, unless it has been committed          COMMITTED or ABORTED
//     FORGET    all parts have committed                     DONE, or LOCKED during a HOLD
//     HOLD      no DECIDE or FORGET for `lease_ms`           how many there have been
#ifndef SK_REDIS_COMMIT_STEP_H
#define SK_REDIS_COMMIT_STEP_H

#include "redis/transaction.h"

#define SK_REPLY_YES       "+YES\r\n"
#define SK_REPLY_DONE      "+DONE\r\n"
#define SK_REPLY_COMMITTED "+COMMITTED\r\n"
#define SK_REPLY_ABORTED   "+ABORTED\r\n"
// Ordinary requests get this too. Their node retries them, and passes it on only when it gives up.
#define SK_REPLY_LOCKED "-TRYAGAIN a transaction across spaces has locked a key: certainly not applied, try again\r\n"

static inline bool sk_is_locked_reply(sk_slice reply)
{
    return reply.size == sizeof SK_REPLY_LOCKED - 1 && !memcmp(reply.data, SK_REPLY_LOCKED, reply.size);
}

// The numbers are stored in logs.
enum sk_commit_step_kind {
    SK_STEP_PREPARE = 1,
    SK_STEP_COMMIT = 2,
    SK_STEP_ABORT = 3,
    SK_STEP_CLAIM = 4,
    SK_STEP_DECIDE = 5,
    SK_STEP_RESOLVE = 6,
    SK_STEP_FORGET = 7,
    SK_STEP_HOLD = 8,
};

// The coordinator (cluster u32, node u32), its life u64, a number u64. Big-endian, so a coordinator's ids ascend.
enum { SK_COMMIT_ID_SIZE = 24, SK_COORDINATOR_SIZE = 8 };
typedef struct sk_commit_id {
    uint8_t bytes[SK_COMMIT_ID_SIZE];
} sk_commit_id;

sk_commit_id sk_commit_id_make(uint32_t cluster, uint32_t node, uint64_t life, uint64_t number);
uint32_t sk_commit_id_node(const sk_commit_id *id);

static inline sk_slice sk_commit_id_slice(const sk_commit_id *id)
{
    return sk_slice_make(id->bytes, sizeof id->bytes);
}

enum { SK_STEP_LEASE_MS_MAX = 10 * 1000 };

typedef struct sk_commit_step {
    enum sk_commit_step_kind kind;
    sk_commit_id id;
    uint8_t part;      // its number within the transaction
    bool one_key;      // the participant is a single key, named by `data`, in a space without a common log
    uint64_t age_ms;   // PREPARE, CLAIM: how long its client has waited,
    uint64_t lease_ms; // and how long its claim lasts
    sk_slice data;     // DECIDE: the participants, as the node encodes them
    sk_slice commands; // as sk_transaction_add writes them. PREPARE: watches first. CLAIM: none means all keys
    sk_slice tickets;  // PREPARE: one for each watch
} sk_commit_step;

void sk_commit_step_write(sk_buffer *out, const sk_commit_step *step);
bool sk_commit_step_read(sk_slice bytes, sk_commit_step *out); // borrowed. False: these bytes are no step

#endif
