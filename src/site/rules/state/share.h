// A device's share of a rule's alarms. One gateway can make thousands, which must not hide another device's: neither by
// taking all of the rule's findings (findings.h), nor by going first in what people are told (next_message.h).
#ifndef SK_SITE_RULES_STATE_SHARE_H
#define SK_SITE_RULES_STATE_SHARE_H

#include "site/series/state/share.h"

// Who pays for an alarm: the account of its series, or else the device that its name has as a label. May be empty.
// The result is borrowed from `room` or from the key space.
sk_slice sk_alarm_payer(const sk_keyspace *keyspace, sk_slice subject, sk_series_payers *room);

#endif
