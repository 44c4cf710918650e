#include "site/rules/node/results.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "promql/clashes.h"
#include "site/rules/state/inherited.h"

enum { RESULT_WORK = 64 };
// Of a row whose labels were too long to store. It ends after all other groups, unless one of those has given it again.
#define LAST_GROUP UINT64_MAX

typedef struct held_result {
    sk_buffer name, set;
    uint64_t evaluation; // the last that has given it
    uint64_t renewed_ms; // as in its doubts
    bool is_late;        // a late reading has begun it, and no other has come since
    bool is_inherited;   // so is its alarm, which the next reading renews
} held_result;

static sk_ordered_key key_of(uint64_t group, sk_slice name)
{
    return SK_ORDERED_KEY(group, sk_hash64(0, name.data, name.size), 0);
}

// NULL: there is none from `at` on.
static held_result *first_from(const sk_rule_results *results, sk_ordered_key *at)
{
    held_result *result;
    return sk_ordered_from(&results->held, at, &result, sizeof(held_result *)) ? result : NULL;
}

static held_result *hold(sk_rule_results *results, uint64_t group, sk_slice name, sk_slice set)
{
    held_result *result = sk_alloc_zeroed(sizeof *result);
    sk_buffer_set(&result->name, name);
    sk_buffer_set(&result->set, set);
    sk_ordered_put(&results->held, key_of(group, name), &result, sizeof(held_result *));
    return result;
}

static void free_result(held_result *result)
{
    sk_buffer_deinit(&result->name);
    sk_buffer_deinit(&result->set);
    sk_free(result);
}

static void release(sk_rule_results *results, sk_ordered_key key)
{
    held_result *result;
    if (!sk_ordered_get(&results->held, key, &result, sizeof(held_result *))) return;
    sk_ordered_remove(&results->held, key);
    free_result(result);
}

void sk_rule_results_clear(sk_rule_results *results)
{
    held_result *result;
    for (sk_ordered_key at = {0}; (result = first_from(results, &at)); at = sk_ordered_after(at)) free_result(result);
    sk_ordered_clear(&results->held);
}

void sk_rule_results_load(sk_rule_results *results, const sk_keyspace *keyspace, uint64_t rule,
                          const sk_label_choice *group)
{
    sk_buffer set = {0}, spelled = {0};
    sk_slice subject;
    sk_value row;
    sk_rule_results_clear(results);
    results->evaluations++;
    for (uint64_t i = 0; sk_rule_row_at(keyspace, SK_RULE_ROW(CONDITION, .id = rule), i, &subject, &row); i++) {
        sk_buffer_clear(&set);
        for (sk_slice name, value; sk_labels_next(&row.bytes, &name, &value);) sk_label_set_put(&set, name, value);
        sk_finding_name_of(sk_buffer_slice(&set), &spelled);
        bool is_whole = sk_slice_equal(subject, sk_buffer_slice(&spelled)) || (group->keeps && !group->list.count);
        uint64_t its_group = is_whole ? sk_label_choice_hash(group, sk_buffer_slice(&set)) : LAST_GROUP;
        hold(results, its_group, subject, sk_buffer_slice(&set))->is_inherited =
            sk_alarm_is_inherited(keyspace, rule, subject);
    }
    sk_buffer_deinit(&set);
    sk_buffer_deinit(&spelled);
}

void sk_rule_results_wake(const sk_rule_results *results, sk_ordered *moments)
{
    for (sk_ordered_key at = {0}; first_from(results, &at); at = sk_ordered_after(at))
        sk_moments_add_present(moments, at.first);
}

// ---- One evaluation ----

static const sk_keyspace *keyspace_of(const sk_result_diff *self)
{
    return sk_keyspace_of(self->look->space->machine);
}

// No label but the name has different values in the two.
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

