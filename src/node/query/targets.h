// Which nodes a query goes to, and which commands it takes.
#ifndef SK_NODE_QUERY_TARGETS_H
#define SK_NODE_QUERY_TARGETS_H

#include "node/query/query.h"

// Finds the request's row. False: a query may not run it, and the error has been replied.
bool sk_query_takes(sk_request *request, sk_reply *refusal);
// A member's labels as it last recorded them; borrowed until the next turn. False: unknown, or perhaps outdated.
bool sk_query_labels(const sk_queries *queries, sk_node_id id, sk_slice *out);
// The same for any field of another member's record, such as "cores=".
bool sk_query_recorded(const sk_queries *queries, sk_node_id id, const char *field, sk_slice *out);
uint64_t sk_query_recorded_number(const sk_queries *queries, sk_node_id id, const char *field); // 0: none
// How many own spaces a node has; `*out` is one of them.
size_t sk_query_own_spaces(const sk_catalogue *known, sk_node_id id, const sk_space_record **out);
bool sk_query_is_for(const sk_queries *queries, const sk_query *query, const sk_member_record *member);

#endif
