#include "sim/history/answer.h"

#include <stdio.h>
#include <stdlib.h>
#include "base/hash.h"
#include "sim/history/collections.h"
#include "sim/history/request.h"

static bool begins(sk_slice text, const char *with)
{
    size_t size = strlen(with);
    return text.size >= size && !memcmp(text.data, with, size);
}

static void judge_error(sim_answer *out)
{
    static const char *const refused[] = {"ERR max number of clients", "BUSY", "TRYAGAIN", "LOADING",
                                          "ERR a script names keys by itself"};
    out->kind = SIM_ANSWER_ODD;
    if (begins(out->text, "UNKNOWN")) out->kind = SIM_ANSWER_UNKNOWN;
    // The node closes the connection, whatever is in flight.
    if (begins(out->text, "ERR clients of this node hold more")) out->kind = SIM_ANSWER_UNKNOWN;
    if (begins(out->text, "OOM") || begins(out->text, "EXECABORT Transaction discarded because of: OOM"))
        out->kind = SIM_ANSWER_FULL;
    if (begins(out->text, "CLUSTERDOWN")) out->kind = SIM_ANSWER_DOWN;
    // Local overload, not a missing quorum.
    if (begins(out->text, "CLUSTERDOWN too many requests")) out->kind = SIM_ANSWER_REFUSED;
    for (size_t i = 0; i < sizeof refused / sizeof *refused; i++) {
        if (begins(out->text, refused[i])) out->kind = SIM_ANSWER_REFUSED;
    }
    out->late = begins(out->text, "TRYAGAIN this node did not come to it");
    out->loading = begins(out->text, "LOADING this node is taking over the state of another: certainly");
    if (out->late || out->loading) out->kind = SIM_ANSWER_DOWN;
}

// Parses an array's items. On entry `*used` is the size of its header line.
static int parse_items(sk_slice input, sim_answer *out, size_t *used)
{
    for (int64_t i = 0; i < out->number; i++) {
        sim_answer item;
        size_t size;
        int complete = sim_answer_parse(sk_slice_make(input.data + *used, input.size - *used), &item, &size);
        if (complete <= 0) return complete;
        *used += size;
    }
    out->kind = SIM_ANSWER_ARRAY;
    out->text = sk_slice_make(input.data, *used);
    return 1;
}

int sim_answer_parse(sk_slice input, sim_answer *out, size_t *used)
{
    *out = (sim_answer){0};
    const uint8_t *end = input.size ? memchr(input.data, '\n', input.size) : NULL;
    if (!end) return 0;
    size_t line = (size_t)(end - input.data);
    if (line < 2 || end[-1] != '\r') return -1;
    *used = line + 1;
    out->text = sk_slice_make(input.data + 1, line - 2);
    char digits[24] = "";
    memcpy(digits, out->text.data, out->text.size < sizeof digits ? out->text.size : sizeof digits - 1);
    out->number = strtoll(digits, NULL, 10);
    switch (input.data[0]) {
    case '+': out->kind = begins(out->text, "OK") ? SIM_ANSWER_OK : SIM_ANSWER_ODD; return 1;
    case '-': judge_error(out); return 1;
    case ':': out->kind = SIM_ANSWER_NUMBER; return 1;
    case '_': out->kind = SIM_ANSWER_NULL; return 1;
    case '*': return parse_items(input, out, used);
    case '$': break;
    default: return -1;
    }
    if (out->number < 0) {
        out->kind = SIM_ANSWER_NULL;
        return 1;
    }
    size_t size = (size_t)out->number;
    if (input.size < *used + size + 2) return 0;
    out->kind = SIM_ANSWER_TEXT;
    out->text = sk_slice_make(input.data + *used, size);
    *used += size + 2;
    return 1;
}

static bool settle_read(const sim_answer *answer, sim_operation *operation)
{
    if (operation->kind == SIM_OPERATION_SESSION_USE) return answer->kind == SIM_ANSWER_OK;
    if (operation->kind == SIM_OPERATION_LEFT) { // -2: expired; -1 is wrong, since every lease has a deadline
        operation->result = answer->number >= 0 ? (uint64_t)answer->number + 1 : 0;
        return answer->kind == SIM_ANSWER_NUMBER && answer->number != -1;
    }
    if (answer->kind != SIM_ANSWER_NULL && answer->kind != SIM_ANSWER_TEXT) return false;
    sk_slice text = answer->kind == SIM_ANSWER_TEXT ? answer->text : (sk_slice){.data = (const uint8_t *)""};
    char digits[24] = "";
    memcpy(digits, text.data, text.size < sizeof digits ? text.size : sizeof digits - 1);
    switch (operation->kind) {
    case SIM_OPERATION_GET:
    case SIM_OPERATION_LOOK:
    case SIM_OPERATION_TAKE:
        if (text.size && digits[0] != 'v') return false;
        operation->result = text.size ? strtoull(digits + 1, NULL, 10) : 0;
        return true;
    case SIM_OPERATION_COUNT: operation->result = strtoull(digits, NULL, 10); return true;
    case SIM_OPERATION_SESSION_TOKEN: return text.size > 0;
    default:
        operation->result = text.size;
        operation->hash = sk_hash64(0, text.data, text.size);
        return true;
    }
}

