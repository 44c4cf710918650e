// What a space remembers for its readings (site/series/state/handle.h) changes nothing. A node runs the same random
// commands three times: with its caches, without any, and with handles that are wrong.
#include "base/alloc.h"
#include "base/prng.h"
#include "server/command/command.h"
#include "site/series/state/handle.h"
#include "test/support/timed_node.h"

enum { DEVICES = 60, RULES = 11, STEPS = 600 };
enum caches { WARM, COLD, WRONG };

typedef struct trace {
    uint64_t digests[STEPS], work[STEPS];
} trace;

static sk_prng prng, noise;
static sk_buffer image;

static sk_machine *machine(void)
{
    return site.w.node->spaces.list[SK_SPACE_DEFAULT]->machine;
}

static sk_keyspace *keyspace(void)
{
    return SK_CONTAINER(machine(), sk_keyspace, machine);
}

static int below(int bound)
{
    return (int)sk_prng_below(&prng, (uint64_t)bound);
}

static void forget_all(void)
{
    for (enum sk_cache cache = 0; cache < SK_CACHES; cache++) {
        sk_free(keyspace()->caches[cache]);
        keyspace()->caches[cache] = NULL;
    }
}

static sk_kept_guess any_guess(void)
{
    return (sk_kept_guess){{(uint8_t)sk_prng_below(&noise, 100), (uint8_t)sk_prng_below(&noise, 4)}};
}

static void mislead_handles(void)
{
    sk_tree_cursor cursor;
    sk_series_found found;
    sk_tree_seek_at(&cursor, &keyspace()->keys, 0);
    for (sk_slice key; sk_tree_next(&cursor, &key, NULL);) {
        if (sk_series_find(keyspace(), key, &found) != SK_FOUND) continue;
        sk_series_handle *handle = found.handle;
        handle->row = any_guess();
        handle->watcher = any_guess();
        handle->uplink_row = any_guess();
        handle->uplink_number = (uint32_t)sk_prng_below(&noise, 3 * (uint64_t)DEVICES);
        for (size_t i = 0; i < SK_HANDLE_TRACKS; i++) handle->tracks[i] = any_guess();
    }
}

static void save_image(void)
{
    sk_machine_image *saving = machine()->ops->image_open(machine());
    sk_buffer_clear(&image);
    while (machine()->ops->image_next(saving, &image, 4096)) continue;
    machine()->ops->image_close(saving);
}

static void install_image(void)
{
    sk_machine_restore *restore = machine()->ops->restore_open(machine());
    machine()->ops->restore_add(restore, sk_buffer_slice(&image));
    assert_int_equal(machine()->ops->restore_finish(restore), 0);
}

static void confirm_some(void)
{
    sk_resp_value batch = ask_value(&site.w, &site.client, "UPLINK NEXT u0 COUNT 20");
    sk_slice cursor = batch.count ? sk_resp_field(&batch, "cursor")->text : (sk_slice){0};
    if (cursor.size) say("UPLINK ACK u0 %.*s", (int)cursor.size, (const char *)cursor.data);
    sk_resp_value_deinit(&batch);
}

static void change_definitions(int device)
{
    int rule = below(RULES), uplink = below(3);
    const char *field = below(2) ? "a" : "b";
    switch (below(12)) {
    case 0:
    case 1:
    case 2: say("RULE CREATE r%d WHEN 'm_%s > %d' REPLACE", rule, field, 5 + below(5)); break;
    case 3: say("RULE DROP r%d", rule); break;
    case 4: say("RULE %s r%d", below(2) ? "PAUSE" : "RESUME", rule); break;
    case 5: say("UPLINK CREATE u%d SERIES", uplink); break;
    case 6: say("UPLINK DROP u%d", uplink); break;
    case 7: say("DEL m_%s{device=%d}", field, device); break;
    case 8: say("TS.ALTER m_c{device=%d} RETENTION 2000 LABELS __name__ m_%s", device, field); break;
    case 9: say("RENAME m_a{device=%d} m_c{device=%d}", device, device); break;
    case 10: save_image(); break;
    default: install_image(); break;
    }
}

static void take_step(void)
{
    int device = below(4) ? below(8) : below(DEVICES), a = below(11), b = below(11), choice = below(20);
    if (choice < 13) say("MQTT PUBLISH in/%d '{\"a\":%d,\"b\":%d,\"c\":1}' QOS 1", device, a, b);
    else if (choice < 14) say("TS.ADD m_a{device=%d} %" PRId64 " %d", device, true_ms() - 500 * (int64_t)b, a);
    else if (choice < 15) confirm_some();
    else if (choice < 17) wait_ms(100 * (int64_t)a);
    else change_definitions(device);
}

static void run(enum caches caches, trace *out)
{
    site_open(NULL);
    site.serves_mqtt = true;
    site_cut_power(SK_MS);
    sk_prng_init(&prng, 1);
    sk_prng_init(&noise, 2);
    MUST("MQTT LINK in/+ SERIES m LABELS device");
    MUST("UPLINK CREATE u0 SERIES");
    MUST("RULE CREATE r0 WHEN 'm_a > 8'");
    for (int i = 0; i < DEVICES; i++) MUST("MQTT PUBLISH in/%d '{\"a\":1,\"b\":1,\"c\":1}' QOS 1", i);
    assert_true(field_of("UPLINK INFO u0", "depth") == 3 * (int64_t)DEVICES);
    wait_ms(1000);
    save_image();
    for (size_t i = 0; i < STEPS; i++) {
        if (caches == COLD) forget_all();
        if (caches == WRONG) mislead_handles();
        uint64_t work = machine()->work;
        take_step();
        out->digests[i] = machine()->ops->digest(machine());
        out->work[i] = machine()->work - work;
    }
    sk_keyspace_check(keyspace());
    sk_buffer_deinit(&image);
    site_close(NULL);
}

// Work counts too, since it decides where a script is stopped.
static void H1_H2_caches_change_no_entry(void **state)
{
    static trace warm, other;
    run(WARM, &warm);
    for (enum caches caches = COLD; caches <= WRONG; caches++) {
        run(caches, &other);
        for (size_t i = 0; i < STEPS; i++) {
            if (warm.digests[i] != other.digests[i] || warm.work[i] != other.work[i])
                fail_msg("caches %d: step %zu differs", (int)caches, i);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(H1_H2_caches_change_no_entry)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
