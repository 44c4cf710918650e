#include "node/engine/transfer.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "node/engine/byzantine.h"
#include "node/engine/mend.h"
#include "node/engine/offer.h"
#include "node/engine/preview.h"
#include "node/engine/snapshot_job.h"
#include "node/history/history.h"
#include "node/space/tentative.h"
#include "redis/keyspace/image.h"
#include "store/snapshot_write.h"

// With more than RECEIVED_PENDING_MAX waiting for the disk, we delay our ACCEPT. Beyond RECEIVED_HELD_MAX the sender is
// ignoring that, and its pieces are dropped.
enum { READ_BACK_BYTES = 256 * 1024, RECEIVED_PENDING_MAX = 512 * 1024, RECEIVED_HELD_MAX = 16 * 1024 * 1024 };
#define NUMBER_MAX ((uint64_t)1 << 62)
enum accept_verdict { ACCEPT_GO = 0, ACCEPT_DONE = 1, ACCEPT_FAILED = 2, ACCEPT_DAMAGED = 3, ACCEPT_FETCHING = 4 };

enum incoming_state { PREVIEWING, RECEIVING, RESTORING };

typedef struct sk_incoming {
    sk_list link;
    sk_engine *engine;
    sk_node_id from;
    uint64_t boot;
    sk_snapshot_info info;
    enum incoming_state state;
    sk_preview *preview;            // PREVIEWING
    sk_snapshot_receiver *receiver; // RECEIVING
    bool accept_due;
    sk_digest vouched, digest; // byzantine: what it must be, and that of the chunks so far
    sk_ns began, progress_at;
    // History: see scan_chunk.
    uint32_t floor;      // that it holds
    uint32_t generation; // with which its restore marks the runs
    uint64_t chunks, runs_told;
    bool has_stubs, fetching;
    // RESTORING
    sk_snapshot_source *source;
    sk_snapshot_parser *parser;
    sk_machine_restore *restore;
    sk_snapshot_head head;
    bool head_seen, reading, is_installed;
    uint64_t next;
} sk_incoming;

void sk_transfers_init(sk_transfers *transfers)
{
    *transfers = (sk_transfers){0};
    sk_list_init(&transfers->outgoing);
    sk_list_init(&transfers->incoming);
    sk_list_init(&transfers->abandoned);
}

static sk_incoming *first_of(const sk_list *list)
{
    return sk_list_empty(list) ? NULL : SK_CONTAINER(list->next, sk_incoming, link);
}

static sk_incoming *incoming(const sk_engine *engine)
{
    return first_of(&engine->transfers.incoming);
}

// ---- Sending ----

static sk_flash *flash_of(const sk_engine *engine)
{
    return engine->history ? &engine->history->files.flash : NULL;
}

static void drop_outgoing(sk_outgoing *out)
{
    sk_flash_release(flash_of(out->engine), out->floor);
    if (out->source) sk_snapshot_source_close(out->source);
    sk_list_remove(&out->link);
    sk_free(out);
}

static void end_outgoing(sk_outgoing *out, bool ok)
{
    sk_engine *engine = out->engine;
    sk_event event = {
        .kind = SK_EVENT_SNAPSHOT_SENT,
        .snapshot = {.position = out->info.position, .epoch = out->info.epoch, .peer = out->peer, .ok = ok}};
    drop_outgoing(out);
    sk_engine_step(engine, event);
}

static bool waits_for_snapshot(const sk_outgoing *out)
{
    return !out->info.position;
}

// Any frame may be lost. The answer to a repeated offer says where the receiver is.
static void repeat_offer(sk_outgoing *out)
{
    const sk_engine *engine = out->engine;
    if (waits_for_snapshot(out) || engine->env->now - out->checked_at < SK_TRANSFER_REPEAT) return;
    out->checked_at = engine->env->now;
    bool under_way = out->answered && sk_peer_arrived(engine->members, out->peer) <= out->sent_at;
    if (!under_way) sk_outgoing_offer(out);
}

// Otherwise the same file would be offered until the next snapshot, which an idle space never takes. A file that is
// being replaced may be missing for that reason.
static void suspect_file(const sk_outgoing *out)
{
    sk_engine *engine = out->engine;
    if (out->info.position == engine->snapshot.position && !engine->job.writer) engine->all->damage_suspected = true;
}

static void pump(sk_outgoing *out);

