#include "daemon/found.h"

#include <stdio.h>

#include "base/assert.h"
#include "base/error.h"
#include "crypto/sha256.h"
#include "daemon/security_config.h"
#include "net/address.h"

void sk_found_format(const sk_cluster_id *id, char out[SK_CLUSTER_TEXT_MAX])
{
    for (size_t i = 0; i < SK_CLUSTER_ID_SIZE; i++) snprintf(out + 2 * i, 3, "%02x", id->bytes[i]);
}

sk_cluster_id sk_found_derive(const char *name, const sk_founder *founders, uint32_t count)
{
    sk_buffer text = {0};
    sk_buffer_printf(&text, "skein cluster 1\n%s\n", name);
    for (uint32_t i = 0; i < count; i++) {
        SK_ASSERT(i == 0 || founders[i - 1].id < founders[i].id);
        sk_buffer_printf(&text, "%u@%s\n", founders[i].id, founders[i].address);
    }
    uint8_t digest[SK_SHA256_SIZE];
    sk_sha256(sk_buffer_slice(&text), digest);
    sk_buffer_deinit(&text);
    sk_cluster_id id;
    memcpy(id.bytes, digest, sizeof id.bytes);
    return id;
}

static int refuse(int error, char *problem, size_t size, const char *what)
{
    snprintf(problem, size, "%s", what);
    return error;
}

int sk_found_identity(const sk_settings *settings, sk_identity *out, char *problem, size_t problem_size)
{
    *out = (sk_identity){.node = (uint32_t)settings->node, .witness = settings->witness};
    char wrong[SK_PROBLEM_MAX];
    if (sk_settings_founders(settings->peers, out->founders, &out->founder_count, wrong, sizeof wrong)) {
        return refuse(SK_EINVAL, problem, problem_size, wrong);
    }
    SK_ASSERT(out->founder_count);
    if (out->witness && out->founder_count < 2)
        return refuse(SK_EINVAL, problem, problem_size, "witness: peers must list the nodes with data too");
    if (out->node == 0)
        return refuse(SK_EINVAL, problem, problem_size, "node: is missing (which of peers is this one? --node N)");
    if (*settings->cluster_id) {
        bool valid = sk_settings_cluster_id(settings->cluster_id, &out->cluster);
        SK_ASSERT(valid);
    } else {
        out->cluster = sk_found_derive(settings->cluster_name, out->founders, out->founder_count);
    }
    return 0;
}

void sk_found_alone(const sk_settings *settings, const uint8_t random[SK_CLUSTER_ID_SIZE], sk_identity *out)
{
    *out = (sk_identity){.node = settings->node ? (uint32_t)settings->node : 1, .founder_count = 1};
    if (*settings->cluster_id) {
        bool valid = sk_settings_cluster_id(settings->cluster_id, &out->cluster);
        SK_ASSERT(valid);
    } else {
        memcpy(out->cluster.bytes, random, SK_CLUSTER_ID_SIZE);
    }
    out->founders[0].id = out->node;
    char address[SK_ADDRESS_TEXT_MAX];
    sk_address_join(settings->peer_bind, (uint16_t)settings->peer_port, address);
    snprintf(out->founders[0].address, sizeof out->founders[0].address, "%.63s", address);
}

int sk_found_check(const sk_settings *settings, const sk_identity *identity, char *problem, size_t problem_size)
{
    if (settings->node && settings->node != identity->node) {
        snprintf(problem, problem_size,
                 "node: the settings say %u, but %s belongs to node %u (one of the two is wrong; never copy "
                 "a node's directory)",
                 (unsigned)settings->node, settings->dir, identity->node);
        return SK_EFOREIGN;
    }
    if (settings->witness && !identity->witness) {
        snprintf(problem, problem_size,
                 "witness: %s belongs to a node with data (a witness starts on an empty directory)", settings->dir);
        return SK_EFOREIGN;
    }
    char id[SK_CLUSTER_TEXT_MAX];
    sk_found_format(&identity->cluster, id);
    sk_cluster_id wanted;
    if (*settings->cluster_id) {
        bool valid = sk_settings_cluster_id(settings->cluster_id, &wanted);
        SK_ASSERT(valid);
        if (memcmp(wanted.bytes, identity->cluster.bytes, sizeof wanted.bytes) != 0) {
            snprintf(problem, problem_size, "cluster-id: the settings say %s, but %s belongs to cluster %s",
                     settings->cluster_id, settings->dir, id);
            return SK_EFOREIGN;
        }
    }
    sk_founder founders[SK_FOUNDERS_MAX];
    uint32_t count;
    int error = sk_settings_founders(settings->peers, founders, &count, problem, problem_size);
    SK_ASSERT(error == 0);
    // Otherwise `peers` only says where to look first: the members may have changed since.
    bool is_restored = !*identity->founders[0].address;
    if (count < 2 || identity->founder_count > 1 || is_restored) return 0;
    snprintf(problem, problem_size,
             "peers: %s was founded as a cluster of one already: leave peers out, and grow it with skein member add",
             settings->dir);
    return SK_EFOREIGN;
}

// ---- How to start it ----

enum { PORT_DEFAULT = 7379 };

static void append_word(sk_buffer *out, const char *word)
{
    bool plain = *word && strspn(word, "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_./:@%+=,-") ==
                              strlen(word);
    if (!plain) sk_buffer_append_byte(out, '\'');
    for (; *word; word++) {
        if (*word == '\'') sk_buffer_append_text(out, "'\\'");
        sk_buffer_append_byte(out, (uint8_t)*word);
    }
    if (!plain) sk_buffer_append_byte(out, '\'');
}

// Several nodes on one machine need a client port each: 1000 above the one for peers.
static bool shares_machine(const sk_identity *identity, const sk_address *own)
{
    uint32_t there = 0;
    for (uint32_t i = 0; i < identity->founder_count; i++) {
        sk_address address;
        there += sk_address_parse(identity->founders[i].address, &address) && !strcmp(address.host, own->host);
    }
    return there > 1;
}

void sk_found_command(const sk_settings *settings, const sk_identity *identity, sk_buffer *out)
{
    sk_address own = {0};
    for (uint32_t i = 0; i < identity->founder_count; i++) {
        if (identity->founders[i].id == identity->node) (void)sk_address_parse(identity->founders[i].address, &own);
    }
    sk_socket_address numeric;
    // a name may have several
    const char *bind = sk_address_numeric(own.host, own.port, &numeric) ? own.host : "0.0.0.0";
    sk_buffer_append_text(out, "skeind --dir ");
    append_word(out, settings->dir);
    sk_buffer_printf(out, " --bind %s --peer-bind %s --peer-port %u", bind, bind, (unsigned)own.port);
    if (*settings->tls_dir) {
        sk_buffer_append_text(out, " --tls-dir ");
        append_word(out, settings->tls_dir);
    }
    char tls_dir[SK_TLS_PATH_MAX];
    if (!sk_address_is_loopback(bind) && !sk_settings_tls_dir(settings, tls_dir))
        sk_buffer_append_text(out, " --allow-open yes");
    unsigned port = shares_machine(identity, &own) ? own.port < 64536 ? own.port + 1000u : own.port - 1000u
                                                   : (unsigned)settings->port;
    if (port != PORT_DEFAULT) sk_buffer_printf(out, " --port %u", port);
    // else clients would be sent to no address
    if (bind != own.host) sk_buffer_printf(out, " --advertise %s:%u", own.host, port);
}
