#include "site/registry/state/entity_readings.h"

#include <math.h>

#include "base/alloc.h"
#include "base/json_read.h"
#include "base/level.h"
#include "base/numbers.h"
#include "base/text.h"
#include "redis/request.h"
#include "site/broker/state/entity_link.h"
#include "site/broker/state/link_write.h"
#include "site/broker/state/link_loss.h"
#include "site/broker/state/payload.h"
#include "site/broker/state/publish.h"
#include "site/registry/format/danger.h"
#include "site/registry/format/shelly.h"
#include "site/registry/format/tasmota.h"
#include "site/registry/format/template.h"
#include "site/registry/state/availability.h"
#include "site/registry/state/fahrenheit.h"
#include "site/registry/state/lapses.h"
#include "site/registry/state/zigbee2mqtt.h"
#include "site/series/format/description.h"
#include "site/series/state/expected_series.h"
#include "site/series/state/index.h"
#include "site/series/state/series.h"
#include "site/series/state/stamps.h"

enum { SCANNED_MAX = 4 * 1024 * 1024, SCANNED_PER_UNIT = 256, SCANNED_FOR_ROW = 512 }; // for one message

static bool is(sk_slice text, const char *wanted)
{
    return sk_slice_equal_nocase(text, wanted);
}

static bool find_series(const sk_keyspace *keyspace, const sk_buffer *key, sk_series *out)
{
    sk_series_store store = sk_series_store_of(keyspace);
    return sk_series_get(&store, sk_buffer_slice(key), out);
}

// ---- Words ----

// As a link would store it.
static bool read_switch(sk_slice text, double *out)
{
    *out = is(text, "on") || is(text, "true") || is(text, "1");
    return *out != 0 || is(text, "off") || is(text, "false") || is(text, "0");
}

// JSON and Jinja spell truth values and numbers differently.
static bool is_same_value(sk_slice a, sk_slice b)
{
    double x, y;
    return sk_slice_equal(a, b) || (is(a, "true") && is(b, "true")) || (is(a, "false") && is(b, "false")) ||
           (sk_template_number(a, &x) && sk_template_number(b, &y) && x == y);
}

static bool find_word(const sk_entity *entity, sk_slice text, sk_slice *word)
{
    for (sk_slice items = entity->items, value; sk_entity_next(&items, SK_ENTITY_WORD, &value, word);) {
        if (is(value, "*") || is_same_value(value, text)) return true;
    }
    return false;
}

// ---- What links store already ----

// A value that a link must take if it stores this entity. Empty: no link would store the same numbers.
static sk_slice typical_value(const sk_entity *entity)
{
    bool has_words = is(entity->fields[SK_ENTITY_COMPONENT], "switch");
    double sent, meant;
    for (sk_slice items = entity->items, value, word; sk_entity_next(&items, SK_ENTITY_WORD, &value, &word);) {
        if (word.size && !(read_switch(value, &sent) && read_switch(word, &meant) && sent == meant))
            return (sk_slice){0};
        has_words = true;
    }
    if (entity->fields[SK_ENTITY_SCALE].size) return (sk_slice){0};
    return sk_slice_text(is(entity->fields[SK_ENTITY_TYPE], "state") && !has_words ? "word" : "1");
}

static bool link_stores(const sk_value *row, const sk_mqtt_message *example, sk_buffer *series)
{
    sk_mqtt_route_name name = sk_mqtt_route_parse(row->bytes);
    sk_readings_link link = sk_readings_link_of(name, 0);
    if (sk_link_is_of_entities(name) || link.is_own) return false;
    sk_link_option option;
    for (sk_slice options = link.options; sk_link_option_next(&options, &option);) {
        if (option.kind == SK_LINK_TAG) return false; // its keys depend on the rest of each message
    }
    link.level = SK_LEVEL_5;
    sk_readings *readings = sk_alloc(sizeof *readings);
    bool stores = sk_readings_init(readings, &link, example, 0);
    if (stores) sk_buffer_set(series, readings->argv[1]);
    sk_readings_deinit(readings);
    sk_free(readings);
    return stores;
}

// If a link would store this value, `series` gets its key. It adds its work to `scanned`.
static bool find_link(const sk_keyspace *keyspace, const sk_entity *entity, sk_slice value, sk_buffer *series,
                      uint64_t *scanned)
{
    sk_slice items = entity->items, topic = {0}, template;
    sk_buffer payload = {0}, found = {0}, scratch = {0};
    sk_mqtt_routes routes = {0};
    // With several topics, no one series of a link has all its values.
    if (value.size && sk_entity_next(&items, SK_ENTITY_FEED, &topic, &template) &&
        !sk_entity_next(&items, SK_ENTITY_FEED, &(sk_slice){0}, &(sk_slice){0}) &&
        sk_template_example(template, value, &payload))
        routes = sk_mqtt_routes_of(keyspace, topic, &found, &scratch);
    bool stores = false;
    sk_value row;
    for (size_t i = 0; !stores && i < routes.count; i++, *scanned += SCANNED_FOR_ROW) {
        const sk_mqtt_route *route = &routes.list[i];
        stores = sk_link_makes_series(route->kind) && sk_mqtt_get(keyspace, SK_MQTT_KEY1(LINK, route->number), &row) &&
                 link_stores(&row, &(sk_mqtt_message){.topic = topic, .payload = sk_buffer_slice(&payload)}, series);
    }
    sk_buffer_deinit(&payload);
    sk_buffer_deinit(&found);
    sk_buffer_deinit(&scratch);
    return stores;
}

