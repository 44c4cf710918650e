#include "net/stream.h"

#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/error.h"
#include "net/socket.h"

enum {
    SWEEP_MS = 500,
    LONG_READ = 128 * 1024,
    PREFIX_MAX = 16 * 1024, // buffered input up to this size is copied in front of the next read
    INPUTS_SIZE = 512 * 1024,
    SPARE_MAX = 64 * 1024, // unused capacity that an input buffer may keep
    OUT_KEEP = 4 * 1024,
    // Sent bytes are removed in steps of this size, so that a long remainder is rarely moved.
    CONSUME_MIN = 256 * 1024,
};

#define ENDING_MAX    (5 * SK_S)
#define LINGERING_MAX (1 * SK_S)

_Static_assert(INPUTS_SIZE >= (int)SK_STREAM_READ_MAX && PREFIX_MAX < (int)SK_STREAM_READ_MAX, "any read finds room");

static const char broke[] = "the connection broke";

// ---- Polling ----

static void on_poll(uv_poll_t *handle, int status, int events);

// Polls for what this stream can use now.
static void want(sk_stream *stream)
{
    if (stream->state == SK_STREAM_BROKEN) return;
    int events = stream->out || stream->state == SK_STREAM_CONNECTING ? UV_WRITABLE : 0;
    bool reads = stream->state == SK_STREAM_LINGERING;
    if (stream->state == SK_STREAM_OPEN) reads = !stream->ended && !(stream->ops->full && stream->ops->full(stream));
    if (reads) events |= UV_READABLE;
    else if (stream->state == SK_STREAM_OPEN && stream->ops->hung_up && !stream->hung_up) events |= UV_DISCONNECT;
    if (events == stream->events) return;
    stream->events = (uint8_t)events;
    if (!stream->streams->loop) return;
    if (events) uv_poll_start(&stream->poll, events, on_poll);
    else uv_poll_stop(&stream->poll);
}

static void queue(sk_list *list, sk_list *node)
{
    sk_list_remove(node);
    sk_list_push_back(list, node);
}

// ---- Ending ----

void sk_stream_deinit(sk_stream *stream)
{
    SK_ASSERT(stream->state == SK_STREAM_BROKEN);
    sk_buffer_deinit(&stream->in);
    sk_buffer_deinit(&stream->own);
}

static void on_closed(uv_handle_t *handle)
{
    sk_stream *stream = handle->data;
    sk_stream_deinit(stream);
    stream->ops->closed(stream, stream->why);
}

void sk_stream_cut(sk_stream *stream, const char *why)
{
    if (stream->state == SK_STREAM_BROKEN) return;
    stream->state = SK_STREAM_BROKEN;
    stream->why = why;
    stream->out = NULL;
    sk_list_remove(&stream->reading);
    sk_list_remove(&stream->sending);
    sk_list_remove(&stream->offered);
    sk_list_remove(&stream->expiring);
    if (stream->streams->loop) uv_close((uv_handle_t *)&stream->poll, on_closed);
    close(stream->fd);
    stream->fd = -1;
}

static void on_sweep(uv_timer_t *timer)
{
    sk_streams *streams = timer->data;
    sk_ns now = uv_hrtime();
    sk_list *next;
    for (sk_list *at = streams->deadlines.next; at != &streams->deadlines; at = next) {
        next = at->next;
        sk_stream *stream = SK_CONTAINER(at, sk_stream, expiring);
        if (stream->until <= now) sk_stream_cut(stream, stream->why);
    }
    if (sk_list_empty(&streams->deadlines)) uv_timer_stop(timer);
}

void sk_stream_expire(sk_stream *stream, sk_ns within, const char *why)
{
    sk_streams *streams = stream->streams;
    sk_list_remove(&stream->expiring);
    if (!within || stream->state == SK_STREAM_BROKEN) return;
    stream->until = uv_hrtime() + within;
    stream->why = why;
    sk_list_push_back(&streams->deadlines, &stream->expiring);
    if (!uv_is_active((uv_handle_t *)&streams->sweep)) uv_timer_start(&streams->sweep, on_sweep, SWEEP_MS, SWEEP_MS);
}

