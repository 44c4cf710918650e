// What tells damage from a torn tail, each piece of evidence (wal_scan.h) alone; and that it outlives a crash. Lines of
// the pitfalls (section C) by their ids.
#include "test/unit/wal_model.h"

// ---- A disk with a place that cannot be read ----

typedef struct spoiled {
    sk_disk face;
    sk_disk *under;
    const char *name; // of the file; its bytes from `from` on fail
    uint64_t from;
    int file;
} spoiled;

static void spoiled_submit(sk_disk *disk, sk_disk_request *request)
{
    sk_disk_submit(SK_CONTAINER(disk, spoiled, face)->under, request);
}

static int64_t spoiled_run(sk_disk *disk, sk_disk_request *request)
{
    spoiled *s = SK_CONTAINER(disk, spoiled, face);
    bool bad =
        request->op == SK_DISK_READ && request->file == s->file && request->offset + request->into_size > s->from;
    if (bad) return request->result = SK_EIO;
    int64_t result = sk_disk_run(s->under, request);
    if (request->op == SK_DISK_OPEN && strcmp(request->name, s->name) == 0) s->file = request->file;
    return result;
}

static const sk_disk_ops spoiled_ops = {spoiled_submit, spoiled_run};

// Nothing is left behind the unreadable place that could tell of what was there.
static void D05_an_end_that_cannot_be_read_is_damage(void **state)
{
    rig rig, again;
    model model;
    open_new(&rig, &model, 31, 8192);
    for (int i = 0; i < 9; i++) put(&model, &rig, 1, 600);
    assert_int_equal(sk_wal_stats_of(rig.wal).segments, 1);
    rig_close(&rig);
    sim_disk_lose(rig.disk, segment(2)); // what was prepared
    spoiled disk = {
        .face = {.ops = &spoiled_ops}, .under = sim_disk_face(rig.disk), .name = segment(1), .from = 4096, .file = -1};
    judge *judge = sk_alloc_zeroed(sizeof *judge);
    judge->model = &model;
    rig_init(&again, rig.disk, 8192);
    assert_int_equal(sk_wal_open(&again.wal, &disk.face, &again.identity, &again.config, &again.owner, &rig_sink,
                                 judge_replay, judge, &again.found),
                     0);
    assert_true(again.found.damaged);
    assert_int_equal(judge->last, 5); // all that stands before the unreadable sector
    assert_false(judge->bad);
    sk_free(judge);
    sk_wal_close(again.wal);
    end(&rig, &model);
}

// ---- Segments ----

// The last segment that holds a batch.
static uint64_t newest(sim_disk *disk)
{
    uint64_t number = 1;
    while (sim_disk_file(disk, segment(number + 1)).size > SK_WAL_HEADER_SIZE &&
           sim_disk_file(disk, segment(number + 1)).data[SK_WAL_HEADER_SIZE] != 0)
        number++;
    return number;
}

// A write went astray: the newest segment holds the bytes of an older one, and nothing stands behind it.
static void D13_another_segment_in_the_newest_ones_place(void **state)
{
    rig rig, again;
    model model;
    for (uint64_t other = 1; other <= 2; other++) {
        three_segments(&rig, &model, 32);
        uint64_t last = newest(rig.disk);
        assert_true(last > other);
        sim_disk_lose(rig.disk, segment(last + 1)); // what was prepared
        sk_buffer bytes = {0};
        sk_buffer_append_slice(&bytes, sim_disk_file(rig.disk, segment(other)));
        sim_disk_put(rig.disk, segment(last), sk_buffer_slice(&bytes));
        sk_buffer_deinit(&bytes);
        judge *judge = reopen(rig.disk, &model, &again, 4096);
        assert_true(again.found.damaged);
        assert_true(judge->last < model.count && !judge->bad);
        sk_free(judge);
        rig.wal = again.wal;
        end(&rig, &model);
    }
}

static bool exists(const sim_disk *disk, const char *name)
{
    for (size_t i = 0; i < sim_disk_file_count(disk); i++) {
        if (!strcmp(sim_disk_file_name(disk, i), name)) return true;
    }
    return false;
}

// Recovery moves the evidence of damage to lost/. Wherever it crashes, the marker must be durable before that.
static void D14_damage_is_not_forgotten_by_a_crash(void **state)
{
    for (uint64_t halt = 1; halt < 40; halt++) {
        for (uint64_t seed = 0; seed < 24; seed++) {
            rig rig, again;
            model model;
            three_segments(&rig, &model, 33);
            uint64_t last = newest(rig.disk);
            sim_disk *image = image_of(rig.disk, seed * 100 + halt);
            for (size_t at = 0; at < 4096; at += 512) sim_disk_garble_sector(image, segment(last), at);
            assert_true(sim_disk_file(image, segment(last + 1)).size > 0);
            sim_disk_halt_after(image, halt);
            judge *judge = reopen(image, &model, &again, 4096);
            if (again.wal) sk_wal_close(again.wal);
            sk_free(judge);
            sim_disk_crash(image);
            bool moved = !exists(image, segment(last)) || !exists(image, segment(last + 1));
            assert_true(!moved || exists(image, "wal/damaged"));
            judge = reopen(image, &model, &again, 4096);
            assert_non_null(again.wal);
            assert_true(again.found.damaged);
            sk_free(judge);
            sk_wal_close(again.wal);
            sim_disk_close(image);
            end(&rig, &model);
        }
    }
}

