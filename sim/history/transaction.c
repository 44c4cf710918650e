#include "sim/history/transaction.h"

#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include "base/alloc.h"
#include "base/assert.h"
#include "check/transactions.h"
#include "resp/number.h"

// An element is stored as its id * SCALE + a balance.
enum { OPENING_BALANCE = 100, SCALE = 1000, STREAM = 2 };

// ---- Steps ----

enum { STEP_BITS = 4, STEP_LIST = 3, STEP_APPEND = 4, STEP_PRESENT = 8 };

// 0 after the last one.
static uint32_t step_at(const sim_operation *op, uint32_t i)
{
    if (op->kind == SIM_OPERATION_READ_ALL) return i < SIM_TRANSACTION_LISTS ? STEP_PRESENT | i : 0;
    return op->expect >> STEP_BITS * i & ((1u << STEP_BITS) - 1);
}

static uint32_t step_count(const sim_operation *op)
{
    uint32_t count = 0;
    while (step_at(op, count)) count++;
    return count;
}

// A COMMIT's two reads were sent by its WATCH.
static uint32_t first_sent(const sim_operation *op)
{
    return op->kind == SIM_OPERATION_COMMIT ? 2 : 0;
}

static uint64_t element_id(const sim_operation *op, uint32_t step)
{
    return op->value * SIM_TRANSACTION_STEPS_MAX + step;
}

bool sim_is_transaction(enum sim_operation_kind kind)
{
    return kind >= SIM_OPERATION_TRANSACT && kind <= SIM_OPERATION_COMMIT;
}

void sim_transaction_add_step(sim_operation *op, uint32_t list, bool append)
{
    SK_ASSERT(list < SIM_TRANSACTION_LISTS && step_count(op) < SIM_TRANSACTION_STEPS_MAX);
    op->expect |= (uint64_t)(STEP_PRESENT | list | (append ? STEP_APPEND : 0)) << STEP_BITS * step_count(op);
}

// What a step read: elements, then 0.
static const uint64_t *list_read(const sim_history *history, const sim_operation *op, uint32_t step)
{
    return (const void *)(history->lists.data + op->cells[step]);
}

static uint64_t balance_read(const sim_history *history, const sim_operation *op, uint32_t step)
{
    uint64_t balance = OPENING_BALANCE;
    for (const uint64_t *element = list_read(history, op, step); *element; element++) balance = *element % SCALE;
    return balance;
}

sim_operation sim_transaction_commit(const sim_history *history, const sim_operation *watch)
{
    SK_ASSERT(watch->kind == SIM_OPERATION_WATCH && watch->outcome == SIM_OUTCOME_OK);
    uint64_t from = balance_read(history, watch, 0), to = balance_read(history, watch, 1);
    uint64_t amount = from < (uint64_t)watch->amount ? from : (uint64_t)watch->amount;
    sim_operation op = {.kind = SIM_OPERATION_COMMIT,
                        .key = watch->key,
                        .expect = watch->expect,
                        .cells = {watch->cells[0], watch->cells[1], from - amount, to + amount}};
    for (uint32_t i = 0; i < 2; i++) sim_transaction_add_step(&op, step_at(watch, i) & STEP_LIST, true);
    return op;
}

// ---- Requests ----

// Each argument is one command.
static const char steps_script[] = "local replies = {} for i, command in ipairs(ARGV) do local words = {} "
                                   "for word in command:gmatch('%S+') do words[#words + 1] = word end "
                                   "replies[i] = redis.call(unpack(words)) end return replies";

static void write_transfer_script(const sim_operation *op, const char *key, sk_buffer *out)
{
    sk_buffer_printf(out,
                     "EVAL \"local a, b = redis.call('LRANGE', KEYS[1], 0, -1), redis.call('LRANGE', KEYS[2], 0, -1) "
                     "local function balance(ledger) return (ledger[#ledger] or %d) %% %d end "
                     "local amount = math.min(balance(a), tonumber(ARGV[1])) "
                     "return {a, b, redis.call('RPUSH', KEYS[1], ARGV[2] + balance(a) - amount), "
                     "redis.call('RPUSH', KEYS[2], ARGV[3] + balance(b) + amount)}\" ",
                     OPENING_BALANCE, SCALE);
    sk_buffer_printf(out, "2 %s.%u %s.%u %" PRId64 " %" PRIu64 " %" PRIu64 "\r\n", key, step_at(op, 0) & STEP_LIST, key,
                     step_at(op, 1) & STEP_LIST, op->amount, element_id(op, 2) * SCALE, element_id(op, 3) * SCALE);
}

