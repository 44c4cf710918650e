#include "site/series/state/timeline.h"

#include "base/numbers.h"
#include "site/series/state/buckets.h"

_Static_assert(sizeof(sk_promql_sample) == sizeof(sk_sample) &&
                   offsetof(sk_promql_sample, value) == offsetof(sk_sample, value),
               "a reader's block is handed out as it is");

enum { SEEK_WORK = SK_SERIES_WORK_SAMPLES, BUCKET_WORK = 6 }; // in samples

void sk_timeline_open(sk_timeline *timeline, const sk_series_store *store, sk_slice key, const sk_series *series)
{
    timeline->series = *series;
    timeline->work = timeline->fetched = timeline->round = timeline->failures.count = 0;
    timeline->wanted = (sk_window){0, SK_TIME_END};
    timeline->only_ms = UINT64_MAX;
    timeline->unused = 0;
    timeline->block = (sk_pieces){0};
    timeline->tiers.count = timeline->page.count = 0;
    sk_resolutions *all = &timeline->resolutions;
    sk_resolutions_read(series->resolutions, all);
    if (store && (!all->count || all->migration)) sk_tier_reader_open(&timeline->tiers, store, key, series);
    if (timeline->tiers.count) sk_tier_reader_describe(&timeline->tiers, series, all);
    // Raw samples expire by whole buckets, so those of the bucket that has the horizon are still read.
    if (all->count) timeline->series.horizon = 0;
    else all->raw_from = series->horizon;
    timeline->series.filled = series->filled || (all->count && series->stored);
    sk_series_reader_init(&timeline->reader, &timeline->series);
}

// ---- Blocks ----

size_t sk_pieces_find(const sk_pieces *pieces, uint64_t time)
{
    return pieces->samples ? sk_samples_find((const sk_sample *)pieces->samples, pieces->count, time)
                           : sk_buckets_find(pieces->buckets, pieces->count, time);
}

static uint64_t begins(const sk_pieces *pieces, size_t index)
{
    return (uint64_t)(pieces->samples ? pieces->samples[index].time : pieces->buckets[index].first.time);
}

static uint64_t ends(const sk_pieces *pieces, size_t index)
{
    return (uint64_t)(pieces->samples ? pieces->samples[index].time : pieces->buckets[index].last.time);
}

// Keeps the pieces that reach into the window.
static void trim(sk_pieces *pieces, sk_window window)
{
    if (pieces->count && ends(pieces, pieces->count - 1) >= window.end) {
        size_t end = sk_pieces_find(pieces, window.end);
        pieces->count = end + (begins(pieces, end) < window.end);
    }
    size_t first = pieces->count && ends(pieces, 0) < window.from ? sk_pieces_find(pieces, window.from) : 0;
    pieces->count -= first;
    if (pieces->samples) pieces->samples += first;
    else if (pieces->buckets) pieces->buckets += first;
}

// Has it a piece on that side of the time?
static bool reaches(const sk_pieces *pieces, uint64_t time, bool back)
{
    return pieces->count && (back ? begins(pieces, 0) <= time : ends(pieces, pieces->count - 1) >= time);
}

// ---- One segment ----

// Once for each place, however many segments follow it: else runs that leave the cache before they are used would be
// asked for again for ever.
static bool may_ask(sk_timeline *timeline, sk_window window, bool back)
{
    uint64_t before = timeline->fetched;
    timeline->fetched = back ? window.end : window.from + 1;
    return timeline->fetched != before;
}

