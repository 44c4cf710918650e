#include "site/series/state/events.h"

#include "redis/part.h"

void sk_series_tell(sk_keyspace *keyspace, const sk_series_event *event)
{
    SK_EACH_PART (part, keyspace, hooks[SK_PART_series])
        ((const sk_series_hooks *)part->hooks[SK_PART_series])->hear(keyspace, event);
}