static void linger(sk_stream *stream)
{
    if (stream->ended || shutdown(stream->fd, SHUT_WR)) {
        sk_stream_cut(stream, broke);
        return;
    }
    stream->state = SK_STREAM_LINGERING;
    sk_stream_expire(stream, LINGERING_MAX, broke);
    want(stream);
}

void sk_stream_finish(sk_stream *stream, sk_buffer *last)
{
    SK_ASSERT(stream->state == SK_STREAM_OPEN || stream->state == SK_STREAM_BROKEN);
    SK_ASSERT(!stream->own.capacity && (!stream->out || stream->out == last));
    stream->own = *last;
    *last = (sk_buffer){0};
    if (stream->state == SK_STREAM_BROKEN) return;
    stream->state = SK_STREAM_ENDING;
    sk_list_remove(&stream->reading);
    sk_list_remove(&stream->offered);
    sk_buffer_deinit(&stream->in);
    if (stream->own.size <= stream->written) { // less: the owner discarded its pending output
        linger(stream);
        return;
    }
    stream->out = &stream->own;
    queue(&stream->streams->sends, &stream->sending);
    sk_stream_expire(stream, ENDING_MAX, broke);
}

// ---- Sending ----

size_t sk_stream_unsent(const sk_stream *stream)
{
    return stream->out ? stream->out->size - stream->written : 0;
}

// Handles the result of a send.
static void sent(sk_stream *stream, ssize_t result)
{
    sk_buffer *out = stream->out;
    if (result == SK_EIO) {
        sk_stream_cut(stream, broke);
        return;
    }
    if (result > 0) stream->written += (size_t)result;
    if (stream->written < out->size) {
        if (stream->written >= CONSUME_MIN && stream->written >= out->size / 4) {
            sk_buffer_consume(out, stream->written);
            stream->written = 0;
        }
        want(stream);
        return;
    }
    sk_buffer_reset(out, OUT_KEEP);
    stream->written = 0;
    stream->out = NULL;
    if (stream->state == SK_STREAM_ENDING) {
        linger(stream);
        return;
    }
    if (stream->events & UV_WRITABLE) want(stream);
    if (stream->ops->drained) stream->ops->drained(stream);
    if (stream->ended) sk_stream_offer(stream);
}

void sk_streams_send(sk_streams *streams)
{
    sk_stream *writers[SK_SOCKET_BATCH_MAX];
    sk_socket_operation list[SK_SOCKET_BATCH_MAX];
    while (!sk_list_empty(&streams->sends)) {
        size_t count = 0;
        while (count < SK_SOCKET_BATCH_MAX && !sk_list_empty(&streams->sends)) {
            sk_stream *stream = SK_CONTAINER(streams->sends.next, sk_stream, sending);
            sk_list_remove(&stream->sending);
            writers[count] = stream;
            list[count++] = (sk_socket_operation){
                .fd = stream->fd, .bytes = stream->out->data + stream->written, .size = sk_stream_unsent(stream)};
        }
        sk_socket_batch_send(streams->batch, list, count);
        for (size_t i = 0; i < count; i++) {
            if (writers[i]->state != SK_STREAM_BROKEN) sent(writers[i], list[i].result);
        }
    }
}

void sk_stream_send(sk_stream *stream, sk_buffer *out)
{
    SK_ASSERT(!stream->out || stream->out == out);
    if (stream->state != SK_STREAM_OPEN || stream->out) return;
    stream->out = out;
    queue(&stream->streams->sends, &stream->sending);
}

void sk_stream_write(sk_stream *stream, sk_slice bytes)
{
    if (stream->state != SK_STREAM_OPEN) return;
    SK_ASSERT(!stream->out || stream->out == &stream->own);
    size_t taken = 0;
    if (!stream->out) {
        ssize_t result = sk_socket_send(stream->fd, bytes.data, bytes.size);
        if (result == SK_EIO) {
            sk_stream_cut(stream, broke);
            return;
        }
        if (result > 0) taken = (size_t)result;
        if (taken == bytes.size) return;
        stream->out = &stream->own;
    }
    sk_buffer_append(&stream->own, bytes.data + taken, bytes.size - taken);
    want(stream);
}

// ---- Receiving ----

static void give_back(sk_buffer *in)
{
    if (in->size == 0) {
        sk_buffer_deinit(in);
    } else if (in->capacity > 4 * in->size + SPARE_MAX) {
        in->data = sk_realloc(in->data, in->size);
        in->capacity = in->size;
    }
}

