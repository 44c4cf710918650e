// Redis has one error for a length that is malformed and one that is too large. Whoever set the limit can say more.
#ifndef SK_RESP_TOO_LARGE_H
#define SK_RESP_TOO_LARGE_H

#include "resp/resp.h"

// After SK_RESP_ERROR: the request was well-formed so far, but exceeds bulk_size_max or request_size_max.
bool sk_resp_is_too_large(const sk_resp_parser *parser);

#endif
