// Exports and imports carry the gaps that nulls have made in a series (site/series/state/gap_transfer.h).
#ifndef SK_KIT_SERIES_GAPS_H
#define SK_KIT_SERIES_GAPS_H

#include "kit/server.h"

#define SK_GAP_CELL "gap" // In a CSV file, a gap begins at the time of this cell's row.

// A list has the times at which gaps begin, in varints. False: the server's code and problem say what has failed.

// Appends the gaps from `from` to `to`, or with `only_first` the first of them. An older node has none.
bool sk_series_gaps_ask(sk_server *server, sk_slice key, uint64_t from, uint64_t to, bool only_first, sk_buffer *list);
// The series must have its samples already.
bool sk_series_gaps_send(sk_server *server, sk_slice key, sk_slice list);
bool sk_series_gaps_need_level(const sk_server *server); // Whether that has failed because the site is below level 6.

#endif
