#include "host/peers.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/assert.h"
#include "host/clock.h"
#include "host/state.h"
#include "net/socket.h"
#include "node/catalogue/past.h"

enum {
    BACKOFF_MIN_MS = 50,
    BACKOFF_MAX_MS = 1000,
    SECOND_BACKOFF_MIN_MS = 1000, // for the node with the higher number
    SECOND_BACKOFF_MAX_MS = 4000,
    FORMER_BACKOFF_MS = 20000,
    HELLO_TIMEOUT_MS = 2000,
    CONNECT_TIMEOUT_MS = 3000,
};

#define PROVEN_AFTER     SK_S        // a link that lasted this long resets the back-off
#define SAID_AGAIN_AFTER (60 * SK_S) // how often an unchanged reason is logged

static const char quietly[] = ""; // a reason that is not logged

static void schedule(sk_host_peer *peer);
static bool dial_without_tls(sk_host_peer *peer, const sk_link *failed);

static sk_host_peer *find(sk_peers *peers, sk_node_id id)
{
    for (size_t i = 0; id && i < peers->count; i++) {
        if (peers->list[i].id == id) return &peers->list[i];
    }
    return NULL;
}

static bool has_direct(const sk_host_peer *peer)
{
    return peer->link && !peer->link->relayed;
}

static bool is_former(sk_node_id id)
{
    return id > SK_NODE_ID_MAX;
}

static uint32_t backoff_min_ms(const sk_host_peer *peer)
{
    return peer->first ? BACKOFF_MIN_MS : SECOND_BACKOFF_MIN_MS;
}

static uint32_t backoff_max_ms(const sk_host_peer *peer)
{
    if (is_former(peer->id)) return FORMER_BACKOFF_MS;
    bool relayed = peer->link && peer->link->relayed;
    return peer->first && !relayed ? BACKOFF_MAX_MS : SECOND_BACKOFF_MAX_MS;
}

// Entries never move, because the loop points to their handles. NULL: there is no room.
static sk_host_peer *find_or_add(sk_peers *peers, sk_node_id id)
{
    sk_host_peer *peer = find(peers, id);
    if (peer) return peer;
    for (peer = peers->list; peer < peers->list + peers->count && peer->id;) peer++;
    if (peer == peers->list + sizeof peers->list / sizeof *peers->list) return NULL;
    if (peer == peers->list + peers->count) {
        peers->count++;
        peer->peers = peers;
        uv_timer_init(&peers->host->loop, &peer->retry);
        peer->retry.data = peer;
    }
    peer->id = id;
    peer->first = peers->host->config.self < id;
    peer->address[0] = peer->recorded[0] = peer->seen[0] = peer->said[0] = 0;
    peer->attempts = 0;
    peer->is_before_level_6 = false;
    peer->backoff_ms = backoff_min_ms(peer);
    return peer;
}

// Dialling never stops, so an unchanged reason is logged only now and then.
static void say_no_link(sk_host_peer *peer, const char *address, const char *why)
{
    sk_ns now = sk_clock_boot();
    if (peer->link || is_former(peer->id)) return;
    sk_node_peer_absent(peer->peers->host->node, peer->id, why);
    if (!strcmp(peer->said, why) && now < peer->said_at + SAID_AGAIN_AFTER) return;
    snprintf(peer->said, sizeof peer->said, "%s", why);
    peer->said_at = now;
    sk_log(peer->peers->host->sink, SK_LOG_WARN, "msg=\"no link to peer\" peer=%u address=%s why=\"%s\"", peer->id,
           address, why);
}

// ---- Hello: may it become this peer's link? ----

// Both dialled at once: both ends keep the lower number's connection, if it has got as far as the hello.
static bool crossed(const sk_host_peer *peer, const sk_link *link, uint64_t boot)
{
    bool second = link->dialled != peer->first;
    if (!second) return false;
    if (peer->trying && peer->trying != link) return peer->trying->state == SK_LINK_GREETING;
    return has_direct(peer) && peer->link->boot == boot && peer->link->dialled == peer->first &&
           sk_clock_boot() - peer->link->since < PROVEN_AFTER;
}

