// Copies registers from peers, a page at a time: for a new epoch (P07), after a link was down, and before the keys are
// listed. A pass brings what the peer has changed since the last one, and nothing if both hold the same.
//
// A copy is treated as a late accept. If a higher ballot has been promised, it is kept all the same, but is no vote.
#include "protocol/paxos/replica.h"

enum { PAGE_BYTES_MAX = 64 * 1024, PAGE_VISITS_MAX = 2048 };

static const sk_ns pause_max = 5 * SK_S;

typedef struct waiting_listing {
    uint64_t request, generation;
} waiting_listing;

void sk_paxos_copy_init(sk_paxos_replica *paxos)
{
    sk_ring_init(&paxos->listings, sizeof(waiting_listing));
}

void sk_paxos_copy_restart(sk_paxos_replica *paxos, sk_paxos_peer *peer)
{
    peer->pull.wanted = ++paxos->generation;
    peer->pull.running = peer->pull.done = 0;
    paxos->tick_wanted = true;
}

void sk_paxos_on_listing(sk_paxos_replica *paxos, uint64_t request)
{
    if (paxos->listings.count >= paxos->limits.pending_max) {
        sk_paxos_refuse(paxos, request, SK_EBUSY);
        return;
    }
    *(waiting_listing *)sk_ring_push(&paxos->listings) = (waiting_listing){request, ++paxos->generation};
    for (size_t i = 1; i < paxos->peer_count; i++) paxos->peers[i]->pull.wanted = paxos->generation;
    paxos->tick_wanted = true;
}

// ---- The source ----

// Appends the registers from `cursor` on that changed after a record. Empties the cursor at the end.
static void fill_page(sk_paxos_replica *paxos, sk_buffer *cursor, uint64_t after, sk_buffer *items)
{
    size_t size_max = (size_t)sk_paxos_earlier(PAGE_BYTES_MAX, paxos->limits.message_bytes_max);
    sk_paxos_item item = {.verb = SK_PAXOS_ACCEPT, .has_value = true};
    sk_paxos_register reg;
    for (int i = 0; i < PAGE_VISITS_MAX && items->size < size_max; i++) {
        if (!sk_paxos_next(paxos, cursor, &item.key, &reg)) {
            sk_buffer_clear(cursor);
            return;
        }
        item.ballot = reg.accepted;
        item.value = reg.value;
        if (reg.number > after && reg.accepted.epoch) sk_paxos_item_write(items, &item);
    }
}

void sk_paxos_on_pull(sk_paxos_replica *paxos, sk_paxos_peer *peer, const sk_paxos_message *message)
{
    sk_reader reader = sk_reader_make(message->body);
    uint64_t after = sk_read_varint(&reader);
    uint64_t digest = sk_read_u64(&reader);
    sk_slice from = sk_read_sized(&reader);
    if (!sk_reader_done(&reader)) return;
    sk_buffer cursor = {0}, items = {0}, *page = &paxos->scratch;
    if (digest != paxos->digest && after < paxos->number) {
        sk_buffer_append_slice(&cursor, from);
        fill_page(paxos, &cursor, after, &items);
    }
    sk_buffer_clear(page);
    sk_write_varint(page, paxos->number);
    sk_write_sized(page, sk_buffer_slice(&cursor));
    sk_buffer_append_slice(page, sk_buffer_slice(&items));
    sk_paxos_send(paxos, peer->id, SK_PAXOS_PAGE, message->stamp, sk_buffer_slice(page));
    sk_buffer_deinit(&cursor);
    sk_buffer_deinit(&items);
}

// ---- The receiver ----

static void send_pull(sk_paxos_replica *paxos, sk_paxos_peer *peer)
{
    sk_paxos_pull *pull = &peer->pull;
    pull->again_at = paxos->now + pull->pause;
    if (paxos->disk_behind) return;
    pull->pause = sk_paxos_earlier(2 * pull->pause, pause_max);
    sk_buffer *body = &paxos->scratch;
    sk_buffer_clear(body);
    sk_write_varint(body, pull->number);
    sk_write_u64(body, paxos->digest);
    sk_write_sized(body, sk_buffer_slice(&pull->from));
    sk_paxos_send(paxos, peer->id, SK_PAXOS_PULL, pull->nonce, sk_buffer_slice(body));
}

static void ask_for_page(sk_paxos_replica *paxos, sk_paxos_peer *peer, sk_slice from)
{
    sk_buffer_clear(&peer->pull.from);
    sk_buffer_append_slice(&peer->pull.from, from);
    peer->pull.nonce = ++paxos->nonce;
    peer->pull.pause = paxos->timing.election_min;
    send_pull(paxos, peer);
}

void sk_paxos_on_page(sk_paxos_replica *paxos, sk_paxos_peer *peer, const sk_paxos_message *message)
{
    sk_paxos_pull *pull = &peer->pull;
    if (!pull->running || message->stamp != pull->nonce || message->incarnation != pull->incarnation) return;
    sk_reader reader = sk_reader_make(message->body);
    uint64_t number = sk_read_varint(&reader);
    sk_slice next = sk_read_sized(&reader);
    for (sk_paxos_item item; sk_paxos_item_read(&reader, &item);) {
        if (item.verb != SK_PAXOS_ACCEPT || item.patch.size || item.ballot.epoch > message->epoch) return;
        sk_paxos_register reg = sk_paxos_load(paxos, item.key);
        if (sk_ballot_less(&reg.accepted, &item.ballot)) sk_paxos_save_value(paxos, &reg, &item);
    }
    if (reader.bad) return;
    if (!pull->from.size) pull->pass_number = number;
    if (next.size) {
        ask_for_page(paxos, peer, next);
        return;
    }
    pull->number = pull->pass_number;
    pull->done = pull->running;
    pull->running = 0;
    paxos->members_at = 0;
}

sk_paxos_set sk_paxos_copied(const sk_paxos_replica *paxos, uint64_t generation)
{
    sk_paxos_set set = paxos->own;
    for (size_t i = 1; i < paxos->peer_count; i++) {
        if (paxos->peers[i]->pull.done >= generation) set |= sk_paxos_peer_bit(paxos, paxos->peers[i]);
    }
    return set;
}

static void begin_pass(sk_paxos_replica *paxos, sk_paxos_peer *peer)
{
    if (peer->pull.incarnation != peer->state.incarnation) peer->pull.number = 0;
    peer->pull.incarnation = peer->state.incarnation;
    peer->pull.running = paxos->generation;
    ask_for_page(paxos, peer, (sk_slice){0});
}

void sk_paxos_copy_tick(sk_paxos_replica *paxos)
{
    if (!paxos->own) return;
    for (size_t i = 1; i < paxos->peer_count; i++) {
        sk_paxos_peer *peer = paxos->peers[i];
        if (peer->pull.running && peer->pull.again_at <= paxos->now) send_pull(paxos, peer);
        if (!peer->pull.running && peer->pull.done < peer->pull.wanted && sk_paxos_peer_bit(paxos, peer))
            begin_pass(paxos, peer);
    }
    for (; paxos->listings.count; sk_ring_pop_front(&paxos->listings, 1)) {
        const waiting_listing *first = sk_ring_at(&paxos->listings, 0);
        if (!sk_paxos_is_quorum(&paxos->state.config, sk_paxos_copied(paxos, first->generation))) break;
        sk_effect *effect = sk_effects_add(paxos->out, SK_EFFECT_QUERY);
        effect->query.request = first->request;
        effect->query.position = paxos->number;
    }
}
