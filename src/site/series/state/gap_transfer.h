// How the gaps that nulls have made (absences.h, merged_gaps.h) leave a series and enter its copy, from level 6 on.
//
// Only the beginning of a gap travels, so it means the same in any space. The gap ends with the copy's next sample,
// which is why an import sends the samples first. A copy keeps it under any hold, since a CSV file brings none.
#ifndef SK_SITE_SERIES_STATE_GAP_TRANSFER_H
#define SK_SITE_SERIES_STATE_GAP_TRANSFER_H

#include "redis/keyspace/data.h"
#include "site/series/state/series.h"

// TS.INFO key GAPS from. The reply is the `from` of the next page or 0, and an array of times.
void sk_call_reply_series_gaps(sk_command_call *call, const sk_series *series);

// In an ordered space, whose series is closed. True: no sample follows, so the gap lasts.
bool sk_gap_import(sk_keyspace *keyspace, sk_slice key, uint64_t time);
// In a mergeable space this gives the mark to write. False: there is no value to end.
bool sk_gap_import_mark(const sk_series *series, uint64_t time, sk_sample *mark);

#endif
