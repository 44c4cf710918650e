#include "host/link.h"

#include <stdio.h>

#include "base/alloc.h"
#include "base/log.h"
#include "net/socket.h"
#include "wire/codec.h"

enum { HELLO_FRAME_MAX = 256 + SK_MEMBER_TABLE_SIZE_MAX + SK_HELLO_LINEAGE_MAX };

_Static_assert(8 + 2 + 10 + 8 + 2 + 2 + 16 + 4 + 8 + 1 + SK_HELLO_ADDRESS_MAX + 8 + 8 + 2 + 2 +
                       SK_MEMBER_TABLE_SIZE_MAX + 2 + SK_HELLO_LINEAGE_MAX <=
                   HELLO_FRAME_MAX,
               "a hello fits");

static sk_link *link_of(sk_stream *stream)
{
    return SK_CONTAINER(stream, sk_link, stream);
}

void sk_link_cut(sk_link *link, const char *why)
{
    if (link->state == SK_LINK_CLOSED) return;
    link->state = SK_LINK_CLOSED;
    snprintf(link->why, sizeof link->why, "%s", why);
    sk_stream_cut(&link->stream, link->why);
}

static void on_closed(sk_stream *stream, const char *why)
{
    sk_link *link = link_of(stream);
    bool early = link->state == SK_LINK_GREETING && stream->ended;
    link->state = SK_LINK_CLOSED;
    link->setup->ops->closed(link, early ? "it closed the connection before its hello (its log says why)" : why);
    sk_free(link);
}

// ---- Sending ----

size_t sk_link_waiting(const sk_link *link)
{
    return sk_stream_unsent(&link->stream);
}

void sk_link_send(sk_link *link, sk_slice frames)
{
    if (link->state != SK_LINK_UP || frames.size == 0) return;
    size_t waiting = sk_link_waiting(link), most = link->setup->out_max;
    if (waiting && (frames.size > most || waiting > most - frames.size)) {
        sk_link_cut(link, "more waits for it than peer-output-max");
        return;
    }
    sk_stream_write(&link->stream, frames);
}

static void send_hello(sk_link *link)
{
    sk_buffer hello = {0};
    sk_hello_write(&hello, &link->own);
    sk_stream_write(&link->stream, sk_buffer_slice(&hello));
    sk_buffer_deinit(&hello);
}

// Sends the reason to the peer, so that its operator sees it too.
static void refuse(sk_link *link, const char *why)
{
    sk_buffer frame = {0};
    sk_frame_write(&frame, &(sk_frame){.kind = SK_FRAME_REFUSED, .payload = sk_slice_text(why)});
    sk_stream_write(&link->stream, sk_buffer_slice(&frame));
    sk_buffer_deinit(&frame);
    sk_link_cut(link, why);
}

// ---- Receiving ----

static void on_refused(sk_link *link, const sk_frame *frame)
{
    char text[SK_LINK_WHY_MAX - 16], why[SK_LINK_WHY_MAX];
    snprintf(why, sizeof why, "it refuses us: %s", sk_log_escape(text, sizeof text, frame->payload));
    sk_link_cut(link, why);
}

static void ask_owner(sk_link *link)
{
    link->held = false;
    const char *why = link->setup->ops->hello(link, &link->other);
    if (link->state == SK_LINK_CLOSED) return;
    if (why && *why) {
        refuse(link, why);
    } else if (why) {
        sk_link_cut(link, why);
    } else {
        link->state = SK_LINK_UP;
        if (link->held) return; // the hello's deadline still runs
        sk_stream_trust(&link->stream);
        sk_stream_expire(&link->stream, 0, NULL);
    }
}

static void on_hello(sk_link *link, const sk_frame *frame)
{
    sk_hello hello;
    int error = frame->kind == SK_FRAME_HELLO ? sk_hello_read(frame->payload, &hello) : SK_EPROTOCOL;
    if (!error && hello.feature_level < SK_LEVEL_6) link->own.lineage_size = 0; // it could not read that
    // Send our hello before checking theirs, so that both sides can log why the link fails.
    if (!link->dialled && error != SK_EPROTOCOL) send_hello(link);
    if (link->state == SK_LINK_CLOSED) return;
    if (error == SK_EVERSION) {
        sk_link_cut(link, hello.version > SK_WIRE_VERSION
                              ? "it speaks a newer version of the link format: update this node"
                              : "it speaks an older version of the link format: update that node");
    } else if (error) {
        sk_link_cut(link, "it is not a Skein node");
    } else {
        link->other = hello;
        ask_owner(link);
    }
}

