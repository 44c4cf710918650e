// The log on a disk that does not do what it is asked: for once, for a while, for good; and on one that is full.
#include "test/unit/wal_model.h"
#include "store/snapshot.h"

// What a power cut now would leave holds all that was reported, and is not damaged.
static void expect_durable(const rig *rig, const model *model, uint64_t seed)
{
    sim_disk *image = image_of(rig->disk, seed);
    struct rig again;
    judge *judge = reopen(image, model, &again, 8192);
    judge_compare(judge);
    if (judge->bad) print_error("seed %llu: %s\n", (unsigned long long)seed, judge->why);
    assert_false(judge->bad || again.found.damaged);
    assert_true(judge->last >= rig->durable);
    sk_free(judge);
    sk_wal_close(again.wal);
    sim_disk_close(image);
}

// Once, so that another sync of the same file would "succeed" and save nothing.
static void D01_a_failed_sync_is_final_for_its_file(void **state)
{
    for (uint32_t n = 1; n < 40; n++) {
        rig rig;
        model model;
        open_new(&rig, &model, n, 8192);
        sim_disk_rule(rig.disk, SIM_DISK_FAIL, 1u << SK_DISK_SYNC, n, 1, SK_EIO);
        bool rested = false;
        for (int i = 0; i < 60; i++) {
            append_entry(&model, &rig, 1, 200);
            if (i % 5 == 0) append_state(&model, &rig, 2, (uint64_t)i);
            sk_wal_flush(rig.wal);
            rig_drain(&rig);
            expect_durable(&rig, &model, n * 100 + (uint64_t)i);
            if (!sk_wal_is_resting(rig.wal)) continue;
            rested = true;
            assert_true(sk_wal_is_failing(rig.wal));
            sk_wal_try_again(rig.wal);
            rig_drain(&rig);
            assert_false(sk_wal_is_failing(rig.wal));
        }
        assert_true(rested);
        assert_int_equal(rig.durable, model.count);
        expect_durable(&rig, &model, n);
        sim_disk_crash(rig.disk);
        sk_wal_close(rig.wal);
        struct rig again;
        expect_whole(reopen(rig.disk, &model, &again, 8192), model.count);
        assert_false(again.found.damaged);
        rig.wal = again.wal;
        end(&rig, &model);
    }
}

// A sync fails and the process is started again: the page cache shows bytes that no sync will save any more. What the
// next life builds on them must survive a power cut all the same.
static void D01_what_a_failed_sync_left_is_written_again(void **state)
{
    for (uint32_t n = 1; n < 600; n++) {
        rig rig;
        model model;
        open_new(&rig, &model, n, 8192);
        for (int i = 0; i < 5; i++) put(&model, &rig, 1, 300);
        sim_disk_rule(rig.disk, SIM_DISK_FAIL, 1u << SK_DISK_SYNC, 1 + n % 20, 1, SK_EIO);
        for (int i = 0; i < 30 && !sk_wal_is_failing(rig.wal); i++) put(&model, &rig, 1, 300);
        assert_true(sk_wal_is_failing(rig.wal));
        sim_disk_kill(rig.disk);
        sk_wal_close(rig.wal);
        sim_disk_kill(rig.disk);
        struct rig again, third;
        judge *judge = reopen(rig.disk, &model, &again, 8192);
        uint64_t seen = judge->last;
        assert_false(judge->bad);
        sk_free(judge);
        if (n % 3) {
            model_forget_after(&model, seen);
            again.base = again.durable = seen;
            put(&model, &again, 1, 300);
            assert_int_equal(again.durable, ++seen);
        }
        sim_disk_crash(rig.disk);
        sk_wal_close(again.wal);
        expect_whole(reopen(rig.disk, &model, &third, 8192), seen);
        assert_false(third.found.damaged);
        rig.wal = third.wal;
        end(&rig, &model);
    }
}

// Request n of every kind fails, once or for ever: what was reported is there, at both of the next two starts.
static uint64_t failed_requests(const sim_disk *disk)
{
    sim_disk_counts counts = sim_disk_counts_of(disk);
    return counts.errors + counts.syncs_failed;
}

