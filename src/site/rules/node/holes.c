#include "site/rules/node/holes.h"

#include "base/numbers.h"
#include "site/rules/state/late_runs.h"

enum { RECALLED_MAX = 1024 }; // samples among which a new leader looks for holes

// The shortest makes room, even for a shorter one, since a backlog mostly follows the end of its hole closely.
static void add(sk_holes *self, uint64_t from, uint64_t end)
{
    if (from + SK_SERIES_OLD_MS >= end) return;
    size_t at = 0;
    for (size_t i = 1; i < self->count; i++) {
        if (self->list[i].to - self->list[i].from < self->list[at].to - self->list[at].from) at = i;
    }
    self->list[self->count < SK_HOLES_MAX ? self->count++ : at] = (sk_hole_span){from, .to = end - 1};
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
