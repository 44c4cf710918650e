#include "site/series/state/sealing.h"

#include "base/alloc.h"
#include "base/assert.h"
#include "base/numbers.h"
#include "site/series/state/known_time.h"
#include "site/series/state/retention.h"
#include "site/series/state/timeline.h"

enum { READ_WORK = SK_SERIES_WORK_SAMPLES, BUCKET_WORK = 16 }; // in samples; these decide outcomes

uint64_t sk_downsampled_front(const sk_series *series, const sk_resolutions *resolutions)
{
    return series->stored && series->newest.time > resolutions->raw_from ? series->newest.time : resolutions->raw_from;
}

static uint64_t front_of(const sk_downsampled *self)
{
    return sk_downsampled_front(self->series, &self->resolutions);
}

void sk_downsampled_note(sk_downsampled *self, size_t index, sk_window changed)
{
    sk_resolutions *all = &self->resolutions;
    for (sk_resolution *one = all->list + index; one < all->list + all->count; one++)
        sk_resolution_make_stale(one, changed.from, sk_min(changed.end, sk_round_down(front_of(self), one->bucket_ms)));
}

// ---- Calculating ----

// Too large for the stack of a long run.
typedef struct calculation {
    sk_resolution *resolution;
    uint64_t work; // which, unlike the timeline's, does not depend on where chunks lie
    sk_timeline timeline;
    sk_bucket_editor editor;
    sk_known_time known;
} calculation;

// What is made of migrated buckets may lack a field that the bucket of 0.4.0 in its place has.
static void store_part(calculation *job)
{
    sk_rollup *part = &job->resolution->part, old;
    uint64_t time = (uint64_t)part->first.time;
    if (sk_rollup_is_empty(part)) return;
    if (!part->missing || (sk_bucket_editor_get(&job->editor, time, &old) && sk_rollup_is_empty(&old)))
        sk_bucket_editor_put(&job->editor, time, part);
    *part = (sk_rollup){0};
    job->work += BUCKET_WORK;
}

// Goes on at a time before which there is nothing more to add.
static void advance_to(calculation *job, uint64_t time)
{
    sk_resolution *one = job->resolution;
    if (time / one->bucket_ms != (uint64_t)one->part.first.time / one->bucket_ms) store_part(job);
    one->reached = time;
    one->stale.from = sk_round_down(time, one->bucket_ms);
}

static void add_pieces(calculation *job, const sk_pieces *pieces)
{
    sk_resolution *one = job->resolution;
    for (size_t at = 0, end; at < pieces->count; at = end) {
        uint64_t time = (uint64_t)(pieces->samples ? pieces->samples[at].time : pieces->buckets[at].first.time);
        advance_to(job, time);
        if ((uint64_t)one->part.last.time >= time) one->part = (sk_rollup){0}; // only in a payload that was made up
        end = pieces->samples ? sk_pieces_find(pieces, one->stale.from + one->bucket_ms) : at + 1;
        if (pieces->samples) sk_known_time_add(&job->known, &one->part, pieces->samples + at, end - at);
        else sk_known_time_merge(&job->known, &one->part, &pieces->buckets[at]);
    }
    advance_to(job, (uint64_t)sk_pieces_at(pieces, pieces->count - 1).last.time + 1);
    job->work += pieces->count * (pieces->samples ? 1 : BUCKET_WORK);
}

// On a space's only holder, the buckets around a run that cannot be read stay as they are.
static void read_on(calculation *job, sk_window window)
{
    sk_resolution *one = job->resolution;
    sk_pieces pieces;
    job->timeline.wanted = window;
    if (sk_timeline_read(&job->timeline, (int64_t)window.from, false, false, &pieces) != SK_PROMQL_READ) {
        uint64_t last = job->timeline.failures.last > window.from ? job->timeline.failures.last : window.from;
        one->part = (sk_rollup){0};
        advance_to(job, sk_min(sk_round_up(last + 1, one->bucket_ms), SK_TIME_END));
    } else if (pieces.count) {
        add_pieces(job, &pieces);
    } else {
        advance_to(job, window.end);
    }
}

