// A value that holds until it changes must end when an edit takes away the path that has fed its series, since no
// change would arrive any more. From level 6 on, and in the default space.
//
// An edit only plans a task, which names the former path. After a grace, in which the owner may put the path back, the
// task goes through the series in slices. It tells each that is *unfed* of a reading that is no number. The gap and
// the alarms are then those of a null, and the next sample ends them.
//
// A series is unfed if its source (sources.h) may no longer reach it, and the registry knows of nothing else that feeds
// it. The answer is sure but in two cases: a series has recorded no nesting or several, so that any of its sources may
// bring the next change, or a new TAG changes the key if the messages have that field. Then the value ends, since an
// unknown value raises an alarm and a false one does not. A retained message spares it, if it came with the newest sample
// and a present link would store it in the series. That does not hold for a sensor with two forms.
//
// Neither its nesting nor a retained message spares a value whose link has lost LEAF, or the topic on which it could come
// bare. A sensor may send its state in JSON and each change bare, on a topic that it has not used yet.
//
// A value that stays, or that a later sample renews, may still miss a form that its sensor has not sent yet. So the edit
// also leaves the former way to bypassed.h, which judges by the messages that come. The task looks again each month, and
// forgets that way once no series could miss any of them.
#ifndef SK_SITE_BROKER_STATE_UNFED_H
#define SK_SITE_BROKER_STATE_UNFED_H

#include "site/broker/state/table.h"

// Call these before the edit. No argument may be borrowed from the broker's table.

void sk_unfed_plan_link(sk_mqtt_change *change, uint64_t link); // It changes or goes.
// The topic gets a declared reading, so links with OWN will leave it out.
void sk_unfed_plan_topic(sk_mqtt_change *change, sk_slice topic);
// A declared reading of this topic changes or goes. Without a `key`, it is the one for all that no other names.
void sk_unfed_plan_reading(sk_mqtt_change *change, sk_slice device, sk_slice topic, sk_slice key);

// Tells the series of a reading that is no number, even in a full space. False: a transaction has locked its key.
bool sk_unfed_end_value(sk_mqtt_change *change, sk_slice key);
// It plans a new task for what is left.
void sk_unfed_run_task(sk_mqtt_change *change, sk_slice name, int64_t *budget);

#endif
