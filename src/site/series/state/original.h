// How the copy of another site's series (site/series/format/origin.h) follows the labels and the key of its original.
#ifndef SK_SITE_SERIES_STATE_ORIGINAL_H
#define SK_SITE_SERIES_STATE_ORIGINAL_H

#include "site/series/state/write.h"

// The open series takes these labels, and loses those that its original no longer has. What this site has added,
// changed or removed stays so, until the original agrees. Those names follow SK_COPY_MARK in the mark, each with its
// size. A series without a mark takes only site, kind and place.
void sk_copy_follow_labels(sk_series_writes *writes, sk_slice given);
// Renames the copy at `from`. It does nothing if that is no copy, and only gives it SK_LEFT_LABEL if `to` is taken. So
// it may be repeated, and destroys no sample.
void sk_copy_follow_key(sk_series_writes *writes, sk_slice from, sk_slice to);

#endif
