#include "site/rules/state/other_sites.h"

#include "site/rules/state/when.h"
#include "site/series/format/origin.h"
#include "site/series/format/shown.h"
#include "site/series/state/index.h"

#define SITE_LABEL sk_slice_text("site")

static bool contains(sk_slice text, const char *part)
{
    return text.size && memmem(text.data, text.size, part, strlen(part));
}

static void note_label(void *names_site, sk_slice name)
{
    *(bool *)names_site |= sk_slice_equal(name, SITE_LABEL);
}

static bool asks_for_sites(const sk_rule *rule)
{
    sk_slice conditions[SK_MATCHERS_MAX];
    sk_filter filter;
    bool names_site = false;
    if (rule->when.size) sk_when_visit_labels(rule->when, note_label, &names_site);
    sk_rule_filter(rule, conditions, &filter);
    for (size_t i = 0; i < filter.count; i++) note_label(&names_site, filter.matchers[i].name);
    return names_site;
}

bool sk_rule_works_for_own_site(const sk_rule *rule)
{
    sk_slice device = rule->texts[SK_RULE_DEVICE];
    return device.size && (contains(device, "{device}") || !asks_for_sites(rule));
}

static bool is_copy(const sk_series_store *store, sk_slice key)
{
    sk_series series;
    return sk_series_get(store, key, &series) && sk_labels_are_of_copy(series.labels);
}

// A result lacks the mark of a copy, and the site's own series may have the label `site` too. The leader gives a query
// only copies of its own space, and only if their results keep that label (site/rules/node/survey.c).
static bool is_result_of_copies(const sk_series_store *store, sk_slice name)
{
    sk_syntax syntax = {0};
    const sk_expr *labels = contains(name, "site=") ? sk_when_selector(&syntax, name) : NULL; // none with skein_space
    bool of_copies = false;
    for (size_t i = 0; labels && i < labels->matcher_count; i++) {
        const sk_label_matcher *label = &labels->matchers[i];
        sk_slice key;
        if (sk_slice_equal(label->name, SITE_LABEL) && sk_shown_is_verbatim(label->value))
            of_copies = !sk_series_with_label(store, SITE_LABEL, label->value, &key, 1) || is_copy(store, key);
    }
    sk_arena_deinit(&syntax.arena);
    return of_copies;
}

bool sk_rule_subject_is_foreign(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject)
{
    sk_series_store store = sk_series_store_of(keyspace);
    bool is_of_other_site = rule->watches == SK_RULE_QUERY ? is_result_of_copies(&store, subject)
                                                           : sk_rule_is_of_series(rule) && is_copy(&store, subject);
    return is_of_other_site && sk_rule_works_for_own_site(rule);
}
