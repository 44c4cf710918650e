// A backup has the messages that were retained, or waited in stored sessions. A command among them may have been carried
// out since, and be days old. So a message is taken from whoever may carry it out, and stays for all others.
//
// Those are its *addressees*. If the registry knows the client of the topic's device, they are that and its gateway.
// If it does not, and the topic is that device's for commands, anybody may be. Any other topic may carry readings.
// What a device or a rule reports has no addressee, unless a switch would take it for a command.
// A retained message goes only if it is on a switch's command topic. Any other may be a lasting setting.
#ifndef SK_SITE_REGISTRY_STATE_QUEUED_COMMANDS_H
#define SK_SITE_REGISTRY_STATE_QUEUED_COMMANDS_H

#include "redis/keyspace/data.h"

// On a key space that no node runs. For each message that somebody loses, the oldest first, it appends a line with the
// MQTT PUBLISH that sends it again. It leaves out expired ones, and twins' states, which restored.h keeps.
// `lines` may be NULL. `is_fresh`: the data is a recovery's, so what is retained still holds.
void sk_queued_commands_drop(sk_keyspace *keyspace, bool is_fresh, sk_buffer *lines);

#endif
