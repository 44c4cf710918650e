// What stands for the other entities of a door, a blind or a lamp (motors.h). An order for one of them moves the same
// thing, so it yields to that too (precedence.h). From level 6 on; all of it decides outcomes.
#ifndef SK_SITE_REGISTRY_STATE_SIBLINGS_H
#define SK_SITE_REGISTRY_STATE_SIBLINGS_H

#include "site/registry/state/order_rows.h"

typedef struct sk_siblings {
    bool is_repaired;
    bool is_cut_out;       // a sibling has a cut-out that the word would undo
    uint64_t severity;     // the highest severity of those cut-outs
    uint64_t stopped_ms;   // when a person at the site last stopped a sibling
    sk_slice stopped_lamp; // that sibling, if it may since have been lit at the wall; borrowed from the table
    uint64_t ordered_ms;   // when a person or a rule at the site last gave a sibling an order
} sk_siblings;

sk_siblings sk_siblings_of(const sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word);
// Whether an order that is about to be sent meets a sibling's repair, or a cut-out that outranks its own rule.
bool sk_siblings_hold_back(const sk_mqtt_change *change, sk_slice id, sk_slice key, const sk_device_order *order);
// A person has ordered this word, so the siblings' latches no longer count. A rule that holds still does.
void sk_siblings_override(sk_mqtt_change *change, sk_slice id, sk_slice key, const char *word);
uint64_t sk_order_given_at_site_ms(const sk_device_order *order); // 0: neither a person nor a rule there has given it

#endif
