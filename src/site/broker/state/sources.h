// A *source* is a topic and a path in its payload. A series' key tells which sources a link could have stored in it.
//
//     link      MQTT LINK devices/+/# SERIES "" LEAF LABELS device topic
//     key       water_leak{device=a}
//     sources   {"water_leak":0} and {"water":{"leak":0}} on devices/a, and 0 on devices/a/water_leak
//
// Only those count for which readings.h spells that very key. The series' nesting tells which of them is real.
// This decides outcomes.
#ifndef SK_SITE_BROKER_STATE_SOURCES_H
#define SK_SITE_BROKER_STATE_SOURCES_H

#include "site/broker/state/readings.h"

typedef struct sk_source_search sk_source_search;
struct sk_source_search {
    const sk_keyspace *keyspace;
    sk_slice key;
    void (*visit)(sk_source_search *search, const sk_reading_source *source); // which is valid during the call
    uint64_t work;
};

// False: it is no link of the owner's to series of this space.
bool sk_source_link_get(const sk_keyspace *keyspace, uint64_t number, sk_slice *row, sk_readings_link *out);
bool sk_source_is_declared(const sk_keyspace *keyspace, sk_mqtt_routes routes); // Their topic has a declared reading.

void sk_sources_visit(sk_source_search *search, const sk_readings_link *link);
// Whether the link stores a value from this source under the search's key, if it gets the message.
bool sk_source_feeds(sk_source_search *search, const sk_readings_link *link, const sk_reading_source *source);
// The same for a real message, which leaves no doubt. `time_ms` gets the time of its sample, or 0 if it has no number.
bool sk_source_replay(sk_source_search *search, sk_readings_link link, const sk_mqtt_message *message,
                      uint64_t *time_ms);

#endif
