#include <math.h>
#include "eval/rules/step.h"
#include "redis/series/index.h"

enum { WINDOW_SAMPLES_MAX = 1000 * 1000, VISIT_WORK = 8 };

// A rule at one series. It holds a snapshot, since effects write to the key space.
typedef struct series_visit {
    sk_rule_step *step;
    const sk_rule *rule;
    sk_slice key;
    sk_rule_track track;
    sk_series_store store;
    sk_series series;
    sk_series_reader reader;
} series_visit;

// False: there is no such series. It must be ended either way.
static bool visit_begin(series_visit *visit, sk_rule_step *step, sk_slice key)
{
    visit->step = step;
    visit->rule = step->rule;
    visit->key = key;
    visit->store = sk_series_store_of(step->run->keyspace);
    sk_series_store_hold(&visit->store);
    sk_series_reader_init(&visit->reader, &visit->series);
    step->run->keyspace->machine.work += VISIT_WORK;
    if (sk_series_get(&visit->store, key, &visit->series)) return true;
    visit->series = (sk_series){0};
    return false;
}

static bool may_read(const sk_rule_step *step, sk_slice key)
{
    return sk_rule_step_may(step, 4,
                            (sk_slice[]){sk_slice_text("ts.range"), key, sk_slice_text("-"), sk_slice_text("+")});
}

static bool emit(series_visit *visit, sk_rule_event event)
{
    event.key = visit->key;
    event.labels = visit->series.labels;
    event.depth = visit->track.depth;
    return sk_rule_event_emit(visit->step, &event);
}

// ---- Windows ----

// The first window from track.next on that has a sample.
static uint64_t find_pending(series_visit *visit)
{
    sk_sample sample;
    uint64_t next = visit->track.next;
    if (!sk_rule_has_windows(visit->rule) ||
        !sk_series_first_from(&visit->reader, sk_rule_window(visit->rule, next).from, &sample))
        return SK_RULE_NEVER;
    uint64_t end = sk_rule_first_end(visit->rule, sample.time);
    return end > next ? end : next;
}

// Does this value begin or end an alarm? NaN does neither.
static bool crosses(const sk_rule *rule, bool firing, double value)
{
    if (rule->threshold == SK_RULE_ABOVE) return firing ? value <= rule->clear : value > rule->limit;
    return firing ? value >= rule->clear : value < rule->limit;
}

// False: the step is held.
static bool fire(series_visit *visit, uint64_t end)
{
    const sk_rule *rule = visit->rule;
    sk_window window = sk_rule_window(rule, end), rest = window;
    sk_aggregate aggregate = {0};
    sk_rule_event event = {.kind = "window", .time = end - !rule->window_ms, .value = NAN};
    visit->reader.work = 0;
    if (!sk_series_aggregate(&visit->reader, &rest, 2 * (uint64_t)WINDOW_SAMPLES_MAX, &aggregate) ||
        aggregate.count > WINDOW_SAMPLES_MAX)
        event.error = "ERR the window has more than a million samples";
    visit->step->run->keyspace->machine.work += 1 + (aggregate.count + aggregate.nans) / SK_SERIES_WORK_SAMPLES;
    if (event.error) return emit(visit, event);
    if (!sk_aggregate_is_filled(&aggregate, rule->aggregator)) return true;
    event.value = sk_series_window_value(&visit->reader, window, &aggregate, rule->aggregator);
    if (!rule->threshold) return emit(visit, event);
    bool firing = visit->track.flags & SK_TRACK_FIRING;
    if (!crosses(rule, firing, event.value)) return true;
    event.kind = firing ? "resolved" : "firing";
    event.patch = firing ? SK_RULE_PATCH_RESOLVED : SK_RULE_PATCH_FIRING;
    if (!emit(visit, event)) return false;
    visit->track.flags ^= SK_TRACK_FIRING;
    return true;
}

