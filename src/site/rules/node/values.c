#include "site/rules/node/values.h"

#include "base/hash.h"
#include "promql/number.h"
#include "site/series/format/site_scope.h"
#include "site/series/state/promql_labels.h"

enum { VALUE_WORK = 8 };

static const sk_known_value *known_at(const sk_rule_values *self, size_t index)
{
    return index < self->known.size / sizeof(sk_known_value) ? (const sk_known_value *)(void *)self->known.data + index
                                                             : NULL;
}

sk_downtime *sk_rule_values_downtime(const sk_rule_values *self, size_t selector)
{
    return (sk_downtime *)(void *)self->downtimes.data + selector;
}

sk_ordered_key sk_values_series_key(sk_slice series)
{
    return SK_ORDERED_KEY(sk_hash64(0, series.data, series.size), 0, 0);
}

sk_ordered_key sk_values_gapped_key(sk_slice series, size_t selector)
{
    return SK_ORDERED_KEY(sk_hash64(0, series.data, series.size), selector, 0);
}

static bool is_bridged(const sk_rule_values *self, sk_slice series, sk_pauses *pauses)
{
    return self->bridged.tree.count &&
           sk_ordered_get(&self->bridged, sk_values_series_key(series), pauses, sizeof *pauses);
}

sk_ordered_key sk_values_doubts_key(const sk_rule_values *self, size_t selector, sk_slice set)
{
    return SK_ORDERED_KEY(selector, sk_label_choice_hash(&self->condition->selectors[selector].shared, set), 0);
}

// H9 of downtime.h. The other members of a sum are left out with it, since a part of the sum would be skewed too.
static bool is_skewed(const sk_rule_values *self, sk_slice set)
{
    sk_result_doubts doubts;
    return self->trial == SK_TRIAL_OUTAGE &&
           sk_ordered_get(&self->doubts, sk_values_doubts_key(self, self->selector, set), &doubts, sizeof doubts) &&
           (doubts.flags & SK_DOUBT_SKEWED);
}

// A slow meter must not lengthen the gap of those that it is not weighed against.
sk_ordered_key sk_values_gap_key(const sk_rule_values *self, const sk_downtime *downtime, sk_slice set, bool is_tried)
{
    return SK_ORDERED_KEY(downtime->span_ms, is_tried, sk_label_choice_hash(&self->condition->meeting, set));
}

// B6 of bridges.h. Meters that are weighed against each other have one key.
sk_ordered_key sk_values_meter_key(const sk_rule_values *self, size_t selector, sk_slice series, sk_slice set)
{
    const sk_condition_selector *one = &self->condition->selectors[selector];
    if (one->lack != SK_LACK_ON_ONE_SIDE) return sk_values_gapped_key(series, selector);
    return SK_ORDERED_KEY(one->look_back_ms, sk_label_choice_hash(&self->condition->meeting, set), true);
}

// ---- The source ----

static void choose(sk_promql_source *base, const void *expr)
{
    sk_rule_values *self = (sk_rule_values *)base;
    self->selector = self->at = 0;
    while (self->selector < self->condition->count && self->condition->selectors[self->selector].expr != expr)
        self->selector++;
    SK_ASSERT(self->selector < self->condition->count);
    while (known_at(self, self->at) && known_at(self, self->at)->input->selector < self->selector) self->at++;
}

static bool counts_zero(sk_promql_source *base, const void *window)
{
    const sk_rule_values *self = (sk_rule_values *)base;
    const sk_buffer *counted = &self->condition->counted;
    for (size_t at = 0; self->trial == SK_TRIAL_RUN_OUT && at < counted->size; at += sizeof window) {
        if (!memcmp(counted->data + at, &window, sizeof window)) return true;
    }
    return false;
}

static void search(sk_promql_source *base, const sk_promql_guide *guides, size_t count)
{
    sk_rule_values *self = (sk_rule_values *)base;
    if (!self->condition->selectors[self->selector].reads_present) self->history->search(self->history, guides, count);
}

