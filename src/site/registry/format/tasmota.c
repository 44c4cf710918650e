#include "site/registry/format/tasmota.h"

#include "base/text.h"
#include "site/registry/format/entity.h"

// These have the heat of the device itself, or repeat another sensor. In many relays, ANALOG is a thermistor on the board.
// ZbInfo answers a command once, with remembered values.
#define NO_SENSORS "ESP32 ENERGY ANALOG MHZ19 MHZ19B MPU6050 Global ZbInfo"

static const struct quantity {
    const char *member, *name, *unit, *conversion;
} quantities[] = {
    // TuyaSNS also sends each change by itself, in either unit, and does not say in which.
    {"Temperature", "temperature", "°C",
     "'' if 'TuyaSNS' in value_json and 'TempUnit' not in value_json else "
     "((v - 32) / 1.8) | round(2) if value_json.TempUnit == 'F' else v"},
    {"Humidity", "humidity", "%", "v"},
    {"Pressure", "pressure", "hPa",
     "(v * {'mmHg': 1.33322, 'inHg': 33.8639}.get(value_json.PressureUnit, 1)) | round(1)"},
    {"Illuminance", "illuminance", "lx", "v"},
};

static const struct quantity *quantity_of(sk_slice path)
{
    sk_slice chip, last = {0};
    if (!sk_text_next(&path, ' ', &chip) || sk_text_is_among(chip, NO_SENSORS)) return NULL;
    for (sk_slice member; sk_text_next(&path, ' ', &member);) last = member;
    // A chip with several probes numbers them.
    while (last.size && last.data[last.size - 1] >= '0' && last.data[last.size - 1] <= '9') last.size--;
    for (size_t i = 0; i < sizeof quantities / sizeof *quantities; i++) {
        if (sk_slice_equal(last, sk_slice_text(quantities[i].member))) return &quantities[i];
    }
    return NULL;
}

bool sk_tasmota_sensor(sk_slice topic, sk_slice path, sk_slice value, sk_buffer *items)
{
    const struct quantity *quantity = quantity_of(path);
    if (!quantity) return false;
    sk_buffer template = {0};
    sk_buffer_printf(&template, "{%% set v = %.*s %%}{{ %s }}", (int)value.size, (const char *)value.data,
                     quantity->conversion);
    sk_buffer_clear(items);
    (void)sk_entity_put(items, SK_ENTITY_NAME, sk_slice_text(quantity->name), (sk_slice){0});
    (void)sk_entity_put(items, SK_ENTITY_UNIT, sk_slice_text(quantity->unit), (sk_slice){0});
    (void)sk_entity_put(items, SK_ENTITY_TITLE, path, (sk_slice){0});
    bool fits = !sk_entity_put(items, SK_ENTITY_FEED, topic, sk_buffer_slice(&template));
    sk_buffer_deinit(&template);
    return fits;
}
