#include "site/series/state/promql_source.h"

#include <math.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/words.h"
#include "promql/number.h"
#include "promql/promql.h"
#include "redis/keyspace/site_time.h"
#include "site/series/format/description.h"
#include "site/series/format/shown.h"
#include "site/series/format/value_unit.h"
#include "site/series/state/calibrated.h"
#include "site/series/state/candidates.h"
#include "site/series/state/flaws.h"
#include "site/series/state/meter_terms.h"
#include "site/series/state/presence.h"
#include "site/series/state/promql_labels.h"
#include "site/series/state/timeline.h"

enum { CANDIDATE_WORK = 2 * SK_SERIES_WORK_SAMPLES, SEEK_WORK = SK_SERIES_WORK_SAMPLES };

typedef struct held_space {
    sk_series_store store;
    sk_buffer name, prefix;
    uint64_t lookback_ms;
    bool for_sensors;
    sk_absence_records absences;
} held_space;

struct sk_series_source {
    sk_promql_source base; // first
    const sk_series_answer_rights *rights;
    held_space **spaces;
    size_t space_count;

    const sk_promql_guide *guides; // of the search, which goes through the spaces
    size_t guide_count, space;
    bool searching;
    sk_candidates candidates;
    sk_buffer labels, original;
    sk_promql_labels named;

    bool has_registry, shows_empty;
    sk_series_store registry;
    sk_promql_stored open;
    sk_series_absences absences; // without records until they are needed
    bool is_calibrated, is_limited;
    double low, high; // of that limit
    sk_calibration calibration;
    sk_buffer calibrated;
    sk_meter_terms meter;
    sk_promql_flaw flaws[SK_FLAWS_MAX];
    const sk_series *pinned;
    const sk_series_query *filter; // of the pinned series' samples, or NULL
    sk_buffer filtered;
    sk_flash_failures failures;
    sk_timeline timelines[SK_TRACKS]; // last, since they are large and need not be cleared
};

// ---- Searching ----

static void name_label(sk_promql_source *base, sk_slice label)
{
    sk_promql_labels_name(&((sk_series_source *)base)->named, label);
}

static void search(sk_promql_source *base, const sk_promql_guide *guides, size_t count)
{
    sk_series_source *self = (sk_series_source *)base;
    self->guides = guides;
    self->guide_count = count;
    self->space = 0;
    self->searching = false;
    sk_promql_labels_search(&self->named, guides, count);
}

static void describe(const sk_series *series, sk_promql_stored *out)
{
    if (!series->description.size) return;
    sk_description description = sk_description_of(series->description);
    out->hold_ms = sk_description_hold_ms(&description);
    out->has_range = sk_description_get(&description, SK_FIELD_VALID).size > 0;
    out->is_counter = sk_description_type(&description) == SK_QUANTITY_COUNTER;
    out->unit = sk_description_unit_code(sk_value_unit(&description));
}

// Replaces `labels` by those that a query sees. Returns the newest time; INT64_MIN: the series is not to be seen.
static int64_t show(sk_series_source *self, size_t index, sk_slice key, const sk_series *series, sk_buffer *labels)
{
    const held_space *space = self->spaces[index];
    int64_t newest = sk_timeline_newest(&space->store, key, series);
    if (newest == INT64_MIN && self->shows_empty) newest = 0;
    if (newest == INT64_MIN || (self->rights && !self->rights->may_read(self->rights, index, key, series->labels)))
        return INT64_MIN;
    sk_series_show(labels, sk_buffer_slice(&space->name), sk_buffer_slice(&space->prefix), key,
                   sk_promql_labels_of(&self->named, series));
    return newest;
}

