// What stands for the other entities of a door, a blind or a lamp (motors.h). An order for one of them moves the same
// thing, so it yields to that too (precedence.h). From level 6 on; all of it decides outcomes.
#ifndef SK_SITE_REGISTRY_STATE_SIBLINGS_H
#define SK_SITE_REGISTRY_STATE_SIBLINGS_H

#include "site/registry/state/order_rows.h"

typedef struct sk_siblings {
    bool is_repaired;
    bool is_cut_out;       // one holds, and the word would undo it
    uint64_t severity;     // of that
    uint64_t stopped_ms;   // by a person at the site
    sk_slice stopped_lamp; // that entity, if it may since have been lit at the wall; borrowed from the table
    uint64_t ordered_ms;   // by a person or a rule there
} sk_siblings;

sk_siblings sk_siblings_of(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word);
// Whether an order that is about to be sent meets their repair, or a cut-out that outranks its own rule.
bool sk_siblings_hold_back(const sk_mqtt_change *change, sk_slice id, sk_slice key, const sk_device_order *order);
// A person has ordered this word, so their latches no longer count. A rule that holds still does.
void sk_siblings_override(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word);
uint64_t sk_order_given_at_site_ms(const sk_device_order *order); // 0: neither a person nor a rule there has given it

#endif
