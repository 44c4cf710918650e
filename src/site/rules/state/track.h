// How far a rule has come in each series, or in its stream, and when it has work. Times are wall times in milliseconds.
//
// A window is known by its end, a multiple of EVERY. It is *due* LATE after that if the series has a sample so new, and
// else IDLE after it. So a sample from the future closes no window before its time. One that proves an alarm needs no IDLE
// (last_window.h).
#ifndef SK_SITE_RULES_STATE_TRACK_H
#define SK_SITE_RULES_STATE_TRACK_H

#include "redis/keyspace/stream.h"
#include "site/rules/state/definition.h"
#include "site/rules/state/steadiness.h"

#define SK_RULE_NEVER UINT64_MAX

static inline uint64_t sk_rule_later(uint64_t one, uint64_t other)
{
    return one > other ? one : other;
}

// ---- Windows. Without WINDOW each sample is one ----

static inline bool sk_rule_has_windows(const sk_rule *rule)
{
    return rule->window_ms || rule->threshold || !rule->idle_ms;
}

static inline uint64_t sk_rule_every(const sk_rule *rule)
{
    return rule->every_ms ? rule->every_ms : 1;
}

sk_window sk_rule_window(const sk_rule *rule, uint64_t end);
uint64_t sk_rule_first_end(const sk_rule *rule, uint64_t time);    // of the windows that hold this time
uint64_t sk_rule_window_closes(const sk_rule *rule, uint64_t end); // a sample with this time closes it
uint64_t sk_rule_window_due(const sk_rule *rule, uint64_t end, uint64_t newest);

// ---- Series ----

// The numbers are stored.
enum {
    SK_TRACK_FRESH = 1, // no step has seen it: `next` is the time of the newest sample from before the rule
    SK_TRACK_GONE = 2,  // its series was deleted
    SK_TRACK_FIRING = 4,
    SK_TRACK_ABSENT = 8,
    SK_TRACK_SET_BACK = 16,    // its clock was: `seen` is where it is, though there are later samples
    SK_TRACK_RAISED_LATE = 32, // a late sample or an overtaken window has begun the alarm, and no other has come since
    SK_TRACK_STALE = 64,       // its newest reading is (stale.h)
    SK_TRACK_REDEFINED = 128,  // of a rule that switches: no window has been judged by its present definition
    SK_TRACK_WITHHELD = 256,   // it has long been LAPSED, or holds only by its last stamped reading (last_stamped.h)
    SK_TRACK_LAPSED = 512,     // its windows no longer meet the condition, but that has no witness (evidence.h)
    SK_TRACK_DOUBTED =
        1024, // it is SET_BACK by writes that are not yet long steady (steadiness.h), so it starts nothing
    SK_TRACK_FILLED_LATE = 2048, // a write behind `seen` has filled a window that was empty (overtaken.h)
    SK_TRACK_OVERTAKEN = 4096,   // the window that was judged last has been
    SK_TRACK_RESENT = 8192,      // the last write has only brought the newest sample again, so it sets no pace
    SK_TRACK_CATCHES_UP = 16384, // it is STALE only until a reading that is a moment ahead has been judged
    SK_TRACK_OLD = 32768,        // the reading that it goes by is (old_reading.h)
    SK_TRACK_HELD_BACK = 65536,  // its state would start or release something, and has to wait (starts.h)
    SK_TRACK_EDITED = 131072,    // of a rule that has wished: it is GONE because its labels have changed
    SK_TRACK_REWOUND = 262144,   // a deletion has taken it back to an earlier reading (revalued.h)
    SK_TRACK_UNCOVERED = 524288, // the next sample to be judged is that one, or one that an undo has brought back
    SK_TRACK_HAS_HELD = 1048576, // if it is REWOUND: it was FIRING before that
    SK_TRACK_REFILLED = 2097152, // likewise: readings have been written since, but no new one
    SK_TRACK_TRIPPED = 4194304, // if it is RAISED_LATE: it holds by a sample that may be the present value (arrivals.h)
    SK_TRACK_MIXED = 8388608,   // a mixed window has begun its state, and no clean one has borne that out (mixed.h)
    SK_TRACK_UNTRUSTED = SK_TRACK_STALE | SK_TRACK_HELD_BACK, // with either, it has a STALE row
};