// Offers the input buffered in `in`.
static void offer_kept(sk_stream *stream)
{
    sk_buffer_consume(&stream->in, stream->ops->receive(stream, sk_buffer_slice(&stream->in)));
    give_back(&stream->in);
}

// Offers input from the shared buffer. It starts with a copy of `in`.
static void offer_fresh(sk_stream *stream, const uint8_t *bytes, size_t size)
{
    size_t used = stream->ops->receive(stream, sk_slice_make(bytes, size));
    stream->in.size = 0;
    if (used == size || stream->in.capacity > size - used + SPARE_MAX) sk_buffer_deinit(&stream->in);
    sk_buffer_append(&stream->in, bytes + used, size - used);
}

static void on_hang_up(sk_stream *stream)
{
    if (!stream->hung_up && stream->state == SK_STREAM_OPEN && stream->ops->hung_up) stream->ops->hung_up(stream);
    stream->hung_up = true;
}

static void on_end(sk_stream *stream)
{
    on_hang_up(stream);
    stream->ended = true;
    if (stream->state == SK_STREAM_OPEN && stream->ops->ended) stream->ops->ended(stream);
    else sk_stream_cut(stream, "it closed the connection");
}

typedef struct sk_read {
    sk_stream *stream;
    uint8_t *start; // in the shared buffer; NULL: the read appends to the stream's own
} sk_read;

static size_t read_size(const sk_stream *stream)
{
    return stream->in.size ? SK_STREAM_READ_MAX : stream->ops->first_read;
}

// Where the next bytes of this stream go. False: nowhere for now.
static bool prepare_read(sk_stream *stream, uint8_t *room, sk_read *read, sk_socket_operation *operation)
{
    sk_buffer *in = &stream->in;
    *read = (sk_read){.stream = stream};
    *operation = (sk_socket_operation){.fd = stream->fd};
    if (in->size > PREFIX_MAX) {
        if (stream->ops->may_grow && !stream->ops->may_grow(stream)) return false;
        operation->bytes = sk_buffer_reserve(in, LONG_READ);
        operation->size = in->capacity - in->size;
        return true;
    }
    if (in->size) memcpy(room, in->data, in->size);
    read->start = room;
    operation->bytes = room + in->size;
    operation->size = read_size(stream) - in->size;
    return true;
}

static void received(const sk_read *read, const sk_socket_operation *operation)
{
    sk_stream *stream = read->stream;
    ssize_t got = operation->result;
    if (stream->state == SK_STREAM_BROKEN || got == SK_EAGAIN) return;
    if (got == SK_EIO) {
        sk_stream_cut(stream, broke);
    } else if (got == 0) {
        on_end(stream);
    } else if (stream->state == SK_STREAM_OPEN && read->start) {
        offer_fresh(stream, read->start, (size_t)(operation->bytes - read->start) + (size_t)got);
    } else if (stream->state == SK_STREAM_OPEN) {
        stream->in.size += (size_t)got;
        offer_kept(stream);
    }
    want(stream);
}

// Streams that are offered again meanwhile wait for the next round.
static void offer_again(sk_streams *streams)
{
    sk_list round;
    sk_list_init(&round);
    while (!sk_list_empty(&streams->offers)) queue(&round, streams->offers.next);
    while (!sk_list_empty(&round)) {
        sk_stream *stream = SK_CONTAINER(round.next, sk_stream, offered);
        sk_list_remove(&stream->offered);
        if (stream->in.size) offer_kept(stream);
        if (stream->ended && stream->state == SK_STREAM_OPEN) stream->ops->ended(stream);
        want(stream);
    }
}

void sk_streams_receive(sk_streams *streams)
{
    sk_read reads[SK_SOCKET_BATCH_MAX];
    sk_socket_operation list[SK_SOCKET_BATCH_MAX];
    while (!sk_list_empty(&streams->reads)) {
        size_t count = 0, used = 0;
        while (count < SK_SOCKET_BATCH_MAX && !sk_list_empty(&streams->reads)) {
            sk_stream *stream = SK_CONTAINER(streams->reads.next, sk_stream, reading);
            size_t size = read_size(stream);
            if (used + size > INPUTS_SIZE) break;
            sk_list_remove(&stream->reading);
            if (!prepare_read(stream, streams->inputs + used, &reads[count], &list[count])) continue;
            used += size;
            count++;
        }
        sk_socket_batch_receive(streams->batch, list, count);
        for (size_t i = 0; i < count; i++) received(&reads[i], &list[i]);
    }
    offer_again(streams);
}

