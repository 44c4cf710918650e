// State transfer (rule 9). Each replica takes snapshots and shortens its log by itself. Snapshots at the same height are
// only needed for a member that is too far behind:
//
//   NEED_STATE  ->  all    for a while, they take snapshots at the same heights (finality.c). If nothing is becoming
//                          final, they are at the same height anyway, and take one there
//   CHECKPOINT  <-  each   the signed height, size, digest and state of its snapshot
//   SEND_STATE  ->  one of those that agree. The node checks the digest before the file replaces anything
#include "protocol/chain/replica.h"

enum { DOUBLINGS_MAX = 6, STANDSTILL_BLOCKS = 16, STATEMENT_SIZE = 2 * 8 + 2 * SK_SHA256_SIZE };

static const sk_ns time_per_byte = SK_US; // that a source is given at first

static sk_slice statement_of(const sk_chain_checkpoint *checkpoint, uint8_t room[STATEMENT_SIZE])
{
    uint8_t *at = sk_put_u64(sk_put_u64(room, checkpoint->point.height), checkpoint->size);
    memcpy(at, &checkpoint->point.hash, SK_SHA256_SIZE);
    memcpy(at + SK_SHA256_SIZE, &checkpoint->state, SK_SHA256_SIZE);
    return sk_slice_make(room, STATEMENT_SIZE);
}

// Blocks below the snapshot stay in memory while there is room, for members that are a little behind.
void sk_chain_on_snapshot_taken(sk_chain_replica *r, const sk_event *event)
{
    if (!event->snapshot.digest || event->snapshot.position < r->snapshot) return;
    SK_ASSERT(event->snapshot.position <= r->applied);
    r->snapshot = event->snapshot.position;
    sk_buffer_clear(&r->snapshot_state);
    sk_chain_state_write(&r->snapshot_state, sk_chain_state_at(r, r->snapshot));
    sk_chain_trails_write(r, sk_chain_state_at(r, r->snapshot), &r->snapshot_state);
    r->members[r->self].checkpoint = (sk_chain_checkpoint){.point = {r->snapshot, *event->snapshot.digest},
                                                           .size = event->snapshot.size,
                                                           .state = sk_digest_of(sk_buffer_slice(&r->snapshot_state))};
    sk_chain_tree_shorten(r, r->snapshot, r->limits.window_bytes_max / 2);
}

// ---- Serving ----

void sk_chain_on_need_state(sk_chain_replica *r, unsigned from, const sk_chain_message *message)
{
    const sk_chain_checkpoint *own = &r->members[r->self].checkpoint;
    if (own->point.height > message->final.height) {
        uint8_t room[STATEMENT_SIZE];
        sk_signature signature;
        sk_trust_sign(r->trust, SK_PURPOSE_CHECKPOINT, statement_of(own, room), &signature);
        sk_chain_send(r, 1u << from,
                      &(sk_chain_message){.kind = SK_CHAIN_CHECKPOINT,
                                          .point = own->point,
                                          .number = own->size,
                                          .bytes = sk_buffer_slice(&r->snapshot_state),
                                          .more = sk_slice_make(&signature, sizeof signature)});
    }
    if (!(message->flags & SK_CHAIN_ASKS) || message->final.height >= r->applied) return;
    r->checkpoints_until = r->now + 2 * sk_chain_block_time(r);
    bool moves = sk_chain_is_open(r) && sk_chain_has_power(r, sk_chain_reachable(r) & ~(1u << from)) &&
                 r->now < r->waiting_since + STANDSTILL_BLOCKS * sk_chain_block_time(r);
    if (!moves && own->point.height != r->applied) sk_effects_add(r->out, SK_EFFECT_SNAPSHOT_WANTED);
}

void sk_chain_on_send_state(sk_chain_replica *r, unsigned from, const sk_chain_message *message)
{
    if (!message->point.height || !sk_chain_same(&message->point, &r->members[r->self].checkpoint.point)) return;
    sk_effect *effect = sk_effects_add(r->out, SK_EFFECT_SNAPSHOT_OFFERED);
    effect->snapshot_offered.to = r->trust->nodes[from];
    effect->snapshot_offered.at_least = message->point.height;
}

// ---- Receiving ----

static unsigned signers_of(const sk_chain_replica *r, const sk_chain_checkpoint *checkpoint)
{
    unsigned signers = 0;
    for (unsigned i = 0; i < r->trust->count; i++) {
        const sk_chain_checkpoint *other = &r->members[i].checkpoint;
        if (i != r->self && other->size == checkpoint->size && sk_chain_same(&other->point, &checkpoint->point) &&
            sk_digest_equal(&other->state, &checkpoint->state))
            signers |= 1u << i;
    }
    return signers;
}

// These count as if they had signed. They may have been part of the only majority that has the state, and then the
// others would wait for ever. So a member that has lost its disk is as bad as a cheat, until it has caught up.
// The node compares its data with all members then (sync.c).
static unsigned without_records(const sk_chain_replica *r)
{
    unsigned members = 0;
    for (unsigned i = 0; i < r->trust->count; i++) {
        if (r->members[i].reported && r->members[i].recovering) members |= 1u << i;
    }
    return members;
}

