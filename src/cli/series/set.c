#include "cli/series/set.h"

#include <stdio.h>

#include "cli/rule/show.h"
#include "cli/series/copies.h"
#include "cli/series/descriptions.h"
#include "cli/series/list.h"
#include "kit/output.h"
#include "kit/selection.h"
#include "kit/terminal.h"
#include "site/series/format/calibration_text.h"
#include "site/series/format/description_pattern.h"

static const char *const flag_names[SK_DESCRIPTION_FIELDS] = {
    "--type",  "--unit", "--title",     "--hold",  "--valid",      "--offset",  "--scale",
    "--falls", "--most", "--exchanges", "--began", "--relabelled", "--deleted", "--forecast"};

static sk_description fields_of(const sk_resp_value *row)
{
    sk_description description = {0};
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++)
        description.given[field][SK_AUTHOR_OWNER] =
            sk_resp_field(sk_resp_item(row, 1), sk_description_field_name(field))->text;
    return description;
}

static void spell_fields(sk_word_list *out, const sk_resp_value *fields, enum sk_description_field first,
                         enum sk_description_field end)
{
    for (enum sk_description_field field = first; field < end; field++) {
        sk_slice text = sk_resp_field(fields, sk_description_field_name(field))->text;
        if (!text.size) continue;
        sk_words_add(out, flag_names[field]);
        sk_words_add_slice(out, text);
    }
}

void sk_series_pattern_spell(sk_word_list *out, const char *prefix, const sk_resp_value *row)
{
    sk_words_add_joined(out, prefix, sk_resp_item(row, 0)->text);
    spell_fields(out, sk_resp_item(row, 1), 0, SK_DESCRIPTION_FIELDS);
}

void sk_series_corrections_spell(sk_word_list *out, const sk_resp_value *description)
{
    // From the owner, `restart` would mean more than from a device: that each false zero begins a new count.
    bool restarts = sk_slice_equal(sk_resp_field(description, "falls")->text, sk_slice_text("restart"));
    spell_fields(out, description, SK_FIELD_VALID, SK_FIELD_FALLS);
    spell_fields(out, restarts ? sk_resp_field(description, "owner") : description, SK_FIELD_FALLS, SK_FIELD_FALLS + 1);
    spell_fields(out, description, SK_FIELD_FALLS + 1, SK_FIELD_BEGAN);
}

typedef struct setting {
    sk_server *server;
    const char *pattern;
    sk_arena arena;
    sk_series_spaces spaces;
    const char *prefix; // of the pattern's space
    bool has_patterns;  // that space is ordered
    sk_description_change change;
    sk_resp_value patterns;                  // of that space
    sk_word_list copies;                     // of other sites
    bool has_later_date;                     // than --from, and that stays
    bool is_restated[SK_DESCRIPTION_FIELDS]; // an offset or scale that the pattern had before
    size_t spared;                           // those that match, but are not meant
    struct {
        size_t count;
        const char *key;            // the first
    } kept[SK_DESCRIPTION_FIELDS],  // series to which a more exact pattern gives that field
        own[SK_DESCRIPTION_FIELDS]; // and those that have it from no pattern
} setting;

static void read_patterns(setting *job)
{
    const char *const words[] = {"TS.DESCRIBE", "LIST", *job->prefix ? job->prefix : NULL, NULL};
    if (job->has_patterns && !job->server->code && !sk_server_ask(job->server, words))
        job->patterns = sk_resp_copy(&job->arena, job->server->reply);
}

static bool is_own(const setting *job, const sk_resp_value *row)
{
    return sk_slice_equal(sk_resp_item(row, 0)->text, sk_slice_text(job->pattern + strlen(job->prefix)));
}

// Adds to the change that each field which the pattern has so far is taken back, unless it is given again.
static void take_back_former(setting *job)
{
    read_patterns(job);
    for (size_t i = 0; i < job->patterns.count; i++) {
        const sk_resp_value *row = &job->patterns.items[i];
        if (!is_own(job, row)) continue;
        sk_description former = fields_of(row);
        for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++)
            job->change.has[field] |= sk_description_get(&former, field).size > 0;
    }
}

// Appends the fields that change, with these values. Returns the new count.
static size_t add_fields(const setting *job, const sk_slice *values, sk_slice *argv, size_t argc)
{
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        if (!job->change.has[field]) continue;
        argv[argc++] = sk_slice_text(sk_description_field_name(field));
        argv[argc++] = values[field].size ? values[field] : sk_slice_text("");
    }
    return argc;
}

static void store_pattern(setting *job)
{
    sk_slice argv[3 + 2 * SK_DESCRIPTION_FIELDS] = {sk_slice_text("TS.DESCRIBE"), sk_slice_text("SET"),
                                                    sk_slice_text(job->pattern)};
    if (job->has_patterns && !job->server->code)
        (void)sk_server_call(job->server, add_fields(job, job->change.texts, argv, 3), argv);
    read_patterns(job);
}

