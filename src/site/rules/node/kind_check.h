// Finds the devices that a selector chooses by their kind, and of which the rule has no series at all, such as a freezer
// whose firmware has not found its probe. They make a remark (state/remarks.h) and no alarm, since such a device may as
// well be that freezer's door contact. The site's status has the remark as advice (server/report/promise_kinds.h).
//
// A survey first notes the devices of all the rule's series, and then walks the devices of each selector's kinds.
#ifndef SK_SITE_RULES_NODE_KIND_CHECK_H
#define SK_SITE_RULES_NODE_KIND_CHECK_H

#include "base/name_set.h"
#include "promql/syntax.h"
#include "site/rules/state/findings.h"
#include "site/rules/state/unknown.h"

// It begins zeroed.
typedef struct sk_kind_check {
    sk_name_set watched;
    bool is_sorted;
    // These belong to the walk under way.
    size_t kind; // the index among the selector's kinds
    sk_buffer cursor, named;
    size_t unnamed;
} sk_kind_check;

bool sk_kind_check_applies(const sk_expr *selector);           // it has kind="a", or a plain list such as kind=~"a|b"
void sk_kind_check_note(sk_kind_check *self, sk_slice device); // before the first step; it may be empty
// Looks at one device. False: the walk is over, and `findings` have its remark if there is one.
bool sk_kind_check_step(sk_kind_check *self, const sk_hearing *hearing, const sk_expr *selector, sk_findings *findings,
                        uint64_t *work);
void sk_kind_check_deinit(sk_kind_check *self);

#endif