bool sk_entity_stored_in(const sk_keyspace *keyspace, sk_slice id, sk_slice key, const sk_entity *entity,
                         sk_buffer *series)
{
    sk_entity_series(series, id, key, entity);
    return find_series(keyspace, series, &(sk_series){0}) ||
           !find_link(keyspace, entity, typical_value(entity), series, &(uint64_t){0});
}

// ---- One entity ----

typedef struct entity_walk {
    const sk_keyspace *keyspace;
    const sk_readings_link *link;
    sk_slice topic;
    sk_template_input input;
    uint64_t time_ms;
    sk_batch_stamp stamp; // for the device that is being read
    bool knows_gateway;   // `stamp.forgets` has been looked up
    const char *loss;
    size_t count;
    sk_buffer *words; // a sized key and batch for each
    sk_buffer series, text, description, batch, mended;
} entity_walk;

typedef struct entity_value {
    enum { VALUE_NONE, VALUE_UNREADABLE, VALUE_READ } kind;
    double number;
    sk_slice word; // of a state, in place of the number
    bool is_fault; // the device has sent a null or an error in place of the value
} entity_value;

static entity_value unreadable(entity_walk *all, const char *why)
{
    all->loss = why;
    return (entity_value){.kind = VALUE_UNREADABLE, .is_fault = true};
}

// 1234 / 1000 is the number nearest to 1.234, which 1234 * 0.001 need not be.
static double scaled(const sk_entity *entity, double number)
{
    double scale;
    if (!sk_template_number(entity->fields[SK_ENTITY_SCALE], &scale)) return number;
    return scale != 0 && rint(1 / scale) == 1 / scale ? number / (1 / scale) : number * scale;
}

// `stored`: the description of its series, or NULL. An entity without a type or a unit has that of its first value.
static entity_value interpret(entity_walk *all, const sk_entity *entity, const sk_description *stored, sk_slice text)
{
    entity_value value = {.kind = VALUE_READ};
    sk_slice type = entity->fields[SK_ENTITY_TYPE], word;
    if (!text.size) return (entity_value){0};
    bool is_mapped = find_word(entity, text, &word);
    if (!(is_mapped && word.size) && sk_text_is_among(text, "None null nan NaN unknown unavailable"))
        return (entity_value){.kind = VALUE_UNREADABLE, .is_fault = true};
    if (is_mapped && !word.size) {
        all->loss = "a value is none of those that its device has declared";
        return (entity_value){0};
    }
    if (is_mapped) text = word;
    bool is_number = sk_template_number(text, &value.number);
    bool is_word = !is_number && !entity->fields[SK_ENTITY_UNIT].size;
    if (!(type.size ? is(type, "state") : stored ? sk_description_type(stored) == SK_QUANTITY_STATE : is_word)) {
        if (is_number || read_switch(text, &value.number)) value.number = scaled(entity, value.number);
        else value.number = NAN;
        return isfinite(value.number) ? value : unreadable(all, "a value that should be a number is none");
    }
    value.word =
        !is_mapped && read_switch(text, &value.number) ? sk_slice_text(value.number != 0 ? "on" : "off") : text;
    unsigned number = 0;
    if (!sk_state_word_is_valid(value.word)) return unreadable(all, "a state's word is one line of at most 64 bytes");
    if (stored && !sk_state_number(stored->words, value.word, &number) && number >= SK_STATE_WORDS_MAX)
        return unreadable(all, "a state has had 64 different words already");
    return value;
}

static bool is_danger(const sk_entity *entity, entity_value value)
{
    return sk_text_is_among(entity->fields[SK_ENTITY_CLASS], SK_DANGER_CLASSES) &&
           sk_text_is_among(value.word, "on off");
}

// The settings are long to read, so they are asked only if the answer matters.
static bool gateway_forgets(entity_walk *all, sk_slice id)
{
    if (!all->knows_gateway) all->stamp.forgets = sk_zigbee_forgets(all->keyspace, id, &all->input.scanned);
    all->knows_gateway = true;
    return all->stamp.forgets;
}

