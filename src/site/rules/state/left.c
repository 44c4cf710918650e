#include "site/rules/state/left.h"

#include "site/rules/state/condition.h"
#include "site/rules/state/labels.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/unknown.h"
#include "site/series/format/origin.h"
#include "site/series/state/selection.h"
#include "wire/codec.h"

// A series may go over to another selector. One that the query can do without, as behind `unless`, may only make an
// exception, so leaving that counts only if no selector is left.
static bool query_loses(const sk_keyspace *keyspace, const sk_condition *condition, sk_slice key,
                        const sk_series *before, const sk_series *now, uint64_t *work)
{
    const sk_selector_scope scope = {.devices = sk_device_labels_of_registered(keyspace)};
    bool was_read = false, is_read = false;
    int gained = 0;
    for (size_t i = 0; i < condition->count; i++) {
        if (!sk_selector_matches(condition->selectors[i].expr, &scope, key, before, work)) continue;
        was_read = true;
        gained -= !condition->selectors[i].may_be_missing;
    }
    for (size_t i = 0; was_read && i < condition->count; i++) {
        if (!sk_selector_matches(condition->selectors[i].expr, &scope, key, now, work)) continue;
        is_read = true;
        gained += !condition->selectors[i].may_be_missing;
    }
    return gained < 0 || (was_read && !is_read);
}

// Each change of a device asks each rule, so this spares most queries the parser.
static bool may_choose_by_lost_label(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice device,
                                     const sk_slice former[SK_DEVICE_LABEL_COUNT])
{
    bool is_query = rule->watches == SK_RULE_QUERY;
    if (!is_query && !rule->has_device_labels) return false;
    sk_device_labels devices = sk_device_labels_of_registered(keyspace);
    sk_slice now[SK_DEVICE_LABEL_COUNT] = {0};
    (void)sk_device_labels_find(&devices, device, now);
    for (size_t i = 0; i < SK_DEVICE_LABEL_COUNT; i++) {
        if (!former[i].size || sk_slice_equal(former[i], now[i])) continue;
        const char *name = sk_device_label_name(i);
        if (!is_query || memmem(rule->when.data, rule->when.size, name, strlen(name))) return true;
    }
    return false;
}

bool sk_left_visit(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice device,
                   const sk_slice former[SK_DEVICE_LABEL_COUNT], sk_concern_visitor *visit, void *context,
                   uint64_t *work)
{
    if (!may_choose_by_lost_label(keyspace, rule, device, former)) return true;
    bool is_registered = sk_device_get(keyspace, device, &(sk_device){0});
    sk_filter filter = {1, {{.name = sk_slice_text("device"), .values = device}}};
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series_search search;
    sk_condition condition = {0};
    sk_buffer room = {0};
    bool is_query = rule->watches == SK_RULE_QUERY && sk_condition_init(&condition, rule->when, &room), goes_on = true;
    for (sk_series_search_begin(&search, &store, &filter, NULL); goes_on && sk_series_search_next(&search);) {
        const sk_series *now = &search.series;
        if (!search.matches || sk_labels_are_of_copy(now->labels)) continue;
        if (!is_registered && sk_series_retired_since(keyspace, search.key, now)) continue;
        sk_series before = *now; // stored labels win over the registry's
        before.labels = sk_device_labels_join(now->labels, SK_DEVICE_LABELS_ALL, former, &room);
        bool is_lost = is_query ? query_loses(keyspace, &condition, search.key, &before, now, work)
                                : sk_rule_meets_condition(keyspace, rule, search.key, before.labels) &&
                                      !sk_rule_meets_condition(keyspace, rule, search.key, now->labels) &&
                                      sk_rule_allows_key(rule, search.key, now->labels);
        if (is_lost) goes_on = visit(context, search.key, now->labels);
    }
    *work += search.work;
    sk_condition_deinit(&condition);
    sk_buffer_deinit(&room);
    return goes_on;
}

static bool stop_at_first(void *context, sk_slice key, sk_slice labels)
{
    return false;
}

void sk_left_note(sk_keyspace *keyspace, const sk_rule *rule, sk_slice device,
                  const sk_slice former[SK_DEVICE_LABEL_COUNT])
{
    uint64_t work = 0;
    bool has_left = sk_rule_tells_unknown(rule) &&
                    sk_rule_row_count(keyspace, SK_RULE_ROW(LEFT, .id = rule->id)) < SK_LEFT_MAX &&
                    !sk_left_visit(keyspace, rule, device, former, stop_at_first, NULL, &work);
    keyspace->machine.work += work;
    if (!has_left) return;
    sk_buffer bytes = {0};
    for (size_t i = 0; i < SK_DEVICE_LABEL_COUNT; i++) sk_write_sized(&bytes, former[i]);
    bool has_complained = sk_rule_row_exists(keyspace, SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = SK_SUBJECT_RULE)) ||
                          sk_rule_row_exists(keyspace, SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = SK_SUBJECT_PART));
    sk_rule_row_put(&(sk_rule_editor){.keyspace = keyspace}, SK_RULE_ROW(LEFT, .id = rule->id, .name = device),
                    sk_buffer_slice(&bytes), has_complained ? SK_LEFT_AFTER_COMPLAINT : 0);
    sk_buffer_deinit(&bytes);
}

void sk_left_read(sk_slice row, sk_slice former[SK_DEVICE_LABEL_COUNT])
{
    sk_reader in = sk_reader_make(row);
    for (size_t i = 0; i < SK_DEVICE_LABEL_COUNT; i++) former[i] = sk_read_sized(&in);
}
