// Buckets against a model that keeps every sample: through expiry, imports, deletions, damage, restarts and copies, and
// wherever the pages lie.
#include <math.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "site/series/state/timeline.h"
#include "test/support/twin_spaces.h"

#define STEP_MS   UINT64_C(20000)
#define FINE_MS   UINT64_C(120000)
#define COARSE_MS UINT64_C(1200000)
#define POLICY    "TS.DOWNSAMPLE SET m RAW 3h KEEP avg,max,last 2m 2d KEEP sum 20m forever"

enum { SLOTS = 60000, COARSE_SLOTS = COARSE_MS / STEP_MS };

// A sample may lie at each multiple of STEP_MS. Values are quarters, so sums are exact in any order.
typedef struct model {
    twins both;
    size_t front;
    double reading;
    bool has[SLOTS];
    double values[SLOTS];
    sk_timeline timeline;
} model;

static void settle(twins *both)
{
    for (int steps = 0; both->plain->ops->next_deadline(both->plain) <= both->context.clock_ms; steps++) {
        assert_true(steps < 10000);
        both->plain->ops->advance(both->plain, both->context.clock_ms);
        both->paged->ops->advance(both->paged, both->context.clock_ms);
        assert_int_equal(both->plain->ops->digest(both->plain), both->paged->ops->digest(both->paged));
    }
}

static model *open_model(uint64_t seed, uint8_t level)
{
    model *self = sk_alloc_zeroed(sizeof *self);
    open_twins(&self->both, seed);
    self->both.context.level = level;
    self->reading = 1000;
    return self;
}

static void close_model(model *self)
{
    close_twins(&self->both);
    sk_free(self);
}

static sk_resp_value parsed(const twins *both)
{
    sk_resp_value value;
    assert_int_equal(sk_resp_value_parse(sk_buffer_slice(&both->reply), &value, &(size_t){0}), 1);
    return value;
}

static const char *said(twins *both)
{
    *sk_buffer_reserve(&both->reply, 1) = 0;
    return (const char *)both->reply.data;
}

// A meter that restarts, dips and shows zeros.
static double next_value(model *self)
{
    sk_prng *prng = &self->both.prng;
    if (sk_prng_chance(prng, 1, 40)) return 0;
    if (sk_prng_chance(prng, 1, 500)) self->reading = 1;
    return self->reading += (double)sk_prng_below(prng, 12) / 4 - 0.25;
}

// Sends the slots from `first` on that the model has, downwards with a negative step. Returns how many were stored.
static int64_t send_slots(model *self, size_t first, size_t count, int step, bool is_history)
{
    sk_buffer batch = {0};
    uint64_t before = 0;
    sk_batch_begin(&batch, &(sk_batch_head){.is_history = is_history});
    for (size_t i = 0, slot = first; i < count; i++, slot += (size_t)step) {
        if (!self->has[slot]) continue;
        sk_batch_add(&batch, before, (sk_sample){slot * STEP_MS, self->values[slot]});
        before = slot * STEP_MS;
    }
    sk_buffer_clear(&self->both.command);
    sk_command_encode(&self->both.command, 3,
                      (sk_slice[]){sk_slice_text("TS.INGEST"), sk_slice_text("m"), sk_buffer_slice(&batch)});
    run_both(&self->both, false);
    sk_buffer_deinit(&batch);
    assert_int_equal(said(&self->both)[0], '*');
    return atoll(strchr(said(&self->both), ':') + 1);
}

static void fill_slots(model *self, size_t first, size_t count)
{
    for (size_t slot = first; slot < first + count; slot++) {
        self->has[slot] = true;
        self->values[slot] = next_value(self);
    }
}

static void append(model *self, size_t count)
{
    if (self->front + count > SLOTS) return;
    fill_slots(self, self->front, count);
    assert_int_equal(send_slots(self, self->front, count, 1, false), count);
    self->front += count;
}

// ---- Checks ----

static void open_timeline(model *self, sk_series_store *store)
{
    sk_series series;
    *store = sk_series_store_of(keyspace_of(self->both.paged));
    assert_true(sk_series_get(store, sk_slice_text("m"), &series));
    sk_timeline_open(&self->timeline, store, sk_slice_text("m"), &series);
}

// Calculated without rollup.c. `reading` is the last before the slots that was not zero; NaN: there was no sample.
typedef struct truth {
    size_t count;
    double sum, min, max, area, used, reading;
} truth;

