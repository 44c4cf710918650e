// Rule 4: catching up by differences.
#include "protocol/crdt/crdt.h"

// ---- Asking ----

// Abandons an unfinished request. V does not cover the chunks merged so far.
static void forget_ask(sk_crdt_replica *crdt)
{
    if (crdt->core.ask.parts) sk_vector_join(&crdt->torn, &crdt->core.ask.peer->told);
    sk_merger_abandon_ask(&crdt->core);
    sk_merger_report_soon(&crdt->core); // meanwhile our reports were not exact, and we settled nothing
}

void sk_crdt_catch_up(sk_crdt_replica *crdt)
{
    if (!sk_merger_may_ask(&crdt->core)) return;
    for (size_t n = 0; n < crdt->core.peer_count; n++) {
        sk_crdt_peer *peer = &crdt->peers[(crdt->core.session + n) % crdt->core.peer_count]; // rotate
        if (!peer->core.linked) continue;
        bool needs_repair = sk_merger_may_repair(&crdt->core, &peer->core);
        if (!needs_repair) peer->core.needs_repair = false;
        // A report from before this link may be of a disk that is gone: we would ask without end.
        bool ahead = peer->told_here && sk_merger_is_ahead(&crdt->core, &peer->core);
        if (needs_repair || peer->owed || peer->held.size || ahead) {
            peer->fetching = peer->owed;
            sk_merger_ask_peer(&crdt->core, &peer->core, SK_CRDT_ASK, needs_repair);
            return;
        }
    }
}

void sk_crdt_sync_tick(sk_crdt_replica *crdt)
{
    if (!sk_merger_sync_tick(&crdt->core)) return;
    forget_ask(crdt);
    sk_crdt_catch_up(crdt);
}

void sk_crdt_on_chunk(sk_crdt_replica *crdt, sk_crdt_peer *peer, const sk_merger_message *message)
{
    if (!sk_merger_is_asked(&crdt->core, &peer->core, message)) return;
    if (crdt->core.job) {
        forget_ask(crdt);
        return;
    }
    if (crdt->core.ops->merge(crdt->core.machine, crdt->core.wall_ms, message->bytes) < 0) {
        crdt->core.counts.ignored.malformed++;
        forget_ask(crdt);
        return;
    }
    sk_merger_persist(&crdt->core, SK_CRDT_RECORD_CHUNK, message->bytes, 0);
    crdt->counts.chunks_received++;
    sk_merger_grant(&crdt->core, &peer->core, SK_CRDT_GRANT, message);
}

void sk_crdt_persist_joined(sk_crdt_replica *crdt, const sk_vector *seen, const sk_vector *base, bool full)
{
    sk_buffer *record = &crdt->core.scratch;
    sk_buffer_clear(record);
    sk_write_u8(record, full);
    sk_vector_write(seen, record);
    sk_vector_write(base, record);
    sk_merger_persist(&crdt->core, SK_CRDT_RECORD_JOINED, sk_buffer_slice(record), 0);
    crdt->core.brought = crdt->core.number;
}

void sk_crdt_on_done(sk_crdt_replica *crdt, sk_crdt_peer *peer, const sk_merger_message *message)
{
    if (!sk_merger_is_asked(&crdt->core, &peer->core, message)) return;
    if (sk_merger_claims_ours(&crdt->core, &message->seen) || !sk_vector_covers(&message->seen, &message->base)) {
        crdt->core.counts.ignored.malformed++;
        forget_ask(crdt);
        return;
    }
    sk_merger_got_state(&crdt->core);
    crdt->core.ask = (sk_merger_ask){0};
    peer->fetched |= peer->fetching;
    peer->owed &= !peer->fetched;
    crdt->core.ops->join(crdt->core.machine, &message->seen, message->flag ? &message->base : NULL);
    sk_crdt_persist_joined(crdt, &message->seen, &message->base, message->flag);
    sk_merger_report_soon(&crdt->core); // the state may have changed although V has not
    sk_crdt_apply_held(crdt);
    sk_crdt_settle(crdt);
    sk_crdt_close_lives(crdt);
    sk_crdt_catch_up(crdt);
}

// ---- Answering ----

static void send_chunks(sk_crdt_replica *crdt, sk_crdt_peer *peer)
{
    while (sk_merger_has_room(&peer->core)) {
        sk_buffer_clear(&crdt->core.scratch);
        bool more = crdt->core.ops->walk_next(peer->core.walk, &crdt->core.scratch, sk_merger_part_size(&crdt->core));
        sk_merger_send_part(&crdt->core, &peer->core, SK_CRDT_CHUNK, peer->walk_number);
        crdt->counts.chunks_sent++;
        if (!more) sk_merger_send_end(&crdt->core, &peer->core, SK_CRDT_DONE, peer->walk_number);
    }
}

// A duplicate request is ignored. Combining one walk's chunks with a later walk's end would make the peer claim changes
// that it lacks.
void sk_crdt_on_ask(sk_crdt_replica *crdt, sk_crdt_peer *peer, const sk_merger_message *message)
{
    if (!sk_merger_begin_answer(&crdt->core, &peer->core, message)) {
        crdt->core.counts.ignored.other_session++;
        return;
    }
    sk_merger_open_walk(&crdt->core, &peer->core, message);
    peer->walk_number = crdt->core.number;
    send_chunks(crdt, peer);
}

void sk_crdt_on_grant(sk_crdt_replica *crdt, sk_crdt_peer *peer, const sk_merger_message *message)
{
    if (sk_merger_on_grant(&crdt->core, &peer->core, message)) send_chunks(crdt, peer);
}

void sk_crdt_sync_drop(sk_crdt_replica *crdt, sk_crdt_peer *peer)
{
    sk_merger_stop_answering(&crdt->core, &peer->core);
    peer->core.session = 0; // the next link may lead to a new process
    peer->told_here = false;
    sk_buffer_reset(&peer->held, 0);
    if (crdt->core.ask.peer != &peer->core) return;
    forget_ask(crdt);
    sk_crdt_catch_up(crdt);
}
