// Undoing deletions. A space that has slipped and undone it must answer as one that never slipped, wherever its chunks lie.
#include "base/level.h"
#include "redis/keyspace/trash.h"
#include "test/support/twin_spaces.h"

enum { MINUTE = 60 * 1000, HOUR = 60 * MINUTE, STEP = 20 * 1000, WIDE = 1 << 30 };

static twins slipped, sound;

#define BOTH(...)                    \
    do {                             \
        CALL(&slipped, __VA_ARGS__); \
        CALL(&sound, __VA_ARGS__);   \
    } while (0)

static sk_keyspace *space(void)
{
    return keyspace_of(slipped.paged);
}

static uint64_t wall_ms(void)
{
    return slipped.context.clock_ms + (uint64_t)slipped.context.wall_offset_ms;
}

static bool said(const char *text)
{
    return memmem(slipped.reply.data, slipped.reply.size, text, strlen(text));
}

static void settle(twins *both, uint64_t ms)
{
    both->context.clock_ms += ms;
    for (int i = 0; !i || both->plain->ops->next_deadline(both->plain) <= both->context.clock_ms; i++) {
        assert_in_range(i, 0, 1000);
        both->plain->ops->advance(both->plain, both->context.clock_ms);
        both->paged->ops->advance(both->paged, both->context.clock_ms);
    }
}

static void pass(uint64_t ms)
{
    settle(&slipped, ms);
    settle(&sound, ms);
}

static void ingest(twins *both, sk_batch_head head, uint64_t first, uint64_t count)
{
    sk_buffer batch = {0};
    sk_batch_begin(&batch, &head);
    for (uint64_t i = 0, time = first; i < count; i++, time += STEP)
        sk_batch_add(&batch, i ? time - STEP : 0, (sk_sample){time, (double)(sk_hash_mix(1, time) % 100000)});
    sk_buffer_clear(&both->command);
    sk_command_encode(&both->command, 3,
                      (sk_slice[]){sk_slice_text("ts.ingest"), sk_slice_text("s"), sk_buffer_slice(&batch)});
    run_both(both, false);
    sk_buffer_deinit(&batch);
}

static void record(uint64_t count, sk_batch_head of_slipped)
{
    uint64_t first = wall_ms() + STEP;
    pass(count * STEP);
    ingest(&slipped, of_slipped, first, count);
    assert_false(said("ERR") || said("OOM"));
    ingest(&sound, (sk_batch_head){0}, first, count);
}

static void begin(uint64_t seed, int thousands)
{
    open_twins(&slipped, seed);
    open_twins(&sound, seed);
    slipped.context.level = sound.context.level = SK_LEVEL_5;
    while (thousands--) record(1000, (sk_batch_head){0});
}

static void end(void)
{
    restart(&slipped);
    close_twins(&slipped);
    close_twins(&sound);
}

static void set_bounds(uint64_t history_max, uint64_t memory_max)
{
    sk_machine *const machines[] = {slipped.plain, slipped.paged};
    for (size_t i = 0; i < 2; i++) {
        sk_keyspace_limits former = keyspace_of(machines[i])->limits;
        sk_history_set_limits(machines[i], history_max, false);
        sk_keyspace_set_memory_max(machines[i], memory_max);
        sk_trash_note_bounds(keyspace_of(machines[i]), &former);
    }
    pass(0);
}

static uint64_t newest_deletion(void)
{
    sk_deletion one = {.id = UINT64_MAX};
    while (sk_deletion_before(space(), one.id, &one)) {
        if (one.copies) return one.id;
    }
    return 0;
}

static void undo(uint64_t id)
{
    CALL(&slipped, "TS.UNDO %" PRIu64, id);
    assert_true(said("skipped\r\n*0\r\n$4\r\nleft\r\n:0"));
    pass(0);
}

static bool answer_alike(void)
{
    static const char *const keys[] = {"s", "s@sum:10m", "s@max:1h", "s@range:1h", "s@var.p:1h"};
    bool alike = true;
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        BOTH("TS.RANGE %s - +", keys[i]);
        alike &= sk_slice_equal(sk_buffer_slice(&slipped.reply), sk_buffer_slice(&sound.reply));
    }
    return alike;
}

#define POLICY "TS.DOWNSAMPLE SET s RAW 10h KEEP sum 10m 30d KEEP max,var.p 1h forever"

