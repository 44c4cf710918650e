// The account of a connection (site/series/format/account.h), and how often each account makes this node write.
//
// A registered device that is over mqtt-write-share is read more slowly. A login may stand for any number of devices,
// so it is only reported. Clients without a login are not metered.
#ifndef SK_SITE_BROKER_NODE_ACCOUNTS_H
#define SK_SITE_BROKER_NODE_ACCOUNTS_H

#include "site/broker/node/state.h"
#include "site/series/state/excess.h"

// The connection has its client. The result lies in the broker's scratch, and is empty below level 5.
sk_slice sk_mqtt_account_of(const sk_mqtt_connection *connection);
// The user whose rights the connection has, if its account does not say so. Otherwise 0, as always below level 6.
uint32_t sk_mqtt_guest_of(const sk_mqtt_connection *connection);
// Has the log note an excess, unless it has lately.
void sk_mqtt_report_excess(sk_broker *broker, enum sk_resource resource, sk_slice account, sk_slice topic);

// For a message or a CONNECT that needs an entry now: how long it must wait, and that it is taken.
sk_ns sk_mqtt_account_delay(const sk_broker *broker, sk_slice account);
void sk_mqtt_account_writes(sk_broker *broker, sk_slice account, sk_slice topic);

#endif