// An uplink copies a gateway's series gw3/temp to all/gw3/temp, with its labels. Empty: it is no such copy.
static sk_slice find_original(sk_series_source *self, sk_slice key, const sk_series *copy)
{
    for (size_t i = 0; self->spaces[self->space]->prefix.size && i < self->space_count; i++) {
        sk_slice prefix = sk_buffer_slice(&self->spaces[i]->prefix);
        if (i == self->space || !prefix.size || !sk_text_begins(key, prefix)) continue;
        sk_slice rest = sk_text_after(key, prefix.size);
        sk_series series;
        if (sk_series_get(&self->spaces[i]->store, rest, &series) && sk_slice_equal(series.labels, copy->labels) &&
            show(self, i, rest, &series, &self->original) != INT64_MIN)
            return sk_buffer_slice(&self->original);
    }
    return (sk_slice){0};
}

static void present(sk_series_source *self, sk_slice key, const sk_series *series, sk_promql_found *out)
{
    const held_space *space = self->spaces[self->space];
    int64_t newest = show(self, self->space, key, series, &self->labels);
    if (newest == INT64_MIN) return;
    out->labels = sk_buffer_slice(&self->labels);
    out->original = find_original(self, key, series);
    out->newest = newest;
    out->stored = (sk_promql_stored){key, (uint32_t)self->space, .lookback_ms = (int64_t)space->lookback_ms,
                                     .hold_ms = SK_HOLD_OBSERVED, .for_sensors = space->for_sensors};
    describe(series, &out->stored);
    out->stored.has_range |= self->is_limited;
    sk_promql_labels_expand(&self->named, series, out);
}

static bool next(sk_promql_source *base, sk_promql_found *out, uint64_t *work)
{
    sk_series_source *self = (sk_series_source *)base;
    if (sk_promql_labels_next_word(&self->named, out)) {
        *work += CANDIDATE_WORK;
        return true;
    }
    if (self->space >= self->space_count) return false;
    const held_space *space = self->spaces[self->space];
    sk_candidates *found = &self->candidates;
    *out = (sk_promql_found){0};
    if (!self->searching)
        sk_candidates_begin(found, &space->store, sk_buffer_slice(&space->prefix), &self->named.devices, self->guides,
                            self->guide_count);
    self->searching = sk_candidates_step(found);
    if (found->is_found) present(self, found->key, &found->series, out);
    if (!self->searching) self->space++;
    *work += CANDIDATE_WORK + found->work * SK_SERIES_WORK_SAMPLES + out->labels.size / 4;
    found->work = 0;
    return true;
}

// ---- Reading ----

// The range is one of stored readings, so the latest calibration is taken back.
static void narrow_range(sk_calibration *calibration, double low, double high)
{
    sk_correction latest = sk_calibration_at(calibration, INT64_MAX - 1);
    double one = (low - latest.offset) / latest.scale, other = (high - latest.offset) / latest.scale;
    calibration->has_range = true;
    calibration->low = fmax(calibration->low, fmin(one, other));
    calibration->high = fmin(calibration->high, fmax(one, other));
}

// False: the open series has no such track.
static bool open_track(sk_series_source *self, enum sk_promql_track track)
{
    const sk_series_store *store = &self->spaces[self->open.store]->store;
    sk_series series, presence;
    if (self->pinned) series = *self->pinned;
    bool is_there = self->pinned || sk_series_get(store, self->open.key, &series);
    SK_ASSERT(is_there);
    if (track == SK_TRACK_VALUES) {
        sk_timeline_open(&self->timelines[track], store, self->open.key, &series);
        self->absences.records = NULL;
        self->is_calibrated = sk_calibration_read(series.description, &self->calibration) || self->is_limited;
        if (self->is_limited) narrow_range(&self->calibration, self->low, self->high);
        // Words and invalid readings are found by the extremes.
        if (!self->open.word && !self->is_calibrated) self->timelines[track].unused = self->open.unused;
        return true;
    }
    if (!self->has_registry || !sk_presence_find(&self->registry, series.labels, &presence)) return false;
    sk_timeline_open(&self->timelines[track], &self->registry, (sk_slice){0}, &presence);
    return true;
}

