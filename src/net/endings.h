// When a switch fails, thousands of connections end at once, and closing a socket takes ten times as long as finding
// its end. So a turn handles only some. Those that wait stay polled, since that costs less than to stop it.
#ifndef SK_NET_ENDINGS_H
#define SK_NET_ENDINGS_H

#include "net/stream.h"

enum sk_ending { SK_ENDING_CLOSED = 1, SK_ENDING_BROKE };
enum { SK_ENDINGS_A_TURN = 512 };

// False: it is to be handled now.
static inline bool sk_ending_waits(sk_stream *stream, enum sk_ending how)
{
    sk_streams *streams = stream->streams;
    if (streams->ends++ < SK_ENDINGS_A_TURN || !streams->loop) return false;
    stream->ending = (uint8_t)how;
    sk_list_remove(&stream->reading);
    sk_list_push_back(&streams->endings, &stream->reading);
    return true;
}

// One that has waited, and that this turn has time for. NULL: none, and the next turn's count begins.
static inline sk_stream *sk_ending_next(sk_streams *streams, enum sk_ending *how)
{
    if (streams->ends >= SK_ENDINGS_A_TURN || sk_list_empty(&streams->endings)) {
        streams->ends = 0;
        return NULL;
    }
    sk_stream *stream = SK_CONTAINER(streams->endings.next, sk_stream, reading);
    sk_list_remove(&stream->reading);
    *how = stream->ending;
    stream->ending = 0;
    return stream;
}

#endif
