#include "site/registry/state/announcement.h"

#include "base/json_read.h"
#include "base/text.h"
#include "mqtt/topic.h"
#include "site/registry/format/template.h"

enum { PAYLOAD_MAX = 256 * 1024 }; // it decides outcomes

static bool is(sk_slice text, const char *wanted)
{
    return sk_slice_equal(text, sk_slice_text(wanted));
}

// What a word cannot hold becomes `_`.
static void append_word(sk_buffer *out, sk_slice text)
{
    for (size_t i = 0; text.data && i < text.size && out->size < SK_DEVICE_WORD_MAX; i++)
        sk_buffer_append_byte(out, sk_device_is_word(sk_slice_make(text.data + i, 1)) ? text.data[i] : '_');
}

static void add_capability(sk_announcement *out, sk_slice text)
{
    sk_buffer word = {0};
    append_word(&word, text);
    if (word.size) sk_device_list_put(&out->says.fields[SK_DEVICE_ANNOUNCED], sk_buffer_slice(&word));
    sk_buffer_deinit(&word);
}

static void describe(sk_announcement *out, enum sk_device_field field, sk_slice text)
{
    if (text.size <= SK_DEVICE_TEXT_MAX && sk_mqtt_string_valid(text)) sk_device_draft_put(&out->says, field, text);
}

static void watch(sk_buffer *watched, sk_buffer *how, sk_slice topic, const sk_availability *availability)
{
    if (topic.size > SK_DEVICE_TOPIC_MAX || !sk_mqtt_topic_valid(topic) || sk_text_begins(topic, sk_slice_text("$")) ||
        availability->up.size + availability->down.size + availability->member.size > SK_DEVICE_TOPIC_MAX)
        return;
    sk_buffer_set(watched, topic);
    sk_write_sized(how, availability->up);
    sk_write_sized(how, availability->down);
    sk_write_sized(how, availability->member);
}

static void drop_topic(sk_announcement *out, size_t index)
{
    sk_buffer_deinit(&out->topics[index].topic);
    sk_buffer_deinit(&out->topics[index].how);
    sk_buffer_deinit(&out->topics[index].template);
}

// ---- JSON ----

// By its name, or by that abbreviated.
static sk_slice member(sk_slice object, const char *name, const char *abbreviation)
{
    sk_slice value = abbreviation ? sk_json_member(object, sk_slice_text(abbreviation)) : (sk_slice){0};
    return value.size ? value : sk_json_member(object, sk_slice_text(name));
}

// Replaces `text` with a string, number or truth value; else empties it.
static sk_slice text_of(sk_buffer *text, sk_slice value)
{
    enum sk_json_type type = sk_json_type_of(value);
    sk_buffer_clear(text);
    if (type != SK_JSON_NULL && type != SK_JSON_ARRAY && type != SK_JSON_OBJECT) sk_json_append_unquoted(text, value);
    return sk_buffer_slice(text);
}

// Of an array; any other value stands for itself.
static sk_slice element(sk_slice value, bool last)
{
    sk_slice found = {0};
    if (sk_json_type_of(value) != SK_JSON_ARRAY) return value;
    for (sk_slice next; (last || !found.size) && sk_json_next(&value, NULL, &next);) found = next;
    return found;
}

static sk_slice either(sk_slice first, sk_slice second)
{
    return first.size ? first : second;
}

// ---- Home Assistant ----

static bool ends(sk_slice text, const char *end)
{
    size_t size = strlen(end);
    return text.size >= size && !memcmp(text.data + text.size - size, end, size);
}

static bool has_command_topic(sk_slice config)
{
    for (sk_slice name, value; sk_json_next(&config, &name, &value);) {
        if (ends(name, "cmd_t\"") || ends(name, "command_topic\"")) return true;
    }
    return false;
}

static void add_entity(sk_announcement *out, sk_slice platform, sk_slice config, sk_buffer *text)
{
    bool senses = is(platform, "sensor") || is(platform, "binary_sensor");
    if (!senses) add_capability(out, platform);
    const char *fallback = is(platform, "sensor") ? "sensor" : senses ? "binary_sensor" : "";
    add_capability(out, either(text_of(text, member(config, "device_class", "dev_cla")), sk_slice_text(fallback)));
    // A sensor's restart button or calibration does not make it an actuator.
    if (!text_of(text, member(config, "entity_category", "ent_cat")).size)
        out->takes_commands |= has_command_topic(config);
}

