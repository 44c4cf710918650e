// A configuration: the acceptors of one epoch, and its quorums.
//
// An acceptor is a node together with an *incarnation*, a random number that it draws whenever it may have forgotten
// something. So a node that has lost its disk is simply a new member (P11).
#ifndef SK_PROTOCOL_PAXOS_CONFIG_H
#define SK_PROTOCOL_PAXOS_CONFIG_H

#include "protocol/protocol.h"
#include "wire/codec.h"

enum { SK_PAXOS_ACCEPTORS_MAX = SK_MEMBERS_MAX + SK_VOTERS_MAX };
enum { SK_PAXOS_FOUNDER = 1 }; // the incarnation of a space's first members

typedef uint64_t sk_paxos_set; // of acceptors: a bit for each index in the configuration

typedef struct sk_paxos_config {
    uint64_t epoch;   // 0: none is known
    uint64_t version; // of the membership that it follows
    bool joint;       // registers are being copied, and every quorum needs a majority of both sets of voters
    sk_paxos_set old_voters, voters; // equal unless joint
    uint8_t member_count;            // the members come first, by id
    uint8_t count;                   // behind them: old voters that are members no longer
    uint8_t ids[SK_PAXOS_ACCEPTORS_MAX];
    uint64_t incarnations[SK_PAXOS_ACCEPTORS_MAX];
} sk_paxos_config;

static inline sk_paxos_set sk_paxos_bit(size_t index)
{
    return (sk_paxos_set)1 << index;
}

static inline sk_paxos_set sk_paxos_everybody(const sk_paxos_config *config)
{
    return sk_paxos_bit(config->count) - 1;
}

size_t sk_paxos_set_size(sk_paxos_set set);
// These return the acceptor's bit. find: 0 if it is not listed. add: appends it, if it is not listed.
sk_paxos_set sk_paxos_config_find(const sk_paxos_config *config, sk_node_id id, uint64_t incarnation);
sk_paxos_set sk_paxos_config_add(sk_paxos_config *config, sk_node_id id, uint64_t incarnation);
sk_paxos_set sk_paxos_config_node(const sk_paxos_config *config, sk_node_id id); // all its listed incarnations
bool sk_paxos_is_majority(sk_paxos_set set, sk_paxos_set voters);
bool sk_paxos_is_quorum(const sk_paxos_config *config, sk_paxos_set set);
bool sk_paxos_same_members(const sk_paxos_config *a, const sk_paxos_config *b); // and version, and voters

void sk_paxos_config_write(sk_buffer *out, const sk_paxos_config *config);
void sk_paxos_config_read(sk_reader *reader, sk_paxos_config *out);

#endif
