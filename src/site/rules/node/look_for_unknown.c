#include "site/rules/node/look_for_unknown.h"

#include "base/glob.h"
#include "base/hash.h"
#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/registry/state/gateway.h"
#include "site/rules/state/alarm.h"
#include "site/rules/node/broken_links.h"
#include "site/rules/node/passed_over.h"
#include "site/rules/node/stamping.h"
#include "site/rules/node/zeros.h"
#include "site/rules/state/evidence.h"
#include "site/rules/state/outdated.h"
#include "site/rules/state/outranked.h"
#include "site/rules/state/readings.h"
#include "site/rules/state/remarks.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/room.h"
#include "site/rules/state/samples_ahead.h"
#include "site/rules/state/stale.h"
#include "site/rules/step/reach.h"
#include "site/series/format/origin.h"
#include "site/series/state/last_deleted.h"
#include "site/series/state/slices.h"
#include "site/series/state/stamps.h"
#include "site/series/state/wrong_date.h"

enum { SLEEP_MAX_MS = 24 * 60 * 60 * 1000, SUBJECT_WORK = 32, NAME_SHOWN_MAX = SK_ALARM_TEXT_MAX / 2 };

static const sk_keyspace *keyspace_of(const sk_look *look)
{
    return sk_keyspace_of(look->space->machine);
}

// ---- Memory ----

// A time of the input's last judgement, by the wall clock as it is now. That may have been set since.
static uint64_t carried_over(const sk_look *look, const sk_watched_input *input, uint64_t wall_ms)
{
    uint64_t age_ms = sk_minus(input->wall_ms, wall_ms) + sk_minus(look->clock_ms, input->clock_ms);
    return wall_ms ? sk_rule_later(sk_minus(look->wall_ms, age_ms), 1) : 0;
}

// What a deletion of the last reading leaves has not just arrived, so it revives no dead sensor and shows no slow clock.
static sk_series_memory recall(const sk_look *look, const sk_keyspace *keyspace, const sk_watched_input *input,
                               const sk_series *series)
{
    uint64_t time = series->newest.time, now_ms = look->wall_ms;
    sk_series_memory memory = {.newest = series->filled ? time + 1 : 0};
    // A series that comes back with its device has brought no reading.
    if (!input->wall_ms || (input->is_idle && (!series->filled || input->idle_to == memory.newest))) {
        memory.heard_ms = series->filled ? sk_min(time, now_ms) : now_ms;
        return memory;
    }
    bool is_same = input->memory.newest == memory.newest || !series->filled;
    bool is_alive = input->verdict.knowledge == SK_KNOWN, is_upload = is_alive && memory.newest > input->memory.newest;
    bool is_left = !is_same && !is_upload && keyspace && sk_last_deleted_of(keyspace, input->key).at_ms;
    if (is_same || is_left) {
        memory = input->memory;
        if (is_left) memory.newest = time + 1;
        memory.heard_ms = carried_over(look, input, memory.heard_ms);
        // That may be the arrival of a sample dated ahead, behind which the sensor has gone on reporting.
        if (is_left && is_alive && time <= now_ms) memory.heard_ms = sk_rule_later(memory.heard_ms, time);
    } else {
        uint64_t earliest_ms = input->unjudged_to ? now_ms : carried_over(look, input, input->wall_ms);
        if (look->inputs->polled_ms > input->clock_ms)
            earliest_ms = sk_minus(now_ms, sk_minus(look->clock_ms, look->inputs->polled_ms));
        memory.heard_ms = time >= earliest_ms && time <= now_ms ? time : now_ms;
        memory.lag_ms = sk_minus(earliest_ms, time);
        memory.saw_newest = true;
    }
    memory.astray_ms = carried_over(look, input, input->memory.astray_ms);
    memory.future = input->memory.future;
    memory.stranding = input->memory.stranding;
    return memory;
}

// A survey follows each change of presence within seconds.
static void count_wait(const sk_look *look, const sk_reading_route *route, sk_watched_input *input)
{
    sk_series_memory *memory = &input->memory;
    if (memory->is_awaited && look->hearing.since_ms <= carried_over(look, input, input->wall_ms))
        memory->waited_ms += sk_minus(look->clock_ms, input->clock_ms);
    memory->waited_ms = sk_min(memory->waited_ms, sk_minus(look->wall_ms, memory->heard_ms));
    memory->is_awaited = !route->broken.size && route->since_ms > memory->heard_ms;
}

