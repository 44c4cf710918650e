#include "sim/history/validity.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include "sim/history/request.h"

// A value is the number of the operation that first proposed it.
static bool was_proposed(const sim_history *history, uint32_t key, uint64_t value, sk_ns by)
{
    if (!value || value > history->count) return false;
    const sim_operation *write = &history->list[value - 1];
    return write->key == key && write->start <= by && !sim_request_reads(write->kind);
}

static bool check_answers(const sim_history *history, uint32_t key, uint64_t *count, uint64_t *value)
{
    uint64_t increments = 0, total = 0;
    for (size_t i = 0; i < history->count; i++) {
        const sim_operation *op = &history->list[i];
        if (op->key != key) continue;
        increments += op->kind == SIM_OPERATION_INCREMENT;
        if (op->outcome != SIM_OUTCOME_OK || !op->result) continue;
        bool is_total = op->kind == SIM_OPERATION_INCREMENT || op->kind == SIM_OPERATION_COUNT;
        bool is_value =
            op->kind == SIM_OPERATION_GET || op->kind == SIM_OPERATION_TAKE || op->kind == SIM_OPERATION_MERGE_GET;
        *count += is_total || is_value;
        *value = op->result;
        if (is_value && !was_proposed(history, key, op->result, op->end)) return false;
        if (is_total && op->result > total) total = op->result;
    }
    *value = total;
    return total <= increments;
}

static bool check_tokens(const sim_history *history, uint32_t key, sk_slice tokens, uint64_t *count, uint64_t *value)
{
    for (size_t at = 0; at + SIM_TOKEN_SIZE <= tokens.size; at += SIM_TOKEN_SIZE) {
        char text[SIM_TOKEN_SIZE + 1] = {0};
        memcpy(text, tokens.data + at, SIM_TOKEN_SIZE);
        *value = strtoull(text + 1, NULL, 16);
        ++*count;
        if (!was_proposed(history, key, *value, SK_NEVER)) return false;
    }
    return true;
}

bool sim_validity_check(const sim_history *history, const sim_keys *keys, uint64_t *count, char *problem, size_t size)
{
    for (uint32_t key = 0; key < keys->count; key++) {
        uint64_t value;
        if (check_answers(history, key, count, &value) &&
            check_tokens(history, key, sk_buffer_slice(&keys->list[key].longest), count, &value))
            continue;
        char name[SIM_KEY_NAME_MAX];
        sim_keys_name(keys, key, name);
        snprintf(problem, size, "%s has the value %" PRIu64 ", which nobody proposed for it", name, value);
        return false;
    }
    return true;
}