// Even a gateway that saves no states reads an old file of them, so for a danger's end its settings are no proof.
static sk_batch_stamp stamp_for(entity_walk *all, sk_slice id, const sk_entity *entity, entity_value value)
{
    sk_batch_stamp stamp = all->stamp;
    if (!stamp.time_ms) return stamp;
    const sk_keyspace *keyspace = all->keyspace;
    sk_batch_stamp last = sk_stamp_of_series(keyspace, sk_buffer_slice(&all->series));
    bool settings_matter = stamp.run != last.run && stamp.time_ms <= last.time_ms;
    stamp.is_danger = is_danger(entity, value);
    if (stamp.is_danger)
        stamp.forgets = sk_availability_has_repeated(keyspace, id) ||
                        (settings_matter && is(value.word, "on") && gateway_forgets(all, id) &&
                         !sk_availability_has_old_file(keyspace, sk_zigbee_state_topic(keyspace, id)));
    else if (settings_matter && stamp.time_ms < last.time_ms) stamp.forgets = gateway_forgets(all, id);
    if (stamp.is_danger && sk_availability_is_early(keyspace, id)) stamp.run |= SK_STAMP_EARLY;
    return stamp;
}

// A gateway that has restarted sends null for each value that it has not heard again, and may send such a message again
// behind the value. That is no fault of the device.
static bool is_forgotten(const entity_walk *all)
{
    sk_batch_stamp stamp = all->stamp;
    if (!stamp.time_ms) return false;
    sk_batch_stamp last = sk_stamp_of_series(all->keyspace, sk_buffer_slice(&all->series));
    return stamp.run != last.run ||
           (stamp.time_ms < last.time_ms && last.time_ms - stamp.time_ms <= SK_STAMP_RESENT_MS);
}

static void write_sample(entity_walk *all, sk_slice id, const sk_entity *entity, const sk_description *stored,
                         entity_value value)
{
    sk_description wanted = {0};
    bool is_known = stored && (!value.word.size || is(value.word, "on") || is(value.word, "off"));
    for (size_t i = 0; i < SK_BASIC_FIELDS; i++) {
        sk_slice text = i == SK_FIELD_TYPE && value.word.size ? sk_slice_text("state") : entity->fields[i];
        wanted.given[i][SK_AUTHOR_WRITER] = text;
        is_known = is_known && sk_slice_equal(stored->given[i][SK_AUTHOR_WRITER], text);
    }
    sk_slice items = entity->items, falls;
    if (!is(entity->fields[SK_ENTITY_TYPE], "counter") ||
        !sk_entity_next(&items, SK_ENTITY_FALLS, &falls, &(sk_slice){0}))
        falls = (sk_slice){0};
    wanted.given[SK_FIELD_FALLS][SK_AUTHOR_WRITER] = falls;
    is_known = is_known && sk_slice_equal(stored->given[SK_FIELD_FALLS][SK_AUTHOR_WRITER], falls);
    sk_buffer_clear(&all->description);
    if (!is_known) sk_description_write(&all->description, &wanted); // else it would go through the log for nothing
    if (value.word.size) (void)sk_description_take_word(&all->description, value.word, &value.number);
    sk_batch_begin(&all->batch, &(sk_batch_head){.timing = all->link->timing,
                                                 .stamp = stamp_for(all, id, entity, value),
                                                 .retention_ms = all->link->retention_ms,
                                                 .labels_in_key = true,
                                                 .changed_ms = all->link->changed_ms,
                                                 .former_retention_ms = all->link->former_retention_ms,
                                                 .description = sk_buffer_slice(&all->description)});
    if (value.kind != VALUE_READ) return;
    sk_batch_add(&all->batch, 0, (sk_sample){all->time_ms, value.number});
    // A press is over at once. If it held, a rule would act on an old one, and miss the next.
    if (is(entity->fields[SK_ENTITY_COMPONENT], "device_automation") && value.number != 0)
        sk_batch_add(&all->batch, all->time_ms, (sk_sample){all->time_ms + 1, 0});
}

static bool is_left_to_link(entity_walk *all, const sk_entity *entity, entity_value value)
{
    bool is_untyped_word = !entity->fields[SK_ENTITY_TYPE].size && value.word.size;
    return find_link(all->keyspace, entity, is_untyped_word ? value.word : typical_value(entity), &all->series,
                     &all->input.scanned);
}

// Only a unit shows before the first value that the series will be one of numbers.
static bool makes_series(const entity_walk *all, const sk_entity *entity, entity_value value)
{
    return value.kind == VALUE_READ || (value.is_fault && entity->fields[SK_ENTITY_UNIT].size &&
                                        sk_series_is_expected(all->keyspace, sk_buffer_slice(&all->series)));
}

