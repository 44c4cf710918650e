// Moving the final block, applying, and halting.
//
// A block becomes final by any branch that we know, or by a proof. Members exchange proofs whenever their final blocks
// differ. So they come to the same one even if the branch that decided it has lost a tie since, and a conflict is found
// as soon as its two sides meet. A proof needs a majority's signatures, so no minority can halt the space by claiming one.
#include "protocol/chain/replica.h"

enum { CHECKPOINT_EVERY = 8, BYTES_A_BLOCK_TIME = 1024 * 1024 };

static bool first_header(sk_slice proof, sk_chain_header *out)
{
    sk_reader reader = sk_reader_make(proof);
    return sk_chain_header_read(&reader, out);
}

// r->proof is for a block in the tree, above the final one.
static void finalise(sk_chain_replica *r)
{
    sk_chain_header header;
    bool good = first_header(sk_buffer_slice(&r->proof), &header);
    SK_ASSERT(good && header.point.height > r->final.height);
    r->final = header.point;
    sk_chain_tree_choose(r);
    sk_chain_save(r);
    r->waiting_since = r->now;
    r->transfer.needed = false;
    r->news = true;
}

void sk_chain_finalise_under(sk_chain_replica *r, const sk_chain_state *tip)
{
    uint64_t height = sk_chain_final_height(&r->trust->terms, tip->mined);
    if (height <= r->final.height) return;
    sk_buffer_clear(&r->proof);
    sk_chain_tree_headers(r, height, &tip->point, &r->proof);
    finalise(r);
}

// ---- Conflicts ----

// Also without any, so that the receiver learns of the conflict.
void sk_chain_send_evidence(sk_chain_replica *r, unsigned to)
{
    if (!r->running && (!r->halted || strcmp(r->halted, SK_CHAIN_CONFLICT) != 0)) return;
    sk_chain_send(r, to,
                  &(sk_chain_message){.kind = SK_CHAIN_PROOF,
                                      .flags = SK_CHAIN_DISPUTES,
                                      .bytes = sk_buffer_slice(&r->evidence[0]),
                                      .more = sk_buffer_slice(&r->evidence[1])});
}

void sk_chain_halt(sk_chain_replica *r, const char *why)
{
    r->running = false;
    r->halted = why;
    sk_chain_save(r);
    sk_chain_send_evidence(r, SK_CHAIN_ALL);
}

// Rule 10. Once blocks are dropped, only one side may be able to see a conflict, and cannot prove it. If a member's word
// were enough for a halt, a cheat would need no more than that.
void sk_chain_dispute(sk_chain_replica *r, unsigned member)
{
    if (r->members[member].disputes) return;
    r->members[member].disputes = true;
    r->members[member].reported = false;
    sk_chain_send_evidence(r, 1u << member);
    if (!(r->disputes_told >> member & 1)) sk_effects_add(r->out, SK_EFFECT_STATUS);
    r->disputes_told |= 1u << member;
}

// The proof of one of our final blocks. Nothing if a snapshot has replaced its headers.
static void prove(const sk_chain_replica *r, uint64_t height, sk_buffer *out)
{
    if (height < r->base.point.height) return;
    if (height == r->base.point.height && height < r->final.height) height++; // which names its parent
    // Any block was final before its chain had grown by this much.
    uint64_t end = height + SK_CHAIN_WINDOW + r->trust->terms.confirmations + SK_GENESIS_MEMBERS_MAX;
    if (end >= r->final.height) end = r->final.height - 1;
    if (height <= end) sk_chain_tree_headers(r, height, &sk_chain_state_at(r, end)->point, out);
    if (end + 1 == r->final.height) sk_buffer_append_slice(out, sk_buffer_slice(&r->proof));
    out->size = sk_chain_proof_size(r->trust, sk_buffer_slice(out));
}

static bool differ(const sk_chain_point *a, const sk_chain_point *b)
{
    return a->height == b->height && !sk_chain_same(a, b);
}

