// A buffered TCP connection, under the daemon's ports, src/client and the load generator.
//
//     socket --> [ in ] --> receive        unconsumed bytes are offered again when more arrive
//     socket <-- [ out ] <-- send, write   `drained` is called when all is sent
//
//     CONNECTING --connected--> OPEN --finish--> ENDING --all is sent--> LINGERING --it ended, or a second--> BROKEN
//                                |--------------------- cut, an error, a deadline ------------------------------^
//
// With TLS, HANDSHAKE comes before OPEN, and the owner sees only plain text. It is also where an accepted stream waits
// for a proxy's header, and for a place in its port's budget.
//
// All streams of a loop are read together before a turn and written together after it, many with one system call
// (socket_batch.h). A program without a libuv loop polls the descriptor itself: see the end of this file.
//
// Invariants
//   - an idle stream has no buffers; input memory grows with the bytes received, never with a claimed length
//   - a LINGERING stream discards its input, so that a reset does not destroy its last output
//   - a BROKEN stream's descriptor is closed; `closed` is called once, from the loop, and is the last callback
#ifndef SK_NET_STREAM_H
#define SK_NET_STREAM_H

#include <uv.h>
#include "base/bytes.h"
#include "base/list.h"
#include "base/time.h"
#include "net/address.h"
#include "net/budget.h"
#include "net/socket_batch.h"
#include "tls/session.h"

typedef struct sk_stream sk_stream;

// What the streams of one loop share.
typedef struct sk_streams {
    uv_loop_t *loop; // NULL: the owner polls
    sk_socket_batch *batch;
    uint8_t *inputs;      // where a batch of reads goes
    sk_list reads, sends; // streams in the next batches
    sk_list offers;       // to be offered their input again
    sk_list endings;      // the other side has gone, with so many others that they are closed in slices
    uint32_t ends;        // found since the last turn (endings.h)
    sk_list deadlines;
    uv_timer_t sweep; // runs while any stream has a deadline
    sk_list budgets;
    uv_timer_t resume;          // runs while handshakes wait for their budget
    sk_buffer plain;            // where input is decrypted to
    sk_list checked, unchecked; // streams with TLS: see sk_streams_recheck_begin
} sk_streams;

// The owner's callbacks. Only `receive` and `closed` are required.
typedef struct sk_stream_ops {
    size_t first_read;                 // size of a read when no input is buffered
    void (*opened)(sk_stream *stream); // it was CONNECTING or in its HANDSHAKE, and is OPEN now
    // Gets all unconsumed input and returns how much of it was consumed.
    size_t (*receive)(sk_stream *stream, sk_slice input);
    // True pauses reading until sk_stream_offer.
    bool (*full)(const sk_stream *stream);
    bool (*may_grow)(sk_stream *stream); // whether a long read may extend the buffered input
    void (*drained)(sk_stream *stream);
    // End of input. Called again after each later consume or send. If NULL, the stream is cut.
    void (*ended)(sk_stream *stream);
    // Optional. The other side has closed its end; unlike `ended`, this comes even while input waits unread.
    void (*hung_up)(sk_stream *stream);
    // For a stream under a budget: whether it has sent its login, and waits for the owner.
    bool (*serving)(const sk_stream *stream);
    void (*proxied)(sk_stream *stream, const sk_socket_address *from); // a proxy's header has named its source
    void (*closed)(sk_stream *stream, const char *why);
} sk_stream_ops;

enum { SK_STREAM_READ_MAX = 192 * 1024 }; // of first_read
enum sk_stream_state {
    SK_STREAM_CONNECTING,
    SK_STREAM_HANDSHAKE,
    SK_STREAM_OPEN,
    SK_STREAM_ENDING,
    SK_STREAM_LINGERING,
    SK_STREAM_BROKEN
};

enum sk_stream_proxy {
    SK_STREAM_DIRECT, // or through a proxy, from the proxy's own machine
    SK_STREAM_PROXY_AWAITED,
    SK_STREAM_PROXY_FAILED,
    SK_STREAM_PROXIED,
};

