// XREAD of the change feed. `name` and `id` are indexes of arguments.
#ifndef SK_REDIS_FAMILY_FEED_H
#define SK_REDIS_FAMILY_FEED_H

#include "redis/keyspace/feed.h"

// Can the feed be read from this position without a gap? If not, the error has been replied.
bool sk_call_feed_check(sk_command_call *call, size_t id);
// Replies the array of entries behind the position: about `count`, since revisions are never split. False: there are
// none, and nothing was replied.
bool sk_call_feed_read(sk_command_call *call, size_t name, size_t id, uint64_t count);

#endif
