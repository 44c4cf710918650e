// The log, line by line of the pitfalls (section C, "WAL and storage"): writing, freeing, reading back.
#include "base/crc.h"
#include "base/crc.h"
#include "store/wal_prune.h"
#include "test/unit/wal_model.h"
#include "wire/lz77.h"

// ---- Appending and writing ----

static void durable_after_flush_and_not_before(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 1, 8192);
    append_entry(&model, &rig, 1, 10);
    assert_int_equal(sim_disk_under_way(rig.disk), 0); // nothing goes without a flush
    sk_wal_flush(rig.wal);
    assert_true(sk_wal_busy(rig.wal));
    assert_int_equal(sk_wal_durable(rig.wal), 0);
    rig_drain(&rig);
    assert_int_equal(sk_wal_durable(rig.wal), 1);
    assert_int_equal(rig.durable, 1);
    end(&rig, &model);
}

// What comes while a write is under way leaves with the next one, all together.
static void group_commit(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 2, 1 << 20);
    put(&model, &rig, 1, 10);
    sk_wal_stats before = sk_wal_stats_of(rig.wal);
    rig.durable_calls = 0;
    append_entry(&model, &rig, 1, 10);
    sk_wal_flush(rig.wal);
    for (int i = 0; i < 500; i++) {
        append_entry(&model, &rig, 1 + (uint32_t)i % 3, 10);
        sk_wal_flush(rig.wal);
        assert_int_equal(sim_disk_under_way(rig.disk), 1); // one write at a time
    }
    rig_drain(&rig);
    sk_wal_stats after = sk_wal_stats_of(rig.wal);
    assert_int_equal(rig.durable, model.count);
    assert_int_equal(rig.durable_calls, 2);
    assert_int_equal(after.batches - before.batches, 2);
    assert_int_equal(after.syncs - before.syncs, 2);
    assert_true(after.bytes_written - before.bytes_written < 501 * 24 + 200); // hardly more than the records
    end(&rig, &model);
}

static void records_larger_than_a_segment(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 3, 8192);
    put(&model, &rig, 1, 100);
    put(&model, &rig, 1, 60000);
    put(&model, &rig, 2, 5);
    append_entry(&model, &rig, 1, 30000);
    append_entry(&model, &rig, 1, 30000);
    append_entry(&model, &rig, 1, 3000);
    sk_wal_flush(rig.wal);
    rig_drain(&rig);
    assert_int_equal(rig.durable, model.count);
    rig_close(&rig);
    struct rig again;
    expect_whole(reopen(rig.disk, &model, &again, 8192), model.count);
    rig.wal = again.wal;
    end(&rig, &model);
}

static void R20_nothing_is_durable_before_its_sync(void **state)
{
    for (uint64_t seed = 0; seed < 30; seed++) {
        rig rig;
        model model;
        open_new(&rig, &model, seed, 8192);
        for (int i = 0; i < 30; i++) {
            append_entry(&model, &rig, 1, 50);
            sk_wal_flush(rig.wal);
            uint64_t before = rig.durable;
            sim_disk_step(rig.disk);
            if (rig.durable == before) continue;
            sim_disk *image = image_of(rig.disk, seed * 100 + (uint64_t)i);
            struct rig again;
            judge *judge = reopen(image, &model, &again, 8192);
            assert_true(judge->last >= rig.durable);
            sk_free(judge);
            sk_wal_close(again.wal);
            sim_disk_close(image);
        }
        end(&rig, &model);
    }
}

// The process is killed, the machine lives: the next start acts on page cache. Then the power goes.
static void R21_what_recovery_saw_is_synced_before_anybody_acts(void **state)
{
    for (uint64_t seed = 0; seed < 60; seed++) {
        rig rig;
        model model;
        open_new(&rig, &model, seed, 8192);
        for (uint64_t i = 0; i < 40; i++) {
            append_entry(&model, &rig, 1 + (uint32_t)(i % 2), 100 + i);
            sk_wal_flush(rig.wal);
            if (i % 2) sim_disk_step(rig.disk);
        }
        sim_disk_kill(rig.disk);
        sk_wal_close(rig.wal);
        struct rig again, third;
        judge *judge = reopen(rig.disk, &model, &again, 8192);
        uint64_t seen = judge->last;
        sk_free(judge);
        sim_disk_crash(rig.disk);
        sk_wal_close(again.wal);
        expect_whole(reopen(rig.disk, &model, &third, 8192), seen);
        rig.wal = third.wal;
        end(&rig, &model);
    }
}

