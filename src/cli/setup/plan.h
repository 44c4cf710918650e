// Decides what a run of skein-setup does, from its command line and from what the data directory holds. It has no I/O.
//
// Invariants: the same line, typed again after an interruption, goes on where that run has stopped. The data of a node
// that has served is put aside only with --anew.
#ifndef SK_CLI_SETUP_PLAN_H
#define SK_CLI_SETUP_PLAN_H

#include "cli/setup/request.h"

typedef struct sk_setup_facts {
    const char *dir;
    bool is_node, has_certificate;
    bool is_restoring;  // the directory is between two clusters (daemon/recover.h)
    bool is_recovering; // a recovery has left it so, or has ended without the set-up hearing of it
    // The notes of earlier runs (daemon/setup.h), each "" if there is none.
    const char *made_by, *unfinished, *unconfigured;
} sk_setup_facts;

// The steps run in this order. steps.h says what each does.
enum sk_setup_step {
    SK_SETUP_CHECK,
    SK_SETUP_UPGRADE,
    SK_SETUP_AFTER_RESTART,
    SK_SETUP_AGENT,
    SK_SETUP_RECOVER,
    SK_SETUP_RESUME_RECOVERY,
    SK_SETUP_MAKE_NODE,
    SK_SETUP_CONFIGURE_NODE,
    SK_SETUP_CHANGE_NODE,
    SK_SETUP_START,
    SK_SETUP_FOUND_SITE,
    SK_SETUP_FINISH,
    SK_SETUP_STEPS,
};

typedef struct sk_setup_plan {
    sk_setup_refusal refusal; // a refused plan has no steps
    bool steps[SK_SETUP_STEPS];
    bool puts_aside;      // the old node's files are moved away before a new node is made
    bool repeats_restore; // the restore overwrites an attempt that has never served
} sk_setup_plan;

sk_setup_plan sk_setup_plan_make(const sk_setup_request *asked, const sk_setup_facts *facts, sk_arena *arena);
// A digest that tells a line which is typed again from one that is meant for another site.
const char *sk_setup_made_by(const sk_setup_request *asked, sk_arena *arena);

#endif