// As sk_series_fetch. `rest` is what is left of the segment.
static bool fetch(sk_timeline *timeline, const sk_resolution *resolution, sk_window rest, bool back, uint64_t ahead)
{
    const sk_branch *branch = timeline->series.branch;
    uint64_t from = rest.from, to = rest.end - 1;
    bool ask = timeline->asks, waits = false;
    sk_flash *flash = branch ? branch->flash : NULL;
    if (flash && !resolution && from < timeline->series.sealed_end)
        waits = sk_chunks_are_coming(branch, from, to, back, ahead, ask);
    if (flash && resolution && !timeline->tiers.count)
        waits =
            sk_chunks_are_coming(branch, sk_page_key(resolution, from), sk_page_key(resolution, to), back, ahead, ask);
    for (size_t i = 0; resolution && i < timeline->tiers.count; i++) {
        const sk_tier *tier = &timeline->tiers.tiers[i];
        if (tier->bucket_ms != resolution->bucket_ms ||
            !sk_chunks_are_coming(tier->series.branch, sk_round_down(from, tier->bucket_ms), to, back, ahead, ask))
            continue;
        flash = tier->series.branch->flash;
        waits = true;
    }
    return !waits || !flash->ops->pause(flash, &timeline->round);
}

static void load_samples(sk_timeline *timeline, sk_window rest, bool back)
{
    sk_series_reader *reader = &timeline->reader;
    sk_sample found;
    if (reader->series != &timeline->series) sk_series_reader_init(reader, &timeline->series);
    reader->wanted_from = rest.from;
    reader->wanted_to = rest.end - 1;
    if (timeline->series.filled &&
        (back ? sk_series_last_until(reader, rest.end - 1, &found) : sk_series_first_from(reader, rest.from, &found)))
        timeline->block = (sk_pieces){reader->count, .samples = (const sk_promql_sample *)reader->block};
}

// Who reads on behind a page's last sample mostly names a time of the same page, which need not be decoded again.
static uint64_t pass_page(const sk_bucket_page *page, uint64_t bucket_ms, uint64_t time)
{
    if (!page->count || page->bucket_ms != bucket_ms || time <= (uint64_t)page->buckets[page->count - 1].last.time)
        return time;
    uint64_t end = page->from + SK_PAGE_BUCKETS * bucket_ms;
    return time < end ? end : time;
}

static void load_buckets(sk_timeline *timeline, const sk_resolution *resolution, sk_window rest, bool back)
{
    sk_bucket_page *page = &timeline->page;
    const sk_flash *flash = timeline->series.branch->flash;
    uint64_t time = back ? rest.end - 1 : rest.from, limit = back ? rest.from : rest.end - 1;
    uint64_t failures = sk_flash_failure_count(flash);
    if (!back && !timeline->tiers.count) time = pass_page(page, resolution->bucket_ms, time);
    if (timeline->tiers.count)
        sk_tier_reader_load(&timeline->tiers, &timeline->reader, resolution->bucket_ms, time, limit, back, page);
    else sk_buckets_load(timeline->series.branch, resolution, time, limit, back, timeline->unused, page);
    if (flash && flash->failures.count != failures) timeline->reader.failures = flash->failures;
    timeline->work += page->count * BUCKET_WORK;
    timeline->block = (sk_pieces){page->count, .buckets = page->buckets, .bucket_ms = resolution->bucket_ms};
}

// Looks in `rest`, from its beginning or back from its end, and leaves what it finds in the timeline's block.
static enum sk_promql_read load(sk_timeline *timeline, sk_segment segment, sk_window rest, bool back, bool may_pause)
{
    const sk_resolution *resolution = segment.level == SK_LEVEL_RAW ? NULL : &timeline->resolutions.list[segment.level];
    timeline->block = (sk_pieces){0};
    if (timeline->only_ms != UINT64_MAX && timeline->only_ms != (resolution ? resolution->bucket_ms : 0))
        return SK_PROMQL_READ;
    uint64_t ahead = back ? 1 : resolution ? SK_PAGE_BUCKETS : SK_CHUNK_SAMPLES_MAX;
    if (may_pause && !fetch(timeline, resolution, rest, back, ahead)) return SK_PROMQL_READ_LATER;
    timeline->reader.failures.count = 0;
    if (resolution) load_buckets(timeline, resolution, rest, back);
    else load_samples(timeline, rest, back);
    timeline->work += SEEK_WORK + timeline->reader.work;
    timeline->reader.work = 0;
    trim(&timeline->block, segment.window);
    if (!timeline->reader.failures.count) return SK_PROMQL_READ;
    timeline->failures = timeline->reader.failures;
    timeline->block = (sk_pieces){0};
    timeline->reader.count = 0;
    return SK_PROMQL_READ_FAILED;
}

