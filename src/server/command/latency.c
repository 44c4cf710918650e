// SLOWLOG and LATENCY.
#include "server/command/family.h"

#include <inttypes.h>
#include <stdio.h>
#include "node/members/wall.h"
#include "resp/number.h"
#include "redis/table.h"

static void reply_unix_time(sk_node_call *call, sk_ns at)
{
    uint64_t wall_ms = sk_wall_own_ms(&call->node->members), ago_ms = (call->node->env.now - at) / SK_MS;
    sk_reply_integer(&call->reply, wall_ms > ago_ms ? (int64_t)((wall_ms - ago_ms) / 1000) : 0);
}

// ---- SLOWLOG ----

// Only the command's name, without arguments: "config|get" as two words.
static void reply_command(sk_reply *reply, const char *name)
{
    const char *bar = strchr(name, '|');
    sk_reply_array(reply, bar ? 2 : 1);
    sk_reply_bulk(reply, sk_slice_make(name, bar ? (size_t)(bar - name) : strlen(name)));
    if (bar) sk_reply_text(reply, bar + 1);
}

void sk_node_run_slowlog_get(sk_node_call *call)
{
    int64_t count = 10;
    if (call->argc > 3) {
        sk_reply_errorf(&call->reply,
                        "ERR unknown subcommand or wrong number of arguments for '%.*s'. Try SLOWLOG HELP.",
                        SK_CALL_TEXT(call->argv[1]));
        return;
    }
    if (call->argc == 3 && (!sk_number_parse(call->argv[2], &count) || count < -1)) {
        sk_reply_error(&call->reply, "ERR count should be greater than or equal to -1");
        return;
    }
    const sk_ring *entries = &call->node->clients.slow_log.entries;
    size_t shown = count < 0 || (uint64_t)count > entries->count ? entries->count : (size_t)count;
    sk_reply_array(&call->reply, shown);
    for (size_t i = 0; i < shown; i++) {
        const sk_slow_entry *at = sk_ring_at(entries, entries->count - 1 - i);
        sk_reply_array(&call->reply, 6);
        sk_reply_integer(&call->reply, (int64_t)at->id);
        reply_unix_time(call, at->ended);
        sk_reply_integer(&call->reply, (int64_t)(at->took / SK_US));
        reply_command(&call->reply, at->command->name);
        sk_reply_text(&call->reply, at->address);
        sk_reply_text(&call->reply, at->name);
    }
}

void sk_node_run_slowlog_len(sk_node_call *call)
{
    sk_reply_integer(&call->reply, (int64_t)call->node->clients.slow_log.entries.count);
}

void sk_node_run_slowlog_reset(sk_node_call *call)
{
    sk_slow_log_shorten(&call->node->clients.slow_log, 0);
    sk_reply_simple(&call->reply, "OK");
}

// ---- LATENCY ----

// Cumulative call counts at powers of two of microseconds. Buckets that add nothing are left out.
static void reply_histogram(sk_reply *reply, const sk_command *row, const sk_command_counts *counts)
{
    uint64_t ends[SK_LATENCY_BUCKETS], totals[SK_LATENCY_BUCKETS], seen = 0;
    size_t count = 0;
    for (size_t i = 0; i < SK_LATENCY_BUCKETS; i++) {
        seen += counts->latency[i];
        bool last = i < 4 || i % 4 == 3; // of its power of two
        if (!last || seen == (count ? totals[count - 1] : 0)) continue;
        ends[count] = sk_latency_bucket_end(i) / SK_US;
        totals[count++] = seen;
    }
    sk_reply_text(reply, row->name);
    sk_reply_map(reply, 2);
    sk_reply_text(reply, "calls");
    sk_reply_integer(reply, (int64_t)counts->calls);
    sk_reply_text(reply, "histogram_usec");
    sk_reply_map(reply, count);
    for (size_t i = 0; i < count; i++) {
        sk_reply_integer(reply, (int64_t)ends[i]);
        sk_reply_integer(reply, (int64_t)totals[i]);
    }
}

// True if the request names the row or its container, or names nothing.
static bool is_asked_for(const sk_node_call *call, const sk_command *row)
{
    const char *bar = strchr(row->name, '|');
    char container[SK_COMMAND_NAME_MAX + 1];
    snprintf(container, sizeof container, "%.*s", bar ? (int)(bar - row->name) : 0, row->name);
    for (size_t i = 2; i < call->argc; i++) {
        if (sk_slice_equal_nocase(call->argv[i], row->name) || (bar && sk_slice_equal_nocase(call->argv[i], container)))
            return true;
    }
    return call->argc == 2;
}

