#include <math.h>
#include "base/numbers.h"
#include "site/rules/step/alarms.h"
#include "site/rules/state/arrivals.h"
#include "site/rules/state/evidence.h"
#include "site/rules/state/index.h"
#include "site/rules/state/labels.h"
#include "site/rules/state/last_window.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/mixed.h"
#include "site/rules/state/overtaken.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/room.h"
#include "site/rules/state/seam.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/starts.h"
#include "site/rules/state/when.h"
#include "site/rules/step/barred.h"
#include "site/rules/step/past.h"
#include "site/rules/step/subjects.h"
#include "site/rules/step/wishes.h"
#include "site/series/format/shown.h"
#include "site/series/state/device_labels.h"
#include "site/series/state/index.h"
#include "site/series/state/restamp.h"

enum { WINDOW_SAMPLES_MAX = 1000 * 1000, VISIT_WORK = 8 };

// A rule at one series. It holds a snapshot, since effects write to the key space.
typedef struct series_visit {
    sk_rule_step *step;
    const sk_rule *rule;
    sk_slice key;
    sk_rule_track track;
    sk_series_store store;
    sk_series series;
    sk_rule_readings readings;
    sk_series_reader reader;
    sk_rule_view view;
    uint64_t flags_before; // the track's, as the visit has found it
    uint64_t silent_at;    // not 0: its silence does not count before then
    bool lacks_room;       // for an alarm, which ends the visit as if the step were held
} series_visit;

// False: there is no such series. It must be ended either way.
static bool visit_begin(series_visit *visit, sk_rule_step *step, sk_slice key)
{
    visit->step = step;
    visit->rule = step->rule;
    visit->key = key;
    visit->store = sk_series_store_of(step->run->keyspace);
    sk_series_store_hold(&visit->store);
    const sk_command_context *context = &step->run->setup->context;
    visit->view = (sk_rule_view){step->rule,        &visit->track,  &visit->reader,      step->now_ms,
                                 context->clock_ms, context->level, step->run->keyspace, key};
    step->run->keyspace->machine.work += VISIT_WORK;
    bool exists = sk_series_get(&visit->store, key, &visit->series);
    if (!exists) visit->series = (sk_series){0};
    sk_series_reader_init(&visit->reader, sk_rule_readings_of(&visit->readings, step->rule, &visit->series));
    return exists;
}

static sk_rule_event about(const series_visit *visit, sk_rule_event event)
{
    event.key = visit->key;
    event.labels = visit->series.labels;
    event.claims = visit->track.claims;
    event.depth = visit->track.depth;
    return event;
}

static bool emit(series_visit *visit, sk_rule_event event)
{
    event = about(visit, event);
    return sk_rule_event_emit(visit->step, &event);
}

// A condition has begun or ended.
static bool emit_change(series_visit *visit, sk_rule_event event, enum sk_alarm_cause cause, bool holds)
{
    if (!visit->rule->severity || visit->step->trial) return emit(visit, event);
    enum sk_rule_row_kind list = cause == SK_ALARM_VALUE ? SK_RULE_ROW_FIRING : SK_RULE_ROW_ABSENT;
    visit->lacks_room =
        holds && !sk_rule_has_room_for_alarm(visit->step->run->keyspace, visit->rule, &visit->track, list);
    if (visit->lacks_room) return false;
    event = about(visit, event);
    return sk_alarm_follow(visit->step, &event, cause, holds);
}

static bool emit_dropped(series_visit *visit)
{
    sk_rule_event event = {.kind = "dropped", .time = visit->step->now_ms, .value = NAN};
    if (!emit_change(visit, event, SK_ALARM_VALUE, false)) return false;
    if (visit->rule->severity && !emit_change(visit, event, SK_ALARM_ABSENCE, false)) return false;
    sk_rule_row_discard(&visit->step->editor, SK_RULE_ROW(UNKNOWN, .id = visit->rule->id, .name = visit->key));
    return true;
}

// ---- Windows ----

