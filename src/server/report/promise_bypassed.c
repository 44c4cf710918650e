#include "server/report/promise_bypassed.h"

#include <stdlib.h>
#include "base/log.h"
#include "node/members/wall.h"
#include "server/report/promise_spaces.h"
#include "site/broker/state/bypassed.h"
#include "site/registry/state/table.h"
#include "site/rules/state/condition.h"
#include "site/rules/state/labels.h"
#include "site/rules/state/retired.h"
#include "site/series/format/origin.h"
#include "site/series/state/selection.h"

enum { PATIENCE_MS = 5 * 60 * 1000 }; // for a good message behind a garbled one
enum { ROWS_MAX = 100 };              // further topics get theirs as these are dealt with

typedef struct bypassed_input {
    sk_bypassed_value value;
    bool is_read; // by a rule
} bypassed_input;

// Rules pass by a retired series and a disabled device, and tell themselves of a value that has ended.
static bool still_counts(const sk_keyspace *keyspace, const sk_bypassed_value *value)
{
    sk_slice id = sk_labels_own_device(value->series.labels);
    sk_device device;
    if (id.size && id.size <= SK_DEVICE_WORD_MAX && sk_device_get(keyspace, id, &device) &&
        device.fields[SK_DEVICE_DISABLED].size)
        return false;
    return !sk_series_retired_since(keyspace, value->key, &value->series) &&
           !sk_series_unread_since(keyspace, value->key, &value->series);
}

// ---- Which values a rule reads ----

static int compare_key(const void *key, const void *input)
{
    return sk_slice_compare(*(const sk_slice *)key, ((const bypassed_input *)input)->value.key);
}

// Every report asks, so this goes through the selector's series or through the list, whichever ends first.
static void find_selected(const sk_keyspace *keyspace, const sk_expr *selector, bypassed_input *list, size_t count)
{
    const sk_selector_scope scope = {.devices = sk_device_labels_of_registered(keyspace)};
    sk_series_store store = sk_series_store_of(keyspace);
    sk_selection all;
    sk_selection_begin(&all, selector, &scope, &store);
    for (size_t steps = 0; steps < count; steps++) {
        if (!sk_selection_step(&all)) return;
        bypassed_input *one = all.matches ? bsearch(&all.found.key, list, count, sizeof *list, compare_key) : NULL;
        if (one) one->is_read = true;
    }
    for (bypassed_input *one = list; one < list + count; one++)
        one->is_read = one->is_read || sk_selector_matches(selector, &scope, one->value.key, &one->value.series, NULL);
}

// The list is sorted by key.
static void find_read(const sk_keyspace *keyspace, bypassed_input *list, size_t count)
{
    sk_rule rule;
    for (size_t i = 0; i < count; i++) list[i].is_read = sk_promises_series_has_rule(keyspace, list[i].value.key);
    for (size_t i = 0; count && sk_rule_at(keyspace, i, &rule); i++) {
        sk_condition condition = {0};
        sk_buffer why = {0};
        bool is_query = rule.watches == SK_RULE_QUERY && sk_condition_init(&condition, rule.when, &why);
        for (size_t j = 0; is_query && j < condition.count; j++)
            find_selected(keyspace, condition.selectors[j].expr, list, count);
        sk_condition_deinit(&condition);
        sk_buffer_deinit(&why);
    }
}

// ---- Rows ----

static const char *cause_text(enum sk_bypass_cause cause)
{
    if (cause == SK_BYPASS_EDIT) return "was left out after an edit of its link or reading";
    if (cause == SK_BYPASS_RENAMED) return "had a new field in its place";
    return cause == SK_BYPASS_GARBLED ? "had broken JSON" : "had another form";
}

// For `first`, and for the further values of its topic up to `end`, which then get no row of their own.
static void add_row(bypassed_input *first, bypassed_input *end, sk_promises *out)
{
    const sk_bypassed_value *value = &first->value;
    size_t more = 0;
    for (bypassed_input *one = first + 1; one < end; one++) {
        if (!one->is_read || !sk_slice_equal(one->value.topic, value->topic)) continue;
        one->is_read = false;
        more++;
    }
    char key[200], topic[2 * SK_LINK_TEXT_MAX];
    sk_log_escape(topic, sizeof topic, value->topic);
    const char *text = sk_promises_print(
        out,
        "%s%s may be out of date, since a later message on %.100s %s. Look at the sensor and make it report again, "
        "or see skein series retire",
        sk_log_escape(key, sizeof key, value->key), more ? sk_promises_print(out, " and %zu more", more) : "", topic,
        cause_text(value->cause));
    sk_promise row = {SK_PROMISE_BROKEN, sk_promises_print(out, "bypassed/%s", topic), "A rule may see an old value",
                      text};
    sk_promises_add_private(out, row, "bypassed",
                            "A rule may see an old value, since messages do not reach its series");
}

void sk_promises_judge_bypassed(sk_node *node, sk_promises *out)
{
    const sk_keyspace *keyspace = node->broker.keyspace;
    if (!keyspace || node->env.level < SK_LEVEL_6) return;
    uint64_t now_ms = sk_wall_look(&node->members).now_ms;
    sk_buffer found = {0};
    for (bypassed_input one = {0}; sk_bypassed_next(keyspace, now_ms, &one.value);) {
        if (one.value.since_ms + PATIENCE_MS <= now_ms && still_counts(keyspace, &one.value))
            sk_buffer_append(&found, &one, sizeof one);
    }
    bypassed_input *list = (bypassed_input *)(void *)found.data;
    size_t count = found.size / sizeof *list, rows = 0;
    find_read(keyspace, list, count);
    for (size_t i = 0; i < count && rows < ROWS_MAX; i++) {
        if (list[i].is_read) add_row(&list[i], list + count, out);
        rows += list[i].is_read;
    }
    sk_buffer_deinit(&found);
    if (sk_bypassed_is_full(keyspace))
        sk_promises_add(
            out, (sk_promise){SK_PROMISE_BROKEN, "bypassed_full", "Old values may go unnoticed",
                              "Messages have passed by so many values that further ones raise no warning: "
                              "skein link show names a topic. Mend its device, or delete series that nothing feeds"});
}