// True: no more are due.
static bool fire_due(series_visit *visit)
{
    sk_rule_step *step = visit->step;
    for (uint64_t end;; step->tally.counts[SK_RULE_INPUTS]++) {
        end = find_pending(visit);
        if (sk_rule_window_due(visit->rule, end, visit->series.newest.time) > step->now_ms) return true;
        if (!sk_rule_step_goes_on(step) || !fire(visit, end)) return false;
        visit->track.next = end + sk_rule_every(visit->rule);
    }
}

// ---- Absence ----

static bool is_silent(const series_visit *visit)
{
    return visit->track.seen + visit->rule->idle_ms <= visit->step->now_ms;
}

static bool change_presence(series_visit *visit, bool absent, double value)
{
    const sk_rule *rule = visit->rule;
    sk_rule_track *track = &visit->track;
    if (!rule->idle_ms || absent != is_silent(visit) || absent == ((track->flags & SK_TRACK_ABSENT) != 0)) return true;
    sk_rule_event event = {
        .kind = absent ? "absent" : "present", .time = track->seen + (absent ? rule->idle_ms : 0), .value = value};
    if (!rule->threshold) event.patch = absent ? SK_RULE_PATCH_FIRING : SK_RULE_PATCH_RESOLVED;
    if (!emit(visit, event)) return false;
    track->flags ^= SK_TRACK_ABSENT;
    return true;
}

static uint64_t presence_due(series_visit *visit)
{
    sk_sample sample;
    if (!visit->rule->idle_ms) return SK_RULE_NEVER;
    if (!(visit->track.flags & SK_TRACK_ABSENT)) return visit->track.seen + visit->rule->idle_ms;
    if (!is_silent(visit)) return 0;
    return sk_series_first_from(&visit->reader, visit->track.seen + 1, &sample) ? sample.time : SK_RULE_NEVER;
}

// ---- One series ----

static void begin_track(series_visit *visit)
{
    sk_rule_track *track = &visit->track;
    uint64_t now_ms = visit->step->now_ms, from = track->next < now_ms ? track->next : now_ms;
    track->next = sk_rule_first_end(visit->rule, from > visit->rule->late_ms ? from - visit->rule->late_ms : 0);
    // A series that has never had a sample is given IDLE from now on.
    bool filled = sk_series_last_until(&visit->reader, now_ms, &(sk_sample){0});
    track->seen = filled || (track->flags & SK_TRACK_ABSENT) ? 0 : now_ms;
    track->flags &= ~(uint64_t)SK_TRACK_FRESH;
}

static void advance(series_visit *visit)
{
    sk_sample last = {.value = NAN};
    if (visit->track.flags & SK_TRACK_FRESH) begin_track(visit);
    if (sk_series_last_until(&visit->reader, visit->step->now_ms, &last) && last.time > visit->track.seen)
        visit->track.seen = last.time;
    if (change_presence(visit, false, last.value) && fire_due(visit)) change_presence(visit, true, NAN);
}

// From the series as it is now, since the rule's own effects may have written to it.
static void plan(series_visit *visit)
{
    sk_rule_track track = visit->track, stored;
    sk_rule_step *step = visit->step;
    (void)sk_rule_track_get(step->run->keyspace, visit->rule->id, visit->key, &stored);
    track.depth = stored.depth;
    track.flags |= stored.flags & SK_TRACK_GONE;
    sk_series_store_release(&visit->store);
    track.due = 0;
    if (visit_begin(visit, step, visit->key) && !(track.flags & SK_TRACK_GONE)) {
        track.pending = find_pending(visit);
        uint64_t of_window = sk_rule_window_due(visit->rule, track.pending, visit->series.newest.time);
        uint64_t of_presence = presence_due(visit);
        track.due = of_window < of_presence ? of_window : of_presence;
    }
    sk_rule_track_put(&step->editor, visit->rule->id, visit->key, &track);
}