// Combines the connection's source host with the port from the hello.
static void remember_address(sk_host_peer *peer, const sk_link *link, const sk_hello *hello)
{
    sk_address from;
    if (link->relayed || !hello->peer_port || !sk_address_parse(link->address, &from)) return;
    sk_address_join(from.host, hello->peer_port, peer->seen);
    sk_node_peer_seen(peer->peers->host->node, peer->id, peer->seen);
}

static const char *judge(sk_peers *peers, const sk_link *link, const sk_hello *hello)
{
    uint32_t certified = link->stream.tls ? sk_tls_other(link->stream.tls).node : hello->node;
    if (certified != hello->node) {
        snprintf(peers->why, sizeof peers->why, "node %u has the certificate of node %u", hello->node, certified);
        return peers->why;
    }
    sk_host_input(peers->host);
    sk_node_meet(peers->host->node, hello);
    if (is_former(link->peer)) return quietly;
    sk_host_peer *known = find(peers, hello->node);
    if (known) known->is_before_level_6 = hello->feature_level < SK_LEVEL_6;
    if (hello->node == peers->host->config.self) return "it is this node itself: check the addresses in peers";
    if (link->peer && link->peer != hello->node) {
        snprintf(peers->why, sizeof peers->why, "node %u answers there: check the addresses in peers", hello->node);
        return peers->why;
    }
    if (sk_node_peer_judge(peers->host->node, hello, peers->why, sizeof peers->why)) return peers->why;
    const sk_host_peer *peer = find_or_add(peers, hello->node);
    if (!peer) return "it is not a member of this cluster";
    if (link->relayed) return has_direct(peer) ? quietly : NULL;
    return crossed(peer, link, hello->boot) ? quietly : NULL;
}

// Detaches the link from its peer at once, before `closed` is called.
static void unlink_now(sk_host_peer *peer, const char *why)
{
    sk_link *link = peer->link;
    peer->link = NULL;
    link->peer = 0;
    sk_host_input(peer->peers->host);
    sk_node_peer_down(peer->peers->host->node, peer->id);
    sk_link_cut(link, why);
}

static const char *on_hello(sk_link *link, const sk_hello *hello)
{
    sk_peers *peers = link->setup->owner;
    const char *why = judge(peers, link, hello);
    sk_host_peer *peer = find(peers, why ? link->peer : hello->node);
    if (why) {
        if (peer && *why) peer->backoff_ms = backoff_max_ms(peer); // this needs an operator, so retry slowly
        return why;
    }
    // The peer may have meant another node, whose address we have now.
    link->held = !link->dialled && !link->proven && peer->link && peer->link->boot == hello->boot && !link->relayed;
    if (link->held) return NULL;
    if (peer->link) unlink_now(peer, "replaced by a newer connection");
    if (peer->trying && peer->trying != link && !link->relayed) {
        sk_link *other = peer->trying;
        peer->trying = NULL;
        other->peer = 0;
        sk_link_cut(other, quietly);
    }
    if (!link->relayed) peer->trying = NULL;
    peer->link = link;
    link->peer = peer->id;
    link->boot = hello->boot;
    link->since = sk_clock_boot();
    peer->said[0] = 0;
    peer->tunnels_failed = 0;
    remember_address(peer, link, hello);
    sk_log(peers->host->sink, SK_LOG_INFO, "msg=\"peer linked\" peer=%u address=%s boot=%llu dialled=%s", peer->id,
           link->address, (unsigned long long)hello->boot, link->dialled ? "yes" : "no");
    if (link->relayed) sk_node_peer_up_relayed(peers->host->node, hello);
    else sk_node_peer_up(peers->host->node, hello);
    if (peers->host->security.tls && !link->stream.tls)
        sk_log(peers->host->sink, SK_LOG_WARN, "msg=\"this link has no TLS, as tls-optional allows\" peer=%u",
               peer->id);
    return NULL;
}

