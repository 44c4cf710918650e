// Reads the file `places`, in which the node lists the settings of the site's machines, past and present.
#include <stdlib.h>
#include <unistd.h>

#include "base/text.h"
#include "cli/cluster/stranded.h"
#include "cli/setup/admin.h"
#include "cli/setup/settings.h"
#include "cli/setup/steps.h"
#include "cli/user/user.h"

#define TIE_BREAK "two-node-tie-break"

enum { CATCH_UP_S = 15 };

static const char *of_place(sk_setup_job *job, const char *node, const char *name)
{
    const char *start = sk_setup_format(job->arena, "%s %s ", node, name);
    for (sk_slice rest = sk_slice_text(sk_setup_read_data(job, "places")), line;
         sk_text_next_line(&rest, &line, &(size_t){0});) {
        if (sk_text_take(&line, start)) return sk_setup_keep(job->arena, line);
    }
    return "";
}

bool sk_setup_has_role(sk_setup_job *job, const char *node, const char *role)
{
    return !strcmp(of_place(job, node, "role"), role);
}

// What the owner has set on this machine comes first.
static void inherit_setting(sk_setup_job *job, const char *from, const char *name)
{
    const char *value = sk_setup_move_listeners(job, of_place(job, from, name), of_place(job, from, "advertise"));
    const char *present = sk_setup_setting(job, name);
    bool is_ours = !strcmp(name, "mqtt-port") && !strcmp(present, "8883");
    if (!*value || !strcmp(value, present) || (sk_setup_line_get(job->arena, job->config, name) && !is_ours)) return;
    sk_setup_configure(job, name, value);
    sk_setup_say(job, "From the machine before it: %s = %s", name, value);
}

bool sk_setup_inherit(sk_setup_job *job)
{
    const char *noted = sk_setup_noted(job, "inherits");
    if (!*noted) return false;
    for (sk_ns deadline = sk_setup_deadline(SK_SETUP_PATIENCE_S); !sk_setup_has(job, "places");) {
        if (sk_setup_pause(job, deadline)) continue;
        sk_setup_fail(job, "the node has not heard from the others. When it can reach their port 7380, run: sudo "
                           "skein-setup --finish");
        return false;
    }
    bool is_own_place = !strcmp(noted, "self");
    const char *from = is_own_place ? of_place(job, "self", "node") : noted;
    if (!*of_place(job, from, "members")) {
        if (!is_own_place) sk_setup_say(job, "The site has no settings of a node %s.", from);
        return false;
    }
    const char *const *names =
        SK_WORDS("labels", "node-type", "location", "http-hosts", "mqtt-port", "mqtt-listeners", "leader-priority");
    while (*names) inherit_setting(job, from, *names++);
    if (is_own_place) inherit_setting(job, from, TIE_BREAK);
    else if (!strcmp(of_place(job, from, TIE_BREAK), "yes"))
        sk_setup_say(job,
                     "Node %s had " TIE_BREAK
                     " = yes, which only the lower number can use. Set it on the other machine, "
                     "or the site stops when either fails.",
                     from);
    if (!sk_setup_restart_if_changed(job))
        sk_setup_fail(job, "the node runs, but not with those settings: see journalctl -u skein. Bring the files that "
                           "they name, or give other --listeners, and run: sudo skein-setup --finish");
    return true;
}

static void show_vacancy(sk_setup_job *job, const char *node)
{
    const char *learner = sk_setup_has_role(job, node, "learner") ? "--learner" : NULL;
    const char *token = sk_setup_skein(job, SK_WORDS("member", "token", learner));
    const char *labels = of_place(job, node, "labels");
    sk_setup_say(job, "\n    # In place of node %s, which was at %s%s%s:", node,
                 sk_setup_host_of(job->arena, of_place(job, node, "advertise")), *labels ? " with " : "", labels);
    sk_setup_say(job, "    sudo skein-setup ITS-ADDRESS --place %s%s --join %s --token %s", node,
                 sk_setup_has_role(job, node, "witness") ? " --witness" : "",
                 sk_setup_address(job->arena, job->address, job->port), token ? token : "TOKEN");
}