// The n-th request of a script fails, once or for ever; false: it has fewer than n. Two starts afterwards give what was
// durable.
static bool one_request_fails(uint32_t n, int error, uint32_t how_often)
{
    rig rig;
    model model;
    open_new(&rig, &model, n, 8192);
    sim_disk_rule(rig.disk, SIM_DISK_FAIL, ~(1u << SK_DISK_SYNC), n, how_often, error);
    for (uint64_t i = 0; i < 60; i++) {
        append_entry(&model, &rig, 1 + (uint32_t)(i % 2), 250);
        if (i % 3 == 0) sk_wal_flush(rig.wal);
        sim_disk_step(rig.disk);
        sk_wal_check(rig.wal);
        if (i == 30) sk_wal_release(rig.wal, 1, model.released[1] = 5);
    }
    sk_wal_flush(rig.wal);
    rig_drain(&rig);
    sim_disk_rules_clear(rig.disk); // space again
    bool fired = failed_requests(rig.disk) > 0;
    uint64_t durable = rig.durable;
    sk_wal_close(rig.wal);
    for (int start = 0; start < 2; start++) {
        if (start == 0) sim_disk_crash(rig.disk);
        struct rig again;
        judge *judge = reopen(rig.disk, &model, &again, 8192);
        judge_compare(judge);
        if (judge->bad) print_error("n %u error %d: %s\n", n, error, judge->why);
        assert_false(judge->bad || again.found.damaged);
        assert_true(judge->last >= durable);
        model_forget_after(&model, judge->last);
        again.base = again.durable = model.count;
        put(&model, &again, 1, 300);
        assert_false(sk_wal_is_failing(again.wal));
        durable = model.count;
        sk_wal_close(again.wal);
        sk_free(judge);
    }
    rig.wal = NULL;
    end(&rig, &model);
    return fired;
}

static void D10_D11_every_request_fails(void **state)
{
    static const int errors[] = {SK_EIO, SK_ENOSPC};
    static const uint32_t how_often[] = {1, SIM_DISK_FOREVER};
    unsigned cases = 0;
    for (int variant = 0; variant < 4; variant++)
        for (uint32_t n = 1; one_request_fails(n, errors[variant / 2], how_often[variant % 2]); n++) cases++;
    print_message("figure: log: %u failed requests\n", cases);
    assert_true(cases > 100);
}

// The trouble passes: without a start everything goes on, and all that came meanwhile is written.
static bool comes_back(uint32_t n, int error, uint32_t how_often)
{
    rig rig;
    model model;
    open_new(&rig, &model, n, 8192);
    sim_disk_rule(rig.disk, SIM_DISK_FAIL, ~(1u << SK_DISK_CLOSE), n, how_often, error);
    for (uint64_t i = 0; i < 80; i++) {
        append_entry(&model, &rig, 1 + (uint32_t)(i % 2), 250);
        if (i % 7 == 0) append_state(&model, &rig, 2, i);
        if (i % 3 == 0) sk_wal_flush(rig.wal);
        sim_disk_step(rig.disk);
        sk_wal_check(rig.wal);
        if (i % 10 == 9 && sk_wal_is_resting(rig.wal)) sk_wal_try_again(rig.wal);
        if (i % 16 == 5) expect_durable(&rig, &model, n * 100 + i);
        if (i == 30) sk_wal_release(rig.wal, 1, model.released[1] = 5);
    }
    sim_disk_rules_clear(rig.disk);
    sk_wal_flush(rig.wal);
    rig_drain(&rig);
    if (sk_wal_is_resting(rig.wal)) sk_wal_try_again(rig.wal);
    rig_drain(&rig);
    assert_int_equal(rig.durable, model.count);
    put(&model, &rig, 1, 300);
    assert_int_equal(rig.durable, model.count);
    assert_false(sk_wal_is_failing(rig.wal) || sk_wal_stats_of(rig.wal).full);
    bool fired = failed_requests(rig.disk) > 0;
    sim_disk_crash(rig.disk);
    sk_wal_close(rig.wal);
    struct rig again;
    expect_whole(reopen(rig.disk, &model, &again, 8192), model.count);
    assert_false(again.found.damaged);
    rig.wal = again.wal;
    end(&rig, &model);
    return fired;
}

