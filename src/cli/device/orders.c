// orders, release and discard; and the check before desire (docs/manual/orders.md).
#include <stdio.h>
#include "base/calendar.h"
#include "base/phrases.h"
#include "base/text.h"
#include "cli/device/print.h"
#include "cli/device/words.h"
#include "kit/device_names.h"
#include "kit/output.h"
#include "kit/site_clock.h"
#include "kit/suggest.h"

static json_t *text_of(const sk_resp_value *map, const char *name)
{
    return sk_device_text(sk_resp_field(map, name)->text);
}

// The names come last, since programs may count the columns.
static void print_with_names(sk_server *server, json_t *rows)
{
    sk_arena arena = {0};
    json_t *names = json_pack("[s]", "name");
    const char *name = "";
    bool has_any = false;
    for (size_t i = 1; i < json_array_size(rows); i++) {
        const json_t *id = json_array_get(json_array_get(rows, i), 0);
        if (i == 1 || !json_equal(id, json_array_get(json_array_get(rows, i - 1), 0)))
            name = sk_device_name_of(server, &arena, sk_device_slice(id));
        json_array_append_new(names, json_string(name));
        has_any |= *name != 0;
    }
    for (size_t i = 0; has_any && i < json_array_size(rows); i++)
        json_array_append(json_array_get(rows, i), json_array_get(names, i));
    json_decref(names);
    sk_arena_deinit(&arena);
    sk_output_table(rows);
}

static void print_orders(sk_server *server, const sk_resp_value *orders, int64_t now_ms)
{
    json_t *rows = json_pack("[[ssssssss]]", "id", "point", "value", "mode", "state", "given", "writes", "why");
    for (size_t i = 0; i < orders->count; i++) {
        const sk_resp_value *one = &orders->items[i];
        json_array_append_new(rows, json_pack("[oooooooo]", text_of(one, "id"), text_of(one, "point"),
                                              text_of(one, "value"), text_of(one, "mode"), text_of(one, "state"),
                                              sk_output_ago(now_ms, sk_resp_field(one, "given")->integer),
                                              json_sprintf("%lld", (long long)sk_resp_field(one, "writes")->integer),
                                              text_of(one, "why")));
    }
    print_with_names(server, rows);
}

static bool has_reason(const sk_resp_value *one, const char *reason)
{
    return sk_slice_equal(sk_resp_field(one, "reason")->text, sk_slice_text(reason));
}

// Frees the text.
static json_t *take_text(sk_buffer *text)
{
    json_t *cell = sk_device_text(sk_buffer_slice(text));
    sk_buffer_deinit(text);
    return cell;
}

static json_t *who_wants(const sk_resp_value *output)
{
    sk_buffer text = {0};
    char date[SK_MINUTE_TEXT_SIZE];
    uint64_t until_ms = (uint64_t)sk_resp_field(output, "until")->integer;
    sk_buffer_append_slice(&text, sk_resp_field(output, "rule")->text);
    if (has_reason(output, "person")) sk_buffer_append_text(&text, "a person");
    if (until_ms) sk_buffer_printf(&text, " until %s UTC", sk_date_minute_text(until_ms, date));
    if (has_reason(output, "latched")) sk_buffer_append_text(&text, " (latched)");
    if (has_reason(output, "safe")) sk_buffer_append_text(&text, " (safe state)");
    return take_text(&text);
}

static json_t *list_wishes(const sk_resp_value *wishes)
{
    sk_buffer text = {0};
    for (size_t i = 0; i < wishes->count; i++) {
        const sk_resp_value *wish = &wishes->items[i];
        if (i) sk_buffer_append_text(&text, ", ");
        sk_buffer_append_slice(&text, sk_resp_field(wish, "rule")->text);
        sk_buffer_append_text(&text, has_reason(wish, "none") ? ": nothing" : ": ");
        sk_buffer_append_slice(&text, sk_resp_field(wish, "wants")->text);
        if (sk_resp_field(wish, "blind")->integer) sk_buffer_append_text(&text, " (blind)");
    }
    return take_text(&text);
}

static void print_outputs(sk_server *server, const sk_resp_value *outputs)
{
    json_t *rows = json_pack("[[ssssss]]", "id", "switch", "wanted", "by", "rules", "why");
    for (size_t i = 0; i < outputs->count; i++) {
        const sk_resp_value *one = &outputs->items[i];
        json_array_append_new(rows, json_pack("[oooooo]", text_of(one, "id"), text_of(one, "point"),
                                              text_of(one, "wanted"), who_wants(one),
                                              list_wishes(sk_resp_field(one, "wishes")), text_of(one, "why")));
    }
    putchar('\n');
    print_with_names(server, rows);
}

static void print_waiting(const sk_resp_value *waiting, const sk_resp_value *rollouts)
{
    json_t *rows = json_pack("[[sss]]", "id", "from", "waits");
    for (size_t i = 0; i < waiting->count; i++) {
        const sk_resp_value *one = &waiting->items[i];
        json_array_append_new(rows,
                              json_pack("[ooo]", text_of(one, "id"), text_of(one, "from"), text_of(one, "patch")));
    }
    for (size_t i = 0; i < rollouts->count; i++)
        json_array_append_new(rows,
                              json_pack("[oss]", sk_device_text(rollouts->items[i].text), "backup", "the rollout"));
    sk_output_table(rows);
    puts("\nThe site was restored, so these wait, and so does all that rules desire.\n"
         "Give them with 'skein device release', or drop them with 'skein device discard'.");
}

