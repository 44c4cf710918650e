// One device with more series than a rule can follow.
#include "server/command/command.h"
#include "site/rules/state/findings.h"
#include "test/support/timed_node.h"

static bool is_taken(sk_findings *findings, const char *name)
{
    const sk_keyspace *keyspace = sk_keyspace_of(site.w.node->spaces.list[SK_SPACE_DEFAULT]->machine);
    size_t before = findings->begun[SK_FOUND_CONDITION];
    (void)sk_findings_add(findings, keyspace, &(sk_finding){.holds = true, .name = sk_slice_text(name)});
    return findings->begun[SK_FOUND_CONDITION] > before;
}

static void another_devices_finding_still_fits(void **state)
{
    char name[64];
    sk_findings findings = {.rule = 1};
    for (int i = 0; i < SK_FINDINGS_MAX + 100; i++) {
        snprintf(name, sizeof name, "t{device=gateway,n=%d}", i);
        if (i < 700) MUST("TS.CREATE %s LABELS device gateway", name);
        assert_int_equal(is_taken(&findings, name), i < SK_FINDINGS_MAX);
    }
    MUST("TS.CREATE cold LABELS device freezer");
    assert_true(is_taken(&findings, "cold") && is_taken(&findings, "t{a=\"1\", device=\"freezer\"}"));
    assert_false(is_taken(&findings, "{room=\"hall\"}") || is_taken(&findings, "{device=\"gateway\"}"));
    for (int i = 2; i <= SK_FINDINGS_MAX / 4; i++) {
        snprintf(name, sizeof name, "{device=d%d}", i);
        assert_int_equal(is_taken(&findings, name), i < SK_FINDINGS_MAX / 4);
    }
    sk_findings_clear(&findings);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(another_devices_finding_still_fits, site_open, site_close)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
