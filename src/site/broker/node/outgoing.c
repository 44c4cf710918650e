#include "site/broker/node/outgoing.h"

#include <stdlib.h>
#include "base/alloc.h"
#include "base/assert.h"

sk_mqtt_copy *sk_mqtt_copy_of(sk_slice bytes)
{
    sk_mqtt_copy *copy = sk_alloc(sizeof *copy + bytes.size);
    *copy = (sk_mqtt_copy){.references = 1, .size = bytes.size};
    if (bytes.size) memcpy(copy->bytes, bytes.data, bytes.size);
    return copy;
}

void sk_mqtt_copy_release(sk_mqtt_copy *copy)
{
    if (!copy || --copy->references) return;
    SK_ASSERT(!copy->holders);
    sk_free(copy);
}

sk_mqtt_copy *sk_mqtt_outgoing_copy(sk_mqtt_outgoing *outgoing)
{
    if (!outgoing->copy) {
        // The message is written behind the head, so that a large one is not in memory twice.
        sk_buffer bytes = {0};
        sk_buffer_append(&bytes, &(sk_mqtt_copy){.references = 1}, offsetof(sk_mqtt_copy, bytes));
        sk_mqtt_message_write(&bytes, &outgoing->message);
        outgoing->copy = sk_realloc(bytes.data, bytes.size);
        outgoing->copy->size = bytes.size - offsetof(sk_mqtt_copy, bytes);
    }
    outgoing->copy->references++;
    return outgoing->copy;
}

void sk_mqtt_outgoing_end(sk_mqtt_outgoing *outgoing)
{
    sk_mqtt_copy_release(outgoing->copy);
    outgoing->copy = NULL;
}

static int compare_options(const void *a, const void *b)
{
    sk_mqtt_options one = *(const sk_mqtt_options *)a, other = *(const sk_mqtt_options *)b;
    return (one > other) - (one < other);
}

size_t sk_mqtt_copies(sk_mqtt_options *options, size_t count, bool own)
{
    size_t kept = 0;
    sk_mqtt_options *merged = NULL;
    for (size_t i = 0; i < count; i++) {
        sk_mqtt_options one = options[i], qos = one & SK_MQTT_OPTION_QOS;
        bool apart = one >> SK_MQTT_OPTION_ID_SHIFT || (own && (one & SK_MQTT_OPTION_NO_LOCAL));
        if (apart || !merged) {
            if (!apart) merged = &options[kept];
            options[kept++] = one;
            continue;
        }
        if (qos > (*merged & SK_MQTT_OPTION_QOS)) *merged = (*merged & ~(sk_mqtt_options)SK_MQTT_OPTION_QOS) | qos;
        *merged |= one & SK_MQTT_OPTION_KEEP_RETAIN;
    }
    if (kept > 1) qsort(options, kept, sizeof *options, compare_options);
    return kept;
}
