// The leases of services in the leader's memory, on three nodes. test/unit/lock.c has what the orders do.
#include <stdlib.h>

#include "redis/keyspace/standing.h"
#include "test/support/group.h"

enum { LEASE_MS = 2400 };

static group g;

// The raw reply, valid until the next one.
__attribute__((format(printf, 2, 3))) static const char *say(sk_node_id id, const char *format, ...)
{
    static char reply[200];
    char line[200];
    connection c;
    va_list arguments;
    va_start(arguments, format);
    vsnprintf(line, sizeof line, format, arguments);
    va_end(arguments);
    group_connect(&g, id, &c);
    snprintf(reply, sizeof reply, "%s", group_ask(&g, id, &c, line));
    group_disconnect(&g, id, &c);
    return reply;
}

static int open_three(void **state)
{
    group_prepare(&g, 3);
    group_open(&g);
    GROUP_UNTIL(&g, group_leader(&g) == 1);
    group_run(&g, SK_S);
    assert_true(*say(1, "NODE LEVEL RAISE") != '-');
    group_run(&g, SK_S);
    return 0;
}

static int close_three(void **state)
{
    group_close(&g);
    return 0;
}

// Renews through each node in turn, as an agent would. Returns when the last renewal was sent.
static sk_ns keep(const char *lock, long long token, int times)
{
    sk_ns sent = 0;
    for (int i = 0; i < times; i++) {
        group_run(&g, LEASE_MS / 4 * SK_MS);
        sent = g.now;
        assert_string_equal(say((sk_node_id)(i % 3 + 1), "RENEW %s %lld %d", lock, token, LEASE_MS), ":1\r\n");
    }
    return sent;
}

static long long take(const char *lock)
{
    long long token = strtoll(say(2, "LOCK %s %d", lock, LEASE_MS) + 1, NULL, 10);
    assert_true(token > 0);
    (void)keep(lock, token, 2);
    return token;
}

static uint64_t entries(void)
{
    return g.nodes[1].w.node->spaces.list[SK_SPACE_DEFAULT]->applied;
}

// Returns how long after `since` another has got it.
static int64_t wait_for_lock(sk_node_id id, const char *lock, sk_ns since)
{
    for (int i = 0; i < 10 && *say(id, "LOCK %s %d WAIT 2000", lock, LEASE_MS) != ':';) i++;
    return (int64_t)((g.now - since) / SK_MS);
}

static void renewals_write_nothing_and_the_lease_ends_on_time(void **state)
{
    assert_true(*say(1, "SERVICE REGISTER fan COMMAND job LOCK fans-own") != '-');
    const char *locks[] = {"service:pump", "fans-own"};
    for (size_t i = 0; i < 2; i++) {
        long long token = take(locks[i]);
        uint64_t before = entries();
        sk_ns sent = keep(locks[i], token, 12);
        assert_int_equal(entries(), before);
        assert_string_equal(say(3, "RENEW %s 7 %d", locks[i], LEASE_MS), ":0\r\n");
        group_run(&g, SK_S);
        assert_in_range(strtoll(strrchr(say(3, "HOLDERS %s", locks[i]), ':') + 1, NULL, 10), 1200, 1400);
        assert_in_range(wait_for_lock(3, locks[i], sent), LEASE_MS, LEASE_MS + 200);
        assert_string_equal(say(2, "RENEW %s %lld %d", locks[i], token, LEASE_MS), ":0\r\n");
        assert_string_equal(say(2, "DEL %s", locks[i]), ":1\r\n");
    }
}

static void a_longer_renewal_and_one_in_the_log_count_whole(void **state)
{
    long long token = take("service:pump");
    sk_ns sent = g.now;
    assert_string_equal(
        say(2, "EVAL \"return redis.call('RENEW', KEYS[1], ARGV[1], 5000)\" 1 service:pump %lld", token), ":1\r\n");
    assert_in_range(wait_for_lock(3, "service:pump", sent), 5000, 5200);

    token = take("service:fan");
    for (int i = 0; i < 2; i++) {
        group_run(&g, 2 * SK_S);
        sent = g.now;
        assert_string_equal(say(2, "RENEW service:fan %lld 6000", token), ":1\r\n");
    }
    group_stop(&g, 1);
    assert_in_range(wait_for_lock(3, "service:fan", sent), 6000, 10000);
}

static void watchers_hear_of_its_end_only_when_it_comes(void **state)
{
    connection watcher;
    assert_string_equal(say(3, "CONFIG SET notify-keyspace-events KA"), "+OK\r\n");
    group_connect(&g, 3, &watcher);
    (void)group_ask(&g, 3, &watcher, "SUBSCRIBE __keyspace@0__:service:pump");
    (void)keep("service:pump", take("service:pump"), 6);
    assert_non_null(memmem(watcher.output.data, watcher.output.size, "renew", 5));
    assert_null(memmem(watcher.output.data, watcher.output.size, "hexpired", 8));
    group_run(&g, 3 * SK_S);
    assert_non_null(memmem(watcher.output.data, watcher.output.size, "hexpired", 8));
    group_disconnect(&g, 3, &watcher);
}

static enum post cut_off_first(group *all, const letter *l)
{
    return l->from == 1 || l->to == 1 ? POST_LOSE : POST_DELIVER;
}

static void a_leader_that_is_cut_off_grants_nothing_and_the_next_waits(void **state)
{
    long long token = take("service:pump");
    sk_ns sent = keep("service:pump", token, 9);
    connection holder;
    char line[100];
    snprintf(line, sizeof line, "RENEW service:pump %lld %d", token, LEASE_MS);
    g.post = cut_off_first;
    group_connect(&g, 1, &holder);
    group_send(&g, 1, &holder, line);
    assert_in_range(wait_for_lock(3, "service:pump", sent), LEASE_MS, 3 * LEASE_MS);
    assert_false(group_heard(&holder, ":1\r\n"));
    group_disconnect(&g, 1, &holder);
}

static void a_holder_outlives_the_leader(void **state)
{
    long long token = take("service:pump");
    sk_ns sent = keep("service:pump", token, 9);
    group_stop(&g, 1);
    group_run(&g, LEASE_MS / 4 * SK_MS);
    assert_string_equal(say(2, "RENEW service:pump %lld %d", token, LEASE_MS), ":1\r\n");
    assert_true(g.now - sent < LEASE_MS * 3 / 4 * SK_MS); // then its agent would stop the program
}

// Each turn takes a tenth of a second here.
static void it_is_prolonged_before_its_field_ends(void **state)
{
    long long token = take("service:pump");
    uint64_t before = entries();
    for (sk_ns end = g.now + 2 * SK_MS * SK_STANDING_MS; g.now < end;) {
        assert_string_equal(say(2, "RENEW service:pump %lld 120000", token), ":1\r\n");
        for (int i = 0; i < 600; i++) {
            g.now += 99 * SK_MS;
            group_turn(&g);
        }
    }
    assert_in_range(entries() - before, 4, 12);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, open_three, close_three)
    const struct CMUnitTest tests[] = {
        TEST(renewals_write_nothing_and_the_lease_ends_on_time),
        TEST(a_longer_renewal_and_one_in_the_log_count_whole),
        TEST(watchers_hear_of_its_end_only_when_it_comes),
        TEST(a_leader_that_is_cut_off_grants_nothing_and_the_next_waits),
        TEST(a_holder_outlives_the_leader),
        TEST(it_is_prolonged_before_its_field_ends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
