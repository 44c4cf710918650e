#include "node/history/exchange.h"

#include "base/assert.h"
#include "base/level.h"

enum { WINDOW_MAX = 64, USUAL_RUN_SIZE = 16 * 1024, SERVING_MAX = 4 * WINDOW_MAX, STEPS_A_SLICE = 8192 };
enum { ROUNDS_MAX = 2 };  // over all peers, for one run
enum { LOST_MAX = 4096 }; // runs; a disk that has lost more stops a transfer until they are given up
static const sk_ns answer_within = 2 * SK_S, retry_pause = 5 * SK_S, resume_pause = SK_S / 2;

typedef struct question {
    sk_run_id id;
    sk_extent extent; // count 0: for a snapshot
    sk_buffer key;    // owned
    sk_node_id peer;
    size_t attempts;
    uint64_t denials; // a bit for each of the members' peers that has said that it lacks the run
    bool read_begun;  // of a peer's question
} question;

void sk_exchange_init(sk_exchange *exchange, sk_history_cache *cache, sk_keyspace *keyspace)
{
    *exchange = (sk_exchange){.files = cache->files, .cache = cache, .keyspace = keyspace};
    sk_ring_init(&exchange->asked, sizeof(question));
    sk_ring_init(&exchange->serving, sizeof(question));
}

static question take_first(sk_ring *ring)
{
    question first = *(question *)sk_ring_at(ring, 0);
    sk_ring_pop_front(ring, 1);
    return first;
}

static void free_questions(sk_ring *ring)
{
    for (size_t i = 0; i < ring->count; i++) sk_buffer_deinit(&((question *)sk_ring_at(ring, i))->key);
    sk_ring_deinit(ring);
}

void sk_exchange_deinit(sk_exchange *exchange)
{
    free_questions(&exchange->asked);
    free_questions(&exchange->serving);
    sk_history_batch_clear(&exchange->batch);
    sk_buffer_deinit(&exchange->needed);
    sk_buffer_deinit(&exchange->waived);
    sk_buffer_deinit(&exchange->lost);
    sk_buffer_deinit(&exchange->unsupplied);
    sk_history_walk_reset(&exchange->walk);
}

static bool has_id(const sk_buffer *ids, const sk_run_id *id)
{
    for (size_t at = 0; at < ids->size; at += sizeof *id) {
        if (!memcmp(ids->data + at, id, sizeof *id)) return true;
    }
    return false;
}

static void add_id(sk_buffer *ids, const sk_run_id *id)
{
    if (ids->size < LOST_MAX * sizeof *id && !has_id(ids, id)) sk_buffer_append(ids, id, sizeof *id);
}

bool sk_exchange_is_lost(const sk_exchange *exchange, const sk_run_id *id)
{
    return exchange->files->env->level >= SK_LEVEL_6 && has_id(&exchange->lost, id);
}

bool sk_history_is_holder(const sk_space *space, sk_node_id member)
{
    return !sk_members_is_witness(space->members, member) &&
           !space->protocol->peer_status(space->replica, member).remote;
}

static sk_buffer *begin_frame(const sk_exchange *exchange, enum sk_history_frame kind, const sk_run_id *id)
{
    sk_buffer *frame = &exchange->files->env->scratch;
    sk_buffer_clear(frame);
    sk_write_u8(frame, (uint8_t)kind);
    sk_buffer_append(frame, id->bytes, sizeof id->bytes);
    return frame;
}

static void send_frame(const sk_exchange *exchange, sk_node_id to, const sk_buffer *frame)
{
    const sk_space *space = exchange->files->space;
    sk_peer_queue(space->members, to, SK_FRAME_HISTORY, space->id, sk_buffer_slice(frame), false);
}

// ---- Answering ----

