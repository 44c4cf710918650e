#include "site/rules/node/survey.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "promql/named.h"
#include "redis/keyspace/site_time.h"
#include "site/rules/node/joins.h"
#include "site/rules/state/other_sites.h"
#include "site/rules/state/retired.h"
#include "site/series/format/origin.h"
#include "site/series/format/selector.h"
#include "site/series/format/site_scope.h"
#include "site/series/node/device_rights.h"
#include "site/series/node/promql.h"
#include "site/series/state/retention.h"
#include "site/series/state/slices.h"

enum { REPEAT_MS = 15 * 60 * 1000 }; // for a device to connect after an outage, and to repeat a held value

typedef struct surveyed_space {
    uint32_t id;
    sk_series_store store;
} surveyed_space;

typedef struct selector_tally {
    bool has_series, has_live_series;
    bool is_cut_short; // one of its series does not keep as much as it looks back on
    bool has_seen;     // one of its inputs is not `is_out_of_sight`
    size_t unseen;     // operands of which all inputs are
    sk_alternatives alternatives;
} selector_tally;

struct sk_input_survey {
    sk_look *look;
    const sk_space *space;
    const sk_condition *condition;
    uint32_t user;
    sk_series_answer_rights rights;
    sk_series_source *source;
    surveyed_space *held; // the source's spaces
    size_t held_count;
    bool knows_rule, skips_copies;
    uint64_t rule; // the rule's id, once it is known

    size_t at; // the index of the current selector
    bool is_searching;
    bool has_kinds;  // some selector chooses devices by their kind
    size_t kinds_at; // the index of the selector whose devices are walked, once all series are found
    selector_tally *tallies;
    size_t selector_count;
    sk_join_check joins;
    sk_ordered operands; // selector, hash of the labels that an aggregation keeps: whether an input of that is in sight
};

// ---- Spaces and rights ----

static const sk_user *user_of(const sk_space *space, uint32_t id)
{
    return sk_user_by_id(&space->all->users->table, id == SK_USER_ANONYMOUS ? SK_USER_DEFAULT : id);
}

static bool is_retired(const sk_input_survey *self, const surveyed_space *space, sk_slice key)
{
    const sk_keyspace *keyspace = sk_keyspace_of(sk_spaces_find(self->space->all, space->id)->machine);
    sk_series series;
    return keyspace && sk_rule_row_exists(keyspace, SK_RULE_ROW(RETIRED, .name = key)) &&
           sk_series_get(&space->store, key, &series) && sk_series_retired_since(keyspace, key, &series);
}

// A rule that only switches has no use for the readings of sites that it keeps apart.
static void know_rule(sk_input_survey *self, const sk_rule *rule)
{
    if (self->knows_rule) return;
    self->knows_rule = true;
    self->rule = rule->id;
    if (!sk_rule_keeps_sites_apart(rule)) return;
    sk_promql_source *source = sk_input_survey_history(self);
    source->name(source, SK_ORIGIN_LABEL);
    self->skips_copies = rule->extras.only_switches;
}

// The search finds such a series even if the user may no longer read it, but no evaluation does (step/barred.h).
static bool is_former_input(const sk_input_survey *self, sk_slice key)
{
    return self->at < self->condition->count &&
           sk_rule_row_exists(sk_keyspace_of(self->space->machine), SK_RULE_ROW(INPUT, .id = self->rule, .name = key));
}

static bool may_read(const sk_series_answer_rights *rights, size_t store, sk_slice key, sk_slice labels)
{
    const sk_input_survey *self = SK_CONTAINER(rights, sk_input_survey, rights);
    return (sk_rule_user_may_read(self->space, self->user, self->held[store].id, key) || is_former_input(self, key)) &&
           !(self->skips_copies && sk_labels_are_of_copy(labels)) &&
           (self->at < self->condition->count || !is_retired(self, &self->held[store], key));
}

static bool may_know(const void *owner, sk_slice device)
{
    const sk_input_survey *self = owner;
    return self->user == SK_USER_NODE ||
           sk_user_may_know_device(self->space->all->users, user_of(self->space, self->user), device);
}

