// skein link: a front end to MQTT LINK, in whose words times have units.
#include "cli/link/link.h"

#include <stdio.h>
#include <strings.h>
#include <unistd.h>

#include "cli/link/options.h"
#include "kit/action.h"
#include "kit/ask.h"
#include "kit/consent.h"
#include "kit/duration.h"
#include "kit/output.h"
#include "kit/suggest.h"

static const sk_flag flags[] = {SK_FLAGS_SERVER,
                                {"--json", NULL, NULL, "print JSON"},
                                {"--unset", NULL, "WORD,...", "set: take these away, such as retention or 'skip rssi'"},
                                SK_FLAG_DRY_RUN,
                                SK_FLAG_YES};

static const char *const tallies[][2] = {
    {"failed", "not stored"},
    {"unread", "not understood"},
    {"untimed", "without a usable time"},
    {"zoneless", "without a time zone"},
    {"commas", "with a decimal comma"},
    {"words", "with a word that is left out (describe PATH type state would store it)"}};
enum { TALLY_COUNT = sizeof tallies / sizeof *tallies };

void sk_link_spell(sk_word_list *out, const sk_resp_value *link)
{
    sk_words_add_slice(out, sk_resp_item(link, 0)->text);
    for (size_t at = 1; at < link->count;) {
        sk_slice word = link->items[at++].text;
        const sk_link_keyword *keyword = sk_link_keyword_of(word);
        if (sk_slice_equal_nocase(word, "retention") && !sk_resp_item(link, at)->integer) {
            at++;
            continue;
        }
        sk_words_add_slice(out, keyword ? sk_slice_text(keyword->word) : word);
        for (size_t i = 0; keyword && i < keyword->values && at < link->count; i++) {
            const sk_resp_value *value = &link->items[at++];
            if (keyword->is_time) sk_words_add_time(out, value->integer);
            else if (value->type == SK_RESP_INTEGER) sk_words_add_number(out, value->integer);
            else sk_words_add_slice(out, value->text);
        }
    }
}

// ---- Reading ----

static json_t *text_json(const char *text)
{
    return sk_ask_json(&(sk_resp_value){.type = SK_RESP_BULK, .text = sk_slice_text(text)});
}

static json_t *link_json(const sk_resp_value *link, const sk_resp_value *info)
{
    sk_arena arena = {0};
    sk_word_list words = {.arena = &arena};
    sk_link_spell(&words, link);
    json_t *out = json_pack("{s:o, s:o, s:o, s:s}", "filter", text_json(words.list[0]), "kind",
                            text_json(words.count > 1 ? words.list[1] : ""), "name",
                            text_json(words.count > 2 ? words.list[2] : ""), "definition", sk_words_quote(&words));
    json_t *health = info ? sk_ask_json(info) : json_object();
    json_object_del(health, "link");
    json_object_update_new(out, health);
    sk_arena_deinit(&arena);
    return out;
}

// `words` are a filter, a kind and a name, or the first `count` of them.
static bool matches(const sk_resp_value *link, char *const *words, int count)
{
    bool same = true;
    for (int i = 0; i < count && i < 3; i++) {
        sk_slice stored = sk_resp_item(link, (size_t)i)->text;
        same &= i == 1 ? sk_slice_equal_nocase(stored, words[i]) : sk_slice_equal(stored, sk_slice_text(words[i]));
    }
    return same;
}

// Those that the arguments name. A cluster below level 4 knows nothing of their health, and only a user with the
// right to all topics may see it.
static json_t *read_links(sk_server *server, const sk_arguments *arguments)
{
    json_t *links = json_array();
    int code = sk_server_ask(server, (const char *const[]){"MQTT", "LINKINFO", NULL});
    bool has_health = code != SK_EXIT_FAILED && code != SK_EXIT_NO_PERMISSION;
    if (!has_health) (void)sk_server_ask(server, (const char *const[]){"MQTT", "LINKS", NULL});
    for (size_t i = 0; !server->code && i < server->reply->count; i++) {
        const sk_resp_value *item = &server->reply->items[i], *link = has_health ? sk_resp_field(item, "link") : item;
        if (matches(link, arguments->list + 1, arguments->count - 1))
            json_array_append_new(links, link_json(link, has_health ? item : NULL));
    }
    if (arguments->count > 1 && !json_array_size(links))
        sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text("there is no such link: see skein link list"));
    return links;
}

