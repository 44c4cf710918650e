// Gives series their descriptions (site/series/format/description.h), from level 5 on. TS.ALTER and patterns.h speak for
// the owner. TS.CREATE, TS.ADD and a batch speak for the writer.
#ifndef SK_SITE_SERIES_STATE_DESCRIBE_H
#define SK_SITE_SERIES_STATE_DESCRIBE_H

#include "redis/request.h"
#include "site/series/format/description.h"
#include "site/series/state/write.h"

// These change the open series, and write nothing if its description stays as it is.
void sk_series_describe(sk_series_writes *writes, sk_slice description);
void sk_series_describe_as(sk_series_writes *writes, enum sk_author author, const sk_description_change *change);
// Keeps the series' DELETED row (table.h) in step with its field. `description` is empty if it leaves its key.
void sk_series_index_deleted(sk_keyspace *keyspace, sk_slice key, sk_slice description);

void sk_reply_description(sk_reply *reply, sk_slice stored);      // of TS.INFO key DESCRIPTION
unsigned sk_request_description_level(const sk_request *request); // that its fields need; 0: it has none

#endif