// By the first of its templates for this topic that finds anything. A denial counts only if none gives a text.
static enum sk_rendered render(entity_walk *all, const sk_entity *entity, bool *is_denied)
{
    enum sk_rendered rendered = SK_RENDERED_ABSENT;
    bool any_denies = false;
    for (sk_slice items = entity->items, topic, template;
         rendered == SK_RENDERED_ABSENT && sk_entity_next(&items, SK_ENTITY_FEED, &topic, &template);) {
        if (!sk_slice_equal(topic, all->topic)) continue;
        rendered = sk_template_render(template, &all->input, &all->text);
        if (!all->input.is_denied || all->link->level < SK_LEVEL_6) continue;
        any_denies = true;
        if (rendered == SK_RENDERED_TEXT && !sk_text_trim(sk_buffer_slice(&all->text)).size)
            rendered = SK_RENDERED_ABSENT;
    }
    *is_denied = any_denies && rendered == SK_RENDERED_ABSENT;
    return *is_denied ? SK_RENDERED_NULL : rendered;
}

// By this message if it names the unit, and for a bare number by the last one that has.
static bool is_in_fahrenheit(entity_walk *all, sk_slice id, sk_slice key, const sk_entity *entity)
{
    sk_entity state;
    if (all->link->level < SK_LEVEL_6 || !is(entity->fields[SK_ENTITY_UNIT], "°C") ||
        !sk_fahrenheit_entity(all->keyspace, id, key, &state))
        return false;
    if (render(all, &state, &(bool){false}) == SK_RENDERED_TEXT && all->text.size)
        return is(sk_buffer_slice(&all->text), "on");
    return sk_fahrenheit_is_bare(all->topic) && sk_fahrenheit_was_named(all->keyspace, id, &state);
}

static void add_batch(entity_walk *all)
{
    if (all->words) sk_write_sized(all->words, sk_buffer_slice(&all->series));
    if (all->words) sk_write_sized(all->words, sk_buffer_slice(&all->batch));
    all->count++;
}

static void read_entity(entity_walk *all, sk_slice id, sk_slice key, const sk_entity *entity)
{
    bool is_denied;
    enum sk_rendered rendered = render(all, entity, &is_denied);
    if (rendered == SK_RENDERED_ABSENT) {
        if (!all->input.json.size) all->loss = "it is not JSON";
        return;
    }
    sk_series series;
    sk_entity_series(&all->series, id, key, entity);
    bool exists = find_series(all->keyspace, &all->series, &series);
    if (is_denied && !exists) return; // a profile also has paths for models whose messages have another shape
    if (exists && series.filled && rendered == SK_RENDERED_NULL && is_forgotten(all)) return;
    sk_description description = exists ? sk_description_of(series.description) : (sk_description){0};
    const sk_description *stored = exists ? &description : NULL;
    // A profile's readings for other models fail to render too, which is no fault of the device.
    entity_value value = {.kind = VALUE_UNREADABLE,
                          .is_fault = rendered == SK_RENDERED_NULL || all->input.met_no_number};
    if (rendered == SK_RENDERED_FAILED) all->loss = "a template makes neither a number nor a word of it";
    if (rendered == SK_RENDERED_TEXT) value = interpret(all, entity, stored, sk_text_trim(sk_buffer_slice(&all->text)));
    if (value.kind == VALUE_NONE ||
        (!exists && (!makes_series(all, entity, value) || is_left_to_link(all, entity, value))))
        return;
    if (!exists && all->count >= SK_READINGS_MAX) {
        all->loss = SK_LINK_OVERFLOW;
        return;
    }
    if (value.kind == VALUE_READ && !value.word.size && is_in_fahrenheit(all, id, key, entity) &&
        !(exists && sk_fahrenheit_is_expected(&series, all->time_ms)))
        value.number = sk_fahrenheit_to_celsius(value.number);
    sk_buffer_clear(&all->batch);
    if (value.kind == VALUE_READ || !exists) write_sample(all, id, entity, stored, value);
    else sk_batch_begin(&all->batch, &(sk_batch_head){.is_unreadable = true});
    add_batch(all);
}

static void end_walk(entity_walk *all)
{
    sk_buffer *buffers[] = {&all->series, &all->text, &all->description, &all->batch, &all->mended};
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++) sk_buffer_deinit(buffers[i]);
}

// ---- What no entity names ----

static bool is_of_others(const sk_entity *entity)
{
    return is(entity->fields[SK_ENTITY_COMPONENT], "others");
}

static bool is_spent(entity_walk *all, bool adds)
{
    all->input.scanned += SCANNED_FOR_ROW;
    if (all->input.scanned <= SCANNED_MAX && !(adds && all->count == sk_readings_max(all->link))) return false;
    all->loss = "its topic has too many readings for one message of this size";
    return true;
}

typedef struct others_walk {
    sk_slice id, key;
    const sk_entity *entity;
    bool is_answer;
    bool is_blu;       // the component that is being read
    uint64_t stamp_ms; // its own, or 0
    sk_buffer named, title, template, name, items;
} others_walk;

