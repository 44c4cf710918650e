#include "site/rules/node/results.h"

#include "base/numbers.h"
#include "promql/clashes.h"
#include "site/rules/node/low_counts.h"
#include "site/rules/node/unjudged.h"
#include "site/rules/state/inherited.h"
#include "site/rules/state/stale.h"
#include "site/rules/state/starts.h"
#include "wire/codec.h"

enum { RESULT_WORK = 64, BACKLOG_WAIT_MS = 5 * 60 * 1000 };

static const sk_keyspace *keyspace_of(const sk_result_diff *self)
{
    return sk_keyspace_of(self->look->space->machine);
}

// Whether no label but the name has different values in the two sets.
static bool labels_agree(sk_slice one, sk_slice other)
{
    for (sk_slice name, value; sk_label_set_next(&one, &name, &value);) {
        sk_slice its = sk_label_set_get(other, name);
        if (its.size && !sk_slice_equal(its, value) && !sk_slice_equal(name, SK_METRIC_NAME)) return false;
    }
    return true;
}

static bool has_clash(const sk_result_diff *self, sk_slice set)
{
    self->look->work += self->clashes.size / RESULT_WORK;
    for (sk_slice rest = sk_buffer_slice(&self->clashes), group; sk_clashes_next(&rest, &group);) {
        if (labels_agree(set, group)) return true;
    }
    return false;
}

static bool is_among(const sk_result_diff *self, const sk_ordered *set, const sk_held_result *result)
{
    return sk_ordered_get(set, sk_held_key(self->moment.group, sk_buffer_slice(&result->name)), NULL, 0);
}

// Whether the result's end has to wait (G3 and G6 of gaps.h, B1 of bridges.h, state/last_stamped.h).
static bool is_withheld(const sk_result_diff *self, const sk_held_result *result, const sk_result_doubts *doubts)
{
    if (is_among(self, &self->results->bridged, result)) return true;
    uint64_t held_ms = result->on_paper ? 0 : result->given_ms;
    return self->values->gaps.protects && ((doubts->flags & SK_DOUBT_UPLOAD) ||
                                           !sk_evidence_witnesses_end(&doubts->evidence, held_ms, self->look->wall_ms));
}

// G2 of gaps.h: it stays for a missing input whose last value does not give it.
static bool lacks_ground(const sk_result_diff *self, const sk_held_result *result, sk_result_doubts doubts)
{
    return self->values->gaps.protects && (self->trials & SK_TRIAL_LEVELS) && (doubts.flags & SK_DOUBT_UNFILLED) &&
           !is_among(self, &self->results->levels, result);
}

// E4 of state/evidence.h. A new leader counts anew, but leaves blind what is so.
static void mark_withheld(sk_result_diff *self, const sk_held_result *result, const sk_evidence *evidence)
{
    sk_findings *findings = self->look->findings;
    // For a series with a single reading it is 1, which is no time.
    uint64_t silent_since_ms =
        evidence->heard_ms > 1 && evidence->heard_ms <= result->given_ms ? evidence->heard_ms : 0;
    sk_finding mark = {true, sk_buffer_slice(&result->name), .value = (double)silent_since_ms, .kind = SK_FOUND_UNSEEN};
    if (result->given_ms + sk_evidence_patience(evidence, self->values->gaps.grace_ms) <= self->look->wall_ms)
        (void)sk_findings_add(findings, keyspace_of(self), &mark);
    else (void)sk_findings_keep(findings, keyspace_of(self), mark.kind, mark.name);
}

static bool starts_by_old(const sk_result_diff *self, sk_result_doubts doubts, bool is_given, bool ends)
{
    if (self->values->gaps.releases) return ends && (doubts.flags & SK_DOUBT_OLD);
    return !ends && (doubts.flags & (is_given ? SK_DOUBT_OLD : SK_DOUBT_OLD | SK_DOUBT_WAS_OLD));
}

static sk_low_counts low_counts_of(sk_result_diff *self, const sk_held_result *result, sk_result_doubts doubts)
{
    if (!(doubts.flags & SK_DOUBT_MISSING) || self->values->gaps.protects) return (sk_low_counts){0};
    return sk_low_counts_behind(&self->low_counts, self->values, self->look, self->moment.group,
                                sk_buffer_slice(&result->set));
}

// Whether the first word starts something that a dead sensor must not keep running. A siren must sound.
static bool starts_machine(const sk_result_diff *self)
{
    const sk_rule *rule = self->look->rule;
    return (self->values->gaps.only_starts || sk_rule_rests_stopped(rule)) &&
           sk_start_waits(sk_look_site(self->look), rule, true, SK_STALE_FOR_GOOD_MS);
}

// G5 of gaps.h, for a result that ends. The trial cannot show this for a window, nor for a result that is not given.
static bool stops_beside_stale(const sk_result_diff *self, sk_result_doubts doubts)
{
    bool has_outlasted = (doubts.flags & (SK_DOUBT_STALE | SK_DOUBT_STALE_NEWS)) == SK_DOUBT_STALE;
    return has_outlasted && (doubts.flags & SK_DOUBT_FRESH) && !self->is_past && !self->values->gaps.protects &&
           starts_machine(self);
}

