// What spares a large register its size: collections that stay unpacked, and patches.
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/list.h"
#include "base/prng.h"
#include "protocol/paxos/patch.h"
#include "redis/registers/registers.h"
#include "redis/registers/value.h"

// With an empty line it only ends a batch.
static void run(sk_machine *machine, uint64_t clock_ms, const char *key, const char *line, sk_register_value *value,
                sk_buffer *reply)
{
    sk_slice argv[8];
    size_t argc = 0;
    for (; *line; line += *line == ' ') {
        size_t size = strcspn(line, " ");
        argv[argc++] = size == 1 && *line == 'k' ? sk_slice_text(key) : sk_slice_make(line, size);
        line += size;
    }
    sk_buffer command = {0};
    if (argc) sk_command_encode(&command, argc, argv);
    sk_command_context context = {.clock_ms = clock_ms, .resp = 2, .level = SK_LEVEL, .seed = clock_ms};
    if (argc || value->behind)
        machine->registers->run(machine, &context, sk_slice_text(key), sk_buffer_slice(&command), value,
                                argc ? reply : NULL);
    sk_buffer_deinit(&command);
}

// Each # is a small number, and each * a text of up to `width` bytes.
static void fill_in(sk_prng *prng, const char *form, uint64_t width, sk_buffer *out)
{
    sk_buffer_clear(out);
    for (; *form; form++) {
        if (*form == '#') sk_buffer_printf(out, "%d", (int)sk_prng_below(prng, 60));
        else if (*form == '*')
            sk_buffer_printf(out, "%0*d", (int)sk_prng_below(prng, width), (int)sk_prng_below(prng, 99));
        else sk_buffer_append_byte(out, (uint8_t)*form);
    }
    sk_buffer_append_byte(out, 0);
}