// So that a rule on `temperature` watches every sensor. The series by its path goes on, for whatever names that.
static void read_as_sensor(entity_walk *all, others_walk *in, sk_slice title)
{
    if (all->link->level < SK_LEVEL_6 || !is(in->entity->fields[SK_ENTITY_CLASS], "tasmota")) return;
    sk_slice value = sk_slice_make(in->template.data + strlen("{{"), in->template.size - strlen("{{}}"));
    if (!sk_tasmota_sensor(all->topic, title, value, &in->items) || is_spent(all, true)) return;
    (void)sk_entity_put(&in->items, SK_ENTITY_HOLD, in->entity->fields[SK_ENTITY_HOLD], (sk_slice){0});
    sk_entity entity = sk_entity_read(sk_buffer_slice(&in->items));
    read_entity(all, in->id, sk_buffer_slice(&in->name), &entity);
}

// As an entity that is named by its path. Other texts than on and off are mostly dates and serial numbers.
static void read_other(entity_walk *all, others_walk *in, sk_slice value)
{
    if (in->named.data[value.data - all->input.json.data]) return;
    if (sk_json_type_of(value) == SK_JSON_STRING && !is(value, "\"on\"") && !is(value, "\"off\"")) return;
    sk_slice title = sk_text_trim(sk_buffer_slice(&in->title));
    sk_buffer_clear(&in->name);
    sk_buffer_clear(&in->items);
    sk_entity_key_append(&in->name, title);
    sk_buffer_append_text(&in->template, "}}");
    (void)sk_entity_put(&in->items, SK_ENTITY_NAME, sk_buffer_slice(&in->name), (sk_slice){0});
    (void)sk_entity_put(&in->items, SK_ENTITY_TITLE, title, (sk_slice){0});
    // Only silence shows that a BLU sensor has died. Its truth values, such as a door's, may rest for months.
    if (!in->is_blu || sk_json_type_of(value) == SK_JSON_TRUE || sk_json_type_of(value) == SK_JSON_FALSE)
        (void)sk_entity_put(&in->items, SK_ENTITY_HOLD, in->entity->fields[SK_ENTITY_HOLD], (sk_slice){0});
    if (sk_entity_put(&in->items, SK_ENTITY_FEED, all->topic, sk_buffer_slice(&in->template)))
        all->loss = "a member's name is too long, or has a backslash";
    sk_entity entity = sk_entity_read(sk_buffer_slice(&in->items));
    sk_entity_series(&all->series, in->id, in->key, &entity);
    // Nothing may ever follow an answer, so a series that began with one could hold its value for good.
    if (in->is_answer && !find_series(all->keyspace, &all->series, &(sk_series){0})) return;
    sk_batch_stamp of_message = all->stamp;
    if (in->stamp_ms && sk_json_type_of(value) != SK_JSON_NULL)
        all->stamp = (sk_batch_stamp){.time_ms = in->stamp_ms, .run = SK_STAMP_NO_RUN};
    read_entity(all, in->id, in->key, &entity);
    all->stamp = of_message;
    read_as_sensor(all, in, title);
}

// A Shelly repeats what it last heard of a BLU sensor, however long ago that was.
static void begin_component(const entity_walk *all, others_walk *in, sk_slice name, sk_slice status)
{
    if (all->link->level < SK_LEVEL_6 || !sk_shelly_is_rpc_topic(all->topic)) return;
    in->is_blu = sk_shelly_is_blu(name);
    in->stamp_ms = in->is_blu ? sk_shelly_stamp(status) : 0;
}

// NOLINTNEXTLINE(misc-no-recursion): at most SK_JSON_DEPTH_MAX deep
static void read_members(entity_walk *all, others_walk *in, sk_slice whole)
{
    size_t title_size = in->title.size, template_size = in->template.size;
    sk_slice name, value;
    all->input.scanned += whole.size;
    for (unsigned index = 0; sk_json_next(&whole, &name, &value) && !is_spent(all, true); index++) {
        in->title.size = title_size;
        in->template.size = template_size;
        all->input.scanned += template_size;
        if (name.size) {
            sk_slice bare = sk_slice_make(name.data + 1, name.size - 2);
            if (find_word(in->entity, bare, &(sk_slice){0})) continue;
            if (!title_size) begin_component(all, in, bare, value);
            sk_buffer_printf(&in->title, " %.*s", (int)bare.size, (const char *)bare.data);
            sk_buffer_printf(&in->template, "[%.*s]", (int)name.size, (const char *)name.data);
        } else {
            sk_buffer_printf(&in->title, " %u", index + 1);
            sk_buffer_printf(&in->template, "[%u]", index);
        }
        if (sk_json_type_of(value) >= SK_JSON_ARRAY) read_members(all, in, value);
        else read_other(all, in, value);
    }
}

