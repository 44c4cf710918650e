#include "cli/alarm/history.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/glob.h"
#include "base/numbers.h"
#include "base/words.h"
#include "cli/alarm/listing.h"
#include "kit/duration.h"
#include "kit/output.h"
#include "kit/site_clock.h"
#include "kit/spelling.h"

enum { SHOWN_DEFAULT = 100, SHOWN_MAX = 100000, PAGE = 1000, PAGES_MAX = 1000, ID_SIZE = 48, NAME_SIZE = 512 };
#define PAGE_TEXT "1000"

typedef struct history_search {
    const char *rule, *pattern; // NULL: all
    const char *key, *result;   // the pattern in both spellings of a series
    uint64_t from_ms;
    unsigned long count_max;
    json_t *streams; // those that have been read
    json_t *events;
    bool has_more;
} history_search;

// ---- Reading ----

static void make_number(json_t *event, const char *name)
{
    const char *text = json_string_value(json_object_get(event, name));
    if (text) json_object_set_new(event, name, json_integer(strtoll(text, NULL, 10)));
}

static bool matches(const char *pattern, const char *series)
{
    return !pattern || !strcmp(pattern, series) || sk_glob_match(sk_slice_text(pattern), sk_slice_text(series), false);
}

// NULL: it is no event of an alarm, or is not wanted. Sets `is_past` at one from before the period.
static json_t *event_of(const history_search *search, const char *prefix, const sk_resp_value *entry, bool *is_past)
{
    json_t *event = sk_ask_json(sk_resp_item(entry, 1)), *id = sk_ask_json(sk_resp_item(entry, 0));
    bool is_event = json_object_get(event, "rule") && json_object_get(event, "event");
    bool is_wanted = is_event && strcmp(sk_ask_text(event, "event"), "window") != 0;
    json_object_set_new(event, "rule", json_sprintf("%s%s", prefix, sk_ask_text(event, "rule")));
    // An entry's ID begins with its time, unless the site has corrected that.
    if (json_object_get(event, "at")) json_decref(id);
    else json_object_set_new(event, "at", id);
    static const char *const numbers[] = {"at", "time", "id", "reminders"};
    for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++) make_number(event, numbers[i]);
    bool is_early = (uint64_t)sk_ask_number(event, "at") < search->from_ms;
    *is_past |= is_event && is_early;
    is_wanted &= !is_early;
    const char *series = sk_ask_text(event, "series");
    is_wanted &= !search->rule || !strcmp(search->rule, sk_ask_text(event, "rule"));
    if (is_wanted &&
        (matches(search->pattern, series) || matches(search->key, series) || matches(search->result, series)))
        return event;
    json_decref(event);
    return NULL;
}

// The newest events, up to the number that is shown.
static void read_stream(sk_server *server, history_search *search, const char *prefix, const char *stream)
{
    char key[NAME_SIZE], end[ID_SIZE] = "+";
    size_t found = 0;
    bool is_past = false;
    (void)snprintf(key, sizeof key, "%s%s", prefix, stream);
    if (server->code || json_object_get(search->streams, key)) return;
    json_object_set_new(search->streams, key, json_true());
    for (size_t page = 0; page < PAGES_MAX; page++) {
        if (sk_server_ask(server, (const char *const[]){"XREVRANGE", key, end, "-", "COUNT", PAGE_TEXT, NULL})) return;
        const sk_resp_value *entries = server->reply;
        for (size_t i = 0; i < entries->count && found <= search->count_max; i++) {
            json_t *event = event_of(search, prefix, &entries->items[i], &is_past);
            if (event) json_array_append_new(search->events, event);
            found += event != NULL;
        }
        if (is_past || entries->count < PAGE || found > search->count_max) return;
        sk_slice last = sk_resp_item(&entries->items[PAGE - 1], 0)->text;
        (void)snprintf(end, sizeof end, "(%.*s", (int)last.size, (const char *)last.data);
    }
    search->has_more = true;
}

// The stream `alarms` also has the events of rules that have been removed.
static void read_space(sk_server *server, history_search *search, const char *prefix)
{
    json_t *streams = json_pack("[s]", "alarms"), *stream;
    size_t index;
    (void)sk_server_ask(server, (const char *const[]){"RULE", "LIST", *prefix ? prefix : NULL, NULL});
    for (size_t i = 0; !server->code && i < server->reply->count; i++) {
        const sk_resp_value *to = sk_resp_field(&server->reply->items[i], "to");
        if (to->text.size) json_array_append_new(streams, sk_ask_json(to));
    }
    json_array_foreach(streams, index, stream) read_stream(server, search, prefix, json_string_value(stream));
    json_decref(streams);
}