static void write_steps(const sim_operation *op, const char *key, const char *before, const char *after, sk_buffer *out)
{
    for (uint32_t i = first_sent(op); step_at(op, i); i++) {
        uint32_t list = step_at(op, i) & STEP_LIST;
        bool stream = list == STREAM && !strchr(key, 'b'); // b is the letter of a bank's keys
        sk_buffer_append_text(out, before);
        if (step_at(op, i) & STEP_APPEND)
            sk_buffer_printf(out, stream ? "XADD %s.%u * v %" PRIu64 : "RPUSH %s.%u %" PRIu64, key, list,
                             element_id(op, i) * SCALE + op->cells[i]);
        else sk_buffer_printf(out, stream ? "XRANGE %s.%u - +" : "LRANGE %s.%u 0 -1", key, list);
        sk_buffer_append_text(out, after);
    }
}

// UNWATCH clears what a transfer that was given up has left on the connection.
void sim_transaction_write(const sim_operation *op, const char *key, sk_buffer *out)
{
    if (op->scripted && op->amount) {
        write_transfer_script(op, key, out);
    } else if (op->scripted) {
        sk_buffer_printf(out, "EVAL \"%s\" 3 %s.0 %s.1 %s.2", steps_script, key, key, key);
        write_steps(op, key, " \"", "\"", out);
        sk_buffer_append_text(out, "\r\n");
    } else if (op->kind == SIM_OPERATION_WATCH) {
        sk_buffer_printf(out, "UNWATCH\r\nWATCH %s.%u %s.%u\r\n", key, step_at(op, 0) & STEP_LIST, key,
                         step_at(op, 1) & STEP_LIST);
        write_steps(op, key, "", "\r\n", out);
    } else {
        sk_buffer_append_text(out, op->kind == SIM_OPERATION_COMMIT ? "MULTI\r\n" : "UNWATCH\r\nMULTI\r\n");
        write_steps(op, key, "", "\r\n", out);
        sk_buffer_append_text(out, "EXEC\r\n");
    }
}

// ---- Replies ----

static sk_slice skip(sk_slice bytes, size_t size)
{
    return sk_slice_make(bytes.data + size, bytes.size - size);
}

static int take(sk_slice *input, sim_answer *out)
{
    size_t used;
    int complete = sim_answer_parse(*input, out, &used);
    if (complete > 0) *input = skip(*input, used);
    return complete;
}

static sk_slice items_of(const sim_answer *array)
{
    const uint8_t *line_end = memchr(array->text.data, '\n', array->text.size);
    return skip(array->text, (size_t)(line_end - array->text.data) + 1);
}

static uint32_t reply_count(const sim_operation *op)
{
    if (op->scripted) return 1;
    if (op->kind == SIM_OPERATION_WATCH || op->kind == SIM_OPERATION_COMMIT) return 4;
    return step_count(op) + 3;
}

int sim_transaction_parse(const sim_operation *op, sk_slice input, sim_answer *out, size_t *used)
{
    sk_slice rest = input, watch_reply = input;
    sim_answer reply;
    bool failed = false;
    for (uint32_t i = 0; i < reply_count(op); i++) {
        if (i == 1) watch_reply = rest;
        bool error = rest.size && rest.data[0] == '-';
        int complete = take(&rest, &reply);
        if (complete <= 0) return complete;
        if (!failed) *out = reply;
        failed |= error;
    }
    *used = input.size - rest.size;
    if (out->kind == SIM_ANSWER_ARRAY && out->number < 0) out->kind = SIM_ANSWER_NULL;
    // The line that answered WATCH stands in for the head of an array of the reads.
    if (!failed && op->kind == SIM_OPERATION_WATCH)
        out->text = sk_slice_make(watch_reply.data, watch_reply.size - rest.size);
    return 1;
}

static bool record_list(sim_history *history, const sim_answer *list)
{
    if (list->kind != SIM_ANSWER_ARRAY) return false;
    sk_slice items = items_of(list);
    for (sim_answer item; take(&items, &item) > 0;) {
        while (item.kind == SIM_ANSWER_ARRAY && item.number == 2) { // a stream's entry: [id, [field, value]]
            sk_slice pair = items_of(&item);
            take(&pair, &item);
            take(&pair, &item);
        }
        int64_t element;
        if (item.kind != SIM_ANSWER_TEXT || !sk_number_parse(item.text, &element) || element <= 0) return false;
        sk_buffer_append(&history->lists, &element, sizeof element);
    }
    sk_buffer_append(&history->lists, &(uint64_t){0}, sizeof(uint64_t));
    return true;
}