// An entity that is turned off still names its value.
static void read_unnamed(entity_walk *all, sk_slice id, sk_slice key, const sk_entity *entity, bool is_answer)
{
    others_walk in = {id, key, entity, .is_answer = is_answer};
    sk_entity other;
    for (size_t i = 0; i < all->input.json.size; i++) sk_buffer_append_byte(&in.named, 0);
    all->input.named = &in.named;
    for (sk_slice at = {0}; sk_entity_after(all->keyspace, id, &at, &other) && !is_spent(all, false);) {
        for (sk_slice topic, template; sk_entity_next(&other.items, SK_ENTITY_FEED, &topic, &template);) {
            if (sk_slice_equal(topic, all->topic)) (void)sk_template_render(template, &all->input, &all->text);
        }
    }
    all->input.named = NULL;
    sk_buffer_append_text(&in.template, "{{value_json");
    sk_slice inside = entity->fields[SK_ENTITY_NAME];
    if (inside.size) sk_buffer_printf(&in.template, "[\"%.*s\"]", (int)inside.size, (const char *)inside.data);
    read_members(all, &in, inside.size ? sk_json_member(all->input.json, inside) : all->input.json);
    sk_buffer *buffers[] = {&in.named, &in.title, &in.template, &in.name, &in.items};
    for (size_t i = 0; i < sizeof buffers / sizeof *buffers; i++) sk_buffer_deinit(buffers[i]);
}

// A further topic has *answers*, which are what the first has inside the member. They are read as if they had come there,
// so the same values count as named.
static void read_others(entity_walk *all, sk_slice id, sk_slice key, const sk_entity *entity)
{
    sk_slice topic = all->topic, first = sk_entity_item(entity, SK_ENTITY_FEED),
             inside = entity->fields[SK_ENTITY_NAME];
    if (all->link->level < SK_LEVEL_6 || sk_slice_equal(topic, first) || !inside.size || !all->input.json.size) {
        read_unnamed(all, id, key, entity, false);
        return;
    }
    sk_template_input input = all->input;
    sk_buffer wrapped = {0};
    sk_buffer_printf(&wrapped, "{\"%.*s\":", (int)inside.size, (const char *)inside.data);
    sk_buffer_append_slice(&wrapped, input.json);
    sk_buffer_append_byte(&wrapped, '}');
    all->topic = first;
    all->input = sk_template_input_of(sk_buffer_slice(&wrapped));
    all->input.scanned += input.scanned;
    if (all->input.json.size) read_unnamed(all, id, key, entity, true);
    input.scanned = all->input.scanned;
    all->input = input;
    all->topic = topic;
    sk_buffer_deinit(&wrapped);
}

// ---- What a Shelly no longer has ----

static bool is_held(const entity_walk *all)
{
    return sk_lapse_is_due(all->keyspace, 0, sk_buffer_slice(&all->series), INT64_MAX);
}

static void end_value(entity_walk *all)
{
    sk_buffer_clear(&all->batch);
    sk_batch_begin(&all->batch, &(sk_batch_head){.is_unreadable = true});
    add_batch(all);
}

static void end_if_missing(entity_walk *all, const sk_shelly_status *status, sk_slice id, sk_slice key,
                           const sk_entity *entity)
{
    sk_entity_series(&all->series, id, key, entity);
    if (!is_held(all)) return;
    bool is_missing = false;
    for (sk_slice items = entity->items, topic, template; sk_entity_next(&items, SK_ENTITY_FEED, &topic, &template);) {
        enum sk_shelly_listing listing = sk_shelly_lists(status, topic, template, &all->input.scanned);
        if (listing == SK_SHELLY_MAY_HAVE) return;
        is_missing |= listing == SK_SHELLY_LACKS;
    }
    if (!is_missing) return;
    // Whatever this message says of the reading itself counts instead.
    enum sk_rendered rendered = render(all, entity, &(bool){false});
    if (rendered == SK_RENDERED_ABSENT || (rendered == SK_RENDERED_TEXT && !all->text.size)) end_value(all);
}

// These series have no entities. Each has its path as the title that its writer gave it.
static void end_missing_others(entity_walk *all, const sk_shelly_status *status, sk_slice id, sk_slice key,
                               const sk_entity *entity)
{
    if (!sk_shelly_notifies_on(status, sk_entity_item(entity, SK_ENTITY_FEED))) return;
    sk_slice *keys = sk_alloc(SK_READINGS_KNOWN_MAX * sizeof *keys);
    sk_series_store store = sk_series_store_of(all->keyspace);
    size_t count = sk_series_of_device(&store, id, keys, SK_READINGS_KNOWN_MAX).count;
    sk_series series;
    for (size_t i = 0; i < count && !is_spent(all, true); i++) {
        if (!sk_series_get(&store, keys[i], &series)) continue;
        sk_slice path = sk_description_of(series.description).given[SK_FIELD_TITLE][SK_AUTHOR_WRITER];
        sk_buffer_clear(&all->text);
        sk_entity_key_append(&all->text, path);
        sk_entity_series(&all->series, id, key, &(sk_entity){.fields[SK_ENTITY_NAME] = sk_buffer_slice(&all->text)});
        if (!sk_slice_equal(sk_buffer_slice(&all->series), keys[i]) || !is_held(all)) continue;
        all->input.scanned += status->json.size;
        if (sk_shelly_lacks_path(status, path)) end_value(all);
    }
    sk_free(keys);
}

