// Applies a series' calibration (format/calibration.h) to a block of its samples or buckets.
//
// A bucket cannot be taken apart. If it has an invalid reading, or a date of the calibration, then what that spoils is
// marked as missing, and whoever needs it gets a note.
#ifndef SK_SITE_SERIES_STATE_CALIBRATED_H
#define SK_SITE_SERIES_STATE_CALIBRATED_H

#include "promql/source.h"
#include "site/series/format/calibration.h"

void sk_calibrate_bucket(const sk_calibration *calibration, sk_rollup *bucket);
// The block then lies in `room`, and may be empty. `how` says what the reader wants (promql/source.h).
void sk_calibrate_block(const sk_calibration *calibration, const sk_promql_stored *how, sk_promql_block *block,
                        sk_buffer *room);

#endif