// Darkness counts from the last entry, so on an idle site the next cut would undo the wait for an overdue series.
// Empty entries vouch for that time, until the wait is over. Returns when to look again.
static uint64_t vouch_for_wait(const sk_look *look, const sk_input_verdict *verdict, bool is_reported)
{
    enum { VOUCH_MS = 5 * 60 * 1000, EARLY_VOUCH_MS = 60 * 1000, FIRST_VOUCH_MS = 10 * 1000 };
    sk_space *space = sk_spaces_find(look->space->all, look->space->id);
    if (space->env->level < SK_LEVEL_6 || verdict->next_ms == SK_RULE_NEVER || verdict->holds_on ||
        verdict->since_ms >= look->hearing.since_ms)
        return SK_RULE_NEVER;
    // Once cuts repeat, the next may come within minutes of the return.
    // While the time is a guess, an arrival seems later after each run in which only other spaces wrote.
    uint64_t slack_ms = space->clock.is_guess ? 2 * VOUCH_MS : 0;
    bool is_early = !is_reported && look->wall_ms < look->hearing.since_ms + VOUCH_MS &&
                    sk_hearing_earlier_return_ms(keyspace_of(look)) + slack_ms > verdict->since_ms;
    // A guess goes on from the last entry, so without entries not even the hold would end.
    bool stands_still = is_early && space->clock.is_guess;
    if (space->id != SK_SPACE_DEFAULT && !stands_still) return SK_RULE_NEVER;
    uint64_t every_ms = is_early ? EARLY_VOUCH_MS : VOUCH_MS;
    if (stands_still && look->wall_ms < look->hearing.since_ms + EARLY_VOUCH_MS) every_ms = FIRST_VOUCH_MS;
    if ((verdict->knowledge == SK_WAITS || stands_still) &&
        keyspace_of(look)->clock_ms + every_ms / 2 <= look->clock_ms) {
        space->clock.entry_wanted = true;
        sk_space_touch(space);
    }
    return look->wall_ms + every_ms;
}

// ---- Findings ----

static bool is_alarmed(const sk_look *look, const sk_rule *rule, sk_slice id, unsigned flags)
{
    sk_alarm alarm;
    bool found = sk_alarm_get(keyspace_of(look), rule->id, SK_ALARM_ABSENCE, id, &alarm);
    sk_alarm_deinit(&alarm);
    return found && (alarm.flags & flags);
}

static void add_unknown(sk_look *look, sk_slice name, uint64_t since_ms)
{
    sk_finding finding = {true, name, sk_buffer_slice(&look->text), (double)since_ms, .kind = SK_FOUND_UNKNOWN};
    (void)sk_findings_add(look->findings, keyspace_of(look), &finding);
}

static void add_known(sk_look *look, sk_slice name)
{
    (void)sk_findings_add(look->findings, keyspace_of(look), &(sk_finding){.name = name, .kind = SK_FOUND_UNKNOWN});
}

// ---- Series ----

// Only a valid reading ends the alarm. A series also seems young when an invalid one arrives late, or when it is empty and
// a new leader sees it for the first time.
static bool is_known(const sk_input_verdict *verdict, const sk_series *series)
{
    return verdict->knowledge == SK_KNOWN && series->filled && verdict->reason != SK_IS_INVALID;
}

static void report_input(sk_look *look, const sk_rule *rule, sk_slice name, sk_input_verdict verdict,
                         const sk_series *series, const sk_reading_route *route)
{
    // With IDLE a step makes the series' own alarm, but it knows only of the route's last return.
    bool is_own = !rule->idle_ms || (verdict.spans_breaks && !is_alarmed(look, rule, name, SK_ALARM_ACTIVE));
    if (is_known(&verdict, series)) add_known(look, name);
    else if (sk_findings_keep(look->findings, keyspace_of(look), SK_FOUND_UNKNOWN, name))
        verdict.knowledge = SK_UNKNOWN;
    if (route->broken.size && verdict.knowledge != SK_UNKNOWN) {
        bool is_behind = verdict.knowledge == SK_BEHIND;
        if (!sk_broken_links_count(&look->links, route, is_behind ? verdict.since_ms : 0) && is_behind)
            verdict.knowledge = SK_UNKNOWN;
    }
    if (!is_own || verdict.knowledge != SK_UNKNOWN) return;
    sk_buffer_set(&look->text, sk_slice_make(name.data, (size_t)sk_min(name.size, NAME_SHOWN_MAX)));
    sk_input_verdict_explain(&verdict, route, &look->text);
    add_unknown(look, name, verdict.since_ms);
}

static void note_judged(sk_look *look, sk_watched_input *input, uint64_t next_ms)
{
    uint64_t left_ms = sk_min(sk_rule_later(sk_minus(next_ms, look->wall_ms), 1), SLEEP_MAX_MS);
    input->clock_ms = look->clock_ms;
    input->wall_ms = sk_rule_later(look->wall_ms, 1);
    sk_inputs_plan(look->inputs, input, next_ms == SK_RULE_NEVER ? SK_NEVER : look->space->env->now + left_ms * SK_MS);
    look->work += SUBJECT_WORK;
}

void sk_look_past_input(sk_look *look, sk_watched_input *input)
{
    if (!input->is_idle && !look->is_survey) sk_look_needs(look, SK_SURVEY_SOON);
    input->is_idle = true;
    input->is_unknown = input->is_stale = input->is_outdated = false;
    input->safe_until = 0;
    note_judged(look, input, SK_RULE_NEVER);
}

// A space without rules keeps no marks, but its series know which reading has come behind a wrong date.
static sk_outranked outranked_of(const sk_look *look, const sk_keyspace *keyspace, sk_slice key,
                                 const sk_series *series)
{
    sk_sample last;
    if (!keyspace) return (sk_outranked){0};
    if (keyspace != keyspace_of(look) && !sk_rule_at(keyspace, 0, &(sk_rule){0}) &&
        sk_wrong_date_last(keyspace, key, series, look->wall_ms, &last))
        return (sk_outranked){last.time, .newest = series->newest.time};
    return sk_outranked_of(keyspace, key);
}

static bool has_wrong_date(const sk_look *look, const sk_keyspace *keyspace, sk_slice key, const sk_series *series,
                           uint64_t time)
{
    if (time <= look->wall_ms || !sk_hearing_is_wrong_date(&look->hearing, keyspace, time)) return false;
    sk_outranked outranked = outranked_of(look, keyspace, key, series);
    return !sk_is_outranked(&outranked, time);
}