bool sk_streams_wait(const sk_streams *streams)
{
    return !sk_list_empty(&streams->offers);
}

void sk_stream_offer(sk_stream *stream)
{
    if (stream->state == SK_STREAM_OPEN) queue(&stream->streams->offers, &stream->offered);
}

// ---- Beginning ----

static void on_connected(sk_stream *stream)
{
    int error = sk_socket_error(stream->fd);
    if (error) {
        sk_stream_cut(stream, strerror(error));
        return;
    }
    stream->state = SK_STREAM_OPEN;
    want(stream);
    if (stream->ops->opened) stream->ops->opened(stream);
}

static void on_poll(uv_poll_t *handle, int status, int events)
{
    sk_stream *stream = handle->data;
    if (stream->state == SK_STREAM_CONNECTING) {
        on_connected(stream);
    } else if (status < 0) {
        sk_stream_cut(stream, broke);
    } else {
        if (stream->out && (events & UV_WRITABLE)) queue(&stream->streams->sends, &stream->sending);
        if (events & UV_READABLE) queue(&stream->streams->reads, &stream->reading);
    }
    if (events & UV_DISCONNECT) {
        on_hang_up(stream);
        want(stream);
    }
}

short sk_stream_events(const sk_stream *stream)
{
    bool writes = (stream->events & UV_WRITABLE) || !sk_list_empty(&stream->sending);
    return (short)((stream->events & UV_READABLE ? POLLIN : 0) | (writes ? POLLOUT : 0));
}

void sk_stream_ready(sk_stream *stream, short events)
{
    SK_ASSERT(!stream->streams->loop && stream->state != SK_STREAM_BROKEN);
    if (!events) return;
    on_poll(&stream->poll, 0, (events & ~POLLOUT ? UV_READABLE : 0) | (events & ~POLLIN ? UV_WRITABLE : 0));
    sk_streams_send(stream->streams);
    sk_streams_receive(stream->streams);
}

static bool begin(sk_stream *stream, sk_streams *streams, const sk_stream_ops *ops, int fd, enum sk_stream_state state)
{
    *stream = (sk_stream){.streams = streams, .ops = ops, .fd = fd, .state = (uint8_t)state};
    if (streams->loop && uv_poll_init(streams->loop, &stream->poll, fd)) {
        close(fd);
        return false;
    }
    stream->poll.data = stream;
    sk_list_init(&stream->reading);
    sk_list_init(&stream->sending);
    sk_list_init(&stream->offered);
    sk_list_init(&stream->expiring);
    want(stream);
    return true;
}

bool sk_stream_accept(sk_stream *stream, sk_streams *streams, const sk_stream_ops *ops, int fd)
{
    return begin(stream, streams, ops, fd, SK_STREAM_OPEN);
}

bool sk_stream_dial(sk_stream *stream, sk_streams *streams, const sk_stream_ops *ops, const sk_socket_address *to)
{
    int fd = sk_socket_connect(to);
    return fd >= 0 && begin(stream, streams, ops, fd, SK_STREAM_CONNECTING);
}

void sk_streams_open(sk_streams *streams, uv_loop_t *loop)
{
    *streams = (sk_streams){.loop = loop, .batch = sk_socket_batch_open(loop != NULL)};
    streams->inputs = sk_alloc(loop ? INPUTS_SIZE : SK_STREAM_READ_MAX);
    sk_list_init(&streams->reads);
    sk_list_init(&streams->sends);
    sk_list_init(&streams->offers);
    sk_list_init(&streams->deadlines);
    if (loop) uv_timer_init(loop, &streams->sweep);
    streams->sweep.data = streams;
}

void sk_streams_close(sk_streams *streams)
{
    SK_ASSERT(sk_list_empty(&streams->reads) && sk_list_empty(&streams->sends) && sk_list_empty(&streams->deadlines));
    if (streams->loop) uv_close((uv_handle_t *)&streams->sweep, NULL);
    sk_socket_batch_close(streams->batch);
    sk_free(streams->inputs);
}
