// How a set-point is written: the words behind the range in a map's column `write`, and what the registry is told of it.
#ifndef SK_CONNECTORS_MODBUS_WRITING_H
#define SK_CONNECTORS_MODBUS_WRITING_H

#include "connectors/modbus/point.h"
#include "site/registry/format/order.h"

// Takes those words off the end of `cell`. Returns NULL, or what is wrong.
const char *sk_modbus_writing_read(sk_slice *cell, sk_modbus_point *point);
sk_order_terms sk_modbus_terms_of(const sk_modbus_point *point);

#endif
