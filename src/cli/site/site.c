// skein site: a site's settings as a file of the `skein` lines that make them. `apply` compares the file with an export,
// line by line, and runs the lines that differ. It keeps no state, so it can be repeated after any failure.
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#include "base/level.h"
#include "kit/action.h"
#include "kit/shell_lines.h"
#include "cli/rule/show.h"
#include "cli/profile/profile.h"
#include "cli/site/init.h"
#include "cli/site/setting.h"
#include "cli/user/borrowers.h"
#include "cli/user/user.h"
#include "client/text_file.h"
#include "kit/ask.h"
#include "kit/consent.h"
#include "kit/genesis.h"
#include "kit/optional.h"
#include "kit/output.h"
#include "kit/selection.h"
#include "kit/terminal.h"

enum { FILE_SIZE_MAX = 16 << 20, SETTINGS_MAX = 4096 };

// A file with this line speaks for every kind of setting. It is a comment, so that earlier releases can read the file.
#define FORMAT_MARK "# format 2"
// A file with the first of these lines is whole only with the second. People add lines behind that.
#define START_MARK "# start of the export"
#define END_MARK   "# end of the export"
// No line can make a setting for another user. So a comment behind it names the user, and `apply` does not run it.
#define USER_MARK "# with the rights of the user "

static const sk_flag flags[] = {
    SK_FLAGS_SERVER,
    {"--dry-run", NULL, NULL, "apply: only show the differences, and how much they would delete"},
    SK_FLAG_YES,
    {"--prune", NULL, NULL, "apply: also remove what the file does not have"},
    {"--reload", NULL, NULL, "apply: define the file's connectors anew, so that they read their files again"},
    {SK_REVIVE_LOGINS, NULL, NULL, "apply: also set passwords that have ended"},
    {"--json", NULL, NULL, "print JSON"},
};

static sk_site_setting *setting_at(const sk_ring *settings, size_t index)
{
    return sk_ring_at(settings, index);
}

static sk_site_setting *find(const sk_ring *settings, const sk_site_setting *like)
{
    for (size_t i = 0; i < settings->count; i++) {
        sk_site_setting *one = setting_at(settings, i);
        if (one->kind == like->kind && !strcmp(one->key, like->key)) return one;
    }
    return NULL;
}

static bool is_default(const sk_site_setting *setting)
{
    return (setting->kind == SK_SETTING_SPACE || setting->kind == SK_SETTING_USER) && !strcmp(setting->key, "default");
}

// The default user comes last, since switching it off ends a login without a password.
static int in_order(const void *a, const void *b)
{
    const sk_site_setting *one = a, *other = b;
    if (one->kind != other->kind) return one->kind < other->kind ? -1 : 1;
    if (is_default(one) != is_default(other)) return is_default(one) == (one->kind == SK_SETTING_USER) ? 1 : -1;
    return strcmp(one->key, other->key);
}

static void sort(sk_ring *settings)
{
    if (settings->count) qsort(setting_at(settings, 0), settings->count, sizeof(sk_site_setting), in_order);
}

// Appends those of one kind, or of all with SK_SETTING_KINDS. As sk_site_export.
static bool read_site(sk_server *server, enum sk_site_kind only, sk_arena *arena, sk_ring *out)
{
    bool is_whole = true;
    sk_ring lines;
    sk_ring_init(&lines, sizeof(sk_site_line));
    for (enum sk_site_kind kind = 0; kind < SK_SETTING_KINDS; kind++) {
        if (only == kind || only == SK_SETTING_KINDS) is_whole &= sk_site_export(server, kind, arena, &lines);
    }
    for (size_t i = 0; i < lines.count && !server->code; i++) {
        sk_site_line *line = sk_ring_at(&lines, i);
        sk_site_setting *setting = sk_ring_push(out);
        const char *problem = sk_setting_read(setting, &line->words);
        setting->user = line->user;
        if (!problem) continue;
        char why[SK_SERVER_PROBLEM_MAX];
        (void)snprintf(why, sizeof why, "no line can say `%.200s`: %s", sk_words_quote(&line->words), problem);
        sk_server_fail(server, SK_EXIT_FAILED, sk_slice_text(why));
    }
    if (server->code) sk_ring_pop_back(out, out->count);
    sort(out);
    sk_ring_deinit(&lines);
    return is_whole;
}

