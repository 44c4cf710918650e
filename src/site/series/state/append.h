// The one way by which readings get into the series of an ordered space. Links and the registry call it. Modbus, HTTP
// and imports send TS.INGEST, which calls it too.
//
// Each series is found by its handle (handle.h), which its events bring to rules and uplinks. What all samples do to one
// row, such as an uplink's depth, is written once at the end (`settle` in events.h).
#ifndef SK_SITE_SERIES_STATE_APPEND_H
#define SK_SITE_SERIES_STATE_APPEND_H

#include "redis/keyspace/data.h"
#include "redis/request.h"

enum sk_appended {
    SK_APPENDED_ALL,
    SK_APPENDED_NOT_ALL, // Some batches were refused for their contents or their keys.
    SK_APPENDED_NO_ROOM, // Some batches were refused because the space is full.
    SK_APPENDED_UNKNOWN, // Nothing was stored: a batch is malformed, or needs a later level.
};

// Within an entry, so the context `is_part`. `ingest` has the keys and batches (batch.h) as a TS.INGEST has them.
// Unless all was stored, `why` gets what that command would reply, for those who tell people.
enum sk_appended sk_series_append(sk_keyspace *keyspace, const sk_command_context *context, const sk_request *ingest,
                                  sk_buffer *why);

// Appends between these calls write shared rows only once. No command of rules or uplinks may run meanwhile, and
// the key space must not be forked. False: this has begun already, and the caller must not end it.
bool sk_appends_begin(sk_keyspace *keyspace);
void sk_appends_end(sk_keyspace *keyspace); // This may be called early, or twice.

#endif
