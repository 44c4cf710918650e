#include "cli/rule/show.h"

#include <stdio.h>

#include "base/words.h"
#include "cli/alarm/listing.h"
#include "cli/rule/switch.h"
#include "kit/terminal.h"
#include "site/series/format/duration.h"

enum { REMARK_SIZE = 600 };

// Empty if it is not given.
static const char *text_of(const json_t *rule, const char *name)
{
    const char *text = json_string_value(json_object_get(rule, name));
    return text ? text : "";
}

bool sk_rule_lacks_unknown(const json_t *rule)
{
    return *text_of(rule, "severity") && !json_is_integer(json_object_get(rule, "unknown_after")) &&
           sk_text_is_among(sk_slice_text(text_of(rule, "type")), "series query devices");
}

// ---- The condition, in words ----

static void append_text(sk_buffer *out, const json_t *rule, const char *before, const char *name)
{
    if (*text_of(rule, name)) sk_buffer_printf(out, "%s%s", before, text_of(rule, name));
}

static void append_time(sk_buffer *out, const json_t *rule, const char *before, const char *name)
{
    if (sk_ask_number(rule, name) <= 0) return;
    sk_buffer_append_text(out, before);
    sk_duration_append(out, (uint64_t)sk_ask_number(rule, name));
}

static const char *band_at(const json_t *rule, size_t index)
{
    const char *text = json_string_value(json_array_get(json_object_get(rule, "outside"), index));
    return text ? text : "";
}

static void append_filter(sk_buffer *out, const json_t *rule)
{
    const json_t *source = json_object_get(rule, "source");
    for (size_t i = 0; i < json_array_size(source); i++)
        sk_buffer_printf(out, "%s%s", i ? " " : "", json_string_value(json_array_get(source, i)));
    append_text(out, rule, " above ", "above");
    append_text(out, rule, " below ", "below");
    if (*band_at(rule, 0)) sk_buffer_printf(out, " outside %s to %s", band_at(rule, 0), band_at(rule, 1));
}

static void append_clear(sk_buffer *out, const json_t *rule)
{
    const char *clear = text_of(rule, "clear");
    if (*clear && strcmp(clear, text_of(rule, "above")) != 0 && strcmp(clear, text_of(rule, "below")) != 0)
        sk_buffer_printf(out, ", clears at %s", clear);
    if (strcmp(band_at(rule, 0), band_at(rule, 2)) != 0 || strcmp(band_at(rule, 1), band_at(rule, 3)) != 0)
        sk_buffer_printf(out, ", clears from %s to %s", band_at(rule, 2), band_at(rule, 3));
}

static void print_condition(const json_t *rule)
{
    const char *type = text_of(rule, "type"), *when = text_of(rule, "when");
    sk_buffer out = {0};
    if (*when) sk_buffer_append_text(&out, when);
    else if (!strcmp(type, "series")) append_filter(&out, rule);
    else if (!strcmp(type, "stream")) append_text(&out, rule, "each entry of ", "source");
    else if (!strcmp(type, "health")) sk_buffer_append_text(&out, "a node is down or has a trouble");
    else if (!strcmp(type, "external")) sk_buffer_append_text(&out, "what ALARM SET says");
    else sk_buffer_append_text(&out, "a device is lost");
    if (!strcmp(type, "devices")) append_text(&out, rule, ", of kind ", "source");
    append_text(&out, rule, ", as ", "aggregation");
    if (*text_of(rule, "aggregation")) append_time(&out, rule, " of ", "window");
    append_time(&out, rule, ", as change in ", "change");
    append_time(&out, rule, ", still for ", "still");
    append_clear(&out, rule);
    append_time(&out, rule, ", for ", "for");
    append_time(&out, rule, ", silent for ", "idle");
    printf("%.*s\n", (int)out.size, out.size ? (const char *)out.data : "");
    sk_buffer_deinit(&out);
}

// ---- Remarks ----

static void print_remarks(FILE *out, const json_t *rule, const char *before)
{
    const json_t *remarks = json_object_get(rule, "remarks");
    for (size_t i = 0; i < json_array_size(remarks); i++) {
        char text[REMARK_SIZE];
        const char *remark = json_string_value(json_array_get(remarks, i));
        if (remark) fprintf(out, "%s%s\n", before, sk_terminal_copy(text, sizeof text, sk_slice_text(remark)));
    }
}

json_t *sk_rule_read_with_remarks(sk_server *server, const char *name)
{
    enum { LOOKS_MAX = 250, PAUSE_MS = 20 };
    for (int look = 1; !sk_server_ask(server, (const char *const[]){"RULE", "INFO", name, NULL}); look++) {
        json_t *rule = sk_rule_json(server->reply);
        json_object_set_new(rule, "name", json_string(name)); // with its space's prefix
        if (look == LOOKS_MAX || !json_is_null(json_object_get(rule, "remarks")) ||
            sk_text_is_among(sk_slice_text(text_of(rule, "state")), "paused failing"))
            return rule;
        json_decref(rule);
        sk_client_sleep(PAUSE_MS * SK_MS);
    }
    return NULL;
}

