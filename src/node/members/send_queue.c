#include "node/members/send_queue.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/ring.h"
#include "node/env/config.h"
#include "wire/codec.h"

enum { WINDOW_MAX_CHUNKS = 64, CHUNKS_A_WINDOW = 4, BYTES_KEPT = 256 * 1024, CHUNKS_A_SECOND = 100 };
enum { PACKED_A_TURN = 256 * 1024 }; // plain bytes: some milliseconds of gzip
static const sk_ns mark_patience = 1 * SK_S, measure_min = 100 * SK_MS, rest = 1 * SK_S;

// A space's bulk.
typedef struct stream {
    sk_list link;
    uint32_t space;
    sk_buffer frames;
    size_t next;   // offset of the first unsent frame
    size_t part;   // bytes of it that have
    sk_ring later; // of sk_buffer: the frames behind those. One long buffer would be copied each time that it grows
} stream;

static size_t window_min(const sk_send_queue *queue)
{
    return queue->chunk / CHUNKS_A_WINDOW;
}

void sk_send_queue_init(sk_send_queue *queue, size_t chunk, sk_ns delay)
{
    SK_ASSERT(chunk >= CHUNKS_A_WINDOW * CHUNKS_A_WINDOW);
    *queue = (sk_send_queue){.chunk = chunk, .delay = delay};
    sk_list_init(&queue->streams);
    sk_list_init(&queue->spare);
    sk_send_queue_clear(queue);
}

// Puts all its frames into `frames`.
static void join_later(stream *one)
{
    for (; one->later.count; sk_ring_pop_front(&one->later, 1)) {
        sk_buffer *more = sk_ring_at(&one->later, 0);
        sk_buffer_append_slice(&one->frames, sk_buffer_slice(more));
        sk_buffer_deinit(more);
    }
}

static void free_streams(sk_list *list)
{
    while (!sk_list_empty(list)) {
        stream *first = SK_CONTAINER(list->next, stream, link);
        sk_list_remove(&first->link);
        for (size_t i = 0; i < first->later.count; i++) sk_buffer_deinit(sk_ring_at(&first->later, i));
        sk_ring_deinit(&first->later);
        sk_buffer_deinit(&first->frames);
        sk_free(first);
    }
}

void sk_send_queue_deinit(sk_send_queue *queue)
{
    free_streams(&queue->streams);
    free_streams(&queue->spare);
    sk_buffer_deinit(&queue->urgent);
}

void sk_send_queue_clear(sk_send_queue *queue)
{
    free_streams(&queue->streams);
    sk_buffer_reset(&queue->urgent, BYTES_KEPT);
    queue->waiting = 0;
    queue->sent = queue->arrived = 0;
    queue->window = window_min(queue);
    queue->rate = 0;
    queue->trip = queue->since = 0;
    queue->check_at = 0;
    queue->arrived_at = queue->sent_at + 1; // all so far is lost. Never 0, which a protocol takes for "unknown"
    queue->marked = queue->shrinks = queue->paused = false;
    sk_compression_reset(&queue->packing);
}

// ---- Adding ----

static stream *find_stream(const sk_send_queue *queue, uint32_t space)
{
    for (sk_list *at = queue->streams.next; at != &queue->streams; at = at->next) {
        stream *one = SK_CONTAINER(at, stream, link);
        if (one->space == space) return one;
    }
    return NULL;
}

static stream *stream_of(sk_send_queue *queue, uint32_t space)
{
    stream *made = find_stream(queue, space);
    if (made) return made;
    if (sk_list_empty(&queue->spare)) {
        made = sk_alloc_zeroed(sizeof *made);
        sk_ring_init(&made->later, sizeof(sk_buffer));
    } else {
        made = SK_CONTAINER(queue->spare.next, stream, link);
        sk_list_remove(&made->link);
    }
    made->space = space;
    sk_list_push_back(&queue->streams, &made->link);
    return made;
}

