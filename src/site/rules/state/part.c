// What writes do to the progress of rules, on every replica and within the entry that makes them.
#include "base/numbers.h"
#include "redis/part.h"
#include "base/level.h"
#include "redis/keyspace/feed.h"
#include "redis/keyspace/site_time.h"
#include "site/registry/state/hooks.h"
#include "site/rules/state/alarm.h"
#include "site/rules/state/alarm_times.h"
#include "site/rules/state/arrivals.h"
#include "site/rules/state/evidence.h"
#include "site/rules/state/forecast.h"
#include "site/rules/state/index.h"
#include "site/rules/state/journal.h"
#include "site/rules/state/search.h"
#include "site/rules/state/labels.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/left.h"
#include "site/rules/state/outdated.h"
#include "site/rules/state/old_uploads.h"
#include "site/rules/state/outranked.h"
#include "site/rules/state/silence.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/revalued.h"
#include "site/rules/state/review_row.h"
#include "site/rules/state/room.h"
#include "site/rules/state/stuck_clock.h"
#include "site/rules/state/truth.h"
#include "site/rules/state/unknown.h"
#include "site/series/format/description.h"
#include "site/series/state/index.h"
#include "site/series/state/value.h"

// ---- Series ----

static void note_samples(sk_rule_editor *editor, const sk_rule *rule, const sk_series_event *event,
                         sk_rule_track *track)
{
    if (track->flags & SK_TRACK_ABSENT) track->due = sk_min(track->due, event->from);
    if (!sk_rule_has_windows(rule)) return;
    uint64_t fired = track->next - sk_rule_every(rule), end = sk_rule_first_end(rule, event->from);
    if (event->from < fired) {
        uint64_t late = event->to < fired ? event->count : sk_series_count(event->series, event->from, fired - 1);
        sk_rule_count_add(editor, rule->name, SK_RULE_LATE, sk_min(late, event->count));
    }
    if (event->to >= sk_rule_window(rule, track->next).from)
        track->pending = sk_min(track->pending, end > track->next ? end : track->next);
    track->due = sk_min(track->due, sk_rule_window_due(rule, track->pending, event->series->newest.time));
}

// What a rule has written is left to the leader, whose step may be at this very series.
static void follow_samples(sk_rule_editor *editor, const sk_rule *rule, const sk_series_event *event,
                           sk_rule_track *track)
{
    sk_series_reader reader;
    sk_rule_readings room;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, rule, event->series));
    const sk_keyspace *keyspace = editor->keyspace;
    sk_rule_view view = {rule, track, &reader, event->wall_ms, keyspace->clock_ms, event->level, keyspace, event->key};
    uint64_t work = 0;
    sk_rule_arrive(editor, &view, event);
    sk_revalued_by_write(keyspace, rule, event, track);
    (void)sk_rule_look(&view);
    uint64_t passed = sk_rule_plan(&view, !rule->paused && !track->depth, &work);
    if (!event->has_arrival_times) sk_rule_await_settling(editor->keyspace, event->key, &view);
    sk_rule_count_inputs(editor->keyspace, rule, passed);
    editor->keyspace->machine.work += 1 + work / SK_SERIES_WORK_SAMPLES;
    sk_keyspace_pace(editor->keyspace, 1 + work / SK_SERIES_WORK_SAMPLES);
}

// A reading that makes no event may still be the first that tells of the present, or of the past (truth.h).
static bool may_change_truth(const sk_series_event *event, const sk_rule_track *before, const sk_rule_track *track)
{
    return event->are_first || !before->written_at || ((before->flags ^ track->flags) & SK_TRACK_UNTRUSTED) ||
           (before->flags & ~track->flags & SK_TRACK_RAISED_LATE);
}

