// The connector `address`: what `skein float` does, with the same claim, so that the two never have it at once.
#include <arpa/inet.h>
#include <errno.h>
#include <poll.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "kit/view.h"
#include "kit/claim.h"
#include "connectors/runner/connector.h"
#include "connectors/address/rival.h"
#include "connectors/address/tenure.h"
#include "connectors/address/tickle.h"

typedef struct floating_job {
    sk_floating address;
    char text[INET6_ADDRSTRLEN];
    bool holding;
    sk_floating_tenure tenure;
    sk_stranger_watch stranger;
    sk_rival_watch rival;
    sk_connections connections; // They are the former holder's until the tickling is done.
    sk_tickling tickling;
    bool has_complained;
} floating_job;

static bool is_for_a_host(const sk_floating *address)
{
    struct in6_addr six;
    memcpy(&six, address->bytes, sizeof six);
    if (address->family == AF_INET) return address->bytes[0] && address->bytes[0] != 127 && address->bytes[0] < 224;
    return !IN6_IS_ADDR_UNSPECIFIED(&six) && !IN6_IS_ADDR_LOOPBACK(&six) && !IN6_IS_ADDR_MULTICAST(&six);
}

static bool check(sk_connector *connector)
{
    floating_job *job = connector->state;
    const char *device = sk_connector_setting(connector, "--dev");
    if (!sk_floating_parse(&job->address, sk_connector_setting(connector, "ADDRESS")) || !is_for_a_host(&job->address))
        return sk_connector_refuse(connector, "one IP address is wanted, such as 192.168.1.5, without a prefix length");
    if (device && (!*device || strlen(device) >= IF_NAMESIZE))
        return sk_connector_refuse(connector, "--dev takes the name of an interface");
    inet_ntop(job->address.family, job->address.bytes, job->text, sizeof job->text);
    sk_connector_claim(connector, "float:%s", job->text);
    sk_connector_allow(connector, "(+psubscribe &%s)", connector->kind->spread_claims);
    sk_connector_remember(connector, "certify", job->text);
    return true;
}

static bool is_at(const sk_floating *address, const char *host_and_port)
{
    sk_endpoint endpoint;
    sk_floating other = {0};
    return !sk_endpoint_parse(host_and_port, 0, &endpoint) && sk_floating_parse(&other, endpoint.host) &&
           other.family == address->family && !memcmp(other.bytes, address->bytes, sizeof other.bytes);
}

// If this site has a claim to it, then a machine of its own may answer.
static bool is_a_strangers(sk_connector *connector, sk_server *admin)
{
    const floating_job *job = connector->state;
    if (admin->code) return false;
    sk_server_send(admin, "EXISTS %s", sk_slice_text(sk_connector_setting(connector, "claim")));
    const sk_resp_value *claimed = sk_server_reply(admin);
    return claimed->type == SK_RESP_INTEGER && !claimed->integer && sk_floating_is_taken(&job->address);
}

// That machine would refuse it, but the others would take it and cut that one off.
static bool prepare(sk_connector *connector, sk_server *admin)
{
    const floating_job *job = connector->state;
    sk_cluster_view *cluster = sk_alloc_zeroed(sizeof *cluster);
    sk_server_send(admin, "NODE LIST");
    bool unused = true;
    if (sk_view_read_list(sk_server_needed_reply(admin), cluster)) cluster->count = 0;
    for (const sk_node_view *node = cluster->nodes; node < cluster->nodes + cluster->count; node++) {
        if (is_at(&job->address, node->client_address) || is_at(&job->address, node->peer_address))
            unused = sk_connector_refuse(connector, "node %u has %s; choose an address that nobody has",
                                         (unsigned)node->id, job->text);
    }
    sk_free(cluster);
    return unused &&
           (!is_a_strangers(connector, admin) ||
            sk_connector_refuse(connector, "another host has %s; choose an address that nobody has", job->text));
}

