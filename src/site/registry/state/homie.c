#include "site/registry/state/homie.h"

#include "base/json_read.h"
#include "base/text.h"
#include "mqtt/topic.h"
#include "site/broker/state/publish.h"
#include "site/series/format/description.h"

enum homie_attribute { NAME, UNIT, FORMAT, SETTABLE, DATATYPE, ATTRIBUTES };

static const char attribute_names[ATTRIBUTES][9] = {"name", "unit", "format", "settable", "datatype"};

// Takes the last level off a topic that has several.
static sk_slice take_last(sk_slice *topic)
{
    size_t at = topic->size;
    while (at && topic->data[at - 1] != '/') at--;
    sk_slice level = sk_text_after(*topic, at);
    topic->size = at - (at > 0);
    return level;
}

static void add_commands(sk_entity_drafts *out, sk_slice type, sk_slice format)
{
    sk_slice word;
    if (sk_text_is_among(type, "boolean")) {
        (void)sk_entity_put(&out->items, SK_ENTITY_SEND, sk_slice_text("on"), sk_slice_text("true"));
        (void)sk_entity_put(&out->items, SK_ENTITY_SEND, sk_slice_text("off"), sk_slice_text("false"));
    } else if (sk_text_is_among(type, "enum")) {
        for (size_t i = 0; i < SK_STATE_WORDS_MAX && sk_text_next(&format, ',', &word); i++)
            (void)sk_entity_put(&out->items, SK_ENTITY_SEND, word, word);
    } else {
        sk_slice low = {0}, high = {0};
        if (sk_text_next(&format, ':', &low) && sk_text_next(&format, ':', &high))
            sk_drafts_limit(out, low, high, format);
        sk_drafts_say(out, SK_ENTITY_HOLD, "change");
        (void)sk_entity_put(&out->items, SK_ENTITY_SEND, sk_slice_text("*"), (sk_slice){0});
    }
}

// Homie has no classes, so only a unit tells power and energy.
static void read_property(sk_entity_drafts *out, sk_slice topic, const sk_slice said[ATTRIBUTES])
{
    sk_slice above = topic, property = take_last(&above), node = take_last(&above), type = said[DATATYPE];
    bool is_number = sk_text_is_among(type, "integer float"), is_state = sk_text_is_among(type, "boolean enum");
    bool is_settable = (is_number || is_state) && sk_text_is_among(said[SETTABLE], "true");
    bool is_switch = is_settable && sk_text_is_among(type, "boolean");
    bool is_meter = !is_settable && sk_text_is_among(said[UNIT], "Wh kWh");
    sk_slice name = sk_drafts_key(out, property);
    sk_drafts_set(out, SK_ENTITY_TITLE, said[NAME].size ? said[NAME] : sk_drafts_title(out, name));
    if (is_switch || is_meter) name = sk_slice_text(is_switch ? "switch" : "energy");
    else if (!is_settable && sk_text_is_among(said[UNIT], "W kW")) name = sk_slice_text("power");
    sk_drafts_set(out, SK_ENTITY_NAME, name);
    sk_drafts_say(out, SK_ENTITY_COMPONENT,
                  is_switch      ? "switch"
                  : !is_settable ? "sensor"
                  : is_state     ? "select"
                                 : "number");
    if (is_number || is_state) sk_drafts_say(out, SK_ENTITY_TYPE, is_state ? "state" : is_meter ? "counter" : "gauge");
    else if (!sk_text_is_among(type, "string"))
        sk_drafts_say(out, SK_ENTITY_PROBLEM, "its value is neither a number nor a word");
    sk_drafts_feed(out, topic, (sk_slice){0});
    if (is_settable) {
        sk_drafts_set(out, SK_ENTITY_UNIT, said[UNIT]); // not converted, since commands are in this unit
        sk_drafts_set(out, SK_ENTITY_COMMAND, sk_drafts_join(out, topic, "/", sk_slice_text("set")));
        add_commands(out, type, said[FORMAT]);
    } else {
        sk_drafts_unit(out, said[UNIT]);
    }
    sk_drafts_finish(out, sk_drafts_key(out, sk_drafts_join(out, node, "_", property)));
}

static void read_description(sk_entity_drafts *out, sk_slice device, sk_slice description)
{
    sk_slice said[ATTRIBUTES], name, node, property;
    for (sk_slice nodes = sk_drafts_member(description, "nodes"); sk_json_next(&nodes, &name, &node);) {
        sk_slice id = sk_drafts_text(out, name);
        for (sk_slice all = sk_drafts_member(node, "properties");
             sk_drafts_have_room(out) && sk_json_next(&all, &name, &property);) {
            for (size_t i = 0; i < ATTRIBUTES; i++)
                said[i] = sk_drafts_text(out, sk_drafts_member(property, attribute_names[i]));
            read_property(
                out, sk_drafts_join(out, device, "/", sk_drafts_join(out, id, "/", sk_drafts_text(out, name))), said);
        }
    }
}

void sk_homie_read(sk_entity_drafts *out, const sk_keyspace *keyspace, sk_slice rest, sk_slice payload)
{
    sk_slice above = out->source, leaf = take_last(&above), said[ATTRIBUTES] = {0};
    if (sk_text_is_among(leaf, "$description") && sk_json_read(payload, &payload))
        read_description(out, above, payload);
    if (!sk_mqtt_matches(sk_slice_text("+/+/+/+"), rest)) return;
    for (size_t i = 0; i < ATTRIBUTES; i++) {
        sk_mqtt_retained retained;
        out->source = sk_drafts_join(out, above, "/$", sk_slice_text(attribute_names[i]));
        if (sk_mqtt_retained_get(keyspace, NULL, out->source, &retained)) said[i] = retained.message.payload;
    }
    if (said[DATATYPE].size) read_property(out, above, said);
}
