// What one link writes for one message: a stream's entry, or samples. Between nodes they travel as an XADD or a TS.INGEST.
// Every way to a link's space makes and applies it here.
#ifndef SK_SITE_BROKER_STATE_LINK_WRITE_H
#define SK_SITE_BROKER_STATE_LINK_WRITE_H

#include "site/broker/state/link_health.h"
#include "site/broker/state/link_options.h"
#include "site/series/format/batch.h"

typedef struct sk_link_write {
    sk_mqtt_route_name link; // its row
    uint64_t bound;          // that row's number: MAXLEN or RETENTION
    size_t prefix_size;      // of its space
    sk_slice topic, payload;
    sk_slice account; // of the message, or its caller
    uint64_t time_ms; // for readings that bring none
    sk_batch_timing timing;
    unsigned level;
    const sk_keyspace *keyspace; // a copy of its space, or NULL; see sk_readings_link
    bool may_be_blind;           // the cluster is at level 6, though a write that has waited is read at level 4
    const sk_keyspace *home;     // the default space, which knows the devices, or NULL
    const uint64_t *publisher;   // of the message. NULL: the write has waited, and was not left out before that
    sk_link_present present;
} sk_link_write;

bool sk_link_leaves_out(const sk_link_write *write); // by its option OWN

static inline bool sk_link_is_foreign(enum sk_mqtt_route_kind kind)
{
    return kind == SK_MQTT_ROUTE_FOREIGN || kind == SK_MQTT_ROUTE_FOREIGN_SERIES;
}

static inline bool sk_link_writes(enum sk_mqtt_route_kind kind)
{
    return kind == SK_MQTT_ROUTE_STREAM || sk_link_is_foreign(kind) || sk_link_makes_series(kind);
}

bool sk_mqtt_routes_write(sk_mqtt_routes routes); // one of them does
// Each linked stream gets a copy of a message. False: together they are too large for a node to hold on their way.
bool sk_link_copies_fit(const sk_keyspace *keyspace, const sk_mqtt_message *message);

typedef struct sk_link_made {
    sk_link_news news; // about the payload
    bool is_whole;     // see sk_readings
    bool is_untimed;   // its samples have `time_ms`
    uint64_t work;
    bool has_samples; // or tells a series that exists of a reading that is no number
    bool is_null;     // it has no samples, and says only null
    bool may_create;  // some key has no series yet; only sk_link_write_make sets it
} sk_link_made;

// Replaces `command`. That is empty if the message holds no reading.
sk_link_made sk_link_write_make(const sk_link_write *write, sk_buffer *command);

// These letters are in replies.
enum sk_link_outcome {
    SK_LINK_WRITTEN = 'w',
    SK_LINK_REFUSED = 'r', // for what the message holds, such as a time beyond retention: no later try would do better
    // Obstacles: nothing has been written, and a later try may work.
    SK_LINK_LOCKED = 'l',
    SK_LINK_FULL = 'f',
    SK_LINK_WRONG_TYPE = 't',
    SK_LINK_UNAVAILABLE = 'u', // except that this one may have been written
};

static inline bool sk_link_is_obstacle(enum sk_link_outcome outcome)
{
    return outcome != SK_LINK_WRITTEN && outcome != SK_LINK_REFUSED;
}

enum sk_link_outcome sk_link_outcome_of(sk_slice reply);        // to the command, in RESP2
sk_slice sk_link_obstacle_reply(enum sk_link_outcome obstacle); // and back

// A lock or a wrong type; else WRITTEN.
enum sk_link_outcome sk_link_write_check(const sk_keyspace *keyspace, sk_slice command);

// These write in the space that applies the entry. Samples go straight to site/series/state/append.h. Of the context they
// take the wall offset, the level, `admitted` and `within_share`. Unless the outcome is WRITTEN, `reply` says why.

typedef struct sk_link_done {
    sk_link_made made;
    bool was_tried; // else the message holds no reading
    enum sk_link_outcome outcome;
} sk_link_done;

// A message of this entry. No command is spelt for its samples.
sk_link_done sk_link_write_now(sk_keyspace *keyspace, const sk_command_context *context, const sk_link_write *write,
                               sk_buffer *reply);
// What sk_link_write_make has made on some node.
enum sk_link_outcome sk_link_write_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice command,
                                         sk_buffer *reply);
// The arguments of a TS.INGEST.
enum sk_link_outcome sk_link_append(sk_keyspace *keyspace, const sk_command_context *context, size_t argc,
                                    const sk_slice *argv, sk_buffer *reply);

#endif