static void print_tallies(const json_t *link, const char *indent)
{
    for (size_t k = 0; k < TALLY_COUNT; k++) {
        const json_t *tally = json_object_get(link, tallies[k][0]);
        if (sk_ask_number(tally, "count"))
            printf("%smessages %s: %lld, the last on %s: %s\n", indent, tallies[k][1], sk_ask_number(tally, "count"),
                   sk_ask_text(tally, "topic"), sk_ask_text(tally, "reason"));
    }
}

static void print_list(const json_t *links)
{
    puts(json_array_size(links) ? "STATE    PROBLEMS  LINK" : "no links: `skein link add` makes one");
    for (size_t i = 0; i < json_array_size(links); i++) {
        const json_t *link = json_array_get(links, i);
        long long problems = 0;
        for (size_t k = 0; k < TALLY_COUNT; k++)
            problems += sk_ask_number(json_object_get(link, tallies[k][0]), "count");
        printf("%-7s  %8lld  %s\n", sk_ask_text(link, "state"), problems, sk_ask_text(link, "definition"));
        // A link that can store is "ok", even if it understands no message. Scripts expect one line a link.
        if (isatty(STDOUT_FILENO)) print_tallies(link, "  ");
    }
}

static void print_link(const json_t *link)
{
    printf("link   %s\nstate  %s\n", sk_ask_text(link, "definition"), sk_ask_text(link, "state"));
    if (json_string_length(json_object_get(link, "user"))) printf("user   %s\n", sk_ask_text(link, "user"));
    print_tallies(link, "");
}

static int show(sk_server *server, const sk_arguments *arguments)
{
    json_t *links = read_links(server, arguments);
    if (!server->code && sk_cli_value(arguments, "--json")) sk_output_json(links);
    else if (!server->code && arguments->count == 1) print_list(links);
    else
        for (size_t i = 0; i < json_array_size(links); i++) print_link(json_array_get(links, i));
    json_decref(links);
    return 0;
}

// ---- Changing ----

static int refuse_word(const sk_arguments *arguments, const char *word, size_t choices)
{
    sk_suggestion meant = {.typed = word};
    for (size_t i = 0; i < choices; i++) sk_suggestion_offer(&meant, sk_slice_text(sk_link_keywords[i].word));
    if (!meant.best.size) return sk_cli_usage(arguments->verb, "'%s' is not understood here", word);
    return sk_cli_usage(arguments->verb, "'%s' is not understood here; did you mean %s?", word,
                        (const char *)meant.best.data);
}

// The node takes a bare number for milliseconds, so "retention 30" would delete nearly every reading.
static bool add_time(sk_word_list *request, const char *text)
{
    uint64_t ms = 0;
    if (strcasecmp(text, "forever") != 0 && !sk_duration_read(text, 0, UINT64_MAX, &ms)) return false;
    sk_words_add_number(request, (int64_t)ms);
    return true;
}

// Returns an exit code. The first word is one of the first `first_choices` keywords.
static int spell_request(const sk_arguments *arguments, size_t first_choices, sk_word_list *request)
{
    sk_words_add_each(request, "MQTT LINK");
    sk_words_add(request, arguments->list[1]);
    for (int at = 2; at < arguments->count;) {
        const sk_link_keyword *keyword = sk_link_keyword_of(sk_slice_text(arguments->list[at]));
        size_t choices = at == 2 ? first_choices : SK_LINK_KEYWORD_COUNT;
        if (!keyword || keyword >= sk_link_keywords + choices)
            return refuse_word(arguments, arguments->list[at], choices);
        int values = keyword->values == SK_LINK_ALL_THE_REST && at + 1 < arguments->count ? arguments->count - at - 1
                                                                                          : keyword->values;
        if (++at + values > arguments->count) return sk_cli_usage(arguments->verb, "%s lacks a value", keyword->word);
        sk_words_add(request, keyword->word);
        if (!keyword->is_time) sk_words_add_list(request, arguments->list + at, (size_t)values);
        else if (!add_time(request, arguments->list[at]))
            return sk_cli_usage(arguments->verb, "%s takes " SK_DURATION_FORM, keyword->word);
        at += values;
    }
    if (first_choices == SK_LINK_TARGET_COUNT && !strcmp(request->list[3], "stream") && request->count == 5)
        return sk_cli_usage(arguments->verb, "a stream needs a bound, such as maxlen 100000");
    return 0;
}

