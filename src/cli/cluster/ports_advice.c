#include "cli/cluster/ports_advice.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

#include "base/text.h"
#include "cli/cluster/ask_member.h"

static bool has_virtual_ip(const json_t *connectors)
{
    for (size_t i = 0; i < json_array_size(connectors); i++) {
        if (!strcmp(sk_ask_text(json_array_get(connectors, i), "kind"), "address")) return true;
    }
    return false;
}

// A listener that is bound to one address is not reached at the virtual one.
static void add_listener(json_t *ports, sk_slice url)
{
    static const char *const everywhere[] = {"//:", "//0.0.0.0:", "//[::]:"};
    sk_slice scheme;
    if (!sk_text_next(&url, ':', &scheme)) return;
    for (size_t i = 0; i < sizeof everywhere / sizeof *everywhere; i++) {
        if (sk_text_take(&url, everywhere[i]))
            json_object_setn_new(ports, (const char *)url.data, url.size, json_true());
    }
}

// An object with the ports as its keys. It is empty for a node that serves no devices, or does not say.
static json_t *ports_of(const sk_node_view *node, const sk_endpoint *entry)
{
    json_t *ports = json_object();
    json_t *settings = sk_cli_ask_member(node, entry, (const char *const[]){"CONFIG", "GET", "mqtt-*", NULL});
    const char *usual = sk_ask_text(settings, "mqtt-port");
    if (*usual >= '1' && *usual <= '9') json_object_set_new(ports, usual, json_true());
    sk_slice rest = sk_slice_text(sk_ask_text(settings, "mqtt-listeners"));
    for (sk_slice listener, url; rest.size && sk_text_next(&rest, ',', &listener);) {
        if (sk_text_next_word(&listener, &url)) add_listener(ports, url);
    }
    json_decref(settings);
    return ports;
}

void sk_cli_ports_advise(const sk_cluster_view *cluster, const sk_endpoint *entry, const json_t *connectors)
{
    if (cluster->count < 2 || !has_virtual_ip(connectors)) return;
    json_t *ports[SK_VIEW_NODES_MAX], *all = json_object();
    for (size_t i = 0; i < cluster->count; i++) {
        ports[i] = ports_of(&cluster->nodes[i], entry);
        json_object_update(all, ports[i]);
    }
    for (size_t i = 0; i < cluster->count; i++) {
        for (void *at = json_object_iter(all); at && json_object_size(ports[i]); at = json_object_iter_next(all, at)) {
            if (json_object_get(ports[i], json_object_iter_key(at))) continue;
            printf("node %" PRIu32 " lacks the MQTT port %s, whose devices are cut off while it has the site's "
                   "address: run `sudo skein-setup` there with --plain-port or --listeners\n",
                   cluster->nodes[i].id, json_object_iter_key(at));
        }
        json_decref(ports[i]);
    }
    json_decref(all);
}