static void on_piece(void *context, const sk_snapshot_piece *piece)
{
    sk_outgoing *out = context;
    sk_engine *engine = out->engine;
    out->reading = false;
    if (piece->error || !piece->bytes.size) {
        sk_log(engine->env->sink, SK_LOG_WARN,
               "msg=\"snapshot cannot be read for a peer\" space=%s peer=%u error=\"%s\"", engine->space.name,
               out->peer, sk_error_text(piece->error ? piece->error : SK_ECORRUPT));
        if (piece->error != SK_EMFILE) suspect_file(out);
        end_outgoing(out, false);
        return;
    }
    if (piece->offset != out->next) { // the receiver asked for another offset meanwhile
        pump(out);
        return;
    }
    sk_buffer frame = {0};
    for (size_t at = 0; at < piece->bytes.size; at += SK_TRANSFER_PIECE_SIZE) {
        size_t left = piece->bytes.size - at;
        sk_buffer_clear(&frame);
        sk_write_varint(&frame, out->info.position);
        sk_write_varint(&frame, engine->env->identity.boot);
        sk_write_varint(&frame, piece->offset + at);
        sk_buffer_append(&frame, piece->bytes.data + at, left < SK_TRANSFER_PIECE_SIZE ? left : SK_TRANSFER_PIECE_SIZE);
        sk_peer_queue(engine->members, out->peer, SK_FRAME_SNAPSHOT_PIECE, engine->space.id, sk_buffer_slice(&frame),
                      false);
    }
    sk_buffer_deinit(&frame);
    out->next += piece->bytes.size;
    out->asked = false;
    out->sent_at = out->checked_at = engine->env->now;
    pump(out);
}

// One read fills the window, because each waits for a write of our next snapshot (O27).
static void pump(sk_outgoing *out)
{
    if (out->reading || out->next >= out->info.size) return;
    const sk_node_config *config = &out->engine->env->config;
    size_t of_link = config->peer_output_max / 8; // a link that overflows is cut, and that ends the transfer
    uint64_t end = out->accepted + (config->snapshot_inflight_max < of_link ? config->snapshot_inflight_max : of_link);
    if (end <= out->next) return;
    if (end < out->next + SK_TRANSFER_PIECE_SIZE) end = out->next + SK_TRANSFER_PIECE_SIZE;
    if (end > out->info.size) end = out->info.size;
    out->reading = true;
    sk_snapshot_source_read(out->source, out->next, (size_t)(end - out->next), on_piece, out);
}

static void on_accept(sk_engine *engine, sk_node_id from, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    uint64_t position = sk_read_varint(&reader);
    uint64_t boot = sk_read_varint(&reader);
    uint8_t verdict = sk_read_u8(&reader);
    uint64_t offset = sk_read_varint(&reader);
    sk_outgoing *out = sk_outgoing_to(engine, from);
    if (!sk_reader_done(&reader) || !out || boot != engine->env->identity.boot || position != out->info.position ||
        !position)
        return;
    if (verdict == ACCEPT_DAMAGED) suspect_file(out);
    if (verdict == ACCEPT_FETCHING) out->progress_at = engine->env->now;
    if (verdict == ACCEPT_DONE || verdict == ACCEPT_FAILED || verdict == ACCEPT_DAMAGED) {
        end_outgoing(out, verdict == ACCEPT_DONE);
        return;
    }
    if (verdict != ACCEPT_GO || offset > out->info.size) return;
    out->answered = true;
    if (offset > out->accepted || offset > out->next) out->progress_at = engine->env->now;
    if (out->asked || offset < out->accepted || offset > out->next) out->next = offset; // resume where the receiver is
    out->asked = false;
    out->accepted = offset;
    pump(out);
}

// ---- Receiving ----

static void send_accept(sk_engine *engine, sk_node_id to, uint64_t position, uint64_t boot, enum accept_verdict verdict,
                        uint64_t offset)
{
    sk_buffer frame = {0};
    sk_write_varint(&frame, position);
    sk_write_varint(&frame, boot);
    sk_write_u8(&frame, (uint8_t)verdict);
    sk_write_varint(&frame, offset);
    sk_peer_queue(engine->members, to, SK_FRAME_SNAPSHOT_ACCEPT, engine->space.id, sk_buffer_slice(&frame), true);
    sk_buffer_deinit(&frame);
}