static void O13_the_log_comes_back_by_itself(void **state)
{
    static const int errors[] = {SK_EIO, SK_ENOSPC, SK_EMFILE};
    static const uint32_t how_often[] = {1, 5, SIM_DISK_FOREVER};
    unsigned cases = 0;
    for (int variant = 0; variant < 9; variant++)
        for (uint32_t n = 1; comes_back(n, errors[variant / 3], how_often[variant % 3]); n++) cases++;
    print_message("figure: log: came back after %u failed requests\n", cases);
    assert_true(cases > 200);
}

// The same for the requests of a start: it is refused, or what cannot be read is told as damage and nothing is
// invented.
static bool one_request_of_a_start_fails(uint32_t n, int error, uint32_t how_often)
{
    rig rig, again;
    model model;
    three_segments(&rig, &model, n);
    sim_disk_rule(rig.disk, SIM_DISK_FAIL, ~(1u << SK_DISK_CLOSE), n, how_often, error);
    judge *judge = sk_alloc_zeroed(sizeof *judge);
    judge->model = &model;
    rig_init(&again, rig.disk, 4096);
    int opened = rig_open(&again, &model, judge_replay, judge);
    sim_disk_rules_clear(rig.disk);
    bool fired = failed_requests(rig.disk) > 0;
    assert_true(fired || opened == 0);
    bool told = opened != 0 || again.found.damaged;
    if (!told) judge_compare_durable(judge, model.count);
    if (judge->bad) print_error("start, n %u error %d: %s\n", n, error, judge->why);
    assert_false(judge->bad);
    sk_free(judge);
    if (opened == 0) {
        while (sim_disk_step(rig.disk)) continue;
        sk_wal_close(again.wal);
    }
    sim_disk_crash(rig.disk);
    judge = reopen(rig.disk, &model, &again, 4096);
    told = told && again.found.damaged;
    if (!told) judge_compare_durable(judge, model.count);
    if (judge->bad) print_error("start after n %u error %d: %s\n", n, error, judge->why);
    assert_false(judge->bad);
    sk_free(judge);
    rig.wal = again.wal;
    end(&rig, &model);
    return fired;
}

static void D10_D11_every_request_of_a_start_fails(void **state)
{
    static const int errors[] = {SK_EIO, SK_ENOSPC};
    static const uint32_t how_often[] = {1, SIM_DISK_FOREVER};
    unsigned cases = 0;
    for (int variant = 0; variant < 4; variant++)
        for (uint32_t n = 1; one_request_of_a_start_fails(n, errors[variant / 2], how_often[variant % 2]); n++) cases++;
    print_message("figure: log: %u failed requests of a start\n", cases);
    assert_true(cases > 40);
}

static void on_snapshot(void *context, int error, const sk_snapshot_info *info)
{
    *(int *)context = error;
}

