// libskein's parts that have no I/O. Retry and failover run against the real ONCE, through a faulty network.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "base/prng.h"
#include "library/commands.h"
#include "library/retry.h"
#include "redis/keyspace/once.h"
#include "test/support/driver.h"

enum { NODES = 3, SENDERS = 3, CALLS = 40, DELAYED_MAX = 256 };

typedef struct packet {
    unsigned call, sender;
    uint64_t number, until_ms; // number 0: without ONCE
    sk_ns arrives_at;
} packet;

typedef struct world {
    driver server;
    sk_prng prng;
    sk_ns now;
    unsigned fault_percent;
    bool has_once;
    unsigned strangers;
    sk_ns down_until[NODES];
    packet delayed[DELAYED_MAX];
    size_t delayed_count;
    sk_failover failover;
    sk_sender senders[SENDERS];
} world;

// What the worlds have reached, so that the test cannot pass by testing nothing.
typedef struct reached {
    unsigned results[SKEIN_INVALID + 1], settled_doubts, late, clock;
} reached;

// Runs a copy of `INCR call`, and returns its answer as the library would see it.
static sk_copy arrive(world *w, const packet *copy)
{
    driver *d = &w->server;
    char key[32], sender[32];
    (void)snprintf(sender, sizeof sender, "%u", copy->sender);
    (void)snprintf(key, sizeof key, "incr %u", copy->call);
    if (!copy->number) {
        driver_ask(d, key);
        return (sk_copy){.fate = SK_COPY_ANSWERED};
    }
    if (!w->has_once) return (sk_copy){.fate = SK_COPY_ANSWERED, .error = "NOONCE not here"};
    sk_slice argv[] = {sk_slice_text("incr"), sk_slice_text(key + strlen("incr "))};
    sk_buffer_clear(&d->command);
    sk_buffer_clear(&d->reply);
    sk_once_write(&d->command, &(sk_once){2, sk_slice_text(sender), copy->number, copy->until_ms}, 2, argv);
    d->machine->ops->apply(d->machine, &d->context, sk_buffer_slice(&d->command), &d->reply);
    sk_buffer_append_byte(&d->reply, 0);
    const char *text = (const char *)d->reply.data;
    if (*text == '-') return (sk_copy){.fate = SK_COPY_ANSWERED, .error = text + 1};
    return (sk_copy){.fate = SK_COPY_RAN, .time_ms = strtoll(text + strlen("*2\r\n:"), NULL, 10)};
}

static void pass_time(world *w, sk_ns until)
{
    if (until < w->now) return;
    w->server.context.clock_ms += until / SK_MS - w->now / SK_MS;
    w->now = until;
    for (size_t i = w->delayed_count; i--;) {
        if (w->delayed[i].arrives_at > until) continue;
        arrive(w, &w->delayed[i]);
        w->delayed[i] = w->delayed[--w->delayed_count];
    }
}

// From a millisecond to a minute.
static sk_ns any_time(world *w)
{
    return sk_prng_between(&w->prng, 1, 1U << sk_prng_below(&w->prng, 17)) * SK_MS;
}

static void delay(world *w, packet copy)
{
    copy.arrives_at = w->now + any_time(w);
    if (w->delayed_count < DELAYED_MAX) w->delayed[w->delayed_count++] = copy;
}

// New clients make the space forget old ones.
static void let_strangers_come(world *w)
{
    for (int i = 0; i < 3; i++) {
        sk_copy told = arrive(w, &(packet){.call = CALLS, .sender = SENDERS, .number = 1, .until_ms = 1});
        uint64_t time_ms = w->has_once ? strtoull(told.error + strlen("CLOCK "), NULL, 10) : 0;
        arrive(w, &(packet){.call = CALLS, .sender = SENDERS + ++w->strangers, .number = 1, .until_ms = time_ms + 1});
    }
}

