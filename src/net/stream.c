#include "net/stream.h"

#include <errno.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/error.h"
#include "net/endings.h"
#include "net/proxy.h"
#include "net/socket.h"

enum {
    SWEEP_MS = 500,
    NEXT_READ = 64 * 1024, // at least, once input is buffered
    LONG_READ = 128 * 1024,
    PREFIX_MAX = 16 * 1024, // buffered input up to this size is copied in front of the next read
    INPUTS_SIZE = 768 * 1024,
    SPARE_MAX = 64 * 1024, // unused capacity that an input buffer may keep
    OUT_KEEP = 4 * 1024,
    // Sent bytes are removed in steps of this size, so that a long remainder is rarely moved.
    CONSUME_MIN = 256 * 1024,
    ENCRYPT_MAX = 96 * 1024, // how far encryption may be ahead of the socket
    RECHECK_STEP = 2,
    SWEPT_MAX = 512, // closed at once, so that a crowd's deadline does not stall the loop
};

#define ENDING_MAX    (5 * SK_S)
#define LINGERING_MAX (1 * SK_S)
// How long a port's handshakes hold up a turn: a third of what the rest has taken since the last ones, within these.
#define SLICE_MIN (2 * SK_MS)
#define SLICE_MAX (10 * SK_MS)

_Static_assert(INPUTS_SIZE >= (int)SK_STREAM_READ_MAX && NEXT_READ <= (int)SK_STREAM_READ_MAX && PREFIX_MAX < NEXT_READ,
               "any read finds room");

static const char broke[] = "the connection broke";

typedef struct sk_stream_limits {
    sk_budget_entry entry;
    sk_stream *stream;
} sk_stream_limits;

static sk_stream *stream_of(const sk_budget_entry *entry)
{
    return SK_CONTAINER(entry, sk_stream_limits, entry)->stream;
}

static size_t encrypted_unsent(const sk_stream *stream)
{
    return stream->tls ? stream->tls->wire.size : 0;
}

// ---- Polling ----

static void on_poll(uv_poll_t *handle, int status, int events);

// Polls for what this stream can use now.
static void want(sk_stream *stream)
{
    if (stream->state == SK_STREAM_BROKEN) return;
    // Output that this turn will send has not met a full socket yet, and each change of `events` costs system calls.
    bool untried = !sk_list_empty(&stream->sending) && !(stream->events & UV_WRITABLE);
    bool blocked = (stream->out || encrypted_unsent(stream)) && !untried;
    int events = blocked || stream->state == SK_STREAM_CONNECTING ? UV_WRITABLE : 0;
    bool reads = stream->state == SK_STREAM_LINGERING || stream->state == SK_STREAM_HANDSHAKE;
    if (stream->state == SK_STREAM_OPEN) reads = !stream->ended && !(stream->ops->full && stream->ops->full(stream));
    const sk_budget_entry *entry = stream->limits ? &stream->limits->entry : NULL;
    if (entry && (entry->received >= SK_BUDGET_INPUT_MAX || !sk_list_empty(&entry->waiting))) reads = false;
    if (reads) events |= UV_READABLE;
    else if (stream->state == SK_STREAM_OPEN && stream->ops->hung_up && !stream->hung_up) events |= UV_DISCONNECT;
    else if (entry && !entry->received && stream->tls && stream->state == SK_STREAM_HANDSHAKE) events |= UV_DISCONNECT;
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
    sk_tls_session_close(stream->tls);
    stream->tls = NULL;
}

static void on_closed(uv_handle_t *handle)
{
    sk_stream *stream = handle->data;
    sk_stream_deinit(stream);
    stream->ops->closed(stream, stream->why);
}

void sk_stream_trust(sk_stream *stream)
{
    if (!stream->limits) return;
    sk_budget_remove(&stream->limits->entry);
    sk_free(stream->limits);
    stream->limits = NULL;
    want(stream);
}