static uint64_t offset_of(const sk_incoming *in)
{
    if (in->preview) return sk_preview_offset(in->preview);
    return in->receiver ? sk_snapshot_receiver_offset(in->receiver) : in->info.size;
}

static void accept(sk_incoming *in, enum accept_verdict verdict)
{
    send_accept(in->engine, in->from, in->info.position, in->boot, verdict, offset_of(in));
    in->accept_due = false;
}

static void end_fetching(sk_incoming *in)
{
    if (in->has_stubs) sk_exchange_end(&in->engine->history->exchange);
    in->has_stubs = in->fetching = false;
}

// The receiver has already freed itself, in its callback.
static void drop_incoming(sk_incoming *in)
{
    SK_ASSERT(!in->receiver);
    end_fetching(in);
    sk_preview_close(in->preview);
    sk_history *history = in->engine->history;
    if (history && history->shed_for == in->info.position) history->gives_way = false;
    if (history && history->shed_for == in->info.position && !in->is_installed) history->files.suspect = true;
    sk_flash_release(flash_of(in->engine), in->floor);
    if (in->source) sk_snapshot_source_close(in->source);
    if (in->parser) sk_snapshot_parser_abort(in->parser);
    if (in->restore) in->engine->space.machine->ops->restore_abort(in->restore);
    sk_snapshot_head_deinit(&in->head);
    sk_list_remove(&in->link);
    sk_free(in);
}

static void fail_incoming(sk_incoming *in, int error)
{
    sk_log(in->engine->env->sink, SK_LOG_WARN, "msg=\"snapshot from a peer refused\" space=%s peer=%u error=\"%s\"",
           in->engine->space.name, in->from, sk_error_text(error));
    if (error == SK_ENOSPC) sk_wal_room_wanted(in->engine->all->wal);
    if (error == SK_ENOSPC && in->engine->history) sk_history_forget_fetched(in->engine->history);
    sk_transfers *transfers = &in->engine->transfers;
    transfers->refuse_until = in->engine->env->now +
                              sk_snapshot_pause(transfers->failures++, in->engine->env->now - in->began, in->info.size);
    accept(in, error == SK_ECORRUPT ? ACCEPT_DAMAGED : ACCEPT_FAILED);
    drop_incoming(in);
}

static int on_chunk(void *context, sk_slice bytes)
{
    sk_incoming *in = context;
    if (in->head_seen) return in->engine->space.machine->ops->restore_add(in->restore, bytes);
    in->head_seen = true;
    return sk_snapshot_head_read(&in->head, bytes, &in->info);
}

// While the file is verified. A snapshot with stubs is of no use without its runs (H1), so it does not take the place of
// ours until they are here. A restore that is thrown away finds out which are missing.
static int scan_chunk(void *context, sk_slice bytes)
{
    sk_incoming *in = context;
    sk_engine *engine = in->engine;
    sk_machine *machine = engine->space.machine;
    if (++in->chunks == 2 && sk_keyspace_image_has_stubs(bytes)) {
        in->has_stubs = incoming(engine) == in;
        in->restore = machine->ops->restore_open(machine);
        sk_snapshot_receiver_hold(in->receiver);
        if (in->has_stubs) sk_history_clear_names(&engine->history->files);
    }
    if (!in->restore) return 0;
    if (!in->has_stubs) return SK_EFAILED; // abandoned
    engine->history->noting_needs = true;
    int error = machine->ops->restore_add(in->restore, bytes);
    engine->history->noting_needs = false;
    return error;
}

static void on_received(void *context, int error, const sk_snapshot_info *info)
{
    sk_incoming *in = context;
    sk_engine *engine = in->engine;
    in->receiver = NULL;
    bool other_history = info->position == engine->snapshot.position && info->epoch != engine->snapshot.epoch;
    sk_flash *flash = flash_of(engine);
    // Two nodes' snapshots of one position differ in their stubs.
    other_history |= flash && info->position == engine->snapshot.position;
    if (flash && in->floor < flash->floor) flash->floor = in->floor; // H2, also if it fails after the renaming
    if (!error && (info->position > engine->snapshot.position || other_history)) {
        engine->snapshot = *info;
        engine->snapshot_unused = true;
        if (flash) engine->history->shed_in = 0;
        if (engine->byzantine) engine->byzantine->digest = in->vouched;
        if (engine->job.writer && engine->job.position < info->position) sk_snapshot_writer_outdate(engine->job.writer);
    }
    if (incoming(engine) != in) { // abandoned, even if the abort came too late for the file
        drop_incoming(in);
        return;
    }
    if (error) {
        fail_incoming(in, error);
        return;
    }
    in->info.size = info->size;
    in->state = RESTORING;
    in->next = 0;
    if (flash) in->generation = ++engine->history->files.generation;
    in->source = sk_snapshot_source_open(engine->env->disk, &in->info);
    in->parser = sk_snapshot_parser_open(&engine->env->identity, &in->info, on_chunk, in);
    in->restore = engine->space.machine->ops->restore_open(engine->space.machine);
}

