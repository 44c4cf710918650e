#include "site/rules/state/other_sites.h"

#include "site/rules/state/when.h"
#include "site/series/format/origin.h"
#include "site/series/format/site_scope.h"
#include "site/series/state/index.h"

static void note_label(void *names_site, sk_slice name)
{
    *(bool *)names_site |= sk_slice_equal(name, sk_slice_text("site"));
}

bool sk_rule_keeps_sites_apart(const sk_rule *rule)
{
    sk_slice conditions[SK_MATCHERS_MAX], device = rule->texts[SK_RULE_DEVICE];
    sk_filter filter;
    sk_rule_filter(rule, conditions, &filter);
    bool names_site = sk_filter_names_site(&filter);
    if (rule->when.size) sk_when_visit_labels(rule->when, note_label, &names_site);
    return !names_site || (device.size && memmem(device.data, device.size, "{device}", strlen("{device}")));
}

bool sk_rule_subject_is_copy(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    if (rule->watches == SK_RULE_QUERY) return sk_name_has_origin(subject);
    return sk_rule_is_of_series(rule) && sk_series_get(&store, subject, &series) &&
           sk_labels_are_of_copy(series.labels);
}

bool sk_rule_subject_is_foreign(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject)
{
    return sk_rule_subject_is_copy(keyspace, rule, subject) && sk_rule_keeps_sites_apart(rule);
}
