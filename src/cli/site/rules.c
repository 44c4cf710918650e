#include "cli/site/rules.h"

#include "base/words.h"
#include "cli/rule/options.h"
#include "site/rules/state/when.h"

// The defaults of RULE CREATE and of `skein rule add`, which a line leaves out.
enum { ALARMS_KEPT = 10000, SPAN_STEPS = 10, QUERY_EVERY_MS = 10000, FOR_MS = 60000, REMIND_MS = 4 * 3600 * 1000 };
enum { UNKNOWN_MS = 60000 };

typedef struct speller {
    sk_word_list *out;
    const sk_resp_value *info;
    const char *prefix, *switches;
} speller;

static sk_slice text(const speller *rule, const char *field)
{
    return sk_resp_field(rule->info, field)->text;
}

static int64_t number(const speller *rule, const char *field)
{
    return sk_resp_field(rule->info, field)->integer;
}

static bool is(const speller *rule, const char *field, const char *value)
{
    return sk_slice_equal(text(rule, field), sk_slice_text(value));
}

static void put_text(const speller *rule, const char *option, const char *field)
{
    if (!text(rule, field).size) return;
    sk_words_add(rule->out, option);
    sk_words_add_slice(rule->out, text(rule, field));
}

static void put_time(const speller *rule, const char *option, const char *field, int64_t usual)
{
    if (number(rule, field) == usual) return;
    sk_words_add(rule->out, option);
    sk_words_add_time(rule->out, number(rule, field));
}

static void put_number(const speller *rule, const char *option, const char *field)
{
    if (!number(rule, field)) return;
    sk_words_add(rule->out, option);
    sk_words_add_number(rule->out, number(rule, field));
}

static void put_list(const speller *rule, const char *option, const char *field, size_t from, size_t to)
{
    const sk_resp_value *list = sk_resp_field(rule->info, field);
    if (from < list->count) sk_words_add_each(rule->out, option);
    for (size_t i = from; i < to && i < list->count; i++) sk_words_add_slice(rule->out, list->items[i].text);
}

static sk_slice band(const speller *rule, size_t index)
{
    return sk_resp_item(sk_resp_field(rule->info, "outside"), index)->text;
}

static bool clears_band(const speller *rule)
{
    return !sk_slice_equal(band(rule, 0), band(rule, 2)) || !sk_slice_equal(band(rule, 1), band(rule, 3));
}

static bool clears_limit(const speller *rule)
{
    return !sk_slice_equal(text(rule, "clear"), text(rule, "above")) &&
           !sk_slice_equal(text(rule, "clear"), text(rule, "below"));
}

static enum sk_when_form form_of(const speller *rule)
{
    sk_buffer why = {0};
    sk_when when;
    bool good = text(rule, "when").size && sk_when_read(text(rule, "when"), &when, &why);
    sk_buffer_deinit(&why);
    return good ? when.form : SK_WHEN_QUERY;
}

// Its threshold is that of WHEN.
static bool when_compares(const speller *rule)
{
    enum sk_when_form form = form_of(rule);
    return form == SK_WHEN_ABOVE || form == SK_WHEN_BELOW || form == SK_WHEN_OUTSIDE;
}

static int64_t usual_every(const speller *rule)
{
    if (is(rule, "type", "query") && form_of(rule) == SK_WHEN_QUERY) return QUERY_EVERY_MS;
    int64_t span = number(rule, "change") + number(rule, "still");
    return span ? (span + SPAN_STEPS - 1) / SPAN_STEPS : number(rule, "window");
}

static bool has_usual_stream(const speller *rule)
{
    return is(rule, "to", "alarms") && number(rule, "maxlen") == ALARMS_KEPT;
}