// Whether the sample or the window before this one is there to show that the condition did not hold.
static bool was_clear(series_visit *visit, uint64_t time)
{
    const sk_rule *rule = visit->rule;
    uint64_t end = rule->window_ms ? sk_minus(time, sk_rule_every(rule)) : time;
    sk_sample last;
    if (!end || !sk_rule_last_valid(&visit->reader, rule, end - 1, &last)) return false;
    return rule->window_ms ? last.time + rule->window_ms >= end : !sk_rule_crosses(&visit->view, false, last.value);
}

// W3 of wishes.h. A series that is new or revived may only take the place of the subject that the rule has lost.
static void doubt_beginning(series_visit *visit, uint64_t time)
{
    const sk_keyspace *keyspace = visit->view.keyspace;
    uint64_t id = visit->rule->id;
    if (!visit->step->trial && sk_rule_keeps_truth(visit->rule, visit->view.level) &&
        !sk_rule_wishing_get(keyspace, id).cause && !was_clear(visit, time) && sk_rule_is_in_doubt(keyspace, id))
        (void)sk_rule_unsettle(&visit->step->editor, id, SK_BY_GAP);
}

// A window or a sample has this value, which makes an event. False: the step is held.
static bool announce(series_visit *visit, uint64_t time, double value)
{
    sk_rule_event event = {.kind = "window", .time = time, .value = value};
    if (!visit->rule->threshold) return emit(visit, event);
    bool firing = visit->track.flags & SK_TRACK_FIRING;
    if (!firing) doubt_beginning(visit, time);
    event.kind = firing ? "resolved" : "firing";
    event.patch = firing ? SK_RULE_PATCH_RESOLVED : SK_RULE_PATCH_FIRING;
    if (!emit_change(visit, event, SK_ALARM_VALUE, !firing)) return false;
    visit->track.flags = (visit->track.flags ^ SK_TRACK_FIRING) & ~(uint64_t)(SK_TRACK_LAPSED | SK_TRACK_WITHHELD);
    visit->track.flags &= ~(uint64_t)(SK_TRACK_TRIPPED | SK_TRACK_MIXED);
    if (sk_mixed_lasts(&visit->view, time)) visit->track.flags |= SK_TRACK_MIXED;
    return true;
}

// Up to the sample that has closed the window, so that a pause at its end shows.
static sk_evidence evidence_of(series_visit *visit, uint64_t end)
{
    const sk_rule *rule = visit->rule;
    sk_sample closing, last;
    if (!sk_series_first_from(&visit->reader, end, &closing) || closing.time > sk_rule_series_now(&visit->view))
        closing.time = end;
    sk_evidence_question question = {&visit->series,
                                     sk_outranked_of(visit->step->run->keyspace, visit->key),
                                     closing.time,
                                     rule->window_ms,
                                     .every_ms = sk_rule_every(rule),
                                     .online_ms = sk_step_online_since(visit->step, &visit->series),
                                     .seam_ms = sk_seam_of(visit->view.keyspace, rule->window_ms, visit->track.ahead),
                                     .measure = sk_rule_measure(rule)};
    question.runs_empty = rule->aggregator == SK_AGGREGATE_RANGE && rule->threshold != SK_RULE_STILL;
    if (sk_rule_last_valid(&visit->reader, rule, end - 1, &last)) question.heard_ms = last.time;
    sk_evidence evidence = sk_evidence_of(rule, &question);
    // A window that lacks its last reading is not judged again.
    if (evidence.expected_ms) evidence.due_ms = sk_min(evidence.due_ms, evidence.expected_ms);
    bool counts = rule->aggregator == SK_AGGREGATE_SUM || sk_rule_counts_samples(rule);
    return counts && evidence.is_of_events && !sk_rule_protects(rule) ? (sk_evidence){0} : evidence;
}

// E4 of evidence.h: the wait will have lasted too long by the next window. The one that began it is judged again, so that
// its time need not be stored.
static void withhold_end(series_visit *visit, const sk_evidence *evidence, uint64_t end, uint64_t began_ms)
{
    uint64_t every_ms = sk_rule_every(visit->rule), work = 0;
    uint64_t first = sk_minus(end, sk_evidence_patience(evidence, visit->rule->unknown_ms) / every_ms * every_ms);
    visit->track.flags |= SK_TRACK_LAPSED;
    if (first == end || (first > began_ms &&
                         sk_rule_judge(&visit->view, first, WINDOW_SAMPLES_MAX, &(double){0}, &work) == SK_RULE_EVENT))
        visit->track.flags |= SK_TRACK_WITHHELD;
    visit->step->run->keyspace->machine.work += work / SK_SERIES_WORK_SAMPLES;
}

