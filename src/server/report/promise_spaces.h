// A plain rule and an uplink each cover one space, while queries show all. So a space that a client makes later would
// escape those of the default space unnoticed. From level 6 on unwatched/SPACE/RULE and unsent/SPACE/UPLINK have
// rows while it does. For a space from before that level, they are advice.
//
// Some guards of a rule's inputs decide in the default space's log, from its links: unfed.h and bypassed.h. They cannot
// see another space's series, and a mergeable space has no stuck_clock.h either. They are not built twice. Instead
// the advice unguarded/SPACE says so while a rule may depend on them, until the owner waives it.
#ifndef SK_SERVER_REPORT_PROMISE_SPACES_H
#define SK_SERVER_REPORT_PROMISE_SPACES_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

void sk_promises_judge_spaces(const sk_node *node, sk_promises *out);
// Whether a rule on series judges the one at this key. A query does not count, since it has no tracks.
bool sk_promises_series_has_rule(const sk_keyspace *keyspace, sk_slice key);

#endif
