// A value that holds until it changes is only as good as the way by which the change would come. This answers whether a
// message may have brought that change without reaching the series. The value is then *bypassed* until the series' next
// sample. From level 6 on, and in the default space.
//
//     the value came as   the later message
//     {"leak":0}          {"leak":1,"t":}     is broken JSON
//     0                   {"state":"wet"}     has the other form
//     {"leak":0}          1                   likewise
//     {"leak":0}          {"water_leak":1}    lacks it, and has a *new field* that resembles it
//     in any form         in any form         would have changed it by a *former way*: a link or a declared reading
//                                             as it was before an edit
//
// JSON that merely omits a field bypasses nothing, and neither does a report of the device's own condition.
//
// A field is new if its series has no sample yet. It resembles a value with the same labels if both are 0 or 1, or if they
// are equal, and if its name is much the same or it is the message's only new field. It is taken for a further channel if
// such values have come one by one, so a device that sends its fields separately causes one false warning at most for each
// such kind.
//
// The message may be a stray one, so the value goes on holding, and people are warned (server/report/promise_bypassed.h).
// unfed.h does not wait for a message: it ends the values whose known way an edit has cut, and keeps the former way here
// for as long as any series could be missing a message.
//
// A message's origin asks first, and sends it through the log if it bypasses a value. Applying it gives the series a
// BYPASSED row. A sample ends that without any work, and the row's task removes it later. Replicas do not ask again about
// a message that its origin has found to concern no series.
#ifndef SK_SITE_BROKER_STATE_BYPASSED_H
#define SK_SITE_BROKER_STATE_BYPASSED_H

#include "site/broker/state/route.h"
#include "site/series/state/series.h"

// ---- Messages. `routes` are those of the topic ----

// False for nearly all messages. The answer then stands while `routes_version` does: a series that is made meanwhile is
// too new to be bypassed, except by broken JSON, for which this is always true.
// `is_usual`: the caller knows that its JSON is not broken and that all of its series exist, which saves reading it.
bool sk_bypassed_may_concern(const sk_keyspace *keyspace, const sk_mqtt_message *message, sk_mqtt_routes routes,
                             bool is_usual, uint64_t *work);
bool sk_bypassed_would_mark(const sk_keyspace *keyspace, const sk_mqtt_message *message, sk_mqtt_routes routes,
                            uint64_t now_ms);
// Call it before the links store the message, which is what its origin has seen.
void sk_bypassed_mark(sk_mqtt_change *change, const sk_mqtt_message *message, sk_mqtt_routes routes);
void sk_bypassed_run_task(sk_mqtt_change *change, sk_slice key);

// ---- Former ways ----

typedef struct sk_former_way {
    sk_slice link;  // its row; empty: it was a declared reading
    sk_slice topic; // not empty: only this topic has lost it
    sk_slice key;   // of the declared reading's series
} sk_former_way;

void sk_former_way_keep(sk_mqtt_change *change, const sk_former_way *way, uint64_t edited_ms);
uint64_t sk_former_way_edited_ms(const sk_keyspace *keyspace, const sk_former_way *way); // 0: it is not kept
void sk_former_way_forget(sk_mqtt_change *change, const sk_former_way *way);
bool sk_former_ways_exist(const sk_keyspace *keyspace);
// `edited_ms` is by the space's clock.
bool sk_was_read_since_edit(const sk_keyspace *keyspace, const sk_series *series, uint64_t edited_ms,
                            int64_t wall_offset_ms);
// Its link is gone, and something else has fed the series since. Its messages then mean nothing to that series.
bool sk_former_way_is_replaced(const sk_keyspace *keyspace, const sk_former_way *way, uint64_t edited_ms,
                               const sk_series *series);

// ---- Bypassed values ----

enum sk_bypass_cause { SK_BYPASS_FORM, SK_BYPASS_GARBLED, SK_BYPASS_EDIT, SK_BYPASS_RENAMED }; // stored

// It borrows from the space.
typedef struct sk_bypassed_value {
    sk_slice key, topic;
    sk_series series;
    uint64_t since_ms; // when the first such message came
    enum sk_bypass_cause cause;
} sk_bypassed_value;

bool sk_bypassed_is_full(const sk_keyspace *keyspace); // no further series gets a row, or no further link is kept
// From a zeroed one on, in the order of their keys. False: there are no more.
bool sk_bypassed_next(const sk_keyspace *keyspace, uint64_t now_ms, sk_bypassed_value *value);

#endif