static void Y44_slips_leave_no_trace(void **state)
{
    static const char *const slips[] = {"TS.ALTER s RETENTION 360000", "TS.REMOVE s", "TS.DOWNSAMPLE SET s RAW 6m",
                                        "TS.DOWNSAMPLE SET s RAW 1h KEEP sum 10m 1h KEEP max 1h 2h",
                                        "TS.DOWNSAMPLE SET s RAW 2h KEEP sum 10m 3h PRUNE"};
    enum { SLIPS = sizeof slips / sizeof *slips };
    for (uint64_t seed = 0; seed < 4 * SLIPS; seed++) {
        begin(seed, 4);
        if (seed / SLIPS % 2) BOTH(POLICY);
        uint64_t ids[2], count = 1 + seed / SLIPS / 2;
        for (uint64_t i = 0; i < count; i++) {
            pass(0);
            page(&slipped, "s", 3);
            CALL(&slipped, "%s", slips[i ? 1 : seed % SLIPS]);
            pass(0);
            ids[i] = newest_deletion();
            assert_false(answer_alike());
            for (int k = 0; k < 6; k++) {
                record(sk_prng_between(&slipped.prng, 1, 300), (sk_batch_head){0});
                BOTH("TS.ADD s %" PRIu64 " %d", wall_ms() - 7, k);
                if (sk_prng_chance(&slipped.prng, 1, 4)) restart(&slipped);
                if (seed % 2) set_bounds(0, 0); // then single chunks are freed, and not whole runs
            }
        }
        while (count--) undo(ids[count]);
        record(200, (sk_batch_head){0});
        pass(0);
        if (!answer_alike()) fail_msg("seed %d", (int)seed);
        end();
    }
}

static void a_period_comes_back(void **state)
{
    for (uint64_t seed = 0; seed < 12; seed++) {
        const char *fed = seed % 2 ? "a" : "z"; // it comes back before its source, or after it
        begin(seed, 1);
        BOTH("TS.CREATE %s", fed);
        if (seed % 3) BOTH(POLICY);
        else BOTH("TS.CREATERULE s %s AGGREGATION sum %d", fed, HOUR);
        for (int i = 0; i < 3; i++) record(1000, (sk_batch_head){0});
        pass(0);
        page(&slipped, "s", 3);
        uint64_t from = wall_ms() - sk_prng_between(&slipped.prng, HOUR, 16 * HOUR);
        CALL(&slipped, "TS.DEL s %" PRIu64 " %" PRIu64 " TRASH", from, from + 8 * (uint64_t)HOUR);
        record(300, (sk_batch_head){0});
        assert_false(answer_alike());
        restart(&slipped);
        undo(newest_deletion());
        record(1, (sk_batch_head){0}); // the retention catches up
        pass(0);
        if (!answer_alike()) fail_msg("seed %d", (int)seed);
        BOTH("TS.RANGE %s - +", fed);
        assert_true(sk_slice_equal(sk_buffer_slice(&slipped.reply), sk_buffer_slice(&sound.reply)));
        end();
    }
}

static void a_correction_stays(void **state)
{
    static const char *const pairs[][2] = {{"TS.ALTER s RETENTION 6000", "TS.ALTER s RETENTION 6000000"},
                                           {"TS.DOWNSAMPLE SET s RAW 6m", POLICY}};
    for (size_t i = 0; i < 2; i++) {
        begin(i, 4);
        CALL(&slipped, "%s", pairs[i][0]);
        pass(0);
        BOTH("%s", pairs[i][1]);
        pass(0);
        assert_false(answer_alike());
        undo(newest_deletion());
        assert_true(answer_alike());
        end();
    }
}

static void a_links_retention_and_a_bound_are_undone(void **state)
{
    begin(1, 40);
    record(1, (sk_batch_head){.retention_ms = HOUR, .changed_ms = wall_ms() + 1});
    assert_false(answer_alike());
    undo(newest_deletion());
    page(&slipped, "s", 0);
    set_bounds(space()->history.bytes / 2, 0);
    record(10, (sk_batch_head){0});
    assert_false(answer_alike());
    CALL(&slipped, "TS.UNDO %" PRIu64, newest_deletion());
    assert_true(said("-OOM"));
    set_bounds(WIDE, 0);
    undo(newest_deletion());
    assert_true(answer_alike());
    end();
}

