// list, find, export and show.
#include <stdio.h>
#include "base/calendar.h"
#include "base/words.h"
#include "cli/device/print.h"
#include "import/sheets/device_sheet.h"
#include "cli/device/words.h"
#include "kit/duration.h"
#include "kit/output.h"
#include "kit/site_clock.h"

static const char *text_at(const json_t *object, const char *name)
{
    const char *text = json_string_value(json_object_get(object, name));
    return text ? text : "";
}

static bool is_true(const json_t *object, const char *name)
{
    return json_is_true(json_object_get(object, name));
}

static int64_t number_at(const json_t *object, const char *name)
{
    return json_integer_value(json_object_get(object, name));
}

static json_t *joined(const json_t *list)
{
    sk_buffer text = {0};
    for (size_t i = 0; i < json_array_size(list); i++)
        sk_buffer_printf(&text, "%s%s", i ? "," : "", json_string_value(json_array_get(list, i)));
    json_t *result = sk_device_text(sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    return result;
}

static json_t *last_seen(const json_t *device, int64_t now_ms)
{
    if (!strcmp(text_at(device, "presence"), "online")) return json_string("now");
    return sk_output_ago(now_ms, number_at(device, "seen"));
}

// ---- Lists ----

// For `find`, whose columns programs may count. The registry holds no control characters.
static void print_found(void *has_titles, const sk_resp_value *device)
{
    static const struct {
        const char *name;
        int width;
    } columns[] = {{"id", 24}, {"presence", 9}, {"kind", 10}, {"place", 20}};
    bool *titled = has_titles;
    if (device && !*titled) print_found(titled, NULL);
    *titled = true;
    for (size_t i = 0; i < sizeof columns / sizeof *columns; i++) {
        sk_slice text = device ? sk_resp_field(device, columns[i].name)->text : sk_slice_text(columns[i].name);
        printf("%-*.*s ", columns[i].width, text.size ? (int)text.size : 1, text.size ? (const char *)text.data : "-");
    }
    const sk_resp_value *list = device ? sk_resp_field(device, "capabilities") : NULL;
    for (size_t i = 0; list && i < list->count; i++)
        printf("%s%.*s", i ? "," : "", (int)list->items[i].text.size, (const char *)list->items[i].text.data);
    puts(device ? "" : "capabilities");
}

static void print_line(void *exports, const sk_resp_value *device)
{
    sk_device_print_json(sk_device_json(device),
                         *(bool *)exports ? "presence since seen desired-version reported-version synced delta" : "");
}

static void collect(void *devices, const sk_resp_value *device)
{
    json_array_append_new(devices, sk_device_json(device));
}

static void print_list(const json_t *devices, int64_t now_ms)
{
    json_t *rows =
        json_pack("[[sssssssss]]", "id", "presence", "seen", "twin", "kind", "model", "firmware", "place", "name");
    for (size_t i = 0; i < json_array_size(devices); i++) {
        const json_t *one = json_array_get(devices, i);
        json_array_append_new(rows, json_pack("[ssossssss]", text_at(one, "id"),
                                              is_true(one, "disabled") ? "disabled" : text_at(one, "presence"),
                                              last_seen(one, now_ms), is_true(one, "synced") ? "synced" : "differs",
                                              text_at(one, "kind"), text_at(one, "model"), text_at(one, "firmware"),
                                              text_at(one, "place"), text_at(one, "name")));
    }
    sk_output_table(rows);
}

// ---- Spreadsheets ----

static json_t *cell_of(const json_t *device, const char *title)
{
    const json_t *value = json_object_get(device, title);
    sk_slice label = sk_slice_text(title);
    if (sk_text_take(&label, SK_SHEET_LABEL))
        return json_string(text_at(json_object_get(device, "labels"), (const char *)label.data));
    if (!strcmp(title, "certificate") && *text_at(device, "fingerprint"))
        return json_string(text_at(device, "fingerprint"));
    if (!strcmp(title, "secret")) return json_string(json_is_true(value) ? "" : SK_SHEET_NO_SECRET);
    if (json_is_array(value)) return joined(value);
    if (json_is_boolean(value)) return json_string(json_is_true(value) ? "yes" : "");
    if (json_integer_value(value)) return json_sprintf("%lld", (long long)json_integer_value(value));
    bool is_empty_twin = sk_device_is_one_of(title, "desired reported") && !strcmp(text_at(device, title), "{}");
    return json_string(is_empty_twin ? "" : text_at(device, title));
}

// The keys of `titles` are the columns. Without a device it prints them.
static void print_sheet_row(json_t *titles, const json_t *device)
{
    sk_buffer line = {0};
    for (void *at = json_object_iter(titles); at; at = json_object_iter_next(titles, at)) {
        json_t *cell = device ? cell_of(device, json_object_iter_key(at)) : NULL;
        if (device) sk_device_sheet_append(&line, sk_device_slice(cell));
        else sk_buffer_append_text(&line, json_object_iter_key(at));
        sk_buffer_append_byte(&line, ',');
        json_decref(cell);
    }
    sk_output_text(sk_buffer_part(&line, 0, line.size - 1));
    fputs("\r\n", stdout);
    sk_buffer_deinit(&line);
}

static void print_sheet(const json_t *devices, bool exports)
{
    json_t *titles = json_object();
    sk_buffer all = {0};
    sk_buffer_append_text(&all, "id name kind manufacturer model firmware place longitude latitude via user every "
                                "capabilities disabled ");
    sk_buffer_append_text(&all, exports ? "certificate secret sha256 desired reported" : "presence synced");
    for (sk_slice rest = sk_buffer_slice(&all), title; sk_text_next_word(&rest, &title);)
        json_object_setn_new(titles, (const char *)title.data, title.size, json_null());
    for (size_t i = 0; i < json_array_size(devices); i++) {
        json_t *labels = json_object_get(json_array_get(devices, i), "labels");
        for (void *at = json_object_iter(labels); at; at = json_object_iter_next(labels, at)) {
            sk_buffer_clear(&all);
            sk_buffer_printf(&all, SK_SHEET_LABEL "%s", json_object_iter_key(at));
            json_object_setn_new(titles, (const char *)all.data, all.size, json_null());
        }
    }
    fputs("\xef\xbb\xbf", stdout); // without it, Excel does not take the file for UTF-8
    print_sheet_row(titles, NULL);
    for (size_t i = 0; i < json_array_size(devices); i++) print_sheet_row(titles, json_array_get(devices, i));
    sk_buffer_deinit(&all);
    json_decref(titles);
}

int sk_device_run_list(sk_device_session *session)
{
    const char *word = session->arguments->list[0];
    bool exports = !strcmp(word, "export"), as_sheet = sk_device_has_flag(session, "--csv"), titled = false;
    bool as_json = !as_sheet && (exports || sk_device_has_flag(session, "--json"));
    bool as_found = !as_sheet && !as_json && !strcmp(word, "find");
    json_t *devices = json_array();
    sk_device_visitor *found = as_json ? print_line : as_found ? print_found : collect;
    void *context = as_json ? (void *)&exports : as_found ? (void *)&titled : (void *)devices;
    int code = sk_device_search_each(session, exports ? "EXPORT" : "FIND", "FULL", 1, session->arguments->count, found,
                                     context);
    if (!code && as_found && !titled) print_found(&titled, NULL);
    if (!code && as_sheet) print_sheet(devices, exports);
    else if (!code && found == collect) print_list(devices, sk_site_now_ms(&session->server));
    json_decref(devices);
    return code ? code : sk_output_flush(session->arguments->verb);
}

// ---- One device ----

static void add_fact(json_t *rows, const char *name, json_t *value)
{
    if (json_string_length(value)) json_array_append_new(rows, json_pack("[sO]", name, value));
    json_decref(value);
}

static json_t *login_of(const json_t *device)
{
    const char *fingerprint = text_at(device, "fingerprint");
    bool has_secret = is_true(device, "secret"), has_certificate = *fingerprint || is_true(device, "certificate");
    if (!has_secret && !has_certificate) return json_string("none of its own");
    return json_sprintf("%s%s%s%s", has_secret ? "secret" : "", has_secret && has_certificate ? ", " : "",
                        has_certificate ? "certificate " : "", fingerprint);
}

static void print_device(json_t *device, int64_t now_ms)
{
    static const char *const described[] = {"id",    "name",      "kind",     "manufacturer", "model", "firmware",
                                            "place", "longitude", "latitude", "via",          "user",  "capabilities",
                                            "every", "adopted",   "disabled", "presence"};
    json_t *rows = json_array(), *labels = json_object_get(device, "labels");
    for (size_t i = 0; i < sizeof described / sizeof *described; i++)
        add_fact(rows, described[i], cell_of(device, described[i]));
    add_fact(rows, "seen", last_seen(device, now_ms));
    for (void *at = json_object_iter(labels); at; at = json_object_iter_next(labels, at))
        add_fact(rows, "label",
                 json_sprintf("%s=%s", json_object_iter_key(at), json_string_value(json_object_iter_value(at))));
    add_fact(rows, "login", login_of(device));
    char date[SK_MINUTE_TEXT_SIZE];
    uint64_t expires_ms = (uint64_t)number_at(device, "expires");
    if (expires_ms) add_fact(rows, "expires", json_sprintf("%s UTC", sk_date_minute_text(expires_ms, date)));
    if (json_object_get(device, "renewal"))
        add_fact(rows, "renewal", json_string("its next certificate is issued, and it has not used that yet"));
    add_fact(rows, "desired", cell_of(device, "desired"));
    add_fact(rows, "reported", cell_of(device, "reported"));
    if (!is_true(device, "synced")) add_fact(rows, "not reported", cell_of(device, "delta"));
    sk_output_table(rows);
}

static void print_connections(const json_t *list, int64_t now_ms)
{
    json_t *rows = json_pack("[[sssss]]", "connected", "for", "node", "from", "why it ended");
    for (size_t i = 0; i < json_array_size(list); i++) {
        const json_t *one = json_array_get(list, i);
        int64_t began = number_at(one, "began"), ended = is_true(one, "open") ? now_ms : number_at(one, "ended");
        json_array_append_new(rows, json_pack("[oooss]", sk_output_ago(now_ms, began),
                                              ended ? sk_output_span(ended - began) : json_string(""),
                                              json_sprintf("%lld", (long long)number_at(one, "node")),
                                              text_at(one, "address"),
                                              is_true(one, "open") ? "(still connected)" : text_at(one, "why")));
    }
    putchar('\n');
    sk_output_table(rows);
}

int sk_device_run_show(sk_device_session *session)
{
    if (session->arguments->count != 2) return sk_cli_usage(session->arguments->verb, "show takes one id");
    sk_device_add_word(session, "GET");
    sk_device_add_arguments(session, 1, 2);
    int code = sk_device_call(session);
    if (!code && !session->server.reply->count) fputs("skein device: no such device\n", stderr);
    if (code || !session->server.reply->count) return code ? code : SK_EXIT_FAILED;
    json_t *device = sk_device_json(session->server.reply);
    sk_device_add_word(session, "CONNECTIONS");
    sk_device_add_arguments(session, 1, 2);
    code = sk_device_call_expecting(session, SK_ERROR_UNKNOWN_COMMAND); // from an older node
    if (!code && session->server.reply->type == SK_RESP_ARRAY)
        json_object_set_new(device, "connections", sk_device_list_json(session->server.reply));
    if (!code) sk_device_add_readings(session, device);
    if (sk_device_has_flag(session, "--json")) {
        sk_device_print_json(json_incref(device), "");
    } else {
        int64_t now_ms = sk_site_now_ms(&session->server);
        print_device(device, now_ms);
        sk_device_print_readings(device);
        if (json_array_size(json_object_get(device, "connections")))
            print_connections(json_object_get(device, "connections"), now_ms);
    }
    json_decref(device);
    return code ? code : sk_output_flush(session->arguments->verb);
}
