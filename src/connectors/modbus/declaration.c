#include "connectors/modbus/declaration.h"

#include "base/hash.h"
#include "connectors/modbus/writing.h"

// The registry stores it, so a release that computed it otherwise would move every point.
uint64_t sk_modbus_target_of(const sk_modbus_unit *unit, const sk_modbus_point *point)
{
    const sk_endpoint *line = &unit->line->port.endpoint;
    sk_buffer text = {0};
    sk_buffer_printf(&text, "%s %s %u %u %u", line->host, line->port, unit->number, point->table, point->address);
    uint64_t hash = sk_hash64(0, text.data, text.size);
    sk_buffer_deinit(&text);
    return hash >> 16 | 1;
}

void sk_modbus_append_declaration(sk_buffer *out, const sk_modbus_unit *unit)
{
    sk_buffer_append_text(out, SK_ORDERS_REPORT "{\"points\":{");
    for (size_t i = 0, first = out->size; i < unit->map->count; i++) {
        const sk_modbus_point *point = &unit->map->points[i];
        if (!point->is_writable) continue;
        sk_device_order order = {.terms = sk_modbus_terms_of(point)};
        order.terms.target = sk_modbus_target_of(unit, point);
        sk_buffer_printf(out, "%s\"%s\":", out->size > first ? "," : "", point->name);
        sk_order_write(out, &order);
    }
    sk_buffer_append_text(out, "}}}");
}