// A halted replica or a leader would ignore the snapshot, and the machine would get ahead of it.
static bool would_follow(const sk_engine *engine)
{
    if (engine->space.status.role == SK_ROLE_WITNESS) return false;
    return engine->space.status.role != SK_ROLE_HALTED && (engine->byzantine || !sk_space_leads(&engine->space));
}

// The snapshot of a former primary may hold entries that were lost.
static bool is_deposed(const sk_engine *engine, sk_node_id from)
{
    const sk_status *status = &engine->space.status;
    return engine->space.protocol->failover_may_lose && status->leader != from;
}

// The runs of the replaced state must not wait for a snapshot of our own, since they may have taken its room.
static void let_old_history_go(const sk_incoming *in)
{
    sk_engine *engine = in->engine;
    engine->history->resident_saved = engine->history->keyspace->history.resident;
    // One of ours of the same position may be the file that stays, with other stubs (H2).
    if (engine->snapshot.position == in->info.position && engine->job.position < in->info.position)
        sk_history_snapshot_taken(engine->history, in->generation);
}

// Swaps in the restored state, unless the log has overtaken it meanwhile.
static void install(sk_incoming *in)
{
    sk_engine *engine = in->engine;
    int error = sk_snapshot_parser_finish(in->parser);
    in->parser = NULL;
    bool mends = sk_mend_takes(engine, &in->info);
    bool stale = !mends && in->info.position <= sk_backlog_handed(&engine->backlog, engine->space.applied);
    if (!error && !in->head_seen) error = SK_ECORRUPT;
    if (!error && !mends && !would_follow(engine)) error = SK_EFAILED;
    if (error || stale) {
        if (error) fail_incoming(in, error);
        else {
            accept(in, ACCEPT_DONE);
            drop_incoming(in);
        }
        return;
    }
    sk_tentative_drop(&engine->space);
    error = engine->space.machine->ops->restore_finish(in->restore);
    in->restore = NULL;
    if (error) {
        fail_incoming(in, error);
        return;
    }
    sk_snapshot_head_take(&in->head, engine);
    sk_mend_installed(engine);
    in->is_installed = true;
    if (engine->history) let_old_history_go(in);
    engine->snapshots_installed++;
    engine->snapshot_unused = engine->snapshot.position != in->info.position;
    engine->transfers.failures = 0;
    sk_log(engine->env->sink, SK_LOG_INFO, "msg=\"snapshot installed\" space=%s position=%llu from=%u",
           engine->space.name, (unsigned long long)in->info.position, in->from);
    sk_event event = {.kind = mends ? SK_EVENT_SNAPSHOT_TAKEN : SK_EVENT_SNAPSHOT_RECEIVED,
                      .snapshot = {.position = in->info.position,
                                   .epoch = in->info.epoch,
                                   .peer = in->from,
                                   .ok = true,
                                   .seats = sk_buffer_slice(&engine->seats)}};
    accept(in, ACCEPT_DONE);
    drop_incoming(in);
    sk_engine_step(engine, event);
    if (*engine->space.all->listeners) sk_notice_add(&engine->space.notices, &(sk_notice){.kind = SK_NOTICE_ALL_KEYS});
    sk_pending_installed(&engine->pending);
}

static void on_read_back(void *context, const sk_snapshot_piece *piece)
{
    sk_incoming *in = context;
    in->reading = false;
    int error = piece->error ? piece->error : piece->bytes.size ? 0 : SK_ECORRUPT;
    if (!error) error = sk_snapshot_parser_add(in->parser, piece->bytes);
    if (error) {
        fail_incoming(in, error);
        return;
    }
    in->next += piece->bytes.size;
}

