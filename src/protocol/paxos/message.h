// The messages of paxos. Each begins with u8 kind and the varints epoch, incarnation and stamp.
//
//   kind       stamp                     body
//   REQUESTS   the sender's time in µs   items: READ, PREPARE, ACCEPT, FORGET
//   REPLIES    that time, echoed         items: HOLDS, ACCEPTED, REFUSED, LACKS
//   STATE      SK_PAXOS_ASKS, _FILLED    sk_paxos_state
//   PULL       a nonce                   record number, u64 digest, first key
//   PAGE       that nonce                record number, next key (empty: none); ACCEPT items
#ifndef SK_PROTOCOL_PAXOS_MESSAGE_H
#define SK_PROTOCOL_PAXOS_MESSAGE_H

#include "protocol/paxos/config.h"
#include "protocol/paxos/register.h"

enum sk_paxos_kind { SK_PAXOS_REQUESTS = 1, SK_PAXOS_REPLIES, SK_PAXOS_STATE, SK_PAXOS_PULL, SK_PAXOS_PAGE };
enum { SK_PAXOS_ASKS = 1, SK_PAXOS_FILLED = 2 };
enum { SK_PAXOS_HEAD_SIZE_MAX = 1 + 3 * SK_VARINT_SIZE_MAX };

typedef struct sk_paxos_message {
    enum sk_paxos_kind kind;
    uint64_t epoch, incarnation, stamp;
    sk_slice body;
} sk_paxos_message;

sk_slice sk_paxos_message_write(sk_arena *arena, const sk_paxos_message *message);
bool sk_paxos_message_read(sk_slice bytes, sk_paxos_message *out); // false: malformed
sk_message_facts sk_paxos_describe(sk_slice bytes, sk_buffer *text);

enum sk_paxos_verb {
    SK_PAXOS_READ,     // known
    SK_PAXOS_PREPARE,  // ballot, known
    SK_PAXOS_ACCEPT,   // ballot, value. From level 3 its bytes may come as a patch to those of `known`
    SK_PAXOS_FORGET,   // ballot: of a tombstone that everybody has signed
    SK_PAXOS_HOLDS,    // answers READ and PREPARE. ballot: the accepted one; voted, timer, age; the value if it is news
    SK_PAXOS_ACCEPTED, // signs
    SK_PAXOS_REFUSED,  // ballot: the promised one
    SK_PAXOS_LACKS,    // the value that a patch applies to. ballot: the accept's
};

// A request or reply about one key.
typedef struct sk_paxos_item {
    enum sk_paxos_verb verb;
    bool has_value, voted;
    bool signs; // the value is a tombstone, and the sender has no batch under way on this key
    sk_slice key;
    uint64_t nonce; // pairs a reply with its request
    sk_ballot ballot;
    sk_ballot known; // the sender has the value of this ballot
    uint64_t timer, age_ms;
    sk_paxos_value value;
    sk_slice patch; // if not empty, it stands for value.bytes (patch.h)
} sk_paxos_item;

void sk_paxos_item_write(sk_buffer *out, const sk_paxos_item *item);
bool sk_paxos_item_read(sk_reader *reader, sk_paxos_item *out); // false: the end, or malformed

// Who an acceptor is, its configuration, and its vote on the next one.
typedef struct sk_paxos_state {
    sk_mark mark;
    uint64_t incarnation; // 0: not decided yet
    uint64_t original;    // not admitted yet, and an undamaged copy of this incarnation; else 0
    sk_paxos_config config;
    sk_ballot promised, accepted;
    sk_paxos_config proposal;
} sk_paxos_state;

void sk_paxos_state_write(sk_buffer *out, const sk_paxos_state *state);
void sk_paxos_state_read(sk_reader *reader, sk_paxos_state *out);

#endif