// The first `value_json.NAME`. It serves below level 6, and where a template is not understood.
static sk_slice template_member(sk_slice template)
{
    static const char head[] = "value_json.";
    const uint8_t *at = template.size ? memmem(template.data, template.size, head, sizeof head - 1) : NULL;
    if (!at) return (sk_slice){0};
    sk_slice rest = sk_text_after(template, (size_t)(at - template.data) + sizeof head - 1), name = {rest.data, 0};
    while (name.size < rest.size && sk_device_is_word(sk_slice_make(rest.data + name.size, 1))) name.size++;
    return name;
}

static sk_slice template_of(sk_slice config, sk_slice listed)
{
    return listed.size ? member(listed, "value_template", "val_tpl")
                       : member(config, "availability_template", "avty_tpl");
}

// `listed`: an element of the list of topics, or none.
static void read_topic(sk_buffer *watched, sk_buffer *how, sk_slice config, sk_slice listed)
{
    sk_slice source = either(listed, config);
    sk_buffer text = {0}, base = {0}, topic = {0}, up = {0}, down = {0};
    sk_slice named =
        text_of(&text, listed.size ? member(listed, "topic", "t") : member(config, "availability_topic", "avty_t"));
    text_of(&base, member(config, "~", NULL));
    for (size_t i = 0; i < named.size; i++) {
        bool expands = named.data[i] == '~' && base.size && (i == 0 || i + 1 == named.size);
        sk_buffer_append_slice(&topic, expands ? sk_buffer_slice(&base) : sk_slice_make(named.data + i, 1));
    }
    watch(watched, how, sk_buffer_slice(&topic),
          &(sk_availability){
              either(text_of(&up, member(source, "payload_available", "pl_avail")), sk_slice_text("online")),
              either(text_of(&down, member(source, "payload_not_available", "pl_not_avail")), sk_slice_text("offline")),
              .member = template_member(text_of(&text, template_of(config, listed)))});
    sk_buffer *buffers[] = {&text, &base, &topic, &up, &down};
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++) sk_buffer_deinit(buffers[i]);
}

// A topic that is named twice counts in its later place.
static void add_topic(sk_announcement *out, sk_slice config, sk_slice listed)
{
    sk_buffer topic = {0}, how = {0}, template = {0};
    read_topic(&topic, &how, config, listed);
    if (!topic.size) return;
    if (!sk_template_is_understood(text_of(&template, template_of(config, listed)))) sk_buffer_clear(&template);
    size_t at = 0;
    while (at < out->topic_count && !sk_slice_equal(sk_buffer_slice(&out->topics[at].topic), sk_buffer_slice(&topic)))
        at++;
    if (at < out->topic_count) {
        drop_topic(out, at);
        out->topics[at] = out->topics[--out->topic_count];
    }
    out->topics[out->topic_count++] = (sk_announced_topic){topic, how, template};
}

// Zigbee2MQTT lists its own topic first and the device's last. A gateway that dies can only write the first, by its will.
static void read_availability(sk_announcement *out, sk_slice config)
{
    sk_slice list = member(config, "availability", "avty"), first = element(list, false), last = element(list, true);
    sk_buffer mode = {0};
    read_topic(&out->says.fields[SK_DEVICE_WATCHED], &out->availability, config, last);
    if (!out->availability.size) return;
    out->any_is_enough = is(text_of(&mode, member(config, "availability_mode", "avty_mode")), "any");
    if (first.data != last.data && !out->any_is_enough)
        read_topic(&out->gateway_topic, &out->gateway_availability, config, first);
    sk_slice listed;
    for (size_t i = 1; first.data != last.data && i < SK_AVAILABILITY_TOPICS_MAX && sk_json_next(&list, NULL, &listed);
         i++)
        add_topic(out, config, listed);
    add_topic(out, config, last);
    sk_buffer_deinit(&mode);
}

static void read_components(sk_announcement *out, sk_slice components, sk_buffer *text)
{
    sk_buffer platform = {0};
    for (sk_slice config; sk_json_next(&components, NULL, &config);) {
        size_t members = 0;
        for (sk_slice rest = config, value; members < 2 && sk_json_next(&rest, NULL, &value);) members++;
        if (members < 2) continue; // with only its platform, it is being removed
        add_entity(out, text_of(&platform, member(config, "platform", "p")), config, text);
        if (!out->availability.size) read_availability(out, config);
    }
    sk_buffer_deinit(&platform);
}

