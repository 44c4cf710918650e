// The periods of --by and --during, as edges for the node. This machine's database knows the zone's earlier rules too.
#ifndef SK_CLI_SERIES_PERIODS_H
#define SK_CLI_SERIES_PERIODS_H

#include "kit/series_session.h"

sk_window sk_period_at(const sk_series_session *session, uint64_t time); // the whole --by period around `time`
bool sk_period_read(const char *text, sk_window *out);                   // 2026, 2026-03 or 2026-03-14
// A date that ends in 23:59 or 23:59:59 means midnight. The same goes for any hour's last minute and any minute's last
// second, and in every bound for a second's last millisecond. Otherwise the step of a meter that ends there would be in
// neither of two bills.
uint64_t sk_period_last_edge(const sk_series_session *session);
uint64_t sk_period_first_edge(const sk_series_session *session, uint64_t end); // unless that would leave no period

void sk_period_append_time(sk_buffer *out, uint64_t time);
double sk_period_round(double total); // without the noise of binary fractions

#endif
