#include "site/rules/state/left.h"

#include "base/words.h"
#include "site/rules/state/alarm.h"
#include "site/rules/state/condition.h"
#include "site/rules/state/labels.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/unknown.h"
#include "site/series/format/origin.h"
#include "site/series/state/selection.h"
#include "wire/codec.h"

// A series may go over to another selector. One that the query can do without, as behind `unless`, may only make an
// exception, so leaving that counts only if no selector is left.
bool sk_left_query(const sk_selector_scope *scope, const sk_condition *condition, sk_slice key, const sk_series *before,
                   const sk_series *now, uint64_t *work)
{
    bool was_read = false, is_read = false;
    int gained = 0;
    for (size_t i = 0; i < condition->count; i++) {
        if (!sk_selector_matches(condition->selectors[i].expr, scope, key, before, work)) continue;
        was_read = true;
        gained -= !condition->selectors[i].may_be_missing;
    }
    for (size_t i = 0; was_read && i < condition->count; i++) {
        if (!sk_selector_matches(condition->selectors[i].expr, scope, key, now, work)) continue;
        is_read = true;
        gained += !condition->selectors[i].may_be_missing;
    }
    return gained < 0 || (was_read && !is_read);
}

static bool query_loses(const sk_keyspace *keyspace, const sk_condition *condition, sk_slice key,
                        const sk_series *before, const sk_series *now, uint64_t *work)
{
    const sk_selector_scope scope = {.devices = sk_device_labels_of_registered(keyspace)};
    return sk_left_query(&scope, condition, key, before, now, work);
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

void sk_left_subject(unsigned group, sk_slice name, sk_buffer *out)
{
    sk_buffer_set(out, sk_slice_text(SK_SUBJECT_LEFT));
    if (group) sk_buffer_printf(out, SK_LEFT_GROUP "%u", group);
    else sk_buffer_append_slice(out, name);
}

bool sk_left_alarm_has(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice subject, unsigned flags)
{
    sk_alarm alarm;
    bool has = sk_alarm_get(keyspace, rule->id, SK_ALARM_ABSENCE, subject, &alarm) && (alarm.flags & flags) == flags;
    sk_alarm_deinit(&alarm);
    return has;
}

// The first group whose alarm lacks one of these flags, or 0.
static unsigned find_group_without(const sk_keyspace *keyspace, const sk_rule *rule, unsigned flags)
{
    sk_buffer subject = {0};
    unsigned group = 1;
    for (; group <= SK_LEFT_GROUPS_MAX; group++) {
        sk_left_subject(group, (sk_slice){0}, &subject);
        if (!sk_left_alarm_has(keyspace, rule, sk_buffer_slice(&subject), flags)) break;
    }
    sk_buffer_deinit(&subject);
    return group <= SK_LEFT_GROUPS_MAX ? group : 0;
}

static void put_row(sk_keyspace *keyspace, const sk_rule *rule, sk_slice name, sk_slice bytes)
{
    bool has_complained = sk_rule_row_exists(keyspace, SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = SK_SUBJECT_RULE)) ||
                          sk_rule_row_exists(keyspace, SK_RULE_ROW(UNKNOWN, .id = rule->id, .name = SK_SUBJECT_PART));
    sk_value old;
    sk_buffer stand_in = {0};
    uint64_t count = sk_rule_row_count(keyspace, SK_RULE_ROW(LEFT, .id = rule->id));
    bool had = sk_rule_row_get(keyspace, SK_RULE_ROW(LEFT, .id = rule->id, .name = name), &old);
    bool has_room = had || (count < SK_LEFT_MAX && name.size <= SK_LEFT_NAME_MAX);
    bool is_alone = had ? !(old.meta & SK_LEFT_GROUP_BITS) : has_room && count < SK_LEFT_ALONE_MAX;
    unsigned group = is_alone ? 0 : find_group_without(keyspace, rule, SK_ALARM_ACTIVE);
    if (!is_alone && !group) group = find_group_without(keyspace, rule, SK_ALARM_ACTIVE | SK_ALARM_ACKNOWLEDGED);
    if (!has_room) {
        sk_buffer_printf(&stand_in, SK_LEFT_GROUP "%u", group);
        name = sk_buffer_slice(&stand_in);
        bytes = (sk_slice){0};
    }
    sk_rule_row_put(&(sk_rule_editor){.keyspace = keyspace}, SK_RULE_ROW(LEFT, .id = rule->id, .name = name), bytes,
                    group | (has_complained ? SK_LEFT_AFTER_COMPLAINT : 0));
    sk_buffer_deinit(&stand_in);
}

