// When a device was lost. The registry keeps that in the default space, as the state series `skein_presence{id=ID}`:
// 0 from the moment of a loss, and 1 from the return. A device that has never been lost has no such series, and counts as
// present, as does every device before its first sample.
//
// The label is not `device`, so that a filter or a rule that names a device finds only what the device has measured.
// An uplink sends that series like any other, so a copy (origin.h) has the presence that has come from its own site.
// Its sender adds the other absences to it (site/uplinks/state/absent.h).
#ifndef SK_SITE_SERIES_STATE_PRESENCE_H
#define SK_SITE_SERIES_STATE_PRESENCE_H

#include "site/series/format/origin.h"
#include "site/series/state/series.h"

void sk_presence_append_key(sk_buffer *key, sk_slice device);
// The presence of the device that the label `device` among `labels` names. False: it has none.
bool sk_presence_find(const sk_series_store *default_space, sk_slice labels, sk_series *out);
// Whether a value that may hold on (promql/pace.h) needs it. The site's own devices have their absences too (absences.h).
bool sk_presence_ends_value(sk_slice labels, int64_t declared_ms);

// Each sample asks this, so it looks only where the name stands: in the first label.
static inline bool sk_presence_is_copy(sk_slice labels)
{
    static const char first[] = "\x08__name__\x0e" SK_PRESENCE_METRIC;
    return labels.size >= sizeof first && !memcmp(labels.data, first, sizeof first - 1) &&
           sk_labels_are_of_copy(labels);
}

#endif
