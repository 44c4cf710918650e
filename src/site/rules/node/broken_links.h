// One alarm for a gateway or a full space stands for all the silent subjects of a rule that are behind it. A look
// collects such broken links in a buffer, which begins empty, and reports them at its end.
#ifndef SK_SITE_RULES_NODE_BROKEN_LINKS_H
#define SK_SITE_RULES_NODE_BROKEN_LINKS_H

#include "site/rules/state/findings.h"
#include "site/rules/state/unknown.h"

// Counts a subject behind the route's broken link. False: there are too many broken links for this one to stand for it.
bool sk_broken_links_count(sk_buffer *links, const sk_reading_route *route, uint64_t overdue_since_ms);
void sk_broken_links_report(const sk_buffer *links, const sk_keyspace *keyspace, const sk_rule *rule,
                            sk_findings *findings);

#endif
