#include "node/client/latency_events.h"

#include <string.h>
#include "base/alloc.h"

void sk_latency_events_add(sk_latency_events *events, enum sk_latency_kind kind, sk_ns now, sk_ns took)
{
    if (!events->series[kind]) events->series[kind] = sk_alloc_zeroed(sizeof(sk_latency_series));
    sk_latency_series *series = events->series[kind];
    if (!series->count || now - series->samples[series->count - 1].at >= SK_S) {
        if (series->count == SK_LATENCY_SAMPLES_MAX)
            memmove(series->samples, series->samples + 1, --series->count * sizeof *series->samples);
        series->samples[series->count++] = (sk_latency_sample){.at = now};
    }
    sk_latency_sample *last = &series->samples[series->count - 1];
    if (took > last->took) last->took = took;
    if (took > series->longest) series->longest = took;
}

bool sk_latency_events_reset(sk_latency_events *events, enum sk_latency_kind kind)
{
    bool had = events->series[kind] != NULL;
    sk_free(events->series[kind]);
    events->series[kind] = NULL;
    return had;
}

void sk_latency_events_deinit(sk_latency_events *events)
{
    for (size_t i = 0; i < SK_LATENCY_EVENTS; i++) sk_free(events->series[i]);
}
