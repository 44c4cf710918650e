// discover and reading; and the readings in show (docs/manual/bought-devices.md).
#include <stdio.h>
#include "base/words.h"
#include "cli/device/words.h"
#include "kit/ask.h"
#include "kit/output.h"
#include "site/series/format/origin.h"

// The prefixes that an earlier release has adopted make no series until they are adopted again.
int sk_device_run_discover(sk_device_session *session)
{
    if (session->arguments->count != 1)
        return sk_cli_usage(session->arguments->verb, "discover takes no further words");
    sk_device_add_word(session, "ADOPTIONS");
    int code = sk_device_call(session);
    if (code) return code;
    json_t *all = json_pack("{ssss}", "homeassistant", "homeassistant", "homie", "homie");
    const sk_resp_value *known = session->server.reply;
    for (size_t i = 0; i + 1 < known->count; i += 2)
        json_object_setn_new(all, (const char *)known->items[i].text.data, known->items[i].text.size,
                             sk_device_text(known->items[i + 1].text));
    for (void *at = json_object_iter(all); at && !code; at = json_object_iter_next(all, at)) {
        const char *prefix = json_object_iter_key(at);
        const char *words[] = {"ADOPT", json_string_value(json_object_iter_value(at)), "PREFIX", prefix, "READINGS"};
        for (size_t i = 0; i < sizeof words / sizeof *words; i++) sk_device_add_word(session, words[i]);
        code = sk_device_call(session);
    }
    if (!code && sk_device_has_flag(session, "--json")) sk_output_json_line("{sO}", "prefixes", all);
    else if (!code) puts("Devices that announce themselves are registered, and their readings are stored.");
    json_decref(all);
    return code;
}

int sk_device_run_reading(sk_device_session *session)
{
    const sk_arguments *arguments = session->arguments;
    if (arguments->count != 4 || !sk_device_is_one_of(arguments->list[3], "on off"))
        return sk_cli_usage(arguments->verb, "reading takes a device's id, one of its readings, and on or off");
    sk_device_add_word(session, "ENTITY");
    sk_device_add_arguments(session, 1, arguments->count);
    int code = sk_device_call(session);
    if (!code && sk_device_has_flag(session, "--json"))
        sk_output_json_line("{sssb}", "reading", arguments->list[2], "stored", !strcmp(arguments->list[3], "on"));
    return code;
}

// A profile declares all that any model of its family may report.
static bool is_shown(const sk_resp_value *entity)
{
    return sk_resp_field(entity, "heard")->integer || sk_resp_field(entity, "problem")->text.size ||
           !sk_text_begins(sk_resp_field(entity, "source")->text, sk_slice_text("profile:"));
}

// The series of a profile's line `others`.
static void add_others(sk_device_session *session, json_t *list)
{
    sk_buffer filter = {0};
    sk_buffer_printf(&filter, "device=%s", session->arguments->list[1]);
    sk_server_send(&session->server, "TS.QUERYINDEX %s entity=others " SK_COPY_LABEL "=", sk_buffer_slice(&filter));
    const sk_resp_value *keys = sk_server_reply(&session->server);
    for (size_t i = 0; keys->type != SK_RESP_FAILURE && i < keys->count; i++)
        json_array_append_new(list, json_pack("{sbsbsssssssssoss}", "heard", 1, "housekeeping", 0, "key", "others",
                                              "title", "", "type", "", "unit", "", "series",
                                              sk_device_text(keys->items[i].text), "problem", ""));
    sk_buffer_deinit(&filter);
}

// An older node lacks the command, and a user may lack the right to it.
void sk_device_add_readings(sk_device_session *session, json_t *device)
{
    static const char *const texts[] = {"key", "title", "type", "unit", "series", "problem"};
    sk_server_send(&session->server, "DEVICE ENTITIES %s", sk_slice_text(session->arguments->list[1]));
    const sk_resp_value *all = sk_server_reply(&session->server);
    json_t *list = json_array();
    bool has_others = false;
    for (size_t i = 0; all->type == SK_RESP_ARRAY && i < all->count; i++) {
        const sk_resp_value *entity = &all->items[i];
        has_others |= sk_text_is_among(sk_resp_field(entity, "component")->text, "others");
        if (!is_shown(entity)) continue;
        json_t *one = json_pack("{sbsb}", "heard", sk_resp_field(entity, "heard")->integer != 0, "housekeeping",
                                sk_resp_field(entity, "housekeeping")->integer != 0);
        for (size_t k = 0; k < sizeof texts / sizeof *texts; k++)
            json_object_set_new(one, texts[k], sk_device_text(sk_resp_field(entity, texts[k])->text));
        json_array_append_new(list, one);
    }
    if (has_others) add_others(session, list);
    if (json_array_size(list)) json_object_set(device, "readings", list);
    json_decref(list);
}

void sk_device_print_readings(const json_t *device)
{
    const json_t *list = json_object_get(device, "readings");
    if (!list && json_object_get(device, "adopted"))
        puts("\nNo readings of it are known. On an upgraded site, 'skein device discover' finds them.");
    if (!list) return;
    json_t *rows = json_pack("[[sssss]]", "reading", "title", "type", "unit", "series");
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *one = json_array_get(list, i);
        const char *problem = sk_ask_text(one, "problem");
        json_t *series = json_string_length(json_object_get(one, "problem"))
                             ? json_sprintf("none: %s", problem)
                             : json_sprintf("%s%s", sk_ask_text(one, "series"),
                                            json_is_true(json_object_get(one, "heard")) ? "" : " (no value yet)");
        json_array_append_new(rows, json_pack("[OOOOo]", json_object_get(one, "key"), json_object_get(one, "title"),
                                              json_object_get(one, "type"), json_object_get(one, "unit"), series));
    }
    putchar('\n');
    sk_output_table(rows);
}
