// The links that a logged message follows, from level 4 on. A write that cannot be done within its entry waits in a row:
//
//     its key is locked, or has the wrong type, or the space is full     a later entry does it
//     it is for another space                                            the leader sends it (site/broker/node/waiting.h)
//
// The writes to one stream, or to the series of one name, form a *queue* and keep their order. Series of this space
// have a second one, for messages that no origin has admitted. A row has all that its write needs, so it outlives its
// link. Only if it meets an obstacle after that is it dropped.
//
// A lock ends by itself, but the other obstacles last until somebody acts. From level 6 on, a row of that second queue
// which has met one of those is *stuck*, and nothing waits behind it. Only the first stuck row is tried again. When it
// has gone, none counts as stuck, so all are tried once more, in order and before any new message.
//
//     STUCK     queue -> the sequence of its last stuck row; all rows before that are stuck too
//     WAITING   queue, sequence -> varints: time, flags; sized: the link's row, the topic; the payload
//     TOTALS    "reserve" -> the bytes of the rows in the reserve, if there are any
//               a hash of queue, link and topic -> the sequence of their last row in the reserve
//
// The rows' quota is a quarter of memory-max. From three quarters of it on, a queue that has more than a small share
// refuses those who can be told so (sk_mqtt_waiting_refuses); the rest is for the other queues, and for spools. What has
// been or will be acknowledged is never dropped for room. From level 6 on there is one exception: above the
// whole quota, such a queue gives up rows that meet a wrong type: its oldest, or new ones if the first waits for room.
//
// Nobody can be refused for a will or a message of the registry. From level 6 on, those then wait in the *reserve*, a
// further quarter of the quota. It does not count towards that, so they hold up no spool and push out no other row.
// The will of a cut-off connection needs no reserve, since its spool keeps it until there is room.
#ifndef SK_SITE_BROKER_STATE_WAITING_H
#define SK_SITE_BROKER_STATE_WAITING_H

#include "site/broker/state/distinct_time.h"

#define SK_MQTT_QUEUE_FOREIGN ((uint32_t)1 << 31) // set in the queues for other spaces

uint32_t sk_mqtt_queue_of(sk_mqtt_route_name link); // that of admitted messages

typedef struct sk_mqtt_waiting {
    uint32_t queue;
    uint64_t sequence;
    bool admitted;
    uint64_t reserve_bytes; // 0: it is not in the reserve
    uint64_t topic_id;      // if it is: that hash
    sk_distinct_time distinct;
    sk_link_write write; // borrows from the table
} sk_mqtt_waiting;

// The first of this queue behind the sequence, and the first of the first queue from `from` on.
bool sk_mqtt_waiting_after(const sk_keyspace *keyspace, uint32_t queue, uint64_t sequence, sk_mqtt_waiting *out);
bool sk_mqtt_waiting_first(const sk_keyspace *keyspace, uint64_t from, sk_mqtt_waiting *out);
bool sk_mqtt_link_exists(const sk_keyspace *keyspace, sk_mqtt_route_name link);
bool sk_mqtt_waiting_is_full(const sk_keyspace *keyspace, const sk_mqtt_totals *totals);

enum sk_mqtt_admission {
    SK_MQTT_UNCHECKED,
    SK_MQTT_CHECKED, // its origin refuses it for an obstacle of its own, so it will not join the stuck rows
    SK_MQTT_ADMITTED,
};

// Room is short, and a link of this topic has a part in that.
bool sk_mqtt_waiting_refuses(const sk_keyspace *keyspace, const sk_mqtt_totals *totals, sk_slice topic,
                             enum sk_mqtt_admission admission);
// The quota is exceeded, and this spooled message cannot be written at once. Even a queue within its share must not
// get it: one move could take it beyond that, and the log would drop rows for an excess that another link has caused.
bool sk_mqtt_waiting_holds(const sk_keyspace *keyspace, const sk_mqtt_totals *totals, const sk_mqtt_message *message);

void sk_mqtt_follow_link(sk_mqtt_change *change, const sk_mqtt_route *route, const sk_mqtt_message *message,
                         bool is_spooled);
bool sk_mqtt_waiting_is_due(const sk_keyspace *keyspace);    // a write to this space could be done now
bool sk_mqtt_waiting_is_locked(const sk_keyspace *keyspace); // the first of some queue waits for a lock
bool sk_mqtt_waiting_has_own(const sk_keyspace *keyspace);
void sk_mqtt_waiting_work(sk_mqtt_change *change, int64_t *budget); // does those
void sk_mqtt_waiting_written(sk_mqtt_change *change, uint64_t queue,
                             uint64_t sequence); // in another space, up to there
void sk_mqtt_waiting_check(const sk_keyspace *keyspace);

#endif
