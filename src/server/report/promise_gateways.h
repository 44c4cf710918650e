// The rows `gateways/SETTING` (promises.h): a Zigbee2MQTT has published settings with which alarms are lost.
#ifndef SK_SERVER_REPORT_PROMISE_GATEWAYS_H
#define SK_SERVER_REPORT_PROMISE_GATEWAYS_H

#include "server/report/promise_list.h"
#include "site/broker/state/publish.h"

// They wake nobody, and the settings are long to read. So only a report has them. `keyspace` may be NULL.
void sk_promises_judge_gateways(const sk_keyspace *keyspace, const sk_mqtt_local *local, unsigned founded_level,
                                sk_promises *out);
// For the rule `health` only: `gateways/held/SERIES` (site/series/state/stamps.h), and `gateways/state_file/TOPIC`.
void sk_promises_add_gateway_alarms(const sk_keyspace *keyspace, sk_promises *out);

#endif