// T2 of truth.h. The series may be long dead, which only the leader can tell. False: the rule has no wishes.
static bool unsettle(sk_rule_editor *editor, const sk_rule *rule)
{
    if (!sk_rule_unsettle(editor, rule->id, SK_BY_DEFINITION)) return false;
    sk_rule_row_discard(editor, SK_RULE_ROW(JUDGED, .id = rule->id));
    sk_rule_stamp_change_for(editor, rule->id, SK_LEVEL_6);
    return true;
}

// A rule that switches judges its last reading again, so that the next is not taken for the cause. For queries, see
// node/gaps.h.
static void correct(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms)
{
    sk_rule_editor editor = {.keyspace = keyspace};
    sk_rule_search search;
    for (sk_rule_search_begin(&search, keyspace, key, false); sk_rule_search_next(&search);) {
        if (search.has_track && unsettle(&editor, search.rule))
            sk_rule_review_begin(&editor, search.rule->id, SK_REVIEW_DEFINITION);
    }
    sk_revalued_by_correction(keyspace, key, series, wall_ms);
}

// The leader surveys its rules again, since the series may have got another unit.
static void redescribe(sk_keyspace *keyspace, sk_slice key, const sk_series *series, uint64_t wall_ms)
{
    (void)wall_ms;
    keyspace->keeps_journal = false;
    if (sk_description_is_forecast(series->description)) sk_forecast_declare(keyspace, key);
}

// `had`: the series has a track, which is `before`. `guess` is of its place, or NULL.
static void note_series(sk_rule_editor *editor, const sk_rule *rule, const sk_series_event *event, bool had,
                        const sk_rule_track *before, sk_tree_guess *guess)
{
    const sk_keyspace *keyspace = editor->keyspace;
    sk_rule_track track = *before;
    bool appeared = event->kind == SK_SERIES_APPEARED;
    bool follows = event->level >= SK_LEVEL_4 && (event->kind == SK_SERIES_ADDED || event->kind == SK_SERIES_LATE);
    if (event->kind == SK_SERIES_DROPPING ||
        ((!had || appeared) && !sk_rule_selects(keyspace, rule, event->key, event->series->labels))) {
        if (!had) return;
        if (appeared && !(track.flags & SK_TRACK_GONE) && sk_rule_wishing_get(keyspace, rule->id).has_begun)
            track.flags |= SK_TRACK_EDITED;
        track.flags |= SK_TRACK_GONE;
        track.due = 0;
    } else if (!had || (track.flags & SK_TRACK_GONE)) {
        if (had && !appeared) return; // its labels match no longer
        if (!had && !sk_rule_has_room_for_track(keyspace, rule, event->level)) {
            sk_rule_fall_short(editor, rule);
            return;
        }
        track = sk_rule_track_fresh(sk_series_newest_before(event));
        track.flags |= before->flags & (SK_TRACK_FIRING | SK_TRACK_ABSENT);
    } else if (!appeared && !follows && !(track.flags & SK_TRACK_FRESH)) {
        note_samples(editor, rule, event, &track);
    }
    if ((!had || appeared) && !(track.flags & SK_TRACK_GONE))
        sk_rule_claim(editor, rule, event->series->labels, appeared, &track);
    if (appeared && event->series->filled && !(track.flags & SK_TRACK_GONE)) (void)unsettle(editor, rule);
    track.depth = sk_rules_known_of(editor->keyspace)->depth;
    if (follows && !(track.flags & SK_TRACK_GONE)) follow_samples(editor, rule, event, &track);
    sk_rule_track_replace_again(editor, rule->id, event->key, guess, had ? before : NULL, &track);
    if (follows && sk_rule_keeps_truth(rule, event->level) && may_change_truth(event, before, &track)) {
        if (rule->severity)
            sk_rule_row_put(editor, SK_RULE_ROW(CHANGED, .id = rule->id, .name = event->key), (sk_slice){0}, 0);
        else sk_rule_review_begin(editor, rule->id, 0); // which only brings a step
        sk_rule_stamp_change_for(editor, rule->id, event->level);
    }
    bool has_earlier_timer = track.timer && (!before->timer || track.timer < before->timer);
    if (track.due < before->due || has_earlier_timer || track.queued > before->queued)
        sk_rule_stamp_change_for(editor, rule->id, event->level);
}