struct sk_stream {
    uv_poll_t poll;
    sk_streams *streams;
    const sk_stream_ops *ops;
    int fd;
    uint8_t state;  // enum sk_stream_state
    uint8_t events; // polled for
    uint8_t proxy;  // enum sk_stream_proxy
    bool ended;     // by the other side
    bool hung_up;
    uint8_t ending;                  // not 0: `reading` is in streams->endings
    bool tls_failed;                 // that is why it is BROKEN
    bool handshake_unfinished;       // accepted, and BROKEN after its first bytes, before TLS was established
    bool plain_allowed;              // an accepted stream that does not begin like TLS goes on without it
    bool owner_keeps_input;          // so sk_stream_offer calls `receive` even if `in` is empty
    sk_tls_session *tls;             // NULL: plain
    struct sk_stream_limits *limits; // NULL: trusted
    sk_buffer in;                    // unconsumed input
    sk_buffer *out;                  // what is being sent: the owner's buffer, or `own`; NULL: nothing
    sk_buffer own;
    size_t written;  // of *out
    const char *why; // the reason for closing, now or at the deadline
    sk_ns until;
    sk_list reading, sending, offered, expiring, secured; // in the lists of sk_streams
};

void sk_streams_open(sk_streams *streams, uv_loop_t *loop);
void sk_streams_close(sk_streams *streams);      // cut all streams first, and run the loop afterwards
void sk_streams_receive(sk_streams *streams);    // before a turn
void sk_streams_send(sk_streams *streams);       // after it
bool sk_streams_wait(const sk_streams *streams); // whether a sk_stream_offer or a handshake is pending

// Takes over `fd`. False: it cannot be polled and is closed; nothing will be called.
bool sk_stream_accept(sk_stream *stream, sk_streams *streams, const sk_stream_ops *ops, int fd);
// Likewise, for the side that would have dialled: `opened` is called, and TLS begins here.
bool sk_stream_adopt(sk_stream *stream, sk_streams *streams, const sk_stream_ops *ops, int fd);
// False: errno says why, and nothing will be called.
bool sk_stream_dial(sk_stream *stream, sk_streams *streams, const sk_stream_ops *ops, const sk_socket_address *to);

// Right after accept: the budget applies until sk_stream_trust. It must outlive the sk_streams.
void sk_stream_limit(sk_stream *stream, sk_budget *budget, const sk_socket_address *from);
void sk_stream_trust(sk_stream *stream);                        // harmless if it is trusted already
void sk_stream_set_patience(sk_stream *stream, sk_ns patience); // right after limit: see sk_budget_entry
bool sk_stream_close_queued(sk_budget *budget);   // one that waits for a place there, to make room. False: none does
bool sk_stream_is_local(const sk_stream *stream); // an accepted one: whether it comes from this machine
// Right after dial or limit. Takes over the session. With NULL and `plain_allowed`, an accepted stream is opened once it
// has input and a place. Then set `proxy` if it must begin with a header of the PROXY protocol.
void sk_stream_secure(sk_stream *stream, sk_tls_session *session);
// Cuts the streams whose certificate is no longer valid. Each step checks a few, and returns whether more are left.
void sk_streams_recheck_begin(sk_streams *streams);
bool sk_streams_recheck_step(sk_streams *streams);

// Sends *out in the batch after the turn. Until `drained`, the owner may only append to it.
void sk_stream_send(sk_stream *stream, sk_buffer *out);
// Sends at once what the socket takes and keeps a copy of the rest. A stream is used with `send` or with `write`.
void sk_stream_write(sk_stream *stream, sk_slice bytes);
size_t sk_stream_unsent(const sk_stream *stream); // bytes not yet given to the kernel

// `receive` is called again before the next turn, though nothing came.
void sk_stream_offer(sk_stream *stream);
// Sets a deadline at which the stream is cut for the reason `why` (static text). 0 clears it.
void sk_stream_expire(sk_stream *stream, sk_ns within, const char *why);

// Stops receiving, takes over *last (which may be the buffer being sent), sends it and closes.
void sk_stream_finish(sk_stream *stream, sk_buffer *last);
// Closes at once. `why` must outlive the stream. Harmless if it is BROKEN.
void sk_stream_cut(sk_stream *stream, const char *why);

// ---- Without a loop: one stream for each sk_streams, no deadlines, and no `closed` ----

short sk_stream_events(const sk_stream *stream);       // for poll(2) on stream->fd
void sk_stream_ready(sk_stream *stream, short events); // takes poll's result, then sends and receives
void sk_stream_deinit(sk_stream *stream);              // once it is BROKEN

#endif