// `rest`: component/[node/]object/config
static void read_discovery(sk_announcement *out, sk_slice rest, sk_slice config, sk_buffer *text)
{
    sk_slice component, device = member(config, "device", "dev");
    sk_mqtt_level_take(&rest, &component);
    rest.size -= sizeof "/config" - 1;
    if (member(config, "migrate_discovery", "migr_discvry").size) return;
    append_word(&out->id, text_of(text, element(member(device, "identifiers", "ids"), false)));
    if (!out->id.size)
        append_word(&out->id, text_of(text, element(element(member(device, "connections", "cns"), false), true)));
    if (!out->id.size) append_word(&out->id, either(text_of(text, member(config, "unique_id", "uniq_id")), rest));
    describe(out, SK_DEVICE_NAME, text_of(text, member(either(device, config), "name", NULL)));
    describe(out, SK_DEVICE_MANUFACTURER, text_of(text, member(device, "manufacturer", "mf")));
    describe(out, SK_DEVICE_MODEL, text_of(text, member(device, "model", "mdl")));
    describe(out, SK_DEVICE_FIRMWARE, text_of(text, member(device, "sw_version", "sw")));
    describe(out, SK_DEVICE_PLACE, text_of(text, member(device, "suggested_area", "sa")));
    append_word(&out->gateway_id, text_of(text, member(device, "via_device", NULL)));
    read_availability(out, config);
    if (is(component, "device")) read_components(out, member(config, "components", "cmps"), text);
    else add_entity(out, component, config, text);
}

// ---- Homie ----

enum sk_presence_state sk_homie_state(sk_slice payload)
{
    if (is(payload, "init") || is(payload, "ready") || is(payload, "alert")) return SK_PRESENCE_ONLINE;
    if (is(payload, "sleeping")) return SK_PRESENCE_SLEEPING;
    if (is(payload, "disconnected")) return SK_PRESENCE_OFFLINE;
    return is(payload, "lost") ? SK_PRESENCE_LOST : SK_PRESENCE_UNKNOWN;
}

// `base`: the topic up to the device's id.
static void read_description(sk_announcement *out, sk_slice base, sk_slice description, sk_buffer *text)
{
    describe(out, SK_DEVICE_NAME, text_of(text, member(description, "name", NULL)));
    describe(out, SK_DEVICE_MODEL, text_of(text, member(description, "type", NULL)));
    for (sk_slice nodes = member(description, "nodes", NULL), node; sk_json_next(&nodes, NULL, &node);) {
        for (sk_slice list = member(node, "properties", NULL), name, property; sk_json_next(&list, &name, &property);) {
            add_capability(out, text_of(text, name));
            out->takes_commands |= sk_json_type_of(member(property, "settable", NULL)) == SK_JSON_TRUE;
        }
    }
    if (!sk_device_is_word(text_of(text, member(description, "root", NULL)))) return;
    sk_buffer root = {0}, own = {0};
    sk_buffer_printf(&root, "%.*s%.*s/$state", (int)base.size, (const char *)base.data, (int)text->size,
                     (const char *)text->data);
    sk_buffer_printf(&own, "%.*s%.*s/$state", (int)base.size, (const char *)base.data, (int)out->id.size,
                     (const char *)out->id.data);
    watch(&out->says.fields[SK_DEVICE_WATCHED], &out->availability, sk_buffer_slice(&root),
          &(sk_availability){.member = sk_buffer_slice(&own)});
    if (out->availability.size) {
        sk_buffer_set(&out->topics[0].topic, sk_buffer_slice(&root));
        sk_buffer_set(&out->topics[out->topic_count++].how, sk_buffer_slice(&out->availability));
    }
    sk_buffer_deinit(&root);
    sk_buffer_deinit(&own);
}

// Version 3 writes `id:settable`, and arrays as `id[]`.
static void read_properties(sk_announcement *out, sk_slice list)
{
    for (sk_slice item, name; list.size && sk_text_next(&list, ',', &item);) {
        out->takes_commands |= ends(item, ":settable");
        if (sk_text_next(&item, ':', &name) && sk_text_next(&name, '[', &item)) add_capability(out, sk_text_trim(item));
    }
}