// ---- Printing ----

typedef struct found_event {
    json_t *event;
    size_t place; // each stream was read backwards
} found_event;

static int by_time(const void *one, const void *other)
{
    const found_event *a = one, *b = other;
    long long first = sk_ask_number(a->event, "at"), second = sk_ask_number(b->event, "at");
    return first != second ? (first > second) - (first < second) : (a->place < b->place) - (a->place > b->place);
}

// The newest, the oldest of them first.
static json_t *choose_events(history_search *search)
{
    size_t count = json_array_size(search->events);
    sk_arena arena = {0};
    found_event *all = sk_arena_take(&arena, (count + 1) * sizeof *all);
    json_t *chosen = json_array();
    for (size_t i = 0; i < count; i++) all[i] = (found_event){json_array_get(search->events, i), i};
    qsort(all, count, sizeof *all, by_time);
    search->has_more |= count > search->count_max;
    for (size_t i = count > search->count_max ? count - search->count_max : 0; i < count; i++)
        json_array_append(chosen, all[i].event);
    sk_arena_deinit(&arena);
    return chosen;
}

static json_t *text_of(const json_t *event)
{
    const char *kind = sk_ask_text(event, "event"), *comment = json_string_value(json_object_get(event, "comment"));
    if (!json_object_get(event, "text")) return json_string(sk_ask_text(event, "series"));
    if (!sk_text_is_among(sk_slice_text(kind), "acknowledged shelved")) {
        bool is_shelved = !strcmp(sk_ask_text(event, "state"), "shelved");
        return json_sprintf("%s%s", sk_ask_text(event, "text"), is_shelved ? " (shelved)" : "");
    }
    return json_sprintf("%s (%s%s%s)", sk_ask_text(event, "text"), sk_ask_text(event, "user"),
                        comment && *comment ? ": " : "", comment ? comment : "");
}

static void print_events(const json_t *events)
{
    json_t *rows = json_pack("[[ssssss]]", "TIME", "EVENT", "ID", "SEVERITY", "RULE", "TEXT"), *event;
    size_t index;
    json_array_foreach(events, index, event)
    {
        long long id = sk_ask_number(event, "id");
        const char *note = json_string_value(json_object_get(event, "note"));
        json_t *text = text_of(event), *noted = note ? json_sprintf("%s [%s]", json_string_value(text), note) : NULL;
        json_array_append_new(
            rows, json_pack("[osossO]", sk_listing_local_time(sk_ask_number(event, "at")), sk_ask_text(event, "event"),
                            id ? json_sprintf("%lld", id) : json_string(""), sk_ask_text(event, "severity"),
                            sk_ask_text(event, "rule"), noted ? noted : text));
        json_decref(text);
        json_decref(noted);
    }
    sk_output_table(rows);
}

int sk_alarm_history(sk_server *server, const sk_arguments *arguments)
{
    history_search search = {sk_cli_value(arguments, "--rule"), arguments->count > 1 ? arguments->list[1] : NULL,
                             .count_max = SHOWN_DEFAULT};
    const char *limit = sk_cli_value(arguments, "--limit");
    uint64_t age_ms = 0;
    json_t *prefixes, *prefix;
    size_t index;
    if (limit && sk_cli_number(limit, 1, SHOWN_MAX, &search.count_max))
        return sk_cli_usage(arguments->verb, "--limit takes a number from 1 to %d", SHOWN_MAX);
    if (sk_duration_flag(arguments, "--from", 1, (uint64_t)sk_wall_ms(), &age_ms)) return SK_EXIT_USAGE;
    if (age_ms) search.from_ms = sk_minus((uint64_t)sk_site_now_ms(server), age_ms);
    if (server->code || sk_listing_prefixes(server, &prefixes)) return 0;
    sk_arena arena = {0};
    if (search.pattern) {
        search.key = sk_spelling_as_key(arguments, arguments->list[1], &arena);
        search.result = sk_spelling_as_result(search.key, &arena);
    }
    search.streams = json_object();
    search.events = json_array();
    json_array_foreach(prefixes, index, prefix)
    {
        if (!server->code) read_space(server, &search, json_string_value(prefix));
    }
    json_t *events = choose_events(&search);
    if (!server->code && sk_output_wants_json(arguments)) sk_output_json(events);
    else if (!server->code && !json_array_size(events)) puts("no events");
    else if (!server->code) print_events(events);
    if (!server->code && search.has_more) fputs("skein alarm: there are older events; --limit shows more\n", stderr);
    json_decref(events);
    json_decref(search.events);
    json_decref(search.streams);
    json_decref(prefixes);
    sk_arena_deinit(&arena);
    return 0;
}
