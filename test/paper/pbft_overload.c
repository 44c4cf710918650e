// A member of pbft that is given more requests than it can order.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <cmocka.h>
#include "test/support/pbft_cluster.h"

enum { NO_SNAPSHOTS = 100000, REQUEST_SIZE = 13, TRIES_MAX = 4 * SK_BUNDLE_COUNT_MAX };

// Returns how many requests the member has taken.
static unsigned fill(cluster *c, unsigned i)
{
    unsigned taken = 0;
    while (taken < TRIES_MAX && submit(c, i)) taken++;
    return taken;
}

static void finish(cluster *c)
{
    heal(c);
    if (c->wrong) fail_msg("%s", c->wrong);
    cluster_close(c);
}

static void only_the_bytes_of_one_bundle_wait(void **state)
{
    cluster *c = cluster_open(4, 0, NO_SNAPSHOTS, 1);
    assert_int_equal(fill(c, 1), c->limits.message_bytes_max / REQUEST_SIZE + 1);
    finish(c);
}

static void only_the_requests_of_one_bundle_wait(void **state)
{
    cluster *c = cluster_open(4, 0, NO_SNAPSHOTS, 1);
    replica_at(c, 1)->limits.message_bytes_max = SK_BUNDLE_SIZE_MAX;
    assert_int_equal(fill(c, 1), SK_BUNDLE_COUNT_MAX);
    finish(c);
}

// No time passes here, so a bundle that waited for further clients would never leave.
static void a_full_bundle_does_not_linger(void **state)
{
    cluster *c = cluster_open(4, 0, NO_SNAPSHOTS, 1);
    for (int round = 0; round < 3; round++) {
        assert_true(fill(c, 1) > 0);
        tick(c, 1);
        assert_int_equal(replica_at(c, 1)->outbox.count, 1);
        assert_true(fill(c, 1) > 0);
        settle(c);
        assert_int_equal(replica_at(c, 1)->outbox.count, 1);
    }
    finish(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_bytes_of_one_bundle_wait),
        cmocka_unit_test(only_the_requests_of_one_bundle_wait),
        cmocka_unit_test(a_full_bundle_does_not_linger),
    };
    return cmocka_run_group_tests_name("pbft_overload", tests, NULL, NULL);
}
