// A device's twin: two JSON objects, each with a version that counts its changes. The *delta* is what is desired and not
// reported.
#ifndef SK_SITE_REGISTRY_STATE_TWIN_H
#define SK_SITE_REGISTRY_STATE_TWIN_H

#include "site/registry/state/store.h"

#define SK_ERR_TWIN_SIZE "ERR desired and reported state have 32 KiB each at most"

enum sk_twin_side { SK_TWIN_DESIRED, SK_TWIN_REPORTED };

typedef struct sk_twin {
    sk_slice state[2]; // by side; borrowed from the table
    uint64_t version[2];
} sk_twin;

sk_twin sk_twin_of(const sk_keyspace *keyspace, sk_slice id);
// The same with the desired state that waits after a restore (restored.h). It may use the empty `room`.
sk_twin sk_twin_whole(const sk_keyspace *keyspace, sk_slice id, sk_buffer *room);
// That one for a reply, unless an older replica must give the same reply.
sk_twin sk_twin_shown(const sk_keyspace *keyspace, unsigned level, sk_slice id, sk_buffer *room);
// Appends the normal form of a merge patch. Returns NULL, or an error reply's text.
const char *sk_twin_read_patch(const sk_keyspace *keyspace, sk_slice id, sk_slice patch, sk_buffer *out);
// Whether the merge patch is valid and would change nothing.
bool sk_twin_has(const sk_keyspace *keyspace, sk_slice id, enum sk_twin_side side, sk_slice patch);
bool sk_twin_meets(sk_slice reported, sk_slice wanted, bool by_value); // nothing is lacking: base/json_patch.h

// The steps of a change (twin_patch.h). The first appends the patched `state`, and returns NULL or an error reply's text.
const char *sk_twin_merge(const sk_keyspace *keyspace, sk_slice id, sk_slice state, sk_slice patch, sk_buffer *out);
// What is desired anew replaces what has waited since a restore.
void sk_twin_supersede(sk_keyspace *keyspace, sk_slice id, sk_slice patch);
// The rules have a newer word for this actuator than the one that they or a program have left since a restore.
void sk_twin_drop_deferred(sk_keyspace *keyspace, sk_slice id, sk_slice key);
// Stores and publishes it, if it is another. `state` is not borrowed from the table.
void sk_twin_replace(sk_mqtt_change *change, sk_slice id, enum sk_twin_side side, sk_slice state);

#endif