static bool build_run(sk_exchange *exchange, const question *one, sk_buffer *frame)
{
    sk_slice key = sk_buffer_slice(&one->key);
    const sk_branch *series = sk_history_series_at(exchange->keyspace, key, &(const sk_paging *){0});
    if (!one->extent.count || !series) return false;
    sk_history_record_begin(frame, key);
    size_t run = frame->size;
    if (!sk_run_build(series, one->extent.first, one->extent.count, frame)) return false;
    sk_run_id id = sk_run_id_of(sk_buffer_part(frame, run, frame->size - run));
    return !memcmp(&id, &one->id, sizeof id);
}

static void answer(sk_exchange *exchange, const question *one)
{
    const sk_peer *peer = sk_members_peer(exchange->files->space->members, one->peer);
    if (!peer || peer->queue.waiting > exchange->files->env->config.peer_output_max / 2) return; // it asks again
    sk_buffer *frame = begin_frame(exchange, SK_HISTORY_RUN, &one->id);
    sk_slice record = sk_history_cache_read(exchange->cache, &one->id);
    sk_buffer_append_slice(frame, record);
    if (!record.size && !build_run(exchange, one, frame)) {
        bool is_lost = sk_exchange_is_lost(exchange, &one->id);
        frame = begin_frame(exchange, is_lost ? SK_HISTORY_LOST : SK_HISTORY_NONE, &one->id);
    }
    send_frame(exchange, one->peer, frame);
}

// True: there is more to do at once.
static bool serve(sk_exchange *exchange)
{
    for (size_t i = 0; i < exchange->serving.count; i++) {
        question *one = sk_ring_at(&exchange->serving, i);
        if (!one->read_begun) one->read_begun = sk_history_cache_is_coming(exchange->cache, &one->id, true);
        if (exchange->cache->coming_bytes > sk_history_cache_size(exchange->cache) / 4) break;
    }
    for (uint64_t waited = exchange->cache->waited_reads; exchange->serving.count;) {
        question *first = sk_ring_at(&exchange->serving, 0);
        if (waited != exchange->cache->waited_reads) return true;
        if (sk_history_cache_is_coming(exchange->cache, &first->id, !first->read_begun)) {
            first->read_begun = true;
            break;
        }
        question one = take_first(&exchange->serving);
        answer(exchange, &one);
        sk_buffer_deinit(&one.key);
    }
    return false;
}

static void on_ask(sk_exchange *exchange, sk_node_id from, const sk_run_id *id, sk_reader *in)
{
    question one = {.id = *id, .peer = from};
    one.extent.first = sk_read_varint(in);
    one.extent.count = sk_read_varint(in);
    if (in->bad || one.extent.count > SK_RUN_COUNT_MAX || exchange->serving.count >= SERVING_MAX) return;
    sk_buffer_append_slice(&one.key, sk_read_bytes(in, sk_reader_left(in)));
    *(question *)sk_ring_push(&exchange->serving) = one;
}

// ---- Asking ----

// The next linked holder in the order of the members, or 0.
static sk_node_id peer_after(const sk_exchange *exchange, sk_node_id last)
{
    const sk_space *space = exchange->files->space;
    const sk_members *members = space->members;
    size_t at = 0;
    while (at < members->peer_count && members->peers[at].id != last) at++;
    for (size_t i = 1; i <= members->peer_count; i++) {
        const sk_peer *peer = &members->peers[(at + i) % members->peer_count];
        if (peer->linked && sk_history_is_holder(space, peer->id)) return peer->id;
    }
    return 0;
}

static uint64_t bit_of_peer(const sk_members *members, sk_node_id id)
{
    for (size_t i = 0; i < members->peer_count; i++) {
        if (members->peers[i].id == id) return UINT64_C(1) << i;
    }
    return 0;
}

// A holder that is away or silent may still have it.
static bool is_denied_by_all(const sk_space *space, const question *one)
{
    for (size_t i = 0; i < space->members->peer_count; i++) {
        if (!(one->denials >> i & 1) && sk_history_is_holder(space, space->members->peers[i].id)) return false;
    }
    return true;
}