static truth truth_of(const model *self, size_t from, size_t end, double reading)
{
    truth all = {.min = INFINITY, .max = -INFINITY, .reading = reading};
    for (size_t slot = from, before = 0; slot < end && slot < SLOTS; slot++) {
        double value = self->values[slot];
        if (!self->has[slot]) continue;
        if (all.count++) all.area += self->values[before] * (double)((slot - before) * STEP_MS);
        before = slot;
        all.sum += value;
        all.min = fmin(all.min, value);
        all.max = fmax(all.max, value);
        if (value != 0 && !isnan(all.reading))
            all.used += all.reading > 0 && value < 0.9 * all.reading ? value : value - all.reading;
        if (value != 0 || isnan(all.reading)) all.reading = value;
    }
    return all;
}

static void check_piece(const model *self, const sk_rollup *piece)
{
    size_t first = (size_t)piece->first.time / STEP_MS, last = (size_t)piece->last.time / STEP_MS;
    truth all = truth_of(self, first, last + 1, NAN);
    assert_true(self->has[first] && self->has[last] && !piece->missing);
    assert_true(piece->first.value == self->values[first] && piece->last.value == self->values[last]);
    assert_int_equal(piece->count, all.count);
    assert_true(piece->sum == all.sum && piece->min == all.min && piece->max == all.max && piece->area == all.area);
    assert_true(piece->rise + (piece->first.value == 0 ? piece->head.value : 0) == all.used);
}

// Every sample is in exactly one piece. Returns the number of buckets.
static size_t check_pieces(model *self, bool back)
{
    sk_series_store store;
    sk_pieces pieces;
    size_t samples = 0, buckets = 0;
    open_timeline(self, &store);
    for (int64_t time = back ? INT64_MAX : 0;;) {
        assert_int_equal(sk_timeline_read(&self->timeline, time, back, false, &pieces), SK_PROMQL_READ);
        if (!pieces.count) break;
        for (size_t i = 0; i < pieces.count; i++) {
            sk_rollup piece = sk_pieces_at(&pieces, back ? pieces.count - 1 - i : i);
            assert_true(back ? piece.last.time <= time : piece.first.time >= time);
            check_piece(self, &piece);
            samples += piece.count;
            buckets += pieces.bucket_ms > 0;
            time = back ? piece.first.time - 1 : piece.last.time + 1;
        }
    }
    assert_int_equal(samples, truth_of(self, 0, SLOTS, NAN).count);
    return buckets;
}

static double number_at(const sk_resp_value *row, size_t column)
{
    char text[40];
    sk_slice bytes = sk_resp_item(row, column)->text;
    snprintf(text, sizeof text, "%.*s", (int)bytes.size, (const char *)bytes.data);
    return atof(text);
}

static void check_totals(model *self, bool back)
{
    CALL(&self->both, "%s m - + AGGREGATION sum,max,increase %" PRIu64, back ? "TS.REVRANGE" : "TS.RANGE",
         3 * COARSE_MS);
    sk_resp_value rows = parsed(&self->both);
    size_t given = 0;
    truth meter = truth_of(self, 0, 1, NAN);
    for (size_t from = 0; from < SLOTS; from += 3 * COARSE_SLOTS) {
        truth all = truth_of(self, from, from + 3 * COARSE_SLOTS, NAN);
        bool has_begun = !isnan(meter.reading);
        meter = truth_of(self, from + 1, from + 3 * COARSE_SLOTS + 1, meter.reading); // the edge closes the window
        if (!all.count && !(meter.count && has_begun)) continue;
        const sk_resp_value *row = sk_resp_item(&rows, back ? rows.count - 1 - given : given);
        given++;
        assert_int_equal(sk_resp_item(row, 0)->integer, from * STEP_MS);
        assert_true(number_at(row, 1) == all.sum && (!all.count || number_at(row, 2) == all.max) &&
                    number_at(row, 3) == meter.used);
    }
    assert_int_equal(rows.count, given);
    sk_resp_value_deinit(&rows);
}

// Sealed or not, each closed bucket of the view is right.
static void check_view(model *self)
{
    size_t newest = self->front, given = 0;
    while (newest && !self->has[newest]) newest--;
    CALL(&self->both, "TS.RANGE m@sum:20m - +");
    sk_resp_value rows = parsed(&self->both);
    for (size_t from = 0; from + COARSE_SLOTS <= newest; from += COARSE_SLOTS) {
        truth all = truth_of(self, from, from + COARSE_SLOTS, NAN);
        if (!all.count) continue;
        assert_int_equal(sk_resp_item(sk_resp_item(&rows, given), 0)->integer, from * STEP_MS);
        assert_true(number_at(sk_resp_item(&rows, given++), 1) == all.sum);
    }
    sk_resp_value_deinit(&rows);
}

