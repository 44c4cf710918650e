#include "connectors/common/destination.h"

#include <stdarg.h>
#include <stdio.h>

#include "base/assert.h"
#include "client/text_file.h"

enum { LOGIN_FILE_SIZE_MAX = 64 * 1024 };

// ---- URLs ----

sk_url sk_url_split(const char *text, const char *host_ends)
{
    const char *mark = strstr(text, "://"), *host = mark ? mark + strlen("://") : text;
    size_t size = strcspn(host, host_ends);
    return (sk_url){.scheme = sk_slice_make(text, mark ? (size_t)(mark - text) : 0),
                    .host = sk_slice_make(host, size),
                    .rest = host + size,
                    .has_user = memchr(host, '@', size) != NULL};
}

bool sk_url_is_host(const char *host)
{
    return *host != ':' && sk_text_is_name(sk_slice_text(host), ".-_:[]") &&
           !sk_endpoint_parse(host, 1, &(sk_endpoint){0});
}

void sk_destination_hide(sk_connector *connector, const char *text)
{
    // Hiding shorter texts would also hide ordinary words of an answer.
    enum { WHOLE_MIN = 5, PART_MIN = 8 };
    if (strlen(text) >= WHOLE_MIN) sk_connector_hide(connector, sk_slice_text(text));
    for (size_t size; *text; text += size + (text[size] != 0)) {
        size = strcspn(text, "/?&=: ");
        if (size >= PART_MIN) sk_connector_hide(connector, sk_slice_make(text, size));
    }
}

const char *sk_destination_secret_url(sk_connector *connector, const char *flag, const char *secret)
{
    const char *given = sk_connector_setting(connector, flag);
    const char *former = connector->former ? sk_connector_setting(connector->former, flag) : NULL;
    if (given && former && !strcmp(given, former)) sk_connector_inherit(connector, secret);
    const char *text = sk_connector_setting(connector, secret);
    if (!text) text = given;
    sk_url url = sk_url_split(text ? text : "", "/?#");
    if (!url.scheme.size || !*url.rest || !strcmp(url.rest, "/")) return text;
    sk_buffer shown = {0};
    sk_buffer_printf(&shown, "%.*s/***%c", (int)(url.rest - text), text, 0);
    sk_connector_remember(connector, secret, text);
    sk_connector_remember(connector, flag, (const char *)shown.data);
    sk_buffer_deinit(&shown);
    return text;
}

// ---- The file of --credentials ----

bool sk_login_file_refuse(sk_login_file *file, const char *format, ...)
{
    va_list arguments;
    va_start(arguments, format);
    (void)vsnprintf(file->why, sizeof file->why, format, arguments);
    va_end(arguments);
    return file->connector && sk_connector_refuse(file->connector, "%s", file->why);
}

bool sk_login_file_refuse_name(sk_login_file *file)
{
    return sk_login_file_refuse(file, "%s, line %zu: not NAME=VALUE with one of these names:%s", file->path,
                                file->number, file->names);
}

// NULL: refused.
static const char *path_to_open(sk_login_file *file, const char *given)
{
    const char *path = sk_connector_file(file->connector, given);
    if (!path) (void)snprintf(file->why, sizeof file->why, "%s", file->connector->said);
    return path;
}

static void split_line(sk_login_file *file, sk_slice line)
{
    bool has_sign = memchr(line.data, '=', line.size);
    sk_slice name;
    sk_text_next(&line, '=', &name);
    sk_slice value = sk_text_unquote(sk_text_trim(line));
    uint8_t *copy = sk_arena_take(file->texts, value.size + 1);
    *sk_slice_put(copy, value) = 0;
    file->name = has_sign ? sk_text_trim(name) : sk_slice_text("");
    file->value = (const char *)copy;
}

bool sk_login_file_read(sk_login_file *file, bool (*take)(sk_login_file *file))
{
    SK_ASSERT(file->texts && file->names && !file->number);
    const char *path = path_to_open(file, file->path);
    if (!path) return false;
    sk_buffer text = {0};
    const char *why = sk_text_file_read(path, LOGIN_FILE_SIZE_MAX, &text);
    bool good = !why || sk_login_file_refuse(file, "%s: %s", file->path, why);
    for (sk_slice rest = sk_buffer_slice(&text), line; good && sk_text_next_line(&rest, &line, &file->number);) {
        if (!line.size || line.data[0] == '#') continue;
        split_line(file, line);
        good = take(file);
    }
    sk_buffer_deinit(&text);
    return good;
}

const sk_login_place *sk_login_file_store(sk_login_file *file, const sk_login_place *places, size_t count)
{
    for (const sk_login_place *place = places; place < places + count; place++) {
        if (!sk_slice_equal_nocase(file->name, place->name)) continue;
        if (!sk_text_is_among(sk_slice_text(place->name), file->names)) break;
        *place->value = place->is_file ? path_to_open(file, file->value) : file->value;
        return *place->value ? place : NULL;
    }
    sk_login_file_refuse_name(file);
    return NULL;
}
