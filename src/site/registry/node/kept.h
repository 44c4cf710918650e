// A node that restarts while it is cut off has the default space only as of its last snapshot, with logins that may have
// been revoked since. So while a mergeable space has topics (site/broker/node/merged.h), each node keeps the logins in a file:
//
//   logins   magic, format version u32, cluster 16, position u64 in the default space; for each device with a login or
//            a gateway its id and those fields (site/registry/state/record.h), both sized; for each topic of guarded.h
//            "/" with that topic, and its stops (site/broker/node/held_back.h), likewise; CRC-32C
//
// Of the file and the space, the one at the later position counts. An outdated space without a file has no devices.
// The file is written only when a row has changed. It is looked at once a second, and a second more for each 256 KiB
// and each 16,384 entities.
#ifndef SK_SITE_REGISTRY_NODE_KEPT_H
#define SK_SITE_REGISTRY_NODE_KEPT_H

#include "site/registry/node/state.h"

void sk_kept_logins_load(sk_devices *devices); // at the start, synchronously
void sk_kept_logins_turn(sk_devices *devices);
sk_ns sk_kept_logins_deadline(const sk_devices *devices);
// For the caller to write, when the file has been deleted. `out` must be empty, and stays so if there was no file.
void sk_kept_logins_write_anew(sk_devices *devices, sk_buffer *out);

// As sk_device_get, but only the login and VIA are sure to be there.
bool sk_device_last_known(const sk_devices *devices, sk_slice id, sk_device *out);

#endif
