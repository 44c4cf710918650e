#include "cli/profile/profile.h"

#include <stdio.h>
#include <strings.h>
#include "base/text.h"
#include "kit/shell_lines.h"
#include "mqtt/topic.h"
#include "site/registry/state/record.h"

enum { LINE_WORDS_MAX = 200, VALUE_SIZE_MAX = 128, FILLED_SIZE_MAX = 1024 * 1024 };

// What a reading of this name is, unless its line says otherwise. Discovery uses the same names.
static const struct known_reading {
    const char *name, *title, *unit, *type;
} known[] = {
    {"power", "Power", "W", NULL},
    {"energy", "Energy", "kWh", "counter"},
    {"energy_export", "Energy fed in", "kWh", "counter"},
    {"voltage", "Voltage", "V", NULL},
    {"current", "Current", "A", NULL},
    {"temperature", "Temperature", "°C", NULL},
    {"humidity", "Humidity", "%", NULL},
    {"pressure", "Pressure", "hPa", NULL},
    {"illuminance", "Illuminance", "lx", NULL},
    {"battery", "Battery", "%", NULL},
    {"switch", "Switch", NULL, "state"},
    {"input", "Input", NULL, "state"},
    {"door", "Door", NULL, "state"},
    {"smoke", "Smoke", NULL, "state"},
    {"water_leak", "Water leak", NULL, "state"},
    {"device_temperature", "Device temperature", "°C", NULL},
    {"device_rssi", "Signal strength", "dBm", NULL},
    {"device_uptime", "Uptime", "s", NULL},
};

typedef struct profile_reader {
    sk_device_profile *profile;
    sk_shell_lines lines;
    const char *id;
    sk_word_list pairs; // of the present round of a `for`
    const char *topic;  // of the last line `topic`
    size_t filled_size;
} profile_reader;

static bool refuse(profile_reader *reader, const char *word, const char *why)
{
    (void)snprintf(reader->profile->problem, sizeof reader->profile->problem, "line %zu: %.60s%s%.220s",
                   reader->lines.number, word, *word ? ": " : "", why);
    return false;
}

static bool is(const char *word, const char *other)
{
    return !strcasecmp(word, other);
}

static sk_word_list new_list(const profile_reader *reader)
{
    return (sk_word_list){.arena = &reader->profile->arena};
}

void sk_device_profile_fill(sk_buffer *out, const char *text, const sk_word_list *pairs)
{
    while (*text) {
        size_t size = *text == '{' ? strcspn(text + 1, "{}") : 0, at = 0;
        while (at < pairs->count && !sk_slice_equal(sk_slice_make(text + 1, size), sk_slice_text(pairs->list[at])))
            at += 2;
        bool is_name = size && text[size + 1] == '}' && at < pairs->count;
        sk_buffer_append_slice(out, is_name ? sk_slice_text(pairs->list[at + 1]) : sk_slice_make(text, 1));
        text += is_name ? size + 2 : 1;
    }
}

// ---- Rights ----

static bool read_rights(profile_reader *reader, const sk_word_list *line, const char *rule)
{
    for (size_t i = 1; i < line->count; i++) {
        sk_slice filter = sk_slice_text(line->list[i]);
        if (!sk_mqtt_filter_valid(filter)) return refuse(reader, line->list[i], "this is no filter of topics");
        if (sk_text_begins(filter, sk_slice_text("%u/"))) reader->profile->refused_ids = SK_DEVICE_SHARED_ROOTS;
        if (reader->profile->refused_ids && sk_text_is_among(sk_slice_text(reader->id), SK_DEVICE_SHARED_ROOTS))
            return refuse(reader, reader->id, "the topics of other devices begin so: choose another id");
        sk_words_add_joined(&reader->profile->rights, rule, filter);
    }
    return true;
}

// ---- Readings ----

