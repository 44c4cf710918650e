// What becomes of a value while its series cannot be heard. Every reader asks sk_reception_cut.
//
//     sample          absence begins      it ends           next sample
//       |---- known ------|----- gap --------|----- guess -------|
//
// An *absence* ends the values from before it. A sample within it shows that the series' readings still arrive, or have
// been imported, so that one counts as usual. Afterwards the old value is a guess for the rest of its hold (pace.h): a
// quiet door keeps its state, but it may have been opened unheard.
//
// The site's darkness begins at its log's last entry, but a node stamps readings by its own clock. So the samples of its
// first SK_WALL_APART_MS count as from before it.
//
// A series without a declared hold first gets its usual silence, since its device may sleep without having said so.
#ifndef SK_PROMQL_RECEPTION_H
#define SK_PROMQL_RECEPTION_H

#include "promql/pace.h"

// The numbers are stored. Where several apply, a removal is the reason, and otherwise the last.
enum sk_absence_kind {
    SK_ABSENCE_NONE,
    SK_ABSENCE_PATCHY, // several absences whose times were not kept; it makes guesses, and ends nothing
    SK_ABSENCE_LEFT,   // the device has said goodbye, and has stayed away for longer than the patience
    SK_ABSENCE_LOST,
    SK_ABSENCE_DARK,    // the site itself was down
    SK_ABSENCE_REMOVED, // the device was removed or the series retired, so nobody misses the value
    SK_ABSENCE_UNREAD,  // the sensor has sent something that is no number
    SK_ABSENCE_KINDS,
};

typedef struct sk_absence {
    enum sk_absence_kind kind;
    int64_t from, end; // `end` is INT64_MAX while the absence lasts
} sk_absence;

enum { SK_GOODBYE_PATIENCE_MS = 60 * 60 * 1000 }; // it decides outcomes

// How a series could be heard from some time until before `end`. A time of INT64_MIN means that there is none.
typedef struct sk_reception {
    int64_t end;
    int64_t since[SK_ABSENCE_KINDS]; // when each ongoing absence began
    int64_t doubted;                 // samples up to this time have been through an absence
    int64_t affected;                // no absence concerns a later sample
    bool is_time_guessed;            // the site was not sure of its clock
} sk_reception;

// A value is known until before `sure_end`, and a guess until before `held_end`.
typedef struct sk_value_span {
    int64_t sure_end, held_end;
    enum sk_absence_kind absence; // the absence that explains the value's end
    bool is_resumed;              // an absence has made it a guess
} sk_value_span;

sk_reception sk_reception_clear(void); // without any absence, for ever
// Adds an absence that has begun. `lasts`: it has not ended yet.
void sk_reception_add(sk_reception *reception, enum sk_absence_kind kind, int64_t from, bool lasts);
void sk_reception_add_period(sk_reception *reception, sk_absence absence, int64_t time); // It has begun by `time`.
void sk_reception_limit(sk_reception *reception, int64_t end);                           // something changes then
// For how long a device may stay away after a goodbye, for a series with that declared hold.
int64_t sk_goodbye_patience_ms(int64_t declared_ms);

// Returns the span of the sample at `time`, whose pace gives it `held`. The result is valid until reception->end.
sk_value_span sk_reception_cut(const sk_reception *reception, int64_t declared_ms, int64_t time, sk_held held);

#endif