// The marks come before the result's own finding, so that no step sees the finding without them. Returns whether the
// known inputs decide the result, so that it needs no mark as unseen.
static bool mark_doubts(sk_result_diff *self, sk_held_result *result, sk_result_doubts doubts, bool ends)
{
    sk_findings *findings = self->look->findings;
    sk_finding mark = {true, sk_buffer_slice(&result->name), .kind = SK_FOUND_STALE};
    bool switches = self->values->gaps.switches;
    bool is_given = result->evaluation == self->results->evaluations, is_live = doubts.flags & SK_DOUBT_LIVE;
    bool is_late = result->is_late || result->awaits_upload || result->has_run_out;
    mark.bytes = sk_slice_text(is_late ? "late" : "");
    mark.value = result->has_run_out;
    bool ends_by_old = ends && self->moment.input && self->moment.input->is_stale;
    bool is_fresh = result->is_fresh && (doubts.flags & SK_DOUBT_FRESH) && !ends_by_old; // G5
    is_fresh |= ends && !ends_by_old && stops_beside_stale(self, doubts);
    bool is_stale = (doubts.flags & SK_DOUBT_STALE) && !is_fresh;
    is_stale |= (doubts.flags & SK_DOUBT_UNORDERED) && !ends && !is_fresh;
    is_stale |= !is_fresh && starts_by_old(self, doubts, is_given, ends);
    result->is_old = (self->is_past || is_late || is_stale) && switches;
    if (result->is_old) (void)sk_findings_add(findings, keyspace_of(self), &mark);
    // A count sinks when its sensor has died, and a safe word says what to do then.
    if (is_given && self->look->rule->extras.safe.size && low_counts_of(self, result, doubts).need_the_dead)
        is_live &= !starts_machine(self);
    // What the known inputs give is true. Otherwise one dead probe would blind a cut-out on the hottest of several.
    if ((ends && switches) || (is_given && !self->values->is_lasting && (is_live || !switches))) return true;
    mark.bytes = sk_slice_text(is_given && is_live ? "live" : "");
    mark.kind = SK_FOUND_UNSEEN;
    mark.value = (double)doubts.overdue_since_ms;
    if (doubts.overdue_since_ms) (void)sk_findings_add(findings, keyspace_of(self), &mark);
    else if (!is_given && lacks_ground(self, result, doubts))
        mark_withheld(self, result, &(sk_evidence){.heard_ms = doubts.evidence.heard_ms}); // no reading is awaited
    else if (switches && !is_given && is_withheld(self, result, &doubts)) mark_withheld(self, result, &doubts.evidence);
    else if (doubts.flags & SK_DOUBT_MISSING) (void)sk_findings_keep(findings, keyspace_of(self), mark.kind, mark.name);
    return false;
}

static void unmark_unseen(const sk_result_diff *self, sk_slice name)
{
    sk_findings *findings = self->look->findings;
    if (sk_rule_row_exists(keyspace_of(self), SK_RULE_ROW(UNSEEN, .id = findings->rule, .name = name)))
        sk_findings_change(findings, &(sk_finding){.name = name, .kind = SK_FOUND_UNSEEN});
}

// Marks end with a survey. Those of an absence that is over must not make a doubt of a result that begins before then.
static void unmark_doubts(sk_result_diff *self, const sk_held_result *result, sk_result_doubts doubts)
{
    sk_findings *findings = self->look->findings;
    sk_slice name = sk_buffer_slice(&result->name);
    if (result->is_old) return;
    bool may_be_marked = (doubts.flags & SK_DOUBT_OLD) || // in this very look
                         sk_rule_row_exists(keyspace_of(self), SK_RULE_ROW(STALE, .id = findings->rule, .name = name));
    if ((doubts.flags & SK_DOUBT_FRESH) && may_be_marked)
        sk_findings_change(findings, &(sk_finding){.name = name, .kind = SK_FOUND_STALE});
    if (!(doubts.flags & (SK_DOUBT_MISSING | SK_DOUBT_STALE)) && !doubts.overdue_since_ms) unmark_unseen(self, name);
}

static uint64_t time_of(const sk_result_diff *self)
{
    return self->moment.time == SK_MOMENT_PRESENT ? 0 : self->moment.time;
}

static sk_finding finding_of(sk_result_diff *self, sk_slice set, double value)
{
    sk_finding_name_of(set, &self->name);
    sk_buffer_clear(&self->labels);
    for (sk_slice name, text; sk_label_set_next(&set, &name, &text);) {
        if (self->labels.size + name.size + text.size <= SK_FINDING_LABELS_MAX)
            sk_labels_add(&self->labels, name, text);
    }
    return (sk_finding){true, sk_buffer_slice(&self->name), sk_buffer_slice(&self->labels), value,
                        .time = time_of(self)};
}

static bool awaits_for(const sk_result_diff *self, sk_slice name)
{
    return self->results->for_ms && !sk_rule_holds_since(keyspace_of(self), self->look->findings->rule, name);
}

// H5 of downtime.h. A result that has lapsed or run out has told of it already, and must not be renewed.
static bool tells_death(const sk_result_diff *self, sk_ordered_key key, sk_slice set)
{
    sk_held_result *result;
    bool is_held = sk_ordered_get(&self->results->held, key, &result, sizeof(sk_held_result *));
    if (is_held && (result->has_lapsed || result->has_run_out)) return false;
    return sk_rule_values_doubts(self->values, set).flags & SK_DOUBT_DIED;
}

// G1 of gaps.h
static bool begins_by_last_values(const sk_result_diff *self)
{
    const sk_rule *rule = self->look->rule;
    enum sk_values_trial trial = self->values->trial;
    bool stops = trial == SK_TRIAL_FILLED ? sk_rule_holds_stopped(rule)
                                          : trial == SK_TRIAL_LEVELS && sk_rule_stops_urgently(rule);
    return stops && !self->is_past && sk_gaps_is_rule_new(keyspace_of(self), rule);
}

