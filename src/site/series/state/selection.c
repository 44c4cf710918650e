#include "site/series/state/selection.h"

#include "site/series/format/shown.h"
#include "site/series/state/promql_labels.h"

bool sk_selector_matches(const sk_expr *selector, const sk_selector_scope *scope, sk_slice key, const sk_series *series,
                         uint64_t *work)
{
    sk_promql_labels named = {.devices = scope->devices};
    for (size_t i = 0; i < selector->matcher_count; i++) sk_promql_labels_name(&named, selector->matchers[i].name);
    sk_promql_labels_search(&named, selector->guides, selector->guide_count);

    sk_buffer set = {0};
    sk_series_show(&set, scope->space, scope->prefix, key, sk_promql_labels_of(&named, series));
    sk_promql_found found = {.labels = sk_buffer_slice(&set)};
    sk_promql_labels_expand(&named, series, &found);

    sk_regex_matcher memory = {0};
    sk_matching matching = {.memory = &memory, .stops_if_costly = true};
    bool matches;
    do matches = sk_label_matchers_accept(selector->matchers, selector->matcher_count, found.labels, &matching);
    while (!matches && !matching.was_too_costly && sk_promql_labels_next_word(&named, &found));
    if (work) *work += 1 + matching.work / SK_SERIES_WORK_SAMPLES;

    sk_regex_matcher_deinit(&memory);
    sk_buffer_deinit(&set);
    named.devices = (sk_device_labels){0}; // they were only borrowed
    sk_promql_labels_deinit(&named);
    return matches;
}

void sk_selection_begin(sk_selection *self, const sk_expr *selector, const sk_selector_scope *scope,
                        const sk_series_store *store)
{
    self->matches = false;
    self->selector = selector;
    self->scope = scope;
    sk_candidates_begin(&self->found, store, scope->prefix, &scope->devices, selector->guides, selector->guide_count);
}

bool sk_selection_step(sk_selection *self)
{
    sk_candidates *found = &self->found;
    bool goes_on = sk_candidates_step(found);
    self->matches =
        found->is_found && sk_selector_matches(self->selector, self->scope, found->key, &found->series, &found->work);
    return goes_on;
}
