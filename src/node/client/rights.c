#include "node/client/rights.h"

#include <inttypes.h>
#include <stdio.h>
#include "acl/indirect.h"
#include "base/level.h"
#include "base/words.h"
#include "node/client/wait.h"
#include "node/users/audited.h"

enum { SHOWN_SIZE_MAX = 64 * 1024 }; // of one request's arguments, for MONITOR

sk_key_scope sk_client_scope(const sk_client *client)
{
    const sk_users *users = client->all->users;
    if (client->bound != SK_SPACE_UNMADE) return sk_users_scope(users, client->bound);
    return (sk_key_scope){.number = client->selected, .one_is_zero = !sk_catalogue_is_separate(users->catalogue)};
}

bool sk_client_allows(sk_client *client, const sk_request *request, const char *context, const char *head,
                      sk_reply *refusal)
{
    sk_users *users = client->all->users;
    sk_key_scope scope = sk_client_scope(client);
    scope.checks_found = !strcmp(context, "toplevel"); // by a part's `find` (router/router.h)
    sk_refusal_source source = {.context = context,
                                .address = client->address,
                                .command = head ? "exec" : request->command->name,
                                .client = client->id};
    client->caller.version = users->table.version;
    return sk_users_allow(users, client->caller.user, &scope, request, &source, head, refusal);
}

void sk_client_log_in(sk_client *client, uint32_t user, const char *how)
{
    client->caller.user = user;
    client->credential.version = client->all->users->table.version;
    if (user != SK_USER_ANONYMOUS) sk_audited_login(client->all->users, user, client->address, how);
}

// ---- MONITOR ----

bool sk_client_may_go_on_monitoring(const sk_client *client, const sk_user *user)
{
    if (sk_list_empty(&client->monitor)) return true;
    return !sk_acl_check(user, &(sk_key_scope){0}, &(sk_request){.command = client->all->monitor_row}).what;
}

// How many of its words cannot be a secret. What is allowed before a login carries the credentials. A command that wraps
// another is shown before that is looked at.
static size_t public_count(const sk_request *request)
{
    static const char *const wrappers[] = {"node|query", "space|call",      "once",
                                           "iftoken",    "command|getkeys", "command|getkeysandflags"};
    static const char *const secretive[] = {"auth", "hello", "acl", "config", "connector"};
    if (request->command->flags & SK_COMMAND_NO_AUTH) return 1;
    bool wraps = false;
    for (size_t i = 0; i < sizeof wrappers / sizeof *wrappers; i++)
        wraps |= !strcmp(request->command->name, wrappers[i]);
    for (size_t at = 1; wraps && at < request->argc; at++) {
        for (size_t i = 0; i < sizeof secretive / sizeof *secretive; i++) {
            if (sk_slice_equal_nocase(request->argv[at], secretive[i])) return at + 1;
        }
    }
    return request->argc;
}

void sk_monitors_show(sk_clients *clients, uint32_t database, const char *from, const sk_request *request)
{
    uint32_t flags = request->command->flags;
    if ((flags & SK_COMMAND_ADMIN) || sk_list_empty(&clients->monitors)) return;
    uint64_t us = clients->env->host->ops->wall_us(clients->env->host);
    sk_buffer line = {0};
    sk_buffer_printf(&line, "+%" PRIu64 ".%06" PRIu64 " [%u %s]", us / 1000000, us % 1000000, database, from);
    size_t public = public_count(request);
    for (size_t i = 0; i < request->argc; i++) {
        sk_slice argument = i < public ? request->argv[i] : sk_slice_text("(redacted)");
        bool fits = line.size + argument.size <= SHOWN_SIZE_MAX;
        sk_buffer_append_byte(&line, ' ');
        sk_text_append_quoted(&line, fits ? argument : sk_slice_text("..."));
        if (!fits) break;
    }
    sk_buffer_append_text(&line, "\r\n");
    for (sk_list *at = clients->monitors.next; at != &clients->monitors; at = at->next) {
        sk_client *monitor = SK_CONTAINER(at, sk_client, monitor);
        if (!monitor->closing) sk_client_push(monitor, sk_buffer_slice(&line));
    }
    sk_buffer_deinit(&line);
}

uint32_t sk_client_maker(const sk_client *client)
{
    const sk_user *user = sk_client_user(client);
    if (client->env->level < SK_LEVEL_4 || !user || user->unrestricted || sk_acl_is_administrator(user)) return 0;
    return client->caller.user == SK_USER_ANONYMOUS ? SK_USER_DEFAULT : client->caller.user;
}