void sk_result_diff_add_tried(sk_result_diff *self, sk_slice set, double value, bool may_begin)
{
    sk_rule_results *results = self->results;
    sk_finding_name_of(set, &self->name);
    self->look->work += RESULT_WORK;
    sk_ordered_key key = sk_held_key(self->moment.group, sk_buffer_slice(&self->name));
    if (self->values->trial == SK_TRIAL_BRIDGED) {
        bool is_refuted = (self->trials & SK_TRIAL_PRESENT) && !sk_ordered_get(&results->present, key, NULL, 0); // B2
        if (is_refuted || awaits_for(self, sk_buffer_slice(&self->name))) return;
    }
    if (may_begin && begins_by_last_values(self)) {
        sk_write_u64(&self->results->by_last_values, sk_bits_of(value));
        sk_write_sized(&self->results->by_last_values, set);
    }
    if (self->values->trial == SK_TRIAL_DELETED) {
        if (may_begin || self->values->gaps.protects) sk_ordered_put(&results->undeleted, key, NULL, 0);
        if (sk_rule_values_lack_selector(self->values, set)) sk_result_diff_add(self, set, value, may_begin);
        return;
    }
    if (self->values->trial == SK_TRIAL_OUTAGE && tells_death(self, key, set))
        sk_result_diff_add(self, set, value, may_begin);
    if (self->values->trial == SK_TRIAL_OUTAGE && !may_begin) return;
    if (self->values->trial == SK_TRIAL_OUTAGE) sk_ordered_put(&results->heard, key, NULL, 0);
    else if (self->values->trial == SK_TRIAL_RUN_OUT) sk_ordered_put(&results->run_out, key, NULL, 0);
    else if (self->values->trial == SK_TRIAL_LEVELS) sk_ordered_put(&results->levels, key, NULL, 0);
    else if (self->values->trial & SK_TRIALS_OF_RETURN)
        sk_ordered_put(&results->unchanged, SK_ORDERED_KEY(key.first, key.second, self->values->trial), NULL, 0);
    else if (self->values->trial == SK_TRIAL_FILLED) sk_ordered_put(&results->filled, key, NULL, 0);
    else if (self->values->trial == SK_TRIAL_FRESH) sk_ordered_put(&results->fresh, key, NULL, 0);
    else if (self->values->trial == SK_TRIAL_RECENT) sk_ordered_put(&results->recent, key, NULL, 0);
    else if (self->values->trial == SK_TRIAL_PRESENT) sk_ordered_put(&results->present, key, NULL, 0);
    else if (self->values->trial & (SK_TRIAL_BRIDGED | SK_TRIAL_STAMPED))
        sk_ordered_put(&results->bridged, key, NULL, 0);
    else if (may_begin || sk_ordered_get(&results->held, key, &(sk_held_result *){0}, sizeof(sk_held_result *)))
        sk_ordered_put(self->values->trial == SK_TRIAL_RESUMED ? &results->resumed : &results->unvetoed, key, NULL, 0);
}

// Like the other marks, it comes before the result's own finding.
static void mark_outdated(const sk_result_diff *self, const sk_held_result *result, sk_result_doubts doubts)
{
    sk_finding mark = {true, sk_buffer_slice(&result->name), .kind = SK_FOUND_OUTDATED};
    // Under a guess its window still has the old readings when the sensor is back.
    bool needs_old =
        self->look->back_ms && (self->trials & SK_TRIAL_RESUMED) && !is_among(self, &self->results->resumed, result);
    needs_old |= (doubts.flags & SK_DOUBT_UNHEARD) && sk_look_awaits_for(self->look, mark.name);
    if (needs_old || ((doubts.flags & SK_DOUBT_OUTDATED) && !is_among(self, &self->results->recent, result)))
        (void)sk_findings_add(self->look->findings, keyspace_of(self), &mark);
}

// A result that begins only because an input has gone, is back or was corrected makes no edge (G4 of gaps.h).
static enum sk_truth_cause cause_of_beginning(const sk_result_diff *self, const sk_held_result *result,
                                              sk_result_doubts doubts)
{
    const sk_rule_results *results = self->results;
    if (results->has_gained_input || results->has_lost_input || (doubts.flags & SK_DOUBT_CORRECTED))
        return SK_BY_DEFINITION;
    bool has_held = (doubts.flags & SK_DOUBT_BACK) && is_among(self, &results->filled_before, result);
    if (result->needs_gap || has_held || (doubts.flags & (SK_DOUBT_GONE | SK_DOUBT_WAS_AWAY))) return SK_BY_GAP;
    return sk_evidence_cause_of_beginning(&doubts.evidence, self->look->wall_ms);
}

// Something other than readings may be why a result is no longer given.
static enum sk_truth_cause cause_on_paper(const sk_result_diff *self, sk_result_doubts doubts)
{
    if (self->results->has_lost_input && !time_of(self)) return SK_BY_REMOVAL;
    return doubts.flags & SK_DOUBT_CORRECTED ? SK_BY_DEFINITION : SK_BY_READING;
}

// Without this record, the reading for which the end waits would be taken for its cause.
static void remember_cause(const sk_result_diff *self, sk_held_result *result, sk_result_doubts doubts)
{
    if (result->on_paper || !(doubts.evidence.heard_ms || doubts.evidence.whole_ms)) return;
    bool is_redefined = sk_rule_wishing_get(keyspace_of(self), self->look->findings->rule).cause > SK_BY_REMOVAL;
    result->on_paper = is_redefined ? SK_BY_DEFINITION : cause_on_paper(self, doubts);
}

static enum sk_truth_cause cause_of_end(const sk_result_diff *self, const sk_held_result *result,
                                        sk_result_doubts doubts)
{
    if (cause_on_paper(self, doubts)) return cause_on_paper(self, doubts);
    if (result->on_paper) return result->on_paper;
    // A new leader cannot tell why a cut-out that it has never seen hold was waiting. A change of the rule may be why.
    bool has_waited = !result->evaluation && self->values->gaps.protects && doubts.evidence.heard_ms;
    if (result->needs_gap || has_waited || (doubts.flags & SK_DOUBT_WAS_AWAY)) return SK_BY_GAP;
    uint64_t began_ms = doubts.evidence.whole_ms ? sk_rule_holds_since(keyspace_of(self), self->look->findings->rule,
                                                                       sk_buffer_slice(&result->name))
                                                 : 0;
    return sk_evidence_cause_of_end(&doubts.evidence, began_ms, result->given_ms, self->look->wall_ms);
}