// The file `began` must survive the first power cut, or a lost log would pass for a new node's.
static void D14_a_log_lost_after_its_first_life_is_damage(void **state)
{
    for (uint64_t seed = 0; seed < 16; seed++) {
        rig rig, again;
        model model;
        open_new(&rig, &model, seed, 4096);
        put(&model, &rig, 1, 100);
        sim_disk *image = image_of(rig.disk, seed);
        assert_true(sim_disk_lose(image, segment(1)));
        sim_disk_lose(image, segment(2));
        sk_free(reopen(image, &model, &again, 4096));
        assert_true(again.found.damaged);
        sk_wal_close(again.wal);
        sim_disk_close(image);
        end(&rig, &model);
    }
}

// The batch that says that a segment is not needed any more must be on disk before the segment goes.
static void D21_a_segment_goes_after_the_word_of_it(void **state)
{
    rig rig, again;
    model model;
    open_new(&rig, &model, 34, 4096);
    append_state(&model, &rig, 3, 77);
    for (int i = 0; i < 20; i++) put(&model, &rig, 1, 700);
    uint64_t segments = sk_wal_stats_of(rig.wal).segments;
    for (uint64_t released = 4; released <= 16; released += 4) {
        sk_wal_release(rig.wal, 1, model.released[1] = released);
        sk_wal_flush(rig.wal);
        do {
            for (uint64_t seed = 0; seed < 8; seed++) {
                sim_disk *image = image_of(rig.disk, seed);
                expect_whole(reopen(image, &model, &again, 4096), model.count);
                assert_false(again.found.damaged);
                sk_wal_close(again.wal);
                sim_disk_close(image);
            }
        } while (sim_disk_step(rig.disk));
    }
    assert_true(sk_wal_stats_of(rig.wal).segments < segments);
    end(&rig, &model);
}

// The scrub would take the old batches in a recycled file for damage.
static void a_recycled_segment_has_no_extent_before_its_first_sync(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 35, 4096);
    for (int i = 0; i < 60; i++) {
        uint64_t before = sk_wal_current_segment(rig.wal);
        sk_wal_release(rig.wal, 1, model.released[1] = model.positions[1]);
        append_entry(&model, &rig, 1, 500);
        sk_wal_flush(rig.wal);
        assert_int_equal(sk_wal_extent_from(rig.wal, before + 1).segment, 0);
        rig_drain(&rig);
    }
    assert_true(sk_wal_stats_of(rig.wal).recycled > 0);
    end(&rig, &model);
}

// A power cut keeps a prepared segment's header but not its copy. A later one spoils the header's block.
static void D15_a_prepared_segment_gets_its_lost_copy_back(void **state)
{
    enum { SIZE = 8192 };
    rig rig, again;
    model model;
    model_init(&model);
    sim_disk *disk = disk_new(32);
    sim_disk_knobs(disk)->block_size = 256;
    rig_init(&rig, disk, SIZE);
    assert_int_equal(rig_open(&rig, &model, NULL, NULL), 0);
    for (int i = 0; i < 9; i++) put(&model, &rig, 1, 600);
    rig_close(&rig);
    assert_int_equal(newest(disk), 1);
    assert_true(sim_disk_zero_sector(disk, segment(2), SIZE - 1));
    expect_whole(reopen(disk, &model, &again, SIZE), 9);
    rig_close(&again);
    assert_true(sim_disk_garble_sector(disk, segment(2), 0));
    expect_whole(reopen(disk, &model, &again, SIZE), 9);
    assert_false(again.found.damaged);
    end(&again, &model);
}

static void do_now(sk_disk *disk, sk_disk_request request)
{
    assert_true(sk_disk_run(disk, &request) >= 0);
    if (request.op != SK_DISK_CREATE) return;
    request.op = SK_DISK_CLOSE;
    (void)sk_disk_run(disk, &request);
}

// The start before this one failed between the rename and the sync of lost/.
static void R21_what_was_set_aside_stays_there(void **state)
{
    rig one;
    model written;
    open_new(&one, &written, 1, 4096);
    sk_disk *disk = sim_disk_face(one.disk);
    rig_close(&one);
    do_now(disk, (sk_disk_request){.op = SK_DISK_MAKE_FOLDER, .name = "lost"});
    do_now(disk, (sk_disk_request){.op = SK_DISK_CREATE, .name = "wal/damaged"});
    do_now(disk, (sk_disk_request){.op = SK_DISK_CREATE, .name = "bad"});
    do_now(disk, (sk_disk_request){.op = SK_DISK_SYNC_FOLDER});
    do_now(disk, (sk_disk_request){.op = SK_DISK_RENAME, .name = "bad", .name_new = "lost/bad"});
    assert_int_equal(rig_open(&one, &written, NULL, NULL), 0);
    for (uint64_t seed = 1; seed <= 32; seed++) {
        sim_disk *image = image_of(one.disk, seed);
        assert_true(there(image, "lost/bad"));
        sim_disk_close(image);
    }
    end(&one, &written);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(D05_an_end_that_cannot_be_read_is_damage),
        cmocka_unit_test(D13_another_segment_in_the_newest_ones_place),
        cmocka_unit_test(D14_damage_is_not_forgotten_by_a_crash),
        cmocka_unit_test(D15_a_prepared_segment_gets_its_lost_copy_back),
        cmocka_unit_test(D21_a_segment_goes_after_the_word_of_it),
        cmocka_unit_test(D14_a_log_lost_after_its_first_life_is_damage),
        cmocka_unit_test(a_recycled_segment_has_no_extent_before_its_first_sync),
        cmocka_unit_test(R21_what_was_set_aside_stays_there),
    };
    return cmocka_run_group_tests_name("wal_evidence", tests, NULL, NULL);
}
