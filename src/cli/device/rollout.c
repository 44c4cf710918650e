// rollout add|list|show|pause|resume|remove: a front end to DEVICE ROLLOUT and DEVICE ROLLOUTS.
#include <stdio.h>
#include "cli/device/print.h"
#include "cli/device/words.h"
#include "kit/device_names.h"
#include "kit/output.h"
#include "kit/site_clock.h"

static void print_rollouts(const sk_resp_value *rollouts, size_t count)
{
    static const char *const columns[] = {"name",    "state", "devices", "done",      "under-way",
                                          "waiting", "away",  "failed",  "timed-out", "lost"};
    json_t *rows = json_array();
    for (size_t i = 0; i <= count; i++) {
        json_t *row = json_array();
        for (size_t k = 0; k < sizeof columns / sizeof *columns; k++) {
            const sk_resp_value *value = i ? sk_resp_field(&rollouts[i - 1], columns[k]) : NULL;
            json_array_append_new(row, !value ? json_string(columns[k])
                                       : value->type == SK_RESP_INTEGER
                                           ? json_sprintf("%lld", (long long)value->integer)
                                           : sk_device_text(value->text));
        }
        json_array_append_new(rows, row);
    }
    sk_output_table(rows);
}

static void print_rollout(sk_server *server, int64_t now_ms)
{
    sk_arena arena = {0};
    const sk_resp_value kept = sk_resp_copy(&arena, server->reply), *rollout = &kept;
    print_rollouts(rollout, 1);
    json_t *started = sk_output_ago(now_ms, sk_resp_field(rollout, "started")->integer), *rows = json_array();
    printf("\nstarted %s: %lld at a time, %lld s for each, stops at %lld failures\n", json_string_value(started),
           (long long)sk_resp_field(rollout, "parallel")->integer,
           (long long)sk_resp_field(rollout, "timeout")->integer,
           (long long)sk_resp_field(rollout, "failures-max")->integer);
    if (sk_resp_field(rollout, "trial")->integer)
        printf("each is then on trial for %lld s\n", (long long)sk_resp_field(rollout, "trial")->integer);
    sk_output_text(sk_resp_field(rollout, "patch")->text);
    const sk_resp_value *listed = sk_resp_field(rollout, "listed");
    puts(listed->count ? "\n" : "");
    for (const sk_resp_value *one = listed->items; one && one < listed->items + listed->count; one++) {
        json_t *row = json_pack("[oo]", sk_device_text(sk_resp_field(one, "id")->text),
                                sk_device_text(sk_resp_field(one, "state")->text));
        const char *name = sk_device_name_of(server, &arena, sk_resp_field(one, "id")->text);
        if (sk_resp_field(one, "why")->text.size || *name)
            json_array_append_new(row, sk_device_text(sk_resp_field(one, "why")->text));
        if (*name) json_array_append_new(row, json_string(name));
        json_array_append_new(rows, row);
    }
    sk_output_table(rows);
    json_decref(started);
    sk_arena_deinit(&arena);
}

static int refuse_name(void)
{
    fputs("skein device: no such rollout\n", stderr);
    return SK_EXIT_FAILED;
}

// All of them, or the one that the arguments name.
static int show(sk_device_session *session, bool is_one, bool in_full)
{
    int64_t now_ms = in_full ? sk_site_now_ms(&session->server) : 0;
    if (in_full && session->server.code) return sk_server_complain(&session->server);
    sk_device_add_word(session, "ROLLOUTS");
    if (is_one) sk_device_add_arguments(session, 2, 3);
    int code = sk_device_call(session);
    if (code) return code;
    const sk_resp_value *reply = session->server.reply, *list = is_one ? reply : reply->items;
    size_t count = is_one ? 1 : reply->count;
    if (is_one && !reply->count) return refuse_name();
    if (sk_device_has_flag(session, "--json"))
        for (size_t i = 0; i < count; i++) sk_device_print_json(sk_device_json(&list[i]), "");
    else if (in_full) print_rollout(&session->server, now_ms);
    else print_rollouts(list, count);
    return sk_output_flush(session->arguments->verb);
}

int sk_device_run_rollout(sk_device_session *session)
{
    const sk_arguments *arguments = session->arguments;
    const char *word = arguments->count > 1 ? arguments->list[1] : "list";
    bool starts = sk_device_is_one_of(word, "add start"), removes = !strcmp(word, "remove");
    if (!strcmp(word, "list") && arguments->count <= 2) return show(session, false, false);
    if (starts ? arguments->count < 4 : arguments->count != 3 || !sk_device_is_one_of(word, "show pause resume remove"))
        return sk_cli_usage(arguments->verb,
                            "rollout takes add NAME PATCH CONDITION ..., list, or show, pause, resume or remove NAME");
    if (!strcmp(word, "show")) return show(session, true, true);
    sk_device_add_word(session, "ROLLOUT");
    sk_device_add_arguments(session, 2, 3);
    sk_device_add_word(session, starts ? "START" : removes ? "DEL" : word);
    sk_device_add_arguments(session, 3, arguments->count);
    int code = sk_device_call(session);
    if (code) return code;
    return !removes ? show(session, true, false) : session->server.reply->integer ? 0 : refuse_name();
}
