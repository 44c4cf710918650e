// Times do not show when a sample arrived. So from level 6 on a series has a row with its last few *runs*: samples that
// follow each other, and came between a minute and a day late. A query keeps a *place* among them, up to which it has
// judged them (node/backlog.h). From the two, any leader finds what is still to be judged.
//
// The site's own time may be wrong (redis/keyspace/site_time.h). So samples that lie ahead of it, or more than a day
// behind a guess or a leap, are *deferred*. They become a run when a step of the site's time shows how late they were.
// Under a guess, two writes that keep pace show that too, and give the series a *lead* over the site.
//
// Until then nobody knows the age of a reading that brings its own time, since a guess resumes just where a logger's buffer
// begins. The series is *settling*, and its readings are stale (stale.h). If none follows for SK_STALE_SETTLES_MS, the
// newest is taken for the present, which gives a lead too.
#ifndef SK_SITE_RULES_STATE_LATE_RUNS_H
#define SK_SITE_RULES_STATE_LATE_RUNS_H

#include "redis/keyspace/outage.h"
#include "site/rules/state/table.h"
#include "site/series/state/events.h"

enum { SK_LATE_RUNS_MAX = 4, SK_LATE_MAX_MS = 24 * 60 * 60 * 1000 }; // these decide outcomes

// These decide outcomes.
enum {
    SK_RULE_NEAR_MS = 5000, // times this close are of one clock
    SK_RULE_PACE_MS = 200,  // writes that are closer show no pace
};

// `written` is the time of an earlier write's sample, and `passed_ms` how long ago that came.
bool sk_rule_keeps_pace(uint64_t written, uint64_t time, uint64_t passed_ms);
// A forecast that is renewed each day keeps pace too. But it has a hold, and each renewal adds several samples.
bool sk_rule_renews_forecast(const sk_series_event *event, uint64_t written);

typedef struct sk_late_run {
    uint64_t number;   // the wall time at which it began to arrive, but greater than that of the run before
    uint64_t from, to; // the times of its samples
    uint64_t late_ms;  // the most by which one was late
    bool is_behind;    // it has come behind a newer sample
    bool was_deferred; // so no journal tells of it
} sk_late_run;

typedef struct sk_late_runs {
    size_t count;
    sk_late_run list[SK_LATE_RUNS_MAX + 1]; // oldest first, with room for one that is being added
    sk_window deferred;
    uint64_t lead_ms;
    uint64_t lag_ms; // of a clock that keeps pace behind the guess, as one does that starts with a saved date
    uint64_t written, written_at; // the time of a recent sample under the guess, and the space's clock at its write
    bool has_kept_pace;           // under this guess, so a sample beyond its lead is a stray
    uint64_t settles_at;          // by the space's clock; 0: it is not settling
    uint64_t settles_ms;          // the same by the site's time
    uint64_t next_lead_ms;        // from then on; 0: it stays as it is
} sk_late_runs;

typedef struct sk_late_place {
    // The runs that had begun by `run` have been heard of, but the last of them only up to `time`. A mergeable space has
    // none. There the site's outages that had ended by `run` have been heard of, and a silence has begun at `time`.
    uint64_t run, time;
    // Of those, the times that have yet to be judged, and the last sample among them. There are none if `to` is 0.
    uint64_t from, to, last;
    bool is_behind;
    sk_slice holes; // of a mergeable space (node/holes.h); borrowed
} sk_late_place;

// For each write, before any rule hears of it. It decides outcomes.
void sk_late_runs_note(sk_keyspace *keyspace, const sk_series_event *event);
void sk_late_runs_follow_outage(sk_keyspace *keyspace, const sk_outage *outage); // so does this
// As they are at this time of the space's clock, since settling needs no entry.
sk_late_runs sk_late_runs_of(const sk_keyspace *keyspace, sk_slice key, uint64_t clock_ms);
// Whether the series' present is taken to lie beyond the guess. A sample near the guess is then an old one.
bool sk_late_runs_lead(const sk_keyspace *keyspace, sk_slice key);

// What came before a rule's definition, or during its pause, is not for it to judge.
void sk_late_places_begin(sk_rule_editor *editor, uint64_t rule, uint64_t wall_ms);
// `name` stands for one of the rule's inputs. The finding SK_FOUND_REPLAYED stores its place.
sk_late_place sk_late_place_of(const sk_keyspace *keyspace, uint64_t rule, sk_slice name, uint64_t wall_ms);

enum { SK_LATE_PLACE_SIZE = 5 * 8 + 1 }; // without its holes, for which `room` has room too
sk_slice sk_late_place_encode(sk_late_place place, uint8_t *room);

#endif
