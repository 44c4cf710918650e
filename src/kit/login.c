#include "kit/login.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>

#include "client/text_file.h"

static const char *const names[] = {"SKEIN_ADDR", "SKEIN_USER", "SKEIN_PASS",
                                    "SKEIN_CERT", "SKEIN_KEY",  "SKEIN_CACERT"};
_Static_assert(sizeof names / sizeof *names == SK_LOGIN_VARIABLES, "one value for each");

const char *sk_login_saved(const sk_arguments *arguments, const char *name)
{
    for (size_t i = 0; i < SK_LOGIN_VARIABLES; i++) {
        if (!strcmp(names[i], name) && *arguments->saved[i]) return arguments->saved[i];
    }
    return NULL;
}

const char *sk_login_variable(const sk_arguments *arguments, const char *name)
{
    const char *value = getenv(name);
    return value && *value ? value : sk_login_saved(arguments, name);
}

static bool is_chosen_otherwise(const sk_arguments *arguments)
{
    static const char *const flags[] = {"--addr", "--host", "--port", "--user", "--pass", "--cert"};
    for (size_t i = 0; i < sizeof flags / sizeof *flags; i++) {
        if (sk_cli_value(arguments, flags[i])) return true;
    }
    for (size_t i = 0; strcmp(names[i], "SKEIN_KEY") != 0; i++) {
        if (sk_login_variable(arguments, names[i])) return true;
    }
    return false;
}

// NAME=VALUE, as a shell would take it too.
static bool read_line(sk_arguments *arguments, sk_slice line)
{
    sk_slice rest = line, word;
    if (sk_text_next_field(&rest, &word) && sk_slice_equal(word, sk_slice_text("export"))) line = rest;
    const uint8_t *sign = memchr(line.data, '=', line.size);
    if (!sign) return false;
    size_t at = (size_t)(sign - line.data);
    sk_slice name = sk_text_trim(sk_slice_make(line.data, at));
    sk_slice value = sk_text_unquote(sk_text_trim(sk_slice_make(sign + 1, line.size - at - 1)));
    for (size_t i = 0; i < SK_LOGIN_VARIABLES; i++) {
        if (!sk_slice_equal_nocase(name, names[i]) || value.size >= sizeof arguments->saved[i]) continue;
        snprintf(arguments->saved[i], sizeof arguments->saved[i], "%.*s", (int)value.size, (const char *)value.data);
        return true;
    }
    return false;
}

static const char *given_file(const sk_arguments *arguments)
{
    for (size_t i = 0; i < arguments->verb->flag_count; i++) {
        if (!strcmp(arguments->verb->flags[i].name, "--login")) return arguments->values[i];
    }
    return NULL;
}

int sk_login_load(sk_arguments *arguments)
{
    const char *given = given_file(arguments);
    if (!given && is_chosen_otherwise(arguments)) return 0;
    char own[PATH_MAX];
    const char *config = getenv("XDG_CONFIG_HOME"), *home = getenv("HOME"), *path = given ? given : own;
    if (config && *config) snprintf(own, sizeof own, "%s/skein/login", config);
    else snprintf(own, sizeof own, "%s/.config/skein/login", home ? home : "/nonexistent");
    sk_buffer file = {0};
    const char *why = sk_text_file_read(path, 16 * 1024, &file);
    if (why && !given && (errno == ENOENT || errno == EACCES || errno == ENOTDIR)) {
        why = sk_text_file_read(path = "/etc/skein/login", 16 * 1024, &file);
        arguments->needs_root = why && errno == EACCES;
        if (why && (errno == ENOENT || errno == EACCES)) return 0;
    }
    if (why) return sk_cli_usage(arguments->verb, "%s: %s", path, why);
    int code = 0;
    size_t number = 0;
    for (sk_slice text = sk_buffer_slice(&file), line; !code && sk_text_next_line(&text, &line, &number);) {
        if (line.size && line.data[0] != '#' && !read_line(arguments, line))
            code = sk_cli_usage(arguments->verb,
                                "%s, line %zu: expected NAME=VALUE, for SKEIN_ADDR, SKEIN_USER, SKEIN_PASS, "
                                "SKEIN_CACERT, SKEIN_CERT or SKEIN_KEY",
                                path, number);
    }
    sk_buffer_deinit(&file);
    return code;
}

void sk_login_advise(const sk_arguments *arguments, int code)
{
    if (code == SK_EXIT_NO_PERMISSION && arguments->needs_root)
        fputs("Only root may read this machine's login. Put sudo before the command.\n", stderr);
}