static json_t *line_json(const sk_site_setting *setting)
{
    return setting ? json_sprintf("skein %s", setting->text) : json_null();
}

// ---- export ----

static int export(sk_server *server, const sk_arguments *arguments)
{
    bool wants_json = sk_cli_value(arguments, "--json");
    sk_arena arena = {0};
    sk_ring settings;
    sk_ring_init(&settings, sizeof(sk_site_setting));
    bool is_whole = read_site(server, SK_SETTING_KINDS, &arena, &settings);
    json_t *all = json_array();
    if (!server->code && !wants_json)
        puts("# The settings of a Skein site, without secrets. To make a site like this: skein site apply FILE");
    if (!server->code && !wants_json) puts(START_MARK);
    if (!server->code && !wants_json && is_whole) puts(FORMAT_MARK);
    for (size_t i = 0; i < settings.count; i++) {
        sk_site_setting *one = setting_at(&settings, i);
        if (one->kind == SK_SETTING_SPACE) {
            sk_genesis_withdraw(server, &one->line);
            one->text = sk_words_quote(&one->line);
        }
        if (!wants_json)
            printf("%sskein %s%s%s\n", !i || one[-1].kind != one->kind ? "\n" : "", one->text,
                   one->user ? "  " USER_MARK : "", one->user ? one->user : "");
        json_array_append_new(all, json_pack("{s:s, s:s, s:o, s:s*}", "kind", sk_setting_kind_name(one->kind), "name",
                                             one->key, "line", line_json(one), "user", one->user));
    }
    if (!server->code && !wants_json) puts("\n" END_MARK);
    if (!server->code && wants_json) sk_output_json(all);
    sk_server_check_io(server, !fflush(stdout) && !ferror(stdout));
    json_decref(all);
    sk_ring_deinit(&settings);
    sk_arena_deinit(&arena);
    return 0;
}

// ---- apply ----

// Why a setting stays that the file does not have.
enum stay { STAY_NOT, STAY_UNPRUNED, STAY_UNMARKED, STAY_OWN_USER, STAY_PROFILE, STAY_REASONS };

static const char *const stay_texts[STAY_REASONS] = {
    [STAY_UNMARKED] =
        ("A file without the line `" FORMAT_MARK "` never removes the last quiet time, service or discovery. "
         "Add that line, and say --prune."),
    [STAY_UNPRUNED] = "The lines with ? are not in the file. They stay, unless you say --prune.",
    [STAY_OWN_USER] = "The user with ? is not in the file. It stays, since you are logged in with it.",
    [STAY_PROFILE] = "A profile's user stays even with --prune, since devices log in with its rights.",
};

typedef struct application {
    sk_server *server;
    const sk_arguments *arguments;
    const char *path, *own_user;
    bool is_dry, wants_json, has_mark;
    sk_arena arena;
    sk_ring wanted, present; // of sk_site_setting
    sk_user_table users;     // read when a line first needs them
    json_t *changes;
    size_t changed;
    bool kept[STAY_REASONS];
} application;

static int refuse(const application *job, size_t number, const char *problem)
{
    if (number) fprintf(stderr, "skein site: %s, line %zu: %s\n", job->path, number, problem);
    else fprintf(stderr, "skein site: %s: %s\n", job->path, problem);
    return SK_EXIT_FAILED;
}

static const char *marked_user(sk_arena *arena, sk_slice comment)
{
    sk_slice name;
    if (!sk_text_take(&comment, USER_MARK) || !sk_text_next_word(&comment, &name)) return NULL;
    return sk_terminal_copy(sk_arena_take(arena, name.size + 1), name.size + 1, name);
}

static const char *take_line(application *job, sk_word_list line, size_t number, sk_slice comment)
{
    if (strcmp(line.list[0], "skein") != 0) return "each line begins with skein, or with # for a comment";
    if (job->wanted.count == SETTINGS_MAX) return "the file has too many lines";
    line.list++;
    line.count--;
    sk_site_setting setting;
    const char *problem = sk_setting_read(&setting, &line);
    if (problem) return problem;
    if (find(&job->wanted, &setting)) return "an earlier line defines the same thing";
    setting.number = number;
    setting.user = marked_user(&job->arena, comment);
    *(sk_site_setting *)sk_ring_push(&job->wanted) = setting;
    return NULL;
}

