// Whose kind, name and place (site/series/state/device_labels.h) a user's queries see. Whoever may write a series chooses
// its label `device`, so the right to that series is not enough. The user must be able to DEVICE GET the device, or to
// read all keys of the default space, as Grafana's usually is.
#ifndef SK_SITE_SERIES_NODE_DEVICE_RIGHTS_H
#define SK_SITE_SERIES_NODE_DEVICE_RIGHTS_H

#include "node/space/space.h"
#include "node/users/users.h"
#include "site/series/state/device_labels.h"

// The registry of this node, already held. It has no devices below level 5.
sk_device_labels sk_device_labels_for(const sk_spaces *spaces, bool with_removed,
                                      bool (*may_know)(const void *owner, sk_slice id), const void *owner);
bool sk_user_may_know_device(const sk_users *users, const sk_user *user, sk_slice id);

#endif