static void calculate(sk_downsampled *self, calculation *job, int level, uint64_t budget)
{
    sk_resolution *one = job->resolution = &self->resolutions.list[level];
    uint64_t end = sk_min(one->stale.end, sk_round_down(front_of(self), one->bucket_ms));
    sk_bucket_editor_init(&job->editor, self->keyspace, self->branch, one);
    if (one->reached < one->complete_from) {
        one->part = (sk_rollup){0};
        advance_to(job, one->complete_from);
    }
    for (; one->reached < end && job->work < budget; job->work += READ_WORK) {
        sk_segment segment = sk_resolutions_at(&self->resolutions, one->reached);
        sk_window window = {one->reached, sk_min(segment.window.end, end)};
        if (segment.level < level) read_on(job, window);
        else advance_to(job, window.end); // these are sealed
    }
    sk_bucket_editor_flush(&job->editor);
    if (one->reached < end) return;
    one->stale = (sk_window){0};
    one->reached = 0;
    one->part = (sk_rollup){0};
}

uint64_t sk_downsampled_calculate(sk_downsampled *self, uint64_t budget)
{
    sk_resolutions *all = &self->resolutions;
    if (all->migration || sk_downsampled_is_calculated(all)) return 0;
    calculation *job = sk_alloc(sizeof *job);
    job->work = 0;
    sk_known_time_init(&job->known, self->keyspace, self->key, self->series);
    sk_timeline_open(&job->timeline, NULL, (sk_slice){0}, self->series);
    job->timeline.resolutions = *all;
    for (size_t i = 0; i < all->count; i++) {
        if (!sk_window_is_empty(all->list[i].stale)) calculate(self, job, (int)i, budget);
    }
    uint64_t work = job->work;
    sk_free(job);
    return work;
}

// ---- Expiry ----

// The rules of retention.h apply to buckets as they do to samples.
static sk_series as_series(const sk_resolution *one, uint64_t front)
{
    return (sk_series){.settings.retention_ms = one->retention_ms,
                       .horizon = one->horizon,
                       .newest.time = front,
                       .stored = 1,
                       .spared_ms = one->spared_ms,
                       .spared_until = one->spared_until};
}

void sk_downsampled_expire(sk_downsampled *self, size_t index, uint64_t wall_ms, bool spares)
{
    sk_resolution *one = &self->resolutions.list[index];
    if (!one->retention_ms) return;
    sk_series series = as_series(one, front_of(self));
    (void)sk_retention_recover(&series, wall_ms);
    uint64_t horizon = sk_retention_horizon(&series, sk_round_down(series.newest.time, one->bucket_ms),
                                            sk_round_down(wall_ms, one->bucket_ms));
    if (horizon > series.horizon && spares) sk_retention_spare(&series, horizon, wall_ms);
    one->spared_ms = horizon > series.horizon && !spares ? 0 : series.spared_ms;
    one->spared_until = one->spared_ms ? sk_min(series.spared_until, SK_TIME_MAX) : 0;
    one->horizon = horizon;
}

// Up to where the data of a level may expire (R3). A resolution stays while it stands in for finer data that has not.
static uint64_t expiry_limit(const sk_series *series, const sk_resolutions *all, int level)
{
    size_t coarser = level == SK_LEVEL_RAW ? 0 : (size_t)level + 1;
    uint64_t limit = sk_min(sk_downsampled_front(series, all), sk_resolutions_stale_from(all, coarser));
    for (const sk_hole *hole = all->holes; level != SK_LEVEL_RAW && hole < all->holes + all->hole_count; hole++) {
        if (hole->bucket_ms == all->list[level].bucket_ms) limit = sk_min(limit, hole->window.from);
    }
    return sk_round_down(limit, sk_resolutions_widest_ms(all));
}

