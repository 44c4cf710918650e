// Whose the seats are. A number ("node 2") is a seat; what votes is a directory, known by its mark. The log says which
// directory has which seat: an entry of the protocol's own, a *configuration entry*, gives some seats anew, from when
// it is appended until it is truncated.
//
//   configuration entry   founding u64, charter u8, then for each seat that it gives: number u8, mark u64 (0: nobody's)
//
// A log without any (written before there were marks) has no seats: there, numbers count.
//
// Each seat's directories are counted along the log: whoever had it before counts as one less, so that nothing they
// left passes for the present one's. One that gets its seat back is no other. A snapshot says how far the count is,
// too:
//
//   seats of a snapshot   founding u64, 2 u8, then for each seat: number u8, mark u64, the last mark that it had u64, times u8
//
// Limits: one word for each configuration entry that is not applied yet.
#ifndef SK_PROTOCOL_RAFT_SEATS_H
#define SK_PROTOCOL_RAFT_SEATS_H

#include "base/ring.h"
#include "protocol/protocol.h"

// What one entry left the seats as.
typedef struct sk_raft_configuration {
    uint64_t index; // of the entry; 0: said before the log began
    bool known;     // false: there are no seats
    // it names those who founded the cluster: for good only when something follows it (docs/raft.md, Seats)
    bool charter;
    uint64_t founding;            // drawn by the first charter, kept by all that follow
    sk_mark marks[SK_VOTERS_MAX]; // by place among the members
    sk_mark last[SK_VOTERS_MAX];  // the same, but that who left an empty seat still stands here
    uint8_t times[SK_VOTERS_MAX]; // other directories that had it before `last`; it ends at 255
} sk_raft_configuration;

// bytes of a configuration entry that we write, or of a snapshot's seats
enum { SK_RAFT_CONFIGURATION_SIZE_MAX = 9 + 18 * SK_VOTERS_MAX };

typedef struct sk_raft_seats {
    sk_node_id numbers[SK_VOTERS_MAX];
    size_t count;
    sk_raft_configuration applied; // as of what is applied, or an entry before
    sk_ring later;                 // sk_raft_configuration: what entries behind it say; the last one holds now
} sk_raft_seats;

// Nobody's, or as the members' marks say if there are any.
void sk_raft_seats_init(sk_raft_seats *seats, const sk_member *members, size_t count);
void sk_raft_seats_deinit(sk_raft_seats *seats);

static inline const sk_raft_configuration *sk_raft_seats_now(const sk_raft_seats *seats)
{
    return seats->later.count ? sk_ring_at(&seats->later, seats->later.count - 1) : &seats->applied;
}

// Bytes from outside: is this the payload of a configuration entry?
bool sk_raft_seats_valid(sk_slice payload);
// The entry at `index` says so; its payload is valid.
void sk_raft_seats_add(sk_raft_seats *seats, uint64_t index, sk_slice payload);
void sk_raft_seats_truncate(sk_raft_seats *seats, uint64_t index); // entries from `index` on are void
void sk_raft_seats_settle(sk_raft_seats *seats, uint64_t applied); // those up to `applied` never will be
// A snapshot up to `index` says so; empty: it knows no seats.
void sk_raft_seats_reset(sk_raft_seats *seats, uint64_t index, sk_slice payload);

// The entry that gives the seats of `places` (a bit each) as `word` has them, in `bytes`.
sk_slice sk_raft_seats_encode(const sk_raft_seats *seats, const sk_raft_configuration *configuration, uint32_t places,
                              uint8_t bytes[SK_RAFT_CONFIGURATION_SIZE_MAX]);
// All that is known, for a snapshot.
sk_slice sk_raft_seats_encode_all(const sk_raft_seats *seats, const sk_raft_configuration *configuration,
                                  uint8_t bytes[SK_RAFT_CONFIGURATION_SIZE_MAX]);

#endif
