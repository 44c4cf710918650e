#include "sim/history/judge.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "check/linear.h"
#include "sim/history/cached.h"
#include "sim/history/request.h"
#include "sim/history/transaction.h"

enum { STEPS_MAX = 1500, OPERATIONS_MAX = 500, SEQUENCES_MAX = 40 }; // of a history that is searched

// An event of an operation, at the time of its call or its return.
typedef struct moment {
    sk_ns time;
    bool ret;
    size_t index; // of the operation
} moment;

// At equal times calls come first, so that the operations overlap.
static int by_time(const void *left, const void *right)
{
    const moment *a = left, *b = right;
    if (a->time != b->time) return a->time < b->time ? -1 : 1;
    if (a->ret != b->ret) return a->ret ? 1 : -1;
    return a->index < b->index ? -1 : a->index > b->index;
}

static const char *verb_of(enum sim_key_kind kind, const sim_operation *op)
{
    switch (op->kind) {
    case SIM_OPERATION_SET: return "write";
    case SIM_OPERATION_TAKE: return op->outcome == SIM_OUTCOME_OK ? "cas" : "write";
    case SIM_OPERATION_PUT:
    case SIM_OPERATION_CAS: return "cas";
    case SIM_OPERATION_INCREMENT: return "increment";
    case SIM_OPERATION_APPEND: return "append";
    case SIM_OPERATION_ADD: return "add";
    default: return kind == SIM_KEY_LIST ? "get" : "read";
    }
}

static void write_elements(const sim_key *key, const sim_operation *op, sk_buffer *out)
{
    sk_buffer_append_text(out, "[");
    for (size_t at = 0; at + SIM_TOKEN_SIZE <= op->result; at += SIM_TOKEN_SIZE) {
        const uint8_t *token = key->longest.data + at;
        bool repeated = false;
        for (size_t i = 0; i < at && !repeated; i += SIM_TOKEN_SIZE)
            repeated = !memcmp(key->longest.data + i, token, SIM_TOKEN_SIZE);
        if (!repeated) sk_buffer_printf(out, "%llu ", strtoull((const char *)token + 1, NULL, 16));
    }
    sk_buffer_append_text(out, "]");
}

// What a write writes, or (seen) what a read saw.
static void write_value(const sim_key *key, const sim_operation *op, bool seen, sk_buffer *out)
{
    char token[SIM_TOKEN_SIZE + 1];
    switch (op->kind) {
    case SIM_OPERATION_CAS: sk_buffer_printf(out, "[%" PRIu64 " %" PRIu64 "]", op->expect, op->value); break;
    case SIM_OPERATION_PUT: sk_buffer_printf(out, "[nil %" PRIu64 "]", op->value); break;
    case SIM_OPERATION_TAKE:
        if (op->result) sk_buffer_printf(out, "[%" PRIu64 " nil]", op->result);
        else if (op->outcome == SIM_OUTCOME_OK) sk_buffer_append_text(out, "[nil nil]");
        break;
    case SIM_OPERATION_APPEND:
        sim_history_token(token, op->value);
        sk_buffer_printf(out, "\"%s\"", token);
        break;
    case SIM_OPERATION_LIST:
        if (seen) sk_buffer_printf(out, "\"%.*s\"", (int)op->result, op->result ? (const char *)key->longest.data : "");
        break;
    case SIM_OPERATION_MEMBERS:
        if (seen) write_elements(key, op, out);
        break;
    case SIM_OPERATION_GET:
    case SIM_OPERATION_COUNT:
        if (seen && (op->result || op->kind == SIM_OPERATION_COUNT)) sk_buffer_printf(out, "%" PRIu64, op->result);
        else sk_buffer_append_text(out, "nil");
        break;
    case SIM_OPERATION_INCREMENT: sk_buffer_append_text(out, "1"); break;
    default: sk_buffer_printf(out, "%" PRIu64, op->value); break;
    }
    if (!out->size) sk_buffer_append_text(out, "nil");
    sk_buffer_append_byte(out, 0);
}

// Leaves out refused operations, failed compare-and-sets and unanswered reads.
static bool counts(const sim_operation *op, uint32_t key)
{
    if (op->key != key || op->outcome == SIM_OUTCOME_FAILED) return false;
    if (sim_request_reads(op->kind) && op->outcome != SIM_OUTCOME_OK) return false;
    bool conditional = op->kind == SIM_OPERATION_CAS || op->kind == SIM_OPERATION_PUT;
    return !conditional || op->outcome != SIM_OUTCOME_OK || op->result;
}

static void write_history(const sim_history *history, const sim_keys *keys, uint32_t index, moment *list, size_t count,
                          sk_buffer *out)
{
    const sim_key *key = &keys->list[index];
    sk_buffer value = {0};
    qsort(list, count, sizeof *list, by_time);
    for (size_t i = 0; i < count; i++) {
        const sim_operation *op = &history->list[list[i].index];
        sk_buffer_clear(&value);
        write_value(key, op, list[i].ret, &value);
        // Each operation is a process of its own: one client may have several under way.
        sk_check_history_write_event(out, (int64_t)list[i].index, list[i].ret ? "ok" : "invoke", verb_of(key->kind, op),
                                     NULL, (const char *)value.data);
    }
    sk_buffer_deinit(&value);
}