static void give_up(sk_exchange *exchange, question *one)
{
    if (one->extent.count && exchange->walks && is_denied_by_all(exchange->files->space, one))
        add_id(&exchange->lost, &one->id);
    if (one->extent.count && one->denials && exchange->files->env->level >= SK_LEVEL_6)
        add_id(&exchange->unsupplied, &one->id);
    exchange->gave_up |= !one->extent.count;
    exchange->lacking += one->extent.count > 0;
    if (one->extent.count) exchange->found = sk_extent_in_ms(one->extent);
    sk_buffer_deinit(&one->key);
}

// Takes the question over.
static void ask(sk_exchange *exchange, question one)
{
    if (one.attempts || !one.peer) one.peer = peer_after(exchange, one.peer);
    if (!one.peer || one.attempts++ > ROUNDS_MAX * exchange->files->space->members->peer_count) {
        give_up(exchange, &one);
        return;
    }
    sk_buffer *frame = begin_frame(exchange, SK_HISTORY_ASK, &one.id);
    sk_write_varint(frame, one.extent.first);
    sk_write_varint(frame, one.extent.count);
    sk_buffer_append_slice(frame, sk_buffer_slice(&one.key));
    send_frame(exchange, one.peer, frame);
    if (!exchange->asked.count) exchange->answer_by = exchange->files->env->now + answer_within;
    *(question *)sk_ring_push(&exchange->asked) = one;
}

static bool may_ask(const sk_exchange *exchange)
{
    const sk_node_config *config = &exchange->files->env->config;
    size_t of_link = config->peer_output_max / 16;
    size_t window =
        (config->snapshot_inflight_max < of_link ? config->snapshot_inflight_max : of_link) / USUAL_RUN_SIZE;
    return exchange->asked.count <= window && exchange->asked.count < WINDOW_MAX &&
           !sk_history_batch_is_full(exchange->files, &exchange->batch);
}

static void on_answer(sk_exchange *exchange, sk_node_id from, const sk_run_id *id, sk_slice record, bool is_lost)
{
    sk_slice run = sk_history_record_run(record);
    sk_run_id found = sk_run_id_of(run);
    bool good = run.size && run.size <= SK_RUN_SIZE_MAX && !memcmp(&found, id, sizeof found);
    for (size_t i = 0; i < exchange->asked.count; i++) {
        question *slot = sk_ring_at(&exchange->asked, i), one = *slot;
        if (memcmp(&one.id, id, sizeof *id) != 0 || (!good && one.peer != from)) continue;
        *slot = *(question *)sk_ring_at(&exchange->asked, 0);
        sk_ring_pop_front(&exchange->asked, 1);
        exchange->answer_by = exchange->files->env->now + answer_within;
        if (!good) {
            if (!record.size) one.denials |= bit_of_peer(exchange->files->space->members, from);
            is_lost |= !record.size && has_id(&exchange->unsupplied, id); // the snapshot leaves us no worse off
            if (is_lost && !one.extent.count && from == exchange->sender) add_id(&exchange->waived, id);
            else ask(exchange, one);
            return;
        }
        size_t before = exchange->batch.records.size;
        sk_buffer_append_slice(&exchange->batch.records, record);
        sk_history_batch_add(&exchange->batch, id, before); // it is not written while questions are open
        sk_buffer_deinit(&one.key);
        exchange->received++;
        return;
    }
}

void sk_exchange_receive(sk_exchange *exchange, sk_node_id from, sk_slice payload)
{
    sk_reader in = sk_reader_make(payload);
    uint8_t kind = sk_read_u8(&in);
    sk_slice bytes = sk_read_bytes(&in, SK_RUN_ID_SIZE);
    sk_run_id id;
    if (in.bad) return;
    memcpy(id.bytes, bytes.data, sizeof id.bytes);
    if (kind == SK_HISTORY_ASK) on_ask(exchange, from, &id, &in);
    else if (kind == SK_HISTORY_RUN || kind == SK_HISTORY_NONE || kind == SK_HISTORY_LOST)
        on_answer(exchange, from, &id, sk_read_bytes(&in, sk_reader_left(&in)), kind == SK_HISTORY_LOST);
}