// Below level 6, only a hole tells that samples were given up.
static int64_t began_of(const sk_timeline *timeline)
{
    sk_description description = sk_description_of(timeline->series.description);
    int64_t began = sk_description_began(&description);
    if (began == INT64_MAX && timeline->resolutions.hole_count)
        began = (int64_t)timeline->resolutions.holes[0].window.from;
    return began == INT64_MAX ? 0 : began ? began : 1;
}

// A profile stores this reading whenever it cannot take what is fed in out of a device's `energy`.
static int64_t two_way_until(const sk_series_store *store, sk_slice key, sk_slice labels)
{
    static const char start[] = "energy{device=";
    const uint8_t *name = key.size ? memmem(key.data, key.size, start, strlen(start)) : NULL;
    sk_slice id;
    if (!name || !sk_labels_get(labels, sk_slice_text("device"), &id)) return 0;
    sk_buffer other = {0};
    sk_buffer_append(&other, key.data, (size_t)(name - key.data)); // the prefix of a copy
    sk_buffer_printf(&other, "device_counts_export{device=%.*s}", (int)id.size, (const char *)id.data);
    sk_series sign;
    bool has_sign = sk_series_get(store, sk_buffer_slice(&other), &sign) && sign.filled;
    sk_buffer_deinit(&other);
    return has_sign ? (int64_t)sign.newest.time : 0;
}

static bool open_series(sk_promql_source *base, const sk_promql_stored *series)
{
    sk_series_source *self = (sk_series_source *)base;
    self->open = *series;
    (void)open_track(self, SK_TRACK_VALUES);
    const sk_timeline *timeline = &self->timelines[SK_TRACK_VALUES];
    if (series->counts_steps) sk_meter_terms_read(timeline->series.description, &self->meter);
    base->meter = series->counts_steps ? &self->meter : NULL;
    base->kept_from = (int64_t)sk_timeline_kept_from(timeline);
    base->began = began_of(timeline);
    sk_description description = sk_description_of(timeline->series.description);
    base->relabelled = sk_description_relabelled(&description);
    sk_slice labels = timeline->series.labels;
    base->two_way_until =
        series->counts_steps ? two_way_until(&self->spaces[series->store]->store, series->key, labels) : 0;
    base->flaws = self->flaws;
    base->flaw_count = sk_series_flaws(&self->spaces[series->store]->absences, &timeline->series, self->flaws);
    base->now_ms = self->spaces[series->store]->absences.now_ms;
    bool may_hold_on = series->hold_ms == SK_HOLD_CHANGE || series->holds_on;
    return may_hold_on && sk_presence_ends_value(labels, series->hold_ms) && open_track(self, SK_TRACK_PRESENCE);
}

static enum sk_promql_read read_stored(sk_series_source *self, enum sk_promql_track track, int64_t time, bool back,
                                       bool may_pause, sk_promql_block *out, uint64_t *work, sk_buffer *why)
{
    sk_timeline *timeline = &self->timelines[track];
    sk_pieces pieces;
    enum sk_promql_read result = sk_timeline_read(timeline, time, back, may_pause, &pieces);
    *work += SEEK_WORK + timeline->work;
    timeline->work = 0;
    if (result == SK_PROMQL_READ) {
        *out = sk_pieces_block(&pieces);
    } else if (result == SK_PROMQL_READ_FAILED) {
        self->failures = timeline->failures;
        char room[SK_FLASH_ERROR_SIZE];
        sk_buffer_append_text(why, strchr(sk_timeline_error(timeline, room), ' ') + 1); // without its code
        (void)open_track(self, track); // a timeline that has failed stays so
    }
    return result;
}

// The block's last time (`back`: its first).
static int64_t edge_of(const sk_promql_block *block, bool back)
{
    if (block->buckets) return back ? block->buckets[0].first.time : block->buckets[block->count - 1].last.time;
    return block->samples[back ? 0 : block->count - 1].time;
}

