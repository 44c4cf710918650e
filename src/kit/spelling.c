#include "kit/spelling.h"

#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/text.h"
#include "kit/action.h"
#include "site/series/format/batcher.h"
#include "site/series/format/labels.h"
#include "site/series/format/selector.h"

static bool begins_with_one_of(sk_slice text, const char *bytes)
{
    return sk_text_take_one_of(&text, bytes);
}

static sk_slice take_bytes(sk_slice *text, size_t size)
{
    sk_slice taken = sk_slice_make(text->data, size);
    *text = sk_text_after(*text, size);
    return taken;
}

// Takes the text up to the first of `stops` that no backslash escapes, or all of it.
static sk_slice take_until(sk_slice *text, const char *stops, bool has_escapes)
{
    size_t size = 0;
    while (size < text->size && !begins_with_one_of(sk_text_after(*text, size), stops))
        size += has_escapes && text->data[size] == '\\' && size + 1 < text->size ? 2 : 1;
    return take_bytes(text, size);
}

// `text` begins with a quote. Takes the string with both quotes, or all that is left if it is not closed.
static sk_slice take_string(sk_slice *text)
{
    const uint8_t *start = text->data;
    const char quote[] = {(char)*take_bytes(text, 1).data, 0};
    take_until(text, quote, *quote != '`');
    sk_text_take(text, quote);
    return sk_slice_make(start, (size_t)(text->data - start));
}

// ---- From a selector to a key ----

typedef struct selector_label {
    sk_slice name, string; // the value with its quotes
} selector_label;

static int by_name(const void *left, const void *right)
{
    return sk_slice_compare(((const selector_label *)left)->name, ((const selector_label *)right)->name);
}

// `text` follows the opening brace, and then the closing one. Returns how many labels there are; 0: it has another form.
static size_t take_labels(sk_slice *text, selector_label labels[SK_LABELS_MAX])
{
    for (size_t count = 0; count < SK_LABELS_MAX;) {
        sk_slice name = sk_text_trim(take_until(text, "=", false));
        if (!sk_text_is_name(name, "_.-:") || !sk_text_take(text, "=")) return 0;
        *text = sk_text_trim(*text);
        if (!begins_with_one_of(*text, "\"'`")) return 0;
        labels[count++] = (selector_label){name, take_string(text)};
        *text = sk_text_trim(*text);
        bool goes_on = sk_text_take(text, ",");
        *text = sk_text_trim(*text);
        if (sk_text_take(text, "}")) return count;
        if (!goes_on) return 0;
    }
    return 0;
}

static void append_key_value(sk_buffer *out, sk_slice string)
{
    for (size_t i = 1; i + 1 < string.size; i++) {
        i += string.data[i] == '\\' && *string.data != '`';
        sk_key_append_word(out, sk_slice_make(string.data + i, 1));
    }
}

bool sk_spelling_key(sk_buffer *out, sk_slice selector, bool sorts)
{
    selector_label labels[SK_LABELS_MAX];
    sk_slice name = take_until(&selector, "{", true);
    size_t count = sk_text_take(&selector, "{") ? take_labels(&selector, labels) : 0;
    if (!count) return false;
    if (sorts) qsort(labels, count, sizeof *labels, by_name);
    sk_buffer_append_slice(out, name);
    for (size_t i = 0; i < count; i++) {
        sk_buffer_printf(out, "%c%.*s=", i ? ',' : '{', (int)labels[i].name.size, (const char *)labels[i].name.data);
        append_key_value(out, labels[i].string);
    }
    sk_buffer_append_byte(out, '}');
    sk_buffer_append_slice(out, selector);
    return true;
}

// ---- Command lines ----

// What creates series or deletes samples takes only a key with all its labels.
enum word_kind { WHOLE_KEY, KEY_OR_MATCH, PROMQL };

