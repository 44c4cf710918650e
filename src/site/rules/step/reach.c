#include "site/rules/step/reach.h"

#include "base/level.h"
#include "base/words.h"
#include "site/rules/state/when.h"
#include "site/series/format/shown.h"
#include "site/series/state/device_labels.h"

typedef struct named_labels {
    unsigned of_device;
    bool has_state;
} named_labels;

static void note_label(void *context, sk_slice name)
{
    named_labels *named = context;
    named->of_device |= sk_device_label_bit(name);
    named->has_state |= sk_slice_equal(name, SK_STATE_LABEL);
}

static named_labels named_by_condition(const sk_rule *rule)
{
    named_labels named = {0};
    sk_slice conditions[SK_MATCHERS_MAX];
    sk_filter filter;
    sk_rule_filter(rule, conditions, &filter);
    named.of_device = sk_device_labels_in(&filter);
    if (rule->when.size) sk_when_visit_labels(rule->when, note_label, &named);
    return named;
}

static unsigned named_by_text(sk_slice text)
{
    unsigned named = 0;
    for (sk_slice part, name; sk_text_next(&text, '{', &part);) {
        if (part.size && memchr(part.data, '}', part.size) && sk_text_next(&part, '}', &name))
            named |= sk_device_label_bit(name);
    }
    return named;
}

// A search within a rule takes the right to read all keys.
static bool may_know_all_devices(const sk_rule_step *step)
{
    const sk_slice search[] = {sk_slice_text("ts.queryindex"), sk_slice_text("device=any")};
    const sk_slice find[] = {sk_slice_text("device"), sk_slice_text("find")};
    return step->run->keyspace->is_default && (sk_rule_step_may(step, 2, search) || sk_rule_step_may(step, 2, find));
}

const char *sk_rule_settle_reach(const sk_rule_step *step, const sk_request *create, bool may_know, sk_rule *rule)
{
    if (step->run->setup->context.level < SK_LEVEL_5 || !sk_rule_is_of_series(rule)) return NULL;
    named_labels named = named_by_condition(rule);
    if (named.has_state && !rule->window_ms && !rule->has_range) rule->word = sk_when_word(rule->when);
    if (named.has_state && !rule->word.size) return sk_rule_parse_as_query(rule, create);
    rule->has_device_labels = (named.of_device || named_by_text(rule->say)) && may_know && may_know_all_devices(step);
    if (rule->has_device_labels || !named.of_device || !rule->when.size) return NULL;
    // With DESIRE, CLEAR, VALID, or options that a query does not have, it goes by stored labels alone.
    sk_slice word = rule->word;
    if (!rule->texts[SK_RULE_DEVICE].size && !sk_rule_parse_as_query(rule, create) &&
        !sk_rule_has_level_6_options(rule))
        return NULL;
    const char *error = sk_rule_parse(rule, create);
    rule->word = word;
    return error;
}

bool sk_rule_misses_device_labels(const sk_rule *rule)
{
    return !rule->has_device_labels && named_by_condition(rule).of_device;
}

sk_slice sk_rule_said_labels(const sk_rule_step *step, sk_slice labels, sk_buffer *room)
{
    bool is_query = step->rule->watches == SK_RULE_QUERY && step->run->setup->context.level >= SK_LEVEL_6;
    if (!(step->rule->has_device_labels || is_query) || !may_know_all_devices(step)) return labels;
    sk_device_labels devices = sk_device_labels_of_registered(step->run->keyspace);
    return sk_device_labels_add(&devices, SK_DEVICE_LABELS_ALL, labels, room);
}
