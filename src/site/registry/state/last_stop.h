// The last stop that the site has sent to each switch, for late_commands.h. From level 6 on.
//
// Invariant: a STOP row is in the group of its entity's command topic. sk_entity_save removes it when that changes.
// No argument may be borrowed from the table.
#ifndef SK_SITE_REGISTRY_STATE_LAST_STOP_H
#define SK_SITE_REGISTRY_STATE_LAST_STOP_H

#include "site/registry/state/order_rows.h"

typedef struct sk_last_stop {
    uint64_t sequence, sent_ms;
    bool is_lifted; // a client has started the switch since
    char word[SK_ORDER_VALUE_SIZE];
} sk_last_stop;

sk_last_stop sk_last_stop_read(const sk_value *row);
void sk_last_stop_put(sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_last_stop *stop); // NULL removes it
// The site has just sent this word to the switch.
void sk_last_stop_note(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word);

#endif