void sk_send_queue_add(sk_send_queue *queue, const sk_frame *frame, bool urgent)
{
    if (urgent) {
        sk_frame_write(&queue->urgent, frame);
        return;
    }
    stream *to = stream_of(queue, frame->space);
    sk_buffer *frames = to->later.count ? sk_ring_at(&to->later, to->later.count - 1) : &to->frames;
    if (frames->size >= BYTES_KEPT && sk_frame_size(frame) > frames->capacity - frames->size) {
        frames = sk_ring_push(&to->later);
        *frames = (sk_buffer){0};
    }
    size_t before = frames->size;
    sk_frame_write(frames, frame);
    queue->waiting += frames->size - before;
}

static void end_stream(sk_send_queue *queue, stream *one)
{
    one->next = 0;
    sk_buffer_reset(&one->frames, BYTES_KEPT);
    sk_list_remove(&one->link);
    sk_list_push_back(&queue->spare, &one->link);
}

// False: it has sent everything.
static bool has_more(stream *one)
{
    if (one->next < one->frames.size) return true;
    if (!one->later.count) return false;
    sk_buffer_deinit(&one->frames);
    one->frames = *(sk_buffer *)sk_ring_at(&one->later, 0);
    one->next = 0;
    sk_ring_pop_front(&one->later, 1);
    return true;
}

static size_t frame_size(const uint8_t *frame)
{
    return SK_FRAME_CHECKED_SIZE + sk_get_u32(frame);
}

static enum sk_frame_kind frame_kind(const uint8_t *frame)
{
    return (enum sk_frame_kind)frame[SK_FRAME_CHECKED_SIZE];
}

void sk_send_queue_forget(sk_send_queue *queue, enum sk_frame_kind kind, uint32_t space)
{
    stream *from = find_stream(queue, space);
    if (!from) return;
    join_later(from);
    uint8_t *frames = from->frames.data;
    // the receiver drops a partial frame when another begins
    if (from->part && frame_kind(frames + from->next) == kind) {
        sk_frame_write_part(&queue->urgent, space, 0, (sk_slice){0});
        queue->waiting += from->part;
        from->part = 0;
    }
    size_t kept = from->next;
    for (size_t at = from->next, size; at < from->frames.size; at += size) {
        size = frame_size(frames + at);
        if (frame_kind(frames + at) == kind) {
            queue->waiting -= size;
        } else {
            memmove(frames + kept, frames + at, size);
            kept += size;
        }
    }
    from->frames.size = kept;
    if (from->next == kept) end_stream(queue, from);
}

// ---- Sending ----

static void write_number(sk_buffer *out, enum sk_frame_kind kind, uint64_t number)
{
    uint8_t bytes[10];
    size_t size = (size_t)(sk_put_varint(bytes, number) - bytes);
    sk_frame_write(out, &(sk_frame){.kind = kind, .payload = sk_slice_make(bytes, size)});
}

// Sends whole frames up to a chunk, or one part of a longer frame. Returns the bytes taken.
static size_t send_chunk(stream *from, size_t chunk, sk_buffer *out)
{
    const uint8_t *at = from->frames.data + from->next;
    size_t left = from->frames.size - from->next, size = frame_size(at);
    if (from->part || size > chunk) {
        size_t piece = size - from->part < chunk ? size - from->part : chunk;
        if (piece > SK_SEND_BURST) piece = SK_SEND_BURST;
        sk_frame_write_part(out, from->space, from->part, sk_slice_make(at + from->part, piece));
        from->part += piece;
        if (from->part == size) {
            from->next += size;
            from->part = 0;
        }
        return piece;
    }
    while (size < left) {
        size_t more = frame_size(at + size);
        if (size + more > chunk) break;
        size += more;
    }
    sk_buffer_append(out, at, size);
    from->next += size;
    return size;
}

