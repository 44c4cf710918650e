// The member table: who is in the cluster, in which role, and at which address. It is part of the catalogue, so only
// the system space's log changes it (catalogue/member_change.h). Every version is committed, so a node may take a newer
// one from any peer.
//
//     JOIN --> joining --READY--> active --REMOVE--> leaving --GONE--> removed, for good
//                 ^                 |
//                 +---- resting <---+     a node that is low on energy
//
// Invariants (sk_member_table_read): ids ascend and none is removed; 1 to SK_VOTERS_MAX members are meant to vote.
#ifndef SK_NODE_MEMBERS_TABLE_H
#define SK_NODE_MEMBERS_TABLE_H

#include "protocol/protocol.h"
#include "store/identity.h"
#include "wire/codec.h"

enum { SK_NODES_MAX = 16 };

// The address of a member that accepts no connections.
#define SK_ADDRESS_NONE "none"

enum sk_member_state {
    SK_STATE_ACTIVE,
    SK_STATE_JOINING, // some space has not given it its role yet
    SK_STATE_RESTING, // a voter that has asked to be a learner for a while
    SK_STATE_LEAVING,
};

typedef struct sk_member_record {
    sk_node_id id;
    enum sk_member_role role; // voter, learner or witness
    enum sk_member_state state;
    uint32_t since;      // the version that set its role and state
    sk_node_id replaces; // that member leaves once this one is active; 0: none
    bool released;       // do not wait for writes that only it holds (joining: that only `replaces` holds)
    uint64_t nonce;      // of its join request, so that a retry gets the same number
    char address[SK_ADDRESS_SIZE_MAX]; // of its peer port, as it says itself; may be empty
    char seen[SK_ADDRESS_SIZE_MAX];    // another address at which a peer has found it; may be empty
} sk_member_record;

typedef struct sk_member_table {
    uint32_t version;       // counts all changes; 0: the founders, as the identity file lists them
    uint32_t roles_version; // the version at which the wanted roles last changed
    uint64_t founding;      // sk_status.founding at the last change
    uint32_t count;
    sk_member_record list[SK_NODES_MAX];
    uint8_t removed[(SK_NODE_ID_MAX + 1) / 8]; // a bit for each id
} sk_member_table;

void sk_member_table_of_founders(sk_member_table *table, const sk_identity *identity);
void sk_member_table_write(const sk_member_table *table, sk_buffer *out); // at most SK_MEMBER_TABLE_SIZE_MAX bytes
bool sk_member_table_read(sk_member_table *table, sk_reader *reader);     // false: malformed
bool sk_member_table_decode(sk_member_table *table, sk_slice bytes);      // likewise; nothing may follow it
// Copies an address. False: too long, or it has characters that no address has.
bool sk_member_address_set(char out[SK_ADDRESS_SIZE_MAX], sk_slice text);

const sk_member_record *sk_member_table_find(const sk_member_table *table, sk_node_id id); // NULL: not a member
bool sk_member_table_is_removed(const sk_member_table *table, sk_node_id id);
uint32_t sk_member_table_wanted_voters(const sk_member_table *table);

enum sk_member_role sk_member_wanted_role(const sk_member_record *member); // what the spaces are told
const char *sk_member_role_name(enum sk_member_role role);
const char *sk_member_state_name(enum sk_member_state state);

// It votes in every space, and is meant to go on.
static inline bool sk_member_is_voting(const sk_member_record *member)
{
    return member->state == SK_STATE_ACTIVE && member->role != SK_MEMBER_LEARNER;
}

// Makes the identity of a directory that joins as `node`. False: the table does not list it.
bool sk_member_table_identity(const sk_member_table *table, sk_node_id node, sk_slice cluster, sk_identity *out);

#endif
