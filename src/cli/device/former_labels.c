#include "cli/device/former_labels.h"

#include <stdio.h>

#include "site/registry/state/record.h"
#include "site/series/format/origin.h"

// The labels that some series of the device has, each with one of its values. NULL: the node does not tell.
static json_t *labels_of(sk_server *server, const char *id)
{
    char filter[sizeof "device=" + SK_DEVICE_WORD_MAX];
    snprintf(filter, sizeof filter, "device=%s", id);
    const char *const no_copy = SK_COPY_LABEL "=";
    const char *const words[] = {"TS.MGET", "SELECTED_LABELS", "kind", "name", "place", "FILTER",
                                 filter,    no_copy,           NULL};
    if (sk_server_ask(server, words)) return NULL;
    json_t *labels = json_object();
    for (size_t i = 0; i < server->reply->count; i++) {
        const sk_resp_value *series = &server->reply->items[i];
        for (size_t at = 0; series->count > 1 && at < series->items[1].count; at++) {
            const sk_resp_value *pair = &series->items[1].items[at];
            if (pair->count != 2 || !pair->items[1].text.size) continue;
            json_object_setn_new(labels, (const char *)pair->items[0].text.data, pair->items[0].text.size,
                                 sk_device_text(pair->items[1].text));
        }
    }
    return labels;
}

int sk_device_add_and_warn(sk_device_session *session, const char *id, int (*add)(sk_device_session *session))
{
    sk_server *server = &session->server;
    if (sk_device_has_flag(session, "--json")) return add(session);
    json_t *before = labels_of(server, id);
    if (!before && sk_server_open(server)) return sk_server_complain(server); // pipelines would fail for the refusal
    int code = add(session);
    json_t *after = !code && json_object_size(before) ? labels_of(server, id) : NULL;
    for (void *at = json_object_iter(before); after && at; at = json_object_iter_next(before, at)) {
        const char *label = json_object_iter_key(at), *value = json_string_value(json_object_iter_value(at));
        if (json_object_get(after, label)) continue;
        fprintf(stderr,
                "skein device: warning: the removed %s had the %s '%s', and rules that choose by that do not watch the "
                "new one. If they should, give it back with skein device set\n",
                id, label, value);
    }
    json_decref(before);
    json_decref(after);
    return code;
}
