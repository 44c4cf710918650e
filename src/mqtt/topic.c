#include "mqtt/topic.h"

// The size of the acceptable character of several bytes with which `text` begins, or 0.
static size_t character_size(const uint8_t *text, size_t size)
{
    static const uint32_t least[] = {0, 0, 0xA0, 0x800, 0x10000}; // U+0080 to U+009F are control characters
    size_t count = text[0] >= 0xF8 ? 0 : text[0] >= 0xF0 ? 4 : text[0] >= 0xE0 ? 3 : text[0] >= 0xC0 ? 2 : 0;
    if (count == 0 || count > size) return 0;
    uint32_t point = text[0] & (0x7FU >> count);
    for (size_t i = 1; i < count; i++) {
        if ((text[i] & 0xC0) != 0x80) return 0;
        point = point << 6 | (text[i] & 0x3FU);
    }
    bool surrogate = point >= 0xD800 && point <= 0xDFFF;
    bool non_character = (point >= 0xFDD0 && point <= 0xFDEF) || (point & 0xFFFE) == 0xFFFE;
    return point < least[count] || point > 0x10FFFF || surrogate || non_character ? 0 : count;
}

// No byte of eight is below 0x20 or above 0x7E.
static bool are_printable(const uint8_t *at)
{
    const uint64_t ones = UINT64_MAX / 0xFF;
    uint64_t word;
    memcpy(&word, at, sizeof word);
    return !((word | (word + ones) | (word - 0x20 * ones)) & 0x80 * ones);
}

bool sk_mqtt_string_valid(sk_slice text)
{
    if (text.size > SK_MQTT_STRING_SIZE_MAX) return false;
    for (size_t at = 0; at < text.size;) {
        if (text.size >= 8 && text.size - at < 8 && are_printable(text.data + text.size - 8)) return true;
        uint8_t byte = text.data[at];
        size_t size = text.size - at >= 8 && are_printable(text.data + at) ? 8
                      : byte >= 0x20 && byte < 0x7F                        ? 1
                                                    : character_size(text.data + at, text.size - at);
        if (size == 0) return false;
        at += size;
    }
    return true;
}

static bool has_few_levels(sk_slice text)
{
    return text.size < SK_MQTT_LEVELS_MAX || sk_mqtt_level_count(text) <= SK_MQTT_LEVELS_MAX;
}

bool sk_mqtt_topic_valid(sk_slice topic)
{
    return topic.size > 0 && sk_mqtt_string_valid(topic) && !sk_mqtt_filter_has_wildcard(topic) &&
           has_few_levels(topic);
}

bool sk_mqtt_filter_has_wildcard(sk_slice filter)
{
    return filter.size > 0 && (memchr(filter.data, '+', filter.size) || memchr(filter.data, '#', filter.size));
}

size_t sk_mqtt_level_count(sk_slice text)
{
    const uint64_t ones = UINT64_MAX / 0xFF, low = 0x7F * ones;
    size_t levels = 1, at = 0;
    for (uint64_t word; text.size - at >= sizeof word; at += sizeof word) {
        memcpy(&word, text.data + at, sizeof word);
        word ^= '/' * ones;
        uint64_t zeros = ~(((word & low) + low) | word | low) >> 7; // 1 in each byte that was a separator
        levels += (size_t)(zeros * ones >> 56);
    }
    for (; at < text.size; at++) levels += text.data[at] == '/';
    return levels;
}

bool sk_mqtt_filter_valid(sk_slice filter)
{
    if (filter.size == 0 || !sk_mqtt_string_valid(filter)) return false;
    if (!sk_mqtt_filter_has_wildcard(filter)) return has_few_levels(filter);
    for (size_t levels = 1; levels <= SK_MQTT_LEVELS_MAX; levels++) {
        sk_slice level;
        bool more = sk_mqtt_level_take(&filter, &level);
        if (level.size > 1 && sk_mqtt_filter_has_wildcard(level)) return false;
        if (!more) return true;
        if (sk_mqtt_level_is(level, '#')) return false;
    }
    return false;
}

