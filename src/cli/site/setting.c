#include "cli/site/setting.h"

#include <stdio.h>
#include <strings.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/words.h"
#include "cli/site/services.h"
#include "kit/action_words.h"
#include "cli/board/board.h"
#include "cli/rule/replace.h"
#include "cli/site/spaces.h"
#include "kit/consent.h"
#include "kit/spelling.h"

enum { ATTEMPTS_MAX = 10, SAID_MAX = 256 };

static const struct line_form {
    const sk_verb *verb;
    const char *start; // the words behind the verb
    enum sk_site_kind kind;
} forms[] = {
    {&sk_verb_space, "add", SK_SETTING_SPACE},         {&sk_verb_space, "create", SK_SETTING_SPACE},
    {&sk_verb_space, "alter", SK_SETTING_SPACE},       {&sk_verb_call, "FUNCTION LOAD", SK_SETTING_FUNCTION},
    {&sk_verb_link, "add", SK_SETTING_LINK},           {&sk_verb_series, "downsample", SK_SETTING_DOWNSAMPLING},
    {&sk_verb_rule, "add", SK_SETTING_RULE},           {&sk_verb_call, "RULE CREATE", SK_SETTING_RULE},
    {&sk_verb_connector, "add", SK_SETTING_CONNECTOR}, {&sk_verb_user, "add", SK_SETTING_USER},
    {&sk_verb_series, "set", SK_SETTING_DESCRIPTION},  {&sk_verb_device, "adopt", SK_SETTING_DISCOVERY},
    {&sk_verb_board, "add", SK_SETTING_BOARD},         {&sk_verb_service, "add", SK_SETTING_SERVICE},
    {&sk_verb_alarm, "quiet", SK_SETTING_QUIET},
};
enum { FORM_COUNT = sizeof forms / sizeof *forms };

static const char no_setting[] =
    "a site's file has only these lines: skein space add, space alter, link add, series set, series downsample, "
    "device adopt, rule add, alarm quiet, connector add, board add, user add, service add, call RULE CREATE and call "
    "FUNCTION LOAD";

const char *sk_setting_kind_name(enum sk_site_kind kind)
{
    static const char *const names[SK_SETTING_KINDS] = {"space",     "function",     "description", "link",
                                                        "discovery", "downsampling", "rule",        "quiet",
                                                        "connector", "board",        "user",        "service"};
    return names[kind];
}

// ---- Reading a line ----

// `room` must last as long as `out`. Returns an exit code.
static int parse(const sk_word_list *line, sk_verb_room *room, sk_arguments *out)
{
    const struct line_form *form = forms;
    while (form < forms + FORM_COUNT && strcmp(form->verb->name, line->list[0]) != 0) form++;
    if (form == forms + FORM_COUNT) return SK_EXIT_FAILED;
    int argc = (int)line->count - 1;
    const sk_verb *verb = form->verb->refine ? form->verb->refine(argc, line->list + 1, room) : form->verb;
    return sk_cli_sort(verb, argc, line->list + 1, out, sk_arena_take(line->arena, line->count * sizeof(char *)));
}

// Appends its first words to `line`. NULL: the arguments have no such form, or nothing behind those words.
static const struct line_form *take_form(const sk_arguments *arguments, sk_word_list *line)
{
    for (const struct line_form *form = forms; form < forms + FORM_COUNT; form++) {
        sk_word_list start = {.arena = line->arena};
        sk_words_add_each(&start, form->start);
        bool fits = !strcmp(form->verb->name, arguments->verb->name) && (size_t)arguments->count > start.count;
        for (size_t i = 0; fits && i < start.count; i++) fits = !strcasecmp(arguments->list[i], start.list[i]);
        if (!fits) continue;
        sk_words_add(line, form->verb->name);
        sk_words_add_list(line, start.list, start.count);
        return form;
    }
    return NULL;
}

// "#!lua name=NAME" begins the code.
static void name_library(sk_word_list *name, const char *space, const char *code)
{
    const char *at = strstr(code, "name=");
    at = at ? at + strlen("name=") : "";
    sk_words_add(name, space ? space : "default");
    sk_words_add_slice(name, sk_slice_make(at, strcspn(at, " \t\r\n")));
}