static sk_copy transmit(world *w, size_t node, packet copy)
{
    pass_time(w, w->now + SK_MS);
    if (w->now < w->down_until[node]) return (sk_copy){.fate = SK_COPY_UNSENT};
    if (!sk_prng_chance(&w->prng, w->fault_percent, 100)) return arrive(w, &copy);
    sk_copy lost = {.fate = SK_COPY_LOST};
    switch (sk_prng_below(&w->prng, 10)) {
    case 0: return lost;
    case 1: arrive(w, &copy); return lost;
    case 2: delay(w, copy); return lost;
    case 3: delay(w, copy); return (sk_copy){.fate = SK_COPY_ANSWERED, .error = "UNKNOWN perhaps"};
    case 4: return (sk_copy){.fate = SK_COPY_ANSWERED, .error = "CLUSTERDOWN no leader"};
    case 5: return (sk_copy){.fate = SK_COPY_UNSENT, .error = "WRONGPASS changed meanwhile"};
    case 6: w->down_until[node] = w->now + any_time(w); return (sk_copy){.fate = SK_COPY_UNSENT};
    case 7: // the leader's wall clock is set
        w->server.context.wall_offset_ms += (int64_t)(any_time(w) / SK_MS) - (int64_t)(any_time(w) / SK_MS);
        return arrive(w, &copy);
    case 8: // a node that refuses ONCE
        return copy.number ? (sk_copy){.fate = SK_COPY_ANSWERED, .error = "ERR unknown command 'ONCE', with"} : lost;
    default: // a long silence, before or after it has run
        if (sk_prng_chance(&w->prng, 1, 2)) arrive(w, &copy);
        pass_time(w, w->now + any_time(w));
        let_strangers_come(w);
        return lost;
    }
}

static skein_result make_call(world *w, unsigned call, sk_ns timeout, reached *seen)
{
    unsigned sender = (unsigned)sk_prng_below(&w->prng, SENDERS);
    sk_retry retry = {.sender = &w->senders[sender], .sending = SK_SEND_ONCE, .deadline = w->now + timeout};
    sk_retry_begin(&retry, w->now);
    for (sk_ns at = w->now; at < retry.deadline && w->now < retry.deadline;) {
        pass_time(w, at);
        if ((at = sk_failover_choose(&w->failover, w->now)) > w->now) continue;
        size_t node = w->failover.current;
        bool doubted = retry.doubt;
        uint64_t number = retry.sending == SK_SEND_ONCE ? retry.sender->number : 0;
        sk_copy copy = transmit(w, node, (packet){call, sender, number, retry.until_ms, 0});
        seen->late += doubted && copy.error && !strncmp(copy.error, "LATE", 4);
        seen->clock += doubted && copy.error && !strncmp(copy.error, "CLOCK", 5);
        seen->settled_doubts += doubted && copy.fate == SK_COPY_RAN;
        bool again = sk_retry_step(&retry, &copy, w->now);
        sk_failover_report(&w->failover, node, retry.given, w->now);
        if (!again) break;
        at = retry.again_at;
    }
    seen->results[retry.result]++;
    return retry.result;
}

static void run_world(uint64_t seed, reached *seen)
{
    world w = {.now = SK_S, .failover.count = NODES};
    driver_open(&w.server, (sk_keyspace_limits){0});
    sk_prng_init(&w.prng, seed);
    w.fault_percent = (unsigned)sk_prng_between(&w.prng, 10, 90);
    w.has_once = seed % 8;
    skein_result results[CALLS];
    for (unsigned call = 0; call < CALLS; call++) {
        bool healed = call == CALLS - 1;
        if (healed) {
            w.fault_percent = 0;
            memset(w.down_until, 0, sizeof w.down_until);
            w.down_until[seed % NODES] = SK_NEVER;
        }
        results[call] = make_call(&w, call, healed ? 2 * SK_S : 4 * any_time(&w), seen);
        if (healed) assert_int_equal(results[call], SKEIN_OK);
    }
    pass_time(&w, w.now + 100 * SK_S);
    for (unsigned call = 0; call < CALLS; call++) {
        char line[32];
        (void)snprintf(line, sizeof line, "incrby %u 0", call);
        long effects = strtol(driver_ask(&w.server, line) + 1, NULL, 10);
        if (results[call] == SKEIN_UNKNOWN ? effects > 1 : effects != (results[call] == SKEIN_OK))
            fail_msg("seed %llu, call %u: result %d, and %ld effects", (unsigned long long)seed, call, results[call],
                     effects);
    }
    driver_close(&w.server);
}

static void I01_a_call_takes_effect_at_most_once_and_never_after_not_applied(void **state)
{
    reached seen = {0};
    for (uint64_t seed = 1, last = getenv("SKEIN_LONG") ? 20000 : 1000; seed <= last; seed++) run_world(seed, &seen);
    assert_true(seen.results[SKEIN_OK] && seen.results[SKEIN_REFUSED] && seen.results[SKEIN_NOT_APPLIED]);
    assert_true(seen.results[SKEIN_UNKNOWN] && seen.settled_doubts && seen.late && seen.clock);
}

