#include "site/registry/state/home_assistant.h"

#include "base/json_read.h"
#include "base/text.h"
#include "site/registry/format/template.h"
#include "site/series/format/description.h"

// Options are named in full, and then as they may be abbreviated.
#define STATE_TOPIC      "state_topic stat_t"
#define STATE_TEMPLATE   "value_template val_tpl state_value_template stat_val_tpl state_template stat_tpl"
#define COMMAND_TOPIC    "command_topic cmd_t"
#define COMMAND_TEMPLATE "command_template cmd_tpl"
#define PLAIN            STATE_TOPIC, STATE_TEMPLATE, COMMAND_TOPIC, COMMAND_TEMPLATE

enum aspect_form { FORM_SENSOR, FORM_ON_OFF, FORM_LOCK, FORM_COVER, FORM_CHOICE, FORM_SETTING, FORM_GAUGE };

// One value of an entity of these components.
static const struct aspect {
    const char *components, *name; // the main value has no name
    enum aspect_form form;
    const char *topic, *template, *command_topic, *command_template;
} aspects[] = {
    {"sensor text", "", FORM_SENSOR, PLAIN},
    {"binary_sensor switch light fan siren humidifier", "", FORM_ON_OFF, PLAIN},
    {"lock", "", FORM_LOCK, PLAIN},
    {"cover valve", "", FORM_COVER, PLAIN},
    {"select alarm_control_panel device_tracker", "", FORM_CHOICE, PLAIN},
    {"number", "", FORM_SETTING, PLAIN},
    {"cover valve", "position", FORM_SETTING, "position_topic pos_t", "position_template pos_tpl",
     "set_position_topic set_pos_t", "set_position_template set_pos_tpl"},
    {"climate water_heater", "temperature", FORM_GAUGE, "current_temperature_topic curr_temp_t",
     "current_temperature_template curr_temp_tpl", "", ""},
    {"climate water_heater", "setpoint", FORM_SETTING, "temperature_state_topic temp_stat_t",
     "temperature_state_template temp_stat_tpl", "temperature_command_topic temp_cmd_t",
     "temperature_command_template temp_cmd_tpl"},
    {"climate", "setpoint_low", FORM_SETTING, "temperature_low_state_topic temp_lo_stat_t",
     "temperature_low_state_template temp_lo_stat_tpl", "temperature_low_command_topic temp_lo_cmd_t",
     "temperature_low_command_template temp_lo_cmd_tpl"},
    {"climate", "setpoint_high", FORM_SETTING, "temperature_high_state_topic temp_hi_stat_t",
     "temperature_high_state_template temp_hi_stat_tpl", "temperature_high_command_topic temp_hi_cmd_t",
     "temperature_high_command_template temp_hi_cmd_tpl"},
    {"climate water_heater", "mode", FORM_CHOICE, "mode_state_topic mode_stat_t", "mode_state_template mode_stat_tpl",
     "mode_command_topic mode_cmd_t", "mode_command_template mode_cmd_tpl"},
    {"climate", "action", FORM_CHOICE, "action_topic act_t", "action_template act_tpl", "", ""},
};

// From level 6 on.
static const struct aspect brightness = {"light",
                                         "brightness",
                                         FORM_SETTING,
                                         "brightness_state_topic bri_stat_t",
                                         "brightness_value_template bri_val_tpl",
                                         "brightness_command_topic bri_cmd_t",
                                         "brightness_command_template bri_cmd_tpl"};

// The two states that an entity can be told to take: the options that spell each, and their defaults.
static const struct told_state {
    enum aspect_form form;
    const char *state_option, *state, *payload_option, *payload;
} told_states[] = {
    {FORM_ON_OFF, "state_on stat_on", "on", "payload_on pl_on", "ON"},
    {FORM_ON_OFF, "state_off stat_off", "off", "payload_off pl_off", "OFF"},
    {FORM_LOCK, "state_locked stat_locked", "LOCKED", "payload_lock pl_lock", "LOCK"},
    {FORM_LOCK, "state_unlocked stat_unlocked", "UNLOCKED", "payload_unlock pl_unlk", "UNLOCK"},
    {FORM_COVER, "state_open stat_open", "open", "payload_open pl_open", "OPEN"},
    {FORM_COVER, "state_closed stat_clsd", "closed", "payload_close pl_cls", "CLOSE"},
};

typedef struct announced {
    sk_entity_drafts *out;
    sk_slice base, state_topic, command_topic; // that a device's components share
    sk_slice component, object, config;
    sk_slice class, category, schema, command_template;
} announced;