static void hear_old(sk_keyspace *keyspace, const sk_series_event *event)
{
    sk_late_runs_note(keyspace, event);
    sk_stuck_clock_note(keyspace, event);
    sk_old_upload_note(keyspace, event);
}

static void follow_move(sk_rule_editor *editor, const sk_series_event *event)
{
    sk_series_marks_follow_move(editor, event);
    sk_stuck_clock_follow_move(editor->keyspace, event);
    if (event->kind != SK_SERIES_REMOVING) return;
    sk_outranked_follow_move(editor, event);
    sk_rules_follow_move(editor, event);
}

static void hear(sk_keyspace *keyspace, const sk_series_event *event)
{
    sk_rule_editor editor = {.keyspace = keyspace};
    sk_rule_search search;
    sk_rule_journal_note(keyspace, event);
    if (event->kind == SK_SERIES_REMOVING) sk_outranked_follow_removal(&editor, event);
    if (event->step_ms) {
        follow_move(&editor, event);
        return;
    }
    if (event->kind == SK_SERIES_RETURNED) sk_revalued_by_return(keyspace, event);
    if (event->kind == SK_SERIES_REMOVING || event->kind == SK_SERIES_RETURNED || event->kind == SK_SERIES_ASKING)
        return;
    if (event->kind == SK_SERIES_UNREADABLE) {
        sk_series_note_unread(&editor, event->key, event->series, event->wall_ms);
        return;
    }
    if (event->kind == SK_SERIES_DROPPING) sk_series_forget_marks(&editor, event->key);
    if (event->kind == SK_SERIES_LATE) {
        sk_device_clock clock =
            sk_device_clock_of(keyspace, event->key, event->series->newest.time, keyspace->clock_ms);
        sk_series_note_late(&editor, event->key, event->series, event->to);
        sk_outranked_note(&editor, event, &clock);
    }
    // The hook hear_old has had the others.
    if (event->kind == SK_SERIES_ADDED && !event->has_arrival_times && event->to <= event->wall_ms &&
        event->from + SK_SERIES_OLD_MS >= event->wall_ms)
        sk_late_runs_note(keyspace, event);
    bool takes_all = event->kind == SK_SERIES_APPEARED;
    if (event->handle && !takes_all) sk_rule_search_begin_by_handle(&search, keyspace, event->key, event->handle);
    else sk_rule_search_begin(&search, keyspace, event->key, takes_all);
    while (sk_rule_search_next(&search))
        note_series(&editor, search.rule, event, search.has_track, &search.track, search.guess);
    keyspace->machine.work += search.work;
}

// Its end would end its alarm, or keep the alarm on its silence from firing.
static bool needs_series(const sk_keyspace *keyspace, sk_slice key, const sk_series *series)
{
    sk_rule_search search;
    if (sk_series_retired_since(keyspace, key, series)) return false;
    for (sk_rule_search_begin(&search, keyspace, key, false); sk_rule_search_next(&search);) {
        if (search.has_track && !(search.track.flags & SK_TRACK_GONE) &&
            ((search.track.flags & SK_TRACK_FIRING) || sk_alarm_has_cause(search.rule, SK_ALARM_ABSENCE)))
            return true;
    }
    bool has_alarm = false; // of a query, which has no tracks
    sk_rule rule;
    for (size_t i = 0; !has_alarm && sk_rule_at(keyspace, i, &rule); i++) {
        sk_alarm alarm;
        has_alarm = sk_alarm_get(keyspace, rule.id, SK_ALARM_ABSENCE, key, &alarm) &&
                    (alarm.flags & (SK_ALARM_ACTIVE | SK_ALARM_WAITING));
        sk_alarm_deinit(&alarm);
    }
    return has_alarm;
}

