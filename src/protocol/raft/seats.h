// Which directory holds which seat. A seat is a node number ("node 2"); a directory is identified by its mark. A
// *configuration entry* in the log assigns some seats. It takes effect when appended, and is undone if truncated.
//
//   configuration entry   founding u64, charter u8, then per assigned seat: number u8, mark u64 (0: vacant)
//
// A log written before marks existed has no such entry. There, votes are counted by node number.
//
// The log counts each seat's successive holders, so that an earlier holder's requests are not mistaken for the current
// one's. A directory that gets its own seat back is not counted again. Snapshots store the count:
//
//   seats of a snapshot   founding u64, 2 u8, then per seat: number u8, mark u64, last holder's mark u64, times u8
//
// Memory: one sk_raft_configuration per configuration entry that is not applied yet.
#ifndef SK_PROTOCOL_RAFT_SEATS_H
#define SK_PROTOCOL_RAFT_SEATS_H

#include "base/ring.h"
#include "protocol/protocol.h"

// The seats as of one entry.
typedef struct sk_raft_configuration {
    uint64_t index; // of the entry; 0: the initial configuration
    bool known;     // false: there are no seats
    // It names the founders, and is final only once another entry follows (docs/raft.md, Seats).
    bool charter;
    uint64_t founding;            // drawn by the first charter, kept by all that follow
    sk_mark marks[SK_VOTERS_MAX]; // by slot
    sk_mark last[SK_VOTERS_MAX];  // the same, but a vacant seat keeps its last holder
    uint8_t times[SK_VOTERS_MAX]; // holders before `last`; saturates at 255
} sk_raft_configuration;

// The size of an encoded configuration entry, or of a snapshot's seats.
enum { SK_RAFT_CONFIGURATION_SIZE_MAX = 9 + 18 * SK_VOTERS_MAX };

typedef struct sk_raft_seats {
    sk_node_id numbers[SK_VOTERS_MAX];
    size_t count;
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
// Takes the seats of a snapshot at `index`. An empty payload means no seats.
void sk_raft_seats_reset(sk_raft_seats *seats, uint64_t index, sk_slice payload);

// Encodes into `bytes` an entry that assigns the seats in the bit mask `places`.
sk_slice sk_raft_seats_encode(const sk_raft_seats *seats, const sk_raft_configuration *configuration, uint32_t places,
                              uint8_t bytes[SK_RAFT_CONFIGURATION_SIZE_MAX]);
// Encodes all seats, for a snapshot.
sk_slice sk_raft_seats_encode_all(const sk_raft_seats *seats, const sk_raft_configuration *configuration,
                                  uint8_t bytes[SK_RAFT_CONFIGURATION_SIZE_MAX]);

#endif
