// How a set-up talks to its site, and the login that it saves for `sudo skein`.
#ifndef SK_CLI_SETUP_ADMIN_H
#define SK_CLI_SETUP_ADMIN_H

#include <jansson.h>
#include "cli/setup/job.h"
#include "kit/new_site.h"

enum { SK_SETUP_PATIENCE_S = 60 }; // for a node that starts, or has no leader

// These use the saved login. A reply is never NULL; without an answer it is a failure that says why.
const sk_resp_value *sk_setup_ask(sk_setup_job *job, unsigned patience_s, const char *const *words);
const sk_resp_value *sk_setup_send(sk_setup_job *job, const char *const *words); // patiently; a refusal fails the job
void sk_setup_add_part(sk_setup_job *job, enum sk_new_site_part part);           // likewise
// Runs a subcommand of skein patiently, and returns its output. NULL: it has failed, and said why.
const char *sk_setup_skein(sk_setup_job *job, const char *const *words);
// Likewise, but a failure returns "", and fails the job with the subcommand's exit code.
const char *sk_setup_skein_must(sk_setup_job *job, const char *const *words);
// Runs a subcommand once, quietly, with --json. Returns a new reference or NULL. `code`, if given, gets the exit code.
json_t *sk_setup_skein_json(sk_setup_job *job, const char *const *words, int *code);

// Whether the node at `host` takes the certificate in `folder` for admin's.
bool sk_setup_is_admin_at(sk_setup_job *job, const char *host, const char *folder);
void sk_setup_add_admin(sk_setup_job *job); // adds admin to a new site, with its first password (daemon/setup.h)
// Saves a certificate as this machine's login, unless it has one that works. Returns NULL, or why there is none.
const char *sk_setup_issue_login(sk_setup_job *job);

#endif