int sk_device_run_orders(sk_device_session *session)
{
    const sk_arguments *arguments = session->arguments;
    if (arguments->count > 2) return sk_cli_usage(arguments->verb, "orders takes one id at most");
    int64_t now_ms = sk_device_has_flag(session, "--json") ? 0 : sk_site_now_ms(&session->server);
    if (session->server.code) return sk_server_complain(&session->server);
    sk_device_add_arguments(session, 0, arguments->count);
    int code = sk_device_call(session);
    if (code) return code;
    if (sk_device_has_flag(session, "--json")) {
        sk_device_print_json(sk_device_json(session->server.reply), "");
        return sk_output_flush(arguments->verb);
    }
    sk_arena arena = {0};
    const sk_resp_value copy = sk_resp_copy(&arena, session->server.reply), *reply = &copy;
    const sk_resp_value *orders = sk_resp_field(reply, "orders");
    bool is_held = sk_resp_field(reply, "held")->integer;
    if (orders->count || !is_held) print_orders(&session->server, orders, now_ms);
    if (orders->count && is_held) putchar('\n');
    if (is_held) print_waiting(sk_resp_field(reply, "waiting"), sk_resp_field(reply, "rollouts"));
    if (sk_resp_field(reply, "outputs")->count) print_outputs(&session->server, sk_resp_field(reply, "outputs"));
    if (sk_resp_field(reply, "more")->integer) puts("There are more: name a device to see its own.");
    sk_arena_deinit(&arena);
    return sk_output_flush(arguments->verb);
}

int sk_device_run_release(sk_device_session *session)
{
    const sk_arguments *arguments = session->arguments;
    bool gives = !strcmp(arguments->list[0], "release");
    if (arguments->count != 1)
        return sk_cli_usage(arguments->verb, "%s is for the whole site; for one device, desire its state anew",
                            arguments->list[0]);
    sk_device_add_word(session, "ORDERS");
    int code = sk_device_call(session);
    bool was_held = !code && sk_resp_field(session->server.reply, "held")->integer;
    for (bool is_held = was_held; is_held; is_held = !code && session->server.reply->integer) {
        sk_device_add_word(session, "RELEASE");
        if (!gives) sk_device_add_word(session, "DISCARD");
        code = sk_device_call(session);
    }
    if (code) return code;
    if (sk_device_has_flag(session, "--json")) sk_output_json_line("{sb}", gives ? "released" : "discarded", was_held);
    else if (!was_held) puts("No orders wait.");
    else if (gives) puts("The orders that waited are given, and rollouts and rules go on.");
    else puts("The orders that waited are dropped, and their rollouts stay paused. Rules give orders again.");
    return 0;
}

// Whether a member's name is nearly that of a set-point which the patch leaves out. `speed_reason` is no slip for `speed`.
static bool is_misspelt(const char *name, sk_slice points, const json_t *patch)
{
    enum { SIZES_APART_MAX = 2 };
    sk_suggestion meant = {.typed = name};
    for (sk_slice point; sk_text_next(&points, ',', &point);) {
        point = sk_text_trim(point);
        bool is_as_long = point.size <= strlen(name) + SIZES_APART_MAX && strlen(name) <= point.size + SIZES_APART_MAX;
        if (is_as_long && !json_object_getn(patch, (const char *)point.data, point.size))
            sk_suggestion_offer(&meant, point);
    }
    return meant.best.size;
}

// Scripts keep members such as "ordered_by" beside their orders, and those must not keep a pump from stopping.
static bool is_about_note(sk_slice fault, json_t *patch)
{
    for (void *member = json_object_iter(patch); member; member = json_object_iter_next(patch, member)) {
        const char *name = json_object_iter_key(member);
        sk_slice rest = fault;
        if (sk_text_take(&rest, name) && sk_text_take(&rest, SK_PHRASE_NO_SET_POINT))
            return sk_slice_equal(rest, sk_slice_text("none")) || !is_misspelt(name, rest, patch);
    }
    return false;
}

// Any error is left to DEVICE DESIRE: an older node lacks this command, and a user may lack the right to it.
int sk_device_check_patch(sk_device_session *session, const char *id, const char *patch)
{
    if (sk_device_has_flag(session, "--unchecked")) return 0;
    sk_server_send(&session->server, "DEVICE CHECK %s %s", sk_slice_text(id), sk_slice_text(patch));
    const sk_resp_value *faults = sk_server_reply(&session->server);
    if (faults->type != SK_RESP_ARRAY || !faults->count) return 0;
    json_t *members = json_loads(patch, JSON_DECODE_INT_AS_REAL | JSON_ALLOW_NUL, NULL);
    bool is_refused = false;
    for (const sk_resp_value *one = faults->items; one < faults->items + faults->count; one++) {
        bool is_note = is_about_note(one->text, members);
        fprintf(stderr, "skein device: %s: %.*s%s\n", id, (int)one->text.size, (const char *)one->text.data,
                is_note ? " (taken as a note, which orders nothing)" : "");
        is_refused |= !is_note;
    }
    json_decref(members);
    if (!is_refused) return 0;
    fputs("skein device: nothing was desired; --unchecked stores the patch as it is\n", stderr);
    return SK_EXIT_FAILED;
}
