// The series of one or more spaces as the source of a PromQL query (promql/promql.h). With this, any part of a node can
// evaluate a text:
//
//     sk_series_source *source = sk_series_source_open();
//     sk_series_source_add(source, &store, &(sk_source_space){0});
//     sk_promql_query *query = sk_promql_open(&request, sk_series_source_for(source, rights), &why);
//
// Series have the labels of format/shown.h. Those that the user may not read are left out. Their samples, and the buckets
// that stand in for those that have gone, come from timeline.h.
#ifndef SK_SITE_SERIES_STATE_PROMQL_SOURCE_H
#define SK_SITE_SERIES_STATE_PROMQL_SOURCE_H

#include "promql/source.h"
#include "site/series/state/absences.h"
#include "site/series/state/answer_rights.h"
#include "site/series/state/device_labels.h"
#include "site/series/state/query.h"

typedef struct sk_series_source sk_series_source;

// All zero: the default space.
typedef struct sk_source_space {
    sk_slice name;        // for the label skein_space; empty: none
    sk_slice prefix;      // of the keys that serve as names
    uint64_t lookback_ms; // 0: five minutes
    bool for_sensors;     // its arithmetic
    sk_absence_records absences;
} sk_source_space;

sk_series_source *sk_series_source_open(void);
// Holds the store and the absences, and copies the rest.
void sk_series_source_add(sk_series_source *source, const sk_series_store *store, const sk_source_space *space);
// Holds the default space's store, where level 5 has recorded when devices were lost. Only the first call counts.
void sk_series_source_add_registry(sk_series_source *source, const sk_series_store *store);
// Takes over `devices`, which must be held. Without it, no series has their labels (promql_labels.h).
void sk_series_source_take_devices(sk_series_source *source, sk_device_labels devices);
// While this is on, a search also finds series without samples, with the newest time 0.
void sk_series_source_show_empty(sk_series_source *source, bool is_on);
// From now on, calibrated values outside this range are not valid in any series.
void sk_series_source_limit(sk_series_source *source, double low, double high);
// `rights` are borrowed. NULL: all series may be read.
sk_promql_source *sk_series_source_for(sk_series_source *source, const sk_series_answer_rights *rights);
// In place of a search: returns what opens this series, which may be a view. A meter's readings are those that pass the
// query's filters, and no read says "later". `store` counts the spaces as they were added. It borrows all three.
sk_promql_stored sk_series_source_pin(sk_series_source *source, size_t store, sk_slice key, const sk_series *series,
                                      const sk_series_query *query);
sk_flash_failures sk_series_source_failures(const sk_series_source *source); // of the last read that failed
sk_slice sk_series_source_prefix(const sk_series_source *source, size_t store);
const sk_absence_records *sk_series_source_records(const sk_series_source *source, size_t store);
size_t sk_series_source_memory(const sk_series_source *source);
void sk_series_source_close(sk_series_source *source); // after its query, and before the stores' spaces close

#endif
