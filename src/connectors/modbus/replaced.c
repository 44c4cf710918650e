#include "connectors/modbus/replaced.h"

#include "base/words.h"
#include "connectors/modbus/declaration.h"
#include "wire/codec.h"

enum { INHERITED_SIZE_MAX = 4096 }; // beyond it, names of earlier edits are dropped; a worker has long ended them

static void add_name(sk_buffer *names, sk_slice name)
{
    for (sk_slice rest = sk_buffer_slice(names), one; sk_text_next_word(&rest, &one);) {
        if (sk_slice_equal(one, name)) return;
    }
    if (names->size) sk_buffer_append_byte(names, ' ');
    sk_buffer_append_slice(names, name);
}

static void compare_units(sk_modbus_replaced *out, const sk_modbus_unit *former, const sk_modbus_unit *unit)
{
    for (size_t i = 0; i < former->map->count; i++) {
        sk_slice name = sk_slice_text(former->map->points[i].name);
        if (sk_modbus_gives_samples(&former->map->points[i]) && !sk_modbus_map_gives_samples(unit->map, name))
            add_name(&out->gone, name);
    }
    if (!former->map->has_set_points) return;
    sk_buffer report = {0};
    sk_modbus_append_declaration(&report, former);
    sk_write_sized(&out->declarations, sk_slice_text(former->device));
    sk_write_sized(&out->declarations, sk_buffer_slice(&report));
    sk_buffer_deinit(&report);
}

static bool compare(const sk_connector *connector, const sk_connector *replaced)
{
    const sk_modbus_settings *settings = connector->state, *former = replaced->state;
    sk_modbus_replaced *out = settings->replaced;
    for (size_t i = 0; i < former->units.count; i++) {
        for (size_t j = 0; j < settings->units.count; j++) {
            const sk_modbus_unit *old = sk_modbus_unit_at(former, i), *unit = sk_modbus_unit_at(settings, j);
            if (!strcmp(old->device, unit->device)) compare_units(out, old, unit);
        }
    }
    // No worker need have run between two edits.
    const char *earlier = sk_connector_setting(replaced, SK_MODBUS_GONE_SETTING);
    size_t size_max = out->gone.size + INHERITED_SIZE_MAX;
    for (sk_slice rest = sk_slice_text(earlier ? earlier : ""), name;
         out->gone.size < size_max && sk_text_next_word(&rest, &name);)
        add_name(&out->gone, name);
    return true;
}

void sk_modbus_replaced_read(sk_modbus_replaced *out, sk_connector *connector, sk_server *admin)
{
    sk_modbus_settings *settings = connector->state;
    settings->replaced = out;
    (void)sk_connector_is_like_replaced(connector, admin, compare);
    settings->replaced = NULL;
}

void sk_modbus_replaced_deinit(sk_modbus_replaced *replaced)
{
    sk_buffer_deinit(&replaced->gone);
    sk_buffer_deinit(&replaced->declarations);
}
