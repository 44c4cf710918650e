#include "host/resumption.h"

#include "base/alloc.h"
#include "base/hash.h"
#include "base/level.h"
#include "host/state.h"
#include "wire/codec.h"
#include "wire/frame.h"

enum { SEALING_S = 12 * 3600, KEY_LIFE_S = SEALING_S + SK_TICKET_LIFE_S, KEY_SIZE = sizeof(sk_ticket_secret) + 12 };

static uint64_t group_of(const sk_host *host)
{
    uint64_t trusted = host->security.tls ? host->security.tls->trusted : 0;
    uint64_t sum = sk_hash_mix(trusted, host->config.self); // the same in any order
    for (size_t i = 0; i < host->peers.count; i++) {
        if (host->peers.list[i].id) sum += sk_hash_mix(trusted, host->peers.list[i].id);
    }
    return sum;
}

static void review(const sk_host *host, sk_tickets *tickets)
{
    uint64_t group = group_of(host);
    sk_ns now = sk_clock_boot();
    // A key of a third group stays: its maker may have heard of a change that this node has yet to hear of.
    for (sk_ticket_key *key = tickets->keys; key < tickets->keys + SK_TICKET_KEYS_MAX; key++) {
        bool outdated = key->group == tickets->group && group != tickets->group;
        if (key->until && (key->until <= now || outdated)) sk_tickets_erase(tickets, key);
    }
    tickets->group = group;
}

void sk_resumption_review(sk_host *host)
{
    if (host->resumption.tickets) review(host, host->resumption.tickets);
}

static sk_tickets *tickets_of(sk_host *host)
{
    if (!host->resumption.tickets) host->resumption.tickets = sk_alloc_zeroed(sizeof(sk_tickets));
    review(host, host->resumption.tickets);
    return host->resumption.tickets;
}

// Peer 0: all of them. False: they may not be told.
static bool tell(sk_host *host, sk_node_id peer)
{
    if (sk_node_level(host->node) < SK_LEVEL_4) return false;
    const sk_tickets *tickets = tickets_of(host);
    sk_ns now = sk_clock_boot();
    sk_buffer payload = {0}, frame = {0};
    sk_buffer_reserve(&payload, 1 + (size_t)SK_TICKET_KEYS_MAX * KEY_SIZE); // growing would leave copies behind
    sk_write_u8(&payload, SK_RESUMPTION_KEYS);
    for (const sk_ticket_key *key = tickets->keys; key < tickets->keys + SK_TICKET_KEYS_MAX; key++) {
        if (key->until <= now || key->group != tickets->group) continue;
        sk_buffer_append(&payload, &key->secret, sizeof key->secret);
        sk_write_u64(&payload, key->group);
        sk_write_u32(&payload, (uint32_t)((key->until - now) / SK_S));
    }
    sk_frame_write(&frame, &(sk_frame){.kind = SK_FRAME_CERTIFICATES, .payload = sk_buffer_slice(&payload)});
    sk_peers_send_secret(&host->peers, peer, sk_buffer_slice(&frame));
    explicit_bzero(payload.data, payload.size);
    explicit_bzero(frame.data, frame.size);
    sk_buffer_deinit(&payload);
    sk_buffer_deinit(&frame);
    return true;
}

void sk_resumption_offer(sk_host *host, sk_tls_session *session)
{
    sk_resumption *resumption = &host->resumption;
    sk_tickets *tickets = session->tickets = tickets_of(host);
    sk_ns now = sk_clock_boot();
    if (!tickets->sealing || now >= resumption->seals_until) {
        sk_ticket_key key = {.group = tickets->group, .until = now + KEY_LIFE_S * SK_S};
        sk_random_bytes(&key.secret, sizeof key.secret);
        tickets->sealing = sk_tickets_add(tickets, &key);
        explicit_bzero(&key, sizeof key);
        resumption->seals_until = now + SEALING_S * SK_S;
        resumption->told = false;
    }
    if (!resumption->told) resumption->told = tell(host, 0);
}

void sk_resumption_link_up(sk_host *host, sk_node_id peer)
{
    if (host->resumption.tickets) (void)tell(host, peer);
}

bool sk_resumption_receive(sk_host *host, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    if (sk_read_u8(&reader) != SK_RESUMPTION_KEYS) return false;
    while (host->security.ports_have_tls && sk_reader_left(&reader) >= KEY_SIZE) {
        sk_ticket_key key;
        memcpy(&key.secret, sk_read_bytes(&reader, sizeof key.secret).data, sizeof key.secret);
        key.group = sk_read_u64(&reader);
        uint32_t left_s = sk_read_u32(&reader);
        key.until = sk_clock_boot() + left_s * SK_S;
        if (left_s <= KEY_LIFE_S) sk_tickets_add(tickets_of(host), &key);
        explicit_bzero(&key, sizeof key);
    }
    return true;
}

void sk_resumption_close(sk_resumption *resumption)
{
    if (resumption->tickets) explicit_bzero(resumption->tickets, sizeof *resumption->tickets);
    sk_free(resumption->tickets);
}
