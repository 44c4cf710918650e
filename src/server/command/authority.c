// What `skein ca` asks of each node to replace the certificate authority.
#include "server/command/family.h"

#include "redis/arguments.h"
#include "resp/number.h"
#include "site/broker/node/connection.h"
#include "site/registry/state/visit.h"

static bool lacks_tls(sk_node_call *call)
{
    if (sk_node_host_tls(call->node->env.host).on) return false;
    sk_reply_error(&call->reply, "ERR this node has no TLS");
    return true;
}

// NODE TRUST authorities
void sk_node_run_node_trust(sk_node_call *call)
{
    if (lacks_tls(call)) return;
    sk_node_host *host = call->node->env.host;
    sk_buffer why = {0};
    if (host->ops->trust(host, call->argv[2], &why)) sk_reply_simple(&call->reply, "OK");
    else sk_reply_errorf(&call->reply, "ERR %.*s", (int)why.size, (const char *)why.data);
    sk_buffer_deinit(&why);
}

void sk_node_run_node_renew(sk_node_call *call)
{
    if (lacks_tls(call)) return;
    call->node->env.host->ops->renew(call->node->env.host);
    sk_reply_simple(&call->reply, "OK");
}

// A handshake does not tell whom a device trusts. It is ready if it uses no TLS, shows a certificate that is newer than
// the authority, or has connected here within the time for which this node has `shown` that authority.
static bool is_ready(const sk_node *node, sk_slice id, uint64_t made_ms, sk_ns shown)
{
    const sk_mqtt_connection *connection = sk_mqtt_find(&node->broker, id);
    if (connection && connection->credential) {
        const sk_client *client = connection->client;
        if (!client->foreign_authority && client->credential.certificate > made_ms) return true;
        return !client->credential.is_encrypted || node->env.now - client->opened < shown;
    }
    sk_value row;
    if (!shown || !sk_tree_get(&node->devices.visits, id, &row)) return false;
    sk_reader visits = sk_reader_make(row.bytes);
    sk_visit last;
    return sk_visit_next(&visits, &last) && last.node == node->env.identity.node &&
           last.began_ms + shown / SK_MS > sk_broker_now_ms(&node->broker);
}

// NODE LACKING fingerprint made-ms
void sk_node_run_node_lacking(sk_node_call *call)
{
    const sk_node *node = call->node;
    int64_t made_ms;
    if (lacks_tls(call)) return;
    if (!sk_number_parse(call->argv[3], &made_ms) || made_ms < 0) {
        sk_reply_error(&call->reply, SK_ERR_NOT_INTEGER);
        return;
    }
    if (node->env.identity.witness) {
        sk_reply_null(&call->reply);
        return;
    }
    sk_tls_facts tls = sk_node_host_tls(node->env.host);
    sk_ns shown = sk_slice_equal(call->argv[2], sk_slice_text(tls.authority)) ? tls.authority_age : 0;
    size_t begin = call->reply.out->size, count = 0;
    sk_value row;
    for (sk_slice id = {0}; sk_device_row_after(node->broker.keyspace, SK_DEVICE_KEY(RECORD, id), &id, &row);) {
        sk_device device = sk_device_read(row.bytes);
        bool has_certificate = device.fields[SK_DEVICE_CERTIFICATE].size && !sk_device_is_revoked(&device);
        if (device.fields[SK_DEVICE_DISABLED].size || !(has_certificate || device.fields[SK_DEVICE_SHA256].size))
            continue;
        sk_reply_bulk(&call->reply, id);
        sk_reply_text(&call->reply, is_ready(node, id, (uint64_t)made_ms, shown)      ? ""
                                    : has_certificate && sk_device_is_pinned(&device) ? "certificate"
                                                                                      : "ca.crt");
        count++;
    }
    sk_reply_insert_head(&call->reply, begin, sk_reply_map, count);
}
