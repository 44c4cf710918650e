#include "site/registry/format/shelly.h"

#include "base/json_read.h"
#include "base/text.h"

#define RPC_SUFFIX    "/events/rpc"
#define ANSWER_SUFFIX "/status"
#define GEN1_SUFFIX   "/info"

enum { DYNAMIC_ID_MIN = 200 };

// The first generation's topics whose values hold, and where the status of a model that uses them has those values.
// A # stands for the number of a channel.
static const struct gen1_value {
    char topic[24], path[24];
} gen1_values[] = {
    {"/relay/#", "relays #"},
    {"/input/#", "inputs #"},
    {"/light/#", "lights #"},
    {"/color/#", "lights #"},
    {"/roller/#/pos", "rollers #"},
    {"/valve/#/state", "valves #"},
    {"/overtemperature", "overtemperature"},
    {"/ext_temperature/#", "ext_temperature #"},
    {"/ext_humidity/#", "ext_humidity #"},
    {"/ext_switch/#", "ext_switch #"},
    {"/sensor/temperature", "tmp value"}, // a relay's own temperature has no `value`
    {"/sensor/humidity", "hum"},
    {"/sensor/lux", "lux"},
    {"/sensor/state", "sensor state"},
    {"/sensor/tilt", "accel"},
    {"/sensor/vibration", "accel"},
    {"/sensor/flood", "flood"},
    {"/sensor/smoke", "smoke"},
    {"/sensor/gas", "gas_sensor"},
    {"/sensor/battery", "bat"},
    {"/status", "sensor motion"},
    {"/status", "thermostats"},
};

static sk_slice member(sk_slice object, const char *name)
{
    return sk_json_member(object, sk_slice_text(name));
}

bool sk_shelly_is_rpc_topic(sk_slice topic)
{
    return sk_text_has_suffix(topic, RPC_SUFFIX);
}

// A script may publish on these topics too. Only the firmware's own status has `sys`, or in the first generation `mac`.
void sk_shelly_status_init(sk_shelly_status *status, sk_slice topic, sk_slice json)
{
    *status = (sk_shelly_status){0};
    if (sk_shelly_is_rpc_topic(topic) &&
        sk_slice_equal(member(json, "method"), sk_slice_text("\"NotifyFullStatus\""))) {
        json = member(json, "params");
        topic.size -= strlen(RPC_SUFFIX);
    } else if (sk_text_has_suffix(topic, ANSWER_SUFFIX) && sk_json_type_of(member(json, "sys")) == SK_JSON_OBJECT) {
        topic.size -= strlen(ANSWER_SUFFIX);
    } else if (sk_text_has_suffix(topic, GEN1_SUFFIX) && sk_text_begins(topic, sk_slice_text("shellies/")) &&
               member(json, "mac").size) {
        status->is_gen1 = true;
        topic.size -= strlen(GEN1_SUFFIX);
    } else {
        return;
    }
    if (sk_json_type_of(json) != SK_JSON_OBJECT) return;
    status->json = json;
    status->prefix = topic;
    if (status->is_gen1) return;
    sk_buffer_append_text(&status->notification, "{\"method\":\"NotifyFullStatus\",\"params\":");
    sk_buffer_append_slice(&status->notification, json);
    sk_buffer_append_byte(&status->notification, '}');
}

void sk_shelly_status_deinit(sk_shelly_status *status)
{
    sk_buffer_deinit(&status->notification);
}

// Empty: the topic is not this device's.
static sk_slice suffix_of(const sk_shelly_status *status, sk_slice topic)
{
    return sk_text_begins(topic, status->prefix) ? sk_text_after(topic, status->prefix.size) : (sk_slice){0};
}

bool sk_shelly_notifies_on(const sk_shelly_status *status, sk_slice topic)
{
    return sk_slice_equal(suffix_of(status, topic), sk_slice_text(RPC_SUFFIX));
}

// Takes the digits off the front. -1: there are none.
static int take_id(sk_slice *text)
{
    int id = -1;
    for (; text->size && text->data[0] >= '0' && text->data[0] <= '9'; *text = sk_text_after(*text, 1)) {
        if (id < DYNAMIC_ID_MIN) id = (id < 0 ? 0 : 10 * id) + (text->data[0] - '0');
    }
    return id;
}