static bool fits_flags(const speller *rule)
{
    return (text(rule, "when").size || is(rule, "type", "devices") || is(rule, "type", "health")) &&
           has_usual_stream(rule) && !text(rule, "aggregation").size && !text(rule, "call").size &&
           !text(rule, "keys").size && !number(rule, "late") &&
           (rule->switches || !sk_resp_field(rule->info, "desire")->count);
}

// The time that a line leaves out.
static int64_t usual_time(const speller *rule, const sk_rule_option *option)
{
    if (!strcmp(option->field, "for")) return is(rule, "type", "health") || is(rule, "type", "devices") ? FOR_MS : 0;
    if (!strcmp(option->field, "remind")) return REMIND_MS;
    return strcmp(option->field, "every") ? 0 : usual_every(rule);
}

static void put_pair(const speller *rule, const char *flag, const char *field, size_t first)
{
    const sk_resp_value *list = sk_resp_field(rule->info, field);
    sk_buffer both = {0};
    if (list->count < first + 2) return;
    sk_buffer_append_slice(&both, list->items[first].text);
    sk_buffer_append_byte(&both, ',');
    sk_buffer_append_slice(&both, list->items[first + 1].text);
    sk_words_add(rule->out, flag);
    sk_words_add_slice(rule->out, sk_buffer_slice(&both));
    sk_buffer_deinit(&both);
}

// A rule from before level 5 has no such setting, and its line has none either.
static void put_unknown(const speller *rule, const char *option)
{
    if (sk_resp_field(rule->info, "unknown_after")->type != SK_RESP_INTEGER) return;
    if (number(rule, "unknown_after")) put_time(rule, option, "unknown_after", UNKNOWN_MS);
    else sk_words_add_option(rule->out, option, "off");
}

// As one word with a comma for a flag, and as two for RULE CREATE.
static void put_times(const speller *rule, const char *option, const char *field)
{
    const sk_resp_value *list = sk_resp_field(rule->info, field);
    sk_word_list times = {.arena = rule->out->arena};
    sk_buffer both = {0};
    if (!sk_resp_item(list, 0)->integer && !sk_resp_item(list, 1)->integer) return;
    for (size_t i = 0; i < 2; i++) sk_words_add_time(&times, sk_resp_item(list, i)->integer);
    sk_buffer_printf(&both, "%s %s%c%s", option, times.list[0], *option == '-' ? ',' : ' ', times.list[1]);
    sk_words_add_slice(&times, sk_buffer_slice(&both));
    sk_words_add_each(rule->out, sk_words_last(&times));
    sk_buffer_deinit(&both);
}

static void put_flag(const speller *rule, const sk_rule_option *option)
{
    const char *field = option->field;
    if (option->kind == SK_OPTION_TIME) put_time(rule, option->flag, field, usual_time(rule, option));
    if (option->kind == SK_OPTION_TIMES) put_times(rule, option->flag, field);
    if (option->kind == SK_OPTION_FLAG && number(rule, field)) sk_words_add(rule->out, option->flag);
    if (option->kind == SK_OPTION_TIME_OR_OFF) put_unknown(rule, option->flag);
    if (option->kind == SK_OPTION_NUMBERS && strcmp(field, "clear") != 0) put_pair(rule, option->flag, field, 0);
    if (!strcmp(field, "clear") && clears_limit(rule)) put_text(rule, option->flag, field);
    if (!strcmp(field, "clear") && clears_band(rule)) put_pair(rule, option->flag, "outside", 2);
    bool is_usual = !strcmp(field, "severity") && is(rule, field, "warning");
    if (option->kind == SK_OPTION_TEXT && !is_usual) put_text(rule, option->flag, field);
}

static void spell_flags(const speller *rule)
{
    bool is_lost = is(rule, "type", "devices"), is_health = is(rule, "type", "health");
    if (is_lost || is_health) sk_words_add(rule->out, is_lost ? "--lost" : "--health");
    else sk_words_add_slice(rule->out, text(rule, "when"));
    for (const sk_rule_option *option = sk_rule_options; option->flag; option++) put_flag(rule, option);
    sk_words_add_option(rule->out, "--switch", rule->switches);
}

