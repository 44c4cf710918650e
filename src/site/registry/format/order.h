// An *order* is one desired value of one set-point, and what has become of it (docs/manual/orders.md). The registry keeps
// it, and a connector tells the registry what it sees. Below level 5 the connector keeps it, by the same rules.
//
//     given -> writing -> delivered -> confirmed -> overridden
//       | ^------'|^---------'------------'
//     expired   failed
//
// Invariants
//   O1  Only a *permit* allows a write, and only one: that is a revision of the order with the writer's ticket.
//   O2  An event counts only for the revision that its sender has seen. So a machine that is behind changes nothing.
//   O3  No event changes an order that is overridden, failed or expired.
//   O4  A point that is written once gets a second permit only if the first write has surely had no effect.
//   O5  An order whose point has *moved*, to another line, unit or address, gets no permit until a reading has shown its
//       value there. So it goes on if that is the same device, and starts no other. One that was written once and is now
//       to be held counts as moved too.
#ifndef SK_SITE_REGISTRY_FORMAT_ORDER_H
#define SK_SITE_REGISTRY_FORMAT_ORDER_H

#include "base/bytes.h"

// A connector reports {"$orders":{"points":{NAME:ORDER,...}}} to declare a device's set-points, and
// {"$orders":{"point":NAME,...}} for an event. The registry answers with {NAME:ORDER} on the device's topic `orders`.
#define SK_ORDERS_REPORT "{\"$orders\":"
#define SK_ORDERS_PROBE  "$skein/orders" // a device may read this topic if the registry keeps orders

// All these numbers are stored, or decide outcomes.
enum sk_order_mode { SK_ORDER_HOLD, SK_ORDER_ONCE, SK_ORDER_REFRESH, SK_ORDER_MODES };

enum sk_order_state {
    SK_ORDER_NONE,
    SK_ORDER_GIVEN,
    SK_ORDER_WRITING, // a permit is out, and nobody knows yet what came of it
    SK_ORDER_DELIVERED,
    SK_ORDER_CONFIRMED,
    SK_ORDER_OVERRIDDEN,
    SK_ORDER_FAILED,
    SK_ORDER_EXPIRED,
    SK_ORDER_STATES
};

enum sk_order_news {
    SK_ORDER_HOLDS,   // the device shows the value
    SK_ORDER_LACKS,   // it does not; this asks for a permit
    SK_ORDER_DUE,     // its watchdog needs the value again; so does this
    SK_ORDER_TAKEN,   // it has acknowledged the write
    SK_ORDER_BUSY,    // the write is to be repeated later
    SK_ORDER_REFUSED, // by the device
    SK_ORDER_INVALID, // the point cannot have the value
    SK_ORDER_NEWS_COUNT
};

enum {
    SK_ORDER_TRIES_MAX = 3,         // writes in a row that the device refuses, or does not keep
    SK_ORDER_DELAYS_MAX = 150,      // in a row: five minutes, which a drive's start does not take
    SK_ORDER_BUDGET = 5,            // write-backs a day by default; an EEPROM's 100,000 writes then last 50 years
    SK_ORDER_ONCE_WITHIN_S = 600,   // by default; whoever gave the order has probably left by then
    SK_ORDER_CONFLICT_MS = 3600000, // for which a write-back is an alarm
    SK_ORDER_BUDGET_MS = 86400000,
};

enum { SK_ORDER_VALUE_SIZE = 48, SK_ORDER_TEXT_SIZE = 160 };

// What the map says of a set-point.
typedef struct sk_order_terms {
    enum sk_order_mode mode;
    uint64_t budget;    // of write-backs
    uint64_t within_ms; // in which an order must be delivered; 0: any time
    // Numbers as text. Values lie whole steps from `zero`; a float has no step.
    char low[SK_ORDER_VALUE_SIZE], high[SK_ORDER_VALUE_SIZE], step[SK_ORDER_VALUE_SIZE], zero[SK_ORDER_VALUE_SIZE];
    uint64_t is_bit;
    uint64_t target; // a hash of where it is written, from level 6 on; 0: not known
} sk_order_terms;