static void on_frame(sk_link *link, const sk_frame *frame)
{
    link->proven = true;
    if (link->held) ask_owner(link);
    if (link->state == SK_LINK_UP) link->setup->ops->frame(link, frame);
}

// Each whole frame at the start of `input` is handed on; the link may be closed after it.
static size_t on_receive(sk_stream *stream, sk_slice input)
{
    sk_link *link = link_of(stream);
    size_t total = 0;
    while (link->state != SK_LINK_CLOSED) {
        sk_slice left = sk_slice_make(input.data + total, input.size - total);
        if (link->state == SK_LINK_GREETING && left.size >= 4 && sk_get_u32(left.data) > HELLO_FRAME_MAX) {
            sk_link_cut(link, "it is not a Skein node");
            break;
        }
        sk_frame frame;
        size_t used;
        int got = sk_frame_parse(left, &frame, &used);
        if (got == 0) break;
        if (got < 0) {
            const char *damaged = "a frame came damaged";
            sk_link_cut(link, link->state == SK_LINK_GREETING ? "it is not a Skein node"
                              : got == SK_ECORRUPT            ? damaged
                                                              : "what came is not a frame");
            break;
        }
        total += used;
        if (link->state == SK_LINK_GREETING) {
            on_hello(link, &frame);
        } else if (frame.kind == SK_FRAME_HELLO) {
            sk_link_cut(link, "a second hello came");
        } else if (frame.kind == SK_FRAME_REFUSED) {
            on_refused(link, &frame);
        } else {
            on_frame(link, &frame);
        }
    }
    return total;
}

// ---- Beginning ----

static void on_opened(sk_stream *stream)
{
    sk_link *link = link_of(stream);
    if (!link->dialled) return;
    link->state = SK_LINK_GREETING;
    // A long path takes longer, and the node ends a circuit that brings no link.
    if (!link->relayed) sk_stream_expire(stream, link->setup->hello_timeout_ms * SK_MS, "it sent no hello in time");
    send_hello(link);
}

static const sk_stream_ops stream_ops = {
    .first_read = SK_STREAM_READ_MAX,
    .opened = on_opened,
    .receive = on_receive,
    .closed = on_closed,
};

static sk_link *make_link(const sk_link_setup *setup, const sk_socket_address *other, const sk_hello *own,
                          enum sk_link_state state)
{
    sk_link *link = sk_alloc_zeroed(sizeof *link);
    *link = (sk_link){.setup = setup, .state = state, .dialled = state == SK_LINK_CONNECTING, .own = *own};
    sk_list_init(&link->siblings);
    sk_address_format(other, link->address);
    return link;
}

sk_link *sk_link_dial(const sk_link_setup *setup, const sk_socket_address *to, const sk_hello *own)
{
    sk_link *link = make_link(setup, to, own, SK_LINK_CONNECTING);
    if (!sk_stream_dial(&link->stream, setup->streams, &stream_ops, to)) {
        sk_free(link);
        return NULL;
    }
    sk_socket_tune_peer(link->stream.fd);
    sk_stream_expire(&link->stream, setup->connect_timeout_ms * SK_MS, "it does not answer");
    return link;
}

sk_link *sk_link_accepted(const sk_link_setup *setup, int fd, const sk_socket_address *from, const sk_hello *own)
{
    sk_socket_tune_peer(fd);
    sk_link *link = make_link(setup, from, own, SK_LINK_GREETING);
    if (!sk_stream_accept(&link->stream, setup->streams, &stream_ops, fd)) {
        sk_free(link);
        return NULL;
    }
    sk_stream_expire(&link->stream, setup->hello_timeout_ms * SK_MS, "it sent no hello in time");
    return link;
}

sk_link *sk_link_relayed(const sk_link_setup *setup, int fd, bool dials, const sk_hello *own)
{
    sk_link *link = make_link(setup, &(sk_socket_address){0}, own, dials ? SK_LINK_CONNECTING : SK_LINK_GREETING);
    link->relayed = true;
    snprintf(link->address, sizeof link->address, "relayed");
    if (!(dials ? sk_stream_adopt : sk_stream_accept)(&link->stream, setup->streams, &stream_ops, fd)) {
        sk_free(link);
        return NULL;
    }
    return link;
}
