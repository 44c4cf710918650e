#include "node/observe/metric.h"

#include <inttypes.h>
#include <stdarg.h>
#include <stdio.h>
#include "base/assert.h"

enum { LABELS_SIZE_MAX = 256 };

size_t sk_durations_bucket(sk_ns took)
{
    uint64_t units = took ? (took - 1) >> SK_DURATION_FIRST_BITS : 0;
    size_t bucket = units ? 64 - (size_t)__builtin_clzll(units) : 0;
    return bucket < SK_DURATION_BUCKETS ? bucket : SK_DURATION_BUCKETS - 1;
}

void sk_durations_add(sk_durations *durations, sk_ns took)
{
    durations->counts[sk_durations_bucket(took)]++;
    durations->sum += took;
}

sk_ns sk_durations_mean(const sk_durations *durations)
{
    uint64_t count = 0;
    for (size_t i = 0; i < SK_DURATION_BUCKETS; i++) count += durations->counts[i];
    return count ? durations->sum / count : 0;
}

static void append_billionths(sk_buffer *out, uint64_t value)
{
    sk_buffer_printf(out, "%" PRIu64 ".%09" PRIu64, value / SK_S, value % SK_S);
    while (out->data[out->size - 1] == '0') out->size--;
    if (out->data[out->size - 1] == '.') out->size--;
}

static void append_sample(const sk_metric *metric, const char *suffix, const char *labels, uint64_t value,
                          bool billionths)
{
    if (*labels) sk_buffer_printf(metric->out, "%s%s{%s} ", metric->name, suffix, labels);
    else sk_buffer_printf(metric->out, "%s%s ", metric->name, suffix);
    if (billionths) append_billionths(metric->out, value);
    else sk_buffer_printf(metric->out, "%" PRIu64, value);
    sk_buffer_append_byte(metric->out, '\n');
}

static sk_metric begin(sk_buffer *out, const char *name, const char *type, const char *help)
{
    sk_buffer_printf(out, "# HELP %s %s\n# TYPE %s %s\n", name, help, name, type);
    bool billionths = strstr(name, "_seconds") || strstr(name, "_ratio") || strstr(name, "_joules");
    return (sk_metric){.out = out, .name = name, .billionths = billionths};
}

sk_metric sk_metric_begin(sk_buffer *out, const char *name, const char *help)
{
    return begin(out, name, strstr(name, "_total") ? "counter" : "gauge", help);
}

void sk_metric_sample(const sk_metric *metric, uint64_t value, const char *labels, ...)
{
    char text[LABELS_SIZE_MAX];
    va_list list;
    va_start(list, labels);
    int size = vsnprintf(text, sizeof text, labels, list);
    va_end(list);
    SK_ASSERT(size < LABELS_SIZE_MAX);
    append_sample(metric, "", text, value, metric->billionths);
}

void sk_metric_single(sk_buffer *out, const char *name, uint64_t value, const char *help)
{
    sk_metric metric = sk_metric_begin(out, name, help);
    append_sample(&metric, "", "", value, metric.billionths);
}

sk_metric sk_metric_begin_histogram(sk_buffer *out, const char *name, const char *help)
{
    return begin(out, name, "histogram", help);
}

void sk_metric_durations(const sk_metric *metric, const sk_durations *durations, const char *labels)
{
    uint64_t count = 0;
    for (size_t i = 0; i < SK_DURATION_BUCKETS; i++) {
        count += durations->counts[i];
        sk_buffer_printf(metric->out, "%s_bucket{%s%sle=\"", metric->name, labels, *labels ? "," : "");
        if (i + 1 < SK_DURATION_BUCKETS) append_billionths(metric->out, (uint64_t)1 << (SK_DURATION_FIRST_BITS + i));
        else sk_buffer_append_text(metric->out, "+Inf");
        sk_buffer_printf(metric->out, "\"} %" PRIu64 "\n", count);
    }
    append_sample(metric, "_sum", labels, durations->sum, true);
    append_sample(metric, "_count", labels, count, false);
}
