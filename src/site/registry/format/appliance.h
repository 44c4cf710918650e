// An *appliance* is one thing that a person operates, such as a lamp, a blind or a thermostat. Its entities belong together:
//
//     appliance   main entity        parts
//     light       light              light_brightness
//     cover       cover              cover_position
//     climate     climate_setpoint   climate_temperature, climate_mode, climate_action
//
// That follows from their keys and components, so it also holds for entities that an earlier release has stored.
// From level 6 on it decides outcomes.
#ifndef SK_SITE_REGISTRY_FORMAT_APPLIANCE_H
#define SK_SITE_REGISTRY_FORMAT_APPLIANCE_H

#include "site/registry/format/entity.h"

enum sk_entity_role { SK_ROLE_READING, SK_ROLE_SETTING, SK_ROLE_PART, SK_ROLE_MAIN };
enum sk_appliance_kind { SK_APPLIANCE_PLAIN, SK_APPLIANCE_LAMP, SK_APPLIANCE_MOTOR, SK_APPLIANCE_THERMOSTAT };

typedef struct sk_appliance {
    enum sk_entity_role role; // the entity's role in the appliance
    enum sk_appliance_kind kind;
    sk_slice key; // unique within the device; empty for a reading or a setting. It may borrow from the entity's key
} sk_appliance;

sk_appliance sk_appliance_of(sk_slice key, const sk_entity *entity);
const char *sk_entity_role_name(enum sk_entity_role role);

#endif