// The second version starts from nothing for each command, and packs after each.
static void unpacked_collections_mean_the_same(void **state)
{
    enum { FORMS = 8 };
    static const char *const forms[][FORMS] = {
        {"HSET k # *", "HSET k * # # *", "HSET k # *", "HGET k #", "HDEL k #", "HPEXPIRE k #1 FIELDS 1 #", "HLEN k",
         "HRANDFIELD k"},
        {"SADD k *", "SADD k * *", "SADD k #", "SISMEMBER k #", "SPOP k", "SCARD k", "OBJECT ENCODING k", "GET k"},
        {"ZADD k # *", "ZADD k 0 * # #", "ZINCRBY k # #", "ZRANK k #", "ZPOPMIN k", "ZRANGE k # #", "ZADD k # *",
         "TTL k"},
        {"RPUSH k *", "LPUSH k * *", "LSET k # *", "LINDEX k #", "LPOP k", "LLEN k", "LPUSH k #", "INCR k"},
        {"XADD k 1-### f *", "XADD k # f *", "XLEN k", "XTRIM k MAXLEN #1", "XRANGE k - + COUNT 1", "XDEL k #",
         "XADD k 9#9# f *", "TYPE k"}};
    static const char *const rare[] = {"PEXPIRE k ##", "PERSIST k", "DEL k", "PEXPIRE k 9999#"};
    size_t waited = 0, too_large = 0;
    for (uint64_t seed = 0; seed < 10; seed++) {
        sk_prng prng;
        sk_prng_init(&prng, seed);
        sk_machine *machine = sk_registers_open();
        sk_register_value value = {0}, simple = {0};
        sk_buffer line = {0}, reply = {0}, wanted = {0}, earlier = {0};
        uint64_t earlier_deadline_ms = 0;
        for (uint64_t clock_ms = 1; clock_ms < 1500; clock_ms += 15) {
            value.deadline_set = simple.deadline_set = false;
            for (uint64_t left = sk_prng_between(&prng, 1, 6); left; left--) {
                const char *form = sk_prng_chance(&prng, 1, 150) ? rare[sk_prng_below(&prng, 4)]
                                                                 : forms[seed % 5][sk_prng_below(&prng, FORMS)];
                fill_in(&prng, form, seed < 5 ? 200 : 6000, &line);
                reply.size = wanted.size = 0;
                run(machine, clock_ms, "key", (const char *)line.data, &value, &reply);
                waited += value.behind;
                sk_machine *fresh = sk_registers_open();
                run(fresh, clock_ms, "key", (const char *)line.data, &simple, &wanted);
                run(fresh, clock_ms, "key", "", &simple, NULL);
                fresh->ops->close(fresh);
                assert_true(sk_slice_equal(sk_buffer_slice(&reply), sk_buffer_slice(&wanted)));
                too_large += reply.size && memmem(reply.data, reply.size, "at most 65536", 13);
            }
            run(machine, clock_ms, "key", "", &value, NULL);
            assert_true(sk_slice_equal(sk_buffer_slice(&value.bytes), sk_buffer_slice(&simple.bytes)));
            assert_in_range(value.bytes.size, 0, SK_REGISTER_SIZE_MAX + 16);
            assert_true(value.deadline_ms == simple.deadline_ms && value.deadline_set == simple.deadline_set);
            if (clock_ms % 7 == 0) { // another proposer's value wins
                value.bytes.size = simple.bytes.size = 0;
                sk_buffer_append_slice(&value.bytes, sk_buffer_slice(&earlier));
                sk_buffer_append_slice(&simple.bytes, sk_buffer_slice(&earlier));
                value.deadline_ms = simple.deadline_ms = earlier_deadline_ms;
            } else if (clock_ms % 7 == 5) {
                earlier.size = 0;
                earlier_deadline_ms = value.deadline_ms;
                sk_buffer_append_slice(&earlier, sk_buffer_slice(&value.bytes));
            }
        }
        machine->ops->close(machine);
        sk_buffer *const all[] = {&value.bytes, &simple.bytes, &line, &reply, &wanted, &earlier};
        for (size_t i = 0; i < sizeof all / sizeof *all; i++) sk_buffer_deinit(all[i]);
    }
    assert_true(waited > 500 && too_large > 20);
}

// Packing copies the bytes of leaves that have not changed. Here leaves split, are joined, and go.
static void a_collection_that_grows_and_shrinks_packs_as_a_new_one(void **state)
{
    enum { ELEMENTS = 600, STRIDE = 7 };
    static const char *const forms[][2] = {
        {"HSET k %d a-value-of-some-length", "HDEL k %d"},
        {"RPUSH k an-element-of-some-length-%d", "LREM k 1 an-element-of-some-length-%d"}};
    for (size_t type = 0; type < sizeof forms / sizeof *forms; type++) {
        sk_machine *machine = sk_registers_open();
        sk_keyspace *plain = SK_CONTAINER(sk_keyspace_open(&(sk_keyspace_limits){0}), sk_keyspace, machine);
        sk_register_value value = {0};
        sk_buffer reply = {0}, wanted = {0};
        size_t largest = 0;
        for (int i = 0; i < 2 * ELEMENTS; i++) {
            char line[64];
            snprintf(line, sizeof line, forms[type][i / ELEMENTS], i < ELEMENTS ? i : i * STRIDE % ELEMENTS);
            run(machine, 1, "key", line, &value, &reply);
            run(machine, 1, "key", "", &value, NULL);
            // The image's seal is computed from the trees, so stale bytes do not unpack.
            assert_true(sk_register_unpack(plain, sk_slice_text("key"), sk_buffer_slice(&value.bytes)));
            assert_true(sk_register_pack(plain, sk_slice_text("key"), SK_REGISTER_SIZE_MAX, NULL, &wanted));
            assert_true(sk_slice_equal(sk_buffer_slice(&value.bytes), sk_buffer_slice(&wanted)));
            if (wanted.size > largest) largest = wanted.size;
        }
        assert_true(largest > 16000 && !value.bytes.size);
        machine->ops->close(machine);
        plain->machine.ops->close(&plain->machine);
        sk_buffer_deinit(&value.bytes);
        sk_buffer_deinit(&reply);
        sk_buffer_deinit(&wanted);
    }
}

