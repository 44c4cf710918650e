// skein-setup --agent: gives this machine's agent a login of its own, and starts it. A replacement gets the agent of
// the machine before it.
#include <stdlib.h>

#include "base/text.h"
#include "cli/setup/admin.h"
#include "cli/setup/steps.h"
#include "cli/user/user.h"

// `node` is a number, or NULL for this machine's. NULL: it is no member.
static const sk_resp_value *find_member(sk_setup_job *job, const char *node)
{
    const sk_resp_value *nodes = sk_setup_send(job, SK_WORDS("NODE", "LIST"));
    for (size_t i = 0; i < nodes->count; i++) {
        const sk_resp_value *row = &nodes->items[i];
        if (node ? sk_resp_field(row, "id")->integer == strtol(node, NULL, 10) : sk_resp_field(row, "self")->integer)
            return row;
    }
    return NULL;
}

static const char *own_user(sk_setup_job *job)
{
    const sk_resp_value *self = find_member(job, NULL);
    if (self) return sk_setup_format(job->arena, SK_AGENT_USER "%d", (int)sk_resp_field(self, "id")->integer);
    sk_setup_fail(job, "this machine is no member of the site");
    return "";
}

// The owner's lines stay, and systemd takes a variable's last value. So an address that the owner set wins over ours.
static void save_login(sk_setup_job *job, const char *user, const char *password)
{
    sk_buffer text = {0};
    const char *old = sk_setup_read(job, SK_SETUP_AGENT_ENV);
    const char *server =
        sk_setup_format(job->arena, "SKEIN_ADDR=127.0.0.1:%s\nSKEIN_CACERT=" SK_SETUP_AUTHORITY "\n", job->port);
    if (!strstr(old, server)) sk_buffer_append_text(&text, server);
    for (sk_slice rest = sk_slice_text(old), line; sk_text_next_line(&rest, &line, &(size_t){0});) {
        if (sk_text_take(&line, "SKEIN_USER=") || sk_text_take(&line, "SKEIN_PASS=")) continue;
        sk_buffer_append_slice(&text, line);
        sk_buffer_append_byte(&text, '\n');
    }
    sk_buffer_printf(&text, "SKEIN_USER=%s\nSKEIN_PASS=%s\n", user, password);
    sk_setup_write(job, SK_SETUP_AGENT_ENV, sk_setup_keep(job->arena, sk_buffer_slice(&text)), 0600);
    sk_buffer_deinit(&text);
}

void sk_setup_agent(sk_setup_job *job)
{
    if (sk_setup_has_role(job, "self", "witness")) sk_setup_fail(job, "a witness serves no agent");
    const char *user = own_user(job);
    // Rights that the owner has added, as for a service's own LOCK, stay.
    sk_setup_send(job, SK_WORDS("ACL", "SETUSER", user, "on", "~service:*", "+service|list", "+service|fail", "+lock",
                                "+renew", "+unlock", "+holders", "+node|profile"));
    const char *password = sk_setup_skein(job, SK_WORDS("user", "password", user));
    if (password) save_login(job, user, password);
    else sk_setup_fail(job, "the agent has no login: run this again");
    sk_setup_units_must(job, "agent");
    sk_setup_say(job,
                 "The agent runs, as the user %s. Put a program into /etc/skein/programs, and then:\n\n"
                 "    sudo skein service add NAME -- PROGRAM",
                 user);
}

// ---- The agent of the machine before this one ----

// The user's rules, as ACL LIST has them. Empty: there is no such user.
static sk_slice rules_of(sk_setup_job *job, const char *user)
{
    const sk_resp_value *all = sk_setup_send(job, SK_WORDS("ACL", "LIST"));
    const char *start = sk_setup_format(job->arena, "user %s ", user);
    for (size_t i = 0; i < all->count; i++) {
        sk_slice line = all->items[i].text;
        if (sk_text_take(&line, start)) return line;
    }
    return sk_slice_text("");
}

static enum sk_agent_login login_of(sk_setup_job *job, const char *user)
{
    return sk_agent_login_of(sk_setup_send(job, SK_WORDS("ACL", "GETUSER", user)));
}

static bool is_in_state(const sk_resp_value *member, const char *state)
{
    return member && sk_slice_equal(sk_resp_field(member, "state")->text, sk_slice_text(state));
}

// The old node begins to leave when this one has joined. It stays if the token was not for a replacement.
static bool await_leaving(sk_setup_job *job, const char *old)
{
    sk_ns deadline = sk_setup_deadline(SK_SETUP_PATIENCE_S);
    while (is_in_state(find_member(job, NULL), "joining") && sk_setup_pause(job, deadline)) {
    }
    const sk_resp_value *member = find_member(job, old); // asked once, since it may be gone at any moment
    return !member || is_in_state(member, "leaving");
}

// The new user has no password yet, like one that `skein member replace` has kept for the same number.
static void take_rights(sk_setup_job *job, const char *old, const char *user)
{
    const char *old_user = sk_setup_format(job->arena, SK_AGENT_USER "%s", old);
    sk_slice rules = rules_of(job, old_user);
    if (!rules.size) return;
    if (!await_leaving(job, old)) {
        sk_setup_warn(job,
                      "node %s is still a member, and keeps its agent. When it has left, run here: sudo skein user "
                      "remove %s; sudo skein-setup --agent",
                      old, old_user);
        return;
    }
    bool is_wanted = login_of(job, old_user) != SK_AGENT_OFF;
    // The old login ends first, whatever becomes of the new one. That also makes room among the users.
    sk_setup_send(job, SK_WORDS("ACL", "DELUSER", old_user));
    if (!is_wanted) return;
    sk_word_list words = sk_setup_words(job, SK_WORDS("ACL", "SETUSER", user));
    sk_words_add_each(&words, sk_setup_keep(job->arena, rules));
    sk_words_add_each(&words, "off resetpass");
    sk_setup_send(job, (const char *const *)words.list);
}

static void inherit_agent(sk_setup_job *job)
{
    const char *user = own_user(job), *old = sk_setup_noted(job, "succeeds");
    if (*old && strcmp(old, user + strlen(SK_AGENT_USER)) != 0) take_rights(job, old, user);
    if (login_of(job, user) != SK_AGENT_VACANT) return;
    sk_setup_say(job, "The machine before this one had an agent, whose rights this one gets. Programs are not copied.");
    sk_setup_agent(job);
}

// A node without an agent is better than one whose set-up is unfinished.
void sk_setup_inherit_agent(sk_setup_job *job)
{
    if (job->has_failed) return;
    inherit_agent(job);
    if (!job->has_failed) return;
    job->has_failed = false;
    job->exit_code = SK_EXIT_FAILED;
    sk_setup_warn(job,
                  "the node runs, but no agent. If the machine before it had one, run sudo skein-setup --agent, and "
                  "remove the old one's user if sudo skein user list still shows it");
}
