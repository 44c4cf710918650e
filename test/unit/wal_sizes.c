// O19: a file that came back shorter, empty, or not at all is known, whatever a power cut can leave is not taken for
// that.
#include "test/unit/wal_model.h"

enum { SEGMENT = 4096 };

// A log of some segments, the last of them as full as `more` makes it.
static void several_segments(rig *rig, model *model, uint64_t seed, int more)
{
    open_new(rig, model, seed, SEGMENT);
    for (int i = 0; i < 14 + more; i++) {
        append_state(model, rig, 2, (uint64_t)i + 1);
        put(model, rig, 1, 500);
    }
    assert_true(sk_wal_stats_of(rig->wal).segments >= 3);
    rig_close(rig);
}

// What is left is opened: something is missing and it is known, or nothing is missing. Then it takes records again, and
// is whole to the start after that.
static void expect_known(sim_disk *disk, const model *model, const char *what)
{
    rig rig;
    judge *judge = reopen(disk, model, &rig, SEGMENT);
    if (!rig.wal || judge->bad) print_error("%s: %s\n", what, judge->why);
    assert_true(rig.wal && !judge->bad);
    if (!rig.found.damaged) {
        judge_compare(judge);
        if (judge->bad || judge->last < model->count) print_error("%s: lost and not known: %s\n", what, judge->why);
        assert_true(!judge->bad && judge->last == model->count);
    }
    sk_free(judge);
    struct model more = {0};
    model_init(&more);
    rig.base = rig.durable = 0;
    put(&more, &rig, 3, 100);
    assert_int_equal(rig.durable, 1);
    (void)sk_wal_unmark(rig.wal, SK_WAL_DAMAGE);
    rig_close(&rig);
    judge = reopen(disk, &more, &rig, SEGMENT);
    if (rig.found.damaged) print_error("%s: healed, and found damaged again\n", what);
    assert_true(rig.wal && !rig.found.damaged);
    sk_free(judge);
    rig_close(&rig);
    model_deinit(&more);
}

static void O19_a_shortened_segment(void **state)
{
    for (int more = 0; more < 6; more++) {
        rig rig;
        model model;
        several_segments(&rig, &model, 40, more);
        for (uint64_t number = 1; sim_disk_file(rig.disk, segment(number)).data; number++) {
            for (uint64_t size = 0; size < SEGMENT; size += 61) {
                sim_disk *image = image_of(rig.disk, size);
                sim_disk_cut(image, segment(number), size);
                char what[80];
                (void)snprintf(what, sizeof what, "segment %d cut to %d", (int)number, (int)size);
                expect_known(image, &model, what);
                sim_disk_close(image);
            }
        }
        end(&rig, &model);
    }
}

static void zero(sim_disk *disk, const char *name)
{
    for (size_t at = 0; at < sim_disk_file(disk, name).size; at += 512) sim_disk_zero_sector(disk, name, at);
}

static void O19_a_segment_lost_zeroed_or_exchanged(void **state)
{
    for (int more = 0; more < 6; more++) {
        rig rig;
        model model;
        several_segments(&rig, &model, 41, more);
        uint64_t last = 1;
        while (sim_disk_file(rig.disk, segment(last + 1)).data) last++;
        for (uint64_t a = 1; a <= last; a++) {
            for (uint64_t b = 0; b <= last + 1; b++) { // 0: lost; itself: zeroed; one too many: another node's
                sim_disk *image = image_of(rig.disk, a * 100 + b);
                char what[80];
                (void)snprintf(what, sizeof what, "segment %d of %d, way %d", (int)a, (int)last, (int)b);
                if (b == 0) {
                    sim_disk_lose(image, segment(a));
                } else if (b == a) {
                    zero(image, segment(a));
                } else if (b <= last) {
                    sim_disk_swap(image, segment(a), segment(b));
                } else {
                    uint8_t header[SK_WAL_HEADER_SIZE];
                    sk_identity other = rig.identity;
                    other.node++;
                    sk_wal_segment_header_put(header, &other,
                                              &(sk_wal_segment_header){.segment = a, .file_size = SEGMENT});
                    sk_buffer bytes = {0};
                    sk_buffer_append_slice(&bytes, sim_disk_file(image, segment(a)));
                    memcpy(bytes.data, header, sizeof header);
                    sim_disk_put(image, segment(a), sk_buffer_slice(&bytes));
                    sk_buffer_deinit(&bytes);
                }
                expect_known(image, &model, what);
                sim_disk_close(image);
            }
        }
        end(&rig, &model);
    }
}

// What is under way is done, and the power goes at every step of it: nothing acknowledged is missing, and nothing is
// called damage.
static void run_through_power_cuts(const rig *rig, const model *model, uint64_t seed)
{
    do {
        struct rig again;
        sim_disk *image = image_of(rig->disk, seed);
        judge *judge = reopen(image, model, &again, SEGMENT);
        assert_non_null(again.wal);
        if (again.found.damaged) print_error("seed %d: a power cut was called damage\n", (int)seed);
        assert_false(again.found.damaged);
        judge_compare_durable(judge, rig->durable);
        assert_false(judge->bad);
        sk_free(judge);
        sim_disk_crash(image);
        sk_wal_close(again.wal);
        judge = reopen(image, model, &again, SEGMENT); // what the recovery left is in order, too
        assert_false(again.found.damaged || judge->bad);
        sk_free(judge);
        sk_wal_close(again.wal);
        sim_disk_close(image);
    } while (sim_disk_step(rig->disk));
}