// ---- Changes ----

// In slots: the width of the piece that serves this one.
static size_t width_at(model *self, size_t slot)
{
    sk_series_store store;
    open_timeline(self, &store);
    const sk_resolutions *all = &self->timeline.resolutions;
    int level = sk_resolutions_at(all, slot * STEP_MS).level;
    return level == SK_LEVEL_RAW ? 1 : (size_t)(all->list[level].bucket_ms / STEP_MS);
}

// A bucket that the period cuts stays whole, unless all its samples are in the period.
static void delete_period(model *self, size_t from, size_t end)
{
    size_t kept[2][2];
    for (size_t side = 0; side < 2; side++) {
        size_t slot = side ? end - 1 : from, width = width_at(self, slot), first = slot - slot % width;
        bool stays = truth_of(self, first, from, NAN).count || truth_of(self, end, first + width, NAN).count;
        kept[side][0] = first;
        kept[side][1] = stays ? first + width : first;
    }
    CALL(&self->both, "TS.DEL m %" PRIu64 " %" PRIu64, from * STEP_MS, (end - 1) * STEP_MS);
    for (size_t slot = from; slot < end; slot++)
        self->has[slot] &= (slot >= kept[0][0] && slot < kept[0][1]) || (slot >= kept[1][0] && slot < kept[1][1]);
}

// Fills the gap around a slot in small batches, from either end, if it reaches an edge of a coarse bucket.
static void import_gap(model *self, size_t slot)
{
    size_t from = slot, end = slot;
    bool descends = sk_prng_chance(&self->both.prng, 1, 2);
    while (from && !self->has[from - 1]) from--;
    while (end < self->front && !self->has[end]) end++;
    if (self->has[slot] || end == self->front || end - from < COARSE_SLOTS) return;
    fill_slots(self, from, end - from);
    for (size_t sent = 0, count; sent < end - from; sent += count) {
        count = (size_t)sk_prng_between(&self->both.prng, 2, 50);
        if (count + 1 >= end - from - sent) count = end - from - sent;
        assert_int_equal(send_slots(self, descends ? end - 1 - sent : from + sent, count, descends ? -1 : 1, true),
                         count);
    }
}

static void dump_and_restore(model *self)
{
    twins *both = &self->both;
    CALL(both, "DUMP m");
    sk_resp_value payload = parsed(both);
    sk_slice argv[] = {sk_slice_text("RESTORE"), sk_slice_text("copy"), sk_slice_text("0"), payload.text};
    sk_buffer_clear(&both->command);
    sk_command_encode(&both->command, 4, argv);
    sk_resp_value_deinit(&payload);
    both->context.level = SK_LEVEL_4;
    run_both(both, false);
    assert_int_equal(said(both)[0], '-');
    both->context.level = SK_LEVEL_5;
    run_both(both, false);
    CALL(both, "RENAME copy m");
    assert_string_equal(said(both), "+OK\r\n");
}

static void one_change(model *self)
{
    twins *both = &self->both;
    sk_prng *prng = &both->prng;
    size_t age = (size_t)sk_prng_below(prng, UINT64_C(1) << sk_prng_between(prng, 6, 15));
    size_t slot = self->front > age + 1 ? self->front - 1 - age : 0, span = (size_t)sk_prng_between(prng, 1, 400);
    if (slot + span >= self->front) span = self->front - 1 - slot; // the newest sample stays
    switch (sk_prng_below(prng, 14)) {
    case 0:
        self->front += self->front + 400 < SLOTS ? (size_t)sk_prng_below(prng, 400) : 0;
        append(self, 1);
        break;
    case 1:
        if (span) delete_period(self, slot, slot + span);
        break;
    case 2:
    case 3:
        while (slot + 1 < self->front && self->has[slot]) slot++;
        import_gap(self, slot);
        break;
    case 4: send_slots(self, slot, span, 1, true); break; // an import that is repeated
    case 5: dump_and_restore(self); break;
    case 6: set_history(both, sk_prng_chance(prng, 1, 3) ? 0 : 1 << 30); break;
    case 7:
        if (slot + span + COARSE_SLOTS >= self->front) break;
        settle(both);
        CALL(both, "TS.DEL m %" PRIu64 " %" PRIu64 " %s", slot * STEP_MS, (slot + span) * STEP_MS,
             age % 2 ? "RAW" : "BUCKETS 2m");
        assert_int_equal(said(both)[0], ':');
        break;
    default: append(self, (size_t)sk_prng_between(prng, 1, UINT64_C(1) << sk_prng_below(prng, 12)));
    }
}

