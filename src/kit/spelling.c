#include "kit/spelling.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "kit/action.h"
#include "kit/selection.h"
#include "site/series/format/batcher.h"
#include "site/series/format/labels.h"
#include "site/series/format/selector.h"

// ---- From a selector to a key ----

// A selector that has a name or none, and in braces only pairs with an equals sign.
typedef struct plain_selector {
    sk_syntax syntax;
    sk_slice name, suffix; // as they are typed before and behind the braces
    sk_label_matcher labels[SK_LABELS_MAX];
    size_t count;
} plain_selector;

// False: the text has another form. Free the arena in any case.
static bool read_plain(plain_selector *out, sk_slice text)
{
    size_t open = 0, end = text.size;
    while (open < end && text.data[open] != '{') open += text.data[open] == '\\' ? 2 : 1;
    while (end > open && text.data[end - 1] != '}') end--;
    *out = (plain_selector){0};
    if (open >= end || !memchr(text.data + open, '=', end - open)) return false; // energy{*} is a pattern
    out->name = sk_slice_make(text.data, open);
    out->suffix = sk_text_after(text, end);
    sk_buffer quoted = {0};
    sk_selector_quote_all(&quoted, sk_slice_make(text.data + open, end - open));
    const sk_expr *selector = sk_selector_parse(&out->syntax, sk_buffer_slice(&quoted), NULL);
    sk_buffer_deinit(&quoted);
    for (; selector && out->count < selector->matcher_count && out->count < SK_LABELS_MAX; out->count++) {
        out->labels[out->count] = selector->matchers[out->count];
        if (out->labels[out->count].regex || out->labels[out->count].negated) return false;
    }
    return selector != NULL;
}

static bool has_its_quotes(sk_slice text)
{
    sk_buffer quoted = {0};
    sk_selector_quote(&quoted, text);
    bool is_same = sk_slice_equal(sk_buffer_slice(&quoted), text);
    sk_buffer_deinit(&quoted);
    return is_same;
}

static int by_name(const void *left, const void *right)
{
    return sk_slice_compare(((const sk_label_matcher *)left)->name, ((const sk_label_matcher *)right)->name);
}

bool sk_spelling_key(sk_buffer *out, sk_slice selector, bool sorts)
{
    plain_selector plain;
    bool is_plain = read_plain(&plain, selector) && has_its_quotes(selector);
    if (is_plain) {
        if (sorts) qsort(plain.labels, plain.count, sizeof *plain.labels, by_name);
        sk_buffer_append_slice(out, plain.name);
        for (size_t i = 0; i < plain.count; i++) {
            sk_buffer_append_byte(out, i ? ',' : '{');
            sk_key_append_word(out, plain.labels[i].name);
            sk_buffer_append_byte(out, '=');
            sk_key_append_word(out, plain.labels[i].value);
        }
        sk_buffer_append_byte(out, '}');
        sk_buffer_append_slice(out, plain.suffix);
    }
    sk_arena_deinit(&plain.syntax.arena);
    return is_plain;
}

// ---- Command lines ----

// What becomes of a selector that is no key.
enum word_kind {
    WHOLE_KEY,   // the key that it spells, for a series that may be new
    ONE_MATCH,   // the key of its one series
    PATTERN,     // likewise, but it stays if it has several
    ALL_MATCHES, // the keys of all its series
    POLICY,      // it stays, except in a site's file
    PROMQL,
};

static const struct series_words {
    const char *verb, *actions;
    int least;       // words that the command line has, if it names series
    int first, last; // of the words that name them
    enum word_kind kind;
} places[] = {
    {"series", "list set", 2, 1, 1, PATTERN},  {"series", "plot delete exchange", 2, 1, 1, ONE_MATCH},
    {"series", "downsample", 2, 1, 1, POLICY}, {"series", "export retire", 2, 1, INT_MAX, ALL_MATCHES},
    {"series", "query", 2, 1, 1, PROMQL},      {"rule", "add", 3, 2, 2, PROMQL},
};

static char *keep(sk_arena *arena, sk_buffer *text)
{
    uint8_t *copy = sk_arena_take(arena, text->size + 1);
    *sk_slice_put(copy, sk_buffer_slice(text)) = 0;
    sk_buffer_deinit(text);
    return (char *)copy;
}

enum key_state { KEY_ABSENT, KEY_EXISTS, KEY_FORBIDDEN };

// Any other failure counts as absence. The subcommand will meet it again, and report it.
static enum key_state look_up(const sk_arguments *arguments, const char *key)
{
    if (!arguments->node_count) return KEY_ABSENT;
    sk_server server;
    sk_server_init_cluster(&server, arguments, SK_SERVER_GREETING);
    bool found = !sk_server_ask(&server, (const char *const[]){"EXISTS", key, NULL}) && server.reply->integer;
    bool is_forbidden = server.code == SK_EXIT_NO_PERMISSION;
    sk_server_deinit(&server);
    return found ? KEY_EXISTS : is_forbidden ? KEY_FORBIDDEN : KEY_ABSENT;
}