void sk_rule_warn_of_remarks(const json_t *rule, const char *name)
{
    char before[REMARK_SIZE];
    (void)snprintf(before, sizeof before, "skein rule: warning: in %s, ", name);
    print_remarks(stderr, rule, before);
}

void sk_rules_warn_of_ranges(sk_server *server, const char *prefix)
{
    (void)fflush(stdout);
    bool has_rules = !sk_server_ask(server, (const char *const[]){"RULE", "LIST", *prefix ? prefix : NULL, NULL});
    server->code = 0; // the user may lack the right, or the space can have no rules
    for (size_t i = 0; has_rules && i < server->reply->count; i++) {
        const sk_resp_value *rule = sk_resp_item(server->reply, i), *remarks = sk_resp_field(rule, "remarks");
        for (size_t k = 0; k < remarks->count; k++) {
            char name[REMARK_SIZE], text[REMARK_SIZE];
            sk_slice remark = sk_resp_item(remarks, k)->text;
            if (!sk_text_begins(remark, sk_slice_text("the valid range of "))) continue;
            fprintf(stderr, "skein series: warning: in the rule %s%s, %s\n", prefix,
                    sk_terminal_copy(name, sizeof name, sk_resp_field(rule, "name")->text),
                    sk_terminal_copy(text, sizeof text, remark));
        }
    }
}

// ---- Tables ----

static size_t count_alarms(const json_t *rule, const json_t *alarms)
{
    size_t count = 0;
    for (size_t i = 0; i < json_array_size(alarms); i++)
        count += !strcmp(text_of(json_array_get(alarms, i), "rule"), text_of(rule, "name"));
    return count;
}

void sk_rule_print_list(const json_t *rules, const json_t *alarms)
{
    size_t index, width = strlen("NAME");
    json_t *rule;
    json_array_foreach(rules, index, rule)
    {
        if (strlen(text_of(rule, "name")) > width) width = strlen(text_of(rule, "name"));
    }
    if (!json_array_size(rules)) puts("no rules: `skein rule add` makes one");
    else printf("%-*s  %-9s  %-8s  %6s  CONDITION\n", (int)width, "NAME", "STATE", "SEVERITY", "ALARMS");
    json_array_foreach(rules, index, rule)
    {
        printf("%-*s  %-9s  %-8s  %6zu  ", (int)width, text_of(rule, "name"), text_of(rule, "state"),
               sk_ask_text(rule, "severity"), count_alarms(rule, alarms));
        print_condition(rule);
        print_remarks(stdout, rule, "  warning: ");
    }
}

static void print_time(const json_t *rule, const char *label, const char *name)
{
    sk_buffer text = {0};
    append_time(&text, rule, "every ", name);
    if (text.size) printf("%-10s %.*s\n", label, (int)text.size, (const char *)text.data);
    sk_buffer_deinit(&text);
}

static void print_unknown(const json_t *rule)
{
    const json_t *valid = json_object_get(rule, "valid");
    sk_buffer text = {0};
    append_time(&text, rule, "an alarm after ", "unknown_after");
    if (text.size) printf("%-10s %.*s\n", "unknown", (int)text.size, (const char *)text.data);
    else if (sk_rule_lacks_unknown(rule) || json_is_integer(json_object_get(rule, "unknown_after")))
        printf("%-10s no alarm\n", "unknown");
    if (json_array_size(valid) == 2)
        printf("%-10s %s to %s\n", "valid", json_string_value(json_array_get(valid, 0)),
               json_string_value(json_array_get(valid, 1)));
    sk_buffer_deinit(&text);
}

void sk_rule_print(sk_server *server, const json_t *rule, const json_t *alarms)
{
    bool of_series = !strcmp(text_of(rule, "type"), "series");
    printf("%-10s %s\n%-10s ", "name", text_of(rule, "name"), "condition");
    print_condition(rule);
    if (of_series && !sk_ask_number(rule, "window")) printf("%-10s at each sample\n", "evaluated");
    print_time(rule, "evaluated", "every");
    print_time(rule, "reminds", "remind");
    print_unknown(rule);
    static const char *const texts[] = {"severity", "say", "to", "publish", "call", "state"};
    for (size_t i = 0; i < sizeof texts / sizeof *texts; i++) {
        if (*text_of(rule, texts[i])) printf("%-10s %s\n", texts[i], text_of(rule, texts[i]));
    }
    print_remarks(stdout, rule, "warning    ");
    if (json_object_get(rule, "user"))
        printf("%-10s %s%s\n", "rights", *text_of(rule, "user") ? "those of the user " : "the site's",
               text_of(rule, "user"));
    sk_rule_switch_print(server, rule);
    if (of_series) printf("%-10s %lld\n", "series", sk_ask_number(rule, "series"));
    printf("%-10s %zu\n%-10s %lld\n", "alarms", count_alarms(rule, alarms), "events", sk_ask_number(rule, "events"));
    if (*text_of(rule, "error")) printf("%-10s %s\n", "last error", text_of(rule, "error"));
}