// `words` follow those of the form.
static void take_name(sk_site_setting *out, const sk_arguments *arguments, char **words, size_t count)
{
    size_t size = 1;
    if (out->kind == SK_SETTING_FUNCTION) {
        name_library(&out->name, sk_cli_value(arguments, "--space"), words[count - 1]);
        return;
    }
    if (out->kind == SK_SETTING_LINK || out->kind == SK_SETTING_DISCOVERY) size = count < 3 ? count : 3;
    if (out->kind == SK_SETTING_QUIET) {
        sk_words_add(&out->name, words[0]);
        sk_words_add(&out->name, sk_spelling_as_result(words[1], out->name.arena)); // the same for all its spellings
        return;
    }
    if (out->kind == SK_SETTING_DOWNSAMPLING && count > 1 && !strcasecmp(words[1], "filter"))
        for (size = 2; size < count && strchr(words[size], '=');) size++;
    if (out->kind == SK_SETTING_DOWNSAMPLING && count > 2 && !strcasecmp(words[1], "match")) size = 3;
    sk_words_add_list(&out->name, words, size);
    for (char *at = size > 1 ? out->name.list[1] : NULL; at && *at; at++) *at |= 'a' ^ 'A'; // a keyword
}

static const char *take_flags(sk_site_setting *out, const sk_arguments *arguments)
{
    static const sk_flag of_server[] = {SK_FLAGS_SERVER};
    for (size_t i = 0; i < arguments->verb->flag_count; i++) {
        const sk_flag *flag = &arguments->verb->flags[i];
        if (!arguments->values[i] || sk_text_is_among(sk_slice_text(flag->name), "--replace --json --yes")) continue;
        if (!strcmp(flag->name, "--dry-run")) return "--dry-run belongs behind `skein site apply`";
        for (size_t k = 0; k < sizeof of_server / sizeof *of_server; k++) {
            if (!strcmp(of_server[k].name, flag->name)) return "addresses and logins belong behind `skein site apply`";
        }
        if (!strcmp(flag->name, "--drop")) return "leave the line out instead, and say --prune";
        if (!strcmp(flag->name, "--space") && out->kind == SK_SETTING_RULE)
            return "begin the rule's name with the space's prefix, in place of --space";
        sk_words_add(&out->line, flag->name);
        if (flag->value) sk_words_add(&out->line, arguments->values[i]);
    }
    return NULL;
}

const char *sk_setting_read(sk_site_setting *out, const sk_word_list *line)
{
    sk_verb_room room;
    sk_arguments arguments;
    *out = (sk_site_setting){.line = {.arena = line->arena}, .name = {.arena = line->arena}};
    if (line->is_cut) return "it has a zero byte, which no command line can hold";
    int code = line->count ? parse(line, &room, &arguments) : SK_EXIT_FAILED;
    if (code) return code == SK_EXIT_USAGE ? "its flags are wrong" : no_setting;
    sk_spelling_apply(&arguments, line->arena);
    const struct line_form *form = take_form(&arguments, &out->line);
    if (!form) return no_setting;
    size_t at = out->line.count - 1, count = (size_t)arguments.count - at;
    out->kind = form->kind;
    if (out->kind == SK_SETTING_QUIET && (count < 3 || !strchr(arguments.list[at + 2], ':')))
        return "a quiet time in a site's file has a rule, a pattern, and weekly times such as 02:00-02:30";
    take_name(out, &arguments, arguments.list + at, count);
    if (out->kind == SK_SETTING_FUNCTION && count == 1) sk_words_add(&out->line, "REPLACE");
    if (out->kind == SK_SETTING_SERVICE) sk_service_normalize(&arguments, arguments.list[at], line->arena);
    // A program's arguments may look like flags, and so may a tenant's pattern or filter.
    bool has_dashes = out->kind == SK_SETTING_SERVICE;
    if (has_dashes && arguments.list[at][0] != '-') {
        sk_words_add(&out->line, arguments.list[at++]);
        count--;
    }
    for (size_t i = at; !has_dashes && i < (size_t)arguments.count; i++) {
        if (form->verb == &sk_verb_series || form->verb == &sk_verb_board || form->verb == &sk_verb_alarm)
            has_dashes |= arguments.list[i][0] == '-';
        else if (!strncmp(arguments.list[i], "--", 2)) return "a word that is no flag begins with two dashes";
    }
    if (!has_dashes) sk_words_add_list(&out->line, arguments.list + at, count);
    const char *problem = take_flags(out, &arguments);
    if (has_dashes) {
        sk_words_add(&out->line, "--");
        sk_words_add_list(&out->line, arguments.list + at, count);
    }
    out->text = sk_words_quote(&out->line);
    out->key = sk_words_quote(&out->name);
    return problem;
}

// ---- Comparing ----

bool sk_setting_is_met(const sk_site_setting *present, const sk_site_setting *wanted)
{
    if (!present) return false;
    if (wanted->kind != SK_SETTING_SPACE) return !strcmp(present->text, wanted->text);
    sk_word_list differences = {.arena = wanted->line.arena};
    return !sk_space_differences(&differences, &present->line, &wanted->line) && !differences.count;
}

