// The clock of an ordered space: milliseconds since it was founded, by which its keys' deadlines count.
//
// What a key's deadline has to do with it is decided by entries alone: a key is gone when one that has passed its
// deadline is applied (applied_ms, part of the state). Beside that every node counts on, so that a time to live runs on
// while nobody writes, and whoever leads next goes on where the last one was. No wall clock has a part in that.
//
//   The leader counts by its boot-time clock, and tells its count with what it sends anyway (SK_FRAME_CLOCK), as its entries do.
//   The others count on from there, less what clocks may differ: so never beyond the leader's count, and a new leader's keys end late, not early.
//   Of two counts that of the later epoch is right, even if it is less: by that one keys were written since. Of one epoch's the greater is.
//
// An outage of all nodes is what nobody has counted. Then, and only then, wall clocks say how long it was: the time
// that a majority of them has come to when somebody is elected, against the time of day of the last entries, if a
// majority agreed on that when they were written.
//
// Invariants: applied_ms never goes back; nobody but a leader counts beyond the leader of the same epoch; what an entry
// says of the clock goes by the last offset in the log up to there, if a majority agreed on that. (Else the next outage
// would be taken for longer than it was, and keys end early.)
#ifndef SK_NODE_SPACE_CLOCK_H
#define SK_NODE_SPACE_CLOCK_H

#include "base/ring.h"
#include "base/time.h"
#include "node/members/members.h"
#include "node/space/envelope.h"
#include "wire/record.h"

enum { SK_CLOCK_OFFSET_MS = 250 }; // an offset that is wrong by more is replaced

// Wall time = clock + ms, for deadlines that are given as a time of day. On whose word: one clock's alone, or a
// majority's.
enum sk_offset_source { SK_OFFSET_NONE, SK_OFFSET_ALONE, SK_OFFSET_AGREED };
typedef struct sk_wall_offset {
    int64_t ms;
    enum sk_offset_source source;
} sk_wall_offset;

typedef struct sk_space_clock {
    sk_env *env;
    sk_members *members;
    const sk_machine *machine;
    uint32_t id; // of the space

    uint64_t applied_ms;
    sk_wall_offset offset;

    uint64_t heard_epoch; // whose count ours follows,
    uint64_t heard_ms;    // the latest that we have heard of it
    sk_ns heard_at;       // and when
    bool leading;         // it is our own
    bool whole;           // it goes by the offset that is committed: no outage is missing in it
    bool astray;          // it may go by none in the log: our next entry has one
    sk_ring offsets;      // those in the log that are not applied, by position
    sk_ring told;         // when each peer was last sent our count; no entry: not on this link

    // While we lead.
    uint64_t proposed_ms;    // greatest ever put into an entry in this term of office
    bool entry_wanted;       // one that only tells of the clock, though nothing is known to be due
    bool advancing;          // such a one is under way
    sk_ns advance_again;     // it was refused: not before this time
    sk_ns look_again;        // when wall clocks are looked at again
    sk_ns offset_checked_at; // it was right then; entries of the same instant need not read the wall clock again
} sk_space_clock;

void sk_space_clock_init(sk_space_clock *clock, sk_members *members, const sk_machine *machine, uint32_t id);
void sk_space_clock_deinit(sk_space_clock *clock);
uint64_t sk_space_clock_now(const sk_space_clock *clock); // as far as this node can tell

void sk_space_clock_restored(sk_space_clock *clock, uint64_t position, uint64_t epoch); // from a snapshot
// a record of our log, new or found at the start
void sk_space_clock_logged(sk_space_clock *clock, uint64_t applied, const sk_record *record);
void sk_space_clock_apply(sk_space_clock *clock, uint64_t position, uint64_t epoch, const sk_envelope *envelope);
void sk_space_clock_office(sk_space_clock *clock, bool leads, uint64_t epoch); // we were elected, or lead no longer
void sk_space_clock_refused(sk_space_clock *clock);                            // an entry that only tells of the clock
void sk_space_clock_stamp(sk_space_clock *clock, sk_envelope *envelope);       // of the entry that is submitted next
// by which it will be applied, once stamped
int64_t sk_space_clock_offset_ms(const sk_space_clock *clock, const sk_envelope *envelope);

// True: a deadline is due and no entry is on its way, so the caller must order an empty one.
bool sk_space_clock_turn(sk_space_clock *clock);
sk_ns sk_space_clock_deadline(const sk_space_clock *clock);

// To a peer, with what is sent to it anyway; `now`: even if it was told a moment ago.
//   CLOCK   varint: the sender's wall time; varint: how often that was set; u8: 1 if its count is whole; varints: epoch and count
void sk_space_clock_tell(sk_space_clock *clock, sk_peer *peer, bool now);
void sk_space_clock_link_up(sk_space_clock *clock, sk_node_id peer);
void sk_space_clock_told(sk_space_clock *clock, sk_peer *peer, sk_slice payload);

#endif