enum sk_promql_read sk_timeline_read(sk_timeline *timeline, int64_t time, bool back, bool may_pause, sk_pieces *out)
{
    sk_window rest = timeline->wanted;
    if (back) rest.end = time < 0 ? 0 : sk_min(rest.end, (uint64_t)time + 1);
    else if (time > 0 && (uint64_t)time > rest.from) rest.from = (uint64_t)time;
    uint64_t place = back ? rest.end - 1 : rest.from;
    bool is_found = !sk_window_is_empty(rest) && reaches(&timeline->block, place, false) &&
                    reaches(&timeline->block, place, true) &&
                    (timeline->only_ms == UINT64_MAX || timeline->only_ms == timeline->block.bucket_ms);
    if (!is_found && may_pause) timeline->asks = may_ask(timeline, rest, back);
    while (!is_found && !sk_window_is_empty(rest)) {
        sk_segment segment = sk_resolutions_at(&timeline->resolutions, back ? rest.end - 1 : rest.from);
        sk_window part = sk_window_overlap(segment.window, rest);
        if (back) rest.end = part.from;
        else rest.from = part.end;
        if (segment.level == (int)timeline->resolutions.count) continue;
        enum sk_promql_read result = load(timeline, segment, part, back, may_pause);
        if (result != SK_PROMQL_READ) {
            *out = (sk_pieces){0};
            return result;
        }
        is_found = reaches(&timeline->block, place, back);
    }
    *out = is_found ? timeline->block : (sk_pieces){0};
    trim(out, timeline->wanted);
    if (!reaches(out, place, back)) *out = (sk_pieces){0};
    return SK_PROMQL_READ;
}

bool sk_timeline_fetch(sk_timeline *timeline, sk_window window, bool back, uint64_t samples)
{
    const sk_resolutions *all = &timeline->resolutions;
    timeline->asks = may_ask(timeline, window, back);
    while (!sk_window_is_empty(window)) {
        sk_segment segment = sk_resolutions_at(all, back ? window.end - 1 : window.from);
        sk_window part = sk_window_overlap(segment.window, window);
        if (segment.level == SK_LEVEL_RAW) return fetch(timeline, NULL, part, back, samples);
        if (segment.level < (int)all->count &&
            !fetch(timeline, &all->list[segment.level], part, back, 1 + samples / BUCKET_WORK))
            return false;
        if (back) window.end = part.from;
        else window.from = part.end;
    }
    return true;
}

const char *sk_timeline_error(const sk_timeline *timeline, char room[SK_FLASH_ERROR_SIZE])
{
    return timeline->failures.count ? sk_flash_error(&timeline->failures, room) : NULL;
}

uint64_t sk_timeline_kept_from(const sk_timeline *timeline)
{
    const sk_resolutions *all = &timeline->resolutions;
    uint64_t from = sk_min(all->raw_from, SK_TIME_MAX);
    for (size_t i = 0; i < all->count; i++) from = sk_min(from, all->list[i].complete_from);
    return from;
}

int64_t sk_timeline_newest(const sk_series_store *store, sk_slice key, const sk_series *series)
{
    sk_tier_reader tiers;
    sk_resolutions all;
    sk_resolutions_read(series->resolutions, &all);
    if (series->filled && !all.hole_count) return (int64_t)series->newest.time;
    sk_tier_reader_open(&tiers, store, key, series);
    uint64_t end = sk_tier_reader_end(&tiers);
    for (const sk_resolution *one = all.list; one < all.list + all.count; one++) {
        uint64_t own = sk_min(sk_buckets_end(series->branch, one), SK_TIME_END);
        if (own > end) end = own;
    }
    if ((all.count || tiers.count) && series->stored && series->newest.time >= end) end = series->newest.time + 1;
    return end ? (int64_t)(end - 1) : INT64_MIN;
}