// The other results were judged for that time when it was the present.
static bool is_beside_replay(const sk_result_diff *self, sk_slice set)
{
    return self->values->replays && !(sk_rule_values_doubts(self->values, set).flags & SK_DOUBT_REPLAYED);
}

static void add_change(const sk_result_diff *self, sk_slice set, const sk_finding *finding)
{
    sk_backlog_before_change(self->results->backlog, self->values->condition, self->look, self->moment, set);
    sk_findings_change(self->look->findings, finding);
}

static void add_note(const sk_result_diff *self, const sk_held_result *result, sk_sample first)
{
    sk_finding note = {
        .name = sk_buffer_slice(&result->name), .value = first.value, .is_late = true, .time = first.time};
    add_change(self, sk_buffer_slice(&result->set), &note);
}

// Late moments change no result that the present holds, and may come newest first. So they are measured apart, and an
// alarm that only waits is told if they have outlasted FOR (site/rules/step/past.h). The row ends at `until`, or if that
// is not after it, with the next stored reading.
static void end_late_row(const sk_result_diff *self, sk_held_result *result, uint64_t until)
{
    uint64_t first = result->late_first.time, for_ms = self->results->for_ms;
    // An earlier moment says nothing of the row's end. So one that is still short begins again when its turn comes.
    if (result->late_last && result->late_last < first + for_ms && self->moment.time < first && self->moment.input) {
        uint64_t own_ms = sk_input_own_time(self->moment.input, first);
        sk_moments_add(self->results->backlog->moments, self->moment.input, own_ms, own_ms, true);
        result->late_next = 0;
    }
    if (until <= result->late_last) until = sk_rule_later(result->late_next, result->late_last + 1);
    uint64_t lasted_ms = sk_minus(until, first);
    bool joins = result->late_last > result->late_lapse && result->late_last + for_ms >= result->began_ms;
    if (joins && first < result->began_ms && !result->is_late) result->joined = result->late_first;
    if (result->late_last && lasted_ms > for_ms) add_note(self, result, result->late_first);
    result->late_last = result->late_next = 0;
}

// The rest of an excursion may have come earlier. So the readings that follow a row are judged again, until one ends it
// or it has outlasted FOR. A plain rule reads them in its series.
static void follow_late_row(const sk_result_diff *self, sk_held_result *result)
{
    sk_watched_input *input = self->moment.input;
    uint64_t next = self->moment.time, enough = result->late_first.time + self->results->for_ms;
    if (next != result->late_last) return;
    if (self->values->replays && next <= enough)
        sk_backlog_prolong(self->results->backlog, self->values->condition, self->look, self->moment,
                           sk_buffer_slice(&result->set));
    if (!input) return;
    next = sk_input_own_time(input, next);
    bool has_next = sk_moments_find_next(self->look, input, &next, input->verdict.reading.time + 1);
    result->late_next = has_next ? sk_input_site_time(input, next) : 0;
    if (has_next && result->late_next <= enough)
        sk_moments_add(self->results->backlog->moments, input, next, next, true);
}

// The moment gives the result.
static void extend_late_row(const sk_result_diff *self, sk_held_result *result, double value, bool may_begin)
{
    uint64_t time = self->moment.time, for_ms = self->results->for_ms;
    if (!for_ms) return;
    if (!self->moment.is_late) {
        if (result->late_last >= result->late_first.time + for_ms) end_late_row(self, result, 0); // the leader may die
        return;
    }
    bool begins_anew = may_begin && !self->values->replays && time > result->late_last + for_ms;
    if (begins_anew || time + for_ms < result->late_first.time) end_late_row(self, result, 0);
    if (!result->late_last && !may_begin) return;
    if (!result->late_last || time < result->late_first.time) result->late_first = (sk_sample){time, value};
    result->late_last = sk_rule_later(result->late_last, time);
    follow_late_row(self, result);
}

// The late moment does not give the result.
static void break_late_row(const sk_result_diff *self, sk_held_result *result)
{
    result->late_lapse = sk_rule_later(result->late_lapse, self->moment.time);
    if (self->moment.time > result->joined.time) result->joined.time = 0;
    end_late_row(self, result, self->moment.time);
}

// The result ends. A row that reaches its beginning has lasted until now.
static void join_late_row(const sk_result_diff *self, sk_held_result *result)
{
    end_late_row(self, result, 0);
    uint64_t lasted_ms = sk_minus(sk_min(self->moment.time, self->look->wall_ms), result->joined.time);
    if (result->joined.time && lasted_ms > self->results->for_ms) add_note(self, result, result->joined);
}

// A new leader cannot tell that step from a backlog's. It then rather trips a cut-out, and rather starts nothing.
static bool may_be_of_last_step(const sk_result_diff *self, const sk_held_result *result)
{
    const sk_rule_backlog *backlog = self->results->backlog;
    if (result->began_ms) return result->is_of_last_step;
    return backlog->step_ms && !backlog->moments && !self->values->replays && !self->values->gaps.protects;
}

// As sk_rule_write_renews_late does for a plain rule, for a result that a late reading has begun. Any moment that is not
// late takes it over, even one of a backlog or one without a reading, and no later moment can tell that it was late.
static bool renews_late(const sk_result_diff *self, const sk_finding *finding)
{
    return self->look->space->env->level >= SK_LEVEL_6 && !finding->is_late &&
           sk_alarm_is_acknowledged(keyspace_of(self), self->look->rule->id, SK_ALARM_VALUE, finding->name);
}

// Which inputs the result, which is given, rests on (G2, G4 and G5 of gaps.h).
static void note_grounds(const sk_result_diff *self, sk_held_result *result, sk_result_doubts doubts)
{
    const sk_rule_results *results = self->results;
    result->is_beside_gap = doubts.flags & SK_DOUBT_MISSING;
    // An input that is missing now may have given a result of the past.
    if (!self->is_past || result->is_beside_gap) result->given_in = self->values->gaps.looks + 1;
    result->needs_gap = (self->trials & SK_TRIAL_FILLED) && !is_among(self, &results->filled, result);
    result->is_fresh = is_among(self, &results->fresh, result);
}