static void I01_a_script_that_says_tryagain_is_not_run_again(void **state)
{
    for (int once = 0; once < 2; once++) {
        sk_retry retry = {.sender = &(sk_sender){0}, .sending = once ? SK_SEND_ONCE : SK_SEND_PLAIN, .scripted = true};
        sk_retry_begin(&retry, 0);
        sk_copy copy = {.fate = once ? SK_COPY_RAN : SK_COPY_ANSWERED, .error = "TRYAGAIN says the script"};
        assert_false(sk_retry_step(&retry, &copy, 0));
        assert_int_equal(retry.result, SKEIN_REFUSED);
    }
}

static void a_breaker_opens_and_allows_one_trial_at_a_time(void **state)
{
    sk_failover failover = {.count = 1};
    for (int i = 0; i < 100; i++) sk_failover_report(&failover, 0, SK_NODE_DECLINED, 0);
    for (int i = 0; i < SK_BREAKER_FAILURES; i++) {
        assert_int_equal(sk_failover_choose(&failover, 0), 0);
        sk_failover_report(&failover, 0, SK_NODE_SILENT, 0);
    }
    assert_int_equal(sk_failover_choose(&failover, 1), SK_BREAKER_PAUSE);
    for (sk_ns now = SK_BREAKER_PAUSE; now < 4 * SK_BREAKER_PAUSE; now += SK_BREAKER_PAUSE) { // nobody reports
        assert_int_equal(sk_failover_choose(&failover, now), now);
        assert_int_equal(sk_failover_choose(&failover, now), now + SK_BREAKER_PAUSE);
    }
    failover.count = 2; // an open one is passed over
    sk_ns now = 3 * SK_BREAKER_PAUSE;
    assert_int_equal(sk_failover_choose(&failover, now), now);
    assert_int_equal(failover.current, 1);
    sk_failover_report(&failover, 0, SK_NODE_DECLINED, now);
    assert_int_equal(failover.current, 1);
    sk_failover_report(&failover, 1, SK_NODE_SILENT, now);
    assert_int_equal(sk_failover_choose(&failover, now), now);
    assert_int_equal(failover.current, 0);
}

static void a_node_that_timed_out_is_avoided_while_another_answers(void **state)
{
    sk_failover failover = {.count = 3};
    sk_ns until = 8 * SK_S;
    for (size_t node = 0; node < 2; node++) {
        sk_failover_report(&failover, node, SK_NODE_SILENT, 0);
        sk_failover_avoid(&failover, node, until);
    }
    sk_failover_report(&failover, 2, SK_NODE_DECLINED, 0);
    sk_failover later = failover, alone = failover, answered = failover;
    assert_int_equal(sk_failover_choose(&failover, until - 1), until - 1);
    assert_int_equal(failover.current, 2);

    assert_int_equal(sk_failover_choose(&later, until), until);
    assert_int_equal(later.current, 0);

    sk_failover_report(&alone, 2, SK_NODE_SILENT, 0);
    assert_int_equal(sk_failover_choose(&alone, 0), 0);
    assert_int_equal(alone.current, 0);

    sk_failover_report(&answered, 1, SK_NODE_SERVED, 0); // to another thread
    assert_int_equal(sk_failover_choose(&answered, 0), 0);
    assert_int_equal(answered.current, 1);
}

// No copy arrives. Every wait ends in a timeout, whether for a connection (3 s at first) or for an answer (8 s).
static void three_timeouts_leave_time_to_learn_the_outcome(void **state)
{
    for (unsigned dials = 0; dials < 4; dials++) {
        world w = {.now = SK_S, .has_once = true};
        driver_open(&w.server, (sk_keyspace_limits){0});
        sk_copy told = arrive(&w, &(packet){.number = 1, .until_ms = 1});
        sk_sender_set_time(w.senders, told.error ? strtoll(told.error + strlen("CLOCK "), NULL, 10) : 0, w.now);
        sk_retry retry = {.sender = w.senders, .sending = SK_SEND_ONCE, .deadline = 3600 * SK_S};
        sk_retry_begin(&retry, w.now);
        packet copy = {.number = retry.sender->number, .until_ms = retry.until_ms};
        for (; retry.timeouts < 3; retry.timeouts++) {
            bool dial = dials << 1 >> retry.timeouts & 1;
            pass_time(&w, w.now + sk_retry_patience(&retry, (dial ? 3 : 8) * SK_S, w.now));
            assert_true(sk_retry_step(&retry, &(sk_copy){.fate = dial ? SK_COPY_UNSENT : SK_COPY_LOST}, w.now));
        }
        told = arrive(&w, &copy);
        (void)sk_retry_step(&retry, &told, w.now);
        assert_int_equal(retry.result, told.error ? SKEIN_NOT_APPLIED : SKEIN_OK); // after LATE it starts anew
        assert_int_equal(sk_retry_patience(&retry, 8 * SK_S, w.now), 32 * SK_S);   // without doubt there is no hurry
        driver_close(&w.server);
    }
}