// True: it has moved.
static bool move_edge(sk_downsampled *self, int level, uint64_t *edge, uint64_t kept)
{
    kept = sk_round_down(kept, sk_resolutions_widest_ms(&self->resolutions));
    if (kept > *edge) kept = sk_min(kept, expiry_limit(self->series, &self->resolutions, level));
    if (kept <= *edge) return false;
    *edge = kept;
    return true;
}

static void remove_resolution(sk_downsampled *self, size_t index)
{
    sk_bucket_editor editor;
    sk_bucket_editor_init(&editor, self->keyspace, self->branch, &self->resolutions.list[index]);
    sk_bucket_editor_remove(&editor, (sk_window){0, SK_TIME_END});
    sk_bucket_editor_flush(&editor);
    sk_resolutions_remove(&self->resolutions, index);
}

// The first segment from *time on that a level serves. False: there is none before `end`.
static bool next_served(const sk_resolutions *all, int level, uint64_t *time, uint64_t end, sk_window *out)
{
    while (*time < end) {
        sk_segment segment = sk_resolutions_at(all, *time);
        *out = sk_window_overlap(segment.window, (sk_window){*time, end});
        *time = out->end;
        if (segment.level == level) return true;
    }
    return false;
}

bool sk_downsampled_settle(sk_downsampled *self, bool was_due)
{
    sk_resolutions *all = &self->resolutions;
    if (all->migration) return true;
    bool moved = move_edge(self, SK_LEVEL_RAW, &all->raw_from, sk_retention_kept(self->series)), has_more = false;
    for (size_t i = 0; i < all->count; i++) {
        sk_resolution *one = &all->list[i];
        uint64_t kept = one->is_pruned ? SK_TIME_MAX : sk_minus(one->horizon, one->spared_ms);
        moved |= move_edge(self, (int)i, &one->complete_from, kept);
    }
    if (moved) sk_resolutions_align(all);
    for (size_t i = all->count; (moved || was_due) && i--;) {
        sk_resolution *one = &all->list[i];
        bool is_widest = i + 1 == all->count;
        if (one->is_pruned && (is_widest || !next_served(all, (int)i, &(uint64_t){0}, SK_TIME_END, &(sk_window){0})))
            remove_resolution(self, i);
        else if (one->complete_from) has_more |= sk_buckets_free(self->keyspace, self->branch, one, one->complete_from);
    }
    return has_more || !sk_downsampled_is_calculated(all);
}

void sk_downsampled_prune(sk_downsampled *self, size_t index)
{
    self->resolutions.list[index].views = 0;
    self->resolutions.list[index].is_pruned = true;
    if (index + 1 == self->resolutions.count && !self->resolutions.migration) remove_resolution(self, index);
}

uint64_t sk_downsampled_drop_horizon(const sk_series *series, const sk_resolutions *all, size_t *index)
{
    for (*index = 0; !all->migration && *index < all->count; ++*index) {
        uint64_t second = sk_buckets_second_run(series->branch, &all->list[*index]);
        uint64_t horizon = sk_round_up(second, sk_resolutions_widest_ms(all));
        if (second && horizon <= expiry_limit(series, all, (int)*index)) return horizon;
    }
    return 0;
}

// ---- Deleting ----

// Of a bucket that the window cuts. Returns 1 if it was served, and has gone.
static uint64_t delete_cut(sk_downsampled *self, sk_bucket_editor *editor, int level, uint64_t time, sk_window window)
{
    sk_rollup bucket;
    int server = sk_resolutions_at(&self->resolutions, time).level;
    if (!sk_bucket_editor_get(editor, time, &bucket) || sk_rollup_is_empty(&bucket)) return 0;
    bool is_covered = (uint64_t)bucket.first.time >= window.from && (uint64_t)bucket.last.time < window.end;
    if (is_covered || server < level) sk_bucket_editor_put(editor, time, &(sk_rollup){0});
    return is_covered && server == level;
}