static bool search(const sk_buffer *text, const char *model, const char *name, sim_judge_counts *counts, char *problem,
                   size_t size)
{
    sk_check_history history = {0};
    sk_report report;
    sk_report_init(&report);
    int error = sk_check_history_read(&history, sk_buffer_slice(text), &(sk_check_history_options){0});
    SK_ASSERT(!error);
    sk_check_limits limits = {.steps = STEPS_MAX, .memory = 64u << 20};
    sk_check_linear(&history, sk_model_find(model), &limits, &report);
    bool fine = report.verdict != SK_VERDICT_VIOLATED;
    if (!fine)
        snprintf(problem, size, "%s is not linearizable: %.*s", name, (int)report.reason.size,
                 (const char *)report.reason.data);
    counts->linearized += report.verdict == SK_VERDICT_HOLDS;
    counts->given_up += report.verdict == SK_VERDICT_UNKNOWN;
    sk_report_deinit(&report);
    sk_check_history_deinit(&history);
    return fine;
}

bool sim_judge_search(const sim_history *history, const sim_keys *keys, uint32_t index, sim_judge_counts *counted,
                      char *problem, size_t size)
{
    static const char *const models[SIM_KEY_KIND_END] = {[SIM_KEY_REGISTER] = "cas-register",
                                                         [SIM_KEY_MAILBOX] = "cas-register",
                                                         [SIM_KEY_COUNTER] = "counter",
                                                         [SIM_KEY_LIST] = "kv",
                                                         [SIM_KEY_SET] = "set"};
    enum sim_key_kind kind = keys->list[index].kind;
    if (!models[kind]) return true;
    size_t most = kind == SIM_KEY_LIST || kind == SIM_KEY_SET ? SEQUENCES_MAX : OPERATIONS_MAX;
    moment *list = sk_alloc(2 * (most + 1) * sizeof *list);
    size_t count = 0;
    for (size_t i = 0; i < history->count && count <= 2 * most; i++) {
        const sim_operation *op = &history->list[i];
        if (!counts(op, index)) continue;
        list[count++] = (moment){.time = op->start, .index = i};
        if (op->outcome == SIM_OUTCOME_OK) list[count++] = (moment){.time = op->end, .ret = true, .index = i};
    }
    bool fine = true;
    if (count && count <= 2 * most) {
        char name[SIM_KEY_NAME_MAX];
        sk_buffer text = {0};
        sim_keys_name(keys, index, name);
        write_history(history, keys, index, list, count, &text);
        fine = search(&text, models[kind], name, counted, problem, size);
        sk_buffer_deinit(&text);
    }
    sk_free(list);
    return fine;
}

// Their total length: a space's clock stops while it has no leader.
static sk_ns storms_of(const sim_swarm *swarm)
{
    sk_ns sum = 0;
    for (uint32_t i = 0; i < swarm->phase_count; i++) sum += swarm->phases[i].storm ? swarm->phases[i].length : 0;
    return sum;
}

static bool check_kind(const sim_history *history, const sim_keys *keys, uint32_t index, const sim_swarm *swarm,
                       char *problem, size_t size)
{
    const sim_key *key = &keys->list[index];
    switch (key->kind) {
    case SIM_KEY_REGISTER:
    case SIM_KEY_SPACES: // read, never written
        return sim_history_check_register(history, index, problem, size);
    case SIM_KEY_MAILBOX: return true;     // only searched
    case SIM_KEY_COLLECTIONS: return true; // digests are compared during the run
    case SIM_KEY_LISTS:
    case SIM_KEY_BANK: return sim_transaction_check(history, index, key->kind == SIM_KEY_BANK, problem, size);
    case SIM_KEY_COUNTER: return sim_history_check_counter(history, index, problem, size);
    case SIM_KEY_LIST: return sim_history_check_list(history, index, sk_buffer_slice(&key->longest), problem, size);
    case SIM_KEY_SET: return sim_history_check_set(history, index, sk_buffer_slice(&key->longest), problem, size);
    case SIM_KEY_LEASE:
        return sim_history_check_lease(history, index, swarm->drift_ppm_max, storms_of(swarm), problem, size);
    case SIM_KEY_MERGE_REGISTER: // sim/invariants/merge_check.h
    case SIM_KEY_MERGE_COUNTER:
    case SIM_KEY_MERGE_SET:
    case SIM_KEY_MERGE_MAP:
    case SIM_KEY_MERGE_LEASE:
    case SIM_KEY_MERGE_SESSION:
    case SIM_KEY_MERGE_VISITS:
    case SIM_KEY_CHURN: // sim/history/churn.h
    case SIM_KEY_KIND_END: break;
    }
    SK_UNREACHABLE();
}

bool sim_judge(const sim_history *history, const sim_keys *keys, uint32_t index, const sim_swarm *swarm,
               sim_judge_counts *counted, char *problem, size_t size)
{
    counted->keys++;
    if (swarm->protocol->kind == SK_KIND_CACHE) return sim_history_check_cached(history, index, problem, size);
    return check_kind(history, keys, index, swarm, problem, size) &&
           sim_judge_search(history, keys, index, counted, problem, size);
}