static void spell_source(const speller *rule)
{
    if (text(rule, "when").size) put_text(rule, "WHEN", "when");
    else if (is(rule, "type", "series")) put_list(rule, "SERIES FILTER", "source", 0, SIZE_MAX);
    else
        sk_words_add(rule->out, is(rule, "type", "stream")    ? "STREAM"
                                : is(rule, "type", "devices") ? "DEVICES"
                                : is(rule, "type", "health")  ? "HEALTH"
                                                              : "EXTERNAL");
    if (is(rule, "type", "stream")) sk_words_add_joined(rule->out, rule->prefix, text(rule, "source"));
    if (is(rule, "type", "devices")) put_text(rule, "KIND", "source");
}

static void spell_command(const speller *rule)
{
    spell_source(rule);
    if (text(rule, "to").size && !(has_usual_stream(rule) && !text(rule, "call").size)) {
        sk_words_add(rule->out, "TO");
        sk_words_add_joined(rule->out, rule->prefix, text(rule, "to"));
        put_number(rule, "MAXLEN", "maxlen");
    }
    if (text(rule, "aggregation").size) put_number(rule, "WINDOW", "window");
    put_text(rule, "AGGREGATION", "aggregation");
    if (number(rule, "every") != usual_every(rule)) put_number(rule, "EVERY", "every");
    put_number(rule, "LATE", "late");
    put_number(rule, "IDLE", "idle");
    if (!when_compares(rule)) {
        put_text(rule, "ABOVE", "above");
        put_text(rule, "BELOW", "below");
        put_list(rule, "OUTSIDE", "outside", 0, 2);
    }
    if (clears_limit(rule)) sk_words_add(rule->out, "CLEAR");
    for (sk_slice rest = text(rule, "clear"), value; clears_limit(rule) && sk_text_next(&rest, ',', &value);)
        sk_words_add_slice(rule->out, value);
    if (clears_band(rule)) put_list(rule, "CLEAR", "outside", 2, 4);
    put_time(rule, "STILL", "still", 0);
    put_time(rule, "CHANGE", "change", 0);
    put_text(rule, "SEVERITY", "severity");
    put_time(rule, "FOR", "for", is(rule, "type", "health") ? FOR_MS : 0);
    put_time(rule, "REMIND", "remind", 0);
    put_text(rule, "SAY", "say");
    put_text(rule, "CALL", "call");
    put_text(rule, "PUBLISH", "publish");
    put_list(rule, "DESIRE", "desire", 0, SIZE_MAX);
    put_text(rule, "SAFE", "safe");
    if (number(rule, "keep")) sk_words_add(rule->out, "KEEP");
    put_time(rule, "REFRESH", "refresh", 0);
    put_times(rule, "LEAST", "least");
    if (number(rule, "switchonly")) sk_words_add(rule->out, "SWITCHONLY");
    if (number(rule, "untilack")) sk_words_add(rule->out, "UNTILACK");
    put_text(rule, "KEYS", "keys");
    put_unknown(rule, "UNKNOWN");
    put_list(rule, "VALID", "valid", 0, 2);
}

void sk_rule_spell(sk_word_list *out, const sk_resp_value *info, const char *prefix, const char *switches)
{
    speller rule = {out, info, prefix, switches};
    bool has_limit = text(&rule, "above").size || text(&rule, "below").size || band(&rule, 0).size;
    bool fits = fits_flags(&rule) && (!has_limit || when_compares(&rule)) &&
                !sk_text_begins(text(&rule, "when"), sk_slice_text("-"));
    sk_words_add_each(out, fits ? "rule add" : "call RULE CREATE");
    sk_words_add_joined(out, prefix, text(&rule, "name"));
    if (fits) spell_flags(&rule);
    else spell_command(&rule);
}
