#include "cli/setup/setup.h"

#include <limits.h>
#include <pwd.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/setup/settings.h"
#include "cli/setup/steps.h"
#include "tools/playground/playground.h"

static const sk_flag flags[] = {
#define OPTION(group, field, flag, value, help) {flag, NULL, value, help},
#include "cli/setup/options.def"
#undef OPTION
    {"--units", NULL, "PROGRAM", "what starts and stops the node and its connectors (default: skein-setup)"},
};
enum { FLAG_COUNT = sizeof flags / sizeof *flags, UNITS_FLAG = FLAG_COUNT - 1 };

typedef void step_function(sk_setup_job *job);
static step_function *const steps[SK_SETUP_STEPS] = {
    [SK_SETUP_CHECK] = sk_setup_check,
    [SK_SETUP_UPGRADE] = sk_setup_upgrade,
    [SK_SETUP_AFTER_RESTART] = sk_setup_after_restart,
    [SK_SETUP_AGENT] = sk_setup_agent,
    [SK_SETUP_RECOVER] = sk_setup_recover,
    [SK_SETUP_RESUME_RECOVERY] = sk_setup_resume_recovery,
    [SK_SETUP_MAKE_NODE] = sk_setup_make_node,
    [SK_SETUP_CONFIGURE_NODE] = sk_setup_configure_node,
    [SK_SETUP_CHANGE_NODE] = sk_setup_change_node,
    [SK_SETUP_START] = sk_setup_start,
    [SK_SETUP_FOUND_SITE] = sk_setup_found_site,
    [SK_SETUP_FINISH] = sk_setup_finish,
};

// Only the machine's own settings and login count, whatever the caller has in the environment or in a home folder.
static void clean_environment(sk_arena *arena)
{
    sk_word_list names = {.arena = arena};
    for (char **one = environ; *one; one++) {
        if (!strncmp(*one, "SKEIN_", strlen("SKEIN_")))
            sk_words_add_slice(&names, sk_slice_make(*one, strcspn(*one, "=")));
    }
    for (size_t i = 0; i < names.count; i++) unsetenv(names.list[i]);
    setenv("XDG_CONFIG_HOME", "/etc", 1);
}

static const char *find_program(sk_setup_job *job, const char *name)
{
    char path[PATH_MAX];
    return sk_find_program(name, path, sizeof path) ? name : sk_setup_keep(job->arena, sk_slice_text(path));
}

static void find_node_user(sk_setup_job *job)
{
    if (geteuid()) return;
    const struct passwd *user = getpwnam(SK_SETUP_USER);
    if (!user) {
        sk_setup_fail(job, "there is no user " SK_SETUP_USER);
        return;
    }
    job->switches_user = user->pw_uid != 0;
    job->node_user = user->pw_uid;
    job->node_group = user->pw_gid;
}

static sk_setup_facts read_facts(sk_setup_job *job)
{
    sk_setup_facts facts = {.dir = job->dir};
    facts.is_node = sk_setup_has(job, "identity");
    facts.has_certificate = sk_setup_has(job, "tls/node.crt");
    facts.is_restoring = sk_setup_has(job, "restoring");
    facts.is_recovering = *sk_setup_read_data(job, facts.is_restoring ? "restoring" : "recovered");
    facts.made_by = sk_setup_noted(job, "made-by");
    facts.unfinished = sk_setup_noted(job, "unfinished");
    facts.unconfigured = sk_setup_noted(job, "unconfigured");
    return facts;
}

static void heed(sk_setup_job *job, sk_setup_refusal refusal)
{
    if (!refusal.code || job->has_failed) return;
    if (refusal.code == SK_EXIT_USAGE) {
        sk_setup_print_help(stderr);
        fputs("\n", stderr);
    }
    sk_setup_fail(job, "%s", refusal.why);
    job->exit_code = refusal.code;
}

static void set_up(sk_setup_job *job)
{
    clean_environment(job->arena);
    sk_setup_units_must(job, "check");
    find_node_user(job);
    job->skein = find_program(job, "skein");
    job->skeind = find_program(job, "skeind");
    sk_setup_load_settings(job);
    if (job->has_failed) return;
    sk_setup_facts facts = read_facts(job);
    job->plan = sk_setup_plan_make(&job->asked, &facts, job->arena);
    heed(job, job->plan.refusal);
    for (size_t i = 0; i < SK_SETUP_STEPS && !job->has_failed; i++) {
        if (job->plan.steps[i]) steps[i](job);
    }
}

// skein-setup passes its whole command line behind "--". Flags that come the usual way are put back among those words.
static sk_word_list command_line(const sk_arguments *arguments, sk_arena *arena)
{
    sk_word_list words = {.arena = arena};
    sk_words_add_list(&words, arguments->list, (size_t)arguments->count);
    for (size_t i = 0; i < UNITS_FLAG; i++) {
        if (arguments->values[i]) sk_words_add(&words, flags[i].name);
        if (arguments->values[i] && flags[i].value) sk_words_add(&words, arguments->values[i]);
    }
    return words;
}

static int run(const sk_arguments *arguments)
{
    for (int i = 0; i < arguments->count; i++) {
        if (strcmp(arguments->list[i], "--help") != 0 && strcmp(arguments->list[0], "-h") != 0) continue;
        sk_setup_print_help(stdout);
        return SK_EXIT_OK;
    }
    sk_arena arena = {0};
    const char *units = arguments->values[UNITS_FLAG];
    sk_setup_job job = {.arena = &arena, .units = units ? units : "skein-setup"};
    sk_word_list words = command_line(arguments, &arena);
    heed(&job, sk_setup_request_read(&job.asked, words.count, words.list, &arena));
    if (!job.has_failed) set_up(&job);
    sk_arena_deinit(&arena);
    return job.has_failed && !job.exit_code ? SK_EXIT_FAILED : job.exit_code;
}

const sk_verb sk_verb_setup = {
    .name = "setup",
    .usage = "[ADDRESS] [flags]",
    .summary = "makes this machine a node of a site, with TLS and users",
    .help = "The same as skein-setup. It founds a site, joins one, or brings one back, and starts the services.\n"
            "ADDRESS is the IP address or name at which other machines reach this one. It writes to /etc/skein and to\n"
            "the data directory. If it is interrupted, run the same line again.\n"
            "Without systemd, give a PROGRAM that takes --units and one of check, start, stop, restart, reload and "
            "agent.\n",
    .flags = flags,
    .flag_count = FLAG_COUNT,
    .run = run,
};