static void end_missing(entity_walk *all, const sk_shelly_status *status, sk_slice id, const sk_device *device)
{
    if (!status->json.size || !id.size || device->fields[SK_DEVICE_DISABLED].size) return;
    sk_entity entity;
    for (sk_slice key = {0}; sk_entity_after(all->keyspace, id, &key, &entity) && !is_spent(all, true);) {
        if (sk_entity_is_enabled(all->keyspace, id, key, &entity))
            (is_of_others(&entity) ? end_missing_others : end_if_missing)(all, status, id, key, &entity);
    }
}

// ---- Messages ----

// As for a link, one nan or a final NUL does not spoil the other values.
static void take_payload(entity_walk *all, sk_slice payload)
{
    while (payload.size && !payload.data[payload.size - 1]) payload.size--;
    all->input = sk_template_input_of(payload);
    sk_slice start = sk_text_trim(payload);
    if (all->input.json.size || !sk_text_take_one_of(&start, "{[")) return;
    sk_payload_mend(payload, &all->mended, &(sk_slice){0});
    (void)sk_json_read(sk_buffer_slice(&all->mended), &all->input.json);
    all->input.scanned += 2 * payload.size;
}

// In the messages of a device that is not announced, `last_seen` may mean anything.
static void begin_device(entity_walk *all, sk_slice id, sk_device *device)
{
    sk_device_get(all->keyspace, id, device);
    all->stamp = (sk_batch_stamp){0};
    all->knows_gateway = false;
    if (all->link->level < SK_LEVEL_6 || !device->fields[SK_DEVICE_ADOPTED].size) return;
    all->input.scanned += all->input.json.size;
    all->stamp.time_ms = sk_zigbee_stamp(all->input.json);
    if (all->stamp.time_ms) all->stamp.run = sk_availability_run(all->keyspace, id);
}

static void read_feeds(entity_walk *all)
{
    sk_value feed;
    sk_device device = {0};
    sk_entity entity;
    sk_slice last = {0};
    sk_shelly_status status = {0};
    if (all->link->level >= SK_LEVEL_6) sk_shelly_status_init(&status, all->topic, all->input.json);
    all->input.scanned += status.notification.size;
    for (sk_slice name = {0}; sk_device_row_after(all->keyspace, SK_DEVICE_IN(FEED, all->topic, name), &name, &feed);) {
        sk_slice key = name, id;
        sk_text_next(&key, '/', &id);
        if (!sk_slice_equal(id, last)) end_missing(all, &status, last, &device);
        if (is_spent(all, feed.meta != 0)) break;
        if (!sk_slice_equal(id, last)) begin_device(all, last = id, &device);
        if (feed.meta && !device.fields[SK_DEVICE_DISABLED].size && sk_entity_get(all->keyspace, id, key, &entity))
            (is_of_others(&entity) ? read_others : read_entity)(all, id, key, &entity);
    }
    end_missing(all, &status, last, &device);
    sk_shelly_status_deinit(&status);
}

bool sk_entities_read(const sk_keyspace *keyspace, sk_readings *readings, const sk_readings_link *link,
                      const sk_mqtt_message *message, uint64_t now_ms)
{
    (void)sk_readings_init(readings, link, &(sk_mqtt_message){.topic = message->topic}, now_ms);
    entity_walk all = {keyspace, link, message->topic, .time_ms = now_ms, .words = &readings->words};
    if (message->payload.size > SK_READINGS_PAYLOAD_MAX) {
        all.loss = "it has more than 64 KiB";
    } else if (message->payload.size) {
        take_payload(&all, message->payload);
        read_feeds(&all);
        if (all.loss && !all.input.json.size && link->level >= SK_LEVEL_6 &&
            sk_payload_resembles_json(message->payload))
            all.loss = SK_LINK_BROKEN_JSON;
    }
    readings->work = all.input.scanned / SCANNED_PER_UNIT;
    readings->is_whole = !all.loss;
    if (all.loss) readings->news = (sk_link_news){SK_LINK_UNREAD, message->topic, .reason = sk_slice_text(all.loss)};
    for (sk_reader words = sk_reader_make(sk_buffer_slice(all.words)); readings->argc < 1 + 2 * all.count;)
        readings->argv[readings->argc++] = sk_read_sized(&words);
    end_walk(&all);
    return all.count > 0;
}

static bool holds_until_changed(const sk_entity *entity)
{
    sk_slice hold = entity->fields[SK_ENTITY_HOLD];
    return hold.size ? is(hold, "change") : is(entity->fields[SK_ENTITY_TYPE], "state");
}