// ---- Recycling ----

// A node takes its snapshots only when the log is over its size.
static void whole_passes_make_no_new_file(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 31, 8192);
    uint64_t made[3];
    for (int pass = 0; pass < 3; pass++) {
        while (!sk_wal_over(rig.wal)) {
            put(&model, &rig, 1, 500);
            sk_wal_flush(rig.wal);
            rig_drain(&rig);
        }
        made[pass] = sk_wal_current_segment(rig.wal) - sk_wal_stats_of(rig.wal).recycled;
        sk_wal_release(rig.wal, 1, model.released[1] = model.positions[1]);
        sk_wal_flush(rig.wal);
        rig_drain(&rig);
    }
    assert_int_equal(made[2], made[0]);
    end(&rig, &model);
}

static void a_cut_while_segments_are_renamed_loses_nothing(void **state)
{
    for (int steps = 0; steps < 24; steps++) {
        rig rig, again;
        model model;
        open_new(&rig, &model, (uint64_t)steps, 8192);
        for (int i = 0; i < 30 + steps; i++) put(&model, &rig, 1, 500);
        sk_wal_flush(rig.wal);
        rig_drain(&rig);
        for (int i = 0; i < steps; i++) {
            sk_wal_rename_next(rig.wal);
            (void)sim_disk_step(rig.disk);
        }
        sk_prng prng;
        sk_prng_init(&prng, (uint64_t)steps);
        sim_disk *image = sim_disk_crash_image(rig.disk, prng);
        expect_whole(reopen(image, &model, &again, 8192), model.count);
        for (size_t i = 0; steps >= 2 && i < sim_disk_file_count(image); i++)
            assert_null(strstr(sim_disk_file_name(image, i), ".log"));
        rig_close(&again);
        sim_disk_close(image);
        rig_drain(&rig);
        end(&rig, &model);
    }
}

// Spares are used before anything is allocated, and in the steady state nothing is created or unlinked.
static void freed_segments_become_the_next_ones(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 31, 8192);
    uint64_t recycled = 0;
    for (int round = 0; round < 40; round++) {
        for (int i = 0; i < 20; i++) put(&model, &rig, 1, 500);
        sk_wal_release(rig.wal, 1, model.released[1] = model.positions[1] - 1);
        sk_wal_flush(rig.wal);
        rig_drain(&rig);
        sk_wal_check(rig.wal);
        sk_wal_stats stats = sk_wal_stats_of(rig.wal);
        assert_true((stats.segments + stats.spares) * 8192 <= rig.config.size_max);
        uint64_t now = sim_disk_used(rig.disk);
        if (round > 10) {
            assert_true(now <= rig.config.size_max + 8192); // and the reserve
            assert_true(stats.recycled > recycled);
        }
        recycled = stats.recycled;
    }
    assert_true(recycled > 30);
    rig_close(&rig);
    struct rig again;
    expect_whole(reopen(rig.disk, &model, &again, 8192), model.count);
    assert_int_equal(again.found.torn_bytes, 0); // the old bytes are nobody's
    assert_true(sk_wal_stats_of(again.wal).spares > 0);
    rig.wal = again.wal;
    end(&rig, &model);
}