static const sk_command_counts *shown_counts(const sk_node_call *call, const sk_command *row)
{
    const sk_command_counts *counts = sk_statistics_of(&call->node->clients.statistics, row);
    return counts && counts->calls && is_asked_for(call, row) ? counts : NULL;
}

void sk_node_run_latency_histogram(sk_node_call *call)
{
    if (sk_call_too_many(call, 2)) return;
    size_t shown = 0;
    const sk_command_table *table = call->node->commands;
    for (size_t i = 0; i < sk_row_count(table); i++) shown += shown_counts(call, sk_row_at(table, i)) != NULL;
    sk_reply_map(&call->reply, shown);
    for (size_t i = 0; i < sk_row_count(table); i++) {
        const sk_command_counts *counts = shown_counts(call, sk_row_at(table, i));
        if (counts) reply_histogram(&call->reply, counts->command, counts);
    }
}

// ---- Latency events ----

static const struct {
    const char *name, *advice;
} events[SK_LATENCY_EVENTS] = {
    [SK_LATENCY_COMMAND] = {"command", "SLOWLOG GET shows which requests were slow."},
    [SK_LATENCY_FAST_COMMAND] = {"fast-command", "These wait for a disk or a leader: NODE STATUS has the round trips."},
    [SK_LATENCY_FSYNC] = {"fsync", "This node's disk is slow: skein doctor measures it."},
};

// NULL: there is no such event, or it has not happened.
static const sk_latency_series *series_named(const sk_node_call *call, sk_slice name)
{
    for (size_t i = 0; i < SK_LATENCY_EVENTS; i++) {
        if (sk_slice_equal_nocase(name, events[i].name)) return call->node->clients.latency.series[i];
    }
    return NULL;
}

static void reply_sample(sk_node_call *call, const sk_latency_sample *sample)
{
    reply_unix_time(call, sample->at);
    sk_reply_integer(&call->reply, (int64_t)(sample->took / SK_MS));
}

void sk_node_run_latency_latest(sk_node_call *call)
{
    sk_latency_series *const *series = call->node->clients.latency.series;
    size_t count = 0;
    for (size_t i = 0; i < SK_LATENCY_EVENTS; i++) count += series[i] != NULL;
    sk_reply_array(&call->reply, count);
    for (size_t i = 0; i < SK_LATENCY_EVENTS; i++) {
        if (!series[i]) continue;
        sk_reply_array(&call->reply, 4);
        sk_reply_text(&call->reply, events[i].name);
        reply_sample(call, &series[i]->samples[series[i]->count - 1]);
        sk_reply_integer(&call->reply, (int64_t)(series[i]->longest / SK_MS));
    }
}

void sk_node_run_latency_history(sk_node_call *call)
{
    const sk_latency_series *series = series_named(call, call->argv[2]);
    sk_reply_array(&call->reply, series ? series->count : 0);
    for (size_t i = 0; series && i < series->count; i++) {
        sk_reply_array(&call->reply, 2);
        reply_sample(call, &series->samples[i]);
    }
}

void sk_node_run_latency_reset(sk_node_call *call)
{
    int64_t count = 0;
    for (size_t i = 0; i < SK_LATENCY_EVENTS; i++) {
        bool named = call->argc == 2;
        for (size_t at = 2; at < call->argc; at++) named |= sk_slice_equal_nocase(call->argv[at], events[i].name);
        count += named && sk_latency_events_reset(&call->node->clients.latency, (enum sk_latency_kind)i);
    }
    sk_reply_integer(&call->reply, count);
}

void sk_node_run_latency_doctor(sk_node_call *call)
{
    const sk_latency_events *latency = &call->node->clients.latency;
    sk_buffer text = {0};
    for (size_t i = 0; i < SK_LATENCY_EVENTS; i++) {
        const sk_latency_series *series = latency->series[i];
        if (series)
            sk_buffer_printf(&text, "%s: slow in %zu seconds, %" PRIu64 " ms at worst. %s\n", events[i].name,
                             series->count, series->longest / SK_MS, events[i].advice);
    }
    if (!latency->threshold)
        sk_buffer_append_text(&text, "Latency events are off: CONFIG SET latency-monitor-threshold <milliseconds>. "
                                     "LATENCY HISTOGRAM has the times of all commands.\n");
    if (!text.size) sk_buffer_append_text(&text, "Nothing took as long as latency-monitor-threshold.\n");
    sk_reply_verbatim(&call->reply, "txt", sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
}
