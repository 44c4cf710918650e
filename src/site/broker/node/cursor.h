// Reads a session's backlog from the replicated state, in order, a message at a time. It merges the session's own queue
// with those of its filters, and holds only the next row of each. The table may change between any two calls.
#ifndef SK_SITE_BROKER_NODE_CURSOR_H
#define SK_SITE_BROKER_NODE_CURSOR_H

#include "site/broker/state/table.h"

typedef struct sk_mqtt_cursor {
    uint64_t sequence; // of the message that it stands at; 0: it is at its end
    sk_buffer options; // of the subscriptions that list that message
    uint64_t until;    // the last sequence that it reads
    sk_buffer heads;   // a heap: the next row of each queue that has one
} sk_mqtt_cursor;

// At the first message above `after`. It costs a few lookups for each subscription.
sk_mqtt_cursor *sk_mqtt_cursor_open(const sk_keyspace *keyspace, uint64_t session, uint64_t after, uint64_t until);
// Moves on to the first message above `after`, unless it is there already.
void sk_mqtt_cursor_pass(sk_mqtt_cursor *cursor, const sk_keyspace *keyspace, uint64_t after);
void sk_mqtt_cursor_close(sk_mqtt_cursor *cursor); // NULL is allowed

static inline size_t sk_mqtt_cursor_memory(const sk_mqtt_cursor *cursor)
{
    return cursor ? sizeof *cursor + cursor->options.capacity + cursor->heads.capacity : 0;
}

#endif