// G4 of gaps.h. The row lets the next leader know of the rest.
static void set_rest(const sk_result_diff *self, sk_held_result *result, uint64_t since_ms)
{
    result->rests_ms = since_ms;
    sk_findings_change(self->look->findings, &(sk_finding){since_ms != 0, sk_buffer_slice(&result->name),
                                                           .value = (double)since_ms, .kind = SK_FOUND_RESTING});
}

// The dead input's gap must not keep a siren silent.
static enum sk_truth_cause cause_of_revival(const sk_result_diff *self, const sk_held_result *result,
                                            sk_result_doubts doubts)
{
    const sk_rule *rule = self->look->rule;
    bool only_sounds =
        sk_gaps_must_sound(&self->values->gaps, self->look, rule) && !sk_gaps_may_start_machine(self->look, rule);
    return only_sounds ? SK_BY_READING : cause_of_beginning(self, result, doubts);
}

// G4 of gaps.h. A probe that was cool and is hot now shows a new danger, whichever input has come back.
static bool is_by_return(const sk_result_diff *self, const sk_held_result *result, sk_result_doubts doubts)
{
    sk_ordered_key key = sk_held_key(self->moment.group, sk_buffer_slice(&result->name));
    for (unsigned left = SK_TRIALS_OF_RETURN; left; left &= left - 1) {
        key.third = left & -left; // its lowest bit
        if ((self->trials & key.third) && !sk_ordered_get(&self->results->unchanged, key, NULL, 0)) return false;
    }
    return doubts.away_since_ms && doubts.away_since_ms <= result->rests_ms;
}

// G4 of gaps.h, for a result that is given. Returns whether to renew it now.
static bool revives(const sk_result_diff *self, sk_held_result *result, sk_result_doubts doubts, bool could_begin)
{
    if (!result->rests_ms) return false;
    if (!result->revived_ms) {
        if (is_by_return(self, result, doubts) || result->needs_gap) set_rest(self, result, 0);
        if (!result->rests_ms || !could_begin || self->is_past || result->is_old) return false;
        result->revived_ms = self->look->clock_ms;
        result->revival = cause_of_revival(self, result, doubts);
    }
    if (self->is_past || result->is_old || self->look->clock_ms < result->revived_ms + self->results->for_ms)
        return false;
    result->revived_ms = 0;
    return true;
}

// If the present has taken the result over, its mark as late must not last until the next survey. The rule would rest.
static void unmark_late(const sk_result_diff *self, const sk_held_result *result)
{
    if (result->is_late || result->awaits_upload || !self->values->gaps.switches) return;
    sk_findings_change(self->look->findings,
                       &(sk_finding){true, sk_buffer_slice(&result->name), .kind = SK_FOUND_STALE});
}