// ---- Tests ----

static void Y17_Y18_every_sample_is_in_one_piece(void **state)
{
    const char *wanted = getenv("SEEDS");
    uint64_t seeds = wanted ? strtoull(wanted, NULL, 10) : 4;
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        model *self = open_model(seed, SK_LEVEL_5);
        append(self, 3000);
        CALL(&self->both, POLICY);
        settle(&self->both);
        for (int i = 0; i < 400; i++) {
            one_change(self);
            if (sk_prng_chance(&self->both.prng, 1, 2)) page(&self->both, "m", 3);
            if (i % 100 == 99) restart(&self->both);
            if (i % 10 != 9) continue;
            check_pieces(self, i % 20 == 9); // also while buckets are stale
            check_totals(self, i % 20 == 9);
            settle(&self->both);
            check_view(self);
        }
        sk_series_store store;
        open_timeline(self, &store);
        assert_true(self->timeline.series.stored < self->front / 2 && self->timeline.resolutions.list[0].complete_from);
        assert_true(check_pieces(self, false) > 300 && self->both.reads > 100 && !self->both.flash.failures.count);
        close_model(self);
    }
}

static void a_coarser_resolution_is_made_from_the_finer_before_that_is_pruned(void **state)
{
    model *self = open_model(1, SK_LEVEL_5);
    CALL(&self->both, "TS.DOWNSAMPLE SET m RAW 3h KEEP avg 2m forever");
    for (int i = 0; i < 10; i++) append(self, 2000);
    CALL(&self->both, "TS.DOWNSAMPLE SET m KEEP sum 20m forever PRUNE");
    settle(&self->both);
    append(self, 100);
    check_view(self);
    assert_in_range(check_pieces(self, false), 320, 335);
    CALL(&self->both, "KEYS *");
    assert_string_equal(said(&self->both), "*2\r\n$1\r\nm\r\n$9\r\nm@sum:20m\r\n");
    close_model(self);
}

static void a_lost_page_fails_reads_until_it_is_given_up(void **state)
{
    model *self = open_model(1, SK_LEVEL_5);
    twins *both = &self->both;
    sk_buffer reply = {0};
    CALL(both, POLICY);
    for (int i = 0; i < 10; i++) append(self, 2000);
    settle(both);
    page(both, "m", 0);
    sk_series_store store;
    open_timeline(self, &store);
    const sk_tree *tree = &self->timeline.series.branch->tree[SK_SERIES_CHUNKS];
    sk_slice key;
    sk_value value;
    assert_true(sk_tree_at(tree, sk_chunks_entries(tree), &key, &value));
    sk_stub lost = sk_stub_of(key, &value);
    sk_extent times = sk_extent_in_ms(lost.extent);
    assert_true(sk_tree_remove(&both->runs, sk_slice_make(&lost.id, sizeof lost.id)));
    encode(both, "TS.RANGE m - + AGGREGATION sum 3600000");
    run_on(both, both->paged, true, &reply);
    assert_true(!memcmp(reply.data, "-DAMAGED", 8) && both->flash.failures.last == times.last);
    CALL(both, "TS.DEL m %" PRIu64 " %" PRIu64 " BUCKETS 2m", times.first, times.last);
    settle(both);
    check_pieces(self, false);
    check_totals(self, false);
    sk_buffer_deinit(&reply);
    close_model(self);
}

