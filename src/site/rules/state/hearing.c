#include "site/rules/state/hearing.h"

#include "base/numbers.h"
#include "redis/keyspace/site_time.h"
#include "site/series/state/share.h"

void sk_hearing_init(sk_hearing *hearing, const sk_keyspace *keyspace, uint64_t clock_ms, uint64_t now_ms)
{
    uint64_t resumed_ms = sk_rule_row_number(keyspace, SK_RULE_ROW(HEARD, .id = 0));
    hearing->own = keyspace;
    hearing->now_ms = now_ms;
    hearing->since_ms = resumed_ms ? sk_minus(now_ms, sk_minus(clock_ms, resumed_ms)) : 0;
    hearing->is_full = sk_keyspace_is_full(keyspace, 0) && !sk_series_reserve_takes_all(keyspace, 0);
}

bool sk_hearing_is_wrong_date(const sk_hearing *hearing, const sk_keyspace *keyspace, uint64_t time)
{
    return keyspace ? sk_is_wrong_date(keyspace, time) : sk_is_wrong_mergeable_date(sk_hearing_site(hearing), time);
}