// H9 of downtime.h
static void share_gap(const sk_rule_values *self, const sk_downtime *downtime, sk_slice set, sk_promql_stored *stored)
{
    bool is_tried = self->trial == SK_TRIAL_OUTAGE, has_share = self->gaps.switches && !self->replays;
    sk_time_period gap;
    if (!sk_ordered_get(&self->common_gaps, sk_values_gap_key(self, downtime, set, is_tried), &gap, sizeof gap)) return;
    bool needs_share = !has_share && stored->for_sensors && downtime->selector->divisor;
    if (is_tried || needs_share) sk_downtime_share_gap(downtime, self->survey, gap, has_share || needs_share, stored);
}

// A present value has no key, and its `store` is its index.
static bool next(sk_promql_source *base, sk_promql_found *out, uint64_t *work)
{
    sk_rule_values *self = (sk_rule_values *)base;
    const sk_condition_selector *selector = &self->condition->selectors[self->selector];
    if (!selector->reads_present) {
        if (!self->history->next(self->history, out, work)) return false;
        if (!sk_slice_equal(sk_label_set_get(out->labels, SK_ORIGIN_LABEL), self->site) || is_skewed(self, out->labels))
            out->labels = (sk_slice){0};
        if (self->lags.tree.count && out->labels.size)
            (void)sk_ordered_get(&self->lags, sk_values_series_key(out->stored.key), &out->stored.lag_ms,
                                 sizeof out->stored.lag_ms);
        // A window has the value that the rule takes for known. absent(x) and count(x) must see that samples have stopped.
        out->stored.holds_on = selector->is_input && (selector->expr->range_ms || selector->extra_reach_ms);
        out->stored.shows_unread = !selector->is_input && !self->gaps.outlasts_null;
        sk_input_gap gap;
        if (self->gapped.tree.count && out->labels.size &&
            sk_ordered_get(&self->gapped, sk_values_gapped_key(out->stored.key, self->selector), &gap, sizeof gap)) {
            out->stored.read_from = self->trial == SK_TRIAL_RESUMED ? (int64_t)gap.resumed_ms : 0;
            out->stored.counts_from = (int64_t)gap.counts_from;
            out->stored.lasts_from = (int64_t)gap.lasts_from;
            if (gap.lasts_from) sk_promql_stored_carry(&out->stored);
            if (gap.lag_ms) out->stored.lag_ms = gap.lag_ms;
        }
        sk_pauses pauses;
        if (out->labels.size && is_bridged(self, out->stored.key, &pauses) && pauses.least_ms) {
            sk_promql_stored_carry(&out->stored);
            out->stored.every_ms = (uint32_t)pauses.every_ms;
        }
        sk_meter_bridge bridge;
        if (self->meter_bridges.tree.count && out->labels.size &&
            sk_ordered_get(&self->meter_bridges,
                           sk_values_meter_key(self, self->selector, out->stored.key, out->labels), &bridge,
                           sizeof bridge)) {
            out->stored.lag_ms += (int64_t)bridge.lag_ms;
            out->stored.skipped_ms = (int64_t)bridge.skipped_ms;
        } else if (out->labels.size && (self->trials & SK_TRIAL_OUTAGE)) {
            const sk_downtime *downtime = sk_rule_values_downtime(self, self->selector);
            if (sk_downtime_is_weighed(downtime)) share_gap(self, downtime, out->labels, &out->stored);
            else if (self->trial == SK_TRIAL_OUTAGE)
                sk_downtime_adjust(downtime, self->survey, out->newest, &out->stored);
        }
        sk_promql_sample flat;
        if ((self->trial & (SK_TRIAL_DELETED | SK_TRIAL_LEVELS | SK_TRIALS_OF_RETURN)) && out->labels.size &&
            !out->stored.lasts_from &&
            sk_ordered_get(&self->flat, sk_values_series_key(out->stored.key), &flat, sizeof flat))
            out->newest = flat.time;
        out->newest += out->stored.lag_ms;
        if (self->trial == SK_TRIAL_RUN_OUT && selector->is_counted) out->newest = INT64_MAX; // however old, it counts
        if (self->trial == SK_TRIAL_RECENT) out->stored.read_from = self->back_ms;
        return true;
    }
    const sk_known_value *value = known_at(self, self->at);
    if (!value || value->input->selector != self->selector) return false;
    *out = (sk_promql_found){value->input->labels, value->sample.time,
                             .stored = {.store = (uint32_t)self->at++, .lookback_ms = SK_PROMQL_DURATION_MAX}};
    *work += VALUE_WORK;
    return true;
}

