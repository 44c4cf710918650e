// A sensor that has no value from its first message on gets an empty series, so that rules find it and say so. But
// devices also send null or text for much that is never a number. Another series of the same name tells the two apart.
#ifndef SK_SITE_SERIES_STATE_EXPECTED_SERIES_H
#define SK_SITE_SERIES_STATE_EXPECTED_SERIES_H

#include "site/series/state/series.h"

// Should the missing series name{label=value,...} be made without a sample? This decides outcomes, from level 5 on.
bool sk_series_is_expected(const sk_keyspace *keyspace, sk_slice key);

#endif