// Interfaces come, go and get their addresses at any time, so it looks again while it holds nothing.
static bool has_interface(sk_connector *connector)
{
    floating_job *job = connector->state;
    const char *device = sk_connector_setting(connector, "--dev");
    if (!job->holding) (void)snprintf(job->address.device, sizeof job->address.device, "%s", device ? device : "");
    if (sk_floating_find_device(&job->address))
        return *job->address.device
                   ? sk_connector_refuse(connector, "there is no interface %s", job->address.device)
                   : sk_connector_refuse(connector, "no interface is in the subnet of %s; name one with --dev",
                                         job->text);
    return sk_floating_has_carrier(&job->address) ||
           sk_connector_refuse(connector, "%s has no carrier", job->address.device);
}

// What a killed keeper has left expires. Any other address is the machine's own, and must not be taken from it.
static bool can_serve(sk_connector *connector)
{
    const floating_job *job = connector->state;
    if (!job->holding && sk_floating_is_here(&job->address))
        return sk_connector_refuse(connector, "this machine has %s already", job->text);
    return has_interface(connector);
}

// A container that won the claim would keep the address from a machine that can hold it.
static bool is_candidate(sk_connector *connector)
{
    const floating_job *job = connector->state;
    return sk_floating_is_permitted() ||
           sk_connector_refuse(connector, "cannot add %s here; it needs CAP_NET_ADMIN and CAP_NET_RAW", job->text);
}

// It keeps the address even so: no other member would do better, and a router that answers for every address (proxy ARP)
// must not take it from the site.
static void look_for_stranger(sk_connector *connector)
{
    floating_job *job = connector->state;
    const uint8_t *other = job->stranger.hardware;
    int found = sk_stranger_look(&job->stranger, &job->address, sk_client_now());
    if (found < 0)
        sk_connector_fails(connector, "cannot ask whether another host has %s: %s", job->text, strerror(errno));
    else if (found)
        sk_connector_fails(connector,
                           "%sanother host answers for %s too, so devices may reach that one: it has the "
                           "hardware address %02x:%02x:%02x:%02x:%02x:%02x",
                           sk_stranger_is_site(&job->stranger, sk_client_now()) ? SK_ADDRESS_TAKEN : "", job->text,
                           other[0], other[1], other[2], other[3], other[4], other[5]);
    else sk_connector_works(connector, "holding");
    if (!found) sk_connector_succeeded(connector, 0);
}

// Without this, clients find out by themselves that their machine has gone, so a failure is only logged.
static void follow_connections(sk_connector *connector, sk_buffer *news)
{
    floating_job *job = connector->state;
    int result = sk_tickle(&job->tickling, &job->address, &job->connections);
    if (!result) result = sk_connections_list(&job->connections, &job->address);
    job->connections.untold |= 1; // Even without clients, the standbys must hear that the site has the address.
    if (!result) sk_connections_tell(&job->connections, news);
    if (result < 0 && !job->has_complained)
        sk_connector_log(connector, "cannot end former connections to %s after a move: %s", job->text, strerror(errno));
    job->has_complained |= result < 0;
}

static void hear(sk_connector *connector, sk_slice news)
{
    floating_job *job = connector->state;
    job->rival.site_has_held |= news.size > 0;
    sk_connections_hear(&job->connections, news);
}

static void close_job(sk_connector *connector)
{
    floating_job *job = connector->state;
    sk_connections_deinit(&job->connections);
}

static void let_go(sk_connector *connector)
{
    floating_job *job = connector->state;
    if (job->holding && sk_floating_remove(&job->address)) {
        // The claim is handed over next, so the address must be gone by then.
        sk_connector_log(connector, "cannot remove %s: %s; waiting until it expires", job->text, strerror(errno));
        poll(NULL, 0, SK_CLAIM_HOLD / SK_MS);
    }
    job->holding = false;
    job->tenure = (sk_floating_tenure){0};
    job->tickling = (sk_tickling){0};
    sk_rival_stop_looking(&job->rival);
    sk_stranger_close(&job->stranger);
}