static void it_lasts_a_day(void **state)
{
    begin(1, 1);
    CALL(&slipped, "TS.REMOVE s");
    assert_int_equal(sk_keyspace_bytes(space()) + space()->history.bytes, 0);
    pass(SK_TRASH_KEPT_MS - 1);
    assert_true(newest_deletion());
    pass(1);
    assert_int_equal(space()->metadata.tables[SK_TABLE_TRASH].count + space()->history.copied, 0);
    slipped.context.level = SK_LEVEL_4;
    record(100, (sk_batch_head){0});
    CALL(&slipped, "TS.ALTER s RETENTION 1");
    assert_int_equal(space()->metadata.tables[SK_TABLE_TRASH].count, 0);
    end();
}

static void Y44_a_date_that_is_ahead_leaves_a_day(void **state)
{
    for (int is_undone = 0; is_undone < 2; is_undone++) {
        begin(1, 1);
        CALL(&slipped, "TS.REMOVE s");
        pass((uint64_t)400 * SK_TRASH_KEPT_MS);
        restart(&slipped);
        pass(SK_TRASH_KEPT_MS - 1);
        if (is_undone) undo(newest_deletion());
        assert_int_equal(answer_alike(), is_undone);
        pass(1);
        assert_int_equal(space()->metadata.tables[SK_TABLE_TRASH].count, 0);
        end();
    }
}

static void it_goes_before_any_living_sample(void **state)
{
    for (int of_memory = 0; of_memory < 2; of_memory++) {
        begin(1, 0);
        set_bounds(of_memory ? 0 : 30000, of_memory ? 30000 : 0);
        record(8000, (sk_batch_head){0});
        CALL(&slipped, "TS.REMOVE s");
        CALL(&sound, "DEL s");
        record(100, (sk_batch_head){0});
        assert_true(newest_deletion());
        for (uint64_t i = 0; i < 8; i++) {
            ingest(&slipped, (sk_batch_head){0}, wall_ms() + (1 + i * 1000) * STEP, 1000);
            ingest(&sound, (sk_batch_head){0}, wall_ms() + (1 + i * 1000) * STEP, 1000);
        }
        assert_true(answer_alike());
        CALL(&slipped, "TRASH LIST");
        assert_true(said("series\r\n:0") && said("lost\r\n:1"));
        end();
    }
}

static void it_overwrites_nothing(void **state)
{
    begin(1, 4);
    CALL(&slipped, "TS.DOWNSAMPLE SET s RAW 10h KEEP max 1h forever");
    pass(0);
    uint64_t policy = newest_deletion();
    ingest(&slipped, (sk_batch_head){.is_history = true}, wall_ms() - (uint64_t)100 * HOUR, 100);
    CALL(&slipped, "TS.REMOVE s");
    CALL(&slipped, "TS.UNDO %" PRIu64, policy);
    assert_true(said("a later deletion"));
    CALL(&slipped, "SET s text");
    CALL(&slipped, "TS.UNDO %" PRIu64, newest_deletion());
    assert_true(said("another type"));
    CALL(&slipped, "DEL s");
    undo(newest_deletion());
    CALL(&slipped, "TS.UNDO %" PRIu64, policy);
    assert_true(said("its buckets have taken data"));
    CALL(&slipped, "TS.UNDO %" PRIu64 " FORCE", policy);
    CALL(&slipped, "TS.INFO s");
    assert_true(said("totalSamples\r\n:4000\r\n"));
    CALL(&slipped, "TS.REMOVE s");
    CALL(&slipped, "FLUSHDB");
    assert_false(newest_deletion());
    end();
}

static void a_series_made_anew_loses_nothing(void **state)
{
    begin(1, 0);
    CALL(&slipped, "TS.CREATE s RETENTION %d", HOUR);
    record(100, (sk_batch_head){0});
    CALL(&slipped, "TS.REMOVE s");
    record(1000, (sk_batch_head){0});
    CALL(&slipped, "TS.ADD s 1 1");
    CALL(&slipped, "TS.UNDO %" PRIu64, newest_deletion());
    assert_true(said("older samples"));
    CALL(&slipped, "TS.DEL s 1 1");
    undo(newest_deletion());
    record(1, (sk_batch_head){0});
    assert_true(answer_alike());
    end();
}

