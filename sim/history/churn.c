#include "sim/history/churn.h"

#include <inttypes.h>
#include <stdio.h>
#include "protocol/protocol.h"

void sim_churn_write_change(const sim_operation *op, sk_buffer *out)
{
    char letter = sim_churn_letter(op->cell);
    if (op->expect >= SIM_CHURN_DROP)
        sk_buffer_printf(out, "SPACE DROP o%c%s\r\n", letter, op->expect == SIM_CHURN_FORCE ? " FORCE" : "");
    else
        sk_buffer_printf(out, "SPACE CREATE o%c PREFIX o%c PROTOCOL %s\r\n", letter, letter,
                         sk_protocol_at((size_t)op->expect)->name);
}

// ---- What came of it ----

// May a DROP FORCE have removed this write? Until a later CREATE succeeds, a node that missed the drop may still accept
// writes for the old space.
static bool forced_away(const sim_history *history, uint32_t prefix, const sim_operation *written)
{
    const sim_operation *forced = NULL;
    for (size_t i = 0; i < history->count; i++) {
        const sim_operation *op = &history->list[i];
        if (op->kind != SIM_OPERATION_OPERATE || op->cell != prefix || op->outcome == SIM_OUTCOME_FAILED) continue;
        if (op->expect == SIM_CHURN_FORCE) {
            if (op->outcome != SIM_OUTCOME_OK) return true; // it may come about at any time
            forced = op;
        } else if (op->expect < SIM_CHURN_DROP && op->outcome == SIM_OUTCOME_OK && forced && op->start > forced->end) {
            if (written->start < op->end) return true;
            forced = NULL;
        }
    }
    return forced != NULL;
}

static bool created_between(const sim_history *history, const sim_operation *first, const sim_operation *second)
{
    for (const sim_operation *op = first; op < second; op++) {
        if (op->kind != SIM_OPERATION_OPERATE || op->cell != first->cell || op->outcome != SIM_OUTCOME_OK) continue;
        if (op->expect < SIM_CHURN_DROP && op->start > first->end && op->end < second->start) return true;
    }
    return false;
}

// A second DROP FORCE frees the prefix without waiting for absent nodes, so a CREATE no longer shows that all know of
// the drop. Did this write go to a node that still had a catalogue from before such a drop?
static bool given_up(const sim_history *history, uint32_t prefix, const sim_operation *written)
{
    const sim_operation *forced = NULL;
    for (const sim_operation *op = history->list; op < written; op++) {
        if (op->kind != SIM_OPERATION_OPERATE || op->cell != prefix || op->outcome != SIM_OUTCOME_OK) continue;
        if (op->expect != SIM_CHURN_FORCE) continue;
        if (forced && written->catalogue < forced->catalogue && !created_between(history, forced, op)) return true;
        forced = op;
    }
    return false;
}

bool sim_churn_check(const sim_history *history, uint32_t key, char *problem, size_t size)
{
    const sim_operation *written = NULL;
    size_t number = 0;
    for (size_t i = 0; i < history->count; i++) {
        const sim_operation *op = &history->list[i];
        if (op->key != key) continue;
        if (op->kind == SIM_OPERATION_FORGET && op->outcome != SIM_OUTCOME_FAILED) return true;
        if (op->kind != SIM_OPERATION_KEEP) continue;
        written = op;
        number = i + 1;
    }
    if (!written || written->outcome != SIM_OUTCOME_OK || written->doubtful) return true;
    for (size_t i = 0; i < history->count; i++) {
        const sim_operation *op = &history->list[i];
        if (op->key != key || op->kind != SIM_OPERATION_LOOK || !op->quiet || op->outcome != SIM_OUTCOME_OK) continue;
        if (op->result == written->value || forced_away(history, sim_churn_prefix(key), written)) continue;
        if (given_up(history, sim_churn_prefix(key), written)) continue;
        snprintf(problem, size,
                 "operation #%zu at node %" PRIu32 " wrote o%c%" PRIu32
                 ", which is gone with a space that was dropped without FORCE",
                 number, written->node, sim_churn_letter(sim_churn_prefix(key)), key);
        return false;
    }
    return true;
}