static bool open_series(sk_promql_source *base, const sk_promql_stored *series)
{
    sk_rule_values *self = (sk_rule_values *)base;
    self->opened = series->key.data ? NULL : &known_at(self, series->store)->sample;
    if (self->opened) return false;
    self->read_from = series->read_from;
    self->read_until = series->read_from ? series->lasts_from : 0;
    self->lasts_from = series->read_from ? 0 : series->lasts_from;
    self->bridges.over_null = !series->shows_unread;
    self->bridges.over_brief_loss = self->is_level_6 && series->hold_ms == SK_HOLD_CHANGE;
    sk_pauses pauses = {0};
    self->bridges.over_all = is_bridged(self, series->key, &pauses);
    sk_promql_stored stored = *series;
    if (pauses.least_ms) stored.marks_invalid = false; // an invalid reading is a part of its pause
    base->counts_from = series->counts_from;
    bool has_presence = self->history->open(self->history, &stored);
    base->meter = self->history->meter;
    sk_promql_sample *flat = &self->flat_sample;
    if (self->flat.tree.count && !series->lasts_from &&
        sk_ordered_get(&self->flat, sk_values_series_key(series->key), flat, sizeof *flat)) {
        if (series->word) flat->value = sk_promql_word_value(flat->value, series->word);
        self->opened = flat;
    }
    return has_presence && !self->opened && !self->lasts_from && !self->bridges.over_all;
}

static bool is_time_guessed(sk_promql_source *base, int64_t from, int64_t end)
{
    sk_promql_source *history = ((sk_rule_values *)base)->history;
    return history && history->is_time_guessed(history, from, end);
}

static void leave_out_before(sk_promql_block *block, int64_t time)
{
    for (; block->count && block->buckets && block->buckets->first.time < time; block->count--) block->buckets++;
    for (; block->count && !block->buckets && block->samples->time < time; block->count--) block->samples++;
}

static void leave_out_after(sk_promql_block *block, int64_t time)
{
    while (block->count && block->buckets && block->buckets[block->count - 1].first.time > time) block->count--;
    while (block->count && !block->buckets && block->samples[block->count - 1].time > time) block->count--;
}

static enum sk_promql_read read_block(sk_promql_source *base, enum sk_promql_track track, int64_t time, bool back,
                                      sk_promql_block *out, uint64_t *work, sk_buffer *why)
{
    sk_rule_values *self = (sk_rule_values *)base;
    if (self->opened) {
        *out = (sk_promql_block){self->opened, .count = back ? self->opened->time <= time : self->opened->time >= time};
        return SK_PROMQL_READ;
    }
    bool is_cut = self->read_from && track == SK_TRACK_VALUES, is_before = is_cut && time < self->read_from;
    int64_t last =
        is_before && self->read_until && (back || time <= self->read_until) ? self->read_until : self->lasts_from;
    if (last) {
        bool is_after = time > last;
        enum sk_promql_read result =
            self->history->read(self->history, track, is_after ? last : time, back, out, work, why);
        if (result == SK_PROMQL_READ) leave_out_after(out, is_after && !back ? INT64_MIN : last);
        return result;
    }
    enum sk_promql_read result =
        self->history->read(self->history, track, is_before ? self->read_from : time, back, out, work, why);
    if (result == SK_PROMQL_READ && is_cut) leave_out_before(out, is_before && back ? INT64_MAX : self->read_from);
    if (result == SK_PROMQL_READ && track == SK_TRACK_PRESENCE) sk_bridges_amend_presence(&self->bridges, out);
    return result;
}

static sk_reception find_reception(sk_promql_source *base, int64_t time, double *scale)
{
    sk_rule_values *self = (sk_rule_values *)base;
    return self->opened || self->lasts_from ? sk_reception_clear()
                                            : sk_bridges_reception(&self->bridges, self->history, time, scale);
}