bool sk_input_survey_covers(const sk_space *own, const sk_space *space)
{
    if (space == own) return true;
    if (own->id != SK_SPACE_DEFAULT || !space->prefix.size || space->closing || space->diverged || space->status.remote)
        return false;
    for (size_t i = 0; i < space->members->peer_count; i++) {
        if (space->protocol->peer_status(space->replica, space->members->peers[i].id).remote) return false;
    }
    return sk_keyspace_of(space->machine) || space->machine->mergeable;
}

bool sk_input_survey_can_open(const sk_space *space)
{
    if (sk_space_is_loading(space->all->list[SK_SPACE_DEFAULT])) return false; // its devices would seem to be gone
    for (size_t i = 0; i < space->all->count; i++) {
        if (sk_input_survey_covers(space, space->all->list[i]) && sk_space_is_loading(space->all->list[i]))
            return false;
    }
    return true;
}

static void hold(sk_input_survey *self, const sk_space *space)
{
    sk_command_context context;
    sk_series_store store;
    sk_space_context(space, 2, &context);
    if (!sk_machine_series(space->machine, &context, &store) || !store.postings.count) return;
    sk_promql_add_space(self->source, space->all, space, &store, space == self->space);
    self->held[self->held_count] = (surveyed_space){space->id, store};
    sk_series_store_hold(&self->held[self->held_count++].store);
}

bool sk_input_survey_has_other_spaces(const sk_space *space)
{
    for (size_t i = 0; i < space->all->count; i++) {
        if (space->id == SK_SPACE_DEFAULT && space->all->list[i]->prefix.size) return true;
    }
    return false;
}

sk_promql_source *sk_input_survey_history(sk_input_survey *self)
{
    return sk_series_source_for(self->source, &self->rights);
}

bool sk_input_survey_series(const sk_input_survey *self, const sk_promql_stored *stored, sk_series *out)
{
    return sk_series_get(&self->held[stored->store].store, stored->key, out);
}

static void name_label(void *context, sk_slice label)
{
    sk_promql_source *source = context;
    if (label.size) source->name(source, label);
}

sk_input_survey *sk_input_survey_open(sk_look *look, const sk_condition *condition, sk_buffer *why)
{
    const sk_space *space = look->space;
    // Without its user the rule would see no series, and all its alarms would seem to be over.
    if (look->user != SK_USER_NODE && !user_of(space, look->user)) {
        sk_buffer_append_text(why, "its user is gone: RULE CREATE it again");
        return NULL;
    }
    sk_input_survey *self = sk_alloc(sizeof *self);
    *self = (sk_input_survey){look, space, condition, look->user, {may_read}, .source = sk_series_source_open()};
    self->tallies = sk_alloc_zeroed((condition->count + 1) * sizeof *self->tallies);
    self->selector_count = condition->count;
    sk_join_check_init(&self->joins, condition);
    for (size_t i = 0; i < condition->count; i++)
        self->has_kinds |= sk_kind_check_applies(condition->selectors[i].expr);
    self->held = sk_alloc(space->all->count * sizeof *self->held);
    for (size_t i = 0; i < space->all->count; i++) {
        if (sk_input_survey_covers(space, space->all->list[i])) hold(self, space->all->list[i]);
    }
    sk_series_source_take_devices(self->source, sk_device_labels_for(space->all, false, may_know, self));
    sk_series_source_show_empty(self->source, true);
    sk_expr_visit_labels(condition->expr, name_label, sk_input_survey_history(self));
    return self;
}

bool sk_input_survey_loses_space(const sk_input_survey *self)
{
    for (size_t i = 0; i < self->held_count; i++) {
        if (sk_spaces_find(self->space->all, self->held[i].id)->closing) return true;
    }
    return false;
}

void sk_input_survey_close(sk_input_survey *self)
{
    sk_series_source_close(self->source);
    for (size_t i = 0; i < self->held_count; i++) {
        sk_series_store_release(&self->held[i].store);
        sk_space_touch(sk_spaces_find(self->space->all, self->held[i].id)); // it may have memory to give back
    }
    sk_join_check_deinit(&self->joins);
    sk_ordered_clear(&self->operands);
    for (size_t i = 0; i < self->selector_count; i++) sk_alternatives_deinit(&self->tallies[i].alternatives);
    sk_free(self->tallies);
    sk_free(self->held);
    sk_free(self);
}

