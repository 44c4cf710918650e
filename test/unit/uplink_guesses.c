// A branch's guessed times have their note at the head office too. One node plays both.
#include "server/command/command.h"
#include "site/series/format/origin.h"
#include "site/series/format/progress.h"
#include "test/support/cut_node.h"

static void claim(void)
{
    sk_resp_value info = ask_value(&site.w, &site.client, "UPLINK INFO up");
    sk_uplink_progress progress = {.name = sk_slice_text("up")};
    assert_true(sk_deleted_periods_read(sk_resp_field(&info, "guessed")->text, &progress.guessed));
    sk_buffer labels = {0}, told = {0};
    sk_uplink_progress_write(&told, &progress);
    sk_labels_add(&labels, sk_slice_text("site"), sk_slice_text("north"));
    sk_labels_add(&labels, sk_slice_text(SK_COPY_LABEL), sk_slice_text("token"));
    sk_batch_head head = {.labels = sk_buffer_slice(&labels), .is_copy = true, .progress = sk_buffer_slice(&told)};
    assert_string_equal(ingest("claim", head, 0, 0, 0, 0, 0), "*1\r\n:0\r\n");
    sk_buffer_deinit(&labels);
    sk_buffer_deinit(&told);
    sk_resp_value_deinit(&info);
}

// The samples end long before, so the node's own record of the guess makes no note.
static bool is_noted(const char *key, int64_t time_ms)
{
    return strstr(say("TS.RANGE %s %" PRId64 " %" PRId64 " NOTES", key, time_ms, time_ms + 1), "not sure of the time");
}

static void a_claim_tells_the_guesses_that_stay(void **state)
{
    MUST("UPLINK CREATE up SERIES KEYS own WITH DESCRIPTIONS");
    MUST("TS.ADD north 1 1 LABELS site north " SK_COPY_LABEL " yes");
    MUST("TS.ADD south 1 1 LABELS site south " SK_COPY_LABEL " yes");
    for (int is_late = 0; is_late < 2; is_late++) {
        int64_t before_ms = true_ms() - 1000;
        cut_power(8 * HOUR, 0, SK_CLOCK_FROM_CARD);
        int64_t guessed_ms = site_ms();
        claim();
        assert_true(is_noted("north", guessed_ms));
        wait_ms(is_late ? 11 * MINUTE : MINUTE);
        set_clock(SK_CLOCK_FROM_SERVER);
        claim();
        assert_int_equal(is_noted("north", guessed_ms), is_late);
        assert_false(is_noted("north", before_ms) || is_noted("north", true_ms()) || is_noted("south", guessed_ms));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(a_claim_tells_the_guesses_that_stay, site_open, site_close),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
