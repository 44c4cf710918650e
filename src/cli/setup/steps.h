// The steps of a set-up (plan.h), by the file that has them, and the parts that they share. Each can be repeated.
#ifndef SK_CLI_SETUP_STEPS_H
#define SK_CLI_SETUP_STEPS_H

#include "cli/setup/job.h"

// machine.c
void sk_setup_check(sk_setup_job *job); // checks the request against this machine, and sets the job's address
void sk_setup_check_ports(sk_setup_job *job);
bool sk_setup_has_address(const sk_setup_job *job, const char *address);
void sk_setup_note_address(sk_setup_job *job); // tells the node whether to follow its machine to a new one
bool sk_setup_is_on_card(sk_setup_job *job);

// node.c
void sk_setup_make_node(sk_setup_job *job); // makes the data directory: for a new site, by joining, or from a backup
void sk_setup_configure_node(sk_setup_job *job); // configures a node that has not run yet
void sk_setup_change_node(sk_setup_job *job);    // changes the settings of a node that has run
void sk_setup_start(sk_setup_job *job);
bool sk_setup_is_beyond_authority(const sk_setup_job *job, const char *host); // the CA's --names exclude `host`

// recovery.c
const char *sk_setup_restore(sk_setup_job *job); // returns the node's number
void sk_setup_recover(sk_setup_job *job);
void sk_setup_resume_recovery(sk_setup_job *job); // asks nothing, since the owner has agreed before

// place.c: what belongs to a machine's place in the site, and not to its card (daemon/place.h)
bool sk_setup_has_role(sk_setup_job *job, const char *node, const char *role); // `node` is a number, or "self"
bool sk_setup_inherit(sk_setup_job *job); // false: there was no machine before this one
// Ends the agent logins of machines that the site has lost.
void sk_setup_end_lost_agents(sk_setup_job *job, bool is_restored);
void sk_setup_show_vacancies(sk_setup_job *job);
// Names the connectors and services that fit no machine. `task` is what has just been finished, or "".
void sk_setup_show_stranded(sk_setup_job *job, const char *task);

// site.c
void sk_setup_found_site(sk_setup_job *job);
void sk_setup_finish(sk_setup_job *job); // gives the machine what it gets from a site that exists already

// agent.c
void sk_setup_agent(sk_setup_job *job);
void sk_setup_inherit_agent(sk_setup_job *job); // after a join: starts one if the machine before had one

// upgrade.c
void sk_setup_after_restart(sk_setup_job *job); // waits until it is safe to upgrade the next machine
void sk_setup_upgrade(sk_setup_job *job);

#endif
