#include "host/http/browse.h"

#include "host/http/message.h"
#include "resp/resp.h"

static const struct {
    char name[16], subcommand[12];
} allowed[] = {
    {"select", ""},
    {"space", "list"},
    {"info", ""},
    {"scan", ""},
    {"type", ""},
    {"pttl", ""},
    {"strlen", ""},
    {"getrange", ""},
    {"hlen", ""},
    {"hscan", ""},
    {"llen", ""},
    {"lrange", ""},
    {"scard", ""},
    {"sscan", ""},
    {"zcard", ""},
    {"zrange", ""},
    {"xlen", ""},
    {"xrevrange", ""},
    {"ledger.info", ""},
    {"ledger.range", ""},
    {"ts.info", ""},
    {"ts.get", ""},
    {"ts.range", ""},
    {"ts.revrange", ""},
    {"device", "find"},
    {"device", "get"},
    {"device", "stats"},
    {"mqtt", "clients"},
    {"mqtt", "topics"},
    {"uplink", "list"},
    {"rule", "list"},
    {"node", "refusals"},
    {"alarm", "list"},
    {"ts.queryindex", ""},
    {"mqtt", "linkinfo"},
    {"device", "connections"},
    {"device", "rollouts"},
    {"node", "costs"},
    {"device", "orders"},
    {"acl", "users"},
    {"device", "entities"},
    {"connector", "list"},
    {"device", "withdrawn"},
};

// The words with which the page asks all nodes for one of those reads: NODE QUERY ALL PARTIAL TIMEOUT ms.
static size_t query_size(size_t argc, const sk_slice *argv)
{
    static const char *const words[] = {"node", "query", "all", "partial", "timeout"};
    size_t count = sizeof words / sizeof *words;
    for (size_t i = 0; i < count; i++) {
        if (argc <= count || !sk_slice_equal_nocase(argv[i], words[i])) return 0;
    }
    return count + 1;
}

static bool is_read(size_t argc, const sk_slice *argv)
{
    if (argc == 3 && sk_slice_equal_nocase(argv[0], "config"))
        return sk_slice_equal_nocase(argv[1], "get") &&
               (sk_slice_equal_nocase(argv[2], "mqtt-port") || sk_slice_equal_nocase(argv[2], "mqtt-listeners"));
    if (argc == 2 && sk_slice_equal_nocase(argv[0], "node") && sk_slice_equal_nocase(argv[1], "level")) return true;
    size_t skipped = query_size(argc, argv);
    if (skipped) argc -= skipped, argv += skipped;
    for (size_t i = 0; argc && i < sizeof allowed / sizeof *allowed; i++) {
        if (!sk_slice_equal_nocase(argv[0], allowed[i].name)) continue;
        if (!*allowed[i].subcommand || (argc > 1 && sk_slice_equal_nocase(argv[1], allowed[i].subcommand))) return true;
    }
    return false;
}

size_t sk_http_browse_commands(sk_slice lines, sk_buffer *out)
{
    return sk_http_allowed_commands(lines, is_read, out);
}

size_t sk_http_allowed_commands(sk_slice lines, bool (*is_allowed)(size_t argc, const sk_slice *argv), sk_buffer *out)
{
    sk_resp_parser parser;
    sk_resp_parser_init(&parser,
                        &(sk_resp_limits){SK_HTTP_HEAD_MAX, SK_HTTP_HEAD_MAX, SK_HTTP_HEAD_MAX, SK_HTTP_HEAD_MAX});
    sk_reply writer = {.out = out, .resp = 2};
    size_t count = 0;
    for (size_t used; lines.size && count < SK_BROWSE_COMMANDS_MAX; count++) {
        if (sk_resp_parse(&parser, lines, &used) != SK_RESP_REQUEST || !is_allowed(parser.argc, parser.argv)) break;
        // The node gets the words that were checked, not the line.
        sk_reply_array(&writer, parser.argc);
        for (size_t i = 0; i < parser.argc; i++) sk_reply_bulk(&writer, parser.argv[i]);
        lines = sk_slice_make(lines.data + used, lines.size - used);
    }
    sk_resp_parser_deinit(&parser);
    return lines.size ? 0 : count;
}
