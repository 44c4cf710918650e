// Every node shows the rules of all spaces of which it has a copy.
#include <inttypes.h>
#include "node/observe/metric.h"
#include "site/rules/node/rules.h"
#include "site/rules/state/track.h"

// Name in INFO, suffix of the metric, value for `walk`, help.
#define FIGURES(X)                                                                                               \
    X("paused", "", walk.rule.paused, "1 while the rule is paused.")                                             \
    X("failing", "", sk_rule_is_failing(walk.keyspace, &walk.rule), "1 if its last input failed or must wait.")  \
    X("firing", "", alarms(&walk, SK_RULE_ROW_FIRING), "Series that are beyond its threshold.")                  \
    X("absent", "", alarms(&walk, SK_RULE_ROW_ABSENT), "Series that have been silent for longer than its IDLE.") \
    X("waiting", "", sk_rule_waiting(walk.keyspace, &walk.rule), "Entries of its stream that it has not read.")  \
    X("inputs", "_total", count(&walk, SK_RULE_INPUTS), "Windows or entries that it has processed.")             \
    X("events", "_total", count(&walk, SK_RULE_EVENTS), "Events that it has made.")                              \
    X("failed", "_total", count(&walk, SK_RULE_FAILED), "Calls and other effects that failed.")                  \
    X("late_samples", "_total", count(&walk, SK_RULE_LATE), "Samples that came after their window had fired.")   \
    X("lost", "_total", count(&walk, SK_RULE_LOST), "Entries that were removed before it had read them.")

typedef struct rule_walk {
    size_t space_index, index;
    const sk_space *space;
    const sk_keyspace *keyspace;
    sk_rule rule;
} rule_walk;

// From a zeroed walk on.
static bool next_rule(const sk_rules *rules, rule_walk *walk)
{
    const sk_spaces *spaces = rules->engines->spaces;
    for (; walk->space_index < spaces->count; walk->space_index++, walk->index = 0) {
        const sk_space *space = walk->space = spaces->list[walk->space_index];
        walk->keyspace = space->closing || space->status.remote ? NULL : sk_keyspace_of(space->machine);
        if (walk->keyspace && sk_rule_at(walk->keyspace, walk->index++, &walk->rule)) return true;
    }
    return false;
}

static uint64_t alarms(const rule_walk *walk, enum sk_rule_row_kind kind)
{
    return sk_rule_row_count(walk->keyspace, &(sk_rule_row){.kind = kind, .id = walk->rule.id});
}

static uint64_t count(const rule_walk *walk, enum sk_rule_count which)
{
    return sk_rule_count(walk->keyspace, walk->rule.name, which);
}

void sk_rules_append_info(const sk_rules *rules, sk_buffer *out)
{
    size_t index = 0;
    for (rule_walk walk = {0}; next_rule(rules, &walk);) {
        sk_buffer_printf(out, "rule%zu:name=%.*s,space=%s", index++, (int)walk.rule.name.size,
                         (const char *)walk.rule.name.data, walk.space->name);
#define X(figure, suffix, value, help) sk_buffer_printf(out, "," figure "=%" PRIu64, (uint64_t)(value));
        FIGURES(X)
#undef X
        sk_buffer_append_text(out, "\r\n");
    }
}

static void append_sample(sk_metric *metric, const rule_walk *walk, uint64_t value)
{
    sk_metric_sample(metric, value, "space=\"%s\",rule=\"%.*s\"", walk->space->name, (int)walk->rule.name.size,
                     (const char *)walk->rule.name.data);
}

void sk_rules_append_metrics(const sk_rules *rules, sk_buffer *out)
{
    rule_walk walk = {0};
    sk_metric metric;
    if (!next_rule(rules, &walk)) return;
#define X(figure, suffix, value, help)                                \
    metric = sk_metric_begin(out, "skein_rule_" figure suffix, help); \
    for (walk.space_index = walk.index = 0; next_rule(rules, &walk);) append_sample(&metric, &walk, (value));
    FIGURES(X)
#undef X
}

bool sk_rules_are_failing(const sk_rules *rules)
{
    for (rule_walk walk = {0}; next_rule(rules, &walk);) {
        if (sk_rule_is_failing(walk.keyspace, &walk.rule)) return true;
    }
    return false;
}