// ---- A query that can never hold ----

static void count_series(sk_input_survey *self, sk_slice set)
{
    self->tallies[self->at].has_series = true;
    sk_join_check_note(&self->joins, self->at, set);
}

static sk_slice name_of_selector(const sk_expr *selector)
{
    for (size_t i = 0; i < selector->matcher_count; i++) {
        if (sk_slice_equal(selector->matchers[i].name, SK_METRIC_NAME)) return selector->matchers[i].value;
    }
    return sk_slice_text("{...}");
}

// True: it is unmatched.
static bool complain_if_unmatched(const sk_input_survey *self, const sk_rule *rule)
{
    const sk_condition_selector *selectors = self->condition->selectors;
    size_t count = self->condition->count;
    bool has_any = false;
    for (size_t i = 0; i < count; i++) has_any |= selectors[i].is_input && self->tallies[i].has_series;
    for (size_t i = 0; i < count; i++) {
        if (!selectors[i].is_input || self->tallies[i].has_series || (has_any && !selectors[i].is_required)) continue;
        sk_look_complain(self->look, rule, SK_SUBJECT_RULE, "matches no series with its selector ",
                         name_of_selector(selectors[i].expr));
        return true;
    }
    for (size_t i = 0; i < self->joins.count; i++) {
        const sk_join *join = &self->joins.joins[i];
        if (!sk_join_is_vital(join) || !sk_join_never_matches(join)) continue;
        sk_look_complain(self->look, rule, SK_SUBJECT_RULE,
                         "compares two sides whose labels never match: say on() for two devices, and else on(device) "
                         "or ignoring(topic)",
                         (sk_slice){0});
        return true;
    }
    return false;
}

static bool makes_remarks(const sk_input_survey *self)
{
    return self->space->env->level >= SK_LEVEL_6;
}

// A value that has left the look-back during an outage gets the time to be repeated.
void sk_input_follow_sight(const sk_rule_gaps *gaps, sk_look *look, sk_watched_input *input, uint64_t leaves_ms)
{
    bool is_so = leaves_ms <= look->wall_ms && input->verdict.holds_on && !input->is_unknown &&
                 sk_gaps_need_sample(gaps, &gaps->condition->selectors[input->selector], input);
    if (is_so) {
        sk_time_period dark = sk_outage_latest(sk_look_site(look)).dark;
        is_so = leaves_ms <= dark.from_ms || look->wall_ms < dark.to_ms || look->wall_ms >= dark.to_ms + REPEAT_MS;
    }
    if (is_so != input->is_out_of_sight && !look->is_survey) sk_look_needs(look, SK_SURVEY_SOON);
    input->is_out_of_sight = is_so;
}

// The members of an aggregation stand in for each other.
void sk_input_survey_note(sk_input_survey *self, const sk_watched_input *input)
{
    selector_tally *tally = &self->tallies[input->selector];
    const sk_condition_selector *selector = &self->condition->selectors[input->selector];
    bool is_seen = !input->is_out_of_sight, was_seen = true;
    if (input->is_idle) return;
    tally->has_seen |= is_seen;
    if (selector->is_operand && !selector->join) {
        sk_ordered_key key =
            SK_ORDERED_KEY(input->selector, sk_label_choice_hash(&selector->pairing, input->labels), 0);
        if (sk_ordered_get(&self->operands, key, &was_seen, sizeof was_seen)) is_seen |= was_seen;
        sk_ordered_put(&self->operands, key, &is_seen, sizeof is_seen);
    }
    tally->unseen = tally->unseen + was_seen - is_seen;
}

// While nothing else has a value either, nothing waits to be compared with it.
static bool lacks_held_value(const sk_input_survey *self, size_t at)
{
    for (size_t i = 0; i < self->condition->count && self->tallies[at].unseen; i++) {
        if (i != at && self->tallies[i].has_seen) return true;
    }
    return false;
}