static bool has_line(const sk_buffer *file, const char *wanted)
{
    for (sk_slice text = sk_buffer_slice(file), line; sk_text_next_line(&text, &line, &(size_t){0});) {
        if (sk_slice_equal(line, sk_slice_text(wanted))) return true;
    }
    return false;
}

// People also cut an export on purpose, between two lines. That does harm only with --prune.
static int check_end(const application *job, const sk_buffer *file)
{
    if (!has_line(file, START_MARK) || has_line(file, END_MARK)) return 0;
    sk_slice text = sk_buffer_slice(file);
    bool is_joined = memmem(text.data, text.size, END_MARK, strlen(END_MARK)); // with a line that it would hide
    bool ends_line = sk_text_has_suffix(text, "\n") && !sk_text_has_suffix(text, "\\\n");
    int code =
        refuse(job, 0, "this export is cut short, since it lacks the line `" END_MARK "`. If it is whole, add that");
    return ends_line && !is_joined && !sk_cli_value(job->arguments, "--prune") ? 0 : code;
}

// Names every bad line.
static int read_file(application *job)
{
    sk_buffer text = {0};
    const char *problem = strcmp(job->path, "-") != 0 ? sk_text_file_read(job->path, FILE_SIZE_MAX, &text)
                                                      : sk_text_file_read_from(STDIN_FILENO, FILE_SIZE_MAX, &text);
    int code = problem ? refuse(job, 0, problem) : check_end(job, &text);
    job->has_mark = has_line(&text, FORMAT_MARK);
    sk_shell_lines lines = {.rest = sk_buffer_slice(&text)};
    for (sk_word_list line; line = (sk_word_list){.arena = &job->arena}, sk_shell_lines_next(&lines, &line);) {
        problem = take_line(job, line, lines.number, lines.comment);
        if (problem) code = refuse(job, lines.number, problem);
        if (!code && !lines.rest.size && !lines.comment.size && text.data[text.size - 1] != '\n')
            fprintf(stderr,
                    "skein site: %s, line %zu has no line break: if the file was cut there, the line is not whole\n",
                    job->path, lines.number);
    }
    if (lines.problem) code = refuse(job, lines.number, lines.problem);
    if (!code && !job->wanted.count) code = refuse(job, 0, "it has no settings"); // such as after a failed export
    sk_buffer_deinit(&text);
    sort(&job->wanted);
    return code;
}

static void report(application *job, const char *change, const sk_site_setting *before, const sk_site_setting *after,
                   sk_slice password)
{
    const sk_site_setting *either = after ? after : before;
    bool is_kept = !strcmp(change, "keep");
    job->changed += !is_kept;
    json_t *one = json_pack("{s:s, s:s, s:s, s:o, s:o}", "change", change, "kind", sk_setting_kind_name(either->kind),
                            "name", either->key, "before", line_json(before), "after", line_json(after));
    if (password.size) json_object_set_new(one, "password", json_stringn((const char *)password.data, password.size));
    json_array_append_new(job->changes, one);
    if (job->wants_json) return;
    bool looks_same = before && after && !strcmp(before->text, after->text);
    if (before && !looks_same) printf("%c skein %s\n", is_kept ? '?' : '-', before->text);
    if (after) printf("+ skein %s\n", after->text);
    if (looks_same && after->kind == SK_SETTING_CONNECTOR)
        puts("  defined anew, since the site does not show whether its secrets and files differ");
    if (password.size)
        printf("  the password of %s, shown only now: %.*s\n", either->key, (int)password.size,
               (const char *)password.data);
    (void)fflush(stdout);
}

// A space takes its new memory-max through its own log, a moment after SPACE ALTER has answered.
static void read_back(sk_server *server, const sk_site_setting *wanted, sk_arena *arena, sk_ring *out)
{
    enum { LOOKS_MAX = 100, PAUSE_MS = 100 };
    for (int looks = 1;; looks++) {
        read_site(server, wanted->kind, arena, out);
        if (looks == LOOKS_MAX || !sk_setting_lacks_limit(find(out, wanted), wanted)) return;
        sk_ring_pop_back(out, out->count);
        sk_client_sleep(PAUSE_MS * SK_MS);
    }
}

// For a line that has not been run by `skein rule add`, which warns by itself.
static void warn_of_rule(const application *job, const sk_site_setting *wanted)
{
    if (wanted->kind != SK_SETTING_RULE || job->wants_json) return;
    json_t *rule = sk_rule_read_with_remarks(job->server, wanted->name.list[0]);
    sk_rule_warn_of_remarks(rule, wanted->name.list[0]);
    json_decref(rule);
    job->server->code = 0;
}

