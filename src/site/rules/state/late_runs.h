// Times do not show when a sample arrived. So from level 6 on a series has a row with its last few *runs*: samples that
// follow each other, and came between a minute and a day late. A query keeps a *place* among them, up to which it has
// judged them (node/backlog.h). From the two, any leader finds what is still to be judged.
//
// The site's own time may be wrong (redis/keyspace/site_time.h). So samples that lie ahead of it, or more than a day
// behind a guess or a leap, are *deferred*. They become a run when a step of the site's time shows how late they were.
// Under a guess the row also has the clock of the series' device (device_clock.h), whose lead shows that too.
// It also keeps the series' lag (lag.h).
#ifndef SK_SITE_RULES_STATE_LATE_RUNS_H
#define SK_SITE_RULES_STATE_LATE_RUNS_H

#include "redis/keyspace/outage.h"
#include "site/rules/state/lag.h"
#include "site/rules/state/last_stamped.h"
#include "site/rules/state/table.h"

enum { SK_LATE_RUNS_MAX = 4, SK_LATE_MAX_MS = 24 * 60 * 60 * 1000 }; // these decide outcomes
// So does this. A run grows only for so long, or a backlog's would take in all later readings of a clock that is behind.
enum { SK_LATE_RUN_OPEN_MS = 10 * 60 * 1000 };

typedef struct sk_late_run {
    uint64_t number;   // the wall time at which it began to arrive, but greater than that of the run before
    uint64_t from, to; // the times of its samples
    uint64_t late_ms;  // the greatest delay of its samples
    bool is_behind;    // it has come behind a newer sample
    bool was_deferred; // the run was deferred, so no journal tells of it
} sk_late_run;

typedef struct sk_late_runs {
    size_t count;
    sk_late_run list[SK_LATE_RUNS_MAX + 1]; // oldest first, with room for one that is being added
    sk_window deferred;
    sk_device_clock clock;
    sk_last_stamped stamped;
    sk_series_lag lag;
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
// This also decides outcomes. It calls `judge_again` for each series whose last stamped reading no longer counts.
typedef void sk_series_rejudge(sk_rule_editor *editor, sk_slice key, uint64_t newest);
void sk_late_runs_follow_outage(sk_keyspace *keyspace, const sk_outage *outage, sk_series_rejudge *judge_again);
// Returns the series' runs as they are at `clock_ms`, since settling needs no entry.
sk_late_runs sk_late_runs_of(const sk_keyspace *keyspace, sk_slice key, uint64_t clock_ms);
// The device's clock at `clock_ms`. It is zeroed if the time is no guess, or the site has since stamped `newest`.
sk_device_clock sk_device_clock_of(const sk_keyspace *keyspace, sk_slice key, uint64_t newest, uint64_t clock_ms);
// The time of the stamped reading, if samples that may be older lie after it (last_stamped.h). Otherwise 0.
uint64_t sk_last_stamped_of(const sk_keyspace *keyspace, sk_slice key, uint64_t newest);
// For how much longer the series owes readings (lag.h) after the one with this time.
uint64_t sk_series_owes_ms(const sk_keyspace *keyspace, sk_slice key, uint64_t time, uint64_t clock_ms);

// What came before a rule's definition, or during its pause, is not for it to judge.
void sk_late_places_begin(sk_rule_editor *editor, uint64_t rule, uint64_t wall_ms);
// `name` stands for one of the rule's inputs. The finding SK_FOUND_REPLAYED stores its place.
sk_late_place sk_late_place_of(const sk_keyspace *keyspace, uint64_t rule, sk_slice name, uint64_t wall_ms);

enum { SK_LATE_PLACE_SIZE = 5 * 8 + 1 }; // without its holes, for which `room` has room too
sk_slice sk_late_place_encode(sk_late_place place, uint8_t *room);

#endif