static bool settle_write(const sim_answer *answer, sim_operation *operation)
{
    if (operation->kind == SIM_OPERATION_PUT) {
        operation->result = answer->number == 1;
        return answer->kind == SIM_ANSWER_NUMBER;
    }
    switch (operation->kind) {
    case SIM_OPERATION_SET:
    case SIM_OPERATION_LEND:
    case SIM_OPERATION_KEEP: return answer->kind == SIM_ANSWER_OK;
    case SIM_OPERATION_COLLECTION: return sim_collections_expects(answer);
    case SIM_OPERATION_FORGET: return answer->kind == SIM_ANSWER_NUMBER;
    case SIM_OPERATION_CAS:
        operation->result = answer->kind == SIM_ANSWER_OK;
        return answer->kind == SIM_ANSWER_OK || answer->kind == SIM_ANSWER_NULL;
    default:
        operation->result = (uint64_t)answer->number;
        return answer->kind == SIM_ANSWER_NUMBER && answer->number > 0;
    }
}

// Element or field: a letter and a number.
static uint32_t cell_of(sk_slice text)
{
    return text.size == 2 && text.data[1] >= '0' && text.data[1] < '0' + SIM_CELLS_MAX ? text.data[1] - '0'
                                                                                       : SIM_CELLS_MAX;
}

// A register's value or a counter's number.
static uint64_t value_of(sk_slice text)
{
    char digits[24] = "";
    memcpy(digits, text.data, text.size < sizeof digits ? text.size : sizeof digits - 1);
    return digits[0] == 'v' ? strtoull(digits + 1, NULL, 10) : (uint64_t)strtoll(digits, NULL, 10);
}

// SMEMBERS, HGETALL: each element or field at most once.
static bool settle_cells(const sim_answer *answer, sim_operation *operation)
{
    bool fields = operation->kind == SIM_OPERATION_MERGE_FIELDS;
    size_t at, used;
    sim_answer head, item;
    if (answer->kind != SIM_ANSWER_ARRAY) return false;
    at = (size_t)((const uint8_t *)memchr(answer->text.data, '\n', answer->text.size) - answer->text.data) + 1;
    operation->result = 0;
    while (at < answer->text.size) {
        sim_answer_parse(sk_slice_make(answer->text.data + at, answer->text.size - at), &head, &used);
        at += used;
        uint32_t cell = cell_of(head.text);
        if (head.kind != SIM_ANSWER_TEXT || cell == SIM_CELLS_MAX || operation->result & 1u << cell) return false;
        operation->result |= 1u << cell;
        if (!fields) continue;
        if (at == answer->text.size) return false;
        sim_answer_parse(sk_slice_make(answer->text.data + at, answer->text.size - at), &item, &used);
        at += used;
        if (item.kind != SIM_ANSWER_TEXT) return false;
        operation->cells[cell] = value_of(item.text);
    }
    return true;
}

static bool settle_merging(const sim_answer *answer, sim_operation *operation)
{
    switch (operation->kind) {
    case SIM_OPERATION_MERGE_SET:
    case SIM_OPERATION_MERGE_LEND: return answer->kind == SIM_ANSWER_OK;
    case SIM_OPERATION_MERGE_MEMBERS:
    case SIM_OPERATION_MERGE_FIELDS: return settle_cells(answer, operation);
    case SIM_OPERATION_MERGE_GET:
    case SIM_OPERATION_MERGE_TOTAL:
        if (answer->kind != SIM_ANSWER_NULL && answer->kind != SIM_ANSWER_TEXT) return false;
        operation->result = answer->kind == SIM_ANSWER_NULL ? 0 : value_of(answer->text);
        return true;
    default: operation->result = (uint64_t)answer->number; return answer->kind == SIM_ANSWER_NUMBER;
    }
}

bool sim_answer_settle_error(const sim_answer *answer, sim_operation *operation)
{
    bool refused =
        answer->kind == SIM_ANSWER_REFUSED || answer->kind == SIM_ANSWER_FULL || answer->kind == SIM_ANSWER_DOWN;
    if (!refused && answer->kind != SIM_ANSWER_UNKNOWN) return false;
    operation->outcome = refused || sim_request_reads(operation->kind) ? SIM_OUTCOME_FAILED : SIM_OUTCOME_UNKNOWN;
    return true;
}

bool sim_answer_settle(const sim_answer *answer, sim_operation *operation, char *problem, size_t size)
{
    if (operation->kind == SIM_OPERATION_OPERATE) {
        bool unknown = answer->kind == SIM_ANSWER_UNKNOWN;
        operation->outcome = answer->kind == SIM_ANSWER_OK ? SIM_OUTCOME_OK
                             : unknown                     ? SIM_OUTCOME_UNKNOWN
                                                           : SIM_OUTCOME_FAILED;
        return true;
    }
    // refused more often than not, for good reasons
    if (operation->kind == SIM_OPERATION_SPACE || operation->kind == SIM_OPERATION_FOUND) {
        operation->outcome = answer->kind == SIM_ANSWER_OK ? SIM_OUTCOME_OK : SIM_OUTCOME_UNKNOWN;
        return answer->kind == SIM_ANSWER_OK || answer->kind == SIM_ANSWER_REFUSED ||
               answer->kind == SIM_ANSWER_UNKNOWN || answer->kind == SIM_ANSWER_DOWN || answer->kind == SIM_ANSWER_ODD;
    }
    bool read = sim_request_reads(operation->kind) || operation->kind == SIM_OPERATION_TAKE;
    if (sim_answer_settle_error(answer, operation)) return true;
    operation->outcome = SIM_OUTCOME_OK;
    bool fine = sim_request_merges(operation->kind) ? settle_merging(answer, operation)
                : read                              ? settle_read(answer, operation)
                                                    : settle_write(answer, operation);
    if (!fine)
        snprintf(problem, size, "an impossible answer (kind %d): %.*s", (int)answer->kind,
                 (int)(answer->text.size < 80 ? answer->text.size : 80), (const char *)answer->text.data);
    return fine;
}
