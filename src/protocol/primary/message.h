// Messages of the primary protocol: a kind byte, then every field below as a varint, then an APPEND's entries, each a
// varint epoch and a sized payload. Fields that a kind does not use are 0.
#ifndef SK_PROTOCOL_PRIMARY_MESSAGE_H
#define SK_PROTOCOL_PRIMARY_MESSAGE_H

#include "protocol/protocol.h"
#include "protocol/raft/log.h"

enum sk_primary_kind {
    SK_PRIMARY_HEARTBEAT = 1, // round, commit
    SK_PRIMARY_APPEND,        // round, commit, at: the entry before these
    SK_PRIMARY_REPORT,        // a backup's state, in answer to both; commit: the version of its options
    SK_PRIMARY_TAKE_OVER,     // the receiver should claim the next epoch
    SK_PRIMARY_READ,          // round: the request; id: the sender's life
    SK_PRIMARY_READ_AT,       // the same, and commit: the position to wait for
    SK_PRIMARY_DURABLE,       // commit: how far the primary's disk is; id: of the receiver's copy
    SK_PRIMARY_KIND_END,
};

typedef struct sk_primary_message {
    enum sk_primary_kind kind;
    uint64_t epoch;
    uint64_t round;
    uint64_t commit;
    sk_raft_position at; // REPORT: the end of its log or, if `rejected`, the last entry that may match
    uint64_t id;         // REPORT: of its copy
    // REPORT only:
    uint64_t verified, durable; // its log equals the primary's up to the first, and has that on disk up to the second
    sk_raft_position applied;
    uint64_t rejected;  // the round of an APPEND that did not fit
    uint64_t needs;     // it takes no entries until it has installed a snapshot at this position or later
    uint64_t reluctant; // it is stopping, or short of power
    sk_slice entries;
} sk_primary_message;

sk_slice sk_primary_encode(const sk_primary_message *message, sk_arena *arena);
bool sk_primary_decode(sk_slice bytes, sk_primary_message *out); // checks the entries too
sk_message_facts sk_primary_describe(sk_slice bytes, sk_buffer *text);

#endif
