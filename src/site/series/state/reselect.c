#include "site/series/state/reselect.h"

#include "redis/part.h"
#include "site/series/format/origin.h"
#include "site/series/state/device_labels.h"
#include "site/series/state/index.h"
#include "site/series/state/policy_changes.h"

void sk_reselect_device(sk_keyspace *keyspace, sk_slice id, const sk_slice former[SK_DEVICE_LABEL_COUNT],
                        uint64_t wall_ms)
{
    sk_filter filter = {1, {{.name = sk_slice_text("device"), .values = id}}};
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series_search search;
    sk_buffer room = {0};
    for (sk_series_search_begin(&search, &store, &filter, NULL); sk_series_search_next(&search);) {
        if (!search.matches || sk_labels_are_of_copy(search.series.labels)) continue;
        sk_slice labels = search.series.labels;
        sk_policy_follow_labels(keyspace, search.key, labels,
                                sk_device_labels_join(labels, SK_DEVICE_LABELS_ALL, former, &room), wall_ms);
        SK_EACH_PART (part, keyspace, hooks[SK_PART_series]) {
            const sk_series_hooks *hooks = part->hooks[SK_PART_series];
            if (hooks->reselect) hooks->reselect(keyspace, search.key, &search.series, wall_ms);
        }
    }
    keyspace->machine.work += search.work;
    sk_buffer_deinit(&room);
}
