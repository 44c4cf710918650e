#include "host/http/act.h"

#include "base/boards.h"
#include "host/http/browse.h"

static const struct {
    char name[12], subcommand[12];
} changes[] = {
    {"alarm", "ack"},     {"alarm", "shelve"},   {"device", "add"},       {"device", "del"},   {"device", "desire"},
    {"mqtt", "kick"},     {"mqtt", "link"},      {"mqtt", "publish"},     {"mqtt", "unlink"},  {"rule", "alter"},
    {"rule", "create"},   {"rule", "drop"},      {"device", "set"},       {"acl", "setuser"},  {"acl", "deluser"},
    {"connector", "set"}, {"connector", "test"}, {"connector", "remove"}, {"receiver", "set"}, {"receiver", "drop"},
    {"node", "transfer"}, {"device", "entity"},  {"device", "replace"},
};

bool sk_http_is_change(size_t argc, const sk_slice *argv)
{
    if (argc > 1 && sk_slice_equal(argv[1], sk_slice_text(SK_BOARDS_KEY)))
        return sk_slice_equal_nocase(argv[0], "zadd") || sk_slice_equal_nocase(argv[0], "zrem");
    for (size_t i = 0; argc > 1 && i < sizeof changes / sizeof *changes; i++) {
        if (sk_slice_equal_nocase(argv[0], changes[i].name) && sk_slice_equal_nocase(argv[1], changes[i].subcommand))
            return true;
    }
    return false;
}

static unsigned refuse(const char **why, unsigned status, const char *text)
{
    *why = text;
    return status;
}

unsigned sk_http_act_command(const sk_http_message *request, sk_buffer *out, const char **why)
{
    const char *command = sk_http_header(request, "X-Skein-Command"), *site = sk_http_header(request, "Sec-Fetch-Site");
    if (!command) return refuse(why, 403, "a change needs the header X-Skein-Command");
    // This holds even behind a proxy that answers a browser's preflight itself.
    if (site && strcmp(site, "same-origin") != 0) return refuse(why, 403, "other pages may not use this path");
    if (!sk_http_header(request, "Authorization")) return refuse(why, 401, "a change needs a login");
    sk_buffer line = {0};
    sk_buffer_printf(&line, "%s\n", command);
    size_t count = sk_http_allowed_commands(sk_buffer_slice(&line), sk_http_is_change, out);
    sk_buffer_deinit(&line);
    if (count == 1) return 200;
    sk_buffer_clear(out);
    return refuse(why, 400, "this path takes one of the dashboard's changes");
}