bool sim_transaction_settle(sim_history *history, const sim_answer *answer, sim_operation *op, char *problem,
                            size_t size)
{
    if (answer->kind == SIM_ANSWER_NULL && op->kind == SIM_OPERATION_COMMIT) { // a watched key has changed
        op->outcome = SIM_OUTCOME_FAILED;
        return true;
    }
    if (sim_answer_settle_error(answer, op)) return true;
    op->outcome = SIM_OUTCOME_OK;
    bool fine = answer->kind == SIM_ANSWER_ARRAY;
    sk_slice items = fine ? items_of(answer) : answer->text;
    sim_answer reply = *answer;
    for (uint32_t i = first_sent(op); fine && step_at(op, i); i++) {
        fine = take(&items, &reply) > 0;
        if (step_at(op, i) & STEP_APPEND) {
            fine = fine && (reply.kind == SIM_ANSWER_NUMBER || reply.kind == SIM_ANSWER_TEXT);
        } else {
            op->cells[i] = history->lists.size;
            fine = fine && record_list(history, &reply);
        }
    }
    if (fine && !items.size) return true;
    snprintf(problem, size, "an impossible answer to a transaction: %.*s", (int)reply.text.size,
             reply.text.size ? (const char *)reply.text.data : "");
    return false;
}

// ---- The check ----

typedef struct transaction_event {
    sk_ns time;
    bool returned;
    const sim_operation *op;
} transaction_event;

// At equal times calls come first, so that the operations overlap.
static int by_time(const void *left, const void *right)
{
    const transaction_event *a = left, *b = right;
    if (a->time != b->time) return a->time < b->time ? -1 : 1;
    if (a->returned != b->returned) return a->returned ? 1 : -1;
    return (a->op > b->op) - (a->op < b->op);
}

// Each operation is a process of its own, named by its number.
static void write_event(const sim_history *history, const transaction_event *one, sk_buffer *out)
{
    const sim_operation *op = one->op;
    bool ok = one->returned && op->outcome == SIM_OUTCOME_OK;
    sk_buffer steps = {0};
    sk_buffer_append_byte(&steps, '[');
    for (uint32_t i = 0; step_at(op, i); i++) {
        uint32_t list = step_at(op, i) & STEP_LIST;
        if (step_at(op, i) & STEP_APPEND) {
            sk_buffer_printf(&steps, "[:append %u %" PRIu64 "]", list, element_id(op, i));
            continue;
        }
        sk_buffer_printf(&steps, "[:r %u [", list);
        for (size_t k = 0; ok && list_read(history, op, i)[k]; k++)
            sk_buffer_printf(&steps, "%" PRIu64 " ", list_read(history, op, i)[k] / SCALE);
        sk_buffer_append_text(&steps, "]]");
    }
    sk_buffer_append(&steps, "]", 2);
    sk_check_history_write_event(out, (int64_t)op->value,
                                 ok              ? "ok"
                                 : one->returned ? "fail"
                                                 : "invoke",
                                 "txn", NULL, (const char *)steps.data);
    sk_buffer_deinit(&steps);
}

static void write_history(const sim_history *history, uint32_t key, sk_buffer *out)
{
    transaction_event *events = sk_alloc(2 * history->count * sizeof *events);
    size_t count = 0;
    for (size_t i = 0; i < history->count; i++) {
        const sim_operation *op = &history->list[i];
        if (op->key != key || op->kind == SIM_OPERATION_WATCH) continue; // its reads count in its COMMIT
        events[count++] = (transaction_event){op->start, false, op};
        if (op->end != SK_NEVER) events[count++] = (transaction_event){op->end, true, op};
    }
    qsort(events, count, sizeof *events, by_time);
    for (size_t i = 0; i < count; i++) write_event(history, &events[i], out);
    sk_free(events);
}

static bool check_totals(const sim_history *history, uint32_t key, char *problem, size_t size)
{
    for (size_t i = 0; i < history->count; i++) {
        const sim_operation *op = &history->list[i];
        if (op->key != key || op->kind != SIM_OPERATION_READ_ALL || op->outcome != SIM_OUTCOME_OK) continue;
        uint64_t total = 0;
        for (uint32_t step = 0; step_at(op, step); step++) total += balance_read(history, op, step);
        if (total == SIM_TRANSACTION_LISTS * OPENING_BALANCE) continue;
        snprintf(problem, size, "operation #%zu found a total of %" PRIu64 " in bank b%" PRIu32, i + 1, total, key);
        return false;
    }
    return true;
}

bool sim_transaction_check(const sim_history *history, uint32_t key, bool bank, char *problem, size_t size)
{
    sk_buffer text = {0};
    write_history(history, key, &text);
    if (!text.size) return true;
    sk_check_history parsed;
    int error = sk_check_history_read(&parsed, sk_buffer_slice(&text), &(sk_check_history_options){0});
    SK_ASSERT(!error);
    sk_report report;
    sk_report_init(&report);
    sk_check_transactions(&parsed, SK_ORDER_REALTIME, &(sk_check_limits){.memory = 256u << 20}, &report);
    bool fine = report.verdict == SK_VERDICT_HOLDS;
    if (!fine)
        snprintf(problem, size, "transactions on %c%" PRIu32 ": %.*s", bank ? 'b' : 't', key, (int)report.reason.size,
                 (const char *)report.reason.data);
    sk_report_deinit(&report);
    sk_check_history_deinit(&parsed);
    sk_buffer_deinit(&text);
    return fine && (!bank || check_totals(history, key, problem, size));
}
