#include "node/client/spare.h"

#include "acl/indirect.h"
#include "base/words.h"
#include "node/client/rights.h"
#include "wire/connectors.h"

// Places go by the order of arrival, so that a crowd which logs in at once is not refused as a whole.
static bool is_beyond_max(const sk_client *client)
{
    const sk_list *at = client->all->list.previous;
    for (size_t place = client->all->count; place > client->env->config.clients_max; place--, at = at->previous) {
        if (at == &client->link) return true;
    }
    return false;
}

bool sk_client_lacks_place(sk_client *client, const sk_user *user)
{
    if (sk_client_user(client) || client->needs_no_place || !is_beyond_max(client)) return false;
    if (sk_acl_is_administrator(user) || sk_text_begins(sk_slice_text(user->name), sk_slice_text(SK_CONNECTOR_USER)))
        return false;
    sk_refused refused = {
        .action = "connection", .address = client->address, .why = "clients-max is reached", .unproven = true};
    (void)sk_refused_add(&client->all->users->refused_table, client->env->now, &refused);
    client->all->rejected++;
    sk_client_close(client);
    return true;
}
