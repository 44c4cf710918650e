// A value that holds until it changes must end when an edit takes away the path that has fed its series, since no
// change would arrive any more. From level 6 on, and in the default space.
//
// An edit only plans a task, which names the former path. After a grace, in which the owner may put the path back, the
// task goes through the series in slices. It tells each that is *unfed* of a reading that is no number. The gap and
// the alarms are then those of a null, and the next sample ends them.
//
// A series is unfed if none of its sources (sources.h) in one field of the former path reaches it any more, or a SKIP
// names one of them, and the registry knows of nothing else that feeds it. If only some are lost, or a TAG may divert
// them, it is unfed if no link stores any retained message of its sources in it, and one of those is a *witness*: it has
// brought the newest sample, or has come since the edit and would have, and no other sample is near it. Any other doubt
// spares the value: a false null can bring a safe word, and lasts until the sensor's next change.
//
// A doubt leaves a *watch*, a task that ends the value once an heir (heirs.h) has had a reading that the series has not.
// It sleeps until any series is made, and polls while an heir exists. A series that gets a sample needs it no more.
#ifndef SK_SITE_BROKER_STATE_UNFED_H
#define SK_SITE_BROKER_STATE_UNFED_H

#include "site/broker/state/table.h"
#include "site/series/state/events.h"

// Call these before the edit. No argument may be borrowed from the broker's table.

void sk_unfed_plan_link(sk_mqtt_change *change, uint64_t link); // It changes or goes.
// The topic gets a declared reading, so links with OWN will leave it out.
void sk_unfed_plan_topic(sk_mqtt_change *change, sk_slice topic);
// A declared reading of this topic changes or goes. Without a `key`, it is the one for all that no other names.
void sk_unfed_plan_reading(sk_mqtt_change *change, sk_slice device, sk_slice topic, sk_slice key);

// Tells the series of a reading that is no number, even in a full space. False: a transaction has locked its key.
bool sk_unfed_end_value(sk_mqtt_change *change, sk_slice key);
void sk_unfed_hear(sk_keyspace *keyspace, const sk_series_event *event); // for sk_series_hooks
// It plans a new task for what is left.
void sk_unfed_run_task(sk_mqtt_change *change, sk_slice name, int64_t *budget);

#endif