static void visit_series(sk_rule_step *step, sk_slice key)
{
    series_visit visit;
    sk_rule_track *track = &visit.track;
    bool exists = visit_begin(&visit, step, key);
    (void)sk_rule_track_get(step->run->keyspace, step->rule->id, key, track);
    if (exists && !(track->flags & SK_TRACK_GONE) && may_read(step, key)) {
        advance(&visit);
        plan(&visit);
    } else if (!(track->flags & (SK_TRACK_FIRING | SK_TRACK_ABSENT)) ||
               emit(&visit, (sk_rule_event){.kind = "dropped", .time = step->now_ms, .value = NAN})) {
        // One that the user may not read is looked at again with its next sample.
        sk_rule_track hidden = {.next = sk_rule_first_end(step->rule, step->now_ms), .seen = step->now_ms};
        hidden.pending = hidden.due = SK_RULE_NEVER;
        bool is_hidden = exists && !(track->flags & SK_TRACK_GONE);
        sk_rule_track_put(&step->editor, step->rule->id, key, is_hidden ? &hidden : NULL);
    }
    sk_series_store_release(&visit.store);
}

// ---- All series ----

typedef struct series_walk {
    sk_slice conditions[SK_MATCHERS_MAX];
    sk_filter filter;
    sk_series_store store;
    sk_series_search search;
} series_walk;

static void walk_begin(series_walk *walk, const sk_rule_step *step, const sk_slice *after)
{
    sk_rule_filter(step->rule, walk->conditions, &walk->filter);
    walk->store = sk_series_store_of(step->run->keyspace);
    sk_series_store_hold(&walk->store);
    sk_series_search_begin(&walk->search, &walk->store, &walk->filter, after);
}

static bool walk_next(series_walk *walk, const sk_rule_step *step)
{
    bool found = sk_series_search_next(&walk->search);
    step->run->keyspace->machine.work += walk->search.work;
    walk->search.work = 0;
    return found;
}

// Gives a track to each series that was there before the rule.
static void scan(sk_rule_step *step, const sk_value *position)
{
    series_walk walk;
    const sk_series_search *search = &walk.search;
    uint64_t id = step->rule->id;
    bool more;
    walk_begin(&walk, step, position->meta ? &position->bytes : NULL);
    while ((more = walk_next(&walk, step))) {
        sk_rule_track track;
        if (search->matches && !sk_rule_track_get(step->run->keyspace, id, search->key, &track)) {
            track = sk_rule_track_fresh(search->series.filled ? search->series.newest.time : 0);
            sk_rule_track_put(&step->editor, id, search->key, &track);
        }
        if (!sk_rule_step_goes_on(step)) break;
    }
    if (more) sk_rule_row_put(&step->editor, SK_RULE_ROW(SCAN, .id = id), search->key, 1);
    else sk_rule_row_remove(&step->editor, SK_RULE_ROW(SCAN, .id = id));
    sk_series_store_release(&walk.store);
}

void sk_rule_windows_step(sk_rule_step *step)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    sk_value position;
    sk_buffer key = {0};
    if (sk_rule_row_get(keyspace, SK_RULE_ROW(SCAN, .id = step->rule->id), &position)) scan(step, &position);
    for (sk_slice first;
         sk_rule_step_goes_on(step) && sk_rule_agenda_first(keyspace, step->rule->id, &first) <= step->now_ms;) {
        sk_buffer_clear(&key);
        sk_buffer_append_slice(&key, first);
        visit_series(step, sk_buffer_slice(&key));
    }
    sk_buffer_deinit(&key);
}

// The windows from the one that holds `from` to the one that holds `to`, whether they are closed or not.
void sk_rule_windows_try(sk_rule_step *step, uint64_t from, uint64_t to)
{
    series_walk walk;
    uint64_t last = sk_rule_first_end(step->rule, to);
    walk_begin(&walk, step, NULL);
    while (sk_rule_step_goes_on(step) && walk_next(&walk, step)) {
        if (!walk.search.matches || !may_read(step, walk.search.key)) continue;
        series_visit visit;
        bool exists = visit_begin(&visit, step, walk.search.key);
        visit.track = (sk_rule_track){.next = sk_rule_first_end(step->rule, from)};
        for (uint64_t end;
             exists && sk_rule_step_goes_on(step) && (end = find_pending(&visit)) <= last && fire(&visit, end);)
            visit.track.next = end + sk_rule_every(step->rule);
        sk_series_store_release(&visit.store);
    }
    sk_series_store_release(&walk.store);
}
