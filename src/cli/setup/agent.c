// skein-setup --agent: gives this machine's agent a login of its own, and starts it.
#include "base/text.h"
#include "cli/setup/admin.h"
#include "cli/setup/steps.h"
#include "cli/user/user.h"

#define ENVIRONMENT "/etc/skein/agent.env"

static const char *own_user(sk_setup_job *job)
{
    const sk_resp_value *nodes = sk_setup_send(job, SK_WORDS("NODE", "LIST"));
    for (size_t i = 0; i < nodes->count; i++) {
        if (sk_resp_field(&nodes->items[i], "self")->integer)
            return sk_setup_format(job->arena, SK_AGENT_USER "%d", (int)sk_resp_field(&nodes->items[i], "id")->integer);
    }
    sk_setup_fail(job, "this machine is no member of the site");
    return "";
}

// The owner's lines stay, and systemd takes a variable's last value. So an address that the owner set wins over ours.
static void save_login(sk_setup_job *job, const char *user, const char *password)
{
    sk_buffer text = {0};
    const char *old = sk_setup_read(job, ENVIRONMENT);
    const char *server =
        sk_setup_format(job->arena, "SKEIN_ADDR=127.0.0.1:%s\nSKEIN_CACERT=" SK_SETUP_AUTHORITY "\n", job->port);
    if (!strstr(old, server)) sk_buffer_append_text(&text, server);
    for (sk_slice rest = sk_slice_text(old), line; sk_text_next_line(&rest, &line, &(size_t){0});) {
        if (sk_text_take(&line, "SKEIN_USER=") || sk_text_take(&line, "SKEIN_PASS=")) continue;
        sk_buffer_append_slice(&text, line);
        sk_buffer_append_byte(&text, '\n');
    }
    sk_buffer_printf(&text, "SKEIN_USER=%s\nSKEIN_PASS=%s\n", user, password);
    sk_setup_write(job, ENVIRONMENT, sk_setup_keep(job->arena, sk_buffer_slice(&text)), 0600);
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