// The agent's password is still on that machine's card. Its rights stay for the machine that takes the place (agent.c).
static void end_agent(sk_setup_job *job, const char *node, bool is_own)
{
    const char *user = sk_setup_format(job->arena, SK_AGENT_USER "%s", node);
    enum sk_agent_login login =
        sk_agent_login_of(sk_setup_ask(job, SK_SETUP_PATIENCE_S, SK_WORDS("ACL", "GETUSER", user)));
    if ((login == SK_AGENT_ON || login == SK_AGENT_VACANT) &&
        sk_setup_ask(job, SK_SETUP_PATIENCE_S, SK_WORDS("ACL", "SETUSER", user, SK_AGENT_LOCK))->type !=
            SK_RESP_FAILURE) {
        sk_setup_say(job, "The login of node %s's agent has ended. %s", node,
                     is_own
                         ? "skein-setup --agent gives this machine a new one."
                         : sk_setup_format(job->arena, "The machine that joins with --place %s gets an agent.", node));
        return;
    }
    const sk_resp_value *reply = sk_setup_ask(job, SK_SETUP_PATIENCE_S, SK_WORDS("ACL", "DELUSER", user));
    if (reply->type == SK_RESP_FAILURE)
        sk_setup_warn(job, "if node %s had an agent, that can still log in: run sudo skein user remove %s", node, user);
    else if (reply->integer)
        sk_setup_say(job, "The login of node %s's agent has ended. skein-setup --agent gives a machine a new one.",
                     node);
}

// In a container the set-up is not root, so it can neither have saved a login nor read the file.
static bool has_agent_login(sk_setup_job *job, const char *node)
{
    const char *line = sk_setup_format(job->arena, "SKEIN_USER=" SK_AGENT_USER "%s\n", node);
    return !access(SK_SETUP_AGENT_ENV, R_OK) && strstr(sk_setup_read(job, SK_SETUP_AGENT_ENV), line);
}

void sk_setup_end_lost_agents(sk_setup_job *job, bool is_restored)
{
    const char *self = of_place(job, "self", "node");
    // After a restore onto a new card, the card of this very node is lost too.
    if (is_restored && !has_agent_login(job, self)) end_agent(job, self, true);
    for (sk_slice rest = sk_slice_text(of_place(job, self, "members")), node; sk_text_next_word(&rest, &node);) {
        if (!sk_slice_equal(node, sk_slice_text(self))) end_agent(job, sk_setup_keep(job->arena, node), false);
    }
}

// After a restore or a recovery, it prints a line for each of the other machines that the site had.
void sk_setup_show_vacancies(sk_setup_job *job)
{
    const char *self = of_place(job, "self", "node");
    size_t count = 0;
    for (sk_slice rest = sk_slice_text(of_place(job, self, "members")), node; sk_text_next_word(&rest, &node);) {
        if (sk_slice_equal(node, sk_slice_text(self))) continue;
        if (!count++)
            sk_setup_say(job,
                         "\nOn the other machines, within an hour. Later, sudo skein member add prints a new token.");
        show_vacancy(job, sk_setup_keep(job->arena, node));
    }
    if (!count) sk_setup_say(job, "For each other machine, run: sudo skein member add");
}

// A node that has just started may not have applied the newest definitions yet.
static const sk_resp_value *ask_when_current(void *context, const char *const *words)
{
    const sk_resp_value *synced = sk_setup_ask(context, CATCH_UP_S, SK_WORDS("BACKUP", "SYNC", "system"));
    return synced->type == SK_RESP_FAILURE ? synced : sk_setup_ask(context, CATCH_UP_S, words);
}

void sk_setup_show_stranded(sk_setup_job *job, const char *task)
{
    bool has_lost_machines = !strcmp(task, "restore") || !strcmp(task, "recover");
    sk_stranded_search search = {.ask = ask_when_current, .context = job, .inherits = true};
    if (!strcmp(task, "join")) search.leaver = strtoul(sk_setup_noted(job, "succeeds"), NULL, 10);
    sk_buffer text = {0};
    if (sk_stranded_describe(&search, &text) && has_lost_machines)
        sk_buffer_append_text(&text, "A machine that joins with --place N gets node N's labels and connectors, so you "
                                     "may also wait for it.\n");
    if (text.size) sk_setup_warn(job, "%.*s", (int)text.size - 1, (const char *)text.data);
    sk_buffer_deinit(&text);
}
