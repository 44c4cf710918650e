// What messages cost the cards when memories cannot commit them, or when nothing of them is kept.
#include "test/support/mqtt_site.h"

static void order(site *s, const char *line)
{
    connection admin = {0};
    group_connect(&s->g, 1, &admin);
    assert_int_not_equal(*group_ask(&s->g, 1, &admin, line), '-');
    group_disconnect(&s->g, 1, &admin);
}

static sk_wal_stats log_of(site *s)
{
    return sk_wal_stats_of(node_of(s, 1)->engines.wal);
}

static void retain(device *one, const char *payload)
{
    char topic[32];
    snprintf(topic, sizeof topic, "site/%s", one->id);
    publish(one, (sk_mqtt_publish){sk_slice_text(topic), sk_slice_text(payload), .qos = 1, .retain = true});
}

static void expect_prompt_answer(site *s, device *one, const char *payload)
{
    uint32_t before = one->pubacks;
    retain(one, payload);
    run_site(s, 40 * SK_MS);
    assert_int_equal(one->pubacks, before + 1);
}

static void readings_share_syncs_while_a_node_is_away(void **state)
{
    enum { SENSORS = DEVICES - 1 };
    site *s = open_site(2);
    order(s, "SPACE ALTER default OPTION sync-every 5s");
    order(s, "MQTT LINK site/+ SERIES air LABELS device");
    group_stop(&s->g, 3);
    for (size_t i = 0; i < DEVICES; i++) join(s, &s->devices[i], (sk_node_id)(1 + i % 2), false, 8);
    run_site(s, 12 * SK_S);
    uint64_t before = log_of(s).batches;
    for (size_t i = 0; i < SENSORS; i++) {
        retain(&s->devices[i], "21.5");
        run_site(s, 85 * SK_MS);
    }
    run_site(s, 600 * SK_MS);
    assert_in_range(log_of(s).batches - before, 4, 6);
    for (size_t i = 0; i < SENSORS; i++) assert_int_equal(s->devices[i].pubacks, 1);

    expect_prompt_answer(s, &s->devices[0], "21.6");                      // it may be waiting for each answer
    expect_prompt_answer(s, &s->devices[SENSORS], "{\"do\":\"reboot\"}"); // this is no reading
    close_site(s);
}

// Such as an uplink's cursor.
static void a_long_entry_takes_one_block_while_a_node_is_away(void **state)
{
    enum { BLOCK = 4096 };
    site *s = open_site(2);
    sk_buffer line = {0};
    order(s, "SPACE ALTER default OPTION sync-every 5s");
    group_stop(&s->g, 3);
    run_site(s, 12 * SK_S);
    sk_buffer_append_text(&line, "SET cursor ");
    for (unsigned row = 0; line.size < 3 * BLOCK / 2; row++) sk_buffer_printf(&line, "%u.1.0.1790000000000.", row);
    sk_buffer_append_byte(&line, 0);
    sk_wal_stats before = log_of(s);
    order(s, (const char *)line.data);
    run_site(s, 40 * SK_MS);
    assert_int_equal(log_of(s).batches, before.batches + 1);
    assert_in_range(log_of(s).batch_bytes - before.batch_bytes, 1, BLOCK);
    sk_buffer_deinit(&line);
    close_site(s);
}

static void a_picture_that_no_link_can_read_is_not_written(void **state)
{
    static uint8_t picture[20 * KB] = {0xff, 0xd8};
    site *s = open_site(2);
    device *camera = &s->devices[0];
    order(s, "MQTT LINK site/+ SERIES air LABELS device");
    join(s, camera, 1, false, 8);
    uint64_t before = log_of(s).batch_bytes;
    retain(camera, "21.5"); // the pictures must not follow this into the log
    for (int i = 0; i < 5; i++)
        publish(camera, (sk_mqtt_publish){sk_slice_text("site/camera"), {picture, sizeof picture}, .qos = 1});
    UNTIL(s, camera->pubacks == 6);
    assert_int_equal(node_of(s, 1)->broker.counts.logged, 1);
    assert_in_range(log_of(s).batch_bytes - before, 1, 2 * sizeof picture);
    close_site(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(readings_share_syncs_while_a_node_is_away),
                                       cmocka_unit_test(a_long_entry_takes_one_block_while_a_node_is_away),
                                       cmocka_unit_test(a_picture_that_no_link_can_read_is_not_written)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
