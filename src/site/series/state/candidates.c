#include "site/series/state/candidates.h"

#include "base/words.h"
#include "site/series/format/shown.h"
#include "site/series/state/promql_labels.h"

// A longer list of values is not weighed against the other guides, since the weighing cannot pause.
enum { WEIGHED_VALUES_MAX = 256 };

// ---- Choosing the guides ----

static bool can_guide(const sk_promql_guide *guide)
{
    for (size_t i = 0; i < guide->count; i++) {
        if (!sk_shown_is_verbatim(guide->values[i])) return false;
    }
    return sk_shown_is_verbatim(guide->name) && !sk_slice_equal(guide->name, SK_SPACE_LABEL) &&
           !sk_promql_label_is_described(guide->name);
}

static bool is_of_devices(const sk_candidates *self, const sk_promql_guide *guide)
{
    return !sk_device_labels_are_empty(self->devices) && sk_device_label_bit(guide->name);
}

static enum sk_device_label device_label_of(const sk_promql_guide *guide)
{
    return (enum sk_device_label)__builtin_ctz(sk_device_label_bit(guide->name));
}

// Returns how many series and devices a search by this guide would visit.
static uint64_t weigh(sk_candidates *self, const sk_promql_guide *guide)
{
    if (guide->count > WEIGHED_VALUES_MAX) return UINT64_MAX;
    uint64_t weight = 0;
    for (size_t i = 0; i < guide->count; i++, self->work++) {
        uint64_t devices = 0;
        if (is_of_devices(self, guide))
            sk_device_labels_next(self->devices, device_label_of(guide), guide->values[i], &(sk_slice){0}, &devices);
        weight += devices + sk_series_with_label(self->store, guide->name, guide->values[i], NULL, 0);
    }
    return weight;
}

// The guide that visits least, if it is one of the devices' labels. Else NULL.
static const sk_promql_guide *guide_by_device(sk_candidates *self, const sk_promql_guide *guides, size_t count)
{
    const sk_promql_guide *best = NULL;
    uint64_t least = UINT64_MAX;
    for (size_t i = 0; i < count; i++) {
        uint64_t weight = is_of_devices(self, &guides[i]) && can_guide(&guides[i]) ? weigh(self, &guides[i]) : least;
        if (weight < least) best = &guides[i], least = weight;
    }
    for (size_t i = 0; best && i < count; i++) {
        if (!is_of_devices(self, &guides[i]) && can_guide(&guides[i]) && weigh(self, &guides[i]) < least) return NULL;
    }
    return best && least <= sk_series_total(self->store) ? best : NULL;
}

void sk_candidates_begin(sk_candidates *self, const sk_series_store *store, sk_slice prefix,
                         const sk_device_labels *devices, const sk_promql_guide *guides, size_t count)
{
    *self = (sk_candidates){.store = store, .prefix = prefix, .devices = devices};
    self->varying = guide_by_device(self, guides, count);
    self->by_device = self->varying != NULL;
    for (size_t i = 0; i < count && self->filter.count + 1 < SK_MATCHERS_MAX; i++) {
        const sk_promql_guide *guide = &guides[i];
        if (!can_guide(guide) || is_of_devices(self, guide) || (guide->count > 1 && self->varying)) continue;
        if (sk_slice_equal(guide->name, SK_METRIC_NAME)) self->names = guide;
        if (guide->count > 1) self->varying = guide;
        else
            self->filter.matchers[self->filter.count++] = (sk_matcher){.name = guide->name, .values = guide->values[0]};
    }
    if (self->varying) self->filter.count++;
}

// ---- Searching ----

static void begin_search(sk_candidates *self, sk_matcher last)
{
    if (self->varying) self->filter.matchers[self->filter.count - 1] = last;
    sk_series_search_begin(&self->search, self->store, &self->filter, NULL);
    self->is_searching = true;
}

static void end_turn(sk_candidates *self)
{
    self->turn++;
    self->device = (sk_slice){0};
    self->has_stored = false;
}

static void try_next_device(sk_candidates *self, const sk_promql_guide *guide)
{
    const sk_device_labels *devices = self->devices;
    enum sk_device_label label = device_label_of(guide);
    sk_slice wanted = guide->values[self->turn], values[SK_DEVICE_LABEL_COUNT];
    self->work++;
    if (!sk_device_labels_next(devices, label, wanted, &self->device, NULL)) end_turn(self);
    else if (sk_device_labels_find(devices, self->device, values) && sk_slice_equal(values[label], wanted))
        begin_search(self, (sk_matcher){.name = sk_slice_text("device"), .values = self->device});
}

static void follow_index(sk_candidates *self)
{
    const sk_promql_guide *guide = self->varying;
    if (!self->has_stored)
        begin_search(self,
                     guide ? (sk_matcher){.name = guide->name, .values = guide->values[self->turn]} : (sk_matcher){0});
    self->has_stored = true;
    if (!self->is_searching && guide) try_next_device(self, guide);
    if (!self->is_searching) return;
    self->is_searching = sk_series_search_next(&self->search);
    self->work += self->search.work;
    self->search.work = 0;
    if (!self->is_searching && !self->by_device) end_turn(self);
    if (!self->is_searching || !self->search.matches) return;
    self->key = self->search.key;
    self->series = self->search.series;
    // A stored label wins over the device's, and such a series is found by that.
    self->is_found = !guide || !self->device.size || !sk_labels_get(self->series.labels, guide->name, &(sk_slice){0});
}

static void look_up(sk_candidates *self, sk_slice name)
{
    if (!sk_text_begins(name, self->prefix)) return;
    self->key = sk_text_after(name, self->prefix.size);
    self->is_found = sk_series_get(self->store, self->key, &self->series) && !sk_series_is_hidden(&self->series) &&
                     !sk_labels_get(self->series.labels, SK_METRIC_NAME, &name);
}

bool sk_candidates_step(sk_candidates *self)
{
    size_t searches = self->varying ? self->varying->count : 1;
    self->is_found = false;
    if (self->turn < searches) follow_index(self);
    else if (self->names && self->turn < searches + self->names->count)
        look_up(self, self->names->values[self->turn++ - searches]);
    else return false;
    return true;
}