// a.0.b becomes {{ value_json["a"][0]["b"] }}.
static bool add_path(sk_word_list *entity, const char *path)
{
    sk_buffer text = {0};
    if (!*path || *path == '.' || path[strlen(path) - 1] == '.' || strstr(path, "..") || strpbrk(path, "\"\\*[]{}"))
        return false;
    sk_buffer_append_text(&text, "{{ value_json");
    for (sk_slice rest = sk_slice_text(path), part; sk_text_next(&rest, '.', &part);) {
        const char *quote = strspn((const char *)part.data, "0123456789") == part.size ? "" : "\"";
        sk_buffer_printf(&text, "[%s%.*s%s]", quote, (int)part.size, (const char *)part.data, quote);
    }
    sk_buffer_append_text(&text, " }}");
    sk_words_add_slice(entity, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    return true;
}

static bool add_options(profile_reader *reader, const sk_word_list *line, sk_word_list *entity)
{
    const char *topic = reader->topic;
    bool follows_topic = false, has_topic = false;
    for (size_t at = 2, size; at < line->count; at += size) {
        char *const *option = line->list + at;
        size = is(*option, "word") || is(*option, "send") ? 3 : 2;
        if (at + size > line->count) return refuse(reader, *option, "its value is missing");
        if (is(*option, "path") || is(*option, "template")) {
            if (!topic) return refuse(reader, *option, "it needs a topic before it");
            if (!follows_topic) sk_words_add_option(entity, "topic", topic);
            sk_words_add(entity, "template");
            if (is(*option, "template")) sk_words_add(entity, option[1]);
            else if (!add_path(entity, option[1])) return refuse(reader, option[1], "a path is such as meters.0.power");
        } else {
            sk_words_add_list(entity, option, size);
        }
        follows_topic = is(*option, "topic");
        if (follows_topic) topic = option[1];
        has_topic |= follows_topic || is(*option, "path") || is(*option, "template") || is(*option, "command");
    }
    return has_topic || refuse(reader, line->list[1], "it needs a topic, a path or a command");
}

static void add_defaults(sk_word_list *entity, const sk_entity *given)
{
    const sk_slice *fields = given->fields;
    sk_slice name = fields[SK_ENTITY_NAME].size ? fields[SK_ENTITY_NAME] : sk_slice_text(entity->list[0]);
    for (const struct known_reading *one = known; one < known + sizeof known / sizeof *known; one++) {
        if (!sk_slice_equal(name, sk_slice_text(one->name))) continue;
        if (!fields[SK_ENTITY_TITLE].size) sk_words_add_option(entity, "title", one->title);
        if (!fields[SK_ENTITY_UNIT].size) sk_words_add_option(entity, "unit", one->unit);
        if (!fields[SK_ENTITY_TYPE].size) sk_words_add_option(entity, "type", one->type);
    }
    if (sk_text_begins(name, sk_slice_text("device_")) && !fields[SK_ENTITY_HOUSEKEEPING].size)
        sk_words_add_option(entity, "housekeeping", "yes");
}

// By the node's own parser, so that a mistake is found before anything is changed.
static bool complete_entity(profile_reader *reader, sk_word_list *entity)
{
    sk_slice options[3 * LINE_WORDS_MAX] = {0};
    sk_buffer items = {0};
    size_t wrong = 0;
    for (size_t i = 1; i < entity->count; i++) options[i - 1] = sk_slice_text(entity->list[i]);
    const char *why = sk_entity_parse(&items, options, entity->count - 1, &wrong);
    sk_entity given = sk_entity_read(sk_buffer_slice(&items));
    if (!why) add_defaults(entity, &given);
    sk_buffer_deinit(&items);
    return !why || refuse(reader, entity->list[1 + wrong < entity->count ? 1 + wrong : 0], why);
}

static bool read_entity(profile_reader *reader, const sk_word_list *line)
{
    sk_device_profile *profile = reader->profile;
    const char *key = line->list[1];
    if (!sk_entity_key_is_valid(sk_slice_text(key)))
        return refuse(reader, key, "a reading's name has letters, digits and _, and begins with no digit");
    for (size_t i = 0; i < profile->entity_count; i++) {
        if (!strcmp(profile->entities[i].list[0], key)) return refuse(reader, key, "there is such a reading already");
    }
    if (profile->entity_count == SK_ENTITIES_MAX) return refuse(reader, key, "a device has at most 256 readings");
    sk_word_list *entity = &profile->entities[profile->entity_count++];
    *entity = new_list(reader);
    sk_words_add(entity, key);
    return add_options(reader, line, entity) && complete_entity(reader, entity) &&
           complete_entity(reader, entity); // which checks the defaults too
}

// others [in=MEMBER] [answer=TOPIC] [hold=HOLD] [sensors=tasmota] [MEMBER ...]
static bool read_others(profile_reader *reader, const sk_word_list *line)
{
    sk_word_list reading = new_list(reader);
    if (!reader->topic) return refuse(reader, "others", "it needs a topic before it");
    if (line->count > LINE_WORDS_MAX / 2) return refuse(reader, "", "it is too long");
    sk_words_add_each(&reading, "reading others component others topic");
    sk_words_add(&reading, reader->topic);
    for (size_t i = 1; i < line->count; i++) {
        sk_slice word = sk_slice_text(line->list[i]);
        const char *option = sk_text_take(&word, "in=") ? "name" : sk_text_take(&word, "hold=") ? "hold" : NULL;
        if (!option && sk_text_take(&word, "answer=")) option = "topic";
        if (is(line->list[i], "sensors=tasmota") && sk_text_take(&word, "sensors=")) option = "class";
        sk_words_add(&reading, option ? option : "word");
        sk_words_add_slice(&reading, word);
        if (!option) sk_words_add(&reading, "");
    }
    return read_entity(reader, &reading);
}

// ---- Lines ----

static bool read_line(profile_reader *reader, const sk_word_list *typed)
{
    const char *verb = typed->list[0];
    const char *rule = is(verb, "allow")         ? "topic="
                       : is(verb, "allow-read")  ? "topic-read="
                       : is(verb, "allow-write") ? "topic-write="
                                                 : NULL;
    sk_word_list line = new_list(reader), pairs = new_list(reader);
    sk_buffer word = {0};
    sk_words_add_option(&pairs, "id", rule ? "%u" : reader->id);
    sk_words_add_list(&pairs, reader->pairs.list, reader->pairs.count);
    for (size_t i = 0; i < typed->count; i++, sk_buffer_clear(&word)) {
        sk_device_profile_fill(&word, typed->list[i], &pairs);
        sk_words_add_slice(&line, sk_buffer_slice(&word));
        reader->filled_size += word.size + sizeof(char *) * pairs.count;
    }
    sk_buffer_deinit(&word);
    if (line.count > LINE_WORDS_MAX || reader->filled_size > FILLED_SIZE_MAX)
        return refuse(reader, "", "it is too long");
    if (rule && line.count > 1) return read_rights(reader, &line, rule);
    if (is(verb, "reading") && line.count > 1) return read_entity(reader, &line);
    if (is(verb, "others")) return read_others(reader, &line);
    if (is(verb, "topic") && line.count == 2) reader->topic = line.list[1];
    else if (is(verb, "setup") && line.count == 2) sk_words_add(&reader->profile->setup, line.list[1]);
    else return refuse(reader, verb, "a line is allow FILTER, topic TOPIC, reading NAME ..., setup 'TEXT' or for ...");
    return true;
}

static bool next_line(profile_reader *reader, sk_word_list *line)
{
    *line = new_list(reader);
    return sk_shell_lines_next(&reader->lines, line);
}

// Both have commas between them.
static bool begin_round(profile_reader *reader, sk_slice names, sk_slice values)
{
    reader->pairs = new_list(reader);
    for (sk_slice name, value; sk_text_next(&names, ',', &name);) {
        if (!sk_text_next(&values, ',', &value)) return false;
        sk_words_add_slice(&reader->pairs, name);
        sk_words_add_slice(&reader->pairs, value);
    }
    return !values.size;
}

// for NAMES in VALUES ..., up to the line `end`
static bool read_loop(profile_reader *reader, const sk_word_list *head)
{
    const sk_shell_lines start = reader->lines;
    if (head->count < 4 || head->count > LINE_WORDS_MAX || !is(head->list[2], "in"))
        return refuse(reader, "for", "say for n in 1 2 3");
    for (size_t i = 3; i < head->count; i++) {
        sk_word_list line;
        sk_slice values = sk_slice_text(head->list[i]);
        bool has_line;
        reader->lines = start;
        if (values.size > VALUE_SIZE_MAX || !begin_round(reader, sk_slice_text(head->list[1]), values))
            return refuse(reader, head->list[i], "each name needs one short value");
        while ((has_line = next_line(reader, &line)) && !is(line.list[0], "end")) {
            if (is(line.list[0], "for")) return refuse(reader, "for", "the one before it has no line `end`");
            if (!read_line(reader, &line)) return false;
        }
        if (!has_line) return refuse(reader, "", reader->lines.problem ? reader->lines.problem : "`end` is missing");
    }
    reader->pairs = new_list(reader);
    return true;
}

bool sk_device_profile_read(sk_device_profile *profile, sk_slice text, const char *id)
{
    profile_reader reader = {.profile = profile, .lines = {.rest = text, .number = 1}, .id = id};
    *profile = (sk_device_profile){.rights = new_list(&reader), .setup = new_list(&reader)};
    if (!sk_text_is_utf8(text)) return refuse(&reader, "", "save the file as UTF-8");
    for (sk_word_list line; next_line(&reader, &line);) {
        if (!(is(line.list[0], "for") ? read_loop : read_line)(&reader, &line)) return false;
    }
    if (reader.lines.problem) return refuse(&reader, "", reader.lines.problem);
    return profile->rights.count || profile->entity_count || refuse(&reader, "", "it has no line allow or reading");
}

void sk_device_profile_deinit(sk_device_profile *profile)
{
    sk_arena_deinit(&profile->arena);
}