bool sk_setting_lacks_limit(const sk_site_setting *present, const sk_site_setting *wanted)
{
    if (!present || wanted->kind != SK_SETTING_SPACE) return false;
    sk_word_list differences = {.arena = wanted->line.arena};
    (void)sk_space_differences(&differences, &present->line, &wanted->line);
    for (size_t i = 0; i < differences.count; i++) {
        if (!strcasecmp(differences.list[i], "memory-max")) return true;
    }
    return false;
}

sk_site_user sk_setting_plan_user(sk_server *server, sk_user_table *users, const sk_site_setting *wanted, bool revives)
{
    sk_verb_room room;
    sk_arguments arguments;
    if (parse(&wanted->line, &room, &arguments)) return (sk_site_user){0};
    return sk_site_user_plan(server, users, &arguments, revives, wanted->line.arena);
}

static const char *address_of(const sk_site_setting *setting)
{
    enum { KIND_AT = 3 };
    bool has_one = setting && setting->kind == SK_SETTING_CONNECTOR && setting->line.count > KIND_AT + 1 &&
                   !strcmp(setting->line.list[KIND_AT], "address");
    return has_one ? setting->line.list[KIND_AT + 1] : NULL;
}

const char *sk_setting_obstacle(const sk_site_setting *present, const sk_site_setting *wanted)
{
    if (wanted->kind == SK_SETTING_CONNECTOR && strstr(wanted->text, "/***") && !sk_setting_is_met(present, wanted))
        return "the export has left out the secret part of its URL: write that in place of ***";
    // The file of another site has that site's address.
    if (address_of(present) && address_of(wanted) && strcasecmp(address_of(present), address_of(wanted)) != 0)
        return "this site's devices dial another virtual IP: write that one here, or first remove its connector";
    if (wanted->kind != SK_SETTING_SPACE) return NULL;
    if (!present)
        return strcmp(wanted->line.list[1], "alter") ? NULL : "there is no such space to alter: say space add";
    sk_word_list differences = {.arena = wanted->line.arena};
    return sk_space_differences(&differences, &present->line, &wanted->line)
               ? "the site has this space with another prefix, protocol or number, and those never change"
               : NULL;
}

// ---- Running ----

// What the verb prints is kept from standard output, and its first line is put into `said`.
static int run_quietly(const sk_arguments *arguments, sk_buffer *said)
{
    (void)fflush(stdout);
    int file = memfd_create("said", MFD_CLOEXEC), shown = dup(STDOUT_FILENO), code = SK_EXIT_SOFTWARE;
    if (file < 0 || shown < 0 || dup2(file, STDOUT_FILENO) < 0) {
        perror("skein site");
    } else {
        code = arguments->verb->run(arguments);
        (void)fflush(stdout);
        (void)dup2(shown, STDOUT_FILENO);
        char text[SAID_MAX + 1] = "";
        if (said && pread(file, text, SAID_MAX, 0) > 0) sk_buffer_append(said, text, strcspn(text, "\n"));
    }
    if (file >= 0) close(file);
    if (shown >= 0) close(shown);
    return code;
}

static int run(const sk_arguments *site, const sk_word_list *line, sk_buffer *said)
{
    sk_verb_room room;
    sk_arguments arguments;
    int code = parse(line, &room, &arguments);
    if (code) return code;
    sk_word_list action = {.arena = line->arena};
    sk_words_add(&action, sk_action_resolve(arguments.verb, arguments.list[0]));
    arguments.list[0] = action.list[0];
    arguments.credentials = site->credentials;
    arguments.node_count = site->node_count;
    memcpy(arguments.nodes, site->nodes, sizeof site->nodes);
    for (int attempt = 1;; attempt++) { // a new space needs a moment
        code = run_quietly(&arguments, said);
        if (code != SK_EXIT_TRY_LATER || attempt == ATTEMPTS_MAX) return code;
        sk_client_sleep(SK_S);
    }
}

static int replace_by_command(const sk_arguments *site, const sk_site_setting *wanted)
{
    sk_word_list request = {.arena = wanted->line.arena};
    sk_words_add_list(&request, wanted->line.list + 1, wanted->line.count - 1);
    sk_server server;
    sk_server_init_cluster(&server, site, 0);
    (void)sk_rule_replace(&server, &request);
    return sk_server_finish(&server);
}