static void a_removed_series_returns_with_the_retention_it_would_have(void **state)
{
    for (int is_own = 0; is_own < 2; is_own++) {
        begin(1, 0);
        BOTH("TS.DOWNSAMPLE SET s RAW 1h");
        record(100, (sk_batch_head){0});
        pass(0);
        if (is_own) BOTH("TS.ALTER s RETENTION 0");
        CALL(&slipped, "TS.REMOVE s");
        if (!is_own) BOTH("TS.DOWNSAMPLE SET s RAW 1y");
        pass(0);
        undo(newest_deletion());
        record(1000, (sk_batch_head){0});
        assert_true(answer_alike());
        end();
    }
}

static void add_small_series(int count)
{
    for (int i = 0; i < count; i++) CALL(&slipped, "TS.ADD t%d 1 1", i);
}

static void short_memory_does_not_cost_the_years(void **state)
{
    enum { BOUND_WITHOUT_UNIT, REMOVAL_WHEN_FULL, POLICY_OF_MANY, SLIPS };
    for (int slip = 0; slip < SLIPS; slip++) {
        begin(1, 20);
        add_small_series(slip == BOUND_WITHOUT_UNIT ? 0 : 200);
        uint64_t bytes = sk_keyspace_bytes(space());
        set_bounds(WIDE, slip == BOUND_WITHOUT_UNIT  ? WIDE
                         : slip == REMOVAL_WHEN_FULL ? bytes / 10 * 9
                                                     : bytes / 2 * 3);
        pass(SK_TRASH_KEPT_MS);
        if (slip == BOUND_WITHOUT_UNIT) set_bounds(WIDE, 128);
        if (slip == REMOVAL_WHEN_FULL) CALL(&slipped, "TS.REMOVE s");
        if (slip == POLICY_OF_MANY) CALL(&slipped, "TS.DOWNSAMPLE SET * RAW 6m");
        pass(0);
        assert_false(answer_alike());
        if (slip != POLICY_OF_MANY) set_bounds(WIDE, 0);
        undo(newest_deletion());
        assert_true(answer_alike());
        end();
    }
}

static void a_state_keeps_its_words(void **state)
{
    begin(1, 0);
    BOTH("TS.ADD s 1 LOCK TYPE state");
    CALL(&slipped, "TS.REMOVE s");
    BOTH("TS.ADD s 2 JAMMED TYPE state");
    BOTH("TS.ADD s 3 LOCK");
    undo(newest_deletion());
    assert_true(answer_alike());
    end();
}

static void a_protected_space_loses_no_sample_to_a_flush(void **state)
{
    static const char *const slips[] = {"FLUSHDB", "FLUSHDB SITE", "UNLINK s"};
    for (uint64_t i = 0; i < sizeof slips / sizeof *slips; i++) {
        begin(i, 4);
        slipped.context.level = sound.context.level = SK_LEVEL_6;
        sk_keyspace_protect(keyspace_of(slipped.plain), 1, true);
        sk_keyspace_protect(space(), 1, true);
        BOTH("TS.ALTER s LABELS __name__ s");
        BOTH(POLICY);
        pass(0);
        restart(&slipped);
        CALL(&slipped, "SET page text EX 100");
        CALL(&slipped, "TS.ADD hits 1 1");
        CALL(&slipped, "LOCK service:pump 100000");
        CALL(&slipped, "%s", slips[i]);
        sk_keyspace_check(space());
        restart(&slipped);
        assert_int_equal(answer_alike(), i == 0);
        if (i) undo(newest_deletion());
        assert_true(answer_alike());
        end();
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(Y44_slips_leave_no_trace),
        cmocka_unit_test(a_period_comes_back),
        cmocka_unit_test(a_correction_stays),
        cmocka_unit_test(a_links_retention_and_a_bound_are_undone),
        cmocka_unit_test(a_protected_space_loses_no_sample_to_a_flush),
        cmocka_unit_test(it_lasts_a_day),
        cmocka_unit_test(Y44_a_date_that_is_ahead_leaves_a_day),
        cmocka_unit_test(it_goes_before_any_living_sample),
        cmocka_unit_test(it_overwrites_nothing),
        cmocka_unit_test(a_series_made_anew_loses_nothing),
        cmocka_unit_test(a_removed_series_returns_with_the_retention_it_would_have),
        cmocka_unit_test(short_memory_does_not_cost_the_years),
        cmocka_unit_test(a_state_keeps_its_words),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