static void on_frame(sk_link *link, const sk_frame *frame)
{
    sk_peers *peers = link->setup->owner;
    if (link->stream.tls && !link->greeted) {
        link->greeted = true; // only now have both sides accepted the link
        sk_security_notice(&peers->host->security, link->stream.fd);
        sk_renewal_link_up(&peers->host->renewal, link->peer);
        sk_resumption_link_up(peers->host, link->peer);
    }
    sk_host_input(peers->host);
    if (frame->kind != SK_FRAME_CERTIFICATES) sk_node_peer_receive(peers->host->node, link->peer, frame);
    else if (link->stream.tls && !sk_resumption_receive(peers->host, frame->payload))
        sk_renewal_receive(&peers->host->renewal, link->peer, frame->payload);
}

// While a cluster turns TLS on, the peer may not have it yet.
static bool may_do_without_tls(const sk_peers *peers, const sk_link *failed)
{
    return peers->host->config.security.tls_optional && failed->tried_tls && !failed->other.node;
}

static void on_closed(sk_link *link, const char *why)
{
    sk_peers *peers = link->setup->owner;
    sk_log_sink *sink = peers->host->sink;
    sk_host_peer *peer = find(peers, link->peer);
    sk_list_remove(&link->siblings);
    bool told = !*why;
    if (link->relayed && !*link->why && !link->stream.tls_failed) why = "its path through the relays has ended";
    if (peers->closing) {
        // nothing to report
    } else if (peer && peer->link == link) {
        peer->link = NULL;
        sk_host_input(peers->host);
        sk_node_peer_down(peers->host->node, peer->id);
        sk_node_peer_absent(peers->host->node, peer->id, why);
        if (!told)
            sk_log(sink, SK_LOG_WARN, "msg=\"peer link lost\" peer=%u address=%s why=\"%s\"", peer->id, link->address,
                   why);
        if (sk_clock_boot() - link->since >= PROVEN_AFTER) peer->backoff_ms = backoff_min_ms(peer);
        schedule(peer);
    } else if (peer && peer->trying == link) {
        peer->trying = NULL;
        if (!told && dial_without_tls(peer, link)) return;
        if (!told) say_no_link(peer, link->address, why);
        schedule(peer);
    } else if (link->relayed) {
        if (peer) peer->tunnels_failed = may_do_without_tls(peers, link) ? peer->tunnels_failed + 1 : 0;
        if (peer && !told) say_no_link(peer, link->address, why);
    } else if (!link->dialled && link->since == 0 && !link->held) {
        if (!told)
            sk_log(sink, SK_LOG_WARN, "msg=\"connection to the peer port refused\" from=%s why=\"%s\"", link->address,
                   why);
    }
}

// ---- Dialling ----

static void own_hello(const sk_peers *peers, sk_hello *out)
{
    sk_node_hello(peers->host->node, out);
    out->peer_port =
        peers->host->config.peers_fixed || peers->host->config.dials_only ? 0 : sk_host_peer_port(peers->host);
}

static void dial_with(sk_host_peer *peer, const sk_socket_address *to, sk_tls *tls)
{
    sk_hello own;
    own_hello(peer->peers, &own);
    if (peer->is_before_level_6) own.lineage_size = 0; // else it would hang up before either side knows why
    peer->trying = sk_link_dial(&peer->peers->setup, to, &own);
    if (peer->trying) {
        peer->trying->tried_tls = tls != NULL;
        if (tls) sk_stream_secure(&peer->trying->stream, sk_tls_session_open(tls, SK_TLS_PEER_DIALS, NULL));
        peer->trying->peer = peer->id;
        sk_list_push_back(&peer->peers->links, &peer->trying->siblings);
    } else {
        schedule(peer);
    }
}

static void dial(sk_host_peer *peer, const sk_socket_address *to)
{
    dial_with(peer, to, peer->peers->host->security.tls);
}

