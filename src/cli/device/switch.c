// switch ID [SWITCH] WORD: gives the order, and says what has become of it (docs/manual/switching.md).
#include <stdio.h>
#include "base/json_read.h"
#include "base/words.h"
#include "cli/device/print.h"
#include "cli/device/words.h"
#include "kit/device_names.h"
#include "kit/duration.h"
#include "kit/output.h"
#include "kit/switches.h"
#include "kit/terminal.h"
#include "site/registry/format/wish.h"

static const sk_ns patience = 30 * SK_S, look_pause = 200 * SK_MS;

static bool is_in(const sk_resp_value *order, const char *states)
{
    return sk_text_is_among(sk_resp_field(order, "state")->text, states);
}

// NULL: the server has failed.
static const sk_resp_value *read_order(sk_server *server, const char *id, const char *key, sk_slice value)
{
    if (sk_server_ask(server, (const char *const[]){"DEVICE", "ORDERS", id, NULL})) return NULL;
    const sk_resp_value *orders = sk_resp_field(server->reply, "orders");
    for (size_t i = 0; i < orders->count; i++) {
        const sk_resp_value *one = &orders->items[i];
        if (sk_slice_equal(sk_resp_field(one, "point")->text, sk_slice_text(key)) &&
            sk_slice_equal(sk_resp_field(one, "value")->text, value))
            return one;
    }
    sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text("another order has taken its place: see skein device orders"));
    return NULL;
}

// Of the last reply to DEVICE ORDERS. NULL: the switch is not among its outputs.
static const sk_resp_value *output_field(const sk_server *server, const char *key, const char *name)
{
    const sk_resp_value *outputs = sk_resp_field(server->reply, "outputs");
    for (size_t i = 0; i < outputs->count; i++) {
        const sk_resp_value *one = &outputs->items[i];
        if (sk_slice_equal(sk_resp_field(one, "point")->text, sk_slice_text(key))) return sk_resp_field(one, name);
    }
    return NULL;
}

// A cut-out that holds already does not end the order, so it guards nothing meanwhile.
static void warn_of_stops(const sk_resp_value *wishes, const char *called, const char *word)
{
    for (size_t i = 0; wishes && !sk_word_stops(word) && i < wishes->count; i++) {
        const sk_resp_value *one = &wishes->items[i];
        sk_slice rule = sk_resp_field(one, "rule")->text;
        char wants[16];
        sk_terminal_copy(wants, sizeof wants, sk_resp_field(one, "wants")->text);
        if (sk_word_stops(wants) && sk_text_is_among(sk_resp_field(one, "reason")->text, "holds safe"))
            fprintf(stderr, "%s: this overrides the rule %.*s, which wants it %s now: to take it back, say --resume\n",
                    called, (int)rule.size, (const char *)rule.data, wants);
    }
}

// A set-point's order has the value as JSON, and is `given` until its connector asks for it.
static void follow(sk_device_session *session, const char *id, const char *called, const char *key, const char *word,
                   const char *patch)
{
    sk_server *server = &session->server;
    sk_slice json = sk_json_member(sk_slice_text(patch), sk_slice_text(key));
    bool is_set_point = sk_json_type_of(json) != SK_JSON_STRING;
    sk_slice value = is_set_point ? json : sk_slice_text(word);
    const sk_resp_value *order = read_order(server, id, key, value);
    if (order) warn_of_stops(output_field(server, key, "wishes"), called, word);
    for (sk_ns end = sk_client_now() + patience;
         order && is_in(order, is_set_point ? "given writing" : "writing") && sk_client_now() < end;
         order = read_order(server, id, key, value))
        sk_client_sleep(look_pause);
    if (!order) return;
    if (sk_device_has_flag(session, "--json")) sk_device_print_json(sk_device_json(order), "");
    else if (is_in(order, "confirmed")) printf("%s: %s is %s\n", called, key, word);
    else if (is_in(order, "delivered")) printf("%s: %s was sent; no reading can confirm it\n", called, word);
    const sk_resp_value *wishes = output_field(server, key, "wishes");
    if (wishes && !wishes->count) // somebody may expect the device to start again
        fprintf(stderr, "%s: no rule works %s, so none will start it when the time is over\n", called, key);
    const char *wait = is_in(order, "given") && !is_set_point
                           ? "the device is away, so the order waits for ten minutes, or 30 s if it opens a door: "
                             "see skein device orders"
                           : "the device has not followed yet: see skein device orders";
    if (is_in(order, "given writing")) sk_server_fail(server, SK_EXIT_TRY_LATER, sk_slice_text(wait));
    else if (is_in(order, "failed expired")) sk_server_fail(server, SK_EXIT_FAILED, sk_resp_field(order, "why")->text);
    else if (is_in(order, "overridden"))
        sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text("it was changed at the device"));
}

