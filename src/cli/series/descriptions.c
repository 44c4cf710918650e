#include "cli/series/descriptions.h"

#include "kit/ask.h"
#include "kit/output.h"
#include "site/series/format/description.h"
#include "site/series/format/text.h"

size_t sk_series_pipeline_end(const sk_word_list *keys, size_t from)
{
    enum { PIPELINED = 256 };
    return keys->count - from < PIPELINED ? keys->count : from + PIPELINED;
}

json_t *sk_series_fields_json(const sk_resp_value *given)
{
    json_t *out = json_object();
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        const char *name = sk_description_field_name(field);
        if (sk_resp_field(given, name)->text.size)
            json_object_set_new(out, name, sk_output_bytes(sk_resp_field(given, name)->text));
    }
    return out;
}

static json_t *description_json(const char *key, const sk_resp_value *info)
{
    const sk_resp_value *words = sk_resp_field(info, "words");
    json_t *out = json_pack("{s:o}", "key", sk_output_bytes(sk_slice_text(key))), *list = json_array();
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        const char *name = sk_description_field_name(field);
        if (field < SK_BASIC_FIELDS || sk_resp_field(info, name)->text.size)
            json_object_set_new(out, name, sk_output_bytes(sk_resp_field(info, name)->text));
    }
    for (size_t i = 0; i < words->count; i++) json_array_append_new(list, sk_output_bytes(words->items[i].text));
    json_object_set_new(out, "words", list);
    json_object_set_new(out, "writer", sk_series_fields_json(sk_resp_field(info, "writer")));
    json_object_set_new(out, "owner", sk_series_fields_json(sk_resp_field(info, "owner")));
    return out;
}

static json_t *row_of(const json_t *one)
{
    const json_t *words = json_object_get(one, "words");
    sk_buffer text = {0};
    for (size_t i = 0; i < json_array_size(words); i++)
        sk_buffer_printf(&text, "%s%zu=%s", i ? " " : "", i, json_string_value(json_array_get(words, i)));
    json_t *row =
        json_pack("[s, s, s, s, s, o]", sk_ask_text(one, "key"), sk_ask_text(one, "type"), sk_ask_text(one, "unit"),
                  sk_ask_text(one, "hold"), sk_ask_text(one, "title"), sk_output_bytes(sk_buffer_slice(&text)));
    sk_buffer_deinit(&text);
    return row;
}

static bool is_forecast(const json_t *one)
{
    return sk_slice_equal(sk_slice_text(sk_ask_text(one, "forecast")), sk_slice_text("yes"));
}

// Few sites have forecasts, so their column is there only if it says something.
static void print_table(const json_t *all)
{
    bool has_forecast = false;
    for (size_t i = 0; i < json_array_size(all); i++) has_forecast |= is_forecast(json_array_get(all, i));
    json_t *rows = json_pack("[[s, s, s, s, s, s]]", "SERIES", "TYPE", "UNIT", "HOLD", "TITLE", "WORDS");
    if (has_forecast) json_array_append_new(json_array_get(rows, 0), json_string("FORECAST"));
    for (size_t i = 0; i < json_array_size(all); i++) {
        json_t *row = row_of(json_array_get(all, i));
        if (has_forecast) json_array_append_new(row, json_string(is_forecast(json_array_get(all, i)) ? "yes" : ""));
        json_array_append_new(rows, row);
    }
    sk_output_table(rows);
}

bool sk_series_is_gone(const sk_resp_value *reply)
{
    return reply->type == SK_RESP_FAILURE && sk_slice_equal(reply->text, sk_slice_text(SK_ERR_NO_SERIES));
}

void sk_series_print_descriptions(sk_server *server, const sk_word_list *keys, bool wants_json)
{
    json_t *all = json_array();
    for (size_t from = 0; from < keys->count && !server->code; from = sk_series_pipeline_end(keys, from)) {
        for (size_t i = from; i < sk_series_pipeline_end(keys, from); i++)
            sk_server_send(server, "TS.INFO %s DESCRIPTION", sk_slice_text(keys->list[i]));
        for (size_t i = from; i < sk_series_pipeline_end(keys, from) && !server->code; i++) {
            const sk_resp_value *info = sk_server_reply(server);
            if (info->type != SK_RESP_FAILURE) json_array_append_new(all, description_json(keys->list[i], info));
            else if (!sk_series_is_gone(info) && !server->code) sk_server_fail(server, SK_EXIT_FAILED, info->text);
        }
    }
    if (!server->code && wants_json) sk_output_json(all);
    if (!server->code && !wants_json) print_table(all);
    json_decref(all);
}
