#include "cli/rule/switch.h"

#include <stdio.h>

#include "base/json_read.h"
#include "base/json_write.h"
#include "base/level.h"
#include "base/words.h"
#include "kit/ask.h"
#include "kit/device_names.h"
#include "kit/switches.h"
#include "kit/terminal.h"
#include "site/series/format/duration.h"

enum { DEVICE, FIRING, RESOLVED };
enum { SHOWN_SIZE = 256 };

// A copy of the reply. It is empty after a refusal, which is no failure here.
static sk_resp_value look_up(sk_server *server, sk_arena *arena, const char *command, sk_slice name)
{
    sk_word_list request = {.arena = arena};
    sk_words_add_each(&request, command);
    sk_words_add_slice(&request, name);
    if (!sk_words_call(server, &request)) return sk_resp_copy(arena, server->reply);
    if (server->reply && server->code != SK_EXIT_TRY_LATER) server->code = 0;
    return (sk_resp_value){0};
}

// ---- From the flag ----

static const char *patch_of(sk_arena *arena, sk_slice key, sk_slice word)
{
    sk_word_list kept = {.arena = arena};
    sk_buffer text = {0};
    if (!word.size) return "{}";
    sk_buffer_append_byte(&text, '{');
    sk_json_append_string(&text, key, SK_JSON_SHORTEST);
    sk_buffer_append_byte(&text, ':');
    sk_json_append_string(&text, word, SK_JSON_SHORTEST);
    sk_buffer_append_byte(&text, '}');
    sk_words_add_slice(&kept, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    return sk_words_last(&kept);
}

// Below level 6 each event would give an order, and the last would win whatever its severity is.
static bool can_rule_set_points(sk_server *server)
{
    if (sk_server_ask(server, (const char *const[]){"HELLO", NULL})) return false;
    if (sk_resp_field(server->reply, "level")->integer >= SK_LEVEL_6) return true;
    sk_server_fail(server, SK_EXIT_FAILED,
                   sk_slice_text("--switch needs level 6 for a set-point: see docs/manual/upgrading.md"));
    return false;
}

// A site's file has no devices, so a new site gets its rules first.
static bool is_yet_to_come(sk_server *server, sk_slice id)
{
    const sk_slice request[] = {sk_slice_text("DEVICE"), sk_slice_text("ENTITIES"), id};
    char shown[SHOWN_SIZE];
    if (sk_server_call(server, 3, request) || server->reply->count) return false;
    fprintf(stderr, "skein rule: no device %s with switches is known yet, so --switch was not checked\n",
            sk_terminal_copy(shown, sizeof shown, id));
    return true;
}

// Zigbee2MQTT's names may have a slash, which else comes before the switch. False: the server has failed.
static bool find_device(sk_server *server, sk_arena *arena, sk_slice whole, sk_slice *id, sk_slice *name)
{
    sk_word_list ids = {.arena = arena}, longer = {.arena = arena};
    sk_device_ids_add(server, *id, &ids);
    bool is_id = ids.count && sk_slice_equal(sk_slice_text(ids.list[0]), *id);
    if (name->size && !is_id && !server->code) sk_device_ids_add(server, whole, &longer);
    if (longer.count) ids = longer, *id = whole, *name = (sk_slice){0};
    const char *found = sk_device_ids_choose(server, *id, &ids);
    if (found) *id = sk_slice_text(found);
    return found;
}

int sk_rule_switch_spell(sk_server *server, const sk_arguments *arguments, sk_word_list *words)
{
    const char *given = sk_cli_value(arguments, "--switch");
    sk_slice values = sk_slice_text(given ? given : ""), name, id, first, second = {0};
    if (!given) return 0;
    bool has_condition = arguments->count == 3 || !strcmp(arguments->list[0], "set");
    if (!has_condition || !sk_text_next(&values, '=', &name) || !sk_text_next(&name, '/', &id) || !id.size ||
        !sk_text_next(&values, ',', &first) || !first.size)
        return sk_cli_usage(arguments->verb, "--switch goes with a condition, and is such as heater=off or fan=on,off");
    (void)sk_text_next(&values, ',', &second);
    sk_slice safe = values;
    if (!find_device(server, words->arena, sk_slice_make(given, strcspn(given, "=")), &id, &name)) return server->code;
    bool has_set_points = sk_switches_are_set_points(server, id);
    if (server->code || (has_set_points && !can_rule_set_points(server))) return server->code;
    if (!name.size || has_set_points || !is_yet_to_come(server, id)) {
        if (name.size && server->code) return server->code;
        const char *key = sk_switch_choose(server, words->arena, id, name, first);
        if (!key || !sk_switch_patch(server, words->arena, id, key, first) ||
            (second.size && !sk_switch_patch(server, words->arena, id, key, second)) ||
            (safe.size && !sk_switch_patch(server, words->arena, id, key, safe)))
            return server->code;
        name = sk_slice_text(key);
    }
    sk_words_add(words, "DESIRE");
    sk_words_add_slice(words, id);
    sk_words_add(words, patch_of(words->arena, name, first));
    sk_words_add(words, patch_of(words->arena, name, second));
    if (safe.size) sk_words_add(words, "SAFE");
    if (safe.size) sk_words_add_slice(words, safe);
    return 0;
}

// ---- For people ----

static const char *desired_text(const json_t *rule, size_t index)
{
    const char *text = json_string_value(json_array_get(json_object_get(rule, "desire"), index));
    return text ? text : "";
}

static const char *device_of(sk_server *server, const json_t *rule, char out[SHOWN_SIZE])
{
    sk_arena arena = {0};
    sk_terminal_copy(out, SHOWN_SIZE, sk_slice_text(sk_device_called(server, &arena, desired_text(rule, DEVICE))));
    sk_arena_deinit(&arena);
    return out;
}

static bool has_flag(const json_t *rule, const char *field)
{
    return json_is_true(json_object_get(rule, field)) || sk_ask_number(rule, field);
}

// A site below level 6 has no safe words, and no field for them. What sounds until somebody knows has no safe state.
void sk_rule_switch_remark(sk_server *server, const json_t *rule)
{
    char device[SHOWN_SIZE];
    if (!json_object_get(rule, "safe") || json_string_length(json_object_get(rule, "safe")) ||
        strlen(desired_text(rule, RESOLVED)) <= strlen("{}") || has_flag(rule, "untilack"))
        return;
    fflush(stdout);
    fprintf(stderr, "skein rule: if its sensor fails, %s stays as it is; a third word of --switch names a safe state\n",
            device_of(server, rule, device));
}

static void print_time(const char *title, json_int_t ms)
{
    sk_buffer text = {0};
    sk_duration_append(&text, (uint64_t)ms);
    if (ms) printf("%-10s %.*s\n", title, (int)text.size, (const char *)text.data);
    sk_buffer_deinit(&text);
}

void sk_rule_switch_print(sk_server *server, const json_t *rule)
{
    char word[SHOWN_SIZE];
    if (!*desired_text(rule, DEVICE)) return;
    printf("%-10s %s: %s, and at the end %s\n", "switches", device_of(server, rule, word), desired_text(rule, FIRING),
           desired_text(rule, RESOLVED));
    if (json_string_length(json_object_get(rule, "safe")))
        printf("%-10s %s\n", "if blind", sk_terminal_copy(word, sizeof word, sk_slice_text(sk_ask_text(rule, "safe"))));
    if (has_flag(rule, "keep") || sk_ask_number(rule, "refresh"))
        printf("%-10s after a change at the device\n", "again");
    print_time("refreshes", sk_ask_number(rule, "refresh"));
    print_time("least on", json_integer_value(json_array_get(json_object_get(rule, "least"), 0)));
    print_time("least off", json_integer_value(json_array_get(json_object_get(rule, "least"), 1)));
    if (has_flag(rule, "switchonly")) printf("%-10s only when it is blind\n", "tells");
    if (has_flag(rule, "untilack")) printf("%-10s the alarm is acknowledged\n", "until");
}

// ---- Back to the flag ----

typedef struct rule_switch {
    sk_slice device, key, firing, resolved; // the last may be empty
} rule_switch;

static sk_slice desired(const sk_resp_value *info, size_t index)
{
    return sk_resp_item(sk_resp_field(info, "desire"), index)->text;
}

// False: the flag would not give this patch, byte for byte.
static bool read_patch(sk_arena *arena, sk_slice patch, sk_slice *key, sk_slice *word)
{
    sk_slice json, name, value;
    if (sk_json_read(patch, &json) && sk_json_next(&json, &name, &value) && sk_json_type_of(value) == SK_JSON_STRING) {
        if (!key->size) *key = sk_slice_make(name.data + 1, name.size - 2);
        *word = sk_slice_make(value.data + 1, value.size - 2);
    }
    return sk_slice_equal(patch, sk_slice_text(patch_of(arena, *key, *word))) && !memchr(patch.data, ',', patch.size);
}

// A patch for a twin looks the same, so the device is asked.
static bool read_switch(sk_server *server, sk_arena *arena, const sk_resp_value *info, rule_switch *out)
{
    *out = (rule_switch){.device = desired(info, DEVICE)};
    if (!out->device.size || memchr(out->device.data, '=', out->device.size) ||
        !read_patch(arena, desired(info, FIRING), &out->key, &out->firing) || !out->firing.size ||
        !read_patch(arena, desired(info, RESOLVED), &out->key, &out->resolved))
        return false;
    sk_resp_value entities = look_up(server, arena, "DEVICE ENTITIES", out->device);
    for (size_t i = 0; i < entities.count; i++) {
        if (sk_slice_equal(sk_resp_field(&entities.items[i], "key")->text, out->key))
            return sk_resp_field(&entities.items[i], "command")->text.size > 0;
    }
    return !server->code && sk_switches_are_set_points(server, out->device);
}

const char *sk_rule_switch_flag(sk_server *server, sk_arena *arena, const sk_resp_value *info)
{
    rule_switch found;
    if (server->code || !sk_resp_field(info, "when")->text.size || !read_switch(server, arena, info, &found))
        return NULL;
    sk_word_list kept = {.arena = arena};
    sk_buffer text = {0};
    const sk_slice parts[] = {found.device, found.key, found.firing, found.resolved, sk_resp_field(info, "safe")->text};
    size_t count = sizeof parts / sizeof *parts;
    while (count && !parts[count - 1].size) count--;
    for (size_t i = 0; i < count; i++) {
        if (i) sk_buffer_append_byte(&text, (uint8_t)"/=,,"[i - 1]);
        sk_buffer_append_slice(&text, parts[i]);
    }
    sk_words_add_slice(&kept, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    return sk_words_last(&kept);
}

// ---- What a change leaves behind ----

sk_resp_value sk_rule_switch_before(sk_server *server, sk_arena *arena, const char *name)
{
    sk_resp_value info = look_up(server, arena, "RULE INFO", sk_slice_text(name));
    bool holds = sk_resp_field(&info, "firing")->integer || sk_resp_field(&info, "absent")->integer ||
                 sk_resp_field(&info, "alarms")->integer;
    return holds ? info : (sk_resp_value){0};
}

// Of a field that is a text, or a list of texts.
static bool differs(const sk_resp_value *before, const sk_resp_value *after, const char *field)
{
    const sk_resp_value *one = sk_resp_field(before, field), *other = sk_resp_field(after, field);
    bool is_same = one->count == other->count && sk_slice_equal(one->text, other->text);
    for (size_t i = 0; is_same && i < one->count; i++)
        is_same = sk_slice_equal(one->items[i].text, other->items[i].text);
    return !is_same;
}

// The condition, without the number with which a comparison ends.
static sk_slice without_limit(const sk_resp_value *info)
{
    sk_slice when = sk_resp_field(info, "when")->text, rest = when;
    while (rest.size && strchr("0123456789.- ", rest.data[rest.size - 1])) rest.size--;
    return rest.size && strchr("<>=", rest.data[rest.size - 1]) ? rest : when;
}

static void say_device_stays(sk_server *server, sk_arena *arena, const sk_resp_value *before, const char *when)
{
    char device[SHOWN_SIZE];
    rule_switch found;
    sk_word_list command = {.arena = arena};
    fprintf(stderr, "skein rule: its condition held, and %s is not switched back%s.",
            sk_terminal_copy(device, sizeof device, desired(before, DEVICE)), when);
    if (read_switch(server, arena, before, &found) && found.resolved.size) {
        sk_words_add_slice(&command, found.device);
        sk_words_add_slice(&command, found.key);
        sk_words_add_slice(&command, found.resolved);
        fprintf(stderr, " To do that: skein device switch %s", sk_words_quote(&command));
    }
    fputc('\n', stderr);
}

void sk_rule_switch_after(sk_server *server, sk_arena *arena, const char *name, const sk_resp_value *before)
{
    if (!before->count) return;
    sk_resp_value after = look_up(server, arena, "RULE INFO", sk_slice_text(name));
    bool is_other = differs(before, &after, "desire");
    bool watches_other =
        differs(before, &after, "source") || !sk_slice_equal(without_limit(before), without_limit(&after));
    if (desired(before, DEVICE).size && (is_other || watches_other))
        say_device_stays(server, arena, before,
                         is_other ? " unless a rule stops it"
                                  : " if the rule no longer watches the series that it held for");
    bool has_wishes = sk_resp_field(&after, "keep")->type == SK_RESP_INTEGER; // from level 6 on
    if (is_other && desired(&after, DEVICE).size && !has_wishes)
        fputs("skein rule: an alarm that holds already switches nothing until it ends\n", stderr);
    server->code = 0; // the change was made
}