// A step back makes the leader forget its inputs. What it then finds at the wrong date was in the past a moment ago.
static bool had_run_out(const sk_look *look, const sk_keyspace *keyspace, const sk_watched_input *input,
                        uint64_t newest)
{
    // Samples that the query has already read by their times are a forecast, which may have gaps.
    if (input->wall_ms)
        return input->memory.newest == newest + 1 && input->verdict.knowledge != SK_KNOWN &&
               !sk_hearing_is_wrong_date(&look->hearing, keyspace, input->verdict.reading.time);
    sk_outage latest = sk_outage_latest(keyspace_of(look));
    return latest.step_ms <= -SK_LEAP_MIN_MS && look->wall_ms <= latest.now_ms + SK_LEAP_MIN_MS;
}

// The newest sample may be a reading that no leader has judged, unless it lies ahead or the absence has outlasted others.
static bool may_have_returned(const sk_look *look, const sk_series *series, uint64_t since_ms)
{
    uint64_t from = since_ms + SK_RULE_NEAR_MS, to = sk_minus(series->newest.time, SK_STALE_AGE_MS);
    return series->newest.time <= look->wall_ms + SK_RULE_NEAR_MS && (from > to || !sk_series_count(series, from, to));
}

// A new leader cannot tell when a sample with a once wrong date has arrived, so it goes on from the last one's finding.
static void inherit_stranding(const sk_look *look, const sk_rule *rule, sk_slice name, const sk_series *series,
                              sk_series_memory *memory)
{
    sk_value row;
    bool is_unknown = sk_rule_row_get(keyspace_of(look), SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = name), &row);
    uint64_t since_ms = is_unknown ? (uint64_t)sk_double_of(row.meta) : memory->heard_ms;
    if (may_have_returned(look, series, since_ms)) return;
    memory->heard_ms = sk_min(memory->heard_ms, since_ms);
    memory->stranding.is_stranded =
        is_unknown || sk_rule_row_exists(keyspace_of(look), SK_RULE_ROW(STALE, .id = rule->id, .name = name));
}

static bool tells_of_following(sk_look *look, const sk_rule *rule, sk_slice key)
{
    sk_value row;
    return sk_rule_row_get(keyspace_of(look),
                           SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = sk_look_name_clock_alarm(look, key)), &row) &&
           sk_glob_match(sk_slice_text("* " SK_FOLLOWS_CLOCK "*"), row.bytes, false);
}

// Nor can it tell a clock's readings from a forecast. They are readings if the last leader has followed them, or has
// found the series unknown while their times went by. A forecast may be so after a gap, or just after a late upload.
static void inherit_clock(sk_look *look, const sk_rule *rule, sk_watched_input *input, sk_slice name,
                          const sk_series *series)
{
    sk_value row;
    bool is_unknown = sk_rule_row_get(keyspace_of(look), SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = name), &row);
    uint64_t since_ms = is_unknown ? (uint64_t)sk_double_of(row.meta) : look->wall_ms;
    bool is_ahead = series->newest.time > look->wall_ms + SK_RULE_NEAR_MS;
    bool were_passed_over = is_ahead && !sk_has_slots(series) && since_ms + SK_RULE_NEAR_MS < look->wall_ms &&
                            sk_series_count(series, since_ms + SK_RULE_NEAR_MS, look->wall_ms) > 1;
    if (!were_passed_over && !tells_of_following(look, rule, input->key)) return;
    if (is_unknown) input->memory.heard_ms = sk_min(input->memory.heard_ms, since_ms);
    input->memory.future = (sk_series_future){.newest = input->memory.newest, .is_inherited = true};
}

// A step back of the date makes no reading younger, or a rule that is blind would switch by a dead sensor's last one.
static void age_by_step(const sk_look *look, const sk_rule *rule, sk_slice name, sk_series_memory *memory)
{
    sk_outage latest = sk_outage_latest(keyspace_of(look));
    if (sk_rule_keeps_truth(rule, look->space->env->level) && latest.step_ms <= -SK_LEAP_MIN_MS &&
        memory->newest <= latest.now_ms + SK_RULE_AHEAD_MS &&
        sk_rule_row_exists(keyspace_of(look), SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = name)))
        memory->heard_ms = sk_rule_later(sk_minus(memory->heard_ms, (uint64_t)-latest.step_ms), 1);
}

