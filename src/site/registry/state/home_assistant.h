// The entities in a message of Home Assistant's MQTT discovery, which is for one of its entities or for a whole device.
// One of those may be several here: a thermostat has a temperature, a set-point, a mode and an action.
#ifndef SK_SITE_REGISTRY_STATE_HOME_ASSISTANT_H
#define SK_SITE_REGISTRY_STATE_HOME_ASSISTANT_H

#include "site/registry/state/entity_draft.h"

// `rest` is component/[node/]object/config, and `config` a JSON object.
void sk_home_assistant_read(sk_entity_drafts *out, sk_slice rest, sk_slice config);

#endif
