// Arguments and replies that the stream commands share. Each sk_call_ function that returns false has replied the
// error.
#ifndef SK_REDIS_FAMILY_STREAM_CALL_H
#define SK_REDIS_FAMILY_STREAM_CALL_H

#include "redis/arguments.h"
#include "redis/keyspace/stream.h"

#define SK_ERR_STREAM_ID "ERR Invalid stream ID specified as stream command argument"

// "ms-sequence", or "ms" alone, which gets `sequence`.
bool sk_stream_id_parse(sk_slice text, uint64_t sequence, sk_stream_id *out);
bool sk_call_stream_id(sk_command_call *call, size_t index, sk_stream_id *out);
// Are all arguments from `index` on IDs?
bool sk_call_stream_ids(sk_command_call *call, size_t index);
// The first or the last ID of a range: also "-", "+", and "(" before an ID that is left out.
bool sk_call_stream_bound(sk_command_call *call, size_t index, bool last, sk_stream_id *out);
// May a new group or consumer have this name?
bool sk_call_stream_name(sk_command_call *call, size_t index);
// Checks the name of a consumer that is to get entries, and the room for them. Consumers may work in a full space, so
// that they can empty it, but not far beyond its limit.
bool sk_call_stream_consumer(sk_command_call *call, size_t index);

// The stream at argv[1] and its group argv[2].
bool sk_call_stream_group(sk_command_call *call, sk_branch **stream, sk_stream_group *group);
// For subcommands: the group argv[3] of the stream that was found at argv[2].
bool sk_call_stream_named_group(sk_command_call *call, const sk_branch *stream, sk_stream_group *group);
// Notes that a consumer has asked now, and whether it got entries. Creates it if needed.
void sk_call_stream_seen(sk_command_call *call, sk_branch *stream, sk_slice group, sk_slice consumer, bool active);
// Milliseconds since a wall time; never negative.
int64_t sk_call_stream_idle_ms(const sk_command_call *call, int64_t since_ms);

void sk_reply_stream_id(sk_reply *reply, sk_stream_id id);
void sk_reply_stream_entry(sk_reply *reply, sk_stream_id id, sk_slice fields);
// Each entry of a span of ENTRIES, without an array around them.
void sk_reply_stream_entries(sk_reply *reply, const sk_branch *stream, sk_stream_span span);

#endif
