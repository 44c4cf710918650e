#include "site/series/format/selector.h"

#include "base/text.h"
#include "base/words.h"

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

// ---- From a key to a selector ----

// A key escapes its special bytes with a backslash. In a pattern, the backslash is the pattern's own.
static void append_quoted_value(sk_buffer *out, sk_slice value, bool is_pattern)
{
    sk_buffer_append_byte(out, '"');
    for (size_t i = 0; i < value.size; i++) {
        if (!is_pattern && value.data[i] == '\\' && i + 1 < value.size) i++;
        if (value.data[i] == '"' || value.data[i] == '\\') sk_buffer_append_byte(out, '\\');
        sk_buffer_append_byte(out, value.data[i]);
    }
    sk_buffer_append_byte(out, '"');
}

// `text` follows the operator of a label matcher.
static void quote_value(sk_buffer *out, sk_slice *text, bool is_pattern)
{
    sk_slice value = sk_text_trim(*text);
    if (!value.size || begins_with_one_of(value, "\"'`#,}")) return;
    append_quoted_value(out, sk_text_trim(take_until(text, ",}", true)), is_pattern);
}

void sk_selector_quote(sk_buffer *out, sk_slice promql)
{
    for (bool in_braces = false; promql.size;) {
        uint8_t byte = *promql.data;
        bool is_pattern = sk_text_begins(promql, sk_slice_text("=~")) || sk_text_begins(promql, sk_slice_text("!~"));
        if (begins_with_one_of(promql, "\"'`")) sk_buffer_append_slice(out, take_string(&promql));
        else if (byte == '#') sk_buffer_append_slice(out, take_until(&promql, "\n", false));
        else sk_buffer_append_slice(out, take_bytes(&promql, is_pattern ? 2 : 1));
        if (byte == '{' || byte == '}') in_braces = byte == '{';
        if (in_braces && (byte == '=' || is_pattern)) quote_value(out, &promql, is_pattern);
    }
}

static bool is_identifier(sk_slice name, const char *signs)
{
    return sk_text_is_name(name, signs) && !begins_with_one_of(name, "0123456789");
}

// `text` follows the opening brace, and its values have their quotes.
static void quote_label_names(sk_buffer *out, sk_slice text)
{
    while (text.size) {
        sk_slice before = take_until(&text, "=!~,}\"'`", false), name = sk_text_trim(before);
        if (name.size && !is_identifier(name, "_")) append_quoted_value(out, name, false);
        else sk_buffer_append_slice(out, before);
        if (text.size)
            sk_buffer_append_slice(out, begins_with_one_of(text, "\"'`") ? take_string(&text) : take_bytes(&text, 1));
    }
}

void sk_selector_quote_all(sk_buffer *out, sk_slice text)
{
    sk_buffer braces = {0};
    sk_slice name = sk_text_trim(take_until(&text, "{", true));
    sk_selector_quote(&braces, text);
    sk_slice rest = sk_buffer_slice(&braces);
    bool is_word = sk_promql_function_find(name) ||
                   sk_text_is_among(name, "inf nan on ignoring bool atan2 group_left group_right");
    if (name.size && (is_word || !is_identifier(name, "_:"))) {
        sk_buffer_append_byte(out, '{');
        append_quoted_value(out, name, false);
        sk_buffer_append_byte(out, sk_text_take(&rest, "{") ? ',' : '}');
    } else {
        sk_buffer_append_slice(out, name);
        if (sk_text_take(&rest, "{")) sk_buffer_append_byte(out, '{');
    }
    quote_label_names(out, rest);
    sk_buffer_deinit(&braces);
}

// ---- Reading and matching ----

const sk_expr *sk_selector_parse(sk_syntax *syntax, sk_slice text, sk_buffer *why)
{
    sk_buffer quoted = {0}, unwanted = {0};
    sk_selector_quote(&quoted, text);
    const sk_expr *expr = sk_promql_parse(syntax, sk_buffer_slice(&quoted), why ? why : &unwanted);
    sk_buffer_deinit(&quoted);
    sk_buffer_deinit(&unwanted);
    if (!expr || (expr->kind == SK_EXPR_SELECTOR && !expr->range_ms && !expr->has_offset && !expr->at)) return expr;
    if (why) sk_buffer_append_text(why, "it must only select series, as temp{place=\"hall\"} does");
    return NULL;
}

const char *sk_selector_error(sk_buffer *why)
{
    sk_buffer error = {0};
    sk_buffer_append_text(&error, "ERR this is no selector: ");
    for (size_t i = 0; i < why->size; i++) sk_buffer_append_byte(&error, why->data[i] < ' ' ? ' ' : why->data[i]);
    sk_buffer_append_byte(&error, 0);
    sk_buffer_deinit(why);
    *why = error;
    return (const char *)why->data;
}

bool sk_selector_accepts(const sk_expr *selector, sk_slice set)
{
    sk_regex_matcher memory = {0};
    bool accepts =
        sk_label_matchers_accept(selector->matchers, selector->matcher_count, set, &(sk_matching){.memory = &memory});
    sk_regex_matcher_deinit(&memory);
    return accepts;
}
