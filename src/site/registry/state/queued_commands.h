// A backup has the messages that waited in stored sessions. They may have been delivered since, and be days old.
//
// A message counts as a command if its topic is a switch's command topic or a twin's desired state. So does one that
// waits for a device, or its gateway, on that device's own topics, unless it is an alarm or the device has published
// it. Any other may be a reading.
#ifndef SK_SITE_REGISTRY_STATE_QUEUED_COMMANDS_H
#define SK_SITE_REGISTRY_STATE_QUEUED_COMMANDS_H

#include "redis/keyspace/data.h"

// On a key space that no node runs. Returns how many it has dropped; one that is in several queues counts for each.
uint64_t sk_queued_commands_drop(sk_keyspace *keyspace);

#endif
