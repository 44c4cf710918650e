#include "site/broker/node/passed.h"

#include "base/level.h"
#include "site/broker/state/extension.h"

bool sk_mqtt_stop_behind(const sk_broker *broker, const sk_mqtt_message *message, uint64_t sequence, sk_buffer *room,
                         sk_mqtt_message *stop)
{
    const sk_mqtt_extension *extension = broker->keyspace ? sk_mqtt_extension_in(broker->keyspace) : NULL;
    // A node that knows no sequence says INT64_MAX.
    uint64_t heard = sequence ? sequence : message->arrived_ms && message->heard < INT64_MAX ? message->heard : 0;
    if (!extension || broker->env->level < SK_LEVEL_6 || !extension->is_passed(broker->keyspace, message, heard, room))
        return false;
    *stop = (sk_mqtt_message){.topic = message->topic, .payload = sk_buffer_slice(room), .qos = message->qos};
    return true;
}
