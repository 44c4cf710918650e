// A query's origin.
#ifndef SK_NODE_QUERY_ASK_H
#define SK_NODE_QUERY_ASK_H

#include "node/query/query.h"

void sk_query_begin(sk_queries *queries, const sk_query *query, sk_client *client, uint64_t slot);
void sk_query_on_tell(sk_queries *queries, sk_node_id from, sk_slice payload);
void sk_query_lose(sk_queries *queries, sk_node_id id); // its link has gone, and with it what was under way
void sk_queries_turn(sk_queries *queries);

#endif