void sk_look_at_input(sk_look *look, const sk_rule *rule, sk_watched_input *input, sk_slice name, uint64_t heard_ms,
                      sk_rule_input how)
{
    const sk_keyspace *keyspace = sk_keyspace_of(sk_spaces_find(look->space->all, input->space)->machine);
    sk_reading_route route = sk_reading_route_of_series(&look->hearing, how.series);
    uint64_t newest = how.series->newest.time;
    bool was_wrong = sk_hearing_is_wrong_date(&look->hearing, keyspace, newest);
    how.keyspace = keyspace;
    how.key = input->key;
    how.had_run_out = was_wrong && had_run_out(look, keyspace, input, newest);
    input->memory = recall(look, keyspace, input, how.series);
    if (was_wrong && how.reach_ms && !input->wall_ms) inherit_stranding(look, rule, name, how.series, &input->memory);
    if (!was_wrong && how.reads_present && !input->wall_ms) inherit_clock(look, rule, input, name, how.series);
    if (!input->wall_ms) age_by_step(look, rule, name, &input->memory);
    if (heard_ms) input->memory.heard_ms = heard_ms;
    count_wait(look, &route, input);
    bool had_pace = input->memory.pace_ms;
    how.memory = &input->memory;
    how.lookback_ms = sk_look_lookback(look, input->space);
    how.unread_ms = sk_series_unread_since(keyspace, input->key, how.series);
    bool goes_by_arrival = input->guess.has_offset || sk_rule_keeps_truth(rule, look->space->env->level);
    if (keyspace && (was_wrong || goes_by_arrival)) {
        sk_outranked outranked = outranked_of(look, keyspace, input->key, how.series);
        if (sk_is_outranked(&outranked, newest)) how.present_time = outranked.present;
        // A gateway's reading has the time of its arrival, so it lies ahead only if the site's clock was set back.
        else if (goes_by_arrival && newest > look->wall_ms && sk_stamp_of_newest(keyspace, input->key, how.series))
            how.present_time = newest;
    }
    how.has_wrong_date = has_wrong_date(look, keyspace, input->key, how.series, newest);
    if (input->guess.present_time) how.present_time = input->guess.present_time;
    bool has_row =
        name.size && sk_rule_row_exists(keyspace_of(look), SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = name));
    how.was_unknown = has_row || input->verdict.knowledge != SK_KNOWN;
    sk_input_verdict verdict = sk_rule_judge_input(&look->hearing, rule, &how, &route);
    if (!had_pace && input->memory.pace_ms) look->work += 8 * SUBJECT_WORK;

    bool may_tell = sk_rule_tells_unknown(rule) && !route.is_disabled, has_alarm = may_tell && name.size;
    bool is_unknown = has_alarm && !is_known(&verdict, how.series) && (verdict.knowledge > SK_WAITS || has_row);
    bool is_other = verdict.knowledge != input->verdict.knowledge || verdict.reason != input->verdict.reason;
    bool has_returned = verdict.knowledge == SK_KNOWN && input->verdict.knowledge != SK_KNOWN;
    if (has_alarm && look->is_survey) report_input(look, rule, name, verdict, how.series, &route);
    else if (!look->is_survey && is_unknown != input->is_unknown) sk_look_needs(look, SK_SURVEY_NOW);
    else if (!look->is_survey && (input->is_idle || has_returned || (is_unknown && is_other)))
        sk_look_needs(look, SK_SURVEY_SOON);
    input->verdict = verdict;
    input->is_unknown = is_unknown;
    input->is_idle = false;
    bool is_reported = has_alarm && verdict.knowledge == SK_WAITS && is_alarmed(look, rule, name, SK_ALARM_ACTIVE);
    uint64_t next_ms = sk_min(verdict.next_ms, has_alarm ? vouch_for_wait(look, &verdict, is_reported) : SK_RULE_NEVER);
    next_ms = sk_min(next_ms, sk_look_at_passed_over(look, rule, input, &how, may_tell, name));
    note_judged(look, input, sk_min(next_ms, rule->watches == SK_RULE_QUERY ? verdict.until_ms : SK_RULE_NEVER));
}

void sk_look_at_staleness(sk_look *look, const sk_rule *rule, sk_watched_input *input, sk_slice name)
{
    if (!input->is_stale) input->stale_since_ms = 0;
    if (!input->is_stale || !sk_rule_tells_unknown(rule)) return;
    if (!input->stale_since_ms) input->stale_since_ms = look->clock_ms;
    if (input->stale_since_ms + SK_STALE_SETTLES_MS + rule->unknown_ms <= look->clock_ms)
        sk_look_note_unseen(look, input, name);
    else sk_look_needs(look, SK_SURVEY_SOON);
}

void sk_look_at_outdating(sk_look *look, const sk_rule *rule, sk_watched_input *input, sk_slice name,
                          const sk_series *series, bool is_unjudged)
{
    const sk_keyspace *keyspace = keyspace_of(look);
    const sk_input_verdict *verdict = &input->verdict;
    bool was_outdated = input->is_outdated;
    input->is_outdated = false;
    if (!look->back_ms || !series->filled || !sk_subject_is_outdated(keyspace, rule, name)) return;
    sk_rule_input how = {series, .lookback_ms = sk_look_lookback(look, input->space)};
    how.has_wrong_date = has_wrong_date(look, keyspace, input->key, series, verdict->reading.time);
    bool is_heard = verdict->knowledge == SK_KNOWN && verdict->since_ms >= look->back_ms && !input->is_stale;
    bool awaits_for = rule->watches == SK_RULE_SERIES && sk_look_awaits_for(look, name);
    input->is_outdated = (!is_heard || is_unjudged) &&
                         (awaits_for || sk_darkness_has_outlasted(keyspace, rule, &how, verdict->reading.time));
    if (input->is_outdated && is_heard) sk_look_needs(look, SK_SURVEY_SOON);
    if (input->is_outdated && look->is_survey)
        (void)sk_findings_add(look->findings, keyspace, &(sk_finding){true, name, .kind = SK_FOUND_OUTDATED});
    if (was_outdated && !input->is_outdated && !look->is_survey) sk_look_needs(look, SK_SURVEY_NOW);
}

static bool is_reported_unknown(const sk_look *look, const sk_rule *rule, sk_slice name)
{
    return sk_rule_row_exists(keyspace_of(look), SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = name));
}