static void ingest(sk_mqtt_change *change, const entity_walk *all)
{
    const sk_slice argv[] = {sk_slice_text("ts.ingest"), sk_buffer_slice(&all->series), sk_buffer_slice(&all->batch)};
    sk_command_context context = {.wall_offset_ms = change->totals.wall_offset_ms,
                                  .level = (uint8_t)change->totals.level};
    (void)sk_link_append(change->keyspace, &context, sizeof argv / sizeof *argv, argv, &change->reply);
}

void sk_entity_take_state(sk_mqtt_change *change, sk_slice id, sk_slice key, sk_slice from, double number)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_series_store store = sk_series_store_of(keyspace);
    sk_series source, series;
    sk_entity entity;
    sk_value row;
    int64_t now_ms = (int64_t)keyspace->clock_ms + change->totals.wall_offset_ms;
    if (!sk_entity_get(keyspace, id, key, &entity) || !holds_until_changed(&entity) || now_ms < 0 ||
        entity.fields[SK_ENTITY_PROBLEM].size || !sk_entity_is_enabled(keyspace, id, key, &entity) ||
        !sk_entity_link_get(keyspace, &row) || !sk_series_get(&store, from, &source))
        return;
    entity_walk all = {keyspace, &(sk_readings_link){.retention_ms = row.meta}, .time_ms = (uint64_t)now_ms};
    entity_value value = {.kind = VALUE_READ, .number = number};
    sk_description described = sk_description_of(source.description);
    bool is_read = is(entity.fields[SK_ENTITY_TYPE], "state")
                       ? sk_state_word(described.words, value.number, &value.word)
                       : isfinite(value.number);
    if (is_read && sk_entity_stored_in(keyspace, id, key, &entity, &all.series)) {
        bool exists = find_series(keyspace, &all.series, &series);
        sk_description stored = exists ? sk_description_of(series.description) : (sk_description){0};
        write_sample(&all, id, &entity, exists ? &stored : NULL, value);
        ingest(change, &all);
    }
    end_walk(&all);
}

void sk_entity_take_retained(sk_mqtt_change *change, sk_slice id, sk_slice key)
{
    sk_keyspace *keyspace = change->keyspace;
    sk_entity entity;
    sk_value row;
    sk_mqtt_retained retained;
    sk_entity_get(keyspace, id, key, &entity);
    sk_slice items = entity.items, topic;
    int64_t now_ms = (int64_t)keyspace->clock_ms + change->totals.wall_offset_ms;
    if (!holds_until_changed(&entity) || now_ms < 0 || entity.fields[SK_ENTITY_PROBLEM].size ||
        !sk_entity_is_enabled(keyspace, id, key, &entity) ||
        !sk_entity_next(&items, SK_ENTITY_FEED, &topic, &(sk_slice){0}) || !sk_entity_link_get(keyspace, &row) ||
        !sk_mqtt_retained_get(keyspace, NULL, topic, &retained) || retained.message.payload.size > SK_ENTITY_SIZE_MAX)
        return;
    // A reading that is on its way has the time of its arrival, and must come after this one.
    uint64_t time_ms = sk_minus((uint64_t)now_ms, SK_LINK_GATHER_MS_MAX);
    sk_readings_link link = {.retention_ms = row.meta, .level = (uint8_t)change->totals.level};
    entity_walk all = {keyspace, &link, topic, .time_ms = time_ms};
    take_payload(&all, retained.message.payload);
    sk_entity_series(&all.series, id, key, &entity);
    if (!find_series(keyspace, &all.series, &(sk_series){0})) read_entity(&all, id, key, &entity);
    keyspace->machine.work += all.input.scanned / SCANNED_PER_UNIT;
    if (all.count) ingest(change, &all);
    end_walk(&all);
}

bool sk_topic_names_command(sk_slice levels)
{
    for (sk_slice level; sk_text_next(&levels, '/', &level);) {
        if (sk_text_is_among(level, "set cmd cmnd command")) return true;
    }
    return false;
}

bool sk_devices_report(const sk_keyspace *keyspace, sk_slice topic, uint64_t publisher)
{
    sk_slice id;
    sk_device device;
    if (sk_device_row_from(keyspace, SK_DEVICE_GROUP(FEED, topic), &id, NULL)) return false;
    if (!sk_device_owner_of(topic, true, &id) || publisher == sk_mqtt_publisher(id) ||
        !sk_device_get(keyspace, id, &device))
        return true;
    sk_slice via = device.fields[SK_DEVICE_VIA];
    if (via.size && publisher == sk_mqtt_publisher(via)) return true;
    if (sk_topic_names_command(sk_text_after(topic, (size_t)(id.data - topic.data) + id.size))) return false;
    // A device that does not connect with its own login may have its readings brought by a script or a bridge.
    sk_presence presence = sk_presence_of(keyspace, id);
    return presence.state == SK_PRESENCE_UNKNOWN || presence.by_will || device.fields[SK_DEVICE_TOLD].size;
}