static sk_slice option_or(const announced *in, const char *names, sk_slice otherwise)
{
    sk_slice text = sk_drafts_text(in->out, sk_drafts_member(in->config, names));
    return text.size ? text : otherwise;
}

static sk_slice option(const announced *in, const char *names)
{
    return option_or(in, names, (sk_slice){0});
}

// A ~ at either end stands for the base topic.
static sk_slice topic_of(const announced *in, const char *names, sk_slice otherwise)
{
    sk_slice topic = option_or(in, names, otherwise), base = topic.size ? option_or(in, "~", in->base) : topic;
    if (!base.size) return topic;
    if (sk_text_take(&topic, "~")) return sk_drafts_join(in->out, base, "", topic);
    if (topic.data[topic.size - 1] != '~') return topic;
    return sk_drafts_join(in->out, sk_slice_make(topic.data, topic.size - 1), "", base);
}

// ---- Names ----

// A class that sensors have too must not share their name.
static sk_slice name_binary_sensor(const announced *in)
{
    if (sk_text_is_among(in->class, "battery")) return sk_slice_text("battery_low");
    if (sk_text_is_among(in->class, "moisture"))
        return sk_drafts_key_mentions(in->object, "rain raining soil") ? in->object : sk_slice_text("water_leak");
    if (sk_text_is_among(in->class, "power light gas carbon_monoxide"))
        return sk_drafts_join(in->out, in->class, "_", sk_slice_text("detected"));
    if (sk_text_is_among(in->class, "lock")) return sk_slice_text("unlocked");
    return in->class.size ? in->class : in->object;
}

// What the device says about itself is kept apart, or its chip's temperature would count as a room's.
static sk_slice name_sensor(const announced *in)
{
    sk_slice own = sk_slice_text("device");
    if (in->category.size && !sk_text_is_among(in->class, "battery power energy"))
        return sk_text_begins(in->object, own) ? in->object : sk_drafts_join(in->out, own, "_", in->object);
    return !in->class.size || sk_text_is_among(in->class, "enum duration") ? in->object : in->class;
}

// One name for one quantity, whoever made the device.
static sk_slice name_of(const announced *in, const struct aspect *aspect)
{
    if (*aspect->name) return sk_slice_text(aspect->name);
    if (sk_text_is_among(in->component, "binary_sensor")) return name_binary_sensor(in);
    if (sk_text_is_among(in->component, "sensor")) return name_sensor(in);
    bool is_main = aspect->form >= FORM_ON_OFF && aspect->form <= FORM_COVER && !in->category.size;
    return is_main ? in->component : in->object;
}

// Returns the key.
static sk_slice describe(const announced *in, const struct aspect *aspect)
{
    sk_entity_drafts *out = in->out;
    sk_slice part = sk_slice_text(aspect->name), name = sk_drafts_key(out, name_of(in, aspect));
    sk_slice title = option(in, "name"), unique = option(in, "unique_id uniq_id");
    if (sk_description_check(SK_FIELD_TITLE, title)) title.size = 0;
    bool is_one_of_many = out->is_level_6 && sk_text_is_among(name, "energy power water gas"); // see meter_names.h
    sk_slice called = part.size || (in->class.size && !in->category.size && !is_one_of_many) ? name : in->object;
    sk_drafts_set(out, SK_ENTITY_TITLE,
                  title.size ? sk_drafts_join(out, title, " ", part) : sk_drafts_title(out, called));
    sk_drafts_set(out, SK_ENTITY_NAME, name);
    sk_drafts_set(out, SK_ENTITY_CLASS, in->class);
    sk_drafts_set(out, SK_ENTITY_COMPONENT, in->component);
    if (unique.size) sk_drafts_set(out, SK_ENTITY_UNIQUE, sk_drafts_join(out, unique, " ", part));
    if (in->category.size) sk_drafts_say(out, SK_ENTITY_HOUSEKEEPING, "yes");
    if (sk_text_is_among(in->category, "config") ||
        sk_text_is_among(option(in, "enabled_by_default en"), "false False"))
        sk_drafts_say(out, SK_ENTITY_DISABLED, "yes");
    return sk_drafts_key(out, sk_drafts_join(out, in->object, "_", part));
}

// ---- Types, words and commands ----