static const char line_has_failed[] = "this line has failed. Mend it and apply the file again";

static sk_site_user plan_user(application *job, const sk_site_setting *wanted)
{
    if (!job->users.count) {
        sk_user_table_init(&job->users);
        sk_declared_read_users(job->server, &job->users);
    }
    if (job->server->code) return (sk_site_user){0};
    sk_site_user user =
        sk_setting_plan_user(job->server, &job->users, wanted, sk_cli_value(job->arguments, SK_REVIVE_LOGINS));
    if (user.login.has_ended)
        fprintf(stderr, "skein site: %s, line %zu: this password of %s has ended, and stays ended (%s sets it again)\n",
                job->path, wanted->number, wanted->key, SK_REVIVE_LOGINS);
    return user;
}

// What a line has changed is read back from the site, since a line that people wrote may only be spelled in another way.
static int make(application *job, const sk_site_setting *wanted)
{
    const sk_site_setting *before = find(&job->present, wanted), *after = wanted;
    bool reloads = wanted->kind == SK_SETTING_CONNECTOR && sk_cli_value(job->arguments, "--reload") &&
                   !strstr(wanted->text, "/***");
    if (sk_setting_is_met(before, wanted) && !reloads) {
        warn_of_rule(job, wanted);
        return 0;
    }
    sk_site_user user = wanted->kind == SK_SETTING_USER ? plan_user(job, wanted) : (sk_site_user){0};
    // A dry run may come before the file of a password does.
    if (job->server->code && !job->is_dry) {
        int code = sk_server_complain(job->server);
        job->server->code = 0;
        (void)refuse(job, wanted->number, line_has_failed);
        return code;
    }
    if (user.is_met) return 0;
    sk_site_setting amended = *wanted;
    if (user.line.count) amended.line = user.line;
    sk_buffer password = {0};
    sk_arena arena = {0};
    sk_ring now;
    sk_ring_init(&now, sizeof(sk_site_setting));
    int code = job->is_dry ? 0 : sk_setting_make(job->arguments, before, &amended, &password);
    if (code) (void)refuse(job, wanted->number, line_has_failed);
    if (!code && !job->is_dry) read_back(job->server, wanted, &arena, &now);
    job->server->code = 0; // the line may have ended our login
    if (!code && !job->is_dry && !strcmp(wanted->line.list[0], "call")) warn_of_rule(job, wanted);
    if (find(&now, wanted)) after = find(&now, wanted);
    bool is_same = before && !strcmp(before->text, after->text) && !password.size && !user.login.replaces_password;
    if (!code && (!is_same || wanted->kind == SK_SETTING_CONNECTOR))
        report(job, before ? "change" : "add", before, after, sk_buffer_slice(&password));
    if (!code && before && before->user && strcmp(before->user, job->own_user) != 0)
        fprintf(stderr, "skein site: %s, line %zu: with this line the %s %s no longer has the rights of the user %s\n",
                job->path, wanted->number, sk_setting_kind_name(wanted->kind), wanted->key, before->user);
    if (!code && user.login.replaces_password && !job->wants_json) puts("  with the password that its line gives");
    sk_ring_deinit(&now);
    sk_arena_deinit(&arena);
    sk_buffer_deinit(&password);
    return code;
}

// The files of earlier releases have no lines for discovery, services or quiet times, and must not turn those off.
static bool is_outside_file(const application *job, const sk_site_setting *present)
{
    if (job->has_mark) return false;
    if (present->kind != SK_SETTING_DISCOVERY && present->kind != SK_SETTING_SERVICE &&
        present->kind != SK_SETTING_QUIET)
        return false;
    for (size_t i = 0; i < job->wanted.count; i++) {
        if (setting_at(&job->wanted, i)->kind == present->kind) return false;
    }
    return true;
}

// `skein device` makes it by itself. An invitation or a device in the trash may need it too, and neither shows its user.
static bool is_profile_user(const sk_site_setting *user)
{
    return sk_text_begins(sk_slice_text(user->name.list[0]), sk_slice_text(SK_PROFILE_PREFIX)) &&
           !strcmp(user->line.list[user->line.count - 1], "--no-password");
}

