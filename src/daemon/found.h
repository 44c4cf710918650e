// Founding a data directory, and checking that an existing one matches the settings.
//
// Founding is always safe: a new directory cannot vote until its peers give it a seat or found the cluster with it. So
// a daemon that knows its number and peers founds an empty directory by itself.
//
// All founders need the same cluster id. It is either set (cluster-id) or derived: the first 16 bytes of SHA-256 over
// the cluster's name and its founders, sorted by id.
#ifndef SK_DAEMON_FOUND_H
#define SK_DAEMON_FOUND_H

#include "daemon/settings.h"
#include "store/identity.h"

enum { SK_CLUSTER_TEXT_MAX = 2 * SK_CLUSTER_ID_SIZE + 1 };

void sk_found_format(const sk_cluster_id *id, char out[SK_CLUSTER_TEXT_MAX]);
sk_cluster_id sk_found_derive(const char *name, const sk_founder *founders, uint32_t count);

// The identity for a new directory, from settings that name peers. 0, or SK_EINVAL with `problem`.
int sk_found_identity(const sk_settings *settings, sk_identity *out, char *problem, size_t problem_size);
// A cluster of one with an id of its own.
void sk_found_alone(const sk_settings *settings, const uint8_t random[SK_CLUSTER_ID_SIZE], sk_identity *out);
// Is the identity found in the directory the one that the settings mean? 0, or SK_EFOREIGN with `problem`.
int sk_found_check(const sk_settings *settings, const sk_identity *identity, char *problem, size_t problem_size);

// A shell command that starts this node at the address that its peers expect.
void sk_found_command(const sk_settings *settings, const sk_identity *identity, sk_buffer *out);

#endif
