#include "cli/alarm/silences.h"

#include <stdio.h>

#include "base/level.h"
#include "cli/alarm/listing.h"
#include "kit/device_names.h"
#include "kit/optional.h"
#include "kit/output.h"

static void read_space(sk_server *server, const char *prefix, const char *kind, const char *rule, json_t *out)
{
    if (sk_server_ask(server, (const char *const[]){"ALARM", "SILENCES", *prefix ? prefix : NULL, NULL})) return;
    for (size_t i = 0; i < server->reply->count; i++) {
        json_t *one = sk_ask_json(sk_resp_item(server->reply, i));
        bool is_for_all = !strcmp(sk_ask_text(one, "rule"), "*");
        json_object_set_new(one, "rule", json_sprintf("%s%s", prefix, sk_ask_text(one, "rule")));
        if (!strcmp(sk_ask_text(one, "kind"), kind) && (!rule || is_for_all || !strcmp(sk_ask_text(one, "rule"), rule)))
            json_array_append(out, one);
        json_decref(one);
    }
}

bool sk_silences_read(sk_server *server, const char *kind, const char *rule, json_t *out)
{
    json_t *prefixes = NULL;
    const char *own = "";
    if (!sk_server_has_level(server, SK_LEVEL_6)) return false;
    (void)sk_listing_prefixes(server, &prefixes);
    for (size_t i = 0; i < json_array_size(prefixes) && !server->code; i++) {
        const char *prefix = json_string_value(json_array_get(prefixes, i));
        if (!rule) read_space(server, prefix, kind, NULL, out);
        else if (strlen(prefix) > strlen(own) && !strncmp(rule, prefix, strlen(prefix))) own = prefix;
    }
    if (rule && !server->code) read_space(server, own, kind, rule, out);
    json_decref(prefixes);
    if (!server->code) return true;
    json_array_clear(out);
    server->code = 0; // the caller does without, or fails at its next request
    return false;
}

static json_t *when_of(const json_t *silence)
{
    const char *zone = sk_ask_text(silence, "zone");
    if (sk_ask_number(silence, "until")) return sk_listing_local_time(sk_ask_number(silence, "until"));
    return json_sprintf("%s (%.*s)", sk_ask_text(silence, "during"), (int)strcspn(zone, "="), zone);
}

static const char *pattern_of(sk_server *server, sk_arena *arena, const json_t *silence)
{
    const char *pattern = sk_ask_text(silence, "pattern");
    return strpbrk(pattern, "{*") ? pattern : sk_device_called(server, arena, pattern);
}

void sk_silences_print(sk_server *server, const json_t *silences, const sk_arguments *arguments, const char *if_none)
{
    if (sk_output_wants_json(arguments) || !json_array_size(silences)) {
        if (sk_output_wants_json(arguments)) sk_output_json(silences);
        else puts(if_none);
        return;
    }
    sk_arena arena = {0};
    json_t *rows = json_pack("[[sssss]]", "RULE", "PATTERN", "DURING OR UNTIL", "USER", "COMMENT");
    for (size_t i = 0; i < json_array_size(silences); i++) {
        const json_t *one = json_array_get(silences, i);
        json_array_append_new(rows, json_pack("[ssoss]", sk_ask_text(one, "rule"), pattern_of(server, &arena, one),
                                              when_of(one), sk_ask_text(one, "user"), sk_ask_text(one, "comment")));
    }
    sk_output_table(rows);
    sk_arena_deinit(&arena);
}

static void print_lines(sk_server *server, const char *label, const json_t *silences)
{
    sk_arena arena = {0};
    for (size_t i = 0; i < json_array_size(silences); i++) {
        const json_t *one = json_array_get(silences, i);
        json_t *when = when_of(one);
        printf("%-10s %s %s %s%s", label, pattern_of(server, &arena, one),
               sk_ask_number(one, "until") ? "until" : "during", json_string_value(when),
               strchr(sk_ask_text(one, "rule"), '*') ? ", in all rules" : "");
        if (json_string_length(json_object_get(one, "comment"))) printf(": %s", sk_ask_text(one, "comment"));
        putchar('\n');
        json_decref(when);
    }
    sk_arena_deinit(&arena);
}

void sk_silences_print_of_rule(sk_server *server, const json_t *rule, const char *name)
{
    json_t *quiet = json_array(), *shelves = json_array();
    bool has_table = sk_silences_read(server, "quiet", name, quiet) && sk_silences_read(server, "shelf", name, shelves);
    print_lines(server, "quiet", has_table ? quiet : json_object_get(rule, "quiet"));
    print_lines(server, "shelved", shelves);
    json_decref(quiet);
    json_decref(shelves);
}

const char *sk_silence_subject(sk_server *server, sk_arena *arena, const char *typed)
{
    if (strpbrk(typed, "{*")) return typed;
    const char *id = sk_device_id_of(server, arena, sk_slice_text(typed));
    if (!id || !strcmp(id, typed)) return id;
    bool is_key = !sk_server_ask(server, (const char *const[]){"EXISTS", typed, NULL}) && server->reply->integer;
    return is_key ? typed : id;
}

void sk_silence_report(const sk_server *server, const sk_arguments *arguments, json_t *result)
{
    bool is_counted = server->reply->type == SK_RESP_INTEGER;
    long long count = server->reply->integer;
    if (is_counted) json_object_set_new(result, "matches", json_integer(count));
    if (sk_output_wants_json(arguments)) sk_output_json_line("O", result);
    else if (is_counted && count)
        printf("it matches %lld %s\n", count, count > 1 ? "series or devices" : "series or device");
    if (is_counted && !count)
        fputs("skein alarm: warning: it matches no series, device or alarm at present, and so silences nothing\n",
              stderr);
    json_decref(result);
}