void sk_look_at_zeros(sk_look *look, const sk_rule *rule, sk_watched_input *input, sk_slice name,
                      const sk_series *series)
{
    bool warns = false, has_warned = input->zeros.warns;
    const sk_keyspace *keyspace = sk_keyspace_of(sk_spaces_find(look->space->all, input->space)->machine);
    sk_sample last = series->newest;
    if (keyspace) sk_wrong_date_last(keyspace, input->key, series, look->wall_ms, &last);
    if (last.value != 0 && !isnan(last.value)) {
        input->zeros = (sk_input_zeros){0};
    } else if (series->description.size && sk_rule_tells_unknown(rule) && look->space->env->level >= SK_LEVEL_6) {
        sk_buffer_set(&look->text, sk_slice_text(SK_SUBJECT_ZEROS));
        sk_buffer_append_slice(&look->text, input->key);
        sk_slice subject = sk_buffer_slice(&look->text);
        bool has_alarm = is_reported_unknown(look, rule, subject);
        warns = (has_alarm || !is_reported_unknown(look, rule, name)) &&
                sk_zeros_are_suspect(&input->zeros, series, last, has_alarm, &look->work) &&
                !sk_reading_route_of_series(&look->hearing, series).is_disabled;
        if (warns && look->is_survey)
            sk_look_complain(look, rule, subject,
                             "sees no use, since a meter has fallen to 0 and stays there. If it has only restarted, "
                             "declare that with skein series set --falls restart. Check ",
                             input->key);
    }
    input->zeros.warns = warns;
    if (warns != has_warned && !look->is_survey) sk_look_needs(look, SK_SURVEY_SOON);
}

bool sk_look_series(const sk_look *look, const sk_watched_input *input, sk_series_store *room, sk_series *out)
{
    if (input->space == look->space->id) return sk_series_get(&look->store, input->key, out);
    const sk_space *space = sk_spaces_find(look->space->all, input->space);
    sk_command_context context;
    if (!space || space->closing || sk_space_is_loading(space)) return false;
    sk_space_context(space, 2, &context);
    return sk_machine_series(space->machine, &context, room) && sk_series_get(room, input->key, out);
}

sk_sample sk_look_last_valid(const sk_look *look, const sk_watched_input *input, uint64_t until)
{
    sk_series_store store;
    sk_series series;
    sk_rule_readings room;
    sk_series_reader reader;
    sk_sample sample, none = {0, NAN};
    if (!sk_look_series(look, input, &store, &series)) return none;
    sk_series_reader_init(&reader, sk_rule_readings_of(&room, look->rule, &series));
    return sk_rule_last_valid(&reader, look->rule, until, &sample) ? sample : none;
}

bool sk_look_has_room_for_rows(const sk_look *look, const sk_rule *rule)
{
    const sk_keyspace *keyspace = keyspace_of(look);
    uint64_t max = keyspace->limits.memory_max;
    if (!max || rule->texts[SK_RULE_DEVICE].size || look->inputs->by_group.tree.count <= SK_LOOK_FEW_INPUTS)
        return true;
    return sk_rule_table(keyspace)->bytes < max / 8 && sk_keyspace_bytes(keyspace) < max - max / 4;
}

bool sk_look_is_barred(const sk_look *look, const sk_watched_input *input)
{
    return look->space->env->level >= SK_LEVEL_6 &&
           !sk_rule_user_may_read(look->space, look->user, input->space, input->key);
}

static sk_slice name_barred(sk_look *look, sk_slice key)
{
    sk_buffer_set(&look->text, sk_slice_text(SK_SUBJECT_BARRED));
    sk_buffer_append_slice(&look->text, key);
    return sk_buffer_slice(&look->text);
}

void sk_look_note_barred(sk_look *look, const sk_rule *rule, sk_slice key)
{
    if (look->is_survey)
        sk_look_complain(look, rule, name_barred(look, key), "has a user who may no longer read ", key);
}

// Ends a barred series' alarm. If it were dropped like a removed series' alarm, the rule's end would switch nothing.
void sk_look_note_readable(sk_look *look, sk_slice key)
{
    if (look->is_survey && look->user != SK_USER_NODE) add_known(look, name_barred(look, key));
}

bool sk_look_back(sk_look *look, const sk_rule *rule, const sk_watched_input *input, uint64_t time, sk_sample *out)
{
    sk_series_store room;
    sk_series series;
    look->work += SUBJECT_WORK;
    if (sk_look_is_barred(look, input) || !sk_look_series(look, input, &room, &series)) return false;
    sk_rule_input how = {&series, .lookback_ms = sk_look_lookback(look, input->space), .key = input->key};
    sk_series_value value = sk_rule_value_at(&look->hearing, rule, &how, time);
    *out = (sk_sample){value.time, value.value};
    return sk_series_value_holds(&value) || (value.time == time && !isnan(value.value));
}

// ---- The series of a plain rule ----

// A valid reading may shorten the observed hold, but not below the lookback.
static sk_ns safe_until(const sk_look *look, const sk_rule *rule, const sk_watched_input *input)
{
    const sk_input_verdict *verdict = &input->verdict;
    if (!verdict->holds || verdict->reason != SK_IS_SILENT || input->is_unknown || input->is_outdated ||
        input->warns_of_clock || rule->has_range)
        return 0;
    uint64_t until_ms = sk_min(verdict->since_ms + look->lookback_ms, verdict->until_ms);
    return look->space->env->now + sk_min(sk_minus(until_ms, look->wall_ms), SLEEP_MAX_MS) * SK_MS;
}

