// Configurations: who is a member, who votes, and which directory holds which seat. A seat is a node number ("node 2");
// a directory is identified by its mark. A *configuration entry* takes effect when appended, and is undone if
// truncated.
//
// A space whose members never changed and that has no witness uses the short forms, which older versions can read:
//
//   entry      founding u64, charter u8 (0 or 1), then for one seat or for all: number u8, mark u64 (0: vacant)
//   snapshot   founding u64, 2 u8, then per seat: number u8, mark u64, last holder's mark u64, times u8
//
// Otherwise entries and snapshots both use the full form:
//
//   founding u64, 3 u8, flags u8 (1 charter, 2 changing), version u64, index u64, term u64, count u8,
//   per seat: number u8, flags u8 (1 new voter, 2 old voter, 4 witness, 8 absent), mark u64, last holder's mark u64,
//   then per number that had earlier holders: number u8, times u8
//
// A log written before marks existed has no such entry. There, votes are counted by node number.
//
// The log counts each number's successive holders, so that an earlier holder's requests are not mistaken for the
// current one's. A directory that gets its own vacant seat back is not counted again.
//
// Memory: one sk_raft_configuration per configuration entry that is not applied yet.
#ifndef SK_PROTOCOL_RAFT_SEATS_H
#define SK_PROTOCOL_RAFT_SEATS_H

#include "base/ring.h"
#include "protocol/protocol.h"
#include "protocol/raft/log.h"

// The two sets of voters (paper 6). The old one is empty unless the configuration is joint. A learner is in neither.
enum { SK_RAFT_NEW = 1, SK_RAFT_OLD = 2 };

typedef struct sk_raft_seat {
    sk_node_id id;
    uint8_t votes; // SK_RAFT_NEW, SK_RAFT_OLD
    bool witness;
    bool absent;  // entries may commit without it on a witness's word (witness.c)
    sk_mark mark; // 0: vacant
    sk_mark last; // the same, but a vacant seat keeps its last holder
} sk_raft_seat;

// The members as of one entry.
typedef struct sk_raft_configuration {
    uint64_t index; // of the entry, or of the snapshot that brought it; 0: the initial configuration
    bool known;     // false: the seats have no marks
    // It names the founders, and is final only once another entry follows (docs/internals/raft.md, Seats).
    bool charter;
    bool changing;          // it has not reached the membership of `version` yet
    uint64_t version;       // of the wanted membership that it follows
    uint64_t founding;      // drawn by the first charter
    sk_raft_position entry; // where it was appended; zeros in the short forms
    size_t count;
    sk_raft_seat seats[SK_MEMBERS_MAX];
    uint8_t times[SK_NODE_ID_MAX + 1]; // by number: holders before `last`; saturates at 255
} sk_raft_configuration;

enum { SK_RAFT_CONFIGURATION_SIZE_MAX = 35 + 18 * SK_MEMBERS_MAX + 2 * SK_NODE_ID_MAX };

const sk_raft_seat *sk_raft_seat_find(const sk_raft_configuration *configuration, sk_node_id id); // NULL: no member
// Finds the seat, or adds it as a vacant learner's. NULL if there is no room.
sk_raft_seat *sk_raft_seat_ensure(sk_raft_configuration *configuration, sk_node_id id);
void sk_raft_seat_give(sk_raft_configuration *configuration, sk_raft_seat *seat, sk_mark mark);
void sk_raft_seat_remove(sk_raft_configuration *configuration, sk_raft_seat *seat);
bool sk_raft_is_joint(const sk_raft_configuration *configuration);
bool sk_raft_has_witness(const sk_raft_configuration *configuration);

// Encodes an entry into `bytes`: in the full form if `entry` is set, otherwise the seat `only` (0: all).
sk_slice sk_raft_seats_encode(const sk_raft_configuration *configuration, sk_node_id only,
                              uint8_t bytes[SK_RAFT_CONFIGURATION_SIZE_MAX]);
// Encodes all seats, for a snapshot.
sk_slice sk_raft_seats_encode_all(const sk_raft_configuration *configuration,
                                  uint8_t bytes[SK_RAFT_CONFIGURATION_SIZE_MAX]);

typedef struct sk_raft_seats {
    sk_raft_configuration applied; // as of the applied index, or earlier
    sk_ring later;                 // sk_raft_configuration of later entries; the last one is in effect
} sk_raft_seats;

// Takes the holders from the members' marks, if they have any.
void sk_raft_seats_init(sk_raft_seats *seats, const sk_member *members, size_t count);
void sk_raft_seats_deinit(sk_raft_seats *seats);

static inline const sk_raft_configuration *sk_raft_seats_now(const sk_raft_seats *seats)
{
    return seats->later.count ? sk_ring_at(&seats->later, seats->later.count - 1) : &seats->applied;
}

// Whether untrusted bytes are a configuration entry.
bool sk_raft_seats_valid(sk_slice payload);
// Adds the entry at `index`, whose payload must be valid.
void sk_raft_seats_add(sk_raft_seats *seats, uint64_t index, sk_slice payload);
void sk_raft_seats_truncate(sk_raft_seats *seats, uint64_t index); // undoes the entries from `index` on
void sk_raft_seats_settle(sk_raft_seats *seats, uint64_t applied); // entries up to `applied` are final
// Takes the seats of a snapshot at `index`. An empty payload keeps the members, without marks.
void sk_raft_seats_reset(sk_raft_seats *seats, uint64_t index, sk_slice payload);

#endif
