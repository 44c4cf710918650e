// A client's command on a mergeable space's topic reaches stored sessions through a spool, so a later stop of the site
// can pass it. The registry remembers each switch's last stop, and repeats it behind such a command. From level 6 on.
// No argument may be borrowed from the table.
#ifndef SK_SITE_REGISTRY_STATE_LATE_COMMANDS_H
#define SK_SITE_REGISTRY_STATE_LATE_COMMANDS_H

#include "site/broker/state/table.h"
#include "site/registry/format/entity.h"

void sk_late_commands_follow(sk_mqtt_change *change, const sk_mqtt_message *message); // sk_mqtt_extension's `moved`
// Its `find_stops`. Nodes ask it for what reaches subscribers past the queues, such as a retained command.
bool sk_late_commands_find_stops(const sk_keyspace *keyspace, const sk_mqtt_message *message, uint64_t heard,
                                 sk_buffer *stops);
// Appends each payload that a cut-out could send to this entity, sized. Its arguments may be borrowed.
void sk_late_commands_list_stops(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity,
                                 sk_buffer *stops);

#endif
