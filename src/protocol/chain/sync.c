// A replica sends STATUS whenever its tip or final block changes. While a member is not known to be level with us, we
// also ask for its STATUS, at growing intervals, and for the blocks that we lack. An idle space sends nothing.
#include "protocol/chain/replica.h"

enum { DOUBLINGS_MAX = 4 };

// A small message can cause a large answer, so each member gets about 30 MB/s.
static const sk_ns time_per_byte = 32, burst = 100 * SK_MS;

static void send_status(sk_chain_replica *r, unsigned to, uint8_t flags)
{
    if (flags & SK_CHAIN_ASKS) r->members[to].should_have = sk_chain_pool_last(r, r->self).number;
    sk_chain_send(r, 1u << to,
                  &(sk_chain_message){.kind = SK_CHAIN_STATUS,
                                      .flags = (uint8_t)(flags | (r->recovering ? SK_CHAIN_RECOVERING : 0)),
                                      .point = sk_chain_tip(r)->point,
                                      .final = r->final,
                                      .number = sk_chain_pool_last(r, to).number});
}

void sk_chain_on_link(sk_chain_replica *r, unsigned member, bool up)
{
    if (r->members[member].linked == up) return;
    r->members[member].linked = up;
    r->members[member].reported = r->members[member].disputes = false;
    r->members[member].helped_at = 0;
    if (up && r->running) send_status(r, member, SK_CHAIN_ASKS);
    else if (up) sk_chain_send_evidence(r, 1u << member);
}

// ---- Serving ----

// Not while our last help is still on its way, which would fill a slow link with copies.
static bool may_help(const sk_chain_replica *r, const sk_chain_member *member, sk_ns arrived)
{
    return member->help_at <= r->now + burst && !(arrived && arrived <= member->helped_at);
}

static void note_help(const sk_chain_replica *r, sk_chain_member *member, size_t size)
{
    enum { SMALL = 16 * 1024 };
    if (size > SMALL) member->helped_at = r->now;
    member->help_at = (member->help_at > r->now ? member->help_at : r->now) + size * time_per_byte;
}

void sk_chain_on_status(sk_chain_replica *r, unsigned from, const sk_chain_message *message, sk_ns arrived)
{
    sk_chain_member *member = &r->members[from];
    if (member->disputes) {
        sk_chain_send_evidence(r, 1u << from);
        return;
    }
    if (!sk_chain_same(&member->tip, &message->point)) r->doublings = 0;
    member->reported = member->linked;
    member->recovering = message->flags & SK_CHAIN_RECOVERING;
    member->tip = message->point;
    member->final = message->final;
    member->has = message->number;
    if (message->flags & SK_CHAIN_ASKS) send_status(r, from, SK_CHAIN_ANSWERS);
    if (!(message->flags & (SK_CHAIN_ASKS | SK_CHAIN_ANSWERS))) return;
    if (r->proof.size && !sk_chain_same(&member->final, &r->final))
        sk_chain_send(r, 1u << from, &(sk_chain_message){.kind = SK_CHAIN_PROOF, .bytes = sk_buffer_slice(&r->proof)});
    // Its pool begins at its own final block, and has no place for our bundles while that is far behind.
    bool fits = sk_chain_pool_find(r, r->self, member->has + 1);
    if ((message->flags & SK_CHAIN_ANSWERS) && member->has < member->should_have && fits &&
        may_help(r, member, arrived))
        note_help(r, member, sk_chain_pool_send(r, 1u << from, member->has));
}

void sk_chain_on_ask(sk_chain_replica *r, unsigned from, const sk_chain_message *message, sk_ns arrived)
{
    if (!may_help(r, &r->members[from], arrived)) return;
    uint64_t height = sk_chain_holds(r, &message->point) ? message->point.height : message->final.height;
    if (height >= sk_chain_tip(r)->point.height) return;
    sk_buffer blocks = {0};
    while (height >= r->base.point.height && height < sk_chain_tip(r)->point.height &&
           blocks.size < r->limits.message_bytes_max) {
        const sk_chain_block *block = sk_chain_logged(r, ++height);
        sk_write_sized(&blocks, sk_slice_make(block->bytes, block->size));
    }
    sk_chain_send(
        r, 1u << from,
        &(sk_chain_message){.kind = SK_CHAIN_BLOCKS, .flags = SK_CHAIN_ANSWERS, .bytes = sk_buffer_slice(&blocks)});
    note_help(r, &r->members[from], blocks.size);
    sk_buffer_deinit(&blocks);
}

