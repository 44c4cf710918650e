// A rule acts with its user's rights. These keep other users from choosing what it does with them.
#ifndef SK_SITE_RULES_STEP_RIGHTS_H
#define SK_SITE_RULES_STEP_RIGHTS_H

#include "site/rules/step/step.h"

// What rules need to know of the users. Each function gets the setup's `owner`.
typedef struct sk_rule_users {
    bool (*is_administrator)(void *owner); // the request's user
    bool (*is_unrestricted)(void *owner);  // that user has all rights, also to topics
    sk_slice (*name)(void *owner);         // of that user
    // The other spaces whose rules can call this one's functions; NULL for one of which this node has no copy.
    bool (*next_database)(void *owner, size_t *at, const sk_keyspace **out);
    // May some user write the series `key`, but neither the series `other` nor run `command` in the default space?
    bool (*would_gain)(void *owner, sk_slice key, sk_slice other, const sk_request *command);
    uint64_t (*version)(void *owner); // of the table of users
    bool (*reads_all_series)(void *owner, uint32_t user);
} sk_rule_users;
extern const sk_rule_users sk_rule_node_users;

enum { SK_RULE_USER_SITE = 0 }; // no rights are checked

// Errors that begin so are over when the rule's user has its rights back.
#define SK_RULE_LACKS_RIGHTS "NOPERM its user "

uint64_t sk_rule_users_version(const sk_eval_run *run); // 0: there are no users

// The user with whose rights a rule acts that this run creates. An alarm must not fall silent because an administrator
// leaves, so that of a user with all rights belongs to the site. A function could do more than its user may, if it ran
// unchecked, so a rule that calls one stays its user's.
uint32_t sk_rule_maker(const sk_eval_run *run, const sk_rule *rule);

// Replicas know no users, so a rule keeps its user's name for RULE INFO. This stores it, if the run is that user's.
void sk_rule_note_user(sk_rule_step *step, const sk_rule *rule);
bool sk_rule_has_lacked_rights(const sk_keyspace *keyspace,
                               const sk_rule *rule); // by its last error, which may be over

// ---- Alterations ----
//
// A rule keeps its user when another alters it, so that it neither shrinks nor grows, and does not stop when that other
// leaves. The other then chooses what is done with rights that are not his own, and so must have no use for them.

// NULL if the run's user may make `rule` of `old`, as far as that is another user's. Else the error.
const char *sk_rule_check_editor(const sk_rule_step *step, const sk_rule *rule, const sk_rule *old);
// Whether the altered rule stays with another user than the run's. It does not if it fails for that user's rights.
bool sk_rule_stays_with_other(const sk_eval_run *run, const sk_rule *rule, const sk_rule *old);
// For a rule that does stay: the error if it may now select series that its user cannot read. Else NULL.
const char *sk_rule_check_selection(const sk_eval_run *run, const sk_rule *rule, const sk_rule *old);

// ---- Functions ----
//
// Only its rule's user, or an administrator, may change a function that a rule calls. There are several ways to do
// that, so a command is run first and then judged by its outcome.

// Appends what identifies the code of the functions that the run's user may not change.
void sk_rule_functions_list(const sk_eval_run *run, sk_buffer *out);
// Cancels the run if that has changed. Frees `before`.
void sk_rule_functions_guard(sk_eval_run *run, sk_buffer *before);

// ---- Labels (site/rules/state/labels.h) ----

// May the event's series cause this command for the topic or device that it claims? Not if some user may write the
// series, but neither run the command nor write the series that claimed it first. False: see step->reply.
bool sk_rule_claim_holds(sk_rule_step *step, const sk_rule_event *event, enum sk_rule_claim which, size_t argc,
                         const sk_slice *argv);

#endif
