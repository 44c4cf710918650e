// The definitions of connectors: part of the system space's state. Nodes only keep them; `skein connector run` runs them.
//
//   connector/NAME   its fields (wire/connectors.h), as sk_command_encode writes them; name and revision come first
//
// The version counts all changes. A definition's revision is the version that its SET made.
// From level 5, a node that takes the place of another proposes CONNECTOR MOVE name from to. No client can send that.
#ifndef SK_NODE_CATALOGUE_CONNECTORS_H
#define SK_NODE_CATALOGUE_CONNECTORS_H

#include "redis/keyspace/data.h"
#include "wire/connectors.h"

// Run CONNECTOR SET or REMOVE, and CONNECTOR LIST. False: it is another command, and nothing was done.
bool sk_connectors_apply(sk_keyspace *keyspace, const sk_command_context *context, sk_slice command, sk_buffer *out);
bool sk_connectors_query(const sk_keyspace *keyspace, sk_slice command, sk_buffer *out);
void sk_connectors_remove_all(sk_keyspace *keyspace); // of a node that does not run

uint64_t sk_connectors_version(const sk_keyspace *keyspace);
// All of them, by name; borrowed until the next change. Returns their number.
size_t sk_connectors_get(const sk_keyspace *keyspace, sk_slice out[SK_CONNECTORS_MAX]);
sk_slice sk_connectors_field(sk_slice definition, const char *name); // empty: it has none
// For a node that does not run: appends the definition with another value in a field that it has, and its key.
void sk_connectors_amend(sk_slice definition, const char *name, sk_slice value, sk_buffer *key, sk_buffer *out);

#endif
