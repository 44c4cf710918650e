// skein series export --by.
#ifndef SK_CLI_SERIES_TOTALS_H
#define SK_CLI_SERIES_TOTALS_H

#include "kit/series_session.h"
#include "wire/codec.h"

// Each of the keys has its size before it. Returns an exit code.
int sk_series_export_totals(sk_series_session *session, sk_reader keys, size_t count);

#endif
