#include "kit/consent.h"

#include <stdio.h>
#include <unistd.h>

#include "base/level.h"
#include "base/text.h"
#include "kit/ask.h"
#include "kit/optional.h"
#include "kit/output.h"

enum { ANSWER_MAX = 64, SENTENCE_MAX = 200 };

bool sk_is_dry_run(const sk_arguments *arguments)
{
    return sk_cli_value(arguments, "--dry-run") != NULL;
}

bool sk_is_at_terminal(void)
{
    return isatty(STDIN_FILENO) && isatty(STDOUT_FILENO) && isatty(STDERR_FILENO);
}

bool sk_consent_is_needed(const sk_arguments *arguments)
{
    return !sk_cli_value(arguments, "--yes") && !sk_output_wants_json(arguments) && sk_is_at_terminal();
}

bool sk_consent_ask(const sk_arguments *arguments)
{
    char line[ANSWER_MAX];
    if (!sk_consent_is_needed(arguments)) return true;
    fputs("Go on? [y/N] ", stderr);
    sk_slice answer = sk_text_trim(sk_slice_text(fgets(line, sizeof line, stdin) ? line : ""));
    if (sk_slice_equal_nocase(answer, "y") || sk_slice_equal_nocase(answer, "yes")) return true;
    fprintf(stderr, "skein %s: nothing was changed\n", arguments->verb->name);
    return false;
}

// An older node or a narrow user may be refused these questions, which must not fail the subcommand.
static const sk_resp_value *ask_if_possible(sk_server *server, const char *const *words)
{
    if (!sk_server_ask(server, words)) return server->reply;
    (void)sk_server_open(server);
    return NULL;
}

typedef struct outlook {
    const char *sentence;
    bool asks;
} outlook;

static outlook way_back(sk_server *server, const sk_arguments *arguments, const char *what)
{
    if (!what || sk_is_dry_run(arguments)) return (outlook){"", false};
    if (sk_server_has_level(server, SK_LEVEL_5))
        return (outlook){" `skein undo` takes that back for a day, unless the room is needed.", false};
    return (outlook){server->code ? "" : " Below level 5 that cannot be undone.", true};
}

static bool consents(const sk_arguments *arguments, const char *what, outlook after, json_t *figures, int *code)
{
    bool is_dry = sk_is_dry_run(arguments);
    if (is_dry && sk_output_wants_json(arguments)) sk_output_json(figures);
    else if (is_dry) printf(SK_WOULD_DELETE "%s\n", what ? what : SK_NOTHING);
    else if (what) fprintf(stderr, "skein %s: this deletes %s.%s\n", arguments->verb->name, what, after.sentence);
    json_decref(figures);
    *code = is_dry || !what || !after.asks || sk_consent_ask(arguments) ? SK_EXIT_OK : SK_EXIT_FAILED;
    return !is_dry && !*code;
}

bool sk_consent_to_delete(sk_server *server, const sk_arguments *arguments, const char *what, json_t *figures,
                          int *code)
{
    return consents(arguments, what, (outlook){way_back(server, arguments, what).sentence, true}, figures, code);
}

bool sk_consent_to_trash(sk_server *server, const sk_arguments *arguments, const char *what, json_t *figures, int *code)
{
    return consents(arguments, what, way_back(server, arguments, what), figures, code);
}

bool sk_consent_to_lose(const sk_arguments *arguments, const char *what, json_t *figures, int *code)
{
    return consents(arguments, what, (outlook){" That cannot be undone.", true}, figures, code);
}

bool sk_consent_to_policy(sk_server *server, const sk_arguments *arguments, size_t argc, const sk_slice *argv,
                          bool is_exact, int *code)
{
    char what[SENTENCE_MAX];
    if (sk_server_call(server, argc, argv)) { // if the policy is wrong, giving it says so
        *code = sk_is_dry_run(arguments) ? sk_server_complain(server) : SK_EXIT_OK;
        (void)sk_server_open(server);
        return !*code;
    }
    json_t *figures = sk_ask_json(server->reply);
    long long buckets = sk_ask_number(figures, "buckets"), series = sk_ask_number(figures, "series");
    int size =
        snprintf(what, sizeof what, "%s%lld raw samples", is_exact ? "" : "up to ", sk_ask_number(figures, "samples"));
    if (buckets) size += snprintf(what + size, sizeof what - (size_t)size, " and up to %lld buckets", buckets);
    (void)snprintf(what + size, sizeof what - (size_t)size, " of %lld series", series);
    return sk_consent_to_trash(server, arguments, series ? what : NULL, figures, code);
}

// An empty trash needs no mark, which would raise an older cluster's level.
void sk_consent_begin_removal(sk_server *server)
{
    const sk_resp_value *deletions = ask_if_possible(server, (const char *const[]){"TRASH", "LIST", NULL});
    if (deletions && deletions->count) (void)ask_if_possible(server, (const char *const[]){"TRASH", "MARK", NULL});
}