static void warn_of_latch(sk_server *server, const char *id, const char *called, const char *key)
{
    if (sk_server_ask(server, (const char *const[]){"DEVICE", "ORDERS", id, NULL})) return;
    const sk_resp_value *latch = output_field(server, key, "latch");
    if (latch && latch->text.size)
        fprintf(stderr, "%s: the rule %.*s still holds, and has latched it again: resume once that is over\n", called,
                (int)latch->text.size, (const char *)latch->text.data);
}

// switch ID [SWITCH] --resume
static int resume(sk_device_session *session)
{
    const sk_arguments *arguments = session->arguments;
    sk_server *server = &session->server;
    if ((arguments->count != 2 && arguments->count != 3) || sk_device_has_flag(session, "--for"))
        return sk_cli_usage(arguments->verb,
                            "switch --resume takes an id and perhaps one of its switches, but no word or time");
    sk_arena arena = {0};
    sk_buffer patch = {0};
    const char *id = arguments->list[1];
    const char *key = sk_switch_choose(server, &arena, sk_slice_text(id),
                                       sk_slice_text(arguments->count == 3 ? arguments->list[2] : ""), (sk_slice){0});
    if (key) sk_buffer_printf(&patch, "{\"%s\":null}%c", key, 0);
    if (key && !sk_server_ask(
                   server, (const char *const[]){"DEVICE", "DESIRE", id, (const char *)patch.data, "FOR", "0", NULL})) {
        if (sk_device_has_flag(session, "--json")) {
            sk_output_json_line("{sssssb}", "id", id, "point", key, "resumed", true);
        } else {
            const char *called = sk_device_called(server, &arena, id);
            printf("%s: %s follows its rules again\n", called, key);
            warn_of_latch(server, id, called, key);
        }
    }
    sk_buffer_deinit(&patch);
    sk_arena_deinit(&arena);
    return server->code ? sk_server_complain(server) : sk_output_flush(arguments->verb);
}

int sk_device_run_switch(sk_device_session *session)
{
    const sk_arguments *arguments = session->arguments;
    sk_server *server = &session->server;
    const char *time = sk_cli_value(arguments, "--for");
    if (sk_device_has_flag(session, "--resume")) return resume(session);
    if (time && !sk_duration_read(time, 1, UINT64_MAX, &(uint64_t){0}))
        return sk_cli_usage(arguments->verb, "--for takes " SK_DURATION_FORM);
    if (arguments->count != 3 && arguments->count != 4)
        return sk_cli_usage(arguments->verb, "switch takes an id, perhaps one of its switches, and a word such as on");
    sk_arena arena = {0};
    const char *id = arguments->list[1], *word = arguments->list[arguments->count - 1];
    sk_slice name = sk_slice_text(arguments->count == 4 ? arguments->list[2] : "");
    const char *called = sk_device_called(server, &arena, id);
    const char *key = sk_switch_choose(server, &arena, sk_slice_text(id), name, sk_slice_text(word));
    const char *patch = key ? sk_switch_patch(server, &arena, sk_slice_text(id), key, sk_slice_text(word)) : NULL;
    if (patch &&
        !sk_server_ask(server, (const char *const[]){"DEVICE", "DESIRE", id, patch, time ? "FOR" : NULL, time, NULL}))
        follow(session, id, called, key, word, patch);
    sk_arena_deinit(&arena);
    return server->code ? sk_server_complain(server) : sk_output_flush(arguments->verb);
}