static sk_pattern_choice choose(const setting *job, const char *key)
{
    sk_pattern_choice choice = {.is_for_copy = sk_series_is_among(&job->copies, key)};
    for (size_t i = 0; i < job->patterns.count; i++) {
        const sk_resp_value *row = &job->patterns.items[i];
        sk_description given = fields_of(row);
        sk_pattern_choice_offer(&choice, sk_slice_text(key + strlen(job->prefix)), sk_resp_item(row, 0)->text, &given);
    }
    return choice;
}

static sk_slice former_of_pattern(const setting *job, enum sk_description_field field)
{
    for (size_t i = 0; i < job->patterns.count; i++) {
        const sk_resp_value *row = &job->patterns.items[i];
        sk_description own = fields_of(row); // a pattern with brackets does not match itself
        if (is_own(job, row) && sk_description_get(&own, field).size) return sk_description_get(&own, field);
    }
    return choose(job, job->pattern).fields.texts[field];
}

// Whether no more exact pattern gives the series this field.
static bool will_follow(const setting *job, const char *key, enum sk_description_field field)
{
    sk_description given = {0};
    sk_pattern_choice own = {0};
    given.given[field][SK_AUTHOR_OWNER] = job->change.texts[field];
    sk_pattern_choice_offer(&own, sk_slice_text(key + strlen(job->prefix)),
                            sk_slice_text(job->pattern + strlen(job->prefix)), &given);
    return choose(job, key).ranks[field] <= own.ranks[field];
}

// Earlier readings keep the offset or scale that their series have, wherever it came from. One text is given to all.
static void date_calibration(setting *job, const sk_word_list *keys, enum sk_description_field field, int64_t from)
{
    sk_server *server = job->server;
    sk_buffer text = {0}, other = {0};
    const char *first = NULL;
    for (size_t i = 0; i < keys->count && !server->code; i++) {
        const char *key = keys->list[i];
        if (!will_follow(job, key, field) ||
            sk_server_ask(server, (const char *const[]){"TS.INFO", key, "DESCRIPTION", NULL}))
            continue;
        sk_buffer_clear(&other);
        sk_calibration_amend(first ? &other : &text,
                             sk_resp_field(server->reply, sk_description_field_name(field))->text,
                             job->change.texts[field], from);
        if (first && !sk_slice_equal(sk_buffer_slice(&text), sk_buffer_slice(&other))) {
            sk_buffer_clear(&other);
            sk_buffer_printf(&other, "%s and %s differ in their earlier %s, so set each by itself", first, key,
                             sk_description_field_name(field));
            sk_server_fail(server, SK_EXIT_FAILED, sk_buffer_slice(&other));
        }
        if (!first) first = key;
    }
    if (!first) sk_calibration_amend(&text, former_of_pattern(job, field), job->change.texts[field], from);
    sk_dated_numbers dates;
    if (sk_calibration_parse_dated(sk_buffer_slice(&text), &dates))
        job->has_later_date |= dates.items[dates.count - 1].from > from;
    job->change.texts[field] = sk_arena_copy(&job->arena, sk_buffer_slice(&text));
    sk_buffer_deinit(&text);
    sk_buffer_deinit(&other);
}

// It gets what a new series with its key would get, so a more exact pattern keeps its say.
static void alter(const setting *job, const char *key)
{
    sk_pattern_choice choice = choose(job, key);
    sk_slice argv[2 + 2 * SK_DESCRIPTION_FIELDS] = {sk_slice_text("TS.ALTER"), sk_slice_text(key)};
    const sk_slice *values = job->has_patterns ? choice.fields.texts : job->change.texts;
    sk_server_request(job->server, add_fields(job, values, argv, 2), argv);
}

// Counts the fields that the series has from a more exact pattern instead. False: it has taken none of the change.
static bool takes_change(setting *job, const char *key)
{
    sk_pattern_choice choice = choose(job, key);
    bool takes = false;
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        sk_slice given = job->change.texts[field];
        bool keeps = job->has_patterns && given.size && !sk_slice_equal(given, choice.fields.texts[field]);
        takes |= job->change.has[field] && !keeps;
        if (keeps && !job->kept[field].count++) job->kept[field].key = key;
    }
    return takes;
}