// What does not pass is no reading.
static void filter_block(sk_series_source *self, sk_promql_block *block)
{
    size_t size = block->count * (block->buckets ? sizeof *block->buckets : sizeof *block->samples);
    void *copy = sk_buffer_reserve(&self->filtered, size);
    if (block->buckets) block->buckets = memcpy(copy, block->buckets, size);
    else block->samples = memcpy(copy, block->samples, size);
    for (sk_promql_sample *one = copy; !block->buckets && one < block->samples + block->count; one++) {
        if (!sk_query_passes(self->filter, (sk_sample){(uint64_t)one->time, one->value})) one->value = NAN;
    }
    for (sk_rollup *one = copy; block->buckets && one < block->buckets + block->count; one++) {
        if (sk_query_judge_bucket(self->filter, one) != SK_BUCKET_PASSES)
            *one = (sk_rollup){
                .nans = one->count + one->nans, .first = {one->first.time, NAN}, .last = {one->last.time, NAN}};
    }
}

static enum sk_promql_read read_block(sk_promql_source *base, enum sk_promql_track track, int64_t time, bool back,
                                      sk_promql_block *out, uint64_t *work, sk_buffer *why)
{
    sk_series_source *self = (sk_series_source *)base;
    enum sk_promql_read result = read_stored(self, track, time, back, !self->pinned, out, work, why);
    if (track != SK_TRACK_VALUES) return result;
    while (result == SK_PROMQL_READ && self->is_calibrated && out->count) {
        int64_t edge = edge_of(out, back);
        sk_calibrate_block(&self->calibration, &self->open, out, &self->calibrated);
        if (out->count && (back ? edge_of(out, back) <= time : edge_of(out, back) >= time)) break;
        // All its readings on that side were invalid. A pause would begin again at the first of them.
        out->count = 0;
        if (edge < INT64_MAX)
            result = read_stored(self, track, back ? edge - 1 : edge + 1, back, false, out, work, why);
    }
    if (result == SK_PROMQL_READ && self->filter && self->open.counts_steps && out->count) filter_block(self, out);
    if (result == SK_PROMQL_READ) sk_promql_labels_compare(&self->named, self->open.word, out);
    return result;
}

static sk_reception find_reception(sk_promql_source *base, int64_t time, double *scale)
{
    sk_series_source *self = (sk_series_source *)base;
    if (!self->absences.records)
        sk_series_absences_init(&self->absences, &self->spaces[self->open.store]->absences, self->open.key,
                                &self->timelines[SK_TRACK_VALUES].series, self->open.hold_ms);
    sk_reception reception = sk_series_reception(&self->absences, time);
    if (!self->open.counts_steps) return reception;
    // A step that ends on a date of the calibration was used before it.
    sk_correction correction = sk_calibration_at(&self->calibration, time);
    *scale = correction.scale;
    sk_reception_limit(&reception, correction.end);
    return reception;
}

static bool is_time_guessed(sk_promql_source *base, int64_t from, int64_t end)
{
    const sk_series_source *self = (sk_series_source *)base;
    sk_time_period period;
    for (size_t i = 0; i < self->space_count; i++) {
        if (sk_absence_guess_after(&self->spaces[i]->absences, from < 0 ? 0 : (uint64_t)from, &period) &&
            (int64_t)period.from_ms <= end)
            return true;
    }
    return false;
}

static int64_t next_jump(sk_promql_source *base, int64_t time)
{
    const sk_series_source *self = (sk_series_source *)base;
    int64_t next = sk_calibration_at(&self->calibration, time).end;
    sk_meter_terms terms;
    sk_meter_terms_read(self->timelines[SK_TRACK_VALUES].series.description, &terms);
    for (size_t i = 0; i < terms.exchange_count; i++) {
        if (terms.exchanges[i].time > time && terms.exchanges[i].time < next) next = terms.exchanges[i].time;
    }
    return next;
}