static bool has_source(const sk_chain_replica *r)
{
    return r->now < r->transfer.until && r->members[r->transfer.source].linked;
}

static void ask_source(sk_chain_replica *r)
{
    sk_chain_send(r, 1u << r->transfer.source,
                  &(sk_chain_message){.kind = SK_CHAIN_SEND_STATE, .point = r->transfer.chosen.point});
}

// Sources take turns, each longer than the last: one may be a cheat, and the link may be slow.
static void choose_source(sk_chain_replica *r, const sk_chain_checkpoint *checkpoint, unsigned signers)
{
    sk_chain_transfer *transfer = &r->transfer;
    do transfer->source = (transfer->source + 1) % r->trust->count;
    while (!(signers >> transfer->source & 1));
    transfer->chosen = *checkpoint;
    transfer->until = r->now + ((2 * sk_chain_block_time(r) + checkpoint->size * time_per_byte) << transfer->attempts);
    if (transfer->attempts < DOUBLINGS_MAX) transfer->attempts++;
    ask_source(r);
    for (unsigned i = 0; i < r->trust->count; i++) {
        if (i != r->self) r->members[i].checkpoint.point.height = 0; // outdated by the next turn
    }
}

void sk_chain_on_checkpoint(sk_chain_replica *r, unsigned from, const sk_chain_message *message)
{
    sk_chain_state state;
    sk_slice trails;
    sk_signature signature;
    if (!r->transfer.needed || has_source(r) || message->point.height <= r->final.height) return;
    if (!sk_chain_state_read(message->bytes, &state, &trails) || state.point.height != message->point.height) return;
    if (message->more.size != sizeof signature) return;
    memcpy(&signature, message->more.data, sizeof signature);
    sk_chain_checkpoint checkpoint = {message->point, message->number, sk_digest_of(message->bytes)};
    uint8_t room[STATEMENT_SIZE];
    if (!sk_trust_verify(r->trust, from, SK_PURPOSE_CHECKPOINT, statement_of(&checkpoint, room), &signature)) return;
    r->members[from].checkpoint = checkpoint;
    unsigned signers = signers_of(r, &checkpoint);
    bool contradicts = sk_chain_descent_of(r, &state, trails) == SK_CHAIN_CONTRADICTS;
    if (contradicts && sk_chain_are_enough(r, signers)) sk_chain_halt(r, SK_CHAIN_CONFLICT);
    else if (contradicts) sk_chain_dispute(r, from);
    else if (sk_chain_are_enough(r, signers | without_records(r))) choose_source(r, &checkpoint, signers);
}

void sk_chain_transfer_tick(sk_chain_replica *r)
{
    sk_chain_transfer *transfer = &r->transfer;
    if (!transfer->needed || r->now < transfer->at) return;
    transfer->at = r->now + sk_chain_block_time(r) / 2;
    if (has_source(r)) {
        transfer->rounds = 0;
        ask_source(r);
        return;
    }
    uint8_t flags = transfer->rounds++ ? SK_CHAIN_ASKS : 0;
    sk_chain_send(r, SK_CHAIN_ALL, &(sk_chain_message){.kind = SK_CHAIN_NEED_STATE, .flags = flags, .final = r->final});
}

void sk_chain_on_snapshot_received(sk_chain_replica *r, sk_slice bytes)
{
    sk_chain_state state;
    sk_slice trails;
    if (!sk_chain_state_read(bytes, &state, &trails) || state.point.height <= r->applied) {
        sk_chain_halt(r, "members with half of the power have signed a malformed snapshot");
        return;
    }
    bool held = sk_chain_holds(r, &state.point);
    enum sk_chain_descent descent = held ? SK_CHAIN_CONTINUES : sk_chain_descent_of(r, &state, trails);
    bool conflict = descent == SK_CHAIN_CONTRADICTS || (!held && state.point.height <= r->final.height);
    if (descent == SK_CHAIN_UNCHECKED) {
        r->unchecked = r->final.height;
        sk_effects_add(r->out, SK_EFFECT_STATUS);
    }
    if (!held) sk_chain_tree_reset(r, &state, trails);
    if (!held || state.point.height > r->final.height) {
        r->final = state.point;
        sk_buffer_clear(&r->proof);
    }
    r->applied = r->saving = r->snapshot = state.point.height;
    r->members[r->self].checkpoint.point.height = 0; // until the node tells its digest
    r->unsaved_count = r->unsaved_size = 0;
    r->transfer.needed = r->miner.fresh = false;
    r->waiting_since = r->now;
    r->doublings = 0;
    r->data = SK_CHAIN_TAKEN;
    r->news = true;
    if (conflict) {
        sk_chain_halt(r, SK_CHAIN_CONFLICT);
        return;
    }
    sk_chain_tree_choose(r);
    sk_chain_save(r);
    sk_chain_pool_settle(r);
}
