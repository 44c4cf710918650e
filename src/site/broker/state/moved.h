// Steps that bring messages of mergeable spaces into the log (site/broker/node/spool.h, site/broker/node/restate_retained.h).
//
// A node that dies or is detached during a move cannot know whether its entry counted, so the messages are moved
// again. From level 4 on each has an *origin*: a node, one run of that node, and a number that counts up in the run.
// The node's MOVED row lists the ranges of numbers that the log has had, and a repeat is void. The row keeps the ranges
// that grew last; forgetting one can cause a repeat, but no loss.
//
// From level 6 on a message may come in two halves. While slow subscribers hold a spool up, AHEAD steps bring its
// messages to links and to the extension. The log remembers those (ahead.h), and their ordinary steps do only the rest.
#ifndef SK_SITE_BROKER_STATE_MOVED_H
#define SK_SITE_BROKER_STATE_MOVED_H

#include "site/broker/state/table.h"

enum { SK_MQTT_MOVED_RANGES = 32 }; // it decides outcomes

// The `name` of a MERGED step, whose `second` is the number.
typedef struct sk_mqtt_origin {
    uint64_t node, run;
    uint64_t skipped; // numbers just below this one, whose messages nobody wanted
    sk_slice will;    // its source, if the message is a will (late_will.h). Release 0.5.0 ignores and omits it
} sk_mqtt_origin;

void sk_mqtt_origin_write(sk_buffer *out, const sk_mqtt_origin *origin);
bool sk_mqtt_origin_read(sk_slice bytes, sk_mqtt_origin *out); // borrows from them

// MERGED, LONE or RESTATE.
void sk_mqtt_take_moved(sk_mqtt_change *change, uint64_t attachment, const sk_mqtt_record *step);
void sk_mqtt_take_ahead(sk_mqtt_change *change, uint64_t attachment, const sk_mqtt_record *step);
// Whether links and the extension have had the message, by either step.
bool sk_mqtt_links_have_had(const sk_keyspace *keyspace, const sk_mqtt_origin *origin, uint64_t number);

#endif
