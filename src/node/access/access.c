#include "node/access/access.h"

#include <stdio.h>
#include "node/access/change.h"
#include "node/access/login.h"
#include "node/access/spread.h"
#include "node/client/credential.h"
#include "node/client/rights.h"
#include "node/env/audit.h"
#include "node/notify/subscribers.h"

void sk_access_init(sk_access *access, sk_engines *engines, sk_clients *clients)
{
    *access = (sk_access){.env = engines->env,
                          .members = engines->members,
                          .users = clients->users,
                          .clients = clients,
                          .spaces = engines->spaces,
                          .barrier.resolved = &access->passed,
                          .logins.look_at = SK_NEVER};
    access->users->members = &access->members->table;
    sk_list_init(&access->passed);
    sk_list_init(&access->changes);
    sk_list_init(&access->resolved);
    sk_list_init(&access->logins.waiting);
    sk_list_init(&access->logins.hashing);
    sk_list_init(&access->logins.quick);
    sk_list_init(&access->logins.suspect);
}

int sk_access_start(sk_access *access, char *problem, size_t problem_size)
{
    access->users->position = &access->spaces->list[SK_SPACE_SYSTEM]->applied;
    sk_spread_start(access);
    access->enforced = access->users->table.version;
    int error = sk_changes_start(access, problem, problem_size);
    access->users->known = access->heard && !access->awaits_first;
    return error;
}

void sk_access_deinit(sk_access *access)
{
    sk_changes_deinit(access);
    sk_logins_deinit(&access->logins);
    sk_buffer_deinit(&access->barrier.reply);
}

static bool may_go_on_listening(const sk_client *client)
{
    if (!sk_client_has_slots(client)) return true;
    const sk_user *user = sk_client_user(client);
    return sk_client_may_go_on_monitoring(client, user) && sk_subscriptions_are_allowed(client, user);
}

static void review_connections(sk_access *access)
{
    access->enforced_members = access->members->table.version;
    for (sk_list *at = access->clients->list.next; at != &access->clients->list; at = at->next) {
        sk_client *client = SK_CONTAINER(at, sk_client, link);
        const char *ending = sk_credential_ending(client);
        if (ending) sk_credential_end(client, ending);
        else client->credential.version = access->users->table.version;
        bool may_stay = !ending && may_go_on_listening(client);
        // A client that ends its own login gets the reply first.
        if (!may_stay && !sk_change_closes_later(access, client)) sk_client_close(client);
    }
}

static void enforce(sk_access *access)
{
    const sk_user_table *table = &access->users->table;
    access->enforced = table->version;
    review_connections(access);
    for (size_t i = 0; i < access->spaces->count; i++) sk_space_touch(access->spaces->list[i]); // see space/rights.h
    char what[64];
    snprintf(what, sizeof what, "version %u with %zu users", table->version, table->count);
    sk_log(access->env->sink, SK_LOG_INFO, "msg=\"users changed\" version=%u users=%zu", table->version, table->count);
    sk_audit(access->env,
             &(sk_audit_event){.event = "users", .what = what, .outcome = "ok", .position = *access->users->position});
}

void sk_access_turn(sk_access *access)
{
    sk_spread_turn(access);
    if (access->enforced != access->users->table.version) enforce(access);
    if (access->enforced_members != access->members->table.version) review_connections(access);
    sk_changes_turn(access);
    access->copier->turn(access);
    access->users->known = access->heard && !access->awaits_first;
    sk_logins_turn(access);
}

sk_ns sk_access_deadline(const sk_access *access)
{
    if (sk_spread_is_due(access)) return 0;
    sk_ns at = sk_earlier(sk_changes_deadline(access), access->copier->deadline(access));
    return sk_earlier(at, sk_logins_deadline(&access->logins));
}