// ---- Devices ----

static void device_changes(sk_keyspace *keyspace, sk_slice id)
{
    sk_rule_editor editor = {.keyspace = keyspace};
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        if (rule.watches != SK_RULE_DEVICES) continue;
        sk_rule_row_put(&editor, SK_RULE_ROW(CHANGED, .id = rule.id, .name = id), (sk_slice){0}, 0);
        sk_rule_stamp_change(&editor);
    }
}

// By its hold alone, since its device has been away.
static bool has_run_out(const sk_series *series, uint64_t wall_ms)
{
    sk_series_value value =
        sk_series_value_at(&(sk_value_setup){0}, series, sk_rule_later(wall_ms, series->newest.time));
    return !sk_series_value_holds(&value);
}

// Unless `anew_ms` is 0, the rule judges each value again that still holds at that wall time, if it is not at work on it.
static void look_at_device(sk_keyspace *keyspace, const sk_rule *rule, sk_slice id, uint64_t anew_ms)
{
    sk_rule_editor editor = {.keyspace = keyspace};
    sk_filter filter = {1, {{.name = sk_slice_text("device"), .values = id}}};
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series_search search;
    for (sk_series_search_begin(&search, &store, &filter, NULL); sk_series_search_next(&search);) {
        sk_series_event event = {
            .kind = SK_SERIES_APPEARED, .key = search.key, .series = &search.series, .to = SK_TIME_MAX};
        sk_rule_track track;
        if (!search.matches) continue;
        bool had = sk_rule_track_get(keyspace, rule->id, search.key, &track);
        if (anew_ms && has_run_out(&search.series, anew_ms)) continue;
        if (anew_ms && had && !track.queued && track.due == SK_RULE_NEVER && !(track.flags & SK_TRACK_FIRING)) {
            track.flags |= SK_TRACK_GONE;
            sk_rule_track_put(&editor, rule->id, search.key, &track);
        }
        note_series(&editor, rule, &event, had, &track, NULL);
    }
    keyspace->machine.work += search.work;
}

// To a rule that has the registry's labels, the device's series have got other labels.
static void device_labels_change(sk_keyspace *keyspace, sk_slice id, const sk_slice *former)
{
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        if (rule.has_device_labels) look_at_device(keyspace, &rule, id, 0);
        if (former) sk_left_note(keyspace, &rule, id, former);
    }
}

static void device_retires(sk_keyspace *keyspace, sk_slice id, uint64_t now_ms)
{
    sk_series_retire_device(&(sk_rule_editor){.keyspace = keyspace}, id, now_ms);
}

static void device_returns(sk_keyspace *keyspace, sk_slice id, uint64_t left_ms)
{
    sk_series_revive_device(&(sk_rule_editor){.keyspace = keyspace}, id, left_ms);
}

// Its removal has ended its alarms. A sensor that reports only changes would not raise them again.
static void device_is_restored(sk_keyspace *keyspace, sk_slice id, uint64_t wall_ms)
{
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        // The sensor may have been lost before, and its old value must not undo a safe word.
        if (rule.extras.safe.size && sk_rule_only_starts(&rule)) continue;
        if (sk_rule_is_of_series(&rule) && rule.threshold && rule.severity)
            look_at_device(keyspace, &rule, id, wall_ms);
    }
}

// ---- Sources that go ----

