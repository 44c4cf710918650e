#include "site/rules/node/partners.h"

#include "base/hash.h"
#include "base/words.h"
#include "site/rules/state/left.h"
#include "site/rules/state/retired.h"
#include "wire/codec.h"

typedef struct partners {
    sk_look *look;
    const sk_rule *rule;
    uint64_t selection;   // see selection_of
    sk_ordered sides;     // by pair and selector: one of its inputs
    sk_ordered selectors; // those that have a side in any pair
    sk_buffer text;
} partners;

static bool is_side(const sk_condition_selector *selector)
{
    return selector->is_paired && selector->is_input && selector->is_required;
}

// A hash of what the selectors choose. A new limit in the query must not end the alarm of a room that it still misses.
static uint64_t selection_of(const sk_condition *condition)
{
    uint64_t hash = 0;
    for (size_t i = 0; i < condition->count; i++) {
        const sk_expr *expr = condition->selectors[i].expr;
        hash = hash * 3 + is_side(&condition->selectors[i]);
        for (const sk_label_matcher *one = expr->matchers; one < expr->matchers + expr->matcher_count; one++) {
            hash = sk_hash64(hash + one->negated, one->name.data, one->name.size);
            hash = sk_hash64(hash + (one->regex != NULL), one->value.data, one->value.size);
        }
    }
    return hash & ~(uint64_t)1;
}

// Whether a cut-out goes on with the last value of this emptied series. By D6 of deletions.h, no other pair's series may
// be behind its results then.
static bool has_last_value(const sk_condition_selector *selector, const sk_watched_input *input)
{
    if (!input->deletion.at_ms || !selector->reads_present) return false;
    for (sk_slice set = input->labels, name, value; sk_label_set_next(&set, &name, &value);) {
        if (sk_label_choice_has(&selector->pairing, name) && !sk_label_choice_has(&selector->shared, name))
            return false;
    }
    return true;
}

static void find_sides(partners *self, const sk_condition *condition)
{
    sk_ordered_key at = {0};
    for (const sk_watched_input *input; (input = sk_inputs_next(&self->look->inputs->by_group, &at));) {
        const sk_condition_selector *selector = &condition->selectors[input->selector];
        if (!is_side(selector) || (input->is_idle && !has_last_value(selector, input))) continue;
        uint64_t pair = sk_label_choice_hash(&selector->pairing, input->labels);
        sk_ordered_put(&self->sides, SK_ORDERED_KEY(pair, input->selector, 0), &input, sizeof(sk_watched_input *));
        sk_ordered_put(&self->selectors, SK_ORDERED_KEY(input->selector, 0, 0), NULL, 0);
    }
}

static void remember_pairs(partners *self, bool has_room)
{
    sk_look *look = self->look;
    const sk_watched_input *input;
    for (sk_ordered_key at = {0}; sk_ordered_from(&self->sides, &at, &input, sizeof(sk_watched_input *));
         at = sk_ordered_after(at)) {
        if (!at.first || sk_ordered_count(&self->sides, at.first) < 2) continue; // on() makes one pair of all
        sk_buffer_clear(&self->text);
        sk_write_u64(&self->text, self->selection);
        sk_write_u64(&self->text, at.first);
        sk_write_varint(&self->text, input->selector);
        sk_write_varint(&self->text, input->space);
        sk_buffer_append_slice(&self->text, input->key);
        sk_finding row = {true, sk_buffer_slice(&self->text), .kind = SK_FOUND_SENSOR};
        if (has_room) (void)sk_findings_add(look->findings, look->hearing.own, &row);
        else (void)sk_findings_keep(look->findings, look->hearing.own, row.kind, row.name);
    }
}

// A retirement is meant, and new labels have their own alarm (state/left.h).
static bool is_deleted(const sk_look *look, const sk_watched_input *former)
{
    sk_series_store room;
    sk_series series;
    if (!sk_look_series(look, former, &room, &series)) return true;
    const sk_keyspace *keyspace = sk_keyspace_of(sk_spaces_find(look->space->all, former->space)->machine);
    return !series.filled && !(keyspace && sk_series_retired_since(keyspace, former->key, &series));
}

static void follow_row(partners *self, sk_slice name)
{
    sk_look *look = self->look;
    sk_reader reader = sk_reader_make(name);
    if (sk_read_u64(&reader) != self->selection) return;
    uint64_t pair = sk_read_u64(&reader), selector = sk_read_varint(&reader);
    sk_watched_input former = {.space = (uint32_t)sk_read_varint(&reader)};
    former.key = sk_text_after(name, name.size - sk_reader_left(&reader));
    sk_ordered_key side = SK_ORDERED_KEY(pair, selector, 0);
    if (reader.bad || sk_ordered_get(&self->sides, side, &(sk_watched_input *){0}, sizeof(sk_watched_input *)) ||
        !sk_ordered_count(&self->sides, pair) || !is_deleted(look, &former))
        return;
    sk_buffer_set(&self->text, sk_slice_text(SK_SUBJECT_LEFT SK_LEFT_SERIES));
    sk_buffer_append_slice(&self->text, former.key);
    sk_slice subject = sk_buffer_slice(&self->text);
    if (sk_left_alarm_has(look->hearing.own, self->rule, subject, SK_ALARM_ACTIVE | SK_ALARM_ACKNOWLEDGED)) return;
    (void)sk_findings_keep(look->findings, look->hearing.own, SK_FOUND_SENSOR, name);
    if (!sk_ordered_count(&self->selectors, selector)) return; // SK_SUBJECT_RULE tells of that
    sk_look_complain(look, self->rule, subject,
                     "cannot judge what it compared with a series that is now deleted or empty. Write that again, or "
                     "acknowledge this if you meant it: ",
                     former.key);
    sk_look_needs(look, SK_SURVEY_SOON); // an acknowledgement brings no survey
}

void sk_partners_follow(sk_look *look, const sk_rule *rule, const sk_condition *condition)
{
    if (look->space->env->level < SK_LEVEL_6 || !sk_rule_tells_unknown(rule) || condition->count < 2) return;
    partners self = {look, rule, .selection = selection_of(condition)};
    sk_slice name;
    find_sides(&self, condition);
    remember_pairs(&self, sk_look_has_room_for_rows(look, rule));
    for (uint64_t i = 0;
         sk_rule_row_at(look->hearing.own, SK_RULE_ROW(SENSOR, .id = rule->id), i, &name, &(sk_value){0}); i++)
        follow_row(&self, name);
    sk_ordered_clear(&self.sides);
    sk_ordered_clear(&self.selectors);
    sk_buffer_deinit(&self.text);
}