// A siren's template has variables that a caller may leave undefined. Its duration is not left to the default, which is
// ten seconds with Zigbee2MQTT and would wake nobody.
static sk_slice template_for(const announced *in, sk_slice word)
{
    static const char variables[] = "{% set tone = {}.none %}{% set volume_level = tone %}{% set duration =";
    if (!in->out->is_level_6 || !sk_text_is_among(in->component, "siren")) return in->command_template;
    bool is_off = sk_text_is_among(word, "off");
    bool is_timed = !is_off && !sk_text_is_among(option(in, "support_duration sup_dur"), "false False");
    sk_slice template = option_or(in, is_off ? "command_off_template cmd_off_tpl" : "", in->command_template);
    return sk_drafts_join(in->out, sk_slice_text(variables), is_timed ? " 300 %}" : " tone %}", template);
}

// A command that cannot be spelled is not offered.
static void add_command(const announced *in, sk_slice word, sk_slice value)
{
    if (value.size > SK_TEMPLATE_SIZE_MAX) return; // it has been cut
    sk_buffer payload = {0};
    if (sk_template_render(template_for(in, word), &(sk_template_input){.value = value}, &payload) == SK_RENDERED_TEXT)
        (void)sk_entity_put(&in->out->items, SK_ENTITY_SEND, word, sk_text_trim(sk_buffer_slice(&payload)));
    sk_buffer_deinit(&payload);
}

static void add_told_states(const announced *in, enum aspect_form form, bool takes_commands)
{
    bool maps = form == FORM_ON_OFF && !sk_text_is_among(in->schema, "template");
    for (size_t i = 0; i < sizeof told_states / sizeof *told_states; i++) {
        const struct told_state *one = &told_states[i];
        if (one->form != form) continue;
        sk_slice word = sk_slice_text(one->state),
                 payload = option_or(in, one->payload_option, sk_slice_text(one->payload));
        sk_slice reported = option_or(in, one->state_option, maps ? payload : word);
        if (maps || sk_template_number(reported, &(double){0}) || sk_text_is_among(reported, "true false"))
            (void)sk_entity_put(&in->out->items, SK_ENTITY_WORD, reported, word);
        else word = reported;
        if (takes_commands && sk_json_type_of(sk_drafts_member(in->config, one->payload_option)) != SK_JSON_NULL)
            add_command(in, word, payload);
    }
    if (maps) (void)sk_entity_put(&in->out->items, SK_ENTITY_WORD, sk_slice_text("*"), (sk_slice){0});
}

// A valve has no such command unless it says so.
static void add_stop(const announced *in)
{
    static const char names[] = "payload_stop pl_stop";
    sk_slice payload = option_or(in, names, sk_slice_text(sk_text_is_among(in->component, "cover") ? "STOP" : ""));
    if (payload.size && sk_json_type_of(sk_drafts_member(in->config, names)) != SK_JSON_NULL)
        add_command(in, sk_slice_text("stop"), payload);
}

static void add_limits(const announced *in, const struct aspect *aspect)
{
    sk_slice one = sk_slice_text("1");
    if (aspect == &brightness)
        sk_drafts_limit(in->out, one, option_or(in, "brightness_scale bri_scl", sk_slice_text("255")), one);
    else if (sk_text_is_among(in->component, "number"))
        sk_drafts_limit(in->out, option(in, "min"), option(in, "max"), option(in, "step"));
    else if (sk_text_is_among(in->component, "climate water_heater"))
        sk_drafts_limit(in->out, option(in, "min_temp"), option(in, "max_temp"), option(in, "temp_step"));
    else if (!option(in, "position_open pos_open position_closed pos_clsd").size)
        sk_drafts_limit(in->out, sk_slice_text("0"), sk_slice_text("100"), one);
}

static void add_choices(const announced *in, bool takes_commands)
{
    sk_slice list = sk_drafts_member(in->config, "options ops modes"), value;
    for (size_t i = 0; i < SK_STATE_WORDS_MAX && sk_json_next(&list, NULL, &value); i++) {
        sk_slice word = sk_drafts_text(in->out, value);
        if (sk_text_is_among(word, "0 1 true false unknown None")) // these would else mean off, on, or no value
            (void)sk_entity_put(&in->out->items, SK_ENTITY_WORD, word, word);
        if (takes_commands) add_command(in, word, word);
    }
}