// It keeps the claim meanwhile, since no other member would do better.
static bool waits_for_rival(sk_connector *connector)
{
    floating_job *job = connector->state;
    job->rival.client_port = (uint16_t)strtoul(connector->node.port, NULL, 10);
    job->rival.mqtt_port = (uint16_t)strtoul(connector->mqtt.port, NULL, 10);
    job->rival.site_is_replaced = sk_connector_is_site_replaced(connector);
    if (job->holding && sk_rival_step_aside(&job->rival, &job->stranger, sk_client_now())) {
        let_go(connector);
        sk_connector_fails(connector, "it leaves %s to another host that asks for it", job->text);
    }
    if (job->holding) return false;
    if (!job->tenure.began_at) job->tenure.began_at = sk_client_now();
    enum sk_rival_verdict verdict = sk_rival_look(&job->rival, &job->stranger, &job->address, sk_client_now());
    const uint8_t *other = job->stranger.hardware;
    if (verdict == SK_RIVAL_FOUND)
        sk_connector_fails(connector,
                           SK_ADDRESS_TAKEN "this one takes %s when the host with the hardware address "
                                            "%02x:%02x:%02x:%02x:%02x:%02x stops serving there",
                           job->text, other[0], other[1], other[2], other[3], other[4], other[5]);
    return verdict != SK_RIVAL_NONE;
}

static void begin_holding(floating_job *job)
{
    job->holding = job->rival.site_has_held = true;
    sk_rival_stop_looking(&job->rival);
    sk_stranger_close(&job->stranger); // Whoever has answered so far may be gone.
}

static bool hold(sk_connector *connector, sk_ns until, sk_buffer *news)
{
    floating_job *job = connector->state;
    if (waits_for_rival(connector)) return true;
    int result = sk_floating_renew(&job->tenure, &job->address, until);
    if (!result) return true;
    bool added = result > 0;
    if (added && !job->holding) begin_holding(job);
    if (!added || sk_floating_announce(&job->address))
        return sk_connector_refuse(connector, "cannot %s %s on %s: %s%s", added ? "announce" : "add", job->text,
                                   job->address.device, strerror(errno),
                                   errno == EPERM ? "; it needs CAP_NET_ADMIN and CAP_NET_RAW" : "");
    follow_connections(connector, news);
    look_for_stranger(connector);
    return true;
}

// The address is of no use if the port that devices dial listens only on another.
static bool probe(sk_connector *connector)
{
    const floating_job *job = connector->state;
    if (!has_interface(connector)) return false;
    if (!sk_floating_is_here(&job->address))
        return sk_connector_answer(connector, "%s has a carrier and can take %s", job->address.device, job->text);
    sk_endpoint there = {0};
    (void)snprintf(there.host, sizeof there.host, "%s", job->text);
    memcpy(there.port, *connector->mqtt.port ? connector->mqtt.port : connector->node.port, sizeof there.port);
    sk_remote remote;
    sk_remote_init(&remote);
    bool passed = sk_remote_open(&remote, &there, sk_client_now() + 5 * SK_S)
                      ? sk_connector_refuse(connector, "%s; the node must listen on all addresses", remote.problem)
                      : sk_connector_answer(connector, "%s is on %s, which has a carrier, and port %s answers there",
                                            job->text, job->address.device, there.port);
    sk_remote_deinit(&remote);
    return passed;
}

static const sk_flag flags[] = {
    {"--dev", NULL, "NAME", "the network interface (default: the one in the address's subnet)"},
};

const sk_connector_kind sk_connector_kind_address = {
    .name = "address",
    .usage = "ADDRESS [--dev NAME]",
    .summary = "keeps a virtual IP address on a machine that works",
    .operand = "ADDRESS",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .state_size = sizeof(floating_job),
    .pace = &sk_claim_quick,
    .spread_claims = "float:*",
    .changes_network = true,
    .check = check,
    .prepare = prepare,
    .probe = probe,
    .is_candidate = is_candidate,
    .can_serve = can_serve,
    .close = close_job,
    .hold = hold,
    .hear = hear,
    .let_go = let_go,
};
