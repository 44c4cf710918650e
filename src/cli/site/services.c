#include "cli/site/services.h"

#include <ctype.h>

#include "base/assert.h"
#include "base/traits.h"
#include "base/words.h"

// The options of SERVICE REGISTER, with the defaults of server/command/service.c.
static const struct service_flag {
    const char *name, *initial;
    bool places; // giving it makes a placed service, even with its default
} flags[] = {
    {"--on", "", false},        {"--strategy", "failover", false},
    {"--attempts", "3", false}, {"--backoff", "1000", false},
    {"--lease", "2400", false}, {"--lock", "", false},
    {"--restore", "", false},   {"--alone", "no", false},
    {"--needs", "", true},      {"--near", "", true},
    {"--data", "", true},       {"--replicas", "1", true},
    {"--move", "no", true},     {"--dwell", "600000", true},
    {"--spread", "", true},     {"--parts", "", true},
};
enum { FLAG_COUNT = sizeof flags / sizeof *flags };

void sk_service_spell(sk_word_list *out, const sk_resp_value *service)
{
    sk_slice name = sk_resp_field(service, "name")->text, rest = name, whole = name;
    (void)sk_text_next(&rest, '.', &whole);
    for (const struct service_flag *flag = flags; flag < flags + FLAG_COUNT; flag++) {
        sk_slice value = sk_resp_field(service, flag->name + strlen("--"))->text;
        if (!value.size || (whole.size < name.size && !strcmp(flag->name, "--lock"))) continue; // each part has its own
        sk_words_add(out, flag->name);
        sk_words_add_slice(out, value);
    }
    sk_words_add(out, "--");
    sk_words_add_slice(out, whole);
    sk_buffer words = {0};
    size_t count = sk_resp_split_line(sk_resp_field(service, "command")->text, &words);
    for (const char *word = (const char *)words.data; count--; word += strlen(word) + 1) sk_words_add(out, word);
    sk_buffer_deinit(&words);
}

// ---- One spelling for each service ----

static const char **value_of(sk_arguments *arguments, const char *flag)
{
    size_t at = 0;
    while (at < arguments->verb->flag_count && strcmp(arguments->verb->flags[at].name, flag) != 0) at++;
    SK_ASSERT(at < arguments->verb->flag_count);
    return &arguments->values[at];
}

static void drop_if(const char **value, const char *implied)
{
    if (*value && *implied && !strcmp(*value, implied)) *value = NULL;
}

static void lower(const char **value, sk_word_list *texts)
{
    if (!*value) return;
    sk_words_add(texts, *value);
    for (char *at = sk_words_last(texts); *at; at++) *at = (char)tolower((unsigned char)*at);
    *value = sk_words_last(texts);
}

// The node appends a label to those of a placed service.
static void drop_placing_label(const char **value, sk_word_list *texts)
{
    drop_if(value, SK_PLACING_LABEL);
    const char *comma = *value ? strrchr(*value, ',') : NULL;
    if (!comma || strcmp(comma + 1, SK_PLACING_LABEL) != 0) return;
    sk_words_add_slice(texts, sk_slice_make(*value, (size_t)(comma - *value)));
    *value = sk_words_last(texts);
}

static bool is_placed(const sk_arguments *arguments)
{
    for (size_t i = 0; i < FLAG_COUNT; i++) {
        if (flags[i].places && sk_cli_value(arguments, flags[i].name)) return true;
    }
    const char *strategy = sk_cli_value(arguments, "--strategy");
    return strategy && !strcmp(strategy, "once");
}

void sk_service_normalize(sk_arguments *arguments, const char *name, sk_arena *arena)
{
    sk_word_list texts = {.arena = arena};
    lower(value_of(arguments, "--strategy"), &texts);
    lower(value_of(arguments, "--alone"), &texts);
    lower(value_of(arguments, "--move"), &texts);
    bool was_placed = is_placed(arguments), has_parts = sk_cli_value(arguments, "--parts");
    for (const struct service_flag *flag = flags; flag < flags + FLAG_COUNT; flag++) {
        bool is_once = has_parts && !strcmp(flag->name, "--strategy");
        drop_if(value_of(arguments, flag->name), is_once ? "once" : flag->initial);
    }
    sk_words_add_joined(&texts, "service:", sk_slice_text(name));
    if (!has_parts) drop_if(value_of(arguments, "--lock"), sk_words_last(&texts));
    if (was_placed) drop_placing_label(value_of(arguments, "--on"), &texts);
    if (was_placed && !is_placed(arguments)) *value_of(arguments, "--replicas") = "1";
}