// The import leaves old raw samples, and behind them a time that only the tiers have.
static void Y19_tiers_become_buckets_and_keep_their_values(void **state)
{
    static const char *const names[] = {"m@avg:2m", "m@count:2m", "m@last:2m", "m@max:20m", "m@twa:20m"};
    for (int imports = 0; imports < 2; imports++) {
        model *self = open_model(1, SK_LEVEL_4);
        twins *both = &self->both;
        sk_buffer before[sizeof names / sizeof *names] = {0}, used = {0};
        CALL(both, "TS.DOWNSAMPLE SET m RAW 3h KEEP avg,count,last 2m forever KEEP max,twa 20m forever");
        self->front = 600;
        for (int i = 0; i < 10; i++) append(self, 3000);
        settle(both);
        if (imports) fill_slots(self, 0, 120), send_slots(self, 0, 120, 1, true), settle(both);
        for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
            page(both, names[i], 3);
            CALL(both, "TS.RANGE %s - +", names[i]);
            sk_buffer_set(&before[i], sk_buffer_slice(&both->reply));
        }
        CALL(both, "TS.RANGE m - + AGGREGATION increase,count 3600000");
        sk_buffer_set(&used, sk_buffer_slice(&both->reply));
        both->context.level = SK_LEVEL_5;
        CALL(both, "TS.DOWNSAMPLE SET other KEEP avg 1h 1y");
        for (int i = 0; i < 6; i++) {
            CALL(both, "SET step %d", i);
            restart(both);
        }
        CALL(both, "DBSIZE");
        assert_string_equal(said(both), ":7\r\n"); // it takes many steps
        settle(both);
        CALL(both, "DBSIZE");
        assert_string_equal(said(both), ":3\r\n");
        for (size_t i = 0; i < sizeof names / sizeof *names; i++) {
            CALL(both, "TS.RANGE %s - +", names[i]);
            assert_true(before[i].size > 5000 &&
                        sk_slice_equal(sk_buffer_slice(&before[i]), sk_buffer_slice(&both->reply)));
            sk_buffer_deinit(&before[i]);
        }
        CALL(both, "TS.RANGE m - + AGGREGATION increase,count 3600000");
        assert_true(imports || sk_slice_equal(sk_buffer_slice(&used), sk_buffer_slice(&both->reply)));
        CALL(both, "TS.RANGE m - + AGGREGATION count 9000000000000");
        sk_resp_value rows = parsed(both);
        assert_int_equal(number_at(sk_resp_item(&rows, 0), 1), truth_of(self, 0, SLOTS, NAN).count);
        sk_resp_value_deinit(&rows);
        CALL(both, "TS.RANGE m 12000000 12119999 AGGREGATION min 120000 NOTES");
        assert_string_equal(said(both), "*2\r\n*0\r\n*1\r\n*4\r\n$7\r\nmissing\r\n:12000000\r\n:12120000\r\n"
                                        "$41\r\ndownsampling did not keep the least value\r\n");
        sk_buffer_deinit(&used);
        close_model(self);
    }
}

static void means_weigh_by_time_and_leave_gaps_out(void **state)
{
    model *self = open_model(1, SK_LEVEL_5);
    twins *both = &self->both;
    CALL(both, "TS.CREATE k HOLD 100s");
    CALL(both, "TS.MADD k 0 0 k 50000 2000 k 60000 0 k 400000 10 k 410000 nan");
    CALL(both, "TS.RANGE k - + AGGREGATION mean,integral 100000");
    assert_string_equal(
        said(both),
        "*3\r\n*3\r\n:0\r\n+200\r\n+20000\r\n*3\r\n:100000\r\n+0\r\n+0\r\n*3\r\n:400000\r\n+10\r\n+100\r\n");
    CALL(both, "TS.REVRANGE k 0 399999 COUNT 1 AGGREGATION mean 100000 NOTES");
    assert_string_equal(said(both), "*2\r\n*1\r\n*2\r\n:100000\r\n+0\r\n*1\r\n*4\r\n$3\r\ngap\r\n:160000\r\n:400000\r\n"
                                    "$39\r\nno value is known for some of this time\r\n");
    CALL(both, "TS.CREATE door TYPE state LABELS device d");
    CALL(both, "TS.ADD door 0 1");
    CALL(both, "TS.ADD skein_presence{id=d} 100000 0");
    CALL(both, "TS.ADD skein_presence{id=d} 350000 1");
    for (int back = 0; back < 2; back++) {
        CALL(both, "%s door 0 399999 AGGREGATION integral 100000", back ? "TS.REVRANGE" : "TS.RANGE");
        assert_string_equal(said(both), back ? "*2\r\n*2\r\n:300000\r\n+50\r\n*2\r\n:0\r\n+100\r\n"
                                             : "*2\r\n*2\r\n:0\r\n+100\r\n*2\r\n:300000\r\n+50\r\n");
    }
    close_model(self);
}

