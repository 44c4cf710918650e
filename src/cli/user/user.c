// skein user: a front end to ACL. It makes the passwords, so that none stands on a command line.
#include "cli/user/user.h"

#include <stdio.h>
#include <strings.h>
#include <sys/random.h>
#include <unistd.h>

#include "base/level.h"
#include "cli/alarm/listing.h"
#include "cli/alarm/silences.h"
#include "cli/profile/profile.h"
#include "cli/user/borrowers.h"
#include "kit/action.h"
#include "kit/ask.h"
#include "kit/login.h"
#include "kit/optional.h"
#include "kit/output.h"
#include "kit/terminal.h"
#include "client/text_file.h"
#include "wire/connectors.h"

enum { PASSWORD_BYTES = 16, PASSWORD_FILE_MAX = 4096, TEXT_SIZE = 256 };

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--admin", NULL, NULL, "add: all rights"},
    {"--viewer", NULL, NULL, "add: may read all keys, topics and devices, and see the site's state"},
    {"--program", NULL, "PREFIX", "add: may use the keys, locks and channels that begin with this, also in scripts"},
    {"--password-file", NULL, "FILE", "add, password: take the password from this file, or - for standard input"},
    {"--no-password", NULL, NULL, "add: it has none, and logs in by a certificate"},
    {"--replace", NULL, NULL, "add: if the user exists, replace its rights and keep its password"},
    {"--json", NULL, NULL, "print JSON"},
};

// ---- Reading ----

// A selector, in its brackets, is one rule.
static bool next_rule(sk_slice *rest, sk_slice *rule)
{
    if (!sk_text_next_word(rest, rule)) return false;
    for (sk_slice more; *rule->data == '(' && rule->data[rule->size - 1] != ')' && sk_text_next_word(rest, &more);)
        rule->size = (size_t)(more.data + more.size - rule->data);
    return true;
}

sk_listed_user sk_listed_user_read(sk_arena *arena, sk_slice line)
{
    sk_word_list name = {.arena = arena};
    sk_slice rule = {0};
    for (int i = 0; i < 2; i++) (void)sk_text_next_word(&line, &rule);
    sk_words_add_slice(&name, rule);
    sk_listed_user user = {.name = name.list[0], .rules = {.arena = arena}};
    while (next_rule(&line, &rule)) {
        user.is_on |= sk_slice_equal_nocase(rule, "on");
        user.is_open |= sk_slice_equal_nocase(rule, "nopass");
        user.has_password |= *rule.data == '#';
        if (*rule.data != '#' && !sk_text_is_among(rule, "on sanitize-payload resetchannels -@all"))
            sk_words_add_slice(&user.rules, rule);
    }
    return user;
}

enum sk_agent_login sk_agent_login_of(const sk_resp_value *user)
{
    if (!user->count) return SK_AGENT_NONE;
    const sk_resp_value *states = sk_resp_field(user, "flags");
    bool is_on = false, has_password = sk_resp_field(user, "passwords")->count;
    for (size_t i = 0; i < states->count; i++) {
        is_on |= sk_slice_equal_nocase(states->items[i].text, "on");
        has_password |= sk_slice_equal_nocase(states->items[i].text, "nopass");
    }
    return !has_password ? SK_AGENT_VACANT : is_on ? SK_AGENT_ON : SK_AGENT_OFF;
}

static json_t *user_json(const sk_listed_user *user)
{
    char name[TEXT_SIZE];
    json_t *rules = json_array();
    for (size_t i = 0; i < user->rules.count; i++)
        json_array_append_new(
            rules, sk_ask_json(&(sk_resp_value){.type = SK_RESP_BULK, .text = sk_slice_text(user->rules.list[i])}));
    return json_pack("{s:s, s:b, s:s, s:o}", "name", sk_terminal_copy(name, sizeof name, sk_slice_text(user->name)),
                     "enabled", user->is_on, "password",
                     user->is_open        ? "any"
                     : user->has_password ? "set"
                                          : "none",
                     "rules", rules);
}

const char *sk_user_own_name(sk_server *server, sk_arena *arena)
{
    if (server->code) return "";
    if (sk_server_ask(server, (const char *const[]){"ACL", "WHOAMI", NULL}) == SK_EXIT_NO_PERMISSION && server->user) {
        server->code = 0;
        return server->user;
    }
    sk_word_list name = {.arena = arena};
    sk_words_add_slice(&name, server->code ? (sk_slice){0} : server->reply->text);
    return name.list[0];
}

