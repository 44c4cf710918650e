// The periods of --by and --during, as edges for the node. This machine's database knows the zone's earlier rules too.
#ifndef SK_CLI_SERIES_PERIODS_H
#define SK_CLI_SERIES_PERIODS_H

#include "kit/series_session.h"

sk_window sk_period_at(const sk_series_session *session, uint64_t time); // of --by, whole
bool sk_period_read(const char *text, sk_window *out);                   // 2026, 2026-03 or 2026-03-14
// Who ends at 23:59:59 means midnight. The same goes for any hour's last second, and any second's last millisecond.
uint64_t sk_period_last_edge(uint64_t to);

void sk_period_append_time(sk_buffer *out, uint64_t time);
double sk_period_round(double total); // without the noise of binary fractions

#endif
