#include "cli/rule/options.h"

#include "base/words.h"
#include "kit/duration.h"

#define X(flag, value, word, field, kind, help) {flag, word, field, SK_OPTION_##kind},
const sk_rule_option sk_rule_options[] = {SK_RULE_SOURCE_OPTIONS(X) SK_RULE_OPTIONS(X){0}};

// The daemon takes a bare number as milliseconds, which would protect no compressor.
static bool lacks_unit(const char *times)
{
    for (sk_slice rest = sk_slice_text(times), time; sk_text_next(&rest, ',', &time);) {
        if (!time.size || (time.data[time.size - 1] <= '9' && !sk_slice_equal(time, sk_slice_text("0")))) return true;
    }
    return false;
}

int sk_rule_option_check(const sk_arguments *arguments, const sk_rule_option *option)
{
    const char *value = sk_cli_value(arguments, option->flag);
    if (value && option->kind == SK_OPTION_TIMES && lacks_unit(value))
        return sk_cli_usage(arguments->verb, "%s takes one or two times with their units, such as 5m or 3m,5m",
                            option->flag);
    bool is_time =
        option->kind == SK_OPTION_TIME || (option->kind == SK_OPTION_TIME_OR_OFF && value && strcmp(value, "off") != 0);
    if (!value || !is_time || sk_duration_read(value, 0, UINT64_MAX, &(uint64_t){0})) return 0;
    int code = sk_cli_usage(arguments->verb, "%s takes " SK_DURATION_FORM "%s", option->flag,
                            option->kind == SK_OPTION_TIME ? "" : ", or off");
    return value[strspn(value, "0123456789")] ? SK_EXIT_FAILED : code; // both codes are released
}

void sk_rule_option_spell(sk_word_list *words, const sk_rule_option *option, const char *value)
{
    if (!value) return;
    const char *comma =
        option->kind == SK_OPTION_NUMBERS || option->kind == SK_OPTION_TIMES ? strchr(value, ',') : NULL;
    sk_words_add(words, option->word);
    if (comma) sk_words_add_slice(words, sk_slice_make(value, (size_t)(comma - value)));
    else if (option->kind == SK_OPTION_TIMES) sk_words_add(words, value);
    if (option->kind != SK_OPTION_FLAG) sk_words_add(words, comma ? comma + 1 : value);
}
