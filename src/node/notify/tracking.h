// CLIENT TRACKING: tells clients when a key changes that they may have cached.
//
// A key is tracked from when its read arrives until it changes, under the name that the client used and whatever its
// database, as in Redis. Every node applies every write, so it needs no other node to tell its own clients.
//
// An invalidation must not overtake the reply that it outdates. So it waits for the replies that were open when it
// arose, and for the end of a transaction. Where this node cannot know of changes it says so: a key of a space without
// one order of writes is invalidated right after the reply, and all keys when the node loses its majority.
#ifndef SK_NODE_NOTIFY_TRACKING_H
#define SK_NODE_NOTIFY_TRACKING_H

#include "node/notify/subscribers.h"

enum { SK_TRACKING_PREFIXES_MAX = 256 };

typedef struct sk_tracking_mode {
    bool broadcast, opt_in, opt_out, no_loop;
    uint64_t redirect; // the id of the client that gets the messages; 0: this one
} sk_tracking_mode;

typedef struct sk_trackers {
    sk_clients *clients;
    sk_spaces *spaces;
    sk_list list, broadcast; // all; those that follow prefixes
    sk_list due;             // those with invalidations to send
    size_t count;
    uint64_t layout; // changes when names may stand for other keys
    bool cut_off;
    sk_buffer name, push; // scratch
} sk_trackers;

// The gate of a client, as long as it tracks.
typedef struct sk_tracker {
    sk_gate gate;
    sk_trackers *all;
    sk_client *client;
    sk_tracking_mode mode;
    sk_buffer prefixes; // sized, one after the other
    size_t prefix_count;
    uint64_t caching_slot; // of the request behind CLIENT CACHING
    bool redirect_broken;

    // Private.
    sk_list link, broadcast, due;
    sk_list presence, keys; // interests; the keys oldest first
    size_t key_bytes;
    sk_buffer news;      // for each invalidation: the first slot that it need not wait for, 0 or 1 and the sized key
    size_t last_news;    // where the last of them begins
    uint64_t after_exec; // no news before this slot
    bool queueing, caching_queued;
} sk_tracker;

void sk_trackers_init(sk_trackers *trackers, sk_clients *clients, sk_spaces *spaces);
void sk_trackers_deinit(sk_trackers *trackers); // after the clients

sk_tracker *sk_tracker_of(const sk_client *client); // NULL: it does not track
// Begins, or changes the mode. To end, remove the gate.
sk_tracker *sk_tracker_begin(sk_trackers *trackers, sk_client *client, sk_tracking_mode mode);
void sk_tracker_add_prefix(sk_tracker *tracker, sk_slice prefix);

void sk_trackers_notice(sk_trackers *trackers, const sk_space *space, const sk_notice *change);
void sk_trackers_turn(sk_trackers *trackers);
sk_ns sk_trackers_deadline(const sk_trackers *trackers);

#endif
