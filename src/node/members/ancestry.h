// Which sites a site has succeeded, as data (docs/internals/lineage.md).
//
// A recovery, or a restore with --succeed, makes a *successor* of its parent. Its *fork* says how far it has the parent's
// logs. A site that learns of a successor retires, unless it has *gone on*: it has stored something beyond the fork.
#ifndef SK_NODE_MEMBERS_ANCESTRY_H
#define SK_NODE_MEMBERS_ANCESTRY_H

#include "node/members/table.h"

enum { SK_ANCESTORS_MAX = 4, SK_FORK_SPACES_MAX = 8 };

typedef struct sk_fork_point {
    uint32_t space;
    uint64_t term, position;
} sk_fork_point;

typedef struct sk_site_fork {
    sk_node_id survivor; // the node that was recovered; 0: it was a restore
    uint32_t count;
    sk_fork_point points[SK_FORK_SPACES_MAX]; // by space; the successor counts as having nothing of an unlisted space
} sk_site_fork;

typedef struct sk_ancestor {
    sk_cluster_id cluster;
    uint64_t founding; // a cluster that is founded again from the same settings has the same id, but not this number
    sk_site_fork fork;
} sk_ancestor;

// A zeroed ancestry means that the site has succeeded no other.
typedef struct sk_ancestry {
    uint32_t successions; // the site's epoch is this number plus one
    uint32_t count;
    sk_ancestor list[SK_ANCESTORS_MAX]; // the parent is the first
} sk_ancestry;

// What a site knows of its latest successor. Zeroed, it knows of none.
typedef struct sk_successor {
    uint32_t successions;
    sk_cluster_id cluster;
    sk_site_fork fork;
    bool has_gone_on; // this site has data beyond the fork, so it does not retire
} sk_successor;

// Whether the successor lacks this committed entry.
bool sk_site_fork_lacks(const sk_site_fork *fork, sk_fork_point entry);

// Makes the parent's ancestry that of its successor. `successions_known` is that of an earlier successor, or 0.
void sk_ancestry_succeed(sk_ancestry *ancestry, const sk_ancestor *parent, uint32_t successions_known);
// NULL: that site is no ancestor.
const sk_ancestor *sk_ancestry_find(const sk_ancestry *ancestry, const uint8_t *cluster, uint64_t founding);
bool sk_ancestries_meet(const sk_ancestry *one, const sk_ancestry *other); // they have a common ancestor
void sk_ancestry_write(const sk_ancestry *ancestry, sk_buffer *out);
bool sk_ancestry_read(sk_ancestry *ancestry, sk_reader *reader); // false: malformed

// Adds what another node knows. Nodes that have heard the same agree, in whatever order. False: it was no news.
bool sk_successor_merge(sk_successor *known, const sk_successor *heard);
void sk_successor_write(const sk_successor *successor, sk_buffer *out);
bool sk_successor_read(sk_successor *successor, sk_reader *reader); // false: malformed

static inline bool sk_successor_retires(const sk_successor *successor)
{
    return successor->successions && !successor->has_gone_on;
}

#endif
