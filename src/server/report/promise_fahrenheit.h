// The row `fahrenheit`, while a device's state `device_fahrenheit` is on and its `temperature` is taken for °C.
//
// Some devices send their temperature as a bare number, and name its unit only in another message, which may come
// before it, after it, or never. So the number cannot be converted safely, and the owner is told.
#ifndef SK_SERVER_REPORT_PROMISE_FAHRENHEIT_H
#define SK_SERVER_REPORT_PROMISE_FAHRENHEIT_H

#include "server/command/command.h"
#include "server/report/promise_list.h"

void sk_promises_judge_fahrenheit(const sk_node *node, sk_promises *out);
// For the rule `health` only, since these rows name devices: fahrenheit/ID.
void sk_promises_add_fahrenheit_alarms(const sk_node *node, sk_promises *out);

#endif
