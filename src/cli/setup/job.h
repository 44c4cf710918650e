// One run of skein-setup, and how it acts on its machine: output, files and other programs.
//
// A failure is sticky. Once `has_failed` is set, nothing more is printed, written, run, sent or waited for. So a step
// reads as a list, and checks only where it has something to undo. All texts live in the job's arena.
#ifndef SK_CLI_SETUP_JOB_H
#define SK_CLI_SETUP_JOB_H

#include <sys/types.h>
#include "base/time.h"
#include "cli/setup/plan.h"
#include "cli/setup/texts.h"
#include "kit/request.h"

#define SK_SETUP_CONFIG    "/etc/skein/skein.conf"
#define SK_SETUP_LOGIN     "/etc/skein/login"
#define SK_SETUP_AUTHORITY "/etc/skein/ca.crt"
#define SK_SETUP_AGENT_ENV "/etc/skein/agent.env"
#define SK_SETUP_ADMIN     "/etc/skein/admin" // has the saved login's certificate
#define SK_SETUP_USER      "skein"

#define SK_WORDS(...) ((const char *const[]){__VA_ARGS__, NULL})

typedef struct sk_setup_job {
    sk_arena *arena;
    sk_setup_request asked;
    sk_setup_plan plan;
    const char *skein, *skeind, *units; // the programs that the job runs
    bool switches_user;                 // this is root, and the node runs as another user
    uid_t node_user;
    gid_t node_group;
    const char *dir, *tls_dir, *port, *address;    // these describe the node
    const char *in_effect, *config, *saved_config; // see settings.h
    const char *aside;                             // where --anew has put the old node; NULL: nowhere
    bool has_login;                                // the saved login has worked in this run
    bool has_failed;
    int exit_code; // may be set although the run goes on; a failure that sets none exits with 1
} sk_setup_job;

// Each prints a line: the first to standard output, and the others to standard error.
void sk_setup_say(const sk_setup_job *job, const char *format, ...) __attribute__((format(printf, 2, 3)));
void sk_setup_warn(const sk_setup_job *job, const char *format, ...) __attribute__((format(printf, 2, 3)));
void sk_setup_fail(sk_setup_job *job, const char *format, ...) __attribute__((format(printf, 2, 3)));
void sk_setup_confirm(sk_setup_job *job); // fails unless the answer is yes

// For `while (!done && sk_setup_pause(job, deadline))`. False: the time is over, or the job has failed.
sk_ns sk_setup_deadline(unsigned seconds);
bool sk_setup_pause(const sk_setup_job *job, sk_ns deadline);

// ---- Files ----

// Root works in the data directory as the node's user, so that a link which that user has put there leads no further.
void sk_setup_act_as_node(const sk_setup_job *job, bool as_node);
// Returns "" if the file does not exist or is not text. A power cut can leave zeros in a file that was not synced.
const char *sk_setup_read(sk_setup_job *job, const char *path);
// Replaces the file atomically and durably, behind any symbolic link. With `mode` 0 it keeps its owner and mode.
void sk_setup_write(sk_setup_job *job, const char *path, const char *text, mode_t mode);

// `name` is in the data directory.
const char *sk_setup_path(const sk_setup_job *job, const char *name);
bool sk_setup_has(const sk_setup_job *job, const char *name);
const char *sk_setup_read_data(sk_setup_job *job, const char *name);
void sk_setup_remove(sk_setup_job *job, const char *name);

// Notes for the node, and for a later run if this one is interrupted (daemon/setup.h).
const char *sk_setup_noted(sk_setup_job *job, const char *key);            // "" if there is none
void sk_setup_note(sk_setup_job *job, const char *key, const char *value); // NULL or "" removes it

// ---- Programs ----

enum { SK_SETUP_AS_NODE = 1, SK_SETUP_TAKE_OUTPUT = 2, SK_SETUP_TAKE_ERRORS = 4, SK_SETUP_TAKE_ALL = 6 };

typedef struct sk_setup_result {
    int code;
    const char *output, *errors; // without the last newline; "" unless they were taken
} sk_setup_result;

sk_word_list sk_setup_words(const sk_setup_job *job, const char *const *words); // a copy that can grow
sk_setup_result sk_setup_run(sk_setup_job *job, int how, sk_word_list words);
bool sk_setup_units(sk_setup_job *job, const char *action); // check, start, stop, restart, reload or agent
// If these fail, so does the job, with the same exit code. The program has said why.
void sk_setup_must(sk_setup_job *job, int how, sk_word_list words);
void sk_setup_units_must(sk_setup_job *job, const char *action);

#endif