static enum stay why_stay(const application *job, const sk_site_setting *present)
{
    bool is_user = present->kind == SK_SETTING_USER;
    if (is_outside_file(job, present)) return STAY_UNMARKED;
    if (is_user && is_profile_user(present)) return STAY_PROFILE;
    if (!sk_cli_value(job->arguments, "--prune")) return STAY_UNPRUNED;
    return is_user && !strcmp(job->own_user, present->name.list[0]) ? STAY_OWN_USER : STAY_NOT;
}

// For a dry run. In a real one, `user remove` names them.
static void warn_of_borrowers(application *job, const sk_site_setting *user)
{
    const char *devices = sk_user_borrowers(job->server, user->name.list[0], &job->arena);
    if (devices) fprintf(stderr, "skein site: %s could not log in without the user %s\n", devices, user->key);
}

static bool goes_with_its_rule(const application *job, const sk_site_setting *present)
{
    if (present->kind != SK_SETTING_QUIET || !sk_cli_value(job->arguments, "--prune")) return false;
    sk_word_list name = present->name;
    name.count = 1;
    sk_site_setting rule = {.kind = SK_SETTING_RULE, .key = sk_words_quote(&name)};
    return find(&job->present, &rule) && !find(&job->wanted, &rule);
}

// Backwards, so that nothing is removed before what uses it. A connector may have made a rule, so it looks again.
static int prune(application *job)
{
    sk_ring now;
    sk_ring_init(&now, sizeof(sk_site_setting));
    read_site(job->server, SK_SETTING_KINDS, &job->arena, &now);
    int code = job->server->code;
    for (size_t i = now.count; i-- > 0 && !code;) {
        const sk_site_setting *one = setting_at(&now, i);
        if (find(&job->wanted, one) || is_default(one)) continue;
        enum stay stays = why_stay(job, one);
        // For a script, the file of an earlier release has no differences as long as it had none in that release.
        if (stays == STAY_UNMARKED && (job->wants_json || goes_with_its_rule(job, one))) continue;
        job->kept[stays] = true;
        if (!stays && job->is_dry && one->kind == SK_SETTING_USER) warn_of_borrowers(job, one);
        if (!stays && !job->is_dry) code = sk_setting_remove(job->arguments, one);
        if (code) fprintf(stderr, "skein site: cannot remove the %s %s\n", sk_setting_kind_name(one->kind), one->key);
        else report(job, stays ? "keep" : "remove", one, NULL, (sk_slice){0});
    }
    sk_ring_deinit(&now);
    return code;
}

// 0: with the others. The users whose change can take away our own rights come after all else.
static int turn_of(const application *job, const sk_site_setting *setting)
{
    // A selector's patterns are not in the file, so pruning must not come after it.
    if (setting->kind == SK_SETTING_DESCRIPTION) return sk_is_open_selector(setting->name.list[0]);
    if (setting->kind != SK_SETTING_USER) return 0;
    return !strcmp(setting->name.list[0], job->own_user) ? 2 : is_default(setting);
}

// One question for the whole file, before any change. A script is told by each line's verb as it runs.
static bool consents(const application *job)
{
    if (!job->is_dry && !sk_consent_is_needed(job->arguments)) return true;
    bool deletes = false, changes_memory = false;
    sk_buffer said = {0};
    for (size_t i = 0; i < job->wanted.count; i++) {
        const sk_site_setting *one = setting_at(&job->wanted, i);
        if (!sk_setting_would_delete(job->arguments, find(&job->present, one), one, &said, &changes_memory)) continue;
        fprintf(stderr, "skein site: %s, line %zu: %.*s\n", job->path, one->number, (int)said.size,
                (const char *)said.data);
        deletes = true;
    }
    sk_buffer_deinit(&said);
    if (!deletes || job->is_dry) return true;
    bool can_undo = !changes_memory && sk_server_has_level(job->server, SK_LEVEL_5);
    return can_undo || sk_consent_ask(job->arguments);
}