static const struct series_words {
    const char *verb, *actions;
    int least;       // words that the command line has, if it names series
    int first, last; // of the words that name them
    enum word_kind kind;
} places[] = {
    {"series", "list plot set", 2, 1, 1, KEY_OR_MATCH},
    {"series", "downsample delete", 2, 1, 1, WHOLE_KEY},
    {"series", "export retire", 2, 1, INT_MAX, KEY_OR_MATCH},
    {"series", "query", 2, 1, 1, PROMQL},
    {"rule", "add", 3, 2, 2, PROMQL},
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

// The words of TS.QUERYINDEX for the labels that a key spells. False: it has another form.
static bool make_search(const char *words[SK_LABELS_MAX + 2], sk_slice key, sk_arena *arena)
{
    sk_buffer labels = {0};
    bool has_labels = sk_labels_of_key(key, &labels) && !sk_labels_check(sk_buffer_slice(&labels));
    *words++ = "TS.QUERYINDEX";
    for (sk_slice rest = sk_buffer_slice(&labels), name, value; has_labels && sk_labels_next(&rest, &name, &value);) {
        sk_buffer text = {0};
        sk_buffer_printf(&text, "%.*s=\"%.*s\"", (int)name.size, (const char *)name.data, (int)value.size,
                         (const char *)value.data);
        *words++ = keep(arena, &text);
    }
    *words = NULL;
    sk_buffer_deinit(&labels);
    return has_labels;
}

bool sk_spelling_find(sk_buffer *out, const sk_arguments *arguments, sk_slice selector)
{
    const char *words[SK_LABELS_MAX + 2];
    sk_buffer key = {0};
    sk_arena arena = {0};
    size_t count = 0;
    if (arguments->node_count && sk_spelling_key(&key, selector, false) &&
        make_search(words, sk_buffer_slice(&key), &arena)) {
        sk_server server;
        sk_server_init_cluster(&server, arguments, SK_SERVER_GREETING);
        if (!sk_server_ask(&server, words)) count = server.reply->count;
        if (count == 1) sk_buffer_append_slice(out, server.reply->items[0].text);
        sk_server_deinit(&server);
    }
    if (count > 1)
        fprintf(stderr, "skein %s: %zu series have these labels and more; name one as skein series list does\n",
                arguments->verb->name, count);
    sk_arena_deinit(&arena);
    sk_buffer_deinit(&key);
    return count == 1;
}

// Links and the writers over HTTP sort the labels in a key, so a selector is sorted unless another key exists.
static char *key_for(const sk_arguments *arguments, char *word, enum word_kind kind, sk_arena *arena)
{
    sk_buffer text = {0};
    if (!sk_spelling_key(&text, sk_slice_text(word), false)) return word;
    char *as_typed = keep(arena, &text);
    if (look_up(arguments, word) == KEY_EXISTS) return word;
    if (look_up(arguments, as_typed) == KEY_EXISTS) return as_typed;
    text = (sk_buffer){0};
    sk_spelling_key(&text, sk_slice_text(word), true);
    char *sorted = keep(arena, &text);
    enum key_state state = look_up(arguments, sorted);
    if (state == KEY_FORBIDDEN)
        return word; // a script that has always used the key with quotes must not move to another
    if (kind == WHOLE_KEY || state == KEY_EXISTS) return sorted;
    text = (sk_buffer){0};
    return sk_spelling_find(&text, arguments, sk_slice_text(word)) ? keep(arena, &text) : sorted;
}

static char *promql_for(const char *word, sk_arena *arena)
{
    sk_buffer text = {0};
    sk_selector_quote(&text, sk_slice_text(word));
    return keep(arena, &text);
}

const char *sk_spelling_as_key(const sk_arguments *arguments, char *word, sk_arena *arena)
{
    return key_for(arguments, word, KEY_OR_MATCH, arena);
}

const char *sk_spelling_as_whole_key(const sk_arguments *arguments, char *word, sk_arena *arena)
{
    return key_for(arguments, word, WHOLE_KEY, arena);
}

const char *sk_spelling_as_result(const char *word, sk_arena *arena)
{
    selector_label labels[SK_LABELS_MAX];
    sk_slice rest = sk_slice_text(promql_for(word, arena)), name = take_until(&rest, "{", true);
    size_t count = sk_text_take(&rest, "{") ? take_labels(&rest, labels) : 0;
    if (!count || rest.size) return word;
    qsort(labels, count, sizeof *labels, by_name);
    sk_buffer text = {0};
    sk_buffer_append_slice(&text, name);
    for (size_t i = 0; i < count; i++) {
        sk_buffer_printf(&text, "%s%.*s=", i ? ", " : "{", (int)labels[i].name.size, (const char *)labels[i].name.data);
        sk_buffer_append_slice(&text, labels[i].string);
    }
    sk_buffer_append_byte(&text, '}');
    return keep(arena, &text);
}

void sk_spelling_apply(sk_arguments *arguments, sk_arena *arena)
{
    char **list = arguments->list;
    for (const struct series_words *place = places; place < places + sizeof places / sizeof *places; place++) {
        if (strcmp(arguments->verb->name, place->verb) != 0 ||
            !sk_action_fits(arguments, place->actions, place->least, INT_MAX))
            continue;
        for (int i = place->first; i <= place->last && i < arguments->count; i++)
            list[i] =
                place->kind == PROMQL ? promql_for(list[i], arena) : key_for(arguments, list[i], place->kind, arena);
    }
}
