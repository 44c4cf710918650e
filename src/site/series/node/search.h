// TS.MGET, TS.MRANGE, TS.MREVRANGE and TS.QUERYINDEX name no key. Without SELECT they cover the default space and every
// space with a prefix of which this node has a copy. First each is brought as far as the read mode asks; then the reply
// is made in slices from snapshots of all. Rights are checked for each series that is found.
//
// In a transaction or a script they are ordinary reads of one whole space.
#ifndef SK_SITE_SERIES_NODE_SEARCH_H
#define SK_SITE_SERIES_NODE_SEARCH_H

#include "node/router/subrequest.h"

// The client must be idle. False: it is an ordinary read, of a selected space that this node has no copy of.
bool sk_series_search_start(sk_subrequests *subrequests, sk_spaces *spaces, sk_client *client,
                            const sk_request *request);

#endif