static bool is_own(sk_server *server, const char *name)
{
    sk_arena arena = {0};
    bool same = !strcmp(sk_user_own_name(server, &arena), name);
    sk_arena_deinit(&arena);
    return same;
}

// False: there is none, or the server has failed.
static bool find(sk_server *server, sk_arena *arena, const char *name, sk_listed_user *out)
{
    if (sk_server_ask(server, (const char *const[]){"ACL", "LIST", NULL})) return false;
    for (size_t i = 0; i < server->reply->count; i++) {
        *out = sk_listed_user_read(arena, server->reply->items[i].text);
        if (!strcmp(out->name, name)) return true;
    }
    return false;
}

static void refuse(sk_server *server, const char *why)
{
    sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text(why));
}

static const char no_such_user[] = "there is no such user: see skein user list";

static int show(sk_server *server, const sk_arguments *arguments)
{
    if (sk_server_ask(server, (const char *const[]){"ACL", "LIST", NULL})) return 0;
    bool wants_json = sk_cli_value(arguments, "--json"), wants_one = arguments->count > 1;
    sk_arena arena = {0};
    json_t *users = json_array();
    for (size_t i = 0; i < server->reply->count; i++) {
        sk_listed_user user = sk_listed_user_read(&arena, server->reply->items[i].text);
        if (wants_one && strcmp(user.name, arguments->list[1]) != 0) continue;
        json_t *one = user_json(&user);
        if (!wants_json && !json_array_size(users)) printf("%-24s %-8s  RULES\n", "NAME", "PASSWORD");
        if (!wants_json)
            printf("%-24s %-8s  %s\n", sk_ask_text(one, "name"), sk_ask_text(one, "password"),
                   sk_words_quote(&user.rules));
        json_array_append_new(users, one);
    }
    if (!json_array_size(users)) refuse(server, no_such_user);
    else if (wants_json) sk_output_json(wants_one ? json_array_get(users, 0) : users);
    json_decref(users);
    sk_arena_deinit(&arena);
    return 0;
}

// ---- Changing ----

const char *sk_user_add_password(sk_server *server, const sk_arguments *arguments, sk_word_list *request)
{
    const char *path = sk_cli_value(arguments, "--password-file"), *problem = NULL;
    sk_buffer text = {0};
    uint8_t random[PASSWORD_BYTES];
    if (path && !strcmp(path, "-")) problem = sk_text_file_read_from(STDIN_FILENO, PASSWORD_FILE_MAX, &text);
    else if (path) problem = sk_text_file_read(path, PASSWORD_FILE_MAX, &text);
    else if (getrandom(random, sizeof random, 0) == sizeof random) sk_text_append_hex(&text, random, sizeof random);
    sk_slice password = sk_text_trim(sk_buffer_slice(&text));
    if (!problem && (!password.size || memchr(password.data, '\n', password.size))) problem = "it must have one line";
    if (problem) {
        char why[SK_SERVER_PROBLEM_MAX];
        (void)snprintf(why, sizeof why, "%s: %s", path ? path : "getrandom", problem);
        refuse(server, why);
    }
    sk_words_add(request, "resetpass");
    sk_words_add_joined(request, ">", password);
    sk_buffer_deinit(&text);
    return path ? NULL : sk_words_last(request) + 1;
}

static bool has_rule(const sk_word_list *request, const char *rules)
{
    enum { FIRST_RULE = 3 }; // behind ACL SETUSER NAME
    for (size_t i = FIRST_RULE; i < request->count; i++) {
        if (sk_text_is_among(sk_slice_text(request->list[i]), rules)) return true;
    }
    return false;
}

static bool ends_saved_login(const sk_arguments *arguments, const sk_word_list *request)
{
    const char *saved = sk_login_saved(arguments, "SKEIN_USER");
    return has_rule(request, "resetpass") && saved && sk_login_saved(arguments, "SKEIN_PASS") &&
           !strcmp(saved, arguments->list[1]);
}

// If the request ends a login of that user, its connections must end too.
static void add_disconnect(sk_server *server, const sk_listed_user *old, sk_word_list *request)
{
    bool ends =
        has_rule(request, "off reset") || ((old->has_password || old->is_open) && has_rule(request, "resetpass"));
    if (server->code || !ends) return;
    if (sk_server_has_level(server, SK_LEVEL_6)) sk_words_add(request, "disconnect");
    else if (!server->code && isatty(STDERR_FILENO))
        fputs("skein user: below level 6, open connections stay open until you remove the user\n", stderr);
}

