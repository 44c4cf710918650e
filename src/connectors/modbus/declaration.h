// The report by which a unit declares its set-points to the registry.
#ifndef SK_CONNECTORS_MODBUS_DECLARATION_H
#define SK_CONNECTORS_MODBUS_DECLARATION_H

#include "connectors/modbus/unit.h"

// Identifies the line, unit and address that a point is written to. It is never 0.
uint64_t sk_modbus_target_of(const sk_modbus_unit *unit, const sk_modbus_point *point);
void sk_modbus_append_declaration(sk_buffer *out, const sk_modbus_unit *unit);

#endif