// Unless it `is_given`, only the last values of missing inputs give the result.
static void add_result(sk_result_diff *self, sk_slice set, double value, bool may_begin, bool is_given)
{
    if (is_beside_replay(self, set)) return;
    sk_rule_results *results = self->results;
    sk_finding finding = finding_of(self, set, value);
    sk_held_result *result;
    self->look->work += RESULT_WORK;
    if (has_clash(self, set)) return;
    sk_ordered_key key = sk_held_key(self->moment.group, finding.name);
    bool begins = !sk_ordered_get(&results->held, key, &result, sizeof(sk_held_result *));
    bool restarts = !begins && result->has_run_out && !self->values->replays; // G3
    begins |= restarts;
    bool needs_old = self->values->gaps.only_starts && (self->trials & SK_TRIAL_RESUMED) &&
                     !sk_ordered_get(&results->resumed, key, NULL, 0);
    if (self->is_last_step && (!begins || sk_ordered_get(&results->ended, key, NULL, 0))) return;
    // The present takes over from the last step only if it would switch the device by itself.
    bool is_new = begins || (result->is_late && may_be_of_last_step(self, result));
    if (is_new && !may_begin && self->values->gaps.switches) return;
    if (is_new && needs_old) return; // G7
    bool is_vetoed = (self->trials & SK_TRIAL_VETOES) && !sk_ordered_get(&results->unvetoed, key, NULL, 0);
    if (is_vetoed && (begins || result->is_old)) return; // G9
    bool needs_downtime = (self->trials & SK_TRIAL_OUTAGE) && !sk_ordered_get(&results->heard, key, NULL, 0);
    if (is_new && may_begin && (needs_downtime || self->values->awaits_record)) {
        sk_downtime_heartbeat(self->look); // H1 and H4 of downtime.h
        // With a long EVERY, the next restart could come before the next look.
        if (self->values->awaits_record) sk_look_needs(self->look, SK_SURVEY_NOW);
        return;
    }
    if (!begins) extend_late_row(self, result, value, may_begin);
    if (!begins && self->values->replays) result->replayed = results->evaluations;
    if (begins ? !may_begin : self->values->replays && !result->is_late) return;
    if (restarts) {
        add_change(self, set, &(sk_finding){.name = finding.name, .time = finding.time});
        sk_held_remove(results, key);
    }
    if (begins && !sk_findings_have_room(keyspace_of(self), finding.name, results->held.tree.count)) {
        self->is_cut = true;
        return;
    }
    if (begins) sk_held_remove(results, sk_held_key(SK_HELD_LAST_GROUP, finding.name));
    if (begins) {
        result = sk_held_add(results, self->moment.group, finding.name, set);
        result->is_of_last_step = self->is_last_step;
        result->began_ms = sk_min(self->moment.time, self->look->wall_ms);
        extend_late_row(self, result, value, true);
    }
    bool was_late = result->is_late;
    finding.is_late = result->is_late = self->moment.is_late && (begins || was_late);
    sk_result_doubts doubts = sk_rule_values_doubts(self->values, sk_buffer_slice(&result->set));
    if (is_given) result->evaluation = results->evaluations;
    result->given_ms = self->look->wall_ms;
    result->backlog_ms = 0;
    result->emptied_ms = doubts.deletions.emptied_ms;
    if (!self->is_past) result->departure = SK_DEPARTURE_NONE;
    result->on_paper = SK_BY_READING;
    note_grounds(self, result, doubts);
    bool was_awaiting = result->awaits_upload;
    bool must_wait = ((doubts.flags & SK_DOUBT_UPLOAD) && !self->values->gaps.protects) ||
                     sk_deletions_hold_start(&doubts.deletions, is_among(self, &results->undeleted, result));
    result->awaits_upload = (begins || was_late || was_awaiting) && must_wait;
    bool was_old = result->is_old; // for a device, the result begins only when it is no longer stale
    bool is_seen = mark_doubts(self, result, doubts, false);
    mark_outdated(self, result, doubts);
    if (was_late || was_awaiting) unmark_late(self, result);
    if (restarts && !result->is_old)
        sk_findings_change(self->look->findings, &(sk_finding){.name = finding.name, .kind = SK_FOUND_STALE});
    if (begins) unmark_doubts(self, result, doubts);
    bool is_revived =
        revives(self, result, doubts, may_begin && !(needs_old || is_vetoed || needs_downtime || must_wait));
    if (is_revived && is_seen) unmark_unseen(self, finding.name); // or the safe word would follow the edge
    // A renewed danger has just been reported, even if its sensor has been missed until then.
    bool is_reported = !begins && doubts.renewal > result->renewal;
    bool is_read = result->is_inherited && finding.time && !self->moment.is_late,
         renews = is_revived || is_reported || (!begins && (is_read || (was_late && renews_late(self, &finding))));
    if (result->has_lapsed && !result->is_old) { // E7 of state/evidence.h
        if (result->keeps_stop) doubts.flags |= SK_DOUBT_WAS_AWAY;
        result->has_lapsed = false;
        renews = true;
    }
    if (renews && !finding.time) finding.time = self->look->wall_ms;
    if (is_read) result->is_inherited = false;
    else if (is_reported) finding.time = doubts.renewed_ms;
    result->renewal = sk_rule_later(result->renewal, doubts.renewal);
    if (!is_reported && (begins || renews || (was_old && !result->is_old)))
        finding.cause = is_revived ? result->revival : cause_of_beginning(self, result, doubts);
    bool is_news = finding.cause || was_late != result->is_late;
    if (is_news && !begins && !renews) finding.time = 0; // a time would renew the alarm
    if (begins || renews || is_news) add_change(self, set, &finding);
    else if (!finding.time) sk_findings_refresh(self->look->findings, keyspace_of(self), &finding);
    if (is_revived) set_rest(self, result, 0); // after the renewal, which a change of leader must not lose
}

void sk_result_diff_add(sk_result_diff *self, sk_slice set, double value, bool may_begin)
{
    add_result(self, set, value, may_begin, true);
}

// G1 of gaps.h. A result that rests on last values alone is unseen at once, so that the step lets only its stops out.
// A change of the rule may have swept the mark of an earlier doubt away.
static void mark_last_values(sk_result_diff *self, const sk_held_result *held)
{
    const sk_rule *rule = self->look->rule;
    bool has_safe_start = rule->extras.safe.size && !sk_rule_has_safe_stop(rule); // the mark would bring it early
    if (!sk_gaps_may_start_machine(self->look, rule) || has_safe_start) return;
    if (held && (held->evaluation == self->results->evaluations || !sk_rule_is_in_doubt(keyspace_of(self), rule->id)))
        return;
    sk_finding mark = {true, sk_buffer_slice(&self->name), .kind = SK_FOUND_UNSEEN};
    (void)sk_findings_add(self->look->findings, keyspace_of(self), &mark);
}

static void add_by_last_values(sk_result_diff *self)
{
    for (sk_reader rest = sk_reader_make(sk_buffer_slice(&self->results->by_last_values)); sk_reader_left(&rest);) {
        double value = sk_double_of(sk_read_u64(&rest));
        sk_slice set = sk_read_sized(&rest);
        sk_finding_name_of(set, &self->name);
        sk_ordered_key key = sk_held_key(self->moment.group, sk_buffer_slice(&self->name));
        sk_held_result *held;
        if (!sk_ordered_get(&self->results->held, key, &held, sizeof(sk_held_result *))) held = NULL;
        mark_last_values(self, held);
        if (!held) add_result(self, set, value, true, false);
    }
    sk_buffer_deinit(&self->results->by_last_values);
}

// Whether the last values of the missing inputs have all been tried.
static bool has_all_values(const sk_result_diff *self, sk_result_doubts doubts)
{
    unsigned trial = self->values->fills_levels ? SK_TRIAL_LEVELS : SK_TRIAL_FILLED;
    return !(doubts.flags & SK_DOUBT_UNFILLED) && ((self->trials & trial) || self->values->is_lasting);
}

// G1
static bool is_given_by_last_values(const sk_result_diff *self, const sk_held_result *result)
{
    return is_among(self, &self->results->filled, result) ||
           (self->values->fills_levels && is_among(self, &self->results->levels, result));
}

// G1: no input is left that could end its alarm, but their last values do not give it, as after an edit.
static bool is_refuted(const sk_result_diff *self, const sk_held_result *result, sk_result_doubts doubts)
{
    return self->values->gaps.switches && !self->is_past && has_all_values(self, doubts) &&
           (doubts.flags & (SK_DOUBT_MISSING | SK_DOUBT_PRESENT)) == SK_DOUBT_MISSING &&
           !is_given_by_last_values(self, result);
}