// ---- The source ----

sk_series_source *sk_series_source_open(void)
{
    sk_series_source *source = sk_alloc(sizeof *source);
    memset(source, 0, offsetof(sk_series_source, timelines));
    source->base = (sk_promql_source){.name = name_label,
                                      .search = search,
                                      .next = next,
                                      .open = open_series,
                                      .read = read_block,
                                      .reception = find_reception,
                                      .is_time_guessed = is_time_guessed,
                                      .next_jump = next_jump};
    return source;
}

void sk_series_source_add(sk_series_source *source, const sk_series_store *store, const sk_source_space *space)
{
    held_space *added = sk_alloc_zeroed(sizeof *added);
    added->store = *store;
    sk_series_store_hold(&added->store);
    added->absences = space->absences;
    sk_absence_records_hold(&added->absences);
    sk_buffer_append_slice(&added->name, space->name);
    sk_buffer_append_slice(&added->prefix, space->prefix);
    added->lookback_ms = space->lookback_ms ? space->lookback_ms : SK_PROMQL_LOOKBACK_MS;
    added->for_sensors = space->for_sensors;
    source->base.for_sensors |= space->for_sensors;
    source->spaces = sk_realloc(source->spaces, (source->space_count + 1) * sizeof(held_space *));
    source->spaces[source->space_count++] = added;
}

void sk_series_source_add_registry(sk_series_source *source, const sk_series_store *store)
{
    if (source->has_registry) return;
    source->has_registry = true;
    source->registry = *store;
    sk_series_store_hold(&source->registry);
}

void sk_series_source_take_devices(sk_series_source *source, sk_device_labels devices)
{
    source->named.devices = devices;
}

void sk_series_source_show_empty(sk_series_source *source, bool is_on)
{
    source->shows_empty = is_on;
}

void sk_series_source_limit(sk_series_source *source, double low, double high)
{
    source->is_limited = true;
    source->low = low;
    source->high = high;
}

sk_promql_source *sk_series_source_for(sk_series_source *source, const sk_series_answer_rights *rights)
{
    source->rights = rights;
    return &source->base;
}

sk_promql_stored sk_series_source_pin(sk_series_source *source, size_t store, sk_slice key, const sk_series *series,
                                      const sk_series_query *query)
{
    sk_promql_stored stored = {key, (uint32_t)store, .lookback_ms = (int64_t)source->spaces[store]->lookback_ms,
                               .for_sensors = true};
    describe(series, &stored);
    source->pinned = series;
    source->filter = query->by_value || query->time_count ? query : NULL;
    return stored;
}

sk_flash_failures sk_series_source_failures(const sk_series_source *source)
{
    return source->failures;
}

sk_slice sk_series_source_prefix(const sk_series_source *source, size_t store)
{
    return sk_buffer_slice(&source->spaces[store]->prefix);
}

const sk_absence_records *sk_series_source_records(const sk_series_source *source, size_t store)
{
    return &source->spaces[store]->absences;
}

size_t sk_series_source_memory(const sk_series_source *source)
{
    return sizeof *source;
}

void sk_series_source_close(sk_series_source *source)
{
    for (size_t i = 0; i < source->space_count; i++) {
        sk_series_store_release(&source->spaces[i]->store);
        sk_absence_records_release(&source->spaces[i]->absences);
        sk_buffer_deinit(&source->spaces[i]->name);
        sk_buffer_deinit(&source->spaces[i]->prefix);
        sk_free(source->spaces[i]);
    }
    if (source->has_registry) sk_series_store_release(&source->registry);
    sk_buffer_deinit(&source->labels);
    sk_buffer_deinit(&source->original);
    sk_buffer_deinit(&source->filtered);
    sk_buffer_deinit(&source->calibrated);
    sk_promql_labels_deinit(&source->named);
    sk_free(source->spaces);
    sk_free(source);
}
