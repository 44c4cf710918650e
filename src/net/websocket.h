// A server's side of WebSocket frames (RFC 6455, section 5), as a filter on a stream of bytes. No I/O.
//
// Messages have no meaning here: their payloads are joined, and come out as they arrive. So a frame's length is never
// a reason to allocate or to wait.
#ifndef SK_NET_WEBSOCKET_H
#define SK_NET_WEBSOCKET_H

#include "base/bytes.h"

enum sk_websocket_status { // section 7.4.1
    SK_WEBSOCKET_OPEN = 0,
    SK_WEBSOCKET_NORMAL = 1000,
    SK_WEBSOCKET_PROTOCOL_ERROR = 1002,
    SK_WEBSOCKET_NOT_BINARY = 1003,
};

// Begins zeroed.
typedef struct sk_websocket {
    enum sk_websocket_status status; // unless OPEN, the input has ended: close with this
    // private
    uint64_t left;   // of this frame's payload
    uint8_t mask[4]; // turned so that the first is for the next byte
    bool fragmented; // a message goes on in the next data frame
} sk_websocket;

// Appends the payload in `input` to `data`, and answers to pings to `answers`. Returns how much was consumed: all but an
// unfinished header or control frame.
size_t sk_websocket_read(sk_websocket *socket, sk_slice input, sk_buffer *data, sk_buffer *answers);

void sk_websocket_put_binary(sk_buffer *out, sk_slice payload);
void sk_websocket_put_close(sk_buffer *out, enum sk_websocket_status status);

#endif
