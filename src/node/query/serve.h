// A query's target.
#ifndef SK_NODE_QUERY_SERVE_H
#define SK_NODE_QUERY_SERVE_H

#include "node/query/query.h"

// `dialect` is RESP's.
void sk_queries_init(sk_queries *queries, sk_members *members, sk_router *router, const sk_dialect *dialect);
void sk_queries_deinit(sk_queries *queries); // after the clients
void sk_query_on_ask(sk_queries *queries, sk_node_id from, sk_slice payload);
// Goes on with what is being served. True: `told` has a TELL for this node itself, so call again.
bool sk_queries_serve(sk_queries *queries, sk_buffer *told);
sk_ns sk_queries_deadline(const sk_queries *queries);

#endif