// Times are by the clock of whoever keeps it.
typedef struct sk_device_order {
    sk_order_terms terms;
    enum sk_order_state state;
    char value[SK_ORDER_VALUE_SIZE]; // sk_order_value
    char why[SK_ORDER_TEXT_SIZE];    // the value is not there; may be empty
    uint64_t revision, ticket;
    uint64_t given_ms, expires_ms; // 0: it does not expire
    uint64_t writes, tries, delays;
    uint64_t write_backs, budget_ends_ms, conflict_ends_ms;
    uint64_t is_inherited; // its value was desired before the point was known, or has been put back
    uint64_t is_waiting;   // it comes from a backup, and the owner has not released it
    uint64_t has_moved;    // O5, from level 6 on
    // Of a switch (site/registry/state/switches.h).
    uint64_t look_ms, sent_ms; // when its series is looked at next, or 0; and when the command went out
    uint64_t seen_ms;          // the time of the last sample that was looked at
    uint64_t former;           // a mark of the value before the command; 0: there was none
    uint64_t is_spent;         // the command is not sent again, as when there has been another value since
    // Of an output (site/registry/state/outputs.h), from level 6 on.
    uint64_t is_wished;  // by a rule
    uint64_t is_overdue; // it counts as failed while it is under way
    uint64_t stamp;      // of a switch's series when a rule's command went out (site/series/state/stamps.h); 0: none
    uint64_t stopped_ms; // a person's last stop, unless a start has been ordered since. It outlasts the order
    uint64_t started_ms; // likewise a person's last start at the site, unless anything else has been ordered since
} sk_device_order;

typedef struct sk_order_event {
    enum sk_order_news news;
    uint64_t revision, ticket;
    uint64_t target; // by its sender's map; 0: not known
    char why[SK_ORDER_TEXT_SIZE];
} sk_order_event;

const char *sk_order_state_name(enum sk_order_state state);
const char *sk_order_mode_name(enum sk_order_mode mode);

static inline bool sk_order_is_live(const sk_device_order *order)
{
    return order->state >= SK_ORDER_GIVEN && order->state <= SK_ORDER_CONFIRMED && !order->is_waiting;
}

static inline bool sk_order_is_under_way(const sk_device_order *order)
{
    return sk_order_is_live(order) && order->state <= SK_ORDER_WRITING;
}

// A number, true or false as it is; "?" for any other JSON value; empty for none.
sk_slice sk_order_value(sk_slice json);
// Reads such a value. False: the point cannot have it, and `why` says so.
bool sk_order_check(const sk_order_terms *terms, const char *value, double *number, char why[SK_ORDER_TEXT_SIZE]);

// ---- Its life. After true, the keeper gives the order a revision that it has never had ----

bool sk_order_give(sk_device_order *order, sk_slice json, uint64_t now_ms); // none withdraws it
// For a value that is desired although nobody has just asked for it. Ends the waiting.
bool sk_order_inherit(sk_device_order *order, sk_slice json, uint64_t now_ms);
void sk_order_move(sk_device_order *order);     // O5
void sk_order_withhold(sk_device_order *order); // ends one whose value was desired while nothing could write it
bool sk_order_hear(sk_device_order *order, const sk_order_event *event, uint64_t now_ms);
bool sk_order_advance(sk_device_order *order, uint64_t now_ms);
uint64_t sk_order_deadline(const sk_device_order *order); // for that; 0: none

// ---- As JSON. The readers take any value of base/json_read.h ----

void sk_order_write(sk_buffer *out, const sk_device_order *order);
sk_device_order sk_order_read(sk_slice json);
void sk_order_event_write(sk_buffer *out, const char *point, const sk_order_event *event); // the whole report
sk_order_event sk_order_event_read(sk_slice json);

#endif