// Any doubles come back bit for bit, and no damage to a page gets a rollup past the decoder that breaks an invariant.
static void pages_are_lossless_and_checked(void **state)
{
    static sk_bucket_page written, read;
    const double odd[] = {0, -0.0, INFINITY, -INFINITY, NAN, 1e300, 5e-324};
    sk_prng prng;
    sk_buffer bytes = {0};
    enum { TOTALS = SK_ROLLUP_SUM | SK_ROLLUP_MEAN | SK_ROLLUP_AREA };
    const unsigned unused[] = {
        TOTALS, SK_ROLLUP_RISE, TOTALS | SK_ROLLUP_RISE, SK_ROLLUP_MIN, SK_ROLLUP_MAX, SK_ROLLUP_AREA, ~0U};
    sk_prng_init(&prng, 1);
    for (int round = 0; round < 300; round++) {
        written.count = 0;
        bool is_steady = round % 3 == 0;
        for (int64_t from = 64000; from < 128000;
             from += 1000 * (int64_t)sk_prng_between(&prng, 1, round % 2 ? 1 : 9)) {
            sk_rollup *bucket = &written.buckets[written.count++];
            *bucket = (sk_rollup){0};
            for (int64_t time = from + (is_steady ? round - round % 30 : (int64_t)sk_prng_below(&prng, 1000));
                 time < from + 1000; time += is_steady ? 50 + 3 * round : (int64_t)sk_prng_between(&prng, 1, 400)) {
                double value = round % 4 < 2 && sk_prng_chance(&prng, 1, 20)
                                   ? odd[sk_prng_below(&prng, 7)]
                                   : (double)sk_prng_between(&prng, round % 4 >= 2, 999) / 10;
                sk_rollup_add(bucket, &(sk_promql_sample){time, value}, 1);
                if (round % 5 == 0 && time + 9 < from + 1000 && value > 80) sk_rollup_end_value(bucket, time + 9);
            }
            bucket->sum = sk_settled(bucket->sum), bucket->area = sk_settled(bucket->area),
            bucket->rise = sk_settled(bucket->rise);
        }
        sk_buffer_clear(&bytes);
        sk_bucket_page_encode(written.buckets, written.count, 1000, &bytes);
        assert_true(sk_bucket_page_decode(sk_buffer_slice(&bytes), 64000, 0, &read) && read.count == written.count);
        for (size_t i = 0; i < read.count; i++) {
            assert_memory_equal(&read.buckets[i], &written.buckets[i], offsetof(sk_rollup, missing));
            assert_int_equal(read.buckets[i].rise_is_guess, written.buckets[i].rise_is_guess);
        }
        for (size_t turn = 0; turn < sizeof unused / sizeof *unused; turn++) {
            assert_true(sk_bucket_page_decode(sk_buffer_slice(&bytes), 64000, unused[turn], &read));
            for (size_t i = 0; i < written.count; i++) {
                sk_rollup *got = &read.buckets[i], *whole = &written.buckets[i];
                if (unused[turn] & SK_ROLLUP_MIN) got->min = whole->min;
                if (unused[turn] & SK_ROLLUP_MAX) got->max = whole->max;
                if (unused[turn] & SK_ROLLUP_SUM) got->sum = whole->sum;
                if (unused[turn] & SK_ROLLUP_AREA) got->area = whole->area;
                if (unused[turn] & SK_ROLLUP_RISE)
                    got->rise = whole->rise, got->head = whole->head, got->tail = whole->tail;
                assert_memory_equal(got, whole, offsetof(sk_rollup, missing));
            }
        }
        for (int flips = 0; flips < 20; flips++) {
            bytes.data[sk_prng_below(&prng, bytes.size)] ^= (uint8_t)(1 << sk_prng_below(&prng, 8));
            sk_bucket_page_decode(sk_buffer_slice(&bytes), 0, flips % 2 ? ~0U : 0, &read);
            for (size_t i = 1; i < read.count; i++)
                assert_true(sk_rollup_is_valid(&read.buckets[i]) &&
                            read.buckets[i - 1].last.time < read.buckets[i].first.time);
        }
    }
    sk_buffer_deinit(&bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(Y17_Y18_every_sample_is_in_one_piece),
        cmocka_unit_test(a_coarser_resolution_is_made_from_the_finer_before_that_is_pruned),
        cmocka_unit_test(a_lost_page_fails_reads_until_it_is_given_up),
        cmocka_unit_test(Y19_tiers_become_buckets_and_keep_their_values),
        cmocka_unit_test(means_weigh_by_time_and_leave_gaps_out),
        cmocka_unit_test(pages_are_lossless_and_checked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