// Another user has chosen the line's words, and they would act with the rights of whoever runs it.
static int check_user(const application *job, const sk_site_setting *wanted)
{
    if (!wanted->user || sk_setting_is_met(find(&job->present, wanted), wanted)) return 0;
    // One's own line gains nothing, unless that name has all rights here, as the default user of a new site has.
    if (!strcmp(wanted->user, job->own_user)) {
        if (sk_server_ask(job->server, (const char *const[]){"ACL", "LIST", NULL})) return job->server->code;
        if (!sk_site_user_has_all_rights(job->server->reply, sk_slice_text(wanted->user))) return 0;
    }
    if (!strcmp(wanted->user, "?")) {
        int code = refuse(job, wanted->number,
                          "the site could not say which user has made this, and a line runs with your rights. Delete "
                          "its comment if you know the line as yours, or else delete the line");
        // After an upgrade the owner's own idle rules are like this, and their scripts must go on working.
        return wanted->kind == SK_SETTING_RULE ? 0 : code;
    }
    char why[SK_SERVER_PROBLEM_MAX];
    (void)snprintf(why, sizeof why,
                   "the user %.64s has made this %s, and it would get your rights. Delete the line and have that user "
                   "make it, or delete its comment to take it over",
                   wanted->user, sk_setting_kind_name(wanted->kind));
    return refuse(job, wanted->number, why);
}

static int change_site(application *job)
{
    int code = 0;
    read_site(job->server, SK_SETTING_KINDS, &job->arena, &job->present);
    job->own_user = sk_user_own_name(job->server, &job->arena);
    if (job->server->code) return job->server->code;
    for (size_t i = 0; i < job->wanted.count; i++) {
        const sk_site_setting *one = setting_at(&job->wanted, i);
        const char *problem = sk_setting_obstacle(find(&job->present, one), one);
        if (problem) code = refuse(job, one->number, problem);
        if (check_user(job, one)) code = SK_EXIT_FAILED;
    }
    if (!code && !consents(job)) return SK_EXIT_FAILED;
    for (int turn = 0; turn <= 2 && !code; turn++) {
        for (size_t i = 0; i < job->wanted.count && !code; i++) {
            if (turn_of(job, setting_at(&job->wanted, i)) == turn) code = make(job, setting_at(&job->wanted, i));
        }
        if (!turn && !code) code = prune(job);
    }
    return code;
}

static void print_summary(const application *job)
{
    if (!job->changed) puts("Nothing to change.");
    else
        printf("%zu change%s %s.\n", job->changed, job->changed > 1 ? "s" : "", job->is_dry ? "would be made" : "made");
    for (enum stay why = STAY_NOT + 1; why < STAY_REASONS; why++) {
        if (job->kept[why]) puts(stay_texts[why]);
    }
}

static int apply(sk_server *server, const sk_arguments *arguments)
{
    application job = {.server = server,
                       .arguments = arguments,
                       .path = arguments->list[1],
                       .is_dry = sk_cli_value(arguments, "--dry-run"),
                       .wants_json = sk_cli_value(arguments, "--json"),
                       .changes = json_array()};
    sk_ring_init(&job.wanted, sizeof(sk_site_setting));
    sk_ring_init(&job.present, sizeof(sk_site_setting));
    int code = read_file(&job);
    if (!code) code = change_site(&job);
    if (job.wants_json && (!code || job.changed)) sk_output_json(job.changes);
    else if (!code) print_summary(&job);
    json_decref(job.changes);
    sk_user_table_deinit(&job.users);
    sk_ring_deinit(&job.wanted);
    sk_ring_deinit(&job.present);
    sk_arena_deinit(&job.arena);
    return code;
}

static int run(const sk_arguments *arguments)
{
    static const sk_action actions[] = {
        {"export", 1, 1, export}, {"apply", 2, 2, apply}, {"init", 1, 1, sk_site_init}, {0}};
    return sk_action_run(arguments, actions, "say export, which prints to standard output, or apply FILE");
}

const sk_verb sk_verb_site = {
    .name = "site",
    .usage = "export | apply FILE [--dry-run] [--prune] | init",
    .summary = "writes the site's settings to one file, or makes the site as such a file says",
    .help = "  skein site export > site.txt\n"
            "  skein site apply site.txt --dry-run\n"
            "  skein site apply site.txt\n\n"
            "The file has the skein lines that make the spaces, functions, descriptions, links, downsampling, rules,\n"
            "quiet times, connectors, boards, users and services.\n"
            "It has no passwords, and only names the files of connectors. apply shows and makes the differences,\n"
            "and can be repeated. It prints the password of each new user. See docs/manual/site-file.md.\n"
            "init gives a bare cluster the link, discovery and rules that skein-setup gives a new site.\n",
    .flags = flags,
    .flag_count = sizeof flags / sizeof *flags,
    .run = run,
};
