// The settings that belong to a machine's place in the site, and not to its card: labels, listeners and the like. Each
// node keeps its own in the system space, so that they reach backups and its replacement. No client can write there.
//
//   place/N   a line "N NAME VALUE" for each setting that is given, and one for `members`: who they were at the time
//
// A record outlasts its member, because a restored site has none of the old members. There are at most 255.
#ifndef SK_DAEMON_PLACE_H
#define SK_DAEMON_PLACE_H

#include "daemon/settings.h"
#include "server/node.h"

// Zero it after a change of the settings.
typedef struct sk_place_state {
    bool is_recorded;
    uint32_t members_version; // for which that holds
    sk_ns again_at;
} sk_place_state;

// Call it after each turn. It does nothing below level 5. True: it has proposed an entry, so the node needs a turn.
bool sk_place_record(sk_place_state *place, const sk_settings *settings, sk_node *node);
// Whether this node has recorded its place with the `advertise` that it has now, as it does only with a file `setup`.
bool sk_place_has_address(const sk_settings *settings, const sk_node *node);
// Once `before` is no member any more, pins one of its connectors to this node. True: it has proposed an entry.
bool sk_place_take_connectors(sk_node *node, sk_node_id before);
// Appends "self node N", "self role ROLE" and all records. False: the node has not caught up yet.
bool sk_place_list(const sk_node *node, sk_buffer *out);

#endif
