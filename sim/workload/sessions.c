#include "sim/workload/sessions.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>
#include "base/assert.h"
#include "check/checker.h"
#include "sim/history/request.h"
#include "sim/workload/workload.h"

sim_operation sim_workload_merge_session(const sim_workload_draw *draw)
{
    uint32_t key = sim_keys_room(draw->keys, SIM_KEY_MERGE_SESSION, draw->slot);
    return (sim_operation){.kind = draw->read ? SIM_OPERATION_MERGE_GET : SIM_OPERATION_MERGE_SET, .key = key};
}

void sim_session_deinit(sim_session *session)
{
    sk_buffer_deinit(&session->token);
}

static void begin(sim_session *session, uint32_t *sessions)
{
    sk_buffer_clear(&session->token);
    session->number = ++*sessions;
}

void sim_session_connected(sim_session *session, uint32_t *sessions)
{
    session->moves = session->asked = false;
    if (!session->token.size) begin(session, sessions);
}

bool sim_session_next(sim_session *session, sk_prng *prng, const sim_keys *keys, sim_operation *out)
{
    *out = (sim_operation){.kind = SIM_OPERATION_SESSION_USE, .key = keys->spaces};
    if (!session->token.size) out->kind = SIM_OPERATION_SESSION_TOKEN;
    session->asked = session->token.size || sk_prng_chance(prng, 1, 8);
    return session->asked;
}

bool sim_session_answered(sim_session *session, const sim_operation *op, sk_slice text, uint32_t *sessions)
{
    bool fine = op->outcome == SIM_OUTCOME_OK;
    if (sim_request_moves(op->kind)) session->asked = false;
    if (op->kind == SIM_OPERATION_SESSION_TOKEN && fine) {
        sk_buffer_clear(&session->token);
        sk_buffer_append_slice(&session->token, text);
        session->moves = true;
    } else if (op->kind == SIM_OPERATION_SESSION_USE) {
        if (!fine) begin(session, sessions);
        sk_buffer_clear(&session->token);
        return fine;
    } else if (op->outcome == SIM_OUTCOME_UNKNOWN) {
        begin(session, sessions); // an unknown outcome ends the session
    }
    return false;
}

void sim_session_lost(sim_session *session, uint32_t *sessions)
{
    if (session->token.size) begin(session, sessions);
}

// ---- Judging ----

static void write_operation(const sim_operation *op, size_t index, const sim_keys *keys, sk_buffer *out)
{
    bool read = sim_request_reads(op->kind), done = op->outcome == SIM_OUTCOME_OK;
    if (op->outcome == SIM_OUTCOME_FAILED || (read && !done)) return;
    char name[SIM_KEY_NAME_MAX], key[SIM_KEY_NAME_MAX + 2], value[24] = "nil";
    sim_keys_name(keys, op->key, name);
    snprintf(key, sizeof key, ":%s", name);
    uint64_t seen = read ? op->result : op->value;
    if (seen) snprintf(value, sizeof value, "%" PRIu64, seen);
    // An operation of unknown outcome gets a session of its own.
    int64_t process = done ? (int64_t)op->session : (int64_t)UINT32_MAX + (int64_t)index;
    sk_check_history_write_event(out, process, "invoke", read ? "read" : "write", key, read ? NULL : value);
    if (done) sk_check_history_write_event(out, process, "ok", read ? "read" : "write", key, value);
}

// With clock skew beyond the hybrid clock's bound, a session may see a value, a concurrent one, and the first again
// (docs/programming/crdt-and-causal.md).
static bool clocks_differ(const sim_swarm *swarm)
{
    bool wall = false;
    for (int i = 0; i < SIM_FAULT_END; i++)
        wall |= swarm->fault[i] && sim_fault_class_of((enum sim_fault)i) == SIM_CLASS_WALL;
    return wall || swarm->fault[SIM_FAULT_CLOCK_DRIFT] || swarm->fault[SIM_FAULT_ASLEEP];
}

static bool judge(sk_slice text, sk_consistency consistency, bool tolerant, char *problem, size_t size)
{
    sk_check_history history;
    sk_checker checker;
    sk_report report;
    const char *promise = sk_consistency_name(consistency);
    const char *why;
    int error = sk_checker_choose(&checker, "register", promise, &why);
    SK_ASSERT(!error);
    error = sk_check_history_read(&history, text, &(sk_check_history_options){0});
    SK_ASSERT(!error);
    sk_report_init(&report);
    sk_checker_run(&checker, &history, &(sk_check_limits){.memory = 256u << 20}, &report);
    sk_buffer_append_byte(&report.reason, 0);
    const char *reason = (const char *)report.reason.data;
    bool again = strstr(reason, "sees a value again") != NULL;
    bool fine = report.verdict != SK_VERDICT_VIOLATED || (tolerant && again);
    if (!fine) snprintf(problem, size, "sessions have not %s consistency: %s", promise, reason);
    sk_report_deinit(&report);
    sk_check_history_deinit(&history);
    return fine;
}

bool sim_sessions_check(const sim_history *history, const sim_keys *keys, const sim_swarm *swarm, char *problem,
                        size_t size)
{
    sk_buffer text = {0};
    for (size_t i = 0; i < history->count; i++) {
        const sim_operation *op = &history->list[i];
        if (keys->list[op->key].kind == SIM_KEY_MERGE_SESSION) write_operation(op, i, keys, &text);
    }
    sk_slice all = sk_buffer_slice(&text);
    bool fine = true, tolerant = clocks_differ(swarm);
    if (all.size && swarm->protocol->causal_order) fine = judge(all, SK_CONSISTENCY_CAUSAL, tolerant, problem, size);
    else if (all.size)
        fine = judge(all, SK_CONSISTENCY_READ_YOUR_WRITES, tolerant, problem, size) &&
               judge(all, SK_CONSISTENCY_MONOTONIC_READS, tolerant, problem, size);
    sk_buffer_deinit(&text);
    return fine;
}