static bool is_overtaken(series_visit *visit, uint64_t end, bool firing)
{
    uint64_t work = 0;
    bool is = sk_rule_is_overtaken(&visit->view, end, firing, visit->flags_before, &work);
    if (is) visit->track.flags |= SK_TRACK_OVERTAKEN;
    visit->step->run->keyspace->machine.work += work / SK_SERIES_WORK_SAMPLES;
    return is;
}

// No doubt delays a cut-out, and a latch is meant to outlast its cause. That ends when the window is far too old.
static bool is_urgent(const series_visit *visit, uint64_t end)
{
    bool latches = sk_rule_latches(visit->rule) && !(visit->track.flags & SK_TRACK_FILLED_LATE);
    return (latches || sk_rule_cuts_out(visit->rule)) && visit->track.seen < end + SK_STALE_FOR_GOOD_MS;
}

// Whether later readings may take back an end. After a dip FOR begins anew, so they keep only a cut-out that has tripped.
static bool may_go_on(const series_visit *visit)
{
    const sk_rule *rule = visit->rule;
    return !rule->for_ms ||
           (sk_rule_protects(rule) && sk_rule_holds_since(visit->step->run->keyspace, rule->id, visit->key));
}

// Whether the next change of a rule that switches would stop its device, or sound a siren.
static bool is_for_safety(const series_visit *visit)
{
    bool holds = (visit->track.flags & (SK_TRACK_FIRING | SK_TRACK_RAISED_LATE)) == SK_TRACK_FIRING;
    if (!holds) return !sk_start_waits(visit->view.keyspace, visit->rule, true, 0);
    return !sk_rule_protects(visit->rule) && sk_rule_rests_stopped(visit->rule);
}

// It has switched nothing yet, and a reading that is deleted must not complete the wait.
static bool awaits_for(const series_visit *visit)
{
    const sk_rule *rule = visit->rule;
    return rule->for_ms && (visit->track.flags & (SK_TRACK_FIRING | SK_TRACK_RAISED_LATE)) == SK_TRACK_FIRING &&
           !sk_rule_holds_since(visit->step->run->keyspace, rule->id, visit->key);
}

// Whether a rule that switches may raise an alarm for what holds at `time`, but must not switch.
static bool is_of_past(series_visit *visit, uint64_t time)
{
    if (!sk_rule_keeps_truth(visit->rule, visit->view.level)) return false;
    if (sk_last_window_is_late(&visit->view)) return true;
    if (visit->rule->window_ms) return !is_urgent(visit, time) && is_overtaken(visit, time, true);
    if ((visit->track.flags & (SK_TRACK_UNCOVERED | SK_TRACK_REFILLED)) && !is_for_safety(visit) && !awaits_for(visit))
        return true;
    sk_outranked outranked = sk_outranked_of(visit->step->run->keyspace, visit->key);
    return sk_is_outranked(&outranked, time) || sk_rule_stray_would_release(&visit->view, time, outranked.stray);
}

// As for a late sample. False: the step is held.
static bool announce_late(series_visit *visit, uint64_t time, double value)
{
    visit->step->takes_late_sample = true;
    bool is_done = announce(visit, time, value);
    visit->step->takes_late_sample = false;
    if (is_done) visit->track.flags |= SK_TRACK_RAISED_LATE;
    return is_done;
}

