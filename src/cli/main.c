#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/version.h"
#include "kit/cli.h"
#include "kit/addresses.h"
#include "kit/action_words.h"
#include "cli/help/help.h"
#include "kit/json_lines.h"
#include "kit/login.h"
#include "kit/spelling.h"

static int run_help(int argc, char **argv)
{
    if (argc == 0 || strcmp(argv[0], "--all") == 0) {
        sk_help_print(stdout, argc > 0);
        return SK_EXIT_OK;
    }
    const sk_verb *verb = sk_help_find(argv[0]);
    if (!verb) return sk_help_refuse(argv[0]);
    sk_help_print_verb(verb);
    return SK_EXIT_OK;
}

// Every user of the machine can read a process's command line. Returns the copy that takes the password's place.
static char *hide_password(sk_arguments *arguments)
{
    for (size_t i = 0; i < arguments->verb->flag_count; i++) {
        char *shown = (char *)(uintptr_t)arguments->values[i]; // NOLINT(performance-no-int-to-ptr)
        if (!shown || strcmp(arguments->verb->flags[i].name, "--pass") != 0) continue;
        size_t size = strlen(shown);
        char *copy = memcpy(sk_alloc(size + 1), shown, size + 1);
        arguments->values[i] = arguments->credentials.password = copy;
        memset(shown, 0, size);
        return copy;
    }
    return NULL;
}

int main(int argc, char **argv)
{
    if (argc < 2) {
        sk_help_print(stderr, false);
        return SK_EXIT_USAGE;
    }
    const char *name = argv[1];
    if (strcmp(name, "help") == 0 || strcmp(name, "--help") == 0 || strcmp(name, "-h") == 0) {
        return run_help(argc - 2, argv + 2);
    }
    if (strcmp(name, "--version") == 0 || strcmp(name, "version") == 0) {
        puts("skein " SK_VERSION);
        return SK_EXIT_OK;
    }
    if (strcmp(name, "--complete") == 0) { // for packaging/completion
        sk_help_complete(argc - 2, argv + 2);
        return SK_EXIT_OK;
    }
    const sk_verb *verb = sk_help_find(name);
    if (!verb) return sk_help_refuse(name);
    sk_verb_room room;
    if (verb->refine) verb = verb->refine(argc - 2, argv + 2, &room);
    SK_ASSERT(verb->flag_count <= SK_FLAGS_MAX);
    for (int i = 2; i < argc; i++) {
        if (strcmp(argv[i], "--") == 0) break;
        if (strcmp(argv[i], "--help") != 0) continue;
        sk_help_print_verb(verb);
        return SK_EXIT_OK;
    }
    sk_arguments arguments;
    char **list = calloc((size_t)argc, sizeof *list);
    if (!list) return SK_EXIT_SOFTWARE;
    int code = sk_cli_parse(verb, argc - 2, argv + 2, &arguments, list);
    char *password = hide_password(&arguments);
    if (!code) code = sk_addresses_read(&arguments);
    if (arguments.count)
        list[0] = (char *)(uintptr_t)sk_action_resolve(verb, list[0]); // NOLINT(performance-no-int-to-ptr)
    sk_arena respelled = {0};
    if (!code) sk_spelling_apply(&arguments, &respelled);
    bool as_lines = arguments.wants_json && !sk_help_has_own_json(&arguments);
    if (!code) code = as_lines ? sk_json_lines_run(&arguments) : verb->run(&arguments);
    if (arguments.count && (code == SK_EXIT_USAGE || code == SK_EXIT_FAILED)) sk_action_suggest(verb, list[0]);
    sk_login_advise(&arguments, code);
    sk_arena_deinit(&respelled);
    sk_free(password);
    sk_tls_close(arguments.credentials.tls);
    free(list);
    return code;
}