// Returns how many have taken the change.
static size_t alter_all(setting *job, const sk_word_list *keys)
{
    sk_server *server = job->server;
    size_t altered = 0;
    for (size_t from = 0; from < keys->count && !server->code; from = sk_series_pipeline_end(keys, from)) {
        for (size_t i = from; i < sk_series_pipeline_end(keys, from); i++) alter(job, keys->list[i]);
        for (size_t i = from; i < sk_series_pipeline_end(keys, from) && !server->code; i++) {
            const sk_resp_value *reply = sk_server_reply(server);
            if (reply->type != SK_RESP_FAILURE) altered += takes_change(job, keys->list[i]);
            else if (!sk_series_is_gone(reply) && !server->code) sk_server_fail(server, SK_EXIT_FAILED, reply->text);
        }
    }
    return altered;
}

static void find_restated(setting *job)
{
    read_patterns(job);
    for (size_t i = 0; i < job->patterns.count; i++) {
        if (!is_own(job, &job->patterns.items[i])) continue;
        sk_description own = fields_of(&job->patterns.items[i]);
        for (enum sk_description_field field = SK_FIELD_OFFSET; field <= SK_FIELD_SCALE; field++)
            job->is_restated[field] = job->change.texts[field].size &&
                                      sk_slice_equal(job->change.texts[field], sk_description_get(&own, field));
    }
}

// What a selector has given is in no pattern. It stays if a pattern only repeats its number, as a site's file does.
static size_t alter_sparing(setting *job, const sk_word_list *keys)
{
    if (!job->is_restated[SK_FIELD_OFFSET] && !job->is_restated[SK_FIELD_SCALE]) return alter_all(job, keys);
    const sk_description_change wanted = job->change;
    size_t altered = 0;
    for (size_t i = 0; i < keys->count; i++) {
        const char *key = keys->list[i];
        if (job->server->code || sk_server_ask(job->server, (const char *const[]){"TS.INFO", key, "DESCRIPTION", NULL}))
            break;
        sk_pattern_choice choice = choose(job, key);
        for (enum sk_description_field field = SK_FIELD_OFFSET; field <= SK_FIELD_SCALE; field++) {
            sk_slice present =
                sk_resp_field(sk_resp_field(job->server->reply, "owner"), sk_description_field_name(field))->text;
            if (!job->is_restated[field] || !present.size || sk_slice_equal(present, choice.fields.texts[field]))
                continue;
            job->change.has[field] = false;
            if (!job->own[field].count++) job->own[field].key = key;
        }
        sk_word_list one = {.arena = &job->arena};
        sk_words_add(&one, key);
        if (!sk_description_change_is_empty(&job->change)) altered += alter_all(job, &one);
        job->change = wanted;
    }
    return altered;
}

static void print_kept(const setting *job)
{
    sk_buffer line = {0};
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        if (job->own[field].count) {
            sk_buffer_printf(&line, "skein series: %zu series keep their own %s, such as ", job->own[field].count,
                             flag_names[field]);
            sk_terminal_append(&line, sk_slice_text(job->own[field].key));
            sk_buffer_append_text(&line, ". To change it, name them by a selector or a key\n");
        }
        if (!job->kept[field].count) continue;
        sk_buffer_printf(&line, "skein series: %s is not changed for %zu series, such as ", flag_names[field],
                         job->kept[field].count);
        sk_terminal_append(&line, sk_slice_text(job->kept[field].key));
        sk_buffer_append_text(&line, ", since a more exact pattern gives it. skein series set lists the patterns\n");
    }
    if (job->has_later_date)
        sk_buffer_append_text(&line,
                              "skein series: this holds until a later date that was set before. skein series set "
                              "lists the dates, and a number without --from replaces them all\n");
    fflush(stdout);
    if (line.size) fwrite(line.data, 1, line.size, stderr);
    sk_buffer_deinit(&line);
}

// Appends the series of the pattern's space. Returns how many others match.
static size_t find_present(setting *job, sk_word_list *own)
{
    sk_word_list found = {.arena = &job->arena};
    if (!job->server->code) sk_series_find_keys(job->server, &job->spaces, job->pattern, &found);
    job->spared = sk_series_spare_copies(job->pattern, &job->copies, &found);
    for (size_t i = 0; i < found.count; i++) {
        if (sk_series_prefix_of(&job->spaces, found.list[i]) == job->prefix) sk_words_add(own, found.list[i]);
    }
    return found.count - own->count;
}

static void set_present(setting *job, const sk_arguments *arguments)
{
    sk_word_list own = {.arena = &job->arena};
    size_t elsewhere = find_present(job, &own), altered = alter_sparing(job, &own);
    bool is_kept = job->has_patterns && !sk_cli_value(arguments, "--drop");
    if (job->server->code) return;
    if (sk_output_wants_json(arguments))
        sk_output_json_line("{s:I, s:b, s:I}", "series", (json_int_t)altered, "future", is_kept, "elsewhere",
                            (json_int_t)elsewhere);
    else printf("changed %zu series%s\n", altered, is_kept ? "; new ones that match will follow" : "");
    print_kept(job);
    sk_series_tell_spared(job->spared);
    if (elsewhere)
        fprintf(
            stderr,
            "skein series: %zu series of other spaces match too: to set them, begin the pattern with their prefix\n",
            elsewhere);
}