// No window of readings since the power cut has closed yet. Under a guess the first windows also have older ones,
// but a rule that only starts begins only if the new ones bear it out (state/seam.h).
static bool awaits_window(const sk_look *look, const sk_rule *rule, sk_slice key, const sk_series *series)
{
    sk_series_reader reader;
    sk_sample first;
    if (!look->back_ms || !rule->window_ms) return false;
    sk_series_reader_init(&reader, series);
    uint64_t time = sk_series_first_from(&reader, look->back_ms, &first) ? first.time : look->back_ms;
    uint64_t began_ms = sk_rule_holds_since(keyspace_of(look), rule->id, key);
    bool has_held = began_ms ? began_ms < look->back_ms
                             : sk_rule_row_exists(keyspace_of(look), SK_RULE_ROW(FIRING, .id = rule->id, .name = key));
    if (!sk_site_time_is_sure(keyspace_of(look)) && (has_held || !sk_rule_only_starts(rule)))
        time = sk_rule_later(time, look->back_ms + rule->window_ms - 1);
    return look->wall_ms <= sk_rule_window_due(rule, sk_rule_first_end(rule, time), series->newest.time);
}

// The series is back after more than a window, but the rule has judged none with its new readings yet.
static bool has_only_old_windows(const sk_look *look, const sk_rule *rule, sk_slice key, const sk_rule_track *track,
                                 const sk_series *series)
{
    sk_value row;
    sk_series_reader reader;
    sk_sample first;
    if (!rule->window_ms || !sk_rule_row_get(keyspace_of(look), SK_RULE_ROW(UNSEEN, .id = rule->id, .name = key), &row))
        return false;
    uint64_t silent_ms = (uint64_t)sk_double_of(row.meta) + SK_RULE_NEAR_MS;
    sk_series_reader_init(&reader, series);
    return sk_series_first_from(&reader, silent_ms, &first) && first.time > silent_ms + rule->window_ms &&
           first.time <= look->wall_ms + SK_RULE_NEAR_MS && track->next <= sk_rule_first_end(rule, first.time);
}

// An alarm for the unknown ends when the gateway or the sensor is back. A switch has to wait for the rule's new result.
static void note_unseen(sk_look *look, const sk_rule *rule, const sk_watched_input *input, const sk_rule_track *track,
                        const sk_series *series)
{
    const sk_keyspace *keyspace = keyspace_of(look);
    bool switches = rule->threshold && sk_rule_keeps_truth(rule, look->space->env->level);
    if (!switches && !(track->flags & SK_TRACK_FIRING)) return;
    sk_finding unseen = {true, input->key, .value = (double)input->verdict.since_ms, .kind = SK_FOUND_UNSEEN};
    bool lags = switches && !input->is_unknown && has_only_old_windows(look, rule, input->key, track, series);
    if (lags) sk_look_needs(look, SK_SURVEY_SOON);
    if (input->is_unknown) (void)sk_findings_add(look->findings, keyspace, &unseen);
    else if (lags || input->verdict.knowledge == SK_WAITS)
        (void)sk_findings_keep(look->findings, keyspace, unseen.kind, input->key);
}

static void look_at_track(sk_look *look, const sk_rule *rule, sk_watched_input *input)
{
    const sk_keyspace *keyspace = keyspace_of(look);
    sk_slice key = input->key;
    sk_series series;
    sk_rule_track track;
    bool is_barred = sk_rule_row_exists(keyspace, SK_RULE_ROW(INPUT, .id = rule->id, .name = key));
    bool exists = sk_rule_track_get(keyspace, rule->id, key, &track) && !(track.flags & SK_TRACK_GONE) &&
                  sk_series_get(&look->store, key, &series);
    bool is_watched = exists && sk_rule_user_may_read(look->space, look->user, look->space->id, key);
    if (look->is_survey && exists && (is_watched || is_barred) && sk_rule_gets_remark_rows(rule)) {
        sk_remark_check_add(&look->remarks, keyspace, rule, key, &series);
        if (rule->has_device_labels) sk_kind_check_note(&look->kinds, sk_labels_own_device(series.labels));
    }
    look->has_matched |= is_watched || is_barred;
    look->has_live_series |= is_barred;
    if (is_barred) sk_look_note_barred(look, rule, key);
    if (!is_watched || sk_series_retired_since(keyspace, key, &series)) {
        sk_look_past_input(look, input);
        return;
    }
    look->has_live_series = true;
    sk_look_note_readable(look, key);
    if (look->is_survey) sk_unit_check_add(&look->units, 0, sk_limit_of_plain_rule(rule), key, &series);
    // Only valid readings move the time at which the series falls silent.
    uint64_t arrived = track.written_at;
    if (rule->idle_ms && track.silent_at && track.silent_at != SK_RULE_NEVER)
        arrived = sk_min(arrived, sk_minus(track.silent_at, rule->idle_ms));
    // A late reading must not bring a dead sensor's last value back to life.
    if (track.written < track.seen && !rule->idle_ms && sk_rule_keeps_truth(rule, look->space->env->level) &&
        sk_rule_row_exists(keyspace, SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = key)))
        arrived = 0;
    sk_stamping_follow(look->space, input, keyspace, &series, false);
    sk_look_shift(look, -input->lag_ms);
    uint64_t heard_ms = arrived ? sk_minus(look->wall_ms, sk_minus(look->clock_ms, arrived)) : 0;
    bool holds_cut_out = (track.flags & SK_TRACK_FIRING) && sk_rule_cuts_out(rule);
    sk_look_at_input(look, rule, input, key, heard_ms, (sk_rule_input){&series, .holds_cut_out = holds_cut_out});
    bool takes_range = rule->window_ms && rule->aggregator == SK_AGGREGATE_RANGE && rule->threshold != SK_RULE_STILL;
    if (rule->of_change || takes_range) sk_look_at_zeros(look, rule, input, key, &series);
    input->is_stale = track.flags & SK_TRACK_STALE;
    sk_look_at_staleness(look, rule, input, key);
    bool is_late = track.written < sk_min(track.seen, look->back_ms);
    sk_look_at_outdating(look, rule, input, key, &series, is_late || awaits_window(look, rule, key, &series));
    input->safe_until = safe_until(look, rule, input);
    sk_look_shift(look, input->lag_ms);
    if (look->is_survey) note_unseen(look, rule, input, &track, &series);
}