// D25: the disk is full. The log goes on in what it has, gives up its reserve, a snapshot fits into that, segments are
// freed, and the log has room again: without a restart and without a failure.
static void D25_a_full_disk_can_be_freed(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 5, 16384);
    sim_disk_knobs(rig.disk)->capacity = 5 * 16384; // four segments and the reserve
    int rounds = 0;
    bool was_full = false;
    while (rounds < 400) {
        rounds++;
        append_entry(&model, &rig, 1, 500);
        sk_wal_flush(rig.wal);
        rig_drain(&rig);
        assert_false(sk_wal_is_failing(rig.wal));
        if (!sk_wal_stats_of(rig.wal).full) continue;
        was_full = true;
        assert_true(sk_wal_pressed(rig.wal, 1));
        assert_false(there(rig.disk, "wal/reserve"));
        int outcome = 1;
        sk_snapshot_info info = {.space = 1, .position = model.positions[1] - 1, .epoch = 1};
        sk_snapshot_writer *writer =
            sk_snapshot_write(sim_disk_face(rig.disk), &rig.identity, &info, on_snapshot, &outcome);
        static uint8_t bytes[8000];
        sk_snapshot_writer_add(writer, payload_of(1, sizeof bytes, bytes));
        sk_snapshot_writer_finish(writer);
        rig_drain(&rig);
        assert_int_equal(outcome, 0);
        sk_wal_release(rig.wal, 1, model.released[1] = info.position);
        sk_wal_flush(rig.wal);
        rig_drain(&rig);
        assert_false(sk_wal_stats_of(rig.wal).full);
        assert_true(there(rig.disk, "wal/reserve"));
        assert_int_equal(rig.durable, model.count);
    }
    assert_true(was_full);
    rig_close(&rig);
    struct rig again;
    expect_whole(reopen(rig.disk, &model, &again, 16384), model.count);
    rig.wal = again.wal;
    end(&rig, &model);
}

// Nothing can be freed: appends wait, nobody is told a lie, and when somebody else makes room they go through.
static void D25_waiting_for_room(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 6, 8192);
    sim_disk_knobs(rig.disk)->capacity = 3 * 8192;
    for (int i = 0; i < 100; i++) {
        append_entry(&model, &rig, 1, 300);
        sk_wal_flush(rig.wal);
        rig_drain(&rig);
    }
    assert_false(sk_wal_is_failing(rig.wal));
    assert_true(sk_wal_stats_of(rig.wal).full);
    assert_true(rig.durable < model.count);
    sim_disk_knobs(rig.disk)->capacity = 0;
    assert_true(sk_wal_is_resting(rig.wal));
    sk_wal_try_again(rig.wal);
    rig_drain(&rig);
    assert_int_equal(rig.durable, model.count);
    end(&rig, &model);
}

// A start on a full disk: what is there is served.
static void D25_a_start_on_a_full_disk(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 7, 8192);
    for (int i = 0; i < 40; i++) put(&model, &rig, 1, 300);
    rig_close(&rig);
    sim_disk_knobs(rig.disk)->capacity = sim_disk_used(rig.disk);
    struct rig again;
    expect_whole(reopen(rig.disk, &model, &again, 8192), model.count);
    rig.wal = again.wal;
    end(&rig, &model);
}

// Spaces append nothing to a failing log, so it must recover without an append.
static void O13_an_idle_log_recovers_from_a_full_disk(void **state)
{
    for (uint32_t n = 1; n < 40; n++) {
        rig rig;
        model model;
        open_new(&rig, &model, n, 8192);
        unsigned ops = 1u << SK_DISK_CREATE | 1u << SK_DISK_WRITE | 1u << SK_DISK_SYNC_FOLDER;
        sim_disk_rule(rig.disk, SIM_DISK_FAIL, ops, n, 1000, SK_ENOSPC);
        while (!sk_wal_is_failing(rig.wal)) put(&model, &rig, 1, 300);
        for (int attempt = 0; attempt < 6; attempt++) {
            if (attempt == 3) sim_disk_rules_clear(rig.disk);
            if (sk_wal_is_resting(rig.wal)) sk_wal_try_again(rig.wal);
            rig_drain(&rig);
        }
        assert_false(sk_wal_is_failing(rig.wal));
        assert_int_equal(rig.durable, model.count);
        end(&rig, &model);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(D01_a_failed_sync_is_final_for_its_file),
        cmocka_unit_test(D01_what_a_failed_sync_left_is_written_again),
        cmocka_unit_test(D10_D11_every_request_fails),
        cmocka_unit_test(O13_the_log_comes_back_by_itself),
        cmocka_unit_test(O13_an_idle_log_recovers_from_a_full_disk),
        cmocka_unit_test(D10_D11_every_request_of_a_start_fails),
        cmocka_unit_test(D25_a_full_disk_can_be_freed),
        cmocka_unit_test(D25_waiting_for_room),
        cmocka_unit_test(D25_a_start_on_a_full_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
