#include "resp/error_codes.h"

#include "base/assert.h"
#include "base/words.h"

bool sk_error_is(sk_slice error, enum sk_error_code code)
{
#define X(name, start) (start),
    static const char *const starts[] = {SK_ERROR_CODES(X)};
#undef X
    SK_ASSERT((size_t)code < sizeof starts / sizeof *starts);
    sk_slice start = sk_slice_text(starts[code]);
    // RedisTimeSeries, to which an uplink may send, leaves ERR out of some of its errors.
    if (code != SK_ERROR_GENERAL && sk_text_begins(error, sk_slice_text("TSDB:"))) sk_text_take(&start, "ERR ");
    return sk_text_begins(error, start);
}