// Whatever comes next under that name is read from its beginning.
static void begin_anew(sk_keyspace *keyspace, sk_rule *rule, const sk_branch *stream)
{
    sk_rule_editor editor = {.keyspace = keyspace};
    uint64_t added = stream ? sk_stream_get_head(stream).added : 0;
    uint64_t read = sk_rule_cursor_get(keyspace, rule->id).read;
    if (added > read) sk_rule_count_add(&editor, rule->name, SK_RULE_LOST, added - read);
    sk_rule_forget(&editor, rule);
    uint64_t old_id = rule->id;
    rule->id = sk_rule_next_serial(&editor, 0);
    sk_rule_put(&editor, rule);
    sk_rule_index_renumber(&editor, rule);
    sk_buffer silences = {0};
    sk_silences_write(&silences, keyspace, old_id);
    sk_silences_restore(&editor, rule->id, sk_buffer_slice(&silences));
    sk_buffer_deinit(&silences);
}

static void stream_changes(sk_keyspace *keyspace, sk_slice key, const sk_branch *gone, bool stays)
{
    sk_rule rule;
    if (!gone || sk_feed_is_name(key)) return;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        if (rule.of_stream && sk_slice_equal(key, rule.texts[SK_RULE_SOURCE])) begin_anew(keyspace, &rule, gone);
    }
}

static void flush(sk_keyspace *keyspace)
{
    sk_rule rule;
    sk_value value;
    keyspace->keeps_journal = false;
    sk_series_forget_all_marks(&(sk_rule_editor){.keyspace = keyspace});
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        sk_slice source = rule.texts[SK_RULE_SOURCE];
        if (rule.watches) continue;
        if (!rule.of_stream) begin_anew(keyspace, &rule, NULL);
        else if (!sk_feed_is_name(source) && sk_tree_get(&keyspace->keys, source, &value) &&
                 (value.tag & SK_TYPE_MASK) == SK_TYPE_STREAM)
            begin_anew(keyspace, &rule, sk_value_branch(&value));
    }
}

// ---- Steps of the site's time ----

// A device's clock has not stepped with the site's. With its old lead, a rule would reach samples before their time.
static bool shorten_lead(sk_rule_track *track, uint64_t step_ms)
{
    if (!track->ahead) return false;
    track->ahead = sk_rule_later(sk_minus(track->ahead, step_ms), 1); // 0 would let sk_rules_follow_move move it
    return true;
}

// A space that begins to guess may step back too.
static uint64_t time_before_step(const sk_outage *outage)
{
    return outage->kind == SK_OUTAGE_CONFIRMED ? outage->now_ms - (uint64_t)outage->step_ms : outage->dark.from_ms;
}

// Samples that were a moment ahead have their turn now, or they would wait for the wrong date to come again. A space may
// get a newer reading before it learns of the step, and they must not end that reading's alarm.
static bool see_waiting(const sk_keyspace *keyspace, const sk_outage *outage, sk_slice key, sk_rule_track *track)
{
    uint64_t until = time_before_step(outage) + SK_RULE_NEAR_MS;
    // A new space copies the last step too, and what lies further from the wrong date may be a forecast.
    uint64_t from = sk_minus(until, SK_LEAP_MIN_MS);
    if (outage->dark.from_ms > outage->now_ms) from = sk_min(from, outage->dark.from_ms);
    if (track->flags & (SK_TRACK_FRESH | SK_TRACK_SET_BACK)) return false;
    if (track->pending > until + 1 || track->pending + SK_RULE_NEAR_MS < from) return false;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    sk_series_reader reader;
    sk_sample last;
    if (!sk_series_get(&store, key, &series)) return false;
    sk_series_reader_init(&reader, &series);
    if (!sk_series_last_until(&reader, until, &last) || last.time <= track->seen) return false;
    sk_outranked outranked = sk_outranked_of(keyspace, key);
    if ((track->flags & SK_TRACK_FIRING) && sk_is_outranked(&outranked, last.time)) return false;
    track->seen = last.time;
    return true;
}

