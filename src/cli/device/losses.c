#include "cli/device/losses.h"

#include <stdio.h>

// How many sensors each rule has, by the rule's name. NULL: the node does not tell.
static json_t *count_sensors(sk_server *server, const char *id)
{
    if (sk_server_ask(server, (const char *const[]){"RULE", "LIST", "", "DEVICE", id, NULL})) return NULL;
    json_t *counts = json_object();
    for (size_t i = 0; i < server->reply->count; i++) {
        const sk_resp_value *rule = &server->reply->items[i];
        sk_slice name = sk_resp_field(rule, "name")->text;
        json_object_setn_new(counts, (const char *)name.data, name.size,
                             json_integer(sk_resp_field(rule, "sensors")->integer));
    }
    return counts;
}

static void warn(json_t *before, const json_t *after)
{
    bool has_warned = false;
    for (void *at = json_object_iter(before); at; at = json_object_iter_next(before, at)) {
        const char *rule = json_object_iter_key(at);
        long long lost =
            json_integer_value(json_object_iter_value(at)) - json_integer_value(json_object_get(after, rule));
        if (lost <= 0) continue;
        fprintf(stderr, "skein device: warning: this takes %lld sensor%s out of the rule %s\n", lost,
                lost == 1 ? "" : "s", rule);
        has_warned = true;
    }
    if (has_warned)
        fputs("skein device: if that is not meant, take the edit back, or widen the condition with skein rule set. "
              "A cut-out that was holding stays latched until skein device switch ID --resume\n",
              stderr);
}

int sk_device_edit_and_warn(sk_device_session *session, const char *id, int (*edit)(sk_device_session *session))
{
    sk_server *server = &session->server;
    if (sk_device_has_flag(session, "--json")) return edit(session);
    json_t *before = count_sensors(server, id);
    if (!before && sk_server_open(server)) return sk_server_complain(server); // pipelines would fail for the refusal
    int code = edit(session);
    json_t *after = json_object_size(before) ? count_sensors(server, id) : NULL; // a failed edit may be done in part
    fflush(stdout);
    if (after) warn(before, after);
    json_decref(before);
    json_decref(after);
    return code;
}