// Of the words of a link, from its kind on. 0: for ever.
static uint64_t retention_in(char *const *words, size_t count)
{
    uint64_t ms = 0;
    for (size_t at = 0; at + 1 < count;) {
        const sk_link_keyword *keyword = sk_link_keyword_of(sk_slice_text(words[at]));
        if (keyword && !strcmp(keyword->word, "retention") && !sk_duration_read(words[at + 1], 0, UINT64_MAX, &ms))
            ms = 0;
        at += 1 + (size_t)(keyword ? keyword->values : 0);
    }
    return ms;
}

// Its series are among those whose keys begin with its name.
static bool consents(sk_server *server, const sk_arguments *arguments, sk_arena *arena, int *code)
{
    uint64_t retention_ms = retention_in(arguments->list + 2, (size_t)arguments->count - 2);
    sk_word_list old = {.arena = arena}, words = {.arena = arena};
    if (retention_ms && sk_server_ask(server, (const char *const[]){"MQTT", "LINKS", NULL}))
        return !sk_is_dry_run(arguments);
    for (size_t i = 0; retention_ms && i < server->reply->count && !old.count; i++) {
        if (matches(&server->reply->items[i], arguments->list + 1, arguments->count - 1))
            sk_link_spell(&old, &server->reply->items[i]);
    }
    uint64_t former_ms = old.count ? retention_in(old.list + 1, old.count - 1) : 0;
    if (!old.count || (former_ms && former_ms <= retention_ms))
        return sk_consent_to_delete(server, arguments, NULL, json_pack("{s:i, s:i}", "series", 0, "samples", 0), code);
    sk_words_add_joined(&words, arguments->list[3], sk_slice_text("*"));
    sk_words_add_time(&words, (int64_t)retention_ms);
    const sk_slice preview[] = {sk_slice_text("TS.DOWNSAMPLE"), sk_slice_text("TEST"), sk_slice_text(words.list[0]),
                                sk_slice_text("RAW"), sk_slice_text(words.list[1])};
    return sk_consent_to_policy(server, arguments, sizeof preview / sizeof *preview, preview, false, code);
}

// Appends the words behind the filter of the link that the first `count` arguments name. Returns how many links they name.
static size_t find_link(sk_server *server, const sk_arguments *arguments, int count, sk_word_list *out)
{
    size_t found = 0;
    if (sk_server_ask(server, (const char *const[]){"MQTT", "LINKS", NULL})) return 0;
    for (size_t i = 0; i < server->reply->count; i++) {
        if (!matches(&server->reply->items[i], arguments->list + 1, count) || found++) continue;
        sk_word_list words = {.arena = out->arena};
        sk_link_spell(&words, &server->reply->items[i]);
        sk_words_add_list(out, words.list + 1, words.count - 1);
    }
    return found;
}

static bool find_one_link(sk_server *server, const sk_arguments *arguments, int count, sk_word_list *out)
{
    size_t found = find_link(server, arguments, count, out);
    if (found != 1)
        sk_server_fail(server, SK_EXIT_FAILED,
                       sk_slice_text(found ? "several links have this filter: add series NAME, stream KEY or channels"
                                           : "there is no such link: see skein link list"));
    return found == 1;
}

static int define(sk_server *server, const sk_arguments *arguments)
{
    sk_arena arena = {0};
    sk_word_list request = {.arena = &arena}, old = request, now = request, dropped = request;
    int code = spell_request(arguments, SK_LINK_TARGET_COUNT, &request);
    if (!code && consents(server, arguments, &arena, &code)) {
        (void)find_link(server, arguments, arguments->count - 1, &old); // a user who may not list links is not told
        sk_words_add_list(&now, arguments->list + 2, (size_t)arguments->count - 2);
        sk_link_options_dropped(&dropped, &old, &now);
        if (!sk_words_call(server, &request)) {
            if (dropped.count) fprintf(stderr, "skein link: dropped %s\n", sk_words_quote(&dropped));
            if (sk_cli_value(arguments, "--json")) code = show(server, arguments);
            else printf("linked %s\n", arguments->list[1]);
        }
    }
    sk_arena_deinit(&arena);
    return code;
}

