#include "kit/action_words.h"

#include <stdio.h>

#include "base/words.h"
#include "kit/suggest.h"

// Released words that the help no longer shows, since a common word does their job.
static const struct synonym {
    const char *verb, *common, *older;
    bool is_translated; // the subcommand itself knows only the older word
} synonyms[] = {
    {"space", "add", "create", true},     {"space", "show", "info", true},      {"space", "remove", "drop", true},
    {"service", "add", "register", true}, {"service", "show", "explain", true}, {"device", "list", "find", false},
    {"device", "show", "get", false},     {"device", "remove", "del", false},
};
enum { SYNONYM_COUNT = sizeof synonyms / sizeof *synonyms };

// What other programs call the common words.
static const char *const habits[][2] = {{"add", "create new make set register"},
                                        {"list", "ls all"},
                                        {"show", "get info describe inspect"},
                                        {"remove", "rm del delete drop unlink"}};

static bool is_among(sk_slice word, const sk_slice *words, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        if (sk_slice_equal(words[i], word)) return true;
    }
    return false;
}

// Takes the word at the start of `text`, if it is all in lower case.
static void take(const char *text, sk_slice *words, size_t *count)
{
    sk_slice word = sk_slice_make(text, strspn(text, "abcdefghijklmnopqrstuvwxyz"));
    if (!word.size || !strchr(" |]", text[word.size]) || sk_text_is_among(word, "skein flags")) return;
    if (*count < SK_ACTIONS_MAX && !is_among(word, words, *count)) words[(*count)++] = word;
}

size_t sk_actions_of(const sk_verb *verb, sk_slice out[SK_ACTIONS_MAX])
{
    size_t count = 0;
    int depth = 0;
    take(verb->usage + (*verb->usage == '['), out, &count);
    for (const char *at = verb->usage; *at; at++) {
        depth += (*at == '[') - (*at == ']');
        if (*at == '|' && !depth) take(at + 1 + (at[1] == ' '), out, &count);
    }
    for (const char *line = verb->help; count && line; line = strchr(line, '\n')) {
        line += *line == '\n';
        if (!strncmp(line, "  ", 2)) take(line + 2, out, &count);
    }
    for (const struct synonym *one = synonyms; one < synonyms + SYNONYM_COUNT; one++) {
        if (!strcmp(one->verb, verb->name)) take(one->older, out, &count);
    }
    return count;
}

const char *sk_action_resolve(const sk_verb *verb, const char *word)
{
    for (const struct synonym *one = synonyms; one < synonyms + SYNONYM_COUNT; one++) {
        if (one->is_translated && !strcmp(one->verb, verb->name) && !strcmp(one->common, word)) return one->older;
    }
    return word;
}

void sk_actions_print_synonyms(const sk_verb *verb)
{
    bool any = false;
    for (const struct synonym *one = synonyms; one < synonyms + SYNONYM_COUNT; one++) {
        if (strcmp(one->verb, verb->name) != 0) continue;
        printf("%s %s for %s", any ? "," : "Older words that still work:", one->older, one->common);
        any = true;
    }
    if (any) puts(".");
}

void sk_action_suggest(const sk_verb *verb, const char *word)
{
    sk_slice actions[SK_ACTIONS_MAX];
    size_t count = sk_actions_of(verb, actions);
    // The runner starts its children by these words, which no help shows.
    bool is_internal = !strcmp(verb->name, "connector") && sk_text_is_among(sk_slice_text(word), "keeper tester");
    if (is_internal || is_among(sk_slice_text(word), actions, count)) return;
    sk_suggestion meant = {.typed = word};
    for (size_t i = 0; i < count; i++) sk_suggestion_offer(&meant, actions[i]);
    for (size_t i = 0; i < sizeof habits / sizeof *habits; i++) {
        sk_slice common = sk_slice_text(habits[i][0]);
        if (sk_text_is_among(sk_slice_text(word), habits[i][1]) && is_among(common, actions, count))
            meant.best = common;
    }
    if (meant.best.size)
        fprintf(stderr, "Did you mean `skein %s %.*s`?\n", verb->name, (int)meant.best.size,
                (const char *)meant.best.data);
}
