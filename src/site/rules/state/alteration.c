#include "site/rules/state/alteration.h"

#include "base/assert.h"
#include "redis/arguments.h"
#include "resp/number.h"
#include "site/rules/state/when.h"
#include "site/series/format/text.h"

enum { OPTIONS_AT = 3, CLAUSES_MAX = 48, ARGUMENTS_MAX = 3 };

// An option with its arguments.
typedef struct rule_clause {
    sk_slice word, arguments[ARGUMENTS_MAX];
    size_t count;
} rule_clause;

typedef struct rule_clauses {
    sk_arena *arena;
    rule_clause list[CLAUSES_MAX]; // by place; an empty word: it is not given
    size_t count;
} rule_clauses;

// Options with the same place replace each other. RULE CREATE needs the first five places in this order.
// clang-format off
static const struct known_option { const char *word; uint8_t place, arity; } known[] = {
    {"when", 0, 1},    {"devices", 0, 0},      {"health", 0, 0},    {"external", 0, 0}, {"kind", 1, 1},
    {"to", 2, 1},      {"above", 3, 1},        {"below", 3, 1},     {"outside", 3, 2},  {"still", 3, 1},
    {"clear", 4, 1},   {"change", 5, 1},       {"window", 6, 1},    {"every", 7, 1},    {"late", 8, 1},
    {"idle", 9, 1},    {"aggregation", 10, 1}, {"severity", 11, 1}, {"for", 12, 1},     {"remind", 13, 1},
    {"say", 14, 1},    {"maxlen", 15, 1},      {"call", 16, 1},     {"publish", 17, 1}, {"desire", 18, 3},
    {"keys", 19, 1},   {"unknown", 20, 1},     {"valid", 21, 2}};
// clang-format on
enum { SOURCE_PLACE = 0, KNOWN_PLACES = 22 }; // the places of options.def follow

static const struct known_option *find_known(sk_slice word)
{
    for (size_t i = 0; i < sizeof known / sizeof *known; i++) {
        if (sk_slice_equal_nocase(word, known[i].word)) return &known[i];
    }
    return NULL;
}

// NULL: there is no such option.
static rule_clause *place_of(rule_clauses *all, sk_slice word, size_t *arity)
{
    const struct known_option *option = find_known(word);
    size_t index;
    if (option) *arity = option->arity;
    if (option) return &all->list[option->place];
    return sk_rule_extra_find(word, &index, arity) ? &all->list[KNOWN_PLACES + index] : NULL;
}

// ---- The stored rule ----

static void put(rule_clauses *all, const char *word, const sk_slice *arguments, size_t count)
{
    rule_clause *clause = place_of(all, sk_slice_text(word), &(size_t){0});
    SK_ASSERT(clause && count <= ARGUMENTS_MAX);
    *clause = (rule_clause){sk_slice_text(word), .count = count};
    for (size_t i = 0; i < count; i++) clause->arguments[i] = arguments[i];
}

static void put_text(rule_clauses *all, const char *word, sk_slice text)
{
    if (text.size) put(all, word, &text, 1);
}

static sk_slice digits_of(rule_clauses *all, uint64_t number)
{
    uint8_t *room = sk_arena_take(all->arena, SK_NUMBER_SIZE_MAX);
    return sk_slice_make(room, sk_number_format(room, (int64_t)number));
}

static void put_number(rule_clauses *all, const char *word, uint64_t number)
{
    if (number) put_text(all, word, digits_of(all, number));
}

static void put_limits(rule_clauses *all, const char *word, bool is_band, double low, double high)
{
    sk_slice texts[2];
    for (size_t i = 0; i < 2; i++) {
        char *room = sk_arena_take(all->arena, SK_SAMPLE_TEXT_MAX);
        texts[i] = sk_slice_make(room, sk_sample_format(room, i ? high : low));
    }
    put(all, word, texts + !is_band, is_band ? 2 : 1);
}

// What RULE CREATE has worked out by itself is left out, so that it follows the change.
static void put_condition(rule_clauses *all, const sk_rule *rule)
{
    sk_when when = {.form = SK_WHEN_SELECTS};
    sk_buffer why = {0};
    if (rule->when.size) (void)sk_when_read(rule->when, &when, &why);
    sk_buffer_deinit(&why);
    bool is_band = rule->threshold == SK_RULE_OUTSIDE || rule->clears_query == 2;
    bool is_still = rule->threshold == SK_RULE_STILL, has_span = is_still || rule->of_change;
    put_text(all, "when", rule->when);
    if (rule->threshold && !is_still && when.form == SK_WHEN_SELECTS)
        put_limits(all,
                   is_band                            ? "outside"
                   : rule->threshold == SK_RULE_ABOVE ? "above"
                                                      : "below",
                   is_band, rule->low, rule->limit);
    if (rule->clears_query || sk_bits_of(rule->clear) != sk_bits_of(rule->limit) ||
        sk_bits_of(rule->low_clear) != sk_bits_of(rule->low))
        put_limits(all, "clear", is_band, rule->low_clear, rule->clear);
    put_number(all, is_still ? "still" : has_span ? "change" : "window", rule->window_ms);
    if (rule->window_ms && !has_span) put_text(all, "aggregation", sk_slice_text(sk_aggregator_name(rule->aggregator)));
    uint64_t usual_ms = when.form == SK_WHEN_QUERY ? SK_RULE_QUERY_EVERY_MS
                        : has_span                 ? sk_rule_span_step(rule->window_ms)
                                                   : rule->window_ms;
    if (rule->every_ms != usual_ms) put_number(all, "every", rule->every_ms);
    put_number(all, "late", rule->late_ms);
    put_number(all, "idle", rule->idle_ms);
    put_text(all, "keys", rule->keys);
    if (rule->has_range) put_limits(all, "valid", true, rule->valid_low, rule->valid_high);
}