// Without a sign of either, a sensor may report numbers or words.
static void type_sensor(const announced *in, sk_slice unit)
{
    sk_slice kind = option(in, "state_class stat_cla");
    sk_drafts_unit(in->out, unit);
    if (sk_text_is_among(in->class, "timestamp date")) sk_drafts_say(in->out, SK_ENTITY_PROBLEM, "its value is a date");
    else if (sk_text_is_among(kind, "total total_increasing")) sk_drafts_say(in->out, SK_ENTITY_TYPE, "counter");
    else if (sk_text_is_among(in->class, "enum")) sk_drafts_say(in->out, SK_ENTITY_TYPE, "state");
    else if (kind.size || unit.size) sk_drafts_say(in->out, SK_ENTITY_TYPE, "gauge");
    if (!in->out->is_level_6 || !sk_text_is_among(kind, "total total_increasing")) return;
    // A total that tells of its resets does restart.
    bool is_net = sk_text_is_among(kind, "total") && !option(in, "last_reset_value_template lrst_val_tpl").size;
    sk_drafts_say(in->out, SK_ENTITY_FALLS, is_net ? "net" : "restart");
}

static void add_type(const announced *in, const struct aspect *aspect, bool takes_commands)
{
    sk_entity_drafts *out = in->out;
    sk_slice unit = option(in, "unit_of_measurement unit_of_meas");
    if (aspect->form == FORM_SENSOR) {
        type_sensor(in, unit);
    } else if (aspect->form < FORM_SETTING) {
        sk_drafts_say(out, SK_ENTITY_TYPE, "state");
        if (aspect->form == FORM_CHOICE) add_choices(in, takes_commands);
        else add_told_states(in, aspect->form, takes_commands);
        if (out->is_level_6 && takes_commands && aspect->form == FORM_COVER) add_stop(in);
    } else {
        if (sk_text_is_among(in->component, "climate water_heater"))
            unit = sk_slice_text(sk_text_is_among(option(in, "temperature_unit temp_unit"), "F") ? "°F" : "°C");
        else if (*aspect->name && aspect != &brightness && !option(in, "position_open pos_open").size)
            unit = sk_slice_text("%");
        sk_drafts_say(out, SK_ENTITY_TYPE, "gauge");
        sk_drafts_set(out, SK_ENTITY_UNIT, unit);
        if (aspect->form == FORM_SETTING) sk_drafts_say(out, SK_ENTITY_HOLD, "change");
        if (takes_commands) (void)sk_entity_put(&out->items, SK_ENTITY_SEND, sk_slice_text("*"), in->command_template);
        if (takes_commands) add_limits(in, aspect);
    }
    sk_slice seconds = option(in, "expire_after exp_aft off_delay off_dly");
    if (seconds.size) sk_drafts_set(out, SK_ENTITY_HOLD, sk_drafts_join(out, seconds, "", sk_slice_text("s")));
}

// ---- Entities ----

static void add_aspect(const announced *in, const struct aspect *aspect, sk_slice topic, sk_slice template,
                       sk_slice command)
{
    sk_slice key = describe(in, aspect);
    sk_drafts_set(in->out, SK_ENTITY_COMMAND, command);
    sk_drafts_feed(in->out, topic, template);
    add_type(in, aspect, command.size > 0);
    sk_drafts_finish(in->out, key);
}

// Templates know only the filter, and rtl_433's script calls the function.
static sk_slice with_filter_for_float(const announced *in, sk_slice template)
{
    static const char call[] = "float(value)";
    const uint8_t *at = in->out->is_level_6 && template.size && !sk_template_is_understood(template)
                            ? memmem(template.data, template.size, call, strlen(call))
                            : NULL;
    if (!at) return template;
    sk_slice before = sk_slice_make(template.data, (size_t)(at - template.data));
    return sk_drafts_join(in->out, before, "(value|float)", sk_text_after(template, before.size + strlen(call)));
}

static void read_aspect(announced *in, const struct aspect *aspect)
{
    bool is_main = !*aspect->name;
    sk_slice topic = topic_of(in, aspect->topic, is_main ? in->state_topic : (sk_slice){0});
    sk_slice command = topic_of(in, aspect->command_topic, is_main ? in->command_topic : (sk_slice){0});
    sk_slice template = with_filter_for_float(in, option(in, aspect->template));
    if (!is_main && !topic.size && !command.size) return;
    if (!is_main && !template.size && aspect != &brightness && strcmp(aspect->name, "position") != 0)
        template = option(in, "value_template val_tpl");
    in->command_template = option(in, aspect->command_template);
    bool is_json = sk_text_is_among(in->schema, "json");
    if (is_json) template = sk_slice_text("{{ value_json.state }}");
    if (is_json || (sk_text_is_among(in->component, "siren") && !in->command_template.size))
        in->command_template = sk_slice_text("{\"state\":\"{{ value }}\"}");
    if (aspect->form == FORM_SENSOR || sk_text_is_among(in->component, "binary_sensor") ||
        sk_text_is_among(in->schema, "template"))
        command.size = 0;
    add_aspect(in, aspect, topic, template, command);
}

