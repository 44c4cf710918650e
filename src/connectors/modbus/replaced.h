// What a connector must know of the definition that it replaces.
//
// A point is *gone* if a device's map has read it and no longer does. A value with the hold `change` would last for
// ever, since the device still answers. The old worker goes on for a moment after an edit, so it is the new one that ends
// those values (samples.h), and their names are part of its definition.
#ifndef SK_CONNECTORS_MODBUS_REPLACED_H
#define SK_CONNECTORS_MODBUS_REPLACED_H

#include "connectors/modbus/settings.h"

// For `prepare`. `out` is zeroed, and stays so if there is no such definition, or this login may not read it.
void sk_modbus_replaced_read(sk_modbus_replaced *out, sk_connector *connector, sk_server *admin);
void sk_modbus_replaced_deinit(sk_modbus_replaced *replaced);

#endif