static void abandon_incoming(sk_engine *engine)
{
    sk_incoming *in = incoming(engine);
    sk_list_remove(&in->link);
    sk_list_push_back(&engine->transfers.abandoned, &in->link);
    end_fetching(in);
    if (in->receiver) sk_snapshot_receiver_abort(in->receiver); // on_received drops it
    else drop_incoming(in);
}

static int hash_chunk(void *context, sk_slice bytes)
{
    sk_digest_extend(&((sk_incoming *)context)->digest, bytes);
    return 0;
}

static bool has_vouched_digest(void *context, const sk_snapshot_info *header)
{
    const sk_incoming *in = context;
    sk_digest digest = sk_byzantine_end_digest(in->digest, header);
    return header->epoch == in->info.epoch && sk_digest_equal(&digest, &in->vouched);
}

static void begin_storing(sk_incoming *in)
{
    sk_env *env = in->engine->env;
    in->state = RECEIVING;
    in->progress_at = env->now;
    in->receiver = sk_snapshot_receive(env->disk, &env->identity, &in->info, on_received, in);
    if (in->engine->history) sk_snapshot_receiver_check(in->receiver, scan_chunk, NULL);
}

static void on_offer(sk_engine *engine, sk_node_id from, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    sk_snapshot_info info = {.space = engine->space.id};
    info.position = sk_read_varint(&reader);
    uint64_t boot = sk_read_varint(&reader);
    info.epoch = sk_read_varint(&reader);
    info.size = sk_read_varint(&reader);
    if (!sk_reader_done(&reader) || !info.position || !info.size) return;
    // absurd values
    if (info.position >= NUMBER_MAX || info.epoch >= NUMBER_MAX || info.size >= NUMBER_MAX) return;
    bool mends = sk_mend_takes(engine, &info);
    if (!mends && info.position <= sk_backlog_handed(&engine->backlog, engine->space.applied)) {
        send_accept(engine, from, info.position, boot, ACCEPT_DONE, 0);
        return;
    }
    const sk_digest *vouched =
        engine->byzantine ? engine->space.protocol->vouched(engine->space.replica, from, info.position, info.size)
                          : NULL;
    if ((engine->byzantine && !vouched) || (!mends && (!would_follow(engine) || is_deposed(engine, from))) ||
        engine->env->now < engine->transfers.refuse_until) {
        send_accept(engine, from, info.position, boot, ACCEPT_FAILED, 0);
        return;
    }
    if (engine->history && engine->history->cannot_fit) {
        send_accept(engine, from, info.position, boot, ACCEPT_FAILED, 0);
        return;
    }
    sk_incoming *in = incoming(engine);
    if (in && in->from == from && in->boot == boot && in->info.position == info.position &&
        in->info.size == info.size) {
        in->progress_at = engine->env->now;
        uint64_t runs = in->fetching ? engine->history->exchange.received : in->runs_told;
        if (runs != in->runs_told || (in->preview && offset_of(in) == in->info.size)) accept(in, ACCEPT_FETCHING);
        else if (sk_transfer_held(engine) < RECEIVED_PENDING_MAX) accept(in, ACCEPT_GO);
        else in->accept_due = true;
        in->runs_told = runs;
        return;
    }
    // A transfer that has all its bytes cannot be abandoned.
    if (in && offset_of(in) == in->info.size) {
        send_accept(engine, from, info.position, boot, ACCEPT_FAILED, 0);
        return;
    }
    // A displaced sender must stop. Its repeated offer would displace this one in turn.
    if (in && in->from != from) accept(in, ACCEPT_FAILED);
    if (in) abandon_incoming(engine);
    in = sk_alloc_zeroed(sizeof *in);
    *in = (sk_incoming){.engine = engine,
                        .from = from,
                        .boot = boot,
                        .info = info,
                        .began = engine->env->now,
                        .progress_at = engine->env->now};
    engine->transfers.arriving = info.position;
    sk_snapshot_head_init(&in->head);
    sk_list_push_back(&engine->transfers.incoming, &in->link);
    if (engine->history) sk_flash_hold(flash_of(engine), in->floor = flash_of(engine)->floor);
    // A failure frees the log's spares and what was fetched in vain, which may be enough.
    if (engine->transfers.failures) in->preview = sk_preview_open(engine, &info);
    if (!in->preview) begin_storing(in);
    if (vouched) {
        in->vouched = *vouched;
        sk_snapshot_receiver_check(in->receiver, hash_chunk, has_vouched_digest);
    }
    accept(in, ACCEPT_GO);
}

