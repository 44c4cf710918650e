#include "server/dry_run.h"

#include "node/client/rights.h"
#include "resp/resp.h"
#include "server/command/command.h"

static bool allows(const sk_node *node, const sk_client *client, sk_request request)
{
    sk_key_scope scope = sk_client_scope(client);
    request.command = sk_row_of_request(node->commands, request.argc, request.argv);
    return request.command && sk_command_arity_ok(request.command, request.argc) &&
           !sk_acl_check(sk_client_user(client), &scope, &request).what;
}

void sk_node_dry_run(const sk_node *node, const sk_client *client, sk_slice commands, sk_buffer *out)
{
    enum { LIMIT = 64 * 1024 };
    sk_resp_parser parser;
    sk_resp_parser_init(&parser, &(sk_resp_limits){LIMIT, LIMIT, LIMIT, LIMIT});
    sk_reply reply = {.out = out, .resp = 2};
    for (size_t used; commands.size && sk_resp_parse(&parser, commands, &used) == SK_RESP_REQUEST;) {
        sk_reply_integer(&reply, allows(node, client, (sk_request){.argc = parser.argc, .argv = parser.argv}));
        commands = sk_slice_make(commands.data + used, commands.size - used);
    }
    sk_resp_parser_deinit(&parser);
}
