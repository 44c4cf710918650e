#include "cli/setup/texts.h"

#include <regex.h>
#include <stdarg.h>
#include <stdio.h>

#include "base/assert.h"
#include "base/text.h"
#include "kit/cli.h"

#define PLAIN_START "mqtt://:"
#define PLAIN_END   " anonymous=no"

const char *sk_setup_format(sk_arena *arena, const char *format, ...)
{
    va_list values;
    va_start(values, format);
    int size = vsnprintf(NULL, 0, format, values);
    va_end(values);
    SK_ASSERT(size >= 0);
    char *text = sk_arena_take(arena, (size_t)size + 1);
    va_start(values, format);
    (void)vsnprintf(text, (size_t)size + 1, format, values);
    va_end(values);
    return text;
}

const char *sk_setup_keep(sk_arena *arena, sk_slice text)
{
    uint8_t *copy = sk_arena_take(arena, text.size + 1);
    *sk_slice_put(copy, text) = 0;
    return (const char *)copy;
}

static const char *keep_and_deinit(sk_arena *arena, sk_buffer *text)
{
    const char *kept = sk_setup_keep(arena, sk_buffer_slice(text));
    sk_buffer_deinit(text);
    return kept;
}

bool sk_setup_matches(const char *text, const char *pattern)
{
    regex_t compiled;
    int error = regcomp(&compiled, pattern, REG_EXTENDED | REG_NOSUB);
    SK_ASSERT(!error);
    bool matches = !regexec(&compiled, text, 0, NULL, 0);
    regfree(&compiled);
    return matches;
}

// ---- Lines ----

static bool sets_key(sk_slice line, const char *key, sk_slice *value)
{
    const uint8_t *sign = line.size ? memchr(line.data, '=', line.size) : NULL;
    if (!sign) return false;
    size_t size = (size_t)(sign - line.data);
    *value = sk_text_trim(sk_text_after(line, size + 1));
    return sk_slice_equal_nocase(sk_text_trim(sk_slice_make(line.data, size)), key);
}

const char *sk_setup_line_get(sk_arena *arena, const char *text, const char *key)
{
    for (sk_slice rest = sk_slice_text(text), line, value; rest.size && sk_text_next(&rest, '\n', &line);) {
        if (sets_key(line, key, &value)) return sk_setup_keep(arena, value);
    }
    return NULL;
}

const char *sk_setup_line_set(sk_arena *arena, const char *text, const char *key, const char *value)
{
    sk_buffer out = {0};
    for (sk_slice rest = sk_slice_text(text), line, old; rest.size && sk_text_next(&rest, '\n', &line);) {
        if (!sets_key(line, key, &old)) {
            sk_buffer_append_slice(&out, line);
            sk_buffer_append_byte(&out, '\n');
        } else if (value) {
            sk_buffer_printf(&out, "%s = %s\n", key, value);
            value = NULL;
        }
    }
    if (value) sk_buffer_printf(&out, "%s = %s\n", key, value);
    return keep_and_deinit(arena, &out);
}

const char *sk_setup_quoted(sk_arena *arena, const char *value)
{
    if (!sk_setup_matches(value, "(^|[[:space:]])[#;]")) return value;
    return sk_setup_format(arena, "'%s'", sk_setup_replace(arena, value, "'", "\\'"));
}

const char *sk_setup_replace(sk_arena *arena, const char *text, const char *old, const char *with)
{
    SK_ASSERT(*old);
    sk_buffer out = {0};
    for (const char *found; (found = strstr(text, old)); text = found + strlen(old))
        sk_buffer_printf(&out, "%.*s%s", (int)(found - text), text, with);
    sk_buffer_append_text(&out, text);
    return keep_and_deinit(arena, &out);
}

// ---- Addresses and listeners ----

const char *sk_setup_host_of(sk_arena *arena, const char *address)
{
    sk_endpoint endpoint;
    if (!*address || sk_endpoint_parse(address, SK_DEFAULT_PORT, &endpoint)) return "";
    return sk_setup_keep(arena, sk_slice_text(endpoint.host));
}

const char *sk_setup_address(sk_arena *arena, const char *host, const char *port)
{
    return sk_setup_format(arena, strchr(host, ':') ? "[%s]:%s" : "%s:%s", host, port);
}

// The last listener that has exactly the form which --plain-port writes. Empty: there is none.
static sk_slice find_plain(const char *listeners)
{
    sk_slice found = {0};
    for (sk_slice rest = sk_slice_text(listeners), one; rest.size && sk_text_next(&rest, ',', &one);) {
        sk_slice end = one = sk_text_trim(one);
        if (!sk_text_take(&end, PLAIN_START)) continue;
        while (sk_text_take_one_of(&end, "0123456789")) continue;
        if (sk_slice_equal(end, sk_slice_text(PLAIN_END))) found = one;
    }
    return found;
}

const char *sk_setup_plain_port(sk_arena *arena, const char *listeners)
{
    sk_slice plain = find_plain(listeners);
    if (!sk_text_take(&plain, PLAIN_START)) return NULL;
    return sk_setup_keep(arena, sk_slice_make(plain.data, plain.size - strlen(PLAIN_END)));
}

const char *sk_setup_with_plain_port(sk_arena *arena, const char *listeners, const char *port)
{
    if (sk_setup_matches(listeners, sk_setup_format(arena, ":%s([ ,]|$)", port))) return listeners;
    return sk_setup_format(arena, "%s%s" PLAIN_START "%s" PLAIN_END, listeners, *listeners ? ", " : "", port);
}

const char *sk_setup_without_plain_port(sk_arena *arena, const char *listeners)
{
    sk_slice plain = find_plain(listeners);
    if (!plain.size) return listeners;
    const char *from = (const char *)plain.data, *to = from + plain.size;
    while (from > listeners && strchr(", ", from[-1])) from--;
    if (from == listeners) to += strspn(to, ", ");
    return sk_setup_format(arena, "%.*s%s", (int)(from - listeners), listeners, to);
}

bool sk_setup_is_free_port(const char *port)
{
    return *port != '0' && !sk_cli_number(port, 1024, UINT16_MAX, &(unsigned long){0}) &&
           !sk_text_is_among(sk_slice_text(port), "7379 7380 7381 8883");
}