static bool dial_without_tls(sk_host_peer *peer, const sk_link *failed)
{
    sk_address address;
    sk_socket_address to;
    if (!may_do_without_tls(peer->peers, failed) || !sk_address_parse(failed->address, &address) ||
        !sk_address_numeric(address.host, address.port, &to))
        return false;
    dial_with(peer, &to, NULL);
    return true;
}

static void on_lookup(void *owner, const struct addrinfo *list, const char *problem)
{
    sk_host_peer *peer = owner;
    peer->lookup = NULL;
    uint32_t count = 0;
    for (const struct addrinfo *at = list; at; at = at->ai_next) count++;
    if (peer->peers->closing || !peer->id || has_direct(peer) || peer->trying) {
        // nothing to do any more
    } else if (count == 0) {
        char why[SK_LINK_WHY_MAX];
        snprintf(why, sizeof why, "its name is not found: %s", problem);
        say_no_link(peer, peer->address, why);
        schedule(peer);
    } else {
        const struct addrinfo *chosen = list;
        for (uint32_t skip = (uint32_t)sk_prng_below(&peer->peers->prng, count); skip; skip--) chosen = chosen->ai_next;
        sk_socket_address address = {.size = chosen->ai_addrlen};
        memcpy(&address.bytes, chosen->ai_addr, chosen->ai_addrlen);
        dial(peer, &address);
    }
}

// False: it has none.
static bool next_address(sk_host_peer *peer, sk_address *out)
{
    const sk_host_config *config = &peer->peers->host->config;
    const char *choices[] = {"", peer->address, peer->seen};
    for (uint32_t i = 0; i < config->address_count; i++) {
        if (config->addresses[i].id == peer->id) choices[0] = config->addresses[i].address;
    }
    if ((*choices[0] && config->peers_fixed) || !strcmp(choices[0], choices[1])) choices[1] = "";
    uint32_t guesses = peer->peers->guess_count, count = guesses + 3;
    for (uint32_t tries = 0; tries < count; tries++) {
        uint32_t at = peer->attempts++ % count;
        const char *choice = at < guesses ? peer->peers->guesses[at] : choices[at - guesses];
        if (sk_address_parse(choice, out) && !sk_address_is_any(out->host)) return true;
    }
    return false;
}

// A former member's address may have gone to a present one.
static bool is_needless(const sk_host_peer *peer)
{
    const sk_node *node = peer->peers->host->node;
    if (!is_former(peer->id)) return sk_node_peer_shunned(node, peer->id);
    const sk_member_table *table = sk_node_members(node);
    for (const sk_member_record *member = table->list; member < table->list + table->count; member++) {
        if (!strcmp(member->address, peer->address) || !strcmp(member->seen, peer->address)) return true;
    }
    return false;
}

static void attempt(sk_host_peer *peer)
{
    if (peer->peers->closing || has_direct(peer) || peer->trying || peer->lookup) return;
    if (peer->peers->host->node && is_needless(peer)) {
        schedule(peer);
        return;
    }
    sk_address address;
    if (!next_address(peer, &address)) return;
    sk_socket_address numeric;
    if (sk_address_numeric(address.host, address.port, &numeric)) {
        dial(peer, &numeric);
        return;
    }
    // A name: looked up on every attempt, since it may move.
    peer->lookup = sk_lookup_start(&peer->peers->host->loop, &address, on_lookup, peer);
    if (!peer->lookup) schedule(peer);
}

static void on_retry(uv_timer_t *timer)
{
    attempt(timer->data);
}

static void schedule(sk_host_peer *peer)
{
    if (peer->peers->closing || has_direct(peer) || peer->trying) return;
    uint64_t half = peer->backoff_ms / 2, delay_ms = half + sk_prng_below(&peer->peers->prng, half + 1);
    // Never put off an attempt. A peer that looks for another node at our address links and hangs up every second, and
    // only our own call can tell it where we are.
    if (!uv_is_active((uv_handle_t *)&peer->retry) || delay_ms < uv_timer_get_due_in(&peer->retry))
        uv_timer_start(&peer->retry, on_retry, delay_ms, 0);
    uint32_t longest = backoff_max_ms(peer);
    peer->backoff_ms = peer->backoff_ms * 2 < longest ? peer->backoff_ms * 2 : longest;
}