// One attempt to send close_notify or an alert. Unsent data before it would have to go first, so then there is none.
static void end_tls(sk_stream *stream)
{
    sk_tls_session *tls = stream->tls;
    if (!tls || stream->state == SK_STREAM_LINGERING || (tls->wire.size && !tls->failure)) return;
    sk_tls_end(tls);
    if (tls->wire.size) (void)sk_socket_send(stream->fd, tls->wire.data, tls->wire.size);
    sk_buffer_clear(&tls->wire);
}

void sk_stream_cut(sk_stream *stream, const char *why)
{
    if (stream->state == SK_STREAM_BROKEN) return;
    end_tls(stream);
    stream->handshake_unfinished |=
        stream->state == SK_STREAM_HANDSHAKE && stream->tls && stream->limits && stream->limits->entry.received;
    stream->state = SK_STREAM_BROKEN;
    stream->tls_failed = stream->tls && stream->tls->failure;
    stream->why = stream->tls_failed ? stream->tls->failure : why;
    sk_stream_trust(stream);
    sk_list_remove(&stream->secured);
    stream->out = NULL;
    sk_list_remove(&stream->reading);
    sk_list_remove(&stream->sending);
    sk_list_remove(&stream->offered);
    sk_list_remove(&stream->expiring);
    if (stream->streams->loop) uv_close((uv_handle_t *)&stream->poll, on_closed);
    close(stream->fd);
    stream->fd = -1;
}

static void refuse(const sk_budget_entry *entry, enum sk_close_reason reason)
{
    sk_stream_cut(stream_of(entry), sk_budget_count(entry->budget, reason));
}

// Returns how many connections are left in it.
static uint32_t sweep_budget(sk_budget *budget, sk_ns now)
{
    bool crowded = sk_budget_is_crowded(budget);
    uint32_t before = budget->count;
    for (size_t i = 0; i < SK_BUDGET_SOURCES; i++) {
        sk_list *entries = &budget->sources[i].entries, *next;
        for (sk_list *at = entries->next; at != entries && before - budget->count < SWEPT_MAX; at = next) {
            next = at->next;
            const sk_budget_entry *entry = SK_CONTAINER(at, sk_budget_entry, link);
            if (entry->until <= now) refuse(entry, entry->timeout);
            else if (crowded && sk_budget_is_in_the_way(entry, now)) refuse(entry, SK_CLOSE_crowded);
        }
    }
    return budget->count;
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
    uint32_t limited = 0;
    for (sk_list *at = streams->budgets.next; at != &streams->budgets; at = at->next)
        limited += sweep_budget(SK_CONTAINER(at, sk_budget, link), now);
    if (!limited && sk_list_empty(&streams->deadlines)) uv_timer_stop(timer);
}

static void start_sweeping(sk_streams *streams)
{
    if (!uv_is_active((uv_handle_t *)&streams->sweep)) uv_timer_start(&streams->sweep, on_sweep, SWEEP_MS, SWEEP_MS);
}

void sk_stream_expire(sk_stream *stream, sk_ns within, const char *why)
{
    sk_streams *streams = stream->streams;
    sk_list_remove(&stream->expiring);
    if (!within || stream->state == SK_STREAM_BROKEN) return;
    stream->until = uv_hrtime() + within;
    stream->why = why;
    sk_list_push_back(&streams->deadlines, &stream->expiring);
    start_sweeping(streams);
}

static void linger(sk_stream *stream)
{
    end_tls(stream);
    stream->state = SK_STREAM_LINGERING;
    stream->out = NULL;
    sk_list_remove(&stream->sending);
    if (stream->ended || shutdown(stream->fd, SHUT_WR)) {
        sk_stream_cut(stream, broke);
        return;
    }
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
    stream->ended |= stream->ending != 0;
    stream->ending = 0;
    sk_list_remove(&stream->reading);
    sk_list_remove(&stream->offered);
    sk_buffer_deinit(&stream->in);
    if (stream->own.size < stream->written) stream->written = stream->own.size; // the owner discarded its output
    if (stream->own.size == stream->written && !encrypted_unsent(stream)) {
        linger(stream);
        return;
    }
    stream->out = &stream->own;
    queue(&stream->streams->sends, &stream->sending);
    sk_stream_expire(stream, ENDING_MAX, broke);
}

