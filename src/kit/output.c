#include "kit/output.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/numbers.h"
#include "base/text.h"
#include "kit/duration.h"
#include "kit/terminal.h"

enum { COLUMNS_MAX = 16, WIDTH_MAX = 40, NAME_WIDTH_MAX = 72 }; // a wider cell pushes the rest of its row aside
enum { SHORT_DIGITS = 15 };

// ---- JSON ----

bool sk_output_wants_json(const sk_arguments *arguments)
{
    return arguments->wants_json;
}

// Whether SHORT_DIGITS give each of its numbers exactly.
static bool has_short_numbers(json_t *value)
{
    if (json_is_real(value)) {
        char text[32];
        snprintf(text, sizeof text, "%.*g", SHORT_DIGITS, json_real_value(value));
        return strtod(text, NULL) == json_real_value(value);
    }
    for (size_t i = 0; i < json_array_size(value); i++) {
        if (!has_short_numbers(json_array_get(value, i))) return false;
    }
    for (void *at = json_object_iter(value); at; at = json_object_iter_next(value, at)) {
        if (!has_short_numbers(json_object_iter_value(at))) return false;
    }
    return true;
}

// With its 17 digits, Jansson would write 0.24 as 0.23999999999999999.
static void print_json(const json_t *value, size_t flags)
{
    if (has_short_numbers((json_t *)value)) flags |= JSON_REAL_PRECISION(SHORT_DIGITS);
    char *text = json_dumps(value, flags | JSON_ENCODE_ANY | JSON_PRESERVE_ORDER);
    sk_terminal_print_json(text ? text : "null");
    free(text);
}

void sk_output_json(const json_t *value)
{
    print_json(value, JSON_INDENT(2));
    putchar('\n');
}

void sk_output_json_value(const json_t *value)
{
    print_json(value, 0);
}

json_t *sk_output_bytes(sk_slice bytes)
{
    if (sk_text_is_utf8(bytes)) return json_stringn_nocheck(bytes.size ? (const char *)bytes.data : "", bytes.size);
    sk_buffer encoded = {0};
    sk_text_append_hex(&encoded, bytes.data, bytes.size);
    json_t *value = json_pack("{s:s%}", "hex", (const char *)encoded.data, encoded.size);
    sk_buffer_deinit(&encoded);
    return value;
}

void sk_output_json_line(const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    json_t *value = json_vpack_ex(NULL, 0, format, arguments);
    va_end(arguments);
    print_json(value, 0);
    putchar('\n');
    json_decref(value);
}

// ---- For people ----

void sk_output_text(sk_slice text)
{
    sk_buffer safe = {0};
    sk_terminal_append(&safe, text);
    if (safe.size) fwrite(safe.data, 1, safe.size, stdout);
    sk_buffer_deinit(&safe);
}

static sk_slice cell_of(const json_t *row, size_t column)
{
    const json_t *cell = json_array_get(row, column);
    return json_string_length(cell) ? sk_slice_make(json_string_value(cell), json_string_length(cell))
                                    : sk_slice_text("-");
}

static size_t width_of(sk_slice text)
{
    size_t width = 0;
    for (size_t i = 0; i < text.size; i++) width += (text.data[i] & 0xc0) != 0x80;
    return width;
}

void sk_output_table(json_t *rows)
{
    size_t widths[COLUMNS_MAX] = {0};
    for (size_t i = 0; i < json_array_size(rows); i++) {
        for (size_t k = 0; k < COLUMNS_MAX; k++) {
            size_t width = width_of(cell_of(json_array_get(rows, i), k));
            if (width > widths[k] && width <= (k ? WIDTH_MAX : NAME_WIDTH_MAX)) widths[k] = width;
        }
    }
    for (size_t i = 0; i < json_array_size(rows); i++) {
        const json_t *row = json_array_get(rows, i);
        for (size_t k = 0; k < json_array_size(row) && k < COLUMNS_MAX; k++) {
            sk_output_text(cell_of(row, k));
            if (k + 1 < json_array_size(row))
                printf("%*s", (int)sk_minus(widths[k], width_of(cell_of(row, k))) + 2, "");
        }
        putchar('\n');
    }
    json_decref(rows);
}

json_t *sk_output_span(int64_t ms)
{
    return json_string(sk_duration_rounded((char[SK_SPAN_TEXT_SIZE]){0}, ms));
}

json_t *sk_output_ago(int64_t now_ms, int64_t wall_ms)
{
    char span[SK_SPAN_TEXT_SIZE];
    return wall_ms ? json_sprintf("%s ago", sk_duration_rounded(span, now_ms - wall_ms)) : json_string("");
}

int sk_output_flush(const sk_verb *verb)
{
    if (!fflush(stdout) && !ferror(stdout)) return 0;
    fprintf(stderr, "skein %s: the output could not be written: %s\n", verb->name, strerror(errno));
    return SK_EXIT_FAILED;
}
