#include "mqtt/reason.h"

#include <stddef.h>

const char *sk_mqtt_reason_text(unsigned code)
{
    switch (code) {
#define X(name, value, text) \
    case value: return text;
        SK_MQTT_REASONS(X)
#undef X
    default: return NULL;
    }
}