// A window of a rule that switches has crossed its limit (evidence.h). False: the step is held.
static bool announce_window(series_visit *visit, uint64_t end, double value)
{
    sk_rule_step *step = visit->step;
    sk_evidence evidence = evidence_of(visit, end);
    enum sk_truth_cause cause = sk_evidence_cause_of_beginning(&evidence, end);
    bool ends = visit->track.flags & SK_TRACK_FIRING;
    if (ends && may_go_on(visit) && is_overtaken(visit, end, false)) {
        if (sk_rule_protects(visit->rule)) visit->track.flags |= SK_TRACK_LAPSED;
        return true;
    }
    if (ends) {
        uint64_t held_ms = sk_minus(end, sk_rule_every(visit->rule) + 1),
                 began_ms = sk_rule_holds_since(step->run->keyspace, visit->rule->id, visit->key);
        bool has_tripped = sk_rule_protects(visit->rule) && !(visit->track.flags & SK_TRACK_RAISED_LATE);
        if (has_tripped && !sk_evidence_witnesses_end(&evidence, held_ms, end)) {
            withhold_end(visit, &evidence, end, began_ms);
            return true;
        }
        cause = sk_evidence_cause_of_end(&evidence, began_ms, held_ms, end);
    }
    if (visit->track.flags & SK_TRACK_REDEFINED) cause = SK_BY_DEFINITION;
    if (cause) (void)sk_rule_unsettle(&step->editor, visit->rule->id, cause);
    if (!(!ends && is_of_past(visit, end) ? announce_late : announce)(visit, end, value)) return false;
    visit->track.flags &= ~(uint64_t)SK_TRACK_REDEFINED;
    return true;
}

// E7 of evidence.h. False: the step is held.
static bool renew_window(series_visit *visit, uint64_t end, double value)
{
    sk_rule_event again = {"firing", .time = end, .value = value, .patch = SK_RULE_PATCH_FIRING, .renews = true};
    sk_evidence evidence = evidence_of(visit, end);
    enum sk_truth_cause cause = sk_evidence_cause_of_beginning(&evidence, end);
    if (cause) (void)sk_rule_unsettle(&visit->step->editor, visit->rule->id, cause);
    if (!emit_change(visit, again, SK_ALARM_VALUE, true)) return false;
    visit->track.flags &= ~(uint64_t)SK_TRACK_LAPSED;
    return true;
}

// Like a late sample, an outranked one raises an alarm, but ends none and switches nothing. False: the step is held.
static bool announce_sample(series_visit *visit, uint64_t time, double value)
{
    if (is_of_past(visit, time)) return (visit->track.flags & SK_TRACK_FIRING) || announce_late(visit, time, value);
    if (visit->track.flags & SK_TRACK_UNCOVERED)
        (void)sk_rule_unsettle(&visit->step->editor, visit->rule->id, SK_BY_DEFINITION);
    return announce(visit, time, value);
}

// Whether the sample with this time must not end a cut-out (last_stamped.h), which is then blind. A window is not judged again
// by the stamped reading.
static bool holds_by_stamped(series_visit *visit, uint64_t time)
{
    const sk_rule *rule = visit->rule;
    sk_sample live;
    if ((visit->track.flags & (SK_TRACK_FIRING | SK_TRACK_RAISED_LATE)) != SK_TRACK_FIRING) return false;
    uint64_t stamped = sk_last_stamped_of(visit->view.keyspace, visit->key, visit->series.newest.time);
    if (!stamped || time <= stamped || !sk_rule_protects(rule)) return false;
    if (!rule->window_ms && sk_rule_last_valid(&visit->reader, rule, stamped, &live) &&
        sk_rule_crosses(&visit->view, true, live.value))
        return false;
    visit->track.flags |= SK_TRACK_WITHHELD;
    return true;
}

// The reading that would end the alarm may be older than the one that has raised it. It may still stop a device.
static bool ends_by_unordered(series_visit *visit, uint64_t end)
{
    sk_sample last;
    if (visit->view.level < SK_LEVEL_6 || !(visit->track.flags & SK_TRACK_FIRING)) return false;
    if (sk_rule_rests_stopped(visit->rule) && !sk_rule_protects(visit->rule)) return false;
    return sk_series_last_until(&visit->reader, end - 1, &last) &&
           (sk_restamp_is_unordered(visit->view.keyspace, visit->key, last.time) || holds_by_stamped(visit, last.time));
}