// Every colour mode but "onoff" has a brightness.
static bool is_dimmed(const announced *in)
{
    sk_slice modes = sk_drafts_member(in->config, "supported_color_modes sup_clrm"), mode;
    return sk_text_is_among(option(in, "brightness"), "true True") ||
           (sk_json_next(&modes, NULL, &mode) && !sk_text_is_among(mode, "\"onoff\""));
}

// In the schema `json` it shares the lamp's topics.
static void read_brightness(announced *in)
{
    if (!sk_text_is_among(in->schema, "json")) {
        read_aspect(in, &brightness);
    } else if (is_dimmed(in)) {
        in->command_template = sk_slice_text("{\"state\":\"ON\",\"brightness\":{{ value | round }}}");
        add_aspect(in, &brightness, topic_of(in, STATE_TOPIC, in->state_topic),
                   sk_slice_text("{{ value_json.brightness }}"), topic_of(in, COMMAND_TOPIC, in->command_topic));
    }
}

// Zigbee2MQTT announces each kind of press by itself, but sends their names on one topic. So they are words of one state.
static void read_trigger(const announced *in)
{
    sk_entity_drafts *out = in->out;
    sk_slice payload = option(in, "payload pl"), key = sk_slice_text("button");
    if (!sk_text_is_among(option(in, "type"), "action") || !sk_slice_equal(payload, option(in, "subtype stype")))
        return;
    sk_drafts_set(out, SK_ENTITY_TITLE, sk_drafts_title(out, key));
    sk_drafts_set(out, SK_ENTITY_NAME, key);
    sk_drafts_set(out, SK_ENTITY_COMPONENT, in->component);
    sk_drafts_set(out, SK_ENTITY_UNIQUE, key);
    sk_drafts_say(out, SK_ENTITY_TYPE, "state");
    sk_drafts_feed(out, topic_of(in, "topic t", (sk_slice){0}), option(in, STATE_TEMPLATE));
    sk_drafts_finish(out, key);
}

static void read_entity(announced in)
{
    if (in.out->is_level_6 && sk_text_is_among(in.component, "device_automation")) read_trigger(&in);
    // These have no value of their own, so nobody would miss one.
    if (sk_text_is_among(in.component, "button scene device_automation tag notify")) return;
    in.object = sk_drafts_key(in.out, in.object);
    in.class = option(&in, "device_class dev_cla");
    in.category = option(&in, "entity_category ent_cat");
    in.schema = option(&in, "schema");
    size_t before = in.out->count;
    for (size_t i = 0; i < sizeof aspects / sizeof *aspects; i++) {
        if (sk_text_is_among(in.component, aspects[i].components)) read_aspect(&in, &aspects[i]);
    }
    if (in.out->is_level_6 && sk_text_is_among(in.component, brightness.components)) read_brightness(&in);
    if (in.out->count > before) return;
    sk_slice key = describe(&in, &aspects[0]);
    sk_drafts_say(in.out, SK_ENTITY_PROBLEM, "Skein stores nothing of this kind of entity");
    sk_drafts_finish(in.out, key);
}

void sk_home_assistant_read(sk_entity_drafts *out, sk_slice rest, sk_slice config)
{
    announced in = {out, .config = config};
    rest.size -= strlen("/config");
    sk_text_next(&rest, '/', &in.component);
    for (sk_slice level; sk_text_next(&rest, '/', &level);) in.object = level;
    if (!sk_text_is_among(in.component, "device")) {
        read_entity(in);
        return;
    }
    in.base = option(&in, "~");
    in.state_topic = option(&in, STATE_TOPIC);
    in.command_topic = option(&in, COMMAND_TOPIC);
    for (sk_slice all = sk_drafts_member(config, "components cmps"), name;
         sk_drafts_have_room(out) && sk_json_next(&all, &name, &in.config);) {
        sk_slice members = in.config, value;
        in.object = sk_drafts_text(out, name);
        in.component = option(&in, "platform p");
        // With only its platform, it is being removed.
        (void)sk_json_next(&members, NULL, &value);
        if (in.component.size && sk_json_next(&members, NULL, &value)) read_entity(in);
    }
}
