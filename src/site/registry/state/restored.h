// A restored site gives no orders until its owner says so (docs/manual/orders.md). U2 of outputs.h has an exception.
//
// Restoring moves each desired state into a RESTORED row, where nothing acts on it, and pauses the rollouts. What is
// desired afterwards takes effect as always. So a site below level 5 applies its entries as older programs do.
// What rules desire meanwhile gathers in DEFERRED rows.
#ifndef SK_SITE_REGISTRY_STATE_RESTORED_H
#define SK_SITE_REGISTRY_STATE_RESTORED_H

#include "site/registry/state/order_rows.h"
#include "site/registry/state/store.h"

uint64_t sk_restored_devices(const sk_keyspace *keyspace);  // whose desired state from the backup waits
uint64_t sk_restored_rollouts(const sk_keyspace *keyspace); // that the restore has paused
// On a key space that no node runs. Without `has_rules`, a site that has no orders is not held.
// `is_fresh` and `dropped` are as in queued_commands.h.
void sk_restored_hold(sk_keyspace *keyspace, bool has_rules, bool is_fresh, sk_buffer *dropped);
// Keeps a rule's patch for later. Returns NULL, or an error reply's text.
const char *sk_restored_defer(sk_keyspace *keyspace, sk_slice id, sk_slice patch);
// Gives or discards a part of what waits; the last part ends the hold. Returns NULL, or the error of the device in `id`.
const char *sk_restored_end(sk_keyspace *keyspace, const sk_command_context *context, bool gives, sk_buffer *id);

#endif
