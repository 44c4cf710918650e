#include "site/series/state/events.h"

#include "redis/keyspace/data.h"
#include "site/rules/state/watch.h"
#include "site/series/state/downsample.h"
#include "site/series/state/record.h"
#include "site/uplinks/state/series.h"

void sk_series_tell(sk_keyspace *keyspace, const sk_series_event *event)
{
    bool removes = event->kind == SK_SERIES_REMOVING || event->kind == SK_SERIES_DROPPING;
    sk_downsample_hear(keyspace, event);
    if (event->series && sk_series_is_hidden(event->series) && !removes) return;
    if (sk_has_uplinks(keyspace)) sk_uplinks_series_event(keyspace, event);
    if (sk_rule_table(keyspace)->count) sk_rules_series_event(keyspace, event);
}

static void tell_whole(sk_keyspace *keyspace, enum sk_series_event_kind kind, sk_slice key, const sk_value *value)
{
    sk_series series;
    sk_series_view(sk_value_branch(value), &series);
    sk_series_tell(keyspace, &(sk_series_event){.kind = kind, .key = key, .series = &series, .to = SK_TIME_MAX});
}

void sk_series_enter(sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    if (!sk_is_series(value)) return;
    sk_series_index_add(&keyspace->series, key, value);
    tell_whole(keyspace, SK_SERIES_APPEARED, key, value);
}

void sk_series_leave(sk_keyspace *keyspace, sk_slice key, const sk_value *value)
{
    if (!sk_is_series(value)) return;
    tell_whole(keyspace, SK_SERIES_DROPPING, key, value);
    sk_series_index_remove(&keyspace->series, key, value);
}
