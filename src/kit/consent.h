// What a subcommand does before it deletes much: it says how much, and asks if a person is there to answer.
#ifndef SK_KIT_CONSENT_H
#define SK_KIT_CONSENT_H

#include <jansson.h>
#include "kit/server.h"

#define SK_FLAG_YES     {"--yes", NULL, NULL, "delete without asking; only a terminal is asked"}
#define SK_FLAG_DRY_RUN {"--dry-run", NULL, NULL, "only say how much would be deleted"}

#define SK_WOULD_DELETE "this would delete " // begins the line of a dry run
#define SK_NOTHING      "nothing"

bool sk_is_dry_run(const sk_arguments *arguments);
bool sk_is_at_terminal(void);                             // with input, output and errors
bool sk_consent_is_needed(const sk_arguments *arguments); // a person is at the terminal, and has not said --yes

// Whether to go on; if not, *code is the exit code. `what` completes "this deletes", and is NULL if nothing goes.
// A dry run prints it, or with --json the figures. They are freed.
bool sk_consent_to_delete(sk_server *server, const sk_arguments *arguments, const char *what, json_t *figures,
                          int *code);
// The same for a subcommand that release 0.4.0 ran without a question, as its scripts expect even at a terminal. It asks
// only if the cluster has no trash.
bool sk_consent_to_trash(sk_server *server, const sk_arguments *arguments, const char *what, json_t *figures,
                         int *code);
// The same for what does not go to the trash.
bool sk_consent_to_lose(const sk_arguments *arguments, const char *what, json_t *figures, int *code);
// sk_consent_to_trash for the reply of TS.DOWNSAMPLE TEST to these arguments. `is_exact` false: at most that can go.
bool sk_consent_to_policy(sk_server *server, const sk_arguments *arguments, size_t argc, const sk_slice *argv,
                          bool is_exact, int *code);
// Only the question. True without a terminal, and with --yes.
bool sk_consent_ask(const sk_arguments *arguments);

// Keeps the next removals in the selected space apart from earlier ones, so that `skein undo` takes back only them.
void sk_consent_begin_removal(sk_server *server);

#endif