static void look_at_due_tracks(sk_look *look, const sk_rule *rule)
{
    for (sk_watched_input *input; look->work < SK_LOOK_SLICE_WORK && (input = sk_inputs_earliest(look->inputs)) &&
                                  input->due <= look->space->env->now;)
        look_at_track(look, rule, input);
}

static const char *why_unmatched(const sk_rule *rule)
{
    if (!sk_rule_misses_device_labels(rule)) return "matches no series";
    return "matches no series: it sees only stored labels, and not the kind, place or name of devices";
}

static void complain_of_tracks(sk_look *look, const sk_rule *rule)
{
    const sk_remark_check *check = &look->remarks;
    bool is_short = sk_rule_is_short(keyspace_of(look), rule),
         has_told = is_short || (!look->has_matched && !sk_look_is_scanning(look, rule));
    if (has_told)
        sk_look_complain(look, rule, SK_SUBJECT_RULE, is_short ? SK_RULE_IS_SHORT : why_unmatched(rule), (sk_slice){0});
    if (look->space->env->level < SK_LEVEL_6) return;
    if (check->alternatives.missing && !sk_look_is_scanning(look, rule) && !is_short) {
        sk_buffer_clear(&look->text);
        sk_alternatives_append_remark(&check->alternatives, check->selector, &look->text);
        sk_look_remark(look, rule, sk_buffer_slice(&look->text), SK_SUBJECT_PART, &has_told);
    }
    if (check->retention.size)
        sk_look_remark(look, rule, sk_buffer_slice(&check->retention), SK_SUBJECT_RETENTION, &(bool){false});
    sk_look_end_remarks(look, rule, has_told);
}

static bool look_at_tracks(sk_look *look, const sk_rule *rule)
{
    const sk_rule_row *tracks = SK_RULE_ROW(TRACK, .id = rule->id);
    sk_slice key = sk_buffer_slice(&look->cursor);
    bool more = true;
    while (look->work < SK_LOOK_SLICE_WORK &&
           (more = sk_rule_row_after(keyspace_of(look), tracks, key, &key, &(sk_value){0}))) {
        sk_watched_input wanted = {sk_hash64(0, key.data, key.size), key, .space = look->space->id};
        look_at_track(look, rule, sk_inputs_take(look->inputs, &wanted));
    }
    if (more) sk_buffer_set(&look->cursor, key);
    else sk_inputs_remove_unfound(look->inputs, NULL, NULL);
    return !more;
}

static bool survey_series(sk_look *look, const sk_rule *rule)
{
    if (!look->has_all_tracks) look->has_all_tracks = look_at_tracks(look, rule);
    if (!look->has_all_tracks) return false;
    const sk_expr *selector = look->remarks.selector; // NULL if the rule has no series, which is an alarm already
    bool checks_kinds = look->space->env->level >= SK_LEVEL_6 && rule->has_device_labels && selector &&
                        !sk_look_is_scanning(look, rule) && !sk_rule_is_short(keyspace_of(look), rule);
    while (checks_kinds && sk_kind_check_step(&look->kinds, &look->hearing, selector, look->findings, &look->work))
        if (look->work >= SK_LOOK_SLICE_WORK) return false;
    if (look->has_matched && !look->has_live_series) sk_look_note_all_retired(look);
    complain_of_tracks(look, rule);
    return true;
}

// ---- Devices ----

static void miss_device(sk_look *look, const sk_reading_route *route, bool loops)
{
    sk_device_explain_absence(&look->hearing, route, loops, &look->text);
    add_unknown(look, route->device, route->presence.since_ms);
}

