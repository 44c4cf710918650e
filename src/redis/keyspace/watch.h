// WATCH, as part of the replicated state: it holds over leader changes, snapshots and writes through other nodes.
//
// A WATCH is an entry. It draws a ticket from a counter and leaves a mark for each key that has no valid one:
//
//     hash of the key -> the ticket that made the mark, and whether the key existed then
//
// Writing a key removes its mark. Deleting, flushing and expiry need not: the key no longer exists, which the mark
// shows, and making it again is a write. So a key is unchanged since ticket T exactly if it has a mark that is no newer
// than T and still right about the key's existence.
//
// Nobody reports the end of a watch. Marks are kept in two generations instead, and the older is dropped when the newer
// has SK_WATCH_GENERATION marks. A lost mark, like two keys with one hash, aborts a transaction without need.
#ifndef SK_REDIS_KEYSPACE_WATCH_H
#define SK_REDIS_KEYSPACE_WATCH_H

#include "redis/keyspace/data.h"

enum { SK_WATCH_GENERATION = 32768 }; // decides outcomes: never changes

uint64_t sk_watch_begin(sk_keyspace *keyspace, const sk_slice *keys, size_t count); // returns the ticket
bool sk_watch_holds(const sk_keyspace *keyspace, const sk_slice *keys, size_t count, uint64_t ticket);
void sk_watch_touch(sk_keyspace *keyspace, sk_slice key); // the key is being written

#endif