int sk_setting_make(const sk_arguments *site, const sk_site_setting *present, const sk_site_setting *wanted,
                    sk_buffer *password)
{
    sk_word_list line = {.arena = wanted->line.arena};
    const char *verb = wanted->line.list[0];
    if (present && wanted->kind == SK_SETTING_RULE && !strcmp(verb, "call")) return replace_by_command(site, wanted);
    if (present && wanted->kind == SK_SETTING_SPACE) {
        sk_words_add_each(&line, "space alter");
        sk_words_add(&line, wanted->name.list[0]);
        (void)sk_space_differences(&line, &present->line, &wanted->line);
    } else if (present && (wanted->kind == SK_SETTING_DESCRIPTION || wanted->kind == SK_SETTING_BOARD)) {
        sk_words_add_list(&line, wanted->line.list, 2);
        sk_words_add(&line, "--replace");
        sk_words_add_list(&line, wanted->line.list + 2, wanted->line.count - 2);
    } else {
        sk_words_add_list(&line, wanted->line.list, wanted->line.count);
        bool replaces = sk_text_is_among(sk_slice_text(verb), "rule connector user");
        if (present && replaces) sk_words_add(&line, "--replace");
    }
    return run(site, &line, wanted->kind == SK_SETTING_USER ? password : NULL);
}

// A dry run may fail for want of what an earlier line makes. If the line itself is wrong, making it says so.
static int run_without_complaints(const sk_arguments *site, const sk_word_list *line, sk_buffer *said)
{
    int file = memfd_create("complaints", MFD_CLOEXEC), shown = dup(STDERR_FILENO);
    bool is_hidden = file >= 0 && shown >= 0 && dup2(file, STDERR_FILENO) >= 0;
    int code = run(site, line, said);
    if (is_hidden) (void)dup2(shown, STDERR_FILENO);
    if (file >= 0) close(file);
    if (shown >= 0) close(shown);
    return code;
}

bool sk_setting_would_delete(const sk_arguments *site, const sk_site_setting *present, const sk_site_setting *wanted,
                             sk_buffer *said, bool *changes_memory)
{
    sk_word_list line = {.arena = wanted->line.arena};
    if (sk_setting_is_met(present, wanted)) return false;
    if (present && wanted->kind == SK_SETTING_SPACE) {
        sk_words_add_each(&line, "space alter --dry-run");
        sk_words_add(&line, wanted->name.list[0]);
        (void)sk_space_differences(&line, &present->line, &wanted->line);
    } else if (wanted->kind == SK_SETTING_LINK || wanted->kind == SK_SETTING_DOWNSAMPLING) {
        sk_words_add_list(&line, wanted->line.list, 2);
        sk_words_add(&line, "--dry-run");
        sk_words_add_list(&line, wanted->line.list + 2, wanted->line.count - 2);
    }
    sk_buffer_clear(said);
    if (!line.count || run_without_complaints(site, &line, said)) return false;
    sk_slice what = sk_buffer_slice(said);
    if (!sk_text_take(&what, SK_WOULD_DELETE) || sk_slice_equal(what, sk_slice_text(SK_NOTHING))) return false;
    for (size_t i = 0; i < line.count; i++)
        *changes_memory |= sk_text_is_among(sk_slice_text(line.list[i]), "memory-max memory-policy");
    return true;
}

int sk_setting_remove(const sk_arguments *site, const sk_site_setting *present)
{
    sk_word_list line = {.arena = present->line.arena};
    if (present->kind == SK_SETTING_FUNCTION) {
        sk_words_add_each(&line, "call FUNCTION DELETE");
        sk_words_add(&line, present->name.list[1]);
        if (strcmp(present->name.list[0], "default") != 0)
            sk_words_add_joined(&line, "--space=", sk_slice_text(present->name.list[0]));
        return run(site, &line, NULL);
    }
    if (present->kind == SK_SETTING_DISCOVERY) {
        sk_words_add_list(&line, present->line.list, present->line.count);
        sk_words_add(&line, "off");
        return run(site, &line, NULL);
    }
    if (present->kind == SK_SETTING_QUIET) {
        size_t at = strcmp(present->line.list[2], "--tz") ? 2 : 5; // behind --tz ZONE --, if a word has a dash
        sk_words_add_each(&line, "alarm quiet --");
        sk_words_add_list(&line, present->line.list + at, 2);
        sk_words_add(&line, "off");
        return run(site, &line, NULL);
    }
    if (!strcmp(present->line.list[0], "series")) {
        sk_words_add_list(&line, present->line.list, 2);
        sk_words_add_each(&line, "--drop --");
    } else {
        sk_words_add(&line, sk_setting_kind_name(present->kind));
        sk_words_add_each(&line, present->kind == SK_SETTING_BOARD ? "remove --" : "remove");
    }
    sk_words_add_list(&line, present->name.list, present->name.count);
    return run(site, &line, NULL);
}
