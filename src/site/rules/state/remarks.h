// A *remark* is a sentence about a part of a rule that can do nothing at present, while the rest may work:
//
//     a > 8 or typo > 8               a selector that matches no series; also behind `unless`, or with an offset
//     t < 18 unless window > 0        two sides whose labels never match
//     leak{name=~"Bath|typo"} > 0     an alternative of a list that matches no series
//     increase(water[1d]) > 500       a look-back that is longer than a series' retention
//     t > last_over_time(limit[10m])  a held value that is older than a look-back which sees only samples
//     t{kind="freezer"} > -15         a device of that kind of which the rule has no series
//     DEVICES KIND typo               a kind that no device has
//     t > -15 VALID -60 -20           a limit that no valid reading passes
//     t > 80 VALID -55 84             a range that hides most of what should trip a cut-out (narrow_range.h)
//     DESIRE b {"mode":"idle"}        a switch none of whose words is known to stop it
//     DESIRE g {"gate":"closed"}      a switch that may be a door or a valve
//
// The leader's survey finds the first six, as rows REMARK. From level 6 on.
//
// A remark changes nothing that the rule does. One that keeps the rule from firing as it is written is also an alarm, as a
// rule that matches nothing is: SK_SUBJECT_RETENTION, or else SK_SUBJECT_PART. These are none:
//
//   - What the query allows to be missing, such as a flag behind `unless` that nobody has written yet.
//   - A device without a series, since it may not be meant to have one.
//   - A kind, since the site is not well while any device is lost.
//   - A narrow range, since it may be all that the sensor can send.
//   - A switch without a stop, since it may only choose a setting.
#ifndef SK_SITE_RULES_STATE_REMARKS_H
#define SK_SITE_RULES_STATE_REMARKS_H

#include "site/rules/state/definition.h"

#define SK_REMARK_UNWATCHED "no series of the device " // begins the remark on such devices

// A query does. A plain rule does if it tells of the unknown, and has a window or may have a list or a kind.
bool sk_rule_gets_remark_rows(const sk_rule *rule);
// Appends the name of the first of these rows, which is no sentence, but says of which condition the others are.
void sk_rule_remarks_mark(const sk_rule *rule, sk_buffer *out);
// Appends the remark on the first limit that VALID keeps the rule from firing by. False: there is none.
bool sk_rule_find_excluded_limit(const sk_rule *rule, sk_buffer *out);
// An array of texts. Null: the leader has not yet surveyed the present condition. Replicas know no rights, so
// `knows_all` is false for the rule of a named user, who could else learn of devices or series that it may not see.
void sk_rule_reply_remarks(sk_reply *reply, const sk_keyspace *keyspace, const sk_rule *rule, bool knows_all);

#endif
