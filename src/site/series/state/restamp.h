// Gives the readings that the site has stamped under a guess or a date ahead their true times (redis/keyspace/site_time.h).
//
// While a guess or a leap is young, each series that is written notes which of its times the site has chosen, and which its writers
// have brought. The confirming entry moves the former, all at once, so that no rule or query sees the site half moved.
// Readings stay, and their period counts as guessed, where both kinds of times lie among each other.
//
// A gateway that has outlasted the others passes on *sure* stamps, which stay. They may lie ahead of the guess. The series'
// later stamps then get a *lead* that keeps them in order, and the confirmation moves them by the rest of its step.
// Sure stamps that land after guessed ones are *unordered* until those have moved, since either may be the newer reading.
// Those of the site's own log are not: another space may guess for a moment longer than that log does.
#ifndef SK_SITE_SERIES_STATE_RESTAMP_H
#define SK_SITE_SERIES_STATE_RESTAMP_H

#include "redis/keyspace/outage.h"
#include "site/series/format/batch.h"
#include "site/series/state/writer.h"

enum sk_time_source { SK_TIME_BROUGHT, SK_TIME_STAMPED, SK_TIME_SURE };

typedef struct sk_placed {
    uint64_t time;
    enum sk_time_source source;
    uint64_t lead_ms;   // `time` includes this lead.
    bool has_own_clock; // the guess says nothing of its age, so rules must take it as they take a device's time
    bool is_in_order;   // see SK_ARRIVAL_IN_ORDER
} sk_placed;

// Where a reading belongs, to which a node has given this time of arrival.
sk_placed sk_restamp_arrival(const sk_outage *latest, const sk_series_writer *writer, uint64_t time,
                             enum sk_arrival_basis basis);
// After a sample was put that is sure, has a lead, or lies at or after sk_time_movable_from.
void sk_restamp_note(const sk_series_writer *writer, sk_placed placed);
// Whether a time that was taken from the series' readings stays, since its writers have brought such times.
bool sk_restamp_keeps(const sk_keyspace *keyspace, sk_slice key, uint64_t time);

// Under a date ahead, a reading that brings its right time lies behind the site's stamps, and so passes for a late one. The
// newest is their *successor* if it has arrived after all stamps, the step back takes them to before it, and its time was
// about that of its arrival. A backlog or a forecast says nothing of the present.
typedef struct sk_live_reading {
    uint64_t time;    // 0: there is none
    uint64_t came_ms; // by the right date
} sk_live_reading;

// `removing` is the event that begins the move.
sk_live_reading sk_restamp_successor(const sk_keyspace *keyspace, const sk_series_event *removing);
// If the successor has arrived after the last null, the time of the first reading that has. Else 0.
uint64_t sk_restamp_end_of_unread(const sk_keyspace *keyspace, const sk_series_event *removing);
// Takes each null. Times would not show the order, since a null may repeat and a clock may be fast.
void sk_restamp_note_unread(sk_keyspace *keyspace, sk_slice key);

// An unordered sample may raise an alarm, but ends none and starts nothing.
bool sk_restamp_is_unordered(const sk_keyspace *keyspace, sk_slice key, uint64_t time);
void sk_restamp_copy_unordered(sk_keyspace *keyspace, sk_slice from, sk_slice to); // for RENAME and COPY
// After a step back it also shows the samples that the wrong date has hidden.
void sk_restamp_outage(sk_keyspace *keyspace, const sk_outage *outage);

#endif