// A start writes nothing over the old bytes behind the last batch, and a torn batch among them is cut.
static void D07_recycled_bytes_are_neither_records_nor_a_tail(void **state)
{
    for (uint64_t rounds = 30; rounds < 60; rounds++) { // another place in the segment each
        rig rig, again;
        model model;
        open_new(&rig, &model, rounds, 8192);
        for (uint64_t i = 0; i < rounds * 3; i++) {
            put(&model, &rig, 1, 300 + rounds);
            sk_wal_release(rig.wal, 1, model.released[1] = model.positions[1] - 1);
        }
        rig_drain(&rig);
        assert_true(sk_wal_stats_of(rig.wal).recycled > 0);
        rig_close(&rig);
        uint64_t written = sim_disk_face(rig.disk)->bytes_written;
        expect_whole(reopen(rig.disk, &model, &again, 8192), model.count);
        assert_int_equal(again.found.torn_bytes, 0);
        assert_true(sim_disk_face(rig.disk)->bytes_written - written < 2048); // only what nobody vouched for, and names
        // One more batch, of which only the header reaches the disk.
        put(&model, &again, 1, 200);
        char name[SK_DISK_NAME_MAX];
        uint64_t at = 0, number = 0;
        for (uint64_t n = 1; n < 200; n++) {
            if (sim_disk_file(rig.disk, segment(n)).size > 0) number = n;
        }
        (void)snprintf(name, sizeof name, "%s", segment(number));
        sk_wal_close(again.wal);
        sk_slice file = sim_disk_file(rig.disk, name);
        uint32_t seed = sk_wal_seed(&rig.identity, number);
        sk_wal_batch_header header;
        for (uint64_t o = SK_WAL_HEADER_SIZE; o + SK_WAL_BATCH_HEADER_SIZE <= file.size; o += 8) {
            if (sk_wal_batch_header_get(file.data + o, seed, &header)) at = o;
        }
        if (at) {
            sim_disk_flip(rig.disk, name, at + SK_WAL_BATCH_HEADER_SIZE + 50, 0xff);
            judge *judge = reopen(rig.disk, &model, &again, 8192);
            assert_false(again.found.damaged);
            assert_true(again.found.torn_bytes > 0 && judge->last >= model.count - 1);
            sk_free(judge);
            sk_wal_close(again.wal);
            judge = reopen(rig.disk, &model, &again, 8192);
            assert_int_equal(again.found.torn_bytes, 0);
            sk_free(judge);
            sk_wal_close(again.wal);
        }
        rig.wal = NULL;
        end(&rig, &model);
    }
}

// D25: what is kept for later is given up when somebody finds no room.
static void D25_spares_give_way(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 33, 8192);
    for (int i = 0; i < 100; i++) put(&model, &rig, 1, 500);
    sk_wal_release(rig.wal, 1, model.released[1] = model.positions[1] - 1);
    sk_wal_flush(rig.wal);
    rig_drain(&rig);
    uint64_t used = sim_disk_used(rig.disk), spares = sk_wal_stats_of(rig.wal).spares;
    assert_true(spares > 0);
    sk_wal_room_wanted(rig.wal);
    rig_drain(&rig);
    assert_int_equal(sk_wal_stats_of(rig.wal).spares, 0);
    assert_true(sim_disk_used(rig.disk) <= used - spares * 8192);
    sk_wal_check(rig.wal);
    for (int i = 0; i < 30; i++) put(&model, &rig, 1, 500);
    sk_wal_release(rig.wal, 1, model.released[1] = model.positions[1] - 1);
    sk_wal_flush(rig.wal);
    rig_drain(&rig);
    assert_true(sk_wal_stats_of(rig.wal).spares > 0); // a segment could be made: there is room again
    rig_close(&rig);
    struct rig again;
    expect_whole(reopen(rig.disk, &model, &again, 8192), model.count);
    rig.wal = again.wal;
    end(&rig, &model);
}

// ---- Freeing ----

static void released_segments_press_nobody(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 8, 8192);
    for (int i = 0; i < 120; i++) put(&model, &rig, 1, 400);
    assert_true(sk_wal_pressed(rig.wal, 1));
    sk_wal_release(rig.wal, 1, model.released[1] = model.positions[1] - 20);
    assert_true(sk_wal_over(rig.wal) && !sk_wal_pressed(rig.wal, 1));
    sk_wal_flush(rig.wal);
    rig_drain(&rig);
    assert_true(sk_wal_stats_of(rig.wal).segments > 1 && !sk_wal_over(rig.wal));
    end(&rig, &model);
}