// A fast link gets longer chunks: splitting a frame costs each side more copies and a second CRC.
static size_t chunk_size(const sk_send_queue *queue)
{
    size_t share = queue->window / CHUNKS_A_WINDOW;
    uint64_t most = queue->rate / CHUNKS_A_SECOND;
    if (most < queue->chunk || most < SK_SEND_CHUNK) most = queue->chunk;
    return share < most ? share : (size_t)most;
}

// Sends a chunk, packed if it may be. Returns the bytes that count in the window, and adds to `*packed` the work done.
static size_t send_next(sk_send_queue *queue, stream *from, size_t chunk, size_t *packed, sk_buffer *out)
{
    bool packs = queue->packers && sk_compression_is_on(queue->packers, &queue->packing, from->space);
    if (packs && queue->shrinks) chunk *= CHUNKS_A_WINDOW; // longer blocks pack better; at worst it fills the window
    if (packs && chunk > SK_COMPRESSION_CHUNK_MAX) chunk = SK_COMPRESSION_CHUNK_MAX;
    size_t start = out->size, taken = send_chunk(from, chunk, out), plain = out->size - start;
    queue->waiting -= taken;
    if (packs) {
        sk_compression_pack(queue->packers, &queue->packing, from->space, out, start);
        queue->shrinks = out->size - start < plain / CHUNKS_A_WINDOW;
        *packed += plain;
    }
    size_t wire = out->size - start;
    queue->packing.sent.plain += plain;
    queue->packing.sent.wire += wire;
    return wire < plain ? wire : taken;
}

static bool is_due(const sk_send_queue *queue, sk_ns now)
{
    if (queue->marked) return now >= queue->mark_again_at;
    return !queue->trip || queue->sent - queue->arrived >= queue->window / 2;
}

static void send_mark(sk_send_queue *queue, sk_ns now, sk_buffer *out)
{
    if (!queue->marked) {
        queue->marked = true;
        queue->mark = queue->sent;
        queue->mark_idle = queue->sent == queue->arrived;
        queue->mark_at = now;
    }
    queue->mark_again_at = now + mark_patience;
    write_number(out, SK_FRAME_MARK, queue->mark);
}

bool sk_send_queue_take(sk_send_queue *queue, sk_ns now, sk_buffer *out)
{
    sk_buffer_append_slice(out, sk_buffer_slice(&queue->urgent));
    sk_buffer_reset(&queue->urgent, BYTES_KEPT);
    if (queue->packers) sk_compression_ask(queue->packers, &queue->packing, out);
    if (is_due(queue, now)) send_mark(queue, now, out);
    if (queue->waiting && now - queue->sent_at > rest) {
        queue->window = window_min(queue);
        queue->rate = queue->since = 0;
    }
    if (queue->waiting && !queue->since) {
        queue->base = queue->sent;
        queue->since = now;
    }
    if (queue->waiting) queue->sent_at = now;
    size_t chunk = chunk_size(queue), packed = 0;
    queue->paused = false;
    while (queue->waiting && queue->sent - queue->arrived < queue->window) {
        if (packed >= PACKED_A_TURN || out->size >= SK_SEND_BURST) {
            queue->paused = packed != 0;
            return !queue->paused;
        }
        stream *first = SK_CONTAINER(queue->streams.next, stream, link);
        queue->sent += send_next(queue, first, chunk, &packed, out);
        if (!has_more(first)) {
            end_stream(queue, first);
        } else {
            sk_list_remove(&first->link);
            sk_list_push_back(&queue->streams, &first->link);
        }
        if (!queue->marked && is_due(queue, now)) send_mark(queue, now, out);
    }
    SK_ASSERT(!queue->waiting == sk_list_empty(&queue->streams));
    if (queue->waiting || queue->check_at) return false;
    queue->check_at = now;
    queue->check_sent = queue->sent;
    return false;
}