// ---- Sending ----

static size_t plain_unsent(const sk_stream *stream)
{
    return stream->out && stream->out->size > stream->written ? stream->out->size - stream->written : 0;
}

size_t sk_stream_unsent(const sk_stream *stream)
{
    return plain_unsent(stream) + encrypted_unsent(stream);
}

// What this stream sends next. False: it was cut.
static bool prepare_send(sk_stream *stream, sk_socket_operation *operation)
{
    size_t size = plain_unsent(stream);
    if (stream->limits && stream->out && stream->limits->entry.sent + stream->out->size > SK_BUDGET_OUTPUT_MAX) {
        refuse(&stream->limits->entry, SK_CLOSE_output);
        return false;
    }
    *operation = (sk_socket_operation){
        .fd = stream->fd, .bytes = size ? stream->out->data + stream->written : NULL, .size = size};
    sk_tls_session *tls = stream->tls;
    if (!tls) return true;
    if (size && !tls->wire.size) {
        if (size > ENCRYPT_MAX) size = ENCRYPT_MAX;
        if (!sk_tls_encrypt(tls, sk_slice_make(operation->bytes, size))) {
            sk_stream_cut(stream, broke);
            return false;
        }
        stream->written += size;
    }
    operation->bytes = tls->wire.data;
    operation->size = tls->wire.size;
    return true;
}