static void send_change(sk_server *server, const sk_arguments *arguments, const sk_word_list *request,
                        const char *password)
{
    if (server->code) return;
    if (sk_words_call(server, request)) {
        if (password && server->in_doubt)
            fprintf(stderr, "skein user: if it was applied, the password is %s\n", password);
        return;
    }
    char said[TEXT_SIZE];
    if (strcmp(sk_terminal_copy(said, sizeof said, server->reply->text), "OK") != 0)
        fprintf(stderr, "skein user: %s\n", said);
    json_t *done =
        json_pack("{s:s, s:s?}", "name", sk_terminal_copy(said, sizeof said, sk_slice_text(arguments->list[1])),
                  "password", password);
    if (sk_cli_value(arguments, "--json")) sk_output_json(done);
    else if (password) puts(password);
    if (ends_saved_login(arguments, request))
        fputs("skein user: the saved login has the old password. Write the new one into ~/.config/skein/login or "
              "/etc/skein/login; on a machine of the site, `sudo skein-setup --finish` mends it too\n",
              stderr);
    json_decref(done);
}

bool sk_user_rules_give_login(const sk_arguments *arguments)
{
    for (int i = 2; i < arguments->count; i++) {
        const char *rule = arguments->list[i];
        if (*rule == '>' || *rule == '#' || !strcasecmp(rule, "nopass")) return true;
    }
    return false;
}

// Functions and SCRIPT FLUSH are left out, because they change what other users run. SCAN and RANDOMKEY
// are, because they tell the names of all keys. Many libraries do not connect without INFO. Without TS.INGEST its
// series cannot pass for the site's readings (site/series/node/rights.c).
static void add_program_rights(sk_word_list *request, const char *prefix)
{
    sk_buffer pattern = {0};
    for (; *prefix; prefix++) sk_buffer_printf(&pattern, "%s%c", strchr("?[\\", *prefix) ? "\\" : "", *prefix);
    sk_buffer_append_byte(&pattern, '*');
    sk_words_add_joined(request, "~", sk_buffer_slice(&pattern));
    sk_words_add_joined(request, "&", sk_buffer_slice(&pattern));
    sk_buffer_deinit(&pattern);
    sk_words_add_each(
        request,
        "+@read +@write +@connection +@transaction +@scripting +@lock -@dangerous -function -script|flush -scan "
        "-randomkey -ts.ingest +sort +sort_ro +info +spublish +ssubscribe +sunsubscribe "
        "+publish +subscribe +unsubscribe +psubscribe +punsubscribe +time +node|list +space|route +space|info");
}

// As in Redis, @connection has CLIENT PAUSE and CLIENT KILL, with which a viewer could stop the site.
static const char viewer_rights[] =
    "%R~* +@read +@connection -@admin +client|list +@status +mqtt|links topic-read=# topic-read=$skein/device/#";

static bool rules_say_on_or_off(const sk_arguments *arguments)
{
    for (int i = 2; i < arguments->count; i++) {
        if (!strcasecmp(arguments->list[i], "on") || !strcasecmp(arguments->list[i], "off")) return true;
    }
    return false;
}

// The change is made, and before it this login could list the users.
static void warn_of_own_demotion(sk_server *server, const sk_word_list *request)
{
    bool is_demoted = has_rule(request, "off") ||
                      (!has_rule(request, "disconnect") &&
                       sk_server_ask(server, (const char *const[]){"ACL", "LIST", NULL}) == SK_EXIT_NO_PERMISSION);
    server->code = 0;
    if (is_demoted)
        fputs("skein user: this was your own user, and it can no longer manage users. If no other administrator is "
              "left, docs/manual/users.md has the way back in\n",
              stderr);
}

const char *sk_user_add_problem(const sk_arguments *arguments)
{
    bool none = sk_cli_value(arguments, "--no-password"), from_file = sk_cli_value(arguments, "--password-file");
    if (none + from_file + sk_user_rules_give_login(arguments) > 1)
        return "give one of --password-file, --no-password and a password among the rules";
    const char *prefix = sk_cli_value(arguments, "--program");
    if (prefix && (!*prefix || strpbrk(prefix, "* \t\r\n")))
        return "--program takes the beginning of its keys, such as heating:, without * or blanks";
    return prefix && sk_cli_value(arguments, "--admin") ? "give one of --admin and --program" : NULL;
}