static void D21_segments_go_when_nobody_needs_them(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 8, 8192);
    append_state(&model, &rig, 3, 77); // only here: must outlive its segment
    for (int i = 0; i < 60; i++) {
        put(&model, &rig, 1, 400);
        put(&model, &rig, 2, 400);
    }
    uint64_t segments = sk_wal_stats_of(rig.wal).segments;
    assert_true(segments > 5);
    assert_true(sk_wal_pressed(rig.wal, 1) && sk_wal_pressed(rig.wal, 2) && !sk_wal_pressed(rig.wal, 3));
    sk_wal_release(rig.wal, 1, model.released[1] = model.positions[1]);
    sk_wal_flush(rig.wal);
    rig_drain(&rig);
    assert_true(sk_wal_stats_of(rig.wal).segments == segments); // space 2 still holds them
    assert_true(!sk_wal_pressed(rig.wal, 1) && sk_wal_pressed(rig.wal, 2));
    sk_wal_release(rig.wal, 2, model.released[2] = 30);
    sk_wal_flush(rig.wal);
    // At no moment does a crash lose anything.
    do {
        sim_disk *image = image_of(rig.disk, 1);
        struct rig again;
        expect_whole(reopen(image, &model, &again, 8192), model.count);
        assert_false(again.found.damaged);
        sk_wal_close(again.wal);
        sim_disk_close(image);
    } while (sim_disk_step(rig.disk));
    assert_true(sk_wal_stats_of(rig.wal).segments < segments);
    sk_wal_forget(rig.wal, 2);
    memset(model.released, 0xff, sizeof model.released);
    sk_wal_flush(rig.wal);
    rig_drain(&rig);
    assert_int_equal(sk_wal_stats_of(rig.wal).segments, 1);
    assert_false(there(rig.disk, segment(1)));
    rig_close(&rig);
    struct rig again;
    judge *judge = reopen(rig.disk, &model, &again, 8192);
    assert_true(judge->state.state[3] != 0);
    sk_free(judge);
    rig.wal = again.wal;
    end(&rig, &model);
}

// ---- Whose log ----

static void D22_another_clusters_log_is_left_alone(void **state)
{
    rig rig, again;
    model model;
    three_segments(&rig, &model, 19);
    uint64_t print = sim_disk_fingerprint(rig.disk);
    rig_init(&again, rig.disk, 4096);
    again.identity.node = 4; // restored under another node's identity
    assert_int_equal(rig_open(&again, NULL, NULL, NULL), SK_EFOREIGN);
    again.identity = rig_identity();
    again.identity.cluster.bytes[15] ^= 1;
    assert_int_equal(rig_open(&again, NULL, NULL, NULL), SK_EFOREIGN);
    assert_true(sim_disk_fingerprint(rig.disk) == print);
    end(&rig, &model);
}

static void a_newer_format_is_left_alone(void **state)
{
    rig rig, again;
    model model;
    three_segments(&rig, &model, 20);
    sk_buffer bytes = {0};
    sk_buffer_append_slice(&bytes, sim_disk_file(rig.disk, segment(2)));
    bytes.data[8] = SK_WAL_VERSION + 1;
    uint32_t crc = sk_crc32c(0, bytes.data, 60);
    for (unsigned i = 0; i < 4; i++) bytes.data[60 + i] = (uint8_t)(crc >> (8 * i));
    sim_disk_put(rig.disk, segment(2), sk_buffer_slice(&bytes));
    uint64_t print = sim_disk_fingerprint(rig.disk);
    rig_init(&again, rig.disk, 4096);
    assert_int_equal(rig_open(&again, NULL, NULL, NULL), SK_EVERSION);
    assert_true(sim_disk_fingerprint(rig.disk) == print);
    sk_buffer_deinit(&bytes);
    end(&rig, &model);
}

static void boot_numbers_are_seen(void **state)
{
    rig rig, again;
    model model;
    open_new(&rig, &model, 21, 8192);
    for (uint64_t boot = 2; boot < 9; boot++) {
        rig_close(&rig);
        rig_init(&again, rig.disk, 8192);
        again.identity.boot = boot;
        assert_int_equal(rig_open(&again, NULL, NULL, NULL), 0);
        assert_true(again.found.boot_max == boot - 1);
        if (boot % 2) sk_wal_boot(again.wal, boot);
        sk_wal_flush(again.wal); // nothing to say but this
        rig_drain(&again);
        rig.wal = again.wal;
    }
    end(&rig, &model);
}

// ---- Reading back ----

typedef struct reading {
    sk_wal_read read;
    model *model;
    int calls;
    uint64_t next; // position expected
    bool check;
} reading;

static uint64_t entry_hash_of(const model *model, uint32_t space, uint64_t position)
{
    for (size_t i = model->count; i > 0; i--) {
        const model_record *record = &model->list[i - 1];
        if (record->space == space && record->record.kind == SK_RECORD_ENTRY && record->record.position == position)
            return model_hash(record);
    }
    return 0;
}

