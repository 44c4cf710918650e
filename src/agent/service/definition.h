// A service as an agent sees it: one item of SERVICE LIST. The agent keeps a file for each service that it runs and may
// run alone, to start it after a reboot without the cluster.
#ifndef SK_CLI_SERVICE_DEFINITION_H
#define SK_CLI_SERVICE_DEFINITION_H

#include "base/arena.h"
#include "kit/cli.h"
#include "agent/placement/site.h"

typedef struct sk_service {
    const char *name, *revision, *command, *on, *strategy, *lock, *restore, *failed, *done, *data;
    const char *part, *parts; // of a task with PARTS; else empty
    unsigned long attempts, backoff_ms, lease_ms;
    bool alone;
    bool placed; // by the agents' plan; for the others they race
    sk_demand demand;
    sk_slice encoded; // all of it, in RESP
} sk_service;

// Besides its lock a service has five keys. "service:NAME" is held along with any other lock, so that copies exclude
// each other when LOCK has been changed. "service:NAME:ended" is a lock with many holders that serves as a notice board:
// each owner is "REVISION TEXT", an agent's word on how the program ended there. "service:NAME:moved" is held
// while it must not move again. "service:NAME:exits" has a holder "REVISION UNIQUE" for five minutes after an exit of the
// program, by which the nodes see a crash loop (server/report/promise_programs.h). While a copy waits for its
// restart, the token of its lock is the owner of a holder of "service:NAME:paused".
enum { SK_SERVICE_KEY_MAX = 96 };
void sk_service_key(const sk_service *service, const char *suffix, char out[SK_SERVICE_KEY_MAX]);
bool sk_service_has_own_lock(const sk_service *service); // other than service:NAME

// The results live in the arena. False: it is malformed, or cannot be read.
bool sk_service_read(const sk_resp_value *item, sk_arena *arena, sk_service *out);
bool sk_service_load(int directory, const char *name, sk_arena *arena, sk_service *out);
// Durably write and remove its file. False: see errno.
bool sk_state_save(int directory, const char *name, sk_slice bytes);
bool sk_service_save(int directory, const sk_service *service);
void sk_service_forget(int directory, const char *name);

// The argument vector for a command line; NULL unless it names a program that is in `programs` itself.
char **sk_service_command(const char *programs, const char *line, sk_arena *arena);
// SK_VERDICT_ABLE, or what an agent with these programs and labels lacks.
char sk_service_verdict(const sk_service *service, const char *programs, const char *labels, sk_arena *arena);
char sk_service_label_verdict(const sk_service *service, const char *labels); // the same, if it has the programs
sk_slice sk_service_label(const sk_service *service, char verdict);           // the one that it lacks; empty: not known

#endif
