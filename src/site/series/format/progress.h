// How far an uplink has come, as its claim (connectors/uplink/ingest.h) tells another Skein. Its times are the sender's.
#ifndef SK_SITE_SERIES_FORMAT_PROGRESS_H
#define SK_SITE_SERIES_FORMAT_PROGRESS_H

#include "base/words.h"
#include "wire/codec.h"

enum { SK_PROGRESS_NAME_MAX = 128 };

typedef struct sk_uplink_progress {
    sk_slice name;                   // with its space's prefix
    uint64_t complete_ms;            // no earlier sample waits; 0: it has yet to send its first
    uint64_t resent_from, resent_to; // of its last UPLINK RESEND, once that has arrived; else 0
} sk_uplink_progress;

// The receiver's owner is shown the name in a command, so it has nothing that a shell would read.
static inline bool sk_uplink_progress_takes_name(sk_slice name)
{
    return name.size <= SK_PROGRESS_NAME_MAX && sk_text_is_name(name, "-./:_");
}

static inline void sk_uplink_progress_write(sk_buffer *out, const sk_uplink_progress *progress)
{
    sk_write_sized(out, progress->name);
    sk_write_varint(out, progress->complete_ms);
    sk_write_varint(out, progress->resent_from);
    sk_write_varint(out, progress->resent_to);
}

// Borrows the bytes. False: they are malformed.
static inline bool sk_uplink_progress_read(sk_slice bytes, sk_uplink_progress *out)
{
    sk_reader reader = sk_reader_make(bytes);
    out->name = sk_read_sized(&reader);
    out->complete_ms = sk_read_varint(&reader);
    out->resent_from = sk_read_varint(&reader);
    out->resent_to = sk_read_varint(&reader);
    return sk_reader_done(&reader) && sk_uplink_progress_takes_name(out->name);
}

#endif