static void on_read(sk_wal_read *read)
{
    reading *reading = read->owner;
    reading->calls++;
    for (size_t i = 0; i < read->count; i++) {
        assert_true(read->list[i].position == reading->next);
        assert_true(record_hash(read->space, &read->list[i]) ==
                    entry_hash_of(reading->model, read->space, reading->next));
        reading->next++;
    }
}

static void start_reading(reading *reading, model *model, rig *rig, uint32_t space, uint64_t from, uint64_t to,
                          size_t bytes)
{
    *reading = (struct reading){.model = model, .next = from};
    reading->read =
        (sk_wal_read){.space = space, .from = from, .to = to, .bytes_max = bytes, .done = on_read, .owner = reading};
    sk_wal_read_start(rig->wal, &reading->read);
    assert_int_equal(reading->calls, 0);
}

static void read_all_back(model *model, rig *rig, uint32_t space, uint64_t from, uint64_t to, size_t bytes)
{
    while (from <= to) {
        reading reading;
        start_reading(&reading, model, rig, space, from, to, bytes);
        rig_drain(rig);
        assert_int_equal(reading.calls, 1);
        assert_int_equal(reading.read.error, 0);
        assert_true(reading.next > from && reading.next <= to + 1);
        from = reading.next;
    }
}

static void entries_read_back(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 22, 16384);
    sk_prng prng;
    sk_prng_init(&prng, 22);
    for (int i = 0; i < 400; i++) {
        uint32_t space = 1 + (uint32_t)sk_prng_below(&prng, 3);
        append_entry(&model, &rig, space, sk_prng_below(&prng, 300));
        // Overwritten tails, in the same batch and in later ones, with and without a truncation before.
        if (i % 29 == 0 && model.positions[space] > 6) append_truncate(&model, &rig, space, model.positions[space] - 4);
        if (i % 37 == 0 && model.positions[space] > 6) model.positions[space] -= 3;
        if (sk_prng_chance(&prng, 1, 4)) sk_wal_flush(rig.wal);
        if (sk_prng_chance(&prng, 1, 2)) sim_disk_step(rig.disk);
    }
    sk_wal_flush(rig.wal);
    rig_drain(&rig);
    for (int life = 0; life < 2; life++) { // from the index as built, and as recovered
        for (uint32_t space = 1; space <= 3; space++) {
            read_all_back(&model, &rig, space, 1, model.positions[space], 1 << 20);
            read_all_back(&model, &rig, space, 1, model.positions[space], 1);
            read_all_back(&model, &rig, space, 20, 40, 1000);
        }
        reading reading;
        start_reading(&reading, &model, &rig, 1, model.positions[1] + 1, model.positions[1] + 5, 100);
        rig_drain(&rig);
        assert_int_equal(reading.read.error, SK_ECOMPACTED);
        start_reading(&reading, &model, &rig, 9, 1, 5, 100);
        rig_drain(&rig);
        assert_int_equal(reading.read.error, SK_ECOMPACTED);
        if (life == 1) break;
        rig_close(&rig);
        struct rig again;
        expect_whole(reopen(rig.disk, &model, &again, 16384), model.count);
        rig.wal = again.wal;
        rig.owner = again.owner;
        rig = again;
    }
    end(&rig, &model);
}

static void a_large_batch_is_replayed_in_few_reads(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 24, 1 << 20);
    for (int i = 0; i < 320; i++) append_entry(&model, &rig, 1, 200);
    sk_wal_flush(rig.wal);
    rig_drain(&rig);
    reading reading = {.model = &model, .next = 1};
    while (reading.next <= 320) {
        reading.read = (sk_wal_read){1, reading.next, 320, 200, .may_grow = true, .done = on_read, .owner = &reading};
        sk_wal_read_start(rig.wal, &reading.read);
        rig_drain(&rig);
        assert_int_equal(reading.read.error, 0);
    }
    assert_in_range(reading.calls, 8, 17);
    end(&rig, &model);
}

static void a_read_outlives_its_segment(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 23, 8192);
    for (int i = 0; i < 60; i++) put(&model, &rig, 1, 400);
    sim_disk_knobs(rig.disk)->read_min = sim_disk_knobs(rig.disk)->read_max = SK_S;
    reading reading, late;
    start_reading(&reading, &model, &rig, 1, 1, 10, 10000);
    sk_wal_release(rig.wal, 1, 50);
    sk_wal_flush(rig.wal);
    start_reading(&late, &model, &rig, 1, 1, 10, 10000);
    rig_drain(&rig);
    assert_false(there(rig.disk, segment(1)));
    assert_int_equal(reading.read.error, 0);
    assert_int_equal(reading.calls, 1);
    assert_true(reading.next > 1);
    assert_int_equal(late.read.error, SK_ECOMPACTED);
    end(&rig, &model);
}