static void follow_step(sk_keyspace *keyspace, uint64_t id, const sk_outage *outage, bool goes_back)
{
    sk_rule_editor editor = {.keyspace = keyspace};
    sk_buffer key = {0};
    sk_slice name;
    for (uint64_t i = 0; sk_rule_row_at(keyspace, SK_RULE_ROW(TRACK, .id = id), i, &name, &(sk_value){0}); i++) {
        sk_rule_track track;
        keyspace->machine.work++;
        if (!sk_rule_track_get(keyspace, id, name, &track)) continue;
        bool has_changed =
            goes_back ? see_waiting(keyspace, outage, name, &track) : shorten_lead(&track, (uint64_t)outage->step_ms);
        if (!has_changed) continue;
        track.due = 0;
        sk_buffer_set(&key, name);
        sk_rule_track_put(&editor, id, sk_buffer_slice(&key), &track);
        sk_rule_stamp_change(&editor);
    }
    sk_buffer_deinit(&key);
}

static void follow_outage(sk_keyspace *keyspace, const sk_outage *outage)
{
    sk_silences_follow_outage(keyspace, outage);
    sk_late_runs_follow_outage(keyspace, outage, sk_rules_judge_again);
    sk_old_uploads_follow_outage(keyspace, outage);
    sk_series_marks_follow_outage(&(sk_rule_editor){.keyspace = keyspace}, outage);
    sk_rules_outdate(keyspace, outage);
    sk_alarm_times_follow_outage(keyspace, outage); // the series are a lower part, and are told later
    if (outage->kind == SK_OUTAGE_MEASURED)         // no leader has told of one in which the clocks stood still
        sk_hearing_resumes(&(sk_rule_editor){.keyspace = keyspace}, sk_min(outage->back_clock_ms, keyspace->clock_ms));
    bool goes_forward = outage->kind == SK_OUTAGE_CONFIRMED && outage->step_ms >= SK_STEP_MIN_MS;
    bool goes_back = time_before_step(outage) > outage->now_ms + SK_RULE_NEAR_MS;
    // Readings from before the step seem older by it, though their sensors have had no time to send more.
    if (goes_forward) sk_hearing_resumes(&(sk_rule_editor){.keyspace = keyspace}, keyspace->clock_ms);
    sk_rule rule;
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        if (goes_forward || (goes_back && rule.threshold && !rule.window_ms))
            follow_step(keyspace, rule.id, outage, goes_back);
    }
}

static bool has_prefix(const sk_keyspace *keyspace, sk_slice prefix)
{
    return sk_rule_row_at(keyspace, SK_RULE_ROW(RULE, .name = prefix), 0, &(sk_slice){0}, &(sk_value){0}) ||
           sk_rule_row_at(keyspace, SK_RULE_ROW(RECEIVER, .name = prefix), 0, &(sk_slice){0}, &(sk_value){0});
}

// An alarm that is raised in the last room must reach its people.
static const char *const telling[] = {"receiver|note", "receiver|confirm", "receiver|defer", NULL};

// An acknowledgement ends the reminders, and may stop a siren.
static bool is_urgent(const sk_request *request)
{
    return !strcmp(request->command->name, "alarm|ack");
}

const sk_part sk_part_rules = {.hooks[SK_PART_series] = &(const sk_series_hooks){.hear = hear,
                                                                                 .hear_old = hear_old,
                                                                                 .correct = correct,
                                                                                 .deleted = sk_revalued_by_deletion,
                                                                                 .edited = sk_left_note_edit,
                                                                                 .redescribe = redescribe,
                                                                                 .settle = sk_rules_settle,
                                                                                 .needs = needs_series,
                                                                                 .retired_since = sk_series_retired_in},
                               .hooks[SK_PART_registry] =
                                   &(const sk_registry_hooks){.loss_changes = device_changes,
                                                              .labels_change = device_labels_change,
                                                              .retires = device_retires,
                                                              .returns = device_returns,
                                                              .restores = device_is_restored},
                               .deleting = telling,
                               .is_urgent = is_urgent,
                               .has_prefix = has_prefix,
                               .flush = flush,
                               .outage = follow_outage,
                               .stream_changes = stream_changes};
