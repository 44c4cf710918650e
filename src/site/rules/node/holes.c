#include "site/rules/node/holes.h"

#include "base/numbers.h"
#include "site/rules/state/late_runs.h"
#include "site/rules/state/track.h"
#include "wire/codec.h"

enum { RECALLED_MAX = 1024 }; // samples among which a new leader looks for holes

static bool matters_less(sk_hole_span one, sk_hole_span other)
{
    if (!one.samples != !other.samples) return !one.samples;
    return one.to - one.from < other.to - other.from;
}

// The shortest empty hole makes room, even for a shorter one, since a backlog mostly comes soon after its hole.
static void put(sk_holes *self, sk_hole_span hole)
{
    size_t at = 0;
    for (size_t i = 1; i < self->count; i++) {
        if (matters_less(self->list[i], self->list[at])) at = i;
    }
    self->list[self->count < SK_HOLES_MAX ? self->count++ : at] = hole;
}

static void add(sk_holes *self, uint64_t from, uint64_t end)
{
    if (from + SK_SERIES_OLD_MS < end) put(self, (sk_hole_span){from, .to = end - 1});
}

// Adds the hole before each sample from `from` to `to`. Returns 1 + the time of the last, or `from` if there is none.
static uint64_t scan(sk_holes *self, sk_series_reader *reader, uint64_t from, uint64_t to)
{
    const sk_sample *run;
    for (size_t count; from <= to && (count = sk_series_read(reader, from, to, &run));) {
        for (size_t i = 0; i < count; from = run[i++].time + 1) add(self, from, run[i].time);
    }
    return from;
}

static uint64_t recalled_from(sk_series_reader *reader, uint64_t oldest, uint64_t time)
{
    sk_sample sample;
    for (size_t i = 0; i < RECALLED_MAX; i++, time = sample.time - 1) {
        if (!sk_series_last_until(reader, time, &sample) || sample.time <= oldest) return oldest;
    }
    return time + 2;
}

static sk_hole_span samples_in(sk_series_reader *reader, sk_hole_span hole)
{
    sk_hole_span found = {0};
    const sk_sample *run;
    for (size_t count; hole.from <= hole.to && (count = sk_series_read(reader, hole.from, hole.to, &run));) {
        found = (sk_hole_span){found.samples ? found.from : run[0].time, run[count - 1].time, found.samples + count};
        hole.from = found.to + 1;
    }
    return found;
}

size_t sk_holes_follow(sk_holes *self, const sk_series *series, uint64_t wall_ms, sk_hole_span filled[SK_HOLES_MAX],
                       uint64_t *work)
{
    uint64_t oldest = sk_minus(wall_ms, SK_LATE_MAX_MS);
    sk_hole_span closed[SK_HOLES_MAX];
    sk_series_reader reader;
    size_t count = 0, kept = 0;
    sk_series_reader_init(&reader, series);
    for (size_t i = 0; i < self->count; i++) {
        sk_hole_span hole = self->list[i];
        if (hole.to < oldest) continue;
        if (hole.from < oldest) hole.from = oldest;
        sk_hole_span found = samples_in(&reader, hole);
        // A merge brings its chunks in any order, so the run waits until a look finds no more of it.
        if (found.samples && found.samples == hole.samples) {
            closed[count] = hole;
            filled[count++] = found;
        } else {
            self->list[kept++] = (sk_hole_span){hole.from, hole.to, found.samples};
        }
    }
    self->count = kept;
    for (size_t i = 0; i < count; i++) add(self, scan(self, &reader, closed[i].from, closed[i].to), closed[i].to + 1);
    if (!self->seen) self->seen = recalled_from(&reader, oldest, wall_ms);
    self->seen = scan(self, &reader, self->seen > oldest ? self->seen : oldest, wall_ms);
    *work += reader.work / SK_SERIES_WORK_SAMPLES;
    return count;
}

// ---- From one leader to the next ----

sk_slice sk_holes_encode(const sk_holes *self, uint8_t room[SK_HOLES_SIZE_MAX])
{
    uint8_t *end = room;
    for (size_t i = 0; i < self->count; i++) end = sk_put_u64(sk_put_u64(end, self->list[i].from), self->list[i].to);
    return sk_slice_make(room, (size_t)(end - room));
}

// The reopened hole absorbs the holes that overlap it.
static void reopen(sk_holes *self, sk_series_reader *reader, sk_hole_span hole)
{
    size_t kept = 0;
    if (hole.from > hole.to) return;
    for (size_t i = 0; i < self->count; i++) {
        sk_hole_span other = self->list[i];
        if (other.to < hole.from || other.from > hole.to) self->list[kept++] = other;
        else hole = (sk_hole_span){sk_min(hole.from, other.from), .to = sk_rule_later(hole.to, other.to)};
    }
    self->count = kept;
    hole.samples = samples_in(reader, hole).samples;
    put(self, hole);
}

void sk_holes_resume(sk_holes *self, const sk_series *series, sk_slice stored, uint64_t from, uint64_t *work)
{
    sk_series_reader reader;
    sk_series_reader_init(&reader, series);
    for (sk_reader bytes = sk_reader_make(stored); sk_reader_left(&bytes) >= 2 * sizeof(uint64_t);) {
        sk_hole_span hole = {.from = sk_read_u64(&bytes)};
        hole.to = sk_read_u64(&bytes);
        reopen(self, &reader, hole);
    }
    if (from < self->seen) reopen(self, &reader, (sk_hole_span){from, .to = self->seen - 1});
    *work += reader.work / SK_SERIES_WORK_SAMPLES;
}
