// A TCP connection as bytes both ways. Clients' connections and links to other nodes are both made of one.
//
//     socket --> [ in ] --> receive        what the owner leaves of it comes again, with more behind it
//     socket <-- [ out ] <-- send, write   `drained` when all of it has gone
//
//     CONNECTING --connected--> OPEN --finish--> ENDING --all is sent--> LINGERING --it ended, or a second--> BROKEN
//                                |--------------------- cut, an error, a deadline ------------------------------^
//
// All streams of a loop are read together before a turn and written together after it, many with one system call
// (socket_batch.h).
//
// Invariants
//   - memory: an idle stream holds none but itself; what is kept of input grows with bytes that came, never with what somebody claims will come
//   - a stream that LINGERS reads and forgets, so that what was sent last is not lost in a reset
//   - BROKEN: its descriptor is closed; `closed` follows once, from the loop, and nothing is called after it
#ifndef SK_HOST_STREAM_H
#define SK_HOST_STREAM_H

#include <uv.h>
#include "base/bytes.h"
#include "base/list.h"
#include "base/time.h"
#include "net/address.h"
#include "net/socket_batch.h"

typedef struct sk_stream sk_stream;

// What the streams of one loop share.
typedef struct sk_streams {
    uv_loop_t *loop;
    sk_socket_batch *batch;
    uint8_t *inputs;      // where a batch of reads goes
    sk_list reads, sends; // what the next batches are for
    sk_list offers;       // to be offered their input again
    sk_list deadlines;
    uv_timer_t sweep; // while anybody has a deadline
} sk_streams;

// The owner's side. Only `receive` and `closed` must be there.
typedef struct sk_stream_ops {
    size_t first_read; // bytes of one read, while nothing is begun; what is longer comes in the next round
    void (*opened)(sk_stream *stream); // a dialled one is connected
    // All that came and was not taken yet; returns how much of it now is.
    size_t (*receive)(sk_stream *stream, sk_slice input);
    // it takes no more for now: TCP holds the other side back until it is offered again
    bool (*full)(const sk_stream *stream);
    bool (*may_grow)(sk_stream *stream); // by a long read behind what is begun and kept
    void (*drained)(sk_stream *stream);
    // The other side sends no more. Called again when something was taken or sent after that. Missing: the stream is
    // cut.
    void (*ended)(sk_stream *stream);
    void (*closed)(sk_stream *stream, const char *why);
} sk_stream_ops;

enum { SK_STREAM_READ_MAX = 64 * 1024 }; // of first_read
enum sk_stream_state { SK_STREAM_CONNECTING, SK_STREAM_OPEN, SK_STREAM_ENDING, SK_STREAM_LINGERING, SK_STREAM_BROKEN };

struct sk_stream {
    uv_poll_t poll;
    sk_streams *streams;
    const sk_stream_ops *ops;
    int fd;
    uint8_t state;  // enum sk_stream_state
    uint8_t events; // polled for
    bool ended;     // by the other side
    sk_buffer in;   // came and not taken
    sk_buffer *out; // what is being sent: the owner's buffer, or `own`; NULL: nothing
    sk_buffer own;
    size_t written;  // of *out
    const char *why; // it ended, or will when its deadline has passed
    sk_ns until;
    sk_list reading, sending, offered, expiring; // in the lists of sk_streams
};

void sk_streams_open(sk_streams *streams, uv_loop_t *loop);
void sk_streams_close(sk_streams *streams);      // all streams have been cut; the loop must run until it has let go
void sk_streams_receive(sk_streams *streams);    // before a turn
void sk_streams_send(sk_streams *streams);       // after it
bool sk_streams_wait(const sk_streams *streams); // somebody is to be offered input before the next turn

// Takes over `fd`. False: it cannot be polled and is closed; nothing will be called.
bool sk_stream_accept(sk_stream *stream, sk_streams *streams, const sk_stream_ops *ops, int fd);
bool sk_stream_dial(sk_stream *stream, sk_streams *streams, const sk_stream_ops *ops, const sk_socket_address *to);

// Sends *out with the others after the turn. It is the owner's, who may append to it until `drained` and touches
// nothing else of it.
void sk_stream_send(sk_stream *stream, sk_buffer *out);
// Sends at once what the socket takes and keeps a copy of the rest. A stream is used with `send` or with `write`.
void sk_stream_write(sk_stream *stream, sk_slice bytes);
size_t sk_stream_unsent(const sk_stream *stream); // bytes not yet given to the kernel

// `receive` is called again before the next turn, though nothing came.
void sk_stream_offer(sk_stream *stream);
// Cut then, for this reason (static text), unless told otherwise in time. 0: no deadline.
void sk_stream_expire(sk_stream *stream, sk_ns within, const char *why);

// Nothing more is received; *last, which may be what is being sent, is taken over and still goes out.
void sk_stream_finish(sk_stream *stream, sk_buffer *last);
// at once; `why` must outlive the stream. Harmless if it is BROKEN
void sk_stream_cut(sk_stream *stream, const char *why);

#endif