// False: the step is held.
static bool fire(series_visit *visit, uint64_t end)
{
    uint64_t time = end - !visit->rule->window_ms, work = 0;
    double value = NAN;
    enum sk_rule_verdict verdict = sk_rule_judge(&visit->view, end, WINDOW_SAMPLES_MAX, &value, &work);
    visit->step->run->keyspace->machine.work += 1 + work / SK_SERIES_WORK_SAMPLES;
    visit->track.flags &= ~(uint64_t)SK_TRACK_OVERTAKEN;
    if (!sk_mixed_lasts(&visit->view, end) &&
        sk_rule_crosses(&visit->view, !(visit->track.flags & SK_TRACK_FIRING), value))
        visit->track.flags &= ~(uint64_t)SK_TRACK_MIXED;
    if (verdict == SK_RULE_EVENT && ends_by_unordered(visit, end)) return true;
    if (verdict == SK_RULE_QUIET) visit->track.flags &= ~(uint64_t)(SK_TRACK_REDEFINED | SK_TRACK_WITHHELD);
    if (verdict == SK_RULE_QUIET && (visit->track.flags & SK_TRACK_LAPSED) && !isnan(value))
        return renew_window(visit, end, value);
    if (verdict == SK_RULE_EVENT && visit->rule->threshold && !visit->step->trial &&
        sk_rule_keeps_truth(visit->rule, visit->view.level))
        return (visit->rule->window_ms ? announce_window : announce_sample)(visit, time, value);
    if (verdict != SK_RULE_TOO_LARGE) return verdict == SK_RULE_QUIET || announce(visit, time, value);
    const char *error = "ERR the window has more than a million samples";
    return emit(visit, (sk_rule_event){.kind = "window", .time = time, .value = NAN, .error = error});
}

// Whether the window would begin an alarm. This and the next are for L5 of last_window.h.
static bool is_beyond(series_visit *visit, uint64_t end, double *value)
{
    uint64_t work = 0;
    *value = NAN;
    (void)sk_rule_judge(&visit->view, end, WINDOW_SAMPLES_MAX, value, &work);
    visit->step->run->keyspace->machine.work += work / SK_SERIES_WORK_SAMPLES;
    return sk_rule_crosses(&visit->view, false, *value);
}

// Whether the closed window or the sample that has just been judged lets the word of a late alarm go.
static bool ends_late(series_visit *visit, uint64_t end, bool was_redefined)
{
    uint64_t time = end - !visit->rule->window_ms;
    if (is_of_past(visit, time) || !sk_rule_outdates_late(&visit->view, time)) return false;
    // No word goes out for a silent sensor, and the reading with which it returns may be its last.
    const sk_rule *rule = visit->rule;
    if (rule->window_ms && rule->severity && sk_rule_keeps_truth(rule, visit->view.level) && sk_rule_protects(rule) &&
        (visit->track.flags & SK_TRACK_ABSENT))
        return false;
    if (!sk_last_window_only_alarms(&visit->view)) return true;
    bool is_beyond_again = visit->track.flags & SK_TRACK_OVERTAKEN; // by the readings after this window
    if (!is_beyond_again && !is_beyond(visit, end, &(double){0})) return false;
    sk_evidence evidence = evidence_of(visit, end);
    enum sk_truth_cause cause = was_redefined ? SK_BY_DEFINITION : sk_evidence_cause_of_beginning(&evidence, end);
    if (cause) (void)sk_rule_unsettle(&visit->step->editor, visit->rule->id, cause);
    return true;
}

// True: no more are due, of those that end by `last`.
static bool fire_due(series_visit *visit, uint64_t last)
{
    sk_rule_step *step = visit->step;
    for (uint64_t end;; step->tally.counts[SK_RULE_INPUTS]++) {
        end = sk_rule_pending(&visit->view, visit->track.next);
        if (end > last || sk_rule_closes(&visit->view, end) > step->now_ms) return true;
        if (!sk_rule_step_goes_on(step)) return false;
        double value;
        if (sk_rule_closes_only_for_alarm(&visit->view, end) && is_beyond(visit, end, &value))
            return announce_late(visit, end, value);
        bool was_redefined = visit->track.flags & SK_TRACK_REDEFINED;
        if (!fire(visit, end)) return false;
        visit->track.next = end + sk_rule_every(visit->rule);
        const uint64_t late = SK_TRACK_FIRING | SK_TRACK_RAISED_LATE;
        if ((visit->track.flags & late) != late || ends_late(visit, end, was_redefined))
            visit->track.flags &= ~(uint64_t)SK_TRACK_RAISED_LATE;
        visit->track.flags &= ~(uint64_t)SK_TRACK_UNCOVERED;
    }
}

