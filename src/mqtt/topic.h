// Topic names and filters (MQTT 5, section 4.7 and 4.8). Except for the checks, functions expect valid ones.
#ifndef SK_MQTT_TOPIC_H
#define SK_MQTT_TOPIC_H

#include "base/bytes.h"

#define SK_MQTT_STRING_SIZE_MAX 65535
#define SK_MQTT_LEVELS_MAX      201 // 200 separators, as in Mosquitto
#define SK_MQTT_LEVEL_SHORT     24  // bytes; a shorter level is not worth a call

// UTF-8 of at most 65,535 bytes, without control characters and non-characters (section 1.5.4).
bool sk_mqtt_string_valid(sk_slice text);
// Such a string, not empty, within the limit on levels, and without wildcards.
bool sk_mqtt_topic_valid(sk_slice topic);
// Likewise, with wildcards as whole levels and `#` last. It knows nothing of $share.
bool sk_mqtt_filter_valid(sk_slice filter);

// Splits what a client subscribes to into the group of `$share/GROUP/FILTER`, empty if it is not shared, and the
// filter. False if either is invalid.
bool sk_mqtt_subscription_split(sk_slice text, sk_slice *group, sk_slice *filter);

// Takes the first level off `rest`. Returns whether another follows: "a/" has the levels "a" and "".
static inline bool sk_mqtt_level_take(sk_slice *rest, sk_slice *level)
{
    size_t size = 0;
    while (size < rest->size && rest->data[size] != '/' && size < SK_MQTT_LEVEL_SHORT) size++;
    if (size == SK_MQTT_LEVEL_SHORT) {
        const uint8_t *end = memchr(rest->data + size, '/', rest->size - size);
        size = end ? (size_t)(end - rest->data) : rest->size;
    }
    *level = sk_slice_make(rest->data, size);
    bool more = size < rest->size;
    *rest = more ? sk_slice_make(rest->data + size + 1, rest->size - size - 1) : sk_slice_make(NULL, 0);
    return more;
}

static inline bool sk_mqtt_level_is(sk_slice level, char wildcard)
{
    return level.size == 1 && level.data[0] == (uint8_t)wildcard;
}

// A filter that begins with a wildcard matches no topic that begins with `$`.
bool sk_mqtt_matches(sk_slice filter, sk_slice topic);
// What every matching topic begins with: "a/b/" for a/b/+/c, "a" for a/#, all of a filter without wildcards.
sk_slice sk_mqtt_filter_prefix(sk_slice filter);
bool sk_mqtt_filter_has_wildcard(sk_slice filter);
size_t sk_mqtt_level_count(sk_slice text); // of any bytes

// For a walk over topics in byte order that has met one which `filter` does not match: sets `from` to a greater string
// such that nothing between the two matches. False if no greater topic matches. So the walk seeks past whole branches.
bool sk_mqtt_filter_seek(sk_slice filter, sk_slice topic, sk_buffer *from);

#endif