// See state/remarks.h. A rule that is unmatched as a whole has its alarm already.
static void find_remarks(const sk_input_survey *self, const sk_rule *rule, bool is_unmatched)
{
    bool has_told_part = is_unmatched, has_told_retention = false;
    sk_buffer text = {0};
    for (size_t i = 0; i < self->condition->count; i++) {
        const sk_condition_selector *selector = &self->condition->selectors[i];
        const selector_tally *tally = &self->tallies[i];
        sk_buffer_clear(&text);
        if (!tally->has_series) {
            sk_remark_append_selector(&text, selector->expr);
            sk_buffer_append_text(&text, " matches no series");
        } else if (tally->alternatives.missing) {
            sk_alternatives_append_remark(&tally->alternatives, selector->expr, &text);
        } else if (lacks_held_value(self, i)) {
            sk_buffer_append_text(&text, "the last change of ");
            sk_remark_append_selector(&text, selector->expr);
            sk_buffer_append_text(&text, " is older than its window: read it without one");
        }
        if (text.size)
            sk_look_remark(self->look, rule, sk_buffer_slice(&text), SK_SUBJECT_PART,
                           selector->may_be_missing ? NULL : &has_told_part);
        if (!tally->is_cut_short) continue;
        sk_buffer_set(&text, sk_slice_text("the retention of "));
        sk_remark_append_selector(&text, selector->expr);
        sk_buffer_append_text(&text, " is shorter than the rule looks back");
        sk_look_remark(self->look, rule, sk_buffer_slice(&text), SK_SUBJECT_RETENTION, &has_told_retention);
    }
    for (size_t i = 0; i < self->joins.count; i++) {
        const sk_join *join = &self->joins.joins[i];
        if (!sk_join_never_matches(join)) continue;
        sk_buffer_clear(&text);
        sk_join_append_remark(join, &text);
        sk_look_remark(self->look, rule, sk_buffer_slice(&text), SK_SUBJECT_PART,
                       sk_join_is_harmless(join) ? NULL : &has_told_part);
    }
    sk_look_end_remarks(self->look, rule, has_told_part);
    sk_buffer_deinit(&text);
}

static bool needs_retired_series(const sk_input_survey *self)
{
    bool has_any = false, has_live = false;
    for (size_t i = 0; i < self->condition->count; i++) {
        const selector_tally *tally = &self->tallies[i];
        if (!self->condition->selectors[i].is_input || !tally->has_series) continue;
        if (self->condition->selectors[i].is_required && !tally->has_live_series) return true;
        has_any = true;
        has_live |= tally->has_live_series;
    }
    return has_any && !has_live;
}

// ---- Searching ----

// A copy counts only where its original is not selected too.
static bool selects(const sk_expr *selector, const sk_promql_found *found)
{
    return found->labels.size && sk_selector_accepts(selector, found->labels) &&
           !(found->original.size && sk_selector_accepts(selector, found->original));
}

static void check_retention(sk_input_survey *self, const sk_promql_stored *stored)
{
    const surveyed_space *space = &self->held[stored->store];
    sk_series series;
    if (sk_series_get(&space->store, stored->key, &series) &&
        sk_retention_longest_stored_ms(&space->store, stored->key, &series) <
            self->condition->selectors[self->at].look_back_ms &&
        !is_retired(self, space, stored->key))
        self->tallies[self->at].is_cut_short = true;
}

// False: it has gone. An empty or retired series is an input too, so that its next reading wakes the rule.
static bool take_series(sk_input_survey *self, const sk_rule *rule, const sk_promql_found *found, sk_surveyed *out)
{
    const surveyed_space *space = &self->held[found->stored.store];
    const sk_keyspace *keyspace = sk_keyspace_of(sk_spaces_find(self->space->all, space->id)->machine);
    sk_slice key = found->stored.key, set = found->labels;
    // The journal may have told of readings that the snapshot lacks.
    if (!sk_series_get(space->id == self->space->id ? &self->look->store : &space->store, key, &out->series))
        return false;
    bool is_empty = !found->newest && !out->series.filled;
    bool is_live = !keyspace || !sk_series_retired_since(keyspace, key, &out->series);
    // A namesake at another site does not make up for the sensor that a device lacks.
    if (!rule->texts[SK_RULE_DEVICE].size || !sk_label_set_get(set, SK_ORIGIN_LABEL).size) {
        if (!is_empty || (keyspace && sk_series_unread_since(keyspace, key, &out->series))) count_series(self, set);
        self->tallies[self->at].has_live_series |= is_live;
    }
    if (is_live && !is_empty && !found->stored.word) {
        const sk_expr *selector = self->condition->selectors[self->at].expr;
        sk_unit_check_add(&self->look->units, self->at, sk_limit_of_selector(self->condition->expr, selector), key,
                          &out->series);
    }
    const uint64_t place[] = {space->id, self->at, found->stored.word, found->stored.for_sensors,
                              sk_hash64(0, key.data, key.size)};
    out->input = (sk_watched_input){.identity = sk_hash64(sk_hash64(0, place, sizeof place), set.data, set.size),
                                    .key = key,
                                    .space = space->id,
                                    .word = found->stored.word,
                                    .selector = (uint32_t)self->at,
                                    .for_sensors = found->stored.for_sensors,
                                    .labels = set,
                                    .group = sk_label_choice_hash(&self->condition->group, set)};
    return true;
}

