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
// The space's clock takes no part in the step, so no lock ends early. A part whose deadlines mean real time learns of it
// by sk_part.outage. A node that stamps something outside an entry asks node/members/wall.h, which follows this state.
#ifndef SK_REDIS_KEYSPACE_SITE_TIME_H
#define SK_REDIS_KEYSPACE_SITE_TIME_H

#include "redis/keyspace/data.h"

// These decide outcomes.
enum {
    SK_GUESS_WAIT_MS = 10 * 60 * 1000, // a confirmation within this time is early
    SK_STEP_MIN_MS = 2000,             // a smaller step shows that the guess was right
    SK_TIME_PERIODS_MAX = 16384,       // of each kind, which is a power cut a day for 44 years; then the shortest goes
};

typedef struct sk_site_time {
    uint64_t now_ms; // since 1970
    bool is_sure;
} sk_site_time;

sk_site_time sk_site_time_of(const sk_keyspace *keyspace, const sk_command_context *context);
bool sk_site_time_is_sure(const sk_keyspace *keyspace);

// ---- The record. It outlasts samples and buckets, and no flush touches it ----

enum sk_time_period_kind { SK_PERIOD_DARK = 'd', SK_PERIOD_GUESSED = 'g' }; // stored

// Since 1970, without `to_ms`. Periods of one kind neither overlap nor are empty. A guess that lasts ends at UINT64_MAX.
typedef struct sk_time_period {
    uint64_t from_ms, to_ms;
} sk_time_period;

// A reader that outlasts writes takes a snapshot of it. An empty tree is an empty record.
static inline const sk_tree *sk_time_record(const sk_keyspace *keyspace)
{
    return &keyspace->metadata.tables[SK_TABLE_COUNTERS];
}

// The first period that ends after `time_ms`, so it may have begun already. False: there is none.
bool sk_time_period_after(const sk_tree *record, enum sk_time_period_kind kind, uint64_t time_ms, sk_time_period *out);

// ---- Outages ----

// The numbers are stored.
enum sk_outage_kind {
    SK_OUTAGE_NONE,
    SK_OUTAGE_MEASURED,  // the site is back, and knows the time
    SK_OUTAGE_GUESSED,   // the site is back, and any deadline from before may have passed
    SK_OUTAGE_CONFIRMED, // the guess is over
};

typedef struct sk_outage {
    enum sk_outage_kind kind;
    sk_time_period dark;    // as the site believed at its return; the true end is `step_ms` later
    uint64_t back_clock_ms; // the space's clock at the return: what was set earlier is from before the outage
    uint64_t lost_ms;       // the part of the outage that the space's clock has not counted; 0 while it is GUESSED
    uint64_t now_ms;        // the time of this entry, after the step
    int64_t step_ms;        // of CONFIRMED: the true time minus the guess
    bool moves_readings;    // of CONFIRMED: it came early
} sk_outage;

// What becomes of a deadline that was set at `set_clock_ms`. Both are by the space's clock. It may then be overdue.
static inline uint64_t sk_outage_deadline(const sk_outage *outage, uint64_t set_clock_ms, uint64_t deadline_ms)
{
    if (set_clock_ms >= outage->back_clock_ms || deadline_ms <= set_clock_ms || deadline_ms == UINT64_MAX)
        return deadline_ms;
    return deadline_ms - set_clock_ms > outage->lost_ms ? deadline_ms - outage->lost_ms : set_clock_ms + 1;
}

sk_outage sk_outage_latest(const sk_keyspace *keyspace); // all zero if there was none
// Records it, and tells the parts. It works out `moves_readings` itself.
void sk_outage_apply(sk_keyspace *keyspace, sk_outage outage);
void sk_outage_write(sk_buffer *out, const sk_outage *outage);
bool sk_outage_read(sk_slice bytes, sk_outage *out); // false: they are malformed

#endif
