// What a leader asks of its own space so that rules run (site/rules/node). An order is `RULE <space> kind argument`: it takes the
// way of a script, but has no row, so no client can send it. Only its result is stored.
//
// The broker lives in the default space. A rule elsewhere puts its commands for it in the space's *outbox*, in the entry
// of their event. DELIVER runs them in the default space, in order, and notes the last number there, so a repetition
// does nothing. SENT then removes them. Wishes that later ones have overtaken are not run as they are (wish_queue.h).
#ifndef SK_SITE_RULES_STEP_ORDERS_H
#define SK_SITE_RULES_STEP_ORDERS_H

#include "redis/keyspace/data.h"

enum sk_rule_order {
    SK_RULE_ORDER_STEP = 's',    // a rule's name, as its user. Replies 0 if the input must wait, else 1
    SK_RULE_ORDER_FOUND = 'f',   // findings (site/rules/state/findings.h), and then a step
    SK_RULE_ORDER_HEARD = 'h',   // the space's clock, in digits, at the end of an outage (site/rules/node/outages.h)
    SK_RULE_ORDER_SWEEP = 'g',   // removes some rows of rules that are gone
    SK_RULE_ORDER_DELIVER = 'd', // a batch, as its user. Replies a receipt
    SK_RULE_ORDER_SENT = 'a',    // that receipt
    SK_RULE_ORDER_GONE = 'x',    // the id of a dropped space, in digits. Its rules' wishes are withdrawn
};

void sk_rule_order_write(sk_buffer *out, enum sk_rule_order kind, sk_slice argument);
// The oldest commands of the outbox that have one user. False: it is empty.
bool sk_rule_outbox_batch(const sk_keyspace *keyspace, uint32_t space, sk_buffer *batch, uint32_t *user);
// The space of one of the rules that have delivered wishes here. 0: there are no more.
uint32_t sk_rule_outbox_wisher_at(const sk_keyspace *keyspace, uint64_t index);

#endif
