#include "site/rules/state/coverage.h"

#include <stdlib.h>

#include "base/glob.h"
#include "base/hash.h"
#include "base/level.h"
#include "site/rules/state/other_sites.h"
#include "site/series/format/origin.h"
#include "site/series/format/site_scope.h"
#include "site/series/state/selection.h"

// ---- Patterns ----

typedef struct parsed_pattern {
    sk_slice text;
    sk_syntax syntax;
    const sk_expr *selector; // NULL: the pattern is not a selector
} parsed_pattern;

static bool has_braces(sk_slice text)
{
    return text.size && text.data[text.size - 1] == '}';
}

// The key of a series means only that one, and not others that have further labels.
static void parse_pattern(const sk_keyspace *keyspace, sk_slice text, parsed_pattern *out)
{
    sk_series_store store = sk_series_store_of(keyspace);
    *out = (parsed_pattern){.text = text};
    if (has_braces(text) && !sk_series_get(&store, text, &(sk_series){0}))
        out->selector = sk_selector_parse(&out->syntax, text, NULL);
}

// A key may have brackets or backslashes, which a glob would read otherwise.
static bool matches_name(sk_slice pattern, sk_slice name)
{
    return sk_slice_equal(pattern, name) || sk_glob_match(pattern, name, false);
}

static bool matches_alarm(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice pattern, const sk_alarm *alarm,
                          unsigned level)
{
    sk_slice name = sk_buffer_slice(&alarm->subject);
    bool names_site =
        rule->watches == SK_RULE_QUERY ? sk_pattern_names_site(pattern) : sk_key_pattern_names_site(pattern);
    if (level >= SK_LEVEL_6 && !names_site && sk_rule_subject_is_copy(keyspace, rule, name))
        return sk_slice_equal(pattern, name);
    if (level < SK_LEVEL_6 || alarm->cause == SK_ALARM_VALUE || has_braces(name)) return matches_name(pattern, name);
    return sk_slice_equal(pattern, name) || sk_slice_equal(pattern, sk_slice_text("*"));
}

static bool matches_sensor(const sk_keyspace *keyspace, const parsed_pattern *pattern, sk_slice key, sk_slice labels)
{
    sk_slice device = sk_labels_own_device(labels);
    bool is_own = !sk_labels_are_of_copy(labels);
    if (sk_slice_equal(pattern->text, device)) return true;
    if ((is_own || sk_key_pattern_names_site(pattern->text)) && matches_name(pattern->text, key.size ? key : device))
        return true;
    if (!pattern->selector || !(is_own || sk_selector_names_site(pattern->selector))) return false;
    sk_selector_scope scope = {.devices = sk_device_labels_of_registered(keyspace)};
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series series;
    if (!key.size || !sk_series_get(&store, key, &series)) series = (sk_series){.labels = labels};
    return sk_selector_matches(pattern->selector, &scope, key, &series, NULL);
}

// ---- An alarm ----

typedef struct holding_silence {
    sk_coverage coverage;
    parsed_pattern pattern;
} holding_silence;

typedef struct coverage_search {
    const sk_keyspace *keyspace;
    uint64_t rules[2];
    sk_silence_moment moment;
    sk_buffer holding; // a holding_silence for each silence with a pattern that holds now
    size_t count;      // the number of items in `holding`
    sk_slice subject;
    sk_coverage of_sensors; // the shortest coverage among the visited sensors
    bool may_change;
    uint64_t work;
} coverage_search;

static holding_silence *holding_at(const coverage_search *search, size_t index)
{
    return (holding_silence *)(void *)search->holding.data + index;
}

static void collect(coverage_search *search, uint64_t rule, enum sk_silence_kind kind)
{
    holding_silence one = {0};
    for (uint64_t i = 0;
         i < SK_SILENCE_PATTERNS_MAX && sk_silence_at(search->keyspace, rule, kind, i, &one.coverage.silence); i++) {
        one.coverage.until_ms = sk_silence_end(&one.coverage.silence, search->moment);
        search->work++;
        if (!one.coverage.until_ms) continue;
        parse_pattern(search->keyspace, one.coverage.silence.pattern, &one.pattern);
        sk_buffer_append(&search->holding, &one, sizeof one);
        search->count++;
    }
}