// ---- For a snapshot ----

void sk_exchange_need(sk_exchange *exchange, const sk_run_id *id)
{
    sk_buffer_append(&exchange->needed, id, sizeof *id);
}

void sk_exchange_fetch(sk_exchange *exchange, sk_node_id sender)
{
    exchange->sender = sender;
    exchange->gave_up = exchange->lacks_room = false;
    sk_space_touch(exchange->files->space);
}

void sk_exchange_end(sk_exchange *exchange)
{
    exchange->sender = 0;
    exchange->needed_at = 0;
    sk_buffer_deinit(&exchange->needed);
    sk_buffer_deinit(&exchange->waived);
    for (size_t left = exchange->asked.count; left; left--) {
        question one = take_first(&exchange->asked);
        if (one.extent.count) *(question *)sk_ring_push(&exchange->asked) = one;
    }
}

static const sk_run_id *needed_at(const sk_exchange *exchange, size_t at)
{
    return (const sk_run_id *)(const void *)(exchange->needed.data + at);
}

void sk_exchange_resume(sk_exchange *exchange)
{
    for (size_t at = 0; at < exchange->needed.size; at += sizeof(sk_run_id)) {
        sk_run *run = sk_history_find(exchange->files, needed_at(exchange, at));
        if (run) run->is_named = true;
    }
    exchange->needed_at = 0;
    exchange->retry_at = exchange->files->env->now + resume_pause;
    sk_exchange_fetch(exchange, exchange->sender);
}

static bool needs_more(const sk_exchange *exchange)
{
    return exchange->sender && !exchange->gave_up && exchange->needed_at < exchange->needed.size;
}

static void ask_needed(sk_exchange *exchange)
{
    for (; needs_more(exchange) && may_ask(exchange); exchange->needed_at += sizeof(sk_run_id)) {
        const sk_run_id *id = needed_at(exchange, exchange->needed_at);
        if (!sk_history_has(exchange->files, id)) ask(exchange, (question){.id = *id, .peer = exchange->sender});
    }
}

int sk_exchange_result(const sk_exchange *exchange)
{
    SK_ASSERT(exchange->sender);
    if (!exchange->needed.size) return 0;
    if (exchange->gave_up) return exchange->lacks_room ? SK_ENOSPC : SK_ENOENT;
    if (needs_more(exchange) || exchange->asked.count || exchange->batch.count) return SK_EAGAIN;
    for (size_t at = 0; at < exchange->needed.size; at += sizeof(sk_run_id)) {
        const sk_run_id *id = needed_at(exchange, at);
        if (!sk_history_has(exchange->files, id) && !has_id(&exchange->waived, id)) return SK_EIO;
    }
    return 0;
}

// ---- Repair ----

// False: it has not come to the series' end.
static bool walk_series(sk_exchange *exchange, sk_walked_series *series, size_t *steps)
{
    sk_slice key;
    for (sk_value value; series->branch->flash && sk_tree_next(&series->cursor, &key, &value); --*steps) {
        exchange->walk.time = sk_time_of_key(key.data);
        if (!*steps || !may_ask(exchange)) return false;
        if (!sk_is_stub(&value)) continue;
        sk_stub stub = sk_stub_of(key, &value);
        if (sk_history_has(exchange->files, &stub.id)) continue;
        sk_history_cache_try_again(exchange->cache, &stub.id);
        question one = {.id = stub.id, .extent = stub.extent};
        sk_buffer_append_slice(&one.key, sk_buffer_slice(&exchange->walk.key));
        ask(exchange, one);
    }
    return true;
}