void sk_user_add_rights(const sk_arguments *arguments, sk_word_list *request)
{
    const char *prefix = sk_cli_value(arguments, "--program");
    sk_words_add_each(request, "on resetkeys resetchannels -@all clearselectors resettopics alldbs");
    if (prefix) add_program_rights(request, prefix);
    if (sk_cli_value(arguments, "--admin")) sk_words_add_each(request, "~* &* +@all");
    if (sk_cli_value(arguments, "--viewer")) sk_words_add_each(request, viewer_rights);
    sk_words_add_list(request, arguments->list + 2, (size_t)arguments->count - 2);
}

static int add(sk_server *server, const sk_arguments *arguments)
{
    const char *problem = sk_user_add_problem(arguments);
    if (problem) return sk_cli_usage(arguments->verb, "%s", problem);
    bool none = sk_cli_value(arguments, "--no-password"), from_file = sk_cli_value(arguments, "--password-file");
    sk_arena arena = {0};
    sk_listed_user old;
    bool exists = find(server, &arena, arguments->list[1], &old);
    if (exists && !sk_cli_value(arguments, "--replace"))
        refuse(server, "this user exists: --replace changes its rights, and `skein user password` its password");
    sk_word_list request = {.arena = &arena};
    sk_words_add_each(&request, "ACL SETUSER");
    sk_words_add(&request, arguments->list[1]);
    const char *password = NULL;
    bool has_login = none || sk_user_rules_give_login(arguments);
    if (has_login) sk_words_add(&request, "resetpass");
    else if (from_file) (void)sk_user_add_password(server, arguments, &request);
    sk_user_add_rights(arguments, &request);
    // It comes last, or a `reset` among the rules would end the password that is shown.
    if (!has_login && !from_file && (!exists || !old.has_password))
        password = sk_user_add_password(server, arguments, &request);
    if (exists) add_disconnect(server, &old, &request);
    bool changes_self = false, is_default = !strcmp(arguments->list[1], "default"); // which is meant to be switched off
    if (exists && !is_default && !server->code && !sk_cli_value(arguments, "--json")) {
        changes_self = is_own(server, arguments->list[1]);
        server->code = 0; // only a warning depends on it
    }
    send_change(server, arguments, &request, password);
    if (changes_self && !server->code) warn_of_own_demotion(server, &request);
    if (exists && !old.is_on && !server->code && !rules_say_on_or_off(arguments) && !sk_cli_value(arguments, "--json"))
        fputs("skein user: this user was switched off, and can now log in. To keep it off, repeat this with off\n",
              stderr);
    sk_arena_deinit(&arena);
    return 0;
}

static int change_password(sk_server *server, const sk_arguments *arguments)
{
    sk_arena arena = {0};
    sk_listed_user old = {0};
    if (!find(server, &arena, arguments->list[1], &old)) refuse(server, no_such_user);
    sk_word_list request = {.arena = &arena};
    sk_words_add_each(&request, "ACL SETUSER");
    sk_words_add(&request, arguments->list[1]);
    const char *password = sk_user_add_password(server, arguments, &request);
    add_disconnect(server, &old, &request);
    send_change(server, arguments, &request, password);
    sk_arena_deinit(&arena);
    return 0;
}

static int revoke_certificates(sk_server *server, const sk_arguments *arguments)
{
    sk_arena arena = {0};
    if (!find(server, &arena, arguments->list[1], &(sk_listed_user){0})) refuse(server, no_such_user);
    sk_word_list request = {.arena = &arena};
    sk_words_add_each(&request, "ACL SETUSER");
    sk_words_add(&request, arguments->list[1]);
    sk_words_add(&request, "resetcerts");
    send_change(server, arguments, &request, NULL);
    if (!server->code && !sk_cli_value(arguments, "--json")) puts("revoked the user's certificates");
    sk_arena_deinit(&arena);
    return 0;
}

// False also if we may not ask.
static bool may_run(sk_server *server, const char *name, const char *command, const char *subcommand)
{
    if (server->code) return false;
    if (!sk_server_ask(server, (const char *const[]){"ACL", "DRYRUN", name, command, subcommand, "x", "x", NULL}))
        return sk_slice_equal(server->reply->text, sk_slice_text("OK"));
    if (server->code != SK_EXIT_UNAVAILABLE) server->code = 0;
    return false;
}

static void name_stopped_rules(sk_server *server, const char *user)
{
    json_t *rules = json_array(), *rule;
    size_t index;
    (void)sk_listing_read(server, &(sk_rule_listing){"RULE", "name", sk_rule_json}, NULL, rules);
    json_array_foreach(rules, index, rule)
    {
        const char *its_user = json_string_value(json_object_get(rule, "user"));
        if (its_user && !strcmp(its_user, user))
            fprintf(stderr, "skein user: the rule %s stops working, until you change it or add it again\n",
                    sk_ask_text(rule, "name"));
    }
    json_decref(rules);
    server->code = 0; // the user is removed
}