// Measures the rate between marks while the link is busy. Bursts are averaged.
static void measure(sk_send_queue *queue, sk_ns now)
{
    if (now - queue->since < measure_min) return;
    uint64_t rate = (queue->mark - queue->base) * SK_S / (now - queue->since);
    queue->base = queue->mark;
    queue->since = now;
    // a busy receiver acknowledges in bursts
    queue->rate = queue->rate ? (3 * queue->rate + rate) / 4 : rate;
    uint64_t window = queue->rate * ((queue->delay + 6 * queue->trip) / SK_US) / (SK_S / SK_US);
    uint64_t least = window_min(queue), most = WINDOW_MAX_CHUNKS * queue->chunk;
    queue->window = (size_t)(window < least ? least : window > most ? most : window);
}

void sk_send_queue_marked(sk_send_queue *queue, sk_ns now, uint64_t mark)
{
    if (!queue->marked || mark != queue->mark) return; // of an earlier try
    sk_ns took = now > queue->mark_at ? now - queue->mark_at : 1;
    queue->marked = false;
    if (!queue->trip || took < queue->trip) queue->trip = took; // the first may have met a busy machine
    if (!queue->mark_idle && queue->since) measure(queue, now);
    queue->arrived = mark;
    if (queue->check_at && mark >= queue->check_sent) {
        queue->arrived_at = queue->check_at;
        queue->check_at = 0;
    }
    if (!queue->waiting && queue->sent == mark) queue->since = 0;
}

sk_ns sk_send_queue_deadline(const sk_send_queue *queue)
{
    if (queue->paused) return 0;
    return queue->marked ? queue->mark_again_at : SK_NEVER;
}

// ---- Parts ----

enum { RESERVED_MAX = 2 * 1024 * 1024 }; // on the word of a frame's first part

typedef struct unfinished_frame {
    sk_list link;
    uint32_t space;
    sk_buffer bytes;
} unfinished_frame;

void sk_unfinished_init(sk_unfinished *parts)
{
    sk_list_init(&parts->unfinished);
}

static void drop(unfinished_frame *one)
{
    sk_list_remove(&one->link);
    sk_buffer_deinit(&one->bytes);
    sk_free(one);
}

void sk_unfinished_clear(sk_unfinished *parts)
{
    while (!sk_list_empty(&parts->unfinished)) drop(SK_CONTAINER(parts->unfinished.next, unfinished_frame, link));
}

static unfinished_frame *find(const sk_unfinished *parts, uint32_t space)
{
    for (sk_list *at = parts->unfinished.next; at != &parts->unfinished; at = at->next) {
        unfinished_frame *one = SK_CONTAINER(at, unfinished_frame, link);
        if (one->space == space) return one;
    }
    return NULL;
}

bool sk_unfinished_add(sk_unfinished *parts, const sk_frame *part, sk_frame *frame)
{
    sk_reader reader = sk_reader_make(part->payload);
    uint64_t offset = sk_read_varint(&reader);
    unfinished_frame *one = find(parts, part->space);
    if (one && offset != one->bytes.size) { // a new one begins, or a part was lost
        drop(one);
        one = NULL;
    }
    if (reader.bad || (!one && offset)) return false;
    if (!one) {
        one = sk_alloc_zeroed(sizeof *one);
        one->space = part->space;
        sk_list_push_back(&parts->unfinished, &one->link);
    }
    if (!offset && sk_reader_left(&reader) >= sizeof(uint32_t)) // growing would copy it again and again
        sk_buffer_reserve(&one->bytes, sk_get_u32(reader.at) < RESERVED_MAX ? frame_size(reader.at) : RESERVED_MAX);
    sk_buffer_append(&one->bytes, reader.at, sk_reader_left(&reader));
    size_t used;
    int got = sk_frame_parse(sk_buffer_slice(&one->bytes), frame, &used);
    if (got == 0) return false;
    bool whole = got == 1 && used == one->bytes.size && frame->space == part->space;
    if (!whole) drop(one);
    return whole;
}

void sk_unfinished_taken(sk_unfinished *parts, uint32_t space)
{
    unfinished_frame *one = find(parts, space);
    if (one) drop(one);
}
