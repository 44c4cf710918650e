#include "library/failover.h"

#include <stdbool.h>

enum sk_refusal_kind sk_failover_judge(const char *error)
{
    return sk_refusal_kind_of(error, strlen(error));
}

static bool is_passed_over(const sk_failover *failover, const sk_breaker *breaker, sk_ns now)
{
    if (!breaker->failures || now >= breaker->avoided_until) return false;
    for (size_t i = 0; i < failover->count; i++) {
        if (!failover->breakers[i].failures) return true;
    }
    return false;
}

sk_ns sk_failover_choose(sk_failover *failover, sk_ns now)
{
    size_t first = failover->current;
    sk_ns soonest = SK_NEVER;
    for (size_t i = 0; i < failover->count; i++) {
        size_t node = (first + i) % failover->count;
        sk_breaker *breaker = &failover->breakers[node];
        sk_ns at = breaker->failures < SK_BREAKER_FAILURES ? now : breaker->trial_at;
        if (at >= soonest || is_passed_over(failover, breaker, now)) continue;
        soonest = at;
        failover->current = node;
        if (at > now) continue;
        breaker->trial_at = now + SK_BREAKER_PAUSE;
        return now;
    }
    return soonest;
}

void sk_failover_report(sk_failover *failover, size_t node, enum sk_service_given given, sk_ns now)
{
    sk_breaker *breaker = &failover->breakers[node];
    if (given != SK_NODE_SILENT) *breaker = (sk_breaker){0};
    else if (breaker->failures < SK_BREAKER_FAILURES) breaker->failures++;
    breaker->trial_at = now + SK_BREAKER_PAUSE;
    // Of several threads that have seen one node fail, only the first moves on.
    if (given != SK_NODE_SERVED && node == failover->current) failover->current = (node + 1) % failover->count;
}

void sk_failover_avoid(sk_failover *failover, size_t node, sk_ns until)
{
    failover->breakers[node].avoided_until = until;
}