static void only_the_collections_used_last_stay_unpacked(void **state)
{
    enum { KEYS = 70 };
    sk_machine *machine = sk_registers_open();
    sk_register_value values[KEYS] = {0};
    sk_buffer line = {0}, reply = {0};
    sk_buffer_printf(&line, "HSET k f %04000d%c", 0, 0);
    uint64_t work[KEYS];
    for (int round = 0; round < 3; round++) {
        for (int i = 0; i < KEYS; i++) {
            int at = round == 2 ? KEYS - 1 - i : i;
            char key[16];
            snprintf(key, sizeof key, "%d", at);
            uint64_t before = machine->work;
            run(machine, 1, key, round ? "HLEN k" : (const char *)line.data, &values[at], &reply);
            work[at] = machine->work - before;
        }
    }
    for (int i = 0; i < KEYS; i++) {
        assert_int_equal(work[i] < 20, i >= KEYS - 64);
        sk_buffer_deinit(&values[i].bytes);
    }
    sk_buffer_deinit(&line);
    sk_buffer_deinit(&reply);
    machine->ops->close(machine);
}

static void append_random(sk_prng *prng, size_t size, uint64_t alphabet, sk_buffer *out)
{
    while (size--) sk_buffer_append_byte(out, (uint8_t)sk_prng_below(prng, alphabet));
}

static void patches_are_exact_and_small(void **state)
{
    sk_buffer older = {0}, newer = {0}, patch = {0}, made = {0};
    for (uint64_t seed = 0; seed < 600; seed++) {
        sk_prng prng;
        sk_prng_init(&prng, seed);
        uint64_t alphabet = seed % 3 ? 256 : 1 + seed % 2, edits = sk_prng_below(&prng, 5);
        older.size = newer.size = 0;
        append_random(&prng, 8000, alphabet, &older);
        size_t at = 0;
        for (uint64_t i = 0; i < edits; i++) {
            size_t kept = (size_t)sk_prng_below(&prng, 1800);
            sk_buffer_append(&newer, older.data + at, kept);
            append_random(&prng, (size_t)sk_prng_below(&prng, 40), alphabet, &newer);
            at += kept + (size_t)sk_prng_below(&prng, 40);
        }
        sk_buffer_append(&newer, older.data + at, older.size - at);
        assert_true(sk_patch_make(sk_buffer_slice(&older), sk_buffer_slice(&newer), &patch));
        if (alphabet == 256) assert_in_range(patch.size, 1, 10 + 100 * edits);
        assert_true(sk_patch_apply(sk_buffer_slice(&older), sk_buffer_slice(&patch), &made));
        assert_true(sk_slice_equal(sk_buffer_slice(&made), sk_buffer_slice(&newer)));
        for (int i = 0; i < 8; i++) { // the sanitizers judge
            patch.data[sk_prng_below(&prng, patch.size)] = (uint8_t)sk_prng_next(&prng);
            (void)sk_patch_apply(sk_buffer_slice(&older), sk_buffer_slice(&patch), &made);
        }
        newer.size = 0;
        append_random(&prng, 2000, 256, &newer);
        assert_false(sk_patch_make(sk_buffer_slice(&older), sk_buffer_slice(&newer), &patch));
    }
    sk_buffer *const all[] = {&older, &newer, &patch, &made};
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) sk_buffer_deinit(all[i]);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(unpacked_collections_mean_the_same),
        cmocka_unit_test(a_collection_that_grows_and_shrinks_packs_as_a_new_one),
        cmocka_unit_test(only_the_collections_used_last_stay_unpacked),
        cmocka_unit_test(patches_are_exact_and_small),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