// G2. An input that has been missing ever since it joined has had no part in the result.
static bool was_given_by_rest(const sk_held_result *result, sk_result_doubts doubts)
{
    return result->is_beside_gap || (result->given_in && result->given_in >= doubts.lost_in);
}

// G1 to G3: what is missing may be all that keeps the query from giving it.
static bool is_hidden(const sk_result_diff *self, const sk_held_result *result, sk_result_doubts doubts)
{
    if (is_withheld(self, result, &doubts)) return true;
    if (!(doubts.flags & SK_DOUBT_MISSING)) return false;
    if (!(doubts.flags & SK_DOUBT_PRESENT) || is_given_by_last_values(self, result)) return true;
    return !has_all_values(self, doubts) && (self->values->gaps.protects || !was_given_by_rest(result, doubts));
}

// Old readings switch nothing, so an end by them would never bring the second word. It waits until the backlog is
// over and its marks are gone. Without marks, it does not wait for one that trickles in for hours.
static bool awaits_present(const sk_result_diff *self, sk_held_result *result, sk_result_doubts doubts)
{
    bool is_marked = result->is_old || (doubts.flags & SK_DOUBT_OLD);
    bool goes_on = (doubts.flags & SK_DOUBT_BACKLOG) || (result->backlog_ms && is_marked);
    if (!goes_on || !self->values->gaps.protects || result->is_late) result->backlog_ms = 0;
    else if (!result->backlog_ms) result->backlog_ms = self->look->wall_ms;
    return result->backlog_ms && (is_marked || self->look->wall_ms - result->backlog_ms < BACKLOG_WAIT_MS);
}

static uint64_t begin_of(const sk_result_diff *self, const sk_held_result *result)
{
    if (result->began_ms) return result->began_ms;
    return sk_rule_holds_since(keyspace_of(self), self->look->findings->rule, sk_buffer_slice(&result->name));
}

// D1 of deletions.h. A later cut-out has begun by the readings that are left, so they may end it.
static bool is_held_by_deletion(const sk_result_diff *self, const sk_held_result *result, sk_deletion_doubts doubts)
{
    if (!doubts.deleted_ms || !self->values->gaps.protects || result->is_late) return false;
    // A false reading must not complete FOR.
    if (!doubts.is_misdated && awaits_for(self, sk_buffer_slice(&result->name))) return false;
    uint64_t began_ms = begin_of(self, result);
    // One that has begun under the wrong date was loaded anew at the step back.
    bool precedes = began_ms <= doubts.deleted_ms ||
                    (!result->began_ms && sk_hearing_is_wrong_date(&self->look->hearing, NULL, began_ms));
    bool is_tried = is_among(self, &self->results->undeleted, result);
    return precedes && sk_deletions_hold_release(&doubts, is_tried, result->emptied_ms);
}

// As in a plain rule, a late reading ends only what a late one has begun, and that lasts until the next reading.
static bool may_end(const sk_result_diff *self, const sk_held_result *result, sk_result_doubts doubts)
{
    if ((doubts.flags & SK_DOUBT_CLOCK) && !result->is_late) return false;
    // A reading from before the result began is not what ends it, so a quiet second sensor holds nothing.
    if (doubts.stranded_ms && !result->is_late && doubts.stranded_ms > begin_of(self, result)) return false;
    if (is_held_by_deletion(self, result, doubts.deletions)) return false;
    if (is_hidden(self, result, doubts) || has_clash(self, sk_buffer_slice(&result->set))) return false;
    bool awaits_reading = self->results->backlog->moments && self->values->known.size;
    return !result->is_late || time_of(self) || self->moment.is_early || (doubts.flags & SK_DOUBT_RETIRED) ||
           !(awaits_reading || (doubts.flags & SK_DOUBT_BACKLOG));
}

// G3 of gaps.h. `cause` is that of the end which the result has for its device.
static void mark_run_out(const sk_result_diff *self, sk_held_result *result, enum sk_truth_cause cause)
{
    if (result->has_run_out) return;
    result->has_run_out = true;
    sk_findings_change(self->look->findings, &(sk_finding){true, sk_buffer_slice(&result->name), sk_slice_text("late"),
                                                           .value = 1, .kind = SK_FOUND_STALE, .cause = cause});
}

// The site's own outage empties a window too, so a sensor first has its time to return.
static bool is_missed(const sk_result_diff *self, sk_result_doubts doubts)
{
    return (doubts.flags & SK_DOUBT_MISSING) && (doubts.overdue_since_ms || !(self->trials & SK_TRIAL_OUTAGE));
}

// Further samples would only raise a low count. So if zero does not give the result, their lack hides nothing.
static sk_result_doubts without_low_counts(const sk_result_diff *self, sk_low_counts counts, sk_result_doubts doubts)
{
    if (counts.alone_are_missing && (self->trials & SK_TRIAL_RUN_OUT)) doubts.flags &= ~(unsigned)SK_DOUBT_MISSING;
    return doubts;
}

// One input's backlog may lead through times before another input has begun the result.
static bool precedes(const sk_result_diff *self, const sk_held_result *result)
{
    return self->is_past && self->moment.time < begin_of(self, result);
}

// G4 of gaps.h, for a result that is not given. A live input's own gap is no lapse of its danger.
static void note_rest(const sk_result_diff *self, sk_held_result *result, sk_result_doubts doubts, bool is_long)
{
    result->revived_ms = 0;
    // The clock was set back. Any input would then seem to have been away throughout the rest.
    if (result->rests_ms > self->look->wall_ms) set_rest(self, result, self->look->wall_ms);
    bool stays =
        self->values->gaps.protects && (doubts.flags & SK_DOUBT_UNFILLED) && (doubts.flags & SK_DOUBT_PRESENT); // G2
    if (!result->rests_ms && is_long && (stays || is_given_by_last_values(self, result)) &&
        !is_among(self, &self->results->bridged, result))
        set_rest(self, result, self->look->wall_ms);
}