// ---- One series ----

static bool change_presence(series_visit *visit, bool absent, double value)
{
    const sk_rule *rule = visit->rule;
    sk_rule_track *track = &visit->track;
    if (!rule->idle_ms || absent != sk_rule_is_silent(&visit->view) ||
        absent == ((track->flags & SK_TRACK_ABSENT) != 0))
        return true;
    if (absent && rule->severity && (visit->silent_at = sk_alarm_silence_counts_at(visit->step, &visit->series)))
        return true;
    sk_rule_event event = {
        .kind = absent ? "absent" : "present", .time = track->seen + (absent ? rule->idle_ms : 0), .value = value};
    if (!rule->threshold) event.patch = absent ? SK_RULE_PATCH_FIRING : SK_RULE_PATCH_RESOLVED;
    if (!emit_change(visit, event, SK_ALARM_ABSENCE, absent)) return false;
    track->flags ^= SK_TRACK_ABSENT;
    return true;
}

static void advance(series_visit *visit)
{
    double last = sk_rule_look(&visit->view);
    if (change_presence(visit, false, last) && fire_due(visit, SK_RULE_NEVER)) change_presence(visit, true, NAN);
}

// The first of the rule's queue, after what came before it. False: it must wait for another step.
static bool take_arrival(series_visit *visit, const sk_rule_arrival *arrival)
{
    sk_rule_track *track = &visit->track;
    if (!change_presence(visit, false, arrival->sample.value) || !fire_due(visit, arrival->after + 1)) return false;
    if (arrival->renews) {
        sk_rule_event again = {"firing", .time = arrival->sample.time, .value = arrival->sample.value,
                               .patch = SK_RULE_PATCH_FIRING, .renews = true};
        return !(track->flags & SK_TRACK_FIRING) || emit_change(visit, again, SK_ALARM_VALUE, true);
    }
    if (sk_rule_arrival_fires_again(&visit->view, arrival)) {
        sk_sample peak = arrival->sample;
        return emit(visit, (sk_rule_event){.kind = "firing", .time = peak.time, .value = peak.value});
    }
    if (sk_rule_arrival_outdates_late(&visit->view, arrival)) track->flags &= ~(uint64_t)SK_TRACK_RAISED_LATE;
    if (!arrival->is_late && !visit->rule->window_ms) track->flags &= ~(uint64_t)SK_TRACK_WITHHELD;
    bool was_tripped = track->flags & SK_TRACK_TRIPPED;
    if (sk_rule_arrival_makes_event(&visit->view, arrival) && !holds_by_stamped(visit, arrival->sample.time)) {
        if (!announce(visit, arrival->sample.time, arrival->sample.value)) return false;
        track->flags &= ~(uint64_t)SK_TRACK_RAISED_LATE;
        if (arrival->is_late && (track->flags & SK_TRACK_FIRING)) track->flags |= SK_TRACK_RAISED_LATE;
    }
    if (sk_rule_arrival_decides_trip(&visit->view, arrival)) {
        if (track->flags & SK_TRACK_RAISED_LATE) track->flags |= SK_TRACK_TRIPPED;
        else if (was_tripped && !(track->flags & SK_TRACK_FIRING)) track->flags |= SK_TRACK_STALE; // more may follow
    }
    if (sk_rule_arrival_needs_note(&visit->view, arrival)) sk_past_note(visit->step, visit->key, arrival->sample);
    return true;
}

// From the series as it is now, since the rule's own effects may have written to it.
static void plan(series_visit *visit, bool dequeued)
{
    sk_rule_track *track = &visit->track, stored;
    sk_rule_step *step = visit->step;
    uint64_t work = 0;
    (void)sk_rule_track_get(step->run->keyspace, visit->rule->id, visit->key, &stored);
    track->depth = stored.depth;
    track->flags |= stored.flags & SK_TRACK_GONE;
    track->silent_at = visit->silent_at ? visit->silent_at : stored.silent_at;
    memcpy(track->claims, stored.claims, sizeof track->claims);
    track->flags |= stored.flags & SK_TRACK_EDITED;
    track->queued = stored.queued - (dequeued && stored.queued);
    sk_series_store_release(&visit->store);
    track->due = track->timer = 0;
    if (visit_begin(visit, step, visit->key) && !(track->flags & SK_TRACK_GONE)) {
        step->tally.counts[SK_RULE_INPUTS] += sk_rule_plan(&visit->view, true, &work);
        sk_rule_await_settling(step->run->keyspace, visit->key, &visit->view);
    }
    step->run->keyspace->machine.work += work / SK_SERIES_WORK_SAMPLES;
    sk_rule_track_put(&step->editor, visit->rule->id, visit->key, track);
}