// A shelf may cover a repair that goes on, so it outlasts whoever has set it.
static void name_silences(sk_server *server, const char *user)
{
    json_t *silences = json_array(), *silence;
    size_t index;
    (void)sk_silences_read(server, "shelf", NULL, silences);
    size_t shelves = json_array_size(silences);
    (void)sk_silences_read(server, "quiet", NULL, silences);
    json_array_foreach(silences, index, silence)
    {
        char rule[TEXT_SIZE], pattern[TEXT_SIZE];
        if (strcmp(sk_ask_text(silence, "user"), user) != 0) continue;
        fprintf(stderr, "skein user: its %s goes on silencing %s of the rule %s: see skein alarm %s\n",
                index < shelves ? "shelf" : "quiet time",
                sk_terminal_copy(pattern, sizeof pattern, sk_slice_text(sk_ask_text(silence, "pattern"))),
                sk_terminal_copy(rule, sizeof rule, sk_slice_text(sk_ask_text(silence, "rule"))),
                index < shelves ? "shelve" : "quiet");
    }
    json_decref(silences);
}

static void name_locked_out_devices(sk_server *server, const char *user)
{
    sk_arena arena = {0};
    const char *devices = sk_user_borrowers(server, user, &arena);
    bool is_profile = sk_text_begins(sk_slice_text(user), sk_slice_text(SK_PROFILE_PREFIX));
    if (devices)
        fprintf(stderr, "skein user: %s had the rights of %s, and cannot log in or be switched until you %s\n", devices,
                user,
                is_profile ? "say skein device set ID --profile NAME"
                           : "add it again, or say skein device set ID user NAME");
    sk_arena_deinit(&arena);
}

static int remove_user(sk_server *server, const sk_arguments *arguments)
{
    const char *name = arguments->list[1];
    if (is_own(server, name)) refuse(server, "you are logged in as this user: log in as another one to remove it");
    bool may_own_rules = may_run(server, name, "RULE", "CREATE") && !may_run(server, name, "ACL", "SETUSER");
    if (server->code || sk_server_ask(server, (const char *const[]){"ACL", "DELUSER", name, NULL})) return 0;
    if (!server->reply->integer) refuse(server, no_such_user);
    else puts(sk_cli_value(arguments, "--json") ? "{\"removed\": true}" : "removed the user");
    if (!server->code) name_locked_out_devices(server, name);
    if (!server->code) name_stopped_rules(server, name);
    if (!server->code) name_silences(server, name);
    if (!server->code && may_own_rules)
        fputs("skein user: any rules and links that it has made stop, until you add them again: see skein rule list\n",
              stderr);
    return 0;
}

static int run(const sk_arguments *arguments)
{
    static const sk_action actions[] = {{"add", 2, INT32_MAX, add},
                                        {"list", 1, 1, show},
                                        {"show", 2, 2, show},
                                        {"remove", 2, 2, remove_user},
                                        {"password", 2, 2, change_password},
                                        {"revoke", 2, 2, revoke_certificates},
                                        {0}};
    if (arguments->count > 1 && strcmp(arguments->list[0], "show") != 0 &&
        sk_text_begins(sk_slice_text(arguments->list[1]), sk_slice_text(SK_CONNECTOR_USER)))
        return sk_cli_usage(arguments->verb, "this is a connector's user, which `skein connector` adds and removes");
    return sk_action_run(arguments, actions,
                         "say add NAME, list, show NAME, remove NAME, password NAME or revoke NAME");
}

const sk_verb sk_verb_user = {
    .name = "user",
    .usage = "add NAME [--admin | --viewer | --program PREFIX] [RULE...] | list | show NAME | remove NAME | password "
             "NAME | revoke NAME",
    .summary = "adds, lists and removes the logins of people and programs",
    .help =
        "  skein user add anna --admin\n"
        "  skein user add grafana --viewer\n"
        "  skein user add heating --program heating: 'topic=heating/#'\n\n"
        "add and password make a password and print it, only this once. The rules are those of ACL SETUSER\n"
        "(docs/manual/users.md); a user without any may do nothing. Devices get theirs by `skein device add`.\n"
        "revoke ends the certificates that the user has got so far. A login that ends takes its connections with it.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run,
    .has_dashed_words = true,
};