// A step sees by itself that a device is lost, unless a gateway may be the cause.
static void look_at_device(sk_look *look, const sk_rule *rule, sk_slice id)
{
    sk_slice kind = rule->texts[SK_RULE_SOURCE];
    sk_reading_route route = sk_reading_route_of_device(&look->hearing, id);
    sk_device device;
    if (!route.device.size || route.is_disabled || !sk_device_get(keyspace_of(look), id, &device) ||
        (kind.size && !sk_slice_equal(kind, device.fields[SK_DEVICE_KIND])))
        return;
    uint64_t loop_ms = sk_device_loops_at(&look->hearing, rule, &route, look->clock_ms);
    if (loop_ms <= look->wall_ms) {
        miss_device(look, &route, true);
        return;
    }
    look->next_ms = sk_min(look->next_ms, loop_ms);
    if (look->stage == SK_LOOK_AT_UNHEARD && route.presence.state) return; // it is online, or an earlier stage had it
    bool is_lost = route.presence.state == SK_PRESENCE_LOST, has_alarm = is_alarmed(look, rule, id, SK_ALARM_ACTIVE);
    if (is_lost && !sk_gateway_of(keyspace_of(look), id, &device).size) return;
    uint64_t from_ms = route.presence.since_ms, wait_ms = (uint64_t)sk_device_every_s(&device) * 2500;
    uint64_t latest_ms = !has_alarm ? sk_device_wait_ends_by(&look->hearing, &route, from_ms, wait_ms) : 0;
    // An outage must not begin FOR anew.
    bool is_overdue =
        has_alarm || (is_lost ? latest_ms <= look->wall_ms : is_alarmed(look, rule, id, SK_ALARM_WAITING));
    if (is_overdue || route.broken.size) route.since_ms = 0;
    uint64_t due_ms =
        !is_lost && route.presence.state ? sk_device_away_at(&look->hearing, rule, &route, &look->work) : 0;
    if (!route.presence.state) due_ms = sk_device_unheard_at(&look->hearing, rule, &route, look->clock_ms);
    // The device has its period to show itself after its gateway's return.
    if (is_lost && from_ms < route.since_ms)
        due_ms = sk_min(latest_ms, route.since_ms + sk_hearing_wait_left_ms(&look->hearing, &route, from_ms, wait_ms));
    if (due_ms > look->wall_ms) {
        sk_input_verdict wait = {.knowledge = SK_WAITS, .since_ms = from_ms, .next_ms = due_ms};
        look->next_ms = sk_min(look->next_ms, sk_min(due_ms, vouch_for_wait(look, &wait, false)));
        return;
    }
    bool is_own = is_overdue && latest_ms <= look->wall_ms;
    if (!is_own && route.broken.size && sk_broken_links_count(&look->links, &route, sk_rule_later(from_ms, 1))) return;
    size_t begun = look->findings->begun[SK_FOUND_UNKNOWN];
    bool has_room = route.presence.state || sk_rule_has_room_for_unheard(&look->hearing, rule, id, begun);
    look->has_held_back |= !has_room;
    if (has_room) miss_device(look, &route, false);
}

static bool look_at_devices(sk_look *look, const sk_rule *rule)
{
    sk_slice term = sk_presence_term(look->stage == SK_LOOK_AT_OFFLINE ? SK_PRESENCE_OFFLINE : SK_PRESENCE_LOST);
    sk_slice id = sk_buffer_slice(&look->cursor);
    sk_device_key row =
        look->stage == SK_LOOK_AT_UNHEARD ? *SK_DEVICE_KEY(UNHEARD, id) : *SK_DEVICE_IN(INDEX, term, id);
    bool more = true;
    for (; look->work < SK_LOOK_SLICE_WORK && (more = sk_device_row_after(keyspace_of(look), &row, &id, NULL));
         row.name = id) {
        look_at_device(look, rule, id);
        look->work += SUBJECT_WORK;
    }
    sk_buffer_set(&look->cursor, more ? id : (sk_slice){0});
    if (more || look->stage == SK_LOOK_AT_UNHEARD) return !more;
    look->stage++;
    return false;
}

// ---- All subjects ----

bool sk_look_slice(sk_look *look, const sk_rule *rule)
{
    if (look->is_survey)
        return rule->watches == SK_RULE_DEVICES ? look_at_devices(look, rule) : survey_series(look, rule);
    look_at_due_tracks(look, rule);
    return true;
}

// A link, or the rule itself, is known again as soon as nothing is wrong with it.
static void add_whole_links(sk_look *look, const sk_rule *rule)
{
    const sk_rule_row *rows = SK_RULE_ROW(UNKNOWN, .id = rule->id);
    sk_slice name;
    for (uint64_t i = 0; sk_rule_row_at(keyspace_of(look), rows, i, &name, &(sk_value){0}); i++) {
        sk_presence presence = sk_reading_route_of_device(&look->hearing, name).presence;
        bool is_back = presence.state == SK_PRESENCE_ONLINE || presence.state == SK_PRESENCE_SLEEPING;
        if (is_back || sk_slice_equal(name, SK_SUBJECT_RULE) || sk_slice_equal(name, SK_SUBJECT_SPACE) ||
            sk_subject_only_warns(name))
            add_known(look, name);
    }
}

void sk_look_end(sk_look *look, const sk_rule *rule)
{
    sk_broken_links_report(&look->links, keyspace_of(look), rule, look->findings);
    if (look->units.complaint.size && look->space->env->level >= SK_LEVEL_6)
        sk_look_complain(look, rule, SK_SUBJECT_UNITS, "", sk_buffer_slice(&look->units.complaint));
    if (look->has_held_back)
        sk_look_complain(look, rule, SK_SUBJECT_UNHEARD,
                         "has more silent devices than it reports one by one: see skein device list presence unknown",
                         (sk_slice){0});
    add_whole_links(look, rule);
    sk_findings_end_unknown(look->findings, keyspace_of(look));
    sk_findings_end(look->findings, keyspace_of(look), SK_FOUND_OUTDATED);
}