static void date_calibrations(setting *job, int64_t from)
{
    sk_word_list keys = {.arena = &job->arena};
    read_patterns(job);
    (void)find_present(job, &keys);
    for (enum sk_description_field field = SK_FIELD_OFFSET; field <= SK_FIELD_SCALE; field++) {
        if (job->change.texts[field].size) date_calibration(job, &keys, field, from);
    }
}

static void print_patterns(setting *job, bool wants_json)
{
    json_t *all = json_array();
    for (size_t i = 0; i < job->spaces.ordered.count; i++) {
        job->prefix = job->spaces.ordered.list[i];
        job->has_patterns = true;
        read_patterns(job);
        for (size_t k = 0; k < job->patterns.count && !job->server->code; k++) {
            sk_word_list line = {.arena = &job->arena};
            sk_series_pattern_spell(&line, job->prefix, &job->patterns.items[k]);
            json_t *one = sk_series_fields_json(sk_resp_item(&job->patterns.items[k], 1));
            json_object_set_new(one, "pattern", sk_output_bytes(sk_slice_text(line.list[0])));
            json_array_append_new(all, one);
            if (!wants_json) puts(sk_words_quote(&line));
        }
    }
    if (wants_json && !job->server->code) sk_output_json(all);
    json_decref(all);
}

// Returns an exit code.
static int read_flags(const sk_arguments *arguments, sk_description_change *change)
{
    for (enum sk_description_field field = 0; field < SK_DESCRIPTION_FIELDS; field++) {
        const char *value = sk_cli_value(arguments, flag_names[field]);
        const char *error = value ? sk_description_change_put(change, field, sk_slice_text(value)) : NULL;
        if (error) return sk_cli_usage(arguments->verb, "%s:%s", flag_names[field], strchr(error, ':') + 1);
    }
    if (sk_cli_value(arguments, "--from") && !change->texts[SK_FIELD_OFFSET].size &&
        !change->texts[SK_FIELD_SCALE].size)
        return sk_cli_usage(arguments->verb, "set takes --from only with --offset or --scale");
    int wishes = !sk_description_change_is_empty(change) + (sk_cli_value(arguments, "--drop") != NULL);
    if (wishes == arguments->count - 1 && (!wishes || *arguments->list[1])) return 0;
    return sk_cli_usage(arguments->verb,
                        "set takes one pattern, in quotes, and fields such as --type, --unit or --hold; or --drop");
}

static void set(setting *job, const sk_arguments *arguments, int64_t from)
{
    job->pattern = arguments->list[1];
    job->prefix = sk_series_prefix_of(&job->spaces, job->pattern);
    for (size_t i = 0; i < job->spaces.ordered.count; i++)
        job->has_patterns |= !strcmp(job->spaces.ordered.list[i], job->prefix);
    if (!sk_cli_value(arguments, "--drop")) sk_advise_quotes(job->server, job->pattern);
    // A selector describes the series that it means now, unless it is the key of one.
    if (sk_is_open_selector(job->pattern) &&
        !sk_server_ask(job->server, (const char *const[]){"EXISTS", job->pattern, NULL}))
        job->has_patterns &= job->server->reply->integer || sk_cli_value(arguments, "--drop");
    if (sk_cli_value(arguments, "--drop") || sk_cli_value(arguments, "--replace")) take_back_former(job);
    if (!job->server->code && sk_description_change_is_empty(&job->change))
        sk_server_fail(job->server, SK_EXIT_FAILED,
                       sk_slice_text("there is no such pattern: skein series set lists them"));
    job->copies.arena = &job->arena;
    sk_series_find_copies(job->server, &job->copies);
    if (sk_cli_value(arguments, "--from")) date_calibrations(job, from);
    if (strpbrk(job->pattern, "*?")) find_restated(job);
    store_pattern(job);
    if (!job->server->code) set_present(job, arguments);
    const bool *has = job->change.has;
    if (!job->server->code && (has[SK_FIELD_VALID] || has[SK_FIELD_OFFSET] || has[SK_FIELD_SCALE]))
        sk_rules_warn_of_ranges(job->server, job->prefix);
}

int sk_series_set(sk_series_session *session)
{
    const sk_arguments *arguments = session->arguments;
    setting job = {.server = &session->server};
    int code = read_flags(arguments, &job.change);
    if (code) return code;
    if (!sk_series_spaces_read(job.server, &job.arena, &job.spaces)) {
        if (arguments->count == 1) print_patterns(&job, sk_output_wants_json(arguments));
        else set(&job, arguments, (int64_t)session->from);
    }
    sk_arena_deinit(&job.arena);
    return sk_server_complain(job.server);
}
