// Frequent syncs (docs/internals/memory-commit.md) must neither hide a lost append nor make a slow one pass for lost.
#include "test/support/raft_cluster.h"

enum { LEADER = 1, WATCHED = 3 };

// What the leader sends to the watched follower.
typedef struct traffic {
    bool loses_appends;
    sk_ns append_time; // for which an append occupies the link; heartbeats pass it
    sk_ns free_at;
    uint64_t sent_to; // the last entry so far
    size_t syncs, repeats;
} traffic;

static bool watch(cluster *c, const packet *p)
{
    traffic *seen = c->filter_context;
    sk_raft_message message = packet_message(p);
    bool is_append = message.kind == SK_RAFT_APPEND;
    if (p->to != WATCHED || (!is_append && message.kind != SK_RAFT_SYNC)) return true;
    seen->syncs += !is_append;
    seen->repeats += message.count && message.previous_index < seen->sent_to;
    seen->sent_to = sk_raft_later(seen->sent_to, message.previous_index + message.count);
    seen->free_at = sk_raft_later(seen->free_at, p->due) + (is_append ? seen->append_time : 0);
    c->network[p - c->network].due = seen->free_at;
    return !(is_append && seen->loses_appends);
}

// A reading every 20 ms, which is far less than the time after which an append counts as lost.
static void feed(cluster *c, sk_ns duration)
{
    for (sk_ns end = c->now + duration; c->now < end; cluster_run(c, 20 * SK_MS)) {
        sk_event event = {.kind = SK_EVENT_SUBMIT,
                          .submit = {.request = ++c->next_request, .command = sk_slice_text("21.5"), .weight = 1}};
        cluster_step(c, LEADER, event);
    }
}

static cluster *syncing_cluster(traffic *seen)
{
    cluster *c = lab_new(3);
    c->syncing.every_ms = 50;
    c->ordered = true;
    cluster_make_leader(c, LEADER);
    c->latency = SK_MS;
    feed(c, SK_S);
    c->filter = watch;
    c->filter_context = seen;
    return c;
}

// With a full window no later append goes out, so none is rejected, and only the time shows the loss.
static void a_lost_window_is_sent_again_between_syncs(void **)
{
    traffic seen = {.loses_appends = true};
    cluster *c = syncing_cluster(&seen);
    feed(c, SK_S); // more appends than two windows hold
    assert_true(seen.syncs > 0);
    seen.loses_appends = false;
    uint64_t missed = raft_of(c, LEADER)->log.last;
    feed(c, SK_S);
    assert_true(cluster_node(c, WATCHED)->machine.position >= missed);
    cluster_close(c);
}

static void a_slow_link_gets_nothing_twice(void **)
{
    traffic seen = {.append_time = 150 * SK_MS};
    cluster *c = syncing_cluster(&seen);
    c->ordered = false;
    feed(c, 10 * SK_S);
    assert_true(seen.syncs > 100);
    assert_int_equal(seen.repeats, 0);
    assert_int_equal(cluster_leader(c), LEADER);
    cluster_close(c);
}

static void a_slow_card_gets_nothing_twice(void **)
{
    traffic seen = {0};
    cluster *c = syncing_cluster(&seen);
    cluster_node(c, WATCHED)->disk_auto = false;
    for (int i = 0; i < 5; i++) {
        feed(c, 2 * SK_S);
        cluster_durable(c, WATCHED);
    }
    assert_true(seen.syncs > 100);
    assert_int_equal(seen.repeats, 0);
    assert_int_equal(cluster_leader(c), LEADER);
    cluster_close(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lost_window_is_sent_again_between_syncs),
        cmocka_unit_test(a_slow_link_gets_nothing_twice),
        cmocka_unit_test(a_slow_card_gets_nothing_twice),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
