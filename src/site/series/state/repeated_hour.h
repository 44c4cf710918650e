// When summer time ends, a local time such as 02:30 comes twice. A device's readings come in order, so its series says
// which of the two a reading means. This is decided where the sample is stored, since only there are all the readings
// before it known. It holds from level 6 on.
//
//     the series has got as far as the earlier time    the later one, unless the reading is the earlier one sent again
//     it has not                                       the earlier one
//     it has not, but the reading came at the later    the later one, unless the earlier is just when the next was due
#ifndef SK_SITE_SERIES_STATE_REPEATED_HOUR_H
#define SK_SITE_SERIES_STATE_REPEATED_HOUR_H

#include "site/series/format/batch.h"
#include "site/series/state/writer.h"

// The time with which to put the sample.
uint64_t sk_repeated_hour_choose(sk_series_writer *writer, sk_batch_twin twin, sk_sample sample);

#endif