uint64_t sk_downsampled_delete(sk_downsampled *self, sk_window window)
{
    sk_resolutions *all = &self->resolutions;
    sk_bucket_editor editor;
    uint64_t count = 0;
    for (int level = 0; level < (int)all->count; level++) {
        const sk_resolution *one = &all->list[level];
        sk_window whole = {sk_round_up(window.from, one->bucket_ms),
                           window.end == SK_TIME_END ? window.end : sk_round_down(window.end, one->bucket_ms)};
        sk_window served;
        sk_bucket_editor_init(&editor, self->keyspace, self->branch, one);
        for (uint64_t time = whole.from; next_served(all, level, &time, whole.end, &served);)
            count += sk_bucket_editor_remove(&editor, served);
        sk_bucket_editor_remove(&editor, whole);
        if (window.from != whole.from) count += delete_cut(self, &editor, level, window.from, window);
        if (window.end != whole.end) count += delete_cut(self, &editor, level, window.end - 1, window);
        sk_bucket_editor_flush(&editor);
    }
    sk_downsampled_note(self, 0, window);
    return count;
}

void sk_downsampled_unseal_future(sk_downsampled *self, sk_window window, uint64_t wall_ms)
{
    sk_resolutions *all = &self->resolutions;
    uint64_t edge = sk_round_up(window.from, sk_resolutions_widest_ms(all));
    if (all->migration || all->raw_from <= wall_ms || all->raw_from <= edge || all->raw_from > window.end) return;
    all->raw_from = edge;
    for (sk_resolution *one = all->list; one < all->list + all->count; one++) {
        if (one->complete_from <= window.end) one->complete_from = sk_min(one->complete_from, edge);
    }
}

// Of the resolutions from that index on, the finest that has the whole window takes it over, or else the longest.
static void leave_to_coarser(sk_downsampled *self, size_t index, sk_window window)
{
    sk_resolutions *all = &self->resolutions;
    const sk_resolution *best = NULL;
    SK_ASSERT(sk_downsampled_is_calculated(all));
    for (const sk_resolution *one = all->list + index; one < all->list + all->count; one++) {
        if (!best || (best->complete_from > window.from && one->complete_from < best->complete_from)) best = one;
    }
    if (best) window = sk_window_overlap(window, (sk_window){best->complete_from, SK_TIME_END});
    if (best && !sk_window_is_empty(window))
        sk_resolutions_add_hole(all, (sk_hole){window, best->bucket_ms}, front_of(self));
}

// From the beginning of the first segment in the window that a level serves to the end of the last.
static sk_window served_within(const sk_resolutions *all, int level, sk_window window)
{
    sk_window hull = {0}, served;
    for (uint64_t time = window.from; next_served(all, level, &time, window.end, &served);)
        hull = (sk_window){hull.end ? hull.from : served.from, served.end};
    return hull;
}

void sk_downsampled_give_up_samples(sk_downsampled *self, sk_window window)
{
    leave_to_coarser(self, 0, served_within(&self->resolutions, SK_LEVEL_RAW, window));
}

uint64_t sk_downsampled_give_up_buckets(sk_downsampled *self, sk_resolution *one, sk_window window)
{
    sk_bucket_editor editor;
    size_t index = (size_t)(one - self->resolutions.list);
    window = (sk_window){sk_round_down(window.from, one->bucket_ms),
                         sk_min(sk_round_up(window.end, one->bucket_ms), SK_TIME_END)};
    leave_to_coarser(self, index + 1, served_within(&self->resolutions, (int)index, window));
    sk_bucket_editor_init(&editor, self->keyspace, self->branch, one);
    uint64_t count = sk_bucket_editor_remove(&editor, window);
    sk_bucket_editor_flush(&editor);
    sk_resolution_make_stale(one, window.from, window.end);
    return count;
}
