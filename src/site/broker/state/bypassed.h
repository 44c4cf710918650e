// A value that holds until it changes is *bypassed* from a message on its topic that may have brought the change and could
// not reach its series, until the series' next sample. From level 6 on, and in the default space.
//
//     the value came as   the later message
//     {"leak":0}          {"leak":1,"t":}     is broken JSON
//     0                   {"value":1}         has another form, and makes a new series
//     {"leak":0}          1                   likewise
//
// A sensor may use both forms on one topic, so only the message that makes a series counts, unless the value has
// come just before it. Any of them may be a stray
// one, so the value does not end as an unfed one does (unfed.h). People are warned (server/report/promise_bypassed.h).
//
// The link's news of the message (link_health.h) give each such series a BYPASSED row. A sample ends it without any work,
// and the row's task removes it later.
#ifndef SK_SITE_BROKER_STATE_BYPASSED_H
#define SK_SITE_BROKER_STATE_BYPASSED_H

#include "site/broker/state/readings.h"
#include "site/series/state/series.h"

// For a message that is about to make a series. Whether its form bypasses a value.
bool sk_bypassed_by_form(const sk_readings_link *link, const sk_readings *readings, sk_slice topic, uint64_t *work);
void sk_bypassed_note(sk_mqtt_change *change, uint64_t link_id, sk_link_news news);
void sk_bypassed_run_task(sk_mqtt_change *change, sk_slice key);

// It borrows from the space.
typedef struct sk_bypassed_value {
    sk_slice key, topic;
    sk_series series;
    uint64_t since_ms; // when the first such message came
    bool is_garbled;   // else it had another form
} sk_bypassed_value;

bool sk_bypassed_is_full(const sk_keyspace *keyspace); // no further series gets a row
// From a zeroed one on, in the order of their keys. False: there are no more.
bool sk_bypassed_next(const sk_keyspace *keyspace, uint64_t now_ms, sk_bypassed_value *value);

#endif