static void take_proof(sk_chain_replica *r, sk_slice proof)
{
    sk_chain_header header;
    if (!r->running || !first_header(proof, &header)) return;
    const sk_chain_point *lost = sk_chain_is_ruled_out(r, &header.point)    ? &header.point
                                 : sk_chain_is_ruled_out(r, &header.parent) ? &header.parent
                                                                            : NULL;
    bool is_news = header.point.height > r->final.height && sk_chain_find(r, &header.point);
    if ((!lost && !is_news) || !(proof.size = sk_chain_proof_size(r->trust, proof))) return;
    if (lost) {
        sk_buffer_append_slice(&r->evidence[0], proof);
        prove(r, lost->height, &r->evidence[1]);
        sk_chain_halt(r, SK_CHAIN_CONFLICT);
        return;
    }
    sk_buffer_set(&r->proof, proof);
    finalise(r);
}

// Two proofs that contradict each other need no knowledge of their blocks.
static void take_evidence(sk_chain_replica *r, sk_slice one, sk_slice other)
{
    sk_chain_header a, b;
    if (!first_header(one, &a) || !first_header(other, &b)) return;
    if (!differ(&a.point, &b.point) && !differ(&a.parent, &b.point) && !differ(&a.point, &b.parent)) return;
    if (!(one.size = sk_chain_proof_size(r->trust, one)) || !(other.size = sk_chain_proof_size(r->trust, other)))
        return;
    sk_buffer_append_slice(&r->evidence[0], one);
    sk_buffer_append_slice(&r->evidence[1], other);
    sk_chain_halt(r, SK_CHAIN_CONFLICT);
}

void sk_chain_on_proof(sk_chain_replica *r, unsigned from, const sk_chain_message *message)
{
    take_evidence(r, message->bytes, message->more);
    take_proof(r, message->bytes);
    if (r->running && (message->flags & SK_CHAIN_DISPUTES)) sk_chain_dispute(r, from);
}

// ---- Applying ----

// While a member waits for a snapshot, all take theirs at the same heights. Large ones are further apart.
static bool is_checkpoint(const sk_chain_replica *r, uint64_t height)
{
    uint64_t every = CHECKPOINT_EVERY;
    while (every < r->members[r->self].checkpoint.size / BYTES_A_BLOCK_TIME) every *= 2;
    return r->now < r->checkpoints_until && height % every == 0;
}

static void apply_next(sk_chain_replica *r)
{
    const sk_chain_block *block = sk_chain_logged(r, ++r->applied);
    sk_buffer batch = {0};
    sk_chain_write_batch(r, block, is_checkpoint(r, r->applied), &batch);
    sk_effect *effect = sk_effects_add(r->out, SK_EFFECT_APPLY);
    effect->apply.position = r->applied;
    effect->apply.epoch = SK_CHAIN_EPOCH;
    effect->apply.payload = sk_arena_copy(&r->out->arena, sk_buffer_slice(&batch));
    effect->apply.after = r->saving_record;
    sk_buffer_deinit(&batch);
    r->unsaved_count++;
    r->unsaved_size += sizeof *block + block->size;
}

// Rule 3. It waits for one record at a time, so a disk that is always behind does not hold everything up.
void sk_chain_apply(sk_chain_replica *r)
{
    uint64_t before = r->applied;
    while (r->applied < r->final.height) {
        if (r->saving <= r->applied) {
            r->saving = r->final.height;
            r->saving_record = r->final_record;
        }
        if (r->durable < r->saving_record) break;
        apply_next(r);
    }
    if (r->applied == before || !r->running) return;
    sk_chain_pool_settle(r);
    if (r->unsaved_count <= r->limits.log_entries_max && r->unsaved_size <= r->limits.log_bytes_max) return;
    r->unsaved_count = r->unsaved_size = 0;
    sk_effects_add(r->out, SK_EFFECT_SNAPSHOT_WANTED);
}