// And at least one.
static bool names_only_fixed(sk_slice template)
{
    bool names = false;
    for (size_t i = 0; i < template.size; i++) {
        if (template.data[i] != ':') continue;
        sk_slice rest = sk_text_after(template, i + 1);
        int id = take_id(&rest);
        if (id < 0 || !sk_text_take_one_of(&rest, "'\"")) continue;
        if (id >= DYNAMIC_ID_MIN) return false;
        names = true;
    }
    return names;
}

static bool matches(sk_slice suffix, const char *pattern, uint8_t *channel)
{
    if (suffix.size != strlen(pattern)) return false;
    for (size_t i = 0; i < suffix.size; i++) {
        if (pattern[i] == '#' && suffix.data[i] >= '0' && suffix.data[i] <= '9') *channel = suffix.data[i];
        else if (suffix.data[i] != (uint8_t)pattern[i]) return false;
    }
    return true;
}

// Some lists of channels are arrays, and some are objects with the numbers as names.
static sk_slice channel_of(sk_slice list, uint8_t channel)
{
    if (sk_json_type_of(list) != SK_JSON_ARRAY) return sk_json_member(list, sk_slice_make(&channel, 1));
    sk_slice element;
    for (uint8_t digit = '0'; sk_json_next(&list, NULL, &element); digit++) {
        if (digit == channel) return element;
    }
    return (sk_slice){0};
}

static enum sk_shelly_listing gen1_lists(const sk_shelly_status *status, sk_slice suffix, uint64_t *scanned)
{
    if (sk_slice_equal(suffix, sk_slice_text(GEN1_SUFFIX))) return SK_SHELLY_NO_SAY;
    enum sk_shelly_listing listing = SK_SHELLY_MAY_HAVE;
    for (size_t i = 0; i < sizeof gen1_values / sizeof *gen1_values; i++) {
        uint8_t channel = '0';
        if (!matches(suffix, gen1_values[i].topic, &channel)) continue;
        sk_slice value = status->json;
        *scanned += value.size;
        for (sk_slice path = sk_slice_text(gen1_values[i].path), name; sk_text_next(&path, ' ', &name);)
            value = name.data[0] == '#' ? channel_of(value, channel) : sk_json_member(value, name);
        if (value.size) return SK_SHELLY_MAY_HAVE;
        listing = SK_SHELLY_LACKS;
    }
    return listing;
}

enum sk_shelly_listing sk_shelly_lists(const sk_shelly_status *status, sk_slice topic, sk_slice template,
                                       uint64_t *scanned)
{
    if (status->is_gen1) return gen1_lists(status, suffix_of(status, topic), scanned);
    if (!sk_shelly_notifies_on(status, topic)) return SK_SHELLY_NO_SAY;
    sk_slice notification = sk_buffer_slice(&status->notification);
    sk_template_input input = {.value = notification, .json = notification, .scanned = template.size};
    sk_buffer text = {0};
    bool lacks = names_only_fixed(template) && sk_template_render(template, &input, &text) == SK_RENDERED_ABSENT;
    sk_buffer_deinit(&text);
    *scanned += input.scanned;
    return lacks ? SK_SHELLY_LACKS : SK_SHELLY_MAY_HAVE;
}

bool sk_shelly_lacks_path(const sk_shelly_status *status, sk_slice path)
{
    sk_slice component, name;
    if (!sk_text_next(&path, ' ', &component)) return false;
    sk_slice rest = component;
    int id = sk_text_next(&rest, ':', &name) ? take_id(&rest) : -1;
    if (id < 0 || id >= DYNAMIC_ID_MIN || rest.size) return false;
    sk_slice value = sk_json_member(status->json, component);
    while (sk_json_type_of(value) == SK_JSON_OBJECT && sk_text_next(&path, ' ', &name))
        value = sk_json_member(value, name);
    return sk_json_type_of(value) == SK_JSON_NONE;
}

bool sk_shelly_is_blu(sk_slice component)
{
    sk_slice type;
    return sk_text_next(&component, ':', &type) && sk_text_is_among(type, "bthomesensor bthomedevice blutrv");
}

// Small numbers are no dates. They could come again after each restart, and a change would look like a repetition.
uint64_t sk_shelly_stamp(sk_slice component_status)
{
    double seconds;
    bool is_date =
        sk_template_number(member(component_status, "last_updated_ts"), &seconds) && seconds > 1e9 && seconds < 1e10;
    return is_date ? (uint64_t)(seconds * 1000) : 0;
}