bool sk_mqtt_subscription_split(sk_slice text, sk_slice *group, sk_slice *filter)
{
    sk_slice first;
    *group = sk_slice_make(NULL, 0);
    *filter = text;
    sk_mqtt_level_take(&text, &first);
    if (sk_slice_equal(first, sk_slice_text("$share"))) {
        sk_mqtt_level_take(&text, group);
        *filter = text;
        if (!sk_mqtt_topic_valid(*group)) return false;
    }
    return sk_mqtt_filter_valid(*filter);
}

static bool hidden(sk_slice filter, sk_slice topic)
{
    return topic.size > 0 && topic.data[0] == '$' && filter.size > 0 &&
           (filter.data[0] == '+' || filter.data[0] == '#');
}

bool sk_mqtt_matches(sk_slice filter, sk_slice topic)
{
    if (hidden(filter, topic)) return false;
    for (;;) {
        sk_slice wanted, level;
        bool filter_goes_on = sk_mqtt_level_take(&filter, &wanted);
        if (sk_mqtt_level_is(wanted, '#')) return true;
        bool topic_goes_on = sk_mqtt_level_take(&topic, &level);
        if (!sk_mqtt_level_is(wanted, '+') && !sk_slice_equal(wanted, level)) return false;
        if (!topic_goes_on) return !filter_goes_on || sk_mqtt_level_is(filter, '#');
        if (!filter_goes_on) return false;
    }
}

sk_slice sk_mqtt_filter_prefix(sk_slice filter)
{
    for (size_t i = 0; i < filter.size; i++) {
        if (filter.data[i] == '+') return sk_slice_make(filter.data, i);
        if (filter.data[i] == '#') return sk_slice_make(filter.data, i > 0 ? i - 1 : 0);
    }
    return filter;
}

static bool seek_to(sk_buffer *from, sk_slice topic, size_t kept, sk_slice level, const char *end)
{
    sk_buffer_clear(from);
    sk_buffer_append(from, topic.data, kept);
    sk_buffer_append_slice(from, level);
    sk_buffer_append_text(from, end);
    return true;
}

// The separator is not the least byte: "a" < "a b" < "a/b" < "a0". So a level and its branch are two places.
bool sk_mqtt_filter_seek(sk_slice filter, sk_slice topic, sk_buffer *from)
{
    sk_slice none = sk_slice_text("");
    if (hidden(filter, topic)) return seek_to(from, topic, 0, none, "%");
    size_t at = 0;         // where this level of the topic begins
    size_t after_plus = 0; // where the one after the last `+` does
    for (bool filter_goes_on = true; filter_goes_on;) {
        sk_slice wanted, level;
        sk_slice tail = sk_slice_make(topic.data + at, topic.size - at);
        sk_slice rest = tail;
        filter_goes_on = sk_mqtt_level_take(&filter, &wanted);
        bool topic_goes_on = sk_mqtt_level_take(&rest, &level);
        if (sk_mqtt_level_is(wanted, '+')) {
            if (!topic_goes_on) return seek_to(from, topic, topic.size, none, "\x01");
            after_plus = at + level.size + 1;
        } else if (!topic_goes_on || !sk_slice_equal(wanted, level)) {
            if (sk_slice_compare(tail, wanted) < 0) return seek_to(from, topic, at, wanted, "");
            bool before_branch = tail.size >= wanted.size &&
                                 sk_slice_equal(sk_slice_make(tail.data, wanted.size), wanted) &&
                                 (tail.size == wanted.size || tail.data[wanted.size] < '/');
            if (filter_goes_on && before_branch) return seek_to(from, topic, at, wanted, "/");
            break;
        }
        at += level.size + 1;
    }
    return after_plus > 0 && seek_to(from, topic, after_plus - 1, none, "0");
}
