// check/read_texts: with all unread texts as one state, many concurrent appends are decided, and no verdict changes.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <cmocka.h>
#include "base/prng.h"
#include "check/linear.h"
#include "test/support/histories.h"

enum { CLIENTS_MAX = 4, TEXT_MAX = 512 };

typedef struct outcome {
    sk_verdict verdict;
    char reason[2 * TEXT_MAX];
} outcome;

static outcome check(const sk_buffer *text, bool merged, sk_check_limits limits)
{
    sk_model model = *sk_model_find("kv");
    if (!merged) model.appends = false;
    sk_check_history history;
    assert_int_equal(sk_check_history_read(&history, sk_buffer_slice(text), &(sk_check_history_options){0}), 0);
    sk_report report;
    sk_report_init(&report);
    sk_check_linear(&history, &model, &limits, &report);
    outcome result = {.verdict = report.verdict};
    snprintf(result.reason, sizeof result.reason, "%.*s", (int)report.reason.size, (const char *)report.reason.data);
    sk_report_deinit(&report);
    sk_check_history_deinit(&history);
    return result;
}

static void event(sk_buffer *text, int process, const char *type, const char *f, const char *value)
{
    sk_buffer_printf(text, "{:process %d :type :%s :f :%s :value \"%s\"}\n", process, type, f, value);
}

// A power cut leaves the appends of a to l open. Then those of m to t run at once, and a read follows.
static outcome read_after_power_cut(const char *seen)
{
    sk_buffer text = {0};
    for (char word[] = "a"; *word <= 't'; ++*word) event(&text, *word, "invoke", "append", word);
    for (char word[] = "m"; *word <= 't'; ++*word) event(&text, *word, "ok", "append", word);
    event(&text, 0, "invoke", "get", "");
    event(&text, 0, "ok", "get", seen);
    outcome found = check(&text, true, (sk_check_limits){.steps = 20 * 1000});
    sk_buffer_deinit(&text);
    return found;
}

static void many_appends_before_a_read_are_decided(void **state)
{
    assert_int_equal(read_after_power_cut("lkjihgfedcbatsrqponm").verdict, SK_VERDICT_HOLDS);
    assert_int_equal(read_after_power_cut("lbtsrqaponm").verdict, SK_VERDICT_HOLDS);
    assert_int_equal(read_after_power_cut("lkjihgfedcbatsrqponma").verdict, SK_VERDICT_VIOLATED); // a twice
    outcome lost = read_after_power_cut("lkjihgfedcbatsrqpon");
    assert_int_equal(lost.verdict, SK_VERDICT_VIOLATED);
    assert_non_null(strstr(lost.reason, "the state before was a text that nobody read"));
}

static void values_that_are_no_texts_may_become_texts(void **state)
{
    sk_buffer text = {0};
    plain_history("0 put k \"unread\"; 0 put k 1; 0 append k 2; 0 get k \"12\"; 0 put k nil; 0 get k \"\"", &text);
    assert_int_equal(check(&text, true, (sk_check_limits){0}).verdict, SK_VERDICT_HOLDS);
    sk_buffer_deinit(&text);
}

typedef struct client {
    const char *f; // NULL: idle
    int process;
    bool applied;
    char value[TEXT_MAX];
} client;

// Unless words are unique, they repeat, begin with each other, and sort on both sides of the closing quote.
static void draw_call(sk_prng *prng, int process, bool unique, client *c)
{
    static const char *const verbs[] = {"get", "get", "append", "append", "append", "put"};
    static const char *const words[] = {"", "a", "b", "ab", "!", "\\\""};
    *c = (client){.f = verbs[sk_prng_below(prng, unique ? 5 : 6)], .process = process};
    if (unique) snprintf(c->value, TEXT_MAX, "%d,", process);
    else snprintf(c->value, TEXT_MAX, "%s", words[sk_prng_below(prng, 6)]);
}

// Writes what the clients of a store see. It skips one operation in ten, and a client may give up at any time.
static void draw_history(sk_prng *prng, sk_buffer *text)
{
    client clients[CLIENTS_MAX] = {0};
    char stored[TEXT_MAX] = "";
    uint64_t client_count = sk_prng_between(prng, 1, CLIENTS_MAX);
    bool unique = sk_prng_chance(prng, 1, 2);
    sk_buffer_clear(text);
    for (int moment = 0; moment < 32; moment++) {
        client *c = &clients[sk_prng_below(prng, client_count)];
        if (!c->f) {
            draw_call(prng, moment, unique, c);
            event(text, c->process, "invoke", c->f, c->value);
        } else if (sk_prng_chance(prng, 1, 10)) {
            c->f = NULL;
        } else if (c->applied) {
            event(text, c->process, "ok", c->f, c->value);
            c->f = NULL;
        } else {
            c->applied = true;
            if (sk_prng_chance(prng, 1, 10)) continue;
            if (!strcmp(c->f, "get")) snprintf(c->value, TEXT_MAX, "%s", stored);
            else if (!strcmp(c->f, "put")) snprintf(stored, TEXT_MAX, "%s", c->value);
            else strncat(stored, c->value, TEXT_MAX - 1 - strlen(stored));
        }
    }
}

// check_linear.c compares with brute force, on shorter histories. SKEIN_LONG=1 draws more.
static void verdicts_equal_those_of_the_plain_search(void **state)
{
    unsigned count = getenv("SKEIN_LONG") ? 200 * 1000 : 3000, compared = 0, violated = 0;
    sk_buffer text = {0};
    for (unsigned seed = 1; seed <= count; seed++) {
        sk_prng prng;
        sk_prng_init(&prng, seed);
        draw_history(&prng, &text);
        sk_check_limits limits = {.steps = 20 * 1000, .depth_steps = seed % 2}; // every other one in layers
        outcome plain = check(&text, false, limits), merged = check(&text, true, limits);
        assert_int_not_equal(merged.verdict, SK_VERDICT_UNKNOWN);
        if (plain.verdict == SK_VERDICT_UNKNOWN) continue;
        if (merged.verdict != plain.verdict) fail_msg("seed %u: %s; expected %s", seed, merged.reason, plain.reason);
        if (plain.verdict == SK_VERDICT_VIOLATED) assert_string_equal(merged.reason, plain.reason);
        compared++;
        violated += plain.verdict == SK_VERDICT_VIOLATED;
    }
    printf("figure: %u histories of appends equal the plain search, %u of them violated\n", compared, violated);
    assert_in_range(compared, count - count / 20, count);
    assert_in_range(violated, count / 10, count - count / 10);
    sk_buffer_deinit(&text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(many_appends_before_a_read_are_decided),
        cmocka_unit_test(values_that_are_no_texts_may_become_texts),
        cmocka_unit_test(verdicts_equal_those_of_the_plain_search),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