static int set(sk_server *server, const sk_arguments *arguments)
{
    const char *unset = sk_cli_value(arguments, "--unset");
    const sk_link_keyword *first = arguments->count > 2 ? sk_link_keyword_of(sk_slice_text(arguments->list[2])) : NULL;
    int naming = first && first < sk_link_keywords + SK_LINK_TARGET_COUNT ? 2 + first->values : 1;
    sk_arena arena = {0};
    sk_word_list old = {.arena = &arena}, changes = old, line = old, checked = old;
    int code = spell_request(arguments, SK_LINK_KEYWORD_COUNT, &checked);
    if (!code && !unset && arguments->count == 1 + naming)
        code = sk_cli_usage(arguments->verb, "say what is to change, such as retention 30d");
    if (!code && find_one_link(server, arguments, naming, &old)) {
        sk_words_add_list(&changes, arguments->list + 1 + naming, (size_t)(arguments->count - 1 - naming));
        sk_words_add_list(&line, arguments->list, 2);
        const char *problem = sk_link_options_merge(&line, &old, &changes, unset ? unset : "");
        sk_arguments whole = *arguments;
        whole.list = line.list;
        whole.count = (int)line.count;
        code = problem ? sk_cli_usage(arguments->verb, "%s", problem) : define(server, &whole);
    }
    sk_arena_deinit(&arena);
    return code;
}

static int remove_link(sk_server *server, const sk_arguments *arguments)
{
    if (sk_is_dry_run(arguments)) return sk_cli_usage(arguments->verb, "--dry-run is only for add and set");
    sk_arena arena = {0};
    sk_word_list request = {.arena = &arena}, link = request;
    bool is_found = find_one_link(server, arguments, arguments->count - 1, &link);
    sk_words_add_each(&request, "MQTT UNLINK");
    sk_words_add(&request, arguments->list[1]);
    sk_words_add_list(&request, link.list, link.count < 2 ? link.count : 2);
    if (is_found && !sk_words_call(server, &request))
        puts(sk_cli_value(arguments, "--json") ? "{\"removed\": true}" : "removed the link; what it has stored stays");
    sk_arena_deinit(&arena);
    return 0;
}

static int run(const sk_arguments *arguments)
{
    static const sk_action actions[] = {{"add", 3, INT32_MAX, define}, {"set", 2, INT32_MAX, set},
                                        {"list", 1, 1, show},          {"show", 2, 4, show},
                                        {"remove", 2, 4, remove_link}, {0}};
    if (sk_cli_value(arguments, "--unset") && !sk_action_fits(arguments, "set", 1, INT32_MAX))
        return sk_cli_usage(arguments->verb, "--unset is only for set");
    return sk_action_run(arguments, actions,
                         "say add FILTER series NAME, set FILTER WORD..., list, show FILTER or remove FILTER");
}

const sk_verb sk_verb_link = {
    .name = "link",
    .usage = "add FILTER series NAME [WORD...] | set FILTER WORD... | list | show FILTER | remove FILTER [series NAME]",
    .summary = "stores the messages of MQTT topics as series, or in a stream",
    .help =
        "  skein link add 'site/+/+' series air retention 30d labels room sensor\n"
        "  skein link add 'meter/#' stream log maxlen 100000\n"
        "  skein link add 'news/#' channels\n"
        "  skein link set 'site/+/+' retention 90d\n\n"
        "The first makes {\"temp\": 21.5} on site/hall/7 a sample of the series air_temp{room=hall,sensor=7}.\n"
        "These words can follow the name of the series (docs/manual/readings.md):\n"
        "    retention TIME         how long samples are kept, such as 30d\n"
        "    gather TIME            how long readings may wait to share a write to the disk (default 500ms)\n"
        "    time PATH [zone ZONE]  take the time from this field of the payload\n"
        "    field PATH [as NAME]   store only such fields; can be repeated\n"
        "    skip PATH              leave such fields out; can be repeated\n"
        "    tag LABEL PATH         make this field a label; can be repeated\n"
        "    separator TEXT         between the parts of a name, in place of _\n"
        "    sorted                 sort the labels by name, as HTTP does\n"
        "    leaf                   name a bare value by the last level of its topic\n"
        "    own                    leave out commands to devices, and the readings that devices have declared\n"
        "    describe PATH ...      then type, unit, title or hold, each with a value; type state stores words too\n"
        "    labels NAME...         a name for each + and # of the filter; it comes last\n"
        "set changes the words that you give, and adding a link again replaces them all.\n"
        "show says why messages were not stored.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run,
};