static void end_walk(sk_exchange *exchange)
{
    const sk_space *space = exchange->files->space;
    if (exchange->lacking && exchange->walks == 1) // after a start, the first walk comes before the links
        sk_log(space->env->sink, SK_LOG_ERROR,
               "msg=\"history is damaged, and no other node has supplied it\" space=%s runs=%llu from=%llu to=%llu",
               space->name, (unsigned long long)exchange->lacking, (unsigned long long)exchange->found.first,
               (unsigned long long)exchange->found.last);
    exchange->missing = exchange->lacking;
    exchange->missing_extent = exchange->found;
    exchange->mended = !exchange->missing;
    if (exchange->mended) sk_buffer_deinit(&exchange->unsupplied);
    exchange->walks = exchange->missing ? exchange->walks + 1 : 0;
    exchange->walk_at = space->env->now + ((SK_S / 2) << (exchange->walks < 6 ? exchange->walks : 6));
    exchange->walking = false;
    exchange->files->changed = true;
    sk_history_walk_reset(&exchange->walk);
}

static bool is_walk_wanted(const sk_exchange *exchange)
{
    return !exchange->walking && !exchange->sender && (exchange->files->suspect || exchange->missing);
}

// True: there is more to do at once.
static bool repair(sk_exchange *exchange)
{
    if (is_walk_wanted(exchange) && exchange->files->env->now >= exchange->walk_at) {
        exchange->walking = true;
        exchange->files->suspect = false;
        exchange->lacking = 0;
    }
    if (!exchange->walking) return false;
    size_t steps = STEPS_A_SLICE;
    sk_walked_series series;
    while (may_ask(exchange) && sk_history_walk_find(&exchange->walk, exchange->keyspace, &steps, &series)) {
        if (walk_series(exchange, &series, &steps)) sk_history_walk_pass(&exchange->walk);
    }
    if (exchange->walk.ended && !exchange->asked.count && !exchange->batch.count) end_walk(exchange);
    return !steps;
}

// ---- A turn ----

static void end_batch(sk_exchange *exchange)
{
    if (exchange->batch.state == SK_BATCH_FAILED) {
        exchange->gave_up = true;
        exchange->lacks_room = exchange->batch.error == SK_ENOSPC;
        exchange->files->suspect |= exchange->walking; // a snapshot that fails leaves our own history whole
        exchange->retry_at = exchange->files->env->now + retry_pause;
    }
    sk_history_batch_clear(&exchange->batch);
}

bool sk_exchange_work(sk_exchange *exchange)
{
    sk_ns now = exchange->files->env->now;
    bool more = serve(exchange);
    if (exchange->batch.state == SK_BATCH_WRITING) return more;
    if (exchange->batch.state != SK_BATCH_FILLING) end_batch(exchange);
    if (now < exchange->retry_at || exchange->files->env->stopping) return more;
    if (exchange->asked.count && now >= exchange->answer_by) {
        for (size_t left = exchange->asked.count; left; left--) ask(exchange, take_first(&exchange->asked));
        exchange->answer_by = now + answer_within;
    }
    ask_needed(exchange);
    bool walks_on = repair(exchange);
    exchange->batch.is_for_snapshot = exchange->sender != 0;
    exchange->batch.is_unclaimed =
        exchange->sender && !exchange->walking && !exchange->missing && !exchange->files->suspect;
    if (exchange->batch.count && !exchange->asked.count && !walks_on)
        sk_history_batch_write(exchange->files, &exchange->batch);
    return more || walks_on;
}

sk_ns sk_exchange_deadline(const sk_exchange *exchange)
{
    if (exchange->batch.state == SK_BATCH_WRITING || exchange->files->env->stopping) return SK_NEVER;
    if (exchange->retry_at > exchange->files->env->now) return exchange->retry_at;
    if (exchange->asked.count) return exchange->answer_by;
    return is_walk_wanted(exchange) ? exchange->walk_at : SK_NEVER;
}
