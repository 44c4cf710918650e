#include "node/engine/offer.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "node/history/history.h"
#include "store/snapshot_write.h"

sk_outgoing *sk_outgoing_to(sk_engine *engine, sk_node_id peer)
{
    for (sk_list *at = engine->transfers.outgoing.next; at != &engine->transfers.outgoing; at = at->next) {
        sk_outgoing *out = SK_CONTAINER(at, sk_outgoing, link);
        if (out->peer == peer) return out;
    }
    return NULL;
}

void sk_outgoing_offer(sk_outgoing *out)
{
    sk_engine *engine = out->engine;
    SK_ASSERT(out->source);
    out->asked = true;
    out->sent_at = out->checked_at = engine->env->now;
    sk_buffer frame = {0};
    sk_write_varint(&frame, out->info.position);
    sk_write_varint(&frame, engine->env->identity.boot);
    sk_write_varint(&frame, out->info.epoch);
    sk_write_varint(&frame, out->info.size);
    sk_peer_queue(engine->members, out->peer, SK_FRAME_SNAPSHOT_OFFER, engine->space.id, sk_buffer_slice(&frame),
                  false);
    sk_buffer_deinit(&frame);
}

// The file is opened before it is offered. Otherwise: (1) we offer snapshot 20; (2) snapshot 40 removes it; (3) the peer
// accepts, and the transfer fails; (4) so does every other, as long as snapshots follow each other within a round trip.
void sk_outgoing_begin(sk_outgoing *out)
{
    sk_engine *engine = out->engine;
    SK_ASSERT(!out->source);
    if (!engine->snapshot.position || engine->snapshot.position < out->at_least) return;
    if (engine->job.writer && sk_snapshot_writer_is_replacing(engine->job.writer)) return;
    out->info = engine->snapshot;
    out->source = sk_snapshot_source_open(engine->env->disk, &out->info);
    out->progress_at = engine->env->now;
    sk_outgoing_offer(out);
}

void sk_transfer_offer(sk_engine *engine, sk_node_id to, uint64_t at_least)
{
    if (sk_outgoing_to(engine, to)) return;
    sk_outgoing *out = sk_alloc_zeroed(sizeof *out);
    out->engine = engine;
    out->peer = to;
    out->at_least = at_least;
    if (engine->history) sk_flash_hold(&engine->history->files.flash, out->floor = engine->history->files.flash.floor);
    out->progress_at = engine->env->now;
    sk_list_push_back(&engine->transfers.outgoing, &out->link);
    if (!engine->snapshot.position || engine->snapshot.position < at_least) engine->snapshot_wanted = true;
    sk_outgoing_begin(out);
}
