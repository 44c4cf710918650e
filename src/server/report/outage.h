// Whether the site can store, as this node sees it, and when it last could not.
//
// Each node notes its last *gap*: more than ten seconds in which it did not see the default space take writes. After a
// start, the gap begins at the last entry in its log, since an idle site writes no sign of life. A gap alone proves
// nothing, for the node may have been off or cut off. But two majorities share a member. So the site was *dark* for the
// time that lies in the gaps of all members of a majority. Nodes tell each other their gaps in their vitals.
//
// A node that has started shortens its gap to what the others know, or an idle site would seem to have been dark once all
// of its nodes had been restarted in turn.
//
// From level 6 on, the leader enters what it finds in the site's record (node/space/timekeeper.h), from which people are told.
#ifndef SK_SERVER_REPORT_OUTAGE_H
#define SK_SERVER_REPORT_OUTAGE_H

#include "server/command/command.h"

// For so long a gap is remembered, which is the time that a leader has to tell of it.
#define SK_GAP_MEMORY (600 * SK_S)

void sk_outage_start(sk_node *node); // once its log has been read
// A node without peers has nobody to vouch for its idle time, so it writes an empty entry before a clean stop.
void sk_outage_stop(sk_node *node);
// Follows the gap into this node's vitals. True about once a second, and when storing begins or ends.
bool sk_outage_turn(sk_node *node);

// False: the space takes no writes through this node. Then it appends the reason to `why`, which may be NULL.
bool sk_space_stores(const sk_node *node, size_t index, sk_buffer *why);

typedef struct sk_darkness {
    sk_ns length, age; // `age` is the time since its end
} sk_darkness;

bool sk_outage_find_darkness(const sk_node *node, sk_darkness *out); // false: none is remembered, or it has not ended

#endif
