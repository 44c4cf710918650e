#include "sim/history/cached.h"

#include <inttypes.h>
#include <stdio.h>

static bool precedes(const sim_operation *a, const sim_operation *b)
{
    return a->outcome == SIM_OUTCOME_OK && (a->end < b->start || (a->connection == b->connection && a < b));
}

// A write without an answer has taken place once somebody has read it.
static sk_ns first_seen(const sim_history *history, const sim_operation *write)
{
    sk_ns seen = SK_NEVER;
    for (const sim_operation *op = write; op < history->list + history->count; op++) {
        bool sees = op->kind == SIM_OPERATION_GET && op->outcome == SIM_OUTCOME_OK && op->result == write->value;
        if (sees && op->end < seen) seen = op->end;
    }
    return seen;
}

static bool check_read(const sim_history *history, const sim_operation *read, char *problem, size_t size)
{
    const sim_operation *write = read->result <= history->count ? &history->list[read->result - 1] : NULL;
    if (!write || write->kind != SIM_OPERATION_SET || write->key != read->key || write->start > read->end ||
        write->outcome == SIM_OUTCOME_FAILED || (precedes(read, write) && write->outcome == SIM_OUTCOME_OK)) {
        snprintf(problem, size, "client %" PRIu32 " read value %" PRIu64 " of r%" PRIu32 ", which was not written then",
                 read->client, read->result, read->key);
        return false;
    }
    sk_ns seen = first_seen(history, write);
    for (const sim_operation *later = write + 1; later < read; later++) {
        if (later->key != read->key || later->kind == SIM_OPERATION_GET || !precedes(later, read)) continue;
        if (!precedes(write, later) && seen >= later->start) continue;
        snprintf(problem, size, "client %" PRIu32 " read the stale value %" PRIu64 " of r%" PRIu32 " after #%zu",
                 read->client, read->result, read->key, (size_t)(later - history->list) + 1);
        return false;
    }
    return true;
}

bool sim_history_check_cached(const sim_history *history, uint32_t key, char *problem, size_t size)
{
    for (const sim_operation *op = history->list; op < history->list + history->count; op++) {
        bool hit = op->key == key && op->kind == SIM_OPERATION_GET && op->outcome == SIM_OUTCOME_OK && op->result;
        if (hit && !check_read(history, op, problem, size)) return false;
    }
    return true;
}