// With an arrival, only as far as that.
static void visit_series(sk_rule_step *step, sk_slice key, const sk_rule_arrival *arrival)
{
    series_visit visit;
    sk_rule_track *track = &visit.track;
    bool exists = visit_begin(&visit, step, key), dequeued = arrival;
    bool is_retired = exists && sk_series_retired_since(step->run->keyspace, key, &visit.series);
    visit.silent_at = 0;
    visit.lacks_room = false;
    (void)sk_rule_track_get(step->run->keyspace, step->rule->id, key, track);
    visit.flags_before = track->flags;
    bool is_live = exists && !(track->flags & SK_TRACK_GONE) && !is_retired;
    if (exists && !is_retired && (track->flags & SK_TRACK_EDITED)) sk_wishes_latch(step, key);
    if (arrival && !track->queued) {
        // Its series has been deleted, or hidden from the user.
    } else if (sk_barred_follow_track(step, key, track, is_live)) {
        track->due = SK_RULE_NEVER;
        track->timer = 0;
        track->queued -= dequeued;
        sk_rule_track_put(&step->editor, step->rule->id, key, track);
    } else if (is_live && sk_rule_step_may_read(step, key)) {
        step->takes_late_sample = arrival && arrival->is_late;
        // Alarms and wishes read the lead from the stored track.
        if (sk_rule_follow_settling(&step->editor, key, &visit.view))
            sk_rule_track_put(&step->editor, step->rule->id, key, track);
        if (arrival) dequeued = take_arrival(&visit, arrival);
        else advance(&visit);
        step->takes_late_sample = false;
        if (visit.lacks_room) sk_rule_give_up_track(&step->editor, step->rule, key);
        else plan(&visit, dequeued);
    } else if (!(track->flags & (SK_TRACK_FIRING | SK_TRACK_ABSENT)) || emit_dropped(&visit)) {
        // One that is retired, or that the user may not read, is looked at again with its next sample.
        sk_rule_track hidden = {.next = sk_rule_first_end(step->rule, step->now_ms), .seen = step->now_ms};
        memcpy(hidden.claims, track->claims, sizeof hidden.claims);
        hidden.pending = hidden.due = SK_RULE_NEVER;
        bool is_hidden = exists && !(track->flags & SK_TRACK_GONE);
        sk_rule_track_put(&step->editor, step->rule->id, key, is_hidden ? &hidden : NULL);
    }
    if (dequeued) sk_rule_arrival_remove_first(&step->editor, step->rule->id);
    sk_series_store_release(&visit.store);
}

// ---- All series ----

typedef struct series_walk {
    sk_slice conditions[SK_MATCHERS_MAX];
    sk_filter filter;
    sk_series_store store;
    sk_series_search search;
    sk_syntax syntax;
} series_walk;

// Whether a series that has no __name__, and so is not in the index by it, goes by this name.
static bool is_key(const series_walk *walk, sk_slice name)
{
    return sk_series_get(&walk->store, name, &(sk_series){0});
}

// Adds the equalities of a WHEN that the index can answer. The order of a search does not depend on its filter.
static void narrow_by_selector(series_walk *walk, const sk_rule *rule)
{
    const sk_expr *selector = sk_when_selector(&walk->syntax, rule->when);
    for (size_t i = 0; selector && i < selector->guide_count && walk->filter.count < SK_MATCHERS_MAX; i++) {
        const sk_promql_guide *guide = &selector->guides[i];
        if (guide->count != 1 || !sk_shown_is_verbatim(guide->name) || !sk_shown_is_verbatim(guide->values[0]) ||
            sk_slice_equal(guide->name, SK_STATE_LABEL) ||
            (sk_slice_equal(guide->name, SK_METRIC_NAME) && is_key(walk, guide->values[0])))
            continue;
        walk->filter.matchers[walk->filter.count++] = (sk_matcher){.name = guide->name, .values = guide->values[0]};
    }
}