static sk_word_list matches_of(const sk_arguments *arguments, const char *word, sk_arena *arena)
{
    sk_word_list keys = {.arena = arena};
    if (!arguments->node_count || !sk_is_open_selector(word)) return keys;
    sk_server server;
    sk_server_init_cluster(&server, arguments, SK_SERVER_GREETING);
    sk_select_series(&server, word, &keys);
    sk_server_deinit(&server);
    return keys;
}

static bool is_one(const sk_arguments *arguments, const sk_word_list *keys)
{
    if (keys->count > 1)
        fprintf(stderr, "skein %s: %zu series have these labels and more; name one as skein series list does\n",
                arguments->verb->name, keys->count);
    return keys->count == 1;
}

bool sk_spelling_find(sk_buffer *out, const sk_arguments *arguments, sk_slice selector)
{
    sk_arena arena = {0};
    sk_buffer word = {0};
    sk_buffer_set(&word, selector);
    sk_word_list keys = matches_of(arguments, keep(&arena, &word), &arena);
    bool is_found = is_one(arguments, &keys);
    if (is_found) sk_buffer_append_text(out, keys.list[0]);
    sk_arena_deinit(&arena);
    return is_found;
}

// Replaces the word by the key that it spells. True: that is its meaning, whatever else it may match.
// Links and the writers over HTTP sort the labels in a key, so a selector is sorted unless another key exists.
static bool spell_key(const sk_arguments *arguments, char **word, sk_arena *arena)
{
    sk_buffer text = {0};
    if (!sk_spelling_key(&text, sk_slice_text(*word), false))
        return !sk_is_open_selector(*word) || look_up(arguments, *word) == KEY_EXISTS;
    char *as_typed = keep(arena, &text);
    if (look_up(arguments, *word) == KEY_EXISTS) return true;
    if (look_up(arguments, as_typed) == KEY_EXISTS) {
        *word = as_typed;
        return true;
    }
    text = (sk_buffer){0};
    sk_spelling_key(&text, sk_slice_text(*word), true);
    char *sorted = keep(arena, &text);
    enum key_state state = look_up(arguments, sorted);
    if (state != KEY_FORBIDDEN) *word = sorted; // a script that has always used the key with quotes must not move
    return state == KEY_EXISTS;
}

static void add_keys(sk_word_list *out, const sk_arguments *arguments, char *word, enum word_kind kind)
{
    char *key = word;
    sk_word_list found = {0};
    if (!spell_key(arguments, &key, out->arena) && kind != WHOLE_KEY) found = matches_of(arguments, word, out->arena);
    if (kind == PATTERN && found.count > 1) sk_words_add(out, word);
    else if (kind == ALL_MATCHES ? found.count > 0 : is_one(arguments, &found))
        sk_words_add_list(out, found.list, found.count);
    else sk_words_add(out, key);
}

static char *key_for(const sk_arguments *arguments, char *word, enum word_kind kind, sk_arena *arena)
{
    sk_word_list keys = {.arena = arena};
    add_keys(&keys, arguments, word, kind);
    return keys.list[0];
}

static char *promql_for(const char *word, sk_arena *arena)
{
    sk_buffer text = {0};
    sk_selector_quote(&text, sk_slice_text(word));
    return keep(arena, &text);
}

const char *sk_spelling_as_key(const sk_arguments *arguments, char *word, sk_arena *arena)
{
    return key_for(arguments, word, ONE_MATCH, arena);
}

const char *sk_spelling_as_whole_key(const sk_arguments *arguments, char *word, sk_arena *arena)
{
    return key_for(arguments, word, WHOLE_KEY, arena);
}

const char *sk_spelling_as_result(const char *word, sk_arena *arena)
{
    plain_selector plain;
    if (read_plain(&plain, sk_slice_text(word)) && !plain.suffix.size) {
        sk_buffer set = {0}, text = {0};
        for (size_t i = 0; i < plain.count; i++) sk_label_set_put(&set, plain.labels[i].name, plain.labels[i].value);
        if (plain.name.size) sk_label_set_put(&set, SK_METRIC_NAME, plain.name);
        sk_label_set_spell(&text, sk_buffer_slice(&set));
        sk_buffer_deinit(&set);
        word = keep(arena, &text);
    }
    sk_arena_deinit(&plain.syntax.arena);
    return word;
}

void sk_spelling_apply(sk_arguments *arguments, sk_arena *arena)
{
    for (const struct series_words *place = places; place < places + sizeof places / sizeof *places; place++) {
        if (strcmp(arguments->verb->name, place->verb) != 0 ||
            !sk_action_fits(arguments, place->actions, place->least, INT_MAX) ||
            (place->kind == POLICY && arguments->node_count))
            continue;
        sk_word_list words = {.arena = arena};
        for (int i = 0; i < arguments->count; i++) {
            char *word = arguments->list[i];
            if (i < place->first || i > place->last) sk_words_add(&words, word);
            else if (place->kind == PROMQL) sk_words_add(&words, promql_for(word, arena));
            else add_keys(&words, arguments, word, place->kind);
        }
        arguments->list = words.list;
        arguments->count = (int)words.count;
    }
}