// A freed segment becomes the next one, but not while somebody reads it.
static void D21_what_is_read_is_not_written_over(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 25, 8192);
    for (int i = 0; i < 100; i++) put(&model, &rig, 1, 500);
    sim_disk_knobs(rig.disk)->read_min = sim_disk_knobs(rig.disk)->read_max = 10 * SK_S;
    reading reading;
    uint64_t from = model.positions[1] - 25; // one of the last that are freed: those before it are too many to be kept
    start_reading(&reading, &model, &rig, 1, from, from + 5, 10000);
    sk_ns read_due = sim_disk_next(rig.disk);
    sk_wal_release(rig.wal, 1, model.released[1] = model.positions[1] - 1);
    for (int i = 0; i < 60; i++) {
        append_entry(&model, &rig, 1, 500);
        sk_wal_flush(rig.wal);
        while (sim_disk_next(rig.disk) < read_due) sim_disk_step(rig.disk);
    }
    assert_int_equal(reading.calls, 0);
    assert_true(sk_wal_stats_of(rig.wal).recycled > 0);
    rig_drain(&rig);
    assert_int_equal(reading.read.error, 0);
    assert_true(reading.next > from);
    sk_wal_check(rig.wal);
    end(&rig, &model);
}

// The three batches are one point of the index, so every read covers them all. The second is damaged.
static void reads_skip_damage_before_their_entries(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 24, 8192);
    put(&model, &rig, 1, 40);
    uint64_t begin = sk_wal_extent_from(rig.wal, 1).durable;
    put(&model, &rig, 1, 40);
    uint64_t stop = sk_wal_extent_from(rig.wal, 1).durable;
    put(&model, &rig, 1, 40);
    assert_true(begin < stop);
    for (uint64_t at = sk_wal_aligned(begin); at < stop; at += 8) {
        sim_disk_flip(rig.disk, segment(1), at, 0x20);
        for (uint64_t from = 1; from <= 3; from++) { // the damaged batch may have replaced entry 1
            reading reading;
            start_reading(&reading, &model, &rig, 1, from, 3, 1000);
            rig_drain(&rig);
            assert_int_equal(reading.read.error, from == 3 ? 0 : SK_ECORRUPT);
        }
        sim_disk_flip(rig.disk, segment(1), at, 0x20);
    }
    end(&rig, &model);
}

// The file ends right before the batch that replaced entry 2.
static void reads_of_a_shortened_file_bring_no_replaced_entry(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 25, 8192);
    put(&model, &rig, 1, 40);
    put(&model, &rig, 1, 40);
    uint64_t size = sk_wal_extent_from(rig.wal, 1).durable;
    append_truncate(&model, &rig, 1, 2);
    put(&model, &rig, 1, 50);
    assert_true(sim_disk_cut(rig.disk, segment(1), size));
    reading reading;
    start_reading(&reading, &model, &rig, 1, 2, 2, 1000);
    rig_drain(&rig);
    assert_int_equal(reading.read.error, SK_ECORRUPT);
    end(&rig, &model);
}

static void reads_verify(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 24, 8192);
    for (int i = 0; i < 10; i++) put(&model, &rig, 1, 400);
    for (size_t at = 64 + 56; at < 64 + 56 + 400; at += 3) {
        sim_disk_flip(rig.disk, segment(1), at, 0x20);
        reading reading;
        start_reading(&reading, &model, &rig, 1, 1, 3, 10);
        rig_drain(&rig);
        assert_int_equal(reading.read.error, SK_ECORRUPT);
        assert_int_equal(reading.read.count, 0);
        sim_disk_flip(rig.disk, segment(1), at, 0x20);
    }
    sim_disk_rule(rig.disk, SIM_DISK_FAIL, 1u << SK_DISK_READ, 1, 1, SK_EIO);
    reading reading;
    start_reading(&reading, &model, &rig, 1, 1, 3, 10);
    rig_drain(&rig);
    assert_int_equal(reading.read.error, SK_EIO);
    assert_false(sk_wal_is_failing(rig.wal)); // a read that fails does not end the log
    end(&rig, &model);
}