static void on_piece_received(sk_engine *engine, sk_node_id from, sk_slice payload)
{
    sk_reader reader = sk_reader_make(payload);
    uint64_t position = sk_read_varint(&reader);
    uint64_t boot = sk_read_varint(&reader);
    uint64_t offset = sk_read_varint(&reader);
    sk_slice bytes = sk_slice_make(reader.at, sk_reader_left(&reader));
    sk_incoming *in = incoming(engine);
    if (reader.bad || !bytes.size || !in || in->state == RESTORING || in->from != from || in->boot != boot ||
        in->info.position != position)
        return;
    in->accept_due = true;
    if (offset != offset_of(in)) return; // lost or repeated: the accept says where we are
    if (in->preview) {
        in->progress_at = engine->env->now;
        int error = sk_preview_add(in->preview, bytes);
        if (error) fail_incoming(in, error);
        return;
    }
    if (sk_snapshot_receiver_pending(in->receiver) > RECEIVED_HELD_MAX) return; // the sender ignores flow control
    if (sk_snapshot_receiver_add(in->receiver, bytes) < 0) return;
    in->progress_at = engine->env->now;
}

// ---- Both ----

void sk_transfer_receive(sk_engine *engine, sk_node_id from, const sk_frame *frame)
{
    switch (frame->kind) {
    case SK_FRAME_SNAPSHOT_OFFER: on_offer(engine, from, frame->payload); break;
    case SK_FRAME_SNAPSHOT_ACCEPT: on_accept(engine, from, frame->payload); break;
    case SK_FRAME_SNAPSHOT_PIECE: on_piece_received(engine, from, frame->payload); break;
    default: break;
    }
}

void sk_transfer_link_down(sk_engine *engine, sk_node_id peer)
{
    // An incoming transfer is kept for a while, so that it can resume.
    sk_outgoing *out = sk_outgoing_to(engine, peer);
    if (out) end_outgoing(out, false);
}

bool sk_transfer_installing(const sk_engine *engine)
{
    return incoming(engine) && incoming(engine)->state == RESTORING;
}

bool sk_transfer_is_failing(const sk_engine *engine)
{
    const sk_transfers *transfers = &engine->transfers;
    bool offered = incoming(engine) || engine->env->now < transfers->refuse_until + 6 * SK_TRANSFER_SILENCE;
    return transfers->failures && offered && engine->space.applied < transfers->arriving;
}

size_t sk_transfer_held(const sk_engine *engine)
{
    const sk_incoming *in = incoming(engine);
    return in && in->receiver ? sk_snapshot_receiver_pending(in->receiver) : 0;
}

// The log may overtake a transfer, as after a change of leader. The runs that the snapshot does not name are the newer
// ones then.
static bool is_only_way_on(const sk_incoming *in)
{
    const sk_status *status = &in->engine->space.status;
    return sk_mend_takes(in->engine, &in->info) ||
           (status->leader == in->from && status->committed < in->info.position);
}

// True: it has begun.
static bool fetch_runs(sk_incoming *in, bool deposed)
{
    sk_exchange *exchange = &in->engine->history->exchange;
    if (!in->fetching) {
        in->engine->space.machine->ops->restore_abort(in->restore);
        in->restore = NULL;
        in->fetching = true;
        sk_exchange_fetch(exchange, in->from);
        return true;
    }
    int result = deposed ? SK_EFAILED : sk_exchange_result(exchange);
    if (result == SK_EAGAIN) return false;
    if (result == SK_ENOSPC && is_only_way_on(in) && sk_history_make_way(in->engine->history, in->info.position))
        return true;
    end_fetching(in);
    in->began = in->engine->env->now; // the runs stay, so a failure has not wasted the time that they took
    if (!result) sk_history_settle_unclaimed(exchange->files, true);
    sk_snapshot_receiver_release(in->receiver, result);
    return false;
}

// The answer with offset 0 makes the sender begin again.
static void end_preview(sk_incoming *in)
{
    int result = is_only_way_on(in) ? sk_preview_make_room(in->preview) : SK_ENOSPC;
    if (result == SK_EAGAIN) return;
    if (result) {
        fail_incoming(in, result);
        return;
    }
    sk_preview_close(in->preview);
    in->preview = NULL;
    begin_storing(in);
    accept(in, ACCEPT_GO);
}