// This comes before the result's own finding, so that no step sees that one without it.
static sk_result_doubts mark_doubts(sk_result_diff *self, const sk_rule *rule, const held_result *result)
{
    sk_findings *findings = self->look->findings;
    sk_result_doubts doubts = sk_rule_values_doubts(self->values, sk_buffer_slice(&result->set));
    sk_finding mark = {true, sk_buffer_slice(&result->name), .kind = SK_FOUND_STALE};
    bool switches = sk_rule_keeps_truth(rule, self->look->space->env->level);
    bool is_given = result->evaluation == self->results->evaluations, is_live = doubts.flags & SK_DOUBT_LIVE;
    mark.bytes = sk_slice_text(result->is_late ? "late" : "");
    if ((self->is_past || result->is_late || (doubts.flags & SK_DOUBT_STALE)) && switches)
        (void)sk_findings_add(findings, keyspace_of(self), &mark);
    // What the known inputs give is true. Otherwise one dead probe would blind a cut-out on the hottest of several.
    if (is_given && !self->values->is_lasting && (is_live || !switches)) return doubts;
    mark.bytes = sk_slice_text(is_given && is_live ? "live" : "");
    mark.kind = SK_FOUND_UNSEEN;
    mark.value = (double)doubts.overdue_since_ms;
    if (doubts.overdue_since_ms) (void)sk_findings_add(findings, keyspace_of(self), &mark);
    else if (doubts.flags & SK_DOUBT_MISSING) (void)sk_findings_keep(findings, keyspace_of(self), mark.kind, mark.name);
    return doubts;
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

void sk_result_diff_add(sk_result_diff *self, const sk_rule *rule, sk_slice set, double value, bool may_begin)
{
    sk_rule_results *results = self->results;
    sk_finding finding = finding_of(self, set, value);
    held_result *result;
    self->look->work += RESULT_WORK;
    if (has_clash(self, set)) return;
    bool begins =
        !sk_ordered_get(&results->held, key_of(self->moment.group, finding.name), &result, sizeof(held_result *));
    if (begins && !may_begin) return;
    if (begins && !sk_findings_have_room(keyspace_of(self), finding.name, results->held.tree.count)) {
        self->is_cut = true;
        return;
    }
    if (begins) release(results, key_of(LAST_GROUP, finding.name));
    if (begins) result = hold(results, self->moment.group, finding.name, set);
    result->is_late = self->moment.is_late && (begins || result->is_late);
    result->evaluation = results->evaluations;
    finding.has_other_inputs = results->has_gained_input || results->has_lost_input;
    uint64_t renewed_ms = mark_doubts(self, rule, result).renewed_ms;
    if (result->is_inherited && finding.time && !self->moment.is_late) {
        renewed_ms = finding.time;
        result->is_inherited = false;
    }
    bool renews = !begins && renewed_ms > result->renewed_ms;
    result->renewed_ms = sk_rule_later(result->renewed_ms, renewed_ms);
    if (renews) finding.time = renewed_ms;
    if (begins || renews) sk_findings_change(self->look->findings, &finding);
    else if (!finding.time) sk_findings_refresh(self->look->findings, keyspace_of(self), &finding);
}

// As in a plain rule, a late reading ends only what a late one has begun, and that lasts until the next reading.
static bool may_end(const sk_result_diff *self, const held_result *result, sk_result_doubts doubts)
{
    // The live input that can start something beside a silent set-point must be able to stop it.
    bool has_values = self->values->is_lasting && (doubts.flags & (SK_DOUBT_LIVE | SK_DOUBT_INVALID)) == SK_DOUBT_LIVE;
    if (((doubts.flags & SK_DOUBT_MISSING) && !has_values) || has_clash(self, sk_buffer_slice(&result->set)))
        return false;
    return !result->is_late || time_of(self) || (doubts.flags & SK_DOUBT_RETIRED) || !self->values->known.size;
}

void sk_result_diff_end(sk_result_diff *self, const sk_rule *rule)
{
    sk_rule_results *results = self->results;
    held_result *result;
    for (sk_ordered_key at = SK_ORDERED_KEY(self->moment.group, 0, 0);
         (result = first_from(results, &at)) && at.first == self->moment.group; at = sk_ordered_after(at)) {
        if (result->evaluation == results->evaluations || (self->moment.is_late && !result->is_late)) continue;
        sk_result_doubts doubts = mark_doubts(self, rule, result);
        if (!may_end(self, result, doubts)) continue;
        sk_finding end = {.name = sk_buffer_slice(&result->name),
                          .is_dropped = doubts.flags & SK_DOUBT_RETIRED,
                          .has_other_inputs = results->has_lost_input && !time_of(self),
                          .time = time_of(self)};
        sk_findings_change(self->look->findings, &end);
        release(results, at);
    }
    results->evaluations++;
}

void sk_result_diff_deinit(sk_result_diff *self)
{
    sk_buffer_deinit(&self->clashes);
    sk_buffer_deinit(&self->name);
    sk_buffer_deinit(&self->labels);
}
