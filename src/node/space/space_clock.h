// The clock of an ordered space: milliseconds since its founding. Key deadlines are measured by it.
//
// A key expires when an entry with a later time is applied (applied_ms, replicated state). Between entries every node
// counts on, so that TTLs run while nobody writes and a new leader continues where the old one was:
//
//   - The leader counts by its monotonic clock, and sends the count with its entries and in CLOCK frames.
//   - Followers count on from there, minus the possible drift. So after a failover keys expire late, never early.
//   - A count of a later epoch wins, even if it is smaller. Within an epoch the greater one wins.
//
// Wall clocks are only used for an outage of all nodes, which nobody has counted. Its length is the time that a
// majority has reached at the election, minus the wall time of the last entries, provided that a majority agreed on
// that.
//
// Invariants: applied_ms never goes back; no follower counts beyond the leader of its epoch; an entry's time is
// consistent with the last agreed offset before it in the log (else keys would expire early after an outage).
#ifndef SK_NODE_SPACE_CLOCK_H
#define SK_NODE_SPACE_CLOCK_H

#include "base/ring.h"
#include "base/time.h"
#include "node/members/members.h"
#include "node/space/envelope.h"
#include "redis/keyspace/outage.h"
#include "wire/record.h"

enum { SK_CLOCK_OFFSET_MS = 250 }; // an offset that is wrong by more is replaced

// Wall time = clock + ms, for deadlines given as a time of day. It comes from one node's clock, or from a majority's.
enum sk_offset_source { SK_OFFSET_NONE, SK_OFFSET_ALONE, SK_OFFSET_AGREED };
typedef struct sk_wall_offset {
    int64_t ms;
    enum sk_offset_source source;
} sk_wall_offset;

// See timekeeper.h. Only `presumed` is in snapshots. Followers keep it, `is_served` and `skipped` too, for they may lead next.
typedef struct sk_timekeeper {
    bool pauses;
    bool returns; // this leader ends an outage of all nodes
    bool has_owners_step;
    int64_t owners_step_ms;   // the owner's time minus the log's
    sk_outage found;          // by the members' gaps, and not entered yet
    sk_outage presumed;       // the last return, if it went by clocks that no time server had set
    bool is_served;           // a time server had set our clock when it last ran steadily
    sk_ns served_at;          // when one last vouched for it; 0: never
    sk_outage skipped;        // the last step forward of such a clock
    bool has_matched;         // since our start, this space's time has agreed with the site's sure one
    sk_ns apart_at;           // since when our node guesses another time than this space; 0: it does not
    sk_time_period unchecked; // of its writes by our own clock, before our node was back with the site
    int64_t unchecked_ms;     // that clock, less the monotonic one
    sk_time_period refuted;   // such writes whose clock has proved wrong, until the record has them
    sk_ns look_at;
} sk_timekeeper;

typedef struct sk_space_clock {
    sk_env *env;
    sk_members *members;
    const sk_machine *machine;
    uint32_t id; // of the space

    uint64_t applied_ms;
    sk_wall_offset offset;
    bool is_guess; // as the machine says; only the confirming entry may then change the offset
    sk_timekeeper keeper;

    uint64_t logged_epoch; // the latest of which we have had an entry
    uint64_t heard_epoch;  // the epoch of the leader whose count we follow,
    uint64_t heard_ms;     // its latest count,
    sk_ns heard_at;        // and when
    bool leading;          // it is our own
    bool whole;            // our count matches the committed offset, so no outage is missing
    bool astray;           // it may match no offset in the log, so our next entry must carry one
    sk_wall_offset agreed; // the last applied offset of a majority, or else the snapshot's
    sk_ring offsets;       // logged but not yet applied, by position
    sk_ring told;          // when each peer was last sent our count; no entry: not on this link

    // While we lead.
    uint64_t proposed_ms;    // the greatest time put into an entry in this term
    bool entry_wanted;       // order an empty entry even if no deadline is due
    bool advancing;          // an empty entry is on its way
    sk_ns advance_again;     // it was refused: not before this time
    sk_ns look_again;        // when to check the offset again
    sk_ns offset_checked_at; // it was right then; entries of the same instant need not read the wall clock again
} sk_space_clock;

void sk_space_clock_init(sk_space_clock *clock, sk_members *members, const sk_machine *machine, uint32_t id);
void sk_space_clock_deinit(sk_space_clock *clock);
uint64_t sk_space_clock_now(const sk_space_clock *clock); // as far as this node can tell

void sk_space_clock_restored(sk_space_clock *clock, uint64_t position, uint64_t epoch); // from a snapshot
void sk_space_clock_follow_guess(sk_space_clock *clock);                                // one may have begun or ended
// a record of our log, new or found at the start
void sk_space_clock_logged(sk_space_clock *clock, uint64_t applied, const sk_record *record);
void sk_space_clock_apply(sk_space_clock *clock, uint64_t position, uint64_t epoch, const sk_envelope *envelope);
void sk_space_clock_office(sk_space_clock *clock, bool leads, uint64_t epoch); // we were elected, or lead no longer
void sk_space_clock_refused(sk_space_clock *clock);                            // the replica refused the empty entry
void sk_space_clock_stamp(sk_space_clock *clock, sk_envelope *envelope);       // sets an entry's time and offset
// The offset with which this stamped entry will be applied.
int64_t sk_space_clock_offset_ms(const sk_space_clock *clock, const sk_envelope *envelope);

// True: a deadline is due and no entry is on its way, so the caller must order an empty one.
bool sk_space_clock_turn(sk_space_clock *clock);
sk_ns sk_space_clock_deadline(const sk_space_clock *clock);

// Sends a CLOCK frame along with other traffic, unless the peer had one recently and `now` is false.
//   varint wall time; varint how often that was set; u8 1 if the count is whole; varint epoch; varint count;
//   from level 6 on, u8 sk_clock_trust
void sk_space_clock_tell(sk_space_clock *clock, sk_peer *peer, bool now);
void sk_space_clock_link_up(sk_space_clock *clock, sk_node_id peer);
void sk_space_clock_told(sk_space_clock *clock, sk_peer *peer, sk_slice payload);

#endif
