// The simulator's check of transactions, on replies written by hand.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "sim/history/transaction.h"

#define EMPTY              "*0\r\n"
#define ONE(size, element) "*1\r\n$" #size "\r\n" #element "\r\n"
#define QUEUED             "+OK\r\n+QUEUED\r\n+QUEUED\r\n"

// Each operation ends before the next begins.
static sim_operation answer(sim_history *history, sim_operation op, const char *replies)
{
    sim_answer parsed;
    size_t used;
    char problem[160];
    op.value = history->count + 1;
    op.start = 2 * op.value;
    op.end = op.start + 1;
    assert_int_equal(sim_transaction_parse(&op, sk_slice_make(replies, strlen(replies) - 1), &parsed, &used), 0);
    assert_int_equal(sim_transaction_parse(&op, sk_slice_text(replies), &parsed, &used), 1);
    assert_true(sim_transaction_settle(history, &parsed, &op, problem, sizeof problem));
    sim_history_add(history, op);
    return op;
}

// Moves 10 between two accounts that it finds untouched.
static void transfer(sim_history *history, const char *replies)
{
    sim_operation watch = {.kind = SIM_OPERATION_WATCH, .amount = 10};
    sim_transaction_add_step(&watch, 0, false);
    sim_transaction_add_step(&watch, 1, false);
    watch = answer(history, watch, "+OK\r\n+OK\r\n" EMPTY EMPTY);
    answer(history, sim_transaction_commit(history, &watch), replies);
}

static void histories_with_known_verdicts(void **state)
{
    static const char committed[] = QUEUED "*2\r\n:1\r\n:1\r\n", aborted[] = QUEUED "*-1\r\n";
    static const char moved[] = "*3\r\n" ONE(5, 10090) ONE(5, 11110) EMPTY;
    static const struct {
        const char *first, *second, *audit, *problem;
    } cases[] = {
        {committed, aborted, moved, NULL},
        {aborted, aborted, moved, "aborted read"},
        {committed, aborted, "*3\r\n" EMPTY EMPTY EMPTY, "realtime"},         // lost
        {committed, aborted, "*3\r\n" ONE(5, 10090) EMPTY EMPTY, "G-single"}, // half applied
        {committed, committed, moved, "transactions on"},                     // WATCH missed the first
        {committed, aborted, "*3\r\n" ONE(5, 10090) ONE(5, 11111) EMPTY, "total of 301"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        sim_history history = {0};
        char problem[240] = "";
        transfer(&history, cases[i].first);
        transfer(&history, cases[i].second);
        answer(&history, (sim_operation){.kind = SIM_OPERATION_READ_ALL, .scripted = true}, cases[i].audit);
        bool fine = sim_transaction_check(&history, 0, true, problem, sizeof problem);
        if (cases[i].problem ? fine || !strstr(problem, cases[i].problem) : !fine) fail_msg("case %zu: %s", i, problem);
        sim_history_deinit(&history);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(histories_with_known_verdicts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
