#include "site/series/state/presence.h"

#include "promql/pace.h"
#include "site/series/format/labels.h"
#include "site/series/format/batcher.h"
#include "site/series/format/origin.h"
#include "site/series/state/index.h"

void sk_presence_append_key(sk_buffer *key, sk_slice device)
{
    sk_buffer_append_text(key, SK_PRESENCE_METRIC "{id=");
    sk_key_append_word(key, device);
    sk_buffer_append_byte(key, '}');
}

// By its labels, since the sender chooses what its keys begin with.
static bool find_copy(const sk_series_store *store, sk_slice labels, sk_series *out)
{
    sk_slice site, device;
    if (!sk_labels_get(labels, sk_slice_text("site"), &site) ||
        !sk_labels_get(labels, sk_slice_text("device"), &device))
        return false;
    sk_filter filter = {3,
                        {{.name = sk_slice_text("__name__"), .values = sk_slice_text(SK_PRESENCE_METRIC)},
                         {.name = sk_slice_text("id"), .values = device},
                         {.name = sk_slice_text("site"), .values = site}}};
    sk_series_search search;
    for (sk_series_search_begin(&search, store, &filter, NULL); sk_series_search_next(&search);) {
        if (!search.matches || !search.series.filled || !sk_labels_are_of_copy(search.series.labels)) continue;
        *out = search.series;
        return true;
    }
    return false;
}

bool sk_presence_find(const sk_series_store *default_space, sk_slice labels, sk_series *out)
{
    sk_slice device = sk_labels_own_device(labels);
    if (!device.size) return sk_labels_are_of_copy(labels) && find_copy(default_space, labels, out);
    sk_buffer key = {0};
    sk_presence_append_key(&key, device);
    bool found = sk_series_get(default_space, sk_buffer_slice(&key), out) && out->filled;
    sk_buffer_deinit(&key);
    return found;
}

bool sk_presence_ends_value(sk_slice labels, int64_t declared_ms)
{
    return declared_ms == SK_HOLD_CHANGE || (declared_ms == SK_HOLD_OBSERVED && sk_labels_are_of_copy(labels));
}