static void put_extras(rule_clauses *all, const sk_rule *rule)
{
    for (size_t i = 0, count; i < sk_rule_extras_count(); i++) {
        sk_rule_extra value;
        const char *word = sk_rule_extra_at(&rule->extras, i, &value, &count);
        if (!word) continue;
        const sk_slice arguments[ARGUMENTS_MAX] = {value.text.size ? value.text : digits_of(all, value.numbers[0]),
                                                   digits_of(all, value.numbers[1])};
        put(all, word, arguments, count);
    }
}

static void put_rule(rule_clauses *all, const sk_rule *rule)
{
    const sk_slice *texts = rule->texts;
    if (rule->watches == SK_RULE_HEALTH) put(all, "health", NULL, 0);
    if (rule->watches == SK_RULE_EXTERNAL) put(all, "external", NULL, 0);
    if (rule->watches == SK_RULE_DEVICES) put(all, "devices", NULL, 0);
    if (rule->watches == SK_RULE_DEVICES) put_text(all, "kind", texts[SK_RULE_SOURCE]);
    put_condition(all, rule);
    if (rule->severity) put_text(all, "severity", sk_slice_text(sk_rule_severity_name(rule->severity)));
    if (rule->for_ms || rule->watches == SK_RULE_HEALTH) put_text(all, "for", digits_of(all, rule->for_ms));
    if (rule->unknown)
        put_text(all, "unknown", rule->unknown_ms ? digits_of(all, rule->unknown_ms) : sk_slice_text("off"));
    put_number(all, "remind", rule->remind_ms);
    put_text(all, "say", rule->say);
    put_text(all, "to", texts[SK_RULE_TO]);
    put_number(all, "maxlen", rule->length_max);
    put_text(all, "call", texts[SK_RULE_CALL]);
    put_text(all, "publish", texts[SK_RULE_TOPIC]);
    if (texts[SK_RULE_DEVICE].size) put(all, "desire", texts + SK_RULE_DEVICE, 3);
    put_extras(all, rule);
}

// ---- The changes ----

// Takes one option off the words. Returns NULL, or the error.
static const char *change(rule_clauses *all, const sk_slice **words, const sk_slice *end)
{
    bool unsets = sk_slice_equal_nocase(**words, "unset") && *words + 1 < end;
    sk_slice word = (*words)[unsets];
    size_t arity = 0;
    rule_clause *clause = place_of(all, word, &arity);
    *words += 1 + unsets;
    if (!clause || (!unsets && (size_t)(end - *words) < arity)) return SK_ERR_SYNTAX;
    if (sk_slice_equal_nocase(word, "to")) return "ERR to give a rule another stream, say RULE CREATE with REPLACE";
    if (unsets && clause == &all->list[SOURCE_PLACE]) return "ERR a rule cannot be without its condition";
    if (unsets) {
        if (find_known(word) == find_known(clause->word)) *clause = (rule_clause){0};
        return NULL;
    }
    if (sk_slice_equal_nocase(word, "clear") && *words + 1 < end && sk_sample_parse((*words)[1], &(double){0})) arity++;
    *clause = (rule_clause){word, .count = arity};
    for (size_t i = 0; i < arity; i++) clause->arguments[i] = *(*words)++;
    return NULL;
}

// A stream or a filter, which ALTER cannot name. Returns the number of its words.
static size_t spell_other_source(const sk_rule *rule, sk_slice *out)
{
    out[0] = sk_slice_text(rule->of_stream ? "stream" : "series");
    out[1] = rule->of_stream ? rule->texts[SK_RULE_SOURCE] : sk_slice_text("filter");
    return 2 + (rule->of_stream ? 0 : sk_command_peek(rule->texts[SK_RULE_SOURCE], out + 2, SK_MATCHERS_MAX));
}

bool sk_rule_alters_only_unknown(const sk_request *alter)
{
    return alter->argc == OPTIONS_AT + 2 && sk_slice_equal_nocase(alter->argv[OPTIONS_AT], "unknown");
}

const char *sk_rule_spell_altered(const sk_rule *rule, const sk_request *alter, sk_arena *arena, sk_request *out)
{
    rule_clauses all = {arena, .count = KNOWN_PLACES + sk_rule_extras_count()};
    SK_ASSERT(all.count < CLAUSES_MAX);
    put_rule(&all, rule);
    for (const sk_slice *words = alter->argv + OPTIONS_AT, *end = alter->argv + alter->argc; words < end;) {
        const char *error = change(&all, &words, end);
        if (error) return error;
    }
    sk_slice *argv =
        sk_arena_take(arena, (OPTIONS_AT + SK_MATCHERS_MAX + CLAUSES_MAX * (1 + ARGUMENTS_MAX)) * sizeof *argv);
    size_t argc = 0;
    argv[argc++] = sk_slice_text("rule");
    argv[argc++] = sk_slice_text("create");
    argv[argc++] = rule->name;
    if (!all.list[SOURCE_PLACE].word.size) argc += spell_other_source(rule, argv + argc);
    for (const rule_clause *clause = all.list; clause < all.list + all.count; clause++) {
        if (clause->word.size) argv[argc++] = clause->word;
        for (size_t i = 0; i < clause->count; i++) argv[argc++] = clause->arguments[i];
    }
    argv[argc++] = sk_slice_text("replace");
    sk_buffer refusal = {0};
    *out = (sk_request){sk_command_select(argc, argv, &(sk_reply){.out = &refusal, .resp = 2}), argc, argv};
    SK_ASSERT(out->command && !refusal.size);
    return NULL;
}
