// The numbers of spooled messages that links and the extension have had ahead of the subscribers (moved.h). Level 6.
//
// Each range of a run's numbers is a row. A single mark would not do, since a node that moves for another may lack some
// of its messages. Nor would a few ranges: each write that a full space refuses leaves a gap, and a range is needed
// until the subscribers have caught up.
#ifndef SK_SITE_BROKER_STATE_AHEAD_H
#define SK_SITE_BROKER_STATE_AHEAD_H

#include "site/broker/state/table.h"

bool sk_mqtt_ahead_has(const sk_keyspace *keyspace, uint64_t run, uint64_t number);
void sk_mqtt_ahead_add(sk_mqtt_change *change, uint64_t run, uint64_t first, uint64_t last); // `first` is above 0
void sk_mqtt_ahead_forget(sk_mqtt_change *change, uint64_t run, uint64_t through); // the ranges that end by then

#endif
