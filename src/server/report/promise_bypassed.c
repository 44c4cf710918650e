#include "server/report/promise_bypassed.h"

#include "base/log.h"
#include "node/members/wall.h"
#include "site/broker/state/bypassed.h"
#include "site/registry/state/table.h"
#include "site/rules/state/condition.h"
#include "site/rules/state/labels.h"
#include "site/rules/state/retired.h"
#include "site/series/format/origin.h"
#include "site/series/state/selection.h"

enum { PATIENCE_MS = 5 * 60 * 1000 }; // for a good message behind a garbled one
enum { ROWS_MAX = 100 };              // further series get theirs as these are dealt with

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

static void find_read(const sk_keyspace *keyspace, const sk_rule *rule, bypassed_input *list, size_t count)
{
    const sk_selector_scope scope = {.devices = sk_device_labels_of_registered(keyspace)};
    sk_condition condition = {0};
    sk_buffer why = {0};
    bool is_query = rule->watches == SK_RULE_QUERY && sk_condition_init(&condition, rule->when, &why);
    for (bypassed_input *one = list; one < list + count; one++) {
        const sk_bypassed_value *value = &one->value;
        one->is_read |= sk_rule_is_of_series(rule) && sk_rule_selects(keyspace, rule, value->key, value->series.labels);
        for (size_t i = 0; is_query && !one->is_read && i < condition.count; i++)
            one->is_read =
                sk_selector_matches(condition.selectors[i].expr, &scope, value->key, &value->series, &(uint64_t){0});
    }
    sk_condition_deinit(&condition);
    sk_buffer_deinit(&why);
}

static void add_row(const sk_bypassed_value *value, sk_promises *out)
{
    char key[200], topic[100];
    sk_log_escape(key, sizeof key, value->key);
    const char *text = sk_promises_print(
        out,
        "%s may be out of date, since a later message on %s had %s. Look at the sensor and make it report again, or "
        "see skein series retire",
        key, sk_log_escape(topic, sizeof topic, value->topic),
        value->is_garbled ? "broken JSON" : "another form, and went to a new series");
    sk_promise row = {SK_PROMISE_BROKEN, sk_promises_print(out, "bypassed/%s", key), "A rule may see an old value",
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
    sk_rule rule;
    for (size_t i = 0; count && sk_rule_at(keyspace, i, &rule); i++) find_read(keyspace, &rule, list, count);
    for (size_t i = 0; i < count && rows < ROWS_MAX; i++) {
        if (list[i].is_read) add_row(&list[i].value, out);
        rows += list[i].is_read;
    }
    sk_buffer_deinit(&found);
}