// A shelf goes before a quiet time, since it also keeps the alarm in the list. When it ends, the alarm asks again.
static bool is_better(const sk_coverage *one, const sk_coverage *other)
{
    bool is_shelf = one->silence.kind != SK_SILENCE_QUIET, is_other_shelf = other->silence.kind != SK_SILENCE_QUIET;
    return one->until_ms && other->until_ms && is_shelf != is_other_shelf ? is_shelf : one->until_ms > other->until_ms;
}

static void look_up_shelves(const coverage_search *search, sk_slice name, sk_coverage *best)
{
    for (size_t i = 0; name.size && i < 2; i++) {
        sk_coverage one = {0};
        if (sk_silence_get(search->keyspace, search->rules[i], SK_SILENCE_NAMED_SHELF, name, &one.silence))
            one.until_ms = sk_silence_end(&one.silence, search->moment);
        one.silence.pattern = (sk_slice){0}; // the name may not outlast the visit
        if (is_better(&one, best)) *best = one;
    }
}

static bool cover_sensor(void *context, sk_slice key, sk_slice labels)
{
    coverage_search *search = context;
    sk_coverage best = {0};
    look_up_shelves(search, key, &best);
    look_up_shelves(search, sk_labels_own_device(labels), &best);
    for (size_t i = 0; i < search->count; i++) {
        const holding_silence *one = holding_at(search, i);
        if (!is_better(&one->coverage, &best) || !matches_sensor(search->keyspace, &one->pattern, key, labels))
            continue;
        best = one->coverage;
        search->may_change |= one->pattern.selector != NULL;
    }
    search->may_change |= !sk_slice_equal(key.size ? key : sk_labels_own_device(labels), search->subject);
    search->work++;
    if (!search->of_sensors.until_ms || best.until_ms < search->of_sensors.until_ms) search->of_sensors = best;
    return best.until_ms != 0;
}

static void end_search(coverage_search *search)
{
    for (size_t i = 0; i < search->count; i++) sk_arena_deinit(&holding_at(search, i)->pattern.syntax.arena);
    sk_buffer_deinit(&search->holding);
}

sk_coverage sk_coverage_of(const sk_keyspace *keyspace, const sk_rule *rule, const sk_alarm *alarm,
                           sk_silence_moment moment, unsigned level)
{
    coverage_search search = {keyspace, {rule->id, SK_ALL_RULES}, moment, .subject = sk_buffer_slice(&alarm->subject)};
    sk_coverage best = {0};
    bool has_named = false;
    for (size_t i = 0; i < 2; i++) {
        collect(&search, search.rules[i], SK_SILENCE_QUIET);
        collect(&search, search.rules[i], SK_SILENCE_SHELF);
        has_named |= sk_silence_at(keyspace, search.rules[i], SK_SILENCE_NAMED_SHELF, 0, &(sk_silence){0});
    }
    look_up_shelves(&search, search.subject, &best);
    for (size_t i = 0; i < search.count; i++) {
        const holding_silence *one = holding_at(&search, i);
        if (is_better(&one->coverage, &best) && matches_alarm(keyspace, rule, one->pattern.text, alarm, level))
            best = one->coverage;
    }
    if (level >= SK_LEVEL_6 && (search.count || has_named) &&
        sk_alarm_visit_concerned(keyspace, rule, alarm->cause, search.subject, cover_sensor, &search) &&
        is_better(&search.of_sensors, &best)) {
        best = search.of_sensors;
        best.may_change = search.may_change;
    }
    end_search(&search);
    best.work = search.work;
    return best;
}

// ---- A pattern ----

typedef struct match_search {
    const sk_keyspace *keyspace;
    sk_concern_visitor *visit;
    void *context;
    parsed_pattern pattern;
    sk_buffer hashes; // the matches' hashes, since a query may read a series twice
} match_search;

static bool note_match(void *context, sk_slice key, sk_slice labels)
{
    match_search *search = context;
    if (!matches_sensor(search->keyspace, &search->pattern, key, labels)) return true;
    sk_slice name = key.size ? key : labels;
    uint64_t hash = sk_hash64(key.size, name.data, name.size);
    sk_buffer_append(&search->hashes, &hash, sizeof hash);
    if (search->visit) (void)search->visit(search->context, key, labels);
    return true;
}