static void released_entries_do_not_wait_for_a_full_disk(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 5, 16384);
    put(&model, &rig, 2, 30);
    sim_disk_knobs(rig.disk)->capacity = 1;
    for (int i = 0; i < 30; i++) {
        if (i == 20) append_state(&model, &rig, 1, 2);
        append_entry(&model, &rig, 2, 30);
        put(&model, &rig, 1, i < 27 ? 6000 : 40);
    }
    assert_true(sk_wal_stats_of(rig.wal).full && rig.durable < 10);
    sk_wal_release(rig.wal, 1, model.released[1] = 28);
    sk_wal_prune(rig.wal, 1);
    rig_drain(&rig);
    assert_int_equal(rig.durable, model.count);
    sk_wal_check(rig.wal);
    read_all_back(&model, &rig, 1, 29, 30, 1000);
    sim_disk_knobs(rig.disk)->capacity = 1 << 20;
    rig_close(&rig);
    assert_int_equal(rig_open(&rig, &model, NULL, NULL), 0);
    assert_false(rig.found.damaged);
    read_all_back(&model, &rig, 1, 28, 30, 1000);
    read_all_back(&model, &rig, 2, 1, 31, 1000);
    end(&rig, &model);
}

// ---- Packing ----

enum { PACKED_SEGMENT = 16384, ALIKE = 20, ALIKE_SIZE = 150 };

static void put_alike(model *model, rig *rig)
{
    rig->packs = true;
    for (int i = 1; i < ALIKE; i++) append_entry(model, rig, 1, ALIKE_SIZE);
    put(model, rig, 1, ALIKE_SIZE);
}

static void packed_entries_are_read_back_and_replayed(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 1, PACKED_SEGMENT);
    for (uint64_t i = 0; i < 12; i++) {
        if (i % 4 == 1) append_truncate(&model, &rig, 1, model.positions[1] - 5);
        if (i == 6) append_state(&model, &rig, 1, 2);
        append_entry(&model, &rig, 2, 30);
        put_alike(&model, &rig);
    }
    assert_true(sk_wal_stats_of(rig.wal).batch_bytes < 12 * ALIKE * ALIKE_SIZE / 2);
    for (size_t bytes = 1; bytes < 200000; bytes *= 50) read_all_back(&model, &rig, 1, 1, model.positions[1], bytes);
    uint64_t unpacked = sk_wal_unpacked_size(rig.wal, 0);
    rig_close(&rig);
    expect_whole(reopen(rig.disk, &model, &rig, PACKED_SEGMENT), model.count);
    assert_int_equal(sk_wal_unpacked_size(rig.wal, 0), unpacked);
    read_all_back(&model, &rig, 2, 1, model.positions[2], 100);
    end(&rig, &model);
}

static void a_packed_batch_is_written_again_with_later_records(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 2, PACKED_SEGMENT);
    put_alike(&model, &rig);
    for (int with_state = 0; with_state < 2; with_state++) {
        sim_disk_knobs(rig.disk)->write_error_ppm = 1000000;
        put_alike(&model, &rig);
        assert_true(sk_wal_is_failing(rig.wal));
        if (with_state) append_state(&model, &rig, 1, 2);
        put_alike(&model, &rig);
        sim_disk_knobs(rig.disk)->write_error_ppm = 0;
        sk_wal_try_again(rig.wal);
        rig_drain(&rig);
        assert_int_equal(rig.durable, model.count);
    }
    read_all_back(&model, &rig, 1, 1, model.positions[1], 1000);
    rig_close(&rig);
    expect_whole(reopen(rig.disk, &model, &rig, PACKED_SEGMENT), model.count);
    end(&rig, &model);
}

static void packing_does_not_put_snapshots_off(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 3, PACKED_SEGMENT);
    while (!sk_wal_pressed(rig.wal, 1)) put_alike(&model, &rig);
    assert_in_range(model.count * ALIKE_SIZE, rig.config.size_max / 2, rig.config.size_max);
    assert_false(sk_wal_is_behind(rig.wal));
    end(&rig, &model);
}

