// Why an entry of the broker's is written, judged by its first step. docs/manual/flash.md explains the answers.
#ifndef SK_SITE_BROKER_STATE_CAUSE_H
#define SK_SITE_BROKER_STATE_CAUSE_H

#include "base/cause.h"
#include "site/broker/state/table.h"

// `entry`: what follows SK_ANSWER_PART; it need not be well formed. The name is borrowed from it, or from the table.
sk_cause sk_mqtt_cause_of(const sk_keyspace *keyspace, sk_slice entry);

#endif
