// What time it is, whether that is sure, and when the site was dark. All of it is replicated state, from level 6 on.
//
// Machines without a clock battery do not know for how long their power was off. The site then goes on from its last
// entry, and its time is a *guess* until a time server or the owner *confirms* it. The step of that moment is the outage:
//
//     guessed   ..stored..|--guess--|
//     true      ..stored..|.........dark.........|--guess--|
//
// After an early confirmation the guess's readings move to their true times, as in the second line. After a late one they
// stay: their period is recorded as guessed, and the time that the step has skipped as dark.
//
// A *leap* is a step forward that the site has taken from its clocks unproven, while it ran or at its return. They may be
// ahead from then on, so the site follows them back by just that much, and treats the readings since as those of a guess.
//
// The space's clock takes no part in the step, so no lock ends early. A part whose deadlines mean real time learns of it
// by sk_part.outage. A node that stamps something outside an entry asks node/members/wall.h, which follows this state.
#ifndef SK_REDIS_KEYSPACE_SITE_TIME_H
#define SK_REDIS_KEYSPACE_SITE_TIME_H

#include "redis/keyspace/data.h"
#include "redis/keyspace/outage.h"

// These decide outcomes.
enum {
    SK_GUESS_WAIT_MS = 10 * 60 * 1000, // a confirmation within this time is early
    SK_STEP_MIN_MS = 2000,             // a smaller step shows that the guess was right
    SK_LEAP_MIN_MS = 60 * 1000,        // a smaller step is no leap, and a person who undoes one may miss by as much
    SK_LEAP_WATCH_MS =
        24 * 60 * 60 * 1000, // for so long readings move with a leap; it can also be undone for its own length
    SK_PRESUMPTION_MS = 24 * 60 * 60 * 1000, // a step so long after a return may be the clocks' drift
    SK_TIME_PERIODS_MAX = 16384, // of each kind, which is a power cut a day for 44 years; then the shortest goes
};

bool sk_site_time_is_sure(const sk_keyspace *keyspace);

// ---- The record. It outlasts samples and buckets, and no flush touches it ----

// The letters are stored.
enum sk_time_period_kind {
    SK_PERIOD_DARK = 'd',
    SK_PERIOD_GUESSED = 'g',
    SK_PERIOD_AHEAD = 'a', // guessed, and left in the future by a step back
    SK_PERIOD_LEAPT = 'l',
    SK_PERIOD_FALLEN = 'f',        // left in the future without a step back, which may yet come (other_times.h)
    SK_PERIOD_UNMOVED = 'm',       // guessed in mergeable spaces, which cannot move their readings as the others have
    SK_PERIOD_UNMOVED_AHEAD = 'n', // likewise, and left in the future
};

// A reader that outlasts writes takes a snapshot of it. An empty tree is an empty record.
static inline const sk_tree *sk_time_record(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_COUNTERS];
}

// The first period that ends after `time_ms`, so it may have begun already. False: there is none.
bool sk_time_period_after(const sk_tree *record, enum sk_time_period_kind kind, uint64_t time_ms, sk_time_period *out);
// Finds the last period that has ended by `time_ms`.
bool sk_time_period_before(const sk_tree *record, enum sk_time_period_kind kind, uint64_t time_ms, sk_time_period *out);
// Whether the space has been at that time, or a moment before it, and has stepped back without its readings.
bool sk_is_wrong_date(const sk_keyspace *keyspace, uint64_t time_ms);
// The same for a mergeable space. It has no record of its own, and keeps even the readings that the other spaces move.
bool sk_is_wrong_mergeable_date(const sk_keyspace *site, uint64_t time_ms);

// Readings with guessed times stay in that period, which may reach beyond the present.
void sk_time_note_guessed(sk_keyspace *keyspace, uint64_t now_ms, sk_time_period period);
// A node has stamped writes by a guess of its own (node/members/wall.h).
void sk_time_note_lone_guess(sk_keyspace *keyspace, uint64_t now_ms, sk_time_period period);
// A message of such a node has got this time in place of a true one, so its note must outlast a confirmation.
void sk_time_note_unplaced(sk_keyspace *keyspace, uint64_t time_ms);

// ---- Leaps ----

typedef struct sk_step_back {
    bool undoes_leaps;
    bool is_exact;     // the step undoes the leaps in full, which is hardly chance
    bool is_one_leap;  // all readings since the leap are wrong by the same amount
    uint64_t since_ms; // from this time on the site's stamps are wrong; without a leap, those that lie in the future
} sk_step_back;

void sk_time_note_leap(sk_keyspace *keyspace, sk_time_period leap);
// The time has gone back from `wrong_ms` by an ordinary entry. Nothing is stamped beyond `stored_ms`.
void sk_time_note_fall(sk_keyspace *keyspace, uint64_t stored_ms, uint64_t wrong_ms, uint64_t true_ms);
sk_step_back sk_time_step_back(const sk_keyspace *keyspace, uint64_t wrong_ms, uint64_t true_ms);
// The time from which on a step may yet move the readings that the site stamps. UINT64_MAX: none can.
uint64_t sk_time_movable_from(const sk_keyspace *keyspace, const sk_outage *latest, uint64_t now_ms);

// ---- Running slow (node/members/wall.h) ----

uint64_t sk_time_slow_until(
    const sk_keyspace *keyspace); // about then the clocks have caught up; 0: it never has run slow
void sk_time_note_slow(sk_keyspace *keyspace, uint64_t until_ms);

// ---- Outages ----

// While this holds of the latest outage, samples from its beginning on have no final times, and uplinks keep them back.
static inline bool sk_outage_may_move_readings(const sk_outage *latest, uint64_t clock_ms)
{
    return latest->kind == SK_OUTAGE_GUESSED && clock_ms < latest->back_clock_ms + SK_GUESS_WAIT_MS;
}

// Whether the outage moves no readings, and leaves those since an earlier leap movable.
static inline bool sk_outage_keeps_notes(const sk_outage *outage)
{
    return outage->kind == SK_OUTAGE_MEASURED || (outage->kind == SK_OUTAGE_CONFIRMED && outage->leap_ms);
}

sk_outage sk_outage_latest(const sk_keyspace *keyspace); // all zero if there was none
// Like sk_outage_latest, but skips times without a majority. They were measured, so no later step belongs to them.
sk_outage sk_outage_last_return(const sk_keyspace *keyspace);
// Records it, and tells the parts. It works out `moves_readings` and `ends_guess` itself.
void sk_outage_apply(sk_keyspace *keyspace, sk_outage outage);
// The last return, if it went by clocks that no time server had set. It may seem too short to be an outage. All zero: none.
sk_outage sk_outage_presumed(const sk_keyspace *keyspace);
void sk_outage_presume(sk_keyspace *keyspace, const sk_outage *outage);
void sk_outage_write(sk_buffer *out, const sk_outage *outage);
bool sk_outage_read(sk_slice bytes, sk_outage *out); // false: they are malformed

#endif