// ---- Accepting ----

static void on_accepted(void *owner, int fd, const sk_socket_address *from)
{
    sk_peers *peers = owner;
    if (fd < 0) {
        sk_node_lacks_descriptors(peers->host->node);
        return;
    }
    sk_hello own;
    own_hello(peers, &own);
    sk_link *link = sk_link_accepted(&peers->setup, fd, from, &own);
    if (!link) return;
    sk_list_push_back(&peers->links, &link->siblings);
    sk_security_admit(&peers->host->security, &link->stream, SK_PORT_PEER, from);
}

// ---- Relayed links ----

// After a failure the circuit stays unused until the node gives it up.
void sk_peers_circuit_open(sk_peers *peers, sk_node_id id, bool dials)
{
    sk_host_peer *peer = find(peers, id);
    int fd = peer && !peers->closing ? sk_tunnel_open(&peer->tunnel, peers->host, id) : -1;
    if (fd < 0) return;
    sk_hello own;
    own_hello(peers, &own);
    sk_link *link = sk_link_relayed(&peers->setup, fd, dials, &own);
    if (!link) return;
    link->peer = id;
    sk_list_push_back(&peers->links, &link->siblings);
    sk_security *security = &peers->host->security;
    link->tried_tls = dials && security->tls && peer->tunnels_failed < 2; // one failure may be the path's
    if (link->tried_tls) sk_stream_secure(&link->stream, sk_tls_session_open(security->tls, SK_TLS_PEER_DIALS, NULL));
    if (!dials) sk_security_admit(security, &link->stream, SK_PORT_PEER, &(sk_socket_address){0});
}

bool sk_peers_circuit_input(sk_peers *peers, sk_node_id id, sk_slice bytes)
{
    const sk_host_peer *peer = find(peers, id);
    return !peer || !peer->tunnel || sk_tunnel_input(peer->tunnel, bytes);
}

void sk_peers_circuit_resume(sk_peers *peers, sk_node_id id)
{
    const sk_host_peer *peer = find(peers, id);
    if (peer && peer->tunnel) sk_stream_offer(&peer->tunnel->stream);
}

void sk_peers_circuit_close(sk_peers *peers, sk_node_id id)
{
    const sk_host_peer *peer = find(peers, id);
    if (peer) sk_tunnel_close(peer->tunnel);
}

// ---- Life cycle ----

static const sk_link_ops link_ops = {.hello = on_hello, .frame = on_frame, .closed = on_closed};

void sk_peers_open(sk_peers *peers, sk_host *host, int listener)
{
    const sk_host_config *config = &host->config;
    *peers = (sk_peers){.host = host, .alone = listener < 0};
    peers->setup = (sk_link_setup){.streams = &host->streams,
                                   .ops = &link_ops,
                                   .owner = peers,
                                   .out_max = config->peer_output_max,
                                   .hello_timeout_ms = HELLO_TIMEOUT_MS,
                                   .connect_timeout_ms = CONNECT_TIMEOUT_MS};
    if (host->security.tls) peers->setup.hello_timeout_ms += (uint32_t)(config->security.clients.handshake / SK_MS);
    sk_prng_init(&peers->prng, sk_random_u64());
    sk_list_init(&peers->links);
    if (peers->alone) return;
    sk_listener_open(&peers->listener, &host->loop, listener, host->sink, on_accepted, peers);
}

