// MQTT over WebSocket: the filter between a port's stream and its client. No I/O.
//
//     stream --> the upgrade request, then frames --> `input` --> client
//     stream <-- `output` <-- one frame for each packet <-- client
#ifndef SK_HOST_FRAMING_H
#define SK_HOST_FRAMING_H

#include "host/http/message.h"
#include "net/websocket.h"

// Begins zeroed.
typedef struct sk_framing {
    sk_http_message request;
    bool upgraded;
    bool refused; // `output` says why
    sk_websocket socket;
    sk_buffer input, output;
} sk_framing;

// Returns how much was consumed. `origins` and `hosts` are as for sk_http_upgrade.
size_t sk_framing_read(sk_framing *framing, sk_slice bytes, const char *origins, const char *hosts);
// Moves the packets to `output`.
void sk_framing_write(sk_framing *framing, sk_buffer *packets);
// Appends the last frame to `output`, if there are frames at all.
void sk_framing_end(sk_framing *framing);
void sk_framing_deinit(sk_framing *framing);

#endif