// A segment whose write failed takes nothing more, so it cannot say that the log went on in the next one.
static void O19_a_lost_segment_behind_a_failed_write(void **state)
{
    for (uint32_t n = 1; n < 60; n++) {
        rig rig;
        model model;
        open_new(&rig, &model, n, SEGMENT);
        sim_disk_rule(rig.disk, SIM_DISK_FAIL, ~(1u << SK_DISK_CLOSE), n, 1 + n % 3, SK_EIO);
        for (int i = 0; i < 12; i++) {
            append_entry(&model, &rig, 1, i % 5 == 4 ? 4000 : 300);
            sk_wal_flush(rig.wal);
            run_through_power_cuts(&rig, &model, n);
            if (sk_wal_is_resting(rig.wal)) sk_wal_try_again(rig.wal);
            run_through_power_cuts(&rig, &model, n);
        }
        sim_disk_rules_clear(rig.disk);
        while (sk_wal_is_resting(rig.wal)) {
            sk_wal_try_again(rig.wal);
            rig_drain(&rig);
        }
        assert_int_equal(rig.durable, model.count);
        for (uint64_t number = 1; sim_disk_file(rig.disk, segment(number)).data; number++) {
            for (int way = 0; way < 2; way++) {
                sim_disk *image = image_of(rig.disk, number);
                char what[80];
                (void)snprintf(what, sizeof what, "request %d failed, segment %d gone, way %d", (int)n, (int)number,
                               way);
                if (way) zero(image, segment(number));
                else sim_disk_lose(image, segment(number));
                expect_known(image, &model, what);
                sim_disk_close(image);
            }
        }
        end(&rig, &model);
    }
}

// With peers to refill from, another node's log is no reason not to start.
static void O19_the_log_of_another_node(void **state)
{
    rig rig, again;
    model model;
    several_segments(&rig, &model, 42, 0);
    rig_init(&again, rig.disk, SEGMENT);
    again.identity.node = 4;
    again.identity.founder_count = 3;
    judge *judge = sk_alloc_zeroed(sizeof *judge);
    judge->model = &model;
    assert_int_equal(rig_open(&again, NULL, judge_replay, judge), 0);
    assert_true(again.found.damaged && judge->count == 0 && there(rig.disk, "lost/0000000000000001.log"));
    sk_free(judge);
    rig.wal = again.wal;
    end(&rig, &model);
}

// A batch that does not fit goes into the next segment at once, before any other could have told of it.
static void O19_a_lost_segment_of_one_large_batch(void **state)
{
    static const size_t sizes[] = {100, 3500, 3500, 1500, 3000, 9000, 20, 12000, 3800};
    rig rig;
    model model;
    open_new(&rig, &model, 43, SEGMENT);
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        put(&model, &rig, 1, sizes[i]);
        uint64_t last = 1;
        while (sim_disk_file(rig.disk, segment(last + 1)).data) last++;
        for (uint64_t number = last > 1 ? last - 1 : 1; number <= last; number++) {
            sim_disk *image = image_of(rig.disk, i);
            sim_disk_lose(image, segment(number));
            expect_known(image, &model, "a lost segment");
            sim_disk_close(image);
        }
    }
    end(&rig, &model);
}

// What was acknowledged last has a witness, too, once the log has ended well.
static void O19_the_last_batch_of_a_clean_end(void **state)
{
    for (size_t at = 0; at < 56 + 106; at++) {
        rig rig, again;
        model model;
        open_new(&rig, &model, 44, SEGMENT);
        put(&model, &rig, 1, 300);
        size_t begin = 0;
        sk_slice file = sim_disk_file(rig.disk, segment(1));
        for (size_t i = 0; i < file.size; i++)
            if (file.data[i]) begin = i + 1;
        put(&model, &rig, 1, 100);
        sk_wal_conclude(rig.wal);
        rig_drain(&rig);
        uint64_t written = sk_wal_stats_of(rig.wal).batches;
        sk_wal_conclude(rig.wal);
        assert_false(sk_wal_busy(rig.wal)); // once is enough
        assert_int_equal(sk_wal_stats_of(rig.wal).batches, written);
        rig_close(&rig);
        sim_disk_flip(rig.disk, segment(1), sk_wal_aligned(begin) + at, 4);
        judge *judge = reopen(rig.disk, &model, &again, SEGMENT);
        assert_true(again.found.damaged && !judge->bad && judge->last == 1);
        sk_free(judge);
        rig.wal = again.wal;
        end(&rig, &model);
    }
}

// Batches of all sizes, some larger than a segment, so that a prepared one is replaced.
static void O19_a_power_cut_is_no_damage(void **state)
{
    static const size_t sizes[] = {300, 1500, 3000, 9000, 20, 2500, 5000, 700, 700, 12000, 60};
    for (uint64_t seed = 0; seed < 20; seed++) {
        rig rig;
        model model;
        open_new(&rig, &model, seed, SEGMENT);
        for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
            append_state(&model, &rig, 2, i + 1);
            append_entry(&model, &rig, 1, sizes[(i + seed) % (sizeof sizes / sizeof *sizes)]);
            sk_wal_flush(rig.wal);
            run_through_power_cuts(&rig, &model, seed * 1000 + i);
        }
        end(&rig, &model);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(O19_a_shortened_segment),
        cmocka_unit_test(O19_a_segment_lost_zeroed_or_exchanged),
        cmocka_unit_test(O19_a_lost_segment_behind_a_failed_write),
        cmocka_unit_test(O19_the_log_of_another_node),
        cmocka_unit_test(O19_a_lost_segment_of_one_large_batch),
        cmocka_unit_test(O19_the_last_batch_of_a_clean_end),
        cmocka_unit_test(O19_a_power_cut_is_no_damage),
    };
    return cmocka_run_group_tests_name("wal_sizes", tests, NULL, NULL);
}
