// The member `events` of a node's part of NODE REPORT: its latest log lines.
//
// Whoever logs a text decides by the field's name who sees it. `why`, `reason`, `error`, `found` and `command` are for
// all, so they must name no client, user, key or topic. Any other quoted field is only for those who may read all keys.
#ifndef SK_SERVER_REPORT_EVENTS_H
#define SK_SERVER_REPORT_EVENTS_H

#include "base/bytes.h"

// Appends a log line without what it says of clients: their ids, addresses, users, topics, series and scripts' texts.
// Each such field stays, with the value `hidden`.
void sk_event_append_public(sk_buffer *out, sk_slice line);
// Does that to all events of the part that ends `json`, and that begins at `start`. The part may be an older release's.
void sk_events_hide_names(sk_buffer *json, size_t start);

#endif