static void walk_end(series_walk *walk)
{
    sk_series_store_release(&walk->store);
    sk_arena_deinit(&walk->syntax.arena);
}

static void walk_begin(series_walk *walk, const sk_rule_step *step, const sk_slice *after)
{
    sk_rule_filter(step->rule, walk->conditions, &walk->filter);
    walk->store = sk_series_store_of(step->run->keyspace);
    walk->syntax = (sk_syntax){0};
    if (step->rule->when.size && step->run->setup->context.level >= SK_LEVEL_6) narrow_by_selector(walk, step->rule);
    if (step->rule->has_device_labels) sk_filter_without_device_labels(&walk->filter, &walk->filter);
    sk_series_store_hold(&walk->store);
    sk_series_search_begin(&walk->search, &walk->store, &walk->filter, after);
}

static bool walk_next(series_walk *walk, const sk_rule_step *step)
{
    bool found = sk_series_search_next(&walk->search);
    step->run->keyspace->machine.work += walk->search.work;
    walk->search.work = 0;
    if (found && walk->search.matches &&
        (step->rule->keys.size || step->rule->when.size || step->rule->has_device_labels))
        walk->search.matches =
            sk_rule_selects(step->run->keyspace, step->rule, walk->search.key, walk->search.series.labels);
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
            more = sk_rule_has_room_for_track(step->run->keyspace, step->rule, step->run->setup->context.level);
            if (!more) {
                sk_rule_fall_short(&step->editor, step->rule);
                break;
            }
            track = sk_rule_track_fresh(search->series.filled ? search->series.newest.time : 0);
            sk_rule_claim(&step->editor, step->rule, search->series.labels, false, &track);
            sk_rule_track_put(&step->editor, id, search->key, &track);
        }
        if (!sk_rule_step_goes_on(step)) break;
    }
    if (more) sk_rule_row_put(&step->editor, SK_RULE_ROW(SCAN, .id = id), search->key, 1);
    else sk_rule_scan_end(&step->editor, step->rule);
    walk_end(&walk);
}

void sk_rule_windows_step(sk_rule_step *step)
{
    const sk_keyspace *keyspace = step->run->keyspace;
    sk_value position;
    sk_buffer key = {0};
    sk_rule_room_begin(&step->editor, step->run->setup->context.level);
    if (sk_rule_should_scan_again(keyspace, step->rule)) sk_rule_scan_again(&step->editor, step->rule);
    if (sk_rule_row_get(keyspace, SK_RULE_ROW(SCAN, .id = step->rule->id), &position)) scan(step, &position);
    sk_barred_follow_rights(step);
    while (sk_rule_step_goes_on(step)) {
        sk_slice first;
        sk_rule_arrival arrival;
        bool queued = sk_rule_arrival_first(keyspace, step->rule->id, &first, &arrival);
        if (!queued && sk_rule_agenda_first(keyspace, step->rule->id, &first) > step->now_ms &&
            sk_rule_timer_first(keyspace, step->rule->id, &first) > step->run->setup->context.clock_ms)
            break;
        sk_buffer_set(&key, first);
        visit_series(step, sk_buffer_slice(&key), queued ? &arrival : NULL);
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
        if (!walk.search.matches || !sk_rule_step_may_read(step, walk.search.key)) continue;
        series_visit visit;
        bool exists = visit_begin(&visit, step, walk.search.key);
        visit.track = (sk_rule_track){.next = sk_rule_first_end(step->rule, from)};
        while (exists && sk_rule_step_goes_on(step)) {
            uint64_t end = sk_rule_pending(&visit.view, visit.track.next);
            if (end > last) break;
            bool is_to_come = end > step->now_ms && sk_rule_window(step->rule, end).from > visit.series.newest.time;
            if (is_to_come || !fire(&visit, end)) break;
            visit.track.next = end + sk_rule_every(step->rule);
        }
        sk_series_store_release(&visit.store);
    }
    walk_end(&walk);
}