void sk_rule_values_init_source(sk_rule_values *self, sk_input_survey *survey)
{
    sk_promql_source *history = survey ? sk_input_survey_history(survey) : NULL;
    self->base = (sk_promql_source){.choose = choose,
                                    .counts_zero = counts_zero,
                                    .search = search,
                                    .next = next,
                                    .open = open_series,
                                    .read = read_block,
                                    .reception = find_reception,
                                    .is_time_guessed = is_time_guessed,
                                    .for_sensors = history && history->for_sensors};
    self->survey = survey;
    self->history = history;
}

// ---- Doubts ----

static void merge_doubts(const sk_rule_values *self, sk_ordered_key key, sk_result_doubts *all)
{
    sk_result_doubts more;
    if (!sk_ordered_get(&self->doubts, key, &more, sizeof more)) return;
    all->flags |= more.flags;
    all->overdue_since_ms = sk_rule_later(all->overdue_since_ms, more.overdue_since_ms);
    all->stranded_ms = sk_rule_later(all->stranded_ms, more.stranded_ms);
    all->lost_in = sk_rule_later(all->lost_in, more.lost_in);
    if (more.away_since_ms && (!all->away_since_ms || more.away_since_ms < all->away_since_ms))
        all->away_since_ms = more.away_since_ms;
    sk_deletion_doubts_merge(&all->deletions, &more.deletions);
    if (more.renewal > all->renewal || (more.renewal == all->renewal && more.renewed_ms > all->renewed_ms)) {
        all->renewal = more.renewal;
        all->renewed_ms = more.renewed_ms;
    }
    sk_evidence_merge(&all->evidence, &more.evidence);
}

void sk_rule_values_add_doubts(sk_rule_values *self, const sk_watched_input *input, sk_result_doubts doubts)
{
    sk_ordered_key key = sk_values_doubts_key(self, input->selector, input->labels);
    merge_doubts(self, key, &doubts);
    sk_ordered_put(&self->doubts, key, &doubts, sizeof doubts);
}

void sk_rule_values_distrust(sk_rule_values *self, const sk_watched_input *input)
{
    sk_rule_values_add_doubts(self, input, (sk_result_doubts){.flags = SK_DOUBT_MISSING | SK_DOUBT_UNFILLED});
}

sk_result_doubts sk_rule_values_doubts(const sk_rule_values *self, sk_slice set)
{
    sk_result_doubts all = {0};
    for (size_t i = 0; self->doubts.tree.count && i < self->condition->count; i++) {
        if (sk_condition_may_give(&self->condition->selectors[i], set))
            merge_doubts(self, sk_values_doubts_key(self, i, set), &all);
    }
    return all;
}

bool sk_rule_values_lack_selector(const sk_rule_values *self, sk_slice set)
{
    sk_result_doubts all = sk_rule_values_doubts(self, set);
    for (size_t i = 0; all.deletions.has_final && i < self->condition->count; i++) {
        sk_result_doubts own = {0};
        merge_doubts(self, sk_values_doubts_key(self, i, set), &own);
        if (self->condition->selectors[i].is_required && sk_deletions_have_emptied(&own.deletions, &all.deletions))
            return true;
    }
    return false;
}

void sk_rule_values_note_rest(sk_rule_values *self, sk_slice set, uint64_t since_ms)
{
    for (size_t i = 0; i < self->condition->count; i++) {
        if (sk_condition_may_give(&self->condition->selectors[i], set))
            sk_ordered_put(&self->rests, sk_values_doubts_key(self, i, set), &since_ms, sizeof since_ms);
    }
}

void sk_rule_values_clear(sk_rule_values *self)
{
    sk_buffer_deinit(&self->known);
    sk_buffer_deinit(&self->downtimes);
    sk_ordered_clear(&self->doubts);
    sk_ordered_clear(&self->lags);
    sk_ordered_clear(&self->gapped);
    sk_ordered_clear(&self->bridged);
    sk_ordered_clear(&self->flat);
    sk_ordered_clear(&self->rests);
    sk_ordered_clear(&self->common_gaps);
    sk_ordered_clear(&self->meter_bridges);
    sk_buffer_deinit(&self->bridges.presence);
}