// Handles the result of a send.
static void sent(sk_stream *stream, ssize_t result)
{
    sk_buffer *out = stream->out;
    if (result == SK_EIO) {
        sk_stream_cut(stream, broke);
        return;
    }
    if (result > 0 && !stream->tls) stream->written += (size_t)result;
    else if (result > 0 && (size_t)result < stream->tls->wire.size)
        sk_buffer_consume(&stream->tls->wire, (size_t)result);
    else if (result > 0) sk_buffer_deinit(&stream->tls->wire);
    if (!out) {
        want(stream);
        return;
    }
    if (sk_stream_unsent(stream)) {
        if (stream->written >= CONSUME_MIN && stream->written >= out->size / 4) {
            sk_buffer_consume(out, stream->written);
            stream->written = 0;
        }
        want(stream);
        return;
    }
    if (stream->limits) stream->limits->entry.sent += out->size;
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
            if (prepare_send(stream, &list[count])) writers[count++] = stream;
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

// Sends what TLS has produced, outside the batch.
static void send_now(sk_stream *stream)
{
    SK_ASSERT(!stream->out);
    sent(stream, sk_socket_send(stream->fd, stream->tls->wire.data, stream->tls->wire.size));
}

// Returns how many of the bytes were taken, or SK_EAGAIN or SK_EIO.
static ssize_t write_some(sk_stream *stream, sk_slice bytes)
{
    if (!stream->tls) return sk_socket_send(stream->fd, bytes.data, bytes.size);
    size_t taken = 0;
    while (taken < bytes.size && !stream->tls->wire.size) {
        size_t size = bytes.size - taken < ENCRYPT_MAX ? bytes.size - taken : ENCRYPT_MAX;
        if (!sk_tls_encrypt(stream->tls, sk_slice_make(bytes.data + taken, size))) return SK_EIO;
        send_now(stream);
        if (stream->state == SK_STREAM_BROKEN) return SK_EIO;
        taken += size;
    }
    return (ssize_t)taken;
}

void sk_stream_write(sk_stream *stream, sk_slice bytes)
{
    if (stream->state != SK_STREAM_OPEN) return;
    SK_ASSERT(!stream->out || stream->out == &stream->own);
    size_t taken = 0;
    if (!stream->out) {
        ssize_t result = write_some(stream, bytes);
        if (result == SK_EIO) {
            sk_stream_cut(stream, broke);
            return;
        }
        if (result > 0) taken = (size_t)result;
        if (taken == bytes.size && !encrypted_unsent(stream)) return;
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

static void end_soon(sk_stream *stream, enum sk_ending how)
{
    if (sk_ending_waits(stream, how)) return;
    if (how == SK_ENDING_BROKE) sk_stream_cut(stream, broke);
    else on_end(stream);
}

typedef struct sk_read {
    sk_stream *stream;
    uint8_t *start; // in the shared buffer; NULL: the read appends to the stream's own
} sk_read;

static size_t read_size(const sk_stream *stream)
{
    return stream->in.size && stream->ops->first_read < NEXT_READ ? NEXT_READ : stream->ops->first_read;
}

// Where the next bytes of this stream go. False: nowhere for now.
static bool prepare_read(sk_stream *stream, uint8_t *room, sk_read *read, sk_socket_operation *operation)
{
    sk_buffer *in = &stream->in;
    *read = (sk_read){.stream = stream};
    *operation = (sk_socket_operation){.fd = stream->fd};
    if (in->size > PREFIX_MAX && stream->ops->may_grow && !stream->ops->may_grow(stream)) return false;
    if (stream->tls) {
        operation->bytes = room;
        operation->size = read_size(stream);
    } else if (in->size > PREFIX_MAX) {
        operation->bytes = sk_buffer_reserve(in, LONG_READ);
        operation->size = in->capacity - in->size;
    } else {
        if (in->size) memcpy(room, in->data, in->size);
        read->start = room;
        operation->bytes = room + in->size;
        operation->size = read_size(stream) - in->size;
    }
    size_t allowed = stream->limits ? SK_BUDGET_INPUT_MAX - stream->limits->entry.received : SIZE_MAX;
    if (operation->size > allowed) operation->size = allowed;
    return allowed > 0;
}

static void open_now(sk_stream *stream)
{
    stream->state = SK_STREAM_OPEN;
    if (stream->tls) queue(&stream->streams->checked, &stream->secured);
    if (stream->ops->opened) stream->ops->opened(stream);
    want(stream);
}

static void on_tls_failure(sk_stream *stream)
{
    if (stream->state == SK_STREAM_HANDSHAKE && stream->limits) {
        sk_budget_count(stream->limits->entry.budget, SK_CLOSE_handshake_failed);
        linger(stream); // so that the alert arrives
    } else {
        sk_stream_cut(stream, broke);
    }
}

static void decrypt(sk_stream *stream, sk_slice input)
{
    sk_tls_session *tls = stream->tls;
    sk_buffer *shared = &stream->streams->plain;
    size_t kept = stream->in.size;
    sk_buffer_clear(shared);
    // The second condition: it provokes alerts and does not read them.
    if (!sk_tls_decrypt(tls, input, kept ? &stream->in : shared) || tls->wire.size > 2 * ENCRYPT_MAX) {
        on_tls_failure(stream);
        return;
    }
    if (tls->ended) shutdown(stream->fd, SHUT_RD); // the next read finds the end, as without TLS
    if (tls->wire.size && !stream->out) send_now(stream);
    if (stream->state == SK_STREAM_HANDSHAKE && tls->established) open_now(stream);
    if (stream->state != SK_STREAM_OPEN) return;
    if (shared->size) offer_fresh(stream, shared->data, shared->size);
    else if (stream->in.size > kept) offer_kept(stream);
}

static void received(const sk_read *read, const sk_socket_operation *operation)
{
    sk_stream *stream = read->stream;
    ssize_t got = operation->result;
    if (stream->state == SK_STREAM_BROKEN) return;
    if (got == SK_EAGAIN) {
        // nothing came
    } else if (got == SK_EIO) {
        end_soon(stream, SK_ENDING_BROKE);
    } else if (got == 0 || (stream->tls && stream->tls->ended)) {
        end_soon(stream, SK_ENDING_CLOSED);
    } else if (stream->tls) {
        if (stream->state <= SK_STREAM_OPEN) decrypt(stream, sk_slice_make(operation->bytes, (size_t)got));
    } else if (stream->state == SK_STREAM_OPEN && read->start) {
        offer_fresh(stream, read->start, (size_t)(operation->bytes - read->start) + (size_t)got);
    } else if (stream->state == SK_STREAM_OPEN) {
        stream->in.size += (size_t)got;
        offer_kept(stream);
    }
    if (stream->limits && got > 0) {
        stream->limits->entry.received += (size_t)got;
        stream->limits->entry.served = stream->ops->serving && stream->ops->serving(stream);
        if (stream->state == SK_STREAM_OPEN)
            sk_budget_advance(&stream->limits->entry, SK_CLOSE_login_timeout, uv_hrtime());
    }
    want(stream);
}

static sk_ns processor_time(void)
{
    struct timespec used = {0};
    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &used);
    return (sk_ns)used.tv_sec * SK_S + (sk_ns)used.tv_nsec;
}

static void on_resume(uv_timer_t *timer)
{
    // Only there to wake the loop.
}

static void step_handshake(sk_stream *stream)
{
    sk_read read;
    sk_socket_operation operation;
    if (!stream->tls) {
        open_now(stream); // it has only waited for a place
    } else if (prepare_read(stream, stream->streams->inputs, &read, &operation)) {
        sk_socket_batch_receive(stream->streams->batch, &operation, 1);
        received(&read, &operation);
    }
}

static void run_slice(sk_budget *budget)
{
    sk_ns now = uv_hrtime(), slice = (now - budget->served_at) / 3;
    sk_ns end = now + (slice < SLICE_MIN ? SLICE_MIN : slice > SLICE_MAX ? SLICE_MAX : slice);
    for (const sk_budget_entry *entry; (entry = sk_budget_next(budget, now));) {
        sk_ns before = processor_time();
        step_handshake(stream_of(entry));
        sk_budget_charge(budget, processor_time() - before, now);
        budget->served_at = uv_hrtime();
        if (budget->served_at >= end) return;
    }
}

// Gives accepted handshakes their input, as far as each port's share of time allows.
static void run_handshakes(sk_streams *streams)
{
    bool waiting = false;
    for (sk_list *at = streams->budgets.next; at != &streams->budgets; at = at->next) {
        sk_budget *budget = SK_CONTAINER(at, sk_budget, link);
        if (budget->waiting_count) run_slice(budget);
        // A place needs no timer: it becomes free in a turn, and sk_streams_wait then asks for another.
        waiting = waiting || (budget->waiting_count && uv_hrtime() < budget->resume_at);
    }
    if (waiting) uv_timer_start(&streams->resume, on_resume, 1, 1);
    else if (streams->loop) uv_timer_stop(&streams->resume);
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
        if (stream->in.size || stream->owner_keeps_input) offer_kept(stream);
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
    run_handshakes(streams);
    offer_again(streams);
    enum sk_ending how;
    for (sk_stream *stream; (stream = sk_ending_next(streams, &how)); want(stream)) end_soon(stream, how);
}

bool sk_streams_wait(const sk_streams *streams)
{
    for (const sk_list *at = streams->budgets.next; at != &streams->budgets; at = at->next) {
        const sk_budget *budget = SK_CONTAINER(at, sk_budget, link);
        if (budget->waiting_count && sk_budget_is_due(budget, uv_hrtime())) return true;
    }
    return !sk_list_empty(&streams->endings) || !sk_list_empty(&streams->offers);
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
    if (!stream->tls) {
        open_now(stream);
        return;
    }
    stream->state = SK_STREAM_HANDSHAKE;
    decrypt(stream, (sk_slice){0});
    want(stream);
}

static void on_proxy_input(sk_stream *stream)
{
    sk_proxy_header header;
    enum sk_proxy_result result = sk_proxy_receive(stream->fd, &stream->in, &header);
    if (result == SK_PROXY_GONE) sk_stream_cut(stream, broke);
    if (result == SK_PROXY_BAD) {
        stream->proxy = SK_STREAM_PROXY_FAILED;
        refuse(&stream->limits->entry, SK_CLOSE_proxy_header);
    }
    if (result != SK_PROXY_DONE) return;
    stream->proxy = header.from_loopback ? SK_STREAM_DIRECT : SK_STREAM_PROXIED;
    if (!header.source.size) return;
    sk_budget_move(&stream->limits->entry, &header.source);
    stream->ops->proxied(stream, &header.source);
}

// An accepted stream has input during its handshake. The first byte shows whether it is TLS at all.
static void on_handshake_input(sk_stream *stream)
{
    sk_budget_entry *entry = &stream->limits->entry;
    uint8_t first = SK_TLS_FIRST_BYTE;
    ssize_t seen = entry->received ? 1 : recv(stream->fd, &first, 1, MSG_PEEK | MSG_DONTWAIT);
    if (seen != 1) {
        if (!seen || (errno != EAGAIN && errno != EINTR))
            sk_stream_cut(stream, seen ? broke : "it closed the connection");
        return;
    }
    if (first != SK_TLS_FIRST_BYTE && !stream->plain_allowed) {
        stream->handshake_unfinished = true;
        refuse(entry, SK_CLOSE_no_tls);
        return;
    }
    if (first != SK_TLS_FIRST_BYTE) {
        sk_tls_session_close(stream->tls);
        stream->tls = NULL;
    }
    sk_ns now = uv_hrtime();
    sk_budget_advance(entry, stream->tls ? SK_CLOSE_handshake_timeout : SK_CLOSE_login_timeout, now);
    if (!stream->tls && sk_budget_place(entry, now)) {
        open_now(stream);
        return;
    }
    sk_budget_wait(entry);
    want(stream);
}

static void on_poll(uv_poll_t *handle, int status, int events)
{
    sk_stream *stream = handle->data;
    if (stream->state == SK_STREAM_CONNECTING) {
        on_connected(stream);
    } else if (status < 0) {
        end_soon(stream, SK_ENDING_BROKE);
    } else if (stream->ending) {
        return;
    } else {
        if ((stream->out || encrypted_unsent(stream)) && (events & UV_WRITABLE))
            queue(&stream->streams->sends, &stream->sending);
        bool limited_handshake = stream->state == SK_STREAM_HANDSHAKE && stream->limits;
        if ((events & UV_READABLE) && stream->proxy == SK_STREAM_PROXY_AWAITED) on_proxy_input(stream);
        else if ((events & UV_READABLE) && limited_handshake) on_handshake_input(stream);
        else if (events & UV_READABLE) queue(&stream->streams->reads, &stream->reading);
    }
    if ((events & UV_DISCONNECT) && stream->state == SK_STREAM_HANDSHAKE) {
        sk_stream_cut(stream, "it gave up waiting"); // before its handshake has cost anything
    } else if (events & UV_DISCONNECT) {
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
    sk_list_init(&stream->secured);
    want(stream);
    return true;
}

bool sk_stream_accept(sk_stream *stream, sk_streams *streams, const sk_stream_ops *ops, int fd)
{
    return begin(stream, streams, ops, fd, SK_STREAM_OPEN);
}

bool sk_stream_adopt(sk_stream *stream, sk_streams *streams, const sk_stream_ops *ops, int fd)
{
    return begin(stream, streams, ops, fd, SK_STREAM_CONNECTING);
}

bool sk_stream_dial(sk_stream *stream, sk_streams *streams, const sk_stream_ops *ops, const sk_socket_address *to)
{
    int fd = sk_socket_connect(to);
    return fd >= 0 && begin(stream, streams, ops, fd, SK_STREAM_CONNECTING);
}

void sk_stream_limit(sk_stream *stream, sk_budget *budget, const sk_socket_address *from)
{
    SK_ASSERT(stream->state == SK_STREAM_OPEN && !stream->limits);
    const sk_budget_entry *victim = sk_budget_victim(budget, uv_hrtime());
    if (victim) refuse(victim, SK_CLOSE_crowded);
    stream->limits = sk_alloc(sizeof *stream->limits);
    stream->limits->stream = stream;
    sk_budget_add(budget, &stream->limits->entry, from, uv_hrtime());
    if (sk_list_empty(&budget->link)) sk_list_push_back(&stream->streams->budgets, &budget->link);
    start_sweeping(stream->streams);
}

void sk_stream_set_patience(sk_stream *stream, sk_ns patience)
{
    sk_budget_set_patience(&stream->limits->entry, patience);
}

bool sk_stream_close_queued(sk_budget *budget)
{
    const sk_budget_entry *spare = sk_budget_spare(budget);
    if (spare) refuse(spare, SK_CLOSE_crowded);
    return spare != NULL;
}

bool sk_stream_is_local(const sk_stream *stream)
{
    return stream->proxy == SK_STREAM_DIRECT && sk_socket_is_local(stream->fd);
}

void sk_stream_secure(sk_stream *stream, sk_tls_session *session)
{
    SK_ASSERT(!stream->tls && (stream->state == SK_STREAM_CONNECTING || stream->state == SK_STREAM_OPEN));
    stream->tls = session;
    if (stream->state == SK_STREAM_OPEN) stream->state = SK_STREAM_HANDSHAKE;
    want(stream);
}

// ---- All streams ----

void sk_streams_recheck_begin(sk_streams *streams)
{
    while (!sk_list_empty(&streams->checked)) queue(&streams->unchecked, streams->checked.next);
}

bool sk_streams_recheck_step(sk_streams *streams)
{
    for (int i = 0; i < RECHECK_STEP && !sk_list_empty(&streams->unchecked); i++) {
        sk_stream *stream = SK_CONTAINER(streams->unchecked.next, sk_stream, secured);
        queue(&streams->checked, &stream->secured);
        const char *why = sk_tls_recheck(stream->tls);
        if (why) sk_stream_cut(stream, why);
    }
    return !sk_list_empty(&streams->unchecked);
}

void sk_streams_open(sk_streams *streams, uv_loop_t *loop)
{
    *streams = (sk_streams){.loop = loop, .batch = sk_socket_batch_open(loop != NULL)};
    streams->inputs = sk_alloc(loop ? INPUTS_SIZE : SK_STREAM_READ_MAX);
    sk_list_init(&streams->reads);
    sk_list_init(&streams->sends);
    sk_list_init(&streams->offers);
    sk_list_init(&streams->endings);
    sk_list_init(&streams->deadlines);
    sk_list_init(&streams->budgets);
    sk_list_init(&streams->checked);
    sk_list_init(&streams->unchecked);
    if (!loop) return;
    uv_timer_init(loop, &streams->resume);
    uv_timer_init(loop, &streams->sweep);
    streams->sweep.data = streams;
}

void sk_streams_close(sk_streams *streams)
{
    SK_ASSERT(sk_list_empty(&streams->reads) && sk_list_empty(&streams->sends) && sk_list_empty(&streams->deadlines));
    if (streams->loop) uv_close((uv_handle_t *)&streams->sweep, NULL);
    if (streams->loop) uv_close((uv_handle_t *)&streams->resume, NULL);
    sk_buffer_deinit(&streams->plain);
    sk_socket_batch_close(streams->batch);
    sk_free(streams->inputs);
}
