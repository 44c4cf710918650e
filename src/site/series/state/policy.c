#include "site/series/state/policy.h"

#include "base/glob.h"
#include "base/words.h"
#include "site/series/format/origin.h"
#include "site/series/format/site_scope.h"
#include "site/series/state/stored_selector.h"
#include "site/series/state/table.h"
#include "wire/codec.h"

enum { GLOB_STEPS_MAX = 64 * 1024 }; // a pattern that needs more for a key does not select it; decides outcomes

const char *sk_series_policy_selector(sk_slice name, sk_slice *pattern, sk_filter *filter)
{
    sk_slice words[1 + SK_MATCHERS_MAX];
    int count = sk_command_decode(name, words, 1 + SK_MATCHERS_MAX);
    *pattern = count > 0 ? words[0] : (sk_slice){0};
    filter->count = 0;
    if (count <= 0) return "ERR TSDB: a filter has at most 64 conditions";
    if (sk_stored_selector_in((size_t)count - 1, words + 1).size) return NULL;
    return count > 1 ? sk_filter_parse(filter, (size_t)count - 1, words + 1) : NULL;
}

sk_slice sk_series_policy_match(sk_slice name)
{
    sk_slice words[3];
    return sk_command_decode(name, words, 3) == 3 ? sk_stored_selector_in(2, words + 1) : (sk_slice){0};
}

// ---- Its row: flags, the maker if it has one, the retention, and three numbers for each tier ----

enum { FLAG_SETS_RETENTION = 1, FLAG_MAKER = 2, FLAG_STOPPED = 4 };

static bool is_stopped(const sk_value *row)
{
    return row->bytes.size && (row->bytes.data[0] & FLAG_STOPPED);
}

static bool read_row(sk_slice name, const sk_value *row, sk_series_policy *out)
{
    if (!name.size || name.size > sizeof out->name) return false;
    memcpy(out->name, name.data, out->name_size = name.size);
    sk_reader in = sk_reader_make(row->bytes);
    out->found = row->meta;
    uint8_t flags = sk_read_u8(&in);
    out->sets_retention = flags & FLAG_SETS_RETENTION;
    out->is_stopped = flags & FLAG_STOPPED;
    out->maker = flags & FLAG_MAKER ? (uint32_t)sk_read_varint(&in) : 0;
    out->retention_ms = sk_read_varint(&in);
    for (out->tier_count = 0; sk_reader_left(&in) && out->tier_count < SK_DOWNSAMPLINGS_MAX; out->tier_count++) {
        sk_policy_tier *tier = &out->tiers[out->tier_count];
        uint8_t aggregator = sk_read_u8(&in);
        tier->bucket_ms = sk_read_varint(&in);
        tier->retention_ms = sk_read_varint(&in);
        if (aggregator >= SK_AGGREGATORS || !tier->bucket_ms || (tier->bucket_ms | tier->retention_ms) > SK_TIME_MAX)
            return false;
        tier->aggregator = aggregator;
    }
    return sk_reader_done(&in) && out->retention_ms <= SK_TIME_MAX;
}

void sk_series_policy_put(sk_keyspace *keyspace, const sk_series_policy *policy)
{
    sk_buffer row = {0};
    sk_write_u8(&row, (uint8_t)((policy->sets_retention ? FLAG_SETS_RETENTION : 0) | (policy->maker ? FLAG_MAKER : 0) |
                                (policy->is_stopped ? FLAG_STOPPED : 0)));
    if (policy->maker) sk_write_varint(&row, policy->maker);
    sk_write_varint(&row, policy->retention_ms);
    for (const sk_policy_tier *tier = policy->tiers; tier < policy->tiers + policy->tier_count; tier++) {
        sk_write_u8(&row, (uint8_t)tier->aggregator);
        sk_write_varint(&row, tier->bucket_ms);
        sk_write_varint(&row, tier->retention_ms);
    }
    sk_series_row_put(keyspace, SK_SERIES_ROW_POLICY, sk_series_policy_name(policy), sk_buffer_slice(&row),
                      policy->found);
    sk_buffer_deinit(&row);
}

bool sk_series_policy_get(const sk_keyspace *keyspace, sk_slice name, sk_series_policy *out)
{
    sk_value row;
    return sk_series_row_get(keyspace, SK_SERIES_ROW_POLICY, name, &row) && read_row(name, &row, out);
}

bool sk_series_policy_at(const sk_keyspace *keyspace, size_t index, sk_series_policy *out)
{
    sk_slice name;
    sk_value row;
    return sk_series_row_at(keyspace, SK_SERIES_ROW_POLICY, index, &name, &row) && read_row(name, &row, out);
}