static void search_space(match_search *search)
{
    const sk_rule of_devices = {.watches = SK_RULE_DEVICES};
    const sk_filter all = {0};
    sk_series_store store = sk_series_store_of(search->keyspace);
    sk_series_search series;
    for (sk_series_search_begin(&series, &store, &all, NULL); sk_series_search_next(&series);) {
        if (series.matches) (void)note_match(search, series.key, series.series.labels);
    }
    (void)sk_rule_visit_watched(search->keyspace, &of_devices, note_match, search);
}

static int compare_hashes(const void *one, const void *other)
{
    return memcmp(one, other, sizeof(uint64_t));
}

uint64_t sk_coverage_visit(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice pattern,
                           sk_concern_visitor *visit, void *context)
{
    match_search search = {keyspace, visit, .context = context};
    parse_pattern(keyspace, pattern, &search.pattern);
    if (rule) (void)sk_rule_visit_watched(keyspace, rule, note_match, &search);
    else search_space(&search);
    uint64_t *hashes = (uint64_t *)(void *)search.hashes.data, different = 0;
    size_t count = search.hashes.size / sizeof *hashes;
    if (count) qsort(hashes, count, sizeof *hashes, compare_hashes);
    for (size_t i = 0; i < count; i++) different += !i || hashes[i] != hashes[i - 1];
    sk_buffer_deinit(&search.hashes);
    sk_arena_deinit(&search.pattern.syntax.arena);
    return different;
}

static bool find_shelf(void *context, sk_slice key, sk_slice labels)
{
    coverage_search *search = context;
    return !search->of_sensors.until_ms && !cover_sensor(search, key, labels);
}

// A query's alarm may be shelved by its own name, which is no sensor's.
static bool has_shelved_result(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice pattern, uint64_t clock_ms)
{
    match_search search = {.keyspace = keyspace};
    sk_silence shelf;
    parse_pattern(keyspace, pattern, &search.pattern);
    for (enum sk_silence_kind kind = SK_SILENCE_SHELF; kind <= SK_SILENCE_NAMED_SHELF; kind++) {
        for (uint64_t i = 0; !search.hashes.size && sk_silence_at(keyspace, rule->id, kind, i, &shelf); i++) {
            if (!sk_silence_is_over(&shelf, clock_ms) && has_braces(shelf.pattern) &&
                sk_rule_row_exists(keyspace,
                                   &(sk_rule_row){SK_RULE_ROW_ALARM, rule->id, shelf.pattern, 1, {SK_ALARM_VALUE}}))
                (void)sk_alarm_visit_concerned(keyspace, rule, SK_ALARM_VALUE, shelf.pattern, note_match, &search);
        }
    }
    bool has = search.hashes.size;
    sk_buffer_deinit(&search.hashes);
    sk_arena_deinit(&search.pattern.syntax.arena);
    return has;
}

bool sk_coverage_has_shelf(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice pattern, uint64_t clock_ms)
{
    coverage_search search = {keyspace, {rule->id, SK_ALL_RULES}, .moment = {.clock_ms = clock_ms}};
    bool has_named = false;
    for (size_t i = 0; i < 2; i++) {
        collect(&search, search.rules[i], SK_SILENCE_SHELF);
        has_named |= sk_silence_at(keyspace, search.rules[i], SK_SILENCE_NAMED_SHELF, 0, &(sk_silence){0});
    }
    if (search.count || has_named) (void)sk_coverage_visit(keyspace, rule, pattern, find_shelf, &search);
    end_search(&search);
    return search.of_sensors.until_ms ||
           (rule->watches == SK_RULE_QUERY && has_shelved_result(keyspace, rule, pattern, clock_ms));
}

uint64_t sk_coverage_count_named(const sk_keyspace *keyspace, const sk_rule *rule, sk_slice pattern)
{
    uint64_t count = 0;
    for (enum sk_alarm_state state = 0; rule->severity && state < SK_ALARM_CLOSED; state++) {
        for (uint64_t i = sk_alarm_count(keyspace, rule, state); i--;) {
            sk_alarm alarm;
            count += sk_alarm_at(keyspace, rule->id, state, i, &alarm) &&
                     matches_alarm(keyspace, rule, pattern, &alarm, SK_LEVEL_6);
            sk_alarm_deinit(&alarm);
        }
    }
    return count;
}
