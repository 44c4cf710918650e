// A client's command on a mergeable space's topic reaches stored sessions through a spool, so a later stop of the site
// can pass it. The registry remembers each switch's last stop, and repeats it behind such a command. From level 6 on.
//
// Invariant: a STOP row is in the group of its entity's command topic. sk_entity_save removes it when that changes.
// No argument may be borrowed from the table.
#ifndef SK_SITE_REGISTRY_STATE_LATE_COMMANDS_H
#define SK_SITE_REGISTRY_STATE_LATE_COMMANDS_H

#include "site/broker/state/table.h"

// The site has just sent this word to the switch.
void sk_late_commands_note(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word);
void sk_late_commands_follow(sk_mqtt_change *change, const sk_mqtt_message *message); // sk_mqtt_extension's `moved`

#endif
