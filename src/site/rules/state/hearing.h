// What the site could hear, when a rule judges its inputs. Times are wall times.
#ifndef SK_SITE_RULES_STATE_HEARING_H
#define SK_SITE_RULES_STATE_HEARING_H

#include "site/rules/state/table.h"

typedef struct sk_hearing sk_hearing;
struct sk_hearing {
    const sk_keyspace *registry; // NULL: devices are not known here
    bool (*may_see)(const sk_hearing *hearing, sk_slice device);
    bool is_level_6;        // below it, leaders of two releases must raise the same alarms
    const sk_keyspace *own; // the rule's space
    uint64_t now_ms;
    uint64_t since_ms; // the end of the space's last outage
    bool is_full;
};

// Sets all but the first three.
void sk_hearing_init(sk_hearing *hearing, const sk_keyspace *keyspace, uint64_t clock_ms, uint64_t now_ms);
// As sk_is_wrong_date, but `keyspace` is NULL for a mergeable space.
bool sk_hearing_is_wrong_date(const sk_hearing *hearing, const sk_keyspace *keyspace, uint64_t time);

static inline const sk_keyspace *sk_hearing_site(const sk_hearing *hearing)
{
    return hearing->registry ? hearing->registry : hearing->own;
}

#endif
