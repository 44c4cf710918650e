#include "site/rules/node/meters.h"

#include "base/hash.h"
#include "site/rules/node/zeros.h"
#include "site/rules/state/index.h"

// The other steps count, and a rule judges them as they are. Zeros may be those of a counter that restarts, and must not
// bring a safe word. Nor must a slip, which hides little and may follow each power cut.
static bool leaves_out_use(const sk_rule *rule, const sk_doubt *doubt)
{
    if (doubt->reason == SK_DOUBT_ZEROS) return !rule->extras.safe.size;
    return doubt->reason == SK_DOUBT_DISCARDED || doubt->reason == SK_DOUBT_FALL || doubt->hides_use;
}

// Zeros that go on have no step yet, and so no time. They leave out nothing if the meter also fell a day before they began.
// Until then a daily counter looks like a new meter that has died.
static bool is_night(sk_look *look, const sk_watched_input *input, const sk_note *note)
{
    const sk_space *space = sk_spaces_find(look->space->all, input->space);
    if (note->doubt.reason != SK_DOUBT_ZEROS || note->doubt.time || !space) return false;
    sk_series_store store = sk_series_store_of(sk_keyspace_of(space->machine));
    sk_series series;
    sk_series_reader reader;
    if (!sk_series_get(&store, input->key, &series)) return false;
    sk_series_reader_init(&reader, &series);
    return sk_zeros_are_daily(&reader, (uint64_t)note->from);
}

static void complain(sk_look *look, const sk_rule *rule, const sk_watched_input *input, const sk_doubt *doubt)
{
    sk_buffer name = {0}, text = {0};
    sk_finding_name_of(input->labels, &name);
    sk_buffer_printf(&text, "%.*s, since ", (int)name.size, (const char *)name.data);
    sk_doubt_explain(doubt, input->key, &text);
    sk_look_complain(look, rule, sk_buffer_slice(&name), "cannot judge ", sk_buffer_slice(&text));
    sk_buffer_deinit(&name);
    sk_buffer_deinit(&text);
}

// `told` has the label sets that have their alarm already, since a series may have several notes and selectors.
static void follow_note(const sk_promql_note *note, sk_rule_values *values, sk_look *look, const sk_rule *rule,
                        sk_ordered *told)
{
    uint64_t series = sk_rule_index_hash(note->key);
    sk_ordered_key at = SK_ORDERED_KEY(series, rule->id, 0);
    for (const sk_watched_input *input;
         (input = sk_inputs_next(values->inputs->readers, &at)) && at.first == series && at.second == rule->id;) {
        const sk_condition_selector *selector = &values->condition->selectors[input->selector];
        if (input->is_idle || !selector->is_input || selector->reads_present) continue;
        if (is_night(look, input, &note->note)) continue;
        sk_rule_values_distrust(values, input);
        sk_look_needs(look, SK_SURVEY_SOON);
        sk_ordered_key set = SK_ORDERED_KEY(sk_hash64(0, input->labels.data, input->labels.size), 0, 0);
        if (!look->is_survey || sk_ordered_get(told, set, NULL, 0)) continue;
        sk_ordered_put(told, set, NULL, 0);
        if (!input->is_unknown) complain(look, rule, input, &note->note.doubt);
    }
}

void sk_meters_follow_notes(const sk_promql_query *query, sk_rule_values *values, sk_look *look, const sk_rule *rule)
{
    sk_ordered told = {0};
    sk_promql_note note;
    if (values->condition->is_momentary || !sk_rule_tells_unknown(rule) || look->space->env->level < SK_LEVEL_6) return;
    for (size_t i = 0; sk_promql_note_at(query, i, &note); i++) {
        if (note.key.size && leaves_out_use(rule, &note.note.doubt)) follow_note(&note, values, look, rule, &told);
    }
    sk_ordered_clear(&told);
}
