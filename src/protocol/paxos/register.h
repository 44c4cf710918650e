// Ballots, values and registers, and their bytes. Integers are varints.
#ifndef SK_PROTOCOL_PAXOS_REGISTER_H
#define SK_PROTOCOL_PAXOS_REGISTER_H

#include "protocol/protocol.h"
#include "wire/codec.h"

// Compared field by field, in this order. Step 0 prepares, and the promise covers all later steps.
typedef struct sk_ballot {
    uint64_t epoch; // of the configuration; 0: no ballot
    uint64_t round;
    uint64_t node;
    uint64_t boot; // so that a restart never repeats a ballot (P06)
    uint64_t step;
} sk_ballot;

int sk_ballot_compare(const sk_ballot *a, const sk_ballot *b);
void sk_ballot_write(sk_buffer *out, const sk_ballot *ballot);
sk_ballot sk_ballot_read(sk_reader *reader);

static inline bool sk_ballot_equal(const sk_ballot *a, const sk_ballot *b)
{
    return sk_ballot_compare(a, b) == 0;
}

static inline bool sk_ballot_less(const sk_ballot *a, const sk_ballot *b)
{
    return sk_ballot_compare(a, b) < 0;
}

// A value with deadlines has a clock of its own: `clock_ms` plus the timer's age. The timer starts when a deadline is
// set, and each acceptor measures its age by itself.
typedef struct sk_paxos_timer {
    uint64_t id; // of the attempt that started it; 0: the value has no deadline
    uint64_t clock_ms;
    uint64_t due_ms;  // the age at which the first deadline passes
    uint64_t wall_ms; // when it started, by a majority's wall clocks; 0: they have not agreed since
} sk_paxos_timer;

enum { SK_PAXOS_AUTHOR_SIZE = 9 };

// What the acceptors agree on. The slices are borrowed.
typedef struct sk_paxos_value {
    sk_paxos_timer timer;
    sk_slice authors; // u8 node, u64 attempt: each node's newest attempt in this value's history
    sk_slice bytes;   // the machine's; empty: a tombstone
} sk_paxos_value;

void sk_paxos_value_write(sk_buffer *out, const sk_paxos_value *value);
sk_paxos_value sk_paxos_value_read(sk_reader *reader);
uint64_t sk_paxos_value_attempt(const sk_paxos_value *value, sk_node_id node); // 0: none

// One key on one acceptor. Invariant: accepted <= promised.
typedef struct sk_paxos_register {
    sk_ballot promised, accepted;
    bool voted;      // false: the value was only copied, after a higher ballot had been promised
    bool counted;    // this process has seen the timer start
    uint64_t number; // the record of its last change; 0: the key has no register
    sk_ns changed;   // and the time
    sk_ns since;     // when this process first saw the timer
    sk_paxos_value value;
} sk_paxos_register;

// The bytes end with value.bytes.
void sk_paxos_register_write(sk_buffer *out, const sk_paxos_register *reg);
sk_paxos_register sk_paxos_register_read(sk_reader *reader);

#endif
