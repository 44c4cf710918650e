// How a command gets the series that it writes to. All but the first return NULL, or the error.
#ifndef SK_SITE_SERIES_STATE_OPENING_H
#define SK_SITE_SERIES_STATE_OPENING_H

#include "site/series/state/options.h"
#include "site/series/state/query.h"
#include "site/series/state/view_writes.h"
#include "site/series/state/write.h"

// The error for a key that is not there.
static inline const char *sk_series_absence(const sk_keyspace *keyspace, sk_slice key)
{
    const char *refusal = sk_view_refusal(keyspace, key);
    return refusal ? refusal : SK_ERR_NO_SERIES;
}

const char *sk_series_open_existing(sk_series_writes *writes, sk_slice key);
// Creates the series only if its payers are within their shares (share.h).
const char *sk_series_create_for(const sk_command_call *call, sk_slice key, const sk_series_options *options);
const char *sk_series_open_or_create(const sk_command_call *call, sk_series_writes *writes, sk_slice key,
                                     const sk_series_options *options);

#endif