// ---- Choosing one ----

static size_t plain_characters(sk_slice pattern)
{
    size_t count = 0;
    for (size_t i = 0; i < pattern.size; i++) count += pattern.data[i] != '*' && pattern.data[i] != '?';
    return count;
}

static size_t rank_of(size_t characters, size_t conditions)
{
    return 1 + characters * (SK_MATCHERS_MAX + 1) + conditions;
}

// A selector ranks as the pattern NAME{* with its matchers as conditions. 0: it does not select the series.
static size_t rank_of_selector(sk_keyspace *keyspace, sk_slice text, size_t characters, sk_slice key, sk_slice labels,
                               bool needs_site)
{
    sk_syntax syntax = {0};
    sk_selector_scope scope = {.devices = sk_device_labels_of(keyspace)};
    const sk_expr *selector = sk_selector_parse(&syntax, text, NULL);
    size_t rank = 0;
    if (selector && (!needs_site || sk_selector_names_site(selector)) &&
        sk_selector_matches(selector, &scope, key, &(sk_series){.labels = labels}, &keyspace->machine.work)) {
        for (size_t i = 0; i < selector->guide_count; i++) {
            const sk_promql_guide *guide = &selector->guides[i];
            if (guide->count == 1 && sk_slice_equal(guide->name, SK_METRIC_NAME) && guide->values[0].size >= characters)
                characters = guide->values[0].size + 1;
        }
        rank = rank_of(characters, selector->matcher_count);
    }
    sk_arena_deinit(&syntax.arena);
    return rank;
}

// With a filter, the pattern `*` is only a placeholder.
static bool names_site(sk_slice pattern, const sk_filter *filter)
{
    bool is_placeholder = filter->count && sk_slice_equal(pattern, sk_slice_text("*"));
    return sk_filter_names_site(filter) || (!is_placeholder && sk_key_pattern_names_site(pattern));
}

static bool choose(sk_keyspace *keyspace, sk_slice key, sk_slice labels, bool needs_site, sk_series_policy *out)
{
    size_t best = 0;
    uint64_t steps = 0;
    sk_slice name, pattern;
    sk_filter filter;
    sk_value row;
    for (size_t i = 0; sk_series_row_at(keyspace, SK_SERIES_ROW_POLICY, i, &name, &row); i++, steps += SK_WORK_STEPS) {
        if (is_stopped(&row) || sk_series_policy_selector(name, &pattern, &filter)) continue;
        sk_slice match = sk_series_policy_match(name);
        if (!match.size && needs_site && !names_site(pattern, &filter)) continue;
        size_t characters = plain_characters(pattern);
        size_t rank = match.size ? rank_of_selector(keyspace, match, characters, key, labels, needs_site)
                                 : rank_of(characters, filter.count);
        if (rank > best && sk_filter_matches(&filter, labels) &&
            sk_glob_match_within(pattern, key, GLOB_STEPS_MAX, &steps) == SK_GLOB_MATCHES)
            best = read_row(name, &row, out) ? rank : 0;
    }
    keyspace->machine.work += steps / SK_WORK_STEPS;
    return best > 0;
}

bool sk_series_policy_of(sk_keyspace *keyspace, sk_slice key, sk_slice labels, sk_series_policy *out)
{
    return choose(keyspace, key, labels, sk_labels_are_of_copy(labels), out);
}

bool sk_series_policy_exception(sk_keyspace *keyspace, sk_slice key, sk_slice labels, const sk_series_policy *followed,
                                sk_series_policy *out)
{
    sk_slice name = sk_series_policy_name(followed), words[2];
    if (!sk_labels_are_of_copy(labels) || sk_command_peek(name, words, 2) != 1) return false;
    return sk_slice_equal(words[0], sk_slice_text("*")) && choose(keyspace, key, labels, false, out) &&
           !sk_slice_equal(sk_series_policy_name(out), name);
}

bool sk_series_policies_exist(const sk_keyspace *keyspace)
{
    return sk_series_row_at(keyspace, SK_SERIES_ROW_POLICY, 0, &(sk_slice){0}, &(sk_value){0});
}

bool sk_series_policies_have_prefix(const sk_keyspace *keyspace, sk_slice prefix)
{
    sk_slice name, pattern;
    for (size_t i = 0; sk_series_row_at(keyspace, SK_SERIES_ROW_POLICY, i, &name, &(sk_value){0}); i++) {
        if (sk_command_peek(name, &pattern, 1) && sk_text_begins(pattern, prefix)) return true;
    }
    return false;
}
