#include "site/registry/format/appliance.h"

#include "base/words.h"

const char *sk_entity_role_name(enum sk_entity_role role)
{
    static const char *const names[] = {"reading", "setting", "part", "main"};
    return names[role];
}

static enum sk_appliance_kind kind_of(sk_slice component)
{
    if (sk_text_is_among(component, "climate water_heater")) return SK_APPLIANCE_THERMOSTAT;
    if (sk_text_is_among(component, "cover valve")) return SK_APPLIANCE_MOTOR;
    return sk_text_is_among(component, "light") ? SK_APPLIANCE_LAMP : SK_APPLIANCE_PLAIN;
}

// Zigbee2MQTT announces many options as switches. Unlike a relay, each takes its commands on a topic below `set`.
static bool is_option(sk_slice component, sk_slice command)
{
    static const char level[] = "/set/";
    return sk_text_is_among(component, "switch") && memmem(command.data, command.size, level, sizeof level - 1);
}

sk_appliance sk_appliance_of(sk_slice key, const sk_entity *entity)
{
    const sk_slice *fields = entity->fields;
    sk_slice name = fields[SK_ENTITY_NAME].size ? fields[SK_ENTITY_NAME] : key, command = fields[SK_ENTITY_COMMAND];
    sk_slice component = fields[SK_ENTITY_COMPONENT].size ? fields[SK_ENTITY_COMPONENT] : name;
    sk_appliance alone = {.role = command.size ? SK_ROLE_SETTING : SK_ROLE_READING};
    enum sk_appliance_kind kind = kind_of(component);
    if (fields[SK_ENTITY_HOUSEKEEPING].size) return alone;
    if (sk_text_is_among(key, "position") && !fields[SK_ENTITY_UNIQUE].size && !command.size) // as profiles have it
        return (sk_appliance){SK_ROLE_PART, SK_APPLIANCE_MOTOR, sk_slice_text("cover")};
    if (kind && !sk_slice_equal(name, component)) {
        size_t size = key.size > name.size ? key.size - name.size - 1 : 0;
        if (size && sk_slice_equal(sk_text_after(key, size + 1), name)) key.size = size;
        return (sk_appliance){sk_text_is_among(name, "setpoint") ? SK_ROLE_MAIN : SK_ROLE_PART, kind, key};
    }
    bool is_operated = kind || sk_text_is_among(component, "switch fan lock siren humidifier");
    return is_operated && command.size && !is_option(component, command) ? (sk_appliance){SK_ROLE_MAIN, kind, key}
                                                                         : alone;
}
