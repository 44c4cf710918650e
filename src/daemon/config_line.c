#include "daemon/config_line.h"

#include <ctype.h>

#include "base/text.h"

static bool is_comment(sk_slice text)
{
    return text.size && (text.data[0] == '#' || text.data[0] == ';');
}

// Cuts the comment off `text`, and returns it.
static sk_slice cut_comment(sk_slice *text)
{
    size_t size = 1;
    while (size < text->size && !(isspace(text->data[size - 1]) && is_comment(sk_text_after(*text, size)))) size++;
    if (size >= text->size) return (sk_slice){0};
    sk_slice comment = sk_text_after(*text, size);
    text->size = size;
    return comment;
}

// False: the value is not in quotes, though it may begin with one.
static bool read_quoted(sk_config_line *line, sk_slice text)
{
    sk_slice rest = text;
    if (!text.size || (text.data[0] != '"' && text.data[0] != '\'') || sk_text_next_argument(&rest, &line->value) != 1)
        return false;
    line->written = sk_slice_make(text.data, text.size - rest.size);
    line->comment = sk_text_trim(rest);
    return !line->comment.size || is_comment(line->comment);
}

static void read_bare(sk_config_line *line, sk_slice text)
{
    line->comment = cut_comment(&text);
    line->written = text = sk_text_trim(text);
    bool typographic = text.size && text.data[0] > 0x7f;
    sk_buffer_set(&line->value, typographic ? sk_text_unquote(text) : text);
}

const char *sk_config_line_read(sk_config_line *line, sk_slice text)
{
    *line->key = 0;
    if (!text.size || is_comment(text)) return NULL;
    if (text.data[0] == '[') return "sections are not used here (write 'key = value')";
    size_t size = 0;
    while (size < text.size && text.data[size] != '=' && text.data[size] != ':') size++;
    sk_slice rest = sk_text_trim(sk_slice_make(text.data, size)), key;
    // A second word is not part of a key: it may be a password, which no message repeats.
    if (!memchr(text.data, '=', text.size) || !sk_text_next_field(&rest, &key) || rest.size)
        return "this is not 'key = value'";
    if (key.size >= sizeof line->key) key.size = sizeof line->key - 1;
    for (size_t i = 0; i < key.size; i++) line->key[i] = (char)tolower(key.data[i]);
    line->key[key.size] = 0;

    rest = sk_text_after(text, size + 1);
    if (!read_quoted(line, sk_text_trim(rest))) read_bare(line, rest);
    *sk_buffer_reserve(&line->value, 1) = 0;
    return memchr(line->value.data, 0, line->value.size) ? "the value holds a zero byte" : NULL;
}

bool sk_config_is_of_redis(sk_slice text)
{
    static const char *const directives[] = {"appendonly", "daemonize", "databases", "dbfilename",     "logfile",
                                             "loglevel",   "maxmemory", "pidfile",   "protected-mode", "replicaof",
                                             "save",       "sentinel",  "slaveof",   "tcp-backlog"};
    size_t number = 0;
    for (sk_slice line, word; sk_text_next_line(&text, &line, &number);) {
        if (!sk_text_next_field(&line, &word) || !line.size || line.data[0] == '=') continue;
        for (size_t i = 0; i < sizeof directives / sizeof *directives; i++) {
            if (sk_slice_equal_nocase(word, directives[i])) return true;
        }
    }
    return false;
}