static void commands_are_known_by_the_servers_tables(void **state)
{
    sk_traits table;
    sk_traits_init(&table);
    const struct {
        sk_words words;
        unsigned traits;
    } cases[] = {
        {SK_WORDS("Get", "a"), SK_TRAIT_READS | SK_TRAIT_KEY_FIRST},
        {SK_WORDS("INCR", "a"), SK_TRAIT_KEY_FIRST},
        {SK_WORDS("EVAL", "", "0"), SK_TRAIT_SCRIPT},
        {SK_WORDS("FEED", "info"), SK_TRAIT_READS},
        {SK_WORDS("FEED", "START"), 0},
        {SK_WORDS("FEED", "yet-unknown"), 0},
        {SK_WORDS("XREAD"), SK_TRAIT_READS | SK_TRAIT_BLOCKS},
        {SK_WORDS("PUBLISH"), SK_TRAIT_PLAIN},
        {SK_WORDS("SPACE", "CREATE"), SK_TRAIT_PLAIN},
        {SK_WORDS("SPACE", "INFO"), SK_TRAIT_READS},
        {SK_WORDS("MULTI"), SK_TRAIT_STATEFUL | SK_TRAIT_PLAIN},
        {SK_WORDS("CLIENT", "REPLY"), SK_TRAIT_STREAMS},
        {SK_WORDS("a name that is much longer than that of any command that there is", "x"), 0},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++)
        assert_int_equal(sk_traits_of(&table, &cases[i].words), cases[i].traits);
    // What the library repeats freely is no write for the server.
    static const struct {
        const char *name, *flags;
    } rows[] = {
#define COMMAND(name, arity, flags, ...) {name, #flags},
#include "redis/commands.def"
    };
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++)
        assert_false(strstr(rows[i].flags, "WRITE") &&
                     (sk_traits_of(&table, &SK_WORDS(rows[i].name)) & SK_TRAIT_READS));
}

static void numbers_come_back_as_they_were(void **state)
{
    sk_prng prng;
    sk_prng_init(&prng, 1);
    char bytes[SKEIN_VALUE_MAX];
    size_t size;
    for (int i = 0; i < 2000; i++) {
        int64_t integer = i == 0 ? INT64_MIN : i == 1 ? INT64_MAX : (int64_t)sk_prng_next(&prng), integer_back = 0;
        assert_true(skein_int64_encode(&integer, bytes, &size) && skein_int64_decode(bytes, size, &integer_back));
        assert_true(integer == integer_back);
        double number, back = 0;
        memcpy(&number, &integer, sizeof number);
        assert_int_equal(skein_double_encode(&number, bytes, &size), number == number);
        if (number == number) assert_true(skein_double_decode(bytes, size, &back) && back == number);
    }
    assert_true(skein_double_encode(&(double){0.1}, bytes, &size));
    assert_string_equal(bytes, "0.1");
    static const char *const bad[] = {"", "-", " 1", "1 ", "1,5", "nan", "x"};
    for (size_t i = 0; i < sizeof bad / sizeof *bad; i++) {
        assert_false(skein_int64_decode(bad[i], strlen(bad[i]), &(int64_t){0}));
        assert_false(skein_double_decode(bad[i], strlen(bad[i]), &(double){0}));
    }
    assert_false(skein_int64_decode("9223372036854775808", 19, &(int64_t){0}));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(I01_a_call_takes_effect_at_most_once_and_never_after_not_applied),
        cmocka_unit_test(I01_a_script_that_says_tryagain_is_not_run_again),
        cmocka_unit_test(a_breaker_opens_and_allows_one_trial_at_a_time),
        cmocka_unit_test(a_node_that_timed_out_is_avoided_while_another_answers),
        cmocka_unit_test(three_timeouts_leave_time_to_learn_the_outcome),
        cmocka_unit_test(commands_are_known_by_the_servers_tables),
        cmocka_unit_test(numbers_come_back_as_they_were)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