// ---- Fetching ----

// A shorter chain matters too, if more of it is final.
static bool is_ahead(const sk_chain_replica *r, const sk_chain_member *member)
{
    if (!member->reported || sk_chain_find(r, &member->tip)) return false;
    return sk_chain_better(&member->tip, &sk_chain_tip(r)->point) || member->final.height > r->final.height;
}

static void ask(sk_chain_replica *r, unsigned to)
{
    const sk_chain_point *fetched = &r->members[to].fetched;
    bool continues = fetched->height > r->final.height && sk_chain_find(r, fetched);
    sk_chain_send(r, 1u << to,
                  &(sk_chain_message){
                      .kind = SK_CHAIN_ASK, .point = continues ? *fetched : sk_chain_tip(r)->point, .final = r->final});
}

void sk_chain_on_blocks(sk_chain_replica *r, unsigned from, const sk_chain_message *message)
{
    sk_chain_member *member = &r->members[from];
    sk_chain_point last = {0};
    bool good = true;
    for (sk_reader reader = sk_reader_make(message->bytes); good && sk_reader_left(&reader);)
        good = sk_chain_accept(r, from, sk_read_sized(&reader), &last);
    if (!good || !(message->flags & SK_CHAIN_ANSWERS) || !is_ahead(r, member)) return;
    if (!message->bytes.size) {
        if (!r->transfer.needed) r->transfer = (sk_chain_transfer){.needed = true, .source = r->transfer.source};
    } else if (sk_chain_find(r, &last) && !sk_chain_same(&last, &member->fetched)) {
        member->fetched = last;
        ask(r, from);
    }
}

// ---- After each event ----

// Rule 8. Whatever we helped to make final before, one of these members has too.
static void rejoin(sk_chain_replica *r)
{
    unsigned level = 0, whole = 0;
    for (unsigned i = 0; i < r->trust->count; i++) {
        const sk_chain_member *member = &r->members[i];
        if (!member->reported || is_ahead(r, member)) continue;
        level |= 1u << i;
        if (!member->recovering) whole |= 1u << i;
    }
    if (level != sk_chain_others(r) && !sk_chain_are_enough(r, whole)) return;
    r->recovering = false;
    r->news = true;
    sk_chain_save(r);
}

static bool is_level(const sk_chain_replica *r, const sk_chain_member *member)
{
    bool has_ours = !r->members[r->self].pool.count || member->has >= sk_chain_pool_last(r, r->self).number;
    return member->reported && !member->recovering && has_ours && sk_chain_same(&member->final, &r->final) &&
           sk_chain_same(&member->tip, &sk_chain_tip(r)->point);
}

// Sources take turns, since one may be a cheat.
static void repair(sk_chain_replica *r, unsigned different)
{
    for (unsigned i = 0; i < r->trust->count; i++) {
        if (different >> i & 1) send_status(r, i, SK_CHAIN_ASKS);
    }
    for (unsigned i = 0; i < r->trust->count; i++) {
        r->source = (r->source + 1) % r->trust->count;
        if (!is_ahead(r, &r->members[r->source])) continue;
        ask(r, r->source);
        break;
    }
    if (r->doublings < DOUBLINGS_MAX) r->doublings++;
}

void sk_chain_sync_advance(sk_chain_replica *r)
{
    if (r->recovering) rejoin(r);
    if (r->data == SK_CHAIN_TAKEN && sk_chain_reachable(r) == (sk_chain_others(r) | 1u << r->self)) {
        r->data = SK_CHAIN_COMPARABLE;
        sk_effects_add(r->out, SK_EFFECT_STATUS);
    }
    unsigned different = 0;
    bool behind = false;
    for (unsigned i = 0; i < r->trust->count; i++) {
        if (!r->members[i].linked || r->members[i].disputes) continue;
        if (r->news) send_status(r, i, 0);
        if (!is_level(r, &r->members[i])) different |= 1u << i;
        behind |= is_ahead(r, &r->members[i]);
    }
    if (!behind && r->now >= r->transfer.until) r->transfer.needed = false;
    if (r->news || !different) r->doublings = 0;
    r->news = false;
    bool due = r->repair_at <= r->now;
    if (different && due) repair(r, different);
    sk_ns next = r->now + ((sk_chain_block_time(r) / 4) << r->doublings);
    if (!different) r->repair_at = SK_NEVER;
    else if (due || next < r->repair_at) r->repair_at = next;
}
