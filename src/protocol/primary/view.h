// A primary space's record in the catalogue: the operator's settings, and the view that its replicas maintain. Both are
// stored as options of the space, so one version number covers them and SPACE INFO shows them.
#ifndef SK_PROTOCOL_PRIMARY_VIEW_H
#define SK_PROTOCOL_PRIMARY_VIEW_H

#include "protocol/protocol.h"

enum { SK_PRIMARY_NODES_MAX = 5, SK_PRIMARY_VIEW_MAX = SK_PRIMARY_NODES_MAX + 1 }; // a primary may have left `nodes`

enum sk_primary_replication { SK_PRIMARY_SYNC, SK_PRIMARY_SEMI_SYNC, SK_PRIMARY_ASYNC };

typedef struct sk_primary_settings {
    uint64_t nodes[SK_PRIMARY_NODES_MAX];
    size_t node_count;
    enum sk_primary_replication replication;
    uint64_t min_copies;
    uint64_t max_lag; // entries; 0 unless asynchronous
    uint64_t named;   // the node that should be the primary; 0: any
    uint64_t forced;  // the node that may take over with whatever it has, once; 0: none
    bool manual;
    sk_ns timeout; // 0: timing.election_max
} sk_primary_settings;

enum { SK_PRIMARY_ANY_LIFE = 0 }; // V6 in primary.h

// At most `slack` members of the in-sync set are more than `lag` entries behind what is committed.
typedef struct sk_primary_view {
    uint64_t epoch; // 0: the space has not begun
    uint64_t primary;
    uint64_t life; // of the primary's process, or SK_PRIMARY_ANY_LIFE
    uint64_t slack, lag;
    size_t count;
    uint64_t nodes[SK_PRIMARY_VIEW_MAX];
    uint64_t copies[SK_PRIMARY_VIEW_MAX]; // the id of each node's copy
} sk_primary_view;

// NULL, or what is wrong with them.
const char *sk_primary_settings_read(sk_space_options options, sk_primary_settings *out);
bool sk_primary_settings_list(const sk_primary_settings *settings, uint64_t node);
const char *sk_primary_options_refused(sk_space_options all, sk_space_options given, bool created,
                                       sk_membership members);

bool sk_primary_view_read(sk_space_options options, sk_primary_view *out); // false: malformed
// `forced`: it also resets the option force-primary.
sk_space_options sk_primary_view_write(const sk_primary_view *view, bool forced, sk_arena *arena);
uint64_t sk_primary_view_copy(const sk_primary_view *view, uint64_t node); // 0: the node is not in the set
void sk_primary_view_add(sk_primary_view *view, uint64_t node, uint64_t copy);
bool sk_primary_view_same_rule(const sk_primary_view *a, const sk_primary_view *b); // set, slack and lag

#endif