void sk_left_note(sk_keyspace *keyspace, const sk_rule *rule, sk_slice device,
                  const sk_slice former[SK_DEVICE_LABEL_COUNT])
{
    uint64_t work = 0;
    bool has_left =
        sk_rule_tells_unknown(rule) && !sk_left_visit(keyspace, rule, device, former, stop_at_first, NULL, &work);
    keyspace->machine.work += work;
    if (!has_left) return;
    sk_buffer bytes = {0};
    for (size_t i = 0; i < SK_DEVICE_LABEL_COUNT; i++) sk_write_sized(&bytes, former[i]);
    put_row(keyspace, rule, device, sk_buffer_slice(&bytes));
    sk_buffer_deinit(&bytes);
}

void sk_left_read(sk_slice row, sk_slice former[SK_DEVICE_LABEL_COUNT])
{
    sk_reader in = sk_reader_make(row);
    for (size_t i = 0; i < SK_DEVICE_LABEL_COUNT; i++) former[i] = sk_read_sized(&in);
}

// ---- Stored labels ----

// A query need not spell the label of the metric's name, nor that of the device whose place it chooses.
static bool may_choose_by_edited_label(const sk_rule *rule, sk_slice former, sk_slice present)
{
    for (sk_slice name, value, now; sk_labels_next(&former, &name, &value);) {
        if (sk_labels_get(present, name, &now) && sk_slice_equal(now, value)) continue;
        if (rule->watches != SK_RULE_QUERY || sk_text_is_among(name, "__name__ device") ||
            memmem(rule->when.data, rule->when.size, name.data, name.size))
            return true;
    }
    return false;
}

bool sk_left_by_edit(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key, sk_slice former_labels,
                     uint64_t *work)
{
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series now;
    sk_slice device;
    if (!sk_series_get(&store, key, &now) || !may_choose_by_edited_label(rule, former_labels, now.labels)) return false;
    bool has_device = sk_labels_get(now.labels, sk_slice_text("device"), &device) &&
                      device.size <= SK_DEVICE_WORD_MAX && sk_device_get(keyspace, device, &(sk_device){0});
    if (!has_device && sk_series_retired_since(keyspace, key, &now)) return false;
    if (rule->watches != SK_RULE_QUERY)
        return sk_rule_is_of_series(rule) && sk_rule_selects(keyspace, rule, key, former_labels) &&
               !sk_rule_selects(keyspace, rule, key, now.labels);
    sk_series before = now;
    sk_condition condition;
    sk_buffer why = {0};
    before.labels = former_labels;
    bool is_lost =
        sk_condition_init(&condition, rule->when, &why) && query_loses(keyspace, &condition, key, &before, &now, work);
    sk_condition_deinit(&condition);
    sk_buffer_deinit(&why);
    return is_lost;
}

void sk_left_note_edit(sk_keyspace *keyspace, sk_slice key, sk_slice former_labels)
{
    sk_buffer name = {0};
    sk_rule rule;
    uint64_t work = 0;
    sk_buffer_append_text(&name, SK_LEFT_SERIES);
    sk_buffer_append_slice(&name, key);
    for (size_t i = 0; sk_rule_at(keyspace, i, &rule); i++) {
        if (sk_rule_tells_unknown(&rule) && sk_left_by_edit(keyspace, &rule, key, former_labels, &work))
            put_row(keyspace, &rule, sk_buffer_slice(&name), former_labels);
    }
    keyspace->machine.work += work;
    sk_buffer_deinit(&name);
}
