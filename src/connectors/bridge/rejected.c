#include "connectors/bridge/rejected.h"

#include <stdio.h>

#include "connectors/bridge/notes.h"
#include "kit/server.h"
#include "kit/terminal.h"

// The key stands for the %s of the request.
static const sk_resp_value *ask(sk_server *node, const char *request, const char *name, const char *suffix)
{
    sk_buffer key = {0};
    sk_buffer_printf(&key, "bridge:%s%s", name, suffix);
    sk_server_send(node, request, sk_buffer_slice(&key));
    sk_buffer_deinit(&key);
    return sk_server_needed_reply(node);
}

static void list(sk_server *node, const char *name)
{
    const sk_resp_value *entries = ask(node, "XRANGE %s - +", name, SK_RELAY_KEY_REJECTED);
    for (size_t i = 0; i < entries->count; i++) {
        const sk_resp_value *fields = sk_resp_item(&entries->items[i], 1);
        char topic[256], why[512];
        sk_terminal_copy(topic, sizeof topic, sk_resp_field(fields, "topic")->text);
        sk_terminal_copy(why, sizeof why, sk_resp_field(fields, "why")->text);
        printf("%s, %zu bytes: %s\n", topic, sk_resp_field(fields, "payload")->text.size, why);
    }
}

static void retry(sk_server *node, const char *name)
{
    ask(node, "SET %s 1", name, SK_RELAY_KEY_RETRY);
    if (!node->code) puts("the bridge tries them again, and keeps those that still fail");
}

static void forget(sk_server *node, const char *name)
{
    ask(node, "DEL %s", name, SK_RELAY_KEY_REJECTED);
    if (!node->code) puts("they are given up");
}

int sk_bridge_run_rejected(const sk_arguments *arguments)
{
    const char *action = arguments->list[0], *name = arguments->list[1];
    void (*act)(sk_server *node, const char *name) = !strcmp(action, "rejected") ? list
                                                     : !strcmp(action, "retry")  ? retry
                                                     : !strcmp(action, "forget") ? forget
                                                                                 : NULL;
    if (!act) return sk_cli_usage(arguments->verb, "one file is wanted, or rejected, retry or forget with a name");
    sk_server node;
    sk_server_init_cluster(&node, arguments, 0);
    if (!sk_server_open(&node) && ask(&node, "XLEN %s", name, SK_RELAY_KEY_REJECTED)->integer) act(&node, name);
    else if (!node.code) (void)fprintf(stderr, "skein bridge: no bridge named %s has set a message aside\n", name);
    return sk_server_finish(&node);
}
