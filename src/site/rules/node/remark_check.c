#include "site/rules/node/remark_check.h"

#include <stdlib.h>
#include "base/json_write.h"
#include "site/rules/state/findings.h"
#include "site/rules/state/retired.h"
#include "site/rules/state/when.h"
#include "site/series/format/shown.h"
#include "site/series/state/device_labels.h"

// Cuts what has been appended since `begin` to a third of a finding's name.
static void shorten(sk_buffer *out, size_t begin)
{
    size_t end = begin + SK_FINDING_NAME_MAX / 3;
    if (out->size <= end) return;
    for (out->size = end; (out->data[out->size] & 0xc0) == 0x80;) out->size--; // not within a character
    sk_buffer_append_text(out, "...");
}

void sk_remark_append_selector(sk_buffer *out, const sk_expr *selector)
{
    static const char *const signs[2][2] = {{"=", "!="}, {"=~", "!~"}};
    size_t begin = out->size, shown = 0;
    const sk_label_matcher *named = NULL;
    for (size_t i = 0; i < selector->matcher_count; i++) {
        const sk_label_matcher *one = &selector->matchers[i];
        if (sk_slice_equal(one->name, SK_METRIC_NAME) && !one->regex && !one->negated) named = one;
    }
    if (named) sk_buffer_append_slice(out, named->value);
    for (size_t i = 0; i < selector->matcher_count; i++) {
        const sk_label_matcher *one = &selector->matchers[i];
        if (one == named) continue;
        sk_buffer_append_byte(out, shown++ ? ',' : '{');
        sk_buffer_append_slice(out, one->name);
        sk_buffer_append_text(out, signs[one->regex != NULL][one->negated]);
        sk_json_append_string(out, one->value, SK_JSON_SHORTEST);
    }
    if (shown) sk_buffer_append_byte(out, '}');
    shorten(out, begin);
}

// ---- Alternatives ----

// They are sorted, so only the first can be empty.
static size_t alternatives_of(const sk_label_matcher *matcher, const sk_slice **out)
{
    if (!matcher->regex || matcher->negated || sk_slice_equal(matcher->name, SK_STATE_LABEL)) return 0;
    size_t count = sk_regex_literals(matcher->regex, out);
    if (!count || (*out)->size) return count;
    ++*out;
    return count - 1;
}

static int compare_slices(const void *a, const void *b)
{
    return sk_slice_compare(*(const sk_slice *)a, *(const sk_slice *)b);
}

void sk_alternatives_note(sk_alternatives *self, const sk_expr *selector, sk_slice set)
{
    if (self->matched.size && !self->missing) return;
    for (size_t i = 0, first = 0; i < selector->matcher_count; i++) {
        const sk_slice *all;
        size_t count = alternatives_of(&selector->matchers[i], &all);
        if (!count) continue;
        for (; self->matched.size < first + count; self->missing++) sk_buffer_append_byte(&self->matched, false);
        sk_slice value = sk_label_set_get(set, selector->matchers[i].name);
        const sk_slice *found = bsearch(&value, all, count, sizeof *all, compare_slices);
        if (found) {
            uint8_t *is_matched = &self->matched.data[first + (size_t)(found - all)];
            self->missing -= !*is_matched;
            *is_matched = true;
        }
        first += count;
    }
}

void sk_alternatives_append_remark(const sk_alternatives *self, const sk_expr *selector, sk_buffer *out)
{
    size_t at = 0, begin = out->size;
    while (self->matched.data[at]) at++;
    const sk_slice *all = NULL;
    for (size_t i = 0, count; at >= (count = alternatives_of(&selector->matchers[i], &all)); i++) at -= count;
    sk_json_append_string(out, all[at], SK_JSON_SHORTEST);
    shorten(out, begin);
    sk_buffer_append_text(out, " matches no series in ");
    sk_remark_append_selector(out, selector);
    if (self->missing > 1) sk_buffer_printf(out, ", like %zu more", self->missing - 1);
    sk_buffer_append_text(out, ": correct it, or take it out if the sensor is gone for good");
}

void sk_alternatives_deinit(sk_alternatives *self)
{
    sk_buffer_deinit(&self->matched);
}

// ---- Plain rules ----

// Their windows are made of samples, and never of buckets. STILL also needs the sample before the window.
static void check_retention(sk_remark_check *self, const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key,
                            const sk_series *series)
{
    uint64_t kept_ms = series->settings.retention_ms, needed_ms = rule->window_ms + (rule->threshold == SK_RULE_STILL);
    if (self->retention.size || !kept_ms || kept_ms >= needed_ms || sk_series_retired_since(keyspace, key, series))
        return;
    sk_buffer_append_text(&self->retention, "the retention of ");
    size_t begin = self->retention.size;
    sk_buffer_append_slice(&self->retention, key);
    shorten(&self->retention, begin);
    sk_buffer_append_text(&self->retention, " is shorter than the rule looks back");
}

void sk_remark_check_add(sk_remark_check *self, const sk_keyspace *keyspace, const sk_rule *rule, sk_slice key,
                         const sk_series *series)
{
    check_retention(self, keyspace, rule, key, series);
    if (self->has_parsed && !self->alternatives.missing) return;
    if (!self->has_parsed && rule->when.size) self->selector = sk_when_selector(&self->syntax, rule->when);
    self->has_parsed = true;
    if (!self->selector) return;
    sk_device_labels devices = sk_device_labels_of_registered(rule->has_device_labels ? keyspace : NULL);
    sk_buffer room = {0}, set = {0};
    sk_slice labels = sk_device_labels_add(&devices, SK_DEVICE_LABELS_ALL, series->labels, &room);
    sk_series_show(&set, (sk_slice){0}, (sk_slice){0}, key, labels);
    sk_alternatives_note(&self->alternatives, self->selector, sk_buffer_slice(&set));
    sk_buffer_deinit(&set);
    sk_buffer_deinit(&room);
}

void sk_remark_check_deinit(sk_remark_check *self)
{
    sk_arena_deinit(&self->syntax.arena);
    sk_alternatives_deinit(&self->alternatives);
    sk_buffer_deinit(&self->retention);
}
