#include "daemon/options.h"

#include <ctype.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

#include "client/text_file.h"
#include "daemon/config_line.h"

enum { FILE_SIZE_MAX = 1 << 20, VARIABLE_MAX = 64 };

// ---- The file ----

static void unknown_key(const char *where, const char *key, char *problem, size_t size)
{
    const char *nearest = sk_settings_nearest(key);
    if (nearest) {
        snprintf(problem, size, "%s: '%.60s' is not a setting (did you mean '%s'?)", where, key, nearest);
    } else {
        snprintf(problem, size, "%s: '%.60s' is not a setting ('skeind --help' lists them)", where, key);
    }
}

// What the line seems to say and does not, or NULL.
static const char *trap_in(const sk_config_line *line)
{
    bool lost = !line->written.size && line->comment.size > 1 && !isspace(line->comment.data[1]);
    if (lost && !strcmp(line->key, "requirepass")) return "# and ; begin a comment: put a password like this in quotes";
    if (strcmp(line->key, "dir") != 0 || line->written.size == line->value.size) return NULL;
    char literal[SK_SETTING_VALUE_MAX];
    snprintf(literal, sizeof literal, "%.*s", (int)line->written.size, (const char *)line->written.data);
    if (access(literal, F_OK) != 0) return NULL;
    return "an earlier version kept the data in a directory with these quotes in its name: move it to the name without";
}

static void set_from_file(sk_settings *settings, const sk_config_line *line, const char *where, int number,
                          char *problem, size_t problem_size)
{
    const sk_setting *row = sk_settings_find(line->key);
    if (!row) {
        unknown_key(where, line->key, problem, problem_size);
        return;
    }
    size_t count, index = (size_t)(row - sk_settings_rows(&count));
    char wrong[SK_PROBLEM_MAX];
    const char *trap = trap_in(line);
    if (settings->origins[index] == SK_ORIGIN_FILE) {
        snprintf(problem, problem_size, "%s: %s: is already set in line %d (remove one of the two)", where, line->key,
                 settings->lines[index]);
    } else if (trap || sk_settings_set(settings, row, (const char *)line->value.data, wrong, sizeof wrong)) {
        snprintf(problem, problem_size, "%s: %s: %s", where, line->key, trap ? trap : wrong);
    } else {
        settings->origins[index] = SK_ORIGIN_FILE;
        settings->lines[index] = number;
    }
}

static int load_file(const char *path, sk_settings *settings, char *problem, size_t problem_size)
{
    sk_buffer text = {0};
    sk_config_line line = {0};
    const char *wrong = sk_text_file_read(path, FILE_SIZE_MAX, &text);
    if (!wrong && sk_config_is_of_redis(sk_buffer_slice(&text)))
        wrong = "this is a redis.conf, which skeind does not read: write 'key = value' with the settings of 'skeind "
                "--help' "
                "(port, bind, dir, requirepass and aclfile have the same names)";
    if (wrong) snprintf(problem, problem_size, "--config %s: %s", path, wrong);
    size_t number = 0;
    for (sk_slice rest = sk_buffer_slice(&text), one; !*problem && sk_text_next_line(&rest, &one, &number);) {
        char where[SK_PROBLEM_MAX];
        snprintf(where, sizeof where, "%s:%zu", path, number);
        if ((wrong = sk_config_line_read(&line, one))) snprintf(problem, problem_size, "%s: %s", where, wrong);
        else if (*line.key) set_from_file(settings, &line, where, (int)number, problem, problem_size);
    }
    sk_buffer_deinit(&line.value);
    sk_buffer_deinit(&text);
    return *problem ? SK_EXIT_CONFIG : 0;
}

int sk_options_read_file(const char *path, sk_settings *out, char *problem, size_t problem_size)
{
    *problem = 0;
    sk_settings_default(out);
    struct stat status;
    if (path && !stat(path, &status) && !S_ISREG(status.st_mode)) { // a pipe would block, or be empty
        snprintf(problem, problem_size, "--config %s: is not a file that can be read again", path);
        return SK_EXIT_CONFIG;
    }
    return path ? load_file(path, out, problem, problem_size) : 0;
}

// ---- The environment ----

static void variable_name(const sk_setting *row, char out[VARIABLE_MAX])
{
    snprintf(out, VARIABLE_MAX, "SKEIN_%s", row->name);
    for (char *at = out; *at; at++) *at = *at == '-' ? '_' : (char)toupper((unsigned char)*at);
}

static const char *variable(char *const *environment, const char *name)
{
    size_t size = strlen(name);
    for (; *environment; environment++) {
        if (strncmp(*environment, name, size) == 0 && (*environment)[size] == '=') return *environment + size + 1;
    }
    return NULL;
}

static int load_environment(sk_options *options, char *const *environment, char *problem, size_t problem_size)
{
    size_t count;
    const sk_setting *rows = sk_settings_rows(&count);
    for (size_t i = 0; i < count; i++) {
        char name[VARIABLE_MAX], wrong[SK_PROBLEM_MAX];
        variable_name(&rows[i], name);
        const char *value = variable(environment, name);
        if (!value) continue;
        if (sk_settings_set(&options->settings, &rows[i], value, wrong, sizeof wrong)) {
            snprintf(problem, problem_size, "environment variable %s: %s", name, wrong);
            return SK_EXIT_CONFIG;
        }
        options->settings.origins[i] = SK_ORIGIN_ENVIRONMENT;
    }
    return 0;
}

// ---- The command line ----

static bool is(const char *argument, const char *a, const char *b)
{
    return strcmp(argument, a) == 0 || (b && strcmp(argument, b) == 0);
}

