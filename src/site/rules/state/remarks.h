// A *remark* is a sentence about a part of a rule that can do nothing at present, while the rest may work:
//
//     a > 8 or typo > 8               a selector that matches no series; also behind `unless`, or with an offset
//     t < 18 unless window > 0        two sides whose labels never match
//     increase(water[1d]) > 500       a look-back that is longer than a series' retention
//     DEVICES KIND typo               a kind that no device has
//     t > -15 VALID -60 -20           a limit that no valid reading passes
//
// It is no alarm, and changes nothing that the rule does, since the same words may wait for a flag that nobody has written
// yet, or for a device that is still to come. The leader's survey finds the first three, as rows REMARK. From level 6 on.
#ifndef SK_SITE_RULES_STATE_REMARKS_H
#define SK_SITE_RULES_STATE_REMARKS_H

#include "site/rules/state/definition.h"

// Appends the name of the first of these rows, which is no sentence, but says of which condition the others are.
void sk_rule_remarks_mark(const sk_rule *rule, sk_buffer *out);
// An array of texts. Null: the leader has not yet surveyed the present condition. Replicas know no rights, so
// `tells_of_kind` is false for the rule of a named user, who could else learn of devices that it may not see.
void sk_rule_reply_remarks(sk_reply *reply, const sk_keyspace *keyspace, const sk_rule *rule, bool tells_of_kind);

#endif