static bool work_incoming(sk_engine *engine)
{
    sk_incoming *in = incoming(engine);
    if (!in) return false;
    if (in->state != RESTORING) {
        if (in->accept_due && (!in->receiver || sk_snapshot_receiver_pending(in->receiver) < RECEIVED_PENDING_MAX)) {
            accept(in, ACCEPT_GO);
        }
        bool deposed = is_deposed(engine, in->from) && !sk_mend_takes(engine, &in->info);
        if (in->receiver && sk_snapshot_receiver_is_held(in->receiver)) return fetch_runs(in, deposed);
        bool given_up = engine->env->now - in->progress_at > SK_TRANSFER_SILENCE || deposed;
        if (given_up && offset_of(in) < in->info.size) abandon_incoming(engine);
        else if (in->preview && offset_of(in) == in->info.size) end_preview(in);
        return false;
    }
    if (in->reading) return false;
    if (in->next >= in->info.size) {
        install(in);
        return true;
    }
    uint64_t left = in->info.size - in->next;
    in->reading = true;
    sk_snapshot_source_read(in->source, in->next, left < READ_BACK_BYTES ? (size_t)left : READ_BACK_BYTES, on_read_back,
                            in);
    return false;
}

bool sk_transfer_work(sk_engine *engine)
{
    sk_list *at = engine->transfers.outgoing.next;
    while (at != &engine->transfers.outgoing) {
        sk_outgoing *out = SK_CONTAINER(at, sk_outgoing, link);
        at = at->next;
        if (waits_for_snapshot(out)) sk_outgoing_begin(out);
        repeat_offer(out);
        if (engine->env->now - out->progress_at > SK_TRANSFER_SILENCE) {
            end_outgoing(out, false);
            break; // the step may have changed the list
        }
    }
    return work_incoming(engine);
}

sk_ns sk_transfer_deadline(const sk_engine *engine)
{
    sk_ns at = SK_NEVER;
    const sk_transfers *transfers = &engine->transfers;
    for (const sk_list *link = transfers->outgoing.next; link != &transfers->outgoing; link = link->next) {
        const sk_outgoing *out = SK_CONTAINER(link, sk_outgoing, link);
        if (out->progress_at + SK_TRANSFER_SILENCE + 1 < at) at = out->progress_at + SK_TRANSFER_SILENCE + 1;
        if (!waits_for_snapshot(out) && out->checked_at + SK_TRANSFER_REPEAT < at)
            at = out->checked_at + SK_TRANSFER_REPEAT;
    }
    const sk_incoming *in = incoming(engine);
    if (in && offset_of(in) < in->info.size && in->progress_at + SK_TRANSFER_SILENCE + 1 < at) {
        at = in->progress_at + SK_TRANSFER_SILENCE + 1;
    }
    return at;
}

void sk_transfers_abort(sk_engine *engine)
{
    sk_transfers *transfers = &engine->transfers;
    while (!sk_list_empty(&transfers->outgoing))
        drop_outgoing(SK_CONTAINER(transfers->outgoing.next, sk_outgoing, link));
    if (incoming(engine)) abandon_incoming(engine);
}

bool sk_transfers_quiet(const sk_engine *engine)
{
    return sk_list_empty(&engine->transfers.outgoing) && !incoming(engine) &&
           sk_list_empty(&engine->transfers.abandoned);
}

void sk_transfers_deinit(sk_engine *engine)
{
    sk_transfers *transfers = &engine->transfers;
    // The disk is gone, so no request will complete.
    while (!sk_list_empty(&transfers->outgoing)) {
        sk_outgoing *out = SK_CONTAINER(transfers->outgoing.next, sk_outgoing, link);
        if (out->source) sk_snapshot_source_drop(out->source);
        out->source = NULL;
        drop_outgoing(out);
    }
    for (sk_incoming *in; (in = incoming(engine)) || (in = first_of(&transfers->abandoned));) {
        if (in->receiver) sk_snapshot_receiver_drop(in->receiver);
        if (in->source) sk_snapshot_source_drop(in->source);
        in->receiver = NULL;
        in->source = NULL;
        drop_incoming(in);
    }
}