// False: all selectors are done. Only of an input has the search found every series.
static bool walk_kinds(sk_input_survey *self)
{
    sk_look *look = self->look;
    if (!self->has_kinds || !makes_remarks(self) || self->kinds_at == self->condition->count) return false;
    const sk_condition_selector *selector = &self->condition->selectors[self->kinds_at];
    if (!selector->is_input || selector->may_be_missing || !self->tallies[self->kinds_at].has_series ||
        !sk_kind_check_step(&look->kinds, &look->hearing, selector->expr, look->findings, &look->work))
        self->kinds_at++;
    return true;
}

void sk_input_survey_end(sk_input_survey *self, const sk_rule *rule)
{
    know_rule(self, rule);
    self->at = self->condition->count;
    sk_series_source_show_empty(self->source, false);
    if (rule->has_range) sk_series_source_limit(self->source, rule->valid_low, rule->valid_high);
}

enum sk_input_survey_step sk_input_survey_step(sk_input_survey *self, const sk_rule *rule, sk_surveyed *out)
{
    sk_promql_source *source = sk_input_survey_history(self);
    sk_promql_found found = {0};
    know_rule(self, rule);
    if (self->at == self->condition->count) {
        if (walk_kinds(self)) return SK_SURVEY_PASSES;
        sk_input_survey_end(self, rule);
        bool is_unmatched = complain_if_unmatched(self, rule);
        if (makes_remarks(self)) find_remarks(self, rule, is_unmatched);
        if (needs_retired_series(self)) sk_look_note_all_retired(self->look);
        return SK_SURVEY_ENDS;
    }
    const sk_condition_selector *selector = &self->condition->selectors[self->at];
    bool is_evidence = selector->is_evidence && sk_rule_keeps_truth(rule, self->space->env->level);
    selector_tally *tally = &self->tallies[self->at];
    bool is_watched = selector->is_input || selector->reads_present || is_evidence;
    bool checks_retention = makes_remarks(self) && selector->needs_history && !tally->is_cut_short;
    // Of any other selector it is enough to know that it and its alternatives match, and that it has a partner.
    if (is_watched || checks_retention || tally->alternatives.missing ||
        (makes_remarks(self) && (!tally->has_series || sk_join_check_needs(&self->joins, self->at)))) {
        if (!self->is_searching) source->search(source, selector->expr->guides, selector->expr->guide_count);
        self->is_searching = source->next(source, &found, &self->look->work);
    } else {
        self->is_searching = false;
    }
    if (!self->is_searching) self->at++;
    if (!self->is_searching || !selects(selector->expr, &found)) return SK_SURVEY_PASSES;
    if (checks_retention) check_retention(self, &found.stored);
    if (makes_remarks(self)) sk_alternatives_note(&tally->alternatives, selector->expr, found.labels);
    if (self->has_kinds && !sk_label_set_get(found.labels, SK_ORIGIN_LABEL).size)
        sk_kind_check_note(&self->look->kinds, sk_label_set_get(found.labels, sk_slice_text("device")));
    if (!is_watched) count_series(self, found.labels);
    else if (take_series(self, rule, &found, out)) return SK_SURVEY_FINDS;
    return SK_SURVEY_PASSES;
}