static int usage(char *problem, size_t size, const char *argument, const char *what)
{
    snprintf(problem, size, "%.60s: %s", argument, what);
    return SK_EXIT_USAGE;
}

// One "--key value" or "--key=value" at argv[*at]; moves *at to its last word.
static int take_flag(sk_options *options, int argc, char *const *argv, int *at, bool apply, char *problem,
                     size_t problem_size)
{
    const char *argument = argv[*at];
    char name[VARIABLE_MAX], wrong[SK_PROBLEM_MAX];
    size_t size = strcspn(argument, "=");
    if (strncmp(argument, "--", 2) != 0 || size < 3 || size >= sizeof name) {
        return usage(problem, problem_size, argument,
                     "is not understood (write --key value, or --config FILE; see 'skeind --help')");
    }
    memcpy(name, argument + 2, size - 2);
    name[size - 2] = 0;
    bool config = strcmp(name, "config") == 0;
    const sk_setting *row = sk_settings_find(name);
    if (!row && !config) {
        unknown_key("command line", name, problem, problem_size);
        return SK_EXIT_USAGE;
    }
    bool bare = argument[size] == 0 && (*at + 1 == argc || strncmp(argv[*at + 1], "--", 2) == 0);
    if (bare && strcmp(name, "witness") != 0) { // other flags weaken a guarantee, and need an explicit yes
        bool yes_no = row && row->kind == SK_SETTING_FLAG;
        return usage(problem, problem_size, argument, yes_no ? "needs a value: yes or no" : "needs a value");
    }
    const char *value = bare ? "yes" : argument[size] ? argument + size + 1 : argv[++*at];
    if (config) options->config = value;
    if (config || !apply) return 0;
    if (sk_settings_set(&options->settings, row, value, wrong, sizeof wrong)) {
        snprintf(problem, problem_size, "--%s: %s", name, wrong);
        return SK_EXIT_CONFIG;
    }
    size_t count;
    options->settings.origins[row - sk_settings_rows(&count)] = SK_ORIGIN_FLAG;
    return 0;
}

// The words of restore and recover. False: argv[*at] is not one.
static bool take_recovery_word(sk_options *options, int argc, char *const *argv, int *at)
{
    const char *word = argv[*at];
    bool restore = options->verb == SK_VERB_RESTORE, more = *at + 1 < argc;
    if (*at == 1 && more && is(word, "restore", NULL)) options->verb = SK_VERB_RESTORE;
    else if (*at == 1 && is(word, "recover", NULL)) options->verb = SK_VERB_RECOVER;
    else if (restore && *at == 2 && !is(word, "--help", "-h")) options->backup = word;
    else if (restore && more && is(word, "--space", NULL)) options->space = argv[++*at];
    else if (restore && more && is(word, "--passphrase-file", NULL)) options->passphrase_file = argv[++*at];
    else if (restore && is(word, "--check", NULL)) options->check = true;
    else if (restore && is(word, "--succeed", NULL)) options->succeed = true;
    else if ((restore || options->verb == SK_VERB_RECOVER) && is(word, "--rehearse", NULL)) options->rehearse = true;
    else if (restore && is(word, "--if-gone", NULL)) options->if_gone = true;
    else if ((restore || options->verb == SK_VERB_RECOVER) && is(word, "--served", NULL)) options->served = true;
    else if ((restore || options->verb == SK_VERB_RECOVER) && is(word, "--force", NULL)) options->force = true;
    else if ((restore || options->verb == SK_VERB_RECOVER) && is(word, "--for-setup", NULL)) options->for_setup = true;
    else return false;
    return true;
}

// Called twice: before the file is read, for the verb and --config, and afterwards to apply the settings.
static int load_flags(sk_options *options, int argc, char *const *argv, bool apply, char *problem, size_t problem_size)
{
    for (int i = 1; i < argc; i++) {
        if (i == 1 && is(argv[i], "init", NULL)) {
            options->verb = SK_VERB_INIT;
        } else if (i == 1 && is(argv[i], "refound", NULL)) {
            return usage(problem, problem_size, argv[i], "has been replaced: see 'skein help recover'");
        } else if (take_recovery_word(options, argc, argv, &i)) {
            continue;
        } else if (is(argv[i], "--check-config", NULL)) {
            options->verb = SK_VERB_CHECK_CONFIG;
        } else if (is(argv[i], "--help", "-h")) {
            options->verb = SK_VERB_HELP;
            return 0;
        } else if (is(argv[i], "--version", "-v")) {
            options->verb = SK_VERB_VERSION;
            return 0;
        } else {
            int status = take_flag(options, argc, argv, &i, apply, problem, problem_size);
            if (status) return status;
        }
    }
    return 0;
}

int sk_options_load(sk_options *options, int argc, char *const *argv, char *const *environment, char *problem,
                    size_t problem_size)
{
    *options = (sk_options){.verb = SK_VERB_RUN};
    *problem = 0;
    sk_settings_default(&options->settings);
    int status = load_flags(options, argc, argv, false, problem, problem_size);
    if (status || options->verb == SK_VERB_HELP || options->verb == SK_VERB_VERSION) return status;
    if (options->config) status = load_file(options->config, &options->settings, problem, problem_size);
    if (!status) status = load_environment(options, environment, problem, problem_size);
    if (!status) status = load_flags(options, argc, argv, true, problem, problem_size);
    if (!status && sk_settings_check(&options->settings, problem, problem_size)) status = SK_EXIT_CONFIG;
    return status;
}
