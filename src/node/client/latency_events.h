// Things that took longer than latency-monitor-threshold, for LATENCY. Each second keeps its longest.
#ifndef SK_NODE_CLIENT_LATENCY_EVENTS_H
#define SK_NODE_CLIENT_LATENCY_EVENTS_H

#include <stdbool.h>
#include <stddef.h>
#include "base/time.h"

enum sk_latency_kind { SK_LATENCY_COMMAND, SK_LATENCY_FAST_COMMAND, SK_LATENCY_FSYNC, SK_LATENCY_EVENTS };
enum { SK_LATENCY_SAMPLES_MAX = 160 };

typedef struct sk_latency_sample {
    sk_ns at, took;
} sk_latency_sample;

typedef struct sk_latency_series {
    sk_ns longest; // ever
    size_t count;
    sk_latency_sample samples[SK_LATENCY_SAMPLES_MAX]; // the oldest first
} sk_latency_series;

typedef struct sk_latency_events {
    sk_ns threshold;                              // 0: off
    sk_ns last_sync;                              // the duration of the log's latest sync, to tell it from the next
    sk_latency_series *series[SK_LATENCY_EVENTS]; // NULL: no sample
} sk_latency_events;

void sk_latency_events_add(sk_latency_events *events, enum sk_latency_kind kind, sk_ns now, sk_ns took);
bool sk_latency_events_reset(sk_latency_events *events, enum sk_latency_kind kind); // false: it had no sample
void sk_latency_events_deinit(sk_latency_events *events);

static inline void sk_latency_event(sk_latency_events *events, enum sk_latency_kind kind, sk_ns now, sk_ns took)
{
    if (events->threshold && took >= events->threshold) sk_latency_events_add(events, kind, now, took);
}

#endif