static void a_recycled_segment_forgets_what_packing_saved(void **state)
{
    rig rig;
    model model;
    open_new(&rig, &model, 4, PACKED_SEGMENT);
    for (int i = 0; i < 20; i++) put_alike(&model, &rig);
    rig.packs = false;
    for (int i = 0; i < 100; i++) {
        put(&model, &rig, 1, 1000);
        sk_wal_release(rig.wal, 1, model.released[1] = model.positions[1] - 1);
        if (i > 20) assert_int_equal(sk_wal_unpacked_size(rig.wal, 0), sk_wal_stats_of(rig.wal).size);
    }
    assert_true(sk_wal_stats_of(rig.wal).recycled);
    end(&rig, &model);
}

static bool is_valid_packed(sk_slice plain, uint64_t size, size_t cut)
{
    sk_buffer payload = {0}, body = {0};
    sk_lz77_pack(&payload, plain);
    payload.size -= cut;
    sk_wal_record_put(
        &body, SK_WAL_FILLER_SPACE,
        &(sk_record){(enum sk_record_kind)SK_WAL_RECORD_PACKED, size, .payload = sk_buffer_slice(&payload)});
    sk_wal_batch_header header = {.size = SK_WAL_BATCH_HEADER_SIZE + (uint32_t)body.size,
                                  .records = 1,
                                  .body = sk_crc32c(0, body.data, body.size)};
    bool valid = sk_wal_batch_body_valid(&header, 0, sk_buffer_slice(&body));
    sk_buffer_deinit(&payload);
    sk_buffer_deinit(&body);
    return valid;
}

static void a_malformed_packed_record_spoils_its_batch(void **state)
{
    static const uint8_t zeros[200];
    for (int kind = SK_RECORD_ENTRY; kind <= SK_WAL_RECORD_PACKED; kind++) {
        sk_buffer plain = {0};
        sk_wal_record_put(&plain, 1, &(sk_record){(enum sk_record_kind)kind, .payload = {zeros, sizeof zeros}});
        sk_slice all = sk_buffer_slice(&plain);
        assert_int_equal(is_valid_packed(all, all.size, 0), kind != SK_RECORD_STATE && kind != SK_WAL_RECORD_PACKED);
        assert_false(is_valid_packed(all, all.size + 1, 0));
        assert_false(is_valid_packed(all, all.size, 1));
        assert_false(is_valid_packed(sk_slice_make(all.data, all.size - 1), all.size - 1, 0));
        sk_buffer_deinit(&plain);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(durable_after_flush_and_not_before),
        cmocka_unit_test(group_commit),
        cmocka_unit_test(records_larger_than_a_segment),
        cmocka_unit_test(R20_nothing_is_durable_before_its_sync),
        cmocka_unit_test(R21_what_recovery_saw_is_synced_before_anybody_acts),
        cmocka_unit_test(freed_segments_become_the_next_ones),
        cmocka_unit_test(D07_recycled_bytes_are_neither_records_nor_a_tail),
        cmocka_unit_test(D25_spares_give_way),
        cmocka_unit_test(whole_passes_make_no_new_file),
        cmocka_unit_test(a_cut_while_segments_are_renamed_loses_nothing),
        cmocka_unit_test(released_segments_press_nobody),
        cmocka_unit_test(D21_segments_go_when_nobody_needs_them),
        cmocka_unit_test(D22_another_clusters_log_is_left_alone),
        cmocka_unit_test(a_newer_format_is_left_alone),
        cmocka_unit_test(boot_numbers_are_seen),
        cmocka_unit_test(entries_read_back),
        cmocka_unit_test(a_large_batch_is_replayed_in_few_reads),
        cmocka_unit_test(a_read_outlives_its_segment),
        cmocka_unit_test(D21_what_is_read_is_not_written_over),
        cmocka_unit_test(reads_verify),
        cmocka_unit_test(reads_skip_damage_before_their_entries),
        cmocka_unit_test(reads_of_a_shortened_file_bring_no_replaced_entry),
        cmocka_unit_test(released_entries_do_not_wait_for_a_full_disk),
        cmocka_unit_test(packed_entries_are_read_back_and_replayed),
        cmocka_unit_test(a_packed_batch_is_written_again_with_later_records),
        cmocka_unit_test(packing_does_not_put_snapshots_off),
        cmocka_unit_test(a_recycled_segment_forgets_what_packing_saved),
        cmocka_unit_test(a_malformed_packed_record_spoils_its_batch),
    };
    return cmocka_run_group_tests_name("wal", tests, NULL, NULL);
}