static bool read_homie(sk_announcement *out, sk_slice topic, sk_slice rest, sk_slice payload, sk_buffer *text)
{
    if (sk_mqtt_matches(sk_slice_text("5/+/$state"), rest) || ends(rest, "/$description"))
        rest = sk_text_after(rest, 2);
    sk_slice id, base = sk_slice_make(topic.data, topic.size - rest.size);
    sk_mqtt_level_take(&rest, &id);
    if (!sk_device_is_word(id)) return false;
    sk_buffer_append_slice(&out->id, id);
    if (is(rest, "$state")) {
        out->presence = sk_homie_state(payload);
        return out->presence != SK_PRESENCE_UNKNOWN;
    }
    if (is(rest, "$description")) {
        if (!sk_json_read(payload, &payload) || sk_json_type_of(payload) != SK_JSON_OBJECT) return false;
        read_description(out, base, payload, text);
    } else if (is(rest, "$name") || is(rest, "$fw/version")) {
        describe(out, is(rest, "$name") ? SK_DEVICE_NAME : SK_DEVICE_FIRMWARE, payload);
    } else if (ends(rest, "/$properties")) {
        read_properties(out, payload);
    } else {
        out->takes_commands = ends(rest, "/$settable") && is(payload, "true");
    }
    return true;
}

// ---- Both ----

bool sk_announcement_read(enum sk_convention convention, sk_slice topic, sk_slice rest, sk_slice payload,
                          sk_announcement *out)
{
    *out = (sk_announcement){0};
    if (payload.size > PAYLOAD_MAX) return false;
    sk_buffer text = {0};
    bool valid = convention == SK_CONVENTION_HOMIE && read_homie(out, topic, rest, payload, &text);
    if (convention == SK_CONVENTION_HOME_ASSISTANT && sk_json_read(payload, &payload) &&
        sk_json_type_of(payload) == SK_JSON_OBJECT) {
        read_discovery(out, rest, payload, &text);
        valid = out->id.size > 0;
    }
    sk_buffer_deinit(&text);
    return valid;
}

void sk_announcement_deinit(sk_announcement *announcement)
{
    for (size_t i = 0; i < announcement->topic_count; i++) drop_topic(announcement, i);
    sk_buffer_deinit(&announcement->id);
    sk_buffer_deinit(&announcement->gateway_id);
    sk_device_draft_deinit(&announcement->says);
    sk_buffer_deinit(&announcement->availability);
    sk_buffer_deinit(&announcement->gateway_topic);
    sk_buffer_deinit(&announcement->gateway_availability);
}

sk_availability sk_availability_read(sk_slice bytes)
{
    sk_reader reader = sk_reader_make(bytes);
    sk_availability availability = {.up = sk_read_sized(&reader)};
    availability.down = sk_read_sized(&reader);
    availability.member = sk_read_sized(&reader);
    if (!sk_reader_left(&reader)) return availability;
    availability.other = sk_read_sized(&reader);
    availability.is_gateways = sk_read_u8(&reader) != 0;
    if (!sk_reader_left(&reader)) return availability;
    availability.template = sk_read_sized(&reader);
    availability.is_enough = sk_read_u8(&reader) != 0;
    return availability;
}

static enum sk_presence_state compare(const sk_availability *availability, sk_slice word)
{
    if (sk_slice_equal(word, availability->up)) return SK_PRESENCE_ONLINE;
    return sk_slice_equal(word, availability->down) ? SK_PRESENCE_LOST : SK_PRESENCE_UNKNOWN;
}

// A device's "offline" is mostly its will, and the convention has no other word for that.
enum sk_presence_state sk_availability_says(const sk_availability *availability, sk_slice payload)
{
    sk_buffer text = {0};
    sk_slice object;
    if (payload.size > SK_DEVICE_TOPIC_MAX) return SK_PRESENCE_UNKNOWN;
    enum sk_presence_state state = SK_PRESENCE_UNKNOWN;
    sk_template_input input = sk_template_input_of(payload);
    if (availability->template.size && payload.size &&
        sk_template_render(availability->template, &input, &text) == SK_RENDERED_TEXT)
        state = compare(availability, sk_text_trim(sk_buffer_slice(&text)));
    if (!state && availability->member.size && sk_json_read(payload, &object))
        payload = text_of(&text, sk_json_member(object, availability->member));
    if (!state) state = compare(availability, payload);
    sk_buffer_deinit(&text);
    return state;
}