static void end_trials(sk_rule_results *results, uint64_t group)
{
    for (sk_ordered_key at = SK_ORDERED_KEY(group, 0, 0);
         sk_ordered_from(&results->filled_before, &at, NULL, 0) && at.first == group;)
        sk_ordered_remove(&results->filled_before, at);
    for (sk_ordered_key at = {0}; sk_ordered_from(&results->filled, &at, NULL, 0); at = sk_ordered_after(at))
        sk_ordered_put(&results->filled_before, at, NULL, 0);
    sk_ordered_clear(&results->filled);
    sk_ordered_clear(&results->fresh);
    sk_ordered_clear(&results->resumed);
    sk_ordered_clear(&results->recent);
    sk_ordered_clear(&results->unvetoed);
    sk_ordered_clear(&results->undeleted);
}

void sk_result_diff_end(sk_result_diff *self)
{
    sk_rule_results *results = self->results;
    sk_held_result *result;
    bool has_ended = false;
    add_by_last_values(self);
    for (sk_ordered_key at = SK_ORDERED_KEY(self->moment.group, 0, 0);
         !self->is_last_step && (result = sk_held_from(results, &at)) && at.first == self->moment.group;
         at = sk_ordered_after(at)) {
        if (result->evaluation == results->evaluations || result->replayed == results->evaluations) continue;
        if (is_beside_replay(self, sk_buffer_slice(&result->set))) continue;
        if (self->moment.is_late) break_late_row(self, result);
        if (!result->is_late && (self->moment.is_late || precedes(self, result))) continue;
        enum sk_departure departure =
            sk_departure_behind(&results->departures, self->values->condition, at.first, sk_buffer_slice(&result->set));
        if (departure > result->departure) result->departure = departure;
        if (!self->is_past && is_given_by_last_values(self, result)) result->departure = SK_DEPARTURE_NONE;
        sk_result_doubts doubts = sk_rule_values_doubts(self->values, sk_buffer_slice(&result->set));
        if (!result->given_ms) result->given_ms = self->look->wall_ms; // it was loaded
        remember_cause(self, result, doubts);
        bool is_given_by_zero = is_among(self, &results->run_out, result);
        sk_low_counts counts = is_given_by_zero ? (sk_low_counts){0} : low_counts_of(self, result, doubts);
        bool ends =
            !awaits_present(self, result, doubts) && may_end(self, result, without_low_counts(self, counts, doubts));
        enum sk_truth_cause cause = ends && !result->has_run_out ? cause_of_end(self, result, doubts) : SK_BY_READING;
        if (is_given_by_zero) {
            // A long window empties only after its sensor has been missed.
            if (self->values->runs_device && (ends || is_missed(self, doubts)))
                mark_run_out(self, result, ends ? cause : SK_BY_GAP);
            // The rest of the query still ends such an alarm once its sensor is missing.
            if (result->has_run_out) {
                result->is_beside_gap = doubts.flags & SK_DOUBT_MISSING;
                result->given_in = self->values->gaps.looks + 1;
            }
            ends = false;
        } else if (!ends && counts.need_the_dead && !is_among(self, &results->filled, result) && starts_machine(self)) {
            mark_run_out(self, result, SK_BY_GAP); // also without a trial, as for a rule that only switches
        } else if (!ends && is_refuted(self, result, doubts)) {
            if (starts_machine(self)) mark_run_out(self, result, SK_BY_GAP);
            else result->has_lapsed = true;
        }
        (void)mark_doubts(self, result, doubts, ends);
        // A rise dips just before each reading. Only a longer lapse makes the condition's return a new beginning.
        bool is_long =
            !result->evaluation || result->given_ms + sk_evidence_patience(&doubts.evidence, 0) <= self->look->wall_ms;
        is_long |= is_among(self, &results->bridged, result); // a dip would have ended it without the trial
        result->has_lapsed |= is_long && !(doubts.flags & SK_DOUBT_MISSING) && is_withheld(self, result, &doubts);
        if (!self->is_past) note_rest(self, result, doubts, is_long);
        if (is_among(self, &results->bridged, result))
            result->keeps_stop = self->values->gaps.keeps_stops && (self->trials & SK_TRIAL_PRESENT);
        if (!ends) mark_outdated(self, result, doubts);
        if (!ends) continue;
        if (((doubts.flags & SK_DOUBT_OLD) && !self->values->gaps.releases) || stops_beside_stale(self, doubts))
            unmark_doubts(self, result, doubts);
        join_late_row(self, result);
        sk_finding end = {.name = sk_buffer_slice(&result->name),
                          .is_dropped = (doubts.flags & SK_DOUBT_RETIRED) || result->departure,
                          .is_edited = result->departure == SK_DEPARTURE_BY_EDIT,
                          .cause = cause,
                          .time = time_of(self)};
        if (results->backlog->moments || (results->backlog->step_ms && !has_ended))
            sk_unjudged_note_end(self->look, self->moment);
        has_ended = true;
        if (results->backlog->takes_over) sk_ordered_put(&results->ended, at, NULL, 0);
        add_change(self, sk_buffer_slice(&result->set), &end);
        sk_held_remove(results, at);
    }
    if (self->values->gaps.switches && !self->moment.is_late) end_trials(results, self->moment.group);
    sk_ordered_clear(&results->present);
    sk_ordered_clear(&results->bridged);
    sk_ordered_clear(&results->heard);
    sk_ordered_clear(&results->run_out);
    sk_ordered_clear(&results->levels);
    sk_ordered_clear(&results->unchanged);
    results->evaluations++;
}

void sk_result_diff_deinit(sk_result_diff *self)
{
    sk_ordered_clear(&self->low_counts);
    sk_buffer_deinit(&self->clashes);
    sk_buffer_deinit(&self->name);
    sk_buffer_deinit(&self->labels);
}