// See labels.h.
enum sk_rule_claim { SK_CLAIM_TOPIC, SK_CLAIM_DEVICE, SK_RULE_CLAIMS };
typedef struct sk_rule_claimed {
    uint64_t hash; // of the name; 0: none
    uint64_t number;
} sk_rule_claimed;

typedef struct sk_rule_track {
    uint64_t flags;
    uint64_t next;    // the first window that may still fire
    uint64_t pending; // the first of those with a sample, or an earlier one
    uint64_t seen;    // the newest sample that is not from the future
    uint64_t due;
    uint64_t depth; // of the last write: 0 from a client, else one more than the input of the rule that made it

    // From level 4 on (arrivals.h). 0: none.
    uint64_t silent_at, timer;    // by the space's clock: when it counts as silent, and when that needs a step
                                  // Both are SK_RULE_NEVER while its silence is the fault of a gateway (unknown.h).
    uint64_t written, written_at; // the time of a recent write's sample, and the space's clock at that write
    uint64_t ahead;               // its clock of ours
    uint64_t queued;              // its samples in the rule's queue
    sk_rule_claimed claims[SK_RULE_CLAIMS];
    sk_old_writes old;          // from level 6 on (steadiness.h)
    uint64_t backlog_to;        // likewise: the end of a backlog on which its windows' verdict may rest (old_reading.h)
    uint64_t mixed_to;          // likewise: the last old sample that may share a window with new ones (mixed.h)
    sk_device_write former_old; // likewise: the last old write that one in order has followed (mixed.h)
} sk_rule_track;

static inline sk_rule_track sk_rule_track_fresh(uint64_t newest)
{
    return (sk_rule_track){.flags = SK_TRACK_FRESH, .next = newest};
}

bool sk_rule_track_get(const sk_keyspace *keyspace, uint64_t id, sk_slice key, sk_rule_track *out);
// Keeps the agenda and the lists of alarms. NULL removes it. `key` is not borrowed from the table.
void sk_rule_track_put(sk_rule_editor *editor, uint64_t id, sk_slice key, const sk_rule_track *track);
// The same for a caller that has read the stored track, which is NULL if there is none.
void sk_rule_track_replace(sk_rule_editor *editor, uint64_t id, sk_slice key, const sk_rule_track *stored,
                           const sk_rule_track *track);
// As get and replace, with a guess of the track's place, or NULL.
bool sk_rule_track_get_again(const sk_keyspace *keyspace, uint64_t id, sk_slice key, sk_tree_guess *guess,
                             sk_rule_track *out);
void sk_rule_track_replace_again(sk_rule_editor *editor, uint64_t id, sk_slice key, sk_tree_guess *guess,
                                 const sk_rule_track *stored, const sk_rule_track *track);
// The series with the earliest due time.
uint64_t sk_rule_agenda_first(const sk_keyspace *keyspace, uint64_t id, sk_slice *key);
uint64_t sk_rule_timer_first(const sk_keyspace *keyspace, uint64_t id, sk_slice *key); // by the space's clock

// ---- Streams ----

typedef struct sk_rule_cursor {
    sk_stream_id last;
    uint64_t read; // how many entries were ever added up to there; for the change feed, its revision
} sk_rule_cursor;

const sk_branch *sk_rule_stream(const sk_keyspace *keyspace, const sk_rule *rule); // NULL: absent, or the feed
sk_rule_cursor sk_rule_source_end(const sk_keyspace *keyspace, const sk_rule *rule);
sk_rule_cursor sk_rule_cursor_get(const sk_keyspace *keyspace, uint64_t id);
void sk_rule_cursor_put(sk_rule_editor *editor, uint64_t id, sk_rule_cursor cursor);

// ---- Both ----

uint64_t sk_rule_due(const sk_keyspace *keyspace, const sk_rule *rule);     // whether it is paused or not
uint64_t sk_rule_waiting(const sk_keyspace *keyspace, const sk_rule *rule); // entries of a stream
bool sk_rule_is_failing(const sk_keyspace *keyspace, const sk_rule *rule);
// Leaves the rule's progress to be swept.
void sk_rule_forget(sk_rule_editor *editor, const sk_rule *rule);

#endif
