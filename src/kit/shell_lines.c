#include "kit/shell_lines.h"

#include "base/text.h"

static const char unclosed[] = "a quote is not closed";
static const char special[] = "$ ` ; & | < > ( and ) have no meaning here: put the word in single quotes";

static uint8_t take_byte(sk_shell_lines *lines)
{
    uint8_t byte = *lines->rest.data;
    lines->rest = sk_text_after(lines->rest, 1);
    lines->passed += byte == '\n';
    return byte;
}

// Editors leave blanks behind the backslash, where nobody sees them.
static bool take_continuation(sk_shell_lines *lines)
{
    sk_slice rest = lines->rest;
    if (!sk_text_take(&rest, "\\")) return false;
    while (sk_text_take_one_of(&rest, " \t")) {
    }
    if (!sk_text_take(&rest, "\n") && rest.size) return false;
    lines->rest = rest;
    lines->passed++;
    return true;
}

static void take_escape(sk_shell_lines *lines, sk_buffer *word)
{
    uint8_t byte = take_byte(lines);
    if (byte == 'x' && lines->rest.size >= 2 && sk_text_read_pasted_hex(sk_slice_make(lines->rest.data, 2), &byte, 1))
        lines->rest = sk_text_after(lines->rest, 2);
    else if (byte == 'n' || byte == 't' || byte == 'r') byte = byte == 'n' ? '\n' : byte == 't' ? '\t' : '\r';
    else if (byte != '\\' && byte != '\'' && byte != '"')
        lines->problem = "$'...' knows \\n \\t \\r \\xHH \\\\ and \\'";
    sk_buffer_append_byte(word, byte);
}

// False: no quote begins here.
static bool take_quoted(sk_shell_lines *lines, sk_buffer *word)
{
    static const char *const quotes[][2] = {
        {"'", "'"}, {"$'", "'"}, {"\"", "\""}, {"\u2018", "\u2019"}, {"\u201c", "\u201d"}};
    size_t kind = 0;
    while (kind < sizeof quotes / sizeof *quotes && !sk_text_take(&lines->rest, quotes[kind][0])) kind++;
    if (kind == sizeof quotes / sizeof *quotes) return false;
    bool has_escapes = *quotes[kind][0] == '$', is_double = *quotes[kind][0] == '"';
    while (!lines->problem && !sk_text_take(&lines->rest, quotes[kind][1])) {
        if (!lines->rest.size) {
            lines->problem = unclosed;
            break;
        }
        uint8_t byte = take_byte(lines), next = lines->rest.size ? *lines->rest.data : 0;
        if (has_escapes && byte == '\\' && next) take_escape(lines, word);
        else if (is_double && byte == '\\' && next == '\n') take_byte(lines);
        else if (is_double && byte == '\\' && next && strchr("\"\\$`", next))
            sk_buffer_append_byte(word, take_byte(lines));
        else if (is_double && (byte == '$' || byte == '`')) lines->problem = special;
        else sk_buffer_append_byte(word, byte);
    }
    return true;
}

static void take_word(sk_shell_lines *lines, sk_word_list *out)
{
    sk_buffer word = {0};
    while (!lines->problem && lines->rest.size && !sk_text_blank_size(lines->rest)) {
        if (take_continuation(lines) || take_quoted(lines, &word)) continue;
        uint8_t byte = take_byte(lines);
        if (byte == '\\') byte = take_byte(lines); // at the end it was a continuation
        else if (byte && strchr("$`;&|<>()", byte)) lines->problem = special;
        sk_buffer_append_byte(&word, byte);
    }
    sk_words_add_slice(out, sk_buffer_slice(&word));
    if (out->is_cut) lines->problem = "a word has a zero byte";
    sk_buffer_deinit(&word);
}

bool sk_shell_lines_next(sk_shell_lines *lines, sk_word_list *out)
{
    lines->comment = (sk_slice){0};
    while (!lines->problem && lines->rest.size) {
        if (!out->count) lines->number = lines->passed + 1;
        size_t blank = sk_text_blank_size(lines->rest);
        if (*lines->rest.data == '\n') {
            take_byte(lines);
            if (out->count) break;
        } else if (*lines->rest.data == '#') {
            sk_slice from = lines->rest;
            while (lines->rest.size && *lines->rest.data != '\n') take_byte(lines);
            if (out->count) lines->comment = sk_slice_make(from.data, from.size - lines->rest.size);
        } else if (blank) {
            lines->rest = sk_text_after(lines->rest, blank);
        } else if (!take_continuation(lines)) {
            take_word(lines, out);
        }
    }
    return out->count && !lines->problem;
}
