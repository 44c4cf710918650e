// What the catalogue says of the site's past, from level 6 on (docs/internals/lineage.md). Zeroed, it has none.
#ifndef SK_NODE_CATALOGUE_PAST_H
#define SK_NODE_CATALOGUE_PAST_H

#include "node/members/ancestry.h"

enum { SK_FORMER_MEMBERS_MAX = 8, SK_REPLACED_MAX = 16 };

// The last directories in whose place a machine has joined. One is *over* once its seat has passed on. Until then it
// may come back, since the new machine may never start.
typedef struct sk_replaced {
    uint32_t count;
    sk_mark marks[SK_REPLACED_MAX];
    bool is_over[SK_REPLACED_MAX];
} sk_replaced;

typedef struct sk_past {
    sk_ancestry ancestry;
    uint32_t former_count;
    char formers[SK_FORMER_MEMBERS_MAX][SK_ADDRESS_SIZE_MAX]; // the peer ports of the ancestors' members, newest first
    sk_replaced replaced;
} sk_past;

void sk_replaced_add(sk_replaced *all, sk_mark mark); // a full list drops its oldest
void sk_replaced_note_unseated(sk_replaced *all, sk_mark mark);
bool sk_replaced_is_over(const sk_replaced *all, sk_mark mark);
void sk_replaced_write(const sk_replaced *all, sk_buffer *out);
bool sk_replaced_read(sk_replaced *all, sk_reader *reader); // false: malformed

// Adds the addresses of the parent's members, but for that of the node that was recovered.
void sk_past_add_formers(sk_past *past, const sk_member_table *members, sk_node_id survivor);
void sk_past_write(const sk_past *past, sk_buffer *out);
bool sk_past_read(sk_past *past, sk_reader *reader); // false: malformed

#endif