void sk_peers_start(sk_peers *peers)
{
    if (!peers->alone) sk_listener_start(&peers->listener);
    // Configured nodes that we do not know may have joined while we were away. Their hello will say so.
    const sk_host_config *config = &peers->host->config;
    const sk_member_table *table = sk_node_members(peers->host->node);
    for (const sk_founder *hint = config->addresses; hint < config->addresses + config->address_count; hint++) {
        if (!sk_member_table_find(table, hint->id) && !sk_member_table_is_removed(table, hint->id))
            sk_peers_add(peers, hint->id, "", "");
    }
    const sk_past *past = sk_node_past(peers->host->node);
    for (uint32_t i = 0; i < past->former_count; i++) sk_peers_add(peers, SK_NODE_ID_MAX + 1 + i, past->formers[i], "");
}

// A cluster of one grows. Without the port it can still dial the others.
static void open_port(sk_peers *peers)
{
    sk_host *host = peers->host;
    uint16_t port = host->config.peer_port;
    int listener = sk_socket_listen(host->config.peer_bind, &port, peers->why, sizeof peers->why);
    if (listener < 0) {
        sk_log(host->sink, SK_LOG_ERROR, "msg=\"the peer port cannot be opened\" why=\"%s\"", peers->why);
        return;
    }
    host->peer_port = port;
    peers->alone = false;
    sk_listener_open(&peers->listener, &host->loop, listener, host->sink, on_accepted, peers);
    sk_listener_start(&peers->listener);
}

void sk_peers_add(sk_peers *peers, sk_node_id id, const char *address, const char *seen)
{
    if (peers->alone) open_port(peers);
    sk_host_peer *peer = find_or_add(peers, id);
    if (!peer) return;
    if (*seen && strcmp(peer->recorded, seen) != 0) snprintf(peer->seen, sizeof peer->seen, "%s", seen);
    snprintf(peer->recorded, sizeof peer->recorded, "%s", seen);
    snprintf(peer->address, sizeof peer->address, "%s", address);
    attempt(peer);
}

void sk_peers_remove(sk_peers *peers, sk_node_id id)
{
    sk_host_peer *peer = find(peers, id);
    if (!peer) return;
    if (peer->link) sk_link_cut(peer->link, quietly);
    if (peer->trying) sk_link_cut(peer->trying, quietly);
    sk_tunnel_close(peer->tunnel);
    uv_timer_stop(&peer->retry);
    peer->link = peer->trying = NULL;
    peer->id = 0;
}

void sk_peers_close(sk_peers *peers)
{
    peers->closing = true;
    if (!peers->alone) sk_listener_close(&peers->listener);
    for (size_t i = 0; i < peers->count; i++) {
        sk_host_peer *peer = &peers->list[i];
        uv_close((uv_handle_t *)&peer->retry, NULL);
        sk_tunnel_close(peer->tunnel);
        if (peer->lookup) sk_lookup_cancel(peer->lookup);
    }
    for (sk_list *at = peers->links.next; at != &peers->links; at = at->next) {
        sk_link_cut(SK_CONTAINER(at, sk_link, siblings), "this node stops");
    }
}

void sk_peers_send(sk_peers *peers, sk_node_id id, sk_slice frames)
{
    const sk_host_peer *peer = find(peers, id);
    if (peer && peer->link) sk_link_send(peer->link, frames);
}

void sk_peers_send_secret(sk_peers *peers, sk_node_id id, sk_slice frames)
{
    for (const sk_host_peer *peer = peers->list; peer < peers->list + peers->count; peer++) {
        if ((!id || peer->id == id) && peer->link && peer->link->stream.tls) sk_link_send(peer->link, frames);
    }
}

void sk_peers_cut(sk_peers *peers, sk_node_id id, const char *why)
{
    const sk_host_peer *peer = find(peers, id);
    if (peer && peer->link) sk_link_cut(peer->link, why);
}

void sk_peers_measured(sk_peers *peers, sk_node_id id, sk_ns round_trip)
{
    const sk_host_peer *peer = find(peers, id);
    if (peer && has_direct(peer) && peer->link->state == SK_LINK_UP)
        sk_socket_fit_retransmission(peer->link->stream.fd, round_trip);
}
